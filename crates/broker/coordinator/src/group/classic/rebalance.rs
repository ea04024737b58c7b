//! Rebalances: how a new generation begins, and which members are removed after timeouts.

use klamm_base::ErrorCode;
use klamm_wire::{JoinGroupResponse, SyncGroupResponse};

use super::ClassicGroupState::{CompletingRebalance, Empty, PreparingRebalance, Stable};
use super::context::DecisionContext;
use crate::group::timer::TimerKey;

/// Minimum time between two attempts of a rebalance that no member has joined. With a shorter rebalance timeout, it
/// would be repeated endlessly without time passing.
const RETRY_MS_MIN: i32 = 1_000;

impl DecisionContext<'_> {
    /// A member has joined, left or changed.
    pub(super) fn prepare_or_complete(&mut self) {
        if self.group.is_in(PreparingRebalance) { self.complete_if_all_joined() } else { self.prepare() }
    }

    /// Begins a rebalance: all members must join again.
    pub(super) fn prepare(&mut self) {
        if self.group.is_in(CompletingRebalance) {
            self.end_syncs(ErrorCode::RebalanceInProgress);
        }
        self.group.clear_pending_sync();
        self.cancel_sync_timer();
        let is_initial = self.group.is_in(Empty);
        self.group.transition_to(PreparingRebalance, self.now.wall_ms);
        if is_initial {
            // Most members of a new group join within seconds, and should be in its first generation.
            let delay_ms = self.limits.initial_rebalance_delay_ms;
            self.group.initial_delay_left_ms =
                self.group.rebalance_timeout_ms().saturating_sub(delay_ms).max(0);
            self.group.initial_delay_ms = delay_ms;
            self.set_join_timer(delay_ms);
        } else if self.group.has_all_joined() {
            self.complete();
        } else {
            self.set_join_timer(self.group.rebalance_timeout_ms());
        }
    }

    /// Completes the rebalance when all members have joined. The first rebalance always waits for its delay.
    pub(super) fn complete_if_all_joined(&mut self) {
        if self.group.is_in(PreparingRebalance)
            && !self.group.is_initial_rebalance()
            && self.group.has_all_joined()
        {
            self.complete();
        }
    }

    /// The rebalance timeout has expired. The first rebalance is extended while new members join.
    pub fn join_timed_out(&mut self) {
        if !self.group.is_in(PreparingRebalance) {
            return;
        }
        let delay_ms = self.group.initial_delay_ms;
        let left_ms = self.group.initial_delay_left_ms;
        if self.group.is_initial_rebalance() && self.group.new_member_added && left_ms != 0 {
            self.group.new_member_added = false;
            self.group.initial_delay_ms = self.limits.initial_rebalance_delay_ms.min(left_ms);
            self.group.initial_delay_left_ms = left_ms.saturating_sub(delay_ms).max(0);
            self.set_join_timer(self.group.initial_delay_ms);
        } else {
            self.complete();
        }
    }

    /// Completes the rebalance: removes members that have not joined, and sends the others the new generation.
    pub(super) fn complete(&mut self) {
        self.timers.cancel(&TimerKey::Join { group_id: self.group_id() });
        let late =
            self.group.members().filter(|member| member.awaiting_join.is_none() && !member.is_static());
        let late: Vec<String> = late.map(|member| member.member_id.clone()).collect();
        late.iter().for_each(|member_id| self.drop_member(member_id));
        if !self.group.elect_joined_leader() && self.group.members().len() > 0 {
            // Only static members are left, and none has joined. They are removed when their sessions expire.
            self.set_join_timer(self.group.rebalance_timeout_ms().max(RETRY_MS_MIN));
            return;
        }
        self.group.begin_generation(self.now.wall_ms);
        if self.group.is_in(Empty) {
            self.store(&Default::default());
            return;
        }
        for member_id in self.group.member_ids() {
            let response = self.joined(&member_id, self.group.is_leader(&member_id));
            self.group.set_old(&member_id);
            if let Some(request) = self.group.take_join(&member_id) {
                self.respond_join(request, response);
            }
            self.restart_session(&member_id);
            self.group.add_pending_sync(member_id);
        }
        self.set_sync_timer();
    }

    /// The response to the JoinGroup of a member of the current generation.
    pub(super) fn joined(&self, member_id: &str, with_members: bool) -> JoinGroupResponse {
        let group = &self.group;
        JoinGroupResponse {
            generation_id: group.generation_id(),
            protocol_type: group.protocol_type().map(str::to_owned),
            protocol_name: group.protocol_name().map(str::to_owned),
            leader: group.leader().unwrap_or_default().to_owned(),
            member_id: member_id.to_owned(),
            members: if with_members { group.as_join_members() } else { Vec::new() },
            ..JoinGroupResponse::default()
        }
    }

    /// Refuses all waiting SyncGroup requests, and discards the assignments.
    pub(super) fn end_syncs(&mut self, error: ErrorCode) {
        for member_id in self.group.member_ids() {
            if let Some(request) = self.group.assign(&member_id, Default::default()) {
                self.refuse_sync(request, error);
                self.restart_session(&member_id);
            }
        }
    }

    /// The response to the SyncGroup of a member that has its assignment.
    pub(super) fn synced(&self, member_id: &str) -> SyncGroupResponse {
        let assignment = self.group.member(member_id).map(|member| member.assignment.clone());
        SyncGroupResponse {
            protocol_type: self.group.protocol_type().map(str::to_owned),
            protocol_name: self.group.protocol_name().map(str::to_owned),
            assignment: assignment.unwrap_or_default(),
            ..SyncGroupResponse::default()
        }
    }

    /// The timeout for SyncGroup has expired: removes members that have not sent it.
    pub fn sync_timed_out(&mut self) {
        if !(self.group.is_in(CompletingRebalance) || self.group.is_in(Stable)) {
            return;
        }
        let late: Vec<String> = self.group.pending_sync().iter().cloned().collect();
        if !late.is_empty() {
            late.iter().for_each(|member_id| self.drop_member(member_id));
            self.prepare();
        }
    }

    /// The session of a member has expired.
    pub fn session_expired(&mut self, member_id: &str) {
        if self.group.is_pending(member_id) {
            self.group.remove(member_id);
            if self.group.is_in(PreparingRebalance) && self.group.has_all_joined() {
                self.complete();
            }
            return;
        }
        if self.group.member(member_id).is_some_and(|member| !member.satisfies_heartbeat()) {
            self.drop_member(member_id);
            self.member_gone();
        }
    }

    /// The group was read from the log: every session begins now. A group with more members than allowed must
    /// rebalance (Kafka: `GroupMetadataManager.onLoaded`).
    pub fn loaded(&mut self) {
        for member_id in self.group.member_ids() {
            self.restart_session(&member_id);
        }
        let members_max = usize::try_from(self.limits.members_max).unwrap_or(0);
        if self.group.members().len() > members_max {
            self.prepare();
        }
    }

    /// The group was a consumer group: its sessions begin, and it rebalances if its assignments are old.
    pub fn downgraded(&mut self, must_rebalance: bool) {
        self.loaded();
        if must_rebalance && self.group.is_in(Stable) {
            self.prepare();
        }
    }

    /// The group is about to become a consumer group: members that wait must join again.
    pub fn interrupt(&mut self) {
        for member_id in self.group.member_ids() {
            if let Some(request) = self.group.take_join(&member_id) {
                self.refuse_join(request, &member_id, ErrorCode::RebalanceInProgress);
            }
            if let Some(request) = self.group.take_sync(&member_id) {
                self.refuse_sync(request, ErrorCode::RebalanceInProgress);
            }
        }
    }

    /// A commit of offsets counts as a heartbeat, except while the group waits for the leader's assignment.
    pub fn offsets_committed(&mut self, member_id: &str) {
        if self.group.is_in(Stable) || self.group.is_in(PreparingRebalance) {
            self.restart_session(member_id);
        }
    }

    /// A member was removed: the others get its partitions.
    fn member_gone(&mut self) {
        match self.group.state() {
            Stable | CompletingRebalance => self.prepare_or_complete(),
            // A first rebalance ends early here too, as Kafka's does.
            PreparingRebalance if self.group.has_all_joined() => self.complete(),
            PreparingRebalance | Empty => {}
        }
    }
}
