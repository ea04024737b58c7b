//! Settings, quotas and features.

use std::collections::BTreeMap;

use klamm_client::admin::{
    AclFilter, ConfigChanges, ConfigResource, ConfigSource, FeatureUpdates, NewToken, QuotaChanges,
    QuotaEntity, QuotaName,
};
use klamm_client::{Admin, ErrorKind, Result};

use super::support::{Administered, refused, spawned, until};

#[tokio::test]
async fn settings_quotas_and_features() -> Result<()> {
    spawned(async {
        let dev = Administered::start();
        configure_a_topic(&dev).await?;
        configure_other_resources(&dev.admin).await?;
        set_quotas(&dev).await?;
        update_features(&dev.admin).await?;
        refused(dev.admin.list_acls(&AclFilter::all()).await, "SECURITY_DISABLED", "ACLs");
        refused(
            dev.admin.create_token(NewToken::new()).await,
            "DELEGATION_TOKEN_REQUEST_NOT_ALLOWED",
            "token",
        );
        Ok(())
    })
    .await
}

/// Waits until a setting has this value, and returns its source.
async fn source_of(admin: &Admin, resource: &ConfigResource, name: &str, value: &str) -> ConfigSource {
    let entry = || async { Ok(admin.describe_configs(resource).await?.remove(name)) };
    let entry =
        until(entry, |entry| entry.as_ref().is_some_and(|entry| entry.value.as_deref() == Some(value)));
    entry.await.expect("found").source
}

async fn configure_a_topic(dev: &Administered) -> Result<()> {
    let (admin, topic) = (&dev.admin, &ConfigResource::topic("t"));
    let error = refused(admin.describe_configs(topic).await, "UNKNOWN_TOPIC_OR_PARTITION", "topic t");
    assert_eq!(error.topic(), Some("t"));
    dev.partition("t").await?;
    admin.alter_configs(topic, ConfigChanges::new().set("segment.ms", 99_999).validate_only()).await?;
    let invalid = ConfigChanges::new().set("segment.ms", 99_999).set("retention.ms", "long");
    assert!(!format!("{invalid:?}").contains("long"));
    assert_eq!(
        refused(admin.alter_configs(topic, invalid).await, "INVALID_CONFIG", "topic t").kind(),
        ErrorKind::Config
    );
    admin
        .alter_configs(
            topic,
            ConfigChanges::new().set("retention.ms", 5000).append("cleanup.policy", "compact"),
        )
        .await?;
    assert_eq!(source_of(admin, topic, "cleanup.policy", "delete,compact").await, ConfigSource::Topic);
    assert!(dev.tool("kafka-configs --describe --topic t").contains("retention.ms=5000"));
    let settings = admin.describe_configs(topic).await?;
    assert_eq!(settings["segment.ms"].source, ConfigSource::Default);
    let synonyms: Vec<_> =
        settings["cleanup.policy"].synonyms.iter().map(|it| (it.name.as_str(), it.source)).collect();
    assert_eq!(
        synonyms,
        [("cleanup.policy", ConfigSource::Topic), ("log.cleanup.policy", ConfigSource::Default)]
    );
    admin
        .alter_configs(
            topic,
            ConfigChanges::new().delete("retention.ms").subtract("cleanup.policy", "delete"),
        )
        .await?;
    source_of(admin, topic, "cleanup.policy", "compact").await;
    assert_eq!(source_of(admin, topic, "retention.ms", "604800000").await, ConfigSource::Default);
    Ok(())
}

