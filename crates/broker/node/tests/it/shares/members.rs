//! Members, assignments, and the administration of share groups.

use klamm_base::ErrorCode;
use klamm_sim::calls::delete_topic;
use klamm_wire::create_partitions::CreatePartitionsTopic;
use klamm_wire::delete_share_group_offsets::DeleteShareGroupOffsetsRequestTopic;
use klamm_wire::*;

use super::{ACCEPT, Shares, pass};

pub fn beat(shares: &mut Shares, member_id: &str, member_epoch: i32) -> ShareGroupHeartbeatResponse {
    let subscribed_topic_names = (member_epoch >= 0).then(|| vec!["t".to_owned()]);
    let (group_id, member_id) = ("g".to_owned(), member_id.to_owned());
    shares.call(
        1,
        &ShareGroupHeartbeatRequest {
            group_id,
            member_id,
            member_epoch,
            rack_id: None,
            subscribed_topic_names,
        },
    )
}

/// Sends heartbeats at the intervals that the coordinator names, until that is the usual one.
fn settle(shares: &mut Shares, member_id: &str, mut epoch: i32) -> (i32, Vec<i32>) {
    loop {
        let response = beat(shares, member_id, epoch);
        assert_eq!(response.error_code, 0);
        epoch = response.member_epoch;
        if response.heartbeat_interval_ms == 5_000 {
            let topics = response.assignment.expect("asked for").topic_partitions;
            return (epoch, topics.into_iter().flat_map(|topic| topic.partitions).collect());
        }
        pass(&mut shares.sim, response.heartbeat_interval_ms.into());
    }
}

fn members(shares: &mut Shares) -> usize {
    shares
        .call(1, &ShareGroupDescribeRequest { group_ids: vec!["g".to_owned()], ..Default::default() })
        .groups[0]
        .members
        .len()
}

pub fn delete_group(shares: &mut Shares) -> ErrorCode {
    ErrorCode::from_code(
        shares.call(3, &DeleteGroupsRequest { groups_names: vec!["g".to_owned()] }).results[0].error_code,
    )
}

#[test]
fn members_get_partitions_at_once_and_keep_them_over_a_restart() {
    let mut shares = Shares::new(&[], &[]);
    let began = shares.sim.now.mono;
    let (epoch, partitions) = settle(&mut shares, "a", 0);
    assert_eq!((epoch, partitions), (3, vec![0]));
    assert!(shares.sim.now.mono.ms_since(began) <= 200);
    let (other, partitions) = settle(&mut shares, "b", 0);
    assert_eq!(partitions, [0]);
    shares.restart();
    assert_eq!(beat(&mut shares, "b", other + 1).error_code, ErrorCode::FencedMemberEpoch.code());
    assert_eq!(beat(&mut shares, "c", other).error_code, ErrorCode::UnknownMemberId.code());
    pass(&mut shares.sim, 30_000);
    assert_eq!(settle(&mut shares, "b", other), (other, vec![0]));
    pass(&mut shares.sim, 30_000);
    assert_eq!(members(&mut shares), 1, "the session of the other member has ended");
}

#[test]
fn the_latest_offset_is_stored_before_the_first_acknowledgement() {
    let mut shares = Shares::new(&[], &[]);
    shares.produce(3);
    settle(&mut shares, "a", 0);
    let mut consumer = shares.consumer("a");
    assert_eq!(shares.fetch(&mut consumer), []);
    shares.produce(2);
    shares.restart();
    let mut consumer = shares.consumer("a");
    assert_eq!(shares.fetch(&mut consumer), [(3, 4, 1)]);
}

#[test]
fn a_group_may_begin_at_a_time() {
    let mut shares = Shares::new(&[], &[]);
    shares.produce(3);
    pass(&mut shares.sim, 60_000);
    shares.produce(2);
    assert_eq!(shares.configure(&[("share.auto.offset.reset", "by_duration:PT30S")]), 0);
    settle(&mut shares, "a", 0);
    let mut consumer = shares.consumer("a");
    assert_eq!(shares.fetch(&mut consumer), [(3, 4, 1)]);
}

#[test]
fn a_new_partition_is_read_from_its_beginning() {
    let mut shares = Shares::new(&[], &[]);
    let (epoch, _) = settle(&mut shares, "a", 0);
    let topics = vec![CreatePartitionsTopic { name: "t".to_owned(), count: 2, assignments: None }];
    shares.call(3, &CreatePartitionsRequest { topics, timeout_ms: 1_000, validate_only: false });
    assert_eq!(settle(&mut shares, "a", epoch).1, [0, 1]);
    assert_eq!(shares.offsets().map(|it| (it.partition_index, it.start_offset)), Some((1, 0)));
}

