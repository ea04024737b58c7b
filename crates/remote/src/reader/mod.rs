//! Reads remote segments from the cache (Kafka: `RemoteLogManager.read`).
//!
//! A call never waits. If a part is missing, it adds the load to [`Reader::loads`] and returns [`ReadFault::Pending`]; the
//! caller tries again when a load has ended.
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
use klamm_base::Mono;
use klamm_base::owned::Mutex;

use crate::cache::{Cache, Lookup, PartKey};
use crate::catalogue::RemoteSegments;
use crate::history::History;
use crate::objects::load::{Load, Loaded, Part};
use crate::objects::manifest::Manifest;
use crate::objects::{IndexKind, Layout};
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

impl Reader<'_> {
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
        let load = load();
        let has_begun = cache.begin(key, load.len.unwrap_or(0), window, self.now);
        self.loads.extend(has_begun.then_some((key, load)));
        has_begun
    }

    fn manifest(&mut self, segment: &RemoteSegment) -> Result<Arc<Manifest>, ReadFault> {
        let (layout, partition) = (self.layout, &self.segments.partition);
        if let Some(manifest) = layout.implied_manifest(segment) {
            return Ok(manifest);
        }
        match self.get((segment.id, Part::Manifest), &|| layout.manifest_load(partition, segment))? {
            (Loaded::Manifest(manifest), _) => Ok(manifest),
            (Loaded::Bytes(_), _) => unreachable!("a manifest is loaded as one"),
        }
    }

    fn index(&mut self, segment: &RemoteSegment, kind: IndexKind) -> Result<Bytes, ReadFault> {
        let manifest = self.manifest(segment)?;
        match self.layout.index_load((&self.segments.partition, segment), &manifest, kind) {
            Some(load) => Ok(self.get((segment.id, Part::Index(kind)), &|| load.clone())?.0.into_bytes()),
            None => Ok(Bytes::new()),
        }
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
