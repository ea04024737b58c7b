//! What writers, readers and the two background threads share, and how they wait for each other.

use std::io;
use std::sync::atomic::AtomicU64;
use std::sync::atomic::Ordering::Relaxed;
use std::sync::{Arc, Condvar, OnceLock};
use std::time::{Duration, Instant};

use klamm_base::lock::Mutex;

use super::damage::Trouble;
use super::filter::{Filters, Rules};
use super::tree::Tree;
use crate::directory::Directory;

/// Number of flushed memtables that a compaction merges. Each makes reads slower, and each merge rewrites the first level.
const RUNS: u8 = 6;

/// The same while the database is only written, as in a restore.
const UNREAD_RUNS: u8 = 32;

/// Number of memtables that must be filled without a read for [`UNREAD_RUNS`].
const UNREAD_MEMTABLES: u64 = 3;

pub struct Engine {
    pub tree: Tree,
    pub filters: Arc<Filters>,
    /// The memtable that is being flushed.
    pub sealed: Mutex<Option<Sealed>>,
    /// The size of the tables after the last full compaction.
    pub compacted_bytes: AtomicU64,
    /// Number of memtables that were sealed since the last read.
    unread: AtomicU64,
    /// Why no more writes are accepted.
    failure: OnceLock<io::Error>,
    signals: Mutex<u64>,
    signalled: Condvar,
    /// Last, so that it stays locked until the tree is closed.
    directory: Arc<Directory>,
}

#[derive(Clone)]
pub struct Sealed {
    /// What its checkpoints allow to remove, once they are in a table.
    pub rules: Arc<Rules>,
    /// The file of the journal that follows it.
    pub next_journal: u64,
}

impl Engine {
    pub fn open(directory: &Arc<Directory>, cache_bytes: usize) -> Result<Engine, Trouble> {
        let filters = Arc::new(Filters::new());
        Ok(Engine {
            tree: Tree::open(directory.stores(), cache_bytes, filters.clone())?,
            filters,
            sealed: Mutex::default(),
            compacted_bytes: AtomicU64::new(0),
            unread: AtomicU64::new(0),
            failure: OnceLock::new(),
            signals: Mutex::new(0),
            signalled: Condvar::new(),
            directory: directory.clone(),
        })
    }

    pub fn start_flush(&self, sealed: Sealed) {
        self.unread.fetch_add(1, Relaxed);
        *self.sealed.lock() = Some(sealed);
        self.signal();
    }

    pub fn is_flushing(&self) -> bool {
        self.sealed.lock().is_some()
    }

    pub fn note_read(&self) {
        if self.unread.load(Relaxed) > 0 && self.unread.swap(0, Relaxed) >= UNREAD_MEMTABLES {
            self.signal();
        }
    }

    /// Number of flushed memtables at which a compaction is due.
    pub fn runs_wanted(&self) -> u8 {
        if self.unread.load(Relaxed) >= UNREAD_MEMTABLES { UNREAD_RUNS } else { RUNS }
    }

    /// Wakes all threads that wait.
    pub fn signal(&self) {
        *self.signals.lock() += 1;
        self.signalled.notify_all();
    }

    /// Number of signals so far.
    pub fn signals(&self) -> u64 {
        *self.signals.lock()
    }

    /// Returns at once if there are more signals than `seen`.
    pub fn sleep(&self, seen: u64, limit: Duration) {
        drop(self.signalled.wait_timeout_while(self.signals.lock(), limit, |signals| *signals == seen));
    }

    /// Waits for the background threads, at most for `limit`.
    pub fn wait_until(&self, limit: Duration, is_done: &dyn Fn() -> bool) -> io::Result<()> {
        let start = Instant::now();
        loop {
            let seen = self.signals();
            self.check()?;
            if is_done() || start.elapsed() >= limit {
                return Ok(());
            }
            self.sleep(seen, limit.saturating_sub(start.elapsed()));
        }
    }

    pub fn check(&self) -> io::Result<()> {
        self.failure.get().map_or(Ok(()), |failure| Err(copy(failure)))
    }

    /// Converts an error after which no write is accepted.
    pub fn fail(&self, trouble: impl Into<Trouble>) -> io::Error {
        let error = self.error(trouble.into());
        self.failure.get_or_init(|| copy(&error));
        self.signal();
        error
    }

    pub fn error(&self, trouble: Trouble) -> io::Error {
        self.directory.error(&trouble.report(self.tree.stores()))
    }
}

fn copy(error: &io::Error) -> io::Error {
    io::Error::new(error.kind(), error.to_string())
}
