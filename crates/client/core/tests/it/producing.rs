//! Batches of a producer, by the responses of the leader.

use std::collections::BTreeSet;
use std::time::Duration;

use bytes::Bytes;
use klamm_base::ErrorCode;
use klamm_base::codec::Records;
use klamm_client_core::producer::{Delivered, NewRecord, ProduceFault, Producer, ProducerOptions};
use klamm_records::BatchView;
use klamm_testing::timing::with_growing_limit;
use klamm_wire::produce::{
    BatchIndexAndErrorMessage, PartitionProduceData, PartitionProduceResponse, TopicProduceResponse,
};
use klamm_wire::{ApiKey, InitProducerIdResponse, ProduceRequest, ProduceResponse};

use crate::broker::{Asked, Broker, Reply};

enum Next {
    Code(ErrorCode),
    HangUp,
    Silence,
}

/// A leader with these first responses; it accepts all later requests. Each response adds 100 to the offset.
async fn leader(mut responses: Vec<Next>) -> Broker {
    let mut offset = 0;
    Broker::start(&[("t", 1)], move |asked| match asked.api {
        ApiKey::InitProducerId => Some(
            asked.answer(&InitProducerIdResponse { producer_id: 7, ..InitProducerIdResponse::default() }),
        ),
        ApiKey::Produce => {
            let next = if responses.is_empty() { Next::Code(ErrorCode::None) } else { responses.remove(0) };
            Some(match next {
                Next::Code(error) => {
                    offset += 100;
                    answer(asked, error, offset)
                }
                Next::HangUp => Reply::HangUp,
                Next::Silence => Reply::Silence,
            })
        }
        _ => None,
    })
    .await
}

pub fn answer(asked: &Asked, error: ErrorCode, base_offset: i64) -> Reply {
    let request: ProduceRequest = asked.read();
    let response = |partition: PartitionProduceData| PartitionProduceResponse {
        index: partition.index,
        error_code: error.code(),
        base_offset: if error == ErrorCode::None { base_offset } else { -1 },
        log_append_time_ms: -1,
        ..PartitionProduceResponse::default()
    };
    let topics = request.topic_data.into_iter().map(|topic| TopicProduceResponse {
        name: topic.name,
        topic_id: topic.topic_id,
        partition_responses: topic.partition_data.into_iter().map(response).collect(),
    });
    asked.answer(&ProduceResponse { responses: topics.collect(), ..ProduceResponse::default() })
}

fn producer(broker: &Broker, options: ProducerOptions) -> Producer {
    Producer::start(broker.cluster(), options)
}

