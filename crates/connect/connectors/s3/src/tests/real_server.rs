//! Writes objects to a real server, for `interop/connect/s3/objects.py`, which reads them with other software.
//!
//! `KLAMM_TEST_S3_SINK` is `ENDPOINT,BUCKET,ACCESS_KEY_ID,SECRET`, and the bucket exists.

use std::rc::Rc;

use klamm_connect_api::plugin::MemoryHost;
use klamm_connect_api::{
    Bytes, Context, Decimal, Failure, FailureKind, Field, Logical, Schema, SchemaAndValue, SchemaBuilder,
    Sink, SinkRecord, Struct, Type, Value,
};
use klamm_store::Environment;

use super::fixtures::{MINUTE_MS, NOW_MS, Pairs, record_in, row, settings};
use crate::bucket::backend;
use crate::settings::{AVRO, BY_FIELDS, BY_HOUR, BYTES};
use crate::sink::S3Sink;

/// The environment has no addresses and no credentials, so only the named server is contacted.
async fn write(folder: &str, pairs: Pairs<'_>, records: Vec<SinkRecord>) -> Result<(), Failure> {
    let named = std::env::var("KLAMM_TEST_S3_SINK").expect("KLAMM_TEST_S3_SINK is set");
    let mut all: Vec<_> = ["store.url", "s3.bucket.name", "aws.access.key.id", "aws.secret.access.key"]
        .into_iter()
        .zip(named.split(','))
        .collect();
    all.extend([("topics.dir", folder), ("s3.region", "us-east-1")]);
    let (settings, host) = (settings(&[&all[..], pairs].concat()), Rc::new(MemoryHost::default()));
    host.skips_bad_records.set(true);
    let mut sink = S3Sink::new(
        &settings,
        &Context::new("c", host.clone()),
        &backend(&settings)?,
        Environment::default(),
    )?;
    let result = sink.put(records).await;
    assert_eq!(*host.rejected.borrow(), []);
    result
}

fn orders(count: i64) -> Vec<SinkRecord> {
    let fields = vec![
        Field::new("id", Schema::required(Type::Int64)),
        Field::new("note", Schema::optional(Type::String)),
        Field::new("price", SchemaBuilder::decimal(2)),
        Field::new("at", SchemaBuilder::logical(Logical::Timestamp)),
        Field::new("sizes", Schema::required(Type::Array(Schema::required(Type::Int32)))),
    ];
    let schema = SchemaBuilder::new(Type::Struct(fields)).named("shop.Order").build();
    let order = |id: i64| {
        let (note, price) =
            ((id % 3 > 0).then(|| format!("né \"{id}\"\n")), Decimal::new((id - 7).into(), 2));
        let values = vec![
            id.into(),
            note.into(),
            price.into(),
            Value::Timestamp(NOW_MS + id),
            Value::Array(vec![Value::Int32(id as i32)]),
        ];
        record_in(0, id, SchemaAndValue::new(&schema, Struct::new(schema.clone(), values)))
    };
    (0..count).map(order).collect()
}

#[tokio::test]
#[ignore = "needs the server that KLAMM_TEST_S3_SINK names"]
async fn s3_sink_writes_all_formats() {
    for codec in ["null", "deflate", "snappy"] {
        write(
            codec,
            &[("format.class", AVRO), ("avro.codec", codec), ("flush.size", "5000")],
            orders(10_001),
        )
        .await
        .unwrap();
    }
    for compression in ["none", "gzip"] {
        let pairs = [
            ("s3.compression.type", compression),
            ("json.decimal.format", "NUMERIC"),
            ("flush.size", "5000"),
        ];
        write(compression, &pairs, orders(10_001)).await.unwrap();
    }
    let large = (0..12).map(|offset| {
        record_in(0, offset, SchemaAndValue::schemaless(Bytes::from(vec![offset as u8; 1 << 20])))
    });
    write(
        "parts",
        &[("format.class", BYTES), ("s3.part.size", "5242880"), ("flush.size", "12")],
        large.collect(),
    )
    .await
    .unwrap();
}

#[tokio::test]
#[ignore = "needs the server that KLAMM_TEST_S3_SINK names, and tzdata"]
async fn s3_sink_writes_folders() {
    let rows = (0..).zip(["a b", "é&?#%+", "a b"]).map(|(offset, kind)| row(offset, kind)).collect();
    write(
        "fields",
        &[("partitioner.class", BY_FIELDS), ("partition.field.name", "kind"), ("flush.size", "3")],
        rows,
    )
    .await
    .unwrap();
    let mut timed = orders(400);
    timed
        .iter_mut()
        .for_each(|it| it.record.timestamp_ms = Some(NOW_MS + it.origin.offset.pow(2) * 40 * MINUTE_MS));
    let pairs = [
        ("partitioner.class", BY_HOUR),
        ("timezone", "Europe/Paris"),
        ("timestamp.extractor", "Record"),
        ("flush.size", "400"),
    ];
    write("hours", &pairs, timed).await.unwrap();
}

#[tokio::test]
#[ignore = "needs the server that KLAMM_TEST_S3_SINK names"]
async fn s3_sink_stops_when_it_is_refused() {
    for (name, value) in [("aws.secret.access.key", "a-wrong-secret"), ("s3.bucket.name", "no-such-bucket")] {
        let failure = write("refused", &[(name, value), ("flush.size", "1")], orders(1)).await.unwrap_err();
        assert!(
            failure.kind == FailureKind::Fatal && !failure.message.contains("a-wrong-secret"),
            "{failure:?}"
        );
    }
}

#[tokio::test]
#[ignore = "needs the server that KLAMM_TEST_S3_SINK names"]
async fn s3_sink_keeps_an_object_of_an_earlier_topic() {
    let write = |kind| write("kept", &[("flush.size", "1")], vec![row(0, kind)]);
    write("old").await.unwrap();
    write("old").await.unwrap();
    let failure = write("new").await.unwrap_err();
    assert!(failure.message.contains("/kept/t/partition=0/t+0+0000000000.json exists"), "{failure:?}");
}
