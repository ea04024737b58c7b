//! Each change of a transaction as the record that makes it (Kafka: `TransactionMetadata`).

use super::contract::Producer;
use super::partitions;
use super::records::{PartitionsSchema, TransactionLogValue};

/// Values of `TransactionLogValue::transaction_status` (Kafka: `TransactionState`).
pub mod status {
    pub const EMPTY: i8 = 0;
    pub const ONGOING: i8 = 1;
    pub const PREPARE_COMMIT: i8 = 2;
    pub const PREPARE_ABORT: i8 = 3;
    pub const COMPLETE_COMMIT: i8 = 4;
    pub const COMPLETE_ABORT: i8 = 5;

    /// Names of the states, indexed by their values.
    pub const NAMES: [&str; 6] =
        ["Empty", "Ongoing", "PrepareCommit", "PrepareAbort", "CompleteCommit", "CompleteAbort"];

    /// The name of a state; empty for a value that Kafka 4.4 does not know.
    pub fn name(status: i8) -> &'static str {
        usize::try_from(status).ok().and_then(|at| NAMES.get(at)).copied().unwrap_or_default()
    }
}

/// The first `transaction.version` in which the end of a transaction raises the producer's epoch (KIP-890).
pub const WITH_EPOCH_BUMP: i16 = 2;

/// The largest epoch is reserved for fencing: no producer may have it, because nothing could fence that producer.
const FENCING_EPOCH: i16 = i16::MAX;

/// Whether a producer with this epoch needs a new id instead of the next epoch.
pub fn is_exhausted(epoch: i16) -> bool {
    epoch >= FENCING_EPOCH - 1
}

impl TransactionLogValue {
    /// The first record of a transactional id.
    pub fn first(producer_id: i64, timeout_ms: i32, now_ms: i64) -> TransactionLogValue {
        TransactionLogValue {
            producer_id,
            previous_producer_id: producer_id,
            transaction_timeout_ms: timeout_ms,
            transaction_status: status::EMPTY,
            transaction_start_timestamp_ms: -1,
            transaction_last_update_timestamp_ms: now_ms,
            ..TransactionLogValue::default()
        }
    }

    pub fn producer(&self) -> Producer {
        Producer { id: self.producer_id, epoch: self.producer_epoch }
    }

    pub fn partitions(&self) -> &[PartitionsSchema] {
        self.transaction_partitions.as_deref().unwrap_or_default()
    }

    /// Whether the end is decided, and partitions may still need markers.
    pub fn is_ending(&self) -> bool {
        matches!(self.transaction_status, status::PREPARE_COMMIT | status::PREPARE_ABORT)
    }

    pub fn is_ongoing(&self) -> bool {
        self.transaction_status == status::ONGOING
    }

    /// Whether an abort has fenced the producer with the last epoch of its id. It continues with a new id.
    pub fn must_change_id(&self) -> bool {
        self.producer_epoch == FENCING_EPOCH && !self.is_ongoing()
    }

    /// When the coordinator does something without a request, in ms since 1970: abort the transaction, or delete the id.
    /// `None` when the end is decided, or when only the producer may end it (two-phase commits, KIP-939).
    pub fn due_ms(&self, id_expiration_ms: i64) -> Option<i64> {
        let timeout_ms = self.transaction_timeout_ms;
        match self.transaction_status {
            status::ONGOING if timeout_ms == i32::MAX => None,
            // It times out when this time has passed.
            status::ONGOING => {
                Some(self.transaction_start_timestamp_ms.saturating_add(timeout_ms.into()).saturating_add(1))
            }
            _ if self.is_ending() => None,
            _ => Some(self.transaction_last_update_timestamp_ms.saturating_add(id_expiration_ms)),
        }
    }

    /// The record that gives the producer `producer`, without a transaction.
    pub fn initialize(&self, producer: Producer, timeout_ms: i32, now_ms: i64) -> TransactionLogValue {
        TransactionLogValue {
            producer_id: producer.id,
            producer_epoch: producer.epoch,
            transaction_timeout_ms: timeout_ms,
            transaction_partitions: None,
            transaction_start_timestamp_ms: -1,
            ..self.next(status::EMPTY, now_ms)
        }
    }

    /// The record that adds partitions, and begins a transaction if there is none.
    pub fn add(&self, added: &[PartitionsSchema], client_version: i16, now_ms: i64) -> TransactionLogValue {
        let since_ms = if self.is_ongoing() { self.transaction_start_timestamp_ms } else { now_ms };
        TransactionLogValue {
            transaction_partitions: Some(partitions::union(self.partitions(), added)),
            transaction_start_timestamp_ms: since_ms,
            client_transaction_version: client_version,
            ..self.next(status::ONGOING, now_ms)
        }
    }

    /// The record that decides the end. `next_id` is for a producer whose epochs are exhausted. Without a transaction, an
    /// abort only raises the epoch.
    pub fn prepare_end(
        &self,
        is_commit: bool,
        client_version: i16,
        next_id: Option<i64>,
        now_ms: i64,
    ) -> TransactionLogValue {
        let raised = if client_version >= WITH_EPOCH_BUMP { 1 } else { 0 };
        TransactionLogValue {
            producer_epoch: self.producer_epoch.saturating_add(raised),
            next_producer_id: next_id.unwrap_or(-1),
            transaction_partitions: Some(self.partitions().to_vec()),
            transaction_start_timestamp_ms: if self.is_ongoing() {
                self.transaction_start_timestamp_ms
            } else {
                now_ms
            },
            client_transaction_version: client_version,
            ..self.next(if is_commit { status::PREPARE_COMMIT } else { status::PREPARE_ABORT }, now_ms)
        }
    }

