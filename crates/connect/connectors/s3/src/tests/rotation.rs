//! When objects end, and what can be committed meanwhile.

use klamm_connect_api::{SchemaAndValue, SinkOffset, SinkRecord};

use super::fixtures::{
    MINUTE_MS, NOW_MS, due, due_texts, numbered, partition, position, record_in, row, writer,
};
use crate::settings::{BY_FIELDS, BY_HOUR};
use crate::writer::Writer;

fn durable(writer: &Writer, offset: i64) -> SinkOffset {
    let mut offsets = position(offset);
    writer.durable(&mut offsets);
    offsets.remove(&partition(0)).unwrap()
}

fn at(offset: i64, minutes: i64) -> SinkRecord {
    let mut record = numbered(offset);
    record.record.timestamp_ms = Some(NOW_MS + minutes * MINUTE_MS);
    record
}

#[test]
fn flush_size_counts_the_records_of_all_folders() {
    let mut writer =
        writer(&[("flush.size", "3"), ("partitioner.class", BY_FIELDS), ("partition.field.name", "kind")]);
    for (offset, kind) in [(3, "a"), (5, "b"), (6, "a"), (8, "b")] {
        writer.add(&row(offset, kind), NOW_MS).unwrap();
    }
    let upload = writer.next_upload().unwrap();
    let mut keys: Vec<_> = upload.objects.iter().map(|object| &*object.key).collect();
    keys.sort();
    assert_eq!(keys, ["topics/t/kind=a/t+0+0000000003.json", "topics/t/kind=b/t+0+0000000005.json"]);
    assert_eq!((upload.before.offset, &*upload.before.metadata), (3, "klamm-s3:7:0"));
    assert_eq!((upload.after.offset, &*upload.after.metadata), (7, ""));
    assert_eq!(durable(&writer, 20).offset, 8);
}

#[test]
fn another_schema_begins_another_object() {
    let mut writer = writer(&[]);
    [numbered(0), numbered(1), row(2, "a"), row(3, "b"), numbered(4)]
        .iter()
        .for_each(|it| writer.add(it, NOW_MS).unwrap());
    assert_eq!(due_texts(&mut writer), ["0\n1\n", "{\"n\":2,\"kind\":\"a\"}\n{\"n\":3,\"kind\":\"b\"}\n"]);
}

#[test]
fn the_interval_is_measured_with_the_times_of_records() {
    let by_hour = [("partitioner.class", BY_HOUR), ("timezone", "UTC"), ("timestamp.extractor", "Record")];
    let mut writer = writer(&[&by_hour[..], &[("rotate.interval.ms", "1200000")]].concat());
    // The hour changes after 30 minutes.
    (0..)
        .zip([0, 19, 20, 29, 30, 29])
        .for_each(|(offset, minutes)| writer.add(&at(offset, minutes), 0).unwrap());
    writer.tick(i64::MAX - 1);
    assert_eq!(due_texts(&mut writer), ["0\n1\n", "2\n3\n", "4\n"]);
}

#[test]
fn the_schedule_counts_from_local_midnight() {
    let mut writer = writer(&[("rotate.schedule.interval.ms", "3600000"), ("timezone", "+00:20")]);
    writer.add(&numbered(0), NOW_MS).unwrap();
    writer.tick(NOW_MS + 10 * MINUTE_MS - 1);
    assert!(due(&mut writer).is_empty());
    writer.tick(NOW_MS + 10 * MINUTE_MS);
    assert_eq!(due_texts(&mut writer), ["0\n"]);
    assert_eq!(durable(&writer, 9).offset, 9);
}

#[test]
fn a_full_buffer_uploads_the_largest_partition() {
    let mut writer = writer(&[("klamm.buffer.bytes", "3000")]);
    let text = |number, offset, len| record_in(number, offset, SchemaAndValue::schemaless("x".repeat(len)));
    [text(0, 0, 500), text(1, 0, 1500)].iter().for_each(|it| writer.add(it, NOW_MS).unwrap());
    assert!(writer.next_upload().is_none());
    writer.add(&text(0, 1, 500), NOW_MS).unwrap();
    assert_eq!(writer.next_upload().unwrap().partition, partition(1));
    // A revoked partition frees its memory.
    writer.revoke(&partition(0));
    writer.add(&text(1, 1, 2500), NOW_MS).unwrap();
    assert!(writer.next_upload().is_none());
}

#[test]
fn a_plan_overrides_the_clock_until_its_end() {
    let mut writer = writer(&[
        ("partitioner.class", BY_HOUR),
        ("timezone", "UTC"),
        ("rotate.schedule.interval.ms", "1000"),
    ]);
    let (committed, later_ms) =
        (SinkOffset { offset: 4, metadata: format!("klamm-s3:7:{NOW_MS}") }, NOW_MS + 600 * MINUTE_MS);
    writer.assign(&partition(0), Some(&committed));
    assert_eq!(durable(&writer, 4), committed);
    (4..6).for_each(|offset| writer.add(&numbered(offset), later_ms).unwrap());
    writer.tick(later_ms + MINUTE_MS);
    assert_eq!((due(&mut writer), durable(&writer, 6)), (Vec::new(), committed));
    // The last record of the plan is no longer in the topic.
    writer.reach(&partition(0), 7);
    assert_eq!(due(&mut writer), ["topics/t/year=2024/month=03/day=30/hour=23/t+0+0000000004.json 4\n5\n"]);
    assert_eq!(durable(&writer, 7), SinkOffset { offset: 7, metadata: String::new() });
}

#[test]
fn other_metadata_is_no_plan() {
    for metadata in ["", "klamm-s3:x:1", "klamm-s3:4:0", "of another tool"] {
        let mut writer = writer(&[]);
        writer.assign(&partition(0), Some(&SinkOffset { offset: 4, metadata: metadata.to_owned() }));
        assert_eq!(durable(&writer, 4).metadata, "");
    }
}

#[test]
fn alternating_schemas_and_late_records_can_share_a_window() {
    let mut writer = writer(&[
        ("partitioner.class", BY_HOUR),
        ("timezone", "UTC"),
        ("timestamp.extractor", "Record"),
        ("rotate.interval.ms", "600000"),
        ("rotate.file.on.partition.change", "false"),
        ("schema.compatibility", "BACKWARD"),
    ]);
    for record in [at(0, 0), at(1, -60), row(2, "a"), at(3, 1), at(4, -60)] {
        writer.add(&record, NOW_MS).unwrap();
    }
    writer.close_all();
    assert_eq!(due_texts(&mut writer), ["1\n4\n", "0\n3\n", "{\"n\":2,\"kind\":\"a\"}\n"]);
}
