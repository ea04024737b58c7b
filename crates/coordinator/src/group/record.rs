//! Records of the group coordinator as values, to and from the bytes of `__consumer_offsets`
//! (Kafka: `GroupCoordinatorRecordSerde`, `GroupCoordinatorRecordHelpers`).

use bytes::Bytes;
use klamm_base::codec::{DecodeError, Message, Reader};

use super::consumer::ConsumerRecord;
use super::records::classic::{GroupMetadataKey, GroupMetadataValue};
use super::records::offsets::{
    LegacyOffsetCommitKey, LegacyOffsetCommitValue, OffsetCommitKey, OffsetCommitValue,
};
use super::streams::record::StreamsRecord;
use crate::prefixed::{self, Written};

/// The version in which Kafka 4.4 writes groups.
const GROUP_METADATA_VERSION: i16 = 3;
/// The version in which Kafka 4.4 writes offsets without an expiry time.
const OFFSET_COMMIT_VERSION: i16 = 4;
/// The only version with an expiry time.
const OFFSET_COMMIT_VERSION_WITH_EXPIRY: i16 = 1;

/// Numbers of the record types but those of consumer groups (Kafka: `CoordinatorRecordType`).
pub(super) mod record_type {
    pub const LEGACY_OFFSET_COMMIT: i16 = 0;
    pub const OFFSET_COMMIT: i16 = 1;
    pub const GROUP_METADATA: i16 = 2;
    pub const SHARE_GROUP_MEMBER_METADATA: i16 = 10;
    pub const SHARE_GROUP_METADATA: i16 = 11;
}

/// Kinds of groups that are kept but not served. One without members may become a classic group.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ForeignKind {
    Share,
}

impl ForeignKind {
    /// The group's type in ListGroups.
    pub fn name(self) -> &'static str {
        match self {
            ForeignKind::Share => "share",
        }
    }
}

/// One record. A value of `None` is a tombstone.
#[derive(Clone, Debug, PartialEq)]
pub enum GroupRecord {
    GroupMetadata(GroupMetadataKey, Option<GroupMetadataValue>),
    OffsetCommit(OffsetCommitKey, Option<OffsetCommitValue>),
    Consumer(ConsumerRecord),
    Streams(StreamsRecord),
    /// Creates a group of another kind, or deletes it.
    ForeignGroup {
        group_id: String,
        kind: ForeignKind,
        is_there: bool,
    },
    /// Adds a member to a group of another kind, or removes it.
    ForeignMember {
        group_id: String,
        kind: ForeignKind,
        member_id: String,
        is_there: bool,
    },
    /// A record type that is ignored.
    Other {
        record_type: i16,
    },
}

/// A record that cannot be read.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum RecordFault {
    /// No key, or one too short for its type.
    NoType,
    Key {
        record_type: i16,
        error: DecodeError,
    },
    Value {
        record_type: i16,
        error: DecodeError,
    },
}

impl GroupRecord {
    /// Key and value in the format of the log.
    ///
    /// # Panics
    /// For records that are only read: values about groups of other kinds.
    pub fn encode(&self) -> (Bytes, Option<Bytes>) {
        self.written()
    }

    /// Number of bytes that [`GroupRecord::encode`] returns, without encoding.
    ///
    /// # Panics
    /// As [`GroupRecord::encode`].
    pub fn encoded_size(&self) -> usize {
        let (key, value): (usize, Option<usize>) = self.written();
        key + value.unwrap_or(0)
    }

    fn written<W: Written>(&self) -> (W, Option<W>) {
        match self {
            GroupRecord::GroupMetadata(key, value) => {
                let value =
                    value.as_ref().map(|value| W::of(GROUP_METADATA_VERSION, value, GROUP_METADATA_VERSION));
                (W::of(record_type::GROUP_METADATA, key, 0), value)
            }
            GroupRecord::OffsetCommit(key, value) => {
                let value = value.as_ref().map(|value| {
                    let has_expiry = value.expire_timestamp != -1;
                    let version =
                        if has_expiry { OFFSET_COMMIT_VERSION_WITH_EXPIRY } else { OFFSET_COMMIT_VERSION };
                    W::of(version, value, version)
                });
                (W::of(record_type::OFFSET_COMMIT, key, 0), value)
            }
            GroupRecord::Consumer(record) => record.written(),
            GroupRecord::Streams(record) => record.written(),
            GroupRecord::ForeignGroup { group_id, kind, is_there: false } => {
                let record_type = match kind {
                    ForeignKind::Share => record_type::SHARE_GROUP_METADATA,
                };
                (group_key(record_type, group_id), None)
            }
            other => panic!("{other:?} is never written"),
        }
    }

