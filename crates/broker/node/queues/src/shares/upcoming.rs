//! Copies of scheduled records that are due soon.
//!
//! Records with random times are delivered one at a time from all over the log. Reading a whole batch for each of
//! them would cost a thousand times its size. So the records that are due next are *planned*, as many as the memory
//! holds, and a read of a batch also keeps its planned records.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

/// Memory of an entry besides its batch.
const ENTRY_BYTES: usize = 72;
/// An entry that was due this long before one that is delivered will not be delivered from here.
const OVERTAKEN_MS: i64 = 10_000;

/// The memory of the copies of all share partitions.
pub struct UpcomingMemory {
    bytes: AtomicUsize,
    bytes_max: usize,
}

/// The planned records of one share partition.
pub struct Upcoming {
    by_offset: BTreeMap<i64, Entry>,
    /// The due time and the offset from which the plan continues.
    pub next: (i64, i64),
    /// The size of the latest copy. Unlike that of a stored batch, it does not depend on compression.
    pub copy_bytes: Option<usize>,
    /// The latest due time among the entries that were taken since the last [`Upcoming::prune`].
    taken_ms: Option<i64>,
    memory: Arc<UpcomingMemory>,
}

struct Entry {
    due_ms: i64,
    /// The memory that is counted for it, which is an estimate until it has its batch.
    bytes: usize,
    /// A batch that has only this record.
    batch: Option<Box<[u8]>>,
}

impl UpcomingMemory {
    pub(super) fn new(bytes_max: usize) -> Arc<UpcomingMemory> {
        Arc::new(UpcomingMemory { bytes: AtomicUsize::new(0), bytes_max })
    }

    fn free(&self) -> usize {
        self.bytes_max.saturating_sub(self.bytes.load(Ordering::Relaxed))
    }
}

impl Upcoming {
    pub(super) fn new(memory: Arc<UpcomingMemory>) -> Upcoming {
        Upcoming { by_offset: BTreeMap::new(), next: (0, 0), copy_bytes: None, taken_ms: None, memory }
    }

    /// Number of further records that may be planned, if the batch of each has this size.
    pub fn room(&self, batch_bytes: usize) -> usize {
        self.memory.free() / (ENTRY_BYTES + batch_bytes)
    }

    /// Plans a record that is due after all planned ones.
    pub fn plan(&mut self, offset: i64, due_ms: i64, batch_bytes: usize) {
        self.remove(offset);
        let bytes = ENTRY_BYTES + batch_bytes;
        self.memory.bytes.fetch_add(bytes, Ordering::Relaxed);
        self.by_offset.insert(offset, Entry { due_ms, bytes, batch: None });
        self.next = (due_ms, offset + 1);
    }

    /// The planned offsets from `first` to `last` that have no copy yet.
    pub fn wanted(&self, first: i64, last: i64) -> impl Iterator<Item = i64> {
        let entries = self.by_offset.range(first..=last);
        entries.filter(|(_, entry)| entry.batch.is_none()).map(|(offset, _)| *offset)
    }

    /// Keeps the copy of a planned record, unless it is so much larger than planned that it would exceed the memory.
    pub fn keep(&mut self, offset: i64, batch: &[u8]) {
        self.copy_bytes = Some(batch.len());
        let Some(entry) = self.by_offset.get_mut(&offset) else { return };
        let extra = (ENTRY_BYTES + batch.len()).saturating_sub(entry.bytes);
        if extra <= entry.bytes / 8 || extra <= self.memory.free() {
            self.memory.bytes.fetch_add(extra, Ordering::Relaxed);
            entry.bytes += extra;
            entry.batch = Some(batch.into());
        }
    }

    /// Removes a record that is being delivered, and returns its copy if it has one.
    pub fn take(&mut self, offset: i64) -> Option<Box<[u8]>> {
        let entry = self.remove(offset)?;
        self.taken_ms = self.taken_ms.max(Some(entry.due_ms));
        entry.batch
    }

    /// Removes the records that were cancelled or sent in another way, or all if none was delivered since the last
    /// call.
    pub fn prune(&mut self) {
        let kept_from_ms = self.taken_ms.take().map_or(i64::MAX, |taken_ms| taken_ms - OVERTAKEN_MS);
        self.by_offset.retain(|_, entry| {
            if entry.due_ms < kept_from_ms {
                self.memory.bytes.fetch_sub(entry.bytes, Ordering::Relaxed);
            }
            entry.due_ms >= kept_from_ms
        });
        if self.by_offset.is_empty() {
            self.next = (0, 0);
        }
    }

    fn remove(&mut self, offset: i64) -> Option<Entry> {
        let entry = self.by_offset.remove(&offset)?;
        self.memory.bytes.fetch_sub(entry.bytes, Ordering::Relaxed);
        Some(entry)
    }
}

impl Drop for Upcoming {
    fn drop(&mut self) {
        self.taken_ms = None;
        self.prune();
    }
}
