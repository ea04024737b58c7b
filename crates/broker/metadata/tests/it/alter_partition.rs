//! AlterPartition: leaders change the ISRs of their partitions.

use klamm_base::{ErrorCode, Uuid};
use klamm_wire::AlterPartitionRequest;
use klamm_wire::alter_partition::request::{BrokerState, PartitionData};

use crate::script::{Scene, play};

#[test]
fn a_leader_shrinks_and_expands_its_isr() {
    play(
        &[1, 2, 3],
        &[("min.insync.replicas", "2")],
        "isr 1: 1,2  => leader 1 epoch 0; isr 1,2
         isr 1: 1    => leader 1 epoch 0; isr 1; elr 2
         isr 1: 1    => leader 1 epoch 0; isr 1; elr 2
         isr 1: 3,1  => leader 1 epoch 0; isr 3,1
         isr 2: 2    => INVALID_REQUEST; leader 1 epoch 0; isr 3,1",
    );
}

#[test]
fn a_reassignment_ends_when_the_new_replicas_are_in_the_isr() {
    play(
        &[1, 2],
        &[],
        "move 3,2      => leader 1 epoch 0; isr 1,2; replicas 3,2,1; adding 3; removing 1
         isr 1: 1,2    => leader 1 epoch 0; isr 1,2; replicas 3,2,1; adding 3; removing 1
         isr 1: 1,2,3  => NEW_LEADER_ELECTED; leader 3 epoch 1; isr 2,3
         move 3,4      => leader 3 epoch 1; isr 2,3; replicas 3,4,2; adding 4; removing 2
         isr 3: 3,4,2  => leader 3 epoch 2; isr 3,4",
    );
}

#[test]
fn an_unclean_leader_reports_its_recovery_before_others_join() {
    play(
        &[1, 2],
        &[("unclean.leader.election.enable", "true")],
        "isr 1: 1               => leader 1 epoch 0; isr 1
         kill 1                 => leader 2 epoch 1; isr 2; recovering; unclean 2
         unfence 1              => leader 2 epoch 1; isr 2; recovering
         isr 2: 2,1 recovering  => INVALID_REQUEST; leader 2 epoch 1; isr 2; recovering
         isr 2: 2 recovering    => leader 2 epoch 1; isr 2; recovering
         isr 2: 2,1             => leader 2 epoch 1; isr 2,1
         isr 2: 2 recovering    => INVALID_REQUEST; leader 2 epoch 1; isr 2,1",
    );
}

/// Changes one thing of a valid request by the leader, broker 1, for the ISR 1, 2.
fn refused(adjust: impl FnOnce(&mut AlterPartitionRequest)) -> ErrorCode {
    let mut scene = Scene::new(&[], &[1, 2, 3], &[]);
    let mut request = scene.proposal(1, &[1, 2], false);
    let (decision, _) =
        scene.cluster.apply(scene.cluster.controller.alter_partition(&request).expect("valid"));
    assert_eq!(decision.topics[0].partitions[0].error_code, 0);
    request = scene.proposal(1, &[1, 2], false);
    adjust(&mut request);
    match scene.cluster.controller.alter_partition(&request) {
        Ok(decision) => {
            assert!(decision.records.is_empty(), "{decision:?}");
            ErrorCode::from_code(decision.response.topics[0].partitions[0].error_code)
        }
        Err(error) => error.error,
    }
}

fn partition(request: &mut AlterPartitionRequest) -> &mut PartitionData {
    &mut request.topics[0].partitions[0]
}

