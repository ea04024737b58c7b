//! Truncated logs, also after crashes.

use super::LogBeginning;
use crate::testing::{NOW_MS, Subject};
use crate::{Checkpoint, LogFault, ReadError};

/// Ten batches in three segments or more, the epoch changing at offset 5.
fn filled() -> Subject {
    let mut subject = Subject::new();
    for n in 0..10 {
        subject.epoch = n / 5;
        subject.submit(&format!("old{n}"), Some(n), false);
        subject.work().unwrap();
    }
    assert!(subject.log.segment_base_offsets().count() >= 3);
    subject
}

fn old(count: usize) -> Vec<String> {
    (0..count).map(|n| format!("old{n}")).collect()
}

fn truncate(subject: &mut Subject, offset: i64) {
    let deleted = subject.log.truncate_to(offset, NOW_MS).unwrap().expect("something to truncate");
    subject.checkpoint(Checkpoint::RecoveryPoint, subject.log.ends().recovery_point);
    deleted.remove().unwrap();
}

#[test]
fn the_log_ends_where_it_was_cut_and_goes_on() {
    for offset in 0..10 {
        let mut subject = filled();
        truncate(&mut subject, offset);
        let ends = subject.log.ends();
        assert_eq!((ends.assigned.offset, ends.written.offset), (offset, offset));
        assert!(ends.recovery_point <= ends.durable && ends.durable <= offset);
        assert_eq!(subject.values(), old(offset as usize));
        let producer = subject.log.producers().next().map(|(_, entry)| entry.last_sequence());
        assert_eq!(producer, (offset > 0).then_some(offset as i32 - 1));
        assert_eq!(subject.log.latest_epoch(), (offset > 0).then_some((offset as i32 - 1) / 5));
        assert!(subject.file_names().iter().all(|name| !name.ends_with(".deleted")));
        subject.epoch = 2;
        for n in 0..6 {
            subject.append(&format!("new{n}"));
        }
        let mut expected = old(offset as usize);
        expected.extend((0..6).map(|n| format!("new{n}")));
        assert_eq!(subject.values(), expected, "cut at {offset}");
        subject.log.close().unwrap();
        let (subject, recovery) = subject.reopen(true);
        assert_eq!(recovery, Default::default());
        assert_eq!(subject.values(), expected, "cut at {offset}");
    }
}

#[test]
fn removed_records_can_be_kept_if_there_is_space() {
    use crate::disk::sim::Faults;
    let bytes = |subject: &Subject| -> Vec<u8> {
        let files = subject.disk.image(std::path::Path::new("/data/t-0")).into_iter();
        let files =
            files.filter(|(path, _)| path.extension().is_some_and(|it| it == "log" || it == "truncated"));
        files.flat_map(|(_, bytes)| bytes).collect()
    };
    for offset in 0..10 {
        let mut subject = filled();
        let before = bytes(&subject);
        let (deleted, are_kept) = subject.log.truncate_keeping(offset, NOW_MS).unwrap();
        deleted.unwrap().remove().unwrap();
        subject.disk.power_cut(1);
        let (subject, _) = subject.reopen(false);
        assert_eq!((are_kept, subject.values()), (true, old(offset as usize)));
        assert!(bytes(&subject) == before, "cut at {offset}");
    }
    let mut subject = filled();
    subject.disk.set_faults(Faults { space_left: Some(100), ..Faults::default() });
    assert!(!subject.log.truncate_keeping(1, NOW_MS).unwrap().1);
    assert_eq!(subject.values(), old(1));
}

#[test]
fn a_crash_at_any_operation_leaves_one_history_randomized() {
    let mut points = 0;
    for offset in 0..10 {
        let mut subject = filled();
        let plain = subject.log.config().clone();
        // Where gaps are allowed, nothing hides the hole that a truncation might leave.
        let compacted = crate::LogConfig { compact: true, ..plain.clone() };
        subject.disk.record_crashes();
        truncate(&mut subject, offset);
        let during = subject.disk.take_crashes();
        subject.epoch = 2;
        (0..6).for_each(|n| subject.append(&format!("new{n}")));
        let after = subject.disk.take_crashes();
        drop(subject);
        let during = during.iter().map(|disk| (disk, false));
        for (disk, is_over) in during.chain(after.iter().map(|disk| (disk, true))) {
            for seed in klamm_testing::random::seeds(0..4) {
                let config = if is_over { &plain } else { &compacted };
                let subject = Subject::after_cut(disk, config, seed);
                check_history(&subject, offset as usize, is_over);
                points += 1;
            }
        }
    }
    assert!(points > 1000, "{points} points");
}

