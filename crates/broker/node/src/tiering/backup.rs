//! Saves what `klamm restore` needs besides segments; `klamm_remote::backup` has the format.
//!
//! The leader of partition 0 of `__remote_log_metadata` saves topics and ACLs, and each broker the offsets of
//! the groups that it coordinates. The objects are independent of each other, and each is replaced
//! atomically.

use std::collections::BTreeMap;
use std::sync::Arc;

use klamm_base::{ErrorCode, Mono, Uuid};
use klamm_log::Retention;
use klamm_metadata::MetadataImage;
use klamm_metadata::image::TopicImage;
use klamm_remote::backup::{self, Document, SavedAcl, SavedCluster, SavedOffset, SavedOffsets, SavedTopic};
use klamm_remote::{METADATA_TOPIC, StoreRequest};
use klamm_settings::Settings;

use crate::broker::{Coordinators, ReplicaManager};
use crate::coordinators::{GROUP_METADATA_TOPIC, GroupCoordinators};
use crate::host::events::RemoteEvent;
use crate::partitions::Partition;
use crate::partitions::internal_topics::{is_internal, topic_config};
use crate::partitions::remote::RemoteStorage;

/// The content of an object, which is built on a thread for reads; `None` if it is not available now.
type Content = Box<dyn FnOnce() -> Option<Document> + Send>;

struct Backup {
    replicas: Arc<ReplicaManager>,
    coordinators: Arc<Coordinators>,
    storage: Arc<RemoteStorage>,
    /// This broker's last successful write of each object, by key.
    written: BTreeMap<String, Written>,
}

struct Written {
    /// The epoch in which this broker's leadership began. Under another leadership, another broker may have
    /// replaced the object meanwhile.
    led_since: i32,
    checksum: u32,
    at: Mono,
}

pub async fn run(
    replicas: Arc<ReplicaManager>,
    coordinators: Arc<Coordinators>,
    storage: Arc<RemoteStorage>,
) {
    let common = replicas.common.clone();
    let interval_ms = storage.settings().backup_interval_ms;
    let mut backup = Backup { replicas, coordinators, storage, written: BTreeMap::new() };
    loop {
        common.sleep(interval_ms).await;
        Box::pin(backup.round()).await;
    }
}

impl Backup {
    async fn round(&mut self) {
        let common = self.replicas.common.clone();
        let image = common.image.get().into_inner();
        let settings = common.settings();
        let Some(id) = image.topics.id(METADATA_TOPIC) else { return };
        let Some(any_led) =
            self.led_partitions(METADATA_TOPIC).chain(self.led_partitions(GROUP_METADATA_TOPIC)).next()
        else {
            return;
        };
        // This visits every topic, so it runs on a thread for reads. That of any directory will do.
        let find_tiered = {
            let image = image.clone();
            let settings = settings.clone();
            move || tiered_topics(&image, &settings)
        };
        let tiered = Arc::new(any_led.directory.reads.run_own(find_tiered).await);
        if let Some(first) = self.led_partitions(METADATA_TOPIC).find(|partition| partition.id.partition == 0)
        {
            let cluster_id = common.cluster_id.clone();
            let content = Box::new(move || Some(saved_cluster(cluster_id, &image, &settings).encode()));
            self.save(&first, backup::key(&self.storage.layout, id, backup::CLUSTER_OBJECT), content).await;
        }
        for partition in self.led_partitions(GROUP_METADATA_TOPIC) {
            let index = partition.id.partition;
            let coordinators = self.coordinators.clone();
            let tiered = tiered.clone();
            let content =
                Box::new(move || Some(saved_offsets(&coordinators.groups, index, &tiered).ok()?.encode()));
            let key = backup::key(&self.storage.layout, id, &backup::offsets_object(index));
            self.save(&partition, key, content).await;
        }
    }

    fn led_partitions(&self, topic: &str) -> impl Iterator<Item = Arc<Partition>> + use<> {
        self.replicas
            .partitions
            .of_topic(topic)
            .into_iter()
            .filter(|partition| partition.led_since().is_some())
    }

    /// Writes the object that the leader of a partition is responsible for, unless the store has it.
    async fn save(&mut self, partition: &Partition, key: String, content: Content) {
        let Some(led_since) = partition.led_since() else { return };
        let common = &self.replicas.common;
        let now = common.host.clock.mono();
        let time_ms = common.host.clock.wall_ms();
        let stored_checksum = match self.written.get(&key) {
            Some(written)
                if written.led_since == led_since && now < written.at.plus_ms(backup::REFRESH_MS) =>
            {
                Some(written.checksum)
            }
            _ => None,
        };
        let build_if_changed = move || {
            let document = content()?;
            let checksum = document.checksum;
            if Some(checksum) == stored_checksum {
                return None;
            }
            Some((checksum, document.into_object(time_ms)))
        };
        let Some((checksum, object)) = partition.directory.reads.run_own(build_if_changed).await else {
            return;
        };
        // A leader that has missed its replacement would overwrite newer content.
        if partition.led_since() != Some(led_since) || !common.has_current_image() {
            return;
        }
        // A write that fails may still take effect.
        self.written.remove(&key);
        let request = StoreRequest::Put { key: key.clone(), content: Box::new(object) };
        match self.storage.store.call(request).await {
            Ok(_) => {
                self.written.insert(key, Written { led_since, checksum, at: now });
            }
            Err(fault) => self.storage.report(RemoteEvent::BackupFailed(fault)),
        }
    }
}

fn tiered_topics(image: &MetadataImage, settings: &Settings) -> BTreeMap<Arc<str>, Uuid> {
    let is_tiered = |topic: &&Arc<TopicImage>| {
        image.configs.topic(&topic.name).contains_key("remote.storage.enable")
            && topic_config(settings, image, &topic.name).tiering.is_enabled
    };
    image.topics.iter().filter(is_tiered).map(|topic| (topic.name.clone(), topic.id)).collect()
}

fn saved_cluster(cluster_id: String, image: &MetadataImage, settings: &Settings) -> SavedCluster {
    let topics =
        image.topics.iter().filter(|topic| !is_internal(&topic.name) && &*topic.name != METADATA_TOPIC);
    let acls = image.acls.iter().map(|acl| SavedAcl {
        resource_type: acl.resource_type,
        name: acl.resource_name.clone(),
        pattern_type: acl.pattern_type,
        principal: acl.principal.clone(),
        host: acl.host.clone(),
        operation: acl.operation,
        permission: acl.permission_type,
    });
    SavedCluster {
        cluster_id,
        next_producer_id: image.producer_ids.next_producer_id(),
        schemas_topic: settings.registry.topic.clone(),
        topics: topics.map(|topic| saved_topic(topic, image, settings)).collect(),
        acls: acls.collect(),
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
        settings: saved,
        retention: Retention { ms: config.retention_ms, bytes: config.retention_bytes },
    }
}

fn saved_offsets(
    groups: &GroupCoordinators,
    partition: i32,
    tiered: &BTreeMap<Arc<str>, Uuid>,
) -> Result<SavedOffsets, ErrorCode> {
    let mut saved = SavedOffsets::default();
    groups.visit_offsets(partition, &mut |key, stored| {
        let Some(id) = tiered.get(key.topic) else { return };
        // An offset with another topic id belongs to an earlier topic of this name.
        let is_current = stored.topic_id.is_zero() || stored.topic_id == *id;
        if is_current {
            let metadata = stored.metadata().to_owned();
            let offset = SavedOffset { partition: key.partition, offset: stored.offset, metadata };
            saved.add(key.group_id, *id, offset);
        }
    })?;
    Ok(saved)
}
