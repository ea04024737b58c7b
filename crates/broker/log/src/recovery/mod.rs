//! Loading a partition's log from its directory (Kafka: `LogLoader`).
//!
//! 1. [`temp_files`]: finish or undo what a crash has interrupted.
//! 2. [`segments`]: find the segments; delete indexes without a log.
//! 3. After an unclean stop, [`scan`] every batch from the segment of the recovery point on; the first bad one ends the
//!    log. After a clean one, and where nothing was written since the recovery point, look at the [`end`] only.
//! 4. [`snapshots`]: producer state from the newest usable snapshot and the batches behind it.
//!
//! A [`summary`] of the last clean stop replaces all but the second step.
//!
//! Data that had been synced but must be removed is kept [`aside`].
//!
//! Every step can be interrupted and repeated with the same result. Damaged data is cut off durably before the log
//! accepts new batches; otherwise a later crash could mix old and new ones.

mod aside;
mod end;
mod promised;
mod scan;
mod segments;
mod snapshots;
mod summary;
mod temp_files;
#[cfg(test)]
mod tests;

use std::sync::Arc;

use crate::config::LogConfig;
use crate::epochs::EpochCache;
use crate::fault::{DiskFault, DiskOp, LogFault, Malformed};
use crate::files::log_files::{LogFiles, read_counted_file};
use crate::format::end_mark;
use crate::format::file_name::FileName;
use crate::format::leader_epoch_checkpoint;
use crate::format::log_summaries::LogSummary;
use crate::format::text_checkpoint;
use crate::log::{Log, Parts};
use crate::producer::ProducerState;
use crate::segment::Segment;
use crate::wal::Wal;
use crate::writer::LogQueue;
use klamm_base::{TopicPartition, Uuid};

/// What opening a log needs from the outside.
#[derive(Clone, Debug)]
pub struct OpenLog {
    pub config: LogConfig,
    /// The directory was left clean: recovery is skipped.
    pub clean: bool,
    /// The offset in the recovery-point checkpoint, 0 when absent.
    pub recovery_point: i64,
    /// The offset in the log-start checkpoint, 0 when absent.
    pub log_start: i64,
    pub now_ms: i64,
    /// Seeds the roll jitter.
    pub seed: u64,
    /// Sync the recovered log, so that the durable end is the log end. Such a log is synced with every batch: damage
    /// after a clean stop is refused, and batches that a crash has left incomplete are kept aside.
    pub sync_recovered: bool,
}

/// What loading had to do beyond looking; for the operator.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Recovery {
    /// Segments whose every batch was checked.
    pub scanned_segments: u32,
    /// Where the log was cut and why: base offset of the segment, bytes kept in it.
    pub truncated: Option<Truncation>,
    /// Segments dropped behind the cut.
    pub dropped_segments: u32,
    /// Producer snapshots that could not be used.
    pub bad_snapshots: u32,
    /// A file of forgotten producers was damaged or missing, and has been rebuilt from the log.
    pub rebuilt_forgotten: bool,
    /// The leader-epoch checkpoint was malformed and has been rebuilt from the log.
    pub rebuilt_epochs: bool,
    /// All segments ended below the log start and went.
    pub restarted_at_log_start: bool,
    /// The log start was behind the end of a log that has lost nothing, so its checkpoint is damaged.
    pub ignored_log_start: bool,
    /// The file `klamm-removals` was damaged, and has been written again.
    pub reset_removals: bool,
    /// Number of files with removed data that had been synced.
    pub kept_aside: u32,
}

/// A cut at the first bad batch.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Truncation {
    pub segment_base_offset: i64,
    pub kept_bytes: u32,
    pub cut_bytes: u32,
    pub why: Malformed,
}

/// A log on its way from the disk to memory.
struct Loading {
    home: Arc<LogFiles>,
    log_queue: Arc<LogQueue>,
    open: OpenLog,
    /// Everything below had been synced before this start.
    known_synced: i64,
    /// The recovery point in the checkpoint. That of `open` is lowered when more has to be scanned.
    checkpointed: i64,
    /// Nothing was written since the recovery point, so the log needs no sync.
    is_untouched: bool,
    /// An index is invalid, so it is not enough to check the end.
    must_scan: bool,
    /// The directory has the file `klamm-removals`.
    has_removals: bool,
    /// The offsets of the [`end_mark`] files.
    end_marks: Vec<i64>,
    segments: Vec<Arc<Segment>>,
    producers: ProducerState,
    epochs: EpochCache,
    /// Content of the checkpoint file; `None` if it is missing or unreadable.
    epochs_on_disk: Option<EpochCache>,
    /// Largest timestamp of a segment's first batch, by the segment's base offset: of the last one looked at.
    first_timestamp: Option<(i64, i64)>,
    report: Recovery,
}

