//! The jobs that the group has given to this worker, and when it must join again
//! (Kafka: `WorkerCoordinator`).
//!
//! Heartbeats have their own connection, so they go on while tasks stop and while the coordinator holds a
//! JoinGroup.
//!
//! | Event | Jobs | Joins again |
//! |---|---|---|
//! | an assignment | those of the JoinGroup, without the revoked and with the assigned | if it has failed, has a delay or revokes a job that exists |
//! | the config topic has other jobs than the leader has seen | kept | yes |
//! | a heartbeat succeeds | kept for another session timeout | no |
//! | REBALANCE_IN_PROGRESS | kept for another session timeout | yes |
//! | ILLEGAL_GENERATION for a heartbeat, while joining | kept | |
//! | ILLEGAL_GENERATION otherwise, UNKNOWN_MEMBER_ID | lost | yes |
//! | no response for a session timeout | lost | yes |
//!
//! The member's session timeout is a little shorter than the coordinator's, so that its tasks have ended when
//! others get them.

use std::time::Duration;

use klamm_base::{ErrorCode, Mono};

use super::protocol::{Assignment, Metadata};
use crate::configs::{ConfigState, Version};
use crate::job::{Job, Jobs};

/// The worker that writes the config topic.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Leader {
    Unknown,
    Local,
    /// Another worker leads, which has this URL.
    Remote(String),
}

#[derive(Default)]
pub struct Membership {
    /// Empty until the coordinator has assigned one.
    pub member_id: String,
    pub generation: i32,
    /// The last assignment, in which `assigned` has all jobs of this worker. `None` while it is not in the
    /// group.
    pub assignment: Option<Assignment>,
    /// Number of assignments so far.
    pub rebalances: u64,
    /// The configured timeout, minus a margin.
    session_timeout_ms: i64,
    /// When this member gives up its jobs. That is shortly before the coordinator could remove it.
    session_end: Mono,
    /// When this member must join again: `Mono::ZERO` is at once, and `Mono::NEVER` only for another reason.
    rejoin_at: Mono,
    /// The jobs that this member has reported in its JoinGroup. `None` unless it is joining.
    claimed: Option<Jobs>,
}

impl Membership {
    /// The session ends a tenth early, but leaves a heartbeat at least half of the time that it would have.
    pub fn new(session_timeout_ms: i64, heartbeat_interval_ms: i64) -> Membership {
        let margin_ms = (session_timeout_ms / 10).min((session_timeout_ms - heartbeat_interval_ms) / 2);
        Membership { session_timeout_ms: session_timeout_ms - margin_ms, ..Membership::default() }
    }

    /// The time for which the tasks may still write without another response.
    pub fn session_left(&self, now: Mono) -> Duration {
        Duration::from_micros(self.session_end.max(now).micros_since(now))
    }

    pub fn leader(&self) -> Leader {
        match &self.assignment {
            None => Leader::Unknown,
            Some(assignment) if assignment.leader_id == self.member_id => Leader::Local,
            Some(assignment) => Leader::Remote(assignment.leader_url.clone()),
        }
    }

    pub fn owns(&self, job: &Job) -> bool {
        self.assignment.as_ref().is_some_and(|assignment| assignment.assigned.contains(job))
    }

    pub fn must_join(&self, configs: &ConfigState, now: Mono) -> bool {
        let Some(assignment) = &self.assignment else { return true };
        if now >= self.rejoin_at {
            return true;
        }
        // Until this worker has read the config topic as far as the leader, it does not know which jobs
        // exist.
        if configs.version < assignment.config_version {
            return false;
        }
        let has_unassigned_changes = configs.jobs_version > assignment.config_version;
        // A revoked job gets its next owner only in another round.
        let has_revoked_job = assignment.revoked.iter().any(|job| configs.version_of(job).is_some());
        has_unassigned_changes || has_revoked_job
    }

