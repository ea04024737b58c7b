//! Positions, pauses and errors of a consumer with assigned partitions.

use klamm_client::{CommittedOffset, ErrorKind, KafkaProducer, Offset, ProducerRecord};

use super::{Broker, MOMENT, Numbers, next, partition, patiently, take, values};

#[tokio::test]
async fn seeks_go_back_and_forward() {
    let broker = Broker::start();
    broker.fill("t", 1, 200).await;
    let (mut consumer, only) = (Numbers::new(&broker.config()).unwrap(), partition("t", 0));
    assert_eq!(next(&mut consumer).await.unwrap_err().kind(), ErrorKind::Usage);
    consumer.assign([only.clone()]).unwrap();
    for (to, first) in [
        (Offset::At(10), 10),
        (Offset::At(150), 150),
        (Offset::At(20), 20),
        (Offset::Beginning, 0),
        (Offset::Timestamp(1), 0),
    ] {
        consumer.seek(&only, to).unwrap();
        assert_eq!(take(&mut consumer, 2).await, [first, first + 1]);
        assert_eq!(consumer.position(&only), Some(i64::from(first) + 2));
    }
    consumer.seek(&only, Offset::End).unwrap();
    patiently(async || {
        assert_eq!(consumer.poll(MOMENT).await.unwrap(), []);
        consumer.position(&only).filter(|position| *position == 200)
    })
    .await;
    let error = consumer.seek(&partition("t", 1), Offset::End).unwrap_err();
    assert_eq!(error.to_string(), "cannot seek in t-1: it is not assigned to this consumer");
}

#[tokio::test]
async fn a_paused_partition_continues_where_it_was() {
    let broker = Broker::start();
    broker.fill("t", 2, 2000).await;
    let config = broker.config().set("max.partition.fetch.bytes", 1000);
    let mut consumer = Numbers::new(&config).unwrap();
    consumer.assign([partition("t", 0), partition("t", 1)]).unwrap();
    let first = take(&mut consumer, 1).await[0];
    let (paused, other) = (first % 2, 1 - first % 2);
    consumer.pause(&partition("t", paused)).unwrap();
    assert_eq!(consumer.paused(), [partition("t", paused)]);
    assert_eq!(take(&mut consumer, 1000).await, (other..2000).step_by(2).collect::<Vec<_>>());
    assert_eq!(values(consumer.poll(MOMENT * 5).await.unwrap()).count(), 0);
    consumer.resume(&partition("t", paused));
    assert_eq!(take(&mut consumer, 999).await, (first + 2..2000).step_by(2).collect::<Vec<_>>());
}

#[tokio::test]
async fn the_consumer_stays_at_a_record_that_it_cannot_deserialize() {
    let broker = Broker::start();
    broker.create("t", 1, &[]);
    let producer: KafkaProducer = KafkaProducer::new(&broker.config()).unwrap();
    for value in [&[0, 0, 0, 1][..], b"abc", &[0, 0, 0, 3]] {
        producer.enqueue(ProducerRecord::new("t").value(value)).await.unwrap();
    }
    producer.close().await.unwrap();
    let mut consumer = Numbers::new(&broker.config()).unwrap();
    consumer.assign([partition("t", 0)]).unwrap();
    assert_eq!(values(consumer.poll(super::PATIENCE).await.unwrap()).collect::<Vec<_>>(), [1]);
    for _ in 0..2 {
        let error = next(&mut consumer).await.unwrap_err();
        assert_eq!(
            error.to_string(),
            "cannot deserialize the value at offset 1 of t-0: i32 needs 4 bytes, and there are 3"
        );
        assert_eq!(
            (error.kind(), error.topic_partition(), error.offset()),
            (ErrorKind::Deserialization, Some(partition("t", 0)), Some(1))
        );
    }
    consumer.seek(&partition("t", 0), Offset::At(2)).unwrap();
    assert_eq!(take(&mut consumer, 1).await, [3]);
}

#[tokio::test]
async fn without_a_reset_errors_name_partition_and_offset() {
    let broker = Broker::start();
    broker.fill("t", 1, 5).await;
    let mut consumer = Numbers::new(&broker.config().set("auto.offset.reset", "none")).unwrap();
    let only = partition("t", 0);
    consumer.assign([only.clone()]).unwrap();
    let error = next(&mut consumer).await.unwrap_err();
    assert_eq!((error.kind(), error.topic_partition()), (ErrorKind::NoOffset, Some(only.clone())));
    consumer.seek(&only, Offset::At(99)).unwrap();
    let error = next(&mut consumer).await.unwrap_err();
    assert_eq!(
        (error.kind(), error.offset(), error.is_retriable()),
        (ErrorKind::OffsetOutOfRange, Some(99), false)
    );
    consumer.seek(&only, Offset::At(4)).unwrap();
    assert_eq!(take(&mut consumer, 1).await, [4]);
}

