//! States and operations of a transactional producer, and why an operation fails.

use std::fmt;
use std::sync::Arc;

use super::super::ProduceFault;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum State {
    Uninitialized,
    Initializing,
    Ready,
    InTransaction,
    Committing,
    Aborting,
    AbortableError,
    FatalError,
}

impl fmt::Display for State {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            State::Uninitialized => "UNINITIALIZED",
            State::Initializing => "INITIALIZING",
            State::Ready => "READY",
            State::InTransaction => "IN_TRANSACTION",
            State::Committing => "COMMITTING_TRANSACTION",
            State::Aborting => "ABORTING_TRANSACTION",
            State::AbortableError => "ABORTABLE_ERROR",
            State::FatalError => "FATAL_ERROR",
        })
    }
}

/// What the application asks for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Operation {
    Initialize,
    Begin,
    Send,
    SendOffsets,
    Commit,
    Abort,
}

impl fmt::Display for Operation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Operation::Initialize => "init_transactions",
            Operation::Begin => "begin_transaction",
            Operation::Send => "send",
            Operation::SendOffsets => "send_offsets_to_transaction",
            Operation::Commit => "commit_transaction",
            Operation::Abort => "abort_transaction",
        })
    }
}

/// Why an operation of a transactional producer has failed.
#[derive(Clone, Debug, thiserror::Error)]
pub enum TransactionFault {
    /// The transaction must be aborted; then the producer can begin the next one. After `init_transactions`, it can be
    /// called again.
    #[error("the transaction must be aborted: {0}")]
    Abortable(Arc<ProduceFault>),
    /// The producer cannot be used any more. Its transaction, if one is open, is aborted by the next producer with the
    /// same `transactional.id`, or after `transaction.timeout.ms`.
    #[error("the producer cannot continue: {0}")]
    Fatal(Arc<ProduceFault>),
    /// No result within `max.block.ms`. The operation continues; call the same function again to wait for its result.
    #[error("{operation} has no result yet; call it again")]
    TimedOut { operation: Operation },
    /// An earlier operation has timed out, and its function must be called again first.
    #[error("{operation}: {earlier} has timed out and must be called again first")]
    Unfinished { operation: Operation, earlier: Operation },
    /// The producer's state does not allow the operation.
    #[error("{operation} is not possible in state {state}")]
    InvalidState { operation: Operation, state: State },
    /// The producer has no `transactional.id`.
    #[error("the producer has no transactional.id")]
    NotTransactional,
}
