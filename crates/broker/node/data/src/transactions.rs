//! What a Produce request asks the coordinator of its transaction: whether its partitions belong to the transaction.

use klamm_base::{ErrorCode, Now};
use klamm_coordinator::txn::contract::Producer;
use klamm_coordinator::txn::records::PartitionsSchema;
use klamm_node_host::waiting::tasks::Boxed;

/// The coordinators of transactions, on this broker and others.
pub trait TransactionCoordinator: Send + Sync {
    /// Lets the coordinator confirm the partitions, or add them. Waits for a short time until the transaction before has
    /// ended.
    fn confirm(
        &self,
        membership: Membership,
        protocol: ClientProtocol,
        now: Now,
    ) -> Boxed<'_, MembershipErrors>;
}

/// The marker of the transaction before ends a verification that has begun before it; then the coordinator is asked again.
pub const VERIFICATIONS_MAX: usize = 3;

/// What clients of a version know about transactions (Kafka: `TransactionSupportedOperation`).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ClientProtocol {
    /// The client has added the partitions before.
    Verify,
    /// The same, and it knows the error TRANSACTION_ABORTABLE.
    VerifyWithAbortable,
    /// The first records of a partition add it to the transaction (`transaction.version` 2).
    Add,
}

impl ClientProtocol {
    pub fn of_produce(version: i16) -> ClientProtocol {
        match version {
            ..=10 => ClientProtocol::Verify,
            11 => ClientProtocol::VerifyWithAbortable,
            12.. => ClientProtocol::Add,
        }
    }

    pub fn of_txn_offset_commit(version: i16) -> ClientProtocol {
        match version {
            ..=3 => ClientProtocol::Verify,
            4 => ClientProtocol::VerifyWithAbortable,
            5.. => ClientProtocol::Add,
        }
    }

    pub fn adds(self) -> bool {
        self == ClientProtocol::Add
    }

    /// The error of a coordinator as clients of this protocol expect it.
    pub fn error(self, error: ErrorCode) -> ErrorCode {
        match error {
            ErrorCode::ProducerFenced => ErrorCode::InvalidProducerEpoch,
            ErrorCode::TransactionAbortable if self == ClientProtocol::Verify => ErrorCode::InvalidTxnState,
            ErrorCode::ClusterAuthorizationFailed => ErrorCode::InvalidTxnState,
            error => error,
        }
    }
}

/// Partitions that a producer writes to in its transaction.
#[derive(Clone, Debug)]
pub struct Membership {
    pub transactional_id: String,
    pub producer: Producer,
    pub partitions: Vec<PartitionsSchema>,
}

/// The errors of partitions, or one for all.
#[derive(Clone, Debug)]
pub enum MembershipErrors {
    Same(ErrorCode),
    Each(Vec<(String, i32, ErrorCode)>),
}

impl MembershipErrors {
    pub const NONE: MembershipErrors = MembershipErrors::Same(ErrorCode::None);

    pub fn get(&self, topic: &str, partition: i32) -> ErrorCode {
        match self {
            MembershipErrors::Same(error) => *error,
            MembershipErrors::Each(each) => {
                let found = each.iter().find(|(name, index, _)| name == topic && *index == partition);
                found.map_or(ErrorCode::None, |(_, _, error)| *error)
            }
        }
    }

    /// Number of errors, given the number of partitions.
    pub fn count(&self, partitions: usize) -> u64 {
        let count = match self {
            MembershipErrors::Same(ErrorCode::None) => 0,
            MembershipErrors::Same(_) => partitions,
            MembershipErrors::Each(each) => {
                each.iter().filter(|(_, _, error)| *error != ErrorCode::None).count()
            }
        };
        count as u64
    }

    pub fn has(&self, error: ErrorCode) -> bool {
        match self {
            MembershipErrors::Same(same) => *same == error,
            MembershipErrors::Each(each) => each.iter().any(|(_, _, found)| *found == error),
        }
    }

    pub fn map(self, to: impl Fn(ErrorCode) -> ErrorCode) -> MembershipErrors {
        match self {
            MembershipErrors::Same(error) => MembershipErrors::Same(to(error)),
            MembershipErrors::Each(mut each) => {
                each.iter_mut().for_each(|(_, _, error)| *error = to(*error));
                MembershipErrors::Each(each)
            }
        }
    }
}
