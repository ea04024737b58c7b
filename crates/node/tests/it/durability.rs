//! What survives what.

use klamm_log::Writes;
use klamm_sim::Script;
use klamm_sim::calls::create_topic;
use klamm_sim::requests::{batch, fetch, produce, records};
use klamm_sim::{Client, SimNode};
use klamm_wire::incremental_alter_configs::{AlterConfigsResource, AlterableConfig};
use klamm_wire::{ApiKey, IncrementalAlterConfigsRequest, ProduceResponse};

use crate::directories::three;

/// A topic whose acknowledgements mean "on the disk".
fn synced(seed: u64) -> Script {
    let mut sim = SimNode::started(seed, &[]);
    let mut client = Client::new(&sim);
    let topic_id = create_topic(&mut sim, &mut client, "t", 1, &[("flush.messages", "1")]);
    Script { sim, client, topic_id }
}

#[test]
fn with_flush_messages_1_an_acknowledged_record_survives_a_power_cut() {
    for seed in 0..50 {
        let mut script = synced(seed);
        script.produce(&produce("t", &[(0, batch(&["a"]))]));
        script.produce(&produce("t", &[(0, batch(&["b"]))]));
        script.sim.power_cut();
        script.sim.start().expect("starts after a power cut");
        let response = script.fetch(&fetch("t", &[(0, 0)]));
        let found = records(&response.responses[0].partitions[0].records);
        assert_eq!(found, [(0, "a".into()), (1, "b".into())], "seed {seed}");
    }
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
