//! Scripts: the seed chooses the order of events, the script chooses faults and goals.

use std::collections::BTreeMap;
use std::path::Path;
use std::pin::pin;
use std::task::{Context, Poll, Waker};

use klamm_base::codec::{Message, Records};
use klamm_base::rng::SeededRng;
use klamm_base::{ErrorCode, Mono};
use klamm_log::disk::sim::Loss;
use klamm_node::{Channel, ListenerRole, Phase, Recipient};
use klamm_records::{BatchBuilder, BatchOptions, Scratch};
use klamm_testing::random::seeds;
use klamm_wire::fetch::{FetchableTopicResponse, LeaderIdAndEpoch, PartitionData};
use klamm_wire::{ApiKey, BrokerHeartbeatRequest, FetchResponse};

use super::Cluster;
use super::clients::Goal;
use super::member::CONTROLLER;
use super::network::{Caller, Delays, End, Send};
use super::outages::remove;
use crate::machine::{DIR, Turn, WALL_MS};

const BROKER: i32 = CONTROLLER + 1;

impl Cluster {
    /// All nodes run, messages arrive within a millisecond, and clients have no goals of their own.
    fn started(seed: u64) -> Cluster {
        let mut cluster = Cluster::new(seed, false);
        cluster.machines.values_mut().for_each(|machine| machine.start_at = Mono::ZERO);
        cluster.network.delays = Delays::default();
        cluster.recover();
        cluster
    }

    /// Lets a client reach a goal through a broker.
    fn reach(&mut self, goal: Goal, broker: i32) {
        self.clients[0].set_goal(goal);
        self.ask(0, broker);
        self.run_until(|cluster| cluster.clients[0].goal.is_none());
    }

    /// Whether a broker is fenced in the newest image, and leads no partition.
    fn is_fenced(&self, broker: i32) -> bool {
        let image = self.images.newest().expect("the cluster has started");
        let partitions = self.promises.partitions();
        let mut leaders = partitions.iter().filter_map(|(topic, partition)| {
            Some(image.topics.by_name(topic)?.partition(*partition)?.leader)
        });
        image.cluster.broker(broker).is_some_and(|broker| broker.fenced)
            && leaders.all(|leader| leader != broker)
    }

    fn cut_power_losing(&mut self, node: i32, loss: Loss, seed: u64) {
        let machine = self.machine(node);
        machine.disk.power_cut_losing(loss, seed);
        machine.kill();
        self.process_ended(node);
    }

    /// Kills a process; the next one starts at once.
    fn kill(&mut self, node: i32) {
        self.machine(node).kill();
        self.process_ended(node);
        self.machine(node).start_at = self.now.mono;
    }

    /// A client begins to pursue a goal while the controller's disk does not sync.
    fn begin_without_syncs(&mut self, goal: Goal) {
        self.machine(CONTROLLER).busy_until = self.now.mono.plus_ms(5_000);
        self.clients[0].set_goal(goal);
        self.ask(0, BROKER);
        self.run_for(1_000);
    }

    /// Lets [`BROKER`] apply this response to its Fetch of the metadata log.
    fn answer_metadata_fetch(&mut self, partition: PartitionData) {
        let topic = FetchableTopicResponse { partitions: vec![partition], ..Default::default() };
        let response = FetchResponse { responses: vec![topic], ..FetchResponse::default() };
        let version = 17;
        let body = response.to_bytes(version).expect("the response can be written");
        let now = self.now;
        let machine = self.machine(BROKER);
        // One of these is the number of the request in flight.
        (0..1_000).for_each(|number| {
            machine.deliver(Recipient::Metadata(number), Ok((body.clone(), version)), now)
        });
        machine.turn(Turn::Background, now);
    }

    /// Cuts all links between a broker and the controller.
    fn cut_off(&mut self, broker: i32, ms: i64) {
        let until = self.now.mono.plus_ms(ms);
        let broker = End::Node(broker);
        let controller = End::Node(CONTROLLER);
        self.network.cut(broker, controller, until);
        self.network.cut(controller, broker, until);
    }
}

#[test]
fn brokers_register_as_soon_as_they_know_the_controller() {
    let cluster = Cluster::started(1);
    let ms = cluster.now.mono.0 / 1_000;
    assert!(ms < 300, "the start took {ms} ms; the heartbeat interval has 500 ms");
}

