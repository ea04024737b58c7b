//! Offsets in a file or a topic, with a copy in memory (Kafka: `OffsetBackingStore`).

use std::future::ready;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use klamm_base::lock::{Mutex, MutexGuard};
use klamm_client_core::runtime::BoxFuture;
use klamm_connect_api::Failure;

use super::file;
use super::json::Entry;
use super::table::Table;
use crate::topics::access::Access;
use crate::topics::follower::{Follower, OnRecord, READ_TIMEOUT};

/// The entries of a file have no timestamps. If all have the same one, the last that is applied counts.
const FILE_TIMESTAMP_MS: i64 = 0;

enum Backing {
    File(PathBuf),
    Topic(Follower),
}

/// The offsets in one file or topic. They are read from `table`, which follows the file or topic.
pub struct Store {
    table: Arc<Mutex<Table>>,
    backing: Backing,
}

impl Store {
    /// Loads the file. It also writes it, so that a missing folder or permission shows at the start.
    pub fn in_file(path: &Path) -> Result<Store, Failure> {
        let failed =
            |error| Failure::fatal(format!("cannot use the file of offsets {}: {error}", path.display()));
        let mut table = Table::default();
        for (key, value) in file::load(path).map_err(failed)? {
            table.apply(&key, Some(&value), FILE_TIMESTAMP_MS);
        }
        file::save(path, &table.entries()).map_err(failed)?;
        Ok(Store { table: Arc::new(Mutex::new(table)), backing: Backing::File(path.to_owned()) })
    }

    /// Does not wait for the end of the topic: a killed task may have left a transaction there, which its successor aborts.
    pub async fn in_topic(access: Access) -> Result<Store, Failure> {
        let table = Arc::new(Mutex::new(Table::default()));
        let followed_table = table.clone();
        let on_record: OnRecord = Box::new(move |record| {
            if let Some(key) = &record.key {
                followed_table.lock().apply(key, record.value.as_deref(), record.timestamp_ms);
            }
        });
        Ok(Store { table, backing: Backing::Topic(Follower::open(access, on_record).await?) })
    }

    /// `None` for a file.
    pub fn follower(&self) -> Option<&Follower> {
        match &self.backing {
            Backing::File(_) => None,
            Backing::Topic(follower) => Some(follower),
        }
    }

    /// `None` for a file.
    pub fn topic(&self) -> Option<&str> {
        self.follower().map(Follower::topic)
    }

    /// Waits until the table has all offsets that are stored by now.
    pub async fn refresh(&self) -> Result<(), Failure> {
        match &self.backing {
            Backing::File(_) => Ok(()),
            Backing::Topic(follower) => follower.read_to_end(READ_TIMEOUT).await,
        }
    }

    pub(super) fn table(&self) -> MutexGuard<'_, Table> {
        self.table.lock()
    }

    /// Stores entries, even if the future is dropped. For a file, the call blocks until they are written.
    pub fn write(&self, entries: Vec<Entry>) -> BoxFuture<'static, Result<(), Failure>> {
        let mut table = self.table();
        if entries.is_empty() {
            return Box::pin(ready(Ok(())));
        }
        match &self.backing {
            // The table gets these entries when the follower reads them from the topic.
            Backing::Topic(follower) => follower.write(table.with_other_spellings(entries)),
            Backing::File(path) => {
                for (key, value) in &entries {
                    table.apply(key, value.as_deref(), FILE_TIMESTAMP_MS);
                }
                let failed = |error| Failure::transient(format!("cannot write {}: {error}", path.display()));
                let saved = file::save(path, &table.entries()).map_err(failed);
                Box::pin(ready(saved))
            }
        }
    }
}