#[tokio::test]
async fn a_consumer_lists_the_partitions_of_a_topic() {
    let broker = Broker::start();
    broker.fill("t", 2, 1).await;
    let consumer = Numbers::new(&broker.config()).unwrap();
    assert_eq!(consumer.partitions_for("t").await.unwrap(), [partition("t", 0), partition("t", 1)]);
    let error = consumer.partitions_for("missing").await.unwrap_err();
    assert_eq!((error.kind(), error.topic()), (ErrorKind::NotFound, Some("missing")));
}

#[tokio::test]
async fn assigned_partitions_use_the_offsets_of_a_group() {
    let broker = Broker::start();
    broker.fill("t", 1, 10).await;
    let (config, only) = (broker.config().set("group.id", "g"), partition("t", 0));
    let mut consumer = Numbers::new(&config).unwrap();
    consumer.assign([only.clone()]).unwrap();
    assert_eq!(consumer.subscribe(["t"]).unwrap_err().kind(), ErrorKind::Usage);
    assert_eq!(take(&mut consumer, 3).await, [0, 1, 2]);
    consumer.unsubscribe().await.unwrap();
    consumer.assign([only.clone()]).unwrap();
    assert_eq!(take(&mut consumer, 1).await, [3], "only returned records were committed");
    consumer.commit_offsets([(only.clone(), CommittedOffset::new(7, "mine"))]).await.unwrap();
    assert_eq!(consumer.committed().await.unwrap()[&only], CommittedOffset::new(7, "mine"));
    consumer.seek_to_committed();
    assert_eq!(take(&mut consumer, 1).await, [7]);
    drop(consumer);
    let mut consumer = Numbers::new(&config).unwrap();
    consumer.subscribe(["t"]).unwrap();
    assert_eq!(take(&mut consumer, 1).await, [7], "a dropped consumer does not commit");
}

#[tokio::test]
async fn an_idle_consumer_does_not_repeat_its_partitions() {
    const PARTITIONS: i32 = 100;
    let broker = Broker::start();
    broker.fill("t", PARTITIONS, PARTITIONS).await;
    let mut consumer = Numbers::new(&broker.config()).unwrap();
    consumer.assign((0..PARTITIONS).map(|index| partition("t", index))).unwrap();
    take(&mut consumer, PARTITIONS as usize).await;
    let mut idle = async |requests| {
        let end = consumer.statistics().traffic.requests + requests;
        patiently(async || {
            consumer.poll(MOMENT).await.unwrap();
            Some(consumer.statistics().traffic).filter(|traffic| traffic.requests >= end)
        })
        .await
    };
    let (before, after) = (idle(3).await, idle(10).await);
    let bytes = after.bytes_sent - before.bytes_sent;
    assert!(bytes < (after.requests - before.requests) * 100, "{before:?} {after:?}");
}

#[tokio::test]
async fn the_lag_of_an_idle_partition_is_known_again_after_a_reset() {
    let broker = Broker::start();
    broker.fill("t", 1, 1).await;
    let (mut consumer, only) =
        (Numbers::new(&broker.config().set("group.id", "g")).unwrap(), partition("t", 0));
    consumer.assign([only.clone()]).unwrap();
    take(&mut consumer, 1).await;
    consumer.commit().await.unwrap();
    for _ in 0..3 {
        consumer.poll(MOMENT * 5).await.unwrap();
        consumer.seek_to_committed();
        let lag = patiently(async || consumer.poll(MOMENT).await.ok().and(consumer.lag(&only))).await;
        assert_eq!(lag, 0);
    }
}

#[tokio::test]
async fn a_backlog_does_not_hide_the_error_of_another_partition() {
    const RECORDS: i32 = 2000;
    let broker = Broker::start();
    broker.fill("t", 2, RECORDS).await;
    let config = broker.config().set("auto.offset.reset", "none").set("max.partition.fetch.bytes", 100);
    let mut consumer = Numbers::new(&config).unwrap();
    consumer.assign([partition("t", 0), partition("t", 1)]).unwrap();
    consumer.seek(&partition("t", 0), Offset::At(0)).unwrap();
    consumer.seek(&partition("t", 1), Offset::At(9999)).unwrap();
    let error = patiently(async || consumer.poll(MOMENT).await.err()).await;
    assert_eq!(error.topic_partition(), Some(partition("t", 1)));
    assert!(consumer.position(&partition("t", 0)) < Some(i64::from(RECORDS) / 4));
}
