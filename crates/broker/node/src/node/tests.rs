//! Scripts on a node with a simulated disk: responses of the controller when its epoch ends before the commit, and
//! partitions with changed replicas.

use std::pin::{Pin, pin};
use std::sync::Arc;
use std::task::{Context, Poll, Waker};

use klamm_base::rng::SeededRng;
use klamm_base::{ErrorCode, Mono, Now, Uuid};
use klamm_coordinator::txn::contract::{InitProducer, Producer, TransactionResponse};
use klamm_log::{DirKind, Writes};
use klamm_metadata::batch::{self, Stamp};
use klamm_metadata::records::{NoOpRecord, PartitionChangeRecord, PartitionRecord, TopicRecord};
use klamm_metadata::{Decision, VersionedRecord};
use klamm_node_coordinators::TRANSACTION_STATE_TOPIC;
use klamm_node_data::partitions::TransactionCheck;
use klamm_node_host::clock::WallClock;
use klamm_node_host::peers::Peer;
use klamm_node_host::waiting::gather::{Gather, Wakes};
use klamm_node_host::workers::OneWorker;
use klamm_raft::{Event, OffsetAndEpoch};
use klamm_records::{EndTxnMarker, end_txn_batch};
use klamm_sim::SimNode;
use klamm_wire::{AllocateProducerIdsRequest, AllocateProducerIdsResponse, ApiKey};

use super::{Node, NodeOptions};
use crate::lifecycle::registration::requests::{broker_registration, heartbeat};
use crate::lifecycle::registration::{Phase, RequestedState};

const NOW: Now = Now { mono: Mono::ZERO, wall_ms: 1_700_000_000_000 };

/// Another node.
const OTHER: i32 = 9;

struct Clock;

impl WallClock for Clock {
    fn wall_ms(&self) -> i64 {
        NOW.wall_ms
    }

    fn mono(&self) -> Mono {
        NOW.mono
    }
}

#[derive(Clone, Copy, Debug)]
enum Step {
    /// The log is synced, and the node does everything that follows.
    Sync,
    /// This node resigns.
    Resign,
    /// Another node leads the next epoch.
    OtherLeads,
    /// The other leader replaces the uncommitted records by its own ones, and commits them.
    OtherCommits,
    /// A thread publishes the images before another one has ended the epoch of the controller.
    Publish,
    /// This node does everything that follows from the changes of the log.
    Follow,
}

use Step::{Follow, OtherCommits, OtherLeads, Publish, Resign, Sync};

/// Steps after a decision, and the response.
const SCRIPTS: [(&[Step], ErrorCode); 7] = [
    (&[Sync], ErrorCode::None),
    (&[Sync, Resign, Follow], ErrorCode::None),
    (&[Resign, Follow], ErrorCode::NotController),
    (&[Resign, Sync], ErrorCode::NotController),
    (&[OtherLeads, Follow], ErrorCode::NotController),
    (&[OtherLeads, OtherCommits, Follow], ErrorCode::NotController),
    (&[OtherLeads, OtherCommits, Publish], ErrorCode::NotController),
];

/// A node that leads epoch 1.
fn open() -> Arc<Node> {
    let sim = SimNode::new(1, &[]);
    let node = Node::open(NodeOptions {
        audit: Default::default(),
        disk: Arc::new(sim.machine.disk.clone()),
        settings: sim.machine.settings.clone(),
        rng: Box::new(SeededRng::new(1)),
        workers: Box::new(OneWorker),
        clock: Box::new(Clock),
        now: NOW,
    });
    node.expect("a formatted disk")
}

/// The same with a registered broker.
fn leader() -> (Arc<Node>, AllocateProducerIdsRequest) {
    let node = open();
    let incarnation = node.lifecycle.lock().incarnation;
    let request = broker_registration(&node.broker, &node.broker.common.static_settings, &incarnation, -1);
    let mut registered = pin!(node.broker.metadata.controller.answer(&request, NOW));
    node.settle(NOW);
    let Poll::Ready(registered) = poll(registered.as_mut()) else { panic!("the registration is committed") };
    assert_eq!(registered.error_code, 0);
    let broker_epoch = registered.broker_epoch;
    (node, AllocateProducerIdsRequest { broker_id: request.broker_id, broker_epoch })
}

