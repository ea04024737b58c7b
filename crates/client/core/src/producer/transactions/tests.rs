//! Scripts: each line is an event, an arrow, and what follows: the next request, or else the state.
//!
//! | Event | Meaning |
//! |---|---|
//! | `initialize`, `begin`, `commit`, `abort` | the application's operations; a refused one has the fault after the arrow |
//! | `write a b`, `offsets a b` | records for partitions, committed offsets |
//! | `ok`, `ok 7/1` | the response to the last request, with a producer id and epoch |
//! | `ERROR`, `a ERROR b NONE` | an error of the request, or errors of partitions |
//! | `lookup ERROR`, `lost` | the coordinator was not found, or has closed the connection |
//! | `batch ERROR` | a batch has failed |
//! | `flushing`, `flushed` | batches have no result yet; all have |
//! | `upgrade` | the cluster reports version 2 of the protocol |

use super::*;

struct Script {
    transactions: Transactions,
    support: Support,
    has_batches: bool,
    asked: Option<Ask>,
}

fn partitions(names: &str) -> Vec<TopicPartition> {
    names.split_whitespace().map(|name| TopicPartition::new(name, 0)).collect()
}

fn error(name: &str) -> ErrorCode {
    let known = (-1..200).map(ErrorCode::from_code).find(|code| code.name() == name);
    known.unwrap_or_else(|| panic!("no error is called {name}"))
}

fn refusal(name: &str) -> ClientFault {
    match name {
        "lost" => ClientFault::Disconnected { address: crate::Address::new("a", 1) },
        name => ClientFault::refused(error(name)),
    }
}

fn producer_id(text: &str) -> ProducerId {
    let (id, epoch) = text.split_once('/').expect("ID/EPOCH");
    ProducerId { id: id.parse().expect("an id"), epoch: epoch.parse().expect("an epoch") }
}

fn shown(next: &Next) -> String {
    let names = |partitions: &mut dyn Iterator<Item = &TopicPartition>| {
        partitions.map(|partition| format!(" {}", partition.topic)).collect::<String>()
    };
    let id = |ProducerId { id, epoch }: ProducerId| format!("{id}/{epoch}");
    let ask = match &next.ask {
        Ask::ProducerId { current } => format!("InitProducerId {}", current.map_or("new".into(), id)),
        Ask::AddPartitions { producer, partitions } => {
            format!("AddPartitions {}{}", id(*producer), names(&mut partitions.iter()))
        }
        Ask::AddOffsets { producer, group_id } => format!("AddOffsets {} {group_id}", id(*producer)),
        Ask::CommitOffsets { producer, protocol, offsets } => {
            format!("CommitOffsets {protocol:?} {}{}", id(*producer), names(&mut offsets.offsets.keys()))
        }
        Ask::End { producer, protocol, commits } => {
            format!("End {protocol:?} {} {}", id(*producer), if *commits { "commit" } else { "abort" })
        }
    };
    let pause = next.pause.as_millis();
    if pause == 0 { ask } else { format!("{ask} after {pause}") }
}

impl Script {
    fn new(protocol: Protocol) -> Script {
        Script {
            transactions: Transactions::new(Duration::from_millis(100)),
            support: Support { protocol, features_epoch: 1, renews_epochs: true },
            has_batches: false,
            asked: None,
        }
    }

    fn answer(&mut self, result: Result<CoordinatorResponse, Refusal>) {
        assert!(self.asked.take().is_some(), "no request is in flight");
        self.transactions.answered(Some(self.support), result);
    }

