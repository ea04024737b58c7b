//! Requests of other nodes while clients use everything that they share.

use std::sync::Arc;

use klamm_base::Uuid;
use klamm_metadata::feature::supported_features;
use klamm_node::api::RequestClass;
use klamm_node::{CloseReason, Connection, ListenerRole, RequestOutcome};
use klamm_sim::calls::create_topic;
use klamm_sim::client::frame;
use klamm_sim::{Client, SimNode};
use klamm_wire::broker_registration::{Feature, Listener};
use klamm_wire::fetch::{FetchPartition, FetchTopic, ReplicaState};
use klamm_wire::list_offsets::{ListOffsetsPartition, ListOffsetsTopic};
use klamm_wire::{
    ApiKey, BrokerHeartbeatRequest, BrokerRegistrationRequest, BrokerRegistrationResponse, FetchRequest,
    FetchResponse, ListOffsetsRequest, Request, RequestHeader,
};

/// Another broker than the node's own.
pub const BROKER: i32 = 2;

/// Registers [`BROKER`], and returns its epoch.
pub fn register(sim: &mut SimNode, node: &mut Client) -> i64 {
    let features = supported_features();
    let features = features.iter().map(|(name, (min, max))| Feature {
        name: (*name).to_owned(),
        min_supported_version: *min,
        max_supported_version: *max,
    });
    let request = BrokerRegistrationRequest {
        broker_id: BROKER,
        cluster_id: sim.machine.cluster_id.clone(),
        incarnation_id: Uuid::from_halves(7, 7),
        listeners: vec![Listener {
            name: "PLAINTEXT".into(),
            host: "b".into(),
            port: 1,
            security_protocol: 0,
        }],
        features: features.collect(),
        log_dirs: vec![Uuid::from_halves(8, 8)],
        previous_broker_epoch: -1,
        ..BrokerRegistrationRequest::default()
    };
    let response: BrokerRegistrationResponse = node.call(sim, ApiKey::BrokerRegistration, 4, &request);
    assert_eq!(response.error_code, 0, "{response:?}");
    response.broker_epoch
}

/// Sends searches for timestamps until the memory of decoded requests is used up. All of them wait for slow work.
fn use_up_memory(sim: &mut SimNode) {
    let partition = ListOffsetsPartition { timestamp: 1, ..ListOffsetsPartition::default() };
    let topic = ListOffsetsTopic { name: "t".into(), partitions: vec![partition; 1_000] };
    let request = ListOffsetsRequest { replica_id: -1, topics: vec![topic], ..Default::default() };
    for _ in 0..1_000 {
        let mut client = Client::new(sim);
        let pending = client.send(sim, ApiKey::ListOffsets, 7, &request);
        if let Some(RequestOutcome::Close(CloseReason::TooMuchMemory { .. })) = client.outcome(sim, pending) {
            return;
        }
    }
    panic!("the memory has no limit");
}

/// A follower's Fetch with this number of partitions.
fn follower_fetch(partitions: usize) -> FetchRequest {
    let partitions =
        (0..partitions as i32).map(|partition| FetchPartition { partition, ..Default::default() });
    FetchRequest {
        replica_state: ReplicaState { replica_id: BROKER, replica_epoch: 1 },
        max_wait_ms: 500,
        min_bytes: 1,
        max_bytes: 1 << 20,
        session_epoch: -1,
        topics: vec![FetchTopic { partitions: partitions.collect(), ..FetchTopic::default() }],
        ..FetchRequest::default()
    }
}

/// Sends a request as the server does, and returns its class.
fn send<Q: Request>(
    sim: &mut SimNode,
    connection: &Arc<Connection>,
    version: i16,
    request: &Q,
) -> RequestClass {
    let header = RequestHeader {
        request_api_key: Q::KEY.key(),
        request_api_version: version,
        correlation_id: 1,
        client_id: None,
    };
    let frame = frame(Q::KEY, version, &header, request);
    let class = sim.node().classify(connection, &frame);
    let task = sim.send(connection, frame);
    assert!(matches!(sim.answer(task), Some(RequestOutcome::Reply(_))), "{} is not answered at once", Q::KEY);
    class
}

#[test]
fn heartbeats_and_fetches_of_followers_do_not_wait_behind_clients() {
    let limits = ["klamm.queued.max.decoded.bytes", "klamm.max.decoded.request.bytes"];
    let mut sim = SimNode::started(1, &limits.map(|name| (name, "1048576")));
    let connection = sim.connect_to("CONTROLLER", ListenerRole::Controller);
    let mut client = Client::new(&sim);
    create_topic(&mut sim, &mut client, "t", 1, &[]);
    let broker_epoch = register(&mut sim, &mut Client::on(connection.clone()));
    use_up_memory(&mut sim);

    let heartbeat = BrokerHeartbeatRequest {
        broker_id: BROKER,
        broker_epoch,
        want_fence: true,
        ..BrokerHeartbeatRequest::default()
    };
    assert_eq!(send(&mut sim, &connection, 1, &heartbeat), RequestClass::LongOfNode);
    let follower = sim.connect();
    assert_eq!(send(&mut sim, &follower, 17, &follower_fetch(1)), RequestClass::Short);
    assert_eq!(send(&mut sim, &follower, 17, &follower_fetch(3_000)), RequestClass::LongOfNode);
    assert!(follower.is_of_node() && sim.node().slow_work().has_work(), "the requests of clients still wait");
}

#[test]
fn a_waiting_fetch_of_the_metadata_log_responds_when_another_request_arrives() {
    let mut sim = SimNode::started(1, &[]);
    let connection = sim.connect_to("CONTROLLER", ListenerRole::Controller);
    let quorum = sim.node().metrics(0).quorum;
    let partition = FetchPartition {
        current_leader_epoch: quorum.epoch,
        fetch_offset: quorum.log_end.offset,
        last_fetched_epoch: quorum.epoch,
        high_watermark: quorum.high_watermark.expect("committed records"),
        ..FetchPartition::default()
    };
    let topic =
        FetchTopic { topic_id: Uuid::METADATA_TOPIC_ID, partitions: vec![partition], ..Default::default() };
    let request = FetchRequest { topics: vec![topic], ..follower_fetch(0) };
    let mut node = Client::on(connection.clone());
    let pending = node.send(&mut sim, ApiKey::Fetch, 18, &request);
    sim.run();
    assert!(sim.is_waiting(pending.task));
    connection.end_fetch_wait();
    sim.run();
    let response: FetchResponse = node.receive(&mut sim, pending).expect("answered").expect("open");
    assert_eq!((response.error_code, response.responses[0].partitions[0].error_code), (0, 0));
}
