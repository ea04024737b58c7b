//! Records of share groups in `__consumer_offsets`. A value of `None` is a tombstone.

use bytes::Bytes;
use klamm_base::codec::{DecodeError, Message, Reader};

use crate::group::records::share::{
    ShareGroupCurrentMemberAssignmentValue, ShareGroupMemberMetadataKey, ShareGroupMemberMetadataValue,
    ShareGroupMetadataKey, ShareGroupMetadataValue, ShareGroupStatePartitionMetadataValue,
    ShareGroupTargetAssignmentMemberValue, ShareGroupTargetAssignmentMetadataValue,
};
use crate::prefixed::{self, Written};

/// Numbers of the record types (Kafka: `CoordinatorRecordType`).
const MEMBER: i16 = 10;
const GROUP: i16 = 11;
const TARGET_EPOCH: i16 = 12;
const TARGET: i16 = 13;
const CURRENT: i16 = 14;
const PARTITIONS: i16 = 15;

#[derive(Clone, Debug, PartialEq)]
pub struct ShareRecord {
    pub group_id: String,
    /// Empty in records about the whole group.
    pub member_id: String,
    pub value: ShareValue,
}

#[derive(Clone, Debug, PartialEq)]
pub enum ShareValue {
    Group(Option<ShareGroupMetadataValue>),
    TargetEpoch(Option<ShareGroupTargetAssignmentMetadataValue>),
    Partitions(Option<ShareGroupStatePartitionMetadataValue>),
    Member(Option<ShareGroupMemberMetadataValue>),
    Target(Option<ShareGroupTargetAssignmentMemberValue>),
    Current(Option<ShareGroupCurrentMemberAssignmentValue>),
}

impl ShareRecord {
    pub fn has_type(record_type: i16) -> bool {
        (MEMBER..=PARTITIONS).contains(&record_type)
    }

    pub fn is_tombstone(&self) -> bool {
        use ShareValue::{Current, Group, Member, Partitions, Target, TargetEpoch};
        matches!(
            self.value,
            Group(None) | TargetEpoch(None) | Partitions(None) | Member(None) | Target(None) | Current(None)
        )
    }

    /// All keys about a group have the same fields, and so have all keys about a member.
    pub fn written<W: Written>(&self) -> (W, Option<W>) {
        fn value<W: Written>(value: Option<&impl Message>) -> Option<W> {
            value.map(|value| W::of(0, value, 0))
        }
        let (record_type, value) = match &self.value {
            ShareValue::Group(it) => (GROUP, value(it.as_ref())),
            ShareValue::TargetEpoch(it) => (TARGET_EPOCH, value(it.as_ref())),
            ShareValue::Partitions(it) => (PARTITIONS, value(it.as_ref())),
            ShareValue::Member(it) => (MEMBER, value(it.as_ref())),
            ShareValue::Target(it) => (TARGET, value(it.as_ref())),
            ShareValue::Current(it) => (CURRENT, value(it.as_ref())),
        };
        let group_id = self.group_id.clone();
        let member_id = self.member_id.clone();
        match is_about_member(record_type) {
            true => (W::of(record_type, &ShareGroupMemberMetadataKey { group_id, member_id }, 0), value),
            false => (W::of(record_type, &ShareGroupMetadataKey { group_id }, 0), value),
        }
    }

    /// Decodes a record of one of the types. The inner result is the error in the value.
    ///
    /// # Errors
    /// In the key.
    pub fn decode(
        record_type: i16,
        key: &mut Reader,
        value: Option<&Bytes>,
    ) -> Result<Result<ShareRecord, DecodeError>, DecodeError> {
        let ShareGroupMemberMetadataKey { group_id, member_id } = match is_about_member(record_type) {
            true => Message::decode(key, 0)?,
            false => ShareGroupMemberMetadataKey {
                group_id: ShareGroupMetadataKey::decode(key, 0)?.group_id,
                member_id: String::new(),
            },
        };
        let value = match record_type {
            GROUP => value.map(prefixed::decode).transpose().map(ShareValue::Group),
            TARGET_EPOCH => value.map(prefixed::decode).transpose().map(ShareValue::TargetEpoch),
            MEMBER => value.map(prefixed::decode).transpose().map(ShareValue::Member),
            TARGET => value.map(prefixed::decode).transpose().map(ShareValue::Target),
            CURRENT => value.map(prefixed::decode).transpose().map(ShareValue::Current),
            _ => value.map(prefixed::decode).transpose().map(ShareValue::Partitions),
        };
        Ok(value.map(|value| ShareRecord { group_id, member_id, value }))
    }
}

fn is_about_member(record_type: i16) -> bool {
    matches!(record_type, MEMBER | TARGET | CURRENT)
}
