//! Tiered storage: brokers without it, the topic with its metadata, and settings of tiered topics.

use std::collections::{BTreeMap, BTreeSet};

use klamm_client_core::admin::configs::ResourceType;
use klamm_client_core::runtime::concurrent::join_all;
use klamm_client_core::{ClientFault, Connection};
use klamm_config::Properties;
use klamm_operations::brokers::layout::REMOTE_METADATA_TOPIC;
use klamm_operations::configs::REMOTE_STORAGE_ENABLE;
use klamm_wire::metadata::MetadataResponseTopic;

use super::brokers::Broker;
use super::check::Check;
use super::cluster::{cause, is_missing, unavailable};
use super::copy_lag;
use super::requests;
use super::tiered_topic::{NAME, TieredTopic, is_true, named, number};
use crate::output::units::count;

const SWITCH: &str = "remote.log.storage.system.enable";
const UNCLEAN: &str = "unclean.leader.election.enable";
/// Number of replicas that the metadata topic should have, if there are enough brokers.
const REPLICAS_MIN: usize = 3;

/// Checks the topic `only`, or all that the user may describe. Without tiered topics, there is no check.
pub async fn examine(brokers: &[Broker], only: Option<&str>) -> Vec<Check> {
    let keys = [&[SWITCH][..], &copy_lag::INTERVALS].concat();
    let asked = brokers
        .iter()
        .map(|it| requests::configs(&it.connection, ResourceType::Broker, it.id.to_string(), &keys));
    let found = brokers.iter().zip(join_all(asked.collect()).await);
    let settings = BTreeMap::from_iter(found.filter_map(|(broker, found)| Some((broker.id, found.ok()?))));
    let has_store = settings.values().any(|it| is_true(it, SWITCH));
    // Asking for all topics would fill the brokers' logs with refusals for a user with few rights.
    let Some(first) = brokers.first().filter(|_| only.is_some() || !settings.is_empty()) else {
        return Vec::new();
    };
    let (topics, unread) = match TieredTopic::load(&first.connection, only).await {
        Ok((topics, 0)) => (topics, None),
        Ok((topics, refused)) => {
            (topics, Some(format!("the settings of {} need DescribeConfigs", count(refused, "topic"))))
        }
        Err(fault) => (Vec::new(), Some(format!("the settings of topics: {fault}"))),
    };
    let mut checks = Vec::from_iter(unread.filter(|_| has_store).map(|why| Check::unknown(NAME, why)));
    if topics.is_empty() {
        return checks;
    }
    let lacking = settings.iter().filter(|(_, it)| !is_true(it, SWITCH)).map(|(id, _)| *id);
    let lacking = BTreeSet::from_iter(lacking);
    checks.extend(lacking.iter().filter_map(|id| without_store(*id, &topics)));
    let unknown =
        |fault| vec![Check::unknown(NAME, format_args!("{REMOTE_METADATA_TOPIC}: {}", cause(&fault)))];
    checks.extend(of_metadata_topic(&first.connection, brokers.len()).await.unwrap_or_else(unknown));
    checks.extend(saving_nothing(&topics));
    for broker in brokers.iter().filter(|broker| !lacking.contains(&broker.id)) {
        checks.extend(copy_lag::examine(broker, settings.get(&broker.id), &topics).await);
    }
    if checks.is_empty() {
        checks.push(Check::ok(
            NAME,
            format_args!("no problem found in {}", count(topics.len(), "tiered topic")),
        ));
    }
    checks
}

fn without_store(broker: i32, topics: &[TieredTopic]) -> Option<Check> {
    let held =
        topics.iter().filter(|topic| topic.partitions.iter().any(|it| it.replica_nodes.contains(&broker)));
    let evidence = format!(
        "broker {broker} has no tiered storage, but replicas of {}",
        named(held.map(|it| it.name.clone()))?
    );
    let remedy = format!(
        "Such a broker copies nothing, cannot read remote records, and refuses its next start. Give it the store of the \
         other brokers (klamm.remote.storage.url, or {SWITCH} and the plug-in's settings) and restart it, or move these \
         replicas."
    );
    Some(Check::warning(NAME, evidence, remedy))
}

async fn of_metadata_topic(connection: &Connection, brokers: usize) -> Result<Vec<Check>, ClientFault> {
    let topic = match requests::topic(connection, REMOTE_METADATA_TOPIC).await {
        Err(fault) if is_missing(&fault) => {
            let remedy = "Nothing is copied until a broker has created it; the logs of the brokers say why they cannot. Start \
                          more brokers, or lower rlmm.config.remote.log.metadata.topic.replication.factor.";
            return Ok(vec![Check::warning(
                NAME,
                format_args!("{REMOTE_METADATA_TOPIC} does not exist"),
                remedy,
            )]);
        }
        topic => topic?,
    };
    let remedy = "Some partitions copy nothing, and their remote records may be unreadable. Start the brokers that have \
                  the replicas.";
    let mut checks = Vec::from_iter(match unavailable(connection, REMOTE_METADATA_TOPIC, &topic).await {
        Some(evidence) => Some(Check::failed(NAME, evidence, remedy)),
        None => lacking_replicas(&topic, brokers),
    });
    let keys = ["retention.ms", "retention.bytes", "cleanup.policy", UNCLEAN];
    match requests::configs(connection, ResourceType::Topic, REMOTE_METADATA_TOPIC.to_owned(), &keys).await {
        Ok(settings) => checks.extend(losing_metadata(&settings)),
        Err(fault) => checks.push(Check::unknown(
            NAME,
            format_args!("the settings of {REMOTE_METADATA_TOPIC}: {}", cause(&fault)),
        )),
    }
    Ok(checks)
}