/// Sends values in one batch.
async fn send(producer: &Producer, values: &[&'static str]) -> Vec<Result<Delivered, ProduceFault>> {
    let mut deliveries = Vec::new();
    for value in values {
        let record =
            NewRecord { topic: "t".to_owned(), value: Some((*value).into()), ..NewRecord::default() };
        deliveries.push(producer.send(record).await.expect("room"));
    }
    let mut delivered = Vec::new();
    for delivery in deliveries {
        delivered.push(delivery.delivered().await);
    }
    delivered
}

/// Epoch, first sequence and count of every batch that was sent.
fn numbers(broker: &Broker) -> Vec<(i16, i32, i32)> {
    let number = |asked: &Asked| {
        let request: ProduceRequest = asked.read();
        let Records::Bytes(records) = &request.topic_data[0].partition_data[0].records else {
            panic!("records")
        };
        let records: &Bytes = records;
        let batch = BatchView::parse(records).expect("a batch");
        batch.check_crc().expect("a checksum");
        let header = batch.header();
        assert_eq!(header.producer_id, 7);
        (header.producer_epoch, header.base_sequence, header.record_count)
    };
    broker.asked(&[ApiKey::Produce]).iter().map(number).collect()
}

fn offsets(delivered: Vec<Result<Delivered, ProduceFault>>) -> Vec<i64> {
    delivered.into_iter().map(|delivered| delivered.expect("appended").offset).collect()
}

#[tokio::test]
async fn a_batch_is_sent_again_with_the_same_sequence_number() {
    let broker = leader(vec![
        Next::HangUp,
        Next::Code(ErrorCode::NotLeaderOrFollower),
        Next::Code(ErrorCode::DuplicateSequenceNumber),
    ])
    .await;
    let producer = producer(&broker, ProducerOptions::default());
    assert_eq!(
        offsets(send(&producer, &["a", "b"]).await),
        [-1, -1],
        "the response to a duplicate has no offset"
    );
    assert_eq!(offsets(send(&producer, &["c"]).await), [300]);
    assert_eq!(numbers(&broker), [(0, 0, 2), (0, 0, 2), (0, 0, 2), (0, 2, 1)]);
    assert!(broker.asked(&[ApiKey::Metadata]).len() >= 3, "errors refresh the metadata");
}

#[tokio::test]
async fn a_sequence_error_begins_a_new_producer_epoch() {
    let broker = leader(vec![
        Next::Code(ErrorCode::None),
        Next::Code(ErrorCode::OutOfOrderSequenceNumber),
        Next::Code(ErrorCode::UnknownProducerId),
    ])
    .await;
    let producer = producer(&broker, ProducerOptions::default());
    send(&producer, &["a"]).await;
    assert_eq!(offsets(send(&producer, &["b"]).await), [400]);
    assert_eq!(numbers(&broker), [(0, 0, 1), (0, 1, 1), (1, 0, 1), (2, 0, 1)]);
}

#[tokio::test]
async fn a_batch_that_is_too_large_is_split() {
    let broker = leader(vec![Next::Code(ErrorCode::MessageTooLarge)]).await;
    let producer = producer(&broker, ProducerOptions::default());
    assert_eq!(offsets(send(&producer, &["a", "b", "c"]).await), [200, 300, 301]);
    assert_eq!(numbers(&broker), [(0, 0, 3), (0, 0, 1), (0, 1, 2)]);
}

#[tokio::test]
async fn a_refused_batch_fails_and_begins_a_new_producer_epoch() {
    let broker = leader(vec![Next::Code(ErrorCode::InvalidRecord)]).await;
    let producer = producer(&broker, ProducerOptions::default());
    let refused = send(&producer, &["a"]).await.remove(0).expect_err("invalid");
    assert!(refused.to_string().contains("INVALID_RECORD"), "{refused}");
    assert_eq!(offsets(send(&producer, &["b"]).await), [200]);
    assert_eq!(numbers(&broker), [(0, 0, 1), (1, 0, 1)]);
}

#[tokio::test]
async fn a_refused_record_fails_alone() {
    let mut requests = 0;
    let broker = Broker::start(&[("t", 1)], move |asked| match asked.api {
        ApiKey::InitProducerId => {
            let response = InitProducerIdResponse { producer_id: 7, ..InitProducerIdResponse::default() };
            Some(asked.answer(&response))
        }
        ApiKey::Produce => {
            requests += 1;
            if requests > 1 {
                return Some(answer(asked, ErrorCode::None, requests * 100));
            }
            let request: ProduceRequest = asked.read();
            let reason = BatchIndexAndErrorMessage {
                batch_index: 1,
                batch_index_error_message: Some("no key".to_owned()),
            };
            let refused = PartitionProduceResponse {
                error_code: ErrorCode::InvalidRecord.code(),
                record_errors: vec![reason],
                error_message: Some("one of them".to_owned()),
                ..PartitionProduceResponse::default()
            };
            let topic = TopicProduceResponse {
                topic_id: request.topic_data[0].topic_id,
                partition_responses: vec![refused],
                ..TopicProduceResponse::default()
            };
            Some(asked.answer(&ProduceResponse { responses: vec![topic], ..ProduceResponse::default() }))
        }
        _ => None,
    })
    .await;
    let producer = producer(&broker, ProducerOptions::default());
    let results = send(&producer, &["a", "b", "c", "d"]).await;
    let results = results.into_iter().map(|result| match result {
        Ok(delivered) => delivered.offset.to_string(),
        Err(fault) => fault.to_string(),
    });
    assert_eq!(results.collect::<Vec<_>>(), ["200", "INVALID_RECORD: no key", "201", "202"]);
    assert_eq!(offsets(send(&producer, &["e"]).await), [300]);
    assert_eq!(numbers(&broker), [(0, 0, 4), (1, 0, 3), (1, 3, 1)], "the others get new sequence numbers");
}

#[tokio::test]
async fn producers_begin_with_different_partitions() {
    let broker = Broker::start(&[("t", 1000)], |asked| match asked.api {
        ApiKey::Produce => Some(answer(asked, ErrorCode::None, 1)),
        _ => None,
    })
    .await;
    let mut first = BTreeSet::new();
    for _ in 0..10 {
        let options = ProducerOptions { idempotent: false, ..ProducerOptions::default() };
        #[expect(deprecated, reason = "programs that pass a seed")]
        let old =
            Producer::new(broker.cluster(), options.clone(), Box::new(klamm_client_core::SeededRng::new(1)));
        for producer in [old, producer(&broker, options)] {
            let delivered = send(&producer, &["a"]).await.remove(0);
            first.insert(delivered.expect("appended").partition);
        }
    }
    // Twenty random partitions out of 1000 are almost never this few.
    assert!(first.len() > 10, "{first:?}");
}

#[test]
fn the_delivery_timeout_ends_a_batch_without_a_response() {
    #[tokio::main(flavor = "current_thread")]
    async fn attempt(limit: Duration) {
        let broker = leader(vec![Next::Silence, Next::Silence, Next::Silence]).await;
        let cluster = {
            let mut options = broker.cluster().options().clone();
            options.connection.request_timeout = limit;
            klamm_client_core::Cluster::new(options)
        };
        let options = ProducerOptions { delivery_timeout: limit * 7 / 2, ..ProducerOptions::default() };
        let producer = Producer::start(cluster, options);
        let expired = send(&producer, &["a"]).await.remove(0).expect_err("no answer");
        assert!(matches!(expired, ProduceFault::Expired { .. }), "{expired}");
        // The leader may have appended the expired batch, so that the next one begins a new epoch.
        assert_eq!(offsets(send(&producer, &["b"]).await).len(), 1);
        assert_eq!(numbers(&broker).last(), Some(&(1, 0, 1)));
    }
    with_growing_limit(Duration::from_millis(100), attempt);
}

#[tokio::test]
async fn retries_are_limited() {
    let broker =
        leader(vec![Next::Code(ErrorCode::NotEnoughReplicas), Next::Code(ErrorCode::NotEnoughReplicas)])
            .await;
    let producer = producer(&broker, ProducerOptions { retries: 1, ..ProducerOptions::default() });
    let refused = send(&producer, &["a"]).await.remove(0).expect_err("twice refused");
    assert!(refused.to_string().contains("NOT_ENOUGH_REPLICAS"), "{refused}");
    assert_eq!(broker.asked(&[ApiKey::Produce]).len(), 2);
}

#[tokio::test]
async fn a_request_names_each_topic_once() {
    let broker = Broker::start(&[("t", 4), ("u", 4)], |asked| match asked.api {
        ApiKey::Produce => Some(answer(asked, ErrorCode::None, 1)),
        _ => None,
    })
    .await;
    let producer = producer(&broker, ProducerOptions { idempotent: false, ..ProducerOptions::default() });
    for _ in 0..9 {
        for (topic, partition) in (0..8).map(|number| (["t", "u"][number / 4], number as i32 % 4)) {
            let record =
                NewRecord { topic: topic.to_owned(), partition: Some(partition), ..NewRecord::default() };
            producer.send(record).await.expect("room");
        }
        producer.flush().await;
    }
    for asked in broker.asked(&[ApiKey::Produce]) {
        let request: ProduceRequest = asked.read();
        let mut topics: Vec<_> = request.topic_data.iter().map(|topic| topic.topic_id).collect();
        topics.sort_unstable();
        topics.dedup();
        assert_eq!(topics.len(), request.topic_data.len());
    }
}
