//! Saves what `klamm restore` needs besides segments; `klamm_remote::backup` has the format.
//!
//! ```text
//! round: a recovery point ─► topics and settings ─► a pause, with a cut ─► the new records of each partition that this broker leads
//! ```
//! The rounds of all brokers begin at the same times of the clock. So the records usually cover the points of the same
//! round, and applications repeat little after a restore.
//!
//! * `context` – what all steps use; `selection` – the topics, and whose records are saved
//! * `documents` – topics and settings; `point` – group offsets and watermarks; `notices` – erasures, secrets and stores
//! * `copier` – the copy of one partition; `records` – one update of it; `folder` – its objects
//! * `succession` – whether a new leader continues it; `packed` – updates of many copies in one object; `packed_ends` – reads them
//! * `removed` – the last records of deleted topics; `leftovers` – what has left the window
//! * `reading` – batches of the local log; `hold` – protects a backup that is newer than the cluster; `lease` – stops a copy of it
//! * `share_groups` – their offsets for the point; `cut` – a point that tears no transaction; `age` – outlasts a restart

mod age;
mod context;
mod copier;
mod cut;
mod documents;
mod folder;
mod hold;
mod lease;
mod leftovers;
mod notices;
mod packed;
mod packed_ends;
mod point;
mod reading;
mod records;
mod removed;
mod selection;
mod share_groups;
mod succession;

use std::collections::BTreeMap;
use std::sync::Arc;

use klamm_base::TopicIdPartition;
use klamm_base::owned::Mutex;
use klamm_node_coordinators::{Coordinators, GROUP_METADATA_TOPIC};
use klamm_node_data::LocalReplicas;
use klamm_node_data::partitions::Partition;
use klamm_node_data::partitions::remote::{BackupPart, RemoteStorage};
use klamm_node_host::events::{BackupEvent, RemoteEvent, RemoteFault};
use klamm_node_host::health::{Function, GRACE_MS};
use klamm_remote::METADATA_TOPIC;
use klamm_remote::backup::pack::heads_per_round;
use klamm_settings::remote::BackupTopics;

use super::metadata_topic;
use context::Backup;
use copier::{Copier, Lent, Place};
use documents::Documents;
use lease::Lease;
use notices::Notices;
use packed_ends::PackedEnds;
pub use removed::note_removal;
use selection::Topics;
pub use selection::{note_opened, note_settings};

/// Maximum time in which the other brokers note their points, and open transactions end, before records are copied.
const PAUSE_MS_MAX: i64 = 1_000;
/// Age, in intervals, from which a restart must not reset it.
const BEHIND_INTERVALS: i64 = 2;

struct Rounds {
    backup: Arc<Backup>,
    documents: Documents,
    notices: Notices,
    lease: Lease,
    packed: Arc<PackedEnds>,
    /// By partition and first epoch of the leadership.
    copiers: BTreeMap<(TopicIdPartition, i32), Place>,
    /// The number of rounds in a row whose documents were not saved.
    failures: u32,
}

