//! Transactions and their producers.

use std::time::Duration;

use klamm_client::admin::{OffsetSpec, TransactionFilter, TransactionState};
use klamm_client::{Admin, ErrorKind, KafkaProducer, ProducerRecord, Result, TopicPartition};

use super::support::{Administered, refused, spawned, until};

#[tokio::test]
async fn transactions_are_described_fenced_and_aborted() -> Result<()> {
    spawned(async {
        let dev = Administered::start();
        let (admin, partition) = (&dev.admin, dev.partition("t").await?);
        refused(admin.describe_transaction("first").await, "TRANSACTIONAL_ID_NOT_FOUND", "first");
        let (mut first, _second) = (open(&dev, "first").await?, open(&dev, "second").await?);
        let producer_id = describe(&dev, &partition).await?;
        list(admin, producer_id).await?;
        admin.fence_producer("first").await?;
        assert_eq!(first.commit_transaction().await.expect_err("fenced").kind(), ErrorKind::Fenced);
        until(|| admin.list_offset(&partition, OffsetSpec::LastStable), |end| end.offset == 1).await;
        abort(admin, &partition).await
    })
    .await
}

async fn open(dev: &Administered, id: &str) -> Result<KafkaProducer<str, str>> {
    let config = dev.config.clone().set("transactional.id", id).set("transaction.timeout.ms", 600_000);
    let mut producer = KafkaProducer::new(&config)?;
    producer.init_transactions().await?;
    producer.begin_transaction()?;
    producer.send(ProducerRecord::new("t").value("v")).await?;
    Ok(producer)
}

async fn describe(dev: &Administered, partition: &TopicPartition) -> Result<i64> {
    let first = dev.admin.describe_transaction("first").await?;
    assert_eq!(
        (first.state, first.timeout, first.coordinator.id),
        (TransactionState::Ongoing, Duration::from_secs(600), 1)
    );
    assert_eq!(first.partitions, std::slice::from_ref(partition));
    let printed = dev.tool("kafka-transactions describe --transactional-id first");
    assert!(printed.contains(&first.start_ms.expect("open").to_string()), "{printed}");
    let producers = dev.admin.describe_producers(partition).await?;
    let starts: Vec<_> = producers.iter().map(|it| (it.transaction_start_offset, it.last_sequence)).collect();
    assert_eq!(starts, [(Some(0), Some(0)), (Some(1), Some(0))]);
    assert_eq!((producers[0].id, producers[0].epoch), (first.producer_id, first.producer_epoch));
    assert_eq!(dev.admin.list_offset(partition, OffsetSpec::LastStable).await?.offset, 0);
    assert_eq!(dev.admin.list_offset(partition, OffsetSpec::Latest).await?.offset, 2);
    Ok(first.producer_id)
}

async fn list(admin: &Admin, first_producer: i64) -> Result<()> {
    let all = TransactionFilter::all;
    for (filter, expected) in [
        (all(), vec!["first", "second"]),
        (all().producer_id(first_producer), vec!["first"]),
        (all().id_pattern("s.*"), vec!["second"]),
        (all().older_than(Duration::from_secs(86_400)), vec![]),
    ] {
        let listed = admin.list_transactions(&filter).await?;
        assert_eq!(listed.iter().map(|it| &it.transactional_id).collect::<Vec<_>>(), expected, "{filter:?}");
        assert!(listed.iter().all(|it| it.state == TransactionState::Ongoing));
    }
    refused(admin.list_transactions(&all().id_pattern("(")).await, "INVALID_REGULAR_EXPRESSION", "broker 1");
    Ok(())
}

async fn abort(admin: &Admin, partition: &TopicPartition) -> Result<()> {
    let producers = admin.describe_producers(partition).await?;
    let mut outdated = producers[0].clone();
    assert_eq!(outdated.transaction_start_offset, None);
    outdated.epoch -= 1;
    refused(admin.abort_transaction(&outdated).await, "INVALID_PRODUCER_EPOCH", "t-0");
    admin.abort_transaction(&producers[1]).await?;
    until(|| admin.list_offset(partition, OffsetSpec::LastStable), |end| end.offset == 4).await;
    Ok(())
}
