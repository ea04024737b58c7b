//! The requests of a transactional producer, by the version of the protocol that the cluster has.

use std::collections::BTreeMap;
use std::time::Duration;

use klamm_base::codec::Records;
use klamm_base::{ErrorCode, TopicPartition};
use klamm_client_core::group::{Committed, GroupMetadata};
use klamm_client_core::producer::{NewRecord, ProduceFault, Producer, ProducerOptions, TransactionFault};
use klamm_records::BatchView;
use klamm_wire::add_partitions_to_txn::{AddPartitionsToTxnPartitionResult, AddPartitionsToTxnTopicResult};
use klamm_wire::api_versions::FinalizedFeatureKey;
use klamm_wire::txn_offset_commit::{TxnOffsetCommitResponsePartition, TxnOffsetCommitResponseTopic};
use klamm_wire::{
    AddOffsetsToTxnResponse, AddPartitionsToTxnRequest, AddPartitionsToTxnResponse, ApiKey, EndTxnRequest,
    EndTxnResponse, InitProducerIdResponse, ProduceRequest, TxnOffsetCommitRequest, TxnOffsetCommitResponse,
};

use crate::broker::{Asked, Broker, Reply, api_versions};
use crate::producing::answer;

const TRANSACTIONAL: [ApiKey; 6] = [
    ApiKey::InitProducerId,
    ApiKey::Produce,
    ApiKey::AddPartitionsToTxn,
    ApiKey::AddOffsetsToTxn,
    ApiKey::TxnOffsetCommit,
    ApiKey::EndTxn,
];

/// A broker with this `transaction.version`; `refused` is its error for records.
async fn coordinator(version: i16, refused: ErrorCode) -> Broker {
    Broker::start(&[("t", 1)], move |asked| {
        Some(match asked.api {
            ApiKey::ApiVersions => {
                let mut response = api_versions(&[]);
                response.finalized_features_epoch = 1;
                response.finalized_features = vec![FinalizedFeatureKey {
                    name: "transaction.version".to_owned(),
                    min_version_level: version,
                    max_version_level: version,
                }];
                asked.answer(&response)
            }
            ApiKey::InitProducerId => {
                asked.answer(&InitProducerIdResponse { producer_id: 7, ..InitProducerIdResponse::default() })
            }
            ApiKey::Produce => answer(asked, refused, 100),
            ApiKey::AddPartitionsToTxn => add_partitions(asked),
            ApiKey::AddOffsetsToTxn => asked.answer(&AddOffsetsToTxnResponse::default()),
            ApiKey::TxnOffsetCommit => commit_offsets(asked),
            ApiKey::EndTxn if asked.version < 5 => asked.answer(&EndTxnResponse::default()),
            ApiKey::EndTxn => {
                let producer_epoch = asked.read::<EndTxnRequest>().producer_epoch + 1;
                asked.answer(&EndTxnResponse { producer_id: 7, producer_epoch, ..EndTxnResponse::default() })
            }
            _ => return None,
        })
    })
    .await
}

fn add_partitions(asked: &Asked) -> Reply {
    let request: AddPartitionsToTxnRequest = asked.read();
    let topics = request.v3_and_below_topics.into_iter().map(|topic| AddPartitionsToTxnTopicResult {
        name: topic.name,
        results_by_partition: topic
            .partitions
            .into_iter()
            .map(|partition_index| AddPartitionsToTxnPartitionResult {
                partition_index,
                partition_error_code: 0,
            })
            .collect(),
    });
    asked.answer(&AddPartitionsToTxnResponse {
        results_by_topic_v3_and_below: topics.collect(),
        ..AddPartitionsToTxnResponse::default()
    })
}

fn commit_offsets(asked: &Asked) -> Reply {
    let request: TxnOffsetCommitRequest = asked.read();
    assert_eq!((request.generation_id_or_member_epoch, &*request.member_id), (3, "m"));
    let topics = request.topics.into_iter().map(|topic| TxnOffsetCommitResponseTopic {
        name: topic.name,
        topic_id: topic.topic_id,
        partitions: topic
            .partitions
            .into_iter()
            .map(|partition| TxnOffsetCommitResponsePartition {
                partition_index: partition.partition_index,
                error_code: 0,
            })
            .collect(),
    });
    asked.answer(&TxnOffsetCommitResponse { topics: topics.collect(), ..TxnOffsetCommitResponse::default() })
}

