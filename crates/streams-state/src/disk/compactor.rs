//! The thread that merges tables and frees disk space. It sleeps until a memtable is sealed or a storage is removed.
//!
//! fjall's workers do not suit: they run a fixed number of compactions for each flush, one of them spins while another
//! compacts, and they never visit keys that are no longer written.

use std::io;
use std::ops::Range;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::Arc;
use std::sync::atomic::AtomicU64;
use std::sync::atomic::Ordering::Relaxed;
use std::thread::{self, JoinHandle};

use fjall::AbstractTree;
use fjall::compaction::Leveled;

use super::engine::Engine;

/// Minimum and maximum size of a table. The first level has four tables, and each merge of new tables rewrites it.
const TABLE_BYTES: (u64, u64) = (64 << 10, 16 << 20);

pub struct Compactor {
    engine: Arc<Engine>,
    compacted_bytes: Arc<AtomicU64>,
    thread: Option<JoinHandle<()>>,
}

struct Work {
    engine: Arc<Engine>,
    table_bytes: u64,
    compacted_bytes: Arc<AtomicU64>,
    /// The ids whose tables have been dropped.
    dropped: Vec<Range<u32>>,
}

impl Compactor {
    pub fn start(engine: Arc<Engine>, memtable_bytes: usize, compacted_bytes: u64) -> io::Result<Compactor> {
        let compacted_bytes = Arc::new(AtomicU64::new(compacted_bytes));
        let work = Work {
            engine: engine.clone(),
            table_bytes: (memtable_bytes as u64).clamp(TABLE_BYTES.0, TABLE_BYTES.1),
            compacted_bytes: compacted_bytes.clone(),
            dropped: Vec::new(),
        };
        let thread = thread::Builder::new().name("klamm-compactor".to_owned()).spawn(|| work.run())?;
        Ok(Compactor { engine, compacted_bytes, thread: Some(thread) })
    }

    pub fn wake(&self) {
        if let Some(thread) = &self.thread {
            thread.thread().unpark();
        }
    }

    /// The size of the tables after the last full compaction.
    pub fn compacted_bytes(&self) -> u64 {
        self.compacted_bytes.load(Relaxed)
    }
}

impl Drop for Compactor {
    fn drop(&mut self) {
        self.engine.filters.stop();
        self.wake();
        // The thread catches its panics.
        let _ = self.thread.take().map(JoinHandle::join);
    }
}

impl Work {
    fn run(mut self) {
        let engine = self.engine.clone();
        while !engine.filters.is_stopped() {
            let step = catch_unwind(AssertUnwindSafe(|| self.step()));
            match step.unwrap_or_else(|_| Err(engine.error(fjall::Error::Unrecoverable))) {
                Ok(true) => {}
                Ok(false) => thread::park(),
                Err(error) => {
                    engine.failure.get_or_init(|| error);
                    return;
                }
            }
        }
    }

    /// Returns whether there may be more to do.
    fn step(&mut self) -> io::Result<bool> {
        let engine = self.engine.clone();
        let tree = &engine.keyspace.tree;
        let (version, was_flushing) = (tree.current_version().id(), tree.sealed_memtable_count() > 0);
        self.drop_dead_tables().and_then(|()| self.compact()).map_err(|error| engine.error(error))?;
        let has_changed = || tree.current_version().id() != version;
        engine.wait_until(&|| !was_flushing || has_changed() || tree.sealed_memtable_count() == 0)?;
        Ok(has_changed())
    }

    /// Deletes the tables that have only entries of removed storages, without reading them.
    fn drop_dead_tables(&mut self) -> Result<(), fjall::LsmError> {
        let dead = self.engine.filters.rules().dead();
        for ids in dead.iter().filter(|ids| !self.dropped.contains(ids)) {
            self.engine.keyspace.tree.drop_range(ids.start.to_be_bytes()..ids.end.to_be_bytes())?;
        }
        self.dropped = dead;
        Ok(())
    }

    fn compact(&self) -> Result<(), fjall::LsmError> {
        let tree = &self.engine.keyspace.tree;
        let unused_before = self.engine.fjall.supervisor.snapshot_tracker.get_seqno_safe_to_gc();
        if self.is_full_compaction_due() {
            tree.major_compact(self.table_bytes, unused_before)?;
            self.compacted_bytes.store(tree.disk_space(), Relaxed);
            return Ok(());
        }
        tree.compact(Arc::new(Leveled::default().with_table_target_size(self.table_bytes)), unused_before)
    }

    /// With keys that increase, no merge reaches the expired ones. So all tables are rewritten when their size has doubled.
    fn is_full_compaction_due(&self) -> bool {
        let size = self.engine.keyspace.disk_space();
        let smallest = self.compacted_bytes.fetch_min(size, Relaxed).min(size);
        size > 2 * smallest.max(4 * self.table_bytes)
            && self.engine.filters.rules().live.values().any(Option::is_some)
    }
}
