//! One storage in the database.

use std::io;
use std::ops::Bound;
use std::sync::{Arc, Weak};

use bytes::Bytes;
use klamm_base::lock::RwLock;
use klamm_streams_task::storage::{
    Batch, Checkpoint, Direction, KEY_BYTES_MAX, KeyRange, Storage, View, Visitor, is_empty,
};

use super::database::Database;
use super::format::{self, ID_BYTES, Record};
use super::tree::Snapshot;
use crate::name::Name;

pub struct DiskStorage {
    name: Name,
    /// Locked during a write, so that no read or snapshot has a part of the batch.
    current: RwLock<Current>,
}

#[derive(Default)]
struct Current {
    /// Weak, so that handles do not keep the directory locked.
    database: Weak<Database>,
    record: Option<Arc<Record>>,
}

/// `None` is an empty storage. The snapshot may delete files when it is dropped, so it precedes the database with its lock.
struct Frozen(Option<(Snapshot, Arc<Record>, Arc<Database>)>);

impl DiskStorage {
    pub fn new(database: &Arc<Database>, name: Name) -> DiskStorage {
        let current = Current { database: Arc::downgrade(database), record: database.record(&name) };
        DiskStorage { name, current: RwLock::new(current) }
    }

    /// Makes this handle empty and useless, without changing the database.
    pub fn detach(&self) {
        *self.current.write() = Current::default();
    }

    fn freeze(&self) -> Frozen {
        let current = self.current.read();
        let parts = current.record.clone().zip(current.database.upgrade());
        Frozen(parts.map(|(record, database)| (database.engine.tree.snapshot(), record, database)))
    }
}

impl View for DiskStorage {
    fn get(&self, key: &[u8]) -> io::Result<Option<Bytes>> {
        let current = self.current.read();
        let (Some(record), Some(database)) = (&current.record, current.database.upgrade()) else {
            return Ok(None);
        };
        get(&database, record.id, key, None)
    }

    fn scan(&self, range: KeyRange<'_>, direction: Direction, visit: &mut Visitor<'_>) -> io::Result<()> {
        self.freeze().scan(range, direction, visit)
    }

    fn checkpoint(&self) -> io::Result<Option<Checkpoint>> {
        Ok(self.current.read().record.as_ref().map(|record| record.checkpoint.clone()))
    }
}

impl Storage for DiskStorage {
    fn snapshot(&self, read: &mut dyn FnMut(&dyn View)) {
        read(&self.freeze());
    }

    fn write(&self, batch: &Batch, checkpoint: &Checkpoint) -> io::Result<()> {
        let mut current = self.current.write();
        let database = current.database.upgrade().ok_or_else(|| self.name.write_after_removal())?;
        current.record = Some(database.write(&self.name, batch, checkpoint)?);
        Ok(())
    }

    fn clear(&self) -> io::Result<()> {
        let mut current = self.current.write();
        let Some(database) = current.database.upgrade() else { return Ok(()) };
        let removed = database.remove(&self.name);
        current.record = database.record(&self.name);
        removed
    }
}

impl View for Frozen {
    fn get(&self, key: &[u8]) -> io::Result<Option<Bytes>> {
        let Some((snapshot, record, database)) = &self.0 else { return Ok(None) };
        get(database, record.id, key, Some(snapshot))
    }

    fn scan(&self, range: KeyRange<'_>, direction: Direction, visit: &mut Visitor<'_>) -> io::Result<()> {
        let Some((snapshot, record, database)) = &self.0 else { return Ok(()) };
        let bound = |bound: Bound<&[u8]>, unbounded: Bound<u32>| match bound {
            Bound::Unbounded => unbounded.map(|id| format::entry_key(id, &[])),
            bound => bound.map(|key| shortened(record.id, key)),
        };
        let start = bound(range.0, Bound::Included(record.id));
        let end = bound(range.1, Bound::Excluded(record.id + 1));
        if is_empty((start.as_ref().map(Vec::as_slice), end.as_ref().map(Vec::as_slice))) {
            return Ok(());
        }
        let engine = &database.engine;
        engine.note_read();
        let mut visit = |key: &[u8], value: &[u8]| visit(&key[ID_BYTES..], value);
        snapshot.scan(&(start, end), direction, &mut visit).map_err(|trouble| engine.error(trouble))
    }

    fn checkpoint(&self) -> io::Result<Option<Checkpoint>> {
        Ok(self.0.as_ref().map(|(_, record, _)| record.checkpoint.clone()))
    }
}

fn get(database: &Database, id: u32, key: &[u8], snapshot: Option<&Snapshot>) -> io::Result<Option<Bytes>> {
    let engine = &database.engine;
    let key = shortened(id, key);
    engine.note_read();
    let found = match snapshot {
        Some(snapshot) => engine.tree.get_in(snapshot, &key),
        None => engine.tree.get(&key),
    };
    found.map_err(|trouble| engine.error(trouble))
}

/// A key to search for. `lsm-tree` panics at long ones, and no comparison with a stored key depends on the bytes that are cut off.
fn shortened(id: u32, key: &[u8]) -> Vec<u8> {
    format::entry_key(id, &key[..key.len().min(KEY_BYTES_MAX + 1)])
}
