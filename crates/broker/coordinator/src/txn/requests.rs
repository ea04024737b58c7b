//! Decisions about requests. Each response waits for the commit of all records that the decision has seen. A request that
//! needs the end of a transaction waits for it, for a short time; Kafka responds CONCURRENT_TRANSACTIONS at once.
//!
//! Errors are those of Kafka's `TransactionCoordinator`; the order of the checks matters to clients.

use klamm_base::{ErrorCode, Now};

use super::contract::{
    AddPartitions, EndTransaction, InitProducer, Producer, TransactionAfter, TransactionResponse,
    TransactionResult, TransactionSettings,
};
use super::partitions::missing;
use super::records::{PartitionsSchema, TransactionLogValue};
use super::shard::{Transaction, TransactionShard};
use super::transitions::{WITH_EPOCH_BUMP, is_exhausted, status};
use crate::shard::{CoordinatorShard, RequestId};

/// What a request changes.
enum Decision {
    Store(TransactionLogValue, TransactionResponse),
    Nothing(TransactionResponse),
}

/// The error of a request that changes nothing.
type Refusal = ErrorCode;

/// A request that waits for the end of a transaction.
#[derive(Clone, Debug, PartialEq)]
pub enum Waiting {
    Init(InitProducer),
    Add(AddPartitions),
}

impl TransactionShard {
    /// Gives a transactional id its producer id and epoch. An open transaction is aborted first.
    pub fn init_producer(
        &mut self,
        request: RequestId,
        init: InitProducer,
        settings: &TransactionSettings,
        now: Now,
    ) -> TransactionResult {
        let transactional_id = init.transactional_id.clone();
        let known = self.get(&transactional_id);
        let decision = match known {
            Some(known) if known.value.is_ending() => {
                return self.wait(request, &transactional_id, Waiting::Init(init), settings, now);
            }
            Some(known) => check_continues(known, &init).map(|()| initialize(known, &init, now)),
            None if self.memory().kept >= settings.memory_max => Err(ErrorCode::PolicyViolation),
            None => Ok(match init.new_id {
                None => Decision::Nothing(TransactionResponse::NeedsProducerId),
                Some(id) => done(TransactionLogValue::first(id, init.timeout_ms, now.wall_ms)),
            }),
        };
        // Only a producer that has sent its epoch may repeat the request with it.
        let last_epoch = match (known, init.continues) {
            (Some(known), Some(continued)) if continued.epoch == known.last_epoch => known.last_epoch,
            (Some(known), Some(_)) => known.value.producer_epoch,
            _ => -1,
        };
        if let Some(open) = known.filter(|known| known.value.is_ongoing() && decision.is_ok()) {
            let prepared = open.value.prepare_abort(settings.transaction_version, now.wall_ms);
            self.cancel_timeout(&transactional_id);
            self.wait(request, &transactional_id, Waiting::Init(init), settings, now);
            return self.store(&transactional_id, Some(prepared));
        }
        let mut result = self.carry_out(request, &transactional_id, decision);
        let value = result.records.first().and_then(|record| record.value.as_ref());
        if let Some(value) = value.filter(|_| last_epoch >= 0) {
            let producer = value.producer();
            result.after.insert(0, TransactionAfter::Repeatable { transactional_id, producer, last_epoch });
        }
        result
    }

    /// Adds partitions to a transaction, and begins one if there is none.
    pub fn add_partitions(
        &mut self,
        request: RequestId,
        add: AddPartitions,
        settings: &TransactionSettings,
        now: Now,
    ) -> TransactionResult {
        let transactional_id = add.transactional_id.clone();
        let known = self.get(&transactional_id).map(|known| &known.value);
        if known.is_some_and(TransactionLogValue::is_ending) {
            return self.wait(request, &transactional_id, Waiting::Add(add), settings, now);
        }
        let decision = known.ok_or(ErrorCode::InvalidProducerIdMapping).and_then(|value| {
            check_producer(value, add.producer)?;
            if value.must_change_id() {
                return Err(ErrorCode::InvalidProducerIdMapping);
            }
            if value.is_ongoing() && missing(value.partitions(), &add.partitions).is_empty() {
                return Ok(Decision::Nothing(TransactionResponse::Done(add.producer)));
            }
            if self.memory().kept >= settings.memory_max {
                return Err(ErrorCode::PolicyViolation);
            }
            Ok(done(value.add(&add.partitions, add.client_version, now.wall_ms)))
        });
        self.carry_out(request, &transactional_id, decision)
    }

