//! Requests, settings and results of the coordinator of transactions.

use klamm_base::ErrorCode;

use super::records::PartitionsSchema;
use super::shard::TransactionShard;
pub use crate::shard::Producer;
use crate::shard::{CoordinatorResult, RequestId};

/// What a decision about transactions asks for.
pub type TransactionResult = CoordinatorResult<TransactionShard>;

/// Settings that decisions about transactions depend on.
#[derive(Clone, Copy, Debug)]
pub struct TransactionSettings {
    /// Level of the finalized feature `transaction.version`.
    pub transaction_version: i16,
    /// `transactional.id.expiration.ms`
    pub id_expiration_ms: i64,
    /// How long a request waits for the end of the transaction before (Kafka:
    /// `add.partitions.to.txn.retry.backoff.max.ms`).
    pub wait_max_ms: i64,
    /// Maximum memory of this shard.
    pub memory_max: usize,
}

/// An InitProducerId request.
#[derive(Clone, Debug, PartialEq)]
pub struct InitProducer {
    pub transactional_id: String,
    pub timeout_ms: i32,
    /// What the producer has been until now, if it continues after an error (KIP-360).
    pub continues: Option<Producer>,
    /// A producer id that no other producer has, after the response [`TransactionResponse::NeedsProducerId`].
    pub new_id: Option<i64>,
}

/// AddPartitionsToTxn, and what other requests add.
#[derive(Clone, Debug, PartialEq)]
pub struct AddPartitions {
    pub transactional_id: String,
    pub producer: Producer,
    pub partitions: Vec<PartitionsSchema>,
    /// 2 for clients whose epoch rises with each transaction, otherwise 0.
    pub client_version: i16,
}

/// An EndTxn request.
#[derive(Clone, Debug, PartialEq)]
pub struct EndTransaction {
    pub transactional_id: String,
    pub producer: Producer,
    pub is_commit: bool,
    /// The client's transaction version, as in [`AddPartitions`].
    pub client_version: i16,
    /// An unused producer id, as in [`InitProducer`].
    pub new_id: Option<i64>,
}

#[derive(Clone, Debug, PartialEq)]
pub enum TransactionResponse {
    /// The id and epoch with which the producer continues.
    Done(Producer),
    /// These partitions are not in the transaction. Empty if all are.
    Verified(Vec<PartitionsSchema>),
    Refused(ErrorCode),
    /// Nothing has changed: the request must be repeated with a new producer id.
    NeedsProducerId,
}

/// What remains to be done when the records of a result are committed, or refused.
#[derive(Clone, Debug, PartialEq)]
pub enum TransactionAfter {
    /// Sends the response, or the error.
    Respond(RequestId, TransactionResponse),
    /// The producer may repeat the request that gave it `producer`, with its epoch before.
    Repeatable { transactional_id: String, producer: Producer, last_epoch: i16 },
    /// Continues with the transaction: writes markers if its end is decided. `covers_end` tells whether that decision is
    /// among the records that this step has waited for.
    Continue { transactional_id: String, covers_end: bool },
}

/// What transactions need besides records in their log.
#[derive(Clone, Debug, PartialEq)]
pub enum TransactionTask {
    /// An operator should know that the transaction is aborted.
    LogTimeout { transactional_id: String, producer_id: i64, timeout_ms: i32 },
    /// [`TransactionShard::markers_written`] takes the outcome.
    WriteMarkers(TransactionMarkers),
}

/// The same marker in several partitions.
#[derive(Clone, Debug, PartialEq)]
pub struct TransactionMarkers {
    pub transactional_id: String,
    pub producer: Producer,
    pub is_commit: bool,
    /// 2 if the epoch of the marker is higher than that of the records.
    pub version: i16,
    pub partitions: Vec<PartitionsSchema>,
}

/// A partition that has not taken a marker.
#[derive(Clone, Debug, PartialEq)]
pub struct RefusedMarker {
    pub topic: String,
    pub partition: i32,
    pub error: ErrorCode,
}
