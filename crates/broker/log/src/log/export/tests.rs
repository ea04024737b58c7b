//! Logs with segments in remote storage: export, local deletion, loading and a remote beginning, also after crashes.

use std::path::{Path, PathBuf};

use klamm_records::{BatchBuilder, BatchHeader, BatchOptions, ControlRecordType, EndTxnMarker, Scratch};

use crate::disk::Disk;
use crate::disk::sim::Faults;
use crate::epochs::EpochEntry;
use crate::testing::{NOW_MS, Subject};
use crate::{
    AppendOrigin, Checkpoint, ExportedSegment, LocalExpiry, LogBeginning, LogConfig, LogFault, Retention,
};

/// Twenty batches in segments of four, a second apart, with a new epoch every six. Only the first is of producer 9. The
/// transactions of producer 1 are aborted at the offsets 2, 6 and so on, and all but the first begin a segment earlier.
fn filled() -> Subject {
    let mut subject =
        Subject::with(LogConfig { is_tiered: true, segment_bytes: 550, ..Subject::new().config });
    for n in 0..20 {
        (subject.epoch, subject.stamp) = (n / 6, NOW_MS + 1000 * i64::from(n));
        match n % 4 {
            2 => submit_transactional(&mut subject, None),
            _ if n == 1 || n % 4 == 3 => submit_transactional(&mut subject, Some((n + 1) / 4)),
            _ => subject.submit(&format!("v{n}"), (n == 0).then_some(0), false),
        }
        subject.work().unwrap();
    }
    assert_eq!(bases(&subject), [0, 4, 8, 12, 16]);
    subject
}

/// A record with this sequence, or an abort marker.
fn submit_transactional(subject: &mut Subject, sequence: Option<i32>) {
    let mut builder = BatchBuilder::new(BatchOptions {
        producer_id: 1,
        producer_epoch: 0,
        base_sequence: sequence.unwrap_or(-1),
        transactional: true,
        control: sequence.is_none(),
        ..BatchOptions::default()
    });
    let (key, marker) = (ControlRecordType::Abort.key(), EndTxnMarker { coordinator_epoch: 0 }.to_value());
    let (value, origin) = match sequence {
        Some(_) => (&[b't'; 60][..], AppendOrigin::Client),
        None => (&marker[..], AppendOrigin::Coordinator),
    };
    builder.append(subject.stamp, Some(&key), Some(value), &[]).unwrap();
    let bytes = builder.build(&mut Scratch::default());
    subject.submit_from(origin, (BatchHeader::parse(&bytes).unwrap(), bytes), false);
}

fn bases(subject: &Subject) -> Vec<i64> {
    subject.log.segment_base_offsets().collect()
}

fn starts(subject: &Subject) -> (i64, i64) {
    (subject.log.ends().log_start, subject.log.ends().local_log_start)
}

fn epochs(entries: &[(i32, i64)]) -> Vec<EpochEntry> {
    entries.iter().map(|&(epoch, start_offset)| EpochEntry { epoch, start_offset }).collect()
}

fn path(offset: i64, suffix: &str) -> PathBuf {
    format!("/data/t-0/{offset:020}.{suffix}").into()
}

fn file(subject: &Subject, offset: i64, suffix: &str) -> Vec<u8> {
    subject.disk.image(Path::new("/data/t-0")).remove(&path(offset, suffix)).unwrap_or_default()
}

fn export(subject: &Subject, offset: i64) -> ExportedSegment {
    subject.log.closed_segment(offset).unwrap().export().unwrap()
}

fn restarted(mut subject: Subject) -> Subject {
    subject.log.close().unwrap();
    subject.checkpoint(Checkpoint::RecoveryPoint, subject.log.ends().recovery_point);
    subject.reopen(true).0
}

/// A restarted log that has no snapshots but the one at its end, as earlier releases have left it under load.
fn without_snapshots() -> Subject {
    let mut subject = filled();
    subject.log.close().unwrap();
    [4, 8, 12, 16].iter().for_each(|offset| subject.disk.remove_file(&path(*offset, "snapshot")).unwrap());
    restarted(subject)
}

