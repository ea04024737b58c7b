//! Requests that move leaders and replicas: ElectLeaders, AlterPartitionReassignments.

use klamm_base::ErrorCode;
use klamm_wire::alter_partition_reassignments::{ReassignablePartition, ReassignableTopic};
use klamm_wire::elect_leaders::TopicPartitions;
use klamm_wire::list_partition_reassignments::{
    ListPartitionReassignmentsTopics, OngoingPartitionReassignment,
};
use klamm_wire::{
    AlterPartitionReassignmentsRequest, BrokerHeartbeatRequest, ElectLeadersRequest,
    ListPartitionReassignmentsRequest, UnregisterControllerRequest,
};

use crate::cluster::{Cluster, registration};

const PREFERRED: i8 = 0;
const UNCLEAN: i8 = 1;

/// Brokers 1, 2 and 3 with topic `t`: one partition on the given replicas.
fn cluster(replicas: &[i32], configs: &[(&str, &str)]) -> Cluster {
    let mut cluster = Cluster::working(&[("metadata.max.idle.interval.ms", "0")]);
    cluster.start_broker(2);
    cluster.start_broker(3);
    cluster.create_partition(replicas, configs);
    cluster
}

fn beat(cluster: &mut Cluster, broker_id: i32, want_fence: bool) {
    let request = BrokerHeartbeatRequest {
        broker_id,
        broker_epoch: cluster.image().cluster.broker(broker_id).expect("registered").epoch,
        current_metadata_offset: i64::MAX,
        want_fence,
        ..Default::default()
    };
    let decision = cluster.controller.heartbeat(&request, cluster.now).expect("accepted");
    cluster.apply(decision);
}

/// The error, and the records.
fn elect(cluster: &mut Cluster, election_type: i8) -> (ErrorCode, Vec<String>) {
    let topic = TopicPartitions { topic: "t".to_owned(), partitions: vec![0] };
    let request =
        ElectLeadersRequest { election_type, topic_partitions: Some(vec![topic]), ..Default::default() };
    let decision = cluster.controller.elect_leaders(&request).expect("answered partition by partition");
    let (response, lines) = cluster.apply(decision);
    let error = response.replica_election_results[0].partition_result[0].error_code;
    (ErrorCode::from_code(error), lines)
}

fn reassign(
    cluster: &mut Cluster,
    replicas: Option<&[i32]>,
    allow_replication_factor_change: bool,
) -> (ErrorCode, Vec<String>) {
    let partition = ReassignablePartition { partition_index: 0, replicas: replicas.map(<[i32]>::to_vec) };
    let topic = ReassignableTopic { name: "t".to_owned(), partitions: vec![partition] };
    let request = AlterPartitionReassignmentsRequest {
        topics: vec![topic],
        allow_replication_factor_change,
        ..Default::default()
    };
    let decision = cluster.controller.alter_partition_reassignments(&request).expect("answered one by one");
    let (response, lines) = cluster.apply(decision);
    (ErrorCode::from_code(response.responses[0].partitions[0].error_code), lines)
}

fn under_way(cluster: &Cluster) -> Option<OngoingPartitionReassignment> {
    let request = ListPartitionReassignmentsRequest { topics: None, ..Default::default() };
    let decision = cluster.controller.list_partition_reassignments(&request).expect("active");
    decision.response.topics.into_iter().next().map(|mut topic| topic.partitions.remove(0))
}

#[test]
fn the_preferred_leader_comes_back_on_demand_when_it_is_in_sync() {
    let mut cluster = cluster(&[1, 2], &[]);
    assert_eq!(elect(&mut cluster, PREFERRED).0, ErrorCode::ElectionNotNeeded);
    beat(&mut cluster, 1, true);
    assert_eq!(elect(&mut cluster, PREFERRED).0, ErrorCode::PreferredLeaderNotAvailable);
    assert_eq!(elect(&mut cluster, UNCLEAN).0, ErrorCode::ElectionNotNeeded, "2 leads");
    let everything = ElectLeadersRequest { topic_partitions: None, ..Default::default() };
    let decision = cluster.controller.elect_leaders(&everything).expect("accepted");
    let results = &decision.response.replica_election_results;
    assert_eq!((results.len(), results[0].partition_result.len()), (1, 1));
}

