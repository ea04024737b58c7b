//! Debezium's events, and records that are repeated.

use klamm_connect_api::plugin::Host;
use klamm_connect_api::plugin::erased::Attempt;
use klamm_connect_api::{Fields, LocalFuture, Origin, SinkOffset, SinkOffsets, TopicPartition};

use super::super::key::key_text;
use super::*;

pub const PLACEHOLDER: &str = "__debezium_unavailable_value";

fn structure(fields: Vec<(&str, SchemaAndValue)>) -> SchemaAndValue {
    let (fields, values) =
        fields.into_iter().map(|(name, data)| (Field::new(name, data.schema.unwrap()), data.value)).unzip();
    let schema = Schema::optional(Type::Struct(fields));
    SchemaAndValue::new(&schema, Struct::new(schema.clone(), values))
}

fn plain(kind: Type, value: impl Into<Value>) -> SchemaAndValue {
    SchemaAndValue::new(&Schema::required(kind), value)
}

/// An event whose row has the offset as its `day`.
pub fn event(topic: &str, offset: i64, op: &str, id: i32, text: &str) -> SinkRecord {
    let date = SchemaBuilder::new(Type::Int32).named("io.debezium.time.Date").build();
    let consent = SchemaBuilder::new(Type::Boolean).optional().with_default(true.into()).build();
    let parts = vec![
        Field::new("scale", Schema::required(Type::Int32)),
        Field::new("value", Schema::required(Type::Bytes)),
    ];
    let decimal =
        SchemaBuilder::new(Type::Struct(parts)).named("io.debezium.data.VariableScaleDecimal").build();
    let price = Struct::new(decimal.clone(), vec![Value::Int32(2), Bytes::from_static(&[125]).into()]);
    let mut after = structure(vec![
        ("text", plain(Type::String, text)),
        ("day", SchemaAndValue::new(&date, offset as i32)),
        ("price", SchemaAndValue::new(&decimal, price)),
        ("consent", SchemaAndValue::new(&consent, Value::Null)),
    ]);
    if matches!(op, "d" | "t") {
        after.value = Value::Null;
    }
    let source = structure(vec![("connector", plain(Type::String, "postgresql"))]);
    let envelope = structure(vec![("after", after), ("source", source), ("op", plain(Type::String, op))]);
    let key = if op == "t" { Value::Null } else { structure(vec![("id", plain(Type::Int32, id))]).value };
    sink_record(topic, offset, key, envelope)
}

fn lines(server: &Server) -> Vec<Json> {
    bulk_bodies(server).concat().lines().map(|line| serde_json::from_str(line).unwrap()).collect()
}

/// The offset that is committed at a position of the consumer, and the verdict if the partition ends at `end`.
fn judged(task: &mut Task, position: i64, end: i64) -> (i64, Result<(), Failure>) {
    let partition = TopicPartition::new("t", 0);
    let mut offsets =
        SinkOffsets::from([(partition.clone(), SinkOffset { offset: position, metadata: String::new() })]);
    task.writer.sender.unconfirmed.hold_back(&mut offsets);
    let failed = task.writer.sender.unconfirmed.first_failed(&partition, end);
    (offsets[&partition].offset, failed.map_or(Ok(()), |(_, failure)| Err(failure)))
}

#[tokio::test]
async fn events_with_struct_keys_change_the_documents_of_rows() {
    let server = server_with(accepted).await;
    let mut task = Task::start::<Confluent>(&server.url, &[("topic.index.map", "t:Rows")]).await;
    let delete = event("t", 1, "d", 7, "");
    let after_delete = tombstone("t", 2, delete.record.key.value.clone());
    task.put([event("t", 0, "c", 7, "a"), delete, after_delete, event("t", 3, "t", 0, "")]).await.unwrap();
    let at = |version: i64| json!({ "_index": "rows", "_id": "7", "version": version, "version_type": "external_gte" });
    let row = json!({ "text": "a", "day": "1970-01-01", "price": 1.25, "consent": null });
    assert_eq!(
        lines(&server),
        [json!({ "index": at(0) }), row, json!({ "delete": at(1) }), json!({ "delete": at(2) })]
    );
    assert_eq!(task.rejected(), [3]);
}