#[test]
fn each_fault_of_a_request_has_its_error() {
    let isr = |request: &mut AlterPartitionRequest, members: &[i32]| {
        let member = |&broker_id: &i32| BrokerState { broker_id, broker_epoch: -1 };
        partition(request).new_isr_with_epochs = members.iter().map(member).collect();
    };
    let recovers = |request: &mut AlterPartitionRequest, state: i8| {
        isr(request, &[1]);
        partition(request).leader_recovery_state = state;
    };
    type Change<'a> = &'a dyn Fn(&mut AlterPartitionRequest);
    let cases: &[(&str, Change<'_>, ErrorCode)] = &[
        ("nothing", &|_| {}, ErrorCode::None),
        ("unknown broker epochs of members", &|r| isr(r, &[1, 2]), ErrorCode::None),
        ("broker epoch", &|r| r.broker_epoch += 1, ErrorCode::StaleBrokerEpoch),
        ("unknown broker", &|r| r.broker_id = 9, ErrorCode::StaleBrokerEpoch),
        ("unknown topic", &|r| r.topics[0].topic_id = Uuid([9; 16]), ErrorCode::UnknownTopicId),
        ("no topic id", &|r| r.topics[0].topic_id = Uuid::default(), ErrorCode::UnknownTopicId),
        ("partition", &|r| partition(r).partition_index = 1, ErrorCode::UnknownTopicOrPartition),
        ("newer leader epoch", &|r| partition(r).leader_epoch += 1, ErrorCode::NotController),
        ("newer partition epoch", &|r| partition(r).partition_epoch += 1, ErrorCode::NotController),
        ("older leader epoch", &|r| partition(r).leader_epoch -= 1, ErrorCode::FencedLeaderEpoch),
        ("older partition epoch", &|r| partition(r).partition_epoch -= 1, ErrorCode::InvalidUpdateVersion),
        ("no replica", &|r| isr(r, &[1, 4]), ErrorCode::InvalidRequest),
        ("a replica twice", &|r| isr(r, &[1, 2, 2]), ErrorCode::InvalidRequest),
        ("without the leader", &|r| isr(r, &[2, 3]), ErrorCode::InvalidRequest),
        ("empty", &|r| isr(r, &[]), ErrorCode::InvalidRequest),
        ("recovers again", &|r| recovers(r, 1), ErrorCode::InvalidRequest),
        ("unknown recovery state", &|r| recovers(r, 2), ErrorCode::InvalidRequest),
        (
            "a member has restarted",
            &|r| partition(r).new_isr_with_epochs[1].broker_epoch -= 1,
            ErrorCode::IneligibleReplica,
        ),
    ];
    for (what, change, error) in cases {
        assert_eq!(refused(change), *error, "{what}");
    }
}

#[test]
fn brokers_that_are_leaving_do_not_join_an_isr() {
    play(
        &[1, 2, 3],
        &[],
        "fence 2      => leader 1 epoch 0; isr 1,3
         isr 1: 1,2   => INELIGIBLE_REPLICA; leader 1 epoch 0; isr 1,3
         unfence 2    => leader 1 epoch 0; isr 1,3
         isr 1: 1,2   => leader 1 epoch 0; isr 1,2",
    );
}

#[test]
fn members_without_epochs_are_those_of_version_2() {
    let mut scene = Scene::new(&[], &[1, 2, 3], &[]);
    let mut request = scene.proposal(1, &[], false);
    partition(&mut request).new_isr = vec![1, 3];
    let decision = scene.cluster.controller.alter_partition(&request).expect("answered by partition");
    let (response, _) = scene.cluster.apply(decision);
    let partition = &response.topics[0].partitions[0];
    assert_eq!((partition.error_code, &partition.isr[..]), (0, &[1, 3][..]));
    assert_eq!((partition.leader_id, partition.leader_epoch, partition.partition_epoch), (1, 0, 1));
}

#[test]
fn a_partition_changes_once_in_a_request() {
    let scene = Scene::new(&[], &[1, 2, 3], &[]);
    let mut request = scene.proposal(1, &[1, 2], false);
    let again = scene.proposal(1, &[1, 3], false).topics.remove(0);
    request.topics.push(again);
    let decision = scene.cluster.controller.alter_partition(&request).expect("answered by partition");
    let errors = decision.response.topics.iter().map(|topic| topic.partitions[0].error_code);
    assert_eq!(errors.collect::<Vec<_>>(), [0, ErrorCode::InvalidUpdateVersion.code()]);
    assert_eq!(decision.records.len(), 1);
}
