//! The transactions of a producer (Kafka: `TransactionManager`, KIP-98, KIP-360, KIP-447, KIP-890). Decides which request
//! the coordinators get next, and which batches may be sent. Does no I/O.
//!
//! | State | Event | Next |
//! |---|---|---|
//! | uninitialized | initialize | initializing |
//! | initializing | the coordinator has assigned an id and epoch | ready |
//! | initializing | the coordinator refuses it for lack of rights | uninitialized |
//! | ready | begin | in a transaction |
//! | in a transaction | commit | committing |
//! | in a transaction, abortable error | abort | aborting |
//! | committing, aborting | all batches have ended, and the coordinator has ended the transaction | ready; initializing when the epoch must be renewed |
//! | in a transaction, committing | a batch fails, or a request with an abortable error | abortable error |
//! | any | a fatal error | fatal error |
//!
//! With version 1 of the protocol the producer adds partitions and groups to the transaction before it writes to them,
//! and renews its epoch after a failure. With version 2 the brokers add them, and the coordinator renews the epoch at the
//! end of every transaction.
//!
//! - [`fault`]: states, operations and their faults; [`verdict`]: what errors mean

mod fault;
mod verdict;

use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;
use std::time::Duration;

use klamm_base::{ErrorCode, TopicPartition};

use super::ProduceFault;
use super::sequences::ProducerId;
use crate::ClientFault;
use crate::group::{Committed, GroupMetadata};
pub use fault::{Operation, State, TransactionFault};
use verdict::{Verdict, verdict, verdict_on_lookup};

/// Pause while the coordinator still completes the previous transaction
/// (Kafka: `TransactionManager.ADD_PARTITIONS_RETRY_BACKOFF_MS`).
const PREVIOUS_TRANSACTION_PAUSE: Duration = Duration::from_millis(20);

/// The versions of the protocol, selected by the feature `transaction.version`: 0 and 1 use the first, 2 the second.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Protocol {
    #[default]
    V1,
    V2,
}

/// What the coordinator supports.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Support {
    pub protocol: Protocol,
    /// Epoch of the finalized features that `protocol` comes from.
    pub features_epoch: i64,
    /// A producer can renew its epoch: InitProducerId 3 and later, Kafka 2.5 (KIP-360).
    pub renews_epochs: bool,
}

/// Offsets that a group commits with the transaction.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct GroupOffsets {
    pub group: GroupMetadata,
    pub offsets: BTreeMap<TopicPartition, Committed>,
}

/// A request to a coordinator.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Ask {
    /// InitProducerId; with the current id, which then gets a new epoch.
    ProducerId { current: Option<ProducerId> },
    /// AddPartitionsToTxn
    AddPartitions { producer: ProducerId, partitions: Vec<TopicPartition> },
    /// AddOffsetsToTxn
    AddOffsets { producer: ProducerId, group_id: String },
    /// TxnOffsetCommit, which goes to the group's coordinator.
    CommitOffsets { producer: ProducerId, protocol: Protocol, offsets: GroupOffsets },
    /// EndTxn
    End { producer: ProducerId, protocol: Protocol, commits: bool },
}

/// The next request, and the pause before it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Next {
    pub ask: Ask,
    pub pause: Duration,
}

/// A response.
#[derive(Clone, Debug)]
pub enum CoordinatorResponse {
    /// The id and epoch to use from now on; `None` where the response has none.
    Done(Option<ProducerId>),
    /// The result of each partition.
    Partitions(Vec<(TopicPartition, ErrorCode)>),
}

/// Why a request has no [`CoordinatorResponse`].
#[derive(Clone, Debug)]
pub enum Refusal {
    /// FindCoordinator has failed.
    Lookup(ClientFault),
    Request(ClientFault),
}

/// Whether the coordinator has a partition or a group in the transaction.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Stage {
    New,
    /// A request was sent, and has no clear result yet.
    Adding,
    Added,
}

/// The state of a transactional producer.
pub struct Transactions {
    state: State,
    /// Set in the error states, and after a refused initialization.
    fault: Option<Arc<ProduceFault>>,
    producer: Option<ProducerId>,
    protocol: Protocol,
    support: Option<Support>,
    /// The epoch must be renewed before the next transaction.
    must_renew: bool,
    /// The coordinator may have an open transaction.
    is_open: bool,
    partitions: BTreeMap<TopicPartition, Stage>,
    offsets: VecDeque<(GroupOffsets, Stage)>,
    /// Set while a request is in flight.
    asked: Option<Ask>,
    /// Pause before the next request, after a retriable error.
    pause: Duration,
    retry_backoff: Duration,
    /// An operation whose result the application has not got yet.
    pending: Option<Operation>,
}

