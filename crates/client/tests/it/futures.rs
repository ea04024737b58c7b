//! Clients and their futures can move between threads.

use std::time::Duration;

use klamm_client::{Config, ErrorKind, KafkaConsumer, KafkaProducer, ProducerRecord, TopicPartition};

#[tokio::test]
async fn every_call_can_be_spawned() {
    let config = Config::new("localhost:1").set("max.block.ms", 0);
    let (mut producer, mut consumer) = (
        KafkaProducer::<str, str>::new(&config).unwrap(),
        KafkaConsumer::<String, String>::new(&config).unwrap(),
    );
    let calls = tokio::spawn(async move {
        let errors = [
            producer.send(ProducerRecord::new("t").value("v")).await.err(),
            producer.init_transactions().await.err(),
            producer.send_offsets_to_transaction(&consumer).await.err(),
            producer.commit_transaction().await.err(),
            producer.abort_transaction().await.err(),
            consumer.recv().await.err(),
            consumer.poll(Duration::MAX).await.err(),
            consumer.commit().await.err(),
            consumer.commit_offsets([(TopicPartition::new("t", 0), 1)]).await.err(),
            consumer.committed().await.err(),
        ];
        producer.flush().await.and(producer.close().await).and(consumer.close().await).unwrap();
        errors.map(|error| error.unwrap().kind())
    });
    use ErrorKind::{Config as Setting, Timeout, Usage};
    assert_eq!(
        calls.await.unwrap(),
        [Timeout, Usage, Setting, Usage, Usage, Usage, Usage, Setting, Setting, Setting]
    );
}
