//! What a node gives to the audit log. `interop/security/audit` tries every API on real nodes.

use std::sync::Arc;

use klamm_audit::{Audit, Origin, TopicPatterns};
use klamm_node::api::{Audited, Authorization, TABLE};
use klamm_node::{CloseReason, Connection, ListenerRole, LogLevel, Operation, Principal};
use klamm_sim::calls::create_topic;
use klamm_sim::requests::{batch, fetch, produce};
use klamm_sim::{Client, SimNode};
use klamm_wire::incremental_alter_configs::{AlterConfigsResource, AlterableConfig};
use klamm_wire::*;
use serde_json::{Value, json};

use crate::authorization::envelope;

/// A node with the topics `t` and `other`, on which only ANONYMOUS has rights.
fn audited() -> (SimNode, Client) {
    let authorizer = "org.apache.kafka.metadata.authorizer.StandardAuthorizer";
    let mut sim =
        SimNode::new(1, &[("authorizer.class.name", authorizer), ("super.users", "User:ANONYMOUS")]);
    sim.machine.audit =
        Audit::new(TopicPatterns::parse(&["t".to_owned()]).unwrap(), Default::default(), || 0, || {});
    sim.start().unwrap();
    let mut client = Client::new(&sim);
    for topic in ["t", "other"] {
        create_topic(&mut sim, &mut client, topic, 1, &[]);
    }
    take(&sim);
    (sim, client)
}

fn take(sim: &SimNode) -> Vec<Value> {
    let origin = Origin { name: String::new(), host: String::new() };
    let mut lines = String::new();
    sim.machine.audit.take(false).iter().for_each(|entry| entry.write_line(&origin, 0, &mut lines));
    lines.lines().map(|line| serde_json::from_str(line).unwrap()).collect()
}

/// Kind, user, address, operation, first resource and result of each new event.
fn summaries(sim: &SimNode) -> Vec<String> {
    let pointers = [
        "/metadata/event_code",
        "/actor/user/name",
        "/src_endpoint/ip",
        "/api/operation",
        "/resources/0/name",
        "/status_code",
    ];
    let summary =
        |event: &Value| pointers.map(|it| event.pointer(it).and_then(Value::as_str).unwrap()).join(" ");
    take(sim).iter().map(summary).collect()
}

fn deletion(topic: &str) -> DeleteTopicsRequest {
    DeleteTopicsRequest { topic_names: vec![topic.to_owned()], timeout_ms: 1000, ..Default::default() }
}

#[test]
fn each_api_that_needs_a_right_to_change_something_is_audited() {
    // The first two only ask. The others have topics created, which is recorded as CreateTopics.
    let exceptions =
        [ApiKey::DescribeCluster, ApiKey::DescribeProducers, ApiKey::Metadata, ApiKey::StreamsGroupHeartbeat];
    let changes = |right| {
        matches!(right, Operation::Create | Operation::Delete | Operation::Alter | Operation::AlterConfigs)
    };
    for api in TABLE.iter().filter(|api| !exceptions.contains(&api.key)) {
        let may_change = match api.authorization {
            Authorization::None => false,
            Authorization::Cluster(right) => changes(right),
            Authorization::Resources(rights) => rights.iter().any(|(right, _)| changes(*right)),
        };
        assert!(!may_change || !matches!(api.audited, Audited::Denials), "{}", api.key);
    }
}

#[test]
fn a_denied_change_is_one_event_with_the_client_of_its_envelope() {
    let (mut sim, _) = audited();
    let mut controller = Client::on(sim.connect_to("CONTROLLER", ListenerRole::Controller));
    let _: EnvelopeResponse = controller.call(&mut sim, ApiKey::Envelope, 0, &envelope(5, &deletion("t")));
    assert_eq!(summaries(&sim), ["change alice 10.0.0.7 DeleteTopics t TOPIC_AUTHORIZATION_FAILED"]);
}

fn stranger() -> Client {
    let eve = Principal::user("eve");
    Client::on(Arc::new(Connection::new(eve, "PLAINTEXT".into(), ListenerRole::Broker, [10, 0, 0, 9].into())))
}

#[test]
fn a_client_without_rights_causes_only_failures() {
    let (mut sim, _) = audited();
    let request = ElectLeadersRequest { topic_partitions: None, timeout_ms: 1000, ..Default::default() };
    let _: ElectLeadersResponse = stranger().call(&mut sim, ApiKey::ElectLeaders, 0, &request);
    let request = DeleteTopicsRequest { timeout_ms: 0, ..deletion("t") };
    let _: DeleteTopicsResponse = stranger().call(&mut sim, ApiKey::DeleteTopics, 5, &request);
    let results =
        Vec::from_iter(take(&sim).iter().map(|event| json!([event["status"], event["status_code"]])));
    assert_eq!(
        results,
        [json!(["Failure", "CLUSTER_AUTHORIZATION_FAILED"]), json!(["Failure", "REQUEST_TIMED_OUT"])]
    );
}

#[test]
fn a_request_whose_event_would_need_too_much_memory_is_refused() {
    let (mut sim, _) = audited();
    let mut delete = |count| {
        let partition = |partition_index| offset_delete::OffsetDeleteRequestPartition { partition_index };
        let partitions = (0..count).map(partition).collect();
        let topics = vec![offset_delete::OffsetDeleteRequestTopic { name: "t".to_owned(), partitions }];
        let request = OffsetDeleteRequest { group_id: "g".to_owned(), topics };
        stranger().try_call::<_, OffsetDeleteResponse>(&mut sim, ApiKey::OffsetDelete, 0, &request)
    };
    assert!(delete(100_000).is_ok());
    let closed = delete(500_000);
    assert!(
        matches!(closed, Err(CloseReason::TooMuchMemory { needed, .. }) if needed < 200 << 20),
        "{closed:?}"
    );
}

