//! The write-ahead log with real logs on a simulated disk. `tests/it/crash` has it in random workloads.

use std::collections::BTreeSet;
use std::path::Path;

use klamm_base::{TopicPartition, Uuid};

use crate::disk::Disk;
use crate::disk::sim::{Faults, Loss, SimDisk};
use crate::testing::{NOW_MS, Subject, open, tp};
use crate::{
    AppendContext, AppendOrigin, Appended, Checkpoint, Log, LogConfig, LogDir, LogFault, Malformed, Writer,
};

/// A log whose directory is durable, so that its next small appends go through the write-ahead log.
fn begun(mut subject: Subject) -> Subject {
    commit(&mut subject, "first").unwrap();
    subject
}

/// Appends with a sync. Rolled segments are not flushed.
fn commit(subject: &mut Subject, value: &str) -> Result<(), LogFault> {
    subject.submit(value, None, true);
    let mut done = subject.writer.turn();
    while subject.writer.has_sync_work() {
        done.extend(subject.writer.sync_turn());
    }
    done.iter().for_each(|done| subject.log.advance(&done.progress));
    done.into_iter().find_map(|done| done.progress.fault).map_or(Ok(()), Err)?;
    assert_eq!(subject.log.durable_end(), subject.log.ends().assigned);
    Ok(())
}

fn after_losing(loss: Loss, disk: &SimDisk, config: &LogConfig) -> Subject {
    let disk = disk.fork();
    disk.power_cut_losing(loss, 1);
    Subject::opened(disk, config.clone(), false).0
}

fn surviving(subject: &Subject) -> Vec<String> {
    after_losing(Loss::Everything, &subject.disk, &subject.config).values()
}

fn wal_files(disk: &SimDisk) -> usize {
    disk.image(Path::new("/data/klamm-wal")).len()
}

/// Appends one batch to each log and syncs them. Returns the number of disk operations after the writes.
fn commit_to_all(subject: &Subject, logs: &mut [Log]) -> u64 {
    let (writer, (header, batch)) = (Writer::new(), subject.batch("a", None));
    let context = AppendContext { origin: AppendOrigin::Client, leader_epoch: 0, now_ms: NOW_MS, sync: true };
    for (number, log) in logs.iter_mut().enumerate() {
        let Ok(Appended::New { op, .. }) = log.append(&header, batch.clone(), &context) else {
            panic!("refused")
        };
        writer.submit(op, number);
    }
    writer.turn();
    let before = subject.disk.operations();
    writer.sync_turn().iter().for_each(|done| logs[done.owner].advance(&done.progress));
    assert!(logs.iter().all(|log| log.durable_end() == log.ends().assigned));
    subject.disk.operations() - before
}

#[test]
fn any_number_of_logs_share_one_sync() {
    let mut subject = begun(Subject::new());
    commit(&mut subject, "creates the file").unwrap();
    let create = |partition| {
        let name = TopicPartition::new("u", partition);
        subject.dir.create_log(name, Uuid([2; 16]), open(&subject.config, false)).unwrap().0
    };
    let mut logs: Vec<Log> = (0..300).map(create).collect();
    assert_eq!(commit_to_all(&subject, &mut logs), 1, "new directories share a sync of the file system");
    assert_eq!(commit_to_all(&subject, &mut logs), 2, "one write and one sync");
    for is_checkpointed in [false, true] {
        if is_checkpointed {
            subject.dir.wal().close().unwrap();
        }
        let disk = subject.disk.fork();
        disk.power_cut_losing(Loss::Everything, 0);
        let dir = LogDir::open(std::sync::Arc::new(disk), "/data").unwrap();
        assert_eq!(dir.replayed().map(|replayed| replayed.segments), (!is_checkpointed).then_some(301));
        let end = |found| dir.open_log(found, open(&subject.config, false)).unwrap().0.ends().written.offset;
        assert_eq!(dir.partition_dirs().unwrap().iter().map(end).collect::<Vec<_>>(), [2; 301]);
    }
}

#[test]
fn a_crash_at_any_write_or_sync_loses_no_committed_record() {
    let mut subject = begun(Subject::new());
    subject.dir.wal().set_file_bytes(1600);
    subject.disk.record_crashes();
    let mut committed = vec!["first".to_owned()];
    for n in 0..36 {
        // Every seventh is large.
        let value = format!("v{n}").repeat(if n % 7 == 6 { 80 } else { 1 });
        commit(&mut subject, &value).unwrap();
        if subject.dir.wal().is_checkpoint_due() {
            subject.dir.wal().checkpoint().unwrap();
        }
        for disk in subject.disk.take_crashes() {
            for loss in Loss::ALL {
                let found = after_losing(loss, &disk, &subject.config).values();
                assert!(found.starts_with(&committed), "{loss:?} during append {n}: {found:?}");
            }
        }
        committed.push(value);
    }
    assert_eq!((surviving(&subject), wal_files(&subject.disk)), (committed, 1));
}

