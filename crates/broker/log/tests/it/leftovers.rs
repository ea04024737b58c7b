//! Indexes and snapshots that a recovery or a truncation leaves behind, and that the next start trusts.

use klamm_log::disk::Disk;
use klamm_log::disk::sim::Loss;
use klamm_log::{Log, OpenLog};

use crate::harness::{NOW_MS, Subject, Wanted, open_again, open_params, small_config};

const FIRST_SEGMENT: &str = "00000000000000000000.log";

fn after_crash(recovery_point: i64) -> OpenLog {
    OpenLog { recovery_point, ..open_params(&small_config(), false) }
}

/// Appends a batch that needs a segment of its own.
fn roll(subject: &mut Subject) {
    subject.append(Wanted { value_bytes: 700, ..Wanted::default() });
}

fn by_producer(sequence: i32) -> Wanted {
    Wanted { producer_id: 7, producer_epoch: 0, sequence, ..Wanted::default() }
}

fn abort_a_transaction(subject: &mut Subject) {
    subject.append(Wanted { transactional: true, ..by_producer(0) });
    subject.append_marker(7, 0, false);
}

/// First offsets of the aborted transactions that a reader from `offset` is told about.
fn aborted_from(log: &Log, offset: i64) -> Vec<i64> {
    let view = log.view();
    let read = view.read(offset, 1, view.written(), true).unwrap();
    let aborted = view.aborted_transactions(&read, view.written().offset).unwrap();
    aborted.iter().map(|transaction| transaction.first_offset).collect()
}

#[test]
fn a_log_that_ends_at_its_recovery_point_keeps_its_aborts() {
    let mut subject = Subject::create(&small_config());
    abort_a_transaction(&mut subject);
    subject.log.close().unwrap();
    let (mut subject, _) = subject.reopen(after_crash(2));
    roll(&mut subject);
    let (subject, _) = subject.reopen(after_crash(2));
    assert_eq!(aborted_from(&subject.log, 0), [0]);
}

#[test]
fn a_crash_while_indexes_are_rebuilt_loses_no_abort() {
    let mut subject = Subject::create(&small_config());
    roll(&mut subject);
    abort_a_transaction(&mut subject);
    roll(&mut subject);
    subject.flush_turns().unwrap();
    subject.log.close().unwrap();
    subject.disk.remove_file(&subject.path("00000000000000000000.index")).unwrap();
    subject.disk.record_crashes();
    let (subject, recovery) = subject.reopen(after_crash(4));
    assert_eq!(recovery.scanned_segments, 3);
    for crash in subject.disk.take_crashes() {
        for loss in Loss::ALL {
            let disk = crash.fork();
            disk.power_cut_losing(loss, 1);
            let (_, log, _) = open_again(&disk, after_crash(4)).unwrap();
            assert_eq!(aborted_from(&log, 1), [1], "{loss:?}");
        }
    }
}

#[test]
fn a_crash_during_the_scan_of_the_last_segment_loses_no_abort() {
    let mut subject = Subject::create(&small_config());
    roll(&mut subject);
    abort_a_transaction(&mut subject);
    subject.flush_turns().unwrap();
    subject.log.close().unwrap();
    subject.disk.remove_file(&subject.path("00000000000000000000.index")).unwrap();
    subject.disk.record_crashes();
    // The producer has expired, so nothing else shows that the log had transactions.
    let later = || OpenLog { now_ms: 2 * NOW_MS, ..after_crash(3) };
    for crash in subject.reopen(later()).0.disk.take_crashes() {
        assert_eq!(aborted_from(&open_again(&crash, later()).unwrap().1, 1), [1]);
    }
}

/// A log with segments at 0 and 2 whose producer has written sequence 0 only. The snapshot at 2 is from before a crash,
/// and has sequence 1.
fn with_stale_snapshot() -> Subject {
    let mut subject = Subject::create(&small_config());
    subject.append(by_producer(0));
    subject.append(by_producer(1));
    subject.log.close().unwrap();
    subject.disk.corrupt(&subject.path(FIRST_SEGMENT), |bytes| bytes.truncate(bytes.len() / 2));
    let (mut subject, _) = subject.reopen(after_crash(0));
    subject.append(Wanted::default());
    roll(&mut subject);
    subject
}

fn last_sequences(log: &Log) -> Vec<i32> {
    log.producers().map(|(_, entry)| entry.last_sequence()).collect()
}

#[test]
fn a_truncation_does_not_load_a_stale_snapshot() {
    let mut subject = with_stale_snapshot();
    subject.log.truncate_to(2, NOW_MS).unwrap();
    assert_eq!(last_sequences(&subject.log), [0]);
}

#[test]
fn a_power_cut_does_not_bring_back_a_snapshot_that_recovery_has_replaced() {
    let subject = with_stale_snapshot();
    subject.disk.corrupt(&subject.path("00000000000000000002.log"), Vec::clear);
    let (mut subject, _) = subject.reopen(after_crash(0));
    subject.log.close().unwrap();
    subject.disk.power_cut_losing(Loss::Everything, 0);
    let (subject, _) = subject.reopen(OpenLog { clean: true, ..after_crash(2) });
    assert_eq!(last_sequences(&subject.log), [0]);
}

#[test]
fn a_time_index_is_finished_after_a_truncation_has_dropped_its_flush() {
    let mut subject = Subject::create(&small_config());
    subject.append(Wanted::default());
    let (mut subject, _) = subject.reopen(OpenLog { sync_recovered: true, ..after_crash(0) });
    roll(&mut subject);
    subject.log.truncate_to(1, NOW_MS).unwrap();
    (0..2).for_each(|_| roll(&mut subject));
    subject.flush_turns().unwrap();
    assert_eq!(subject.log.ends().recovery_point, 2);
    let (subject, _) = subject.reopen(after_crash(2));
    assert_eq!(subject.log.view().offset_for_timestamp(NOW_MS).unwrap().map(|found| found.offset), Some(0));
}