#[test]
fn every_node_is_ready_and_sees_the_quorum() {
    let cluster = Cluster::started(1);
    for machine in cluster.machines.values() {
        let node = machine.node().expect("all nodes run");
        assert!(!node.condition().is_fenced, "node {}", machine.id);
        let metrics = node.metrics(0);
        let quorum = metrics.quorum;
        let is_fenced = metrics.cluster.is_this_fenced;
        assert_eq!((quorum.leader_id, quorum.voters.len()), (CONTROLLER, 1), "node {}", machine.id);
        let brokers = cluster.machines.len() - 1;
        let expected = if machine.is_broker() { (false, 0, Some(false)) } else { (true, brokers, None) };
        assert_eq!((quorum.is_leader, quorum.observers.len(), is_fenced), expected, "node {}", machine.id);
    }
}

#[test]
fn a_running_broker_that_copies_a_snapshot_deletes_what_the_snapshot_does_not_contain() {
    let mut cluster = Cluster::started(1);
    let topic = |n: i32| format!("topic-{n}");
    for n in 0..4 {
        cluster.reach(Goal::Create { name: topic(n), partitions: 3, syncs: true }, BROKER);
    }
    // Meanwhile the controller deletes the records that the broker would have fetched next.
    cluster.cut_off(BROKER, 90_000);
    for n in 0..3 {
        cluster.promises.forget(&topic(n));
        cluster.reach(Goal::Delete { name: topic(n) }, BROKER + 1);
    }
    let snapshots = cluster.outcome.snapshots;
    cluster.run_for(90_000);
    cluster.recover();
    assert!(cluster.outcome.snapshots > snapshots, "the broker has fetched records, no snapshot");
    cluster.read_everything();
}

#[test]
fn a_broker_that_has_lost_its_metadata_log_keeps_its_partitions() {
    let mut cluster = Cluster::started(1);
    cluster.reach(Goal::Create { name: "t".to_owned(), partitions: 6, syncs: true }, BROKER);
    for partition in 0..6 {
        cluster.reach(Goal::Produce { topic: "t".to_owned(), partition, value: 1 }, BROKER);
    }
    cluster.cut_power_losing(BROKER, Loss::Everything, 1);
    // The power cut is not enough, because a broker syncs the records that create a durable topic.
    remove(&cluster.machine(BROKER).disk, &Path::new(DIR).join("__cluster_metadata-0"));
    // Heartbeats arrive before the metadata log.
    cluster.network.delays.slow_channel = Some((Channel::Metadata, 50));
    cluster.recover();
    cluster.read_everything();
}

#[test]
fn a_broker_starts_with_a_damaged_end_of_its_metadata_log_randomized() {
    let mut cluster = Cluster::started(1);
    // Until there is a snapshot that contains records without a sync.
    cluster.run_for(20_000);
    for seed in seeds(0..4) {
        cluster.cut_power_losing(BROKER, Loss::Sectors, seed);
        cluster.recover();
    }
}

#[test]
fn brokers_remove_records_that_the_controller_has_lost() {
    let mut cluster = Cluster::started(1);
    cluster.begin_without_syncs(Goal::Create { name: "t".to_owned(), partitions: 1, syncs: false });
    cluster.cut_power_losing(CONTROLLER, Loss::Everything, 1);
    cluster.recover();
}

#[test]
fn a_broker_that_has_started_with_records_that_the_controller_loses_removes_them() {
    let mut cluster = Cluster::started(1);
    cluster.begin_without_syncs(Goal::Create { name: "t".to_owned(), partitions: 1, syncs: false });
    cluster.kill(BROKER);
    cluster.run_until(|cluster| cluster.machines[&BROKER].node().is_some());
    cluster.cut_power_losing(CONTROLLER, Loss::Everything, 1);
    cluster.recover();
}

#[test]
fn a_block_of_producer_ids_that_the_controller_loses_is_not_used() {
    let mut cluster = Cluster::started(1);
    cluster.begin_without_syncs(Goal::AllocateProducerId);
    cluster.cut_power_losing(CONTROLLER, Loss::Everything, 1);
    cluster.recover();
    // The two brokers have different blocks.
    for broker in [BROKER, BROKER + 1] {
        cluster.reach(Goal::AllocateProducerId, broker);
    }
}