impl Transactions {
    pub fn new(retry_backoff: Duration) -> Transactions {
        Transactions {
            state: State::Uninitialized,
            fault: None,
            producer: None,
            protocol: Protocol::V1,
            support: None,
            must_renew: false,
            is_open: false,
            partitions: BTreeMap::new(),
            offsets: VecDeque::new(),
            asked: None,
            pause: Duration::ZERO,
            retry_backoff,
            pending: None,
        }
    }

    pub fn producer(&self) -> Option<ProducerId> {
        self.producer
    }

    pub fn protocol(&self) -> Protocol {
        self.protocol
    }

    /// Starts an operation. One that has timed out is resumed when it is started again.
    ///
    /// # Errors
    /// [`TransactionFault`]: the producer's state does not allow it.
    pub fn start(&mut self, operation: Operation) -> Result<(), TransactionFault> {
        match self.pending {
            Some(pending) if pending == operation => return Ok(()),
            Some(earlier) => return Err(TransactionFault::Unfinished { operation, earlier }),
            None => {}
        }
        let next = match (operation, self.state) {
            (Operation::Abort, State::AbortableError) => State::Aborting,
            (_, State::AbortableError | State::FatalError) => return Err(self.current_fault()),
            (Operation::Initialize, State::Uninitialized) => State::Initializing,
            (Operation::Begin, State::Ready) => State::InTransaction,
            (Operation::Send | Operation::SendOffsets, State::InTransaction) => State::InTransaction,
            (Operation::Commit, State::InTransaction) => State::Committing,
            (Operation::Abort, State::InTransaction) => State::Aborting,
            (_, state) => return Err(TransactionFault::InvalidState { operation, state }),
        };
        self.state = next;
        if matches!(operation, Operation::Initialize | Operation::Commit | Operation::Abort) {
            self.pending = Some(operation);
        }
        if next == State::Aborting {
            self.fault = None;
            self.drop_new();
        }
        Ok(())
    }

    /// Aborts an open transaction. One that is already being committed or aborted is completed.
    pub fn close(&mut self) {
        self.pending = None;
        // Without an open transaction there is nothing to abort.
        let _ = self.start(Operation::Abort);
    }

    /// The result of the operation that was started last; `None` while it runs.
    pub fn result(&mut self) -> Option<Result<(), TransactionFault>> {
        let result = match self.state {
            State::Initializing | State::Committing | State::Aborting => return None,
            State::Ready | State::InTransaction if !self.offsets.is_empty() => return None,
            State::Ready | State::InTransaction => Ok(()),
            State::Uninitialized | State::AbortableError | State::FatalError => Err(self.current_fault()),
        };
        self.pending = None;
        Some(result)
    }

    fn current_fault(&self) -> TransactionFault {
        let cause = self.fault.clone().unwrap_or_else(|| Arc::new(ProduceFault::Closed));
        match self.state {
            State::FatalError => TransactionFault::Fatal(cause),
            _ => TransactionFault::Abortable(cause),
        }
    }

    /// Adds partitions to which records are written.
    pub fn write_to(&mut self, partitions: impl IntoIterator<Item = TopicPartition>) {
        let stage = match self.protocol {
            Protocol::V1 => Stage::New,
            Protocol::V2 => Stage::Added,
        };
        for partition in partitions {
            self.is_open |= stage == Stage::Added;
            self.partitions.entry(partition).or_insert(stage);
        }
    }

    /// Adds offsets, after [`Operation::SendOffsets`] was started.
    pub fn commit_offsets(&mut self, offsets: GroupOffsets) {
        let stage = match self.protocol {
            Protocol::V1 => Stage::New,
            Protocol::V2 => Stage::Added,
        };
        self.is_open |= stage == Stage::Added;
        self.offsets.push_back((offsets, stage));
    }

    /// Whether batches of a partition may be sent.
    pub fn may_send_to(&self, partition: &TopicPartition) -> bool {
        self.state != State::FatalError && self.partitions.get(partition) == Some(&Stage::Added)
    }

    pub fn has_fatal_error(&self) -> bool {
        self.state == State::FatalError
    }

    /// The result of batches that must not be sent any more; `None` when all may be sent.
    pub fn unsent_fault(&self) -> Option<ProduceFault> {
        match self.state {
            State::Aborting => Some(ProduceFault::TransactionAborted),
            State::AbortableError | State::FatalError => Some(self.current_fault().into()),
            _ => None,
        }
    }