/// Old records up to the cut and new ones behind it; while the truncation is not over, any number of old ones.
fn check_history(subject: &Subject, cut: usize, is_over: bool) {
    let values = subject.values();
    let old_count = values.iter().take_while(|value| value.starts_with("old")).count();
    assert_eq!(values[..old_count], old(old_count), "cut at {cut}");
    let new: Vec<String> = (0..values.len() - old_count).map(|n| format!("new{n}")).collect();
    assert_eq!(values[old_count..], new, "cut at {cut}");
    assert!(!is_over || old_count <= cut, "{values:?} after a cut at {cut}");
    assert!(new.is_empty() || old_count == cut, "{values:?} after a cut at {cut}");
    let sequence = subject.log.producers().next().map_or(-1, |(_, entry)| entry.last_sequence());
    assert_eq!(sequence, old_count as i32 - 1, "{values:?} after a cut at {cut}");
}

#[test]
fn a_batch_goes_whole_and_a_truncation_behind_the_end_changes_nothing() {
    let mut subject = filled();
    assert!(subject.log.truncate_to(10, NOW_MS).unwrap().is_none());
    subject.log.begin_leader_epoch(7);
    assert!(subject.log.truncate_to(12, NOW_MS).unwrap().is_none());
    assert_eq!((subject.log.latest_epoch(), subject.values().len()), (Some(1), 10));
}

#[test]
fn what_was_on_its_way_for_the_old_history_says_nothing() {
    let mut subject = filled();
    subject.submit("late", None, true);
    subject.writer.turn().iter().for_each(|done| subject.log.advance(&done.progress));
    let late = subject.writer.sync_turn();
    subject.submit("later", None, true);
    subject.writer.turn().iter().for_each(|done| subject.log.advance(&done.progress));
    truncate(&mut subject, 4);
    let ends = subject.log.ends();
    late.iter().for_each(|done| subject.log.advance(&done.progress));
    subject.work().unwrap();
    assert_eq!(subject.log.ends(), ends);
    subject.append("new");
    assert_eq!(subject.log.ends().written.offset, 5);
}

#[test]
fn readers_with_an_old_view_are_told_to_look_again() {
    let mut subject = filled();
    let view = subject.log.view();
    truncate(&mut subject, 2);
    let mut outdated = 0;
    for offset in 0..10 {
        match view.read(offset, 1000, view.written(), true) {
            // Before the cut, or in a segment whose file is still open.
            Ok(_) => assert!(!(2..4).contains(&offset)),
            Err(ReadError::Outdated) => outdated += 1,
            Err(error) => panic!("{offset}: {error:?}"),
        }
    }
    assert!(outdated >= 2);
}

#[test]
fn everything_can_go() {
    for (start, log_start) in [(0, None), (3, None), (25, None), (25, Some(20))] {
        let mut subject = filled();
        let deleted = subject
            .log
            .truncate_fully(
                &LogBeginning { log_start: log_start.unwrap_or(start), ..LogBeginning::at(start) },
                NOW_MS,
            )
            .unwrap();
        let ends = subject.log.ends();
        assert_eq!((ends.log_start, ends.written.offset), (log_start.unwrap_or(start), start));
        subject.checkpoint(Checkpoint::RecoveryPoint, ends.recovery_point);
        subject.checkpoint(Checkpoint::LogStart, ends.log_start);
        deleted.remove().unwrap();
        assert_eq!((subject.log.epochs().len(), subject.log.producers().len()), (0, 0));
        subject.disk.power_cut(1);
        let (mut subject, _) = subject.reopen(false);
        assert_eq!(subject.log.ends().written.offset, start);
        subject.append("new");
        assert_eq!(
            subject.log.view().read(start, 1000, subject.log.ends().written, true).unwrap().start.offset,
            start
        );
    }
}

#[test]
fn a_disk_that_refuses_takes_the_log_offline() {
    use crate::disk::sim::Faults;
    let mut subject = filled();
    let at = subject.disk.operations() + 2;
    subject.disk.set_faults(Faults { fail_at: [at].into(), ..Faults::default() });
    assert!(matches!(subject.log.truncate_to(2, NOW_MS), Err(LogFault::Disk(_))));
    assert!(subject.log.is_offline());
    assert!(subject.log.truncate_to(2, NOW_MS).is_err());
}

#[test]
fn a_new_log_that_begins_at_a_later_offset_has_a_durable_topic_id() {
    let mut subject = Subject::new();
    subject.log.truncate_fully(&LogBeginning::at(7), NOW_MS).unwrap();
    for seed in 0..20 {
        let disk = subject.disk.fork();
        disk.power_cut(seed);
        let dirs = crate::LogDir::open(std::sync::Arc::new(disk), "/data").unwrap().partition_dirs().unwrap();
        assert!(matches!(&dirs[..], [dir] if dir.topic_id.is_some()), "{seed}: {dirs:?}");
    }
}
