//! The metrics of a node: counters and current sizes, also after deletions.

use klamm_node::{RegistrationState, RequestOutcome};
use klamm_sim::Client;
use klamm_sim::Script;
use klamm_sim::calls::create_topic;
use klamm_sim::requests::{batch, fetch, produce};
use klamm_wire::ApiKey;

use crate::directories::three;
use crate::failing_disks::fail;

const UNKNOWN_TOPIC_OR_PARTITION: i16 = 3;

#[test]
fn counters_remain_after_the_deletion_of_their_topic() {
    let mut script = Script::with_topic("t", 2);
    let bytes = batch(&["a", "b"]);
    let size = bytes.len() as u64;
    script.produce(&produce("t", &[(0, bytes.clone()), (1, bytes)]));
    script.fetch(&fetch("t", &[(0, 0)]));
    let metrics = script.sim.node().metrics(10);
    let topic = metrics.topics.iter().find(|topic| &*topic.name == "t").expect("it is there");
    assert_eq!(
        (topic.counts.messages_in, topic.counts.bytes_in, topic.counts.bytes_out),
        (4, 2 * size, size)
    );
    assert_eq!((topic.counts.produce_requests, topic.counts.failed_produce_requests), (2, 0));
    let log = topic.partitions[1].log.expect("it is here");
    assert_eq!(
        (log.log_start, log.log_end, log.high_watermark, log.size_bytes, log.segments),
        (0, 2, 2, size, 1)
    );
    assert!(log.is_leader && !log.is_offline);
    let states: Vec<_> = metrics.cluster.brokers.iter().map(|broker| broker.state).collect();
    assert_eq!(states, [RegistrationState::Active]);
    assert_eq!(metrics.cluster.finalized_features["metadata.version"], 33);
    let before = metrics.counts;
    script.delete_topic("t");
    let metrics = script.sim.node().metrics(10);
    assert!(metrics.topics.iter().all(|topic| &*topic.name != "t"));
    assert_eq!(metrics.counts, before, "counters never go back");
}

#[test]
fn a_failed_directory_is_seen() {
    let mut sim = three(1);
    sim.start().expect("starts");
    let mut client = Client::new(&sim);
    create_topic(&mut sim, &mut client, "t", 3, &[]);
    let fine = sim.node().condition();
    assert!(!fine.is_fenced && !fine.has_failed && fine.offline_directories.is_empty(), "{fine:?}");
    fail(&mut sim, &mut client, "/two", "t", 1);
    let condition = sim.node().condition();
    assert_eq!(condition.offline_directories, [std::path::Path::new("/two")]);
    let metrics = sim.node().metrics(10);
    let offline = metrics.topics.iter().flat_map(|topic| &topic.partitions);
    assert_eq!(offline.filter(|partition| partition.log.is_some_and(|log| log.is_offline)).count(), 1);
}

#[test]
fn the_error_codes_of_a_response_are_counted() {
    let mut script = Script::with_topic("t", 1);
    let mut errors = |topic: &str, partitions: &[i32]| {
        let batches: Vec<_> = partitions.iter().map(|partition| (*partition, batch(&["a"]))).collect();
        let pending = script.client.send(&mut script.sim, ApiKey::Produce, 12, &produce(topic, &batches));
        script.sim.run();
        match script.client.outcome(&mut script.sim, pending) {
            Some(RequestOutcome::Reply(reply)) => reply.errors,
            other => panic!("{other:?} instead of an answer"),
        }
    };
    assert_eq!(errors("t", &[0]), []);
    assert_eq!(errors("t", &[0, 1, 2]), [(UNKNOWN_TOPIC_OR_PARTITION, 2)]);
}
