//! What survives what.

use std::path::Path;

use klamm_log::{Disk, Writes};
use klamm_sim::Script;
use klamm_sim::calls::create_topic;
use klamm_sim::requests::{batch, fetch, produce, records};
use klamm_sim::{Client, SimNode};
use klamm_testing::random::seeds;
use klamm_wire::incremental_alter_configs::{AlterConfigsResource, AlterableConfig};
use klamm_wire::{
    ApiKey, FetchRequest, FetchResponse, IncrementalAlterConfigsRequest, ProduceRequest, ProduceResponse,
};

use crate::directories::three;

const COMMIT: [(&str, &str); 1] = [("klamm.durability", "commit")];

fn with_settings(seed: u64, broker: &[(&str, &str)], topic: &[(&str, &str)]) -> Script {
    let mut sim = SimNode::started(seed, broker);
    let mut client = Client::new(&sim);
    let topic_id = create_topic(&mut sim, &mut client, "t", 1, topic);
    Script { sim, client, topic_id }
}

fn values(script: &mut Script) -> Vec<String> {
    let response = script.fetch(&FetchRequest { max_wait_ms: 0, ..fetch("t", &[(0, 0)]) });
    records(&response.responses[0].partitions[0].records).into_iter().map(|(_, value)| value).collect()
}

/// Produces two records, and returns what a power cut leaves.
fn after_a_power_cut(mut script: Script) -> Vec<String> {
    script.produce(&produce("t", &[(0, batch(&["a"]))]));
    script.produce(&produce("t", &[(0, batch(&["b"]))]));
    script.sim.power_cut();
    script.sim.start().expect("starts after a power cut");
    values(&mut script)
}

#[test]
fn with_commit_an_acknowledged_record_survives_a_power_cut_randomized() {
    let ways: [(&[_], &[_]); 3] = [(&[], &COMMIT), (&COMMIT, &[]), (&[], &[("flush.messages", "1")])];
    for (seed, (broker, topic)) in seeds(0..48).zip(ways.into_iter().cycle()) {
        assert_eq!(after_a_power_cut(with_settings(seed, broker, topic)), ["a", "b"], "seed {seed}");
    }
    let os = |seed| with_settings(seed, &COMMIT, &[("klamm.durability", "os")]);
    assert!(seeds(0..16).any(|seed| after_a_power_cut(os(seed)).len() < 2), "with os nothing was ever lost");
}

#[test]
fn a_new_default_of_the_cluster_applies_to_existing_topics_randomized() {
    for seed in seeds(0..16) {
        let mut script = with_settings(seed, &[], &[]);
        script.produce(&produce("t", &[(0, batch(&["before"]))]));
        let config = AlterableConfig {
            name: COMMIT[0].0.to_owned(),
            config_operation: 0,
            value: Some("commit".to_owned()),
        };
        let resource =
            AlterConfigsResource { resource_type: 4, resource_name: String::new(), configs: vec![config] };
        let request = IncrementalAlterConfigsRequest { resources: vec![resource], validate_only: false };
        script.client.send(&mut script.sim, ApiKey::IncrementalAlterConfigs, 1, &request);
        script.sim.run();
        assert_eq!(after_a_power_cut(script), ["before", "a", "b"], "seed {seed}");
    }
}

#[test]
fn with_commit_neither_the_producer_nor_consumers_hear_of_a_record_before_its_sync() {
    let mut script = with_settings(1, &[], &COMMIT);
    script.produce(&produce("t", &[(0, batch(&["a"]))]));
    let (node, mut producer) = (script.sim.node().clone(), Client::new(&script.sim));
    let request = ProduceRequest { acks: 1, ..produce("t", &[(0, batch(&["b"]))]) };
    let produced = producer.send(&mut script.sim, ApiKey::Produce, 12, &request);
    assert!(node.write_turn(0, Writes::All, script.sim.now));
    let request = FetchRequest { max_wait_ms: 0, ..fetch("t", &[(0, 0)]) };
    let fetched = script.client.send(&mut script.sim, ApiKey::Fetch, 12, &request);
    let response: FetchResponse =
        script.client.receive(&mut script.sim, fetched).expect("answered").expect("open");
    assert_eq!(records(&response.responses[0].partitions[0].records), [(0, "a".into())]);
    assert!(node.sync_work(0) && script.sim.is_waiting(produced.task));
    script.sim.run();
    assert!(!script.sim.is_waiting(produced.task));
    assert_eq!(values(&mut script), ["a", "b"]);
}

#[test]
fn the_files_of_the_write_ahead_log_are_reused() {
    let mut script = with_settings(1, &[], &COMMIT);
    let value = "v".repeat(250_000);
    let mut names = std::collections::BTreeSet::new();
    for _ in 0..140 {
        script.produce(&produce("t", &[(0, batch(&[&value]))]));
        script.sim.background();
        names.insert(wal_files(&script.sim));
    }
    let counts: Vec<usize> = names.iter().map(Vec::len).collect();
    assert_eq!(counts, [0, 1, 1], "none, the first file, and the same under another name");
}

fn wal_files(sim: &SimNode) -> Vec<String> {
    let entries = sim.machine.disk.list(Path::new("/data/klamm-wal")).unwrap_or_default();
    entries.into_iter().map(|entry| entry.name).collect()
}

#[test]
fn an_append_is_acknowledged_although_its_topic_requires_syncs_since_then() {
    let mut sim = three(1);
    sim.start().expect("starts");
    let mut client = Client::new(&sim);
    create_topic(&mut sim, &mut client, "t", 3, &[]);
    let config = AlterableConfig {
        name: "flush.messages".to_owned(),
        config_operation: 0,
        value: Some("1".to_owned()),
    };
    let resource =
        AlterConfigsResource { resource_type: 2, resource_name: "t".to_owned(), configs: vec![config] };
    let request = IncrementalAlterConfigsRequest { resources: vec![resource], validate_only: false };
    client.send(&mut sim, ApiKey::IncrementalAlterConfigs, 1, &request);
    let node = sim.node().clone();
    let metadata = (0..3).find(|dir| node.write_work(*dir, Writes::All)).expect("a record of the setting");
    let mut other = Client::new(&sim);
    let pending = other.send(&mut sim, ApiKey::Produce, 12, &produce("t", &[(1, batch(&["a"]))]));
    // The disk of the metadata is quicker.
    while node.write_turn(metadata, Writes::All, sim.now) | node.sync_turn(metadata, sim.now) {}
    sim.run();
    let response: ProduceResponse = other.receive(&mut sim, pending).expect("answered").expect("open");
    assert_eq!(response.responses[0].partition_responses[0].error_code, 0);
}

#[test]
fn with_one_durable_topic_the_schemas_are_durable_too_randomized() {
    for seed in seeds(0..16) {
        let mut script = with_settings(seed, &[], &[]);
        create_topic(&mut script.sim, &mut script.client, "_schemas", 1, &[]);
        klamm_sim::calls::set_topic_config(&mut script.sim, &mut script.client, "t", "flush.messages", "1");
        script.produce(&produce("_schemas", &[(0, batch(&["a"]))]));
        script.sim.power_cut();
        script.sim.start().expect("starts after a power cut");
        let response = script.fetch(&FetchRequest { max_wait_ms: 0, ..fetch("_schemas", &[(0, 0)]) });
        assert_eq!(response.responses[0].partitions[0].high_watermark, 1, "seed {seed}");
    }
}
