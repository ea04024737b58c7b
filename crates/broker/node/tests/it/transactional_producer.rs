//! Producers with a transactional id, of both protocols: which records and offsets are committed, and which requests are
//! refused.

use klamm_base::ErrorCode;
use klamm_records::BatchOptions;
use klamm_sim::calls::create_topic;
use klamm_sim::requests::{batch_of, fetch, produce};
use klamm_sim::{Client, SimNode};
use klamm_wire::add_partitions_to_txn::AddPartitionsToTxnTopic;
use klamm_wire::txn_offset_commit::{TxnOffsetCommitRequestPartition, TxnOffsetCommitRequestTopic};
use klamm_wire::*;

/// How a client adds partitions to its transactions, which depends on its versions.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Protocol {
    /// Partitions are added by a request.
    Old,
    /// Partitions are added by their first records, and each transaction has a new epoch.
    New,
}

/// A node with topic `t`, and a client that speaks for all producers.
struct Transactions {
    sim: SimNode,
    client: Client,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct Producer {
    id: i64,
    epoch: i16,
    sequence: i32,
    protocol: Protocol,
}

impl Transactions {
    fn ready() -> Transactions {
        let mut sim = SimNode::started(1, &[]);
        let mut client = Client::new(&sim);
        create_topic(&mut sim, &mut client, "t", 2, &[]);
        let mut all = Transactions { sim, client };
        for (key_type, key) in [(0, "g"), (1, "id")] {
            let find =
                FindCoordinatorRequest { key_type, key: key.to_owned(), ..FindCoordinatorRequest::default() };
            assert_eq!(all.ask(3, &find).error_code, ErrorCode::CoordinatorNotAvailable.code());
            all.background();
            assert_eq!(all.ask(3, &find).error_code, 0);
        }
        all
    }

    fn ask<Q: Request>(&mut self, version: i16, request: &Q) -> Q::Response {
        self.client.call(&mut self.sim, Q::KEY, version, request)
    }

    /// Writes markers, and continues when they are committed.
    fn background(&mut self) {
        for _ in 0..4 {
            self.sim.background();
            self.sim.run();
        }
    }

    fn init(&mut self, protocol: Protocol) -> Producer {
        let request = InitProducerIdRequest {
            transactional_id: Some("id".to_owned()),
            transaction_timeout_ms: 60_000,
            ..InitProducerIdRequest::default()
        };
        let response = self.ask(5, &request);
        assert_eq!(response.error_code, 0);
        Producer { id: response.producer_id, epoch: response.producer_epoch, sequence: 0, protocol }
    }

    fn add(&mut self, producer: Producer, partitions: &[i32]) -> i16 {
        let topic = AddPartitionsToTxnTopic { name: "t".to_owned(), partitions: partitions.to_vec() };
        let request = AddPartitionsToTxnRequest {
            v3_and_below_transactional_id: "id".to_owned(),
            v3_and_below_producer_id: producer.id,
            v3_and_below_producer_epoch: producer.epoch,
            v3_and_below_topics: vec![topic],
            ..AddPartitionsToTxnRequest::default()
        };
        self.ask(3, &request).results_by_topic_v3_and_below[0].results_by_partition[0].partition_error_code
    }

    /// Sends a record to partition 0; returns the error.
    fn send(&mut self, producer: &mut Producer, value: &str) -> ErrorCode {
        let version = if producer.protocol == Protocol::Old { 11 } else { 12 };
        let error = self.send_as(version, "id", *producer, value);
        producer.sequence += i32::from(error.is_none());
        error
    }

    fn send_as(&mut self, version: i16, id: &str, producer: Producer, value: &str) -> ErrorCode {
        let response = self.ask(version, &produce_request(id, producer, value));
        ErrorCode::from_code(response.responses[0].partition_responses[0].error_code)
    }

