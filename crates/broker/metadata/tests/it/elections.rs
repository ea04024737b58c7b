//! Leaders after failures, and elections that the controller holds by itself.

use klamm_metadata::records::PartitionChangeRecord;
use klamm_metadata::{Decision, MetadataRecord, TopicRights, VersionedRecord};
use klamm_wire::alter_partition_reassignments::{ReassignablePartition, ReassignableTopic};
use klamm_wire::create_topics::{CreatableReplicaAssignment, CreatableTopic};
use klamm_wire::{AlterPartitionReassignmentsRequest, CreateTopicsRequest};

use crate::cluster::Cluster;
use crate::script::{Scene, play};

#[test]
fn replicas_with_all_records_lead_in_turn() {
    play(
        &[1, 2, 3],
        &[("min.insync.replicas", "2")],
        "kill 1      => leader 2 epoch 1; isr 2,3
         kill 2      => leader 3 epoch 2; isr 3; elr 2
         kill 3      => leader -1 epoch 3; elr 2,3; last 3
         unfence 1   => leader -1 epoch 3; elr 2,3; last 3
         unfence 2   => leader 2 epoch 4; isr 2; elr 3
         isr 2: 2,1  => leader 2 epoch 4; isr 2,1",
    );
}

#[test]
fn the_preferred_leader_returns_after_its_restart() {
    play(
        &[1, 2, 3],
        &[],
        "leave 1          => leader 2 epoch 1; isr 2,3
         restart 1 clean  => leader 2 epoch 1; isr 2,3
         wait 300         => leader 2 epoch 1; isr 2,3
         isr 2: 2,3,1     => leader 2 epoch 1; isr 2,3,1
         wait 300         => leader 1 epoch 2; isr 2,3,1",
    );
}

#[test]
fn preferred_leaders_return_only_if_that_is_enabled() {
    let mut scene = Scene::new(&[("auto.leader.rebalance.enable", "false")], &[1, 2], &[]);
    for event in ["fence 1", "unfence 1", "isr 2: 2,1"] {
        scene.event(event);
    }
    assert_eq!(scene.event("wait 700"), "leader 2 epoch 1; isr 2,1");
    assert_eq!(scene.event("elect preferred"), "leader 1 epoch 2; isr 2,1");
}

#[test]
fn a_removed_broker_leads_nothing() {
    play(
        &[1, 2],
        &[],
        "unregister 1  => leader 2 epoch 1; isr 2
         unregister 2  => leader -1 epoch 2; elr 2; last 2",
    );
}

#[test]
fn an_unclean_election_waits_until_it_is_enabled() {
    play(
        &[1, 2],
        &[],
        "isr 1: 1                                 => leader 1 epoch 0; isr 1
         kill 1                                   => leader -1 epoch 1; elr 1; last 1
         wait 300                                 => leader -1 epoch 1; elr 1; last 1
         set unclean.leader.election.enable=true  => leader -1 epoch 1; elr 1; last 1
         wait 300                                 => leader 2 epoch 2; isr 2; recovering; unclean 2",
    );
}

#[test]
fn the_broker_setting_enables_unclean_elections_too() {
    let mut scene = Scene::new(&[("unclean.leader.election.enable", "true")], &[1, 2], &[]);
    scene.event("isr 1: 1");
    assert_eq!(scene.event("kill 1"), "leader 2 epoch 1; isr 2; recovering; unclean 2");
}

/// After a crash of its machine, the last leader may lack records (KIP-966).
#[test]
fn the_last_leader_leads_again_and_may_have_lost_records() {
    let script = |replicas: &[i32], how: &str, outcome: &str| {
        let script = format!(
            "isr 1: 1       => leader 1 epoch 0; isr 1
             kill 1         => leader -1 epoch 1; elr 1; last 1
             restart 1{how} => leader 1 epoch 2; isr 1{outcome}"
        );
        play(replicas, &[], &script);
    };
    script(&[1, 2], "", "; recovering; unclean 1");
    script(&[1, 2], " clean", "");
    // Without other replicas, no election could keep more.
    script(&[1], "", "; recovering");
}

/// The partitions that a decision which is due changes.
fn due(cluster: &mut Cluster) -> usize {
    let Some(decision) = cluster.controller.advance(cluster.now) else { return 0 };
    let records = decision.records.len();
    cluster.apply(decision);
    records
}