    /// Decodes a record. Unknown types are no fault, as in Kafka.
    ///
    /// # Errors
    /// [`RecordFault`]: any client with the right may write into the topic.
    pub fn decode(key: Option<&Bytes>, value: Option<&Bytes>) -> Result<GroupRecord, RecordFault> {
        let mut key = Reader::new(key.ok_or(RecordFault::NoType)?.clone());
        let record_type = key.i16().map_err(|_| RecordFault::NoType)?;
        let in_key = |error| RecordFault::Key { record_type, error };
        let in_value = |error| RecordFault::Value { record_type, error };
        let is_there = value.is_some();
        Ok(match record_type {
            record_type::GROUP_METADATA => {
                let key = GroupMetadataKey::decode(&mut key, 0).map_err(in_key)?;
                GroupRecord::GroupMetadata(key, value.map(prefixed::decode).transpose().map_err(in_value)?)
            }
            record_type::OFFSET_COMMIT => {
                let key = OffsetCommitKey::decode(&mut key, 0).map_err(in_key)?;
                GroupRecord::OffsetCommit(key, value.map(prefixed::decode).transpose().map_err(in_value)?)
            }
            record_type::LEGACY_OFFSET_COMMIT => {
                let key = LegacyOffsetCommitKey::decode(&mut key, 0).map_err(in_key)?;
                let value: Option<LegacyOffsetCommitValue> =
                    value.map(prefixed::decode).transpose().map_err(in_value)?;
                legacy(key, value)
            }
            _ if StreamsRecord::has_type(record_type) => {
                let record = StreamsRecord::decode(record_type, &mut key, value).map_err(in_key)?;
                GroupRecord::Streams(record.map_err(in_value)?)
            }
            _ => match ConsumerRecord::decode(record_type, &mut key, value).map_err(in_key)? {
                Some(record) => GroupRecord::Consumer(record.map_err(in_value)?),
                None => foreign(record_type, &mut key, is_there).map_err(in_key)?,
            },
        })
    }
}

/// Offsets in the record type of very old brokers.
fn legacy(key: LegacyOffsetCommitKey, value: Option<LegacyOffsetCommitValue>) -> GroupRecord {
    let LegacyOffsetCommitKey { group, topic, partition } = key;
    let value = value.map(|LegacyOffsetCommitValue { offset, metadata, commit_timestamp }| {
        OffsetCommitValue { offset, metadata, commit_timestamp, ..OffsetCommitValue::default() }
    });
    GroupRecord::OffsetCommit(OffsetCommitKey { group, topic, partition }, value)
}

/// Key of a record about a whole group; all kinds of groups have the same format.
fn group_key<W: Written>(record_type: i16, group_id: &str) -> W {
    W::of(record_type, &GroupMetadataKey { group: group_id.to_owned() }, 0)
}

/// Decodes keys of other kinds of groups: the group id, followed by the member id in keys of members.
fn foreign(record_type: i16, key: &mut Reader, is_there: bool) -> Result<GroupRecord, DecodeError> {
    let (kind, is_member) = match record_type {
        record_type::SHARE_GROUP_METADATA => (ForeignKind::Share, false),
        record_type::SHARE_GROUP_MEMBER_METADATA => (ForeignKind::Share, true),
        _ => return Ok(GroupRecord::Other { record_type }),
    };
    if !is_member {
        let group_id = GroupMetadataKey::decode(key, 0)?.group;
        return Ok(GroupRecord::ForeignGroup { group_id, kind, is_there });
    }
    let super::records::ConsumerGroupMemberMetadataKey { group_id, member_id } = Message::decode(key, 0)?;
    Ok(GroupRecord::ForeignMember { group_id, kind, member_id, is_there })
}
