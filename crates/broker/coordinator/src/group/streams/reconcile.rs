//! One step of a member towards its target assignment (Kafka: `streams.CurrentAssignmentBuilder`).
//!
//! | State | Heartbeat | Next state |
//! |---|---|---|
//! | Stable, Unreleased | the target lacks tasks that the member may run | Unrevoked, in the same epoch |
//! | | others have tasks of its target | Unreleased, in the target's epoch, with the tasks that are free |
//! | | otherwise | Stable, in the target's epoch |
//! | Unrevoked | it reports no tasks, or one that it must give up | Unrevoked |
//! | | otherwise | as from Stable, one epoch later |
//!
//! An active task runs once in the group, and a process has a task in one role at a time, because its threads share the
//! directory of the task's state. A member that changes the role of a task keeps the task meanwhile.

use std::collections::BTreeSet;

use klamm_base::ErrorCode;
use klamm_wire::StreamsGroupHeartbeatRequest;

use super::group::StreamsGroup;
use super::member::{Current, MemberState, StreamsMember};
use super::tasks::{Role, Task, Tasks, owns_any};
use crate::group::refusal::Refusal;

pub struct Step<'a> {
    pub group: &'a StreamsGroup,
    pub member: &'a StreamsMember,
    pub request: &'a StreamsGroupHeartbeatRequest,
    pub target: &'a Tasks,
    pub target_epoch: i32,
}

impl Step<'_> {
    /// The member's next assignment; `None` if it stays as it is.
    ///
    /// # Errors
    /// FENCED_MEMBER_EPOCH for a member with tasks in a state that this version does not know.
    pub fn next(&self) -> Result<Option<Current>, Refusal> {
        let current = &self.member.current;
        let epoch = match current.state {
            MemberState::Stable if current.epoch == self.target_epoch => return Ok(None),
            MemberState::Stable | MemberState::Unreleased => current.epoch,
            MemberState::Unrevoked if self.may_own(&current.revoking) => return Ok(None),
            MemberState::Unrevoked => current.epoch.saturating_add(1),
            MemberState::Unknown if owns_any(self.request, &|_| true) == Some(false) => self.target_epoch,
            MemberState::Unknown => {
                let why = "A later version has written the state of the member, which must join again.";
                return Err(Refusal::new(ErrorCode::FencedMemberEpoch, why));
            }
        };
        let next = self.from(epoch);
        // A damaged log may have a target assignment that is older than the member.
        assert!(
            next.epoch >= current.epoch.min(self.target_epoch),
            "invariant 42: the member epoch went from {} back to {}",
            current.epoch,
            next.epoch
        );
        if cfg!(debug_assertions) {
            self.assert_new_tasks_are_free(&next);
        }
        Ok(Some(next).filter(|next| next != current))
    }

    fn assert_new_tasks_are_free(&self, next: &Current) {
        let own = &self.member.current.assigned;
        for task in next.assigned.iter().filter(|task| task.role == Role::Active && !own.has(task)) {
            for (member_id, other) in self.group.members() {
                assert!(
                    !other.current.assigned.has(task) && !other.current.revoking.has(task),
                    "invariant 40: a member gets the task {}_{} while {member_id} runs it",
                    task.subtopology,
                    task.partition
                );
            }
        }
    }

    /// Whether the member has not reported that it has given up all of these tasks.
    fn may_own(&self, tasks: &Tasks) -> bool {
        owns_any(self.request, &|task| tasks.has(task)).unwrap_or(true)
    }

    /// The next assignment; `epoch` is the member's while it revokes tasks.
    fn from(&self, epoch: i32) -> Current {
        let own = &self.member.current.assigned;
        let (free, is_waiting) = self.free_tasks();
        let mut assigned = Tasks::default();
        let mut revoking = Tasks::default();
        let mut promoted = Vec::new();
        for (task, &since) in &own.0 {
            if self.target.has(task) {
                assigned.0.insert(task.clone(), since);
                continue;
            }
            let copy = [Role::Standby, Role::Warmup].into_iter().map(|role| task.in_role(role));
            let copy = copy.into_iter().find(|copy| free.contains(copy));
            if task.role != Role::Active && self.target.has(&task.in_role(Role::Active)) {
                promoted.push(task);
            } else if task.role == Role::Active || copy.is_none() {
                revoking.0.insert(task.clone(), since);
            }
            assigned.0.extend(copy.map(|copy| (copy, 0)));
        }
        let must_revoke = !revoking.is_empty() && self.may_own(&revoking);
        promoted.retain(|task| must_revoke || !free.contains(&task.in_role(Role::Active)));
        assigned.0.extend(promoted.into_iter().map(|task| (task.clone(), 0)));
        let previous_epoch = self.member.current.epoch;
        if must_revoke {
            return Current { epoch, previous_epoch, state: MemberState::Unrevoked, assigned, revoking };
        }
        for task in free {
            let since = if task.role == Role::Active { self.target_epoch } else { 0 };
            assigned.0.insert(task, since);
        }
        let state = if is_waiting { MemberState::Unreleased } else { MemberState::Stable };
        Current { epoch: self.target_epoch, previous_epoch, state, assigned, revoking: Tasks::default() }
    }

    /// The new tasks of the target that the member can get now, and whether there are others.
    fn free_tasks(&self) -> (BTreeSet<Task>, bool) {
        let own = &self.member.current.assigned;
        let mut free: BTreeSet<Task> = self.target.iter().filter(|task| !own.has(task)).cloned().collect();
        let wanted = free.len();
        for other in self.group.members().values() {
            if free.is_empty() {
                break;
            }
            let is_same_process = other.metadata.process_id == self.member.metadata.process_id;
            for held in other.current.assigned.iter().chain(other.current.revoking.iter()) {
                if held.role == Role::Active {
                    free.remove(held);
                }
                for role in Role::ALL.into_iter().filter(|_| is_same_process) {
                    let changes_role = own.has(held) && (held.role, role) != (Role::Active, Role::Warmup);
                    if !changes_role {
                        free.remove(&held.in_role(role));
                    }
                }
            }
        }
        let is_waiting = free.len() < wanted;
        (free, is_waiting)
    }
}
