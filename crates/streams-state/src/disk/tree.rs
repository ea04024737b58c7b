//! fjall's tree of memtables and tables, without its journal and its threads.

use std::ops::Bound;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use bytes::Bytes;
use fjall::compaction::filter::Factory;
use fjall::config::{
    BloomConstructionPolicy, CompressionPolicy, FilterPolicy, FilterPolicyEntry, PartitioningPolicy,
    PinningPolicy,
};
use fjall::{AbstractTree, AnyTree, CompressionType, Keyspace, KeyspaceCreateOptions, SeqNo};
use klamm_base::lock::Mutex;
use klamm_streams_task::storage::{Direction, Visitor};

use super::damage::{self, Trouble};
use super::journal::Change;

const OPEN_FILES_MAX: usize = 256;

pub struct Tree {
    keyspace: Keyspace,
    fjall: fjall::Database,
    stores: PathBuf,
    /// The open snapshots. fjall's own list frees memtables and deleted tables only after many later writes.
    snapshots: Mutex<Vec<SeqNo>>,
    /// The list of tables whose checksum has been saved.
    checked_version: Mutex<Option<u64>>,
}

impl Tree {
    pub fn open(stores: PathBuf, cache_bytes: usize, filters: Arc<dyn Factory>) -> Result<Tree, Trouble> {
        let fjall = fjall::Database::builder(&stores)
            .cache_size(cache_bytes as u64)
            .max_cached_files(Some(OPEN_FILES_MAX))
            .worker_threads_unchecked(0)
            .with_compaction_filter_factories(Arc::new(move |_| Some(filters.clone())))
            .open()?;
        let keyspace = fjall.keyspace("stores", keyspace_options)?;
        // fjall does this only if it finds its journal.
        fjall.supervisor.seqno.fetch_max(keyspace.tree.get_highest_seqno().map_or(0, |last| last + 1));
        Ok(Tree { keyspace, fjall, stores, snapshots: Mutex::default(), checked_version: Mutex::default() })
    }

    pub fn lsm(&self) -> &AnyTree {
        &self.keyspace.tree
    }

    pub fn stores(&self) -> &Path {
        &self.stores
    }

    /// The changes have one sequence number, so their keys must differ.
    pub fn apply<'a>(&self, changes: impl Iterator<Item = Change<'a>>) {
        let (lsm, seqno) = (self.lsm(), self.fjall.supervisor.seqno.next());
        for (key, value) in changes {
            match value {
                Some(value) => lsm.insert(key, value, seqno),
                None => lsm.remove(key, seqno),
            };
        }
    }

    /// Reads the writes before `seqno`, which is that of an open snapshot or the maximum.
    pub fn get(&self, key: &[u8], seqno: SeqNo) -> Result<Option<Bytes>, Trouble> {
        // A slice would keep its whole block in memory.
        Ok(self.lsm().get(key, seqno)?.map(|value| Bytes::copy_from_slice(&value)))
    }

    pub fn scan(
        &self,
        range: (Bound<Vec<u8>>, Bound<Vec<u8>>),
        (seqno, direction): (SeqNo, Direction),
        visit: &mut Visitor<'_>,
    ) -> Result<(), Trouble> {
        let AnyTree::Standard(lsm) = self.lsm() else { return Err(Trouble::damage("it has blob files")) };
        let mut entries = lsm.create_range::<Vec<u8>, _>(&range, seqno, None);
        let is_ascending = direction == Direction::Ascending;
        while let Some(entry) = if is_ascending { entries.next() } else { entries.next_back() } {
            let (key, value) = entry?;
            if !visit(&key, &value) {
                break;
            }
        }
        Ok(())
    }

    /// The snapshot has a part of a write that is in progress.
    pub fn open_snapshot(&self) -> SeqNo {
        let mut snapshots = self.snapshots.lock();
        let seqno = self.fjall.seqno();
        snapshots.push(seqno);
        seqno
    }

    pub fn close_snapshot(&self, seqno: SeqNo) {
        let mut snapshots = self.snapshots.lock();
        if let Some(index) = snapshots.iter().position(|open| *open == seqno) {
            snapshots.remove(index);
        }
    }

    /// No open or later snapshot has a lower number.
    pub fn oldest_snapshot(&self) -> SeqNo {
        let snapshots = self.snapshots.lock();
        snapshots.first().copied().unwrap_or_else(|| self.fjall.seqno())
    }

    /// Follows each flush and compaction: saves the checksum of the new list of tables, and frees the memtables and tables
    /// that were replaced. Returns whether a snapshot still needs some.
    pub fn settle(&self) -> Result<bool, Trouble> {
        let mut checked = self.checked_version.lock();
        // The snapshot keeps the list's file, even if the other thread replaces it twice meanwhile.
        let (snapshot, version) = (self.open_snapshot(), self.lsm().current_version().id());
        let list = format!("keyspaces/{}/v{version}", self.keyspace.id());
        let is_new = checked.replace(version) != Some(version);
        let saved = if is_new { damage::save_checksum(&self.stores, &list) } else { Ok(()) };
        self.close_snapshot(snapshot);
        saved?;
        let mut versions = self.lsm().get_version_history_lock();
        versions.maintenance(self.keyspace.path(), self.oldest_snapshot())?;
        Ok(versions.free_list_len() > 0)
    }
}

/// fjall stores these with the keyspace, so none of them may depend on a setting.
fn keyspace_options() -> KeyspaceCreateOptions {
    KeyspaceCreateOptions::default()
        // As in Java. With LZ4, reads and compactions need about a third more processor time.
        .data_block_compression_policy(CompressionPolicy::all(CompressionType::None))
        .index_block_compression_policy(CompressionPolicy::all(CompressionType::None))
        .filter_policy(FilterPolicy::all(FilterPolicyEntry::Bloom(BloomConstructionPolicy::BitsPerKey(10.0))))
        // Filters and indexes are in the cache, in small blocks. Pinned ones would grow with the state.
        .filter_block_pinning_policy(PinningPolicy::all(false))
        .index_block_pinning_policy(PinningPolicy::all(false))
        .filter_block_partitioning_policy(PartitioningPolicy::all(true))
        .index_block_partitioning_policy(PartitioningPolicy::all(true))
}
