//! Reads remote segments from the cache (Kafka: `RemoteLogManager.read`).
//!
//! A call never waits. If a part is missing, it adds the load to [`Reader::loads`] and returns [`ReadFault::Pending`]; the
//! caller tries again when a load has ended.
//!
//! Such a call needs all its parts in the cache at the same time. It fails if they exceed its share, because it would
//! otherwise evict them in turn for ever.
//!
//! * `batches` – the batches from an offset on; `ahead` – loads what a sequential reader needs next
//! * `search` – aborted transactions, and offsets by timestamp

mod ahead;
mod batches;
mod search;
#[cfg(test)]
mod tests;

use std::sync::Arc;

use bytes::Bytes;
use klamm_base::owned::Mutex;
use klamm_base::{Mono, SortedSet};

use crate::cache::{Cache, ENTRY_BYTES, Lookup, PartKey};
use crate::catalogue::RemoteSegments;
use crate::history::History;
use crate::objects::load::{Load, Loaded, Part, too_large};
use crate::objects::manifest::Manifest;
use crate::objects::{IndexKind, LOG, Layout};
use crate::segment::RemoteSegment;
use crate::store::StoreFault;
pub use batches::{Batches, ReadLimits};
pub use search::first_at_or_after;

/// Why a read has no result. None of these means that the offset does not exist.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ReadFault {
    Pending,
    /// The catalogue has no readable segment with this offset.
    NoSegment {
        offset: i64,
    },
    Store(StoreFault),
    /// The batch at this offset does not fit into the cache.
    TooLarge {
        offset: i64,
        bytes: usize,
    },
}

/// One attempt to read from the remote segments of a partition.
pub struct Reader<'a> {
    pub layout: &'a Layout,
    pub cache: &'a Mutex<Cache>,
    pub segments: &'a RemoteSegments,
    pub history: &'a History,
    /// Records from here on are read from the disk.
    pub local_start: i64,
    pub now: Mono,
    /// What the caller must load, and pass to [`Cache::fill`].
    pub loads: Vec<(PartKey, Load)>,
}

/// Shares of the cache in quarters: for the first batch of a read, for all its batches, and for the indexes of a search
/// that may accompany it. Reading ahead has the quarter between the first two.
const FIRST_BATCH_QUARTERS: usize = 3;
const BATCHES_QUARTERS: usize = 2;
const SEARCH_QUARTERS: usize = 1;

/// The parts that one call has needed.
struct Share {
    parts: SortedSet<PartKey>,
    bytes: usize,
    /// A quarter of the cache, and how many of them the call may use.
    quarter: usize,
    quarters: usize,
}

impl Reader<'_> {
    fn share(&self, quarters: usize) -> Share {
        Share { parts: SortedSet::new(), bytes: 0, quarter: self.cache.lock().bytes_max() / 4, quarters }
    }

    /// Adds a part of this size to a share, unless that has it.
    fn reserve(
        &self,
        share: &mut Share,
        segment: &RemoteSegment,
        part: Part,
        size: usize,
    ) -> Result<(), ReadFault> {
        if share.parts.contains(&(segment.id, part)) {
            return Ok(());
        }
        let bytes = share.bytes.saturating_add(size).saturating_add(ENTRY_BYTES);
        if bytes > share.quarters * share.quarter {
            return Err(ReadFault::Store(too_large(&self.location(segment), bytes)));
        }
        share.parts.insert((segment.id, part));
        share.bytes = bytes;
        Ok(())
    }

    /// The object with the batches of a segment, for messages.
    fn location(&self, segment: &RemoteSegment) -> String {
        self.layout.root.clone() + &self.layout.key(&self.segments.partition, segment, LOG)
    }

    /// A part, and the window of reading ahead if this is its first use.
    fn get(&mut self, key: PartKey, load: &dyn Fn() -> Load) -> Result<(Loaded, Option<u32>), ReadFault> {
        let found = self.cache.lock().get(key, self.now);
        match found {
            Lookup::Ready(loaded, window) => return Ok((loaded, window)),
            Lookup::Failed(fault) => return Err(ReadFault::Store(fault)),
            Lookup::Loading => {}
            Lookup::Missing => _ = self.begin(key, 0, load),
        }
        Err(ReadFault::Pending)
    }

    /// Begins to load a part unless the cache has it; false if there is no room.
    fn begin(&mut self, key: PartKey, window: u32, load: &dyn Fn() -> Load) -> bool {
        let mut cache = self.cache.lock();
        if cache.contains(key) {
            return true;
        }
        let mut load = load();
        load.size_max = cache.bytes_max() / 4 * FIRST_BATCH_QUARTERS;
        let has_begun = cache.begin(key, load.len.unwrap_or(0), window, self.now);
        self.loads.extend(has_begun.then_some((key, load)));
        has_begun
    }

    /// With the window of reading ahead, as [`Reader::get`].
    fn manifest(
        &mut self,
        segment: &RemoteSegment,
        share: &mut Share,
    ) -> Result<(Arc<Manifest>, Option<u32>), ReadFault> {
        let layout = self.layout;
        let partition = &self.segments.partition;
        if let Some(manifest) = layout.implied_manifest(segment) {
            return Ok((manifest, None));
        }
        let (loaded, window) =
            self.get((segment.id, Part::Manifest), &|| layout.manifest_load(partition, segment))?;
        self.reserve(share, segment, Part::Manifest, loaded.size())?;
        match loaded {
            Loaded::Manifest(manifest) => Ok((manifest, window)),
            Loaded::Bytes(_) => unreachable!("a manifest is loaded as one"),
        }
    }

    fn index(
        &mut self,
        segment: &RemoteSegment,
        kind: IndexKind,
        share: &mut Share,
    ) -> Result<Bytes, ReadFault> {
        let manifest = self.manifest(segment, share)?.0;
        let part = Part::Index(kind);
        let Some(load) = self.layout.index_load((&self.segments.partition, segment), &manifest, kind) else {
            return Ok(Bytes::new());
        };
        if let Some(len) = load.len {
            self.reserve(share, segment, part, len)?;
        }
        let index = self.get((segment.id, part), &|| load.clone())?.0.into_bytes();
        self.reserve(share, segment, part, index.len())?;
        Ok(index)
    }
}

impl Loaded {
    /// The bytes of an index or a block.
    pub fn into_bytes(self) -> Bytes {
        match self {
            Loaded::Bytes(bytes) => bytes,
            Loaded::Manifest(_) => Bytes::new(),
        }
    }
}
