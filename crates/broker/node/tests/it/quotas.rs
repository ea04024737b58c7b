//! Client quotas over the wire, on the simulated clock. With the default window, an idle client may use the quota of ten
//! seconds at once.

use std::net::{IpAddr, Ipv4Addr};
use std::sync::Arc;

use klamm_base::ErrorCode;
use klamm_node::{Connection, ListenerRole, Operation, Principal, RequestOutcome, ResourceType};
use klamm_sim::calls::topics;
use klamm_sim::client::frame;
use klamm_sim::requests::{batch, fetch, produce, records};
use klamm_sim::{Client, Script, SimNode};
use klamm_wire::alter_client_quotas::request::{EntityData, EntryData, OpData};
use klamm_wire::create_partitions::CreatePartitionsTopic;
use klamm_wire::create_topics::CreatableTopic;
use klamm_wire::metadata::MetadataRequestTopic;
use klamm_wire::*;

use crate::authorization::Recorder;

const PRODUCE: &str = "producer_byte_rate";
const FETCH: &str = "consumer_byte_rate";
const TIME: &str = "request_percentage";
pub const MUTATIONS: &str = "controller_mutation_rate";
const EXCEEDED: i16 = ErrorCode::ThrottlingQuotaExceeded.code();
const ALICE: &[(&str, Option<&str>)] = &[("user", Some("alice"))];

/// `None` removes the quota.
pub fn set_quota(sim: &mut SimNode, entity: &[(&str, Option<&str>)], key: &str, value: Option<f64>) {
    let part = |(kind, name): &(&str, Option<&str>)| EntityData {
        entity_type: (*kind).to_owned(),
        entity_name: name.map(str::to_owned),
    };
    let op = OpData { key: key.to_owned(), value: value.unwrap_or(0.0), remove: value.is_none() };
    let entries = vec![EntryData { entity: entity.iter().map(part).collect(), ops: vec![op] }];
    let request = AlterClientQuotasRequest { entries, validate_only: false };
    let response: AlterClientQuotasResponse =
        Client::new(sim).call(sim, ApiKey::AlterClientQuotas, 1, &request);
    assert_eq!(response.entries[0].error_code, 0, "{response:?}");
}

pub fn user(name: &str) -> Client {
    on_listener(name, "PLAINTEXT", ListenerRole::Broker)
}

fn on_listener(name: &str, listener: &str, role: ListenerRole) -> Client {
    let principal = Principal { kind: "User".into(), name: name.into() };
    let address = IpAddr::V4(Ipv4Addr::LOCALHOST);
    Client::on(Arc::new(Connection::new(principal, listener.into(), role, address)))
}

/// The time for which the server has to mute the connection after a request.
fn muted_ms<Q: Request>(sim: &mut SimNode, client: &mut Client, version: i16, request: &Q) -> u32 {
    let pending = client.send(sim, Q::KEY, version, request);
    sim.run();
    match client.outcome(sim, pending) {
        Some(RequestOutcome::Reply(reply)) => reply.throttle_ms,
        Some(RequestOutcome::Throttled { throttle_ms }) => throttle_ms,
        Some(RequestOutcome::NoReply) => 0,
        other => panic!("{other:?}"),
    }
}

/// A request whose frame has 2,000 bytes if its client id has three.
fn produce_2000_bytes(acks: i16) -> ProduceRequest {
    let header = RequestHeader { client_id: Some("sim".to_owned()), ..RequestHeader::default() };
    let with = |bytes| ProduceRequest { acks, ..produce("t", &[(0, batch(&[&"x".repeat(bytes)]))]) };
    with(3_000 - frame(ApiKey::Produce, 12, &header, &with(1_000)).len())
}

fn produce_throttle_ms(sim: &mut SimNode, client: &mut Client) -> i32 {
    let response: ProduceResponse = client.call(sim, ApiKey::Produce, 12, &produce_2000_bytes(-1));
    assert_eq!(response.responses[0].partition_responses[0].error_code, 0, "the records are appended");
    response.throttle_time_ms
}

