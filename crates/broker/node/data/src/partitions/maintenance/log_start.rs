//! Log starts, which DeleteRecords requests and retention move (Kafka: `Partition.deleteRecordsOnLeader`,
//! `UnifiedLog.deleteOldSegments`).
//!
//! ```text
//! claim (DeleteRecords, retention) ─► checkpoint on the disk ─► log start moves, requests wake ─► files are deleted
//! ```
//! The checkpoint comes first, so that a log start that clients have seen never decreases (invariant 18). Kafka writes
//! it within a minute.
//!
//! The lock is released between the steps. A truncation in between withdraws the claim, also from the checkpoint.

use std::sync::Arc;

use klamm_base::owned::MutexGuard;
use klamm_base::{ErrorCode, Mono, Now};
use klamm_log::{Checkpoint, DeletedSegments, LocalExpiry, LogFault, ReadError};
use klamm_node_host::events::EventLog;
use klamm_node_host::waiting::gather::Wakes;

use crate::partitions::directory::checkpoints;
use crate::partitions::partition::{State, in_directory, tell};
use crate::partitions::{Directory, LogOwner, Partition, WaitingRequest};

/// The offset in a DeleteRecords request that stands for the high watermark.
const HIGH_WATERMARK: i64 = -1;

/// Result of [`Partition::delete_records`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Deletion {
    Done {
        low_watermark: i64,
    },
    /// The request waits until the low watermark has reached `offset`.
    Waits {
        offset: i64,
    },
}

/// An offset at which a log is going to begin.
#[derive(Clone, Copy)]
struct NewStart {
    offset: i64,
    /// Those of the log when the offset was chosen. After a further one, the log may end before the offset, or have other
    /// records below it.
    truncations: u64,
}

impl Partition {
    /// Claims `offset` as the new log start, -1 for the high watermark. If the low watermark has not reached it, the waiting
    /// request is woken when all live replicas have deleted the records.
    ///
    /// # Errors
    /// Role and storage errors, `POLICY_VIOLATION` where records may only be compacted or are linked, `OFFSET_OUT_OF_RANGE` below zero
    /// or beyond the high watermark.
    pub fn delete_records(&self, offset: i64, sleeper: &WaitingRequest) -> Result<Deletion, ErrorCode> {
        let mut state = self.lock();
        if state.deleted {
            return Err(ErrorCode::UnknownTopicOrPartition);
        }
        let high_watermark = state.replica.leader(-1)?.high_watermark().offset;
        if state.is_linked || (state.log.config().compact && !state.log.config().delete) {
            return Err(ErrorCode::PolicyViolation);
        }
        let offset = if offset == HIGH_WATERMARK { high_watermark } else { offset };
        if !(0..=high_watermark).contains(&offset) {
            return Err(ErrorCode::OffsetOutOfRange);
        }
        let low_watermark = state.replica.low_watermark();
        if offset <= low_watermark {
            return Ok(Deletion::Done { low_watermark });
        }
        state.claimed_start = state.claimed_start.max(offset);
        state.replica.wait_for_low_watermark(offset, sleeper.clone());
        self.directory.claim_start();
        Ok(Deletion::Waits { offset })
    }

    /// Removes the waiting request of a deletion. Returns whether it still waited.
    pub fn give_up_deletion(&self, offset: i64, sleeper: &WaitingRequest) -> bool {
        self.lock().replica.forget_deletion(offset, |other| sleeper.is(other))
    }

    /// See [`klamm_replica::PartitionState::low_watermark`].
    pub fn low_watermark(&self) -> i64 {
        self.lock().replica.low_watermark()
    }

    pub fn log_start(&self) -> i64 {
        self.lock().log.ends().log_start
    }

    /// The records below this offset are only in remote storage.
    pub fn local_log_start(&self) -> i64 {
        self.lock().log.ends().local_log_start
    }

    /// Keeps retention from deleting records before a time.
    pub fn postpone_retention(&self, until: Mono) {
        self.lock().retention_from = until;
    }

    pub fn is_retention_postponed(&self, now: Mono) -> bool {
        now < self.lock().retention_from
    }

    /// The claimed log start, while the log begins before it.
    fn claimed_start(&self) -> Option<NewStart> {
        let state = self.lock();
        let is_open = state.claimed_start > state.log.ends().log_start && state.check_log().is_ok();
        is_open.then_some(NewStart { offset: state.claimed_start, truncations: state.log.truncations() })
    }

