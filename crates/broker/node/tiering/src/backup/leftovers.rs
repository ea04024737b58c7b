//! Deletes the copies of topics that were deleted or are no longer saved. They stay for a day, so that a mistake can be
//! undone. The leader of partition 0 of `__remote_log_metadata` does that.

use std::collections::BTreeMap;
use std::sync::Arc;

use klamm_base::{Mono, Uuid};
use klamm_node_host::events::{BackupEvent, RemoteEvent, RemoteFault};
use klamm_remote::METADATA_TOPIC;
use klamm_remote::backup::{REFRESH_MS, log};

use super::context::{Backup, KEPT_MS};
use super::hold;
use super::selection::Topics;
use crate::metadata_topic;

/// Runs while the cluster has this backup.
pub async fn run(backup: Arc<Backup>) {
    let common = &backup.replicas.common;
    let mut unused_since = BTreeMap::new();
    loop {
        common.sleep(REFRESH_MS).await;
        if metadata_topic::topic(common).is_none_or(|(id, _)| id != backup.id) {
            return;
        }
        match Box::pin(sweep(&backup, &mut unused_since)).await {
            Err(fault) if !fault.is_usual() => {
                backup.storage.report(RemoteEvent::Backup(BackupEvent::Failed(fault)))
            }
            _ => {}
        }
    }
}

async fn sweep(backup: &Backup, unused_since: &mut BTreeMap<Uuid, Mono>) -> Result<(), RemoteFault> {
    let first = backup.led_partitions(METADATA_TOPIC).find(|partition| partition.id.partition == 0);
    let Some((since, first)) = first.and_then(|first| Some((first.led_since()?, first))) else {
        return Ok(());
    };
    hold::check(backup, &first, since).await?;
    let prefix = log::prefix_of(&backup.storage.layout, backup.id);
    let objects = backup.list(prefix.clone()).await?;
    let topics = Topics::current(backup, &first).await;
    let now = backup.replicas.common.host.clock.mono();
    let before = std::mem::take(unused_since);
    let mut expired = Vec::new();
    for object in &objects {
        let Some((id, _)) = log::partition_of(object) else { continue };
        if topics.by_id.get(&id.topic_id).is_none_or(|topic| !topic.has_records) {
            let found_at = before.get(&id.topic_id).copied().unwrap_or(now);
            unused_since.insert(id.topic_id, found_at);
            expired.extend((found_at.plus_ms(KEPT_MS) <= now).then_some(object));
        }
    }
    // Heads come after their chunks, and are deleted before them.
    for object in expired.into_iter().rev() {
        backup.confirm_leadership(&first, since)?;
        backup.delete(format!("{prefix}{object}")).await?;
    }
    Ok(())
}