    /// Decides a request that has waited for the end of a transaction.
    pub(super) fn decide_waiting(
        &mut self,
        request: RequestId,
        waiting: Waiting,
        settings: &TransactionSettings,
        now: Now,
    ) -> TransactionResult {
        match waiting {
            Waiting::Init(init) => self.init_producer(request, init, settings, now),
            Waiting::Add(add) => self.add_partitions(request, add, settings, now),
        }
    }

    /// Answers a partition's leader whether the partition belongs to the transaction (KIP-890).
    pub fn verify_partitions(
        &self,
        request: RequestId,
        transactional_id: &str,
        producer: Producer,
        partitions: &[PartitionsSchema],
    ) -> TransactionResult {
        let verified = self.get(transactional_id).ok_or(ErrorCode::InvalidProducerIdMapping);
        let verified = verified.and_then(|Transaction { value, .. }| {
            check_producer(value, producer)?;
            match value.is_ending() {
                true => Err(ErrorCode::ConcurrentTransactions),
                false => Ok(TransactionResponse::Verified(missing(value.partitions(), partitions))),
            }
        });
        respond(request, verified.unwrap_or_else(TransactionResponse::Refused))
    }

    /// Commits or aborts a transaction. The response does not wait for the markers.
    pub fn end(&mut self, request: RequestId, end: &EndTransaction, now: Now) -> TransactionResult {
        let Some(Transaction { value, .. }) = self.get(&end.transactional_id) else {
            return respond(request, TransactionResponse::Refused(ErrorCode::InvalidProducerIdMapping));
        };
        let decision = match end.client_version >= WITH_EPOCH_BUMP {
            true => end_with_epoch_bump(value, end, now),
            false => end_without_epoch_bump(value, end, now),
        };
        if matches!(&decision, Ok(Decision::Store(next, _)) if next.is_ending()) {
            let Producer { id, epoch } = end.producer;
            assert!(
                end.producer == value.producer(),
                "invariant 33: producer {id} with epoch {epoch} ends the transaction of producer {} with epoch {}",
                value.producer_id,
                value.producer_epoch
            );
        }
        self.carry_out(request, &end.transactional_id, decision)
    }

    fn carry_out(
        &mut self,
        request: RequestId,
        transactional_id: &str,
        decision: Result<Decision, Refusal>,
    ) -> TransactionResult {
        match decision {
            Ok(Decision::Store(value, response)) => {
                if value.is_ending() {
                    self.cancel_timeout(transactional_id);
                }
                let mut result = self.store(transactional_id, Some(value));
                result.after.insert(0, TransactionAfter::Respond(request, response));
                result
            }
            Ok(Decision::Nothing(response)) => respond(request, response),
            Err(error) => respond(request, TransactionResponse::Refused(error)),
        }
    }
}

/// Responds when all earlier records are committed.
fn respond(request: RequestId, response: TransactionResponse) -> TransactionResult {
    TransactionResult {
        after: vec![TransactionAfter::Respond(request, response)],
        ..TransactionResult::default()
    }
}

/// Stores the value, and returns the producer's id and epoch.
fn done(value: TransactionLogValue) -> Decision {
    let producer = value.producer_after_end();
    Decision::Store(value, TransactionResponse::Done(producer))
}

fn check_producer(value: &TransactionLogValue, producer: Producer) -> Result<(), Refusal> {
    if value.producer_id != producer.id {
        return Err(ErrorCode::InvalidProducerIdMapping);
    }
    if value.producer_epoch != producer.epoch {
        return Err(ErrorCode::ProducerFenced);
    }
    Ok(())
}

/// Whether the producer has its current epoch, or may repeat the request that has raised it. Kafka compares only the id
/// while a transaction is open, so that a fenced producer can abort it.
fn check_continues(known: &Transaction, init: &InitProducer) -> Result<(), Refusal> {
    let (Transaction { value, last_epoch, .. }, Some(continued)) = (known, init.continues) else {
        return Ok(());
    };
    let is_same = continued.id == value.producer_id
        || (continued.id == value.previous_producer_id && is_exhausted(continued.epoch));
    match is_same && [value.producer_epoch, *last_epoch].contains(&continued.epoch) {
        true => Ok(()),
        false => Err(ErrorCode::ProducerFenced),
    }
}

