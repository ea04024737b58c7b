//! Removes from the store all records of a topic that its logs no longer have; see [`klamm_remote::backup::erasures`].

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use klamm_base::{TopicIdPartition, Uuid};
use klamm_client_core::Cluster;
use klamm_remote::backup::erasures::ERASURES_OBJECT;
use klamm_remote::backup::journal::Journal;
use klamm_remote::backup::log::HEAD;
use klamm_remote::backup::owner::Owner;
use klamm_remote::backup::pack::{self, Entry};
use klamm_remote::backup::window::replaced_by;
use klamm_remote::restore::Selection;
use klamm_remote::{Catalogue, METADATA_TOPIC, RemoteSegment, SegmentState, StoreRequest};
use klamm_settings::remote::StoreSettings;
use serde::Serialize;

use super::backup::{self, Backup, BackupChoice};
use super::catalogue;
use super::saved_logs::{Objects, SavedLog};
use super::store::{Reader, malformed, unreadable};
use crate::brokers::layout::Layout;
use crate::brokers::permission::{may_alter_cluster, refusal};
use crate::brokers::workers::{self, Progress};
use crate::{Fault, FaultKind, LocalBoxFuture, Mode, Result};

/// Number of looks at the store in each interval of the backup.
const POLLS: u32 = 4;
/// Number of intervals without any new object of the topic after which its leaders are taken to have failed.
const PATIENCE_INTERVALS: u32 = 5;
const PATIENCE_MIN: Duration = Duration::from_secs(30);

pub struct Erase {
    pub store: StoreSettings,
    /// It includes deleted topics of this name.
    pub topic: String,
}

#[derive(Clone, Debug, Default, Serialize)]
pub struct Erased {
    pub store: String,
    pub topic: String,
    /// The id of the topic that exists, if any. Its present records stay in the backup.
    pub id: Option<String>,
    /// Nothing remains of these topics.
    pub deleted_ids: Vec<String>,
    /// Numbers of the objects and segments that were deleted, and of the packs that were changed; 0 in a dry run.
    pub objects: usize,
    pub segments: usize,
    pub packs: usize,
    pub warnings: Vec<String>,
}

/// One run.
struct Erasure<'a> {
    store: &'a Reader,
    backup: &'a Backup,
    ids: BTreeSet<Uuid>,
    /// The topic that exists, if its records are saved.
    saved: Option<Uuid>,
    progress: Progress<'a>,
}

impl Erase {
    /// # Errors
    /// The store fails or does not have the topic, or a leader does not save its partition again.
    pub fn run<'a>(
        &'a self,
        cluster: &'a Cluster,
        mode: Mode,
        progress: Progress<'a>,
    ) -> LocalBoxFuture<'a, Result<Erased>> {
        Box::pin(async move {
            may_alter_cluster(cluster)
                .await
                .map_err(|fault| refusal(fault, "cannot erase", "Alter on the cluster"))?;
            let store = Reader::new(&self.store)?;
            let layout = Layout::all(cluster).await?;
            let own = layout.topics.get(METADATA_TOPIC).ok_or_else(|| backup::missing(&store))?;
            let journal = Journal::default();
            let ids = Backup::ids(&store, progress).await?;
            let found = Backup::find(&store, &ids, BackupChoice::Id(own.id), (None, &journal), false).await?;
            let mut backup = found.ok_or_else(|| backup::missing(&store))?;
            let selection = Selection { topics: vec![self.topic.clone()], ..Selection::default() };
            backup.load(&store, (&selection, &journal), &[], progress).await?;

            let living = layout.topics.get(self.topic.as_str()).map(|topic| topic.id);
            let known = catalogue::read(cluster, own, progress).await?;
            let ids = self.ids(&store, &backup, &known, living)?;
            let is_unsaved =
                |id: &Uuid| backup.cluster.topics.iter().any(|it| it.id == *id && !it.has_records);
            let erasure = Erasure {
                store: &store,
                backup: &backup,
                ids,
                saved: living.filter(|id| !is_unsaved(id)),
                progress,
            };
            erasure.check_owners().await?;
            let mut outcome = Erased {
                store: store.location(),
                topic: self.topic.clone(),
                id: living.map(|id| id.to_string()),
                deleted_ids: erasure
                    .ids
                    .iter()
                    .filter(|id| Some(**id) != living)
                    .map(Uuid::to_string)
                    .collect(),
                ..Erased::default()
            };
            if !mode.is_dry_run() {
                let erased_ms = erasure.record().await?;
                let (objects, logs) = erasure.wait_for_leaders(erased_ms).await?;
                // A second run finds a deleted topic by its heads, so these go last.
                (outcome.packs, outcome.warnings) = erasure.rewrite_packs(&objects, &logs).await?;
                let known = catalogue::read(cluster, own, progress).await?;
                outcome.segments = erasure.delete_segments(&known, living, &logs).await?;
                outcome.objects = erasure.delete_objects(&objects, &logs).await?;
            }
            Ok(outcome)
        })
    }

    /// The ids that the name has had.
    fn ids(
        &self,
        store: &Reader,
        backup: &Backup,
        known: &Catalogue,
        living: Option<Uuid>,
    ) -> Result<BTreeSet<Uuid>> {
        let in_segments = known.partitions().map(|it| &it.partition).filter(|it| *it.topic == *self.topic);
        let in_logs = backup.logs.values().map(|log| &log.head.topic).chain(&backup.cluster.topics);
        let mut ids = BTreeSet::from_iter(in_logs.filter(|it| it.name == self.topic).map(|it| it.id));
        ids.extend(in_segments.map(|it| it.id.topic_id).chain(living));
        if ids.is_empty() {
            return Err(Fault::not_found(format!(
                "{} has nothing of a topic {}",
                store.location(),
                self.topic
            )));
        }
        Ok(ids)
    }
}

