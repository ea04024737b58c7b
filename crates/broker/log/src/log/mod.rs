//! One partition's log (Kafka: `UnifiedLog` with its `LocalLog`), a plain struct that the node keeps under the
//! partition's own short lock. Appending touches memory only: it checks, takes offsets and a place, and
//! returns the [`WriteOp`] that the directory's [`Writer`](crate::Writer) carries out.
//!
//! * [`append`] – appends a batch; begins a new segment when the last one is full.
//! * `syncs` – decides how each append is synced.
//! * `producer_load` – loads the producer state. `repeats` – finds batches that the producer state lacks.
//! * [`retention`] – deletes old segments.
//! * [`export`] – reads a closed segment for remote storage.
//! * [`truncation`] – removes records from the end. [`beginning`] – the state of an emptied log.
//! * [`exchange`] – replaces segments, for compaction. `removals` – the tombstones and markers that it has removed.
//! * [`close`] – closes a log, or gives it up when its partition is deleted. `summary` – its state for the next start.

pub mod append;
pub mod beginning;
pub mod close;
mod exchange;
pub mod export;
pub(crate) mod producer_load;
pub(crate) mod removals;
mod repeats;
pub mod retention;
mod summary;
mod syncs;
pub mod truncation;

use std::collections::VecDeque;
use std::sync::Arc;

use klamm_base::rng::{Rng, SeededRng};
use klamm_base::{TopicPartition, Uuid};
use klamm_records::BatchHeader;

use crate::config::LogConfig;
use crate::epochs::{EpochCache, EpochEntry};
use crate::files::log_files::LogFiles;
use crate::log::append::AppendError;
use crate::log::removals::RemovalState;
use crate::log::syncs::SyncState;
use crate::offset::{LogEnds, LogOffset};
use crate::producer::{Beginning, ProducerEntry, ProducerState, ProducerTally, Verification};
use crate::segment::Segment;
use crate::segment::index::EntryCounts;
use crate::view::LogView;
use crate::writer::{LogQueue, OpKind, Progress, WriteOp};

/// A partition's log. The module's documentation says which calls need which locks.
pub struct Log {
    topic_partition: TopicPartition,
    topic_id: Option<Uuid>,
    config: LogConfig,
    log_queue: Arc<LogQueue>,
    /// Ascending by base offset, never empty; the last one is appended to.
    segments: Arc<Vec<Arc<Segment>>>,
    active: ActiveSegment,
    ends: LogEnds,
    producers: ProducerState,
    epochs: EpochCache,
    /// Whether the epochs have changed since they were last passed to the writer.
    epochs_changed: bool,
    /// Where read_committed readers stop.
    first_unstable: Option<LogOffset>,
    /// Where segments begin whose predecessors are not finished on the disk yet.
    unfinished_rolls: VecDeque<i64>,
    syncs: SyncState,
    jitter: SeededRng,
    truncations: u64,
    pub(crate) removal_state: RemovalState,
    is_removals_file_outdated: bool,
}

/// What rolling needs to know about the last segment, as far as it was assigned.
#[derive(Debug)]
struct ActiveSegment {
    size: u32,
    counts: EntryCounts,
    created_ms: i64,
    /// Largest timestamp of the first batch, once there is one (Kafka: `rollingBasedTimestamp`).
    first_timestamp: Option<i64>,
    jitter_ms: i64,
    /// Nothing was appended since a truncation has synced the segment. The log may then end in a gap after its last batch.
    is_cut: bool,
}

/// What loading has found, for [`Log::assemble`].
pub(crate) struct Parts {
    pub topic_partition: TopicPartition,
    pub topic_id: Option<Uuid>,
    pub config: LogConfig,
    pub log_queue: Arc<LogQueue>,
    /// May be empty: then the first segment begins at `end`.
    pub segments: Vec<Arc<Segment>>,
    /// Largest timestamp of the last segment's first batch.
    pub first_timestamp: Option<i64>,
    pub log_start: i64,
    pub end: i64,
    pub durable: i64,
    pub recovery_point: i64,
    pub producers: ProducerState,
    pub epochs: EpochCache,
    pub epochs_changed: bool,
    pub now_ms: i64,
    pub seed: u64,
}

