//! What all steps of the backup use.

use std::collections::BTreeMap;
use std::fmt::Display;
use std::sync::Arc;

use bytes::Bytes;
use klamm_base::Uuid;
use klamm_base::owned::Mutex;
use klamm_base::rng::random_uuid;
use klamm_node_data::LocalReplicas;
use klamm_node_data::partitions::Partition;
use klamm_node_data::partitions::remote::{BackupPart, RemoteStorage, failure_of};
use klamm_node_host::events::{BackupEvent, RemoteEvent, RemoteFault};
use klamm_node_host::health::{Function, GRACE_MS};
use klamm_node_host::waiting::signal::Permits;
use klamm_remote::backup::SavedTopic;
use klamm_remote::backup::erasures::Erasures;
use klamm_remote::backup::sealing::Key;
use klamm_remote::backup::window::{self, Version};
use klamm_remote::store::ShortLived;
use klamm_remote::{StoreFault, StoreFaultKind, StoreRequest, backup};

use super::selection::Topics;
use crate::ownership;

/// Time for which a deleted topic is remembered.
const VANISHED_MS: i64 = 60_000;

pub struct Backup {
    pub replicas: Arc<LocalReplicas>,
    pub storage: Arc<RemoteStorage>,
    pub id: Uuid,
    pub interval_ms: i64,
    pub key: Option<Key>,
    /// Limits the number of partitions that use the store, and so the memory for their records.
    pub copying: Permits,
    /// These two are as of the last round.
    pub topics: Mutex<Arc<Topics>>,
    pub erasures: Mutex<Erasures>,
    /// The topics that the last rounds have no longer found, each with that time. Their replicas may be removed later.
    vanished: Mutex<BTreeMap<Uuid, (SavedTopic, i64)>>,
}

impl Backup {
    /// Deriving the key takes long, so it runs on the threads for reads of `any` partition.
    pub async fn new(
        replicas: &Arc<LocalReplicas>,
        storage: &Arc<RemoteStorage>,
        id: Uuid,
        any: &Partition,
    ) -> Arc<Backup> {
        let settings = storage.settings();
        let interval_ms = settings.backup_interval_ms;
        let derive = move || settings.backup_secret.as_ref().map(|secret| Key::new(secret.expose(), id));
        let key = any.directory.reads.run_own(derive).await;
        let replicas = replicas.clone();
        let storage = storage.clone();
        Arc::new(Backup {
            replicas,
            storage,
            id,
            interval_ms,
            key,
            copying: Permits::default(),
            topics: Mutex::default(),
            erasures: Mutex::default(),
            vanished: Mutex::default(),
        })
    }

    pub fn now_ms(&self) -> i64 {
        self.replicas.common.host.clock.wall_ms()
    }

    pub fn set_topics(&self, topics: &Arc<Topics>) {
        let now_ms = self.now_ms();
        let mut vanished = self.vanished.lock();
        let before = std::mem::replace(&mut *self.topics.lock(), topics.clone());
        vanished.retain(|_, (_, time_ms)| now_ms - *time_ms < VANISHED_MS);
        let gone = before.by_id.values().filter(|topic| !topics.by_id.contains_key(&topic.id));
        vanished.extend(gone.map(|topic| (topic.id, (topic.clone(), now_ms))));
    }

    /// A topic as the last round that had it has seen it, even if it has just been deleted.
    pub fn last_seen(&self, topic_id: Uuid) -> Option<SavedTopic> {
        let vanished = self.vanished.lock();
        let current = self.topics.lock().by_id.get(&topic_id).cloned();
        current.or_else(|| vanished.get(&topic_id).map(|(topic, _)| topic.clone()))
    }

    /// No state before this time is needed any more.
    pub fn horizon_ms(&self) -> i64 {
        window::horizon_ms(self.storage.settings().backup_window_ms, self.now_ms())
    }

    pub fn random(&self) -> Uuid {
        random_uuid(&mut self.replicas.common.host.rng.clone())
    }

    pub fn led_partitions(&self, topic: &str) -> impl Iterator<Item = Arc<Partition>> + use<> {
        self.replicas.of_topic(topic).into_iter().filter(|partition| partition.led_since().is_some())
    }

    /// Fails unless the leadership that began in this epoch lasts. A leader that has missed its replacement would
    /// overwrite newer content.
    pub fn confirm_leadership(&self, partition: &Partition, since: i32) -> Result<(), RemoteFault> {
        ownership::check_twin(&self.storage)?;
        let leads = partition.led_since() == Some(since) && self.replicas.common.has_current_image();
        if leads { Ok(()) } else { Err(RemoteFault::Outdated) }
    }

    /// Whether a fault, after `failures` rounds in a row, is probably due to a start or an election.
    pub fn is_passing(&self, fault: &RemoteFault, failures: u32) -> bool {
        fault.is_usual() && self.interval_ms.saturating_mul(i64::from(failures) - 1) < GRACE_MS
    }

    pub fn report(&self, part: BackupPart, event: RemoteEvent) {
        self.storage.backup.lock().note_failure(part, event.clone());
        self.storage.report(event);
    }

    /// Reports an event that affects restores for as long as the window has the states before it.
    pub fn report_for_window(&self, subject: impl Display, event: BackupEvent) {
        let event = RemoteEvent::Backup(event);
        let lasts_ms = self.now_ms() - self.horizon_ms();
        self.storage.health.observe(Function::Backup, failure_of(subject, &event).already_logged(), lasts_ms);
        self.storage.report(event);
    }

    pub fn key_of(&self, object: &str) -> String {
        backup::key(&self.storage.layout, self.id, object)
    }

    pub async fn put(&self, key: String, content: Bytes) -> Result<(), StoreFault> {
        let request = StoreRequest::Put { key, content: Box::new(ShortLived(content)) };
        self.storage.store.call(request).await.map(drop)
    }

    /// Adds a version to the history, and then replaces the object with the current one.
    pub async fn put_version(
        &self,
        object: &str,
        version: Version,
        content: Bytes,
    ) -> Result<(), StoreFault> {
        self.put(self.key_of(&version.name()), content.clone()).await?;
        self.put(self.key_of(object), content).await
    }

    /// `None` if the object does not exist.
    pub async fn get(&self, key: String) -> Result<Option<Bytes>, StoreFault> {
        match self.storage.store.call(StoreRequest::Get { key, range: None }).await {
            Err(fault) if fault.kind == StoreFaultKind::NotFound => Ok(None),
            response => response.map(Some),
        }
    }

    pub async fn delete(&self, key: String) -> Result<(), StoreFault> {
        let request = StoreRequest::Delete { key, aborts_uploads: false };
        self.storage.store.call(request).await.map(drop)
    }

    /// The keys with this prefix, without it, in ascending order.
    pub async fn list(&self, prefix: String) -> Result<Vec<String>, StoreFault> {
        let keys = self.storage.store.call(StoreRequest::List { prefix: prefix.clone() }).await?;
        let keys = String::from_utf8_lossy(&keys);
        Ok(keys.lines().filter_map(|key| key.strip_prefix(&prefix)).map(str::to_owned).collect())
    }
}
