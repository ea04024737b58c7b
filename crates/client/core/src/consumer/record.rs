//! Records as they are read.

use bytes::Bytes;
use klamm_base::TopicPartition;
pub use klamm_records::TimestampType;

/// A record with its partition and offset.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ConsumedRecord {
    pub partition: TopicPartition,
    pub offset: i64,
    /// `None` for records of magic 0, which have no timestamps.
    pub timestamp_type: Option<TimestampType>,
    /// The record's timestamp in ms since 1970; -1 without a timestamp.
    pub timestamp_ms: i64,
    pub leader_epoch: i32,
    pub key: Option<Bytes>,
    pub value: Option<Bytes>,
    /// Keys are bytes, as brokers do not check that they are UTF-8.
    pub headers: Vec<(Bytes, Option<Bytes>)>,
}