async fn configure_other_resources(admin: &Admin) -> Result<()> {
    let (group, metrics) = (ConfigResource::Group("g".into()), ConfigResource::ClientMetrics("m".into()));
    let (broker, loggers) = (ConfigResource::Broker(1), ConfigResource::BrokerLogger(1));
    for (resource, name, value, source) in [
        (&ConfigResource::AllBrokers, "log.retention.ms", "70000", ConfigSource::AllBrokers),
        (&broker, "log.retention.ms", "80000", ConfigSource::Broker),
        (&loggers, "kafka.log.LogManager", "WARN", ConfigSource::BrokerLogger),
        (&metrics, "interval.ms", "60000", ConfigSource::ClientMetrics),
        (&group, "consumer.session.timeout.ms", "50000", ConfigSource::Group),
    ] {
        admin.alter_configs(resource, ConfigChanges::new().set(name, value)).await?;
        assert_eq!(source_of(admin, resource, name, value).await, source);
    }
    let settings = admin.describe_configs(&broker).await?;
    assert_eq!((settings["node.id"].source, settings["node.id"].is_read_only), (ConfigSource::Static, true));
    assert!(settings["ssl.key.password"].is_sensitive);
    assert_eq!(
        admin.list_config_resources().await?,
        [ConfigResource::topic("t"), broker, loggers, metrics, group]
    );
    Ok(())
}

async fn set_quotas(dev: &Administered) -> Result<()> {
    let admin = &dev.admin;
    let (alice, importer) =
        (QuotaEntity::user("alice"), QuotaEntity::user("alice").and_client_id("importer"));
    let mut expected = BTreeMap::new();
    for (entity, name, value) in [
        (&alice, "producer_byte_rate", 1e6),
        (&importer, "request_percentage", 12.5),
        (&QuotaEntity::client_id(QuotaName::Default), "consumer_byte_rate", 2e6),
        (&QuotaEntity::ip("10.0.0.7"), "connection_creation_rate", 5.0),
    ] {
        let quotas = BTreeMap::from([(name.to_owned(), value)]);
        admin.alter_quotas(entity, QuotaChanges::new().set(name, value)).await?;
        until(|| admin.describe_quotas(entity), |described| *described == quotas).await;
        expected.insert(entity.clone(), quotas);
    }
    let printed = dev.tool("kafka-configs --describe --user alice --client importer");
    assert!(printed.contains("request_percentage=12.5"), "{printed}");
    assert_eq!(admin.describe_quotas(&alice).await?, expected[&alice]);
    refused(
        admin.alter_quotas(&alice, QuotaChanges::new().set("speed", 1)).await,
        "INVALID_REQUEST",
        "user alice",
    );
    let mixed = QuotaEntity::ip("10.0.0.7").and_client_id("importer");
    refused(admin.describe_quotas(&mixed).await, "INVALID_REQUEST", "ip 10.0.0.7");
    admin.alter_quotas(&importer, QuotaChanges::new().delete("request_percentage").validate_only()).await?;
    admin.alter_quotas(&alice, QuotaChanges::new().delete("producer_byte_rate")).await?;
    expected.remove(&alice);
    until(|| admin.list_quotas(), |listed| *listed == expected).await;
    assert!(admin.describe_quotas(&alice).await?.is_empty());
    Ok(())
}

async fn update_features(admin: &Admin) -> Result<()> {
    const GROUP: &str = "group.version";
    let before = admin.describe_features().await?;
    assert_eq!((before.finalized[GROUP], &before.supported[GROUP]), (1, &(0..=1)));
    for invalid in [FeatureUpdates::new().upgrade(GROUP, 0), FeatureUpdates::new().upgrade(GROUP, 99)] {
        refused(admin.update_features(invalid).await, "INVALID_UPDATE_VERSION", GROUP);
    }
    admin
        .update_features(FeatureUpdates::new().unsafe_downgrade("transaction.version", 0).validate_only())
        .await?;
    admin.update_features(FeatureUpdates::new().downgrade(GROUP, 0)).await?;
    let after = until(|| admin.describe_features(), |features| !features.finalized.contains_key(GROUP)).await;
    assert!(after.epoch > before.epoch);
    admin.update_features(FeatureUpdates::new().upgrade(GROUP, 1)).await?;
    until(|| admin.describe_features(), |features| features.finalized == before.finalized).await;
    Ok(())
}