#[tokio::test]
async fn an_audit_log_keeps_its_envelopes() {
    let update = event("t", 4, "u", 7, PLACEHOLDER);
    let mut with_plain_key = update.clone();
    with_plain_key.record.key = SchemaAndValue::schemaless("7");
    for (setting, record) in [
        (("key.ignore", "true"), update.clone()),
        (("klamm.change.events", "index"), update),
        (("key.ignore", "false"), with_plain_key),
    ] {
        let server = server_with(accepted).await;
        Task::start::<Aiven>(&server.url, &[setting]).await.put([record]).await.unwrap();
        let document = lines(&server).remove(1);
        assert_eq!((&document["after"]["day"], &document["after"]["text"]), (&json!(4), &json!(PLACEHOLDER)));
    }
}

#[tokio::test]
async fn an_unchanged_value_is_read_after_the_earlier_changes_are_written() {
    let mut stored = json!({});
    let server = Server::start(move |request| {
        if !request.line.contains("_bulk") {
            return Reply::json(200, stored.clone());
        }
        stored["_source"] = serde_json::from_str(request.body.lines().last().unwrap()).unwrap();
        accepted(request)
    })
    .await;
    let mut task = Task::start::<Aiven>(&server.url, &[]).await;
    task.put([event("t", 0, "c", 7, "long"), record("t", 1, "7", "text", PLACEHOLDER)]).await.unwrap();
    assert_eq!(lines(&server)[3], json!({ "text": "long" }));
    assert_eq!(judged(&mut task, 2, 2), (2, Ok(())));
}

#[tokio::test]
async fn a_missing_value_stops_the_task_unless_a_later_record_replaces_the_document() {
    let server = server_with(accepted).await;
    let mut task = Task::start::<Aiven>(&server.url, &[]).await;
    task.put([event("t", 5, "u", 7, PLACEHOLDER)]).await.unwrap();
    assert_eq!(judged(&mut task, 6, 7), (5, Ok(())));
    assert_fails(judged(&mut task, 6, 6).1, FailureKind::Fatal, "unchanged field text");
    task.put([event("t", 6, "d", 7, "")]).await.unwrap();
    assert_eq!(judged(&mut task, 7, 7), (7, Ok(())));
}

#[tokio::test]
async fn a_conflict_stops_the_task_unless_the_record_is_repeated() {
    let error =
        json!({ "type": "version_conflict_engine_exception", "reason": "current version [8] is higher" });
    let mut first = Some(json!({ "items": [{ "index": { "status": 409, "error": error } }] }));
    let server =
        server_with(move |request| first.take().map_or(accepted(request), |body| Reply::json(200, body)))
            .await;
    let mut task = Task::start::<Confluent>(&server.url, &[NO_SCHEMA]).await;
    task.put([record("t", 5, "k", "n", 1)]).await.unwrap();
    assert_eq!(judged(&mut task, 6, 9), (5, Ok(())));
    for (position, end) in [(6, 8), (9, 9)] {
        assert_fails(judged(&mut task, position, end).1, FailureKind::Fatal, "the version 8");
    }
    task.put([record("t", 8, "k", "n", 2)]).await.unwrap();
    assert_eq!(judged(&mut task, 9, 9), (9, Ok(())));
}

