//! What a second crash may rely on after the first one.

use std::ops::Range;

use crate::disk::Disk;
use crate::format::end_mark;
use crate::testing::{NOW_MS, Subject, tp};
use crate::{Checkpoint, LogConfig, OpenLog};

#[test]
fn a_segment_that_recovery_synced_is_scanned_again() {
    // No index entry but the one that a segment ends with.
    let config = LogConfig { segment_bytes: 600, ..LogConfig::default() };
    let mut subject = Subject::with(config.clone());
    (0..4).for_each(|n| subject.append(&format!("v{n}")));
    let Subject { disk, dir, log, .. } = subject;
    drop(log);
    let open = OpenLog {
        config: config.clone(),
        clean: false,
        recovery_point: 0,
        log_start: 0,
        now_ms: NOW_MS,
        seed: 1,
        sync_recovered: true,
    };
    let found = dir.partition_dir(&tp()).unwrap().unwrap();
    let (log, _) = dir.open_log(&found, open).unwrap();
    assert_eq!(log.ends().durable, 4);
    let mut subject = Subject { disk, dir, log, config, ..Subject::new() };
    subject.checkpoint(Checkpoint::RecoveryPoint, subject.log.ends().recovery_point);
    // The next batch begins a segment exactly where recovery ended; the one before is not flushed yet.
    subject.submit("next", None, false);
    subject.writer.turn();
    assert_eq!(subject.log.segment_base_offsets().collect::<Vec<_>>(), [0, 4]);
    let (subject, _) = subject.reopen(false);
    let newest = subject.log.view().max_timestamp().unwrap().map(|found| found.offset);
    assert_eq!(newest, Some(0));
}

#[test]
fn a_log_that_ends_at_its_recovery_point_keeps_its_newest_timestamp() {
    // No index entry but the one that a segment ends with.
    let mut subject = Subject::with(LogConfig { segment_bytes: 600, ..LogConfig::default() });
    (0..3).for_each(|n| subject.append(&format!("v{n}")));
    subject.log.close().unwrap();
    subject.checkpoint(Checkpoint::RecoveryPoint, 3);
    let size = subject.log.size_in_bytes() as usize;
    subject.append(&"lost".repeat(20));
    assert_eq!(subject.log.segment_base_offsets().count(), 1);
    let name = std::path::Path::new("/data/t-0/00000000000000000000.log");
    subject.disk.corrupt(name, |bytes| bytes.truncate(size + 9));
    let (mut subject, recovery) = subject.reopen(false);
    assert_eq!((recovery.scanned_segments, subject.values().len()), (1, 3));
    // The next batch begins a segment at the recovery point; the one before is not flushed yet.
    subject.submit(&"next".repeat(100), None, false);
    subject.writer.turn();
    assert_eq!(subject.log.segment_base_offsets().collect::<Vec<_>>(), [0, 3]);
    let (subject, _) = subject.reopen(false);
    let newest = subject.log.view().max_timestamp().unwrap().map(|found| found.offset);
    assert_eq!(newest, Some(0));
}

#[test]
fn a_log_that_ends_at_its_recovery_point_keeps_its_epochs() {
    let epochs = std::path::Path::new("/data/t-0/leader-epoch-checkpoint");
    let mut subject = Subject::new();
    subject.append("first");
    subject.log.close().unwrap();
    let old = subject.disk.image(std::path::Path::new("/data/t-0"))[epochs].clone();
    subject.epoch += 1;
    subject.append("second");
    subject.log.close().unwrap();
    let newest = subject.log.latest_epoch();
    // A power cut takes the new checkpoint of the epochs, which is written after the batches.
    subject.disk.corrupt(epochs, |bytes| *bytes = old);
    subject.checkpoint(Checkpoint::RecoveryPoint, 2);
    let (subject, recovery) = subject.reopen(false);
    assert_eq!((recovery.scanned_segments, subject.log.latest_epoch()), (1, newest));
}

