//! Tests of several modules.
//!
//! - `java`: results of Kafka's classes; `validation`: refused settings and offsets
//! - `copies`: records, settings and ACLs of copies; `translation`: a simulation of checkpoints; `model`: its clusters and source tasks
//! - `between_brokers`, `failover`: the connectors between two real brokers; `worker`: what runs them there

mod between_brokers;
mod copies;
mod failover;
mod java;
mod model;
mod translation;
mod validation;
mod worker;

use klamm_client_core::consumer::ConsumedRecord;
use klamm_connect_api::{Setting, Settings, TopicPartition};

/// Settings of the flow from A to B. Later pairs replace earlier ones.
pub fn settings(table: &[Setting], pairs: &[(&str, &str)]) -> Settings {
    let flow = [
        ("source.cluster.alias", "A"),
        ("target.cluster.alias", "B"),
        ("source.cluster.bootstrap.servers", "127.0.0.1:1"),
        ("target.cluster.bootstrap.servers", "127.0.0.1:2"),
    ];
    Settings::of(table, &[&flow[..], pairs].concat()).expect("valid settings")
}

/// A record of `t-0` that has only its offset.
pub fn consumed(offset: i64) -> ConsumedRecord {
    ConsumedRecord {
        partition: TopicPartition::new("t", 0),
        offset,
        timestamp_type: None,
        timestamp_ms: -1,
        leader_epoch: -1,
        key: None,
        value: None,
        headers: Vec::new(),
    }
}
