//! Log end, synced end and high watermark of a replica (Kafka: `LeaderState.maybeUpdateHighWatermark`,
//! `KafkaRaftClient.updateFollowerHighWatermark`).
//!
//! ```text
//! leader     appended ─► synced here and on a majority of the voters ─► committed
//! follower   appended ─► the leader's response says that it is committed
//! ```

use klamm_base::Mono;

use super::{Quorum, Role};
use crate::{Action, ControlRecord};

impl Quorum {
    /// Raises the high watermark, up to the end of the own log.
    pub(super) fn committed_by_leader(&mut self, offset: i64) -> Vec<Action> {
        let end = offset.min(self.log_end);
        if self.is_leader() || self.committed.is_some_and(|known| end <= known) {
            return Vec::new();
        }
        self.committed = Some(end);
        vec![Action::HighWatermark { offset: end }]
    }

    pub(super) fn truncated(&mut self, end_offset: i64) {
        assert!(!self.is_leader(), "invariant 55: the log of the leader is truncated to {end_offset}");
        let committed = self.committed.unwrap_or(0);
        assert!(
            end_offset >= committed,
            "invariant 55: log truncated to {end_offset}, below the high watermark {committed}"
        );
        self.partition.truncate(end_offset);
        self.log_end = end_offset;
        self.durable_end = self.durable_end.min(end_offset);
    }

    /// A snapshot contains only committed records, and the voters and version after them. Records that the log had before
    /// may never have been committed.
    pub(super) fn installed(&mut self, end_offset: i64, control: &[ControlRecord]) -> Vec<Action> {
        assert!(
            !self.is_leader(),
            "invariant 55: a snapshot up to {end_offset} replaces the log of the leader"
        );
        let committed = self.committed.unwrap_or(0);
        assert!(
            end_offset >= committed,
            "invariant 55: snapshot ends at {end_offset}, the high watermark is {committed}"
        );
        self.partition.clear();
        for record in control {
            self.partition.replay(end_offset - 1, record);
        }
        self.log_end = end_offset;
        self.durable_end = end_offset;
        self.committed_by_leader(end_offset)
    }

    pub(super) fn appended(&mut self, end_offset: i64) {
        assert!(end_offset >= self.log_end, "log end went back from {} to {end_offset}", self.log_end);
        self.log_end = end_offset;
    }

    pub(super) fn durable(&mut self, end_offset: i64, now: Mono) -> Vec<Action> {
        assert!(end_offset <= self.log_end, "durable end {end_offset} beyond log end {}", self.log_end);
        self.durable_end = end_offset;
        self.commit(now)
    }

    /// Raises the high watermark of a leader to what a majority has on the disk.
    pub(super) fn commit(&mut self, now: Mono) -> Vec<Action> {
        let Role::Leader { epoch, epoch_start_offset, high_watermark } = &mut self.role else {
            return Vec::new();
        };
        let end = self.followers.majority_end(self.durable_end);
        if end <= *epoch_start_offset || high_watermark.is_some_and(|hw| end <= hw) {
            return Vec::new();
        }
        let mut actions = vec![Action::HighWatermark { offset: end }];
        if high_watermark.replace(end).is_none() {
            actions.push(Action::BecomeLeader { epoch: *epoch });
        }
        self.check_own_removal(end, now);
        actions
    }
}