#[test]
fn a_crash_during_the_replay_loses_no_committed_record() {
    let mut subject = begun(Subject::new());
    (0..9).for_each(|n| commit(&mut subject, &format!("v{n}")).unwrap());
    let disk = subject.disk.fork();
    disk.power_cut_losing(Loss::Everything, 0);
    disk.record_crashes();
    assert!(LogDir::open(std::sync::Arc::new(disk.clone()), "/data").unwrap().replayed().is_some());
    for crash in disk.take_crashes().iter().chain([&disk]) {
        for loss in Loss::ALL {
            assert_eq!(after_losing(loss, crash, &subject.config).values(), subject.values(), "{loss:?}");
        }
    }
}

#[test]
fn records_that_were_appended_without_a_sync_become_durable_with_the_next_one() {
    let mut subject = begun(Subject::new());
    subject.append("unsynced");
    commit(&mut subject, "synced").unwrap();
    assert_eq!(surviving(&subject), ["first", "unsynced", "synced"]);
}

#[test]
fn a_small_append_does_not_overtake_the_sync_of_a_large_one() {
    let mut subject = begun(Subject::with(LogConfig::default()));
    for value in ["large".repeat(60_000), "small".to_owned()] {
        subject.submit(&value, None, true);
        subject.writer.turn();
    }
    subject.writer.sync_turn().iter().for_each(|done| subject.log.advance(&done.progress));
    assert_eq!((subject.log.ends().durable, surviving(&subject).len()), (3, 3));
    assert_eq!(wal_files(&subject.disk), 0);
}

#[test]
fn truncated_records_do_not_come_back() {
    let mut subject = begun(Subject::new());
    commit(&mut subject, "old").unwrap();
    // This one waits for its sync during the truncation.
    subject.submit("older", None, true);
    subject.writer.turn().iter().for_each(|done| subject.log.advance(&done.progress));
    subject.log.truncate_to(1, NOW_MS).unwrap();
    commit(&mut subject, "new").unwrap();
    assert_eq!(surviving(&subject), ["first", "new"]);
}

#[test]
fn deleted_segments_do_not_come_back() {
    let mut subject = begun(Subject::new());
    (0..9).for_each(|n| commit(&mut subject, &format!("v{n}")).unwrap());
    let start = subject.log.segment_base_offsets().last().unwrap();
    subject.checkpoint(Checkpoint::LogStart, start);
    subject.log.delete_below(start, NOW_MS).unwrap().0.remove().unwrap();
    let after = after_losing(Loss::Everything, &subject.disk, &subject.config);
    assert_eq!(after.log.segment_base_offsets().collect::<Vec<_>>(), [start]);
    assert_eq!(after.values(), subject.values());
}

#[test]
fn a_new_partition_gets_no_records_of_a_deleted_one_with_its_name() {
    let mut subject = begun(Subject::new());
    commit(&mut subject, "old").unwrap();
    let deleted = subject.dir.mark_deleted(subject.log.give_up(), Uuid([9; 16])).unwrap();
    subject.dir.remove_deleted(&deleted, usize::MAX).unwrap();
    subject.log = subject.dir.create_log(tp(), Uuid([2; 16]), open(&subject.config, false)).unwrap().0;
    commit(&mut subject, "new").unwrap();
    assert_eq!(surviving(&subject), ["new"]);
}

#[test]
fn without_a_checkpoint_the_files_are_limited_and_appends_sync_their_segments() {
    let mut subject = begun(Subject::new());
    subject.dir.wal().set_file_bytes(1600);
    (0..80).for_each(|n| commit(&mut subject, &format!("v{n}")).unwrap());
    assert_eq!((wal_files(&subject.disk), surviving(&subject).len()), (4, 81));
}

#[test]
fn without_space_for_the_copy_an_append_syncs_its_segment() {
    let mut subject = begun(Subject::new());
    subject.disk.set_faults(Faults { space_left: Some(200), ..Faults::default() });
    commit(&mut subject, "no copy").unwrap();
    subject.disk.set_faults(Faults::default());
    commit(&mut subject, "copied").unwrap();
    assert_eq!(surviving(&subject), ["first", "no copy", "copied"]);
}

