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
    /// `None` if the storage has not been written since it was created or cleared.
    record: Option<Arc<Record>>,
}

/// A storage at one moment; `None` if it was empty.
struct SnapshotView(Option<Contents>);

struct Contents {
    /// It may delete files when it is dropped, so it precedes the database, which keeps the directory locked.
    snapshot: Snapshot,
    record: Arc<Record>,
    database: Arc<Database>,
}

impl DiskStorage {
    pub fn new(database: &Arc<Database>, name: Name) -> DiskStorage {
        let current = Current { database: Arc::downgrade(database), record: database.record(&name) };
        DiskStorage { name, current: RwLock::new(current) }
    }

    /// Makes this handle empty and useless, without changing the database.
    pub fn detach(&self) {
        *self.current.write() = Current::default();
    }

    fn snapshot_view(&self) -> SnapshotView {
        let current = self.current.read();
        let Some(record) = current.record.clone() else { return SnapshotView(None) };
        let Some(database) = current.database.upgrade() else { return SnapshotView(None) };
        let snapshot = database.engine.tree.snapshot();
        SnapshotView(Some(Contents { snapshot, record, database }))
    }
}

impl View for DiskStorage {
    fn get(&self, key: &[u8]) -> io::Result<Option<Bytes>> {
        let current = self.current.read();
        let Some(record) = &current.record else { return Ok(None) };
        let Some(database) = current.database.upgrade() else { return Ok(None) };
        get(&database, record.id, key, None)
    }

    fn scan(&self, range: KeyRange<'_>, direction: Direction, visit: &mut Visitor<'_>) -> io::Result<()> {
        self.snapshot_view().scan(range, direction, visit)
    }

    fn checkpoint(&self) -> io::Result<Option<Checkpoint>> {
        Ok(self.current.read().record.as_ref().map(|record| record.checkpoint.clone()))
    }
}

impl Storage for DiskStorage {
    fn snapshot(&self, read: &mut dyn FnMut(&dyn View)) {
        read(&self.snapshot_view());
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
        // After an error, the storage may or may not have been removed.
        current.record = database.record(&self.name);
        removed
    }
}

impl View for SnapshotView {
    fn get(&self, key: &[u8]) -> io::Result<Option<Bytes>> {
        let Some(Contents { snapshot, record, database }) = &self.0 else { return Ok(None) };
        get(database, record.id, key, Some(snapshot))
    }

    fn scan(&self, range: KeyRange<'_>, direction: Direction, visit: &mut Visitor<'_>) -> io::Result<()> {
        let Some(Contents { snapshot, record, database }) = &self.0 else { return Ok(()) };
        // The range must not reach into the entries of other storages.
        let start = match range.0 {
            Bound::Unbounded => Bound::Included(format::entry_key(record.id, &[])),
            bound => bound.map(|key| search_key(record.id, key)),
        };
        let end = match range.1 {
            Bound::Unbounded => Bound::Excluded(format::entry_key(record.id + 1, &[])),
            bound => bound.map(|key| search_key(record.id, key)),
        };
        if is_empty((start.as_ref().map(Vec::as_slice), end.as_ref().map(Vec::as_slice))) {
            return Ok(());
        }
        let engine = &database.engine;
        engine.note_read();
        let mut visit = |key: &[u8], value: &[u8]| visit(&key[ID_BYTES..], value);
        snapshot.scan(&(start, end), direction, &mut visit).map_err(|fault| engine.error(fault))
    }

    fn checkpoint(&self) -> io::Result<Option<Checkpoint>> {
        Ok(self.0.as_ref().map(|contents| contents.record.checkpoint.clone()))
    }
}

fn get(database: &Database, id: u32, key: &[u8], snapshot: Option<&Snapshot>) -> io::Result<Option<Bytes>> {
    let engine = &database.engine;
    let key = search_key(id, key);
    engine.note_read();
    let found = match snapshot {
        Some(snapshot) => engine.tree.get_in(snapshot, &key),
        None => engine.tree.get(&key),
    };
    found.map_err(|fault| engine.error(fault))
}

/// A key to search for. `lsm-tree` panics at long ones, and no comparison with a stored key depends on the
/// bytes that are cut off.
fn search_key(id: u32, key: &[u8]) -> Vec<u8> {
    format::entry_key(id, &key[..key.len().min(KEY_BYTES_MAX + 1)])
}
