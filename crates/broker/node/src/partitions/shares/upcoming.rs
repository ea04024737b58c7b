//! Copies of scheduled records that are due soon.
//!
//! Records with random times are delivered one at a time from all over the log. Reading a whole batch for each of
//! them would cost a thousand times its size, so a read also keeps the next records of its batch.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

/// Memory of an entry besides its batch.
const ENTRY_BYTES: usize = 72;

/// The memory of the copies of all share partitions.
pub struct UpcomingMemory {
    bytes: AtomicUsize,
    bytes_max: usize,
}

/// The copies of one share partition.
pub struct Upcoming {
    /// The due time of each record, and a batch that has only this record.
    by_offset: BTreeMap<i64, (i64, Box<[u8]>)>,
    memory: Arc<UpcomingMemory>,
}

impl UpcomingMemory {
    pub(super) fn new(bytes_max: usize) -> Arc<UpcomingMemory> {
        Arc::new(UpcomingMemory { bytes: AtomicUsize::new(0), bytes_max })
    }
}

impl Upcoming {
    pub(super) fn new(memory: Arc<UpcomingMemory>) -> Upcoming {
        Upcoming { by_offset: BTreeMap::new(), memory }
    }

    pub fn has_room(&self) -> bool {
        self.memory.bytes.load(Ordering::Relaxed) < self.memory.bytes_max
    }

    /// Does nothing if the memory is exhausted.
    pub fn insert(&mut self, offset: i64, due_ms: i64, batch: &[u8]) {
        if self.has_room() && !self.by_offset.contains_key(&offset) {
            self.memory.bytes.fetch_add(ENTRY_BYTES + batch.len(), Ordering::Relaxed);
            self.by_offset.insert(offset, (due_ms, batch.into()));
        }
    }

    /// Removes and returns the batch with a record.
    pub fn take(&mut self, offset: i64) -> Option<Box<[u8]>> {
        let (_, batch) = self.by_offset.remove(&offset)?;
        self.memory.bytes.fetch_sub(ENTRY_BYTES + batch.len(), Ordering::Relaxed);
        Some(batch)
    }

    /// Removes the records that were due before this time. They are cancelled, or have no consumers.
    pub fn remove_due_before(&mut self, time_ms: i64) {
        let old = self.by_offset.iter().filter(|(_, (due_ms, _))| *due_ms < time_ms);
        for offset in old.map(|(offset, _)| *offset).collect::<Vec<_>>() {
            self.take(offset);
        }
    }
}

impl Drop for Upcoming {
    fn drop(&mut self) {
        self.remove_due_before(i64::MAX);
    }
}