/// InitProducerId of a known transactional id without a transaction (Kafka: `prepareInitProducerIdTransit`).
fn initialize(known: &Transaction, init: &InitProducer, now: Now) -> Decision {
    let Producer { id, epoch } = known.value.producer();
    let is_current = init.continues.is_none_or(|continued| continued.epoch == epoch);
    let producer = match (is_exhausted(epoch), init.new_id) {
        (true, None) => return Decision::Nothing(TransactionResponse::NeedsProducerId),
        (true, Some(id)) => Producer { id, epoch: 0 },
        (false, _) if is_current => Producer { id, epoch: epoch + 1 },
        (false, _) => Producer { id, epoch },
    };
    done(known.value.initialize(producer, init.timeout_ms, now.wall_ms))
}

/// EndTxn of clients whose epoch rises with each transaction. A repeated request has the epoch before the current one.
///
/// | | abort, repeated | abort | commit, repeated | commit |
/// |---|---|---|---|---|
/// | Empty | PRODUCER_FENCED | raises the epoch | PRODUCER_FENCED | INVALID_TXN_STATE |
/// | CompleteAbort | done | raises the epoch | INVALID_TXN_STATE | INVALID_TXN_STATE |
/// | CompleteCommit | INVALID_TXN_STATE | raises the epoch | done | INVALID_TXN_STATE |
///
/// A producer whose epochs are exhausted gets a new id instead of the next epoch.
fn end_with_epoch_bump(
    value: &TransactionLogValue,
    end: &EndTransaction,
    now: Now,
) -> Result<Decision, Refusal> {
    if value.is_ending() {
        return Err(ErrorCode::ConcurrentTransactions);
    }
    let Producer { id, epoch } = end.producer;
    // The end of its last transaction has given the producer a new id.
    let is_before_new_id =
        value.previous_producer_id == id && is_exhausted(epoch) && value.producer_epoch == 0;
    if value.producer_id != id && !is_before_new_id {
        return Err(ErrorCode::InvalidProducerIdMapping);
    }
    let is_complete = [status::COMPLETE_COMMIT, status::COMPLETE_ABORT].contains(&value.transaction_status);
    let is_repeated = is_complete && (is_before_new_id || epoch.checked_add(1) == Some(value.producer_epoch));
    if is_repeated {
        let was_commit = value.transaction_status == status::COMPLETE_COMMIT;
        return match end.new_id {
            _ if was_commit != end.is_commit => Err(ErrorCode::InvalidTxnState),
            // The coordinator has aborted the transaction after its timeout.
            None if value.must_change_id() => Ok(Decision::Nothing(TransactionResponse::NeedsProducerId)),
            Some(id) if value.must_change_id() => Ok(done(value.change_id(id, now.wall_ms))),
            _ => Ok(Decision::Nothing(TransactionResponse::Done(value.producer()))),
        };
    }
    if epoch != value.producer_epoch {
        return Err(ErrorCode::ProducerFenced);
    }
    if !value.is_ongoing() && end.is_commit {
        return Err(ErrorCode::InvalidTxnState);
    }
    if is_exhausted(epoch) && end.new_id.is_none() {
        return Ok(Decision::Nothing(TransactionResponse::NeedsProducerId));
    }
    let next_id = end.new_id.filter(|_| is_exhausted(epoch));
    Ok(done(value.prepare_end(end.is_commit, end.client_version, next_id, now.wall_ms)))
}

/// EndTxn of older clients.
fn end_without_epoch_bump(
    value: &TransactionLogValue,
    end: &EndTransaction,
    now: Now,
) -> Result<Decision, Refusal> {
    check_producer(value, end.producer)?;
    match (value.transaction_status, end.is_commit) {
        _ if value.is_ending() => Err(ErrorCode::ConcurrentTransactions),
        (status::ONGOING, _) => Ok(done(value.prepare_end(end.is_commit, 0, None, now.wall_ms))),
        (status::COMPLETE_COMMIT, true) | (status::COMPLETE_ABORT, false) => {
            Ok(Decision::Nothing(TransactionResponse::Done(end.producer)))
        }
        _ => Err(ErrorCode::InvalidTxnState),
    }
}
