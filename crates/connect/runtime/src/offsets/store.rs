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

enum Backing {
    File(PathBuf),
    Topic(Follower),
}

pub struct Store {
    table: Arc<Mutex<Table>>,
    backing: Backing,
}

impl Store {
    /// Also writes the file, so that a missing folder or right shows at the start.
    pub fn in_file(path: &Path) -> Result<Store, Failure> {
        let failed =
            |error| Failure::fatal(format!("cannot use the file of offsets {}: {error}", path.display()));
        let mut table = Table::default();
        for (key, value) in file::load(path).map_err(failed)? {
            table.apply(&key, Some(&value), 0);
        }
        file::save(path, &table.entries()).map_err(failed)?;
        Ok(Store { table: Arc::new(Mutex::new(table)), backing: Backing::File(path.to_owned()) })
    }

    /// Does not wait for the end of the topic: a killed task may have left a transaction there, which its successor aborts.
    pub async fn in_topic(access: Access) -> Result<Store, Failure> {
        let table = Arc::new(Mutex::new(Table::default()));
        let own = table.clone();
        let on_record: OnRecord = Box::new(move |record| {
            if let Some(key) = &record.key {
                own.lock().apply(key, record.value.as_deref(), record.timestamp_ms);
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

    /// Writes also if the future is dropped. For a file, the call blocks.
    pub fn write(&self, entries: Vec<Entry>) -> BoxFuture<'static, Result<(), Failure>> {
        let mut table = self.table();
        match &self.backing {
            _ if entries.is_empty() => Box::pin(ready(Ok(()))),
            Backing::Topic(follower) => follower.write(table.complete(entries)),
            Backing::File(path) => {
                entries.iter().for_each(|(key, value)| table.apply(key, value.as_deref(), 0));
                let failed = |error| Failure::transient(format!("cannot write {}: {error}", path.display()));
                Box::pin(ready(file::save(path, &table.entries()).map_err(failed)))
            }
        }
    }
}
