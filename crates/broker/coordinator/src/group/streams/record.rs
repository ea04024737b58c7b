//! Records of streams groups. A value of `None` is a tombstone.

use bytes::Bytes;
use klamm_base::codec::{DecodeError, Message, Reader};

use crate::group::records::streams::{
    StreamsGroupCurrentMemberAssignmentValue, StreamsGroupMemberMetadataKey, StreamsGroupMemberMetadataValue,
    StreamsGroupMetadataKey, StreamsGroupMetadataValue, StreamsGroupTargetAssignmentMemberValue,
    StreamsGroupTargetAssignmentMetadataValue, StreamsGroupTopologyValue,
};
use crate::prefixed::{self, Written};

/// The only version of all keys and values.
const VERSION: i16 = 0;

/// Numbers of the record types (Kafka: `CoordinatorRecordType`).
const GROUP: i16 = 17;
const MEMBER: i16 = 19;
const TARGET_EPOCH: i16 = 20;
const TARGET: i16 = 21;
const CURRENT: i16 = 22;
const TOPOLOGY: i16 = 23;

#[derive(Clone, Debug, PartialEq)]
pub struct StreamsRecord {
    pub group_id: String,
    pub change: Change,
}

/// What a record says about its group. The string is a member id.
#[derive(Clone, Debug, PartialEq)]
pub enum Change {
    /// The group with its epoch.
    Group(Option<StreamsGroupMetadataValue>),
    Topology(Option<StreamsGroupTopologyValue>),
    /// Epoch of the target assignment.
    TargetEpoch(Option<StreamsGroupTargetAssignmentMetadataValue>),
    Member(String, Option<Box<StreamsGroupMemberMetadataValue>>),
    /// Target assignment of a member.
    Target(String, Option<Box<StreamsGroupTargetAssignmentMemberValue>>),
    /// What a member has now.
    Current(String, Option<Box<StreamsGroupCurrentMemberAssignmentValue>>),
}

impl Change {
    pub fn member_id(&self) -> Option<&str> {
        match self {
            Change::Member(id, _) | Change::Target(id, _) | Change::Current(id, _) => Some(id),
            Change::Group(_) | Change::Topology(_) | Change::TargetEpoch(_) => None,
        }
    }

    pub fn is_tombstone(&self) -> bool {
        use Change::{Current, Group, Member, Target, TargetEpoch, Topology};
        matches!(
            self,
            Group(None)
                | Topology(None)
                | TargetEpoch(None)
                | Member(_, None)
                | Target(_, None)
                | Current(_, None)
        )
    }

    /// Removes a member. Kafka loads these tombstones only in this order.
    pub fn without_member(member_id: &str) -> [Change; 3] {
        let id = || member_id.to_owned();
        [Change::Current(id(), None), Change::Target(id(), None), Change::Member(id(), None)]
    }

    pub fn target_epoch(assignment_epoch: i32, assignment_timestamp: i64) -> Change {
        let value = StreamsGroupTargetAssignmentMetadataValue { assignment_epoch, assignment_timestamp };
        Change::TargetEpoch(Some(value))
    }
}

impl StreamsRecord {
    pub fn written<W: Written>(&self) -> (W, Option<W>) {
        fn written<W: Written>(value: Option<&impl Message>) -> Option<W> {
            value.map(|value| W::of(VERSION, value, VERSION))
        }
        let (record_type, value) = match &self.change {
            Change::Group(value) => (GROUP, written(value.as_ref())),
            Change::Topology(value) => (TOPOLOGY, written(value.as_ref())),
            Change::TargetEpoch(value) => (TARGET_EPOCH, written(value.as_ref())),
            Change::Member(_, value) => (MEMBER, written(value.as_deref())),
            Change::Target(_, value) => (TARGET, written(value.as_deref())),
            Change::Current(_, value) => (CURRENT, written(value.as_deref())),
        };
        // All keys of groups have one format, and so have all keys of members.
        let group_id = self.group_id.clone();
        let key = match self.change.member_id().map(str::to_owned) {
            Some(member_id) => {
                W::of(record_type, &StreamsGroupMemberMetadataKey { group_id, member_id }, VERSION)
            }
            None => W::of(record_type, &StreamsGroupMetadataKey { group_id }, VERSION),
        };
        (key, value)
    }

    pub fn has_type(record_type: i16) -> bool {
        matches!(record_type, GROUP | MEMBER | TARGET_EPOCH | TARGET | CURRENT | TOPOLOGY)
    }

    /// Decodes a record of one of these types. The inner result has the error in the value.
    ///
    /// # Errors
    /// In the key.
    pub fn decode(
        record_type: i16,
        key: &mut Reader,
        value: Option<&Bytes>,
    ) -> Result<Result<StreamsRecord, DecodeError>, DecodeError> {
        fn read<V: Message>(value: Option<&Bytes>) -> Result<Option<V>, DecodeError> {
            value.map(prefixed::decode).transpose()
        }
        let StreamsGroupMemberMetadataKey { group_id, member_id } = match record_type {
            MEMBER | TARGET | CURRENT => Message::decode(key, VERSION)?,
            _ => {
                let StreamsGroupMetadataKey { group_id } = Message::decode(key, VERSION)?;
                StreamsGroupMemberMetadataKey { group_id, member_id: String::new() }
            }
        };
        let change = match record_type {
            MEMBER => read(value).map(|value| Change::Member(member_id, value.map(Box::new))),
            TARGET => read(value).map(|value| Change::Target(member_id, value.map(Box::new))),
            CURRENT => read(value).map(|value| Change::Current(member_id, value.map(Box::new))),
            TARGET_EPOCH => read(value).map(Change::TargetEpoch),
            TOPOLOGY => read(value).map(Change::Topology),
            _ => read(value).map(Change::Group),
        };
        Ok(change.map(|change| StreamsRecord { group_id, change }))
    }
}
