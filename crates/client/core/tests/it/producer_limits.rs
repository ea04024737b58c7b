//! The producer when its producer id is used up, and when partitions are missing.

use std::time::Duration;

use klamm_base::ErrorCode;
use klamm_base::codec::Records;
use klamm_client_core::producer::{NewRecord, ProduceFault, Producer, ProducerOptions, RecordRef};
use klamm_records::BatchView;
use klamm_wire::produce::{PartitionProduceResponse, TopicProduceResponse};
use klamm_wire::{ApiKey, InitProducerIdResponse, ProduceRequest, ProduceResponse};

use crate::broker::Broker;

#[tokio::test(start_paused = true)]
async fn a_new_producer_id_follows_the_last_epoch() {
    let mut ids = 7..;
    let broker = Broker::start(&[("t", 1)], move |asked| match asked.api {
        ApiKey::InitProducerId => Some(asked.answer(&InitProducerIdResponse {
            producer_id: ids.next().expect("an id"),
            producer_epoch: i16::MAX,
            ..InitProducerIdResponse::default()
        })),
        ApiKey::Produce => {
            let request: ProduceRequest = asked.read();
            let Records::Bytes(records) = &request.topic_data[0].partition_data[0].records else {
                panic!("records")
            };
            let id = BatchView::parse(records).expect("a batch").header().producer_id;
            let error = if id == 7 { ErrorCode::OutOfOrderSequenceNumber } else { ErrorCode::None };
            let partition = PartitionProduceResponse { error_code: error.code(), ..Default::default() };
            let topic = TopicProduceResponse {
                name: request.topic_data[0].name.clone(),
                topic_id: request.topic_data[0].topic_id,
                partition_responses: vec![partition],
            };
            Some(asked.answer(&ProduceResponse { responses: vec![topic], ..Default::default() }))
        }
        _ => None,
    })
    .await;
    let producer = Producer::start(broker.cluster(), ProducerOptions::default());
    let started = tokio::time::Instant::now();
    let record = NewRecord { topic: "t".to_owned(), value: Some("a".into()), ..NewRecord::default() };
    producer.send(record).await.expect("room").delivered().await.expect("appended with the second id");
    assert!(started.elapsed() < Duration::from_secs(10), "{:?}", started.elapsed());
    assert_eq!(broker.asked(&[ApiKey::InitProducerId]).len(), 2);
}

#[tokio::test(start_paused = true)]
async fn missing_partitions_share_the_block_timeout() {
    let broker = Broker::start(&[("t", 1)], |_| None).await;
    let options = ProducerOptions {
        idempotent: false,
        block_timeout: Duration::from_secs(5),
        ..ProducerOptions::default()
    };
    let producer = Producer::start(broker.cluster(), options);
    let started = tokio::time::Instant::now();
    let record = RecordRef { partition: Some(4), ..RecordRef::default() };
    let failed = producer.send_all("t", &[record; 3]).await.expect("the topic exists").failed().await;
    assert_eq!(failed.len(), 3);
    assert!(failed.iter().all(|(_, fault)| matches!(fault, ProduceFault::NoSuchPartition { .. })));
    assert!(started.elapsed() < Duration::from_secs(6), "{:?}", started.elapsed());
}
