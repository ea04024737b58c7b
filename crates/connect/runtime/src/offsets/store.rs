//! Offsets in a file or a topic, with a copy in memory (Kafka: `OffsetBackingStore`).

use std::cell::OnceCell;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use klamm_base::lock::{Mutex, MutexGuard};
use klamm_client_core::{HeaderRef, Producer};
use klamm_connect_api::Failure;

use super::file;
use super::json::Entry;
use super::table::{Provenance, Table};
use crate::topics::access::Access;
use crate::topics::follower::{Follower, OnRecord, READ_TIMEOUT};

/// The header of each offset that Klamm writes to a topic. It says that the offset was written with all spellings
/// of its key, see [`Table`]. Java's workers ignore headers.
pub(super) const MARK: HeaderRef<'static> = HeaderRef { key: b"klamm.all.keys", value: None };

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
            table.apply(&key, Some(&value), Provenance::FILE);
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
                let is_marked = record.headers.iter().any(|(name, _)| name == MARK.key);
                let provenance = Provenance { log: Some(record.partition.partition), is_marked };
                followed_table.lock().apply(key, record.value.as_deref(), provenance);
            }
        });
        Ok(Store { table, backing: Backing::Topic(Follower::open(access, on_record).await?) })
    }

    /// `None` for a file.
    pub fn topic(&self) -> Option<&str> {
        match &self.backing {
            Backing::File(_) => None,
            Backing::Topic(follower) => Some(follower.topic()),
        }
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

    /// Stores entries. `producer` holds the producer for a topic, which the first call starts. For a file, the
    /// call blocks until they are written.
    pub async fn write(&self, producer: &OnceCell<Producer>, entries: Vec<Entry>) -> Result<(), Failure> {
        if entries.is_empty() {
            return Ok(());
        }
        match &self.backing {
            // The table gets these entries when the follower reads them from the topic.
            Backing::Topic(follower) => {
                let entries = self.table().with_other_spellings(entries);
                follower.write_with(started(producer, follower)?, entries, &[MARK]).await
            }
            Backing::File(path) => {
                let mut table = self.table();
                for (key, value) in &entries {
                    table.remove(key);
                    table.apply(key, value.as_deref(), Provenance::FILE);
                }
                let failed = |error| Failure::transient(format!("cannot write {}: {error}", path.display()));
                file::save(path, &table.entries()).map_err(failed)
            }
        }
    }
}

/// The producer in `cell`, which the first call starts.
fn started<'a>(cell: &'a OnceCell<Producer>, follower: &Follower) -> Result<&'a Producer, Failure> {
    if let Some(producer) = cell.get() {
        return Ok(producer);
    }
    let producer = follower.new_producer()?;
    Ok(cell.get_or_init(|| producer))
}
