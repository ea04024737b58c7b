//! The names and the contents of objects.

use std::io::Read;

use klamm_connect_api::{Bytes, FailureKind, SchemaAndValue, SinkRecord, Value};

use super::fixtures::{NOW_MS, Pairs, due, numbered, record_in, row, writer};
use crate::settings::{AVRO, BY_DAY, BY_FIELDS, BY_HOUR, BY_TIME, BYTES};

/// The key and the text of an object with one record; `None` if that is a bad record.
fn alone(pairs: Pairs, record: &SinkRecord) -> Option<String> {
    let mut writer = writer(&[pairs, &[("flush.size", "1")]].concat());
    match writer.add(record, NOW_MS) {
        Ok(()) => Some(due(&mut writer).concat()),
        Err(failure) => {
            assert_eq!((failure.kind, due(&mut writer)), (FailureKind::BadRecord, Vec::new()));
            None
        }
    }
}

fn folder(pairs: Pairs, record: &SinkRecord) -> Option<String> {
    Some(alone(pairs, record)?.strip_prefix("topics/t/").unwrap().split_once("/t+0+").unwrap().0.to_owned())
}

#[test]
fn the_name_has_topic_partition_and_first_offset() {
    assert_eq!(
        alone(&[], &row(12, "a")).unwrap(),
        "topics/t/partition=0/t+0+0000000012.json {\"n\":12,\"kind\":\"a\"}\n"
    );
    let pairs = [
        ("topics.dir", ""),
        ("directory.delim", "|"),
        ("file.delim", "-"),
        ("filename.offset.zero.pad.width", "3"),
    ];
    assert_eq!(alone(&pairs, &numbered(7)).unwrap(), "t|partition=0|t-0-007.json 7\n");
}

#[test]
fn a_routed_record_has_its_original_topic_in_the_name() {
    let mut record = numbered(1);
    record.record.topic = "all".into();
    assert_eq!(alone(&[], &record).unwrap(), "topics/all/partition=0/t+0+0000000001.json 1\n");
}

#[test]
fn folders_are_named_after_fields() {
    let by = |names| [("partitioner.class", BY_FIELDS), ("partition.field.name", names)];
    assert_eq!(folder(&by("kind,n"), &row(5, "é")).unwrap(), "kind=é/n=5");
    let nested = Value::Map(vec![("b".into(), Value::Int64(5))]);
    let nested = SchemaAndValue::schemaless(Value::Map(vec![("a".into(), nested)]));
    assert_eq!(folder(&by("a.b"), &record_in(0, 0, nested)).unwrap(), "a.b=5");
    assert_eq!(folder(&by("missing"), &row(5, "a")), None);
    for kind in ["a/../../other", "a\nb", "x".repeat(1024).as_str()] {
        assert_eq!(folder(&by("kind"), &row(5, kind)), None, "{kind}");
    }
}

#[test]
fn folders_are_named_after_local_times() {
    let by = |class, zone| {
        [
            ("partitioner.class", class),
            ("timezone", zone),
            ("path.format", "YYYY-MM-dd/HHmm"),
            ("partition.duration.ms", "1200000"),
        ]
    };
    assert_eq!(folder(&by(BY_DAY, "UTC"), &numbered(0)).unwrap(), "year=2024/month=03/day=30");
    assert_eq!(folder(&by(BY_HOUR, "+05:45"), &numbered(0)).unwrap(), "year=2024/month=03/day=31/hour=05");
    assert_eq!(folder(&by(BY_TIME, "-01"), &numbered(0)).unwrap(), "2024-03-30/2220");
}

#[test]
fn the_time_can_be_a_field() {
    let pairs = [
        ("partitioner.class", BY_HOUR),
        ("timezone", "UTC"),
        ("timestamp.extractor", "RecordField"),
        ("timestamp.field", "a.b"),
    ];
    let nested = |name: &str, value: Value| Value::Map(vec![(name.into(), value)]);
    let of = |time: Value| {
        folder(&pairs, &record_in(0, 0, SchemaAndValue::schemaless(nested("a", nested("b", time)))))
    };
    // The last days of a year belong to it, unlike with Y in Java's own patterns.
    for time in [
        Value::Int64(1_735_689_599_999),
        "2024-12-31T23:59:59.999999Z".into(),
        "2025-01-01T01:00:00+02:00".into(),
        "2025-01-01T01:00:00.000+0200".into(),
        "2025-01-01T00:15+01".into(),
        "2024-12-31 23:15:00.123456".into(),
        "1735689599999".into(),
        Value::Float64(1_735_689_599_999.0),
    ] {
        assert_eq!(of(time).unwrap(), "year=2024/month=12/day=31/hour=23");
    }
    assert_eq!([Value::Null, "yesterday".into(), Value::Boolean(true)].map(of), [None, None, None]);
    for time in [Value::Float64(1_735_689_599.5), "1735689599".into(), "20241231".into()] {
        assert_eq!(of(time), None);
    }
}

