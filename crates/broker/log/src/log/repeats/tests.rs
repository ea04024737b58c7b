//! Batches of producers that a log has forgotten because of a limit.

use std::path::{Path, PathBuf};
use std::sync::Arc;

use bytes::Bytes;
use klamm_records::{BatchBuilder, BatchHeader, BatchOptions, Scratch, patch};

use crate::disk::Disk;
use crate::format::{forgotten_batches, producer_snapshot};
use crate::log::beginning::LogBeginning;
use crate::producer::SPILLS_MAX;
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
fn an_earlier_batch_is_found_behind_many_records() {
    for is_forgotten in [false, true] {
        let mut subject = subject();
        copy(&mut subject, 0, batch(7, 0, 0, NOW_MS));
        copy(&mut subject, 900_000, batch(7, 0, 1, NOW_MS));
        let mut subject = restart(subject);
        if is_forgotten {
            forget_all(&mut subject);
        }
        assert_eq!(send(&mut subject, batch(7, 0, 0, NOW_MS)), Ok(0));
    }
}

#[test]
fn an_earlier_batch_that_cannot_be_found_fails_without_a_retry() {
    let mut subject = subject();
    copy(&mut subject, 0, batch(7, 0, 0, NOW_MS));
    copy(&mut subject, 90_000_000, batch(7, 0, 1, NOW_MS));
    let mut subject = restart(subject);
    forget_all(&mut subject);
    let error = send(&mut subject, batch(7, 0, 0, NOW_MS)).unwrap_err();
    assert_eq!(error, AppendError::ProducerForgotten { producer_id: 7 });
    assert_eq!(error.code(), klamm_base::ErrorCode::InvalidRecord);
    assert_eq!(send(&mut subject, batch(7, 0, 1, NOW_MS)), Ok(90_000_000));
}