    /// Claims the start that retention has chosen; false if it is outdated.
    fn claim(&self, start: NewStart) -> bool {
        let mut state = self.lock();
        let is_valid = state.may_start_at(start);
        if is_valid {
            state.claimed_start = state.claimed_start.max(start.offset);
        }
        is_valid
    }

    /// Lowers the claim, and the offset in the checkpoint, to the log start. `alone` is from
    /// [`Directory::write_checkpoints_alone`], so that no other thread is about to write the higher offset.
    ///
    /// # Errors
    /// The disk; the log is offline then. The claim stays, because the checkpoint may still have it.
    pub(in crate::partitions) fn withdraw_claim(
        &self,
        state: &mut State,
        alone: &MutexGuard<'_, ()>,
    ) -> Result<(), LogFault> {
        let log_start = state.log.ends().log_start;
        if state.claimed_start > log_start {
            checkpoints::set(&self.directory, alone, Checkpoint::LogStart, self.name(), log_start)
                .inspect_err(|fault| state.log.take_offline(fault.clone()))?;
        }
        state.claimed_start = log_start;
        Ok(())
    }

    /// Moves the log start to `start`, which the checkpoint has already.
    fn move_log_start(&self, start: NewStart, wakes: &mut Wakes) {
        let mut state = self.lock();
        if state.may_start_at(start) {
            state.log.advance_log_start(start.offset);
            state.start_moved(wakes);
        }
    }

    /// The log start that retention by time, size and log start demands; `None` when all segments stay. Reads files
    /// without holding the lock.
    fn retention_point(&self, now: Now, events: &EventLog) -> Option<NewStart> {
        let (view, config, high_watermark, truncations) = {
            let state = self.lock();
            if state.keeps_segments
                || now.mono < state.retention_from
                || state.check_log().is_err()
                || state.log.config().local_retention.is_some()
            {
                return None;
            }
            let high_watermark = state.replica.high_watermark().offset;
            (state.log.view(), state.log.config().clone(), high_watermark, state.log.truncations())
        };
        let point = view.retention_point(&config, now.wall_ms, high_watermark);
        if config.delete
            && config.retention_ms >= 0
            && let Ok(point) = point
        {
            self.warn_of_future_timestamps(&view, point.unwrap_or(view.log_start()), now, events);
        }
        match point {
            Ok(Some(offset)) => Some(NewStart { offset, truncations }),
            // The log was given up, or the age of its segments is unreadable: they stay until the next check.
            Ok(None) | Err(ReadError::Outdated | ReadError::OutOfRange { .. } | ReadError::Fault(_)) => None,
        }
    }

    /// Applies local retention to a log whose segments are copied to remote storage. The log start stays.
    fn expire_locally(self: &Arc<Self>, now: Now, events: &EventLog) -> Option<DeletedSegments> {
        let state = self.lock();
        let retention = state.log.config().local_retention?;
        let view = state.log.view();
        let high_watermark = state.replica.high_watermark().offset;
        let copied_end = state.tiering.copied_end;
        let truncations = state.log.truncations();
        drop(state);
        // If the age of the segments is unreadable, they stay until the next check.
        let LocalExpiry { point, roll_at } =
            view.local_expiry(retention, now.wall_ms, high_watermark, copied_end).ok()?;
        if retention.ms >= 0 {
            self.warn_of_future_timestamps(&view, point.unwrap_or(view.log_start()), now, events);
        }
        let mut state = self.lock();
        if state.check_log().is_err() || state.keeps_segments || state.log.truncations() != truncations {
            return None;
        }
        if let Some(roll) = roll_at.and_then(|end| state.log.roll(end, now.wall_ms)) {
            self.directory.writer.submit(roll, LogOwner::Partition(self.clone()));
        }
        let old = state.log.ends();
        let copied_end = state.tiering.copied_end.max(old.local_log_start);
        let deleted = state.log.delete_local_below(point?.min(copied_end), now.wall_ms);
        let new = state.log.ends();
        assert!(
            new.local_log_start <= copied_end,
            "invariant 70: the local log of {} begins at {}, and the store ends at {copied_end}",
            self.name(),
            new.local_log_start
        );
        assert!(
            new.log_start == old.log_start,
            "invariant 72: local retention moved the log start of {} from {} to {}",
            self.name(),
            old.log_start,
            new.log_start
        );
        deleted
    }

