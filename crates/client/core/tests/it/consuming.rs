//! Positions of a consumer after the responses of a leader.

use std::time::Duration;

use klamm_base::ErrorCode;
use klamm_base::codec::Records;
use klamm_client_core::consumer::{ConsumerOptions, OffsetReset, OffsetSpec, StartAt};
use klamm_client_core::{Cluster, ClusterOptions, Consumer, TopicPartition};
use klamm_records::{BatchBuilder, BatchOptions, Scratch};
use klamm_wire::fetch::{FetchableTopicResponse, PartitionData};
use klamm_wire::list_offsets::{
    ListOffsetsPartition, ListOffsetsPartitionResponse, ListOffsetsTopicResponse,
};
use klamm_wire::{ApiKey, FetchRequest, FetchResponse, ListOffsetsRequest, ListOffsetsResponse};

use crate::broker::{Asked, Broker, Reply, id_of};

fn records(base_offset: i64) -> Records {
    let mut builder = BatchBuilder::new(BatchOptions { base_offset, ..BatchOptions::default() });
    for value in ["a", "b"] {
        builder.append(5, None, Some(value.as_bytes()), &[]).expect("small");
    }
    Records::Bytes(builder.build(&mut Scratch::default()))
}

fn fetched(asked: &Asked, error: ErrorCode, records: Records) -> Reply {
    let partition = PartitionData {
        error_code: error.code(),
        records,
        preferred_read_replica: -1,
        ..PartitionData::default()
    };
    let topic = FetchableTopicResponse {
        topic_id: id_of("t"),
        partitions: vec![partition],
        ..FetchableTopicResponse::default()
    };
    asked.answer(&FetchResponse { responses: vec![topic], ..FetchResponse::default() })
}

/// The same offset for every partition that is asked for.
pub fn found(asked: &Asked, offset: i64) -> Reply {
    let request: ListOffsetsRequest = asked.read();
    let partition = |asked: &ListOffsetsPartition| ListOffsetsPartitionResponse {
        partition_index: asked.partition_index,
        offset,
        ..ListOffsetsPartitionResponse::default()
    };
    let topics = request.topics.into_iter().map(|topic| ListOffsetsTopicResponse {
        partitions: topic.partitions.iter().map(partition).collect(),
        name: topic.name,
    });
    asked.answer(&ListOffsetsResponse { topics: topics.collect(), ..ListOffsetsResponse::default() })
}

/// A leader with a log of the offsets 50 and 51. The first fetches are answered with these codes.
async fn leader(mut codes: Vec<ErrorCode>) -> Broker {
    Broker::start(&[("t", 1)], move |asked| match asked.api {
        ApiKey::ListOffsets => Some(found(asked, 50)),
        ApiKey::Fetch => {
            let error = if codes.is_empty() { ErrorCode::None } else { codes.remove(0) };
            let request: FetchRequest = asked.read();
            let offset = request.topics[0].partitions[0].fetch_offset;
            Some(match error {
                ErrorCode::None if offset == 50 || offset == 51 => fetched(asked, error, records(50)),
                _ => fetched(asked, error, Records::Bytes(Default::default())),
            })
        }
        _ => None,
    })
    .await
}

/// A response with two records from the requested offset of one partition, the first of the request.
fn first_only(asked: &Asked) -> Reply {
    let request: FetchRequest = asked.read();
    let topic = &request.topics[0];
    let first = &topic.partitions[0];
    let partition = PartitionData {
        partition_index: first.partition,
        records: records(first.fetch_offset),
        preferred_read_replica: -1,
        ..PartitionData::default()
    };
    let topic = FetchableTopicResponse {
        topic_id: topic.topic_id,
        partitions: vec![partition],
        ..FetchableTopicResponse::default()
    };
    asked.answer(&FetchResponse { responses: vec![topic], ..FetchResponse::default() })
}

#[tokio::test]
async fn a_partition_that_returned_records_moves_to_the_end() {
    let broker = Broker::start(&[("t", 2), ("u", 1)], |asked| match asked.api {
        ApiKey::Fetch => Some(first_only(asked)),
        _ => None,
    })
    .await;
    let mut consumer = Consumer::new(broker.cluster(), ConsumerOptions::default());
    let partitions = [("t", 0), ("t", 1), ("u", 0)].map(|(topic, index)| TopicPartition::new(topic, index));
    consumer.assign(partitions.clone().map(|partition| (partition, StartAt::Offset(0))));
    let mut read = Vec::new();
    for _ in 0..6 {
        let records = consumer.poll(Duration::from_secs(20)).await.expect("records");
        read.push(records[0].partition.clone());
    }
    assert_eq!(read, [partitions.clone(), partitions].concat());
}

