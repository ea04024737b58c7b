//! Records of the group coordinator as values, to and from the bytes of `__consumer_offsets`
//! (Kafka: `GroupCoordinatorRecordSerde`, `GroupCoordinatorRecordHelpers`).

use bytes::Bytes;
use klamm_base::codec::{DecodeError, Message, Reader};

use super::consumer::ConsumerRecord;
use super::records::classic::{GroupMetadataKey, GroupMetadataValue};
use super::records::offsets::{
    LegacyOffsetCommitKey, LegacyOffsetCommitValue, OffsetCommitKey, OffsetCommitValue,
};
use super::share::record::ShareRecord;
use super::streams::record::{Change, StreamsRecord};
use crate::prefixed::{self, Written};

/// The version in which Kafka 4.4 writes groups.
const GROUP_METADATA_VERSION: i16 = 3;
/// The version in which Kafka 4.4 writes offsets without an expiry time.
const OFFSET_COMMIT_VERSION: i16 = 4;
/// The only version with an expiry time.
const OFFSET_COMMIT_VERSION_WITH_EXPIRY: i16 = 1;

/// Numbers of the record types of offsets and classic groups (Kafka: `CoordinatorRecordType`).
pub(super) mod record_type {
    pub const LEGACY_OFFSET_COMMIT: i16 = 0;
    pub const OFFSET_COMMIT: i16 = 1;
    pub const GROUP_METADATA: i16 = 2;
}

/// One record. A value of `None` is a tombstone.
#[derive(Clone, Debug, PartialEq)]
pub enum GroupRecord {
    GroupMetadata(GroupMetadataKey, Option<GroupMetadataValue>),
    OffsetCommit(OffsetCommitKey, Option<OffsetCommitValue>),
    Share(ShareRecord),
    Consumer(ConsumerRecord),
    Streams(StreamsRecord),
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
    /// The records of changes to one streams group.
    pub fn of_streams(group_id: &str, changes: Vec<Change>) -> Vec<GroupRecord> {
        let record = |change| GroupRecord::Streams(StreamsRecord { group_id: group_id.to_owned(), change });
        changes.into_iter().map(record).collect()
    }

    /// Key and value in the format of the log.
    ///
    /// # Panics
    /// For records that are only read: those of unknown types.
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
            GroupRecord::Share(record) => record.written(),
            GroupRecord::Consumer(record) => record.written(),
            GroupRecord::Streams(record) => record.written(),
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
        Ok(match record_type {
            record_type::GROUP_METADATA => {
                let key = GroupMetadataKey::decode(&mut key, 0).map_err(in_key)?;
                GroupRecord::GroupMetadata(key, value.map(prefixed::decode).transpose().map_err(in_value)?)
            }
            record_type::OFFSET_COMMIT => {
                let key = OffsetCommitKey::decode(&mut key, 0).map_err(in_key)?;
                GroupRecord::OffsetCommit(key, value.map(prefixed::decode).transpose().map_err(in_value)?)
            }
            _ if ShareRecord::has_type(record_type) => {
                let record = ShareRecord::decode(record_type, &mut key, value).map_err(in_key)?;
                GroupRecord::Share(record.map_err(in_value)?)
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
                None => GroupRecord::Other { record_type },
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
