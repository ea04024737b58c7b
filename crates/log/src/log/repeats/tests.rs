//! Batches of producers that a log has forgotten because of a limit.

use std::path::Path;
use std::sync::Arc;

use bytes::Bytes;
use klamm_records::{BatchBuilder, BatchHeader, BatchOptions, Scratch, patch};

use crate::format::producer_snapshot;
use crate::log::beginning::LogBeginning;
use crate::testing::{NOW_MS, Subject};
use crate::{AppendContext, AppendError, AppendOrigin, Appended, LogConfig, ProducerTally};

const PRODUCERS_MAX: usize = 3;
const FILE: &str = "/data/t-0/klamm-forgotten-batches";

fn subject() -> Subject {
    Subject::with(LogConfig { segment_bytes: 600, producers_max: PRODUCERS_MAX, ..LogConfig::default() })
}

fn batch(producer_id: i64, producer_epoch: i16, base_sequence: i32, timestamp: i64) -> Bytes {
    let options = BatchOptions { producer_id, producer_epoch, base_sequence, ..BatchOptions::default() };
    let mut builder = BatchBuilder::new(options);
    builder.append(timestamp, None, Some(b"value"), &[]).unwrap();
    builder.build(&mut Scratch::default())
}

/// Appends without a turn of the writer, and returns the offset of the response.
fn submit(subject: &mut Subject, origin: AppendOrigin, batch: Bytes) -> Result<i64, AppendError> {
    // The tests use this field as the broker's clock.
    let context = AppendContext { origin, leader_epoch: 0, now_ms: subject.stamp, sync: false };
    match subject.log.append(&BatchHeader::parse(&batch).unwrap(), batch, &context)? {
        Appended::New { base_offset, op, .. } => {
            subject.writer.submit(op, ());
            Ok(base_offset)
        }
        Appended::Duplicate { base_offset, .. } => Ok(base_offset),
    }
}

fn send(subject: &mut Subject, batch: Bytes) -> Result<i64, AppendError> {
    let result = submit(subject, AppendOrigin::Client, batch);
    subject.work().unwrap();
    result
}

/// The first batch of the nth producer. The ids leave room for producers that have not written yet.
fn first_batch(n: i64) -> Bytes {
    batch(10 * (n + 1), 0, 0, NOW_MS)
}

/// Forty producers have written one batch each.
fn crowded() -> Subject {
    let mut subject = subject();
    for n in 0..40 {
        assert_eq!(send(&mut subject, first_batch(n)), Ok(n));
    }
    assert_eq!(subject.log.producers().len(), PRODUCERS_MAX);
    subject
}

fn assert_repeats_are_found(subject: &mut Subject, producers: i64) {
    for n in 0..producers {
        assert_eq!(send(subject, first_batch(n)), Ok(n));
    }
    assert_eq!(subject.log.ends().assigned.offset, producers);
}

fn delete_below(subject: &mut Subject, offset: i64) {
    let (_, roll) = subject.log.delete_below(offset, NOW_MS).unwrap();
    roll.into_iter().for_each(|op| subject.writer.submit(op, ()));
    subject.work().unwrap();
}

#[test]
fn a_repeated_first_batch_gets_its_offset() {
    assert_repeats_are_found(&mut crowded(), 40);
}

#[test]
fn repeats_are_found_after_a_stop_and_after_a_crash() {
    for is_clean in [true, false] {
        let mut subject = crowded();
        if is_clean {
            subject.log.close().unwrap();
        }
        assert_repeats_are_found(&mut subject.reopen(is_clean).0, 40);
    }
}

#[test]
fn after_a_truncation_only_the_removed_batches_are_new() {
    for end in [1, 17, 30] {
        let mut subject = crowded();
        subject.log.truncate_to(end, NOW_MS).unwrap().unwrap().remove().unwrap();
        assert_repeats_are_found(&mut subject, end);
        assert_eq!(send(&mut subject, first_batch(33)), Ok(end));
    }
}

#[test]
fn a_follower_that_becomes_the_leader_finds_repeats() {
    let mut subject = subject();
    for n in 0..40 {
        let mut copy = first_batch(n).to_vec();
        patch::set_base_offset(&mut copy, n);
        assert_eq!(submit(&mut subject, AppendOrigin::Replication, copy.into()), Ok(n));
    }
    subject.work().unwrap();
    assert_repeats_are_found(&mut subject, 40);
}

#[test]
fn all_unanswered_batches_are_found_and_the_next_one_is_new() {
    let mut subject = subject();
    for sequence in 0..5 {
        send(&mut subject, batch(7, 0, sequence, NOW_MS)).unwrap();
    }
    subject.log.forget_silent_producers(u64::MAX, 0);
    for sequence in 0..6 {
        assert_eq!(send(&mut subject, batch(7, 0, sequence, NOW_MS)), Ok(sequence.into()));
    }
    assert_eq!(subject.log.ends().assigned.offset, 6);
}

