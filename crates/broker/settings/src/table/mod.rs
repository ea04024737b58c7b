//! Every property of Kafka 4.4, one row each, and the look-up by name. Properties named `klamm.` or
//! `confluent.` are not counted below. The rows of TLS and SASL come from `klamm-config`, because clients have them too.
//!
//! | Resource | Rows | Kafka |
//! |---|---|---|
//! | broker | 379, and 3 only dynamic | `AbstractKafkaConfig.CONFIG_DEF`, `QuotaConfig` |
//! | topic | 38 | `LogConfig` |
//! | group | 27 | `GroupConfig` |
//! | client metrics | 3 | `ClientMetricsConfigs` |

mod authentication;
mod authorization;
pub(crate) mod balance;
mod client_metrics;
mod console;
mod group;
mod groups;
mod limits;
mod log;
mod node;
mod observing;
mod queues;
mod quotas;
mod registry;
mod remote;
mod replication;
mod rest;
mod sockets;
mod tokens;
mod topic;
mod transactions;

use std::sync::LazyLock;

use klamm_config::table::{SASL_ROWS, TLS_ROWS, Table, table_of};

pub(crate) use queues::LOOKAHEAD_RECORDS;
pub use queues::{BACKOFF_MAX_MS, DELAY_MAX_MS};

/// Values of `compression.type`.
const COMPRESSION: &[&str] = &["uncompressed", "zstd", "lz4", "snappy", "gzip", "producer"];
/// Values of `klamm.durability`.
const DURABILITY: &[&str] = &["os", "commit"];
/// Values of the timestamp type.
const TIMESTAMP: &[&str] = &["CreateTime", "LogAppendTime"];

static BROKER: LazyLock<Table> = LazyLock::new(|| {
    table_of(&[
        node::ROWS,
        sockets::ROWS,
        log::ROWS,
        replication::ROWS,
        balance::ROWS,
        groups::ROWS,
        limits::ROWS,
        observing::ROWS,
        transactions::ROWS,
        quotas::ROWS,
        registry::ROWS,
        console::ROWS,
        rest::ROWS,
        remote::ROWS,
        authorization::ROWS,
        authentication::ROWS,
        SASL_ROWS,
        TLS_ROWS,
        tokens::ROWS,
    ])
});
static BROKER_DYNAMIC: LazyLock<Table> =
    LazyLock::new(|| table_of(&[quotas::DYNAMIC_ROWS, balance::DYNAMIC_ROWS]));
static TOPIC: LazyLock<Table> = LazyLock::new(|| table_of(&[topic::ROWS]));
static GROUP: LazyLock<Table> = LazyLock::new(|| table_of(&[group::ROWS, queues::ROWS]));
static CLIENT_METRICS: LazyLock<Table> = LazyLock::new(|| table_of(&[client_metrics::ROWS]));

/// Properties that a file can set.
pub fn broker() -> &'static Table {
    &BROKER
}

/// Properties of a broker that exist only as dynamic values.
pub fn broker_dynamic_only() -> &'static Table {
    &BROKER_DYNAMIC
}

pub fn topic() -> &'static Table {
    &TOPIC
}

/// Position of a topic property in Kafka's definition, which is the order of responses.
pub fn topic_position(name: &str) -> usize {
    topic::ROWS.iter().position(|row| row.name == name).unwrap_or(topic::ROWS.len())
}

pub fn group() -> &'static Table {
    &GROUP
}

pub fn client_metrics() -> &'static Table {
    &CLIENT_METRICS
}
