//! A storage in memory that counts towards the limit.

use std::io;
use std::sync::Arc;

use bytes::Bytes;
use klamm_base::lock::Mutex;
use klamm_streams_task::storage::{
    Batch, Checkpoint, Direction, KeyRange, MemoryStorage, Storage, View, Visitor,
};

use crate::budget::Budget;
use crate::name::Name;

pub(crate) struct LimitedStorage {
    name: Name,
    contents: MemoryStorage,
    budget: Arc<Budget>,
    /// Locked during each change, so that the budget counts every byte once.
    is_removed: Mutex<bool>,
}

impl LimitedStorage {
    pub fn new(name: Name, budget: Arc<Budget>) -> LimitedStorage {
        LimitedStorage { name, contents: MemoryStorage::default(), budget, is_removed: Mutex::new(false) }
    }

    pub fn remove(&self) -> io::Result<()> {
        *self.is_removed.lock() = true;
        self.clear()
    }
}

impl View for LimitedStorage {
    fn get(&self, key: &[u8]) -> io::Result<Option<Bytes>> {
        self.contents.get(key)
    }

    fn scan(&self, range: KeyRange<'_>, direction: Direction, visit: &mut Visitor<'_>) -> io::Result<()> {
        self.contents.scan(range, direction, visit)
    }

    fn checkpoint(&self) -> io::Result<Option<Checkpoint>> {
        self.contents.checkpoint()
    }
}

impl Storage for LimitedStorage {
    fn snapshot(&self, read: &mut dyn FnMut(&dyn View)) {
        self.contents.snapshot(read);
    }

    /// The growth is known only afterwards, so the write that exceeds the limit is applied too.
    fn write(&self, batch: &Batch, checkpoint: &Checkpoint) -> io::Result<()> {
        let is_removed = self.is_removed.lock();
        if *is_removed {
            return Err(self.name.write_after_removal());
        }
        let before = self.contents.size();
        self.contents.write(batch, checkpoint)?;
        let after = self.contents.size();
        if after > before {
            return self.budget.charge(after - before);
        }
        self.budget.release(before - after);
        Ok(())
    }

    fn clear(&self) -> io::Result<()> {
        // Waits for a write in progress, whose bytes are not counted yet.
        let _guard = self.is_removed.lock();
        self.budget.release(self.contents.size());
        self.contents.clear()
    }
}