    fn end(&mut self, producer: &mut Producer, committed: bool) -> ErrorCode {
        let version = if producer.protocol == Protocol::Old { 4 } else { 5 };
        let request = EndTxnRequest {
            transactional_id: "id".to_owned(),
            producer_id: producer.id,
            producer_epoch: producer.epoch,
            committed,
        };
        let response = self.ask(version, &request);
        if producer.protocol == Protocol::New && response.error_code == 0 {
            (producer.epoch, producer.sequence) = (response.producer_epoch, 0);
        }
        ErrorCode::from_code(response.error_code)
    }

    /// First offset of each aborted transaction, and the last stable offset.
    fn committed(&mut self) -> (Vec<i64>, i64) {
        let request = FetchRequest { isolation_level: 1, max_wait_ms: 0, ..fetch("t", &[(0, 0)]) };
        let response = self.ask(12, &request);
        let partition = &response.responses[0].partitions[0];
        let aborted = partition.aborted_transactions.iter().flatten().map(|aborted| aborted.first_offset);
        (aborted.collect(), partition.last_stable_offset)
    }

    /// Commits the offset of `t-0` for group `g` in the producer's transaction.
    fn send_offset(&mut self, producer: Producer, offset: i64) -> ErrorCode {
        let response = self
            .ask(if producer.protocol == Protocol::Old { 4 } else { 5 }, &offset_request(producer, offset));
        ErrorCode::from_code(response.topics[0].partitions[0].error_code)
    }