#[test]
fn whichever_operation_fails_no_committed_record_is_lost_and_no_sync_is_repeated() {
    for failing in 1..60 {
        let mut subject = begun(Subject::new());
        subject.dir.wal().set_file_bytes(1600);
        let fail_at = BTreeSet::from([subject.disk.operations() + failing]);
        subject.disk.set_faults(Faults { fail_at, ..Faults::default() });
        let mut committed = 1;
        while commit(&mut subject, "v").is_ok() {
            committed += 1;
            if subject.dir.wal().checkpoint().is_err() {
                let operations = subject.disk.operations();
                assert!(
                    subject.dir.wal().checkpoint().is_err() && subject.dir.write_clean_shutdown(1).is_err()
                );
                assert_eq!(subject.disk.operations(), operations, "operation {failing}");
                break;
            }
        }
        assert!(surviving(&subject).len() >= committed, "operation {failing}");
    }
}

#[test]
fn a_clean_stop_removes_the_log() {
    let mut subject = begun(Subject::new());
    commit(&mut subject, "a").unwrap();
    assert_eq!(wal_files(&subject.disk), 1);
    subject.log.close().unwrap();
    subject.dir.write_clean_shutdown(1).unwrap();
    let after = after_losing(Loss::Everything, &subject.disk, &subject.config);
    assert_eq!((after.dir.replayed(), after.values().len()), (None, 2));
}

#[test]
fn a_damaged_log_is_refused_and_kept() {
    let mut subject = begun(Subject::new());
    ["a", "b"].into_iter().for_each(|value| commit(&mut subject, value).unwrap());
    let disk = subject.disk.fork();
    let path = disk.image(Path::new("/data/klamm-wal")).into_keys().next().unwrap();
    disk.corrupt(&path, |bytes| bytes[50] ^= 1);
    let refused = LogDir::open(std::sync::Arc::new(disk.clone()), "/data").unwrap_err();
    assert!(
        matches!(refused, LogFault::Malformed { why: Malformed::BadGroup { position: 0 }, .. }),
        "{refused}"
    );
    assert_eq!(wal_files(&disk), 1);
}

#[test]
fn many_logs_are_synced_one_by_one_where_the_file_system_has_no_sync() {
    let (subject, disk) = (Subject::new(), SimDisk::new());
    disk.sync_only_files();
    let dir = LogDir::open(std::sync::Arc::new(disk.clone()), "/data").unwrap();
    let create = |partition| {
        dir.create_log(TopicPartition::new("u", partition), Uuid([2; 16]), open(&subject.config, false))
            .unwrap()
            .0
    };
    let mut logs: Vec<Log> = (0..300).map(create).collect();
    (0..2).for_each(|_| _ = commit_to_all(&subject, &mut logs));
    dir.wal().checkpoint_all().unwrap();
    disk.power_cut_losing(Loss::Everything, 0);
    let dir = LogDir::open(std::sync::Arc::new(disk), "/data").unwrap();
    assert_eq!(dir.replayed().map(|replayed| replayed.bytes), Some(0));
    let end = |found| dir.open_log(found, open(&subject.config, false)).unwrap().0.ends().written.offset;
    assert_eq!(dir.partition_dirs().unwrap().iter().map(end).collect::<Vec<_>>(), [2; 300]);
}

#[test]
fn a_write_without_space_does_not_block_checkpoints() {
    let mut subject = begun(Subject::new());
    (0..5).for_each(|n| commit(&mut subject, &format!("v{n}")).unwrap());
    subject.disk.set_faults(Faults { space_left: Some(0), ..Faults::default() });
    assert!(commit(&mut subject, "refused").unwrap_err().is_out_of_space());
    subject.dir.wal().checkpoint_all().unwrap();
    assert_eq!(surviving(&subject).len(), 6);
}

#[test]
fn the_segments_of_a_deleted_partition_are_closed_before_they_are_removed() {
    let mut subject = begun(Subject::new());
    commit(&mut subject, "old").unwrap();
    let deleted = subject.dir.mark_deleted(subject.log.give_up(), Uuid([9; 16])).unwrap();
    subject.dir.remove_deleted(&deleted, usize::MAX).unwrap();
    let state = subject.dir.wal().state.lock();
    assert!(state.in_current.is_empty() && state.in_sealed.is_empty());
}