#[test]
fn what_was_not_written_to_since_its_recovery_point_is_not_scanned() {
    let mut subject = Subject::new();
    (0..6).for_each(|n| subject.submit(&format!("v{n}"), Some(n), false));
    subject.work().unwrap();
    subject.log.close().unwrap();
    let closed = subject.log.ends().recovery_point;
    subject.checkpoint(Checkpoint::RecoveryPoint, closed);
    let names = subject.file_names();
    let (subject, recovery) = subject.reopen(false);
    assert_eq!((closed, recovery.scanned_segments), (6, 0));
    assert_eq!((subject.log.ends().durable, subject.values().len()), (6, 6));
    assert_eq!(subject.file_names(), names);
    assert_eq!(subject.log.producers().next().map(|(_, entry)| entry.last_sequence()), Some(5));
    let Subject { disk, dir, log, config, .. } = subject;
    drop(log);
    let operations = disk.operations();
    let open = OpenLog {
        config: config.clone(),
        clean: false,
        recovery_point: 6,
        log_start: 0,
        now_ms: NOW_MS,
        seed: 1,
        sync_recovered: true,
    };
    let (log, _) = dir.open_log(&dir.partition_dir(&tp()).unwrap().unwrap(), open).unwrap();
    assert_eq!((log.ends().durable, log.ends().recovery_point), (6, 6));
    assert_eq!(disk.operations(), operations, "there was nothing to sync");
    let mut subject = Subject { disk, dir, log, config, ..Subject::new() };
    // One batch more, and it is.
    subject.append("more");
    let (subject, recovery) = subject.reopen(false);
    assert_eq!((recovery.scanned_segments, subject.values().len()), (1, 7));
}

#[test]
fn index_entries_of_lost_batches_are_not_believed() {
    let mut subject = Subject::with(LogConfig::default());
    (0..3).for_each(|n| subject.append(&format!("v{n}")));
    subject.log.close().unwrap();
    let size = subject.log.size_in_bytes() as usize;
    subject.checkpoint(Checkpoint::RecoveryPoint, 3);
    subject.stamp += 1;
    (3..6).for_each(|n| subject.append(&format!("v{n}")));
    subject.log.close().unwrap();
    let name = std::path::Path::new("/data/t-0/00000000000000000000.log");
    subject.disk.corrupt(name, |bytes| bytes.truncate(size));
    let (subject, recovery) = subject.reopen(false);
    assert_eq!(recovery.scanned_segments, 1);
    assert_eq!((subject.log.ends().written.offset, subject.values().len()), (3, 3));
}

#[test]
fn a_log_that_lacks_what_was_promised_is_refused_and_left_alone() {
    let mut subject = Subject::new();
    (0..10).for_each(|n| subject.append(&format!("v{n}")));
    let (disk, config) = (subject.disk.clone(), subject.config.clone());
    let bases: Vec<i64> = subject.log.segment_base_offsets().collect();
    assert!(bases.len() >= 3);
    drop(subject);
    let open = |disk: &crate::disk::sim::SimDisk, promised: i64| {
        let dir = crate::LogDir::open(std::sync::Arc::new(disk.clone()), "/data").unwrap();
        let found = dir.partition_dir(&tp()).unwrap().unwrap();
        let open = OpenLog {
            config: config.clone(),
            clean: false,
            recovery_point: 0,
            log_start: 0,
            now_ms: NOW_MS,
            seed: 1,
            sync_recovered: false,
        };
        dir.open_promised_log(&found, open, promised).map(|(log, _)| log.ends().written.offset)
    };
    let path = |base: i64| std::path::PathBuf::from(format!("/data/t-0/{base:020}.log"));
    let flip = |bytes: &mut Vec<u8>| *bytes.last_mut().unwrap() ^= 1;
    type Damage = Box<dyn Fn(&crate::disk::sim::SimDisk)>;
    // What is damaged, and how much of the log is left in front of it.
    let (second, third) = (bases[1], bases[2]);
    let damages: [(Damage, i64); 3] = [
        (Box::new(move |disk| disk.corrupt(&path(second), flip)), third - 1),
        (Box::new(move |disk| disk.corrupt(&path(third), |bytes| bytes.truncate(10))), third),
        (
            Box::new(move |disk| {
                crate::Disk::remove_file(disk, &path(second)).unwrap();
            }),
            second,
        ),
    ];
    assert_eq!(open(&disk.fork(), 10).unwrap(), 10);
    for (damage, good) in damages {
        let disk = disk.fork();
        damage(&disk);
        let before = disk.image(std::path::Path::new("/data/t-0"));
        for promised in good + 1..=10 {
            assert!(matches!(open(&disk, promised), Err(crate::LogFault::Malformed { .. })), "{promised}");
            let mut after = disk.image(std::path::Path::new("/data/t-0"));
            after.retain(|path, _| before.contains_key(path));
            assert!(before.iter().all(|(path, bytes)| {
                path.extension().is_none_or(|kind| kind != "log") || after.get(path) == Some(bytes)
            }));
        }
        assert_eq!(open(&disk, good).unwrap(), good);
    }
}