/// The partition that a directory belongs to, and the state of the directory.
pub(crate) struct Identity {
    pub topic_partition: TopicPartition,
    pub topic_id: Option<Uuid>,
    pub log_queue_id: u64,
    /// The directory was just made: its name is not durable yet.
    pub is_new: bool,
    /// The log is refused, and left alone, when it lacks anything below.
    pub promised: i64,
    /// The owner does what `OpenLog::sync_recovered` asks for.
    pub sync_later: bool,
    pub summary: Option<LogSummary>,
}

pub(crate) fn load(
    home: Arc<LogFiles>,
    wal: Option<Arc<Wal>>,
    mut identity: Identity,
    open: OpenLog,
) -> Result<(Log, Recovery), LogFault> {
    let log_queue = Arc::new(LogQueue::new(identity.log_queue_id, home.clone(), wal.clone()));
    let mut loading = Loading::new(home, log_queue, open.clone());
    let (end, durable, recovery_point) = if identity.is_new {
        loading.log_queue.directory_changed();
        (loading.open.log_start, loading.open.log_start, loading.open.log_start)
    } else {
        let end = loading.load_directory(identity.promised, identity.summary.take(), identity.sync_later)?;
        if loading.report.ignored_log_start {
            let (log, report) = load(loading.home, wal, identity, OpenLog { log_start: 0, ..open })?;
            return Ok((log, Recovery { ignored_log_start: true, ..report }));
        }
        loading.log_queue.note_end_marks(&loading.end_marks);
        loading.log_queue.settle_end_marks()?;
        let (durable, recovery_point) = loading.settle(end, identity.sync_later)?;
        (end, durable, recovery_point)
    };
    let first_timestamp = loading.last_first_timestamp()?;
    let first_base = loading.segments.first().map_or(end, |segment| segment.base_offset());
    let log_start = match loading.open.config.is_tiered {
        true => loading.open.log_start,
        false => loading.open.log_start.max(first_base),
    };
    let mut log = Log::assemble(Parts {
        topic_partition: identity.topic_partition,
        topic_id: identity.topic_id,
        config: loading.open.config,
        log_queue: loading.log_queue,
        segments: loading.segments,
        first_timestamp,
        log_start,
        end,
        durable,
        recovery_point,
        producers: loading.producers,
        epochs_changed: loading.epochs_on_disk.as_ref() != Some(&loading.epochs),
        epochs: loading.epochs,
        now_ms: loading.open.now_ms,
        seed: loading.open.seed,
    })?;
    loading.report.reset_removals = loading.has_removals && !log.load_removals(loading.open.now_ms)?;
    Ok((log, loading.report))
}

impl Loading {
    fn new(home: Arc<LogFiles>, log_queue: Arc<LogQueue>, open: OpenLog) -> Loading {
        Loading {
            producers: ProducerState::in_directory(home.clone()),
            home,
            log_queue,
            known_synced: if open.clean { i64::MAX } else { open.recovery_point },
            checkpointed: open.recovery_point,
            open,
            must_scan: false,
            has_removals: false,
            end_marks: Vec::new(),
            is_untouched: false,
            segments: Vec::new(),
            epochs: EpochCache::default(),
            epochs_on_disk: Some(EpochCache::default()),
            first_timestamp: None,
            report: Recovery::default(),
        }
    }

    /// The largest timestamp of the last segment's first batch.
    fn last_first_timestamp(&self) -> Result<Option<i64>, LogFault> {
        let Some(last) = self.segments.last() else { return Ok(None) };
        match self.first_timestamp {
            Some((base_offset, timestamp)) if base_offset == last.base_offset() => Ok(Some(timestamp)),
            _ => last.first_timestamp(),
        }
    }

    /// Returns the log's end offset.
    fn load_directory(
        &mut self,
        promised: i64,
        summary: Option<LogSummary>,
        doubts_start: bool,
    ) -> Result<i64, LogFault> {
        if let Some(summary) = summary
            && let Some(end) = self.load_summary(summary)?
        {
            return Ok(end);
        }
        let names = temp_files::clean(&self.home)?;
        self.has_removals = names.iter().any(|name| name == crate::format::removals::FILE_NAME);
        self.end_marks = names.iter().filter_map(|name| end_mark::parse(name)).collect();
        if self.open.sync_recovered && self.known_synced == 0 {
            self.write_lost_topic_id()?;
        }
        self.find_segments(names.iter().filter_map(|name| FileName::parse(name)).collect())?;
        if promised > 0 {
            self.check_promised(promised)?;
        }
        self.load_epochs()?;
        self.load_forgotten(&names)?;
        let end = match self.clean_end()? {
            Some(end) => end,
            None => match self.untouched_end()? {
                Some(end) => {
                    self.is_untouched = true;
                    end
                }
                None => self.recover()?,
            },
        };
        if end < self.open.log_start {
            if doubts_start && self.has_lost_nothing(end) {
                self.report.ignored_log_start = true;
                return Ok(end);
            }
            self.restart_at_log_start()?;
            return Ok(self.open.log_start);
        }
        self.epochs.truncate_from_end(end);
        self.epochs.truncate_from_start(self.open.log_start);
        // A log without segments may have the snapshot of a beginning that a crash has interrupted.
        if self.producers.end_offset() != end || self.open.clean || self.segments.is_empty() {
            self.load_producers(end)?;
        }
        Ok(end)
    }