#[test]
fn members_read_all_partitions_unless_a_setting_or_the_limit_divides_them() {
    let cases: [(&[_], _); 3] = [
        (&[], 6),
        (&[("klamm.group.share.assignment", "divided")], 2),
        // A group gets a twentieth, which is two members for each partition.
        (&[("klamm.max.fetch.session.partitions", "240")], 4),
    ];
    for (overrides, expected) in cases {
        let mut shares = Shares::new(overrides, &[]);
        let topics = vec![CreatePartitionsTopic { name: "t".to_owned(), count: 6, assignments: None }];
        shares.call(3, &CreatePartitionsRequest { topics, timeout_ms: 1_000, validate_only: false });
        let joined = ["a", "b", "c"].map(|member_id| (member_id, settle(&mut shares, member_id, 0).0));
        for (member_id, epoch) in joined {
            assert_eq!(settle(&mut shares, member_id, epoch).1.len(), expected, "{overrides:?}");
        }
    }
}

#[test]
fn only_empty_groups_are_reset_and_deleted() {
    let mut shares = Shares::with_group(&[]);
    shares.produce(5);
    settle(&mut shares, "a", 0);
    let mut consumer = shares.consumer("a");
    assert_eq!(shares.fetch(&mut consumer), [(0, 4, 1)]);
    assert_eq!(shares.acknowledge(&mut consumer, &[(0, 3, ACCEPT)]), ErrorCode::None);
    assert_eq!(shares.offsets().map(|it| it.lag), Some(1));
    assert_eq!(
        (shares.reset(1), delete_group(&mut shares)),
        (ErrorCode::NonEmptyGroup.code(), ErrorCode::NonEmptyGroup)
    );
    assert_eq!(beat(&mut shares, "a", -1).error_code, 0);
    shares.disconnect(consumer);

    assert_eq!(shares.reset(2), 0);
    let mut consumer = shares.consumer("a");
    assert_eq!(shares.fetch(&mut consumer), [(2, 4, 1)]);
    shares.disconnect(consumer);
    let topics = vec![DeleteShareGroupOffsetsRequestTopic { topic_name: "t".to_owned() }];
    assert_eq!(
        shares.call(0, &DeleteShareGroupOffsetsRequest { group_id: "g".to_owned(), topics }).responses[0]
            .error_code,
        0
    );
    assert_eq!(shares.offsets(), None);

    assert_eq!((shares.reset(0), delete_group(&mut shares)), (0, ErrorCode::None));
    shares.restart();
    assert_eq!(delete_group(&mut shares), ErrorCode::GroupIdNotFound);
    let mut consumer = shares.consumer("a");
    let response = shares.fetch_with(&mut consumer, |_| ());
    assert_eq!(
        response.responses[0].partitions[0].error_code,
        ErrorCode::UnknownServerError.code(),
        "there is no state"
    );
}

#[test]
fn a_group_forgets_a_deleted_topic() {
    let mut shares = Shares::with_group(&[]);
    delete_topic(&mut shares.sim, &mut shares.admin, "t");
    pass(&mut shares.sim, 10);
    assert_eq!((shares.offsets(), delete_group(&mut shares)), (None, ErrorCode::None));
}

#[test]
fn the_log_names_the_setting_if_the_state_topic_cannot_be_created() {
    let mut shares = Shares::new(&[("share.coordinator.state.topic.replication.factor", "3")], &[]);
    assert_eq!(beat(&mut shares, "a", 0).error_code, 0);
    pass(&mut shares.sim, 100);
    assert!(shares.log().contains("share.coordinator.state.topic.replication.factor"));
}

#[test]
fn a_group_with_the_id_of_a_deleted_one_gets_all_records() {
    // The leader keeps the share partition of a queue; the other member keeps its session.
    for (configs, keeps_session) in [(&[("klamm.share.order", "key")][..], false), (&[][..], true)] {
        let mut shares = Shares::with_group(configs);
        if keeps_session {
            let (epoch, _) = settle(&mut shares, "a", 0);
            assert!(epoch > 1 && beat(&mut shares, "a", -1).error_code == 0 && shares.reset(0) == 0);
        }
        shares.produce(10);
        let mut a = shares.consumer("a");
        assert_eq!(shares.fetch(&mut a), [(0, 9, 1)]);
        assert_eq!(
            shares.acknowledge(&mut a, &[(0, if keeps_session { 8 } else { 9 }, ACCEPT)]),
            ErrorCode::None
        );
        let kept = if keeps_session {
            Some(a)
        } else {
            shares.disconnect(a);
            None
        };
        assert_eq!((delete_group(&mut shares), shares.reset(0)), (ErrorCode::None, 0));
        if let Some(mut a) = kept {
            assert_eq!(shares.acknowledge(&mut a, &[(9, 9, ACCEPT)]), ErrorCode::NotLeaderOrFollower);
        }
        let mut b = shares.consumer("b");
        assert_eq!(shares.fetch(&mut b), [(0, 9, 1)]);
    }
}
