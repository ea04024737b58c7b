//! Groups of Kafka Streams applications (KIP-1071), which are kept but not served.

use klamm_base::ErrorCode;
use klamm_wire::OffsetCommitRequest;

use super::foreign::ForeignGroup;
use super::kind::{CommitApi, GroupKind, is_outside};
use super::record::{ForeignKind, GroupRecord, record_type};

#[derive(Clone, Debug, PartialEq)]
pub struct StreamsGroup(pub ForeignGroup);

impl GroupKind for StreamsGroup {
    fn type_name(&self) -> &'static str {
        ForeignKind::Streams.name()
    }

    fn state_name(&self) -> &'static str {
        self.0.state_name()
    }

    fn member_count(&self) -> usize {
        self.0.member_count()
    }

    /// The subscriptions are unknown here, so every topic counts as subscribed.
    fn reads(&self, _topic: &str) -> bool {
        !self.is_empty()
    }

    /// Members cannot send requests here.
    fn check_offset_commit(&self, commit: &OffsetCommitRequest, _api: CommitApi) -> Result<(), ErrorCode> {
        if is_outside(commit) && self.is_empty() { Ok(()) } else { Err(ErrorCode::UnknownMemberId) }
    }

    fn check_offset_fetch(&self, member_id: Option<&str>, member_epoch: i32) -> Result<(), ErrorCode> {
        if member_id.is_some() || member_epoch >= 0 { Err(ErrorCode::UnknownMemberId) } else { Ok(()) }
    }

    /// The records that delete the group, in Kafka's order.
    fn tombstones(&self) -> Result<Vec<GroupRecord>, &'static str> {
        let group_id = || self.0.group_id().to_owned();
        let part =
            |record_type| GroupRecord::ForeignPart { group_id: group_id(), record_type, is_there: false };
        Ok(vec![
            part(record_type::STREAMS_GROUP_TARGET_ASSIGNMENT_METADATA),
            GroupRecord::ForeignGroup { group_id: group_id(), kind: ForeignKind::Streams, is_there: false },
            part(record_type::STREAMS_GROUP_TOPOLOGY),
        ])
    }

    fn held_bytes(&self) -> usize {
        self.0.held_bytes()
    }

    fn recount(&self) -> usize {
        self.0.recount()
    }
}
