//! Truncates the end of a log (Kafka: `UnifiedLog.truncateTo`, `truncateFullyAndStartAt`): a follower removes records
//! that its leader does not have.
//!
//! No other change removes records from the end. It is durable when the call returns, and goes from the end towards the
//! start, so that a crash leaves a prefix of the old log. Pending work of
//! the writer for the removed part (syncs, flushes of rolled segments) is dropped with the log's queue.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicUsize};

use super::beginning::LogBeginning;
use super::retention::{DeletedSegments, rename_snapshots};
use super::syncs::SyncState;
use super::{ActiveSegment, Log, new_segment, roll_jitter};
use crate::disk::OpenMode;
use crate::epochs::EpochCache;
use crate::fault::{DiskFault, DiskOp, LogFault};
use crate::files::log_files::{LogFiles, replace_file};
use crate::format::file_name::{FileKind, FileName};
use crate::log::producer_load::ProducerLoad;
use crate::offset::LogOffset;
use crate::segment::Segment;

/// Suffix of the files of [`Log::truncate_keeping`] and [`Log::truncate_fully_keeping`].
const KEPT: &str = "truncated";

/// Where the last segment that stays is cut.
struct Cut {
    /// Index among the log's segments.
    index: usize,
    /// Bytes that stay.
    position: u32,
    /// The log's new end.
    end: i64,
}

impl Log {
    /// Removes everything from `offset` on; a batch that contains `offset` is removed completely. Nothing but epochs that
    /// begin there is lost when the log ends before. Returns what lies renamed on the disk, to be
    /// [removed](DeletedSegments::remove) after `file.delete.delay.ms`; `None` when the log ended before `offset`.
    ///
    /// Blocks on the disk. All appends have been written and [reported](Log::advance), and none may come meanwhile. The
    /// recovery-point checkpoint must be written before the next append: the recovery point may have gone back. The
    /// same holds for the log start (Kafka too), when `offset` lies below it. The high watermark is the caller's to lower.
    ///
    /// # Errors
    /// The log is offline. After a fault in the last steps it has its new [ends](Log::ends) already, so the caller must lower
    /// the high watermark in this case too.
    pub fn truncate_to(&mut self, offset: i64, now_ms: i64) -> Result<Option<DeletedSegments>, LogFault> {
        self.truncate(offset, None, now_ms)
    }

    /// Like [`Log::truncate_to`], but keeps the removed records in files `*.truncated`. Also returns whether all are kept: the
    /// end of the segment that is cut needs space for a copy.
    pub fn truncate_keeping(
        &mut self,
        offset: i64,
        now_ms: i64,
    ) -> Result<(Option<DeletedSegments>, bool), LogFault> {
        let mut are_kept = true;
        Ok((self.truncate(offset, Some(&mut are_kept), now_ms)?, are_kept))
    }

    fn truncate(
        &mut self,
        offset: i64,
        kept: Option<&mut bool>,
        now_ms: i64,
    ) -> Result<Option<DeletedSegments>, LogFault> {
        assert!(offset >= 0, "{} cannot end at {offset}", self.topic_partition);
        if offset >= self.ends.assigned.offset {
            // A leader that never appended may have noted an epoch that begins where the log ends.
            self.epochs_changed |= self.epochs.truncate_from_end(self.ends.assigned.offset);
            return Ok(None);
        }
        if offset < self.segments[0].base_offset() {
            // The records in remote storage before `offset` remain part of the log, and the leader knows their state.
            let beginning = LogBeginning::at(offset.min(self.ends.log_start));
            return self.restart_at(&beginning, kept.is_some(), now_ms).map(Some);
        }
        self.with_lane_taken(|log| {
            let cut = log.find_cut(offset)?;
            assert!(
                cut.end <= offset,
                "invariant 14: a truncation to {offset} keeps records up to {}",
                cut.end
            );
            let removed = log.segments[cut.index + 1..].to_vec();
            log.log_queue.give_up_segments(&log.segments[cut.index..])?;
            remove_from_end(log.log_queue.home(), &removed, kept.is_some())?;
            if let Some(kept) = kept {
                *kept = log.keep_end(&cut)?;
            }
            let shortened = log.cut_file(&cut)?;
            let snapshots = log.producers.drop_snapshots(|snapshot| snapshot > cut.end);
            rename_snapshots(log.log_queue.home(), &snapshots)?;
            // A stale file may have the name of a snapshot that was never written, because its flush is dropped now.
            log.log_queue.remove_stale_snapshots(0)?;
            // New segments may have the same names.
            log.log_queue.home().sync_dir()?;
            log.log_queue.forget(&log.segments[cut.index..], None);
            // The flush of a roll may be dropped before it has written the last index entries.
            for segment in log.segments[..cut.index].iter().filter(|segment| segment.has_index_tail()) {
                log.log_queue.touched(segment, false);
            }
            log.log_queue.touched(&shortened, false);
            let segments = Arc::make_mut(&mut log.segments);
            segments.truncate(cut.index);
            segments.push(shortened);
            log.end_at(cut.end, now_ms)?;
            Ok(log.deleted(removed, snapshots, true))
        })
        .map(Some)
    }

