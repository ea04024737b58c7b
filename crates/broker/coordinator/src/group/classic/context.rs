//! What a decision about a classic group works with: the group, its timers, the settings, and the result.

use std::collections::BTreeMap;

use bytes::Bytes;
use klamm_base::{ErrorCode, Now};
use klamm_wire::{JoinGroupResponse, SyncGroupResponse};

use super::group::Changing;
use crate::group::contract::{GroupAfter, GroupLimits, GroupResponse, GroupResult};
use crate::group::kind::Group;
use crate::group::memory;
use crate::group::record::GroupRecord;
use crate::group::timer::TimerKey;
use crate::shard::{Memory, RequestId};
use crate::timers::Timers;

/// What remains to be done when a record of the group is committed, or refused.
#[derive(Clone, Debug, PartialEq)]
pub enum After {
    /// A new group. If it is refused, it is removed, and the group that it has `replaced` exists again.
    Created { group_id: String, replaced: Option<Group> },
    /// The assignments of the leader: when committed, all members get theirs.
    AssignmentStored { group_id: String, generation_id: i32, assignments: BTreeMap<String, Bytes> },
    /// The group was a consumer group, and must rebalance if its assignments are old.
    Downgraded { group_id: String, must_rebalance: bool },
    /// A static member has joined again with a new id, without a rebalance.
    StaticMemberStored(Box<StaticMember>),
}

/// A static member that has joined again, with all that is needed to undo this.
#[derive(Clone, Debug, PartialEq)]
pub struct StaticMember {
    pub group_id: String,
    pub instance_id: String,
    pub old_member_id: String,
    pub new_member_id: String,
    /// The previous leader, with its old id.
    pub old_leader: Option<String>,
    pub old_protocols: Vec<(String, Bytes)>,
    pub old_rebalance_timeout_ms: i32,
    pub old_session_timeout_ms: i32,
    /// Number of bytes that an undo needs.
    pub grows_back: usize,
    /// From JoinGroup version 9 on, a leader may keep its assignment (KIP-814).
    pub may_skip_assignment: bool,
}

impl After {
    /// Memory until the commit.
    pub fn memory(&self) -> Memory {
        match self {
            After::Created { group_id, replaced } => {
                let replaced = replaced.as_ref().map_or(0, |group| group.held_bytes());
                Memory { kept: 0, uncommitted: memory::AFTER + group_id.len() + replaced }
            }
            After::Downgraded { group_id, .. } => {
                Memory { kept: 0, uncommitted: memory::AFTER + group_id.len() }
            }
            After::AssignmentStored { group_id, assignments, .. } => Memory {
                kept: memory::AFTER + group_id.len() + assignments_bytes(assignments),
                uncommitted: 0,
            },
            After::StaticMemberStored(stored) => {
                let StaticMember { group_id, instance_id, old_member_id, new_member_id, .. } = &**stored;
                let names = [group_id, instance_id, old_member_id, new_member_id];
                let names = names.into_iter().chain(&stored.old_leader).map(String::len).sum::<usize>();
                let protocols = stored.old_protocols.iter().map(|(name, metadata)| (name, metadata));
                let uncommitted = memory::AFTER + names + memory::protocols_bytes(protocols);
                Memory { kept: stored.grows_back, uncommitted }
            }
        }
    }
}

fn assignments_bytes(assignments: &BTreeMap<String, Bytes>) -> usize {
    let bytes = |(id, given): (&String, &Bytes)| memory::ASSIGNED + id.len() + given.len();
    assignments.iter().map(bytes).sum()
}

/// A classic group for one decision.
pub struct DecisionContext<'a> {
    pub group: Changing<'a>,
    pub timers: &'a mut Timers<TimerKey>,
    pub limits: &'a GroupLimits,
    pub now: Now,
    pub result: &'a mut GroupResult,
}

impl DecisionContext<'_> {
    pub(super) fn group_id(&self) -> String {
        self.group.group_id().to_owned()
    }

    pub(super) fn set_heartbeat(&mut self, member_id: &str, timeout_ms: i32) {
        let key = TimerKey::Heartbeat { group_id: self.group_id(), member_id: member_id.to_owned() };
        self.timers.set(key, self.now.mono.plus_ms(timeout_ms.into()));
    }

    /// Restarts the session timeout of a member that has sent a request.
    pub(super) fn restart_session(&mut self, member_id: &str) {
        if let Some(timeout_ms) = self.group.member(member_id).map(|member| member.session_timeout_ms) {
            self.set_heartbeat(member_id, timeout_ms);
        }
    }

    pub(super) fn cancel_heartbeat(&mut self, member_id: &str) {
        let key = TimerKey::Heartbeat { group_id: self.group_id(), member_id: member_id.to_owned() };
        self.timers.cancel(&key);
    }

    pub(super) fn set_join_timer(&mut self, timeout_ms: i32) {
        self.timers
            .set(TimerKey::Join { group_id: self.group_id() }, self.now.mono.plus_ms(timeout_ms.into()));
    }

    pub(super) fn set_sync_timer(&mut self) {
        let timeout_ms = self.group.rebalance_timeout_ms();
        self.timers
            .set(TimerKey::Sync { group_id: self.group_id() }, self.now.mono.plus_ms(timeout_ms.into()));
    }

    pub(super) fn cancel_sync_timer(&mut self) {
        self.timers.cancel(&TimerKey::Sync { group_id: self.group_id() });
    }

    pub(super) fn respond_join(&mut self, request: RequestId, response: JoinGroupResponse) {
        self.result.responses.push((request, GroupResponse::Join(response)));
    }

    pub(super) fn refuse_join(&mut self, request: RequestId, member_id: &str, error: ErrorCode) {
        self.respond_join(request, refused_join(member_id, error));
    }

    pub(super) fn respond_sync(&mut self, request: RequestId, response: SyncGroupResponse) {
        self.result.responses.push((request, GroupResponse::Sync(response)));
    }

    pub(super) fn refuse_sync(&mut self, request: RequestId, error: ErrorCode) {
        self.respond_sync(request, SyncGroupResponse { error_code: error.code(), ..Default::default() });
    }

    /// Adds a record of the group with these assignments.
    pub(super) fn store(&mut self, assignments: &BTreeMap<String, Bytes>) {
        let (key, value) = self.group.to_record(assignments);
        self.result.records.push(GroupRecord::GroupMetadata(key, Some(value)));
    }

    pub(super) fn after(&mut self, after: After) {
        self.result.after.push(GroupAfter::Classic(after));
    }

    /// Removes a member. Its waiting requests are refused, so that it can join again.
    pub(super) fn drop_member(&mut self, member_id: &str) {
        self.cancel_heartbeat(member_id);
        if let Some(member) = self.group.remove(member_id) {
            if let Some(request) = member.awaiting_join {
                self.refuse_join(request, "", ErrorCode::UnknownMemberId);
            }
            if let Some(request) = member.awaiting_sync {
                self.refuse_sync(request, ErrorCode::UnknownMemberId);
            }
        }
    }
}

/// The response to a JoinGroup that is refused.
pub fn refused_join(member_id: &str, error: ErrorCode) -> JoinGroupResponse {
    JoinGroupResponse {
        error_code: error.code(),
        member_id: member_id.to_owned(),
        protocol_type: None,
        protocol_name: None,
        ..JoinGroupResponse::default()
    }
}
