//! The open database: which storages it has, and writes within the memory limit.

use std::io;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::Arc;

use fjall::{AbstractTree, OwnedWriteBatch, PersistMode};
use klamm_base::SortedMap;
use klamm_base::lock::Mutex;
use klamm_streams_task::storage::{Batch, Checkpoint, KEY_BYTES_MAX};

use super::compactor::Compactor;
use super::engine::{Engine, Trouble, known_damage};
use super::filter::Rules;
use super::format::{self, HEADER_KEY, Header, Record};
use crate::directory::Directory;
use crate::name::Name;

/// The active memtable, the one that is being flushed, and the one before, which fjall frees late.
const MEMTABLES: usize = 3;

/// Bounds a restart, which reads a journal of 64 MB and one memtable, and rebuilds that memtable.
const MEMTABLE_BYTES_MAX: usize = 32 << 20;

/// Bytes of the skip list and the allocator for each entry, which fjall does not count.
const ENTRY_BYTES: usize = 64;

/// Maximum number of flushed memtables that wait for a compaction. At 20, fjall's writers begin to spin.
const RUNS_MAX: usize = 18;

pub struct Database {
    compactor: Compactor,
    pub engine: Arc<Engine>,
    memtable_bytes: usize,
    /// Locked during each write, as is fjall's journal.
    catalog: Mutex<Catalog>,
}

struct Catalog {
    header: Header,
    records: SortedMap<Name, Arc<Record>>,
}

impl Database {
    pub fn open(directory: &Arc<Directory>, memtables: usize, cache: usize) -> io::Result<Database> {
        let mut loaded = load(directory, cache);
        if let Err(Trouble::Damage(damage)) = &loaded {
            directory.discard_stores(&format!("it cannot be read: {damage}"))?;
            loaded = load(directory, cache);
        }
        let (engine, catalog) = loaded.map_err(|trouble| match trouble {
            Trouble::Damage(damage) => directory.error(&io::Error::other(damage)),
            Trouble::System(cause) => directory.error(&cause),
        })?;
        // fjall has synced the journal that it recovered.
        engine.filters.publish(catalog.rules());
        let (engine, memtable_bytes) = (Arc::new(engine), (memtables / MEMTABLES).min(MEMTABLE_BYTES_MAX));
        let compactor = Compactor::start(engine.clone(), memtable_bytes, catalog.header.compacted_bytes)?;
        Ok(Database { compactor, engine, memtable_bytes, catalog: Mutex::new(catalog) })
    }

    pub fn record(&self, name: &Name) -> Option<Arc<Record>> {
        self.catalog.lock().records.get(name).cloned()
    }

    pub fn checkpoints(&self) -> Vec<(Name, Checkpoint)> {
        let catalog = self.catalog.lock();
        catalog.records.iter().map(|(name, record)| (name.clone(), record.checkpoint.clone())).collect()
    }

    pub fn write(&self, name: &Name, batch: &Batch, checkpoint: &Checkpoint) -> io::Result<Arc<Record>> {
        let (changes, record_key) = (last_changes(batch), format::record_key(name));
        let longest = changes.iter().map(|(key, _)| key.len()).fold(record_key.len(), usize::max);
        if longest > KEY_BYTES_MAX {
            let message = format!("a key has {longest} bytes, but on disk the maximum is {KEY_BYTES_MAX}");
            return Err(io::Error::new(io::ErrorKind::InvalidInput, message));
        }
        let mut catalog = self.catalog.lock();
        self.make_room(&catalog)?;
        let id = catalog.records.get(name).map_or(catalog.header.next_id, |record| record.id);
        let after_id = id.checked_add(1).ok_or_else(|| self.engine.error(fjall::Error::Unrecoverable))?;
        let next_id = catalog.header.next_id.max(after_id);
        let header = Header { next_id, compacted_bytes: self.compactor.compacted_bytes() };
        let record = Arc::new(Record { id, checkpoint: checkpoint.clone() });

        let (mut items, keyspace) = (self.entries(id, &changes), &self.engine.keyspace);
        items.insert(keyspace, record_key, record.encode());
        if header != catalog.header {
            items.insert(keyspace, HEADER_KEY, header.encode());
        }
        items.commit().map_err(|error| self.engine.error(error))?;
        catalog.header = header;
        catalog.records.insert(name.clone(), record.clone());
        Ok(record)
    }

