//! What errors of the coordinators mean for a transaction (Kafka: the methods `handleResponse` of `TransactionManager`).

use klamm_base::ErrorCode;

use super::Ask;
use crate::ClientFault;
use crate::fault::is_retriable;

/// What an error means for the transaction, in ascending gravity.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Verdict {
    Retry,
    /// The transaction must be aborted.
    Abort,
    /// The transaction must be aborted; with version 1 of the protocol the epoch must be renewed afterwards.
    AbortAndRenew,
    /// The producer has no id; it can be initialized again.
    Uninitialize,
    Fatal,
}

/// What the error of a request means.
pub fn verdict(ask: &Ask, fault: &ClientFault) -> Verdict {
    use ErrorCode as Error;
    let Some(error) = fault.error_code() else {
        return if fault.is_retriable() { Verdict::Retry } else { Verdict::Fatal };
    };
    match (ask, error) {
        (_, error) if is_retriable(error) => Verdict::Retry,
        (_, Error::InvalidProducerEpoch | Error::ProducerFenced) => Verdict::Fatal,
        // An abort that must be aborted would never end.
        (Ask::End { commits: false, .. }, _) => Verdict::Fatal,
        (
            Ask::ProducerId { .. },
            Error::TransactionalIdAuthorizationFailed
            | Error::ClusterAuthorizationFailed
            | Error::TransactionAbortable,
        ) => Verdict::Uninitialize,
        (_, Error::TransactionAbortable) => Verdict::Abort,
        (Ask::ProducerId { .. }, _) => Verdict::Fatal,
        (Ask::CommitOffsets { .. }, error) => match error {
            Error::GroupAuthorizationFailed
            | Error::FencedInstanceId
            | Error::UnknownMemberId
            | Error::IllegalGeneration
            | Error::GroupIdNotFound
            | Error::StaleMemberEpoch => Verdict::Abort,
            _ => Verdict::Fatal,
        },
        (_, Error::UnknownProducerId) => Verdict::AbortAndRenew,
        (
            _,
            Error::TransactionalIdAuthorizationFailed
            | Error::InvalidTxnState
            | Error::InvalidProducerIdMapping,
        ) => Verdict::Fatal,
        (Ask::AddPartitions { .. }, _) | (Ask::AddOffsets { .. }, Error::GroupAuthorizationFailed) => {
            Verdict::Abort
        }
        (Ask::AddOffsets { .. } | Ask::End { .. }, _) => Verdict::Fatal,
    }
}

/// What it means that a coordinator was not found.
pub fn verdict_on_lookup(fault: &ClientFault) -> Verdict {
    match fault.error_code() {
        _ if fault.is_retriable() => Verdict::Retry,
        Some(ErrorCode::GroupAuthorizationFailed | ErrorCode::TransactionAbortable) => Verdict::Abort,
        _ => Verdict::Fatal,
    }
}