    /// Returns the request that is due. Only one is in flight at a time. `has_batches`: batches have no result yet, so
    /// the transaction cannot end.
    pub fn next(&mut self, has_batches: bool) -> Option<Next> {
        if self.asked.is_some() {
            return None;
        }
        let ask = match self.state {
            State::Initializing => Ask::ProducerId { current: self.producer },
            State::InTransaction | State::Committing | State::Aborting => {
                let producer = self.producer?;
                match self.next_addition(producer) {
                    Some(ask) => ask,
                    None if self.state == State::InTransaction || has_batches => return None,
                    None if !self.is_open => {
                        self.end(None);
                        return self.next(has_batches);
                    }
                    None => Ask::End {
                        producer,
                        protocol: self.protocol,
                        commits: self.state == State::Committing,
                    },
                }
            }
            _ => return None,
        };
        self.asked = Some(ask.clone());
        Some(Next { ask, pause: std::mem::take(&mut self.pause) })
    }

    /// The next request that adds partitions or offsets to the transaction.
    fn next_addition(&mut self, producer: ProducerId) -> Option<Ask> {
        let mut partitions = Vec::new();
        for (partition, stage) in &mut self.partitions {
            if *stage != Stage::Added {
                *stage = Stage::Adding;
                partitions.push(partition.clone());
            }
        }
        if !partitions.is_empty() {
            return Some(Ask::AddPartitions { producer, partitions });
        }
        let (offsets, stage) = self.offsets.front_mut()?;
        if *stage == Stage::Added {
            let offsets = offsets.clone();
            return Some(Ask::CommitOffsets { producer, protocol: self.protocol, offsets });
        }
        *stage = Stage::Adding;
        Some(Ask::AddOffsets { producer, group_id: offsets.group.group_id.clone() })
    }

    /// Applies the result of the request in flight.
    pub fn answered(&mut self, support: Option<Support>, result: Result<CoordinatorResponse, Refusal>) {
        let Some(ask) = self.asked.take() else { return };
        if let Some(support) = support
            && self.support.is_none_or(|known| support.features_epoch >= known.features_epoch)
        {
            self.support = Some(support);
        }
        match (ask, result) {
            (ask, Err(refusal)) => {
                let (verdict, fault) = match refusal {
                    Refusal::Lookup(fault) => (verdict_on_lookup(&fault), fault),
                    Refusal::Request(fault) => (verdict(&ask, &fault), fault),
                };
                self.refused(&ask, verdict, fault);
            }
            (Ask::ProducerId { .. }, Ok(CoordinatorResponse::Done(Some(producer)))) => {
                self.initialized(producer)
            }
            (Ask::AddOffsets { .. }, Ok(_)) => {
                self.is_open = true;
                if let Some((_, stage)) = self.offsets.front_mut() {
                    *stage = Stage::Added;
                }
                if self.state != State::InTransaction && self.state != State::Committing {
                    self.offsets.pop_front();
                }
            }
            (Ask::End { .. }, Ok(CoordinatorResponse::Done(producer))) => self.end(producer),
            (ask, Ok(CoordinatorResponse::Partitions(results))) => self.answered_partitions(&ask, results),
            (_, Ok(CoordinatorResponse::Done(_))) => {}
        }
    }

    /// Takes the results of AddPartitionsToTxn or TxnOffsetCommit. The gravest error decides.
    fn answered_partitions(&mut self, ask: &Ask, results: Vec<(TopicPartition, ErrorCode)>) {
        let verdict_on = |error: ErrorCode| verdict(ask, &ClientFault::refused(error));
        let errors = results.iter().map(|(_, error)| *error).filter(|error| *error != ErrorCode::None);
        // A partition is not attempted because of the error of another one.
        let gravest =
            errors.max_by_key(|error| (*error != ErrorCode::OperationNotAttempted, verdict_on(*error)));
        let is_done = |partition: &TopicPartition| {
            results.iter().any(|(done, error)| done == partition && *error == ErrorCode::None)
        };
        if let Ask::CommitOffsets { .. } = ask
            && let Some((offsets, _)) = self.offsets.front_mut()
        {
            offsets.offsets.retain(|partition, _| !is_done(partition));
            if offsets.offsets.is_empty() {
                self.offsets.pop_front();
            }
        }
        if let Some(error) = gravest {
            return self.refused(ask, verdict_on(error), ClientFault::refused(error));
        }
        if let Ask::AddPartitions { partitions, .. } = ask {
            self.is_open = true;
            for partition in partitions {
                self.partitions.insert(partition.clone(), Stage::Added);
            }
        }
    }

