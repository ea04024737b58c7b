//! What a partition checks of the transaction that a batch belongs to (Kafka: `Partition.maybeStartTransactionVerification`).

use std::sync::Arc;

use klamm_base::{ErrorCode, Now};
use klamm_log::{AppendError, Beginning, Log, Verification};
use klamm_records::BatchHeader;

use crate::partitions::Partition;

/// The check of one batch.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum TransactionCheck {
    /// The batch has no transaction, or `transaction.partition.verification.enable` is false.
    #[default]
    Nothing,
    /// The transaction has records in the partition, or its coordinator has confirmed it for this verification.
    IsOpen(Option<Verification>),
    /// The batch is a marker, and its epoch is higher than that of the records.
    HasNewEpoch,
}

impl TransactionCheck {
    pub(crate) fn check(self, log: &Log, header: &BatchHeader) -> Result<(), AppendError> {
        match self {
            TransactionCheck::Nothing => Ok(()),
            TransactionCheck::IsOpen(verification) => log.check_verified(header, verification),
            TransactionCheck::HasNewEpoch => log.check_marker_with_new_epoch(header),
        }
    }
}

impl Partition {
    /// Returns a verification for which the coordinator must confirm the transaction; `None` when the transaction has
    /// records here.
    ///
    /// # Errors
    /// INVALID_PRODUCER_EPOCH, NOT_LEADER_OR_FOLLOWER, KAFKA_STORAGE_ERROR
    pub fn begin_verification(
        self: &Arc<Self>,
        first: Beginning,
        now: Now,
    ) -> Result<Option<Verification>, ErrorCode> {
        let mut state = self.lock();
        state.check_log()?;
        state.replica.leader(-1)?;
        state.log.begin_verification(first, now.wall_ms).map_err(|error| error.code())
    }
}
