//! Deleting old segments (Kafka: `UnifiedLog.deleteOldSegments`).
//!
//! The steps that read timestamps and rename files do not hold the partition's lock:
//!
//! 1. [`LogView::retention_point`](crate::LogView::retention_point) decides, without the lock.
//! 2. The log-start checkpoint gets the new start, durably: a log start that a client has seen never goes back.
//! 3. [`Log::delete_below`] removes the segments from the log, under the lock.
//! 4. [`DeletedSegments::rename`] renames the files, and [`DeletedSegments::remove`] removes them later.
//!
//! A crash after any of them leaves segments below the log start at most, which the next round deletes.
//!
//! [`Log::delete_local_below`] leaves the log start, so no checkpoint tells recovery which segments are deleted. Their files
//! therefore go in order, each durably before the next: a crash must not leave a hole. The epochs and the producers of
//! their records are still needed, so both are durable before.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};

use klamm_base::owned::Mutex;

use super::Log;
use super::export::ClosedSegment;
use crate::disk::OpenMode;
use crate::fault::{DiskFault, DiskOp, LogFault};
use crate::files::log_files::{LogFiles, UNNUMBERED};
use crate::format::file_name::{FileKind, FileName, Suffix};
use crate::segment::Segment;
use crate::writer::{LogQueue, OpKind, WriteOp};

/// Segments that are no longer part of their log. Views that were made before can still read them.
#[derive(Debug)]
pub struct DeletedSegments {
    pub(super) log_queue: Arc<LogQueue>,
    pub(super) segments: Vec<Arc<Segment>>,
    pub(super) snapshots: Vec<i64>,
    /// The first segment that remains.
    pub(super) first: Arc<Segment>,
    pub(super) is_renamed: AtomicBool,
    /// The log files must be renamed one after the other.
    pub(super) is_ordered: bool,
    /// The last of them, until the producer snapshots after all of them are durable.
    pub(super) snapshot_source: Mutex<Option<ClosedSegment>>,
    /// Number of segments whose files are deleted.
    pub(super) removed: AtomicUsize,
}

impl Log {
    /// Raises the log start (DeleteRecords, retention); lower values change nothing. Returns true when it moved. The caller
    /// keeps it at or below the high watermark.
    pub fn advance_log_start(&mut self, offset: i64) -> bool {
        if offset <= self.ends.log_start {
            return false;
        }
        assert!(
            offset <= self.ends.written.offset,
            "log start {offset} of {} beyond its end {:?}",
            self.topic_partition,
            self.ends.written
        );
        self.ends.log_start = offset;
        self.ends.local_log_start = self.ends.local_log_start.max(offset);
        self.epochs_changed |= self.epochs.truncate_from_start(offset);
        self.producers.on_log_start(offset);
        self.update_first_unstable();
        true
    }

    /// Takes all segments that end at or below `offset` out of the log and raises the log start to the first one left.
    /// When that is all of them, a new one is begun: submit the op to the writer before the lock is released. `None`
    /// when no segment ends there.
    pub fn delete_below(&mut self, offset: i64, now_ms: i64) -> Option<(DeletedSegments, Option<WriteOp>)> {
        let deleted = self.take_below(offset, now_ms)?;
        self.advance_log_start(self.segments[0].base_offset());
        Some(deleted)
    }

    /// Like [`Log::delete_below`] for closed segments that are in remote storage: only the local log start moves, and
    /// at most to the recovery point or the log start, whichever is later. Does nothing until the files of earlier
    /// deletions are renamed.
    pub fn delete_local_below(&mut self, offset: i64, now_ms: i64) -> Option<DeletedSegments> {
        if self.is_deleting() {
            return None;
        }
        // The epochs of records below the log start need not be durable.
        let limit = offset.min(self.ends.recovery_point.max(self.ends.log_start));
        let start = self.segment_base_offsets().take_while(|base| *base <= limit).last()?;
        let last = self.closed_segment(start - 1)?;
        let (deleted, _no_roll) = self.take_below(start, now_ms)?;
        self.ends.local_log_start = self.ends.local_log_start.max(start);
        if self.producers.snapshots().first() != Some(&start) {
            self.producers.set_snapshots([&[start], self.producers.snapshots()].concat());
        }
        // Those that are missing are written first.
        let mut snapshots: Vec<i64> = deleted.segments.iter().map(|segment| segment.base_offset()).collect();
        snapshots.extend(&deleted.snapshots);
        snapshots.sort_unstable();
        snapshots.dedup();
        Some(DeletedSegments {
            is_ordered: true,
            snapshot_source: Mutex::new(Some(last)),
            snapshots,
            ..deleted
        })
    }