#[test]
fn snapshots_of_no_use_wait_for_a_roll_and_spare_those_that_are_new() {
    let mut subject = Subject::new();
    (0..6).for_each(|n| subject.submit(&format!("v{n}"), Some(n), false));
    subject.work().unwrap();
    subject.log.close().unwrap();
    subject.append("more");
    let (mut subject, recovery) = subject.reopen(false);
    assert_eq!(recovery.scanned_segments, 2);
    let has =
        |subject: &Subject, offset: i64| subject.file_names().contains(&format!("{offset:020}.snapshot"));
    // The snapshot of the close is between the base offsets; that of the second segment was written again.
    assert!(has(&subject, 4) && has(&subject, 6));
    (7..12).for_each(|n| subject.append(&format!("v{n}")));
    assert!(has(&subject, 4) && has(&subject, 8) && !has(&subject, 6));
}

#[test]
fn a_segment_that_begins_inside_another_does_not_set_the_end_back() {
    for content in [&b""[..], b"bytes that are not a batch"] {
        let mut subject = Subject::new();
        (0..10).for_each(|n| subject.append(&format!("v{n}")));
        let stray = std::path::Path::new("/data/t-0/00000000000000000009.log");
        let file = crate::Disk::open(&subject.disk, stray, crate::disk::OpenMode::CreateOrTruncate).unwrap();
        file.write_at(content, 0).unwrap();
        let (subject, _) = subject.reopen(false);
        assert_eq!(subject.log.ends().written.offset, 10);
        // Nothing is scanned now, so the last segment says where the log ends.
        let (mut subject, recovery) = subject.reopen(true);
        assert_eq!((recovery.scanned_segments, subject.log.ends().written.offset), (0, 10));
        subject.append("v10");
        assert_eq!(subject.values(), (0..=10).map(|n| format!("v{n}")).collect::<Vec<_>>());
    }
}

/// A closed log of three batches, with `shift` added to the base offsets of those in `moved`.
fn with_offsets_moved(moved: Range<usize>, shift: i64, compact: bool) -> Subject {
    let mut subject = Subject::with(LogConfig { compact, ..LogConfig::default() });
    (0..3).for_each(|n| subject.append(&format!("v{n}")));
    subject.log.close().unwrap();
    let size = subject.log.size_in_bytes() as usize / 3;
    subject.disk.corrupt(std::path::Path::new("/data/t-0/00000000000000000000.log"), |bytes| {
        for index in moved {
            klamm_records::patch::set_base_offset(&mut bytes[index * size..], index as i64 + shift);
        }
    });
    subject
}

fn end_after_start(subject: Subject, recovery_point: i64, clean: bool) -> i64 {
    subject.checkpoint(Checkpoint::RecoveryPoint, recovery_point);
    subject.reopen(clean).0.log.ends().written.offset
}