#[test]
fn a_change_that_is_applied_in_part_is_no_failure() {
    use alter_client_quotas::request::{EntityData, EntryData, OpData};
    let (mut sim, mut client) = audited();
    let entity = vec![EntityData { entity_type: "user".into(), entity_name: Some("bob".into()) }];
    let entry = EntryData {
        entity,
        ops: vec![OpData { key: "producer_byte_rate".into(), value: 1.0, remove: false }],
    };
    let request = AlterClientQuotasRequest { entries: vec![entry; 2], validate_only: false };
    let _: AlterClientQuotasResponse = client.call(&mut sim, ApiKey::AlterClientQuotas, 1, &request);
    assert_eq!(take(&sim)[0]["status"], "Unknown");
}

#[test]
fn a_client_that_leaves_before_the_response_is_recorded() {
    let (mut sim, mut client) = audited();
    let partitions = vec![delete_records::DeleteRecordsPartition { partition_index: 0, offset: -1 }];
    let topics = vec![delete_records::DeleteRecordsTopic { name: "other".to_owned(), partitions }];
    let _: ProduceResponse =
        client.call(&mut sim, ApiKey::Produce, 12, &produce("other", &[(0, batch(&["a"]))]));
    let pending =
        client.send(&mut sim, ApiKey::DeleteRecords, 2, &DeleteRecordsRequest { topics, timeout_ms: 1000 });
    assert!(sim.is_waiting(pending.task));
    sim.give_up(pending.task);
    assert_eq!(summaries(&sim), ["change ANONYMOUS 127.0.0.1 DeleteRecords other INTERRUPTED"]);
}

#[test]
fn a_topic_that_is_created_automatically_has_its_client() {
    let (mut sim, mut client) = audited();
    let topic = metadata::MetadataRequestTopic { name: Some("new".to_owned()), ..Default::default() };
    let request =
        MetadataRequest { topics: Some(vec![topic]), allow_auto_topic_creation: true, ..Default::default() };
    let _: MetadataResponse = client.call(&mut sim, ApiKey::Metadata, 9, &request);
    sim.advance(10);
    assert_eq!(summaries(&sim), ["change ANONYMOUS 127.0.0.1 CreateTopics new OK"]);
}

#[test]
fn secret_and_unknown_settings_are_hidden() {
    let (mut sim, mut client) = audited();
    let config = |(name, value): (&str, &str)| AlterableConfig {
        name: name.into(),
        config_operation: 0,
        value: Some(value.into()),
    };
    let configs =
        [("log.retention.ms", "5"), ("listener.name.a.ssl.key.password", "x"), ("ssl.key.pasword", "x")];
    let broker = AlterConfigsResource {
        resource_type: 4,
        resource_name: "1".into(),
        configs: configs.map(config).into(),
    };
    let request = IncrementalAlterConfigsRequest { resources: vec![broker], validate_only: false };
    let _: IncrementalAlterConfigsResponse =
        client.call(&mut sim, ApiKey::IncrementalAlterConfigs, 1, &request);
    let expected = json!({"log.retention.ms": "5", "listener.name.a.ssl.key.password": "[hidden]", "ssl.key.pasword": "[hidden]"});
    assert_eq!(take(&sim)[0]["resources"][0]["data"]["settings"], expected);
}

#[test]
fn the_use_of_a_chosen_topic_is_recorded_once_and_so_is_its_denial() {
    let (mut sim, client) = audited();
    for mut client in [client, Client::new(&sim), stranger()] {
        for topic in ["t", "t"] {
            let _: ProduceResponse =
                client.call(&mut sim, ApiKey::Produce, 12, &produce(topic, &[(0, batch(&["a"]))]));
            let _: FetchResponse = client.call(&mut sim, ApiKey::Fetch, 12, &fetch(topic, &[(0, 0)]));
        }
    }
    let expected = [
        "access ANONYMOUS 127.0.0.1 Produce t OK",
        "access ANONYMOUS 127.0.0.1 Fetch t OK",
        "denial eve 10.0.0.9 Produce t TOPIC_AUTHORIZATION_FAILED",
        "denial eve 10.0.0.9 Fetch t TOPIC_AUTHORIZATION_FAILED",
    ];
    assert_eq!(summaries(&sim), expected);
}

#[test]
fn the_authorizer_logs_allowed_operations_only_at_debug() {
    let (mut sim, mut client) = audited();
    sim.node().loggers().register(["kafka.authorizer.logger"], LogLevel::Info);
    let mut allowed = |sim: &mut SimNode, topic| {
        let _: DeleteTopicsResponse = client.call(sim, ApiKey::DeleteTopics, 5, &deletion(topic));
        let lines = sim.node().take_log_events().into_iter().map(|event| event.to_string());
        Vec::from_iter(lines.filter(|line| line.contains("is Allowed")))
    };
    assert!(allowed(&mut sim, "other").is_empty());
    sim.node().loggers().set("kafka.authorizer.logger", Some(LogLevel::Debug));
    let line = "Principal = User:ANONYMOUS is Allowed operation = DELETE from host = 127.0.0.1 on resource = \
                Cluster:LITERAL:kafka-cluster for request = DeleteTopics with resourceRefCount = 1 based on rule SuperUser";
    assert_eq!(allowed(&mut sim, "t"), [line]);
}