#[test]
fn a_producer_is_throttled_from_the_change_of_its_quota_on() {
    let sim = &mut Script::with_topic("t", 1).sim;
    let (mut alice, mut bob) = (user("alice"), user("bob"));
    assert_eq!(produce_throttle_ms(sim, &mut alice), 0);
    set_quota(sim, ALICE, PRODUCE, Some(100.0));
    assert_eq!(produce_throttle_ms(sim, &mut alice), 10_000);
    assert_eq!(
        produce_throttle_ms(sim, &mut user("alice").with_client_id("two")),
        30_000,
        "one quota for the user"
    );
    assert_eq!(produce_throttle_ms(sim, &mut bob), 0);
    assert_eq!(muted_ms(sim, &mut alice, 12, &produce_2000_bytes(0)), 50_000, "also with acks=0");
    assert_eq!(muted_ms(sim, &mut alice, 12, &MetadataRequest::default()), 0);
    sim.advance(11_000);
    assert_eq!(muted_ms(sim, &mut alice, 12, &produce_2000_bytes(1)), 10_000);
    set_quota(sim, ALICE, PRODUCE, Some(200.0));
    assert_eq!(produce_throttle_ms(sim, &mut alice), 10_000);
    set_quota(sim, ALICE, PRODUCE, None);
    assert_eq!(muted_ms(sim, &mut alice, 12, &produce_2000_bytes(0)), 0);
}

#[test]
fn quotas_apply_after_a_restart_and_defaults_to_each_client_alone() {
    let sim = &mut Script::with_topic("t", 1).sim;
    set_quota(sim, &[("client-id", None)], PRODUCE, Some(100.0));
    sim.stop();
    sim.start().expect("a start");
    let times = [("alice", "one"), ("alice", "two"), ("bob", "one")]
        .map(|(name, client_id)| produce_throttle_ms(sim, &mut user(name).with_client_id(client_id)));
    assert_eq!(times, [10_000, 10_000, 30_000]);
    let usage = sim.node().quota_usage();
    let usage: Vec<_> = usage.iter().map(|of| (&*of.sharing.client_id, of.rate, of.throttle_ms)).collect();
    assert_eq!(usage, [("one", 400.0, 20_000.0), ("two", 200.0, 10_000.0)]);
    sim.advance(60_000);
    assert!(sim.node().quota_usage().iter().all(|of| (of.rate, of.throttle_ms) == (0.0, 0.0)));
}

/// Partitions of a response with their numbers of records.
fn contents(response: &FetchResponse) -> Vec<(i32, usize)> {
    let partitions = response.responses.iter().flat_map(|topic| &topic.partitions);
    partitions.map(|partition| (partition.partition_index, records(&partition.records).len())).collect()
}

#[test]
fn a_throttled_fetch_is_empty_and_its_session_misses_nothing() {
    let mut script = Script::with_topic("t", 3);
    let value = "x".repeat(600);
    script.produce(&produce("t", &[(0, batch(&[&value])), (2, batch(&["a"]))]));
    set_quota(&mut script.sim, ALICE, FETCH, Some(100.0));
    let mut alice = user("alice");
    let mut ask = |sim: &mut SimNode, session_id, session_epoch, offsets: &[(i32, i64)]| -> FetchResponse {
        let request = FetchRequest { session_id, session_epoch, max_wait_ms: 0, ..fetch("t", offsets) };
        alice.call(sim, ApiKey::Fetch, 12, &request)
    };
    let offsets = [(0, 0), (1, 0), (2, 1)];
    let opened = ask(&mut script.sim, 0, 0, &offsets);
    assert_eq!((contents(&opened), opened.throttle_time_ms), (vec![(0, 1), (1, 0), (2, 0)], 0));
    let refused = ask(&mut script.sim, 0, 0, &offsets);
    assert!(refused.throttle_time_ms > 0);
    assert_eq!((refused.responses.len(), refused.session_id, refused.error_code), (0, 0, 0));

    // Partition 1 has a new record; partition 2 has only a new log start offset.
    script.produce(&produce("t", &[(1, batch(&[&value]))]));
    klamm_sim::calls::delete_records(&mut script.sim, &mut script.client, "t", 2, 1);
    let throttled = ask(&mut script.sim, opened.session_id, 1, &[(0, 1)]);
    assert!(throttled.throttle_time_ms > 0);
    assert_eq!(
        (throttled.responses.len(), throttled.session_id, throttled.error_code),
        (0, opened.session_id, 0)
    );
    script.sim.advance(11_000);
    let next = ask(&mut script.sim, opened.session_id, 2, &[(0, 1)]);
    assert_eq!((contents(&next), next.throttle_time_ms), (vec![(1, 1), (2, 0)], 0));
}

