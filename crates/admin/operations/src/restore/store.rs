//! Reads the segments and the backups of a store. Nothing is written to it.

use std::collections::BTreeMap;

use klamm_base::Uuid;
use klamm_remote::backup::{self, BackupFault, CLUSTER_OBJECT, SavedCluster, SavedOffsets};
use klamm_remote::restore::{Inventory, Reading, Source, StoredLog, TopicKey};
use klamm_remote::{Layout, StoreFault, StoreFaultKind, StoreRequest};
use klamm_settings::remote::StoreSettings;
use klamm_store::{Environment, Store};

use super::workers::{self, Progress};
use crate::units::time_text;
use crate::{Fault, FaultKind, Result};

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum BackupChoice {
    /// The only one that the new cluster has not written itself.
    #[default]
    Only,
    Id(Uuid),
    None,
}

/// The backup of one cluster.
pub struct Backup {
    pub id: Uuid,
    pub cluster: SavedCluster,
    /// When `cluster` was saved.
    pub time_ms: i64,
}

impl Backup {
    fn summary(&self) -> String {
        let Backup { id, cluster: SavedCluster { cluster_id, topics, acls, .. }, time_ms } = self;
        let time = time_text(time_ms / 1000 * 1000);
        let topics = topics.len();
        let acls = acls.len();
        format!("{id} of cluster {cluster_id} at {time} (topics: {topics}, ACLs: {acls})")
    }
}

pub struct Reader {
    store: Store,
    pub layout: Layout,
    pub inventory: Inventory,
}

impl Reader {
    /// Lists the store.
    pub async fn open(settings: &StoreSettings, progress: Progress<'_>) -> Result<Reader> {
        let store = Store::new(&settings.backend, Environment::of_process()).map_err(Fault::invalid)?;
        let layout = Layout::new(settings);
        let mut inventory = Inventory::default();
        for prefix in Inventory::prefixes(&layout) {
            let mut listing = store.list(&prefix);
            let listed = loop {
                progress("listing the store", 0, None);
                if let Ok(listed) =
                    tokio::time::timeout(std::time::Duration::from_secs(1), &mut listing).await
                {
                    break listed.map_err(unreadable)?;
                }
            };
            listed.into_iter().for_each(|object| inventory.add(&layout, &object.key, object.size));
        }
        Ok(Reader { store, layout, inventory })
    }

    /// Where the keys begin.
    pub fn location(&self) -> String {
        self.store.location(&Inventory::prefixes(&self.layout)[0])
    }

    /// The logs of the topics that are wanted.
    pub async fn logs(
        &self,
        is_wanted: &dyn Fn(&TopicKey) -> bool,
        progress: Progress<'_>,
    ) -> Result<BTreeMap<TopicKey, Vec<StoredLog>>> {
        let get = |request| -> Reading<'_> { self.store.execute(request) };
        let source = Source { layout: &self.layout, get: &get, now_ms: crate::now_ms() };
        let mut partitions = Vec::new();
        for (key, all) in self.inventory.topics.iter().filter(|(key, _)| is_wanted(key)) {
            partitions.extend(all.iter().map(|(index, objects)| (key, key.partition(*index), objects)));
        }
        let segments =
            partitions.iter().flat_map(|(_, name, all)| all.iter().map(move |objects| (name, objects)));
        let segments = Vec::from_iter(segments);
        let described = workers::map(&segments, progress, "reading segments", async |(name, objects)| {
            Ok((*objects, source.describe(name, objects).await.map_err(unreadable)?))
        });
        let mut described = described.await?.into_iter();
        let of_partitions =
            partitions.iter().map(|(_, name, all)| (name, described.by_ref().take(all.len()).collect()));
        let of_partitions: Vec<(_, Vec<_>)> = of_partitions.collect();
        let found =
            workers::map(&of_partitions, progress, "reading partitions", async |(name, described)| {
                source.log((*name).clone(), described.clone()).await.map_err(unreadable)
            });
        let mut logs = BTreeMap::<TopicKey, Vec<StoredLog>>::new();
        for (log, (key, ..)) in found.await?.into_iter().zip(&partitions) {
            logs.entry((*key).clone()).or_default().push(log);
        }
        Ok(logs)
    }

    /// `own` is the backup of the new cluster. The newest of several may be that of an abandoned restore, so the user chooses.
    pub async fn backup(&self, choice: BackupChoice, own: Option<Uuid>) -> Result<Option<Backup>> {
        let has_cluster = |objects: &Vec<String>| objects.iter().any(|name| name == CLUSTER_OBJECT);
        let all =
            self.inventory.backups.iter().filter(|(_, objects)| has_cluster(objects)).map(|(id, _)| *id);
        let mut backups = Vec::new();
        for id in all {
            if choice == BackupChoice::Id(id) || (choice == BackupChoice::Only && own != Some(id)) {
                let (cluster, time_ms) = self.read(id, CLUSTER_OBJECT, SavedCluster::decode).await?;
                backups.push(Backup { id, cluster, time_ms });
            }
        }
        backups.sort_by_cached_key(|backup| std::cmp::Reverse(backup.time_ms));
        match choice {
            BackupChoice::Id(id) if backups.is_empty() => {
                Err(Fault::not_found(format!("{} has no backup {id}", self.location()))
                    .with_remedy("A dry run without --backup lists them."))
            }
            _ if backups.len() > 1 => {
                let all = Vec::from_iter(backups.iter().map(Backup::summary)).join("; ");
                Err(Fault::new(
                    FaultKind::Conflict,
                    format!("the store has backups of several clusters: {all}"),
                )
                .with_remedy("Choose one with --backup."))
            }
            _ => Ok(backups.pop()),
        }
    }

    /// The group offsets of a backup, and when the last of them were saved.
    pub async fn offsets(&self, id: Uuid, progress: Progress<'_>) -> Result<(SavedOffsets, Option<i64>)> {
        let objects = self.inventory.backups.get(&id).into_iter().flatten();
        let objects = Vec::from_iter(objects.filter(|name| backup::is_offsets_object(name)));
        let parts = workers::map(&objects, progress, "reading group offsets", async |name| {
            self.read(id, name, SavedOffsets::decode).await
        });
        let mut all = SavedOffsets::default();
        let mut newest_ms = None;
        for (part, time_ms) in parts.await? {
            all.0.extend(part.0);
            newest_ms = newest_ms.max(Some(time_ms));
        }
        Ok((all, newest_ms))
    }

    async fn read<T>(
        &self,
        id: Uuid,
        object: &str,
        decode: fn(&[u8]) -> std::result::Result<T, BackupFault>,
    ) -> Result<T> {
        let key = backup::key(&self.layout, id, object);
        let location = self.store.location(&key);
        let bytes = self.store.execute(StoreRequest::Get { key, range: None }).await.map_err(unreadable)?;
        decode(&bytes).map_err(|fault| {
            Fault::invalid(fault)
                .context(format!("cannot read {location}"))
                .with_remedy("Move the object away, choose another backup with --backup, or use --no-backup.")
        })
    }
}

fn unreadable(fault: StoreFault) -> Fault {
    let kind = match fault.kind {
        StoreFaultKind::Refused => FaultKind::Forbidden,
        StoreFaultKind::NotFound => FaultKind::NotFound,
        _ => FaultKind::Unavailable,
    };
    Fault::new(kind, format!("cannot read {fault}"))
}