    fn refused(&mut self, ask: &Ask, verdict: Verdict, fault: ClientFault) {
        if verdict == Verdict::Retry {
            let is_first = !self.partitions.values().any(|stage| *stage == Stage::Added);
            let waits_for_previous = matches!(ask, Ask::AddPartitions { .. })
                && is_first
                && fault.error_code() == Some(ErrorCode::ConcurrentTransactions);
            self.pause = match waits_for_previous {
                true => self.retry_backoff.min(PREVIOUS_TRANSACTION_PAUSE),
                false => self.retry_backoff,
            };
            return;
        }
        match ask {
            // The coordinator has added none of them.
            Ask::AddPartitions { .. } => self.partitions.retain(|_, stage| *stage == Stage::Added),
            Ask::AddOffsets { .. } | Ask::CommitOffsets { .. } => drop(self.offsets.pop_front()),
            _ => {}
        }
        let fault = match fault.error_code() {
            // Old coordinators respond INVALID_PRODUCER_EPOCH to a fenced producer.
            Some(ErrorCode::InvalidProducerEpoch) => ClientFault::refused(ErrorCode::ProducerFenced),
            _ => fault,
        };
        self.fail(verdict, fault.into());
    }

    /// A batch of the transaction has failed for good (Kafka: `TransactionManager.maybeTransitionToErrorState`).
    pub fn batch_failed(&mut self, fault: &ProduceFault) {
        let is_fatal = match fault {
            ProduceFault::Client(ClientFault::UnsupportedVersion { .. }) => true,
            ProduceFault::Client(fault) => matches!(
                fault.error_code(),
                Some(
                    ErrorCode::ClusterAuthorizationFailed
                        | ErrorCode::TransactionalIdAuthorizationFailed
                        | ErrorCode::ProducerFenced
                        | ErrorCode::InvalidProducerIdMapping
                )
            ),
            _ => false,
        };
        self.fail(if is_fatal { Verdict::Fatal } else { Verdict::AbortAndRenew }, fault.clone());
    }

    fn fail(&mut self, verdict: Verdict, fault: ProduceFault) {
        let can_renew =
            self.protocol == Protocol::V2 || self.support.is_some_and(|support| support.renews_epochs);
        let next = match verdict {
            Verdict::Retry => return,
            Verdict::Abort => State::AbortableError,
            Verdict::Uninitialize => {
                self.producer = None;
                State::Uninitialized
            }
            Verdict::AbortAndRenew if can_renew => {
                self.must_renew |= self.protocol == Protocol::V1;
                State::AbortableError
            }
            Verdict::AbortAndRenew | Verdict::Fatal => State::FatalError,
        };
        let is_ignored = self.state == State::FatalError
            || (self.state == State::Aborting && next == State::AbortableError)
            || (self.state == State::AbortableError && next == State::AbortableError);
        if is_ignored {
            return;
        }
        self.state = next;
        self.fault = Some(Arc::new(fault));
        self.drop_new();
    }

    /// Forgets what no coordinator has been asked to add. What may have been added is resolved before the transaction
    /// ends.
    fn drop_new(&mut self) {
        self.partitions.retain(|_, stage| *stage != Stage::New);
        self.offsets.retain(|(_, stage)| *stage == Stage::Adding);
    }

    fn initialized(&mut self, producer: ProducerId) {
        self.producer = Some(producer);
        self.protocol = self.support.map_or(Protocol::V1, |support| support.protocol);
        self.must_renew = false;
        self.state = State::Ready;
        self.fault = None;
    }

    /// The transaction has ended. `producer` is the id and epoch for the next one, if the coordinator has renewed them.
    fn end(&mut self, producer: Option<ProducerId>) {
        let protocol = self.support.map_or(self.protocol, |support| support.protocol);
        // Brokers could take partitions of the last transaction for partitions of the next one.
        let is_upgrade = self.protocol == Protocol::V1 && protocol == Protocol::V2;
        self.must_renew = (self.must_renew || is_upgrade) && producer.is_none();
        self.producer = producer.or(self.producer);
        self.protocol = protocol;
        self.state = if self.must_renew { State::Initializing } else { State::Ready };
        self.fault = None;
        self.is_open = false;
        self.partitions.clear();
        self.offsets.clear();
    }
}

#[cfg(test)]
mod tests;