#[tokio::test]
async fn errors_name_partition_offset_and_leader() {
    for (error, expected) in [
        (
            ErrorCode::OffsetOutOfRange,
            "OFFSET_OUT_OF_RANGE: offset 3 of t-0 (leader: broker 0, epoch 5) does not exist, and there is no offset \
             reset",
        ),
        (
            ErrorCode::CorruptMessage,
            "CORRUPT_MESSAGE: cannot read offset 3 of t-0 (leader: broker 0, epoch 5)",
        ),
        (
            ErrorCode::TopicAuthorizationFailed,
            "TOPIC_AUTHORIZATION_FAILED: Not authorized to access topics: [t]",
        ),
    ] {
        let broker = leader(vec![error]).await;
        let options = ConsumerOptions { offset_reset: OffsetReset::Fail, ..ConsumerOptions::default() };
        let mut consumer = Consumer::new(broker.cluster(), options);
        consumer.assign([(TopicPartition::new("t", 0), StartAt::Offset(3))]);
        let fault = consumer.poll(Duration::from_secs(20)).await.expect_err("refused");
        assert_eq!(fault.to_string(), expected);
    }
}

#[tokio::test]
async fn durations_and_server_lists_at_their_limits() {
    let longest = Duration::MAX;
    let broker = leader(vec![]).await;
    let mut options = broker.cluster().options().clone();
    (options.api_timeout, options.metadata_max_age, options.reconnect_backoff_max) =
        (longest, longest, longest);
    (options.connection.idle_max, options.connection.request_timeout) = (longest, longest);
    let reading = ConsumerOptions { fetch_max_wait: longest, ..ConsumerOptions::default() };
    let mut consumer = Consumer::new(Cluster::new(options), reading);
    consumer.assign([(TopicPartition::new("t", 0), StartAt::Offset(50))]);
    assert_eq!(consumer.poll(longest).await.expect("records").len(), 2);
    let mut consumer =
        Consumer::new(Cluster::new(ClusterOptions::new(Vec::new())), ConsumerOptions::default());
    consumer.assign([(TopicPartition::new("t", 0), StartAt::Offset(50))]);
    let fault = consumer.poll(Duration::from_secs(5)).await.expect_err("nothing to connect to");
    assert_eq!(fault.to_string(), "INVALID_CONFIG: the list of bootstrap servers is empty");
}

async fn read(broker: &Broker, start: StartAt, reset: OffsetReset) -> Result<Vec<i64>, ErrorCode> {
    let options = ConsumerOptions { offset_reset: reset, ..ConsumerOptions::default() };
    let mut consumer = Consumer::new(broker.cluster(), options);
    consumer.assign([(TopicPartition::new("t", 0), start)]);
    let records = consumer.poll(Duration::from_secs(10)).await;
    let records = records.map_err(|fault| fault.error_code().expect("a code"))?;
    let next = consumer.positions()[&TopicPartition::new("t", 0)];
    assert_eq!(next, records.back().map(|last| last.offset + 1));
    Ok(records.iter().map(|record| record.offset).collect())
}

#[tokio::test]
async fn an_offset_out_of_range_is_reset_or_an_error() {
    let earliest = OffsetReset::To(OffsetSpec::Earliest);
    let broker = leader(vec![ErrorCode::OffsetOutOfRange]).await;
    assert_eq!(read(&broker, StartAt::Offset(3), earliest).await, Ok(vec![50, 51]));
    let broker = leader(vec![ErrorCode::OffsetOutOfRange]).await;
    let refused = read(&broker, StartAt::Offset(3), OffsetReset::Fail).await;
    assert_eq!(refused, Err(ErrorCode::OffsetOutOfRange));
}

#[tokio::test]
async fn reading_begins_in_the_middle_of_a_batch() {
    let broker = leader(vec![]).await;
    assert_eq!(read(&broker, StartAt::Offset(51), OffsetReset::Fail).await, Ok(vec![51]));
}

#[tokio::test]
async fn errors_of_a_former_leader_refresh_metadata() {
    let codes = [ErrorCode::NotLeaderOrFollower, ErrorCode::FencedLeaderEpoch, ErrorCode::UnknownTopicId];
    let broker = leader(codes.to_vec()).await;
    let start = StartAt::Spec(OffsetSpec::Earliest);
    assert_eq!(read(&broker, start, OffsetReset::Fail).await, Ok(vec![50, 51]));
    assert!(broker.asked(&[ApiKey::Metadata]).len() >= 3);
    let fetch: FetchRequest = broker.asked(&[ApiKey::Fetch])[0].read();
    assert_eq!(fetch.topics[0].partitions[0].current_leader_epoch, 5);
}

#[tokio::test]
async fn a_failed_authorization_is_an_error() {
    let broker = leader(vec![ErrorCode::TopicAuthorizationFailed]).await;
    let refused = read(&broker, StartAt::Offset(50), OffsetReset::Fail).await;
    assert_eq!(refused, Err(ErrorCode::TopicAuthorizationFailed));
}
