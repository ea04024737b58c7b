//! Settings, records and results of the tests.

use klamm_connect_api::{
    Field, Origin, Problem, Record, Schema, SchemaAndValue, Settings, SinkOffset, SinkOffsets, SinkRecord,
    Struct, TopicPartition, Type, Value,
};

use crate::settings::{JSON, SETTINGS};
use crate::window::Upload;
use crate::writer::Writer;

/// 2024-03-30T23:30:00Z, 90 minutes before summer time begins in Europe.
pub const NOW_MS: i64 = 1_711_841_400_000;
pub const MINUTE_MS: i64 = 60_000;

pub type Pairs<'a> = &'a [(&'a str, &'a str)];

/// JSON in objects of 1,000 records, unless `pairs` say otherwise.
pub fn checked(pairs: Pairs) -> Result<Settings, Vec<Problem>> {
    let usual = [("s3.bucket.name", "test"), ("format.class", JSON), ("flush.size", "1000")];
    Settings::of(SETTINGS, &[&usual[..], pairs].concat())
}

pub fn settings(pairs: Pairs) -> Settings {
    checked(pairs).unwrap_or_else(|problems| panic!("{problems:?}"))
}

pub fn writer(pairs: Pairs) -> Writer {
    Writer::new(&settings(pairs)).unwrap()
}

pub fn partition(number: i32) -> TopicPartition {
    TopicPartition::new("t", number)
}

/// A record of the topic `t` with the timestamp [`NOW_MS`].
pub fn record_in(number: i32, offset: i64, value: SchemaAndValue) -> SinkRecord {
    let origin = Origin {
        partition: partition(number),
        offset,
        timestamp_ms: None,
        key: None,
        value: None,
        headers: Vec::new(),
    };
    SinkRecord { record: Record { timestamp_ms: Some(NOW_MS), ..Record::new("t", value) }, origin }
}

/// A record of partition 0 whose value is its offset.
pub fn numbered(offset: i64) -> SinkRecord {
    record_in(0, offset, SchemaAndValue::schemaless(offset))
}

/// A record of partition 0 with the fields `n`, which is its offset, and `kind`.
pub fn row(offset: i64, kind: &str) -> SinkRecord {
    let fields = vec![
        Field::new("n", Schema::required(Type::Int64)),
        Field::new("kind", Schema::optional(Type::String)),
    ];
    let schema = Schema::required(Type::Struct(fields));
    record_in(
        0,
        offset,
        SchemaAndValue::new(&schema, Struct::new(schema.clone(), vec![Value::Int64(offset), kind.into()])),
    )
}

/// The keys and texts of an upload, in the order of the keys.
pub fn texts(upload: Upload, writer: &Writer) -> Vec<(String, String)> {
    let text = |object: crate::object::Object| {
        (object.key.clone(), String::from_utf8(object.into_content(writer.packing).unwrap()).unwrap())
    };
    let mut objects: Vec<_> = upload.objects.into_iter().map(text).collect();
    objects.sort();
    objects
}

/// The objects that are due, each as its key, a space and its text.
pub fn due(writer: &mut Writer) -> Vec<String> {
    let mut objects = Vec::new();
    while let Some(upload) = writer.next_upload() {
        objects.extend(texts(upload, writer).into_iter().map(|(key, text)| format!("{key} {text}")));
    }
    objects
}

/// Like [`due`], but only the texts.
pub fn due_texts(writer: &mut Writer) -> Vec<String> {
    due(writer).iter().map(|object| object.split_once(' ').unwrap().1.to_owned()).collect()
}

/// The consumer's position in partition 0.
pub fn position(offset: i64) -> SinkOffsets {
    [(partition(0), SinkOffset { offset, metadata: String::new() })].into()
}
