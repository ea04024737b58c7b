//! The records of the internal topics (Kafka: `OffsetSync`, `Checkpoint`, `Heartbeat`).
//!
//! | Record | Key | Value |
//! |---|---|---|
//! | offset sync | topic, partition i32 | upstream i64, downstream i64 |
//! | checkpoint | group, topic, partition i32 | version i16, upstream i64, downstream i64, metadata |
//! | heartbeat | source alias, target alias | version i16, time i64 |
//!
//! Numbers are big-endian. A text is its length as an i16, and UTF-8.
//!
//! The 16 bytes of the copy's topic id may follow the value of a sync or a checkpoint. Java does not read
//! them.

use klamm_base::Uuid;
use klamm_connect_api::{Bytes, Failure, Record, Schema, SchemaAndValue, TopicPartition, Type};

const VERSION: [u8; 2] = [0, 0];

/// An offset in the source cluster, and the one that corresponds to it in the target cluster.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct OffsetPair {
    pub upstream: i64,
    pub downstream: i64,
}

/// The key and the value of a record.
#[derive(Debug, PartialEq, Eq)]
pub struct Encoded {
    pub key: Bytes,
    pub value: Bytes,
}

impl Encoded {
    /// A record for the only partition of an internal topic.
    pub fn into_record(self, topic: &str, timestamp_ms: i64) -> Record {
        let schema = Schema::required(Type::Bytes);
        Record {
            partition: Some(0),
            timestamp_ms: Some(timestamp_ms),
            key: SchemaAndValue::new(&schema, self.key),
            ..Record::new(topic, SchemaAndValue::new(&schema, self.value))
        }
    }
}

/// Says at which offset a record was copied.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct OffsetSync {
    /// The partition in the source cluster.
    pub partition: TopicPartition,
    pub offsets: OffsetPair,
    /// The topic id of the copy; zero if it is not known.
    pub copy_id: Uuid,
}

impl OffsetSync {
    /// # Errors
    /// The name of the topic is too long.
    pub fn append_key(&self, bytes: &mut Vec<u8>) -> Result<(), Failure> {
        append_partition(bytes, &self.partition)
    }

    pub fn append_value(&self, bytes: &mut Vec<u8>) {
        append_pair(bytes, self.offsets);
        append_id(bytes, self.copy_id);
    }

    pub fn decode(key: &[u8], value: &[u8]) -> Option<OffsetSync> {
        let partition = Reader(key).partition()?;
        let mut value = Reader(value);
        let offsets = value.pair()?;
        Some(OffsetSync { partition, offsets, copy_id: value.id() })
    }
}

/// Says where a group of the source cluster continues in the target cluster.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Checkpoint {
    pub group: String,
    /// The partition in the target cluster.
    pub partition: TopicPartition,
    pub offsets: OffsetPair,
    /// The metadata of the group's commit.
    pub metadata: String,
    /// The topic id of the copy; zero if it is not known, or the offset is 0 in any copy.
    pub copy_id: Uuid,
}

impl Checkpoint {
    /// # Errors
    /// A text is too long.
    pub fn encode(&self) -> Result<Encoded, Failure> {
        let mut key = Vec::new();
        let mut value = VERSION.to_vec();
        append_text(&mut key, &self.group)?;
        append_partition(&mut key, &self.partition)?;
        append_pair(&mut value, self.offsets);
        append_text(&mut value, &self.metadata)?;
        append_id(&mut value, self.copy_id);
        Ok(Encoded { key: key.into(), value: value.into() })
    }

    pub fn decode(key: &[u8], value: &[u8]) -> Option<Checkpoint> {
        let mut key = Reader(key);
        let mut value = Reader(value.strip_prefix(&VERSION)?);
        let group = key.text()?.to_owned();
        let partition = key.partition()?;
        let offsets = value.pair()?;
        let metadata = value.text()?.to_owned();
        Some(Checkpoint { group, partition, offsets, metadata, copy_id: value.id() })
    }
}

/// # Errors
/// An alias is too long.
pub fn heartbeat(source: &str, target: &str, timestamp_ms: i64) -> Result<Encoded, Failure> {
    let mut key = Vec::new();
    append_text(&mut key, source)?;
    append_text(&mut key, target)?;
    let mut value = VERSION.to_vec();
    value.extend_from_slice(&timestamp_ms.to_be_bytes());
    Ok(Encoded { key: key.into(), value: value.into() })
}

fn append_text(bytes: &mut Vec<u8>, text: &str) -> Result<(), Failure> {
    let length = i16::try_from(text.len()).map_err(|_| {
        Failure::fatal(format!("a text of {} bytes does not fit into a record of MirrorMaker", text.len()))
    })?;
    bytes.extend_from_slice(&length.to_be_bytes());
    bytes.extend_from_slice(text.as_bytes());
    Ok(())
}

fn append_partition(bytes: &mut Vec<u8>, partition: &TopicPartition) -> Result<(), Failure> {
    append_text(bytes, &partition.topic)?;
    bytes.extend_from_slice(&partition.partition.to_be_bytes());
    Ok(())
}

fn append_pair(bytes: &mut Vec<u8>, offsets: OffsetPair) {
    bytes.extend_from_slice(&offsets.upstream.to_be_bytes());
    bytes.extend_from_slice(&offsets.downstream.to_be_bytes());
}

fn append_id(bytes: &mut Vec<u8>, id: Uuid) {
    if !id.is_zero() {
        bytes.extend_from_slice(&id.0);
    }
}

/// The bytes that are not read yet.
struct Reader<'a>(&'a [u8]);

impl<'a> Reader<'a> {
    fn array<const N: usize>(&mut self) -> Option<[u8; N]> {
        let (array, rest) = self.0.split_first_chunk()?;
        self.0 = rest;
        Some(*array)
    }

    fn text(&mut self) -> Option<&'a str> {
        let length = usize::try_from(i16::from_be_bytes(self.array()?)).ok()?;
        let (text, rest) = self.0.split_at_checked(length)?;
        self.0 = rest;
        std::str::from_utf8(text).ok()
    }

    fn partition(&mut self) -> Option<TopicPartition> {
        let topic = self.text()?;
        let index = i32::from_be_bytes(self.array()?);
        Some(TopicPartition::new(topic, index))
    }

    /// Zero if the value ends without an id, as those of Java do.
    fn id(&mut self) -> Uuid {
        self.array().map_or(Uuid::ZERO, Uuid)
    }

    fn pair(&mut self) -> Option<OffsetPair> {
        let upstream = i64::from_be_bytes(self.array()?);
        let downstream = i64::from_be_bytes(self.array()?);
        if upstream < 0 || downstream < 0 {
            return None;
        }
        Some(OffsetPair { upstream, downstream })
    }
}
