//! Keeps tombstones and transaction markers for the other copies of a log, and finds the copies for which it is too late
//! (ADR 0021).
//!
//! | This replica | removes expired tombstones and markers |
//! |---|---|
//! | leads | below the last fetch offsets of all followers |
//! | follows a broker of Klamm | below the offset that the leader has told it |
//! | follows a broker of Kafka | all, as its leader does |
//! | has no leader, or no response from it | none |
//! | moves to another log directory, or is an incomplete copy | none, however long that takes |
//!
//! After `klamm.log.cleaner.replica.wait.max.ms` they are removed anyway, unless the leader sees that a follower which lacks
//! them makes progress. A follower that then finds them missing begins again: see [`CopyCheck`].

use std::collections::BTreeMap;

use klamm_base::Mono;
use klamm_log::{Log, RemovalBounds, Removals};
use klamm_replica::Leader;
use klamm_wire::fetch::LeaderCompaction;

/// A follower counts as active until its fetch offset has not changed for `klamm.log.cleaner.replica.wait.max.ms`, within
/// these bounds. A throttled follower may copy other partitions for a long time.
const ACTIVE_MIN_MS: i64 = 1_000;
const ACTIVE_MAX_MS: i64 = 3_600_000;
/// Minimum time between two equal warnings about a partition.
const WARNING_PAUSE_MS: i64 = 3_600_000;

/// What a replica knows about the other replicas of its partition.
#[derive(Default)]
pub(in crate::partitions) struct OtherCopies {
    /// [`LeaderCompaction::replicated_end`] of the last response of the present leader. It outlasts a new epoch of the same
    /// leader, because a fetch session repeats it only when it changes.
    told: Option<i64>,
    /// The first epoch in which this replica has followed the present leader.
    first_leader_epoch: i32,
    /// The followers that lack committed records: their fetch offsets, and when the cleaner has first seen these.
    behind: BTreeMap<i32, (i64, Mono)>,
    /// Those of them that made no progress at the last check, with the offsets from which they need tombstones and markers.
    pub stalled: Vec<(i32, i64)>,
    pub postponed_notice: Warning,
    pub postponed_warning: Warning,
    pub not_awaited_warning: Warning,
}

/// When a warning was last logged.
#[derive(Default)]
pub(in crate::partitions) struct Warning(Option<Mono>);

impl Warning {
    /// Whether the warning is due again. The caller must log it.
    pub fn take(&mut self, now: Mono) -> bool {
        let is_due = self.0.is_none_or(|at| at.plus_ms(WARNING_PAUSE_MS) <= now);
        if is_due {
            self.0 = Some(now);
        }
        is_due
    }
}

impl OtherCopies {
    /// From this epoch on, another broker than before leads, or none.
    pub fn leader_changed(&mut self, leader_epoch: i32) {
        self.told = None;
        // Otherwise a follower would count as absent since the last time that this replica led.
        self.behind.clear();
        self.first_leader_epoch = leader_epoch;
    }

    /// Takes note of a response to a fetch in this epoch, unless it is a late one of an earlier leader.
    pub fn leader_told(&mut self, leader_epoch: i32, compaction: LeaderCompaction) {
        if leader_epoch >= self.first_leader_epoch {
            self.told = Some(compaction.replicated_end);
        }
    }

    pub(super) fn bounds_of_follower(&self, wait_max_ms: i64) -> RemovalBounds {
        let all_copies = match self.told {
            None => 0,
            // Kafka's brokers tell nothing.
            Some(..0) => i64::MAX,
            Some(replicated_end) => replicated_end,
        };
        RemovalBounds { all_copies, active_copies: i64::MAX, wait_max_ms }
    }

    pub(super) fn bounds_of_leader(
        &mut self,
        leader: &Leader,
        log: &Log,
        wait_max_ms: i64,
        now: Mono,
    ) -> RemovalBounds {
        let mut bounds = RemovalBounds { wait_max_ms, ..RemovalBounds::NONE };
        let before = std::mem::take(&mut self.behind);
        for (id, end) in leader.follower_ends().filter(|(_, end)| *end < leader.high_watermark().offset) {
            let unchanged = before.get(&id).filter(|(earlier_end, _)| *earlier_end == end);
            let since = unchanged.map_or(now, |(_, since)| *since);
            self.behind.insert(id, (end, since));
            // Any removal would make a follower begin again that has not passed the earlier ones.
            let bound = if end < log.removals().end { 0 } else { end };
            bounds.all_copies = bounds.all_copies.min(bound);
            if now.ms_since(since) < wait_max_ms.clamp(ACTIVE_MIN_MS, ACTIVE_MAX_MS) {
                bounds.active_copies = bounds.active_copies.min(bound);
            } else {
                self.stalled.push((id, bound));
            }
        }
        bounds
    }
}

/// Those of the [`OtherCopies::stalled`] followers that need tombstones or markers below `end`.
pub(super) fn needing(stalled: &[(i32, i64)], end: i64) -> Vec<i32> {
    stalled.iter().filter(|(_, bound)| *bound < end).map(|(id, _)| *id).collect()
}

/// What a follower must do before it appends records of a leader.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum CopyCheck {
    /// Nothing: the leader has every tombstone and marker that this log needs.
    Continue,
    /// The leader may lack some of them. The log is emptied, and takes over the leader's removals.
    BeginAgain(Removals),
    /// The log has begun as the copy of a leader that lacked more than the present one. It must forget that leader's
    /// removals, because it may now get records whose tombstones and markers that leader lacks.
    ChangeSource,
}

impl CopyCheck {
    pub fn of(own: Removals, log_end: i64, leader: LeaderCompaction) -> CopyCheck {
        let of_leader = Removals { end: leader.removals_end, id: leader.removals_id };
        if own == of_leader {
            CopyCheck::Continue
        } else if log_end < of_leader.end {
            CopyCheck::BeginAgain(of_leader)
        } else if log_end < own.end {
            CopyCheck::ChangeSource
        } else {
            CopyCheck::Continue
        }
    }
}
