//! The replication state of one partition on this broker (Kafka: `Partition`).
//!
//! ```text
//! from        on                                  to          waiting requests
//! any         lead                                Leader      appends complete as the high watermark moves
//! Leader      lead, higher epoch                  Leader      fetches read again
//! Leader      follow                              Follower    appends and deletions fail, fetches read again
//! any other   follow, higher epoch                Follower    fetches read again
//! Follower    the log is truncated                Follower    fetches read again
//! any         the log start moves                 same        fetches below it read again
//! Leader      the low watermark moves             Leader      deletions complete
//! any         resign (no replica, deletion)       NoRole      appends and deletions fail, fetches read again
//! any         fail (the log went offline)         Offline     appends and deletions fail, fetches read again
//! Offline     any                                 Offline     until the log is opened again
//! ```

mod following;
mod leading;

use klamm_base::ErrorCode;

use crate::append_waiters::AppendWaiters;
use crate::fetch_waiters::{FetchWaiter, FetchWaiters, NewBytes, ReadBound};
use crate::follower::Follower;
use crate::isr::Isr;
use crate::leader::Leader;
use crate::log_offset::LogOffsetMetadata;

/// Role of the local replica.
#[derive(Clone, Debug)]
pub enum Role {
    /// The metadata has not assigned one.
    NoRole,
    Leader(Leader),
    Follower(Follower),
    /// The log has failed.
    Offline,
}

/// `acks` of a produce request.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Acks {
    /// The client expects no response.
    None,
    /// The leader has the records.
    Leader,
    /// Like `Leader`, on a broker that may have been fenced: waits for the ISR too, unless that is too small to commit.
    LeaderInDoubt,
    /// All members of the ISR have the records.
    All,
}