    /// Removes everything and continues with `beginning`, as a follower does whose log ends before its leader's begins.
    /// For the rest see [`Log::truncate_to`].
    pub fn truncate_fully(
        &mut self,
        beginning: &LogBeginning,
        now_ms: i64,
    ) -> Result<DeletedSegments, LogFault> {
        self.restart_at(beginning, false, now_ms)
    }

    /// Like [`Log::truncate_fully`], but renames the segments to `*.truncated`, which needs no space.
    pub fn truncate_fully_keeping(
        &mut self,
        beginning: &LogBeginning,
        now_ms: i64,
    ) -> Result<DeletedSegments, LogFault> {
        self.restart_at(beginning, true, now_ms)
    }

    fn restart_at(
        &mut self,
        beginning: &LogBeginning,
        keeps: bool,
        now_ms: i64,
    ) -> Result<DeletedSegments, LogFault> {
        let LogBeginning { offset, log_start, .. } = *beginning;
        assert!(0 <= log_start && log_start <= offset, "{log_start} cannot begin a log at {offset}");
        self.with_lane_taken(|log| {
            let home = log.log_queue.home().clone();
            let removed = log.segments.to_vec();
            log.log_queue.give_up_segments(&removed)?;
            remove_from_end(&home, &removed, keeps)?;
            let snapshots = log.producers.drop_snapshots(|_| true);
            rename_snapshots(&home, &snapshots)?;
            log.log_queue.remove_stale_snapshots(0)?;
            // The leader may have other batches at these offsets, and the log could not be asked about them any more.
            log.producers.forgotten.truncate(0);
            log.log_queue.write_forgotten(log.producers.forgotten.take_change())?;
            log.write_beginning(beginning)?;
            let first = new_segment(&home, offset, &log.config);
            // Its name has the log's next offset.
            first.file(OpenMode::CreateOrTruncate)?;
            // Checkpoints will count the offset as synced, so the topic id of a new directory must be synced too.
            log.log_queue.names_changed();
            log.log_queue.sync_names()?;
            log.log_queue.forget(&removed, Some(offset));
            log.log_queue.touched(&first, false);
            log.segments = Arc::new(vec![first]);
            log.ends.log_start = log_start;
            log.ends.local_log_start = offset;
            log.ends.durable = offset;
            log.ends.recovery_point = offset;
            log.end_at(offset, now_ms)?;
            Ok(log.deleted(removed, snapshots, true))
        })
    }

    /// Makes epochs and producers durable before the first segment exists, which would be wrong without them.
    fn write_beginning(&mut self, beginning: &LogBeginning) -> Result<(), LogFault> {
        if let Some(bytes) = &beginning.snapshot {
            let home = self.log_queue.home();
            let name = FileName::new(beginning.offset, FileKind::ProducerSnapshot);
            replace_file(&**home.disk(), &home.dir().join(name.to_string()), bytes)?;
            self.producers.set_snapshots(vec![beginning.offset]);
        }
        self.epochs = EpochCache::new(beginning.epochs.clone());
        self.epochs.truncate_from_end(beginning.offset);
        self.epochs.truncate_from_start(beginning.log_start);
        self.log_queue.write_epochs(self.epochs.entries())
    }

    /// Does disk work without concurrent writes to this log. Results of earlier writes are ignored afterwards.
    fn with_lane_taken<T>(
        &mut self,
        work: impl FnOnce(&mut Log) -> Result<T, LogFault>,
    ) -> Result<T, LogFault> {
        let assigned = self.ends.assigned.offset;
        let written = self.ends.written.offset;
        assert_eq!(assigned, written, "{} is truncated with writes on their way", self.topic_partition);
        let old = self.log_queue.clone();
        let _io = old.exclusive();
        if let Some(fault) = old.home().fault() {
            return Err(fault.clone());
        }
        self.log_queue = Arc::new(old.successor());
        self.truncations += 1;
        // The flushes that would have removed them are dropped.
        let settled = self.log_queue.settle_end_marks();
        settled.and_then(|()| work(self)).inspect_err(|fault| old.home().fail(fault.clone()))
    }

    fn find_cut(&self, offset: i64) -> Result<Cut, LogFault> {
        let below = self.segments.partition_point(|segment| segment.base_offset() <= offset);
        let index = below - 1;
        let segment = &self.segments[index];
        let (position, end) = match segment.find(offset, segment.size())? {
            Some(head) => (head.position, offset.min(head.base_offset)),
            None => (segment.size(), offset),
        };
        Ok(Cut { index, position, end })
    }

    /// Copies what a cut removes from its segment; false without space for that.
    fn keep_end(&self, cut: &Cut) -> Result<bool, LogFault> {
        let segment = &self.segments[cut.index];
        if cut.position == segment.size() {
            return Ok(true);
        }
        let file = segment.file(OpenMode::Read)?;
        match segment.home().keep_end(segment.base_offset(), &*file, cut.position, KEPT) {
            Err(fault) if fault.is_out_of_space() => Ok(false),
            kept => kept.map(|()| true),
        }
    }

