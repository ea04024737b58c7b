//! The topics as a backup has them, and whose records it gets.

use std::collections::BTreeMap;
use std::sync::Arc;

use klamm_base::{Mono, Uuid};
use klamm_log::Retention;
use klamm_metadata::image::TopicImage;
use klamm_metadata::{Counted, MetadataImage};
use klamm_node_data::LocalReplicas;
use klamm_node_data::partitions::Partition;
use klamm_node_host::internal_topics::is_internal;
use klamm_recovery::topics::has_repartition_name;
use klamm_remote::METADATA_TOPIC;
use klamm_remote::backup::SavedTopic;
use klamm_remote::backup::window::retention_wait_ms;
use klamm_settings::remote::BackupTopics;
use klamm_settings::{Settings, TopicConfig};

/// Maximum number of topics that a message names.
const NAMED_MAX: usize = 5;

/// All topics but the internal ones.
#[derive(Default)]
pub struct Topics {
    pub by_id: BTreeMap<Uuid, SavedTopic>,
}

impl Topics {
    /// This visits every topic, so it runs on the threads for reads of `any` partition.
    pub async fn current(replicas: &LocalReplicas, any: &Partition) -> Arc<Topics> {
        let common = replicas.common.clone();
        let select = move || {
            let image = common.image.get();
            let settings = common.settings();
            let topics = image
                .topics
                .iter()
                .filter(|topic| !is_internal(&topic.name) && &*topic.name != METADATA_TOPIC);
            Arc::new(Topics {
                by_id: topics.map(|topic| (topic.id, saved_topic(topic, &image, &settings))).collect(),
            })
        };
        any.directory.reads.run_own(select).await
    }

    /// Names the topics whose records are not saved, if there are any.
    pub fn unsaved(&self) -> Option<String> {
        let unsaved = self.by_id.values().filter(|topic| !topic.has_records);
        let first = Vec::from_iter(unsaved.clone().take(NAMED_MAX).map(|topic| topic.name.clone()));
        (!first.is_empty()).then(|| Counted { count: unsaved.count(), first }.to_string())
    }

    /// The topics whose records can be restored, from segments or from the backup.
    pub fn restorable(&self) -> impl Iterator<Item = &SavedTopic> {
        self.by_id.values().filter(|topic| topic.is_tiered || topic.has_records)
    }
}

/// Gives the backup the time to save a partition before a shorter retention deletes its records, which may be a mistake.
/// Call it before the partition gets these settings.
pub fn note_settings(replicas: &LocalReplicas, partition: &Partition, new: &TopicConfig, now: Mono) {
    let Some(storage) = replicas.remote() else { return };
    let old = partition.config();
    let deletes_more = !old.cleanup_delete || retention(new).is_below(retention(&old));
    if new.cleanup_delete
        && deletes_more
        && saves_records(&partition.topic, &old, &replicas.common.settings())
    {
        partition.postpone_retention(now.plus_ms(retention_wait_ms(storage.settings().backup_interval_ms)));
    }
}

/// The same for a log from before the start, whose retention may have been shortened after the last round.
pub fn note_opened(replicas: &LocalReplicas, partition: &Partition) {
    let Some(storage) = replicas.remote() else { return };
    let common = &replicas.common;
    if saves_records(&partition.topic, &partition.config(), &common.settings())
        && partition.tiered().is_some_and(|log| log.history.log_end > log.log_start)
    {
        let wait_ms = retention_wait_ms(storage.settings().backup_interval_ms);
        partition.postpone_retention(common.host.clock.mono().plus_ms(wait_ms));
    }
}

fn retention(config: &TopicConfig) -> Retention {
    Retention { ms: config.retention_ms, bytes: config.retention_bytes }
}

fn saves_records(name: &str, config: &TopicConfig, settings: &Settings) -> bool {
    match settings.remote.backup_topics {
        BackupTopics::None => false,
        // That includes a topic whose segments are not copied, which would otherwise hold back the recovery point.
        _ if config.tiering.is_enabled => true,
        BackupTopics::Default => config.cleanup_compact || has_repartition_name(name),
        BackupTopics::All => true,
    }
}

fn saved_topic(topic: &TopicImage, image: &MetadataImage, settings: &Settings) -> SavedTopic {
    let overrides = image.configs.topic(&topic.name);
    let config = settings.topic_config(overrides);
    // A partition that is being moved has additional replicas.
    let replica_counts = topic
        .partitions()
        .map(|(_, partition)| partition.replicas.len().saturating_sub(partition.removing_replicas.len()));
    let mut saved = BTreeMap::from_iter(overrides.iter().map(|(name, value)| (name.clone(), value.clone())));
    // The default of the new cluster must not delete what that of this one keeps.
    if !config.cleanup_delete || config.cleanup_compact {
        let mut policies = Vec::new();
        if config.cleanup_compact {
            policies.push("compact");
        }
        if config.cleanup_delete {
            policies.push("delete");
        }
        saved.entry("cleanup.policy".to_owned()).or_insert(policies.join(","));
    }
    SavedTopic {
        name: topic.name.to_string(),
        id: topic.id,
        partitions: topic.num_partitions() as i32,
        replication_factor: replica_counts.max().unwrap_or(1) as i16,
        leader_epoch: topic.partitions().map(|(_, partition)| partition.leader_epoch).fold(0, i32::max),
        is_tiered: config.tiering.is_enabled,
        has_records: saves_records(&topic.name, &config, settings),
        settings: saved,
        retention: retention(&config),
    }
}
