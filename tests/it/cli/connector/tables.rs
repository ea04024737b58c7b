//! `klamm topic table`

use serde_json::{Value, json};

use super::worker::Worker;
use crate::harness::Dev;

const CATALOG: &str = "--catalog http://127.0.0.1:1";
const UPSERTS: &str = "iceberg.tables.upsert-mode-enabled";
const EVENT: &str = r#"{"before":null,"after":{"id":1},"source":{"table":"t"},"op":"c"}"#;
const CONNECTOR: &str = "/connectors/iceberg-default.t";

/// Creates a topic. `flags` are those of `record produce`, and each line of `input` is a value, or a key, `|` and a value.
fn topic(dev: &Dev, name: &str, flags: &str, input: &str) {
    dev.ok(&format!("topic create {name} -p 1"));
    let separator = if input.contains('|') { "--key-separator |" } else { "" };
    let ran = dev.run_with_input(&format!("record produce {name} {separator} {flags}"), input);
    assert_eq!(ran.status, 0, "{ran:?}");
}

fn config(dev: &Dev, arguments: &str) -> Value {
    dev.json(&format!("topic table {arguments} {CATALOG} --print"))["config"].take()
}

fn refusal(dev: &Dev, arguments: &str) -> String {
    dev.fails(&format!("topic table {arguments} {CATALOG} --print"))
}

/// The simple names of the key's and the value's converter, each with its `schemas.enable`.
fn converters(config: &Value) -> String {
    let of_part = |part: &str| {
        let class = config[format!("{part}.converter")].as_str().unwrap().rsplit('.').next().unwrap();
        let has_schemas = config[format!("{part}.converter.schemas.enable")].as_str();
        class.replace("Converter", "") + &has_schemas.map(|it| format!(":{it}")).unwrap_or_default()
    };
    format!("{} {}", of_part("key"), of_part("value"))
}