fn delete_local(subject: &mut Subject, offset: i64) {
    subject.log.delete_local_below(offset, NOW_MS).unwrap().remove().unwrap();
}

/// The first offsets of the transactions that local markers abort.
fn aborted(subject: &Subject) -> Vec<i64> {
    let mut found = Vec::new();
    subject.log.view().collect_aborted(0, i64::MAX, &mut found).unwrap();
    found.iter().map(|transaction| transaction.first_offset).collect()
}

#[test]
fn an_export_has_the_bytes_of_the_files() {
    let subject = filled();
    for start in [0, 4, 8, 12] {
        let exported = export(&subject, start + 3);
        assert_eq!((exported.start, exported.end, exported.is_compressed), (start, start + 4, false));
        assert_eq!(exported.max_timestamp, NOW_MS + 1000 * (start + 3));
        assert_eq!(exported.batches.to_vec().unwrap(), file(&subject, start, "log"));
        assert_eq!(exported.offset_index, file(&subject, start, "index"));
        assert_eq!(exported.time_index, file(&subject, start, "timeindex"));
        assert_eq!(exported.transaction_index, file(&subject, start, "txnindex"));
        assert_eq!(exported.snapshot, file(&subject, start + 4, "snapshot"));
    }
    assert_eq!(export(&subject, 8).epochs, epochs(&[(0, 0), (1, 6)]));
}

#[test]
fn only_a_segment_that_is_closed_and_synced_is_exported() {
    let mut subject = filled();
    assert!([-1, 16, 20].iter().all(|offset| subject.log.closed_segment(*offset).is_none()));
    assert!(subject.log.roll(19, NOW_MS).is_none());
    subject.writer.submit(subject.log.roll(20, NOW_MS).unwrap(), ());
    assert!(subject.log.closed_segment(16).is_none() && subject.log.closed_segment(15).is_some());
    subject.work().unwrap();
    assert_eq!(export(&subject, 16).snapshot, file(&subject, 20, "snapshot"));
    assert!(subject.log.roll(20, NOW_MS).is_none(), "an empty segment stays");
}

#[test]
fn missing_and_damaged_snapshots_are_built_again() {
    let (written, missing, damaged) = (filled(), without_snapshots(), restarted(filled()));
    damaged.disk.corrupt(&path(8, "snapshot"), |bytes| bytes[20] ^= 1);
    damaged.disk.corrupt(&path(12, "snapshot"), Vec::clear);
    for start in [0, 4, 8, 12] {
        assert_eq!(export(&missing, start).snapshot, file(&written, start + 4, "snapshot"));
        assert_eq!(export(&damaged, start).snapshot, file(&written, start + 4, "snapshot"));
    }
}

#[test]
fn producers_of_deleted_segments_stay_in_the_snapshots_that_are_built() {
    let (written, mut subject) = (filled(), without_snapshots());
    delete_local(&mut subject, 4);
    let before = subject.log.closed_segment(8).unwrap();
    let deleted = subject.log.delete_local_below(8, NOW_MS).unwrap();
    assert!(subject.log.closed_segment(8).unwrap().export().is_err(), "the snapshot at 8 is not written yet");
    deleted.rename().unwrap();
    assert!(before.export().is_err(), "the snapshot at 4 is gone");
    assert_eq!(export(&subject, 8).snapshot, file(&written, 12, "snapshot"));
}

#[test]
fn a_damaged_batch_is_not_exported() {
    // The offset, the length and a record of the first batch, and a record of the last one.
    for position in [7, 10, 100, file(&filled(), 4, "log").len() - 5] {
        let subject = restarted(filled());
        subject.disk.corrupt(&path(4, "log"), |bytes| bytes[position] ^= 1);
        let exported = subject.log.closed_segment(4).unwrap().export();
        assert!(matches!(exported, Err(LogFault::Malformed { .. })), "position {position}");
    }
}