    /// The result of an event; `None` when the next request or the state shows it.
    fn apply(&mut self, event: &str) -> Option<String> {
        let (word, rest) = event.split_once(' ').unwrap_or((event, ""));
        let operation = match word {
            "initialize" => Operation::Initialize,
            "begin" => Operation::Begin,
            "commit" => Operation::Commit,
            "abort" => Operation::Abort,
            "write" => Operation::Send,
            "offsets" => Operation::SendOffsets,
            _ => {
                self.respond(word, rest);
                return None;
            }
        };
        if let Err(fault) = self.transactions.start(operation) {
            return Some(fault.to_string());
        }
        match word {
            "write" => self.transactions.write_to(partitions(rest)),
            "offsets" => {
                let at = Committed { offset: 5, leader_epoch: -1, metadata: String::new() };
                let offsets = partitions(rest).into_iter().map(|partition| (partition, at.clone())).collect();
                self.transactions
                    .commit_offsets(GroupOffsets { group: GroupMetadata::outside("g"), offsets });
            }
            _ => {}
        }
        None
    }

    fn respond(&mut self, word: &str, rest: &str) {
        match word {
            "flushing" => self.has_batches = true,
            "flushed" => self.has_batches = false,
            "upgrade" => {
                self.support = Support { protocol: Protocol::V2, features_epoch: 2, renews_epochs: true };
            }
            "batch" => self.transactions.batch_failed(&refusal(rest).into()),
            "lookup" => self.answer(Err(Refusal::Lookup(refusal(rest)))),
            "ok" => {
                let response = match &self.asked {
                    Some(Ask::AddPartitions { partitions, .. }) => CoordinatorResponse::Partitions(
                        partitions.iter().map(|partition| (partition.clone(), ErrorCode::None)).collect(),
                    ),
                    Some(Ask::CommitOffsets { offsets, .. }) => CoordinatorResponse::Partitions(
                        offsets
                            .offsets
                            .keys()
                            .map(|partition| (partition.clone(), ErrorCode::None))
                            .collect(),
                    ),
                    _ => CoordinatorResponse::Done((!rest.is_empty()).then(|| producer_id(rest))),
                };
                self.answer(Ok(response));
            }
            _ if rest.is_empty() => self.answer(Err(Refusal::Request(refusal(word)))),
            _ => {
                let words: Vec<&str> = word.split(' ').chain(rest.split(' ')).collect();
                let results = words.chunks(2);
                let results = results.map(|pair| (TopicPartition::new(pair[0], 0), error(pair[1])));
                self.answer(Ok(CoordinatorResponse::Partitions(results.collect())));
            }
        }
    }

    fn run(&mut self, script: &str) {
        for line in script.lines().map(str::trim).filter(|line| !line.is_empty()) {
            let (event, expected) = line.split_once(" -> ").expect("an arrow");
            let refused = self.apply(event.trim());
            let next = self.transactions.next(self.has_batches);
            if let Some(next) = &next {
                self.asked = Some(next.ask.clone());
            }
            // Acknowledges the operation when it has ended, as its caller does.
            let _ = self.transactions.result();
            let state = || self.transactions.state.to_string();
            let follows = refused.or(next.map(|next| shown(&next))).unwrap_or_else(state);
            assert_eq!(follows, expected.trim(), "{line}");
        }
    }
}

fn run(protocol: Protocol, script: &str) {
    let mut ready = Script::new(protocol);
    ready.run(
        "initialize -> InitProducerId new
         ok 7/0     -> READY",
    );
    ready.run(script);
}

#[test]
fn version_1_adds_partitions_and_groups_before_it_writes_to_them() {
    run(
        Protocol::V1,
        "begin     -> IN_TRANSACTION
         write a   -> AddPartitions 7/0 a
         write b c -> IN_TRANSACTION
         ok        -> AddPartitions 7/0 b c
         ok        -> IN_TRANSACTION
         write a b -> IN_TRANSACTION
         offsets o -> AddOffsets 7/0 g
         ok        -> CommitOffsets V1 7/0 o
         ok        -> IN_TRANSACTION
         flushing  -> IN_TRANSACTION
         commit    -> COMMITTING_TRANSACTION
         flushed   -> End V1 7/0 commit
         ok        -> READY
         begin     -> IN_TRANSACTION
         write a   -> AddPartitions 7/0 a",
    );
}

