//! Share groups: partitions that a limit blocks, and settings of Klamm's queues that cannot work.

use std::time::Duration;

use klamm_base::{SortedMap, SortedSet, TopicPartition};
use klamm_client_core::admin::configs::ResourceType;
use klamm_client_core::admin::share_groups::{offsets_in, offsets_request};
use klamm_client_core::runtime::concurrent::join_all;
use klamm_client_core::{ClientFault, Connection};
use klamm_config::Properties;
use klamm_wire::describe_share_group_offsets::ShareRecordCounts;
use klamm_wire::{ApiKey, ListGroupsRequest};

use super::brokers::Broker;
use super::check::Check;
use super::requests;
use crate::output::units::{count, duration};

const NAME: &str = "share groups";
const PREFIX: &str = "klamm.share.";
/// The defaults of `klamm.share.delay.max.ms` and `klamm.share.retry.backoff.max.ms`.
const DELAY_MAX_MS: u64 = 604_800_000;
const BACKOFF_MAX_MS: u64 = 900_000;
/// The first version of ListGroups with types.
const FIRST_WITH_TYPES: i16 = 5;

/// The partitions of each group, with their counts if the leader reports some.
type Groups = SortedMap<String, Vec<(TopicPartition, Option<ShareRecordCounts>)>>;

/// Checks the share group `only`, or all that the user may describe. Without any, there is no check.
pub async fn examine(brokers: &[Broker], only: Option<&str>) -> Vec<Check> {
    let (mut groups, mut checks) = (Groups::new(), Vec::new());
    let asked = join_all(brokers.iter().map(|broker| coordinated(&broker.connection, only)).collect()).await;
    for (broker, found) in brokers.iter().zip(asked) {
        match found {
            Ok(found) => groups.extend(found),
            Err(fault) => checks.push(Check::unknown(NAME, format_args!("broker {}: {fault}", broker.id))),
        }
    }
    let (Some(first), false) = (brokers.first(), groups.is_empty()) else { return checks };
    for (id, partitions) in &groups {
        checks.extend(
            partitions.iter().flat_map(|(partition, counts)| of_counts(id, partition, counts.as_ref()?)),
        );
    }
    checks.extend(of_settings(brokers, &first.connection, &groups).await);
    if checks.is_empty() {
        checks.push(Check::ok(NAME, format_args!("no problem found in {}", count(groups.len(), "group"))));
    }
    checks
}

/// The share groups that a broker coordinates.
async fn coordinated(connection: &Connection, only: Option<&str>) -> Result<Groups, ClientFault> {
    let mut groups = Groups::new();
    if connection.ranges().at_least(ApiKey::ListGroups, FIRST_WITH_TYPES).is_err() {
        return Ok(groups);
    }
    let request = ListGroupsRequest { types_filter: vec!["share".to_owned()], ..Default::default() };
    let listed = connection.call(&request).await?.groups;
    let ids =
        listed.iter().map(|group| group.group_id.as_str()).filter(|id| only.is_none_or(|only| only == *id));
    let ids = Vec::from_iter(ids);
    if ids.is_empty() {
        return Ok(groups);
    }
    for group in connection.call(&offsets_request(&ids, true)).await?.groups {
        let id = group.group_id.clone();
        let partitions = offsets_in(group)?.into_iter();
        groups.insert(
            id,
            partitions.map(|(id, state)| (id, state.ok().and_then(|mut it| it.counts.pop()))).collect(),
        );
    }
    Ok(groups)
}

fn of_counts(id: &str, partition: &TopicPartition, counts: &ShareRecordCounts) -> Option<Check> {
    let ShareRecordCounts { blocked_by: limit, blocked_offset: offset, expired, invalid_headers, .. } =
        counts;
    let (evidence, remedy) = if !limit.is_empty() {
        (
            format!(
                "{partition} is blocked for {id} by the limit on {limit}; offset {offset} is the oldest unfinished one"
            ),
            "Later records are late, not lost. Let the consumers finish the oldest records, or raise the setting. Records \
             with long delays can go to a topic of their own.",
        )
    } else if *expired > 0 {
        (
            format!(
                "retention or compaction has removed {} of {partition} that {id} had not finished",
                count(expired, "record")
            ),
            "Raise the topic's retention above the longest delay, and do not compact a topic that is a queue.",
        )
    } else if *invalid_headers > 0 {
        (
            format!(
                "{id} has ignored the header klamm.deliver.at of {} in {partition}",
                count(invalid_headers, "record")
            ),
            "The header's value must be the milliseconds since 1970, in decimal digits.",
        )
    } else {
        return None;
    };
    Some(Check::warning(NAME, evidence, remedy))
}