#[test]
fn bytes_are_followed_by_the_separator() {
    let record = record_in(0, 0, SchemaAndValue::schemaless(Bytes::from_static(b"ab")));
    for (separator, text) in [("\\n", "ab\n"), ("\n", "ab\n"), ("", "ab"), ("\\u001e\\\\x", "ab\x1e\\x")] {
        let pairs = [
            ("format.class", BYTES),
            ("format.bytearray.separator", separator),
            ("format.bytearray.extension", ".raw"),
        ];
        assert_eq!(
            alone(&pairs, &record).unwrap(),
            format!("topics/t/partition=0/t+0+0000000000.raw {text}")
        );
    }
    assert_eq!(alone(&[("format.class", BYTES)], &numbered(0)), None);
}

#[test]
fn a_tombstone_is_a_bad_record_unless_it_is_ignored() {
    let tombstone = record_in(0, 0, SchemaAndValue::NULL);
    assert_eq!(alone(&[], &tombstone), None);
    assert_eq!(alone(&[("behavior.on.null.values", "IGNORE")], &tombstone).unwrap(), "");
    let with_queue = [
        ("behavior.on.null.values", "ignore"),
        ("errors.deadletterqueue.topic.name", "dead"),
        ("errors.tolerance", "all"),
        ("report.null.values.to.dlq", "true"),
    ];
    assert_eq!(
        [2, 3, 4].map(|count| alone(&with_queue[..count], &tombstone).is_none()),
        [false, false, true]
    );
}

fn packed(pairs: Pairs) -> (String, Vec<u8>) {
    let mut writer = writer(&[pairs, &[("flush.size", "2")]].concat());
    (0..2).for_each(|offset| writer.add(&row(offset, "a"), NOW_MS).unwrap());
    let object = writer.next_upload().unwrap().objects.remove(0);
    (object.key.clone(), object.into_content(writer.packing).unwrap())
}

#[test]
fn gzip_adds_its_extension() {
    let ((key, content), mut text) = (packed(&[("s3.compression.type", "gzip")]), String::new());
    flate2::read::GzDecoder::new(&content[..]).read_to_string(&mut text).unwrap();
    assert_eq!(
        (&*key, &*text),
        (
            "topics/t/partition=0/t+0+0000000000.json.gz",
            "{\"n\":0,\"kind\":\"a\"}\n{\"n\":1,\"kind\":\"a\"}\n"
        )
    );
}

#[test]
fn an_avro_file_has_the_same_bytes_each_time() {
    let (key, content) = packed(&[("format.class", AVRO)]);
    let marker = &content[content.len() - 16..];
    assert_eq!(marker, 0x9c75_7714_3d15_5fd8_0445_10d2_f45f_759f_u128.to_be_bytes());
    assert!(key.ends_with("0.avro") && content.starts_with(b"Obj\x01\x04\x16avro.schema"));
    assert!(
        content.ends_with(&[b"\x08null\x00", marker, b"\x04\x10\x00\x02\x02a\x02\x02\x02a", marker].concat())
    );
    assert_eq!(packed(&[("format.class", AVRO)]), (key, content));
}

const BY_KIND: Pairs = &[("partitioner.class", BY_FIELDS), ("partition.field.name", "kind")];

#[test]
fn a_field_cannot_add_folders() {
    for kind in ["https://x", "a/", "fr/year=1999"] {
        assert_eq!(alone(BY_KIND, &row(0, kind)), None);
    }
    assert_eq!(alone(&[BY_KIND, &[("directory.delim", "|")]].concat(), &row(0, "a|b")), None);
}

#[test]
fn an_upload_has_at_most_500_objects() {
    let mut writer = writer(BY_KIND);
    (0..600).for_each(|offset| writer.add(&row(offset, &offset.to_string()), NOW_MS).unwrap());
    assert_eq!(due(&mut writer).len(), 500);
}