    /// The last process may have ended because the sync of `partition.metadata` has failed.
    fn write_lost_topic_id(&self) -> Result<(), DiskFault> {
        let path = self.home.dir().join(crate::format::partition_metadata::FILE_NAME);
        match self
            .home
            .disk()
            .open(&path, crate::disk::OpenMode::Read)
            .and_then(|file| file.write_lost_pages())
        {
            Err(error) if error.kind() != std::io::ErrorKind::NotFound => {
                Err(DiskFault::new(DiskOp::Write, path, error))
            }
            _ => Ok(()),
        }
    }

    /// Whether the log ends where it did before the stop.
    fn has_lost_nothing(&self, end: i64) -> bool {
        let is_uncut = self.report.truncated.is_none() && self.report.dropped_segments == 0;
        let was_synced = self.known_synced == i64::MAX || self.open.sync_recovered;
        is_uncut && was_synced && end >= self.checkpointed
    }

    fn load_epochs(&mut self) -> Result<(), LogFault> {
        let path = self.home.dir().join(leader_epoch_checkpoint::FILE_NAME);
        let bytes = read_counted_file(&**self.home.disk(), &path, text_checkpoint::BYTES_MAX)?;
        match leader_epoch_checkpoint::decode(&bytes.unwrap_or_default()) {
            Ok(entries) if !entries.is_empty() || !self.has_records() => {
                self.epochs = EpochCache::new(entries);
                self.epochs_on_disk = Some(self.epochs.clone());
                Ok(())
            }
            _ => {
                self.epochs_on_disk = None;
                self.rebuild_epochs()
            }
        }
    }

    /// Whether there are records that a scan will not read.
    fn has_records(&self) -> bool {
        self.known_synced > 0 && self.segments.iter().any(|segment| segment.size() > 0)
    }

    /// All epochs from the batches' headers.
    fn rebuild_epochs(&mut self) -> Result<(), LogFault> {
        self.report.rebuilt_epochs = true;
        // Segments below the log start may be partly deleted.
        let below = self.segments.partition_point(|segment| segment.base_offset() <= self.open.log_start);
        for segment in &self.segments[below.saturating_sub(1)..] {
            let walked = segment.walk(0, segment.size(), |head| {
                scan::note_epoch(&mut self.epochs, head.leader_epoch, head.base_offset);
                Ok(true)
            });
            match walked {
                // A bad batch is recovery's business.
                Err(LogFault::Malformed { .. }) => break,
                walked => walked?,
            }
        }
        Ok(())
    }

    /// The segment files were removed by another program, or everything was deleted: creates an empty log that starts
    /// at the log start offset.
    fn restart_at_log_start(&mut self) -> Result<(), LogFault> {
        self.is_untouched = false;
        self.report.restarted_at_log_start = !self.segments.is_empty();
        let all = std::mem::take(&mut self.segments);
        // Legitimate after a power cut; but one wrong digit in a checkpoint looks the same.
        self.remove_segments(&all, true)?;
        self.epochs.clear();
        self.producers.reset(self.open.log_start);
        self.producers.forgotten.truncate(0);
        self.log_queue.write_forgotten(self.producers.forgotten.take_change())?;
        let snapshots = self.producers.drop_snapshots(|_| true);
        self.log_queue.snapshots_are_stale(&snapshots);
        Ok(())
    }

    /// Durable end and recovery point of the loaded log.
    fn settle(&mut self, end: i64, sync_later: bool) -> Result<(i64, i64), LogFault> {
        if self.open.clean {
            return Ok((end, end));
        }
        self.log_queue.directory_changed();
        if self.open.sync_recovered && !self.is_untouched && !sync_later {
            let changed = self.epochs_on_disk.as_ref() != Some(&self.epochs);
            self.log_queue.finish_all(None, changed.then(|| self.epochs.entries()))?;
            self.epochs_on_disk = Some(self.epochs.clone());
            // The last segment's time index has its last entry only when it is rolled or closed.
            let last_base = self.segments.last().map_or(end, |last| last.base_offset());
            return Ok((end, last_base.min(end)));
        }
        let known = self.open.recovery_point.clamp(0, end);
        Ok((known, known))
    }
}
