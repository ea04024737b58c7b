//! The times to which a backup can be restored, what has changed between them, and what it costs to keep them.

use std::collections::{BTreeMap, BTreeSet};

use klamm_remote::backup::journal::Journal;
use klamm_remote::backup::window::{HISTORY, Kind, retention_wait_ms};
use klamm_remote::backup::{self, SavedCluster, SavedTopic};
use klamm_remote::restore::{Inventory, Selection};
use klamm_settings::remote::StoreSettings;
use serde::Serialize;

use super::backup::{Backup, BackupChoice, missing, read};
use super::store::Reader;
use crate::brokers::workers::Progress;
use crate::{LocalBoxFuture, Result};

#[derive(Clone, Debug, Serialize)]
pub struct BackupWindow {
    pub store: String,
    pub id: String,
    pub cluster_id: String,
    /// The settings of the last round. The window is null if an earlier release has written the backup.
    pub window_ms: Option<i64>,
    pub interval_ms: Option<i64>,
    /// The first time for a restore, and the beginning of the last round.
    pub earliest_ms: Option<i64>,
    pub latest_ms: Option<i64>,
    /// The size of the records that the present state needs, without segments.
    pub current_bytes: u64,
    /// The size of all that only earlier states need, including expired segments.
    pub window_bytes: u64,
    /// The oldest first.
    pub changes: Vec<ClusterChange>,
}

/// A difference between two saved lists of topics and ACLs.
#[derive(Clone, Debug, Serialize)]
pub struct ClusterChange {
    /// A time at which the backup has the last round before the change, or before its effect.
    pub before_ms: i64,
    /// When the backup noted it.
    pub noted_ms: i64,
    /// Null for ACLs.
    pub topic: Option<String>,
    pub what: String,
}

impl BackupWindow {
    /// # Errors
    /// The store cannot be read, has no backup, or has several.
    pub fn read<'a>(
        store: &'a StoreSettings,
        choice: BackupChoice,
        progress: Progress<'a>,
    ) -> LocalBoxFuture<'a, Result<BackupWindow>> {
        Box::pin(async move {
            let store = Reader::new(store)?;
            let journal = Journal::default();
            let ids = Backup::ids(&store, progress).await?;
            let mut backup = Backup::find(&store, &ids, choice, (None, &journal), false)
                .await?
                .ok_or_else(|| missing(&store))?;
            backup.load(&store, (&Selection::default(), &journal), &[], progress).await?;
            let living = backup.logs.iter().filter(|(id, _)| !backup.deleted.contains(&id.topic_id));
            let current_bytes = living.flat_map(|(_, log)| &log.pieces).map(|piece| piece.bytes()).sum();
            let history = store.list(&backup::key(&store.layout, backup.id, HISTORY), progress).await?;
            let window_bytes = backup.record_bytes.saturating_sub(current_bytes)
                + history.iter().map(|object| object.size).sum::<u64>()
                + expired_segment_bytes(&backup, &store.inventory(progress).await?);
            let times = backup.window.times();
            Ok(BackupWindow {
                store: store.location(),
                id: backup.id.to_string(),
                cluster_id: backup.cluster.cluster_id.clone(),
                window_ms: backup.window.window_ms(),
                interval_ms: backup.points.first().map(|point| point.interval_ms),
                earliest_ms: times.as_ref().map(|times| *times.start()),
                latest_ms: times.map(|times| *times.end()),
                current_bytes,
                window_bytes,
                changes: changes(&store, &backup).await?,
            })
        })
    }
}

/// A name has only the start of a segment, so a segment counts if the next one begins before the log start too.
fn expired_segment_bytes(backup: &Backup, inventory: &Inventory) -> u64 {
    let mut bytes = 0;
    for (key, partitions) in &inventory.topics {
        for (index, segments) in partitions {
            let Some(log) = backup.logs.get(&key.partition(*index).id) else { continue };
            let start = if backup.deleted.contains(&key.id) { i64::MAX } else { log.head.log_start };
            let ends = segments.iter().skip(1).map(|next| next.start).chain([log.head.chunks.start]);
            bytes += segments
                .iter()
                .zip(ends)
                .filter(|(_, end)| *end <= start)
                .map(|(it, _)| it.bytes())
                .sum::<u64>();
        }
    }
    bytes
}

