//! Continues when the records of a group are committed, or were refused.

use std::collections::BTreeMap;

use bytes::Bytes;
use klamm_base::ErrorCode;
use klamm_wire::JoinGroupResponse;

use super::ClassicGroupState::{CompletingRebalance, Stable};
use super::context::{DecisionContext, StaticMember};
use crate::group::contract::response_to_append_error;

impl DecisionContext<'_> {
    /// The leader's assignment is committed, or was refused. It is ignored if the group has changed meanwhile.
    pub fn assignment_stored(
        &mut self,
        generation_id: i32,
        assignments: &BTreeMap<String, Bytes>,
        outcome: Result<(), ErrorCode>,
    ) {
        if !self.group.is_in(CompletingRebalance) || self.group.generation_id() != generation_id {
            return;
        }
        if let Err(error) = outcome {
            self.end_syncs(response_to_append_error(error));
            self.prepare_or_complete();
            return;
        }
        for member_id in self.group.member_ids() {
            let assignment = assignments.get(&member_id).cloned().unwrap_or_default();
            if let Some(request) = self.group.assign(&member_id, assignment) {
                let response = self.synced(&member_id);
                self.respond_sync(request, response);
                // Its session may have expired while it waited.
                self.restart_session(&member_id);
            }
        }
        self.group.transition_to(Stable, self.now.wall_ms);
    }

    /// The new id of a static member is committed; or it was refused, and the old id is valid again.
    pub fn static_member_stored(&mut self, stored: &StaticMember, outcome: Result<(), ErrorCode>) {
        let StaticMember { instance_id, new_member_id, old_member_id, .. } = stored;
        if self.group.static_member(instance_id) != Some(new_member_id.as_str()) {
            return;
        }
        let request = self.group.take_join(new_member_id);
        match outcome {
            Ok(()) => {
                let is_leader = self.group.is_leader(new_member_id);
                let mut response = self.joined(new_member_id, stored.may_skip_assignment && is_leader);
                response.skip_assignment = stored.may_skip_assignment && is_leader;
                if !stored.may_skip_assignment {
                    // The response names the old id as the leader, so that the member computes no assignment.
                    response.leader = stored.old_leader.clone().unwrap_or_default();
                }
                if let Some(request) = request {
                    self.respond_join(request, response);
                }
            }
            Err(error) => {
                self.cancel_heartbeat(new_member_id);
                self.group.replace_static(instance_id, new_member_id, old_member_id);
                self.group.update_member(
                    old_member_id,
                    stored.old_protocols.clone(),
                    stored.old_rebalance_timeout_ms,
                    stored.old_session_timeout_ms,
                    None,
                );
                self.restart_session(old_member_id);
                if let Some(request) = request {
                    let error_code = response_to_append_error(error).code();
                    let leader = stored.old_leader.clone().unwrap_or_default();
                    let response = self.joined("", false);
                    self.respond_join(request, JoinGroupResponse { error_code, leader, ..response });
                }
            }
        }
    }
}