    /// Removes all segments below `start` from the log; the caller removes their files. The checkpoint has `start`
    /// already.
    fn delete_below(
        self: &Arc<Self>,
        start: NewStart,
        now: Now,
        wakes: &mut Wakes,
    ) -> Option<DeletedSegments> {
        let mut state = self.lock();
        if !state.may_start_at(start) {
            return None;
        }
        // When the policy has just changed, the cleaner may have begun: the segments go with the next round.
        let deletes = !state.keeps_segments;
        let deleted = deletes.then(|| state.log.delete_below(start.offset, now.wall_ms)).flatten();
        let deleted = deleted.map(|(deleted, roll)| {
            if let Some(roll) = roll {
                self.directory.writer.submit(roll, LogOwner::Partition(self.clone()));
            }
            deleted
        });
        // If a batch was appended since the decision, the last segment stays, but its old records do not.
        state.log.advance_log_start(start.offset);
        state.start_moved(wakes);
        deleted
    }
}

impl State {
    fn may_start_at(&self, start: NewStart) -> bool {
        self.check_log().is_ok() && self.log.truncations() == start.truncations
    }

    fn start_moved(&mut self, wakes: &mut Wakes) {
        let log_start = self.log.ends().log_start;
        self.replica.log_start_moved(log_start, |released| tell(released, wakes));
        self.check_watch(wakes);
    }
}

/// Moves the log starts of a directory's partitions to the offsets that DeleteRecords requests have claimed.
///
/// # Errors
/// The checkpoint could not be written; nothing has moved then.
pub fn move_claimed_starts(
    directory: &Arc<Directory>,
    partitions: &[Arc<Partition>],
    wakes: &mut Wakes,
) -> Result<(), LogFault> {
    let here = in_directory(partitions, directory);
    let claims: Vec<_> = here.filter_map(|partition| Some((partition, partition.claimed_start()?))).collect();
    if claims.is_empty() {
        return Ok(());
    }
    checkpoints::write(directory, Checkpoint::LogStart, partitions)?;
    for (partition, start) in claims {
        partition.move_log_start(start, wakes);
    }
    Ok(())
}

/// Applies retention to the logs of a directory that `is_due` selects: deletes whole segments, oldest first. Returns the
/// segments with their delay (`file.delete.delay.ms`), since readers may still use them, and the fault that has ended the
/// round early, if any.
pub fn retain(
    directory: &Arc<Directory>,
    partitions: &[Arc<Partition>],
    is_due: impl Fn(&Partition) -> bool,
    events: &EventLog,
    now: Now,
    wakes: &mut Wakes,
) -> (Vec<(i64, DeletedSegments)>, Result<(), LogFault>) {
    let mut points = Vec::new();
    let mut waste = Vec::new();
    let here = in_directory(partitions, directory);
    for partition in here.filter(|partition| is_due(partition)) {
        if let Some(point) = partition.retention_point(now, events)
            && partition.claim(point)
        {
            points.push((partition, point));
        }
        if let Some(deleted) = partition.expire_locally(now, events)
            && let Err(fault) = rename(partition, deleted, &mut waste)
        {
            return (waste, Err(fault));
        }
    }
    if points.is_empty() {
        return (waste, Ok(()));
    }
    if let Err(fault) = checkpoints::write(directory, Checkpoint::LogStart, partitions) {
        return (waste, Err(fault));
    }
    for (partition, point) in points {
        let Some(deleted) = partition.delete_below(point, now, wakes) else { continue };
        if let Err(fault) = rename(partition, deleted, &mut waste) {
            return (waste, Err(fault));
        }
    }
    (waste, Ok(()))
}

fn rename(
    partition: &Partition,
    deleted: DeletedSegments,
    waste: &mut Vec<(i64, DeletedSegments)>,
) -> Result<(), LogFault> {
    let renamed = deleted.rename();
    // The removal repeats a rename that has failed, for which truncations wait.
    waste.push((if renamed.is_ok() { partition.config().file_delete_delay_ms } else { 0 }, deleted));
    renamed
}

#[cfg(test)]
mod tests {
    use klamm_records::{BatchBuilder, BatchOptions, Scratch};
    use klamm_replica::LeaderResponse;
    use klamm_settings::TopicConfig;

    use super::*;
    use crate::partitions::test_partition::{self, COPYING, NOW};
    use crate::partitions::{FromLeader, NextStep, TransactionCheck};