/// The new copy of each partition.
type Logs = BTreeMap<TopicIdPartition, SavedLog>;

impl Erasure<'_> {
    async fn check_owners(&self) -> Result<()> {
        for id in &self.ids {
            let owner = Owner::of(&self.store.layout, *id, |request| self.store.store.execute(request)).await;
            let is_other = |owner: &Owner| !owner.is(Some(self.backup.id), &self.backup.cluster.cluster_id);
            if let Some(Owner { cluster_id, .. }) = owner.map_err(unreadable)?.filter(is_other) {
                let text = format!(
                    "nothing has changed: the cluster {cluster_id} has taken over the topic with the id {id}"
                );
                return Err(Fault::new(FaultKind::Conflict, text).with_remedy("Erase it there."));
            }
        }
        Ok(())
    }

    /// Tells the leaders, and returns the time that their new heads will have.
    async fn record(&self) -> Result<i64> {
        let mut erasures = self.backup.erasures(self.store).await?;
        let erased_ms = erasures.0.values().map(|earlier_ms| earlier_ms + 1).fold(crate::now_ms(), i64::max);
        erasures.0.extend(self.ids.iter().map(|id| (*id, erased_ms)));
        let key = klamm_remote::backup::key(&self.store.layout, self.backup.id, ERASURES_OBJECT);
        self.store.put(key, erasures.encode().into_object(erased_ms)).await?;
        Ok(erased_ms)
    }

    /// Also waits for a round, in which the last records of a topic that was only just deleted arrive.
    async fn wait_for_leaders(&self, erased_ms: i64) -> Result<(Objects<'_>, Logs)> {
        let newest = self.backup.points.first();
        let interval = Duration::from_millis(newest.map_or(0, |point| point.interval_ms.unsigned_abs()));
        let patience = (interval * PATIENCE_INTERVALS).max(PATIENCE_MIN);
        let mut logs = Logs::new();
        let mut counts = (0, 0);
        let mut last_progress = tokio::time::Instant::now();
        tokio::time::sleep(interval).await;
        loop {
            let objects = Objects::list(self.store, self.backup.id, &|_, _, _| ()).await?;
            let folders =
                Vec::from_iter(objects.folders.iter().filter(|(id, _)| Some(id.topic_id) == self.saved));
            let mut waiting = None;
            for (id, names) in folders.iter().filter(|(id, _)| !logs.contains_key(id)).collect::<Vec<_>>() {
                let newest = names.keys().rfind(|name| name.ends_with(HEAD));
                let log = match newest {
                    Some(name) => Some(objects.read_log(**id, name.clone()).await?),
                    None => None,
                };
                match log.filter(|log| log.head.chunks.erased_ms >= Some(erased_ms)) {
                    Some(log) => drop(logs.insert(**id, log)),
                    None => waiting = Some(id.partition),
                }
            }
            (self.progress)("waiting for new copies", logs.len(), Some(folders.len()));
            let Some(partition) = waiting else { return Ok((objects, logs)) };
            let unfinished = folders.iter().filter(|(id, _)| !logs.contains_key(id));
            let names = unfinished.flat_map(|(_, names)| names.keys());
            let (heads, chunks): (Vec<_>, Vec<_>) = names.partition(|name| name.ends_with(HEAD));
            let before = std::mem::replace(&mut counts, (heads.len(), chunks.len()));
            // A leader that copies its log again writes chunks, but no head.
            if counts.0 < before.0 || (counts.0 == before.0 && counts.1 > before.1) {
                last_progress = tokio::time::Instant::now();
            } else if last_progress.elapsed() > patience {
                let text = format!(
                    "nothing is erased, because the leader of partition {partition} does not save it again"
                );
                return Err(Fault::new(FaultKind::Unavailable, text).with_remedy(
                    "It must run this release of Klamm. `klamm doctor` shows failures of the backup. Then run the command again.",
                ));
            }
            tokio::time::sleep(interval / POLLS).await;
        }
    }

    async fn delete_objects(&self, objects: &Objects<'_>, logs: &Logs) -> Result<usize> {
        let mut keys = Vec::new();
        for (id, names) in objects.folders.iter().filter(|(id, _)| self.ids.contains(&id.topic_id)) {
            let replaced = match logs.get(id) {
                Some(log) => replaced_by(&log.name, names.keys(), &log.head.chunks.names().collect()),
                None => names.keys().collect(),
            };
            keys.extend(replaced.into_iter().map(|name| objects.key(*id, name)));
        }
        let (heads, others): (Vec<_>, Vec<_>) = keys.iter().partition(|key| key.ends_with(HEAD));
        for part in [others, heads] {
            let deleted = workers::map(&part, self.progress, "deleting objects", async |key| {
                self.store.write(StoreRequest::Delete { key: (*key).clone(), aborts_uploads: false }).await
            });
            deleted.await?;
        }
        Ok(keys.len())
    }

    /// Returns their number, and warnings.
    async fn rewrite_packs(&self, objects: &Objects<'_>, logs: &Logs) -> Result<(usize, Vec<String>)> {
        let warnings = RefCell::new(Vec::new());
        let is_erased = |entry: &Entry| {
            self.ids.contains(&entry.topic_id)
                && logs.get(&entry.id()).is_none_or(|log| entry.head < log.name)
        };
        let changed = workers::map_large(
            &objects.packs,
            self.progress,
            "rewriting packs",
            async |(key, time_ms)| {
                let Some((entries, _)) = objects.read_index(key).await? else { return Ok(false) };
                if !entries.iter().any(|(entry, _)| is_erased(entry)) {
                    return Ok(false);
                }
                let object = match self.store.get(key).await {
                    Err(fault) if fault.kind == FaultKind::NotFound => return Ok(false),
                    object => object?,
                };
                let mut kept = Vec::new();
                for (entry, place) in
                    pack::decode(&object).map_err(|fault| malformed(self.store, key, fault))?
                {
                    let part = object.get(place.start as usize..place.end as usize);
                    match part.filter(|part| klamm_records::crc::crc32c(part) == entry.crc) {
                        _ if is_erased(&entry) => {}
                        Some(part) => kept.push((entry, object.slice_ref(part))),
                        // It would get a new checksum, and so count as intact.
                        None => warnings.borrow_mut().push(format!(
                            "dropped the damaged offsets {} to {} of partition {} of the topic with the id {} from {}",
                            entry.start, entry.end - 1, entry.partition, entry.topic_id, self.store.store.location(key)
                        )),
                    }
                }
                self.store.put(key.clone(), pack::encode(&kept, *time_ms)).await?;
                Ok(true)
            },
        );
        let count = changed.await?.into_iter().filter(|has_changed| *has_changed).count();
        Ok((count, warnings.into_inner()))
    }

    /// The brokers record the end of these deletions after the window.
    async fn delete_segments(&self, known: &Catalogue, living: Option<Uuid>, logs: &Logs) -> Result<usize> {
        let mut expired = Vec::new();
        for segments in self.ids.iter().flat_map(|id| known.of_topic(*id)) {
            let id = segments.partition.id;
            let log_start = logs.get(&id).map_or(0, |log| log.head.log_start);
            let has_expired = |segment: &&RemoteSegment| {
                Some(id.topic_id) != living
                    || segment.state == SegmentState::Deleting
                    || segment.end <= log_start
            };
            expired.extend(segments.iter().filter(has_expired).map(|segment| (&segments.partition, segment)));
        }
        let deleted =
            workers::map(&expired, self.progress, "deleting segments", async |(partition, segment)| {
                for request in self.store.layout.deletions(partition, segment) {
                    self.store.write(request).await?;
                }
                Ok(())
            });
        Ok(deleted.await?.len())
    }
}
