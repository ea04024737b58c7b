//! Members of a group, pending member ids, and waiting requests.

use std::collections::BTreeSet;

use bytes::Bytes;
use klamm_base::ErrorCode;
use klamm_wire::JoinGroupRequest;

use super::ClassicGroup;
use crate::group::classic::member::Member;
use crate::group::memory;
use crate::shard::RequestId;

impl ClassicGroup {
    pub fn members(&self) -> impl ExactSizeIterator<Item = &Member> {
        self.members.values()
    }

    pub fn member(&self, member_id: &str) -> Option<&Member> {
        self.members.get(member_id)
    }

    pub fn member_ids(&self) -> Vec<String> {
        self.members.keys().cloned().collect()
    }

    /// Memory that the topics need more, and less, when a member joins or joins again.
    pub fn change_of_topics(&self, member: Option<&Member>, join: &JoinGroupRequest) -> (usize, usize) {
        if member.is_some_and(|member| member.matches(&join.protocols)) {
            return (0, 0);
        }
        let protocols = join.protocols.iter().map(|protocol| (&protocol.name, &protocol.metadata));
        let (more, less) = self.supported_protocols.change(member, &join.protocol_type, protocols);
        let known = self.supported_protocols.held_bytes();
        let before = self.topics_bytes(known);
        let after = self.topics_bytes(known + more - less);
        (after.saturating_sub(before), before.saturating_sub(after))
    }

    pub fn static_member(&self, instance_id: &str) -> Option<&str> {
        self.static_members.get(instance_id).map(String::as_str)
    }

    pub fn awaiting_join_count(&self) -> usize {
        self.awaiting_join
    }

    pub fn has_all_joined(&self) -> bool {
        self.pending_join.is_empty() && self.awaiting_join == self.members.len()
    }

    pub fn is_pending(&self, member_id: &str) -> bool {
        self.pending_join.contains(member_id)
    }

    /// Member ids that were given out and have not joined yet.
    pub fn pending_join(&self) -> &BTreeSet<String> {
        &self.pending_join
    }

    pub fn add_pending(&mut self, member_id: String) {
        assert!(!self.members.contains_key(&member_id), "{member_id} is a member already");
        self.members_bytes += memory::pending_bytes(self.group_id.len(), member_id.len());
        let is_new = self.pending_join.insert(member_id);
        assert!(is_new, "group {} gives out an id twice", self.group_id);
    }

    fn remove_pending(&mut self, member_id: &str) {
        if self.pending_join.remove(member_id) {
            self.members_bytes -= memory::pending_bytes(self.group_id.len(), member_id.len());
        }
    }

    pub fn pending_sync(&self) -> &BTreeSet<String> {
        &self.pending_sync
    }

    pub fn add_pending_sync(&mut self, member_id: String) {
        self.pending_sync.insert(member_id);
    }

    pub fn remove_pending_sync(&mut self, member_id: &str) {
        self.pending_sync.remove(member_id);
    }

    pub fn clear_pending_sync(&mut self) {
        self.pending_sync.clear();
    }

    /// Adds a member with its waiting join.
    pub fn add(&mut self, member: Member) {
        if self.members.is_empty() {
            self.protocol_type = Some(member.protocol_type.clone());
        }
        self.insert(member);
    }

    pub(super) fn insert(&mut self, member: Member) {
        if let Some(instance_id) = &member.group_instance_id {
            let before = self.static_members.insert(instance_id.clone(), member.member_id.clone());
            assert!(before.is_none(), "{instance_id} of group {} is {before:?} already", self.group_id);
        }
        self.leader.get_or_insert_with(|| member.member_id.clone());
        self.supported_protocols.add(&member);
        self.awaiting_join += usize::from(member.awaiting_join.is_some());
        self.remove_pending(&member.member_id);
        self.members_bytes += member.held_bytes(&self.group_id);
        self.members.insert(member.member_id.clone(), member);
    }

    /// Removes a member or a pending id. If it was the leader, another member becomes the leader.
    pub fn remove(&mut self, member_id: &str) -> Option<Member> {
        let removed = self.members.remove(member_id);
        if let Some(member) = &removed {
            self.members_bytes -= member.held_bytes(&self.group_id);
            self.supported_protocols.remove(member);
            self.awaiting_join -= usize::from(member.awaiting_join.is_some());
            if let Some(instance_id) = &member.group_instance_id {
                self.static_members.remove(instance_id);
            }
        }
        if self.is_leader(member_id) {
            self.leader = self.members.keys().next().cloned();
        }
        self.remove_pending(member_id);
        self.pending_sync.remove(member_id);
        removed
    }