    /// Cuts a segment's files, durably; returns the shortened segment, to which the log continues to append.
    fn cut_file(&self, cut: &Cut) -> Result<Arc<Segment>, LogFault> {
        let old = &self.segments[cut.index];
        let aborted = old.with_aborted(|aborted| {
            let stays = aborted.iter().filter(|txn| txn.last_offset < cut.end);
            stays.copied().collect::<Vec<_>>()
        })?;
        let file = old.file(OpenMode::CreateOrOpen)?;
        let fault = |op| move |source| LogFault::from(DiskFault::new(op, old.path(FileKind::Log), source));
        file.set_len(u64::from(cut.position)).map_err(fault(DiskOp::SetLen))?;
        file.sync_all().map_err(fault(DiskOp::Sync))?;
        let interval = self.config.index_interval_bytes;
        let home = self.log_queue.home().clone();
        let shortened = Segment::existing(home, old.base_offset(), interval, cut.position, true);
        // The files of both indexes are replaced when the first entries are written to them.
        shortened.rebuild_index()?;
        shortened.reset_aborted()?;
        aborted.into_iter().for_each(|txn| shortened.add_aborted(txn));
        Ok(Arc::new(shortened))
    }

    /// Everything in memory that depends on the end, from the segments as they are now.
    fn end_at(&mut self, end: i64, now_ms: i64) -> Result<(), LogFault> {
        let active = self.split_segments().0.clone();
        let place =
            LogOffset { offset: end, segment_base_offset: active.base_offset(), position: active.size() };
        let ends = &mut self.ends;
        ends.assigned = place;
        ends.written = place;
        ends.log_start = ends.log_start.min(end);
        ends.local_log_start = ends.local_log_start.min(end);
        ends.durable = ends.durable.min(end);
        // The segment's indexes are in memory only now.
        ends.recovery_point = ends.recovery_point.min(active.base_offset()).min(ends.durable);
        let (first_timestamp, created_ms) = match active.size() {
            0 => (None, now_ms),
            _ => (active.first_timestamp()?, self.active.created_ms),
        };
        self.active = ActiveSegment {
            size: active.size(),
            counts: active.with_index(|state| state.counts())?,
            created_ms,
            first_timestamp,
            jitter_ms: roll_jitter(&self.config, &mut self.jitter),
            is_cut: true,
        };
        self.syncs = SyncState::new(LogOffset::offset_only(self.ends.durable), false);
        self.unfinished_rolls.clear();
        self.epochs.truncate_from_end(end);
        // A flush that the truncation has dropped may have carried epochs that remain.
        self.epochs_changed = true;
        self.truncate_forgotten(end)?;
        self.reload_producers(end, now_ms)?;
        self.update_first_unstable();
        self.validate();
        Ok(())
    }

    /// The file changes before other batches get the removed offsets: once retention or compaction has deleted those, the
    /// log could not show that an entry is wrong.
    pub(super) fn truncate_forgotten(&mut self, end: i64) -> Result<(), LogFault> {
        if self.producers.forgotten.truncate(end) {
            self.log_queue.write_forgotten(self.producers.forgotten.take_change())?;
        }
        Ok(())
    }

    fn reload_producers(&mut self, end: i64, now_ms: i64) -> Result<(), LogFault> {
        let mut load = ProducerLoad {
            producers: &mut self.producers,
            log_queue: &self.log_queue,
            segments: &self.segments,
            log_start: self.ends.log_start,
            now_ms,
            expiration_ms: self.config.producer_id_expiration_ms,
            producers_max: self.config.producers_max,
            clean: false,
        };
        load.load(end).map(|_| ())
    }

    pub(super) fn deleted(
        &self,
        segments: Vec<Arc<Segment>>,
        snapshots: Vec<i64>,
        is_renamed: bool,
    ) -> DeletedSegments {
        DeletedSegments {
            log_queue: self.log_queue.clone(),
            segments,
            snapshots,
            first: self.segments[0].clone(),
            is_renamed: AtomicBool::new(is_renamed),
            is_ordered: false,
            snapshot_source: Default::default(),
            removed: AtomicUsize::new(0),
        }
    }
}

/// Renames segments to `.deleted`, each durably before the one in front of it: a crash leaves no hole.
fn remove_from_end(home: &LogFiles, segments: &[Arc<Segment>], keeps: bool) -> Result<(), LogFault> {
    let number = home.next_replacement();
    for segment in segments.iter().rev() {
        if keeps && segment.size() > 0 {
            let synced = segment.file(OpenMode::ReadWrite)?.sync_all();
            synced.map_err(|source| DiskFault::new(DiskOp::Sync, segment.path(FileKind::Log), source))?;
            home.keep_whole(segment.base_offset(), KEPT)?;
        }
        segment.rename_deleted(number)?;
        home.sync_dir()?;
    }
    Ok(())
}

#[cfg(test)]
mod tests;