/// Kafka's brokers drop the settings that they do not know, so a broker that lacks them is one of Kafka.
async fn of_settings(brokers: &[Broker], any: &Connection, groups: &Groups) -> Vec<Check> {
    let (ids, mut checks) = (Vec::from_iter(groups.keys().cloned()), Vec::new());
    let asked = brokers.iter().map(|broker| requests::group_settings(&broker.connection, &ids, PREFIX));
    let by_broker = join_all(asked.collect()).await;
    for (id, partitions) in groups {
        let known = brokers
            .iter()
            .zip(&by_broker)
            .filter_map(|(broker, all)| Some((broker.id, all.as_ref().ok()?.get(id)?)));
        let (lacking, having): (Vec<_>, Vec<_>) = known.partition(|(_, settings)| settings.is_empty());
        let Some((_, settings)) = having.first() else {
            let unknown =
                || Check::unknown(NAME, format_args!("this user may not describe the settings of {id}"));
            checks.extend(lacking.is_empty().then(unknown));
            continue;
        };
        if !lacking.is_empty() {
            checks.push(mixed(id, settings, lacking.iter().map(|(broker, _)| broker.to_string()).collect()));
        }
        let Some(wait) = longest_wait(settings) else { continue };
        for topic in SortedSet::from_iter(partitions.iter().map(|(partition, _)| &*partition.topic)) {
            let keys = ["retention.ms", "cleanup.policy"];
            checks.extend(match requests::configs(any, ResourceType::Topic, topic.to_owned(), &keys).await {
                Ok(of_topic) => retention(id, wait, topic, &of_topic),
                Err(fault) => Some(Check::unknown(NAME, format_args!("the retention of {topic}: {fault}"))),
            });
        }
    }
    checks
}

fn mixed(id: &str, settings: &Properties, brokers: Vec<String>) -> Check {
    let names = Vec::from_iter(settings.keys().map(String::as_str)).join(", ");
    let evidence = format!("{id} has {names}, which the JVM brokers ignore: {}", brokers.join(", "));
    let remedy = "In partitions that these brokers lead, all waiting records are delivered at once and without order. Move \
                  the leaders of the group's topics to brokers of Klamm, or finish the migration.";
    Check::warning(NAME, evidence, remedy)
}

/// The setting that lets a record wait longest, and that time in ms.
fn longest_wait(settings: &Properties) -> Option<(&'static str, u64)> {
    let get = |name: &'static str, default: u64| {
        (name, settings.get(name).and_then(|it| it.trim().parse().ok()).unwrap_or(default))
    };
    let has_schedule =
        settings.get("klamm.share.schedule.enable").is_some_and(|it| it.trim().eq_ignore_ascii_case("true"));
    let waits = [
        Some(get("klamm.share.delay.ms", 0)),
        has_schedule.then(|| get("klamm.share.delay.max.ms", DELAY_MAX_MS)),
        (get("klamm.share.retry.backoff.ms", 0).1 > 0)
            .then(|| get("klamm.share.retry.backoff.max.ms", BACKOFF_MAX_MS)),
    ];
    waits.into_iter().flatten().filter(|(_, ms)| *ms > 0).max_by_key(|(_, ms)| *ms)
}

fn retention(id: &str, (setting, wait_ms): (&str, u64), topic: &str, of_topic: &Properties) -> Option<Check> {
    let deletes = of_topic.get("cleanup.policy").is_none_or(|policy| policy.contains("delete"));
    let retention_ms: u64 =
        of_topic.get("retention.ms")?.parse().ok().filter(|ms| deletes && *ms < wait_ms)?;
    let [wait, retention] = [wait_ms, retention_ms].map(|ms| duration(Duration::from_millis(ms)));
    let evidence =
        format!("records of {id} can wait {wait} ({setting}), but {topic} keeps them for {retention}");
    let remedy = format!(
        "Records can be deleted before they are delivered. Raise the topic's retention.ms, or lower {setting}."
    );
    Some(Check::warning(NAME, evidence, remedy))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn properties(text: &str) -> Properties {
        klamm_config::parse_properties(text.replace(' ', "\n").as_bytes()).unwrap()
    }

    #[test]
    fn the_longest_wait_is_compared_with_the_retention() {
        let found = |group: &str, topic: &str| {
            let wait = longest_wait(&properties(&group.replace("K.", PREFIX)))?;
            retention("g", wait, "t", &properties(topic)).map(|check| check.evidence)
        };
        let expected = "records of g can wait 7d (klamm.share.delay.max.ms), but t keeps them for 1h";
        assert_eq!(
            found("K.schedule.enable=true K.delay.ms=5", "retention.ms=3600000").as_deref(),
            Some(expected)
        );
        assert!(found("K.retry.backoff.ms=1", "retention.ms=60000").is_some());
        assert_eq!(found("K.delay.max.ms=9999999 K.order=key", "retention.ms=1"), None);
        for topic in ["retention.ms=-1", "retention.ms=9", "retention.ms=1 cleanup.policy=compact"] {
            assert_eq!(found("K.delay.ms=9", topic), None, "{topic}");
        }
    }
}
