//! Records of consumer groups, keys with their values. A value of `None` is a tombstone.

use bytes::Bytes;
use klamm_base::codec::{DecodeError, Message, Reader};

use crate::group::records::consumer::{
    ConsumerGroupCurrentMemberAssignmentKey, ConsumerGroupCurrentMemberAssignmentValue,
    ConsumerGroupMemberMetadataKey, ConsumerGroupMemberMetadataValue, ConsumerGroupMetadataKey,
    ConsumerGroupMetadataValue, ConsumerGroupPartitionMetadataKey, ConsumerGroupPartitionMetadataValue,
    ConsumerGroupRegularExpressionKey, ConsumerGroupRegularExpressionValue,
    ConsumerGroupTargetAssignmentMemberKey, ConsumerGroupTargetAssignmentMemberValue,
    ConsumerGroupTargetAssignmentMetadataKey, ConsumerGroupTargetAssignmentMetadataValue,
};
use crate::prefixed::{self, Written};

/// The only version of all values.
const VERSION: i16 = 0;

#[derive(Clone, Debug, PartialEq)]
pub enum ConsumerRecord {
    /// The group with its epoch.
    Group(ConsumerGroupMetadataKey, Option<ConsumerGroupMetadataValue>),
    /// Topics of the group, written by brokers before 4.1. Later ones delete it.
    PartitionMetadata(ConsumerGroupPartitionMetadataKey, Option<ConsumerGroupPartitionMetadataValue>),
    Member(ConsumerGroupMemberMetadataKey, Option<Box<ConsumerGroupMemberMetadataValue>>),
    /// Epoch of the target assignment.
    TargetEpoch(ConsumerGroupTargetAssignmentMetadataKey, Option<ConsumerGroupTargetAssignmentMetadataValue>),
    /// Target assignment of a member.
    Target(ConsumerGroupTargetAssignmentMemberKey, Option<ConsumerGroupTargetAssignmentMemberValue>),
    /// What a member has now.
    Current(ConsumerGroupCurrentMemberAssignmentKey, Option<ConsumerGroupCurrentMemberAssignmentValue>),
    /// Topics that a regular expression matches.
    RegularExpression(ConsumerGroupRegularExpressionKey, Option<ConsumerGroupRegularExpressionValue>),
}

/// Numbers of the record types (Kafka: `CoordinatorRecordType`).
const GROUP: i16 = 3;
const PARTITION_METADATA: i16 = 4;
const MEMBER: i16 = 5;
const TARGET_EPOCH: i16 = 6;
const TARGET: i16 = 7;
const CURRENT: i16 = 8;
const REGULAR_EXPRESSION: i16 = 16;

impl ConsumerRecord {
    pub fn group_id(&self) -> &str {
        match self {
            ConsumerRecord::Group(key, _) => &key.group_id,
            ConsumerRecord::PartitionMetadata(key, _) => &key.group_id,
            ConsumerRecord::Member(key, _) => &key.group_id,
            ConsumerRecord::TargetEpoch(key, _) => &key.group_id,
            ConsumerRecord::Target(key, _) => &key.group_id,
            ConsumerRecord::Current(key, _) => &key.group_id,
            ConsumerRecord::RegularExpression(key, _) => &key.group_id,
        }
    }

    pub fn is_tombstone(&self) -> bool {
        match self {
            ConsumerRecord::Group(_, value) => value.is_none(),
            ConsumerRecord::PartitionMetadata(_, value) => value.is_none(),
            ConsumerRecord::Member(_, value) => value.is_none(),
            ConsumerRecord::TargetEpoch(_, value) => value.is_none(),
            ConsumerRecord::Target(_, value) => value.is_none(),
            ConsumerRecord::Current(_, value) => value.is_none(),
            ConsumerRecord::RegularExpression(_, value) => value.is_none(),
        }
    }

    pub fn written<W: Written>(&self) -> (W, Option<W>) {
        fn both<W: Written>(
            record_type: i16,
            key: &impl Message,
            value: Option<&impl Message>,
        ) -> (W, Option<W>) {
            (W::of(record_type, key, 0), value.map(|value| W::of(VERSION, value, VERSION)))
        }
        match self {
            ConsumerRecord::Group(key, value) => both(GROUP, key, value.as_ref()),
            ConsumerRecord::PartitionMetadata(key, value) => both(PARTITION_METADATA, key, value.as_ref()),
            ConsumerRecord::Member(key, value) => both(MEMBER, key, value.as_deref()),
            ConsumerRecord::TargetEpoch(key, value) => both(TARGET_EPOCH, key, value.as_ref()),
            ConsumerRecord::Target(key, value) => both(TARGET, key, value.as_ref()),
            ConsumerRecord::Current(key, value) => both(CURRENT, key, value.as_ref()),
            ConsumerRecord::RegularExpression(key, value) => both(REGULAR_EXPRESSION, key, value.as_ref()),
        }
    }

    /// `None` for other record types. The inner result is the error in the value.
    ///
    /// # Errors
    /// In the key.
    pub fn decode(
        record_type: i16,
        key: &mut Reader,
        value: Option<&Bytes>,
    ) -> Result<Option<Result<ConsumerRecord, DecodeError>>, DecodeError> {
        fn both<K: Message, V: Message>(
            key: &mut Reader,
            value: Option<&Bytes>,
            of: impl FnOnce(K, Option<V>) -> ConsumerRecord,
        ) -> Result<Option<Result<ConsumerRecord, DecodeError>>, DecodeError> {
            let key = K::decode(key, 0)?;
            Ok(Some(value.map(prefixed::decode).transpose().map(|value| of(key, value))))
        }
        match record_type {
            GROUP => both(key, value, ConsumerRecord::Group),
            PARTITION_METADATA => both(key, value, ConsumerRecord::PartitionMetadata),
            MEMBER => both(key, value, |key, value| ConsumerRecord::Member(key, value.map(Box::new))),
            TARGET_EPOCH => both(key, value, ConsumerRecord::TargetEpoch),
            TARGET => both(key, value, ConsumerRecord::Target),
            CURRENT => both(key, value, ConsumerRecord::Current),
            REGULAR_EXPRESSION => both(key, value, ConsumerRecord::RegularExpression),
            _ => Ok(None),
        }
    }
}