pub async fn run(replicas: Arc<LocalReplicas>, coordinators: Arc<Coordinators>, storage: Arc<RemoteStorage>) {
    let common = &replicas.common;
    let interval_ms = storage.settings().backup_interval_ms;
    let mut rounds = None::<Rounds>;
    let current = Arc::new(Mutex::new(None::<Arc<PackedEnds>>));
    let shared = current.clone();
    common.host.tiering_tasks.spawn(Box::pin(removed::run(replicas.clone(), move || shared.lock().clone())));
    let started_ms = common.host.clock.wall_ms();
    let mut behind_ms = age::load(&replicas).await;
    if let Some(since_ms) = behind_ms {
        storage.backup.lock().set_parts([BackupPart::Documents].into_iter(), since_ms);
    }
    loop {
        let is_behind =
            |since_ms: &i64| common.host.clock.wall_ms() - since_ms > BEHIND_INTERVALS * interval_ms;
        let since_ms = storage.backup.lock().complete_until_ms().filter(is_behind);
        if since_ms != behind_ms && age::store(&replicas, since_ms).await {
            behind_ms = since_ms;
        }
        let now_ms = common.host.clock.wall_ms();
        common.sleep(interval_ms - now_ms.rem_euclid(interval_ms)).await;
        // Otherwise the topic exists once any topic has been tiered.
        if storage.settings().backup_topics == BackupTopics::All
            && metadata_topic::topic(common).is_none()
            && let Err(cause) = Box::pin(metadata_topic::create(common, &storage)).await
        {
            note_no_topic(&storage, cause, started_ms, common.host.clock.wall_ms());
        }
        let Some((id, _)) = metadata_topic::topic(common) else { continue };
        let Some(any) = replicas.all().into_iter().next() else {
            // A broker without replicas saves nothing, so its earlier parts must not grow old.
            storage.backup.lock().set_parts(std::iter::empty(), now_ms);
            continue;
        };
        rounds.take_if(|rounds| rounds.backup.id != id);
        let rounds = match &mut rounds {
            Some(rounds) => rounds,
            None => {
                let backup = Backup::new(&replicas, &storage, id, &any).await;
                common.host.tiering_tasks.spawn(Box::pin(leftovers::run(backup.clone())));
                let packed = PackedEnds::new(backup.clone());
                *current.lock() = Some(packed.clone());
                rounds.insert(Rounds {
                    lease: Lease::new(&backup),
                    backup,
                    documents: Documents::default(),
                    notices: Notices::default(),
                    packed,
                    copiers: BTreeMap::new(),
                    failures: 0,
                })
            }
        };
        Box::pin(rounds.round(&coordinators, &any, now_ms / interval_ms + 1)).await;
    }
}

/// A backup that cannot begin is as old as the broker's start. The other brokers get some time to start too.
fn note_no_topic(storage: &RemoteStorage, cause: String, started_ms: i64, now_ms: i64) {
    let mut status = storage.backup.lock();
    status.set_parts([BackupPart::Documents].into_iter(), started_ms);
    if now_ms - started_ms >= GRACE_MS {
        let event = RemoteEvent::Backup(BackupEvent::Failed(RemoteFault::NoMetadataTopic(cause)));
        status.note_failure(BackupPart::Documents, event.clone());
        drop(status);
        storage.report(event);
    }
}

impl Rounds {
    /// Work that visits every topic runs on the threads for reads of `any` partition.
    async fn round(&mut self, coordinators: &Arc<Coordinators>, any: &Arc<Partition>, number: i64) {
        let backup = self.backup.clone();
        let began_ms = backup.now_ms();
        let topics = Topics::current(&backup.replicas, any).await;
        backup.set_topics(&topics);
        let led = self.update_copiers(&topics);
        let parts = led.iter().map(|(id, _)| BackupPart::Records(*id));
        backup.storage.backup.lock().set_parts(parts.chain([BackupPart::Documents]), began_ms);
        // The holder renews its lease later, so that the points of all brokers have the same time.
        let had_lease = self.lease.is_held;
        if !had_lease {
            match Box::pin(self.lease.renew(&backup)).await {
                Ok(true) => {}
                Ok(false) => return,
                Err(fault) => return self.note_documents(Err(fault), began_ms),
            }
        }

        let first = backup.led_partitions(METADATA_TOPIC).find(|partition| partition.id.partition == 0);
        let is_default = backup.storage.settings().backup_topics == BackupTopics::Default;
        backup.storage.backup.lock().unsaved_topics =
            (is_default && first.is_some()).then(|| topics.unsaved()).flatten();
        let mut saved = Ok(());
        if first.is_some() || backup.led_partitions(GROUP_METADATA_TOPIC).next().is_some() {
            saved = point::save(&backup, coordinators, any, &topics, number).await;
        }
        if let Some(first) = &first {
            saved = self.documents.save(&backup, first, &topics).await.and(saved);
            if saved.is_ok() {
                backup.storage.health.succeeded(Function::Backup);
            }
        }
        // A store that fails must not delay the round twice.
        let is_reachable = !matches!(saved, Err(RemoteFault::Store(_)));
        let notice = if is_reachable { Box::pin(self.exchange(had_lease)).await } else { Ok(None) };
        self.note_documents(saved.and(notice.clone().map(drop)), began_ms);
        if let Ok(Some(event)) = notice
            && self.failures == 0
        {
            let event = RemoteEvent::Backup(event);
            backup.storage.backup.lock().note_incomplete(BackupPart::Documents, event.clone());
            backup.storage.report(event);
        }

        let pause_ms = (backup.interval_ms / 4).min(PAUSE_MS_MAX);
        let pause = |ms: i64| backup.replicas.common.sleep((began_ms + ms - backup.now_ms()).clamp(0, ms));
        if let Some(first) = first {
            // After the points, so that the progress of share groups in them is not ahead of it.
            pause(pause_ms / 2).await;
            let cut = cut::save(backup.clone(), coordinators.clone(), first, number);
            backup.replicas.common.host.tiering_tasks.spawn(Box::pin(cut));
        }
        pause(pause_ms).await;
        self.save_records(any, topics);
    }

