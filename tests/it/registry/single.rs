//! The registry of `klamm dev`, and its topic.

use std::net::TcpListener;

use serde_json::json;
use tempfile::TempDir;

use super::support::{Api, registry_command, tool};
use crate::process::{Node, dev_in, eventually, klamm, refusal, refusal_of};

fn dev(dir: &TempDir, words: &[&str]) -> (Node, Api) {
    let mut node = Node::start(dev_in(dir.path()).args(words));
    let api = Api::of(&mut node);
    (node, api)
}

#[test]
fn it_starts_at_the_first_request_and_continues_after_a_kill() {
    let dir = TempDir::new().expect("a directory");
    // The second process would wait in vain for the end of the first one's session.
    let long_session = ["--override", "klamm.schema.registry.session.timeout.ms=600000"];
    let (node, api) = dev(&dir, &long_session);
    assert_eq!(tool(&node, "kafka-topics --list").trim(), "");
    assert_eq!([api.register("a"), api.register("b"), api.register("a")], [1, 2, 1]);
    let described = tool(&node, "kafka-topics --describe --topic _schemas");
    assert!(
        described.contains("PartitionCount: 1") && described.contains("cleanup.policy=compact"),
        "{described}"
    );
    drop(node);
    let (node, api) = dev(&dir, &long_session);
    assert_eq!((api.register("c"), api.get("/subjects")), (3, json!(["a", "b", "c"])));
    let lines = node.stop_and_read();
    assert!(!lines.iter().any(|line| line.contains("WARN") && line.contains("(klamm_")), "{lines:#?}");
}

#[test]
fn a_topic_that_would_lose_schemas_is_refused_until_it_is_repaired() {
    let dir = TempDir::new().expect("a directory");
    let (node, api) = dev(&dir, &[]);
    tool(&node, "kafka-topics --create --topic _schemas");
    let (status, body) = api.try_register("a");
    assert_eq!((status, &body["error_code"]), (500, &json!(50001)));
    let remedy = "--alter --topic _schemas --add-config cleanup.policy=compact";
    assert!(body["message"].as_str().is_some_and(|message| message.contains(remedy)), "{body}");
    assert!(refusal_of(&mut registry_command(&node, &[])).contains(remedy));
    tool(&node, &format!("kafka-configs {remedy}"));
    eventually("the registry accepts the topic", || api.try_register("a").0 == 200);
}

/// The values of the first records of the topic, when it has that many.
fn first_values(node: &Node, count: usize) -> String {
    let line = "kafka-console-consumer --topic _schemas --partition 0 --offset earliest --timeout-ms 60000";
    tool(node, &format!("{line} --max-messages {count}"))
}

#[test]
fn a_pattern_does_not_delete_the_schemas() {
    let dir = TempDir::new().expect("a directory");
    let (node, api) = dev(&dir, &[]);
    api.register("a");
    tool(&node, "topic create orders");
    let line =
        format!("kafka-topics --delete --topic _s.*|orders --bootstrap-server localhost:{}", node.port);
    let output = klamm().args(line.split(' ')).output().expect("the tool runs");
    assert!(String::from_utf8_lossy(&output.stdout).contains("`klamm topic delete _schemas`"), "{output:?}");
    assert!(!tool(&node, "kafka-topics --list").contains("orders"));
    drop(node);
    let (node, api) = dev(&dir, &["--override", "klamm.schema.registry.reserved=false"]);
    assert_eq!(api.get("/subjects"), json!(["a"]));
    tool(&node, "kafka-topics --delete --topic _schemas");
}

#[test]
fn a_deleted_topic_is_created_again_and_its_ids_stay_taken() {
    let dir = TempDir::new().expect("a directory");
    let (node, api) = dev(&dir, &[]);
    api.register("a");
    tool(&node, "topic delete _schemas --yes");
    eventually("the registry is empty", || api.call("GET", "/subjects", "") == (200, json!([])));
    // A NOOP comes first.
    assert!(first_values(&node, 2).contains(r#"{"subject":"__highest_schema_id","version":1}"#));
    drop(node);
    let (_node, api) = dev(&dir, &[]);
    assert_eq!((api.register("b"), api.get("/subjects")), (2, json!(["b"])));
}

#[test]
fn records_that_the_topic_refuses_change_nothing() {
    let dir = TempDir::new().expect("a directory");
    let (node, api) = dev(&dir, &[]);
    tool(
        &node,
        "kafka-topics --create --topic _schemas --config cleanup.policy=compact --config max.message.bytes=500",
    );
    let (status, body) = api.try_register(&"a".repeat(200));
    assert_eq!((status, &body["error_code"]), (500, &json!(50001)));
    assert!(body["message"].as_str().is_some_and(|message| message.contains("max.message.bytes")), "{body}");
    assert_eq!((api.register("b"), api.get("/subjects")), (1, json!(["b"])));
}

#[test]
fn its_port_can_be_chosen_or_turned_off() {
    let taken = TcpListener::bind("127.0.0.1:0").expect("a free port");
    let port = taken.local_addr().expect("bound").port().to_string();
    let line = refusal(&["dev", "--ephemeral", "--port", "0", "--registry-port", &port]);
    assert!(line.contains(&format!("port {port} is taken")) && line.contains("--registry-port"), "{line}");
    let node = Node::start(klamm().args(["dev", "--ephemeral", "--port", "0", "--registry-port", "off"]));
    assert!(!node.stop_and_read().iter().any(|line| line.contains("Schema Registry")));
}

#[test]
fn writing_continues_after_compaction_has_removed_batches_of_a_forgotten_producer() {
    let dir = TempDir::new().expect("a directory");
    let settings = [
        "producer.id.expiration.ms=100",
        "producer.id.expiration.check.interval.ms=50",
        "log.cleaner.backoff.ms=50",
        "log.initial.task.delay.ms=0",
    ];
    let words = Vec::from_iter(settings.into_iter().flat_map(|setting| ["--override", setting]));
    let (node, api) = dev(&dir, &words);
    let configs =
        "--config cleanup.policy=compact --config segment.ms=1 --config min.cleanable.dirty.ratio=0";
    tool(&node, &format!("kafka-topics --create --topic _schemas {configs} --config compression.type=zstd"));
    api.register("a");
    let mut changes = 0;
    eventually("the topic is compacted", || {
        assert_eq!(
            api.call(
                "PUT",
                "/config",
                &json!({"compatibility": (["FULL", "NONE"][changes % 2])}).to_string()
            )
            .0,
            200
        );
        changes += 1;
        let line = "kafka-console-consumer --topic _schemas --partition 0 --offset 2 --max-messages 1";
        !tool(&node, &format!("{line} --formatter-property print.offset=true")).contains("Offset:2\t")
    });
    drop(node);
    let (_node, api) = dev(&dir, &words);
    assert_eq!([api.register("b"), api.register("a")], [2, 1]);
}