impl Log {
    pub(crate) fn assemble(parts: Parts) -> Result<Log, crate::LogFault> {
        let mut segments = parts.segments;
        let mut jitter = SeededRng::new(parts.seed);
        if segments.is_empty() {
            segments.push(new_segment(parts.log_queue.home(), parts.end, &parts.config));
        }
        let last = &segments[segments.len() - 1];
        // Appending must find both in memory.
        let counts = last.with_index(|state| state.counts())?;
        last.with_aborted(|_| ())?;
        let active = ActiveSegment {
            size: last.size(),
            counts,
            created_ms: parts.now_ms,
            first_timestamp: parts.first_timestamp,
            jitter_ms: roll_jitter(&parts.config, &mut jitter),
            is_cut: false,
        };
        let end =
            LogOffset { offset: parts.end, segment_base_offset: last.base_offset(), position: last.size() };
        let ends = LogEnds {
            log_start: parts.log_start,
            local_log_start: parts.log_start.max(segments[0].base_offset()),
            assigned: end,
            written: end,
            durable: parts.durable,
            recovery_point: parts.recovery_point,
        };
        let syncs = SyncState::new(end, parts.durable == parts.end && !parts.log_queue.has_unsynced());
        let mut log = Log {
            topic_partition: parts.topic_partition,
            topic_id: parts.topic_id,
            config: parts.config,
            log_queue: parts.log_queue,
            segments: Arc::new(segments),
            active,
            ends,
            producers: parts.producers,
            epochs: parts.epochs,
            epochs_changed: parts.epochs_changed,
            first_unstable: None,
            unfinished_rolls: VecDeque::new(),
            syncs,
            jitter,
            truncations: 0,
            removal_state: RemovalState::default(),
            is_removals_file_outdated: false,
        };
        log.truncate_forgotten(parts.end)?;
        log.update_first_unstable();
        log.validate();
        Ok(log)
    }

    pub fn topic_partition(&self) -> &TopicPartition {
        &self.topic_partition
    }

    /// The id in `partition.metadata`; `None` only in directories from before KIP-516.
    pub fn topic_id(&self) -> Option<Uuid> {
        self.topic_id
    }

    pub fn config(&self) -> &LogConfig {
        &self.config
    }

    /// Takes effect with the next append; nothing is rewritten.
    pub fn update_config(&mut self, config: LogConfig) {
        self.config = config;
    }

    pub fn ends(&self) -> LogEnds {
        self.ends
    }

    /// The durable end, with its position if that is known.
    pub fn durable_end(&self) -> LogOffset {
        let ends = [self.ends.written, self.syncs.durable];
        let known = ends.into_iter().find(|end| end.offset == self.ends.durable);
        known.unwrap_or(LogOffset::offset_only(self.ends.durable))
    }

    /// Moves the ends by what the writer reports. Late reports change nothing.
    pub fn advance(&mut self, progress: &Progress) {
        if progress.generation != self.log_queue.key().1 {
            return;
        }
        if let Some(written) = progress.written
            && written.offset > self.ends.written.offset
        {
            self.ends.written = written;
        }
        if let Some(durable) = progress.durable
            && durable.offset > self.ends.durable
        {
            self.ends.durable = durable.offset;
            self.syncs.durable = durable;
        }
        self.ends.recovery_point = self.ends.recovery_point.max(progress.recovery_point.unwrap_or(0));
        while self.unfinished_rolls.pop_front_if(|begin| *begin <= self.ends.recovery_point).is_some() {}
        self.validate();
    }

    /// True after a failed write or sync: appends are refused, and reads below the written end continue.
    pub fn is_offline(&self) -> bool {
        self.log_queue.home().fault().is_some()
    }

    /// Takes the log offline, as a failed write does. For faults of other files that the log depends on.
    pub fn take_offline(&self, fault: crate::LogFault) {
        self.log_queue.home().fail(fault);
    }

    /// Notes that this replica leads from now on with `epoch`, whose first offset is the assigned end.
    pub fn begin_leader_epoch(&mut self, epoch: i32) {
        self.epochs.assign(epoch, self.ends.assigned.offset);
        // An unclean election may choose an incomplete copy. Its file keeps the higher offset until it follows again.
        self.is_removals_file_outdated |= self.removals_so_far() != self.removals();
        self.removal_state.removals = self.removals_so_far();
    }