#[test]
fn an_unclean_election_chooses_any_live_replica() {
    let mut cluster = cluster(&[1, 2], &[]);
    beat(&mut cluster, 2, true);
    beat(&mut cluster, 1, true);
    assert_eq!(elect(&mut cluster, UNCLEAN).0, ErrorCode::EligibleLeadersNotAvailable);
    // 2 left first: it is not eligible, and leads only because of the request.
    beat(&mut cluster, 2, false);
    let (error, lines) = elect(&mut cluster, UNCLEAN);
    assert_eq!(error, ErrorCode::None);
    assert!(lines[0].contains(r#""isr":[2]"#) && lines[0].contains(r#""leader":2"#), "{lines:#?}");
    assert!(lines[0].contains(r#""leaderRecoveryState":1"#), "{lines:#?}");
    let wrong = ElectLeadersRequest { election_type: 7, ..Default::default() };
    let refused = cluster.controller.elect_leaders(&wrong).expect_err("no such election");
    assert_eq!(refused.error, ErrorCode::InvalidRequest);
}

#[test]
fn a_replica_that_is_added_waits_for_the_isr_and_can_be_called_off() {
    let mut cluster = cluster(&[1, 2], &[]);
    assert_eq!(reassign(&mut cluster, None, true).0, ErrorCode::NoReassignmentInProgress);
    assert_eq!(reassign(&mut cluster, Some(&[1, 2]), true), (ErrorCode::None, vec![]), "where it is");
    let (error, lines) = reassign(&mut cluster, Some(&[2, 3]), false);
    assert_eq!(error, ErrorCode::None);
    assert_eq!(
        lines,
        [concat!(
            r#"PartitionChange v2 {"addingReplicas":[3],"directories":["EhISEhISEhISEhISEhISEg","#,
            r#""ExMTExMTExMTExMTExMTEw","EREREREREREREREREREREQ"],"partitionId":0,"#,
            r#""removingReplicas":[1],"replicas":[2,3,1],"topicId":"<t>"}"#
        )]
    );
    let ongoing = under_way(&cluster).expect("under way");
    assert_eq!(
        (ongoing.replicas, ongoing.adding_replicas, ongoing.removing_replicas),
        (vec![2, 3, 1], vec![3], vec![1])
    );
    let (error, _) = reassign(&mut cluster, None, true);
    assert_eq!((error, under_way(&cluster)), (ErrorCode::None, None));
    let topic = cluster.image().topics.by_name("t").expect("there");
    let partition = topic.partition(0).expect("there");
    assert_eq!(
        (&partition.replicas[..], &partition.isr[..], partition.leader),
        (&[2, 1][..], &[1, 2][..], 1)
    );
}

#[test]
fn fewer_replicas_are_through_at_once_when_those_that_stay_are_in_sync() {
    let mut cluster = cluster(&[1, 2, 3], &[]);
    assert_eq!(reassign(&mut cluster, Some(&[3]), false).0, ErrorCode::InvalidReplicationFactor);
    let (error, lines) = reassign(&mut cluster, Some(&[3]), true);
    assert_eq!((error, lines.len()), (ErrorCode::None, 1));
    let topic = cluster.image().topics.by_name("t").expect("there");
    let partition = topic.partition(0).expect("there");
    assert_eq!((&partition.replicas[..], &partition.isr[..], partition.leader), (&[3][..], &[3][..], 3));
    assert_eq!(under_way(&cluster), None);
}

#[test]
fn a_reassignment_is_called_off_with_loss_only_where_that_is_allowed() {
    for (configs, expected) in [
        (&[][..], ErrorCode::InvalidReplicaAssignment),
        (&[("unclean.leader.election.enable", "true")][..], ErrorCode::None),
    ] {
        let mut cluster = cluster(&[1], configs);
        reassign(&mut cluster, Some(&[2]), true);
        // 1 leaves: no earlier member of the ISR is left.
        beat(&mut cluster, 1, true);
        let (error, lines) = reassign(&mut cluster, None, true);
        assert_eq!(error, expected, "{lines:#?}");
    }
}

/// Partitions of one topic for both kinds of requests.
fn naming(topic: &str, partitions: i32) -> (ElectLeadersRequest, AlterPartitionReassignmentsRequest) {
    let partition = |partition_index| ReassignablePartition { partition_index, replicas: Some(vec![1]) };
    let partitions = 0..partitions;
    let topics = vec![ReassignableTopic {
        name: topic.to_owned(),
        partitions: partitions.clone().map(partition).collect(),
    }];
    let named = vec![TopicPartitions { topic: topic.to_owned(), partitions: partitions.collect() }];
    (
        ElectLeadersRequest { topic_partitions: Some(named), ..Default::default() },
        AlterPartitionReassignmentsRequest { topics, ..Default::default() },
    )
}

#[test]
fn a_long_name_is_not_repeated_for_each_of_its_partitions() {
    let cluster = cluster(&[1], &[]);
    let (elect, reassign) = naming(&"x".repeat(30_000), 2);
    let elected = cluster.controller.elect_leaders(&elect).expect("answered one by one").response;
    let moved =
        cluster.controller.alter_partition_reassignments(&reassign).expect("answered one by one").response;
    let messages = elected.replica_election_results[0].partition_result.iter().map(|one| &one.error_message);
    for message in messages.chain(moved.responses[0].partitions.iter().map(|one| &one.error_message)) {
        let message = message.as_ref().expect("there is no such topic");
        assert!((249..300).contains(&message.len()), "{message}");
    }
}

#[test]
fn requests_with_too_many_partitions_are_refused() {
    let cluster = cluster(&[1], &[]);
    let (elect, reassign) = naming("t", 10_000);
    assert!(cluster.controller.elect_leaders(&elect).is_ok());
    assert!(cluster.controller.alter_partition_reassignments(&reassign).is_ok());
    let (elect, reassign) = naming("t", 10_001);
    let refused = Err(klamm_metadata::ApiError::bare(ErrorCode::PolicyViolation));
    assert_eq!(cluster.controller.elect_leaders(&elect).map(drop), refused);
    assert_eq!(cluster.controller.alter_partition_reassignments(&reassign).map(drop), refused);
    let named = ListPartitionReassignmentsTopics { name: "t".to_owned(), partition_indexes: vec![0; 10_001] };
    let list = ListPartitionReassignmentsRequest { topics: Some(vec![named]), ..Default::default() };
    assert_eq!(cluster.controller.list_partition_reassignments(&list).map(drop), refused);
}

#[test]
fn a_controller_is_forgotten_unless_it_is_the_active_one() {
    let mut cluster = Cluster::working(&[]);
    let unregister = |cluster: &Cluster, controller_id| {
        cluster.controller.unregister_controller(&UnregisterControllerRequest { controller_id })
    };
    let error = |result: Result<_, klamm_metadata::ApiError>| result.map(drop).expect_err("refused").error;
    assert_eq!(error(unregister(&cluster, 1).map(|_| ())), ErrorCode::InvalidRequest);
    assert_eq!(error(unregister(&cluster, 9).map(|_| ())), ErrorCode::ControllerIdNotRegistered);
    let incarnation_id = registration(9, 9).incarnation_id;
    let request =
        klamm_wire::ControllerRegistrationRequest { controller_id: 9, incarnation_id, ..Default::default() };
    let decision = cluster.controller.register_controller(&request).expect("accepted");
    cluster.apply(decision);
    let decision = unregister(&cluster, 9).expect("registered");
    assert_eq!(cluster.apply(decision).1, [r#"UnregisterController v0 {"controllerId":9}"#]);
    assert!(cluster.image().cluster.controller(9).is_none());
}

#[test]
fn a_reassignment_to_the_former_replicas_does_not_wait_for_the_new_one() {
    let mut cluster = cluster(&[1, 2], &[]);
    beat(&mut cluster, 3, true);
    assert_eq!(reassign(&mut cluster, Some(&[1, 3]), false).0, ErrorCode::None);
    assert_eq!(under_way(&cluster).expect("3 is fenced").adding_replicas, [3]);
    assert_eq!(reassign(&mut cluster, Some(&[1, 2]), false).0, ErrorCode::None);
    assert_eq!(under_way(&cluster), None);
}

#[test]
fn a_partition_with_two_targets_in_one_request_stays_where_it_is() {
    let mut cluster = cluster(&[1, 2, 3], &[]);
    let topic = |replicas: &[i32]| ReassignableTopic {
        name: "t".to_owned(),
        partitions: vec![ReassignablePartition { partition_index: 0, replicas: Some(replicas.to_vec()) }],
    };
    let request = AlterPartitionReassignmentsRequest {
        topics: vec![topic(&[2]), topic(&[1, 2])],
        allow_replication_factor_change: true,
        ..Default::default()
    };
    let decision = cluster.controller.alter_partition_reassignments(&request).expect("answered one by one");
    let (response, lines) = cluster.apply(decision);
    let errors: Vec<i16> = response.responses.iter().map(|topic| topic.partitions[0].error_code).collect();
    assert_eq!(errors, [ErrorCode::InvalidRequest.code(); 2]);
    assert_eq!(lines, [""; 0]);
}