#[test]
fn version_2_only_ends_the_transaction_and_gets_a_new_epoch() {
    run(
        Protocol::V2,
        "begin     -> IN_TRANSACTION
         write a b -> IN_TRANSACTION
         offsets o -> CommitOffsets V2 7/0 o
         ok        -> IN_TRANSACTION
         commit    -> End V2 7/0 commit
         ok 7/1    -> READY
         begin     -> IN_TRANSACTION
         write a   -> IN_TRANSACTION
         abort     -> End V2 7/1 abort
         ok 8/0    -> READY",
    );
}

#[test]
fn empty_transactions_need_no_request() {
    for protocol in [Protocol::V1, Protocol::V2] {
        run(
            protocol,
            "begin  -> IN_TRANSACTION
             commit -> READY
             begin  -> IN_TRANSACTION
             abort  -> READY",
        );
    }
}

#[test]
fn retriable_errors_repeat_the_request_after_a_pause() {
    run(
        Protocol::V1,
        "begin                       -> IN_TRANSACTION
         write a                     -> AddPartitions 7/0 a
         a CONCURRENT_TRANSACTIONS   -> AddPartitions 7/0 a after 20
         lookup lost                 -> AddPartitions 7/0 a after 100
         ok                          -> IN_TRANSACTION
         write b                     -> AddPartitions 7/0 b
         b CONCURRENT_TRANSACTIONS   -> AddPartitions 7/0 b after 100
         ok                          -> IN_TRANSACTION
         offsets o p                 -> AddOffsets 7/0 g
         NOT_COORDINATOR             -> AddOffsets 7/0 g after 100
         ok                          -> CommitOffsets V1 7/0 o p
         o NONE p NOT_COORDINATOR    -> CommitOffsets V1 7/0 p after 100
         ok                          -> IN_TRANSACTION
         commit                      -> End V1 7/0 commit
         lost                        -> End V1 7/0 commit after 100
         COORDINATOR_LOAD_IN_PROGRESS -> End V1 7/0 commit after 100
         ok                          -> READY",
    );
}

#[test]
fn an_abortable_error_ends_with_an_abort() {
    const FAULT: &str = "the transaction must be aborted: GROUP_AUTHORIZATION_FAILED";
    run(
        Protocol::V2,
        &format!(
            "begin                        -> IN_TRANSACTION
             write a                      -> IN_TRANSACTION
             offsets o                    -> CommitOffsets V2 7/0 o
             o GROUP_AUTHORIZATION_FAILED -> ABORTABLE_ERROR
             write a                      -> {FAULT}
             commit                       -> {FAULT}
             begin                        -> {FAULT}
             abort                        -> End V2 7/0 abort
             ok 7/1                       -> READY
             begin                        -> IN_TRANSACTION"
        ),
    );
}

#[test]
fn version_1_renews_the_epoch_after_a_failed_batch() {
    run(
        Protocol::V1,
        "begin                 -> IN_TRANSACTION
         write a               -> AddPartitions 7/0 a
         ok                    -> IN_TRANSACTION
         flushing              -> IN_TRANSACTION
         commit                -> COMMITTING_TRANSACTION
         batch INVALID_RECORD  -> ABORTABLE_ERROR
         flushed               -> ABORTABLE_ERROR
         abort                 -> End V1 7/0 abort
         ok                    -> InitProducerId 7/0
         ok 7/1                -> READY",
    );
    let mut old = Script::new(Protocol::V1);
    old.support.renews_epochs = false;
    old.run(
        "initialize           -> InitProducerId new
         ok 7/0               -> READY
         begin                -> IN_TRANSACTION
         write a              -> AddPartitions 7/0 a
         ok                   -> IN_TRANSACTION
         batch INVALID_RECORD -> FATAL_ERROR",
    );
}