fn take(node: &Node, step: Step) {
    let raft = &node.broker.metadata.raft;
    match step {
        Sync => node.settle(NOW),
        Resign => raft.step(Event::Shutdown, NOW).expect("the disk works"),
        OtherLeads => {
            let event = Event::LeaderSeen { epoch: 2, leader_id: Some(OTHER) };
            raft.step(event, NOW).expect("the disk works");
        }
        OtherCommits => {
            // Only the log is written: the controller does not learn of the other leader yet.
            let writer = &node.directories[0].writer;
            for done in writer.try_turn(Writes::All).into_iter().flatten().chain(writer.sync_turn()) {
                raft.on_progress(&done.progress, NOW, &mut Wakes::default()).expect("the disk works");
            }
            let position = raft.position();
            let common = OffsetAndEpoch { offset: position.high_watermark, epoch: 1 };
            raft.truncate_copied(common, NOW).expect("the disk works");
            let stamp = Stamp { base_offset: common.offset, epoch: 2, append_time_ms: NOW.wall_ms };
            let records = vec![VersionedRecord::new(NoOpRecord {}, 0); 5];
            let end = common.offset + records.len() as i64;
            assert!(end > position.end.offset, "the records have the offsets of the lost ones");
            raft.append_copied(batch::encode_data(stamp, &records), end, NOW).expect("sound");
        }
        Publish => {
            let mut wakes = Wakes::default();
            node.broker.metadata.loader.catch_up(raft).expect("sound");
            assert!(node.broker.metadata.loader.publish_next(|_| {}));
            node.broker.metadata.controller.image_published(&mut wakes);
        }
        Follow => node.follow_metadata_log(NOW).expect("sound"),
    }
}

fn poll<T>(future: Pin<&mut impl Future<Output = T>>) -> Poll<T> {
    future.poll(&mut Context::from_waker(Waker::noop()))
}

#[test]
fn only_a_commit_in_the_same_epoch_confirms_a_change() {
    for (steps, expected) in SCRIPTS {
        let (node, _) = leader();
        let no_op = || Decision::sequence(vec![VersionedRecord::new(NoOpRecord {}, 0)], ());
        let mut response = pin!(node.broker.metadata.controller.decide(NOW, |_, _| Ok(no_op())));
        assert!(poll(response.as_mut()).is_pending());
        steps.iter().for_each(|step| take(&node, *step));
        let Poll::Ready(response) = poll(response) else { panic!("{steps:?}: no response") };
        assert_eq!(
            response.map_or_else(|refused| refused.error, |()| ErrorCode::None),
            expected,
            "{steps:?}"
        );
    }
}

#[test]
fn a_block_of_producer_ids_is_lost_with_its_epoch() {
    for (steps, expected) in SCRIPTS {
        let (node, request) = leader();
        let mut response = pin!(node.broker.metadata.controller.answer(&request, NOW));
        assert!(poll(response.as_mut()).is_pending());
        steps.iter().for_each(|step| take(&node, *step));
        let Poll::Ready(response) = poll(response) else { panic!("{steps:?}: no response") };
        let AllocateProducerIdsResponse { error_code, producer_id_len, .. } = response;
        let len = if expected.is_none() { 1_000 } else { 0 };
        assert_eq!((error_code, producer_id_len), (expected.code(), len), "{steps:?}");
    }
}

#[test]
fn fetches_that_have_ended_are_not_kept() {
    let (node, _) = leader();
    let ended = Arc::downgrade(&{
        let gather = Gather::new(1);
        node.broker.metadata.raft.wake_at_progress(gather.clone());
        gather
    });
    let waiting = Gather::new(1);
    node.broker.metadata.raft.wake_at_progress(waiting.clone());
    assert!(ended.upgrade().is_none() && Arc::strong_count(&waiting) == 2);
}

#[test]
fn a_node_that_has_resigned_decides_nothing() {
    let (node, request) = leader();
    let controller = &node.broker.metadata.controller;
    take(&node, Resign);
    // The log refuses the records before the controller knows of the resignation.
    for is_active in [true, false] {
        assert_eq!(controller.is_active(), is_active);
        let Poll::Ready(response) = poll(pin!(controller.answer(&request, NOW))) else {
            panic!("a refusal waits for nothing")
        };
        assert_eq!(response.error_code, ErrorCode::NotController.code());
        take(&node, Follow);
    }
    assert_eq!(controller.next_deadline(), Mono::NEVER);
}

