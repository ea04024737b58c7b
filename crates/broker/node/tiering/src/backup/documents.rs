//! Saves the topics, ACLs, users and settings, and records this cluster as the owner of its tiered topics. The leader of
//! partition 0 of `__remote_log_metadata` does that.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use klamm_base::{Mono, Uuid};
use klamm_metadata::MetadataImage;
use klamm_node_data::partitions::Partition;
use klamm_node_host::events::RemoteFault;
use klamm_node_host::waiting::tasks::join_all;
use klamm_remote::backup::owner::Owner;
use klamm_remote::backup::settings::{SETTINGS_OBJECT, SavedSettings};
use klamm_remote::backup::window::{Kind, Version};
use klamm_remote::backup::{CLUSTER_OBJECT, REFRESH_MS, SavedAcl, SavedCluster};

use super::context::Backup;
use super::hold;
use super::selection::Topics;
use crate::ownership;

/// Maximum number of topics that get their owner in one round.
const CLAIMS_MAX: usize = 64;

#[derive(Default)]
pub struct Documents {
    /// This broker's last successful write of each object.
    written: BTreeMap<&'static str, Written>,
    /// The topics that are known to have an owner.
    owned: BTreeSet<Uuid>,
    /// The time of the last list of topics that this broker has sent.
    pub list_ms: Option<i64>,
}

struct Written {
    /// The epoch in which this broker's leadership began. Under another leadership, another broker may have
    /// replaced the object meanwhile.
    led_since: i32,
    checksum: u32,
    at: Mono,
}

impl Documents {
    /// Writes the objects that have changed. This broker leads `first`.
    pub async fn save(
        &mut self,
        backup: &Arc<Backup>,
        first: &Partition,
        topics: &Arc<Topics>,
    ) -> Result<(), RemoteFault> {
        let led_since = first.led_since().ok_or(RemoteFault::Outdated)?;
        if self.written.get(CLUSTER_OBJECT).is_none_or(|written| written.led_since != led_since) {
            Box::pin(hold::check(backup, first, led_since)).await?;
        }
        let now = backup.replicas.common.host.clock.mono();
        let encode = {
            let backup = backup.clone();
            let topics = topics.clone();
            move || {
                let common = &backup.replicas.common;
                let image = common.image.get();
                let settings = SavedSettings::of(&image).encode(backup.key.as_ref(), backup.random());
                [
                    (SETTINGS_OBJECT, Kind::Settings, settings),
                    (CLUSTER_OBJECT, Kind::Cluster, saved_cluster(&backup, &image, &topics).encode()),
                ]
            }
        };
        let mut has_changed = false;
        for (name, kind, document) in first.directory.reads.run_own(encode).await {
            let checksum = document.checksum;
            let is_stored = |it: &Written| {
                it.led_since == led_since && it.checksum == checksum && now < it.at.plus_ms(REFRESH_MS)
            };
            // The list has the metadata offset, which must also protect changed settings.
            has_changed |= !self.written.get(name).is_some_and(is_stored);
            if !has_changed {
                continue;
            }
            backup.confirm_leadership(first, led_since)?;
            // A write that fails may still take effect.
            self.written.remove(name);
            let time_ms = backup.now_ms();
            if kind == Kind::Cluster {
                self.list_ms = Some(time_ms);
            }
            backup.put_version(name, Version { time_ms, kind }, document.into_object(time_ms)).await?;
            self.written.insert(name, Written { led_since, checksum, at: now });
        }
        self.claim_new(backup, topics).await
    }

    async fn claim_new(&mut self, backup: &Backup, topics: &Topics) -> Result<(), RemoteFault> {
        self.owned.retain(|id| topics.by_id.contains_key(id));
        let new = topics.by_id.values().filter(|topic| topic.is_tiered && !self.owned.contains(&topic.id));
        let claims = new.take(CLAIMS_MAX).map(|topic| Box::pin(claim(backup, topic.id))).collect();
        for claimed in join_all(claims).await {
            self.owned.insert(claimed?);
        }
        Ok(())
    }
}

/// Becomes the owner of a topic that has none. The leaders of its partitions report another owner.
async fn claim(backup: &Backup, topic_id: Uuid) -> Result<Uuid, RemoteFault> {
    let storage = &backup.storage;
    match ownership::check(&backup.replicas, storage, topic_id).await {
        Ok(false) => {
            let owner = Owner {
                id: backup.id,
                cluster_id: backup.replicas.common.cluster_id.clone(),
                is_by_transfer: false,
            };
            storage.store.call(owner.put(&storage.layout, topic_id, backup.now_ms())).await?;
            Ok(topic_id)
        }
        Ok(true) | Err(RemoteFault::OtherOwner(_)) => Ok(topic_id),
        Err(fault) => Err(fault),
    }
}

fn saved_cluster(backup: &Backup, image: &MetadataImage, topics: &Topics) -> SavedCluster {
    let common = &backup.replicas.common;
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
        cluster_id: common.cluster_id.clone(),
        next_producer_id: image.producer_ids.next_producer_id(),
        metadata_offset: image.provenance.last_contained_offset,
        incarnations: image.cluster.brokers().map(|broker| broker.incarnation_id).collect(),
        schemas_topic: common.settings().registry.topic.clone(),
        topics: topics.by_id.values().cloned().collect(),
        acls: acls.collect(),
        defaults: common
            .settings()
            .topic_defaults_in_file()
            .into_iter()
            .map(|(name, set)| (name.to_owned(), set))
            .collect(),
    }
}
