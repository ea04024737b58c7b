//! Records between a connector and the converters.

use std::sync::Arc;

use bytes::Bytes;
use klamm_base::TopicPartition;

use crate::data::SchemaAndValue;

/// A record with a decoded key, value and headers (Kafka: `ConnectRecord`).
#[derive(Clone, Debug, PartialEq)]
pub struct Record {
    pub topic: Arc<str>,
    /// In a source, `None` lets the producer choose the partition.
    pub partition: Option<i32>,
    /// Milliseconds since 1970. In a source, `None` is the time of sending.
    pub timestamp_ms: Option<i64>,
    pub key: SchemaAndValue,
    pub value: SchemaAndValue,
    pub headers: Vec<Header>,
}

impl Record {
    /// A record without key, partition, timestamp and headers.
    pub fn new(topic: impl Into<Arc<str>>, value: SchemaAndValue) -> Record {
        let topic = topic.into();
        let key = SchemaAndValue::NULL;
        Record { topic, partition: None, timestamp_ms: None, key, value, headers: Vec::new() }
    }
}

/// A header of a [`Record`]. Several may have the same key.
#[derive(Clone, Debug, PartialEq)]
pub struct Header {
    pub key: Arc<str>,
    pub value: SchemaAndValue,
}

/// A record as it was read from Kafka. Transforms do not change it; offsets and dead letters refer to it.
#[derive(Clone, Debug, PartialEq)]
pub struct Origin {
    pub partition: TopicPartition,
    pub offset: i64,
    pub timestamp_ms: Option<i64>,
    pub key: Option<Bytes>,
    pub value: Option<Bytes>,
    pub headers: Vec<(Bytes, Option<Bytes>)>,
}

/// A record for a sink, after converters and transforms.
#[derive(Clone, Debug, PartialEq)]
pub struct SinkRecord {
    pub record: Record,
    pub origin: Origin,
}
