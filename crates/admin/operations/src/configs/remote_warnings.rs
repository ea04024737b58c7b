//! Effects of a change of a topic's settings on remote storage.

use klamm_client_core::Cluster;
use klamm_client_core::admin::records::{IsolationLevel, OffsetSpec};

use super::describe::Settings;
use super::outcome::ChangedSetting;
use super::setting::ConfigValue;
use crate::brokers::layout::{Layout, REMOTE_METADATA_TOPIC};
use crate::brokers::offsets;

pub const REMOTE_STORAGE_ENABLE: &str = "remote.storage.enable";

const SWITCHED_OFF: &str = "All segments in remote storage will be deleted, and each partition will begin at its local \
                            start. To stop copying and keep them, set remote.log.copy.disable instead.";
const NOT_COPIED: &str = "New records will stay on the brokers' disks for the whole retention.";
const RETENTION: &str = "The topic is tiered, so this retention also deletes records in remote storage. To free only the \
                         brokers' disks, lower local.retention.ms or local.retention.bytes instead.";
const CATALOGUE: &str = "This topic lists the remote segments of all tiered topics. Segments whose records are lost here \
                         can be neither read nor deleted.";

/// `loses_records`: one of the changes deletes records of the topic, or risks them.
pub async fn of(
    cluster: &Cluster,
    topic: &str,
    before: &Settings,
    changes: &[ChangedSetting],
    loses_records: bool,
) -> Option<String> {
    let is_tiered = before.get(REMOTE_STORAGE_ENABLE).is_some_and(|setting| is_true(&setting.value));
    let warning = effect(topic, is_tiered, changes, loses_records)?;
    let count = if warning == SWITCHED_OFF { count_remote(cluster, topic).await } else { None };
    let number = count.map(|count| format!(" Number of records that are only in remote storage: {count}."));
    Some(format!("{warning}{}", number.unwrap_or_default()))
}

fn is_true(value: &Option<ConfigValue>) -> bool {
    value.as_ref().is_some_and(|value| value.text.trim().eq_ignore_ascii_case("true"))
}

fn effect(
    topic: &str,
    is_tiered: bool,
    changes: &[ChangedSetting],
    loses_records: bool,
) -> Option<&'static str> {
    let turns = |name: &str, to: bool| {
        changes.iter().any(|it| it.name == name && is_true(&it.before) != to && is_true(&it.after) == to)
    };
    let changes_retention =
        changes.iter().any(|it| it.name.starts_with("retention.") || it.name == "cleanup.policy");
    match is_tiered {
        _ if topic == REMOTE_METADATA_TOPIC => loses_records.then_some(CATALOGUE),
        false => None,
        true if turns(REMOTE_STORAGE_ENABLE, false) => Some(SWITCHED_OFF),
        true if loses_records && changes_retention => Some(RETENTION),
        true => turns("remote.log.copy.disable", true).then_some(NOT_COPIED),
    }
}

/// Number of offsets below the local starts.
async fn count_remote(cluster: &Cluster, topic: &str) -> Option<i64> {
    let layout = Layout::of(cluster, [topic]).await.ok()?;
    let ids: Vec<_> = layout.partition_ids().collect();
    let at = |spec| offsets::find(cluster, &layout, &ids, spec, IsolationLevel::ReadUncommitted);
    let (starts, local_starts) = tokio::join!(at(OffsetSpec::Earliest), at(OffsetSpec::EarliestLocal));
    let pairs = starts.into_values().zip(local_starts.into_values());
    pairs.map(|(start, local_start)| Some((local_start.ok()? - start.ok()?).max(0))).sum()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn changes_that_delete_remote_segments_have_a_warning() {
        for (topic, is_tiered, (name, before, after), loses_records, expected) in [
            ("t", true, (REMOTE_STORAGE_ENABLE, "true", "false"), false, Some(SWITCHED_OFF)),
            ("t", true, (REMOTE_STORAGE_ENABLE, "true", "TRUE"), false, None),
            ("t", false, (REMOTE_STORAGE_ENABLE, "false", "false"), false, None),
            ("t", true, ("retention.ms", "9", "1"), true, Some(RETENTION)),
            ("t", false, ("retention.ms", "9", "1"), true, None),
            ("t", true, ("local.retention.ms", "9", "1"), false, None),
            ("t", true, ("unclean.leader.election.enable", "false", "true"), true, None),
            ("t", true, ("remote.log.copy.disable", "false", "true"), false, Some(NOT_COPIED)),
            (REMOTE_METADATA_TOPIC, false, ("retention.ms", "-1", "1"), true, Some(CATALOGUE)),
            (REMOTE_METADATA_TOPIC, false, ("retention.ms", "1", "-1"), false, None),
        ] {
            let value = |text: &str| Some(ConfigValue { text: text.to_owned(), readable: None });
            let change = ChangedSetting {
                name: name.to_owned(),
                before: value(before),
                after: value(after),
                sensitive: false,
            };
            assert_eq!(
                effect(topic, is_tiered, &[change], loses_records),
                expected,
                "{topic}: {name}={after}"
            );
        }
    }
}
