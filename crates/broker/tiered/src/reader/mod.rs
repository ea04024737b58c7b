//! Reads remote segments from the cache (Kafka: `RemoteLogManager.read`).
//!
//! A call never waits. If a part is missing, it adds the load to [`Reader::loads`] and returns
//! [`ReadFault::Pending`]; the caller tries again when a load has ended.
//!
//! Such a call needs all its parts in the cache at the same time. It fails if they exceed its share, because
//! it would otherwise evict them in turn for ever.
//!
//! * `batches` – the batches from an offset on; `ahead` – loads what a sequential reader needs next
//! * `search` – aborted transactions, and offsets by timestamp
//! * `consume` – the read of a consumer; `outcomes` – its transactions, if later segments cannot be read

mod ahead;
mod batches;
mod consume;
mod outcomes;
mod search;
#[cfg(test)]
mod tests;

use std::collections::BTreeSet;
use std::sync::Arc;

use bytes::Bytes;
use klamm_base::Mono;
use klamm_base::owned::Mutex;

use crate::cache::{Cache, ENTRY_BYTES, Lookup, ON_DEMAND, PartKey};
use crate::catalogue::RemoteSegments;
use crate::history::History;
use crate::objects::load::{Load, Loaded, Part, too_large};
use crate::objects::manifest::Manifest;
use crate::objects::{IndexKind, LOG, Layout};
use crate::segment::RemoteSegment;
use crate::store::StoreFault;
pub use batches::{Batches, ReadLimits};
pub use consume::RemoteRead;
pub(crate) use outcomes::marker_type;
pub use search::first_at_or_after;

/// Why a read has no result. None of these means that the offset does not exist (invariant 71).
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ReadFault {
    /// A part is not in memory yet.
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

/// Shares of the cache in quarters: for the first batch of a read, for all its batches, and for the indexes
/// of a search that may accompany it. Reading ahead has the quarter between the first two.
const FIRST_BATCH_QUARTERS: usize = 3;
const BATCHES_QUARTERS: usize = 2;
const SEARCH_QUARTERS: usize = 1;

/// The share of the cache that one call may use, and the parts that it has needed so far.
struct Share {
    parts: BTreeSet<PartKey>,
    /// Memory of those parts.
    bytes: usize,
    /// A quarter of the size of the cache.
    quarter_bytes: usize,
    /// Number of quarters that the call may use.
    quarters: usize,
    /// False for a consumer that waits for its turn.
    may_load: bool,
}

impl Reader<'_> {
    fn share(&self, quarters: usize) -> Share {
        let quarter_bytes = self.cache.lock().bytes_max() / 4;
        Share { parts: BTreeSet::new(), bytes: 0, quarter_bytes, quarters, may_load: true }
    }

    /// The batches from the one that has `offset`, or from the next one. Stops early at a part that is not in
    /// memory. This is for searches, which read once and so need no turn.
    ///
    /// # Errors
    /// [`ReadFault`], if there is not even one batch.
    pub fn batches(&mut self, offset: i64, limits: ReadLimits) -> Result<Batches, ReadFault> {
        let mut share = self.share(FIRST_BATCH_QUARTERS);
        self.batches_within(offset, limits, &mut share).inspect_err(|fault| self.make_room(fault, &share))
    }

    /// Makes room for a search that waits. It needs a time index and batches together, and each of its two
    /// calls knows only its own parts, so each asks for twice as much.
    fn make_room(&self, fault: &ReadFault, share: &Share) {
        if *fault == ReadFault::Pending {
            self.cache.lock().make_room(2 * share.bytes);
        }
    }

    /// Counts a part of this size against a share, once. Fails if the share is too small for it.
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
        if bytes > share.quarters * share.quarter_bytes {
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
    fn get(
        &mut self,
        key: PartKey,
        share: &Share,
        load: &dyn Fn() -> Load,
    ) -> Result<(Loaded, Option<u32>), ReadFault> {
        let found = self.cache.lock().get(key, self.now);
        match found {
            Lookup::Ready(loaded, window) => return Ok((loaded, window)),
            Lookup::Failed(fault) => return Err(ReadFault::Store(fault)),
            Lookup::Missing if share.may_load => {
                // If the cache has no room now, the caller's next attempt begins the load.
                self.begin(key, ON_DEMAND, load);
            }
            Lookup::Loading | Lookup::Missing => {}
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
        if has_begun {
            self.loads.push((key, load));
        }
        has_begun
    }

    /// The manifest of a segment, and the window of reading ahead if this is its first use.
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
            self.get((segment.id, Part::Manifest), share, &|| layout.manifest_load(partition, segment))?;
        self.reserve(share, segment, Part::Manifest, loaded.size())?;
        match loaded {
            Loaded::Manifest(manifest) => Ok((manifest, window)),
            Loaded::Bytes(_) => unreachable!("a manifest is loaded as one"),
        }
    }

    /// An index of a segment; empty if the segment has none of this kind.
    fn index(
        &mut self,
        segment: &RemoteSegment,
        kind: IndexKind,
        share: &mut Share,
    ) -> Result<Bytes, ReadFault> {
        let (manifest, _) = self.manifest(segment, share)?;
        let part = Part::Index(kind);
        let Some(load) = self.layout.index_load((&self.segments.partition, segment), &manifest, kind) else {
            return Ok(Bytes::new());
        };
        // If the size is known, an index that is too large is refused before it is loaded.
        if let Some(len) = load.len {
            self.reserve(share, segment, part, len)?;
        }
        let (loaded, _) = self.get((segment.id, part), share, &|| load.clone())?;
        let index = loaded.into_bytes();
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
