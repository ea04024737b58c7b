//! Compaction of logs on a simulated disk. Here are the common helpers, a file for each subject below.

mod cleanable;
mod crashes;
mod epochs;
mod expiry;
mod faults;
mod records;
mod segments;
mod small_map;
mod transactions;

use std::collections::BTreeMap;
use std::path::Path;
use std::sync::atomic::{AtomicBool, Ordering};

use bytes::Bytes;
use klamm_base::calendar::DAY_MS;
use klamm_records::{
    AnyBatch, BatchBuilder, BatchHeader, BatchOptions, Batches, EndTxnMarker, Limits, Scratch, end_txn_batch,
};

use super::{CleanRules, Cleaned, Cleaning, Groups, MapSize, RemovalBounds};
use crate::disk::sim::Faults;
use crate::segment::Segment;
use crate::testing::{NOW_MS, Subject};
use crate::{
    AppendContext, AppendOrigin, Appended, DeletedSegments, LogConfig, LogFault, LogOffset, LogView,
};

fn rules() -> CleanRules {
    CleanRules {
        min_cleanable_dirty_ratio: 0.0,
        min_compaction_lag_ms: 0,
        max_compaction_lag_ms: i64::MAX,
        delete_retention_ms: DAY_MS,
        map_size: MapSize { bytes: 1 << 20, load_factor: 0.9 },
        batch_bytes_max: 1 << 20,
        free_bytes_min: 0,
    }
}

/// Rules whose offset map holds `keys` keys.
fn rules_for(keys: usize) -> CleanRules {
    // 24 bytes a key, and one empty slot.
    CleanRules { map_size: MapSize { bytes: 24 * (keys + 1), load_factor: 1.0 }, ..rules() }
}

/// A compacted log of small segments.
fn compacted() -> Subject {
    Subject::with(LogConfig {
        segment_bytes: 600,
        index_interval_bytes: 100,
        delete: false,
        compact: true,
        ..LogConfig::default()
    })
}

/// The producer of a batch.
#[derive(Clone, Copy, Default)]
struct By {
    /// Producer id and sequence number.
    producer: Option<(i64, i32)>,
    transactional: bool,
}

fn append(subject: &mut Subject, by: By, records: &[(&str, Option<&str>)]) {
    let (producer_id, base_sequence) = by.producer.unwrap_or((-1, -1));
    let mut builder = BatchBuilder::new(BatchOptions {
        producer_id,
        producer_epoch: if producer_id < 0 { -1 } else { 0 },
        base_sequence,
        transactional: by.transactional,
        ..BatchOptions::default()
    });
    for (key, value) in records {
        let padded = value.map(|value| format!("{value:-<40}"));
        builder.append(NOW_MS, Some(key.as_bytes()), padded.as_deref().map(str::as_bytes), &[]).unwrap();
    }
    submit(subject, builder.build(&mut Scratch::default()), AppendOrigin::Client);
}

fn end_transaction(subject: &mut Subject, producer_id: i64, commit: bool) {
    let marker = EndTxnMarker { coordinator_epoch: 0 };
    submit(subject, end_txn_batch(producer_id, 0, NOW_MS, commit, marker), AppendOrigin::Coordinator);
}

fn submit(subject: &mut Subject, bytes: Bytes, origin: AppendOrigin) {
    let header = BatchHeader::parse(&bytes).unwrap();
    let context = AppendContext { origin, leader_epoch: 0, now_ms: NOW_MS, sync: false };
    match subject.log.append(&header, bytes, &context) {
        Ok(Appended::New { op, .. }) => subject.writer.submit(op, ()),
        other => panic!("no append: {other:?}"),
    }
    subject.work().unwrap();
    subject.log.on_high_watermark(subject.log.ends().written.offset);
}

/// One round with all its steps. Returns the first dirty offset afterwards; `None` when the log was not due.
fn clean(subject: &mut Subject, rules: &CleanRules, checkpoint: Option<i64>, now_ms: i64) -> Option<i64> {
    clean_into(subject, rules, checkpoint, now_ms, i32::MAX as u32)
}

/// Like [`clean`], with new segments of at most `size_max` bytes.
fn clean_into(
    subject: &mut Subject,
    rules: &CleanRules,
    checkpoint: Option<i64>,
    now_ms: i64,
    size_max: u32,
) -> Option<i64> {
    let (end, removed) = round(subject, rules, checkpoint, now_ms, size_max)?;
    removed.iter().for_each(|removed| removed.remove().unwrap());
    Some(end)
}