/// Appends a batch as a follower does, which leaves a gap like that of compaction.
fn copy(subject: &mut Subject, offset: i64, batch: Bytes) {
    let mut bytes = batch.to_vec();
    patch::set_base_offset(&mut bytes, offset);
    assert_eq!(submit(subject, AppendOrigin::Replication, bytes.into()), Ok(offset));
    subject.work().unwrap();
}

fn forget_all(subject: &mut Subject) {
    subject.log.forget_silent_producers(u64::MAX, 0);
}

fn restart(mut subject: Subject) -> Subject {
    subject.log.close().unwrap();
    subject.reopen(true).0
}

#[test]
fn a_repeat_is_found_after_a_later_batch_has_made_its_producer_known_again() {
    let mut subject = crowded();
    copy(&mut subject, 9_999, first_batch(99));
    assert_eq!(send(&mut subject, batch(10, 0, 1, NOW_MS)), Ok(10_000));
    assert_eq!(send(&mut subject, first_batch(0)), Ok(0));
}

#[test]
fn healthy_producers_are_accepted_with_any_timestamp_despite_gaps_and_retention() {
    let mut subject = subject();
    for n in 0..40 {
        copy(&mut subject, n * 600, batch(10 * n, 0, 0, NOW_MS + 600_000));
    }
    delete_below(&mut subject, 20 * 600);
    for n in 0..40 {
        let end = subject.log.ends().assigned.offset;
        assert_eq!(send(&mut subject, batch(10 * n + 5, 0, 0, NOW_MS - 1000)), Ok(end), "a new producer");
        assert_eq!(send(&mut subject, batch(10 * n, 0, 1, NOW_MS - 1000)), Ok(end + 1), "the next batch");
    }
    forget_all(&mut subject);
    let end = subject.log.ends().assigned.offset;
    assert_eq!(send(&mut subject, batch(10, 1, 0, NOW_MS - 1000)), Ok(end), "the next epoch");
}

#[test]
fn repeats_are_found_after_retention_has_deleted_them() {
    let mut subject = crowded();
    delete_below(&mut subject, 30);
    assert_repeats_are_found(&mut subject, 40);
}

#[test]
fn repeats_with_falling_timestamps_are_found_after_a_restart() {
    let mut subject = subject();
    let batches = [batch(7, 0, 0, NOW_MS + 10), batch(7, 0, 1, NOW_MS)];
    for _ in 0..2 {
        for (offset, batch) in (0..).zip(batches.clone()) {
            assert_eq!(send(&mut subject, batch), Ok(offset));
        }
        subject = restart(subject);
        forget_all(&mut subject);
    }
    assert_eq!(subject.log.ends().assigned.offset, 2);
}

#[test]
fn an_earlier_batch_that_cannot_be_found_fails_without_a_retry() {
    let mut subject = subject();
    copy(&mut subject, 0, batch(7, 0, 0, NOW_MS));
    copy(&mut subject, 9_000, batch(7, 0, 1, NOW_MS));
    let mut subject = restart(subject);
    forget_all(&mut subject);
    let error = send(&mut subject, batch(7, 0, 0, NOW_MS)).unwrap_err();
    assert_eq!(error, AppendError::ProducerForgotten { producer_id: 7 });
    assert_eq!(error.code(), klamm_base::ErrorCode::InvalidRecord);
    assert_eq!(send(&mut subject, batch(7, 0, 1, NOW_MS)), Ok(9_000));
}

#[test]
fn an_older_epoch_of_a_forgotten_producer_is_refused() {
    let mut subject = subject();
    send(&mut subject, batch(7, 1, 0, NOW_MS)).unwrap();
    forget_all(&mut subject);
    let error = AppendError::InvalidProducerEpoch { producer_id: 7, epoch: 0, current_epoch: 1 };
    assert_eq!(send(&mut subject, batch(7, 0, 5, NOW_MS)), Err(error));
}

#[test]
fn only_the_last_five_batches_of_a_producer_are_kept() {
    let mut subject = subject();
    for sequence in 0..8 {
        send(&mut subject, batch(7, 0, sequence, NOW_MS)).unwrap();
        forget_all(&mut subject);
    }
    assert_eq!(subject.log.producers.forgotten.of(7).len(), 5);
    assert_eq!(send(&mut subject, batch(7, 0, 3, NOW_MS)), Ok(3));
    let error = AppendError::OutOfOrderSequence { producer_id: 7, sequence: 2, last_sequence: 7 };
    assert_eq!(send(&mut subject, batch(7, 0, 2, NOW_MS)), Err(error));
}

#[test]
fn snapshots_have_exactly_the_format_of_kafka() {
    let subject = restart(crowded());
    let files = subject.disk.image(Path::new("/data/t-0"));
    let snapshots: Vec<_> =
        files.iter().filter(|(path, _)| path.to_string_lossy().ends_with(".snapshot")).collect();
    assert!(snapshots.len() > 1);
    for (_, bytes) in snapshots {
        assert_eq!(producer_snapshot::encode(producer_snapshot::decode(bytes).unwrap().into_iter()), *bytes);
    }
    assert!(files.contains_key(Path::new(FILE)));
}

