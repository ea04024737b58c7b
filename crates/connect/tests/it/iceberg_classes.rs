//! Apache Iceberg's transforms between JSON converters, and the advice about its other classes.

use klamm_connect::plugin::Factory;
use klamm_connect::{
    Converter, Failure, FailureKind, Origin, Plugins, Properties, Record, Role, SchemaAndValue, Settings,
    TopicPartition, Verdict, Warnings,
};
use klamm_connect_runtime::{Mode, WorkerConfig, check};
use serde_json::{Value, json};

const JSON: &str = "org.apache.kafka.connect.json.JsonConverter";
const PACKAGE: &str = "org.apache.iceberg.connect.transforms";

fn converter(has_schema: bool) -> Box<dyn Converter> {
    let class = *klamm_connect::built_in().get(JSON).unwrap();
    let pairs = [("schemas.enable", &*has_schema.to_string()), ("replace.null.with.default", "false")];
    let Factory::Converter { make, .. } = class.factory else { panic!() };
    make(&Settings::of(class.settings, &pairs).unwrap(), Role::Value).unwrap()
}

fn decoded(json: &Value) -> SchemaAndValue {
    let bytes = (!json.is_null()).then(|| json.to_string().into());
    converter(json.get("payload").is_some()).decode("t", bytes.as_ref()).unwrap()
}

/// The result of a transform for the record at offset 7 of partition 2 of `t`.
struct Outcome {
    /// The text `dropped`, or the value as JSON.
    value: Result<Value, Failure>,
    warnings: Vec<String>,
}

fn transform(name: &str, pairs: &[(&str, &str)], key: &Value, value: &Value) -> Outcome {
    let class = *klamm_connect::built_in().get(&format!("{PACKAGE}.{name}")).unwrap();
    let Factory::Transform(make) = class.factory else { panic!() };
    let mut transform = make(&Settings::of(class.settings, pairs).unwrap()).unwrap();
    let warnings = Warnings::default();
    transform.set_warnings(&warnings);
    let mut record = Record { key: decoded(key), partition: Some(2), ..Record::new("t", decoded(value)) };
    let partition = TopicPartition::new("t", 2);
    let origin =
        Origin { partition, offset: 7, timestamp_ms: None, key: None, value: None, headers: Vec::new() };
    let value = transform.apply(&mut record, Some(&origin)).map(|verdict| {
        if verdict == Verdict::Drop {
            return json!("dropped");
        }
        let mut bytes = Vec::new();
        converter(record.value.schema.is_some()).encode("t", &record.value, &mut bytes).unwrap();
        serde_json::from_slice(&bytes).unwrap_or_default()
    });
    Outcome { value, warnings: warnings.all() }
}

fn value_after(name: &str, pairs: &[(&str, &str)], value: &Value) -> Value {
    transform(name, pairs, &Value::Null, value).value.unwrap()
}

fn field(name: &str, kind: &str, is_optional: bool) -> Value {
    json!({"type": kind, "optional": is_optional, "field": name})
}

fn structure(name: &str, is_optional: bool, fields: Value) -> Value {
    json!({"type": "struct", "optional": is_optional, "field": name, "fields": fields})
}

/// A row has one column, whose default must not replace null.
fn column() -> Value {
    json!({"type": "int32", "optional": true, "default": 5, "field": "n"})
}

fn row_with_schema() -> Value {
    json!({"schema": {"type": "struct", "name": "Row", "fields": [column()]}, "payload": {"n": null}})
}

fn event(operation: &str) -> Value {
    let source = json!({"db": "shop", "schema": "public", "table": "orders"});
    let after = if operation == "t" { Value::Null } else { json!({"n": null}) };
    json!({"before": {"n": 1}, "after": after, "source": source, "op": operation, "ts_ms": 9})
}

fn event_with_schema(operation: &str) -> Value {
    let source =
        structure("source", false, ["db", "schema", "table"].map(|name| field(name, "string", false)).into());
    let [before, after] = ["before", "after"].map(|name| structure(name, true, json!([column()])));
    let fields = [before, after, source, field("op", "string", false), field("ts_ms", "int64", true)];
    json!({"schema": {"type": "struct", "fields": fields}, "payload": event(operation)})
}

#[test]
fn a_change_event_becomes_its_row() {
    let pattern = [("cdc.target.pattern", "lake.{db}_{table}")];
    let key =
        json!({"schema": {"type": "struct", "fields": [field("id", "int32", false)]}, "payload": {"id": 3}});
    for (given, operation, number) in
        [("r", "I", None), ("c", "I", None), ("u", "U", None), ("d", "D", Some(1))]
    {
        let expected = json!({"n": number, "_cdc": {
            "op": operation, "ts": 9, "offset": 7, "source": "public.orders", "target": "lake.public_orders", "key": {"id": 3},
        }});
        let map = transform("DebeziumTransform", &pattern, &key["payload"], &event(given)).value.unwrap();
        assert_eq!(map, expected);
        let with_schema =
            transform("DebeziumTransform", &pattern, &key, &event_with_schema(given)).value.unwrap();
        assert_eq!(with_schema["payload"], expected);
    }
    let time = json!({
        "type": "int64", "optional": false, "name": "org.apache.kafka.connect.data.Timestamp", "version": 1, "field": "ts",
    });
    let [operation, source, target] = ["op", "source", "target"].map(|name| field(name, "string", false));
    let change =
        structure("_cdc", false, json!([operation, time, field("offset", "int64", true), source, target]));
    let expected = json!({"type": "struct", "optional": false, "fields": [column(), change]});
    assert_eq!(value_after("DebeziumTransform", &[], &event_with_schema("c"))["schema"], expected);

    let mut of_mysql = event("c");
    of_mysql["source"] = json!({"db": "shop", "table": "orders"});
    let expected = json!({"op": "I", "ts": 9, "offset": 7, "source": "shop.orders", "target": "shop.orders"});
    assert_eq!(value_after("DebeziumTransform", &[], &of_mysql)["_cdc"], expected);
}