/// Like [`clean_into`], but the replaced segments are returned, not removed.
fn round(
    subject: &mut Subject,
    rules: &CleanRules,
    checkpoint: Option<i64>,
    now_ms: i64,
    size_max: u32,
) -> Option<(i64, Vec<DeletedSegments>)> {
    let end = subject.log.ends().written;
    let last_stable = subject.log.last_stable_offset(end).offset;
    let cleanable = subject.log.view().cleanable(rules, checkpoint, last_stable, now_ms).unwrap()?;
    let cleaning = Cleaning { size_max, ..subject.log.cleaning(cleanable, end.offset) };
    let is_over = AtomicBool::new(false);
    let mut groups = cleaning.start(rules, now_ms, &is_over).unwrap();
    let mut removed = Vec::new();
    while let Some(cleaned) = write_next(&mut groups).unwrap() {
        cleaned.rename().unwrap();
        removed.push(subject.log.exchange(&cleaned).expect("the log is there"));
    }
    Some((groups.end(), removed))
}

/// The next group of a log without other copies.
fn write_next(groups: &mut Groups<'_>) -> Result<Option<Cleaned>, LogFault> {
    groups.write_next(RemovalBounds::NONE, &mut || 1)
}

/// `offset:key=value` of all records, tombstones without a value.
fn read(view: &LogView) -> Vec<String> {
    read_to(view, view.written())
}

fn read_to(view: &LogView, upper: LogOffset) -> Vec<String> {
    let mut all = Vec::new();
    let mut offset = view.log_start();
    while offset < upper.offset {
        let read = view.read(offset, u32::MAX >> 1, upper, true).unwrap();
        let Some(slice) = read.slice else { break };
        let mut bytes = vec![0; slice.len as usize];
        slice.source.open().unwrap().read_exact_at(&mut bytes, slice.position).unwrap();
        for batch in Batches::new(&bytes) {
            let AnyBatch::V2(batch) = batch.unwrap() else { panic!("an old batch") };
            batch.check_crc().unwrap();
            offset = batch.header().last_offset() + 1;
            let (mut scratch, limits) = (Scratch::default(), Limits::default());
            if batch.header().record_count == 0 || batch.header().attributes.is_control() {
                all.push(format!("{}:({})", batch.header().last_offset(), batch.header().record_count));
                continue;
            }
            let mut records = batch.records(&mut scratch, &limits).unwrap();
            while let Some(record) = records.next() {
                let record = record.unwrap();
                let text = |bytes: &[u8]| String::from_utf8_lossy(bytes).trim_end_matches('-').to_owned();
                let value = record.value.map(|value| format!("={}", text(value))).unwrap_or_default();
                all.push(format!("{}:{}{value}", record.offset, text(record.key.unwrap())));
            }
        }
    }
    all
}

/// The last value of each key that is not deleted.
fn last_values(view: &LogView) -> BTreeMap<String, String> {
    let mut last = BTreeMap::new();
    for record in read(view).iter().filter(|record| !record.contains('(')) {
        let (_, record) = record.split_once(':').unwrap();
        match record.split_once('=') {
            Some((key, value)) => drop(last.insert(key.to_owned(), value.to_owned())),
            None => drop(last.remove(record)),
        }
    }
    last
}

/// Replaces the value of a key several times, in a batch each.
fn overwrite(subject: &mut Subject, key: &str, times: usize) {
    (0..times).for_each(|n| append(subject, By::default(), &[(key, Some(&format!("{n}")))]));
}

/// A log of several segments with six keys.
fn filled() -> Subject {
    let mut subject = compacted();
    for n in 0..24 {
        let (key, value) = (format!("k{}", n % 5), format!("v{n}"));
        append(&mut subject, By::default(), &[(&key, Some(&value)), ("all", Some(&value))]);
    }
    subject
}

fn offset_of(record: &str) -> i64 {
    record.split_once(':').unwrap().0.parse().unwrap()
}

/// Offsets of the transaction markers.
fn markers(records: &[String]) -> Vec<i64> {
    let markers = records.iter().filter(|record| record.ends_with("(1)"));
    markers.map(|record| offset_of(record)).collect()
}