#[test]
fn a_consumer_with_a_small_quota_reads_everything() {
    let mut script = Script::with_topic("t", 1);
    for bytes in [100; 30].into_iter().chain([5_000, 100]) {
        script.produce(&produce("t", &[(0, batch(&[&"x".repeat(bytes)]))]));
    }
    set_quota(&mut script.sim, ALICE, FETCH, Some(100.0));
    let (mut alice, mut offset, begin) = (user("alice"), 0, script.sim.now.mono);
    let seconds = |sim: &SimNode| sim.now.mono.ms_since(begin) / 1000;
    while offset < 32 {
        let response: FetchResponse =
            alice.call(&mut script.sim, ApiKey::Fetch, 12, &fetch("t", &[(0, offset)]));
        offset += contents(&response).first().map_or(0, |(_, count)| *count as i64);
        script.sim.advance(response.throttle_time_ms.into());
        assert!(seconds(&script.sim) < 300, "stuck at offset {offset}");
    }
    assert!(seconds(&script.sim) > 80, "10,000 bytes in {} s", seconds(&script.sim));
}

#[test]
fn request_time_throttles_every_api_for_at_most_one_sample() {
    let mut script = Script::with_topic("t", 1);
    script.produce(&produce("t", &[(0, batch(&["a"]))]));
    let (sim, mut alice) = (&mut script.sim, user("alice"));
    set_quota(sim, ALICE, TIME, Some(1.0));
    sim.machine.clock().set_micros_per_reading(10_000);
    let times = (0..20).map(|_| {
        let response: MetadataResponse = alice.call(sim, ApiKey::Metadata, 12, &MetadataRequest::default());
        response.throttle_time_ms
    });
    let times: Vec<i32> = times.collect();
    assert_eq!((times[0], times[19]), (0, 1_000), "{times:?}");
    let fetched: FetchResponse = alice.call(sim, ApiKey::Fetch, 12, &fetch("t", &[(0, 0)]));
    assert_eq!((fetched.throttle_time_ms, fetched.responses.len()), (1_000, 0));
    assert_eq!(produce_throttle_ms(sim, &mut alice), 1_000);
    assert_eq!(
        muted_ms(sim, &mut alice, 1, &MetadataRequest::default()),
        1_000,
        "a version without the field"
    );
    assert_eq!(muted_ms(sim, &mut alice, 12, &produce_2000_bytes(0)), 0);
    assert_eq!(muted_ms(sim, &mut user("bob"), 12, &MetadataRequest::default()), 0);
}

#[test]
fn waiting_is_no_request_time() {
    let (sim, mut alice) = (&mut Script::with_topic("t", 1).sim, user("alice"));
    set_quota(sim, ALICE, TIME, Some(0.001));
    let pending = alice.send(sim, ApiKey::Fetch, 12, &fetch("t", &[(0, 0)]));
    sim.advance(500);
    let response: FetchResponse = alice.receive(sim, pending).expect("a response").expect("not closed");
    assert_eq!((response.throttle_time_ms, contents(&response)), (0, vec![(0, 0)]));
}

#[test]
fn requests_of_nodes_are_exempt_only_with_cluster_action() {
    let (sim, mut alice) = (&mut Script::with_topic("t", 1).sim, user("alice"));
    let authorizer = Recorder::default();
    assert!(sim.node().set_authorizer(Box::new(authorizer.clone())));
    set_quota(sim, ALICE, TIME, Some(0.001));
    set_quota(sim, ALICE, FETCH, Some(1.0));
    sim.machine.clock().set_micros_per_reading(10_000);
    let as_follower = FetchRequest { replica_id: 7, max_wait_ms: 0, ..fetch("t", &[(0, 0)]) };
    let mut are_throttled = |sim: &mut SimNode| {
        let times = [
            muted_ms(sim, &mut alice, 12, &as_follower),
            muted_ms(sim, &mut alice, 1, &WriteTxnMarkersRequest::default()),
            muted_ms(sim, &mut alice, 4, &AddPartitionsToTxnRequest::default()),
        ];
        times.map(|time| time > 0)
    };
    assert_eq!(are_throttled(sim), [false; 3]);
    authorizer.deny(&[(Operation::ClusterAction, ResourceType::Cluster)]);
    assert_eq!(are_throttled(sim), [true; 3]);
}

pub fn new_topics(topics: &[(&str, i32)]) -> CreateTopicsRequest {
    let topic = |&(name, num_partitions): &(&str, i32)| CreatableTopic {
        name: name.to_owned(),
        num_partitions,
        replication_factor: 1,
        ..CreatableTopic::default()
    };
    CreateTopicsRequest { topics: topics.iter().map(topic).collect(), timeout_ms: 1000, validate_only: false }
}