    async fn exchange(&mut self, renews_lease: bool) -> Result<Option<BackupEvent>, RemoteFault> {
        if renews_lease {
            self.lease.renew(&self.backup).await?;
        }
        self.notices.read(&self.backup, self.documents.list_ms).await
    }

    /// The partitions with the oldest heads get new ones. The other new records go into packs, if they are few.
    fn save_records(&self, any: &Arc<Partition>, topics: Arc<Topics>) {
        let mut outdated = Vec::new();
        for lent in self.copiers.values().filter_map(Lent::from) {
            match lent.copier.outdated_head_ms() {
                Some(head_ms) => outdated.push((head_ms, lent)),
                None => lent.spawn(topics.clone()),
            }
        }
        outdated.sort_by_key(|(head_ms, _)| *head_ms);
        let heads = heads_per_round(outdated.len());
        let mut outdated = outdated.into_iter().map(|(_, lent)| lent);
        for mut lent in outdated.by_ref().take(heads) {
            lent.copier.renew_head();
            lent.spawn(topics.clone());
        }
        if outdated.len() > 0 {
            let packs = packed::save(self.backup.clone(), any.clone(), topics, outdated.collect());
            self.backup.replicas.common.host.tiering_tasks.spawn(Box::pin(packs));
        }
    }

    /// Keeps a copier for each partition that this broker leads and saves. Returns their keys.
    fn update_copiers(&mut self, topics: &Topics) -> Vec<(TopicIdPartition, i32)> {
        let mut before = std::mem::take(&mut self.copiers);
        for topic in topics.by_id.values().filter(|topic| topic.has_records) {
            for partition in self.backup.replicas.of_topic(&topic.name) {
                let Some(since) = partition.led_since().filter(|_| partition.id.topic_id == topic.id) else {
                    continue;
                };
                let new = || Arc::new(Mutex::new(Some(Copier::new(&self.packed, &partition, since))));
                self.copiers
                    .insert((partition.id, since), before.remove(&(partition.id, since)).unwrap_or_else(new));
            }
        }
        self.copiers.keys().copied().collect()
    }

    fn note_documents(&mut self, saved: Result<(), RemoteFault>, began_ms: i64) {
        self.failures = if saved.is_ok() { 0 } else { self.failures + 1 };
        match saved {
            Ok(()) => self.backup.storage.backup.lock().note_saved(BackupPart::Documents, began_ms),
            Err(fault) if self.backup.is_passing(&fault, self.failures) => {}
            Err(fault) => {
                self.backup.report(BackupPart::Documents, RemoteEvent::Backup(BackupEvent::Failed(fault)))
            }
        }
    }
}