    /// Whether files of deleted segments still have their names. A truncation would leave them behind.
    pub fn is_deleting(&self) -> bool {
        self.log_queue.home().pending_deletions.load(Ordering::Acquire) > 0
    }

    /// Closes the active segment if it ends at `end`, so that it can be compacted or copied to remote storage. Submit the op
    /// to the writer before the lock is released.
    pub fn roll(&mut self, end: i64, now_ms: i64) -> Option<WriteOp> {
        let is_due =
            self.active.size > 0 && self.ends.assigned.offset == end && self.ends.written.offset == end;
        is_due.then(|| {
            let mut roll = self.roll_at(end, now_ms);
            // Soon no batch has the state of the producers any more, so this roll always needs a snapshot.
            roll.snapshot = roll.snapshot.or_else(|| self.producers.take_snapshot());
            WriteOp { log_queue: self.log_queue.clone(), kind: OpKind::Roll(Box::new(roll)) }
        })
    }

    fn take_below(&mut self, offset: i64, now_ms: i64) -> Option<(DeletedSegments, Option<WriteOp>)> {
        let offset = offset.min(self.ends.written.offset);
        let roll = self.roll(offset, now_ms);
        let ends_below = self.segments.windows(2).take_while(|pair| pair[1].base_offset() <= offset).count();
        if ends_below == 0 {
            return None;
        }
        let removed: Vec<Arc<Segment>> = Arc::make_mut(&mut self.segments).drain(..ends_below).collect();
        let new_start = self.segments[0].base_offset();
        assert!(
            new_start <= offset,
            "invariant 51: the deletion of {} below {offset} takes segments up to {new_start}",
            self.topic_partition
        );
        self.log_queue.home().pending_deletions.fetch_add(1, Ordering::AcqRel);
        removed.iter().for_each(|segment| segment.outdate());
        self.log_queue.forget(&removed, Some(new_start));
        let snapshots = self.producers.drop_snapshots(|snapshot| snapshot < new_start);
        Some((self.deleted(removed, snapshots, false), roll))
    }
}

impl DeletedSegments {
    /// Renames all files to `.deleted`, durably, unless that is done. Without the partition's lock; the log-start checkpoint
    /// must have the new start by then, else a crash could bring deleted offsets back.
    pub fn rename(&self) -> Result<(), LogFault> {
        self.keep_snapshots()?;
        if self.is_renamed.load(Ordering::Acquire) || !self.log_queue.owns_files() {
            return Ok(());
        }
        let _io = self.log_queue.exclusive();
        self.log_queue.give_up_segments(&self.segments)?;
        let home = self.log_queue.home();
        // The name of the first remaining segment must be durable before the others are deleted. Otherwise a crash
        // could leave no segment, or only a later one, and the log would start there.
        if self.first.size() == 0 {
            self.first.file(OpenMode::CreateOrOpen)?;
            self.log_queue.names_changed();
        }
        self.log_queue.sync_file_names()?;
        for segment in &self.segments {
            if self.is_ordered {
                segment.rename_log_deleted(UNNUMBERED)?;
            }
            segment.rename_deleted(UNNUMBERED)?;
        }
        rename_snapshots(home, &self.snapshots)?;
        home.sync_dir()?;
        if !self.is_renamed.swap(true, Ordering::AcqRel) {
            home.pending_deletions.fetch_sub(1, Ordering::AcqRel);
        }
        Ok(())
    }

    fn keep_snapshots(&self) -> Result<(), LogFault> {
        let mut source = self.snapshot_source.lock();
        source.as_mut().map_or(Ok(()), |last| last.keep_snapshots(&self.log_queue))?;
        *source = None;
        Ok(())
    }

    /// Removes the renamed files; due `file.delete.delay.ms` after the rename, so that readers have finished.
    pub fn remove(&self) -> Result<(), LogFault> {
        self.remove_some(usize::MAX).map(drop)
    }

    /// Removes at most `most` segments; false when some are left.
    pub fn remove_some(&self, most: usize) -> Result<bool, LogFault> {
        // Maybe there was no descriptor for it before.
        self.rename()?;
        for segment in self.segments.iter().skip(self.removed.load(Ordering::Relaxed)).take(most) {
            segment.remove_deleted()?;
            self.removed.fetch_add(1, Ordering::Relaxed);
        }
        if self.removed.load(Ordering::Relaxed) < self.segments.len() {
            return Ok(false);
        }
        for snapshot in &self.snapshots {
            let name = FileName::new(*snapshot, FileKind::ProducerSnapshot);
            let name = FileName { suffix: Some(Suffix::Deleted), ..name };
            self.log_queue.home().remove_file(&name.to_string())?;
        }
        Ok(true)
    }