/// What the broker was asked: API, version, and the epoch of the producer where it is of interest.
fn asked(broker: &Broker) -> Vec<String> {
    let text = |asked: &Asked| {
        let epoch = match asked.api {
            ApiKey::Produce => {
                let request: ProduceRequest = asked.read();
                assert_eq!(request.transactional_id.as_deref(), Some("copier"));
                let Records::Bytes(records) = &request.topic_data[0].partition_data[0].records else {
                    panic!("records")
                };
                let batch = BatchView::parse(records).expect("a batch");
                assert!(batch.header().attributes.is_transactional());
                format!(" epoch {} from {}", batch.header().producer_epoch, batch.header().base_sequence)
            }
            ApiKey::EndTxn => {
                let request: EndTxnRequest = asked.read();
                let end = if request.committed { "commit" } else { "abort" };
                format!(" epoch {} {end}", request.producer_epoch)
            }
            _ => String::new(),
        };
        format!("{} {}{epoch}", asked.api, asked.version)
    };
    broker.asked(&TRANSACTIONAL).iter().map(text).collect()
}

fn producer(broker: &Broker) -> Producer {
    let options = ProducerOptions { transactional_id: Some("copier".to_owned()), ..Default::default() };
    Producer::start(broker.cluster(), options)
}

fn record() -> NewRecord {
    NewRecord { topic: "t".to_owned(), value: Some("v".into()), ..NewRecord::default() }
}

async fn copy_twice(broker: &Broker) -> Result<(), TransactionFault> {
    let mut producer = producer(broker);
    producer.init_transactions().await?;
    for _ in 0..2 {
        producer.begin_transaction()?;
        producer.send(record()).await.expect("room").delivered().await.expect("appended");
        let committed = Committed { offset: 5, leader_epoch: -1, metadata: String::new() };
        let group =
            GroupMetadata { generation_id: 3, member_id: "m".to_owned(), ..GroupMetadata::outside("g") };
        let offsets = BTreeMap::from([(TopicPartition::new("in", 0), committed)]);
        producer.send_offsets_to_transaction(offsets, group).await?;
        producer.commit_transaction().await?;
    }
    Ok(())
}

#[tokio::test]
async fn version_1_announces_partitions_and_groups() {
    let broker = coordinator(1, ErrorCode::None).await;
    copy_twice(&broker).await.expect("two transactions");
    let once = |sequence| {
        [
            "AddPartitionsToTxn 3".to_owned(),
            format!("Produce 11 epoch 0 from {sequence}"),
            "AddOffsetsToTxn 4".into(),
            "TxnOffsetCommit 4".into(),
            "EndTxn 4 epoch 0 commit".into(),
        ]
    };
    assert_eq!(asked(&broker)[1..], [once(0), once(1)].concat());
}

#[tokio::test]
async fn version_2_gets_an_epoch_for_each_transaction() {
    let broker = coordinator(2, ErrorCode::None).await;
    copy_twice(&broker).await.expect("two transactions");
    let once = |epoch| {
        [
            format!("Produce 13 epoch {epoch} from 0"),
            "TxnOffsetCommit 5".into(),
            format!("EndTxn 5 epoch {epoch} commit"),
        ]
    };
    assert_eq!(asked(&broker)[1..], [once(0), once(1)].concat());
}

#[tokio::test]
async fn a_record_that_fails_makes_the_commit_fail() {
    let broker = coordinator(2, ErrorCode::InvalidRecord).await;
    let mut producer = producer(&broker);
    producer.init_transactions().await.expect("an id");
    producer.begin_transaction().expect("ready");
    drop(producer.send(record()).await);
    let fault = producer.commit_transaction().await.expect_err("the record was refused");
    assert!(matches!(fault, TransactionFault::Abortable(_)), "{fault}");
    let refused = producer.send(record()).await;
    assert!(matches!(refused, Err(ProduceFault::Transaction(TransactionFault::Abortable(_)))));
    producer.abort_transaction().await.expect("aborted");
    producer.begin_transaction().expect("ready");
    assert_eq!(asked(&broker).last().map(String::as_str), Some("EndTxn 5 epoch 0 abort"));
}

#[tokio::test]
async fn closing_aborts_the_open_transaction() {
    let broker = coordinator(2, ErrorCode::None).await;
    let mut producer = producer(&broker);
    producer.init_transactions().await.expect("an id");
    producer.begin_transaction().expect("ready");
    let sent = producer.send(record()).await.expect("room");
    producer.close(Duration::from_secs(30)).await;
    assert_eq!(sent.delivered().await.expect("appended").offset, 100);
    assert_eq!(asked(&broker)[1..], ["Produce 13 epoch 0 from 0", "EndTxn 5 epoch 0 abort"]);
}