    /// Error and stored offset.
    fn stored_offset(&mut self) -> (ErrorCode, i64) {
        let topic =
            offset_fetch::OffsetFetchRequestTopic { name: "t".to_owned(), partition_indexes: vec![0] };
        let request = OffsetFetchRequest {
            group_id: "g".to_owned(),
            topics: Some(vec![topic]),
            require_stable: true,
            ..OffsetFetchRequest::default()
        };
        let response = self.ask(7, &request);
        let partition = &response.topics[0].partitions[0];
        (ErrorCode::from_code(partition.error_code), partition.committed_offset)
    }
}

fn options(producer: Producer) -> BatchOptions {
    BatchOptions {
        producer_id: producer.id,
        producer_epoch: producer.epoch,
        base_sequence: producer.sequence,
        transactional: true,
        ..BatchOptions::default()
    }
}

fn produce_request(id: &str, producer: Producer, value: &str) -> ProduceRequest {
    let request = produce("t", &[(0, batch_of(options(producer), &[value]))]);
    ProduceRequest { transactional_id: Some(id.to_owned()), ..request }
}

/// Commits an offset of `t-0` for group `g`.
fn offset_request(producer: Producer, offset: i64) -> TxnOffsetCommitRequest {
    let partition = TxnOffsetCommitRequestPartition { committed_offset: offset, ..Default::default() };
    let topic = TxnOffsetCommitRequestTopic {
        name: "t".to_owned(),
        partitions: vec![partition],
        ..TxnOffsetCommitRequestTopic::default()
    };
    TxnOffsetCommitRequest {
        transactional_id: "id".to_owned(),
        group_id: "g".to_owned(),
        producer_id: producer.id,
        producer_epoch: producer.epoch,
        topics: vec![topic],
        ..TxnOffsetCommitRequest::default()
    }
}

#[test]
fn records_count_when_their_transaction_has_committed() {
    for protocol in [Protocol::Old, Protocol::New] {
        let mut all = Transactions::ready();
        let mut producer = all.init(protocol);
        for (committed, expected) in [(false, (vec![0], 3)), (true, (vec![0], 6))] {
            let start = all.committed().1;
            if protocol == Protocol::Old {
                assert_eq!(all.add(producer, &[0]), 0);
            }
            for value in ["a", "b"] {
                assert_eq!(all.send(&mut producer, value), ErrorCode::None, "{protocol:?}");
            }
            assert_eq!(all.committed().1, start, "nothing is stable yet");
            assert_eq!(all.end(&mut producer, committed), ErrorCode::None);
            all.background();
            assert_eq!(all.committed(), expected, "{protocol:?}");
        }
        assert_eq!(producer.epoch, if protocol == Protocol::Old { 0 } else { 2 });
    }
}

#[test]
fn a_partition_takes_no_record_of_a_transaction_that_does_not_contain_it() {
    let mut all = Transactions::ready();
    let mut producer = all.init(Protocol::Old);
    assert_eq!(all.send(&mut producer, "a"), ErrorCode::TransactionAbortable);
    assert_eq!(all.send_as(10, "id", producer, "a"), ErrorCode::InvalidTxnState);
    assert_eq!(all.add(producer, &[1]), 0);
    assert_eq!(all.send(&mut producer, "a"), ErrorCode::TransactionAbortable, "another partition");
    assert_eq!(all.send_as(11, "other", producer, "a"), ErrorCode::InvalidProducerIdMapping);
    assert_eq!(all.committed().1, 0);
    let plain = produce("t", &[(0, batch_of(options(producer), &["a"]))]);
    let response = all.ask(12, &plain);
    let error = response.responses[0].partition_responses[0].error_code;
    assert_eq!(error, ErrorCode::TransactionalIdAuthorizationFailed.code());
    let other = Producer { id: producer.id + 1, ..producer };
    let batches = [(0, batch_of(options(producer), &["a"])), (1, batch_of(options(other), &["b"]))];
    let two = ProduceRequest { transactional_id: Some("id".to_owned()), ..produce("t", &batches) };
    for partition in &all.ask(12, &two).responses[0].partition_responses {
        assert_eq!(partition.error_code, ErrorCode::InvalidProducerIdMapping.code());
    }
}

#[test]
fn a_new_producer_with_the_same_id_ends_the_transaction_of_the_old_one() {
    for protocol in [Protocol::Old, Protocol::New] {
        let mut all = Transactions::ready();
        let mut old = all.init(protocol);
        if protocol == Protocol::Old {
            assert_eq!(all.add(old, &[0]), 0);
        }
        assert_eq!(all.send(&mut old, "a"), ErrorCode::None);
        let request = InitProducerIdRequest {
            transactional_id: Some("id".to_owned()),
            transaction_timeout_ms: 60_000,
            ..InitProducerIdRequest::default()
        };
        let waiting = all.client.send(&mut all.sim, ApiKey::InitProducerId, 5, &request);
        all.background();
        let response = all.client.receive::<InitProducerIdResponse>(&mut all.sim, waiting);
        let response = response.expect("it no longer waits").expect("a response");
        assert_eq!((response.error_code, response.producer_id), (0, old.id));
        assert!(response.producer_epoch > old.epoch);
        assert_eq!(all.committed(), (vec![0], 2));
        assert_eq!(all.send(&mut old, "b"), ErrorCode::InvalidProducerEpoch);
        assert_eq!(all.end(&mut old, true), ErrorCode::ProducerFenced);
    }
}

#[test]
fn records_that_come_before_the_last_marker_belong_to_the_next_transaction() {
    let mut all = Transactions::ready();
    let mut producer = all.init(Protocol::New);
    for sends_offset in [false, true, false] {
        assert_eq!(all.send(&mut producer, "a"), ErrorCode::None);
        assert_eq!(all.send_offset(producer, 1), ErrorCode::None);
        assert_eq!(all.end(&mut producer, true), ErrorCode::None);
        // The markers are not written yet.
        let (key, version) = if sends_offset { (ApiKey::TxnOffsetCommit, 5) } else { (ApiKey::Produce, 12) };
        let waiting = match sends_offset {
            true => all.client.send(&mut all.sim, key, version, &offset_request(producer, 2)),
            false => all.client.send(&mut all.sim, key, version, &produce_request("id", producer, "b")),
        };
        all.background();
        let error = match sends_offset {
            true => {
                let response = all.client.receive::<TxnOffsetCommitResponse>(&mut all.sim, waiting);
                response.expect("it no longer waits").expect("a response").topics[0].partitions[0].error_code
            }
            false => {
                producer.sequence += 1;
                let response = all.client.receive::<ProduceResponse>(&mut all.sim, waiting);
                let response = response.expect("it no longer waits").expect("a response");
                response.responses[0].partition_responses[0].error_code
            }
        };
        assert_eq!(ErrorCode::from_code(error), ErrorCode::None);
        assert_eq!(all.end(&mut producer, true), ErrorCode::None);
        all.background();
    }
}

#[test]
fn a_refused_partition_does_not_fail_records_that_wait_for_the_last_marker() {
    let mut all = Transactions::ready();
    let mut producer = all.init(Protocol::New);
    let later_epoch = BatchOptions { producer_epoch: 9, transactional: false, ..options(producer) };
    let response = all.ask(12, &produce("t", &[(1, batch_of(later_epoch, &["a"]))]));
    assert_eq!(response.responses[0].partition_responses[0].error_code, 0);
    assert_eq!(all.send(&mut producer, "a"), ErrorCode::None);
    assert_eq!(all.end(&mut producer, true), ErrorCode::None);
    let batches = [0, 1].map(|partition| (partition, batch_of(options(producer), &["b"])));
    let request = ProduceRequest { transactional_id: Some("id".to_owned()), ..produce("t", &batches) };
    let waiting = all.client.send(&mut all.sim, ApiKey::Produce, 12, &request);
    all.background();
    let response = all.client.receive::<ProduceResponse>(&mut all.sim, waiting);
    let response = response.expect("it no longer waits").expect("a response");
    let errors =
        response.responses[0].partition_responses.iter().map(|it| ErrorCode::from_code(it.error_code));
    assert_eq!(Vec::from_iter(errors), [ErrorCode::None, ErrorCode::InvalidProducerEpoch]);
}

#[test]
fn offsets_count_when_their_transaction_has_committed() {
    for protocol in [Protocol::Old, Protocol::New] {
        let mut all = Transactions::ready();
        let mut producer = all.init(protocol);
        for (committed, expected) in [(true, 5), (false, 5)] {
            if protocol == Protocol::Old {
                assert_eq!(all.send_offset(producer, 7), ErrorCode::TransactionAbortable);
                let request = AddOffsetsToTxnRequest {
                    transactional_id: "id".to_owned(),
                    producer_id: producer.id,
                    producer_epoch: producer.epoch,
                    group_id: "g".to_owned(),
                };
                assert_eq!(all.ask(4, &request).error_code, 0);
            }
            let offset = if committed { 5 } else { 6 };
            assert_eq!(all.send_offset(producer, offset), ErrorCode::None, "{protocol:?}");
            assert_eq!(all.stored_offset().0, ErrorCode::UnstableOffsetCommit);
            assert_eq!(all.end(&mut producer, committed), ErrorCode::None);
            all.background();
            assert_eq!(all.stored_offset(), (ErrorCode::None, expected));
        }
    }
}

#[test]
fn transactions_are_listed_and_described() {
    let mut all = Transactions::ready();
    let mut producer = all.init(Protocol::New);
    assert_eq!(all.send(&mut producer, "a"), ErrorCode::None);
    let names = |found: ListTransactionsResponse| -> Vec<String> {
        found.transaction_states.into_iter().map(|state| state.transactional_id).collect()
    };
    let pattern = |pattern: &str| ListTransactionsRequest {
        transactional_id_pattern: Some(pattern.to_owned()),
        ..ListTransactionsRequest::default()
    };
    assert_eq!(names(all.ask(2, &pattern("i.*"))), ["id"]);
    assert!(names(all.ask(2, &pattern("i"))).is_empty(), "the pattern is for the whole id");
    assert_eq!(all.ask(2, &pattern("(")).error_code, ErrorCode::InvalidRegularExpression.code());
    let states = ListTransactionsRequest {
        state_filters: vec!["Empty".to_owned(), "Odd".to_owned()],
        ..ListTransactionsRequest::default()
    };
    let found = all.ask(1, &states);
    assert_eq!((found.unknown_state_filters, found.transaction_states.len()), (vec!["Odd".to_owned()], 0));
    let request = DescribeTransactionsRequest { transactional_ids: vec!["id".to_owned(), "none".to_owned()] };
    let found = all.ask(0, &request).transaction_states;
    assert_eq!((&*found[0].transaction_state, found[0].topics.len()), ("Ongoing", 1));
    assert_eq!(found[1].error_code, ErrorCode::TransactionalIdNotFound.code());
}