/// Appends and commits records as if the controller had decided them.
fn commit(node: &Node, records: Vec<VersionedRecord>) {
    let decided =
        node.broker.metadata.controller.decide_uncommitted(NOW, |_, _| Ok(Decision::sequence(records, ())));
    decided.expect("this node leads");
    node.settle(NOW);
}

/// The controller would write a record for the directories of the first heartbeat, and the start would wait for its sync.
#[test]
fn a_broker_that_catches_up_does_not_report_cordoned_directories() {
    let (node, request) = leader();
    let incarnation = node.lifecycle.lock().incarnation;
    let reported = |phase| {
        let fenced = RequestedState::Fenced;
        heartbeat(&node.broker, &incarnation, request.broker_epoch, phase, fenced).cordoned_log_dirs
    };
    assert_eq!([Phase::CatchingUp, Phase::Recovery].map(reported), [None, Some(Vec::new())]);
}

/// A node that runs, and its id. It leads a partition that another node copies too.
fn leader_with_follower(topic: &str, topic_id: Uuid) -> (Arc<Node>, i32) {
    let (node, AllocateProducerIdsRequest { broker_id: own, .. }) = leader();
    let mut now = NOW;
    while node.phase() != Phase::Running {
        now.mono = now.mono.plus_ms(10);
        node.advance(now);
        while node.background_turn(now) {}
        node.settle(now);
    }
    let registration = PartitionRecord {
        partition_id: 0,
        topic_id,
        replicas: vec![own, OTHER],
        isr: vec![own, OTHER],
        leader: own,
        leader_epoch: 0,
        partition_epoch: 0,
        ..PartitionRecord::default()
    };
    let topic = TopicRecord { name: topic.to_owned(), topic_id };
    commit(&node, vec![VersionedRecord::new(topic, 0), VersionedRecord::new(registration, 0)]);
    (node, own)
}

#[test]
fn a_coordinator_responds_when_the_replica_that_lacks_its_record_leaves_the_isr() {
    let topic_id = Uuid([7; 16]);
    let (node, own) = leader_with_follower(TRANSACTION_STATE_TOPIC, topic_id);
    while node.background_turn(NOW) {}
    let (image, transaction_coordinators) =
        (&node.broker.common.image, &node.broker.coordinators.transactions);
    let init = InitProducer {
        transactional_id: "id".to_owned(),
        timeout_ms: 60_000,
        continues: None,
        new_id: Some(5),
    };
    let asked = transaction_coordinators.ask(
        &node.broker.common.settings(),
        image,
        "id",
        NOW,
        |shard, request, settings, now| shard.init_producer(request, init, settings, now),
    );
    let mut response = pin!(asked.expect("this broker coordinates"));
    node.settle(NOW);
    assert!(poll(response.as_mut()).is_pending(), "the other broker has no copy yet");
    let alone = PartitionChangeRecord {
        partition_id: 0,
        topic_id,
        isr: Some(vec![own]),
        ..PartitionChangeRecord::default()
    };
    commit(&node, vec![VersionedRecord::new(alone, 1)]);
    let done = TransactionResponse::Done(Producer { id: 5, epoch: 0 });
    assert_eq!(poll(response), Poll::Ready(done));
}

#[test]
fn a_replica_that_is_reassigned_to_another_broker_is_deleted() {
    let topic_id = Uuid([7; 16]);
    let (node, _) = leader_with_follower("t", topic_id);
    let partitions = &node.broker.replicas.partitions;
    assert!(partitions.by_id(topic_id, 0).is_some(), "this broker leads the partition");
    let reassignment = PartitionChangeRecord {
        partition_id: 0,
        topic_id,
        replicas: Some(vec![OTHER]),
        directories: Some(vec![Uuid::ZERO]),
        isr: Some(vec![OTHER]),
        leader: OTHER,
        ..PartitionChangeRecord::default()
    };
    commit(&node, vec![VersionedRecord::new(reassignment, 1)]);
    assert!(partitions.by_id(topic_id, 0).is_none(), "the broker still has the partition");
    let folders = node.directories[0].log_dir.partition_dirs().expect("the disk works");
    let kinds = folders
        .iter()
        .filter(|directory| &*directory.topic_partition.topic == "t")
        .map(|directory| directory.kind);
    assert_eq!(kinds.collect::<Vec<_>>(), [DirKind::Delete]);
}