#[test]
fn many_leaders_return_in_rounds() {
    let settings = [("metadata.max.idle.interval.ms", "0"), ("broker.session.timeout.ms", "900000")];
    let mut cluster = Cluster::working(&settings);
    cluster.start_broker(2);
    let assignment = |partition_index| CreatableReplicaAssignment { partition_index, broker_ids: vec![1, 2] };
    let topic = CreatableTopic {
        name: "t".to_owned(),
        num_partitions: -1,
        replication_factor: -1,
        assignments: (0..1_500).map(assignment).collect(),
        ..Default::default()
    };
    let request = CreateTopicsRequest { topics: vec![topic], ..Default::default() };
    let decision = cluster.controller.create_topics(&TopicRights::ALL, &request, &mut cluster.rng);
    cluster.apply(decision.expect("accepted"));
    // Another order of the replicas does not move the leader.
    let partition = |partition_index| ReassignablePartition { partition_index, replicas: Some(vec![2, 1]) };
    let topic = ReassignableTopic { name: "t".to_owned(), partitions: (0..1_500).map(partition).collect() };
    let request = AlterPartitionReassignmentsRequest { topics: vec![topic], ..Default::default() };
    let decision = cluster.controller.alter_partition_reassignments(&request);
    cluster.apply(decision.expect("accepted"));
    assert_eq!(due(&mut cluster), 0);
    cluster.after_ms(300_000);
    assert_eq!((due(&mut cluster), due(&mut cluster)), (1_000, 0));
    assert_eq!(cluster.controller.next_deadline(), cluster.now.plus_ms(10));
    cluster.after_ms(10);
    assert_eq!((due(&mut cluster), due(&mut cluster)), (500, 0));
}

/// With Kafka's controller, broker 1 stays in the ELR and the partition has no leader after the restart.
#[test]
fn a_replica_that_a_reassignment_removes_is_not_eligible() {
    play(
        &[1, 2],
        &[("min.insync.replicas", "2")],
        "move 2     => leader 2 epoch 1; isr 2
         kill 2     => leader -1 epoch 2; elr 2; last 2
         restart 2  => leader 2 epoch 3; isr 2; recovering",
    );
}

/// With Kafka's controller, broker 1 becomes the leader with an empty log.
#[test]
fn a_removed_replica_does_not_lead_when_it_is_added_again() {
    play(
        &[1, 2],
        &[("min.insync.replicas", "2")],
        "move 2     => leader 2 epoch 1; isr 2
         fence 1    => leader 2 epoch 1; isr 2
         kill 2     => leader -1 epoch 2; elr 2; last 2
         move 2,1   => leader -1 epoch 2; elr 2; last 2; replicas 2,1; adding 1
         unfence 1  => leader -1 epoch 2; elr 2; last 2; replicas 2,1; adding 1
         unfence 2  => leader 2 epoch 3; isr 2; replicas 2,1; adding 1",
    );
}

#[test]
fn a_cancelled_reassignment_leaves_no_added_replica_in_the_elr_or_as_last_known_leader() {
    play(
        &[1],
        &[("min.insync.replicas", "2")],
        "move 2,3    => leader 1 epoch 0; isr 1; replicas 2,3,1; adding 2,3; removing 1
         isr 1: 1,2  => leader 1 epoch 0; isr 1,2; replicas 2,3,1; adding 2,3; removing 1
         kill 1      => leader 2 epoch 1; isr 2; elr 1; replicas 2,3,1; adding 2,3; removing 1
         kill 2      => leader -1 epoch 2; elr 1,2; last 2; replicas 2,3,1; adding 2,3; removing 1
         set unclean.leader.election.enable=true => leader -1 epoch 2; elr 1,2; last 2; replicas 2,3,1; adding 2,3; removing 1
         cancel      => leader -1 epoch 3; elr 1
         unfence 2   => leader -1 epoch 3; elr 1
         unfence 1   => leader 1 epoch 4; isr 1",
    );
}

#[test]
fn an_election_fails_although_the_elr_of_another_controller_could_be_repaired() {
    let mut scene = Scene::new(&[], &[1, 2], &[("min.insync.replicas", "2")]);
    scene.event("move 2");
    scene.event("kill 2");
    let topic_id = scene.cluster.image().topics.iter().next().expect("one topic").id;
    let stale = PartitionChangeRecord {
        topic_id,
        partition_id: 0,
        eligible_leader_replicas: Some(vec![1, 2]),
        ..Default::default()
    };
    let record = VersionedRecord { record: MetadataRecord::PartitionChange(stale), version: 2 };
    scene.cluster.apply(Decision::atomic(vec![record], ()));
    for (event, error) in [
        ("elect unclean", "ELIGIBLE_LEADERS_NOT_AVAILABLE"),
        ("elect preferred", "PREFERRED_LEADER_NOT_AVAILABLE"),
    ] {
        let outcome = scene.event(event);
        assert!(outcome.contains(error) && outcome.contains("leader -1"), "{event}: {outcome}");
    }
}