    /// The record that decides to abort without the producer. The higher epoch fences it. `transaction_version` is the
    /// finalized feature (Kafka: `TransactionMetadata.prepareFenceProducerEpoch`).
    pub fn prepare_abort(&self, transaction_version: i16, now_ms: i64) -> TransactionLogValue {
        let client_version = if transaction_version >= WITH_EPOCH_BUMP { transaction_version } else { 0 };
        TransactionLogValue {
            // After the largest epoch, the producer's next request gives it a new id.
            producer_epoch: self.producer_epoch.saturating_add(1),
            ..self.prepare_end(false, client_version, None, now_ms)
        }
    }

    /// The record that completes the transaction after the last marker.
    pub fn complete(&self, now_ms: i64) -> TransactionLogValue {
        let is_commit = self.transaction_status == status::PREPARE_COMMIT;
        let status = if is_commit { status::COMPLETE_COMMIT } else { status::COMPLETE_ABORT };
        let Producer { id, epoch } = self.producer_after_end();
        TransactionLogValue {
            producer_id: id,
            producer_epoch: epoch,
            next_producer_id: -1,
            transaction_partitions: Some(Vec::new()),
            ..self.next(status, now_ms)
        }
    }

    /// The id and epoch with which the producer continues when the transaction is complete.
    pub fn producer_after_end(&self) -> Producer {
        let changes_id = self.client_transaction_version >= WITH_EPOCH_BUMP && self.next_producer_id != -1;
        if changes_id { Producer { id: self.next_producer_id, epoch: 0 } } else { self.producer() }
    }

    /// The record that gives the producer another id after the end of its transaction.
    pub fn change_id(&self, producer_id: i64, now_ms: i64) -> TransactionLogValue {
        TransactionLogValue { producer_id, producer_epoch: 0, ..self.next(self.transaction_status, now_ms) }
    }

    fn next(&self, transaction_status: i8, now_ms: i64) -> TransactionLogValue {
        TransactionLogValue {
            previous_producer_id: self.producer_id,
            transaction_status,
            transaction_last_update_timestamp_ms: now_ms,
            ..self.clone()
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::txn::records::PartitionsSchema;

    fn ongoing() -> TransactionLogValue {
        TransactionLogValue {
            producer_id: 7,
            producer_epoch: 4,
            transaction_timeout_ms: 1_000,
            transaction_status: status::ONGOING,
            transaction_partitions: Some(vec![PartitionsSchema {
                topic: "t".to_owned(),
                partition_ids: vec![0],
            }]),
            transaction_last_update_timestamp_ms: 60,
            transaction_start_timestamp_ms: 50,
            client_transaction_version: 2,
            ..TransactionLogValue::default()
        }
    }

    #[test]
    fn a_transaction_times_out_unless_its_end_is_decided_and_an_unused_id_expires() {
        let value = ongoing();
        assert_eq!(value.due_ms(7_000), Some(1_051));
        let prepared = value.prepare_abort(2, 60);
        assert_eq!(prepared.due_ms(7_000), None);
        assert_eq!(prepared.complete(100).due_ms(7_000), Some(7_100));
        let two_phase = TransactionLogValue { transaction_timeout_ms: i32::MAX, ..value };
        assert_eq!(two_phase.due_ms(7_000), None);
    }

    #[test]
    fn an_abort_raises_the_epoch_once_and_its_completion_removes_the_partitions() {
        for (transaction_version, client_transaction_version) in [(0, 0), (1, 0), (2, 2)] {
            let prepared = ongoing().prepare_abort(transaction_version, 2_000);
            let expected = TransactionLogValue {
                previous_producer_id: 7,
                producer_epoch: 5,
                transaction_status: status::PREPARE_ABORT,
                transaction_last_update_timestamp_ms: 2_000,
                client_transaction_version,
                ..ongoing()
            };
            assert_eq!(prepared, expected);
            let complete = TransactionLogValue {
                transaction_status: status::COMPLETE_ABORT,
                transaction_partitions: Some(Vec::new()),
                transaction_last_update_timestamp_ms: 2_001,
                ..expected
            };
            assert_eq!(prepared.complete(2_001), complete);
        }
        let last_epoch = TransactionLogValue { producer_epoch: i16::MAX, ..ongoing() };
        assert_eq!(last_epoch.prepare_abort(2, 2_000).producer_epoch, i16::MAX);
    }

    #[test]
    fn a_completed_commit_has_the_producer_id_that_was_reserved() {
        let prepared = TransactionLogValue {
            transaction_status: status::PREPARE_COMMIT,
            producer_epoch: i16::MAX,
            next_producer_id: 9,
            ..ongoing()
        };
        let complete = prepared.complete(70);
        assert_eq!(complete.transaction_status, status::COMPLETE_COMMIT);
        assert_eq!((complete.producer_id, complete.producer_epoch), (9, 0));
        assert_eq!((complete.previous_producer_id, complete.next_producer_id), (7, -1));
    }
}
