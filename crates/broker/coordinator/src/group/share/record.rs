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

    /// The key and the value of the record, as bytes or as their sizes.
    pub fn written<W: Written>(&self) -> (W, Option<W>) {
        fn encode<W: Written>(value: Option<&impl Message>) -> Option<W> {
            value.map(|value| W::of(0, value, 0))
        }
        let (record_type, value) = match &self.value {
            ShareValue::Group(value) => (GROUP, encode(value.as_ref())),
            ShareValue::TargetEpoch(value) => (TARGET_EPOCH, encode(value.as_ref())),
            ShareValue::Partitions(value) => (PARTITIONS, encode(value.as_ref())),
            ShareValue::Member(value) => (MEMBER, encode(value.as_ref())),
            ShareValue::Target(value) => (TARGET, encode(value.as_ref())),
            ShareValue::Current(value) => (CURRENT, encode(value.as_ref())),
        };
        // All keys about a group have the same fields, and so have all keys about a member.
        let group_id = self.group_id.clone();
        let key = if is_about_member(record_type) {
            let member_id = self.member_id.clone();
            W::of(record_type, &ShareGroupMemberMetadataKey { group_id, member_id }, 0)
        } else {
            W::of(record_type, &ShareGroupMetadataKey { group_id }, 0)
        };
        (key, value)
    }

    /// Decodes a record for whose type [`ShareRecord::has_type`] is true.
    ///
    /// # Errors
    /// The outer error is one in the key, and the inner error is one in the value.
    pub fn decode(
        record_type: i16,
        key: &mut Reader,
        value: Option<&Bytes>,
    ) -> Result<Result<ShareRecord, DecodeError>, DecodeError> {
        let (group_id, member_id) = if is_about_member(record_type) {
            let key = ShareGroupMemberMetadataKey::decode(key, 0)?;
            (key.group_id, key.member_id)
        } else {
            (ShareGroupMetadataKey::decode(key, 0)?.group_id, String::new())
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