fn with_schema(payload: &str) -> String {
    format!(r#"{{"schema":{{"type":"struct","fields":[]}},"payload":{payload}}}"#)
}

#[test]
fn the_flags_become_settings_and_secrets_are_not_printed() {
    let dev = Dev::with("--registry-port off");
    topic(&dev, "db.shop.orders", "", r#"7|{"id":7}"#);
    let line = format!(
        "topic table db.shop.orders {CATALOG} --key id --partition-by day(at),land --warehouse w --print"
    );
    let expected = json!({"name": "iceberg-shop.orders", "config": {
        "connector.class": "org.apache.iceberg.connect.IcebergSinkConnector",
        "consumer.override.auto.offset.reset": "earliest",
        "iceberg.catalog.type": "rest",
        "iceberg.catalog.uri": "http://127.0.0.1:1",
        "iceberg.catalog.warehouse": "w",
        "iceberg.control.commit.interval-ms": "60000",
        "iceberg.tables.replace-null-with-default": "false",
        "iceberg.tables": "shop.orders",
        "iceberg.tables.auto-create-enabled": "true",
        "iceberg.tables.default-id-columns": "id",
        "iceberg.tables.default-partition-by": "day(at),land",
        "iceberg.tables.evolve-schema-enabled": "true",
        "iceberg.tables.upsert-mode-enabled": "true",
        "key.converter": "org.apache.kafka.connect.storage.StringConverter",
        "topics": "db.shop.orders",
        "value.converter": "org.apache.kafka.connect.json.JsonConverter",
        "value.converter.schemas.enable": "false",
    }});
    assert_eq!(serde_json::from_str::<Value>(&dev.ok(&line)).unwrap(), expected);

    let secrets = ["token", "credential", "s3.secret-access-key", "s3.sse.key", "header.Authorization"];
    let flags = secrets.map(|name| format!("--set iceberg.catalog.{name}=hunter2")).join(" ");
    let printed =
        dev.ok(&format!("{line} {flags} --name a.b --set name=own --set iceberg.catalog.warehouse=v"));
    assert!(!printed.contains("hunter2"), "{printed}");
    let own: Value = serde_json::from_str(&printed).unwrap();
    let chosen =
        [&own["name"], &own["config"]["iceberg.tables"], &own["config"]["iceberg.catalog.warehouse"]];
    assert_eq!(chosen, ["own", "a.b", "v"]);
    assert!(refusal(&dev, "db.shop.orders --name orders").contains("--name NAMESPACE.TABLE"));
    assert!(dev.fails("topic table db.shop.orders --catalog thrift://127.0.0.1:1 --print").contains("REST"));
}

#[test]
fn the_records_decide_the_converters() {
    let dev = Dev::with("--registry-port off");
    let row = r#"{"id":1}"#;
    for (name, input, expected) in [
        ("keyless", row.to_owned(), "String Json:false"),
        ("words", format!("a|{row}\n2|{row}"), "String Json:false"),
        ("quoted", format!("\"a\"|{row}"), "Json:false Json:false"),
        ("objects", format!("{row}|{}", with_schema(row)), "Json:false Json:true"),
        ("schemas", format!("{}|{row}", with_schema(row)), "Json:true Json:false"),
        ("lookalike", r#"{"schema":"public","payload":1}"#.to_owned(), "String Json:false"),
    ] {
        topic(&dev, name, "", &input);
        assert_eq!(converters(&config(&dev, &format!("{name} --key id"))), expected, "{name}");
    }
    dev.ok("record produce words --key a --tombstone");
    let appending = config(&dev, "words");
    assert_eq!(converters(&appending), "ByteArray Json:false");
    assert!(appending[UPSERTS].is_null() && appending["iceberg.tables"] == "default.words", "{appending}");
    let several = dev.run(&format!("topic table words {CATALOG} --key a,b --print"));
    assert!(several.stderr.contains("a tombstone cannot name a row"), "{several:?}");
}

#[test]
fn subjects_and_schema_ids_decide_the_converters() {
    let mut dev = Dev::start();
    let registry = dev.node.registry_url();
    dev.file("Avro.avsc", r#"{"type": "record", "name": "Row", "fields": [{"name": "id", "type": "int"}]}"#);
    dev.file("Protobuf.proto", "syntax = \"proto3\"; message Row { int32 id = 1; }");
    dev.file("JsonSchema.json", r#"{"type": "object", "properties": {"id": {"type": "integer"}}}"#);
    for file in ["Avro.avsc", "Protobuf.proto", "JsonSchema.json"] {
        let (name, _) = file.split_once('.').unwrap();
        dev.ok(&format!("topic create {name} -p 1"));
        dev.ok(&format!("schema register {name}-value {file}"));
        assert_eq!(converters(&config(&dev, name)), format!("ByteArray {name}"));
        assert!(refusal(&dev, &format!("{name} --key id")).contains("--set key.converter=CLASS"));

        let flags = format!("--subject {name}-value --key-subject {name}-value");
        topic(&dev, &format!("{name}-ids"), &flags, r#"{"id":1}|{"id":1}"#);
        let of_records = config(&dev, &format!("{name}-ids --key id"));
        assert_eq!(converters(&of_records), format!("{name} {name}"));
        for part in ["key", "value"] {
            assert_eq!(of_records[format!("{part}.converter.schema.registry.url")], registry);
        }
    }
    dev.file("scalar.avsc", r#""string""#);
    dev.ok("schema register scalar-value scalar.avsc");
    dev.ok("topic create scalar -p 1");
    assert!(refusal(&dev, "scalar").contains("are Avro without fields"));
}

#[test]
fn change_events_select_upserts() {
    let dev = Dev::start();
    topic(&dev, "plain", "", &format!(r#"{{"id":1}}|{EVENT}"#));
    topic(&dev, "wrapped", "", &format!("{}|{}", with_schema(r#"{"id":1}"#), with_schema(EVENT)));
    let fields = ["before", "after", "source", "op"].map(|name| json!({"name": name, "type": "string"}));
    dev.file("event.avsc", json!({"type": "record", "name": "Envelope", "fields": fields}).to_string());
    dev.file("key.avsc", json!({"type": "record", "name": "Key", "fields": []}).to_string());
    dev.ok("schema register empty-value event.avsc");
    dev.ok("schema register empty-key key.avsc");
    dev.ok("topic create empty -p 1");
    for (name, expected) in
        [("plain", "Json:false Json:false"), ("wrapped", "Json:true Json:true"), ("empty", "Avro Avro")]
    {
        let config = config(&dev, name);
        assert_eq!(converters(&config), expected);
        assert_eq!(
            [&config[UPSERTS], &config["iceberg.tables.replace-null-with-default"]],
            ["true", "false"]
        );
        assert!(config["iceberg.tables.default-id-columns"].is_null());
    }
    topic(&dev, "keyless", "", EVENT);
    assert!(refusal(&dev, "keyless").contains("Name them with --key"));
    assert_eq!(converters(&config(&dev, &format!("keyless --set {UPSERTS}=false"))), "ByteArray Json:false");
    topic(&dev, "other", "", r#"{"op":"c","source":"web","after":1}"#);
    assert!(config(&dev, "other")[UPSERTS].is_null());
}

#[test]
fn what_cannot_be_decided_is_refused_unless_the_converter_is_named() {
    let dev = Dev::start();
    dev.ok("topic create empty -p 1");
    topic(&dev, "text", "", "hello");
    topic(&dev, "lists", "", "[1]");
    topic(&dev, "mixed", "", "{}\nhello");
    topic(&dev, "unknown", "--encoding hex", "000000006302");
    for (name, cause) in [
        ("missing", "does not exist"),
        ("empty", "no subject empty-value"),
        ("text", "are text without fields"),
        ("lists", "are JSON without fields"),
        ("mixed", "two formats: JSON and text"),
        ("unknown", "seems to have a schema id"),
    ] {
        let refusal = refusal(&dev, name);
        assert!(refusal.contains(cause) && refusal.contains("--set value.converter=CLASS"), "{refusal}");
        assert_eq!(converters(&config(&dev, &format!("{name} --set value.converter=Own"))), "ByteArray Own");
    }
    let unread = dev.run(&format!("topic table missing {CATALOG} --set value.converter=Own --print"));
    assert!(unread.stderr.contains("not known whether topic missing has Debezium's events"), "{unread:?}");

    topic(&dev, "longs", "--key-encoding hex", "0000000000000007|{}");
    assert!(refusal(&dev, "longs --key id").contains("--set key.converter=CLASS"));
    assert_eq!(converters(&config(&dev, "longs --key id --set key.converter=Long")), "Long Json:false");
}

/// A cluster with the topic `t`, a worker of it that accepts the sink, and the command for both.
fn with_worker() -> (Dev, Worker, String) {
    let dev = Dev::with("--registry-port off");
    topic(&dev, "t", "", "{}");
    let worker = Worker::start();
    let always = |request: &str, body: Value| worker.respond(request, usize::MAX, 200, body);
    always("GET /", json!({"kafka_cluster_id": dev.json("cluster describe")["cluster_id"]}));
    let validate = "PUT /connector-plugins/org.apache.iceberg.connect.IcebergSinkConnector/config/validate";
    always(validate, json!({"error_count": 0, "configs": [], "warnings": ["of the settings"]}));
    always(&format!("GET {CONNECTOR}"), json!({"type": "sink", "config": config(&dev, "t"), "tasks": []}));
    always(&format!("GET {CONNECTOR}/offsets"), json!({"offsets": []}));
    always(&format!("DELETE {CONNECTOR}/offsets"), json!({}));
    always(&format!("PUT {CONNECTOR}/resume"), json!({}));
    let line = format!("topic table t {CATALOG} --connect-url {}", worker.url);
    (dev, worker, line)
}

fn set_task(worker: &Worker, times: usize, task: &Value) {
    let status = json!({"connector": {"state": "RUNNING"}, "tasks": [task]});
    worker.respond(&format!("GET {CONNECTOR}/status"), times, 200, status);
}

#[test]
fn the_connector_is_created_once_and_begins_without_offsets() {
    let (dev, worker, line) = with_worker();
    let absent = json!({"message": "Connector not found"});
    let is_absent_once = || worker.respond(&format!("GET {CONNECTOR}"), 1, 404, &absent);
    is_absent_once();
    assert!(dev.ok(&format!("{line} --dry-run")).contains("would write topic t"));
    assert_eq!(worker.changed_paths(), [""; 0]);

    is_absent_once();
    set_task(&worker, usize::MAX, &json!({"id": 0, "state": "RUNNING", "warnings": ["of the task"]}));
    let stopped = json!({"connector": {"state": "STOPPED"}, "tasks": []});
    worker.respond(&format!("GET {CONNECTOR}/status"), 3, 200, stopped);
    let first = dev.run(&line);
    assert!(first.stdout.contains("iceberg-default.t writes topic t to table default.t"), "{first:?}");
    assert!(first.stderr.contains("of the settings") && first.stderr.contains("of the task"), "{first:?}");
    let changes = worker.changes();
    let resume = format!("PUT {CONNECTOR}/resume");
    let requests = Vec::from_iter(changes.iter().map(|change| change.request.as_str()));
    assert_eq!(requests, ["POST /connectors", &format!("DELETE {CONNECTOR}/offsets"), &resume]);
    assert_eq!(changes[0].body["config"]["iceberg.tables"], "default.t");

    assert_eq!(dev.ok(&line), first.stdout);
    assert_eq!(worker.changed_paths(), [resume]);
    assert!(
        dev.fails(&format!("{line} --warehouse w")).contains("exists with another iceberg.catalog.warehouse")
    );
    worker.respond("GET /", 1, 200, json!({"kafka_cluster_id": "other"}));
    assert!(dev.fails(&line).contains("another Kafka cluster"));
    assert_eq!(worker.changed_paths(), [""; 0]);
}

#[test]
fn a_task_that_does_not_run_fails_the_command() {
    let (dev, worker, line) = with_worker();
    let restart = format!("POST {CONNECTOR}/restart?includeTasks=true&onlyFailed=true");
    worker.respond(&format!("POST {CONNECTOR}/restart"), usize::MAX, 204, "");
    worker.respond(&restart, usize::MAX, 202, "{}");
    for (state, expected) in
        [("FAILED", "has failed: no bucket"), ("RESTARTING", "tries again after: no bucket")]
    {
        set_task(&worker, usize::MAX, &json!({"id": 0, "state": state, "trace": "no bucket"}));
        let refusal = dev.fails(&line);
        assert!(refusal.contains(expected), "{refusal}");
        assert_eq!(worker.changed_paths().contains(&restart), state == "FAILED");
    }
}
