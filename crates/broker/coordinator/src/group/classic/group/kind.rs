//! Classic groups among the other kinds of groups.

use klamm_base::ErrorCode;
use klamm_wire::OffsetCommitRequest;

use super::{ClassicGroup, ClassicGroupState};
use crate::group::kind::{CommitApi, GroupKind, is_outside, is_unnamed};
use crate::group::offsets::StoredOffset;
use crate::group::record::GroupRecord;
use crate::group::records::classic::GroupMetadataKey;
use crate::group::timer::TimerKey;

impl GroupKind for ClassicGroup {
    fn type_name(&self) -> &'static str {
        "classic"
    }

    fn state_name(&self) -> &'static str {
        self.state.name()
    }

    fn protocol_type_name(&self) -> &str {
        self.protocol_type.as_deref().unwrap_or_default()
    }

    fn member_count(&self) -> usize {
        self.members.len()
    }

    /// A group without members may still wait for those that have only got their ids.
    fn is_empty(&self) -> bool {
        self.is_in(ClassicGroupState::Empty)
    }

    fn reads(&self, topic: &str) -> bool {
        ClassicGroup::reads(self, topic)
    }

    fn check_offset_commit(&self, commit: &OffsetCommitRequest, api: CommitApi) -> Result<(), ErrorCode> {
        let is_transactional = api == CommitApi::TxnOffsetCommit;
        if is_outside(commit) && self.is_empty() {
            return Ok(());
        }
        if is_unnamed(commit) {
            return if is_transactional { Ok(()) } else { Err(ErrorCode::UnknownMemberId) };
        }
        self.validate_member(&commit.member_id, commit.group_instance_id.as_deref())?;
        if commit.generation_id_or_member_epoch != self.generation_id {
            return Err(ErrorCode::IllegalGeneration);
        }
        if !is_transactional && self.is_in(ClassicGroupState::CompletingRebalance) {
            return Err(ErrorCode::RebalanceInProgress);
        }
        Ok(())
    }

    fn check_offset_delete(&self) -> Result<(), ErrorCode> {
        // The topics that members of other protocols read are unknown.
        if self.is_empty() || self.uses_consumer_protocol() { Ok(()) } else { Err(ErrorCode::NonEmptyGroup) }
    }

    fn retention_begins(&self, offset: &StoredOffset) -> Option<i64> {
        match (&self.protocol_type, self.state) {
            // Offsets of a group with members expire only if its subscribed topics are known.
            (_, ClassicGroupState::Stable) if !self.knows_subscriptions() => None,
            (None, _) | (Some(_), ClassicGroupState::Stable) => Some(offset.commit_timestamp_ms),
            (Some(_), ClassicGroupState::Empty) => {
                Some(self.state_since_ms.unwrap_or(offset.commit_timestamp_ms))
            }
            (Some(_), ClassicGroupState::PreparingRebalance | ClassicGroupState::CompletingRebalance) => None,
        }
    }

    fn tombstones(&self) -> Result<Vec<GroupRecord>, &'static str> {
        let key = GroupMetadataKey { group: self.group_id.clone() };
        Ok(vec![GroupRecord::GroupMetadata(key, None)])
    }

    fn timer_keys(&self) -> Vec<TimerKey> {
        let group_id = || self.group_id.clone();
        let member_ids = self.members.keys().chain(&self.pending_join);
        let heartbeat =
            |member_id: &String| TimerKey::Heartbeat { group_id: group_id(), member_id: member_id.clone() };
        let of_group = [TimerKey::Join { group_id: group_id() }, TimerKey::Sync { group_id: group_id() }];
        member_ids.map(heartbeat).chain(of_group).collect()
    }

    fn held_bytes(&self) -> usize {
        ClassicGroup::held_bytes(self)
    }

    fn recount(&self) -> usize {
        ClassicGroup::recount(self)
    }

    fn validate(&self) {
        ClassicGroup::validate(self);
    }
}