#[test]
fn local_retention_takes_only_what_is_copied_and_committed() {
    let mut subject = filled();
    let by_age = |seconds: i64| Retention { ms: 1000 * seconds, bytes: -1 };
    let last_two = subject.log.view().bytes_from(12) as i64;
    for (retention, ends, expected) in [
        (Retention::UNLIMITED, (20, 16), (None, None)),
        (by_age(0), (20, 0), (None, None)),
        (by_age(0), (20, 11), (Some(8), None)),
        (by_age(0), (7, 16), (Some(4), None)),
        (by_age(0), (19, 16), (Some(16), None)),
        (by_age(0), (20, 16), (Some(16), Some(20))),
        // A follower rolls at other offsets than the leader that has copied.
        (by_age(0), (20, 20), (Some(16), Some(20))),
        (by_age(13), (20, 16), (Some(4), None)),
        (by_age(12), (20, 16), (Some(8), None)),
        (Retention { ms: -1, bytes: last_two }, (20, 16), (Some(12), None)),
        (Retention { ms: -1, bytes: last_two + 1 }, (20, 16), (Some(8), None)),
    ] {
        let LocalExpiry { point, roll_at } =
            subject.log.view().local_expiry(retention, NOW_MS + 20_000, ends.0, ends.1).unwrap();
        assert_eq!((point, roll_at), expected, "{retention:?} {ends:?}");
    }
    subject.log.advance_log_start(9);
    let expiry = subject.log.view().local_expiry(Retention::UNLIMITED, NOW_MS, 20, 0).unwrap();
    assert_eq!(expiry.point, Some(8), "segments below the log start need no copy");
}

#[test]
fn an_old_recovery_point_keeps_only_segments_above_the_log_start() {
    let mut subject = filled();
    subject.log.ends.recovery_point = 0;
    assert!(subject.log.delete_local_below(16, NOW_MS).is_none());
    subject.log.advance_log_start(9);
    delete_local(&mut subject, 16);
    assert_eq!(bases(&subject), [8, 12, 16]);
}

#[test]
fn a_local_deletion_keeps_the_log_start_the_epochs_and_the_active_segment() {
    let mut subject = filled();
    assert!(subject.log.delete_local_below(3, NOW_MS).is_none());
    let deleted = subject.log.delete_local_below(9, NOW_MS).unwrap();
    assert_eq!((starts(&subject), subject.log.view().log_start()), ((0, 8), 8));
    assert!(subject.log.delete_local_below(12, NOW_MS).is_none(), "the earlier files have their names");
    deleted.remove().unwrap();
    delete_local(&mut subject, 20);
    assert_eq!((starts(&subject), bases(&subject)), ((0, 16), vec![16]));
    assert_eq!(subject.log.epochs(), filled().log.epochs());
    assert!(subject.file_names().iter().all(|name| !name.starts_with('0') || name.contains("016.")));
    subject.log.advance_log_start(7);
    assert_eq!((starts(&subject), subject.log.epochs()[0]), ((7, 16), epochs(&[(1, 7)])[0]));
    subject.log.advance_log_start(17);
    assert_eq!(starts(&subject), (17, 17));
}

#[test]
fn a_segment_stays_until_its_epochs_are_durable() {
    let mut subject = filled();
    subject.submit("v20", None, false);
    subject.writer.turn().iter().for_each(|done| subject.log.advance(&done.progress));
    delete_local(&mut subject, 20);
    assert_eq!(bases(&subject), [16, 20]);
    subject.work().unwrap();
    delete_local(&mut subject, 20);
    assert_eq!(bases(&subject), [20]);
}

#[test]
fn a_full_disk_does_not_prevent_a_local_deletion() {
    let mut subject = without_snapshots();
    subject.disk.set_faults(Faults { space_left: Some(0), ..Faults::default() });
    delete_local(&mut subject, 8);
    assert!(file(&subject, 4, "log").is_empty());
}