#[test]
fn a_starting_broker_deletes_topics_that_are_deleted_after_it_has_opened_its_partitions() {
    let mut cluster = Cluster::started(1);
    cluster.reach(Goal::Create { name: "t".to_owned(), partitions: 6, syncs: true }, BROKER);
    let has_replica = |cluster: &Cluster, n| !cluster.machines[&BROKER].replica(&format!("t-{n}")).is_empty();
    cluster.run_until(|cluster| (0..6).any(|n| has_replica(cluster, n)));
    cluster.kill(BROKER);
    // The response that unfences the broker arrives after the deletion.
    cluster.network.delays.slow_channel = Some((Channel::Lifecycle, 200));
    let is_unfencing = |cluster: &Cluster| {
        cluster.machines[&BROKER].node().is_some_and(|node| node.phase() == Phase::Unfencing)
    };
    cluster.run_until(is_unfencing);
    cluster.promises.forget("t");
    cluster.reach(Goal::Delete { name: "t".to_owned() }, BROKER + 1);
    assert!(is_unfencing(&cluster), "the deletion has taken too long");
    cluster.recover();
}

#[test]
fn a_killed_broker_leaves_isr_and_elr_before_it_is_unfenced() {
    let mut cluster = Cluster::started(1);
    cluster.reach(Goal::Create { name: "t".to_owned(), partitions: 6, syncs: true }, BROKER);
    cluster.kill(BROKER);
    cluster.recover();
    let epoch = |image: &klamm_metadata::MetadataImage| image.cluster.broker(BROKER).map(|it| it.epoch);
    let newest = epoch(cluster.images.newest().expect("the image of the end"));
    let images = cluster.images.by_offset.values().filter(|image| epoch(image) == newest);
    let fenced = images.take_while(|image| !image.cluster.is_active(BROKER)).collect::<Vec<_>>();
    assert!(!fenced.is_empty(), "no image has the new registration without the leaders");
    for image in fenced {
        for (_, partition) in image.topics.by_name("t").expect("created before").partitions() {
            assert!(!partition.isr.contains(&BROKER) && !partition.elr.contains(&BROKER), "{partition:?}");
        }
    }
}

#[test]
fn a_heartbeat_of_an_earlier_process_changes_nothing() {
    let mut cluster = Cluster::started(1);
    let image = cluster.images.newest().expect("the image of the start");
    let broker_epoch = image.cluster.broker(BROKER).expect("registered").epoch;
    cluster.kill(BROKER);
    cluster.recover();
    let offset = cluster.images.newest_offset();
    let broker_id = BROKER;
    let version = 1;
    let request =
        BrokerHeartbeatRequest { broker_id, broker_epoch, want_shut_down: true, ..Default::default() };
    let send = Send {
        caller: Caller::Node(BROKER, Recipient::Discard),
        to: CONTROLLER,
        role: ListenerRole::Controller,
        channel: None,
        key: ApiKey::BrokerHeartbeat,
        version,
        timeout_ms: 1_000,
        body: request.to_bytes(version).expect("the request can be written"),
    };
    cluster.network.send(send, cluster.now.mono, &mut cluster.rng);
    cluster.run_for(2_000);
    let mut later = cluster.images.by_offset.range(offset..);
    assert!(later.all(|(_, image)| image.cluster.is_active(BROKER)), "the broker was shut down");
}

#[test]
fn a_broker_stops_at_a_metadata_record_of_an_unknown_type() {
    let mut cluster = Cluster::started(1);
    // Version of the frame, type and version of the record.
    let record = [1, 99, 0];
    let mut batch = BatchBuilder::new(BatchOptions::default());
    batch.append(WALL_MS, None, Some(&record), &[]).expect("a small record fits");
    let partition = PartitionData {
        current_leader: LeaderIdAndEpoch { leader_id: CONTROLLER, leader_epoch: 1 },
        // With 0, the broker would stop for another reason: its leader has lost committed records.
        high_watermark: -1,
        records: Records::Bytes(batch.build(&mut Scratch::new())),
        ..PartitionData::default()
    };
    cluster.answer_metadata_fetch(partition);
    let fault = format!("{:?}", cluster.machine(BROKER).node().expect("it runs").fault());
    assert!(fault.starts_with("Some(Metadata(Batch("), "{fault}");
    cluster.kill(BROKER);
    cluster.recover();
}