#[test]
fn a_gap_is_refused_unless_the_producer_may_have_expired() {
    let mut subject = subject();
    let expiration_ms = subject.config.producer_id_expiration_ms;
    send(&mut subject, batch(7, 0, 0, NOW_MS)).unwrap();
    forget_all(&mut subject);
    let error = AppendError::OutOfOrderSequence { producer_id: 7, sequence: 2, last_sequence: 0 };
    assert_eq!(send(&mut subject, batch(7, 0, 2, NOW_MS)), Err(error));
    assert_eq!(send(&mut subject, batch(7, 0, 1, NOW_MS - expiration_ms)), Ok(1));
    subject.log.remove_expired_producers(NOW_MS);
    assert!(!subject.log.knows_producer(7));
    assert_eq!(send(&mut subject, batch(7, 0, 2, NOW_MS)), Ok(2));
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
    assert_eq!(subject.log.producers.forgotten.of(7, |_| false).unwrap().len(), 5);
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
fn a_repeat_is_found_when_only_a_placeholder_is_left_of_its_batch() {
    let mut subject = subject();
    send(&mut subject, first_batch(0)).unwrap();
    forget_all(&mut subject);
    subject.log.close().unwrap();
    let placeholder =
        klamm_records::compact::epoch_placeholder(&BatchHeader::parse(&first_batch(0)).unwrap());
    let segment = Path::new("/data/t-0/00000000000000000000.log");
    subject.disk.corrupt(segment, |bytes| *bytes = placeholder.to_vec());
    let (mut subject, _) = subject.reopen(false);
    assert_repeats_are_found(&mut subject, 1);
}

#[test]
fn a_log_that_begins_again_keeps_no_batches() {
    let mut subject = crowded();
    subject.log.truncate_fully(&LogBeginning::at(100), NOW_MS).unwrap().remove().unwrap();
    assert_eq!(send(&mut subject.reopen(false).0, first_batch(0)), Ok(100));
}

#[test]
fn a_truncation_changes_the_file_at_once() {
    let mut subject = restart(crowded());
    subject.log.truncate_to(10, NOW_MS).unwrap().unwrap().remove().unwrap();
    let file = subject.disk.image(Path::new("/data/t-0")).remove(Path::new(FILE)).unwrap();
    let batches = forgotten_batches::decode(&file).unwrap().batches;
    assert_eq!(batches.iter().map(|batch| batch.last_offset).max(), Some(9));
}

#[test]
fn a_damaged_file_is_rebuilt_and_reported_once() {
    let mut subject = crowded();
    subject.log.close().unwrap();
    subject.disk.corrupt(Path::new(FILE), |bytes| bytes.truncate(20));
    let (subject, recovery) = subject.reopen(true);
    assert!(recovery.rebuilt_forgotten);
    let (mut subject, recovery) = subject.reopen(false);
    assert!(!recovery.rebuilt_forgotten);
    assert_repeats_are_found(&mut subject, 40);
}

/// Number of producers that fill several spill files, some with more than one block.
const FLOOD: i64 = 500;

/// An empty log that has memory for this number of batches.
fn with_room(batches: usize) -> Subject {
    let mut subject = Subject::with(LogConfig {
        segment_bytes: 8_000,
        producers_max: PRODUCERS_MAX,
        ..LogConfig::default()
    });
    subject.log.count_producers_in(Arc::new(ProducerTally::with_forgotten_batches_max(batches)));
    subject
}

fn flooded() -> Subject {
    let mut subject = with_room(150);
    for n in 0..FLOOD {
        assert_eq!(send(&mut subject, first_batch(n)), Ok(n));
    }
    assert_eq!(spill_files(&subject).len(), 3);
    subject
}

fn spill_files(subject: &Subject) -> Vec<PathBuf> {
    let names =
        subject.file_names().into_iter().filter(|name| forgotten_batches::spill_number(name).is_some());
    names.map(|name| Path::new("/data/t-0").join(name)).collect()
}

#[test]
fn repeats_are_found_in_spill_files_and_other_producers_are_not() {
    let mut subject = flooded();
    assert_repeats_are_found(&mut subject, FLOOD);
    for n in 0..FLOOD {
        assert_eq!(send(&mut subject, batch(10 * n + 5, 0, 0, NOW_MS)), Ok(FLOOD + 2 * n), "a new producer");
        assert_eq!(
            send(&mut subject, batch(10 * (n + 1), 0, 1, NOW_MS)),
            Ok(FLOOD + 2 * n + 1),
            "the next batch"
        );
    }
    for n in 0..FLOOD {
        assert_eq!(send(&mut subject, first_batch(n)), Ok(n), "a producer in two files");
    }
}

#[test]
fn the_batches_of_a_producer_are_found_across_blocks() {
    let mut subject = with_room(150);
    for _ in 0..2 {
        for offset in 0..FLOOD {
            assert_eq!(send(&mut subject, batch(offset / 5, 0, (offset % 5) as i32, NOW_MS)), Ok(offset));
        }
    }
    assert!(!spill_files(&subject).is_empty());
}

#[test]
fn spill_files_outlast_a_stop_and_a_truncation() {
    assert_repeats_are_found(&mut restart(flooded()), FLOOD);
    let mut subject = restart(flooded());
    subject.log.truncate_to(200, NOW_MS).unwrap().unwrap().remove().unwrap();
    let mut subject = subject.reopen(false).0;
    assert_repeats_are_found(&mut subject, 200);
    assert_eq!(send(&mut subject, first_batch(200)), Ok(200));
    assert_eq!(subject.log.ends().assigned.offset, 201);
}

#[test]
fn truncations_do_not_spill_the_same_batches_again() {
    let mut subject = with_room(150);
    // Without a roll there is no snapshot, so each truncation reads the whole log.
    subject.log.update_config(LogConfig { producers_max: PRODUCERS_MAX, ..LogConfig::default() });
    for n in 0..FLOOD {
        send(&mut subject, first_batch(n)).unwrap();
    }
    let files = spill_files(&subject);
    assert_eq!(files.len(), 3);
    for end in (FLOOD - 10..FLOOD).rev() {
        subject.log.truncate_to(end, NOW_MS).unwrap().unwrap().remove().unwrap();
    }
    assert_eq!(spill_files(&subject), files);
    assert_repeats_are_found(&mut subject, FLOOD - 10);
}

#[test]
fn a_lost_spill_file_is_rebuilt() {
    let mut subject = flooded();
    subject.log.close().unwrap();
    subject.disk.remove_file(&spill_files(&subject)[1]).unwrap();
    let (mut subject, recovery) = subject.reopen(true);
    assert!(recovery.rebuilt_forgotten);
    assert_repeats_are_found(&mut subject, FLOOD);
}

#[test]
fn a_damaged_spill_file_causes_an_error_only_for_its_producers() {
    let mut subject = flooded();
    subject.disk.corrupt(&spill_files(&subject)[0], |bytes| bytes[10] ^= 1);
    assert_eq!(send(&mut subject, first_batch(0)), Err(AppendError::SearchFailed { producer_id: 10 }));
    assert_eq!(send(&mut subject, first_batch(200)), Ok(200));
    assert_eq!(send(&mut subject, first_batch(FLOOD)), Ok(FLOOD));
}

#[test]
fn at_the_limit_of_spill_files_new_producers_wait_until_files_expire() {
    let mut subject = with_room(1);
    subject.log.update_config(LogConfig::default());
    let mut count = 0;
    let error = loop {
        if let Err(error) = send(&mut subject, first_batch(count)) {
            break error;
        }
        count += 1;
        if count % 65 == 0 {
            forget_all(&mut subject);
        }
    };
    assert_eq!(error.code(), klamm_base::ErrorCode::NotEnoughReplicas);
    assert_eq!(spill_files(&subject).len(), SPILLS_MAX);
    assert_eq!(send(&mut subject, first_batch(0)), Ok(0));

    subject.log.remove_expired_producers(NOW_MS);
    subject.log.remove_expired_producers(NOW_MS + subject.config.producer_id_expiration_ms + 1000);
    assert_eq!(send(&mut subject, first_batch(count)), Ok(count));
    subject.log.close().unwrap();
    assert_eq!(spill_files(&subject), Vec::<PathBuf>::new());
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

#[test]
fn repeats_are_found_after_a_power_cut_at_any_write() {
    let mut subject = with_room(1);
    subject.log.log_queue.sync_names().unwrap();
    subject.disk.record_crashes();
    for n in 0..150 {
        send(&mut subject, first_batch(n)).unwrap();
    }
    subject.log.close().unwrap();
    assert_eq!(spill_files(&subject).len(), 2);
    for (seed, disk) in (0..).zip(subject.disk.take_crashes()) {
        disk.power_cut(seed);
        let (mut restarted, recovery) = Subject::opened(disk, subject.config.clone(), false);
        assert!(!recovery.rebuilt_forgotten, "crash {seed}");
        let end = restarted.log.ends().assigned.offset;
        assert_repeats_are_found(&mut restarted, end);
        assert_eq!(send(&mut restarted, first_batch(end)), Ok(end), "crash {seed}");
    }
}
