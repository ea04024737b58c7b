//! Which records of a response are returned, and which offsets are acknowledged without a record.

use AcknowledgeType::{Gap, Release};
use klamm_records::{BatchBuilder, BatchOptions, Compression, CompressionType, EndTxnMarker, end_txn_batch};

use super::*;

fn batch(base_offset: i64, count: usize) -> Vec<u8> {
    let compression = Compression::of(CompressionType::None);
    let mut builder = BatchBuilder::new(BatchOptions { base_offset, compression, ..BatchOptions::default() });
    for _ in 0..count {
        builder.append(5, None, Some(b"value"), &[]).expect("small");
    }
    builder.build(&mut Scratch::default()).to_vec()
}

fn marker(offset: i64) -> Vec<u8> {
    let mut marker = end_txn_batch(7, 0, 5, true, EndTxnMarker { coordinator_epoch: 0 }).to_vec();
    marker[..8].copy_from_slice(&offset.to_be_bytes());
    marker
}

#[derive(Debug, Default, PartialEq)]
struct Outcome {
    /// Offsets with their delivery counts.
    records: Vec<(i64, i16)>,
    acknowledged: Vec<(i64, i64, AcknowledgeType)>,
    faults_at: Vec<i64>,
}

fn read(batches: &[Vec<u8>], ranges: &[(i64, i64, i16)]) -> Outcome {
    let (partition, received) = (TopicPartition::new("t", 0), Instant::now());
    let source = Source { node: 1, topic_id: Uuid::ZERO, partition, received, lock_duration: Duration::ZERO };
    let range = |&(first_offset, last_offset, delivery_count)| AcquiredRecords {
        first_offset,
        last_offset,
        delivery_count,
    };
    let mut acquired = Acquired::new(source, ranges.iter().map(range).collect(), batches.concat().into());
    let (mut outcome, mut unsent) = (Outcome::default(), Unsent::default());
    loop {
        match acquired.fill(true, &mut Scratch::default(), &mut unsent) {
            Ok(true) => outcome
                .records
                .extend(acquired.decoded.drain(..).map(|it| (it.record.offset, it.delivery_count))),
            Ok(false) => break,
            Err(fault) => outcome.faults_at.extend(fault.offset),
        }
    }
    let ranges = unsent.take().into_values().flat_map(|acknowledged| acknowledged.ranges);
    Outcome { acknowledged: ranges.map(|range| (range.first, range.last, range.kind)).collect(), ..outcome }
}

#[test]
fn only_acquired_offsets_are_returned() {
    let outcome = read(&[batch(0, 4), batch(4, 2), batch(6, 4)], &[(1, 2, 1), (7, 7, 3), (9, 9, 2)]);
    assert_eq!(outcome, Outcome { records: vec![(1, 1), (2, 1), (7, 3), (9, 2)], ..Outcome::default() });
}

#[test]
fn markers_and_missing_offsets_are_gaps() {
    let outcome = read(&[batch(2, 1), marker(3), batch(6, 1)], &[(0, 4, 1), (6, i64::MAX, 1)]);
    assert_eq!(outcome.records, [(2, 1), (6, 1)]);
    assert_eq!(outcome.acknowledged, [(0, 1, Gap), (3, 4, Gap), (7, i64::MAX, Gap)]);
}

#[test]
fn damaged_batches_are_released_and_never_gaps() {
    let mut damaged = batch(1, 2);
    *damaged.last_mut().expect("bytes") ^= 1;
    let outcome = read(&[batch(0, 1), damaged, batch(3, 1), batch(4, 2)[..30].to_vec()], &[(0, 5, 1)]);
    let acknowledged = vec![(1, 2, Release), (4, 5, Release)];
    assert_eq!(outcome, Outcome { records: vec![(0, 1), (3, 1)], acknowledged, faults_at: vec![1, 4] });
}

#[test]
fn an_incomplete_batch_after_the_acquired_records_is_no_fault() {
    let outcome = read(&[batch(0, 1), batch(1, 2)[..30].to_vec()], &[(0, 0, 1)]);
    assert_eq!(outcome, Outcome { records: vec![(0, 1)], ..Outcome::default() });
}