#[test]
fn a_node_fetches_again_at_once_only_from_a_leader_whose_address_it_knows() {
    for (leader_id, has_address) in [(CONTROLLER, true), (99, false)] {
        let mut cluster = Cluster::started(1);
        cluster.answer_metadata_fetch(PartitionData {
            error_code: ErrorCode::FencedLeaderEpoch.code(),
            current_leader: LeaderIdAndEpoch { leader_id, leader_epoch: 10 },
            ..PartitionData::default()
        });
        let node = cluster.machine(BROKER).node().expect("it runs");
        assert_eq!(node.quorum().leader_id, leader_id);
        let requests = node.peers().take();
        assert_eq!(requests.iter().any(|request| request.channel == Channel::Metadata), has_address);
    }
}

#[test]
fn a_controller_with_a_new_disk_finds_the_leader_after_it_has_asked_itself() {
    let mut cluster = Cluster::with_voter_changes(1, false);
    cluster.recover();
    let (_, leader) = cluster.elections.last();
    let lost = if leader == CONTROLLER { CONTROLLER + 1 } else { CONTROLLER };
    cluster.lose_disk(lost);
    // It knows the leader, but has no voters with addresses yet.
    cluster.run_until(|cluster| {
        let node = cluster.machines[&lost].node();
        node.is_some_and(|node| node.quorum().leader_id == leader)
    });
    let until = cluster.now.mono.plus_ms(20_000);
    cluster.network.cut(End::Node(lost), End::Node(leader), until);
    cluster.run_for(20_000);
    cluster.recover();
}

#[test]
fn m2_a_topic_survives_a_power_cut_of_all_controllers_without_the_last_leader() {
    let mut cluster = Cluster::with_nodes(3, 1, SeededRng::new(1), false);
    cluster.recover();
    let (_, leader) = cluster.elections.last();
    // The other voters sync only what they must before they fetch again.
    let late = cluster.now.mono.plus_ms(20_000);
    (1..=3).filter(|id| *id != leader).for_each(|id| cluster.machine(id).busy_until = late);
    cluster.reach(Goal::Create { name: "t".to_owned(), partitions: 1, syncs: true }, 4);
    (1..=3).for_each(|id| cluster.cut_power_losing(id, Loss::Everything, 1));
    cluster.machine(leader).start_at = late;
    cluster.recover();
}

#[test]
fn a_controller_with_a_new_disk_finds_the_voters_in_a_snapshot() {
    let mut cluster = Cluster::with_voter_changes(1, false);
    cluster.administrator = None;
    cluster.recover();
    // Until the first records are deleted, which have the voters too.
    cluster.run_for(90_000);
    let (_, leader) = cluster.elections.last();
    let lost = if leader == CONTROLLER { CONTROLLER + 1 } else { CONTROLLER };
    let snapshots = cluster.outcome.snapshots;
    cluster.lose_disk(lost);
    cluster.recover();
    assert!(cluster.outcome.snapshots > snapshots, "the controller has fetched records, no snapshot");
    let voters = cluster.machines[&lost].node().expect("it runs").quorum().voters;
    assert_eq!(voters.len(), 3);
}

#[test]
fn a_broker_copies_a_snapshot_of_an_earlier_epoch() {
    let mut cluster = Cluster::started(1);
    // Until there is a snapshot. In its next epoch, the controller writes no other.
    cluster.run_for(30_000);
    cluster.machine(CONTROLLER).settings.metadata.max_record_bytes_between_snapshots = 1 << 30;
    cluster.kill(CONTROLLER);
    cluster.recover();
    let snapshots = cluster.outcome.snapshots;
    cluster.kill(BROKER);
    remove(&cluster.machine(BROKER).disk, &Path::new(DIR).join("__cluster_metadata-0"));
    cluster.run_until(|cluster| cluster.outcome.snapshots > snapshots);
    cluster.run_for(1_000);
    assert_eq!(cluster.outcome.snapshots, snapshots + 1, "one request is enough for a small snapshot");
    cluster.recover();
}

#[test]
fn a_broker_responds_when_the_controller_does_not() {
    let mut cluster = Cluster::started(1);
    cluster.network.delays.slow_channel = Some((Channel::Forwarding, 40_000));
    cluster.clients[0].set_goal(Goal::Create { name: "t".to_owned(), partitions: 1, syncs: false });
    cluster.ask(0, BROKER);
    cluster.run_until(|cluster| !cluster.clients[0].is_in_flight);
    assert_eq!(cluster.clients[0].last_error, Some(ErrorCode::NotController));
}

