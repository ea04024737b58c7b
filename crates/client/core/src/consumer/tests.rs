//! Decisions of the consumer without a broker: assignments, truncated logs, missing topics.

use klamm_base::{ErrorCode, Uuid};

use super::collect::Fetched;
use super::leader::Asked;
use super::position::Leader;
use super::*;
use crate::ClusterOptions;

fn consumer(offset_reset: OffsetReset) -> Consumer {
    let cluster = Cluster::new(ClusterOptions::new(Vec::new()));
    Consumer::new(cluster, ConsumerOptions { offset_reset, ..ConsumerOptions::default() })
}

#[tokio::test]
async fn a_response_for_an_earlier_assignment_is_ignored() {
    let (mut consumer, partition) = (consumer(OffsetReset::Fail), TopicPartition::new("t", 0));
    consumer.assign([(partition.clone(), StartAt::Offset(5))]);
    let leader = Leader { topic_id: Uuid::ZERO, node: 0, epoch: 3 };
    let asked = Asked { leader, version: consumer.positions[&partition].version() };
    consumer.assign([]);
    consumer.assign([(partition.clone(), StartAt::Offset(100))]);
    let read =
        PartitionResponse::Read(Fetched::default(), Ends { high_watermark: 7, readable: 7 }, Uuid::ZERO);
    let result = Ok([(partition.clone(), Ok(read))].into());
    let answered = Answered { node: 0, asked: [(partition.clone(), asked)].into(), result };
    consumer.take_event(Ok(Event::Fetched(answered, Session::default())));
    assert_eq!(consumer.progress(&partition), Some((Some(100), Progress::default())));
}

#[tokio::test]
async fn a_truncated_log_is_an_error_without_an_offset_reset() {
    let partition = TopicPartition::new("t", 0);
    let end = EpochEnd { leader_epoch: 2, end_offset: 8 };
    let out_of_range = Some(ErrorCode::OffsetOutOfRange);
    for (reset, error, next) in
        [(OffsetReset::To(OffsetSpec::Latest), None, 8), (OffsetReset::Fail, out_of_range, 10)]
    {
        let mut consumer = consumer(reset);
        consumer.assign([(partition.clone(), StartAt::Behind { offset: 10, leader_epoch: 3 })]);
        let fault = consumer.validated(&partition, Some(end)).err();
        assert_eq!(fault.and_then(|fault| fault.error_code()), error);
        assert_eq!(consumer.positions()[&partition], Some(next));
    }
}

#[tokio::test]
async fn metadata_of_a_missing_topic_is_requested_after_the_backoff() {
    let mut consumer = consumer(OffsetReset::Fail);
    consumer.interest = Interest::Named(["t".to_owned()].into());
    let now = Instant::now();
    consumer.refresh.started(now);
    consumer.refresh.ended(now, true, consumer.cluster.options());
    let due = consumer.send_requests().expect("a request for metadata");
    assert!(due <= now + consumer.cluster.options().retry_backoff);
}

#[tokio::test]
async fn slow_or_failing_remote_storage_does_not_move_the_position() {
    use ErrorCode::{KafkaStorageError, ReplicaNotAvailable, UnknownServerError};
    let (mut consumer, partition) =
        (consumer(OffsetReset::To(OffsetSpec::Latest)), TopicPartition::new("t", 0));
    consumer.assign([(partition.clone(), StartAt::Offset(5))]);
    let empty =
        PartitionResponse::Read(Fetched::default(), Ends { high_watermark: 99, readable: 99 }, Uuid::ZERO);
    let errors = [ReplicaNotAvailable, KafkaStorageError, UnknownServerError]
        .map(|error| Err(ClientFault::refused(error)));
    for response in [Ok(empty)].into_iter().chain(errors) {
        let leader = Leader { topic_id: Uuid::ZERO, node: 0, epoch: 3 };
        let asked = Asked { leader, version: consumer.positions[&partition].version() };
        let result = Ok([(partition.clone(), response)].into());
        let answered = Answered { node: 0, asked: [(partition.clone(), asked)].into(), result };
        consumer.take_event(Ok(Event::Fetched(answered, Session::default())));
        assert!(consumer.fault.is_none());
        assert_eq!(consumer.positions()[&partition], Some(5));
    }
}