#[test]
fn the_start_of_a_tiered_log_comes_from_the_checkpoint_alone() {
    for (is_tiered, checkpoint, expected) in
        [(true, 0, (0, 8)), (true, 7, (7, 8)), (true, 9, (9, 9)), (false, 7, (8, 8))]
    {
        for is_clean in [true, false] {
            let mut subject = filled();
            delete_local(&mut subject, 8);
            subject.checkpoint(Checkpoint::LogStart, checkpoint);
            subject.config.is_tiered = is_tiered;
            let subject = if is_clean { restarted(subject) } else { subject.reopen(false).0 };
            assert_eq!((starts(&subject), subject.log.ends().written.offset), (expected, 20));
            assert_eq!(subject.log.epochs()[0].start_offset, checkpoint);
            assert!(subject.log.knows_producer(9) || checkpoint > 8);
        }
    }
}

#[test]
fn a_crash_during_a_local_deletion_leaves_no_hole_and_loses_no_state_randomized() {
    let (whole, mut points) = (filled(), 0);
    for (mut subject, offset) in [(filled(), 4), (filled(), 16), (without_snapshots(), 12)] {
        subject.log.flush().into_iter().for_each(|op| subject.writer.submit(op, ()));
        subject.work().unwrap();
        subject.disk.record_crashes();
        delete_local(&mut subject, offset);
        let first = format!("{offset:020}");
        assert!(subject.file_names().iter().all(|name| *name > first), "files are left");
        for disk in subject.disk.take_crashes() {
            // Recovery does not read the segments below the recovery point, and rebuilds the aborts of the others.
            for (seed, recovery_point) in klamm_testing::random::seeds(0..6).zip([0, 16].into_iter().cycle())
            {
                let cut = Subject::after_cut(&disk, &subject.config, seed);
                cut.checkpoint(Checkpoint::RecoveryPoint, recovery_point);
                for after in [cut.reopen(false).0, Subject::after_cut(&disk, &subject.config, seed)] {
                    let (log_start, local) = starts(&after);
                    assert!(log_start == 0 && local <= offset);
                    assert_eq!(bases(&after), bases(&whole)[local as usize / 4..]);
                    assert_eq!(after.values(), whole.values()[local as usize..]);
                    assert_eq!(aborted(&after), aborted(&whole)[local as usize / 4..]);
                    assert_eq!(after.log.epochs(), whole.log.epochs());
                    assert!(after.log.knows_producer(9));
                    points += 1;
                }
            }
        }
    }
    assert!(points > 500, "{points} points");
}

#[test]
fn a_crash_during_a_local_deletion_leaves_no_segment_without_its_transaction_index_randomized() {
    let mut subject = restarted(filled());
    subject.disk.record_crashes();
    delete_local(&mut subject, 16);
    for disk in subject.disk.take_crashes() {
        for seed in klamm_testing::random::seeds(0..8) {
            let cut = disk.fork();
            cut.power_cut(seed);
            let files = cut.image(Path::new("/data/t-0"));
            let has = |suffix| [0, 4, 8, 12, 16].map(|offset| files.contains_key(&path(offset, suffix)));
            assert!(has("log").is_sorted(), "{:?}", has("log"));
            assert!(has("log").iter().zip(has("txnindex")).all(|(log, index)| !log || index));
        }
    }
}

/// The state of `filled` at offset 12, in the middle of a transaction.
fn remote_beginning() -> LogBeginning {
    let ExportedSegment { epochs, snapshot, .. } = export(&filled(), 8);
    LogBeginning { offset: 12, log_start: 2, epochs, snapshot: Some(snapshot) }
}

/// A follower with the first six records of another history.
fn short() -> Subject {
    let mut subject = Subject::with(filled().config);
    (0..6).for_each(|n| subject.append(&format!("old{n}")));
    subject
}

fn check_beginning(subject: &mut Subject) {
    assert_eq!((bases(subject), subject.log.ends().written.offset), (vec![12], 12));
    assert_eq!(subject.log.epochs(), epochs(&[(0, 2), (1, 6)]));
    assert!(subject.log.knows_producer(9));
    assert_eq!(subject.log.last_stable_offset(subject.log.ends().written).offset, 11);
    subject.epoch = 2;
    submit_transactional(subject, None);
    subject.work().unwrap();
    assert_eq!(aborted(subject), [11]);
}