/// The burst is 11 partitions.
#[test]
fn new_versions_are_refused_while_the_client_has_a_debt_and_old_ones_are_throttled() {
    let (sim, mut alice) = (&mut SimNode::started(1, &[]), user("alice"));
    set_quota(sim, ALICE, MUTATIONS, Some(1.0));
    let created: CreateTopicsResponse =
        alice.call(sim, ApiKey::CreateTopics, 6, &new_topics(&[("a", 13), ("b", 1)]));
    let errors: Vec<i16> = created.topics.iter().map(|topic| topic.error_code).collect();
    assert_eq!((errors, created.throttle_time_ms), (vec![0, EXCEEDED], 2_000));
    let created: CreateTopicsResponse = alice.call(sim, ApiKey::CreateTopics, 5, &new_topics(&[("b", 1)]));
    assert_eq!((created.topics[0].error_code, created.throttle_time_ms), (0, 3_000));

    let topic = CreatePartitionsTopic { name: "b".to_owned(), count: 3, assignments: None };
    let grow = CreatePartitionsRequest { topics: vec![topic], timeout_ms: 1000, validate_only: false };
    for (version, expected) in [(3, (EXCEEDED, 3_000)), (2, (0, 5_000))] {
        let grown: CreatePartitionsResponse = alice.call(sim, ApiKey::CreatePartitions, version, &grow);
        assert_eq!((grown.results[0].error_code, grown.throttle_time_ms), expected);
    }
    let delete =
        DeleteTopicsRequest { topic_names: vec!["b".to_owned()], timeout_ms: 1000, ..Default::default() };
    for (version, expected) in [(5, (EXCEEDED, 5_000)), (4, (0, 8_000))] {
        let deleted: DeleteTopicsResponse = alice.call(sim, ApiKey::DeleteTopics, version, &delete);
        assert_eq!((deleted.responses[0].error_code, deleted.throttle_time_ms), expected);
    }
    assert_eq!(muted_ms(sim, &mut user("bob"), 7, &new_topics(&[("c", 1)])), 0);
    sim.advance(8_000);
    assert_eq!(muted_ms(sim, &mut alice, 7, &new_topics(&[("d", 1)])), 0);
    assert_eq!(topics(sim, &mut alice), ["a", "c", "d"]);
}

#[test]
fn a_broker_creates_internal_topics_while_clients_with_its_principal_have_a_debt() {
    let (sim, mut alice) = (&mut SimNode::started(1, &[]), user("alice"));
    let authorizer = Recorder::default();
    assert!(sim.node().set_authorizer(Box::new(authorizer.clone())));
    set_quota(sim, ALICE, MUTATIONS, Some(1.0));
    assert!(muted_ms(sim, &mut alice, 5, &new_topics(&[("a", 100)])) > 0);
    let mut broker = on_listener("alice", "CONTROLLER", ListenerRole::Controller);
    assert_eq!(muted_ms(sim, &mut broker, 7, &new_topics(&[("b", 50)])), 0);
    authorizer.deny(&[(Operation::ClusterAction, ResourceType::Cluster)]);
    assert!(muted_ms(sim, &mut broker, 7, &new_topics(&[("c", 1)])) > 0);
    assert_eq!(topics(sim, &mut alice), ["a", "b"]);
}

#[test]
fn topics_that_are_created_automatically_count_as_mutations() {
    let (sim, mut alice) = (&mut SimNode::started(1, &[("num.partitions", "6")]), user("alice"));
    set_quota(sim, ALICE, MUTATIONS, Some(1.0));
    let named = |name: &str| MetadataRequestTopic { name: Some(name.to_owned()), ..Default::default() };
    let request = MetadataRequest { topics: Some(["a", "b", "c"].map(named).to_vec()), ..Default::default() };
    for created in [2, 3] {
        muted_ms(sim, &mut alice, 12, &request);
        sim.advance(1_000);
        assert_eq!(topics(sim, &mut alice).len(), created);
    }
}

#[test]
fn connections_of_an_address_are_admitted_at_its_rate() {
    let sim = &mut SimNode::started(1, &[]);
    set_quota(sim, &[("ip", None)], "connection_creation_rate", Some(1.0));
    set_quota(sim, &[("ip", Some("::1"))], "connection_creation_rate", Some(2.0));
    let admitted = |address: &str| {
        (0..50).filter(|_| sim.node().admit_connection(address.parse().expect("an address")).is_ok()).count()
    };
    assert_eq!(["10.0.0.1", "10.0.0.2", "::1"].map(admitted), [10, 10, 20]);
}
