//! Records of the share coordinator as values, to and from the bytes of `__share_group_state`.

use bytes::Bytes;
use klamm_base::codec::{Message, Reader};

use crate::prefixed::{self, Written};
use crate::share::SharePartitionKey;
use crate::share::records::{ShareSnapshotKey, ShareSnapshotValue, ShareUpdateValue};

/// Numbers of the record types.
const SNAPSHOT: i16 = 0;
const UPDATE: i16 = 1;

/// One record of `__share_group_state`.
#[derive(Clone, Debug, PartialEq)]
pub enum ShareStateRecord {
    /// `None` deletes the share partition.
    Snapshot(SharePartitionKey, Option<ShareSnapshotValue>),
    Update(SharePartitionKey, ShareUpdateValue),
}

impl ShareStateRecord {
    pub(super) fn key(&self) -> &SharePartitionKey {
        match self {
            ShareStateRecord::Snapshot(key, _) | ShareStateRecord::Update(key, _) => key,
        }
    }

    /// The key and the value of the record, as bytes or as their sizes.
    pub(super) fn written<W: Written>(&self) -> (W, Option<W>) {
        let (record_type, key, value) = match self {
            ShareStateRecord::Snapshot(key, value) => {
                (SNAPSHOT, key, value.as_ref().map(|value| W::of(0, value, 0)))
            }
            ShareStateRecord::Update(key, value) => (UPDATE, key, Some(W::of(0, value, 0))),
        };
        // The keys of both types have the same fields.
        let group_id = key.group_id.to_string();
        let topic_id = key.topic_id;
        let partition = key.partition;
        (W::of(record_type, &ShareSnapshotKey { group_id, topic_id, partition }, 0), value)
    }

    /// `None` if the record is malformed or has an unknown type.
    pub(super) fn decode(key: &Bytes, value: Option<&Bytes>) -> Option<ShareStateRecord> {
        let mut key = Reader::new(key.clone());
        let record_type = key.i16().ok()?;
        let ShareSnapshotKey { group_id, topic_id, partition } = Message::decode(&mut key, 0).ok()?;
        let key = SharePartitionKey { topic_id, partition, group_id: group_id.into() };
        match record_type {
            SNAPSHOT => Some(ShareStateRecord::Snapshot(key, value.map(prefixed::decode).transpose().ok()?)),
            UPDATE => Some(ShareStateRecord::Update(key, prefixed::decode(value?).ok()?)),
            _ => None,
        }
    }
}
