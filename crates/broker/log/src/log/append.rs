//! Appending one batch.

use std::sync::Arc;

use bytes::Bytes;
use klamm_base::ErrorCode;
use klamm_records::BatchHeader;
use klamm_records::header::position;

use super::{ActiveSegment, Log, new_segment, roll_jitter};
use crate::offset::LogOffset;
use crate::producer::check::Strictness;
use crate::producer::marker::{NoMarker, read_marker};
use crate::producer::{Checked, ProducerError, Update};
use crate::segment::Segment;
use crate::segment::index::EntryCounts;
use crate::segment::scan::BatchHead;
use crate::writer::{Append, AppendSync, OpKind, Roll, STAMPED_BYTES, WriteOp};

/// Maximum number of entries in the producer snapshots of a log that wait for the disk, about 10 MB.
const WAITING_PRODUCERS_MAX: usize = 200_000;

/// Where a batch comes from, which decides how strictly its producer is checked (Kafka: `AppendOrigin`).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum AppendOrigin {
    /// A client's produce request: epoch and sequence are checked, repeats are answered from memory.
    Client,
    /// A group or transaction coordinator of this node: the epoch is checked.
    Coordinator,
    /// Fetched from a leader, which has checked everything: offsets and epochs do not change.
    Replication,
    /// The same for a replica that lacks committed records, for which no client waits: see [`Writes`](crate::Writes).
    CatchUp,
    /// The metadata log's leader: offsets are assigned here, and there are no producers.
    RaftLeader,
}

impl AppendOrigin {
    fn is_copy(self) -> bool {
        matches!(self, AppendOrigin::Replication | AppendOrigin::CatchUp)
    }

    fn strictness(self) -> Strictness {
        match self {
            AppendOrigin::Client => Strictness::Client,
            AppendOrigin::Coordinator => Strictness::Coordinator,
            AppendOrigin::Replication | AppendOrigin::CatchUp | AppendOrigin::RaftLeader => {
                Strictness::Replication
            }
        }
    }
}

/// What an append needs to know besides the batch.
#[derive(Clone, Copy, Debug)]
pub struct AppendContext {
    pub origin: AppendOrigin,
    /// Stamped into the batch, except into copies.
    pub leader_epoch: i32,
    /// Wall clock, for rolling by time.
    pub now_ms: i64,
    /// The write is synced independently of `flush.messages` (the metadata log, `klamm.durability=commit`).
    pub sync: bool,
}

/// The result of an append.
#[derive(Debug)]
pub enum Appended {
    /// New batch: submit `op` to the writer before the partition's lock is released.
    New { base_offset: i64, last_offset: i64, op: WriteOp },
    /// A repeat of one of the producer's last five batches: the response has the original offsets.
    Duplicate { base_offset: i64, last_offset: i64, timestamp_ms: i64 },
}