/// A cluster with a topic whose partitions all brokers lead.
fn with_topic() -> Cluster {
    let mut cluster = Cluster::started(1);
    cluster.reach(Goal::Create { name: "t".to_owned(), partitions: 6, syncs: true }, BROKER);
    for partition in 0..6 {
        cluster.reach(Goal::Produce { topic: "t".to_owned(), partition, value: 1 }, BROKER);
    }
    assert!(!cluster.is_fenced(BROKER));
    cluster
}

/// Clients are told that the partitions of [`BROKER`] have no leader, and read them when it has started again.
fn start_again(mut cluster: Cluster) {
    cluster.clients[0].last_error = None;
    let is_told = |cluster: &Cluster| cluster.clients[0].last_error == Some(ErrorCode::LeaderNotAvailable);
    let mut partitions = 0..6;
    while !is_told(&cluster) {
        let partition = partitions.next().expect("every partition has a leader");
        cluster.clients[0].set_goal(Goal::Read { topic: "t".to_owned(), partition });
        cluster.run_until(|cluster| cluster.clients[0].goal.is_none() || is_told(cluster));
    }
    cluster.machine(BROKER).start_at = Mono::ZERO;
    cluster.recover();
    cluster.read_everything();
}

#[test]
fn a_broker_without_power_is_fenced_after_its_session_timeout_and_leads_again() {
    let mut cluster = with_topic();
    cluster.cut_power(BROKER);
    cluster.machine(BROKER).start_at = Mono::NEVER;
    let killed = cluster.now.mono;
    cluster.run_until(|cluster| cluster.is_fenced(BROKER));
    let ms = cluster.now.mono.ms_since(killed);
    assert!((2_400..4_000).contains(&ms), "fenced after {ms} ms; the session timeout has 3000 ms");
    start_again(cluster);
}

#[test]
fn a_broker_that_stops_is_fenced_before_its_process_ends() {
    let mut cluster = with_topic();
    let now = cluster.now;
    cluster.machine(BROKER).begin_stop(now.mono.plus_ms(60_000), now);
    cluster.look_after(BROKER);
    cluster.run_until(|cluster| cluster.machines[&BROKER].node().is_none());
    cluster.machine(BROKER).start_at = Mono::NEVER;
    assert!(cluster.is_fenced(BROKER));
    let ms = cluster.now.mono.ms_since(now.mono);
    assert!(ms < 2_000, "the stop took {ms} ms");
    start_again(cluster);
}

#[test]
fn a_broker_asks_the_leaders_where_partitions_end() {
    const PARTITIONS: i32 = 6;
    let mut cluster = Cluster::started(1);
    let topic = "t".to_owned();
    cluster.reach(Goal::Create { name: topic.clone(), partitions: PARTITIONS, syncs: false }, BROKER);
    for (partition, value) in [(0, 1), (1, 1), (1, 2), (2, 1), (4, 1), (4, 2), (4, 3)] {
        cluster.reach(Goal::Produce { topic: topic.clone(), partition, value }, BROKER);
    }
    cluster.recover();
    let image = cluster.images.newest().expect("the cluster has started").clone();
    let leader = |partition| {
        let topic = image.topics.by_name(&topic).expect("created");
        topic.partition(partition).expect("it has six").leader
    };
    let node = cluster.machine(BROKER).node().expect("all nodes run").clone();
    let all = (0..=PARTITIONS).map(|partition| (topic.clone(), partition));
    let mut asking = pin!(klamm_node::Services(&node).end_offsets(all.into_iter().collect()));
    let ends = loop {
        match asking.as_mut().poll(&mut Context::from_waker(Waker::noop())) {
            Poll::Ready(ends) => break ends,
            Poll::Pending => cluster.step(false),
        }
    };
    let elsewhere = (0..).zip([1, 2, 1, 0, 3, 0]).filter(|(partition, _)| leader(*partition) != BROKER);
    let expected: BTreeMap<_, i64> =
        elsewhere.map(|(partition, end)| ((topic.clone(), partition), end)).collect();
    assert_eq!(ends, expected);
    assert!((1..6).contains(&ends.len()), "some partitions are led here, and some are not");
}
