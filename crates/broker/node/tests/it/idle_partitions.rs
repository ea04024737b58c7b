//! A follower whose fetch session is so large that its idle partitions are skipped.

use klamm_base::Uuid;
use klamm_base::codec::Records;
use klamm_node::ListenerRole;
use klamm_sim::calls::{delete_topic, set_topic_config};
use klamm_sim::client::Pending;
use klamm_sim::requests::{batch, fetch, produce};
use klamm_sim::{Client, SimNode};
use klamm_wire::create_topics::{CreatableReplicaAssignment, CreatableTopic};
use klamm_wire::delete_records::{DeleteRecordsPartition, DeleteRecordsTopic};
use klamm_wire::fetch::{PartitionData, ReplicaState};
use klamm_wire::{
    ApiKey, BrokerHeartbeatRequest, BrokerHeartbeatResponse, CreateTopicsRequest, CreateTopicsResponse,
    DeleteRecordsRequest, FetchRequest, FetchResponse, ProduceRequest,
};

use crate::scheduling::{BROKER, register};

const PARTITIONS: i32 = 600;
const WAIT_MS: i32 = 2_000;

/// The node leads all partitions of the topic `t`, and the test acts as their follower.
struct Follower {
    sim: SimNode,
    client: Client,
    controller: Client,
    broker_epoch: i64,
    topic_id: Uuid,
    session: (i32, i32),
}

impl Follower {
    /// Creates a follower with a session whose partitions are all idle.
    fn new() -> Follower {
        Follower::of_leader_with(&[])
    }

    fn of_leader_with(settings: &[(&str, &str)]) -> Follower {
        let mut sim = SimNode::started(1, settings);
        let mut controller = Client::on(sim.connect_to("CONTROLLER", ListenerRole::Controller));
        let (broker_epoch, client) = (register(&mut sim, &mut controller), Client::new(&sim));
        let mut follower =
            Follower { sim, client, controller, broker_epoch, topic_id: Uuid::ZERO, session: (0, 0) };
        follower.pass(0);
        follower.create_topic();
        let all: Vec<_> = (0..PARTITIONS).map(|partition| (partition, 0)).collect();
        assert_eq!(follower.fetch(&all).len(), all.len());
        assert_eq!(follower.fetch(&[]), []);
        follower
    }

    fn create_topic(&mut self) {
        let assign =
            |partition_index| CreatableReplicaAssignment { partition_index, broker_ids: vec![1, BROKER] };
        let assignments = (0..PARTITIONS).map(assign).collect();
        let topic = CreatableTopic {
            name: "t".into(),
            num_partitions: -1,
            replication_factor: -1,
            assignments,
            ..Default::default()
        };
        let request = CreateTopicsRequest { topics: vec![topic], timeout_ms: 1_000, ..Default::default() };
        let response: CreateTopicsResponse =
            self.client.call(&mut self.sim, ApiKey::CreateTopics, 7, &request);
        assert_eq!(response.topics[0].error_code, 0, "{response:?}");
        self.topic_id = response.topics[0].topic_id;
    }

    /// Sends a heartbeat and lets time pass.
    fn pass(&mut self, ms: i32) {
        let Follower { sim, controller, broker_epoch, .. } = self;
        let request = BrokerHeartbeatRequest {
            broker_id: BROKER,
            broker_epoch: *broker_epoch,
            current_metadata_offset: *broker_epoch,
            ..Default::default()
        };
        let response: BrokerHeartbeatResponse = controller.call(sim, ApiKey::BrokerHeartbeat, 1, &request);
        assert!(!response.is_fenced, "{response:?}");
        sim.advance(ms.into());
        sim.background();
        sim.run();
    }

    fn send(&mut self, offsets: &[(i32, i64)]) -> Pending {
        let replica_state = ReplicaState { replica_id: BROKER, replica_epoch: self.broker_epoch };
        let (session_id, session_epoch) = self.session;
        let mut request = FetchRequest {
            replica_state,
            replica_id: -1,
            session_id,
            session_epoch,
            max_wait_ms: WAIT_MS,
            ..fetch("", offsets)
        };
        request.topics[0].topic_id = self.topic_id;
        self.client.send(&mut self.sim, ApiKey::Fetch, 17, &request)
    }

    /// The partitions in the response, which must have arrived.
    fn receive(&mut self, pending: Pending) -> Vec<PartitionData> {
        self.sim.run();
        let response = self.client.receive::<FetchResponse>(&mut self.sim, pending);
        let response = response.expect("the fetch does not wait").expect("a response");
        assert_eq!(response.error_code, 0);
        self.session = (response.session_id, self.session.1 + 1);
        response.responses.into_iter().flat_map(|topic| topic.partitions).collect()
    }

