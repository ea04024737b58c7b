//! When regular expressions are matched with all topics, and what follows (Kafka:
//! `GroupMetadataManager.maybeUpdateRegularExpressions`, `handleRegularExpressionsResult`). All expressions of a group are
//! matched together, so that the group gets one new epoch. The caller does it outside of the coordinator, with the rights
//! of the client that has sent the heartbeat.

use std::collections::BTreeMap;

use klamm_base::Now;

use super::group::ConsumerGroup;
use super::record::ConsumerRecord;
use super::write;
use crate::group::contract::GroupLimits;
use crate::group::metadata::GroupMetadata;
use crate::group::records::consumer::ConsumerGroupRegularExpressionValue;

/// Minimum time between two matches; one that takes longer is given up.
pub const INTERVAL_MS: i64 = 10_000;

/// The expressions of the group if they must be matched now: some are new, there are new topics, or the last match is old.
/// `old` and `new` are the expressions of the member before and now.
pub fn due(
    group: &ConsumerGroup,
    limits: &GroupLimits,
    old: Option<&str>,
    new: Option<&str>,
    is_unknown: bool,
    now: Now,
) -> Vec<String> {
    let last = group.regexes().values().next();
    let since_ms = last.map(|matched| now.wall_ms.saturating_sub(matched.timestamp));
    if since_ms.is_some_and(|since_ms| since_ms <= INTERVAL_MS) {
        return Vec::new();
    }
    let mut readers = group.subscriptions().regexes.clone();
    if let Some(new) = new {
        *readers.entry(new.to_owned()).or_default() += 1;
    }
    if let Some(old) = old
        && let Some(count) = readers.get_mut(old)
    {
        *count -= 1;
    }
    let subscribed: Vec<String> =
        readers.into_iter().filter(|(_, count)| *count > 0).map(|(regex, _)| regex).collect();
    let is_due = is_unknown
        || subscribed.len() != group.regexes().len()
        || last.map_or(0, |matched| matched.version) < limits.metadata.topics_created_at()
        || since_ms.is_none_or(|since_ms| since_ms > i64::from(limits.consumer.regex_refresh_interval_ms));
    if is_due { subscribed } else { Vec::new() }
}

/// Records for new matches, and for a new epoch if the group reads other topics now.
pub fn matched(
    group: &ConsumerGroup,
    matches: BTreeMap<String, ConsumerGroupRegularExpressionValue>,
    metadata: &dyn GroupMetadata,
) -> Vec<ConsumerRecord> {
    let mut subscriptions = group.subscriptions().clone();
    let mut records = Vec::new();
    let mut is_changed = false;
    for (regex, matched) in matches {
        // All its readers may have left meanwhile.
        if !subscriptions.regexes.contains_key(&regex) {
            continue;
        }
        let before = group.regexes().get(&regex).map_or(&[][..], |before| &before.topics);
        if before != matched.topics {
            is_changed = true;
            subscriptions.remove_matches(before);
            subscriptions.add_matches(&matched.topics);
        }
        records.push(write::regex(&group.group_id, &regex, Some(matched)));
    }
    let hash = ConsumerGroup::hash_of(&subscriptions, metadata);
    if is_changed || hash != group.metadata_hash {
        records.push(write::group(&group.group_id, group.next_epoch(), hash));
    }
    records
}