    /// Bytes of the deleted segments.
    pub fn size_in_bytes(&self) -> u64 {
        self.segments.iter().map(|segment| u64::from(segment.size())).sum()
    }
}

/// Renames producer snapshots to `.deleted`; their names are not durable yet.
pub(super) fn rename_snapshots(home: &LogFiles, offsets: &[i64]) -> Result<(), LogFault> {
    let dir = home.dir();
    for offset in offsets {
        let name = FileName::new(*offset, FileKind::ProducerSnapshot);
        let from = dir.join(name.to_string());
        let to = dir.join(FileName { suffix: Some(Suffix::Deleted), ..name }.to_string());
        match home.disk().rename(&from, &to) {
            Err(error) if error.kind() != std::io::ErrorKind::NotFound => {
                return Err(DiskFault::new(DiskOp::Rename, from, error).into());
            }
            _ => {}
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use super::DeletedSegments;
    use crate::testing::{NOW_MS, Subject};
    use crate::{Checkpoint, LogConfig};

    const HOUR_MS: i64 = 3_600_000;

    fn filled(config: LogConfig) -> Subject {
        let small = Subject::new().log.config().clone();
        let (segment_bytes, index_interval_bytes) = (small.segment_bytes, small.index_interval_bytes);
        let mut subject = Subject::with(LogConfig { segment_bytes, index_interval_bytes, ..config });
        (0..10).for_each(|n| subject.append(&format!("v{n}")));
        assert!(subject.log.segment_base_offsets().count() >= 3);
        subject
    }

    fn point(subject: &Subject, now_ms: i64, high_watermark: i64) -> Option<i64> {
        subject.log.view().retention_point(subject.log.config(), now_ms, high_watermark).unwrap()
    }

    /// One round as the node does it, its files renamed.
    fn round(subject: &mut Subject, now_ms: i64) -> Option<DeletedSegments> {
        let point = point(subject, now_ms, subject.log.ends().written.offset)?;
        subject.checkpoint(Checkpoint::LogStart, point);
        let (deleted, roll) = subject.log.delete_below(point, now_ms)?;
        roll.into_iter().for_each(|op| subject.writer.submit(op, ()));
        deleted.rename().unwrap();
        subject.work().unwrap();
        Some(deleted)
    }

    fn hour() -> LogConfig {
        LogConfig { retention_ms: HOUR_MS, ..LogConfig::default() }
    }

    #[test]
    fn an_expired_log_rolls_and_goes_on_empty() {
        let mut subject = filled(hour());
        assert!(round(&mut subject, NOW_MS + HOUR_MS).is_none());
        let deleted = round(&mut subject, NOW_MS + HOUR_MS + 1).unwrap();
        let ends = subject.log.ends();
        assert_eq!((ends.log_start, ends.written.offset, subject.log.size_in_bytes()), (10, 10, 0));
        assert!(subject.file_names().iter().any(|name| name.ends_with(".log.deleted")));
        deleted.remove().unwrap();
        let mut names = subject.file_names();
        names.retain(|name| name.ends_with(".log") || name.contains("deleted"));
        assert_eq!(names, ["00000000000000000010.log"]);
        // An empty log has nothing to delete.
        assert!(round(&mut subject, NOW_MS + 3 * HOUR_MS).is_none());
        subject.append("next");
        assert_eq!(subject.log.ends().written.offset, 11);
        assert_eq!(subject.values(), ["next"]);
    }

    #[test]
    fn a_size_is_kept_and_nothing_goes_above_the_high_watermark() {
        let mut subject = filled(LogConfig { retention_bytes: 700, ..LogConfig::default() });
        let second = subject.log.segment_base_offsets().nth(1).unwrap();
        assert_eq!(point(&subject, NOW_MS, second - 1), None);
        assert_eq!(point(&subject, NOW_MS, second), Some(second));
        round(&mut subject, NOW_MS).unwrap();
        let size = subject.log.size_in_bytes();
        // Another segment of four batches or so would have been too much.
        assert!((700..1400).contains(&size), "{size}");
    }

    #[test]
    fn policies_decide() {
        for (delete, compact, goes) in
            [(true, false, 10), (true, true, 10), (false, true, 0), (false, false, 0)]
        {
            let mut subject = filled(LogConfig { delete, compact, ..hour() });
            let expected = (goes > 0).then_some(goes);
            assert_eq!(point(&subject, NOW_MS + 2 * HOUR_MS, 10), expected, "{delete} {compact}");
            // Segments below the log start are deleted under every policy.
            let second = subject.log.segment_base_offsets().nth(1).unwrap();
            subject.log.advance_log_start(second);
            assert_eq!(point(&subject, NOW_MS, 10), Some(second));
        }
    }

    #[test]
    fn a_segment_that_compaction_emptied_is_as_old_as_its_file() {
        let config = LogConfig { compact: true, ..hour() };
        let mut subject = filled(config);
        subject.log.close().unwrap();
        let second = subject.log.segment_base_offsets().nth(1).unwrap();
        let name = format!("/data/t-0/{second:020}.log");
        subject.disk.corrupt(Path::new(&name), |bytes| bytes.clear());
        let (subject, _) = subject.reopen(true);
        assert_eq!(point(&subject, NOW_MS + 2 * HOUR_MS, 10), Some(10));
    }

    #[test]
    fn a_late_flush_does_not_bring_a_snapshot_back() {
        let mut subject = Subject::with(LogConfig { segment_bytes: 600, ..hour() });
        for n in 0..10 {
            subject.submit(&format!("v{n}"), Some(n), false);
        }
        subject.writer.turn().iter().for_each(|done| subject.log.advance(&done.progress));
        round(&mut subject, NOW_MS + 2 * HOUR_MS).unwrap().remove().unwrap();
        let names = subject.file_names();
        let snapshots: Vec<_> = names.iter().filter(|name| name.contains("snapshot")).collect();
        assert_eq!(snapshots, ["00000000000000000010.snapshot"]);
    }

    #[test]
    fn a_crash_after_a_deletion_skips_no_records_that_were_still_unwritten() {
        let mut subject = Subject::new();
        (0..4).for_each(|n| subject.append(&format!("v{n}")));
        (4..10).for_each(|n| subject.submit(&format!("v{n}"), None, false));
        assert_eq!(subject.log.segment_base_offsets().collect::<Vec<_>>(), [0, 4, 8]);
        subject.checkpoint(Checkpoint::LogStart, 4);
        subject.log.delete_below(4, NOW_MS).unwrap().0.rename().unwrap();
        let ends = subject.reopen(false).0.log.ends();
        assert_eq!((ends.log_start, ends.written.offset), (4, 4));
    }

    #[test]
    fn a_crash_at_any_operation_takes_nothing_back_randomized() {
        let mut points = 0;
        for deleted_records in [0, 2, 5, 10] {
            let mut subject = filled(hour());
            subject.work().unwrap();
            subject.log.flush().into_iter().for_each(|op| subject.writer.submit(op, ()));
            subject.work().unwrap();
            subject.disk.record_crashes();
            let mut seen = Vec::new();
            // Clients may have seen the log start that was in memory when the power failed.
            let note = |subject: &Subject, seen: &mut Vec<_>| {
                let start = subject.log.ends().log_start;
                seen.extend(subject.disk.take_crashes().into_iter().map(|disk| (disk, start)));
            };
            subject.checkpoint(Checkpoint::LogStart, deleted_records);
            note(&subject, &mut seen);
            subject.log.advance_log_start(deleted_records);
            let point = point(&subject, NOW_MS + 2 * HOUR_MS, 10).unwrap();
            subject.checkpoint(Checkpoint::LogStart, point);
            note(&subject, &mut seen);
            let (deleted, roll) = subject.log.delete_below(point, NOW_MS).unwrap();
            roll.into_iter().for_each(|op| subject.writer.submit(op, ()));
            deleted.rename().unwrap();
            subject.work().unwrap();
            deleted.remove().unwrap();
            subject.submit("new", None, true);
            subject.work().unwrap();
            note(&subject, &mut seen);
            let config = subject.log.config().clone();
            for (disk, start) in seen {
                for seed in klamm_testing::random::seeds(0..4) {
                    let subject = Subject::after_cut(&disk, &config, seed);
                    let ends = subject.log.ends();
                    assert!(ends.log_start >= start, "{} after {start}", ends.log_start);
                    assert!(ends.log_start <= 10 && ends.written.offset >= 10, "{ends:?}");
                    let expected = (ends.log_start..10).map(|n| format!("v{n}")).collect::<Vec<_>>();
                    assert_eq!(subject.values()[..expected.len()], expected);
                    points += 1;
                }
            }
        }
        assert!(points > 200, "{points} points");
    }
}