/// Why a batch was refused. Nothing has changed then.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum AppendError {
    #[error("sequence {sequence} of producer {producer_id} does not follow {last_sequence}")]
    OutOfOrderSequence { producer_id: i64, sequence: i32, last_sequence: i32 },
    #[error("epoch {epoch} of producer {producer_id} is older than {current_epoch}")]
    InvalidProducerEpoch { producer_id: i64, epoch: i16, current_epoch: i16 },
    /// A plain batch of a producer whose transaction is open.
    #[error("a batch of producer {producer_id} is not part of its open transaction")]
    TransactionOngoing { producer_id: i64 },
    #[error("coordinator epoch {coordinator_epoch} of producer {producer_id} is older than {current_epoch}")]
    CoordinatorFenced { producer_id: i64, coordinator_epoch: i32, current_epoch: i32 },
    /// The coordinator has not confirmed that the transaction is open here.
    #[error("the coordinator has not confirmed the transaction of producer {producer_id}")]
    NotVerified { producer_id: i64 },
    /// A limit has made the log forget the producer. The log has a later batch of it, and cannot find this one.
    #[error("the batch may be in the log already, but producer {producer_id} is not remembered")]
    ProducerForgotten { producer_id: i64 },
    /// The producer is unknown, and the log has no room to forget another one for it.
    #[error("producer {producer_id} must wait, because this partition has no room for more producers")]
    TooManyProducers { producer_id: i64 },
    /// The disk has failed to read earlier batches of the producer, or their numbers.
    #[error("the earlier batches of producer {producer_id} cannot be read")]
    SearchFailed { producer_id: i64 },
    /// The batch is larger than `segment.bytes`.
    #[error("a batch of {size} bytes is larger than segment.bytes, {segment_bytes}")]
    BatchTooLarge { size: usize, segment_bytes: u32 },
    /// Replicated offsets below the log's end (Kafka: `UnexpectedAppendOffsetException`).
    #[error("a batch begins at offset {base_offset}, and the log ends at {expected}")]
    UnexpectedOffset { base_offset: i64, expected: i64 },
    /// A control batch of a producer whose record is no transaction marker.
    #[error("a control batch of a producer has no transaction marker")]
    BadMarker,
    /// The log is offline after a fault of the disk.
    #[error("the log is offline after an error of the disk")]
    Offline,
}

impl AppendError {
    /// The protocol's error.
    pub fn code(&self) -> ErrorCode {
        match self {
            AppendError::OutOfOrderSequence { .. } => ErrorCode::OutOfOrderSequenceNumber,
            AppendError::InvalidProducerEpoch { .. } => ErrorCode::InvalidProducerEpoch,
            AppendError::TransactionOngoing { .. } | AppendError::NotVerified { .. } => {
                ErrorCode::InvalidTxnState
            }
            AppendError::CoordinatorFenced { .. } => ErrorCode::TransactionCoordinatorFenced,
            // After the errors about sequences and producer ids, clients end or send the batch again with a new epoch.
            // After this one they fail its records and continue.
            AppendError::ProducerForgotten { .. } => ErrorCode::InvalidRecord,
            // Clients retry this error with the same epoch and sequence.
            AppendError::TooManyProducers { .. } => ErrorCode::NotEnoughReplicas,
            AppendError::BatchTooLarge { .. } => ErrorCode::RecordListTooLarge,
            AppendError::UnexpectedOffset { .. } => ErrorCode::UnknownServerError,
            AppendError::BadMarker => ErrorCode::InvalidRecord,
            AppendError::SearchFailed { .. } | AppendError::Offline => ErrorCode::KafkaStorageError,
        }
    }
}

impl From<ProducerError> for AppendError {
    fn from(error: ProducerError) -> Self {
        match error {
            ProducerError::OutOfOrderSequence { producer_id, sequence, last_sequence } => {
                AppendError::OutOfOrderSequence { producer_id, sequence, last_sequence }
            }
            ProducerError::InvalidEpoch { producer_id, epoch, current_epoch } => {
                AppendError::InvalidProducerEpoch { producer_id, epoch, current_epoch }
            }
            ProducerError::TransactionOngoing { producer_id } => {
                AppendError::TransactionOngoing { producer_id }
            }
            ProducerError::CoordinatorFenced { producer_id, coordinator_epoch, current_epoch } => {
                AppendError::CoordinatorFenced { producer_id, coordinator_epoch, current_epoch }
            }
            ProducerError::NotVerified { producer_id } => AppendError::NotVerified { producer_id },
        }
    }
}

/// Maximum number of rolled segments that are not yet synced. A log that rolls faster than the disk can sync would
/// otherwise delay the stop of the node.
const UNFINISHED_ROLLS_MAX: usize = 32;

/// Minimum size of segments when there are too many: the default of `segment.bytes`.
const LARGE_SEGMENT_BYTES: u32 = 1 << 30;