#[test]
fn a_flipped_bit_in_a_base_offset_does_not_make_a_log_longer() {
    for (clean, compact) in [(false, false), (false, true), (true, false), (true, true)] {
        assert_eq!(end_after_start(with_offsets_moved(1..2, 4, compact), 3, clean), 1);
        assert_eq!(end_after_start(with_offsets_moved(2..3, 4, compact), 3, clean), 2);
    }
    assert_eq!(end_after_start(with_offsets_moved(2..3, 1 << 30, false), 0, false), 2);
    assert_eq!(end_after_start(with_offsets_moved(1..2, 0x0110, false), 3, false), 1);
}

#[test]
fn a_gap_that_compaction_explains_is_kept() {
    // A log that is not compacted may have been so before.
    for (first, recovery_point, clean) in [(1, 0, false), (2, 0, false), (2, 0, true), (2, 7, true)] {
        let subject = with_offsets_moved(first..3, 4, false);
        subject.disk.remove_file(std::path::Path::new("/data/t-0/00000000000000000000.index")).unwrap();
        assert_eq!(end_after_start(subject, recovery_point, clean), 7);
    }
    assert_eq!(end_after_start(with_offsets_moved(2..3, 1 << 30, true), 0, false), 3 + (1 << 30));
}

#[test]
fn a_power_cut_leaves_no_hole_in_a_compacted_log() {
    check_power_cuts_while_rolling(|_| ());
}

#[test]
fn a_power_cut_leaves_no_hole_where_the_cleaner_has_closed_a_segment() {
    check_power_cuts_while_rolling(|subject| {
        let end = subject.log.ends().written.offset;
        if end % 3 == 0 {
            subject.writer.submit(subject.log.roll(end, crate::testing::NOW_MS).unwrap(), ());
        }
    });
}

fn check_power_cuts_while_rolling(after_append: fn(&mut Subject)) {
    let mut subject = Subject::with(LogConfig { compact: true, segment_bytes: 600, ..LogConfig::default() });
    let values: Vec<String> = (0..14).map(|n| format!("v{n}")).collect();
    subject.log.log_queue().sync_names().unwrap();
    subject.disk.record_crashes();
    for value in &values {
        subject.submit(value, None, false);
        // No roll is finished, so all segments stay unsynced.
        subject.writer.turn().iter().for_each(|done| subject.log.advance(&done.progress));
        after_append(&mut subject);
    }
    subject.work().unwrap();
    let has_marks =
        |subject: &Subject| subject.file_names().iter().any(|name| end_mark::parse(name).is_some());
    assert!(!has_marks(&subject));
    for disk in subject.disk.take_crashes() {
        for seed in 0..10 {
            let restarted = Subject::after_cut(&disk, &subject.config, seed);
            let end = restarted.log.ends().assigned.offset as usize;
            assert_eq!(restarted.values(), values[..end], "seed {seed}");
            assert!(!has_marks(&restarted));
        }
    }
}

#[test]
fn a_truncation_into_a_gap_is_not_taken_for_a_lost_end() {
    let mut subject = Subject::with(LogConfig { compact: true, segment_bytes: 600, ..LogConfig::default() });
    let copy = |subject: &mut Subject, offset: i64, value: &str| {
        let mut bytes = subject.batch(value, None).1.to_vec();
        // The offset is outside the checksum.
        bytes[..8].copy_from_slice(&offset.to_be_bytes());
        let header = klamm_records::BatchHeader::parse(&bytes).unwrap();
        subject.submit_from(crate::AppendOrigin::Replication, (header, bytes.into()), false);
        subject.writer.turn().iter().for_each(|done| subject.log.advance(&done.progress));
    };
    copy(&mut subject, 0, "first");
    copy(&mut subject, 10, "cut");
    subject.log.truncate_to(5, crate::testing::NOW_MS).unwrap().unwrap().remove().unwrap();
    // The batch begins a new segment. The old one ends at offset 5, but its last batch at 1.
    let large = "v".repeat(500);
    copy(&mut subject, 5, &large);
    assert_eq!(subject.log.segment_base_offsets().count(), 2);

    let (restarted, _) = subject.reopen(false);
    assert_eq!(restarted.log.ends().assigned.offset, 6);
}