async fn changes(store: &Reader, backup: &Backup) -> Result<Vec<ClusterChange>> {
    let Some(times) = backup.window.times() else { return Ok(Vec::new()) };
    let interval_ms = backup.points.first().map_or(0, |point| point.interval_ms);
    let first = backup.window.current(Kind::Cluster, *times.start());
    let mut changes = Vec::new();
    let mut before = None::<SavedCluster>;
    for version in backup.window.versions(Kind::Cluster).filter(|version| Some(*version) >= first) {
        let (cluster, noted_ms) = read(store, backup.id, &version.name(), SavedCluster::decode).await?;
        // The round before has not seen the change, and saves its records within a quarter of the interval.
        let before_ms = (noted_ms - interval_ms / 2).max(*times.start());
        let found = before.as_ref().map(|before| differences(before, &cluster)).unwrap_or_default();
        changes.extend(found.into_iter().map(|(topic, what)| ClusterChange {
            before_ms,
            noted_ms,
            topic,
            what,
        }));
        let after_ms = noted_ms + interval_ms / 2;
        if retention_wait_ms(interval_ms) >= interval_ms * 3 / 2 && after_ms <= backup.read_ms {
            let what = "not yet shortened, and with the last records; needs --unlimited-retention";
            changes.extend(before.iter().flat_map(|before| shortened(before, &cluster)).map(|name| {
                ClusterChange { before_ms: after_ms, noted_ms, topic: Some(name), what: what.to_owned() }
            }));
        }
        before = Some(cluster);
    }
    Ok(changes)
}

/// The saved topics that have got a shorter retention. It waits for the round that has noted it.
fn shortened(before: &SavedCluster, after: &SavedCluster) -> Vec<String> {
    let old = BTreeMap::from_iter(before.topics.iter().map(|topic| (topic.id, topic.retention)));
    let is_shorter =
        |topic: &&SavedTopic| old.get(&topic.id).is_some_and(|old| topic.retention.is_below(*old));
    after
        .topics
        .iter()
        .filter(|topic| topic.has_records)
        .filter(is_shorter)
        .map(|it| it.name.clone())
        .collect()
}

fn differences(before: &SavedCluster, after: &SavedCluster) -> Vec<(Option<String>, String)> {
    let mut remaining = BTreeMap::from_iter(after.topics.iter().map(|topic| (topic.id, topic)));
    let mut found = Vec::new();
    for old in &before.topics {
        let texts = match remaining.remove(&old.id) {
            Some(new) => topic_differences(old, new),
            None => vec![format!("deleted; its id was {}", old.id)],
        };
        found.extend(texts.into_iter().map(|text| (Some(old.name.clone()), text)));
    }
    found.extend(remaining.into_values().map(|new| (Some(new.name.clone()), "created".to_owned())));
    let old = BTreeSet::from_iter(&before.acls);
    let new = BTreeSet::from_iter(&after.acls);
    if old != new {
        let added = new.difference(&old).count();
        let removed = old.difference(&new).count();
        found.push((None, format!("ACLs: {added} added, {removed} removed")));
    }
    found
}

fn topic_differences(old: &SavedTopic, new: &SavedTopic) -> Vec<String> {
    let mut found = Vec::new();
    if old.partitions != new.partitions {
        found.push(format!("partitions: {} -> {}", old.partitions, new.partitions));
    }
    for name in BTreeSet::from_iter(old.settings.keys().chain(new.settings.keys())) {
        let [from, to] = [old, new].map(|topic| topic.settings.get(name).map_or("default", String::as_str));
        found.extend((from != to).then(|| format!("{name}: {from} -> {to}")));
    }
    if found.is_empty() && old.retention != new.retention {
        found.push("the brokers' default for retention has changed".to_owned());
    }
    found
}
