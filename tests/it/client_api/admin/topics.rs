//! Topics, and the offsets of their partitions.

use klamm_client::admin::{NewPartitions, NewTopic, OffsetSpec};
use klamm_client::{Admin, ErrorKind, KafkaProducer, Offset, ProducerRecord, Result, TopicPartition};

use super::support::{Administered, refused, spawned, until};

#[tokio::test]
async fn topics_and_their_offsets() -> Result<()> {
    spawned(async {
        let dev = Administered::start();
        create(&dev).await?;
        refuse_invalid_topics(&dev.admin).await;
        enlarge_and_delete(&dev.admin).await?;
        let partition = look_up_offsets(&dev).await?;
        delete_records(&dev.admin, &partition).await?;
        fail_separately(&dev, partition).await
    })
    .await
}

async fn create(dev: &Administered) -> Result<()> {
    let admin = &dev.admin;
    let checked = admin.create_topic(NewTopic::new("checked").partitions(2).validate_only()).await?;
    assert_eq!((checked.id, checked.partitions), (None, Some(2)));
    let created = admin.create_topic(NewTopic::new("t").partitions(3).config("retention.ms", 12_345)).await?;
    assert_eq!((created.partitions, created.replication_factor), (Some(3), Some(1)));
    let topic = until(|| admin.describe_topic("t"), |topic| topic.partitions.len() == 3).await;
    assert_eq!((&topic.id, topic.is_internal), (&created.id, false));
    let last = &topic.partitions[2];
    assert_eq!(
        (&last.partition, last.leader, last.leader_epoch),
        (&TopicPartition::new("t", 2), Some(1), Some(0))
    );
    assert_eq!((&last.replicas, &last.isr), (&vec![1], &vec![1]));
    let listed: Vec<_> = admin.list_topics().await?.into_iter().map(|topic| (topic.name, topic.id)).collect();
    assert_eq!(listed, [("t".to_owned(), topic.id)]);
    let printed = dev.tool("kafka-topics --describe --topic t");
    assert!(
        printed.contains(&created.id.expect("an id")) && printed.contains("retention.ms=12345"),
        "{printed}"
    );
    Ok(())
}

async fn refuse_invalid_topics(admin: &Admin) {
    let error = refused(admin.create_topic(NewTopic::new("t")).await, "TOPIC_ALREADY_EXISTS", "topic t");
    assert_eq!((error.kind(), error.topic()), (ErrorKind::AlreadyExists, Some("t")));
    for (topic, code) in [
        (NewTopic::new("u u"), "INVALID_TOPIC_EXCEPTION"),
        (NewTopic::new("u").partitions(0), "INVALID_PARTITIONS"),
        (NewTopic::new("u").replication_factor(2), "INVALID_REPLICATION_FACTOR"),
        (NewTopic::new("u").replicas([[7]]), "INVALID_REPLICA_ASSIGNMENT"),
        (NewTopic::new("u").replicas([[1]]).partitions(1), "INVALID_REQUEST"),
        (NewTopic::new("u").config("retention.ms", "long").validate_only(), "INVALID_CONFIG"),
    ] {
        refused(admin.create_topic(topic).await, code, "topic u");
    }
    let error = refused(admin.describe_topic("u").await, "UNKNOWN_TOPIC_OR_PARTITION", "topic u");
    assert_eq!((error.kind(), error.topic()), (ErrorKind::NotFound, Some("u")));
}

async fn enlarge_and_delete(admin: &Admin) -> Result<()> {
    admin.add_partitions("t", NewPartitions::total(9).validate_only()).await?;
    admin.add_partitions("t", NewPartitions::total(5).replicas([[1], [1]])).await?;
    until(|| admin.describe_topic("t"), |topic| topic.partitions.len() == 5).await;
    refused(admin.add_partitions("t", NewPartitions::total(4)).await, "INVALID_PARTITIONS", "topic t");
    admin.delete_topic("t").await?;
    until(|| admin.list_topics(), Vec::is_empty).await;
    refused(admin.delete_topic("t").await, "UNKNOWN_TOPIC_OR_PARTITION", "topic t");
    Ok(())
}

async fn look_up_offsets(dev: &Administered) -> Result<TopicPartition> {
    dev.admin.create_topic(NewTopic::new("times").partitions(1).config("retention.ms", -1)).await?;
    let partition = TopicPartition::new("times", 0);
    let empty = dev.admin.list_offset(&partition, OffsetSpec::MaxTimestamp).await?;
    assert_eq!((empty.offset, empty.timestamp_ms), (0, None));
    let producer = KafkaProducer::<str, str>::new(&dev.config)?;
    for timestamp_ms in [1000, 2000, 4000, 3000] {
        producer.send(ProducerRecord::new("times").value("v").timestamp_ms(timestamp_ms)).await?;
    }
    for (spec, expected) in [
        (OffsetSpec::Earliest, (0, None)),
        (OffsetSpec::Latest, (4, None)),
        (OffsetSpec::Timestamp(-1), (0, Some(1000))),
        (OffsetSpec::Timestamp(1500), (1, Some(2000))),
        (OffsetSpec::Timestamp(4001), (4, None)),
        (OffsetSpec::MaxTimestamp, (2, Some(4000))),
    ] {
        let listed = dev.admin.list_offset(&partition, spec).await?;
        assert_eq!((listed.offset, listed.timestamp_ms), expected, "{spec:?}");
    }
    Ok(partition)
}

async fn delete_records(admin: &Admin, partition: &TopicPartition) -> Result<()> {
    let error =
        refused(admin.delete_records(partition, Offset::At(5)).await, "OFFSET_OUT_OF_RANGE", "times-0");
    assert_eq!(error.topic_partition().as_ref(), Some(partition));
    // In the request, -1 would delete everything.
    let negative = admin.delete_records(partition, Offset::At(-1)).await;
    assert_eq!(negative.expect_err("negative").kind(), ErrorKind::Usage);
    for (before, start) in [
        (Offset::Beginning, 0),
        (Offset::At(1), 1),
        (Offset::Timestamp(2500), 2),
        (Offset::Beginning, 2),
        (Offset::End, 4),
    ] {
        assert_eq!(admin.delete_records(partition, before).await?, start, "{before:?}");
        assert_eq!(admin.list_offset(partition, OffsetSpec::Earliest).await?.offset, start);
    }
    Ok(())
}

async fn fail_separately(dev: &Administered, partition: TopicPartition) -> Result<()> {
    let invalid = TopicPartition::new("u u", 0);
    let results = dev.admin.list_offsets([partition.clone(), invalid], OffsetSpec::Timestamp(0)).await;
    refused(results.clone().all(), "INVALID_TOPIC_EXCEPTION", "u u-0");
    let offsets: Vec<_> =
        results.into_iter().map(|(_, result)| result.ok().map(|listed| listed.offset)).collect();
    assert_eq!(offsets, [Some(4), None]);
    assert!(dev.admin.list_offsets([], OffsetSpec::Latest).await.all()?.is_empty());
    // A busy machine may not respond within the short time.
    let config = dev.config.clone().set("default.api.timeout.ms", 300).set("request.timeout.ms", 300);
    let (hasty, missing) = (Admin::new(&config)?, TopicPartition::new("times", 1));
    let failure =
        || async { Ok(hasty.list_offset(&missing, OffsetSpec::Latest).await.expect_err("missing")) };
    let error = until(failure, |error| error.kind() == ErrorKind::NotFound).await;
    assert_eq!(error.topic_partition(), Some(missing));
    Ok(())
}