    /// Gives a static member a new id; returns the waiting requests of the old id, which is fenced.
    pub fn replace_static(
        &mut self,
        instance_id: &str,
        old: &str,
        new: &str,
    ) -> (Option<RequestId>, Option<RequestId>) {
        let mut member =
            self.members.remove(old).unwrap_or_else(|| panic!("{old} is no member to be replaced"));
        self.members_bytes -= member.held_bytes(&self.group_id);
        let waiting = (member.awaiting_join.take(), member.awaiting_sync.take());
        self.awaiting_join -= usize::from(waiting.0.is_some());
        // The client knows its instance id, and was a member before.
        member.is_new = false;
        member.member_id = new.to_owned();
        self.members_bytes += member.held_bytes(&self.group_id);
        self.members.insert(new.to_owned(), member);
        if self.is_leader(old) {
            self.leader = Some(new.to_owned());
        }
        self.static_members.insert(instance_id.to_owned(), new.to_owned());
        if self.pending_sync.remove(old) {
            self.pending_sync.insert(new.to_owned());
        }
        waiting
    }

    /// Updates a member that joins again.
    pub fn update_member(
        &mut self,
        member_id: &str,
        protocols: Vec<(String, Bytes)>,
        rebalance_timeout_ms: i32,
        session_timeout_ms: i32,
        awaiting_join: Option<RequestId>,
    ) {
        let mut member = self.members.remove(member_id).unwrap_or_else(|| panic!("{member_id} is no member"));
        self.members_bytes -= member.held_bytes(&self.group_id);
        self.awaiting_join -= usize::from(member.awaiting_join.is_some());
        self.awaiting_join += usize::from(awaiting_join.is_some());
        if member.protocols != protocols {
            self.supported_protocols.remove(&member);
            member.protocols = protocols;
            self.supported_protocols.add(&member);
        }
        member.rebalance_timeout_ms = rebalance_timeout_ms;
        member.session_timeout_ms = session_timeout_ms;
        member.awaiting_join = awaiting_join;
        self.members_bytes += member.held_bytes(&self.group_id);
        self.members.insert(member_id.to_owned(), member);
    }

    /// Removes and returns the waiting join. The member gets its generation now.
    pub fn take_join(&mut self, member_id: &str) -> Option<RequestId> {
        let member = self.members.get_mut(member_id)?;
        let request = member.awaiting_join.take();
        self.awaiting_join -= usize::from(request.is_some());
        request
    }

    /// The member has received its generation.
    pub fn set_old(&mut self, member_id: &str) {
        if let Some(member) = self.members.get_mut(member_id) {
            member.is_new = false;
        }
    }

    /// Stores the waiting sync; returns an earlier one.
    pub fn await_sync(&mut self, member_id: &str, request: RequestId) -> Option<RequestId> {
        self.members.get_mut(member_id)?.awaiting_sync.replace(request)
    }

    /// Removes and returns the waiting sync.
    pub fn take_sync(&mut self, member_id: &str) -> Option<RequestId> {
        self.members.get_mut(member_id)?.awaiting_sync.take()
    }

    /// Sets the assignment; returns the waiting sync.
    pub fn assign(&mut self, member_id: &str, assignment: Bytes) -> Option<RequestId> {
        let member = self.members.get_mut(member_id)?;
        self.members_bytes = self.members_bytes + assignment.len() - member.assignment.len();
        member.assignment = assignment;
        member.awaiting_sync.take()
    }

    /// Checks member id and instance id of a request.
    ///
    /// # Errors
    /// UNKNOWN_MEMBER_ID, FENCED_INSTANCE_ID.
    pub fn validate_member(&self, member_id: &str, instance_id: Option<&str>) -> Result<(), ErrorCode> {
        if let Some(instance_id) = instance_id {
            match self.static_members.get(instance_id) {
                None => return Err(ErrorCode::UnknownMemberId),
                Some(current) if current != member_id => return Err(ErrorCode::FencedInstanceId),
                Some(_) => {}
            }
        }
        if self.members.contains_key(member_id) { Ok(()) } else { Err(ErrorCode::UnknownMemberId) }
    }
}
