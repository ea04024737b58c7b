//! Tests of the search sinks, and what they share.
//!
//! - `requests`: what records become; `responses`: what errors cause; `connections`: servers, TLS and credentials
//! - `order`: retries against a model of the server; `validation`: settings
//! - `changes`: Debezium's events, and repeated records
//! - `real_server`: all of it against OpenSearch

mod changes;
mod connections;
mod order;
mod real_server;
mod requests;
mod responses;
mod validation;

use std::rc::Rc;

use klamm_connect_api::plugin::MemoryHost;
use klamm_connect_api::{
    Bytes, Connector, Context, Decimal, Failure, FailureKind, Field, Logical, Schema, SchemaAndValue,
    SchemaBuilder, Settings, SinkRecord, Struct, Type, Value,
};
use serde_json::{Value as Json, json};

use super::options::Dialect;
use super::writer::Writer;
use super::{Aiven, Aiven3, Confluent, SearchSink};
use crate::mock::{Reply, Request, Server, sink_record};

type Pairs<'a> = &'a [(&'a str, &'a str)];

const NO_SCHEMA: (&str, &str) = ("schema.ignore", "true");
const DELETES: (&str, &str) = ("behavior.on.null.values", "delete");

/// A task whose worker has `errors.tolerance=all`.
struct Task {
    writer: Writer,
    host: Rc<MemoryHost>,
}

fn settings<D: Dialect>(url: &str, more: Pairs<'_>) -> Settings {
    let usual = [
        ("connection.url", url),
        ("retry.backoff.ms", "1"),
        ("connection.timeout.ms", "0"),
        ("read.timeout.ms", "0"),
    ];
    Settings::of(D::SETTINGS, &[&usual, more].concat()).unwrap()
}

impl Task {
    async fn start<D: Dialect>(url: &str, more: Pairs<'_>) -> Task {
        let host = Rc::new(MemoryHost::default());
        host.skips_bad_records.set(true);
        let sink =
            SearchSink::<D>::open(&settings::<D>(url, more), &Context::new("search", host.clone())).await;
        Task { writer: sink.unwrap().writer, host }
    }

    async fn put(&mut self, records: impl Into<Vec<SinkRecord>>) -> Result<(), Failure> {
        self.writer.put(records.into()).await
    }

    /// The offsets of the bad records.
    fn rejected(&self) -> Vec<i64> {
        self.host.rejected.borrow().iter().map(|(origin, _)| origin.offset).collect()
    }
}

/// A record whose value has one field and no schema.
fn record(
    topic: &str,
    offset: i64,
    key: impl Into<Value>,
    field: &str,
    value: impl Into<Value>,
) -> SinkRecord {
    sink_record(
        topic,
        offset,
        key,
        SchemaAndValue::schemaless(Value::Map(vec![(field.into(), value.into())])),
    )
}

fn tombstone(topic: &str, offset: i64, key: impl Into<Value>) -> SinkRecord {
    sink_record(topic, offset, key, SchemaAndValue::NULL)
}

/// A server on which all indices exist, and which passes bulk requests to `bulk`.
async fn server_with(mut bulk: impl FnMut(&Request) -> Reply + Send + 'static) -> Server {
    Server::start(
        move |request| if request.line.contains("_bulk") { bulk(request) } else { Reply::json(200, "{}") },
    )
    .await
}

fn accepted(_: &Request) -> Reply {
    Reply::json(200, r#"{"errors":false}"#)
}

fn bulk_bodies(server: &Server) -> Vec<String> {
    server
        .requests()
        .into_iter()
        .filter(|request| request.line.contains("_bulk"))
        .map(|request| request.body)
        .collect()
}

fn assert_fails(result: Result<(), Failure>, kind: FailureKind, part: &str) {
    assert!(
        matches!(&result, Err(failure) if failure.kind == kind && failure.message.contains(part)),
        "{result:?}: {part}"
    );
}

/// A value with a field of each type.
fn all_types() -> SchemaAndValue {
    let (plain, logical) = (SchemaBuilder::new, SchemaBuilder::logical);
    let (price, text) = (SchemaBuilder::decimal(2), Schema::required(Type::String));
    let cents = |count| Value::from(Decimal::new(count, 2));
    let fields = [
        ("flag", plain(Type::Boolean).optional().with_default(true.into()), Value::Null),
        ("int8", plain(Type::Int8), Value::Int8(-8)),
        ("int16", plain(Type::Int16), Value::Int16(16)),
        ("int32", plain(Type::Int32).with_default(3.into()), Value::Int32(32)),
        ("int64", plain(Type::Int64).optional(), Value::Null),
        ("float32", plain(Type::Float32), Value::Float32(0.5)),
        ("float64", plain(Type::Float64), Value::Float64(1e10)),
        ("text", plain(Type::String).with_default("none".into()), "a \"b\"\né".into()),
        ("bytes", plain(Type::Bytes), Bytes::from_static(b"abc").into()),
        ("price", price.clone().optional().with_default(cents(1)), cents(150)),
        ("prices", plain(Type::Array(price.clone().build())), Value::Array(vec![cents(1), cents(-250)])),
        ("date", logical(Logical::Date), Value::Date(19_000)),
        ("time", logical(Logical::Time), Value::Time(5)),
        (
            "at",
            logical(Logical::Timestamp).with_default(Value::Timestamp(7)),
            Value::Timestamp(1_700_000_000_000),
        ),
        ("tags", plain(Type::Map(text.clone(), price.build())), Value::Map(vec![("a".into(), cents(25))])),
        (
            "names",
            plain(Type::Map(Schema::required(Type::Int32), text)),
            Value::Map(vec![(1.into(), "one".into())]),
        ),
    ];
    let (fields, values) =
        fields.into_iter().map(|(name, schema, value)| (Field::new(name, schema), value)).unzip();
    let schema = Schema::required(Type::Struct(fields));
    SchemaAndValue::new(&schema, Struct::new(schema.clone(), values))
}

fn document_of_all_types() -> Json {
    json!({
        "flag": null, "int8": -8, "int16": 16, "int32": 32, "int64": null, "float32": 0.5, "float64": 1e10,
        "text": "a \"b\"\né", "bytes": "YWJj", "price": 1.5, "prices": [0.01, -2.5], "date": 19_000, "time": 5,
        "at": 1_700_000_000_000_i64, "tags": { "a": 0.25 }, "names": [{ "key": 1, "value": "one" }],
    })
}

fn mapping_of_all_types() -> Json {
    let of = |name: &str| json!({ "type": name });
    let text = json!({ "type": "text", "fields": { "keyword": { "type": "keyword", "ignore_above": 256 } } });
    json!({ "properties": {
        "flag": of("boolean"), "int8": of("byte"), "int16": of("short"), "int32": of("integer"),
        "int64": of("long"), "float32": of("float"), "float64": of("double"), "text": text, "bytes": of("binary"),
        "price": of("double"), "prices": of("double"), "date": of("date"), "time": of("date"),
        "at": of("date"), "tags": { "properties": { "key": text, "value": of("double") } },
        "names": { "properties": { "key": of("integer"), "value": text } },
    } })
}