#[tokio::test]
async fn a_skipped_record_confirms_no_conflict() {
    let conflict = json!({ "type": "version_conflict_engine_exception", "reason": "current version [8]" });
    let malformed = json!({ "type": "mapper_parsing_exception", "reason": "failed to parse field [n]" });
    let body = json!({ "items": [
        { "index": { "status": 409, "error": conflict } },
        { "index": { "status": 400, "error": malformed } },
    ] });
    let server = server_with(move |_| Reply::json(200, body.clone())).await;
    let mut task = Task::start::<Confluent>(&server.url, &[NO_SCHEMA]).await;
    task.put([record("t", 5, "k", "n", 1), record("t", 6, "k", "n", 2)]).await.unwrap();
    assert_fails(judged(&mut task, 7, 7).1, FailureKind::Fatal, "the version 8");
}

#[tokio::test]
async fn a_truncate_in_a_topic_with_several_partitions_stops_the_task() {
    let server = server_with(accepted).await;
    let mut task = Task::start::<Aiven>(&server.url, &[("klamm.truncate.enabled", "true")]).await;
    task.writer.assign(&[TopicPartition::new("t", 0), TopicPartition::new("t", 1)]);
    assert_fails(task.put([event("t", 0, "t", 0, "")]).await, FailureKind::Fatal, "one partition");
}

#[test]
fn the_fields_of_a_key_cannot_run_together() {
    let key = Value::Map(vec![("b".into(), "x\",".into()), ("a".into(), Value::Int64(1))]);
    assert_eq!(key_text(&key).unwrap(), r#"[1,"x\","]"#);
}

/// A worker whose partitions end at the offset 6, and whose failures name the rejected record.
struct RejectingHost;

impl Host for RejectingHost {
    fn offsets<'a>(&'a self, _: &'a [Fields]) -> Attempt<'a, Vec<Option<Fields>>> {
        unreachable!()
    }

    fn commit<'a>(&'a self, _: &'a SinkOffsets) -> Attempt<'a> {
        Box::pin(async { Ok(()) })
    }

    fn reject<'a>(&'a self, origin: &'a Origin, cause: Failure) -> Attempt<'a> {
        Box::pin(async move { Err(cause.context(format!("rejected {}", origin.offset))) })
    }

    fn end_offset<'a>(&'a self, _: &'a TopicPartition) -> LocalFuture<'a, Option<i64>> {
        Box::pin(async { Some(6) })
    }
}

#[tokio::test]
async fn the_worker_learns_which_record_has_a_conflict() {
    let error = json!({ "type": "version_conflict_engine_exception", "reason": "current version [8]" });
    let body = json!({ "items": [{ "index": { "status": 409, "error": error } }] });
    let server = server_with(move |_| Reply::json(200, body.clone())).await;
    let context = Context::new("search", Rc::new(RejectingHost));
    for more in [&[NO_SCHEMA][..], &[NO_SCHEMA, ("behavior.on.version.conflict", "fail")]] {
        let settings = settings::<Aiven>(&server.url, more);
        let mut writer = SearchSink::<Aiven>::open(&settings, &context).await.unwrap().writer;
        let first = writer.put(vec![record("t", 5, "k", "n", 1)]).await;
        assert_fails(first.and(writer.put(Vec::new()).await), FailureKind::Fatal, "rejected 5");
    }
}

#[tokio::test]
async fn an_event_without_a_schema_causes_a_warning() {
    let server = server_with(accepted).await;
    let envelope = Value::Map(vec![
        ("op".into(), "c".into()),
        ("after".into(), Value::Map(vec![("price".into(), "fQ==".into())])),
        ("source".into(), Value::Map(vec![("connector".into(), "postgresql".into())])),
    ]);
    for (types, warnings) in [("auto", 1), ("original", 0)] {
        let context = Context::new("search", Rc::new(MemoryHost::default()));
        let settings = settings::<Aiven>(&server.url, &[NO_SCHEMA, ("klamm.document.types", types)]);
        let mut writer = SearchSink::<Aiven>::open(&settings, &context).await.unwrap().writer;
        writer
            .put(vec![sink_record("t", 0, "k", SchemaAndValue::schemaless(envelope.clone()))])
            .await
            .unwrap();
        assert_eq!(context.warnings.all().len(), warnings);
    }
}