#[test]
fn a_truncation_is_dropped_with_a_warning_or_is_a_bad_record() {
    let dropped = transform("DebeziumTransform", &[], &Value::Null, &event("t"));
    assert_eq!(dropped.value.unwrap(), "dropped");
    assert!(dropped.warnings[0].contains("drops a TRUNCATE in t"));
    for refused in [event_with_schema("t"), row_with_schema(), json!({"n": 1}), json!("text")] {
        let failure = transform("DebeziumTransform", &[], &Value::Null, &refused).value.unwrap_err();
        assert_eq!(failure.kind, FailureKind::BadRecord, "{refused}");
    }
}

#[test]
fn the_place_of_a_record_is_added_flat_or_nested() {
    let name = "KafkaMetadataTransform";
    let flat = json!({"n": 1, "_kafka_metadata_topic": "t", "_kafka_metadata_partition": 2, "_kafka_metadata_offset": 7});
    assert_eq!(value_after(name, &[], &json!({"n": 1})), flat);
    let flat = json!({"n": null, "k_topic": "t", "k_partition": 2, "k_offset": 7, "k_timestamp": null, "k_site": "eu"});
    let mut pairs = vec![("field_name", "k"), ("external_field", "site,eu")];
    assert_eq!(value_after(name, &pairs, &row_with_schema())["payload"], flat);

    pairs.push(("nested", "true"));
    let nested = json!({"k": {"topic": "t", "partition": 2, "offset": 7, "site": "eu"}});
    assert_eq!(value_after(name, &pairs, &json!({})), nested);
    let fields = json!([
        field("topic", "string", false),
        field("partition", "int32", false),
        field("offset", "int64", false),
        field("timestamp", "int64", true),
        field("site", "string", false),
    ]);
    let schema = json!({"type": "struct", "optional": false, "name": "Row", "fields": [column(), structure("k", false, fields)]});
    assert_eq!(value_after(name, &pairs, &row_with_schema())["schema"], schema);
}

#[test]
fn a_field_is_copied() {
    let pairs = [("source.field", "n"), ("target.field", "m")];
    assert_eq!(value_after("CopyValue", &pairs, &json!({"n": 1})), json!({"n": 1, "m": 1}));
    assert_eq!(value_after("CopyValue", &pairs, &json!({})), json!({"m": null}));
    let copied = value_after("CopyValue", &pairs, &row_with_schema());
    assert_eq!(copied["payload"], json!({"n": null, "m": null}));
    assert_eq!(copied["schema"]["fields"][1]["default"], 5);
    let missing = [("source.field", "x"), ("target.field", "m")];
    assert!(transform("CopyValue", &missing, &Value::Null, &row_with_schema()).value.is_err());
}

/// Why a worker refuses a sink with these settings.
fn refusal(plugins: &Plugins, pairs: &[(&str, &str)]) -> String {
    let properties = |pairs: &[(&str, &str)]| -> Properties {
        pairs.iter().map(|(name, value)| ((*name).to_owned(), (*value).to_owned())).collect()
    };
    let of_worker = [
        ("bootstrap.servers", "127.0.0.1:1"),
        ("offset.storage.file.filename", "unused"),
        ("key.converter", JSON),
        ("value.converter", JSON),
    ];
    let worker = WorkerConfig::new(&properties(&of_worker), Mode::Standalone, Vec::new()).unwrap();
    let mut config = properties(&[("name", "a"), ("connector.class", "FileStreamSink"), ("topics", "t")]);
    config.extend(properties(pairs));
    check(&worker, plugins, &config)
        .map_or_else(|message| message, |found| found.problems().remove(0).message)
}

#[test]
fn a_missing_class_is_answered_with_its_replacement() {
    let plugins = klamm_connect::built_in();
    let older = "io.tabular.iceberg.connect.transforms";
    for (class, advice) in [
        (format!("{older}.DmsTransform"), format!("Its replacement is {PACKAGE}.DmsTransform.")),
        (format!("{older}.JsonToMapTransform"), "Klamm has no replacement for this class.".to_owned()),
        (format!("{PACKAGE}.MongoDebeziumTransform"), "Klamm has no replacement for this class.".to_owned()),
        (format!("{PACKAGE}.CopyValues"), format!("Did you mean {PACKAGE}.CopyValue?")),
    ] {
        let message = refusal(&plugins, &[("transforms", "a"), ("transforms.a.type", &class)]);
        assert!(message.ends_with(&advice), "{message}");
    }
    let sink = [("connector.class", "io.tabular.iceberg.connect.IcebergSinkConnector")];
    assert!(refusal(&plugins, &sink).ends_with(" org.apache.iceberg.connect.IcebergSinkConnector."));
}

#[test]
fn a_constant_without_its_name_is_invalid() {
    let class = format!("{PACKAGE}.KafkaMetadataTransform");
    let pairs = [("transforms", "a"), ("transforms.a.type", &class), ("transforms.a.external_field", "eu")];
    assert!(refusal(&klamm_connect::built_in(), &pairs).contains("NAME,TEXT"));
}
