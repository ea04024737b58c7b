//! Batches of producers that a log has forgotten because of a limit.

use bytes::Bytes;
use klamm_records::{BatchBuilder, BatchHeader, BatchOptions, Scratch, TimestampType, patch};

use crate::format::producer_snapshot;
use crate::testing::{NOW_MS, Subject};
use crate::{AppendContext, AppendError, AppendOrigin, Appended, LogConfig};

const PRODUCERS_MAX: usize = 3;
const FORGOTTEN: Result<i64, AppendError> = Err(AppendError::ProducerForgotten { producer_id: 10 });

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
    let context = AppendContext { origin, leader_epoch: 0, now_ms: NOW_MS, sync: false };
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

#[test]
fn a_repeat_is_found_after_a_later_batch_has_made_its_producer_known_again() {
    let mut subject = crowded();
    let mut far = batch(1000, 0, 0, NOW_MS).to_vec();
    patch::set_base_offset(&mut far, 9_999);
    submit(&mut subject, AppendOrigin::Replication, far.into()).unwrap();
    assert_eq!(send(&mut subject, batch(10, 0, 1, NOW_MS + 1)), Ok(10_000));
    assert_eq!(send(&mut subject, first_batch(0)), Ok(0));
}

#[test]
fn new_producers_are_accepted_with_any_id_and_timestamp() {
    let mut subject = crowded();
    for n in 0..40 {
        assert_eq!(send(&mut subject, batch(10 * n + 5, 0, 0, NOW_MS - 1000)), Ok(40 + n));
    }
}

#[test]
fn a_batch_that_cannot_be_searched_is_refused_in_every_epoch() {
    let mut subject = crowded();
    delete_below(&mut subject, 30);
    assert_eq!(send(&mut subject, first_batch(0)), FORGOTTEN);
    assert_eq!(send(&mut subject, batch(10, 1, 0, NOW_MS)), FORGOTTEN);
    assert_eq!(send(&mut subject, batch(10, 2, 0, NOW_MS + 1)), Ok(40), "later records are new");
}

#[test]
fn a_batch_is_not_appended_again_with_the_next_epoch() {
    let mut subject = crowded();
    assert_eq!(send(&mut subject, batch(10, 1, 0, NOW_MS)), FORGOTTEN);
}

#[test]
fn a_gap_may_have_had_the_batch() {
    let mut subject = crowded();
    let mut copy = batch(1000, 0, 0, NOW_MS).to_vec();
    patch::set_base_offset(&mut copy, 45);
    submit(&mut subject, AppendOrigin::Replication, copy.into()).unwrap();
    subject.work().unwrap();
    let header = BatchHeader::parse(&batch(2000, 0, 0, NOW_MS)).unwrap();
    let is_complete = |offsets| subject.log.search(&mut super::Search::new(&header), offsets).unwrap();
    assert!(is_complete(3..40));
    assert!(!is_complete(3..46));
    assert!(!is_complete(3..42));
    let mut short = super::Search { headers_left: 36, ..super::Search::new(&header) };
    assert!(!subject.log.search(&mut short, 3..40).unwrap(), "one header is not read");
}

#[test]
fn a_batch_that_is_not_written_yet_is_found_by_a_retry() {
    let mut subject = subject();
    for n in 0..5 {
        submit(&mut subject, AppendOrigin::Client, first_batch(n)).unwrap();
    }
    assert_eq!(send(&mut subject, first_batch(0)), Err(AppendError::SearchFailed { producer_id: 10 }));
    assert_eq!(send(&mut subject, first_batch(0)), Ok(0));
}

#[test]
fn log_append_time_does_not_hide_a_repeat_from_a_client_whose_clock_is_ahead() {
    let stamped = |now_ms| {
        let mut bytes = batch(10, 0, 0, NOW_MS + 500).to_vec();
        patch::set_max_timestamp(&mut bytes, TimestampType::LogAppendTime, now_ms);
        Bytes::from(bytes)
    };
    let mut subject = subject();
    send(&mut subject, stamped(NOW_MS)).unwrap();
    subject.log.forget_silent_producers(u64::MAX, 0);
    assert_eq!(send(&mut subject, stamped(NOW_MS + 1000)), Ok(0));
    delete_below(&mut subject, 1);
    assert_eq!(send(&mut subject, stamped(NOW_MS + 1000)), FORGOTTEN);
}

#[test]
fn forgotten_producers_expire_like_others() {
    let mut subject = crowded();
    delete_below(&mut subject, 30);
    subject.log.remove_expired_producers(NOW_MS + subject.config.producer_id_expiration_ms);
    assert_eq!(send(&mut subject, first_batch(0)), Ok(40));
}

#[test]
fn remote_storage_gets_no_ranges_of_forgotten_producers() {
    let subject = crowded();
    let base_offset = subject.log.segment_base_offsets().nth(1).unwrap();
    let exported = subject.log.closed_segment(base_offset).unwrap().export().unwrap();
    let snapshot = producer_snapshot::decode_all(&exported.snapshot).unwrap();
    assert_eq!(snapshot.entries.len(), PRODUCERS_MAX);
    assert!(snapshot.forgotten.is_empty());
}