    fn entries(&self, id: u32, changes: &[Change<'_>]) -> OwnedWriteBatch {
        let (mut items, keyspace) = (self.engine.fjall.batch(), &self.engine.keyspace);
        let mut key = format::entry_key(id, &[]);
        for &(suffix, value) in changes {
            key.truncate(format::ID_BYTES);
            key.extend_from_slice(suffix);
            match value {
                Some(value) => items.insert(keyspace, &key[..], value),
                None => items.remove(keyspace, &key[..]),
            }
        }
        items
    }

    /// Removes a storage durably.
    pub fn remove(&self, name: &Name) -> io::Result<()> {
        let mut catalog = self.catalog.lock();
        if !catalog.records.contains_key(name) {
            return Ok(());
        }
        self.make_room(&catalog)?;
        self.engine.keyspace.remove(format::record_key(name)).map_err(|error| self.engine.error(error))?;
        catalog.records.remove(name);
        self.publish(&catalog)?;
        self.compactor.wake();
        Ok(())
    }

    pub fn sync(&self) -> io::Result<()> {
        self.engine.fjall.persist(PersistMode::SyncData).map_err(|error| self.engine.error(error))
    }

    /// Seals a full memtable, once the one before is on disk.
    fn make_room(&self, catalog: &Catalog) -> io::Result<()> {
        let (keyspace, tree) = (&self.engine.keyspace, &self.engine.keyspace.tree);
        self.engine.wait_until(&|| tree.l0_run_count() <= RUNS_MAX)?;
        let memtable = tree.active_memtable();
        if memtable.size() as usize + memtable.len() * ENTRY_BYTES < self.memtable_bytes {
            return Ok(());
        }
        self.engine.wait_until(&|| keyspace.sealed_memtable_count() == 0)?;
        self.publish(catalog)?;
        keyspace.rotate_memtable().map_err(|error| self.engine.error(error))?;
        self.compactor.wake();
        Ok(())
    }

    /// What a compaction removes is gone after a crash, so the checkpoints that allow it must be durable first. And since
    /// this precedes each flush, no table is newer than the rules.
    fn publish(&self, catalog: &Catalog) -> io::Result<()> {
        self.sync()?;
        self.engine.filters.publish(catalog.rules());
        Ok(())
    }
}

type Change<'a> = (&'a [u8], Option<&'a [u8]>);

/// One change for each key, because all of a batch have one sequence number in fjall.
fn last_changes(batch: &Batch) -> Vec<Change<'_>> {
    let mut changes: Vec<Change<'_>> = batch.iter().rev().collect();
    changes.sort_by_key(|&(key, _)| key);
    changes.dedup_by_key(|&mut (key, _)| key);
    changes
}

fn load(directory: &Arc<Directory>, cache_bytes: usize) -> Result<(Engine, Catalog), Trouble> {
    if let Some(damage) = known_damage(&directory.stores()) {
        return Err(Trouble::Damage(damage));
    }
    let load = || {
        let engine = Engine::open(directory, cache_bytes).map_err(Trouble::of)?;
        Catalog::read(&engine).map(|catalog| (engine, catalog))
    };
    // fjall panics at some kinds of damage.
    catch_unwind(AssertUnwindSafe(load)).unwrap_or_else(|_| Err(Trouble::Damage("fjall panicked".to_owned())))
}

impl Catalog {
    fn read(engine: &Engine) -> Result<Catalog, Trouble> {
        // Without a journal, fjall numbers new writes from 0, and the tables would hide them.
        if engine.keyspace.tree.get_highest_persisted_seqno() >= Some(engine.fjall.seqno()) {
            return Err(Trouble::Damage("its journal is missing".to_owned()));
        }
        let unknown = || Trouble::Damage("it has the format of another version".to_owned());
        let mut catalog = Catalog { header: Header::NEW, records: SortedMap::default() };
        for entry in engine.keyspace.prefix(HEADER_KEY) {
            let (key, value) = entry.into_inner().map_err(Trouble::of)?;
            if *key == HEADER_KEY {
                catalog.header = Header::decode(&value).ok_or_else(unknown)?;
                continue;
            }
            let record = Record::decode(&value).filter(|record| record.id < catalog.header.next_id);
            let (name, record) = format::name_of(&key).zip(record).ok_or_else(unknown)?;
            catalog.records.insert(name, Arc::new(record));
        }
        Ok(catalog)
    }

    fn rules(&self) -> Rules {
        let live = self.records.values().map(|record| (record.id, record.checkpoint.expired_before));
        Rules { next_id: self.header.next_id, live: live.collect() }
    }
}