    /// Number of truncations since the log was opened. Records that were read before a truncation may no longer be in the
    /// log.
    pub fn truncations(&self) -> u64 {
        self.truncations
    }

    /// The newest leader epoch of the log (Kafka: `LeaderEpochFileCache.latestEpoch`).
    pub fn latest_epoch(&self) -> Option<i32> {
        self.epochs.latest().map(|entry| entry.epoch)
    }

    /// All known epochs with their first offsets.
    pub fn epochs(&self) -> &[EpochEntry] {
        self.epochs.entries()
    }

    /// Adds the epochs of records that are only in remote storage. Those that do not precede the known ones are ignored.
    pub fn prepend_epochs(&mut self, earlier: &[EpochEntry]) {
        self.epochs_changed |= self.epochs.prepend(earlier);
        self.epochs.truncate_from_start(self.ends.log_start);
    }

    /// The response to OffsetForLeaderEpoch: the largest known epoch not above `epoch`, and where it ends; (-1, -1) when
    /// unknown (Kafka: `LeaderEpochFileCache.endOffsetFor`).
    pub fn end_offset_for_epoch(&self, epoch: i32) -> (i32, i64) {
        self.epochs.end_offset_for(epoch, self.ends.assigned.offset)
    }

    /// Like [`Log::end_offset_for_epoch`], but never too late.
    ///
    /// A compacted log may have been copied from the middle of a gap. It then cannot tell whether its first epoch had begun
    /// before the log start. A follower loses nothing by assuming so, because compaction has removed all in that gap.
    pub fn end_offset_for_follower(&self, epoch: i32) -> (i32, i64) {
        let is_before_all =
            self.epochs.entries().first().is_some_and(|first| (0..first.epoch).contains(&epoch));
        if is_before_all && self.config.compact && self.ends.log_start > 0 {
            return (epoch, self.ends.log_start);
        }
        self.end_offset_for_epoch(epoch)
    }

    /// The leader epoch under which `offset` was written, as far as the epoch cache knows.
    pub fn epoch_for_offset(&self, offset: i64) -> Option<i32> {
        self.epochs.epoch_for_offset(offset)
    }

    /// Transactions completed below the high watermark no longer hold back the last stable offset.
    pub fn on_high_watermark(&mut self, high_watermark: i64) {
        if self.first_unstable.is_some() {
            self.producers.on_high_watermark(high_watermark);
            self.update_first_unstable();
        }
    }

    /// Where read_committed readers stop: the first unstable offset if it lies below the high watermark.
    pub fn last_stable_offset(&self, high_watermark: LogOffset) -> LogOffset {
        match self.first_unstable {
            Some(unstable) if unstable.offset < high_watermark.offset => unstable,
            _ => high_watermark,
        }
    }

    /// Producers that the log remembers, by id.
    pub fn producers(&self) -> impl ExactSizeIterator<Item = (i64, &ProducerEntry)> {
        self.producers.producers()
    }

    /// See [`ProducerState::oldest_transaction_ms`].
    pub fn oldest_transaction_ms(&self) -> Option<i64> {
        self.producers.oldest_transaction_ms()
    }

    pub fn knows_producer(&self, producer_id: i64) -> bool {
        self.producers.get(producer_id).is_some()
    }

    /// See [`ProducerState::begin_verification`].
    ///
    /// # Errors
    /// [`AppendError::InvalidProducerEpoch`]
    pub fn begin_verification(
        &mut self,
        first: Beginning,
        now_ms: i64,
    ) -> Result<Option<Verification>, AppendError> {
        Ok(self.producers.begin_verification(first, now_ms)?)
    }

    /// See [`ProducerState::check_verified`].
    ///
    /// # Errors
    /// [`AppendError`]
    pub fn check_verified(
        &self,
        header: &BatchHeader,
        given: Option<Verification>,
    ) -> Result<(), AppendError> {
        Ok(self.producers.check_verified(header, given)?)
    }