impl Log {
    /// Appends one whole batch: `batch` is exactly its `header.size_in_bytes()` bytes, validated, with any patch inside
    /// the CRC (max timestamp, append time) already made. Base offset and leader epoch are stamped into the write op;
    /// `batch` itself is never changed, so it may stay a slice of the request's frame. Only copies may have magic 0 or 1.
    ///
    /// # Errors
    /// [`AppendError`]; the log is then as before.
    pub fn append(
        &mut self,
        header: &BatchHeader,
        batch: Bytes,
        context: &AppendContext,
    ) -> Result<Appended, AppendError> {
        let size = batch.len();
        assert_eq!(size, header.size_in_bytes(), "an append is one whole batch");
        if self.is_offline() {
            return Err(AppendError::Offline);
        }
        let (base_offset, leader_epoch) = self.offset_and_epoch(header, context)?;
        let last_offset = match header.magic {
            2 => base_offset + i64::from(header.last_offset_delta),
            _ => header.last_offset(),
        };
        // A follower takes what its leader took under another segment.bytes (KAFKA-17375).
        let too_large = size > self.config.segment_bytes as usize;
        if too_large && !context.origin.is_copy() {
            return Err(AppendError::BatchTooLarge { size, segment_bytes: self.config.segment_bytes });
        }
        let rolls = self.must_roll(header, size as u32, last_offset, context.now_ms);
        let place = LogOffset {
            offset: base_offset,
            segment_base_offset: if rolls { base_offset } else { self.split_segments().0.base_offset() },
            position: if rolls { 0 } else { self.active.size },
        };
        let update = match self.check_producer(header, &batch, place, context)? {
            Some(Checked::Duplicate(original)) => {
                return Ok(Appended::Duplicate {
                    base_offset: original.first_offset(),
                    last_offset: original.last_offset,
                    timestamp_ms: original.timestamp,
                });
            }
            Some(Checked::New(update)) => {
                self.producers.assert_follows(header, context.origin.strictness());
                Some(update)
            }
            None => None,
        };
        // There are no errors after this point.
        if self.ends.written == self.ends.assigned {
            self.log_queue.choose_lane(size, context.origin == AppendOrigin::CatchUp);
        }
        let rolled = rolls.then(|| Box::new(self.roll_at(base_offset, context.now_ms)));
        let head = BatchHead {
            position: place.position,
            size: size as u32,
            magic: header.magic,
            base_offset,
            last_offset,
            max_timestamp: header.max_timestamp,
            leader_epoch,
            producer_id: header.producer_id,
        };
        let records = header.last_offset_delta as u64 + 1;
        let sync = self.syncs.append(records, self.config.flush_messages, context.sync);
        let op = self.take_in(&head, update, batch, sync, rolled, context.origin);
        Ok(Appended::New { base_offset, last_offset, op })
    }

    fn offset_and_epoch(
        &self,
        header: &BatchHeader,
        context: &AppendContext,
    ) -> Result<(i64, i32), AppendError> {
        let expected = self.ends.assigned.offset;
        match context.origin.is_copy() {
            true if header.base_offset < expected => {
                Err(AppendError::UnexpectedOffset { base_offset: header.base_offset, expected })
            }
            // Compressed messages have only their last offset.
            true if header.magic < 2 => Ok((expected, header.partition_leader_epoch)),
            true => Ok((header.base_offset, header.partition_leader_epoch)),
            false => Ok((expected, context.leader_epoch)),
        }
    }