    /// Whether this worker knows of no reason for a rebalance.
    pub fn is_stable(&self, configs: &ConfigState, now: Mono) -> bool {
        let Some(assignment) = &self.assignment else { return false };
        let has_caught_up = configs.version >= assignment.config_version;
        let is_joining = self.claimed.is_some();
        has_caught_up && !is_joining && !self.must_join(configs, now)
    }

    /// The next time at which [`Membership::expire`] or [`Membership::must_join`] has another result. `None`
    /// while this worker is not in the group.
    pub fn deadline(&self, now: Mono) -> Option<Mono> {
        self.assignment.as_ref()?;
        Some(if self.rejoin_at > now { self.rejoin_at.min(self.session_end) } else { self.session_end })
    }

    /// Returns what to send with JoinGroup.
    pub fn join(&mut self, url: &str, config_version: Version) -> Metadata {
        let current = self.assignment.clone().map(|last| Assignment { revoked: Jobs::new(), ..last });
        let claimed = match &current {
            Some(current) => current.assigned.clone(),
            None => Jobs::new(),
        };
        self.claimed = Some(claimed);
        self.rejoin_at = Mono::ZERO;
        Metadata { url: url.to_owned(), config_version, current }
    }

    /// JoinGroup has succeeded. The session begins again with the response.
    pub fn joined(&mut self, member_id: &str, generation: i32, now: Mono) {
        self.member_id = member_id.to_owned();
        self.generation = generation;
        self.session_end = now.plus_ms(self.session_timeout_ms);
    }

    /// SyncGroup has succeeded. The leader counts on the claimed jobs, even if this member has stopped them
    /// meanwhile.
    pub fn assigned(&mut self, mut assignment: Assignment, now: Mono) {
        let claimed = self.claimed.take().unwrap_or_default();
        assignment.assigned.extend(claimed.difference(&assignment.revoked).cloned());
        self.rejoin_at = if assignment.has_failed {
            Mono::ZERO
        } else if assignment.delay_ms > 0 {
            now.plus_ms(assignment.delay_ms.into())
        } else {
            Mono::NEVER
        };
        self.assignment = Some(assignment);
        self.session_end = now.plus_ms(self.session_timeout_ms);
        self.rebalances += 1;
    }

    /// Applies the response to a heartbeat that was sent at `sent`. Returns false if the jobs are lost.
    pub fn heartbeat(&mut self, member_id: &str, generation: i32, error: ErrorCode, sent: Mono) -> bool {
        let is_outdated = member_id != self.member_id || generation != self.generation;
        if is_outdated {
            return true;
        }
        match error {
            ErrorCode::None | ErrorCode::RebalanceInProgress => {
                self.session_end = self.session_end.max(sent.plus_ms(self.session_timeout_ms));
                if error == ErrorCode::RebalanceInProgress {
                    self.rejoin_at = Mono::ZERO;
                }
            }
            // The generation that this member is joining may have begun before the response to its JoinGroup
            // arrives.
            ErrorCode::IllegalGeneration if self.claimed.is_some() => {}
            ErrorCode::IllegalGeneration | ErrorCode::UnknownMemberId => {
                let was_in_group = self.lose();
                return !was_in_group;
            }
            _ => {}
        }
        true
    }

    /// Returns whether the jobs are lost now, because the session is over.
    pub fn expire(&mut self, now: Mono) -> bool {
        if now < self.session_end {
            return false;
        }
        self.lose()
    }

    /// Gives up the assignment and its jobs. Returns whether this worker had one.
    pub fn lose(&mut self) -> bool {
        self.assignment.take().is_some()
    }

    /// In standalone mode: this worker leads, and has all jobs. Returns whether they have changed.
    pub fn own_all(&mut self, configs: &ConfigState) -> bool {
        // Without a coordinator there are no deadlines, so the time does not matter.
        let now = Mono::ZERO;
        if !self.must_join(configs, now) {
            return false;
        }
        let assignment =
            Assignment { assigned: configs.jobs(), config_version: configs.version, ..Assignment::default() };
        self.assigned(assignment, now);
        true
    }
}

#[cfg(test)]
mod tests;
