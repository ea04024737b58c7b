//! The keys and values of the database. Integers are big-endian.
//!
//! | Key | Value |
//! |---|---|
//! | u32 0 | u32 version, u32 next id, u64 size after the last full compaction, u64 first file of the journal |
//! | u32 0, partition i32, store | u32 id, checkpoint |
//! | u32 id, key | value |
//!
//! A storage gets a new id with its first write after it was cleared, so clearing it deletes only one key.

use bytes::{Buf, BufMut};
use klamm_base::Uuid;
use klamm_streams_task::storage::Checkpoint;

use crate::name::Name;

/// A database of another version is discarded. Raise it also if the values of stores change.
const VERSION: u32 = 2;

/// The key of the header, and the prefix of the keys of records.
pub const HEADER_KEY: [u8; 4] = [0; 4];

pub const ID_BYTES: usize = 4;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Header {
    /// The id for the next new storage.
    pub next_id: u32,
    /// The size of the tables after the last full compaction.
    pub compacted_bytes: u64,
    /// In a table: the first file of the journal whose writes are not in tables.
    pub journal: u64,
}

/// Describes a storage that has been written.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Record {
    pub id: u32,
    pub checkpoint: Checkpoint,
}

pub fn entry_key(id: u32, key: &[u8]) -> Vec<u8> {
    [&id.to_be_bytes(), key].concat()
}

pub fn id_of(key: &[u8]) -> Option<u32> {
    key.first_chunk().map(|id| u32::from_be_bytes(*id))
}

pub fn record_key(name: &Name) -> Vec<u8> {
    [&HEADER_KEY, &name.partition.to_be_bytes(), name.store.as_bytes()].concat()
}

pub fn name_of(record_key: &[u8]) -> Option<Name> {
    let mut rest = record_key.strip_prefix(&HEADER_KEY)?;
    let partition = rest.try_get_i32().ok()?;
    Some(Name { store: str::from_utf8(rest).ok()?.to_owned(), partition })
}

impl Header {
    pub const NEW: Header = Header { next_id: 1, compacted_bytes: 0, journal: 0 };

    pub fn encode(self) -> Vec<u8> {
        let mut bytes = Vec::with_capacity(24);
        bytes.put_u32(VERSION);
        bytes.put_u32(self.next_id);
        bytes.put_u64(self.compacted_bytes);
        bytes.put_u64(self.journal);
        bytes
    }

    /// `None` if it has another version.
    pub fn decode(mut bytes: &[u8]) -> Option<Header> {
        let version = bytes.try_get_u32().ok()?;
        if version != VERSION {
            return None;
        }
        Some(Header {
            next_id: bytes.try_get_u32().ok()?,
            compacted_bytes: bytes.try_get_u64().ok()?,
            journal: bytes.try_get_u64().ok()?,
        })
    }
}

impl Record {
    pub fn encode(&self) -> Vec<u8> {
        let Checkpoint { layout, topic_id, position, expired_before, inputs, current_at_ms } =
            &self.checkpoint;
        let mut bytes = Vec::with_capacity(128);
        bytes.put_u32(self.id);
        put_text(&mut bytes, layout);
        put_optional(&mut bytes, topic_id.map(|id| id.0));
        bytes.put_i64(*position);
        put_optional(&mut bytes, expired_before.map(i64::to_be_bytes));
        bytes.put_i64(*current_at_ms);
        for (topic, partition, offset) in inputs {
            put_text(&mut bytes, topic);
            bytes.put_i32(*partition);
            bytes.put_i64(*offset);
        }
        bytes
    }

    pub fn decode(mut bytes: &[u8]) -> Option<Record> {
        let bytes = &mut bytes;
        let id = bytes.try_get_u32().ok()?;
        let mut checkpoint = Checkpoint {
            layout: get_text(bytes)?,
            topic_id: get_optional(bytes)?.map(Uuid),
            position: bytes.try_get_i64().ok()?,
            expired_before: get_optional(bytes)?.map(i64::from_be_bytes),
            current_at_ms: bytes.try_get_i64().ok()?,
            inputs: Vec::new(),
        };
        while !bytes.is_empty() {
            let topic = get_text(bytes)?;
            let partition = bytes.try_get_i32().ok()?;
            let offset = bytes.try_get_i64().ok()?;
            checkpoint.inputs.push((topic, partition, offset));
        }
        Some(Record { id, checkpoint })
    }
}

fn put_text(bytes: &mut Vec<u8>, text: &str) {
    bytes.put_u32(text.len() as u32);
    bytes.put_slice(text.as_bytes());
}

fn get_text(bytes: &mut &[u8]) -> Option<String> {
    let length = bytes.try_get_u32().ok()? as usize;
    let encoded = bytes.split_off(..length)?;
    Some(str::from_utf8(encoded).ok()?.to_owned())
}

fn put_optional<const N: usize>(bytes: &mut Vec<u8>, value: Option<[u8; N]>) {
    bytes.put_u8(value.is_some().into());
    if let Some(value) = value {
        bytes.put_slice(&value);
    }
}

/// The outer `None` means that the bytes end too early, and the inner one that no value was stored.
fn get_optional<const N: usize>(bytes: &mut &[u8]) -> Option<Option<[u8; N]>> {
    match bytes.try_get_u8().ok()? {
        0 => Some(None),
        _ => Some(Some(bytes.split_off(..N)?.try_into().ok()?)),
    }
}
