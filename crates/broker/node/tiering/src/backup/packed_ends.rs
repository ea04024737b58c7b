//! Finds the entries that earlier leaders have written into packs.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use klamm_base::TopicIdPartition;
use klamm_base::owned::Mutex;
use klamm_node_host::events::BackupEvent;
use klamm_node_host::waiting::signal::Permits;
use klamm_node_host::waiting::tasks::join_all;
use klamm_remote::backup::pack::{self, Entries, Entry, ROUNDS_MAX};
use klamm_remote::{StoreFault, StoreFaultKind};

use super::context::Backup;

/// Maximum number of indexes that are read at the same time.
const READS_MAX: usize = 16;

/// The last entry of each partition. A new leader needs it to see whether the backup has more than its log.
pub struct PackedEnds {
    pub backup: Arc<Backup>,
    /// Held while packs are read.
    reading: Permits,
    known: Mutex<Known>,
}

#[derive(Default)]
struct Known {
    /// The number of listings that have begun, and the number of the last one that was read completely.
    begun: u64,
    finished: u64,
    packs: BTreeSet<String>,
    last: BTreeMap<TopicIdPartition, Entry>,
}

impl PackedEnds {
    pub fn new(backup: Arc<Backup>) -> Arc<PackedEnds> {
        Arc::new(PackedEnds { backup, reading: Permits::default(), known: Mutex::default() })
    }

    /// A value for [`PackedEnds::last`], after which it has all packs that exist now.
    pub fn mark(&self) -> u64 {
        self.known.lock().begun + 1
    }

    pub async fn last(&self, id: TopicIdPartition, mark: u64) -> Result<Option<Entry>, StoreFault> {
        let _permit = self.reading.acquire(1).await;
        if self.known.lock().finished < mark {
            self.update(&self.backup).await?;
        }
        Ok(self.known.lock().last.get(&id).cloned())
    }

    async fn update(&self, backup: &Backup) -> Result<(), StoreFault> {
        self.known.lock().begun += 1;
        let folder = pack::folder(&backup.storage.layout, backup.id);
        let mut names = latest(backup.list(folder.clone()).await?, backup.interval_ms);
        {
            let topics = backup.topics.lock().clone();
            let mut known = self.known.lock();
            known.last.retain(|id, _| topics.by_id.contains_key(&id.topic_id));
            known.packs.retain(|name| names.contains(name));
            names.retain(|name| !known.packs.contains(name));
        }
        for group in Vec::from_iter(names).chunks(READS_MAX) {
            let reads = group.iter().map(|name| Box::pin(entries(backup, format!("{folder}{name}"))));
            let results = join_all(reads.collect()).await;
            let mut known = self.known.lock();
            for (name, entries) in group.iter().zip(results) {
                for (entry, _) in entries?.unwrap_or_default() {
                    let is_later = |last: &Entry| (&last.head, last.end) <= (&entry.head, entry.end);
                    if known.last.get(&entry.id()).is_none_or(is_later) {
                        known.last.insert(entry.id(), entry);
                    }
                }
                known.packs.insert(name.clone());
            }
        }
        let mut known = self.known.lock();
        known.finished = known.begun;
        Ok(())
    }
}

/// The packs of each broker's last rounds. It has replaced the entries in its other packs by heads.
fn latest(mut names: Vec<String>, interval_ms: i64) -> BTreeSet<String> {
    let newest =
        BTreeMap::from_iter(names.iter().filter_map(|name| pack::origin(name)).map(|(ms, id)| (id, ms)));
    let is_recent = |(time_ms, id)| newest[&id] - time_ms <= interval_ms.saturating_mul(ROUNDS_MAX + 1);
    names.retain(|name| pack::origin(name).is_some_and(is_recent));
    names.into_iter().collect()
}

/// `None` if the pack is gone or damaged, which it is if a second read fails too.
pub async fn entries(backup: &Backup, key: String) -> Result<Option<Entries>, StoreFault> {
    let read =
        || pack::read_index(&backup.storage.layout, &key, |request| backup.storage.store.call(request));
    let is_lost =
        |fault: &StoreFault| matches!(fault.kind, StoreFaultKind::NotFound | StoreFaultKind::Damaged);
    let result = match read().await {
        Err(fault) if is_lost(&fault) => read().await,
        result => result,
    };
    match result {
        Err(fault) if fault.kind == StoreFaultKind::Damaged => {
            backup.report_for_window("the packs of the backup", BackupEvent::DamagedPack(fault));
            Ok(None)
        }
        Err(fault) if is_lost(&fault) => Ok(None),
        result => result.map(|(entries, _)| Some(entries)),
    }
}
