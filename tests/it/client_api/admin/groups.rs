//! Groups, their members and their offsets.

use std::collections::BTreeMap;

use klamm_client::admin::{GroupState, GroupType};
use klamm_client::{
    CommittedOffset, ErrorKind, KafkaConsumer, KafkaProducer, ProducerRecord, Result, TopicPartition,
};

use super::support::{Administered, refused, spawned, until};

#[tokio::test]
async fn groups_with_their_members_and_offsets() -> Result<()> {
    spawned(async {
        let dev = Administered::start();
        let partition = dev.partition("t").await?;
        KafkaProducer::<str, str>::new(&dev.config)?.send(ProducerRecord::new("t").value("v")).await?;
        change_offsets(&dev, &partition).await?;
        for (group, group_type) in [("classic", GroupType::Classic), ("consumer", GroupType::Consumer)] {
            let consumer = member(&dev, group).await?;
            describe(&dev, group, group_type, &partition).await?;
            consumer.close().await?;
            remove_members(&dev, group).await?;
        }
        Ok(())
    })
    .await
}

async fn change_offsets(dev: &Administered, partition: &TopicPartition) -> Result<()> {
    let admin = &dev.admin;
    assert_eq!(
        refused(admin.describe_group("g").await, "GROUP_ID_NOT_FOUND", "group g").kind(),
        ErrorKind::NotFound
    );
    assert!(admin.list_group_offsets("g").await?.is_empty());
    let (offset, missing) = (CommittedOffset::new(1, "note"), TopicPartition::new("t", 1));
    let results = admin
        .alter_group_offsets("g", [(partition.clone(), offset.clone()), (missing.clone(), 0.into())])
        .await?;
    let error = refused(results.all(), "UNKNOWN_TOPIC_OR_PARTITION", "group g for t-1");
    assert_eq!(error.topic_partition(), Some(missing));
    assert_eq!(admin.list_group_offsets("g").await?, BTreeMap::from([(partition.clone(), offset)]));
    assert_eq!(dev.tool("kafka-consumer-groups --list"), "g\n");
    admin.delete_group_offsets("g", [partition.clone()]).await?.all()?;
    assert!(admin.list_group_offsets("g").await?.is_empty());
    admin.delete_group("g").await?;
    refused(admin.delete_group("g").await, "GROUP_ID_NOT_FOUND", "group g");
    refused(admin.delete_group_offsets("g", [partition.clone()]).await, "GROUP_ID_NOT_FOUND", "group g");
    Ok(())
}

/// A static member, which stays in its group when it is closed. The group is named after its protocol.
async fn member(dev: &Administered, group: &str) -> Result<KafkaConsumer<String, String>> {
    let config =
        dev.config.clone().set("group.id", group).set("group.protocol", group).set("client.id", "reader");
    let config = config
        .set("group.instance.id", "one")
        .set("auto.offset.reset", "earliest")
        .set("enable.auto.commit", false);
    let mut consumer = KafkaConsumer::new(&config)?;
    consumer.subscribe(["t"])?;
    consumer.recv().await?;
    Ok(consumer)
}

async fn describe(
    dev: &Administered,
    id: &str,
    group_type: GroupType,
    partition: &TopicPartition,
) -> Result<()> {
    let admin = &dev.admin;
    let group = until(|| admin.describe_group(id), |group| group.state == GroupState::Stable).await;
    assert_eq!((group.group_type, group.coordinator.id, group.members.len()), (group_type, 1, 1));
    assert!(group.assignor.is_some());
    let (member, is_new) = (&group.members[0], group_type == GroupType::Consumer);
    assert_eq!((member.instance_id.as_deref(), member.client_id.as_str()), (Some("one"), "reader"));
    assert_eq!(member.assignment, std::slice::from_ref(partition));
    assert_eq!(member.target_assignment, is_new.then(|| member.assignment.clone()));
    assert_eq!((member.epoch, group.epoch.is_some()), (group.epoch, is_new));
    assert!(
        dev.tool(&format!("kafka-consumer-groups --describe --members --group {id}")).contains(&member.id)
    );
    let groups = admin.list_groups().await?;
    let listed: Vec<_> = groups
        .iter()
        .map(|it| (it.id.as_str(), it.group_type, it.state, it.protocol_type.as_str()))
        .collect();
    assert_eq!(listed, [(id, group_type, GroupState::Stable, "consumer")]);
    refused(admin.delete_group(id).await, "NON_EMPTY_GROUP", id);
    refused(
        admin.alter_group_offsets(id, [(partition.clone(), 0)]).await?.all(),
        "UNKNOWN_MEMBER_ID",
        "has members",
    );
    refused(
        admin.delete_group_offsets(id, [partition.clone()]).await?.all(),
        "GROUP_SUBSCRIBED_TO_TOPIC",
        "t-0",
    );
    Ok(())
}

async fn remove_members(dev: &Administered, id: &str) -> Result<()> {
    let admin = &dev.admin;
    for result in
        [admin.remove_static_member(id, "other").await, admin.remove_group_member(id, "other").await]
    {
        let error = result.expect_err("no such member");
        assert!(
            error.kind() == ErrorKind::NotFound && error.to_string().contains("member other"),
            "{error:?}"
        );
    }
    admin.remove_static_member(id, "one").await?;
    until(|| admin.describe_group(id), |group| group.state == GroupState::Empty).await;
    member(dev, id).await?.close().await?;
    admin.remove_group_member(id, &admin.describe_group(id).await?.members[0].id).await?;
    until(|| admin.describe_group(id), |group| group.state == GroupState::Empty).await;
    admin.delete_group(id).await
}