fn lacking_replicas(topic: &MetadataResponseTopic, brokers: usize) -> Option<Check> {
    let wanted = REPLICAS_MIN.min(brokers);
    let all = count(topic.partitions.len(), "partition");
    let few = topic.partitions.iter().filter(|it| it.replica_nodes.len() < wanted).count();
    let behind = topic.partitions.iter().filter(|it| it.isr_nodes.len() < it.replica_nodes.len()).count();
    let (evidence, remedy) = match (few, behind) {
        (0, 0) => return None,
        (0, _) => (
            format!("replicas out of sync in {behind}"),
            "`klamm cluster health` names the brokers that are down or behind.".to_owned(),
        ),
        _ => (
            format!("fewer than {wanted} replicas in {few}"),
            format!("Run `klamm reassignment start {REMOTE_METADATA_TOPIC} -r {wanted}`."),
        ),
    };
    let remedy = format!("Remote segments cannot be read without their records in this topic. {remedy}");
    Some(Check::warning(NAME, format_args!("{REMOTE_METADATA_TOPIC} has {evidence} of {all}"), remedy))
}

fn losing_metadata(settings: &Properties) -> Option<Check> {
    let policy = settings.get("cleanup.policy").map_or("", String::as_str);
    let is_limited = |name| {
        policy.contains("delete") && number(settings, name).is_some_and(|it| (0..i64::MAX).contains(&it))
    };
    let rules = [
        ("retention.ms", is_limited("retention.ms"), "-1"),
        ("retention.bytes", is_limited("retention.bytes"), "-1"),
        ("cleanup.policy", policy.contains("compact"), "delete"),
        (UNCLEAN, is_true(settings, UNCLEAN), "false"),
    ];
    let (found, right): (Vec<_>, Vec<_>) = rules
        .into_iter()
        .filter(|(_, is_wrong, _)| *is_wrong)
        .map(|(name, _, right)| (format!("{name}={}", settings[name]), format!("{name}={right}")))
        .unzip();
    let remedy = format!(
        "Remote segments whose records are lost or refused in this topic can be neither read nor deleted. Run \
         `klamm config set topic {REMOTE_METADATA_TOPIC} {}`.",
        right.join(" ")
    );
    let evidence = format!("{REMOTE_METADATA_TOPIC} has {}", found.join(", "));
    (!found.is_empty()).then(|| Check::warning(NAME, evidence, remedy))
}

fn saving_nothing(topics: &[TieredTopic]) -> Option<Check> {
    let whole = topics.iter().filter(|topic| topic.copies() && topic.keeps_all_locally());
    let evidence =
        format!("the brokers' disks keep all records of {}", named(whole.map(|it| it.name.clone()))?);
    let remedy = format!(
        "{REMOTE_STORAGE_ENABLE} alone saves no space. Unless the store is only a backup, set local.retention.ms or \
         local.retention.bytes below the topic's retention."
    );
    Some(Check::warning(NAME, evidence, remedy))
}

#[cfg(test)]
mod tests {
    use klamm_wire::metadata::MetadataResponsePartition;

    use super::super::tiered_topic::example;
    use super::*;

    fn partition(replicas: &[i32], isr: &[i32]) -> MetadataResponsePartition {
        MetadataResponsePartition {
            replica_nodes: replicas.to_vec(),
            isr_nodes: isr.to_vec(),
            ..Default::default()
        }
    }

    #[test]
    fn only_a_broker_with_tiered_replicas_needs_a_store() {
        let topics = [TieredTopic { partitions: vec![partition(&[1, 2], &[1])], ..example("") }];
        assert_eq!(
            without_store(2, &topics).unwrap().evidence,
            "broker 2 has no tiered storage, but replicas of t"
        );
        assert!(without_store(3, &topics).is_none());
    }

    #[test]
    fn the_metadata_topic_needs_the_replicas_that_the_brokers_allow() {
        let found = |replicas: &[i32], isr: &[i32], brokers| {
            let topic =
                MetadataResponseTopic { partitions: vec![partition(replicas, isr)], ..Default::default() };
            lacking_replicas(&topic, brokers).map(|check| check.evidence)
        };
        assert_eq!((found(&[1], &[1], 1), found(&[1, 2, 3], &[1, 2, 3], 9)), (None, None));
        assert!(found(&[1], &[1], 2).unwrap().ends_with("fewer than 2 replicas in 1 of 1 partition"));
        assert!(found(&[1, 2, 3], &[1, 2], 2).unwrap().contains("out of sync"));
    }

    #[test]
    fn the_metadata_topic_must_keep_its_records() {
        let remedy = |settings| losing_metadata(&example(settings).settings).and_then(|check| check.remedy);
        assert_eq!(remedy("cleanup.policy=delete retention.ms=-1 retention.bytes=-1"), None);
        assert_eq!(remedy("cleanup.policy= retention.ms=5"), None);
        let all =
            remedy("cleanup.policy=compact,delete retention.bytes=5 unclean.leader.election.enable=true");
        assert!(
            all.unwrap()
                .ends_with("retention.bytes=-1 cleanup.policy=delete unclean.leader.election.enable=false`.")
        );
    }

    #[test]
    fn a_topic_saves_space_with_one_lower_local_limit() {
        for (settings, saves_nothing) in [
            ("retention.ms=9 local.retention.ms=-2 retention.bytes=-1 local.retention.bytes=-2", true),
            ("retention.ms=9 local.retention.ms=9", true),
            ("retention.ms=-1 local.retention.ms=9", false),
            ("retention.ms=9 local.retention.ms=-2 retention.bytes=-1 local.retention.bytes=5", false),
            ("retention.ms=9 local.retention.ms=-2 remote.log.copy.disable=true", false),
        ] {
            assert_eq!(saving_nothing(&[example(settings)]).is_some(), saves_nothing, "{settings}");
        }
    }
}
