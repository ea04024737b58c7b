//! Saves the last records of a deleted topic. Its files stay for `file.delete.delay.ms`, which is the time for that.

use std::sync::Arc;

use klamm_node_data::LocalReplicas;
use klamm_node_data::partitions::Partition;
use klamm_node_data::partitions::tiered::{Tiered, TieredRole};
use klamm_node_host::events::BackupEvent;
use klamm_node_host::waiting::gather::{Gather, Wakes};
use klamm_remote::RemotePartition;
use klamm_remote::backup::SavedTopic;

use super::copier;
use super::packed_ends::PackedEnds;

/// Time in which the metadata shows whether the topic is gone, or has only moved to other brokers.
const PUBLISHED_MS: i64 = 10_000;
const POLL_MS: i64 = 10;
const RETRY_MS: i64 = 1_000;

/// Call it before a replica is given up. It has no effect until the first round of the backup.
pub fn note_removal(replicas: &LocalReplicas, partition: &Arc<Partition>, wakes: &mut Wakes) {
    let Some(storage) = replicas.remote() else { return };
    if storage.backup.lock().count() > 0
        && let Some(replica) = partition.tiered().filter(|it| matches!(it.role, TieredRole::Leader(_)))
    {
        replicas.remote_logs().removed.lock().push((partition.clone(), replica));
        replicas.remote_logs().has_removed.raise(wakes);
    }
}

/// Runs until the node stops. `current` returns what is known of the cluster's present backup.
pub async fn run(replicas: Arc<LocalReplicas>, current: impl Fn() -> Option<Arc<PackedEnds>>) {
    loop {
        let gather = Gather::new(1);
        replicas.remote_logs().has_removed.register(&gather);
        let removed = std::mem::take(&mut *replicas.remote_logs().removed.lock());
        if let Some(packed) = current() {
            for (partition, replica) in removed {
                let topic = packed.backup.last_seen(partition.id.topic_id);
                let Some(mut topic) = topic.filter(|topic| topic.has_records) else { continue };
                topic.partitions = topic.partitions.max(partition.id.partition + 1);
                replicas.common.host.tiering_tasks.spawn(Box::pin(save(
                    packed.clone(),
                    partition,
                    replica,
                    topic,
                )));
            }
        }
        gather.wait().await;
    }
}

async fn save(packed: Arc<PackedEnds>, partition: Arc<Partition>, replica: Tiered, topic: SavedTopic) {
    let TieredRole::Leader(led_since) = replica.role else { return };
    let backup = &packed.backup;
    let common = &backup.replicas.common;
    let began = common.host.clock.mono();
    let has_passed = |ms: i64| began.plus_ms(ms) <= common.host.clock.mono();
    while common.image.get().topics.by_id(topic.id).is_some() {
        if has_passed(PUBLISHED_MS) {
            return;
        }
        common.sleep(POLL_MS).await;
    }
    let mark = packed.mark();
    while let Err(fault) =
        Box::pin(copier::save_deleted(&packed, &partition, &topic, (&replica, led_since), mark)).await
    {
        if has_passed(partition.config().file_delete_delay_ms) {
            let partition = RemotePartition { topic: partition.topic.clone(), id: partition.id };
            let subject = format!("the deleted topic {}", topic.name);
            return backup.report_for_window(subject, BackupEvent::NoFinalHead { partition, fault });
        }
        common.sleep(RETRY_MS).await;
    }
}