#[test]
fn a_replica_that_a_snapshot_lacks_is_kept() {
    let topic_id = Uuid([7; 16]);
    let (node, _) = leader_with_follower("t", topic_id);
    let before = node.broker.common.image.get().into_inner();
    let mut image = (*before).clone();
    image.topics = Default::default();
    let mut changes = klamm_metadata::Changes { has_snapshot: true, ..Default::default() };
    changes.topics.insert(topic_id, Default::default());
    let step = klamm_metadata::Published { before, image: Arc::new(image), changes, passed: Vec::new() };
    node.publisher.publish(&node.broker, &step, NOW, &mut Wakes::default());
    assert!(node.broker.replicas.partitions.by_id(topic_id, 0).is_none(), "the partition is still served");
    assert_eq!(node.directories[0].log_dir.stray_names().expect("the disk works").len(), 1);
}

/// Another node leads the quorum before the records of this one are committed. Returns the requests that this node then
/// sends to it.
fn repeated_to_next_controller(node: &Node, mut now: Now) -> Vec<ApiKey> {
    take(node, OtherLeads);
    take(node, OtherCommits);
    take(node, Follow);
    let other = Peer { host: "other".to_owned(), port: 9093 };
    node.broker.metadata.fetcher.lock().set_leader(Some(other.clone()));
    let mut sent = Vec::new();
    for _ in 0..50 {
        now.mono = now.mono.plus_ms(100);
        node.advance(now);
        let outgoing = node.peers().take().into_iter().filter(|outgoing| outgoing.to == other);
        sent.extend(outgoing.map(|outgoing| outgoing.key).filter(|key| *key != ApiKey::Fetch));
    }
    sent.sort_unstable();
    sent
}

#[test]
fn registrations_that_are_lost_with_their_epoch_are_repeated() {
    let node = open();
    node.advance(NOW);
    assert_eq!(
        repeated_to_next_controller(&node, NOW),
        [ApiKey::BrokerRegistration, ApiKey::ControllerRegistration]
    );
}

#[test]
fn an_isr_change_that_is_lost_with_its_epoch_is_repeated() {
    let topic_id = Uuid([7; 16]);
    let (node, _) = leader_with_follower("t", topic_id);
    let partition =
        node.broker.replicas.partitions.by_id(topic_id, 0).expect("this broker leads the partition");
    let marker = end_txn_batch(7, 0, NOW.wall_ms, true, EndTxnMarker { coordinator_epoch: 0 });
    let led_since = partition.led_since().expect("this broker leads the partition");
    partition.append_as_coordinator(marker, TransactionCheck::Nothing, led_since, NOW).expect("appended");
    node.settle(NOW);
    let now = Now { mono: NOW.mono.plus_ms(60_000), ..NOW };
    node.broker.replicas.check_isrs(now, &mut Wakes::default());
    assert!(
        node.broker.replicas.isr_changes.next_due() <= now.mono,
        "the other broker has not copied the record"
    );
    node.advance(now);
    let sent = repeated_to_next_controller(&node, now);
    assert!(sent.contains(&ApiKey::AlterPartition), "{sent:?}");
}

#[test]
fn the_directory_of_a_replica_that_is_lost_with_its_epoch_is_reported_again() {
    let (node, _) = leader_with_follower("t", Uuid([7; 16]));
    node.advance(NOW);
    let sent = repeated_to_next_controller(&node, NOW);
    assert!(sent.contains(&ApiKey::AssignReplicasToDirs), "{sent:?}");
}

#[test]
fn a_leader_whose_log_begins_where_this_one_ends_is_checked_by_its_snapshot() {
    for (behind, copies_snapshot) in [(0, true), (1, false)] {
        let (node, _) = leader();
        let metadata = &node.broker.metadata;
        let end = metadata.raft.position().end.offset;
        let mut response = klamm_wire::fetch::PartitionData::default();
        response.snapshot_id.end_offset = end - behind;
        metadata.compare_log(end - 2, response).expect("no record differs");
        assert_eq!(metadata.fetcher.lock().is_copying_snapshot(), copies_snapshot);
    }
}
