//! Records that are sent, and their results.

use std::time::Duration;

use bytes::Bytes;
use klamm_base::TopicPartition;
use klamm_records::Header;
use klamm_records::varint::varint_size;

use super::TransactionFault;
use crate::ClientFault;

/// A record to be sent.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct NewRecord {
    pub topic: String,
    /// The partition; with `None` the partitioner chooses one.
    pub partition: Option<i32>,
    pub key: Option<Bytes>,
    pub value: Option<Bytes>,
    pub headers: Vec<(String, Option<Bytes>)>,
    /// Milliseconds since 1970; `None`: the time of the call.
    pub timestamp_ms: Option<i64>,
}

/// A record to be sent, borrowed from the caller.
#[derive(Clone, Copy, Debug, Default)]
pub struct RecordRef<'a> {
    pub partition: Option<i32>,
    pub key: Option<&'a [u8]>,
    pub value: Option<&'a [u8]>,
    /// The same bytes as `value`, if the batch may keep them instead of a copy.
    pub shared_value: Option<&'a Bytes>,
    pub headers: &'a [Header<'a>],
    pub timestamp_ms: Option<i64>,
}

/// Smaller values are copied, even if they are shared.
pub const SHARED_BYTES_MIN: usize = klamm_records::SplicedBatch::VALUE_BYTES_MIN;

/// Size of a batch without records.
pub(super) const BATCH_OVERHEAD: usize = 61;

impl RecordRef<'_> {
    /// Maximum size of a batch with this record alone (Kafka: `AbstractRecords.estimateSizeInBytesUpperBound`).
    pub fn size(&self) -> usize {
        const RECORD_OVERHEAD_MAX: usize = 21;
        let field = |bytes: Option<&[u8]>| {
            let len = bytes.map_or(0, <[u8]>::len);
            varint_size(bytes.map_or(-1, |bytes| bytes.len() as i32)) + len
        };
        let headers = self.headers.iter().map(|header| field(Some(header.key)) + field(header.value));
        let headers = varint_size(self.headers.len() as i32) + headers.sum::<usize>();
        BATCH_OVERHEAD + RECORD_OVERHEAD_MAX + field(self.key) + field(self.value) + headers
    }
}

/// Where a record was appended.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Delivered {
    pub partition: i32,
    /// -1 when the broker has not returned it.
    pub offset: i64,
    /// The timestamp of the record, or the append time of a topic with LogAppendTime.
    pub timestamp_ms: i64,
}

/// Why a record was not appended, or may not have been.
#[derive(Clone, Debug, thiserror::Error)]
pub enum ProduceFault {
    /// The fault of the last request.
    #[error("{0}")]
    Client(ClientFault),
    /// No result before `delivery.timeout.ms` was over; the record may be in the log.
    #[error(
        "Expiring {records} record(s) for {}-{}:{} ms has passed since batch creation. The request has not \
         been sent, or no server response has been received yet.",
        .partition.topic,
        .partition.partition,
        .age.as_millis()
    )]
    Expired {
        partition: TopicPartition,
        /// Number of records in the batch.
        records: usize,
        age: Duration,
    },
    /// The topic was not found in time.
    #[error("topic {topic} was not found in time")]
    NoMetadata { topic: String },
    #[error("topic {topic} has no partition {partition}")]
    NoSuchPartition { topic: String, partition: i32 },
    /// The record is larger than `max.request.size`.
    #[error(
        "The message is {size} bytes when serialized which is larger than {max}, which is the value of the \
         max.request.size configuration."
    )]
    TooLarge { size: usize, max: usize },
    /// The record is larger than `buffer.memory`.
    #[error(
        "The message is {size} bytes when serialized which is larger than the total memory buffer you have \
         configured with the buffer.memory configuration ({max})."
    )]
    LargerThanMemory { size: usize, max: usize },
    /// No memory became free within `max.block.ms`.
    #[error(
        "Failed to allocate {size} bytes within the configured max blocking time {} ms.",
        .waited.as_millis()
    )]
    NoMemory { size: usize, waited: Duration },
    /// The producer's transaction does not allow it.
    #[error("{0}")]
    Transaction(TransactionFault),
    /// The transaction was aborted before the record was sent.
    #[error("Failing batch since transaction was aborted")]
    TransactionAborted,
    /// The producer was dropped.
    #[error("the producer was closed")]
    Closed,
}

impl From<TransactionFault> for ProduceFault {
    fn from(fault: TransactionFault) -> ProduceFault {
        ProduceFault::Transaction(fault)
    }
}

impl From<ClientFault> for ProduceFault {
    fn from(fault: ClientFault) -> ProduceFault {
        ProduceFault::Client(fault)
    }
}
