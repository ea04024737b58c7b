//! The objects of one partition's copy, and when those are deleted that no head needs.

use std::collections::{BTreeMap, BTreeSet};

use bytes::Bytes;
use klamm_base::TopicIdPartition;
use klamm_remote::backup::log::{self, Chunks, HEAD, Head, Names};
use klamm_remote::backup::{BackupFault, REFRESH_MS};
use klamm_remote::{StoreFault, StoreRequest};

use super::context::{Backup, KEPT_MS};

/// Time for which an object stays that is no longer needed. A rehearsal, or the next leader, may have read its name.
const GRACE_MS: i64 = 3_600_000;
/// Time after which a new leader checks that the last one has written and deleted nothing more.
const FIRST_CHECK_MS: i64 = 150_000;

pub struct Folder {
    /// The beginning of its keys.
    path: String,
    pub names: Names,
    /// The name of the newest head.
    head: Option<String>,
    /// All other objects that may exist, with the time at which they are deleted; `None` while they are needed.
    objects: BTreeMap<String, Option<i64>>,
    check_ms: i64,
}

impl Folder {
    /// Lists the folder. Also returns its newest head, unless that is damaged.
    pub async fn open(
        backup: &Backup,
        id: TopicIdPartition,
        led_since: i32,
    ) -> Result<(Folder, Option<Head>), StoreFault> {
        let path = log::folder(&backup.storage.layout, backup.id, id);
        let found = backup.list(path.clone()).await?;
        let name = found.iter().rfind(|name| name.ends_with(HEAD)).cloned();
        let head = match &name {
            Some(name) => read_head(backup, format!("{path}{name}")).await?,
            None => None,
        };
        // A second head may be that of an abandoned history.
        let has_older = found.iter().filter(|name| name.ends_with(HEAD)).count() > 1;
        let names = Names::after(&found, led_since, backup.random());
        let objects =
            found.into_iter().filter(|other| Some(other) != name.as_ref()).map(|name| (name, None)).collect();
        let now_ms = backup.now_ms();
        let mut folder = Folder { path, names, head: name, objects, check_ms: now_ms + FIRST_CHECK_MS };
        match &head {
            Some(head) if has_older => folder.keep_only(&head.chunks, now_ms + KEPT_MS),
            Some(_) => {}
            None if folder.head.is_some() => folder.abandon(now_ms),
            None => {}
        }
        Ok((folder, head))
    }

    pub fn has_all(&self, chunks: &Chunks) -> bool {
        chunks.all.iter().all(|chunk| self.objects.contains_key(&chunk.name))
    }

    /// Whether an object is known, and has no time for its deletion.
    pub fn keeps(&self, name: &str) -> bool {
        self.objects.get(name) == Some(&None)
    }

    /// Keeps the present objects for a day, because they have records that the log lacks.
    pub fn abandon(&mut self, now_ms: i64) {
        self.objects.extend(self.head.take().map(|name| (name, None)));
        self.objects.values_mut().for_each(|due| *due = Some(now_ms + KEPT_MS));
    }

    /// Writes a chunk or a head.
    pub async fn put(&mut self, backup: &Backup, name: &str, content: Bytes) -> Result<(), StoreFault> {
        // A write that fails may still take effect.
        self.objects.insert(name.to_owned(), None);
        backup.put(format!("{}{name}", self.path), content).await?;
        if name.ends_with(HEAD) {
            self.objects.remove(name);
            self.objects.extend(self.head.replace(name.to_owned()).map(|former| (former, Some(i64::MIN))));
        }
        Ok(())
    }

    /// Starts the time of the objects that the newest head, which has these chunks, does not need.
    pub fn keep_only(&mut self, chunks: &Chunks, now_ms: i64) {
        let needed = BTreeSet::from_iter(chunks.all.iter().map(|chunk| &chunk.name));
        for (_, due) in self.objects.iter_mut().filter(|(name, _)| !needed.contains(name)) {
            due.get_or_insert(now_ms + GRACE_MS);
        }
    }

    /// The objects whose time is over.
    pub fn expired(&self, now_ms: i64) -> Vec<String> {
        let expired = self.objects.iter().filter(|(_, due)| due.is_some_and(|due| due <= now_ms));
        expired.map(|(name, _)| name.clone()).collect()
    }

    pub async fn delete(&mut self, backup: &Backup, name: &str) -> Result<(), StoreFault> {
        assert!(
            self.head.as_deref() != Some(name),
            "invariant 86: the newest head {}{name} is deleted",
            self.path
        );
        backup.delete(format!("{}{name}", self.path)).await?;
        self.objects.remove(name);
        Ok(())
    }

    pub fn needs_check(&self, now_ms: i64) -> bool {
        self.check_ms <= now_ms
    }

    /// Lists the folder again, and returns whether its newest head is the expected one. A former leader, a lifecycle rule
    /// or a person may have changed it.
    pub async fn check(&mut self, backup: &Backup, led_since: i32) -> Result<bool, StoreFault> {
        let found = backup.list(self.path.clone()).await?;
        let is_expected = found.iter().rfind(|name| name.ends_with(HEAD)) == self.head.as_ref();
        if !is_expected {
            self.names = Names::after(&found, led_since, backup.random());
        }
        let mut before = std::mem::take(&mut self.objects);
        for name in found.into_iter().filter(|name| Some(name) != self.head.as_ref()) {
            let due = before.remove(&name).flatten();
            self.objects.insert(name, due);
        }
        self.check_ms = backup.now_ms() + REFRESH_MS;
        Ok(is_expected)
    }
}

/// `None` if the object is damaged, which it is if two reads return the same malformed bytes.
async fn read_head(backup: &Backup, key: String) -> Result<Option<Head>, StoreFault> {
    let get = || backup.storage.store.call(StoreRequest::Get { key: key.clone(), range: None });
    let object = get().await?;
    match Head::decode(&object) {
        Ok((head, _)) => Ok(Some(head)),
        Err(BackupFault::Malformed) if get().await? == object => Ok(None),
        Err(fault) => Err(fault.at(&backup.storage.layout, &key)),
    }
}