#[test]
fn new_batches_are_accepted_without_reading_the_log() {
    let mut subject = crowded();
    for name in subject.file_names().iter().filter(|name| name.ends_with(".log")) {
        subject.disk.corrupt(&Path::new("/data/t-0").join(name), |bytes| bytes.fill(0xff));
    }
    let mut submit = |batch| submit(&mut subject, AppendOrigin::Client, batch);
    assert_eq!(submit(batch(15, 0, 0, NOW_MS)), Ok(40));
    assert_eq!(submit(batch(20, 0, 1, NOW_MS)), Ok(41));
    assert_eq!(
        submit(first_batch(0)),
        Err(AppendError::SearchFailed { producer_id: 10 }),
        "a repeat is read"
    );
}

#[test]
fn batches_that_are_not_written_yet_delay_neither_repeats_nor_new_producers() {
    let mut subject = subject();
    for n in (0..40).chain(0..40) {
        assert_eq!(submit(&mut subject, AppendOrigin::Client, first_batch(n)), Ok(n));
    }
    assert_eq!(submit(&mut subject, AppendOrigin::Client, batch(15, 0, 0, NOW_MS)), Ok(40));
}

#[test]
fn a_file_from_before_a_truncation_acknowledges_no_missing_batch() {
    let mut subject = restart(crowded());
    let old = subject.disk.image(Path::new("/data/t-0")).remove(Path::new(FILE)).unwrap();
    subject.log.truncate_to(10, NOW_MS).unwrap().unwrap().remove().unwrap();
    for n in 100..130 {
        send(&mut subject, first_batch(n)).unwrap();
    }
    subject.log.close().unwrap();
    subject.disk.corrupt(Path::new(FILE), |bytes| bytes.clone_from(&old));
    let mut subject = subject.reopen(true).0;
    assert_eq!(send(&mut subject, first_batch(5)), Ok(5));
    assert_eq!(send(&mut subject, first_batch(20)), Ok(40));
}

#[test]
fn a_log_that_begins_again_keeps_no_batches() {
    let mut subject = crowded();
    subject.log.truncate_fully(&LogBeginning::at(100), NOW_MS).unwrap().remove().unwrap();
    assert_eq!(send(&mut subject.reopen(false).0, first_batch(0)), Ok(100));
}

#[test]
fn a_damaged_file_is_reported_once() {
    let mut subject = crowded();
    subject.log.close().unwrap();
    subject.disk.corrupt(Path::new(FILE), |bytes| bytes.truncate(20));
    let (mut subject, recovery) = subject.reopen(true);
    assert_eq!(recovery.bad_snapshots, 1);
    subject.log.close().unwrap();
    assert_eq!(subject.reopen(true).1.bad_snapshots, 0);
}

#[test]
fn a_flood_of_producers_is_delayed_so_that_repeats_are_found_for_five_minutes() {
    const CAPACITY: usize = 40;
    let mut subject = subject();
    subject.log.count_producers_in(Arc::new(ProducerTally::with_forgotten_batches_max(CAPACITY)));
    let mut sent_at = Vec::new();
    for _ in 0..300 {
        subject.stamp += 5_000;
        let error = loop {
            match send(&mut subject, first_batch(sent_at.len() as i64)) {
                Ok(_) => sent_at.push(subject.stamp),
                Err(error) => break error,
            }
            assert!(sent_at.len() < 1000, "nothing delays the producers");
        };
        assert_eq!(error.code(), klamm_base::ErrorCode::NotEnoughReplicas);
        let oldest = sent_at.partition_point(|at| *at < subject.stamp - 300_000) as i64;
        assert_eq!(send(&mut subject, first_batch(oldest)), Ok(oldest));
    }
    assert!(sent_at.len() > 2 * CAPACITY, "{} producers were accepted", sent_at.len());
    let forgotten = &subject.log.producers.forgotten;
    assert_eq!((0..1000).map(|n| forgotten.of(10 * n).len()).sum::<usize>(), CAPACITY);
}

#[test]
fn a_follower_that_has_caught_up_delays_no_producer() {
    let mut subject = subject();
    subject.log.count_producers_in(Arc::new(ProducerTally::with_forgotten_batches_max(10)));
    for n in 0..40 {
        copy(&mut subject, n, first_batch(n));
    }
    for n in 40..43 {
        assert_eq!(send(&mut subject, first_batch(n)), Ok(n));
    }
}

#[test]
fn forgotten_producers_expire_by_the_clock_of_the_broker() {
    let mut subject = crowded();
    let expiration_ms = subject.config.producer_id_expiration_ms;
    subject.log.remove_expired_producers(NOW_MS + expiration_ms);
    assert_eq!(send(&mut subject, first_batch(0)), Ok(0), "the timestamps of the records do not count");
    subject.log.remove_expired_producers(NOW_MS + 2 * expiration_ms + 1000);
    let mut subject = restart(subject);
    assert!(!subject.disk.image(Path::new("/data/t-0")).contains_key(Path::new(FILE)));
    assert_eq!(send(&mut subject, first_batch(0)), Ok(40));
}
