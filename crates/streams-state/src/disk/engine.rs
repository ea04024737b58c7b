//! fjall with its options, and what its errors mean.

use std::io::{self, ErrorKind};
use std::path::Path;
use std::sync::{Arc, OnceLock};
use std::time::Duration;
use std::{fs, thread};

use fjall::compaction::Leveled;
use fjall::compaction::filter::Factory;
use fjall::config::{CompressionPolicy, PartitioningPolicy, PinningPolicy};
use fjall::{CompressionType, Error, Keyspace, KeyspaceCreateOptions, LsmError, PersistMode};

use super::filter::Filters;
use crate::directory::Directory;

/// A file in the database's folder. fjall checks a block only when it reads it, so a start would not find the damage.
const DAMAGE_MARKER: &str = "damaged";

const OPEN_FILES_MAX: usize = 256;

pub struct Engine {
    pub keyspace: Keyspace,
    pub fjall: fjall::Database,
    pub filters: Arc<Filters>,
    /// Why compactions have ended.
    pub failure: OnceLock<io::Error>,
    /// Last, so that it stays locked until fjall has stopped.
    directory: Arc<Directory>,
}

impl Engine {
    pub fn open(directory: &Arc<Directory>, cache_bytes: usize) -> fjall::Result<Engine> {
        let filters = Arc::new(Filters::new());
        let factory: Arc<dyn Factory> = filters.clone();
        let fjall = fjall::Database::builder(directory.stores())
            .cache_size(cache_bytes as u64)
            .max_cached_files(Some(OPEN_FILES_MAX))
            // With one, flushes would wait for a full compaction.
            .worker_threads(2)
            // Only we seal memtables. Each flush then frees all older journals.
            .max_journaling_size(u64::MAX)
            .with_compaction_filter_factories(Arc::new(move |_| Some(factory.clone())))
            .open()?;
        let keyspace = fjall.keyspace("stores", keyspace_options)?;
        Ok(Engine { keyspace, fjall, filters, failure: OnceLock::new(), directory: directory.clone() })
    }

    /// Waits for the background threads. fjall's own waiting would not end if they have failed.
    pub fn wait_until(&self, is_done: &dyn Fn() -> bool) -> io::Result<()> {
        loop {
            if let Some(failure) = self.failure.get() {
                return Err(io::Error::new(failure.kind(), failure.to_string()));
            }
            if is_done() {
                return Ok(());
            }
            self.fjall.persist(PersistMode::Buffer).map_err(|error| self.error(error))?;
            thread::sleep(Duration::from_millis(2));
        }
    }

    /// Converts an error of the open database. If the database is damaged, the next start discards it.
    pub fn error(&self, error: impl Into<Error>) -> io::Error {
        let cause = match Trouble::of(error.into()) {
            Trouble::System(cause) => cause,
            Trouble::Damage(damage) => {
                let advice = match fs::write(self.directory.stores().join(DAMAGE_MARKER), &damage) {
                    Ok(()) => "a restart restores it from the changelogs",
                    Err(_) => "delete it, and a restart restores it from the changelogs",
                };
                io::Error::new(ErrorKind::InvalidData, format!("the state is damaged ({damage}); {advice}"))
            }
        };
        self.directory.error(&cause)
    }
}

/// Damage that must be found before fjall opens the folder.
pub fn known_damage(stores: &Path) -> Option<String> {
    if let Ok(damage) = fs::read_to_string(stores.join(DAMAGE_MARKER)) {
        return Some(damage);
    }
    // fjall would abort the process.
    let is_stray = |entry: &fs::DirEntry| {
        entry.file_type().is_ok_and(|it| !it.is_file())
            && entry.file_name().to_string_lossy().parse::<u64>().is_err()
    };
    let stray = fs::read_dir(stores.join("keyspaces")).ok()?.flatten().find(is_stray)?;
    Some(format!("{} does not belong to it", stray.path().display()))
}

/// fjall stores these with the keyspace, so none of them may depend on a setting.
fn keyspace_options() -> KeyspaceCreateOptions {
    // Never due: the compactor does this work.
    let idle = Leveled::default().with_l0_threshold(u8::MAX).with_table_target_size(1 << 48);
    KeyspaceCreateOptions::default()
        .max_memtable_size(u64::MAX)
        .compaction_strategy(Arc::new(idle))
        .data_block_compression_policy(CompressionPolicy::new([CompressionType::None, CompressionType::Lz4]))
        // Filters and indexes are in the cache, in small blocks. Pinned ones would grow with the state.
        .filter_block_pinning_policy(PinningPolicy::all(false))
        .index_block_pinning_policy(PinningPolicy::all(false))
        .filter_block_partitioning_policy(PartitioningPolicy::all(true))
        .index_block_partitioning_policy(PartitioningPolicy::all(true))
}

pub enum Trouble {
    /// The files are not as they were written. Discarding them helps.
    Damage(String),
    /// A full disk, a missing right or the like.
    System(io::Error),
}

impl Trouble {
    pub fn of(error: Error) -> Trouble {
        match error {
            Error::Io(cause) | Error::Storage(LsmError::Io(cause)) => match cause.kind() {
                // `AlreadyExists` follows a crash while the database was created.
                ErrorKind::NotFound | ErrorKind::AlreadyExists | ErrorKind::InvalidInput => {
                    Trouble::Damage(cause.to_string())
                }
                ErrorKind::UnexpectedEof | ErrorKind::InvalidData => Trouble::Damage(cause.to_string()),
                _ => Trouble::System(cause),
            },
            Error::Locked => {
                Trouble::System(io::Error::new(ErrorKind::ResourceBusy, "the database is in use"))
            }
            Error::Poisoned => {
                Trouble::System(io::Error::other("an earlier write failed; is the disk full?"))
            }
            other => Trouble::Damage(format!("{other:?}")),
        }
    }
}