#[test]
fn a_log_continues_after_a_remote_segment_and_so_does_its_copy() {
    let (mut subject, mut copy) = (short(), short());
    assert_eq!(subject.log.beginning().unwrap(), LogBeginning::at(0));
    subject.log.truncate_fully(&remote_beginning(), NOW_MS).unwrap().remove().unwrap();
    assert_eq!(
        subject.log.beginning().unwrap(),
        LogBeginning { epochs: epochs(&[(0, 2), (1, 6)]), ..remote_beginning() }
    );
    copy.log.truncate_fully(&subject.log.beginning().unwrap(), NOW_MS).unwrap().remove().unwrap();
    copy.checkpoint(Checkpoint::LogStart, 2);
    for subject in [&mut subject, &mut restarted(copy)] {
        assert_eq!(starts(subject), (2, 12));
        check_beginning(subject);
    }
}

#[test]
fn a_crash_during_a_remote_beginning_leaves_a_prefix_or_the_whole_beginning_randomized() {
    let (mut subject, mut seen) = (short(), [false; 3]);
    let old = subject.values();
    subject.disk.record_crashes();
    let deleted = subject.log.truncate_fully(&remote_beginning(), NOW_MS).unwrap();
    let during = subject.disk.take_crashes();
    subject.checkpoint(Checkpoint::RecoveryPoint, 12);
    subject.checkpoint(Checkpoint::LogStart, 2);
    deleted.remove().unwrap();
    for (index, disk) in during.iter().chain(&subject.disk.take_crashes()).enumerate() {
        for seed in klamm_testing::random::seeds(0..8) {
            let mut after = Subject::after_cut(disk, &subject.config, seed);
            let end = after.log.ends().written.offset;
            seen[usize::from(end > 0) + usize::from(end == 12)] = true;
            if end == 12 {
                check_beginning(&mut after);
                continue;
            }
            assert!(index < during.len(), "a beginning is durable when the call returns");
            assert_eq!((starts(&after), after.values()), ((0, 0), old[..end as usize].to_vec()));
            assert_eq!((after.log.latest_epoch(), after.log.producers().len()), ((end > 0).then_some(0), 0));
            // Another history must not find the producers of the beginning.
            (end..12).for_each(|n| after.append(&format!("new{n}")));
            assert!(!restarted(after).log.knows_producer(9));
        }
    }
    assert_eq!(seen, [true; 3]);
}

#[test]
fn a_truncation_below_the_first_segment_empties_the_log_at_its_start() {
    for (offset, expected) in [(1, (1, 1, 1)), (7, (3, 3, 3)), (8, (3, 8, 8)), (9, (3, 8, 9))] {
        let mut subject = filled();
        subject.log.advance_log_start(3);
        delete_local(&mut subject, 8);
        subject.log.truncate_to(offset, NOW_MS).unwrap().unwrap().remove().unwrap();
        let ends = subject.log.ends();
        assert_eq!((ends.log_start, ends.local_log_start, ends.written.offset), expected);
        let kept = if offset < 8 { Vec::new() } else { epochs(&[(0, 3), (1, 6)]) };
        assert_eq!((subject.log.epochs(), subject.log.knows_producer(9)), (&kept[..], offset >= 8));
    }
}

#[test]
fn lost_epochs_of_remote_records_are_put_in_front() {
    let mut subject = filled();
    delete_local(&mut subject, 8);
    subject.checkpoint(Checkpoint::LogStart, 2);
    subject.log.close().unwrap();
    subject.disk.corrupt(Path::new("/data/t-0/leader-epoch-checkpoint"), Vec::clear);
    let (mut subject, _) = subject.reopen(true);
    subject.log.prepend_epochs(&epochs(&[(2, 7), (4, 8)]));
    assert_eq!(subject.log.epochs(), epochs(&[(1, 8), (2, 12), (3, 18)]));
    subject.log.prepend_epochs(&epochs(&[(0, 0), (1, 6)]));
    assert_eq!(restarted(subject).log.epochs(), epochs(&[(0, 2), (1, 6), (2, 12), (3, 18)]));
}