    /// A compacted partition with two old segments of one record.
    fn partition() -> Arc<Partition> {
        let config = TopicConfig {
            segment_bytes: 100,
            retention_ms: 1,
            cleanup_compact: true,
            cleanup_delete: true,
            ..test_partition::settings().topic_defaults
        };
        let partition = test_partition::partition("t", config);
        for _ in 0..2 {
            let mut builder = BatchBuilder::new(BatchOptions::default());
            builder.append(1_000, Some(b"key"), Some(b"value"), &[]).expect("a small record fits");
            partition
                .append_as_coordinator(builder.build(&mut Scratch::new()), TransactionCheck::Nothing, 0, NOW)
                .expect("appended");
            test_partition::write(&partition);
        }
        partition
    }

    fn retained(partition: &Arc<Partition>) -> usize {
        let partitions = [partition.clone()];
        let (events, mut wakes) = (EventLog::default(), Wakes::default());
        let (deleted, end) = retain(&partition.directory, &partitions, |_| true, &events, NOW, &mut wakes);
        end.expect("the disk is good");
        deleted.len()
    }

    /// Follows a new leader whose epoch 0 ends at this offset.
    fn diverge_at(partition: &Arc<Partition>, end_offset: i64) {
        test_partition::follow(partition, 1);
        let NextStep::Due { step, .. } = partition.next_step(NOW.mono) else { panic!("no fetch is due") };
        let response = FromLeader::Response(LeaderResponse::Diverging { epoch: 0, end_offset });
        let truncation = partition.copy(step, response, COPYING, &mut Wakes::default()).expect("no batches");
        let truncation = truncation.expect("the log diverges");
        truncation.carry_out(false, NOW, &mut Wakes::default()).expect("a good disk");
        assert_eq!(partition.log_ends().written.offset, end_offset);
    }

    fn write_checkpoint(partition: &Arc<Partition>) {
        checkpoints::write(&partition.directory, Checkpoint::LogStart, std::slice::from_ref(partition))
            .expect("a good disk");
    }

    /// The log start in memory, and the one that a restart would read.
    fn starts(partition: &Partition) -> [i64; 2] {
        let stored = partition.directory.log_dir.read_checkpoint(Checkpoint::LogStart).expect("a good disk");
        [partition.log_start(), stored.get(&partition.name()).copied().unwrap_or(0)]
    }

    /// A partition whose checkpoint has the claim for offset 2.
    fn with_claim() -> (Arc<Partition>, NewStart) {
        let partition = partition();
        partition.claim_log_start(2, 0);
        let start = partition.claimed_start().expect("the log begins before it");
        write_checkpoint(&partition);
        assert_eq!(starts(&partition), [0, 2]);
        (partition, start)
    }

    #[test]
    fn a_truncation_withdraws_a_claim_that_the_checkpoint_has() {
        let (partition, start) = with_claim();
        diverge_at(&partition, 1);
        partition.move_log_start(start, &mut Wakes::default());
        assert!(partition.delete_below(start, NOW, &mut Wakes::default()).is_none());
        assert_eq!(starts(&partition), [0, 0]);
    }

    #[test]
    fn a_truncation_that_removes_nothing_leaves_the_claim() {
        let (partition, start) = with_claim();
        diverge_at(&partition, 2);
        write_checkpoint(&partition);
        partition.move_log_start(start, &mut Wakes::default());
        assert_eq!(starts(&partition), [2, 2]);
    }

    #[test]
    fn a_truncation_below_the_log_start_lowers_the_checkpoint() {
        let (partition, start) = with_claim();
        partition.move_log_start(start, &mut Wakes::default());
        diverge_at(&partition, 1);
        assert_eq!(starts(&partition), [1, 1]);
    }

    #[test]
    fn retention_claims_no_offset_that_it_has_chosen_before_a_truncation() {
        let partition = partition();
        let start = partition.retention_point(NOW, &EventLog::default()).expect("the segments are old");
        diverge_at(&partition, 1);
        assert!(!partition.claim(start));
        write_checkpoint(&partition);
        assert_eq!(starts(&partition), [0, 0]);
    }

    #[test]
    fn no_segment_is_deleted_while_the_cleaner_works_on_the_log() {
        let partition = partition();
        let kept = partition.keep_segments();
        assert_eq!(retained(&partition), 0);
        // The decision was made before the cleaner began.
        let start = NewStart { offset: 1, truncations: 0 };
        assert!(partition.delete_below(start, NOW, &mut Wakes::default()).is_none());
        assert_eq!(partition.log_start(), 1);
        drop(kept);
        assert_eq!((retained(&partition), partition.log_start()), (1, 2));
    }
}