    /// A fetch that may wait until its deadline.
    fn fetch(&mut self, offsets: &[(i32, i64)]) -> Vec<PartitionData> {
        let pending = self.send(offsets);
        self.pass(WAIT_MS);
        self.receive(pending)
    }

    /// Makes a change while a fetch waits. That ends without partitions; returns those of the next one.
    fn after(&mut self, change: impl FnOnce(&mut Follower)) -> Vec<PartitionData> {
        let waiting = self.send(&[]);
        self.sim.run();
        assert!(self.sim.is_waiting(waiting.task));
        change(self);
        assert_eq!(self.receive(waiting), []);
        self.fetch(&[])
    }

    /// Appends a record with acks=all.
    fn produce(&mut self, partition: i32) -> Pending {
        let request = ProduceRequest { timeout_ms: 60_000, ..produce("t", &[(partition, batch(&["a"]))]) };
        Client::new(&self.sim).send(&mut self.sim, ApiKey::Produce, 9, &request)
    }
}

#[test]
fn the_follower_gets_each_change_of_an_idle_partition_at_once() {
    let mut follower = Follower::new();
    // The periodic refresh does not reach the last partition during this test.
    let last = PARTITIONS - 1;
    let told = follower.after(|follower| _ = follower.produce(last));
    assert!(matches!(&told[..], [it] if it.partition_index == last && it.high_watermark == 0), "{told:?}");
    assert_eq!(follower.fetch(&[(last, 1)])[0].high_watermark, 1);
    assert_eq!(follower.fetch(&[]), []);

    let told = follower.after(|Follower { sim, .. }| {
        let partitions = vec![DeleteRecordsPartition { partition_index: last, offset: 1 }];
        let topics = vec![DeleteRecordsTopic { name: "t".into(), partitions }];
        Client::new(sim).send(
            sim,
            ApiKey::DeleteRecords,
            2,
            &DeleteRecordsRequest { topics, timeout_ms: 1_000 },
        );
        sim.background();
    });
    assert!(matches!(&told[..], [it] if it.log_start_offset == 1), "{told:?}");
    assert_eq!(follower.fetch(&[]), []);

    let waiting = follower.send(&[]);
    delete_topic(&mut follower.sim, &mut follower.client, "t");
    follower.receive(waiting);
    assert_eq!(follower.fetch(&[]).iter().filter(|it| it.error_code != 0).count(), PARTITIONS as usize);
}

#[test]
fn a_follower_stays_in_the_isr_of_a_partition_that_has_been_idle_for_long() {
    let mut follower = Follower::new();
    for _ in 0..20 {
        assert_eq!(follower.fetch(&[]), []);
    }
    // The last one: each fetch reads at least one idle partition, beginning with the first.
    let last = PARTITIONS - 1;
    let produced = follower.produce(last);
    // ISRs are checked every 15 s.
    (0..4).for_each(|_| follower.pass(4_000));
    assert!(follower.sim.is_waiting(produced.task), "the record is acknowledged without the follower");
    follower.fetch(&[(last, 1)]);
    assert!(!follower.sim.is_waiting(produced.task));
}

#[test]
fn a_throttled_follower_gets_no_records_when_its_fetch_ends_before_the_pause() {
    let mut follower = Follower::of_leader_with(&[("leader.replication.throttled.rate", "10")]);
    let Follower { sim, client, .. } = &mut follower;
    set_topic_config(sim, client, "t", "leader.replication.throttled.replicas", "*");
    follower.produce(0);
    // While the follower is in the ISR, it gets far more than the rate. That must not count later.
    for _ in 0..20 {
        follower.sim.run();
        let pending = follower.send(&[(0, 0)]);
        assert_eq!(follower.receive(pending).len(), 1);
    }
    // The follower leaves the ISR.
    (0..30).for_each(|_| follower.pass(WAIT_MS));
    let has_records = |it: &PartitionData| matches!(&it.records, Records::Bytes(bytes) if !bytes.is_empty());
    let copied = [(); 4].map(|()| {
        let pending = follower.send(&[(0, 0)]);
        follower.sim.run();
        follower.pass(WAIT_MS);
        follower.receive(pending).iter().any(has_records)
    });
    // The batch has about 70 bytes, so the pause takes seven seconds, and each fetch two.
    assert_eq!(copied, [true, false, false, true]);
}