/// An event for a waiting request.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Released<'a, T> {
    /// The append is complete, or has failed.
    Append(&'a T, ErrorCode),
    /// The records are deleted on all live replicas, or DeleteRecords has failed.
    LogStart(&'a T, ErrorCode),
    Fetch(&'a T, NewBytes),
}

/// Ends of what readers of each kind may read.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct VisibleEnds {
    /// Written end of the log.
    pub log_end: LogOffsetMetadata,
    pub last_stable: LogOffsetMetadata,
}

/// One partition; `T` identifies a waiting request.
#[derive(Clone, Debug)]
pub struct PartitionState<T> {
    role: Role,
    /// The high watermark while the replica does not lead; a leadership starts with it.
    high_watermark: LogOffsetMetadata,
    log_start: i64,
    /// Acknowledged end of the local log, see [`crate::Acknowledge`].
    local_end: LogOffsetMetadata,
    min_insync_replicas: i32,
    /// Appends with acks=1.
    local_appends: AppendWaiters<T>,
    /// Appends with acks=all.
    replicated_appends: AppendWaiters<T>,
    fetches: FetchWaiters<T>,
    /// DeleteRecords requests by the low watermark that they wait for.
    deletions: AppendWaiters<T>,
    /// The ISR of a leader whose log has failed.
    failed_isr: Option<Box<Isr>>,
}

impl<T> PartitionState<T> {
    /// `high_watermark` comes from the checkpoint, `log_start` and `local_end` from the log.
    pub fn new(
        high_watermark: i64,
        log_start: i64,
        local_end: LogOffsetMetadata,
        min_insync_replicas: i32,
    ) -> PartitionState<T> {
        let high_watermark = high_watermark.max(log_start).min(local_end.offset);
        PartitionState {
            role: Role::NoRole,
            high_watermark: LogOffsetMetadata::offset_only(high_watermark),
            log_start,
            local_end,
            min_insync_replicas,
            local_appends: AppendWaiters::default(),
            replicated_appends: AppendWaiters::default(),
            fetches: FetchWaiters::default(),
            deletions: AppendWaiters::default(),
            failed_isr: None,
        }
    }

    pub fn role(&self) -> &Role {
        &self.role
    }

    /// The leader, if `current_leader_epoch` (-1: not given) is the current one.
    ///
    /// # Errors
    /// `FENCED_LEADER_EPOCH`, `UNKNOWN_LEADER_EPOCH` (KIP-320), `NOT_LEADER_OR_FOLLOWER`, `KAFKA_STORAGE_ERROR`
    pub fn leader(&self, current_leader_epoch: i32) -> Result<&Leader, ErrorCode> {
        self.check_epoch(current_leader_epoch)?;
        match &self.role {
            Role::Leader(leader) => Ok(leader),
            Role::NoRole | Role::Follower(_) | Role::Offline => Err(ErrorCode::NotLeaderOrFollower),
        }
    }

    /// The current leader epoch, if it is `current_leader_epoch` (-1: not given). A follower has one, too: consumers may
    /// read from it (KIP-392).
    ///
    /// # Errors
    /// As [`PartitionState::leader`].
    pub fn check_epoch(&self, current_leader_epoch: i32) -> Result<i32, ErrorCode> {
        let epoch = match &self.role {
            Role::Offline => return Err(ErrorCode::KafkaStorageError),
            Role::NoRole => return Err(ErrorCode::NotLeaderOrFollower),
            Role::Leader(leader) => leader.leader_epoch(),
            Role::Follower(follower) => follower.term().leader_epoch,
        };
        match current_leader_epoch {
            given if given == -1 || given == epoch => Ok(epoch),
            given if given < epoch => Err(ErrorCode::FencedLeaderEpoch),
            _ => Err(ErrorCode::UnknownLeaderEpoch),
        }
    }

    /// Checks whether a client may append. Returns the leader epoch for the batch.
    ///
    /// # Errors
    /// As [`PartitionState::leader`], and `NOT_ENOUGH_REPLICAS` while the ISR is too small and the append would have
    /// to wait for it.
    pub fn check_append(&self, acks: Acks) -> Result<i32, ErrorCode> {
        let leader = self.leader(-1)?;
        if matches!(acks, Acks::All | Acks::LeaderInDoubt) && leader.is_under_min_isr() {
            return Err(ErrorCode::NotEnoughReplicas);
        }
        Ok(leader.leader_epoch())
    }

    /// The result of an append that ends at `required_offset` (its last offset + 1); `None`: it has to wait.
    pub fn append_outcome(&self, acks: Acks, required_offset: i64) -> Option<ErrorCode> {
        let leader = match self.leader(-1) {
            Ok(leader) => leader,
            Err(error) => return Some(error),
        };
        match self.waits_for_isr(acks) {
            true => (leader.high_watermark().offset >= required_offset).then(|| reached(leader)),
            false => (self.local_end.offset >= required_offset).then_some(ErrorCode::None),
        }
    }

    fn waits_for_isr(&self, acks: Acks) -> bool {
        match acks {
            Acks::None | Acks::Leader => false,
            Acks::LeaderInDoubt => self.leader(-1).is_ok_and(|leader| !leader.is_under_min_isr()),
            Acks::All => true,
        }
    }

    /// Adds an append for which [`PartitionState::append_outcome`] returned `None`.
    pub fn wait_for_append(&mut self, acks: Acks, required_offset: i64, token: T) {
        match self.waits_for_isr(acks) {
            true => self.replicated_appends.push(required_offset, token),
            false => self.local_appends.push(required_offset, token),
        }
    }

    /// Removes the appends that wait for the ISR, so that they outlast this state.
    pub fn take_replicated_appends(&mut self) -> AppendWaiters<T> {
        std::mem::take(&mut self.replicated_appends)
    }

    /// Whether this replica leads, or led when its log failed, and metadata with this partition epoch may lack a member of its
    /// ISR. A leader that began with such metadata would not wait for that member.
    pub fn has_isr_beyond(&self, partition_epoch: i32) -> bool {
        let isr = match &self.role {
            Role::Leader(leader) => Some(leader.isr()),
            Role::NoRole | Role::Follower(_) | Role::Offline => self.failed_isr.as_deref(),
        };
        isr.is_some_and(|isr| isr.partition_epoch() >= partition_epoch + i32::from(!isr.is_pending()))
    }

    /// Removes an append that has timed out.
    pub fn forget_append(&mut self, acks: Acks, required_offset: i64, is_mine: impl Fn(&T) -> bool) {
        if acks != Acks::All {
            self.local_appends.remove(required_offset, &is_mine);
        }
        // A doubt may have ended since the append.
        self.replicated_appends.remove(required_offset, &is_mine);
    }

    /// Whether an append may wait for other brokers, and so needs a deadline.
    pub fn has_followers(&self) -> bool {
        matches!(&self.role, Role::Leader(leader) if leader.replicas().len() > 1)
    }

    /// Adds a fetch that has read in `leader_epoch` and waits for more bytes. Returns its slot, for
    /// [`PartitionState::forget_fetch`], and what has become readable since it has read.
    pub fn wait_for_bytes(
        &mut self,
        waiter: FetchWaiter<T>,
        leader_epoch: i32,
        ends: VisibleEnds,
    ) -> (u32, Option<NewBytes>) {
        let end = match waiter.bound {
            ReadBound::LogEnd => ends.log_end,
            ReadBound::HighWatermark => self.high_watermark(),
            ReadBound::LastStableOffset => ends.last_stable,
        };
        let is_same_term = self.check_epoch(-1) == Ok(leader_epoch);
        let (slot, news) = self.fetches.add(waiter, end);
        (slot, if is_same_term { news } else { Some(NewBytes::ReadAgain) })
    }

    pub fn forget_fetch(&mut self, slot: u32) {
        self.fetches.remove(slot);
    }

    /// Numbers of waiting appends and fetches.
    pub fn waiting(&self) -> (usize, usize) {
        (self.local_appends.len() + self.replicated_appends.len(), self.fetches.len())
    }

    /// All records below it are committed.
    pub fn high_watermark(&self) -> LogOffsetMetadata {
        match &self.role {
            Role::Leader(leader) => leader.high_watermark(),
            Role::NoRole | Role::Follower(_) | Role::Offline => self.high_watermark,
        }
    }

    /// This broker is no longer a replica, or the topic is deleted: waiting appends and deletions get `error`.
    pub fn resign(&mut self, error: ErrorCode, released: impl FnMut(Released<'_, T>)) {
        self.end_role(Role::NoRole, error, released);
    }

    /// The log has failed.
    pub fn fail(&mut self, released: impl FnMut(Released<'_, T>)) {
        if let Role::Leader(leader) = &self.role {
            self.failed_isr = Some(Box::new(leader.isr().clone()));
        }
        self.end_role(Role::Offline, ErrorCode::KafkaStorageError, released);
    }

    /// The setting `min.insync.replicas` has changed.
    pub fn set_min_insync_replicas(&mut self, minimum: i32, mut released: impl FnMut(Released<'_, T>)) {
        self.min_insync_replicas = minimum;
        if let Role::Leader(leader) = &mut self.role {
            leader.set_min_insync_replicas(minimum);
            self.release_appends(&mut released);
        }
    }

    /// The local log is acknowledged up to `end`. Returns whether the high watermark moved; then
    /// [`PartitionState::tell_readers`] is due.
    pub fn local_end_moved(&mut self, end: LogOffsetMetadata) -> bool {
        self.local_end = end;
        match &mut self.role {
            Role::Leader(leader) => leader.local_end_moved(end),
            Role::Follower(_) => self.follow_high_watermark(),
            Role::NoRole | Role::Offline => false,
        }
    }

    /// Completes appends and deletions up to the new ends, and notifies fetches of new bytes.
    pub fn tell_readers(&mut self, ends: VisibleEnds, mut released: impl FnMut(Released<'_, T>)) {
        self.release_appends(&mut released);
        self.release_deletions(&mut released);
        if self.fetches.is_empty() {
            return;
        }
        let high_watermark = self.high_watermark();
        for (bound, end) in [
            (ReadBound::LogEnd, ends.log_end),
            (ReadBound::HighWatermark, high_watermark),
            (ReadBound::LastStableOffset, ends.last_stable),
        ] {
            self.fetches.end_moved(bound, end, |token, news| released(Released::Fetch(token, news)));
        }
    }

    /// Adds a DeleteRecords that waits until the low watermark is at least `offset`.
    pub fn wait_for_low_watermark(&mut self, offset: i64, token: T) {
        self.deletions.push(offset, token);
    }

    /// Removes a DeleteRecords that has timed out. Returns whether it still waited.
    pub fn forget_deletion(&mut self, low_watermark: i64, is_mine: impl Fn(&T) -> bool) -> bool {
        self.deletions.remove(low_watermark, is_mine)
    }

    /// The local log begins at `log_start` now.
    pub fn log_start_moved(&mut self, log_start: i64, mut released: impl FnMut(Released<'_, T>)) {
        self.log_start = log_start;
        self.release_deletions(&mut released);
        self.fetches.start_moved(log_start, |token, news| released(Released::Fetch(token, news)));
    }

    fn release_appends(&mut self, released: &mut impl FnMut(Released<'_, T>)) {
        let Role::Leader(leader) = &self.role else { return };
        self.local_appends
            .release(self.local_end.offset, |token| released(Released::Append(&token, ErrorCode::None)));
        let outcome = reached(leader);
        self.replicated_appends
            .release(leader.high_watermark().offset, |token| released(Released::Append(&token, outcome)));
    }

    fn release_deletions(&mut self, released: &mut impl FnMut(Released<'_, T>)) {
        let low_watermark = self.low_watermark();
        self.deletions.release(low_watermark, |token| released(Released::LogStart(&token, ErrorCode::None)));
    }

    fn end_role(&mut self, role: Role, error: ErrorCode, mut released: impl FnMut(Released<'_, T>)) {
        assert!(
            error != ErrorCode::None,
            "invariant 16: waiting appends were acknowledged when the role ended"
        );
        self.high_watermark = self.high_watermark();
        self.role = role;
        self.local_appends.release_all(|token| released(Released::Append(&token, error)));
        self.replicated_appends.release_all(|token| released(Released::Append(&token, error)));
        self.deletions.release_all(|token| released(Released::LogStart(&token, error)));
        self.fetches.disturb(|token, news| released(Released::Fetch(token, news)));
    }
}

/// The result of an append with acks=all whose records are committed (Kafka:
/// `Partition.checkEnoughReplicasReachOffset`).
fn reached(leader: &Leader) -> ErrorCode {
    match leader.isr().maximal_len() < leader.effective_min_isr() {
        true => ErrorCode::NotEnoughReplicasAfterAppend,
        false => ErrorCode::None,
    }
}

#[cfg(test)]
mod tests;
