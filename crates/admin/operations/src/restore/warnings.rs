//! What the user must know before a restore, and after it.

use std::collections::BTreeSet;
use std::ops::Range;

use klamm_base::TopicIdPartition;
use klamm_remote::backup::REFRESH_MS;
use klamm_remote::backup::journal::Journal;
use klamm_remote::restore::{Action, Plan, PlannedTopic, Selection, StoredLog, Unusable};

use super::backup::Backup;
use super::partition::PlannedPartition;
use super::saved_logs::SavedLog;
use crate::configs::{MIN_INSYNC, too_few_replicas};
use crate::units::time_text;

/// Time without a write after which the old cluster has probably stopped.
const QUIET_MS: i64 = 2 * REFRESH_MS;
/// Maximum number of names in a warning.
const NAMES_MAX: usize = 5;

/// `backup_ms` is the time of the newest object of the backup. `may_be_shared`: the old cluster is not known to respect
/// a transfer, and the new one writes to the store.
pub fn of(plan: &Plan, backup_ms: Option<i64>, may_be_shared: bool) -> Vec<String> {
    let now_ms = crate::now_ms();
    let restored =
        Vec::from_iter(plan.topics.iter().filter(|topic| topic.action == Action::Restore && !topic.is_copy));
    let logs = || restored.iter().flat_map(|topic| &topic.logs);
    let written_ms = logs().filter_map(StoredLog::upload_ms).chain(backup_ms).max();
    let mut warnings =
        Vec::from_iter(old_cluster(written_ms, now_ms).filter(|_| may_be_shared && !restored.is_empty()));
    let named = |has: &dyn Fn(&PlannedTopic) -> bool| names(plan.topics.iter().filter(|topic| has(topic)));
    warnings.extend(named(&|topic| topic.action == Action::Restore && !topic.has_backup).map(|names| {
        format!(
            "no backup has the settings of {names}, so retention.ms and retention.bytes are -1; set them and \
             local.retention.ms, and add any partitions after the last one that has segments"
        )
    }));
    warnings.extend(named(&|topic| topic.is_copy && topic.logs.iter().any(|log| !log.torn_gaps.is_empty())).map(|names| {
        format!("a missing segment of {names} may have ended a transaction, so all records are copied, and it is aborted there")
    }));
    warnings.extend(named(&|topic| topic.action == Action::CreateEmpty).map(|names| {
        format!("{names} had no tiered storage and no backup: records and group offsets are lost, and offsets begin at 0")
    }));
    warnings.extend(named(&|topic| topic.logs.iter().flat_map(|log| &log.unusable).any(|it| it.1 == Unusable::Forked)).map(|names| {
        format!("the store has a second history of {names}, from another cluster or from before disks were restored; it is left out")
    }));
    let is_created = |topic: &PlannedTopic| matches!(topic.action, Action::Restore | Action::CreateEmpty);
    warnings.extend(named(&|topic| topic.was_linked && is_created(topic)).map(|names| {
        format!("a link has copied {names} from another cluster; after the restore, clients can write there, and no link continues")
    }));
    warnings.extend(plan.topics.iter().filter_map(few_replicas));
    warnings
}

/// Warns of an option that has no effect on topics which no run of the restore has created.
pub fn of_existing(plan: &Plan, selection: &Selection, journal: &Journal) -> Option<String> {
    let is_restored = |topic: &PlannedTopic| {
        journal.begun.contains(&topic.journal_id) || journal.finished.contains(&topic.journal_id)
    };
    let existing = plan.topics.iter().filter(|topic| topic.action == Action::Resume && !is_restored(topic));
    let names = names(existing).filter(|_| selection.has_unlimited_retention)?;
    Some(format!("--unlimited-retention does not change existing topics: {names}"))
}

/// Warns of copies of a time at which the records were gone already.
pub fn of_emptied(plan: &Plan, partitions: &[PlannedPartition]) -> Option<String> {
    let ids = |is_counted: fn(&Range<i64>) -> bool| {
        BTreeSet::from_iter(
            partitions.iter().filter(|it| is_counted(&it.offsets)).map(|it| it.name.id.topic_id),
        )
    };
    let emptied = &ids(|offsets| offsets.end > 0) - &ids(|offsets| !offsets.is_empty());
    let names = names(plan.topics.iter().filter(|topic| topic.is_copy && emptied.contains(&topic.key.id)))?;
    Some(format!(
        "{names} gets no records, because they were all deleted by then; choose an earlier time with --at"
    ))
}

/// Warns if the restored state is much older than the user may expect.
pub fn of_time(backup: &Backup, selection: &Selection) -> Vec<String> {
    let mut warnings = Vec::new();
    if let Some((at_ms, last)) = selection.at_ms.zip(backup.points.first())
        && at_ms - last.time_ms > 3 * last.interval_ms
    {
        let time = time_text(last.time_ms / 1000 * 1000);
        warnings.push(format!("the last round of the backup {} before that time was at {time}", backup.id));
    }
    let is_unfinished = |(id, log): &(&TopicIdPartition, &SavedLog)| {
        backup.undeleted.contains_key(&id.topic_id) && !log.head.is_final && selection.at_ms.is_none()
    };
    if let Some((id, SavedLog { head, .. })) = backup.logs.iter().find(is_unfinished) {
        warnings.push(format!(
            "{}-{} was not saved after its deletion, so it may have had records after offset {}",
            head.topic.name,
            id.partition,
            head.end - 1
        ));
    }
    if !backup.undeleted.is_empty() && selection.topics.len() != 1 {
        let text = "in all restored topics, groups continue from before the earliest deletion; restore each deleted topic separately to avoid that";
        warnings.push(text.to_owned());
    }
    warnings
}

/// A cluster saves recovery points while it is being filled, and they lack what it had not got yet.
pub fn half_filled(backup: &Backup, point_ms: Option<i64>) -> Option<String> {
    let journal = &backup.journal;
    let is_early = journal.is_filling || point_ms.is_some_and(|time_ms| time_ms < journal.filled_ms);
    let source = journal.source.filter(|_| is_early)?;
    Some(format!(
        "the backup {} has no recovery point from after the restore of its own cluster, so it may lack records and \
         groups that --backup {source} has",
        backup.id
    ))
}

fn old_cluster(written_ms: Option<i64>, now_ms: i64) -> Option<String> {
    let evidence = match written_ms {
        Some(time_ms) if now_ms.saturating_sub(time_ms) > QUIET_MS => return None,
        Some(time_ms) => format!("it wrote to the store at {}", time_text(time_ms / 1000 * 1000)),
        None => "the store does not show when it stopped".to_owned(),
    };
    Some(format!(
        "the old cluster may still be running ({evidence}); it must never run with this store again, because Kafka and \
         earlier releases delete segments that another cluster owns"
    ))
}

fn few_replicas(topic: &PlannedTopic) -> Option<String> {
    let minimum = topic
        .settings
        .get(MIN_INSYNC)
        .filter(|_| matches!(topic.action, Action::Restore | Action::CreateEmpty))?;
    let warning = too_few_replicas(minimum, topic.replication_factor.try_into().ok()?)?;
    Some(format!("topic {}: {warning}", topic.key.name))
}

/// `None` without topics.
pub fn names<'a>(mut topics: impl Iterator<Item = &'a PlannedTopic>) -> Option<String> {
    let first =
        Vec::from_iter(topics.by_ref().take(NAMES_MAX).map(|topic| topic.target.name.as_str())).join(", ");
    match topics.count() {
        0 => Some(first).filter(|names| !names.is_empty()),
        more => Some(format!("{first} and {more} more")),
    }
}
