//! Why a produced batch is refused.

use crate::{BatchFault, RecordFault};

/// The comments name the error code of the protocol that goes with each.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Refusal {
    /// INVALID_RECORD: no whole batch (nothing, null, or cut off).
    #[error("no complete record batch")]
    NoBatch,
    /// INVALID_RECORD: more than one batch.
    #[error("more than one record batch")]
    SeveralBatches,
    /// INVALID_RECORD: a batch of magic 0 or 1.
    #[error("record batch with magic {magic}; only 2 is supported")]
    OldMagic { magic: i8 },
    /// CORRUPT_MESSAGE: impossible length, unknown magic, or wrong CRC.
    #[error("{0}")]
    Corrupt(BatchFault),
    /// UNSUPPORTED_COMPRESSION_TYPE: zstd in a version of Produce that has none.
    #[error("zstd is not supported in this version of the request")]
    ZstdNotAllowed,
    /// MESSAGE_TOO_LARGE.
    #[error("the batch has {size} bytes, more than the maximum of {max}")]
    TooLarge { size: usize, max: usize },
    /// INVALID_RECORD: base offset other than 0.
    #[error("base offset {base_offset} instead of 0")]
    BadBaseOffset { base_offset: i64 },
    /// INVALID_RECORD: count not positive, or not equal to the offset range.
    #[error("record count {count} with last offset delta {last_offset_delta}")]
    BadCount { count: i32, last_offset_delta: i32 },
    /// INVALID_RECORD: a control batch from a client.
    #[error("control batch from a client")]
    ControlBatch,
    /// INVALID_RECORD: a producer id with a negative base sequence.
    #[error("producer id with base sequence {base_sequence}")]
    BadSequence { base_sequence: i32 },
    /// INVALID_RECORD: records that cannot be read. (Kafka has no error of its own for an unknown codec
    /// or a stream that does not decompress: an unexpected exception becomes UNKNOWN_SERVER_ERROR.)
    #[error("{0}")]
    Records(RecordFault),
    /// INVALID_TIMESTAMP if any of them is about a timestamp, else INVALID_RECORD: single records are
    /// at fault. Goes into the response's record errors from version 8 on.
    #[error("{} records rejected", .0.total)]
    RecordErrors(RecordErrors),
}

/// The records at fault.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct RecordErrors {
    /// The errors in order of index; at most [`RecordErrors::KEPT_MAX`] of them.
    pub errors: Vec<RecordError>,
    /// All that were found.
    pub total: u32,
    /// Any of all is about a timestamp.
    pub about_timestamp: bool,
}

impl RecordErrors {
    /// Kafka keeps every error. A small compressed batch can hold a hundred million faulty records, so
    /// a bound is needed; a client treats records without an error of their own the same way.
    pub const KEPT_MAX: usize = 10_000;

    pub(super) fn push(&mut self, error: RecordError) {
        self.total += 1;
        self.about_timestamp |= matches!(
            error.kind,
            RecordErrorKind::TimestampOutOfRange { .. } | RecordErrorKind::LogAppendTimeFromClient
        );
        if self.errors.len() < Self::KEPT_MAX {
            self.errors.push(error);
        }
    }
}

/// One record at fault.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct RecordError {
    /// Index in the batch.
    pub index: i32,
    pub kind: RecordErrorKind,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RecordErrorKind {
    /// No key on a compacted topic.
    MissingKey,
    /// A value on a topic that belongs to a coordinator.
    ValueOfCoordinator,
    /// CreateTime too far from now, and the range that the topic allows.
    TimestampOutOfRange { timestamp: i64, earliest: i64, latest: i64 },
    /// A batch that claims LogAppendTime, which only a broker may.
    LogAppendTimeFromClient,
    /// No valid schema id, on a topic that demands one.
    SchemaId { field: Field, fault: SchemaIdFault },
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Field {
    Key,
    Value,
}

impl Field {
    pub fn name(self) -> &'static str {
        match self {
            Field::Key => "key",
            Field::Value => "value",
        }
    }
}

/// Why a key or a value is refused.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum SchemaIdFault {
    TooShort { bytes: u8 },
    WrongMagic { magic: u8 },
    UnknownId { id: i32 },
    OtherSubject { id: i32 },
}