    /// Decides whether the batch begins a new segment (Kafka: `LogSegment.shouldRoll`).
    fn must_roll(&self, header: &BatchHeader, size: u32, last_offset: i64, now_ms: i64) -> bool {
        let ActiveSegment { size: active_size, counts, created_ms, first_timestamp, jitter_ms, .. } =
            self.active;
        let base_offset = self.split_segments().0.base_offset();
        if active_size == 0 {
            // An empty segment is only replaced if it cannot hold the batch.
            return last_offset - base_offset > i64::from(i32::MAX);
        }
        let needed = u64::from(active_size) + u64::from(size);
        if last_offset - base_offset > i64::from(i32::MAX) || needed > i32::MAX as u64 {
            return true;
        }
        let is_ahead = self.unfinished_rolls.len() >= UNFINISHED_ROLLS_MAX;
        if is_ahead || self.log_queue.home().segments().is_full() {
            return needed > u64::from(self.config.segment_bytes.max(LARGE_SEGMENT_BYTES));
        }
        let waited_ms = match first_timestamp {
            Some(first) if first >= 0 => header.max_timestamp.saturating_sub(first),
            _ => now_ms - created_ms,
        };
        let is_due =
            waited_ms > self.config.segment_ms - jitter_ms || counts.is_full(self.config.segment_index_bytes);
        needed > u64::from(self.config.segment_bytes)
            || (is_due && self.log_queue.home().segments().may_begin_early(now_ms))
    }

    fn check_producer(
        &self,
        header: &BatchHeader,
        batch: &Bytes,
        place: LogOffset,
        context: &AppendContext,
    ) -> Result<Option<Checked>, AppendError> {
        if !header.has_producer_id() {
            return Ok(None);
        }
        let strictness = context.origin.strictness();
        if !header.attributes.is_control() {
            let checked = self.producers.check_data(header, place, strictness);
            let repeated = match checked {
                Err(ProducerError::OutOfOrderSequence { .. }) => self.find_repeat(header)?,
                Ok(_) if strictness == Strictness::Client && self.may_have_forgotten(header.producer_id) => {
                    self.check_unknown(header)?
                }
                _ => None,
            };
            return Ok(Some(repeated.map_or(checked, |batch| Ok(Checked::Duplicate(batch)))?));
        }
        match read_marker(batch) {
            Ok(Some(marker)) => {
                let update = self.producers.check_marker(header, marker, place.offset, strictness)?;
                Ok(Some(Checked::New(update)))
            }
            // Compaction leaves control batches without a record behind.
            Ok(None) => Ok(None),
            Err(NoMarker) => Err(AppendError::BadMarker),
        }
    }

    /// Moves the assigned end to after the batch, updates the state that depends on it, and returns the write op.
    fn take_in(
        &mut self,
        head: &BatchHead,
        update: Option<Update>,
        batch: Bytes,
        sync: AppendSync,
        rolled: Option<Box<Roll>>,
        origin: AppendOrigin,
    ) -> WriteOp {
        let base_offset = head.base_offset;
        let end = self.ends.assigned.offset;
        // Only a copy may follow a gap, which compaction has left in its source.
        assert!(
            base_offset == end || (base_offset > end && origin.is_copy()),
            "invariant 8: {} ends at {end}, and its next batch begins at {base_offset}",
            self.topic_partition
        );
        let segment = self.split_segments().0.clone();
        self.active.counts = segment.index_append(head);
        self.active.size += head.size;
        self.active.is_cut = false;
        self.active.first_timestamp.get_or_insert(head.max_timestamp);
        self.ends.assigned = LogOffset {
            offset: head.last_offset + 1,
            segment_base_offset: segment.base_offset(),
            position: self.active.size,
        };
        self.note_epoch(head);
        if let Some(update) = update {
            self.update_producer(update, &segment, base_offset);
        }
        self.producers.set_end_offset(head.last_offset + 1);
        let append = Append {
            segment,
            position: head.position,
            head: stamp(&batch, head),
            batch,
            end: self.ends.assigned,
            sync,
            is_urgent: origin != AppendOrigin::CatchUp,
            rolled,
        };
        WriteOp { log_queue: self.log_queue.clone(), kind: OpKind::Append(append) }
    }