#[test]
fn what_a_coordinator_may_have_added_is_resolved_before_the_end() {
    run(
        Protocol::V1,
        "begin                     -> IN_TRANSACTION
         write a                   -> AddPartitions 7/0 a
         write b                   -> IN_TRANSACTION
         abort                     -> ABORTING_TRANSACTION
         lost                      -> AddPartitions 7/0 a after 100
         ok                        -> End V1 7/0 abort
         ok                        -> READY
         begin                     -> IN_TRANSACTION
         write a                   -> AddPartitions 7/0 a
         a TOPIC_AUTHORIZATION_FAILED b OPERATION_NOT_ATTEMPTED -> ABORTABLE_ERROR
         abort                     -> READY
         begin                     -> IN_TRANSACTION
         offsets o                 -> AddOffsets 7/0 g
         abort                     -> ABORTING_TRANSACTION
         lost                      -> AddOffsets 7/0 g after 100
         ok                        -> End V1 7/0 abort",
    );
}

#[test]
fn a_fenced_producer_has_failed_for_good() {
    const FAULT: &str = "the producer cannot continue: PRODUCER_FENCED";
    for (event, error) in [("write a", "a INVALID_PRODUCER_EPOCH"), ("offsets o", "PRODUCER_FENCED")] {
        run(
            Protocol::V1,
            &format!(
                "begin   -> IN_TRANSACTION
                 {event} -> {}
                 {error} -> FATAL_ERROR
                 abort   -> {FAULT}
                 begin   -> {FAULT}",
                if event == "write a" { "AddPartitions 7/0 a" } else { "AddOffsets 7/0 g" }
            ),
        );
    }
}

#[test]
fn an_upgrade_of_the_cluster_renews_the_epoch() {
    run(
        Protocol::V1,
        "begin   -> IN_TRANSACTION
         write a -> AddPartitions 7/0 a
         upgrade -> IN_TRANSACTION
         ok      -> IN_TRANSACTION
         write b -> AddPartitions 7/0 b
         ok      -> IN_TRANSACTION
         commit  -> End V1 7/0 commit
         ok      -> InitProducerId 7/0
         ok 7/1  -> READY
         begin   -> IN_TRANSACTION
         write a -> IN_TRANSACTION
         commit  -> End V2 7/1 commit",
    );
}

#[test]
fn a_refused_initialization_can_be_repeated() {
    Script::new(Protocol::V2).run(
        "begin                                -> begin_transaction is not possible in state UNINITIALIZED
         initialize                           -> InitProducerId new
         TRANSACTIONAL_ID_AUTHORIZATION_FAILED -> UNINITIALIZED
         initialize                           -> InitProducerId new
         ok 7/0                               -> READY
         initialize                           -> init_transactions is not possible in state READY
         commit                               -> commit_transaction is not possible in state READY",
    );
    Script::new(Protocol::V2).run(
        "initialize                                   -> InitProducerId new
         lookup TRANSACTIONAL_ID_AUTHORIZATION_FAILED -> FATAL_ERROR",
    );
}

#[test]
fn an_operation_that_has_timed_out_must_be_repeated() {
    let mut transactions = Transactions::new(Duration::ZERO);
    transactions.start(Operation::Initialize).expect("uninitialized");
    assert!(transactions.result().is_none());
    let early = transactions.start(Operation::Begin).expect_err("the initialization has not ended");
    assert_eq!(
        early.to_string(),
        "begin_transaction: init_transactions has timed out and must be called again first"
    );
    transactions.next(false).expect("InitProducerId");
    transactions.answered(None, Ok(CoordinatorResponse::Done(Some(ProducerId { id: 7, epoch: 0 }))));
    transactions.start(Operation::Initialize).expect("the same operation");
    assert!(matches!(transactions.result(), Some(Ok(()))));
    transactions.start(Operation::Begin).expect("ready");
}
