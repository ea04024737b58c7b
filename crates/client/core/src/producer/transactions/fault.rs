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
#[derive(Clone, Debug)]
pub enum TransactionFault {
    /// The transaction must be aborted; then the producer can begin the next one. After `init_transactions`, it can be
    /// called again.
    Abortable(Arc<ProduceFault>),
    /// The producer cannot be used any more. Its transaction, if one is open, is aborted by the next producer with the
    /// same `transactional.id`, or after `transaction.timeout.ms`.
    Fatal(Arc<ProduceFault>),
    /// No result within `max.block.ms`. The operation continues; call the same function again to wait for its result.
    TimedOut { operation: Operation },
    /// An earlier operation has timed out, and its function must be called again first.
    Unfinished { operation: Operation, earlier: Operation },
    /// The producer's state does not allow the operation.
    InvalidState { operation: Operation, state: State },
    /// The producer has no `transactional.id`.
    NotTransactional,
}

impl fmt::Display for TransactionFault {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            TransactionFault::Abortable(cause) => write!(f, "the transaction must be aborted: {cause}"),
            TransactionFault::Fatal(cause) => write!(f, "the producer cannot continue: {cause}"),
            TransactionFault::TimedOut { operation } => {
                write!(f, "{operation} has no result yet; call it again")
            }
            TransactionFault::Unfinished { operation, earlier } => {
                write!(f, "{operation}: {earlier} has timed out and must be called again first")
            }
            TransactionFault::InvalidState { operation, state } => {
                write!(f, "{operation} is not possible in state {state}")
            }
            TransactionFault::NotTransactional => f.write_str("the producer has no transactional.id"),
        }
    }
}

impl std::error::Error for TransactionFault {}
