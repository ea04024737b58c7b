//! The partition while this broker leads it.

use klamm_base::{ErrorCode, Mono};

use super::{PartitionState, Released, Role};
use crate::brokers::IsrContext;
use crate::isr::{IsrDecision, IsrProposal};
use crate::leader::{Leader, LeaderChange, LeaderTerm, LocalEnds};
use crate::log_offset::LogOffsetMetadata;
use crate::replica_state::FollowerFetch;

impl<T> PartitionState<T> {
    /// This broker becomes the leader, or stays the leader with a changed registration. `log_end` is the assigned end.
    /// Returns whether a new leader epoch has begun.
    pub fn lead(
        &mut self,
        local_id: i32,
        term: LeaderTerm,
        log_end: LogOffsetMetadata,
        now: Mono,
        mut released: impl FnMut(Released<'_, T>),
    ) -> bool {
        let old = self.high_watermark().offset;
        let new_epoch = match &mut self.role {
            Role::Offline => return false,
            Role::Leader(leader) => leader.update(term, log_end.offset, now),
            Role::Follower(follower) if term.partition_epoch < follower.term().partition_epoch => {
                return false;
            }
            Role::NoRole | Role::Follower(_) => {
                let ends = LocalEnds {
                    assigned: log_end.offset,
                    acknowledged: self.local_end,
                    high_watermark: self.high_watermark,
                };
                self.role = Role::Leader(Leader::new(local_id, term, ends, self.min_insync_replicas, now));
                true
            }
        };
        let new = self.high_watermark().offset;
        assert!(new >= old, "invariant 10: a leader's term took the high watermark from {old} back to {new}");
        self.release_appends(&mut released);
        // A replica that held the low watermark back may have been removed.
        self.release_deletions(&mut released);
        if new_epoch {
            self.fetches.disturb(|token, news| released(Released::Fetch(token, news)));
        }
        new_epoch
    }

    /// Ends the wait of all appends. Their records may still be written and committed.
    pub fn time_out_appends(&mut self, mut released: impl FnMut(Released<'_, T>)) {
        for waiters in [&mut self.local_appends, &mut self.replicated_appends] {
            waiters.release_all(|token| released(Released::Append(&token, ErrorCode::RequestTimedOut)));
        }
    }

    /// Checks whether a follower may fetch; `current_leader_epoch` as in its request.
    ///
    /// # Errors
    /// As [`PartitionState::leader`]. A broker that is not a replica here gets `UNKNOWN_LEADER_EPOCH`, so that it tries
    /// again: its metadata may be newer.
    pub fn check_follower(&self, replica: i32, current_leader_epoch: i32) -> Result<(), ErrorCode> {
        let leader = self.leader(current_leader_epoch)?;
        match leader.replicas().contains(&replica) {
            true => Ok(()),
            false if current_leader_epoch == -1 => Err(ErrorCode::NotLeaderOrFollower),
            false => Err(ErrorCode::UnknownLeaderEpoch),
        }
    }

    /// Records the progress of a follower whose fetch did not diverge. The response is sent in any case.
    ///
    /// # Errors
    /// As [`PartitionState::check_follower`], and `NOT_LEADER_OR_FOLLOWER` for a broker that has restarted since it sent
    /// the fetch (KIP-903).
    pub fn follower_fetched(
        &mut self,
        fetch: &FollowerFetch,
        context: &IsrContext<'_>,
    ) -> Result<LeaderChange, ErrorCode> {
        self.check_follower(fetch.replica, fetch.leader_epoch)?;
        self.leader(-1)?.check_broker_epoch(fetch, context)?;
        Ok(self.change_leader(|leader| leader.follower_fetched(fetch, context)))
    }

    /// Looks for members of the ISR that have fallen behind, and for fenced brokers. Due every half of
    /// `replica.lag.time.max.ms`, and when brokers were fenced. `log_end` is how far followers can read.
    pub fn check_isr(&mut self, log_end: i64, context: &IsrContext<'_>) -> LeaderChange {
        self.change_leader(|leader| leader.check_isr(log_end, context))
    }

    /// The controller's response to `proposal`, or the error of the request. A proposal in the result repeats the request,
    /// after a pause. A response to an earlier proposal changes nothing.
    pub fn isr_answered(
        &mut self,
        proposal: &IsrProposal,
        response: Result<IsrDecision, ErrorCode>,
    ) -> LeaderChange {
        if let Some(isr) = &mut self.failed_isr {
            return LeaderChange { has_moved: false, proposal: isr.answered(proposal, response) };
        }
        self.change_leader(|leader| leader.isr_answered(proposal, response))
    }

    /// The smallest log start of all live replicas, as far as the leader knows: records below it are deleted everywhere.
    /// -1 while a follower has not fetched.
    pub fn low_watermark(&self) -> i64 {
        match &self.role {
            Role::Leader(leader) => leader.low_watermark(self.log_start),
            Role::NoRole | Role::Follower(_) | Role::Offline => self.log_start,
        }
    }

    fn change_leader(&mut self, change: impl FnOnce(&mut Leader) -> LeaderChange) -> LeaderChange {
        let before = self.low_watermark();
        let Role::Leader(leader) = &mut self.role else { return LeaderChange::default() };
        let mut changed = change(leader);
        changed.has_moved |= !self.deletions.is_empty() && self.low_watermark() > before;
        changed
    }
}