    /// Takes note of a producer's batch that begins at `base_offset` in `segment`.
    fn update_producer(&mut self, update: Update, segment: &Segment, base_offset: i64) {
        let stable_end =
            |log: &Log| log.first_unstable.map_or(base_offset, |first| first.offset.min(base_offset));
        let old = stable_end(self);
        if let Some(aborted) = self.producers.apply(update) {
            segment.add_aborted(aborted);
        }
        self.producers.keep(self.config.producers_max);
        self.update_first_unstable();
        let new = stable_end(self);
        assert!(
            new >= old,
            "invariant 30: the first unstable offset of {} went from {old} back to {new}",
            self.topic_partition
        );
    }

    /// An epoch is stored with its first batch; one without batches is forgotten when the log is loaded. Batches of
    /// magic 0 and 1 have no epoch, so the earlier epochs would be wrong for them.
    fn note_epoch(&mut self, head: &BatchHead) {
        if head.magic < 2 && !self.epochs.entries().is_empty() {
            self.epochs.clear();
            self.epochs_changed = true;
        }
        if head.leader_epoch >= 0 {
            self.epochs.assign(head.leader_epoch, head.base_offset);
            let latest = self.epochs.latest();
            assert!(
                latest.is_some_and(|it| it.epoch == head.leader_epoch && it.start_offset <= head.base_offset),
                "invariant 13: the epochs of {} lack epoch {} at offset {}",
                self.topic_partition,
                head.leader_epoch,
                head.base_offset
            );
            self.epochs_changed |= latest.is_some_and(|latest| latest.start_offset == head.base_offset);
        }
    }

    /// Begins a new segment. The old one takes no more batches.
    pub(super) fn roll_at(&mut self, base_offset: i64, now_ms: i64) -> Roll {
        let old = self.split_segments().0.clone();
        assert!(base_offset > old.base_offset(), "segment {base_offset} follows {}", old.base_offset());
        let segment_base_offset = old.base_offset();
        let end = LogOffset { offset: base_offset, segment_base_offset, position: self.active.size };
        old.index_finish().expect("the indexes of the active segment are in memory");
        self.producers.set_end_offset(base_offset);
        self.unfinished_rolls.push_back(base_offset);
        // Kafka needs the snapshot to copy the segment to remote storage. Loading reads the batches if it is missing.
        let waiting = (self.unfinished_rolls.len() - 1) * self.producers.producers().len();
        let snapshot = if waiting > WAITING_PRODUCERS_MAX { None } else { self.producers.take_snapshot() };
        self.log_queue.forgotten_changed(self.producers.forgotten.take_change());
        let old_end = self.ends.assigned.offset;
        let is_synced = self.active.is_cut || self.ends.durable >= old_end;
        let end_mark = (self.config.compact && !is_synced).then_some(old_end);
        let new = new_segment(self.log_queue.home(), base_offset, &self.config);
        Arc::make_mut(&mut self.segments).push(new);
        self.active = ActiveSegment {
            size: 0,
            counts: EntryCounts::default(),
            created_ms: now_ms,
            first_timestamp: None,
            jitter_ms: roll_jitter(&self.config, &mut self.jitter),
            is_cut: false,
        };
        let changed = std::mem::take(&mut self.epochs_changed);
        let epochs = changed.then(|| self.epochs.entries().to_vec());
        Roll { old, end, snapshot, epochs, end_mark }
    }
}

/// The first bytes of the batch as the log keeps them.
fn stamp(batch: &[u8], head: &BatchHead) -> [u8; STAMPED_BYTES] {
    let mut stamped: [u8; STAMPED_BYTES] = std::array::from_fn(|i| batch[i]);
    // Copies of magic 0 and 1 have no leader epoch, and their offset stays.
    if head.magic == 2 {
        stamped[position::BASE_OFFSET..position::LENGTH].copy_from_slice(&head.base_offset.to_be_bytes());
        stamped[position::PARTITION_LEADER_EPOCH..position::MAGIC]
            .copy_from_slice(&head.leader_epoch.to_be_bytes());
    }
    stamped
}
