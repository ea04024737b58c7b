//! A storage in memory.

use std::collections::BTreeMap;
use std::io;

use bytes::Bytes;
use klamm_base::lock::RwLock;

use super::{Batch, Checkpoint, Direction, KeyRange, Storage, View, Visitor, is_empty, time_of};

/// Estimated bytes of the tree and the allocator for each entry.
const ENTRY_BYTES: usize = 80;

/// Loses its contents with the process. A snapshot blocks writes.
pub struct MemoryStorage(RwLock<Contents>);

#[derive(Default)]
struct Contents {
    entries: BTreeMap<Box<[u8]>, Box<[u8]>>,
    checkpoint: Option<Checkpoint>,
    size: usize,
    /// Number of changes since expired entries were removed.
    changes: usize,
}

impl Default for MemoryStorage {
    fn default() -> MemoryStorage {
        MemoryStorage(RwLock::new(Contents::default()))
    }
}

impl MemoryStorage {
    /// Estimated number of bytes of memory in use.
    pub fn size(&self) -> usize {
        self.0.read().size
    }
}

impl Contents {
    fn change(&mut self, key: &[u8], value: Option<&[u8]>) {
        let old = match value {
            Some(value) => self.entries.insert(key.into(), value.into()),
            None => self.entries.remove(key),
        };
        self.size += value.map_or(0, |value| size_of_entry(key, value));
        self.size -= old.map_or(0, |old| size_of_entry(key, &old));
        self.changes += 1;
    }

    /// Removes the expired entries. That visits all entries, so it does nothing until there has been a change
    /// for every four of them.
    fn expire(&mut self, before: i64) {
        if self.changes * 4 < self.entries.len() {
            return;
        }
        self.changes = 0;
        self.entries.retain(|key, value| {
            let is_expired = time_of(value).is_some_and(|time| time < before);
            if is_expired {
                self.size -= size_of_entry(key, value);
            }
            !is_expired
        });
    }
}

fn size_of_entry(key: &[u8], value: &[u8]) -> usize {
    ENTRY_BYTES + key.len() + value.len()
}

impl View for Contents {
    fn get(&self, key: &[u8]) -> io::Result<Option<Bytes>> {
        Ok(self.entries.get(key).map(|value| Bytes::copy_from_slice(value)))
    }

    fn scan(&self, range: KeyRange<'_>, direction: Direction, visit: &mut Visitor<'_>) -> io::Result<()> {
        // `BTreeMap::range` panics if the start is after the end.
        if is_empty(range) {
            return Ok(());
        }
        let mut entries = self.entries.range::<[u8], _>(range);
        // `all` stops at the first entry for which the visitor returns false.
        match direction {
            Direction::Ascending => entries.all(|(key, value)| visit(key, value)),
            Direction::Descending => entries.rev().all(|(key, value)| visit(key, value)),
        };
        Ok(())
    }

    fn checkpoint(&self) -> io::Result<Option<Checkpoint>> {
        Ok(self.checkpoint.clone())
    }
}

impl View for MemoryStorage {
    fn get(&self, key: &[u8]) -> io::Result<Option<Bytes>> {
        self.0.read().get(key)
    }

    fn scan(&self, range: KeyRange<'_>, direction: Direction, visit: &mut Visitor<'_>) -> io::Result<()> {
        self.0.read().scan(range, direction, visit)
    }

    fn checkpoint(&self) -> io::Result<Option<Checkpoint>> {
        self.0.read().checkpoint()
    }
}

impl Storage for MemoryStorage {
    fn snapshot(&self, read: &mut dyn FnMut(&dyn View)) {
        read(&*self.0.read());
    }

    fn write(&self, batch: &Batch, checkpoint: &Checkpoint) -> io::Result<()> {
        let mut contents = self.0.write();
        for (key, value) in batch.iter() {
            contents.change(key, value);
        }
        if let Some(before) = checkpoint.expired_before {
            contents.expire(before);
        }
        contents.checkpoint = Some(checkpoint.clone());
        Ok(())
    }

    fn clear(&self) -> io::Result<()> {
        *self.0.write() = Contents::default();
        Ok(())
    }
}
