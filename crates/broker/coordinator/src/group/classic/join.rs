//! JoinGroup to a classic group.

use klamm_base::ErrorCode;
use klamm_base::rng::Rng;
use klamm_wire::JoinGroupRequest;

use super::ClassicGroupState::{CompletingRebalance, Empty, PreparingRebalance, Stable};
use super::context::{After, DecisionContext, StaticMember};
use super::member::{Member, protocols_of};
use super::member_id::new_member_id;
use crate::group::contract::Caller;
use crate::shard::RequestId;

/// The first version in which a dynamic member gets its id, and then joins with it (KIP-394).
const FIRST_VERSION_WITH_REQUIRED_ID: i16 = 4;
/// The first version in which a leader can keep its assignment (KIP-814).
const FIRST_VERSION_THAT_SKIPS: i16 = 9;

/// Whether the client only gets a member id, and joins with its next request.
pub fn only_gets_id(caller: &Caller, join: &JoinGroupRequest) -> bool {
    let has_name = !join.member_id.is_empty() || join.group_instance_id.is_some();
    !has_name && caller.version >= FIRST_VERSION_WITH_REQUIRED_ID
}

impl DecisionContext<'_> {
    /// Adds a member, or lets it join again.
    pub fn join(&mut self, request: RequestId, caller: &Caller, join: &JoinGroupRequest, rng: &mut dyn Rng) {
        let member_id = &join.member_id;
        if !self.accepts(member_id) {
            self.drop_member(member_id);
            self.refuse_join(request, "", ErrorCode::GroupMaxSizeReached);
        } else if !self.group.supports(&join.protocol_type, &join.protocols) {
            self.refuse_join(request, member_id, ErrorCode::InconsistentGroupProtocol);
        } else if member_id.is_empty() {
            self.join_new(request, caller, join, rng);
        } else if self.group.is_pending(member_id) {
            self.join_pending(request, caller, join);
        } else {
            match self.group.validate_member(member_id, join.group_instance_id.as_deref()) {
                Ok(()) => self.join_again(request, join),
                Err(error) => self.refuse_join(request, member_id, error),
            }
        }
    }

    /// Whether the group has room (`group.max.size`).
    fn accepts(&self, member_id: &str) -> bool {
        let members_max = usize::try_from(self.limits.members_max).unwrap_or(0);
        let member = self.group.member(member_id);
        match self.group.state() {
            Empty => true,
            // Only waiting members count, so a group above its maximum size loses the last members that join again.
            PreparingRebalance => {
                member.is_some_and(|member| member.awaiting_join.is_some())
                    || self.group.awaiting_join_count() < members_max
            }
            CompletingRebalance | Stable => member.is_some() || self.group.members().len() < members_max,
        }
    }

    /// Whether as many clients have got a member id, and have not joined with it, as the group may have members.
    fn has_too_many_pending(&self) -> bool {
        self.group.pending_join().len() >= usize::try_from(self.limits.members_max).unwrap_or(0)
    }

    fn join_new(&mut self, request: RequestId, caller: &Caller, join: &JoinGroupRequest, rng: &mut dyn Rng) {
        let name = join.group_instance_id.as_deref().unwrap_or(&caller.client_id);
        let new_id = new_member_id(name, rng);
        if let Some(instance_id) = &join.group_instance_id {
            match self.group.static_member(instance_id).map(str::to_owned) {
                Some(old_id) => self.replace(request, caller, join, &old_id, &new_id),
                None => self.add(request, caller, join, new_id),
            }
        } else if only_gets_id(caller, join) && self.has_too_many_pending() {
            self.refuse_join(request, "", ErrorCode::GroupMaxSizeReached);
        } else if only_gets_id(caller, join) {
            self.group.add_pending(new_id.clone());
            self.set_heartbeat(&new_id, join.session_timeout_ms);
            self.refuse_join(request, &new_id, ErrorCode::MemberIdRequired);
        } else {
            self.add(request, caller, join, new_id);
        }
    }

    /// A member joins with the id that it was given.
    fn join_pending(&mut self, request: RequestId, caller: &Caller, join: &JoinGroupRequest) {
        if join.group_instance_id.is_some() {
            // Static members are never pending, so this client uses the id of another one.
            self.refuse_join(request, &join.member_id, ErrorCode::UnknownMemberId);
        } else {
            self.add(request, caller, join, join.member_id.clone());
        }
    }

    fn add(&mut self, request: RequestId, caller: &Caller, join: &JoinGroupRequest, member_id: String) {
        self.group.new_member_added |= self.group.is_initial_rebalance();
        self.group.add(Member {
            member_id: member_id.clone(),
            group_instance_id: join.group_instance_id.clone(),
            client_id: caller.client_id.clone(),
            client_host: caller.client_host.clone(),
            rebalance_timeout_ms: join.rebalance_timeout_ms,
            session_timeout_ms: join.session_timeout_ms,
            protocol_type: join.protocol_type.clone(),
            protocols: protocols_of(&join.protocols),
            assignment: Default::default(),
            awaiting_join: Some(request),
            awaiting_sync: None,
            is_new: true,
        });
        // The client does not know its id yet, so it sends no heartbeats, and it may have ended.
        self.set_heartbeat(&member_id, self.limits.new_member_join_timeout_ms);
        self.prepare_or_complete();
    }

    fn join_again(&mut self, request: RequestId, join: &JoinGroupRequest) {
        let member_id = &join.member_id;
        let has_same_protocols =
            self.group.member(member_id).is_some_and(|member| member.matches(&join.protocols));
        let is_leader = self.group.is_leader(member_id);
        match self.group.state() {
            PreparingRebalance => self.update(request, join),
            // The previous response was lost.
            CompletingRebalance if has_same_protocols => {
                let response = self.joined(member_id, is_leader);
                self.respond_join(request, response);
            }
            // A leader joins again when the subscribed topics have changed, which only the leader checks.
            Stable if has_same_protocols && !is_leader => {
                let response = self.joined(member_id, false);
                self.respond_join(request, response);
            }
            CompletingRebalance | Stable => self.update(request, join),
            Empty => self.refuse_join(request, member_id, ErrorCode::UnknownMemberId),
        }
    }

    fn update(&mut self, request: RequestId, join: &JoinGroupRequest) {
        let waited = self.group.member(&join.member_id).and_then(|member| member.awaiting_join);
        if let Some(older) = waited {
            // A client waits for one JoinGroup at a time, so it has given up the earlier one.
            self.refuse_join(older, &join.member_id, ErrorCode::RebalanceInProgress);
        }
        self.group.update_member(
            &join.member_id,
            protocols_of(&join.protocols),
            join.rebalance_timeout_ms,
            join.session_timeout_ms,
            Some(request),
        );
        self.prepare_or_complete();
    }

    /// A static member has restarted and does not know its id. The member with the old id is fenced.
    fn replace(
        &mut self,
        request: RequestId,
        caller: &Caller,
        join: &JoinGroupRequest,
        old_id: &str,
        new_id: &str,
    ) {
        let instance_id = join.group_instance_id.clone().unwrap_or_default();
        let old_leader = self.group.leader().map(str::to_owned);
        let old_bytes = self.group.held_bytes();
        let old = self.group.member(old_id).cloned().unwrap_or_else(|| panic!("{old_id} is no member"));
        self.cancel_heartbeat(old_id);
        let (joined, synced) = self.group.replace_static(&instance_id, old_id, new_id);
        if let Some(request) = joined {
            self.refuse_join(request, old_id, ErrorCode::FencedInstanceId);
        }
        if let Some(request) = synced {
            self.refuse_sync(request, ErrorCode::FencedInstanceId);
        }
        self.restart_session(new_id);
        self.group.update_member(
            new_id,
            protocols_of(&join.protocols),
            join.rebalance_timeout_ms,
            join.session_timeout_ms,
            Some(request),
        );
        match self.group.state() {
            Stable if self.group.select_protocol().as_deref() == self.group.protocol_name() => {
                let assignments = self.group.assignments();
                self.store(&assignments);
                self.after(After::StaticMemberStored(Box::new(StaticMember {
                    grows_back: old_bytes.saturating_sub(self.group.held_bytes()),
                    group_id: self.group_id(),
                    instance_id,
                    old_member_id: old_id.to_owned(),
                    new_member_id: new_id.to_owned(),
                    old_leader,
                    old_protocols: old.protocols,
                    old_rebalance_timeout_ms: old.rebalance_timeout_ms,
                    old_session_timeout_ms: old.session_timeout_ms,
                    may_skip_assignment: caller.version >= FIRST_VERSION_THAT_SKIPS,
                })));
            }
            Stable => self.prepare_or_complete(),
            // The leader may be computing an assignment with the old id.
            CompletingRebalance => self.prepare(),
            PreparingRebalance | Empty => self.complete_if_all_joined(),
        }
    }
}