#[test]
fn a_segment_that_another_program_has_removed_is_not_restored() {
    for (removed, left) in [(0, 4..10), (8, 0..8)] {
        let mut subject = begun(Subject::new());
        (1..9).for_each(|n| commit(&mut subject, &format!("v{n}")).unwrap());
        if removed > 0 {
            subject.dir.wal().checkpoint_all().unwrap();
        }
        commit(&mut subject, "v9").unwrap();
        let all = subject.values();
        subject.disk.remove_file(Path::new(&format!("/data/t-0/{removed:020}.log"))).unwrap();
        let after = after_losing(Loss::Nothing, &subject.disk, &subject.config);
        assert_eq!((after.dir.replayed().unwrap().removed, &after.values()[..]), (1, &all[left]));
        subject.dir.wal().checkpoint_all().unwrap();
    }
}

#[test]
fn records_survive_that_are_committed_after_a_failed_sync_and_a_restart() {
    let mut subject = begun(Subject::with(LogConfig::default()));
    let fail_at = BTreeSet::from([subject.disk.operations() + 2]);
    subject.disk.set_faults(Faults { fail_at, ..Faults::default() });
    assert!(commit(&mut subject, &"large".repeat(60_000)).is_err());
    subject.disk.kill();
    let (mut subject, _) = subject.reopen(false);
    commit(&mut subject, "after").unwrap();
    assert_eq!(surviving(&subject), ["first", &"large".repeat(60_000), "after"]);
}

/// Leaves as many current files as commits at the same time would.
fn open_files(subject: &Subject, count: usize) {
    let wal = subject.dir.wal();
    let files: Vec<_> = (0..count).map(|_| wal.next_file().unwrap().unwrap()).collect();
    wal.state.lock().current.extend(files);
}

#[test]
fn the_entries_of_a_log_may_be_spread_over_many_files() {
    let mut subject = begun(Subject::new());
    open_files(&subject, 7);
    let mut committed = vec!["first".to_owned()];
    for n in 0..10 {
        committed.push(format!("v{n}"));
        commit(&mut subject, &format!("v{n}")).unwrap();
        assert_eq!(surviving(&subject), committed);
    }
    subject.disk.record_crashes();
    for files in [7, 4] {
        subject.dir.wal().checkpoint_all().unwrap();
        assert_eq!(wal_files(&subject.disk), files, "those that were not needed for a period are removed");
    }
    for disk in subject.disk.take_crashes() {
        for loss in Loss::ALL {
            assert_eq!(after_losing(loss, &disk, &subject.config).values(), committed, "{loss:?}");
        }
    }
}

#[test]
fn threads_that_write_and_sync_at_once_report_only_durable_records() {
    use klamm_base::lock::Mutex;

    let subject = Subject::with(LogConfig::default());
    subject.dir.wal().set_file_bytes(2 << 20);
    let create = |partition| {
        let name = TopicPartition::new("u", partition);
        Mutex::new(subject.dir.create_log(name, Uuid([2; 16]), open(&subject.config, false)).unwrap().0)
    };
    let logs: Vec<_> = (0..8).map(create).collect();
    let writer = Writer::for_workers(16);
    // The large one bypasses the write-ahead log, and two of the next size begin a further commit.
    let batches = [100, 140_000, 270_000].map(|size| subject.batch(&"x".repeat(size), None));
    let context = AppendContext { origin: AppendOrigin::Client, leader_epoch: 0, now_ms: NOW_MS, sync: true };
    let report = |done: Vec<crate::Done<usize>>| {
        done.iter().for_each(|done| logs[done.owner].lock().advance(&done.progress));
    };
    let work = |thread: usize| {
        for step in 0..16 {
            let number = (thread + step) % logs.len();
            let (header, batch) = &batches[step % 3];
            let mut log = logs[number].lock();
            let Ok(Appended::New { op, .. }) = log.append(header, batch.clone(), &context) else {
                panic!("refused")
            };
            writer.submit(op, number);
            drop(log);
            std::iter::from_fn(|| writer.try_turn(crate::Writes::All)).for_each(report);
            while step % 4 == 3 && writer.has_sync_work() {
                report(writer.sync_turn());
            }
            subject.dir.wal().checkpoint().unwrap();
        }
    };
    std::thread::scope(|scope| (0..4).for_each(|thread| drop(scope.spawn(move || work(thread)))));
    assert!(logs.iter().all(|log| log.lock().durable_end().offset == 8), "no work is left behind");

    let disk = subject.disk.fork();
    disk.power_cut_losing(Loss::Everything, 0);
    let dir = LogDir::open(std::sync::Arc::new(disk), "/data").unwrap();
    let end = |found| dir.open_log(found, open(&subject.config, false)).unwrap().0.ends().written.offset;
    assert_eq!(dir.partition_dirs().unwrap().iter().map(end).sum::<i64>(), 64);
}