    /// See [`ProducerState::check_marker_with_new_epoch`].
    ///
    /// # Errors
    /// [`AppendError::InvalidProducerEpoch`]
    pub fn check_marker_with_new_epoch(&self, header: &BatchHeader) -> Result<(), AppendError> {
        Ok(self.producers.check_marker_with_new_epoch(header.producer_id, header.producer_epoch)?)
    }

    /// Drops producers idle for longer than `producer.id.expiration.ms`.
    pub fn remove_expired_producers(&mut self, now_ms: i64) {
        self.producers.remove_expired(now_ms, self.config.producer_id_expiration_ms);
    }

    /// Counts the producers of this log in `tally`, together with those of other logs.
    pub fn count_producers_in(&mut self, tally: Arc<ProducerTally>) {
        self.producers.count_in(tally);
    }

    /// The mark of each producer that may be forgotten, for [`Log::forget_silent_producers`].
    pub fn producers_silent_since(&self) -> impl Iterator<Item = u64> {
        self.producers.silent_since()
    }

    /// Forgets producers whose last mark is before `mark`, and at most `at_mark` of those with this mark. Returns the
    /// number of the latter.
    pub fn forget_silent_producers(&mut self, mark: u64, at_mark: usize) -> usize {
        self.producers.forget_silent(mark, at_mark)
    }

    /// A snapshot for reading, which needs no lock.
    pub fn view(&self) -> LogView {
        LogView::new(self.segments.clone(), self.ends.local_log_start, self.ends.written)
    }

    /// Asks the writer to make everything assigned so far durable. `None` when it already is.
    pub fn flush(&mut self) -> Option<WriteOp> {
        let end = self.ends.assigned;
        if self.ends.durable >= end.offset || self.is_offline() {
            return None;
        }
        self.syncs.asked();
        Some(WriteOp { log_queue: self.log_queue.clone(), kind: OpKind::Sync { end } })
    }

    /// Number of bytes of all segments, including batches that are not written yet.
    pub fn size_in_bytes(&self) -> u64 {
        let (_, closed) = self.split_segments();
        let closed: u64 = closed.iter().map(|segment| u64::from(segment.size())).sum();
        closed + u64::from(self.active.size)
    }

    /// Base offsets of all segments, ascending.
    pub fn segment_base_offsets(&self) -> impl Iterator<Item = i64> {
        self.segments.iter().map(|segment| segment.base_offset())
    }

    /// The active segment and all before it.
    fn split_segments(&self) -> (&Arc<Segment>, &[Arc<Segment>]) {
        self.segments.split_last().expect("a log has at least one segment")
    }

    fn update_first_unstable(&mut self) {
        let unstable = self.producers.first_unstable_offset();
        self.first_unstable = unstable.map(|place| {
            // Transactions reach below the log start when DeleteRecords cuts them (Kafka:
            // maybeIncrementFirstUnstableOffset).
            if place.offset < self.ends.log_start {
                LogOffset::offset_only(self.ends.log_start)
            } else {
                place
            }
        });
    }

    /// Asserts that the start and end offsets of the log are in order.
    fn validate(&self) {
        let LogEnds { log_start, local_log_start, assigned, written, durable, recovery_point } = self.ends;
        assert!(
            recovery_point <= durable && durable <= written.offset && written.offset <= assigned.offset,
            "recovery point {recovery_point}, durable {durable}, written {written:?}, assigned {assigned:?} of {}",
            self.topic_partition
        );
        assert!(
            log_start <= local_log_start && log_start <= assigned.offset,
            "log start {log_start}, local {local_log_start}, assigned {assigned:?} of {}",
            self.topic_partition
        );
    }
}

fn new_segment(home: &Arc<LogFiles>, base_offset: i64, config: &LogConfig) -> Arc<Segment> {
    Arc::new(Segment::new(home.clone(), base_offset, config.index_interval_bytes))
}

/// Spreads rolls by time, so that not all segments of a broker roll at once.
fn roll_jitter(config: &LogConfig, rng: &mut SeededRng) -> i64 {
    let bound = config.segment_jitter_ms.min(config.segment_ms);
    if bound <= 0 { 0 } else { rng.below(bound as u64) as i64 }
}

impl std::fmt::Debug for Log {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "Log({}, {:?})", self.topic_partition, self.ends)
    }
}
