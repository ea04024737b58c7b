//! Expired offsets are removed in steps, so that the log keeps time for other work.

use klamm_sim::calls::{create_topic, delete_topic};
use klamm_wire::offset_commit::{OffsetCommitRequestPartition, OffsetCommitRequestTopic};
use klamm_wire::{ApiKey, OffsetCommitRequest, OffsetCommitResponse};

use super::group_requests::Groups;

const GROUPS: u64 = 20;
pub const PARTITIONS: i32 = 100;

/// Commits all partitions of a topic; returns the first error.
pub fn commit_all(groups: &mut Groups, group: &str, topic: &str) -> i16 {
    let partition = |partition_index| OffsetCommitRequestPartition { partition_index, ..Default::default() };
    let topic = OffsetCommitRequestTopic {
        name: topic.to_owned(),
        partitions: (0..PARTITIONS).map(partition).collect(),
        ..OffsetCommitRequestTopic::default()
    };
    let request = OffsetCommitRequest {
        group_id: group.to_owned(),
        generation_id_or_member_epoch: -1,
        topics: vec![topic],
        ..OffsetCommitRequest::default()
    };
    let response: OffsetCommitResponse =
        groups.client.call(&mut groups.sim, ApiKey::OffsetCommit, 8, &request);
    response.topics[0].partitions[0].error_code
}

#[test]
fn a_sweep_waits_for_the_log_when_too_much_is_not_committed() {
    let settings = [("offsets.topic.num.partitions", "1"), ("klamm.group.memory.max.bytes", "2097152")];
    let mut groups = Groups::ready(1, &settings);
    create_topic(&mut groups.sim, &mut groups.client, "many", PARTITIONS, &[]);
    for group in 0..GROUPS {
        assert_eq!(commit_all(&mut groups, &format!("g{group}"), "many"), 0);
    }
    let offsets = |groups: &Groups| groups.sim.node().metrics(0).groups.all.offsets;
    assert_eq!(offsets(&groups), GROUPS * PARTITIONS as u64);
    delete_topic(&mut groups.sim, &mut groups.client, "many");
    // Nothing is written meanwhile.
    groups.sim.background();
    let left = offsets(&groups);
    assert!(0 < left && left < GROUPS * PARTITIONS as u64, "{left}");
    for _ in 0..3 {
        groups.sim.run();
        groups.sim.background();
    }
    assert_eq!(offsets(&groups), 0);
}
