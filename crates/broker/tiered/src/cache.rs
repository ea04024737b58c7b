//! Parts of remote segments in memory, and those that are on their way.
//!
//! ```text
//! from      on                                  to
//! -         a reader needs it, or reads ahead   Loading
//! Loading   the response                        Ready, Failed
//! Failed    a reader needs it a second later    Loading
//! Ready     evicted, unused, or damaged         -
//! ```
//! A load finishes even if its fetch has ended, so that a slow store delays consumers but does not starve them. Blocks that
//! a reader has passed are evicted first, then the least recently used.

use klamm_base::{Mono, SortedMap, Uuid};

use crate::objects::load::{Loaded, Part};
use crate::store::{StoreFault, StoreFaultKind};

/// Time for which a failure, or a part that seems damaged, is not loaded again.
const RETRY_MS: i64 = 1_000;
/// Time by which loads may be ahead of the quota.
const BURST_MS: i64 = 1_000;
/// Time after which an unused part is dropped.
pub const UNUSED_MS: i64 = 60_000;
/// Memory of an entry besides its bytes.
pub(crate) const ENTRY_BYTES: usize = 512;

/// A part of the segment with this id.
pub type PartKey = (Uuid, Part);

/// The parts in memory, of all partitions of a broker.
#[derive(Debug, Default)]
pub struct Cache {
    entries: SortedMap<PartKey, Entry>,
    /// The entries that are not loading, in the order of eviction.
    order: SortedMap<Rank, PartKey>,
    uses: u64,
    /// Memory of all entries, of those that are loading, and of those that were read ahead and are still unused.
    bytes: usize,
    loading_bytes: usize,
    ahead_bytes: usize,
    loads: usize,
    bytes_max: usize,
    loads_max: usize,
    /// The quota in bytes per second, 0 without one, and the time until which the loads so far have used it.
    rate: u64,
    used_until: Mono,
}

/// Whether a reader may still need the part, and the number of its last use.
type Rank = (bool, u64);

#[derive(Debug)]
struct Entry {
    /// `None` while it is loading.
    value: Option<Result<Loaded, StoreFault>>,
    bytes: usize,
    rank: Rank,
    loaded_at: Mono,
    used_at: Mono,
    /// Until the first use: how many MiB were read ahead with it, 0 if a reader asked for it.
    window: Option<u32>,
}

/// The result of [`Cache::get`].
#[derive(Debug)]
pub enum Lookup {
    /// With the window of reading ahead, if this is the first use.
    Ready(Loaded, Option<u32>),
    Failed(StoreFault),
    Loading,
    Missing,
}

impl Cache {
    pub fn set_limits(&mut self, bytes_max: usize, loads_max: usize) {
        self.bytes_max = bytes_max;
        self.loads_max = loads_max;
        self.evict();
    }

    /// Limits the bytes that are loaded per second. Parts in memory can always be read, so a reader of several makes progress.
    pub fn set_rate(&mut self, bytes_per_second: i64, now: Mono) {
        if std::mem::replace(&mut self.rate, bytes_per_second.unsigned_abs()) != self.rate {
            self.used_until = self.used_until.min(now.plus_ms(BURST_MS));
        }
    }

    pub fn bytes_max(&self) -> usize {
        self.bytes_max
    }

    /// Memory in use, and the number of parts that are loading.
    pub fn usage(&self) -> (usize, usize) {
        (self.bytes, self.loads)
    }

    /// Looks for a part that a reader needs now.
    pub fn get(&mut self, key: PartKey, now: Mono) -> Lookup {
        let Some(entry) = self.entries.get_mut(&key) else { return Lookup::Missing };
        // Loading the manifest again may take longer than a failure is kept, and the reader must see it.
        let is_damaged = matches!(&entry.value, Some(Err(fault)) if fault.kind == StoreFaultKind::Damaged);
        let is_unseen = is_damaged && entry.window.take_if(|window| *window == 0).is_some();
        let loaded = match &entry.value {
            None => return Lookup::Loading,
            Some(Err(fault)) if is_unseen || now < entry.loaded_at.plus_ms(RETRY_MS) => {
                return Lookup::Failed(fault.clone());
            }
            Some(Err(_)) => {
                self.remove(key);
                return Lookup::Missing;
            }
            Some(Ok(loaded)) => loaded.clone(),
        };
        self.ahead_bytes -= entry.ahead_bytes();
        entry.used_at = now;
        let window = entry.window.take();
        self.rank(key, true);
        Lookup::Ready(loaded, window)
    }

    /// A part that is in memory, which does not count as a use.
    pub fn peek(&self, key: PartKey) -> Option<&Loaded> {
        self.entries.get(&key)?.value.as_ref()?.as_ref().ok()
    }

    pub fn contains(&self, key: PartKey) -> bool {
        self.entries.contains_key(&key)
    }

    /// Reserves memory for a part that is missing; false if it must wait. The caller loads it and calls [`Cache::fill`].
    /// Reading ahead, with a `window` above 0, leaves most of the memory and half of the loads to waiting readers.
    pub fn begin(&mut self, key: PartKey, len: usize, window: u32, now: Mono) -> bool {
        let bytes = len + ENTRY_BYTES;
        let has_room = match window {
            0 => {
                self.loads == 0
                    || (self.loads < self.loads_max && self.loading_bytes + bytes <= self.bytes_max / 2)
            }
            _ => self.loads < self.loads_max / 2 && self.ahead_bytes + bytes <= self.bytes_max / 4,
        };
        let burst_ms = if window == 0 { BURST_MS } else { BURST_MS / 2 };
        if !has_room || self.used_until > now.plus_ms(burst_ms) || self.contains(key) {
            return false;
        }
        let micros = (len as u64).saturating_mul(1_000_000).checked_div(self.rate).unwrap_or(0);
        self.used_until = Mono(self.used_until.max(now).0.saturating_add(micros));
        let entry =
            Entry { value: None, bytes, rank: (true, 0), loaded_at: now, used_at: now, window: Some(window) };
        self.loads = self.loads + 1;
        self.loading_bytes = self.loading_bytes + bytes;
        self.bytes = self.bytes + bytes;
        self.ahead_bytes = self.ahead_bytes + entry.ahead_bytes();
        self.entries.insert(key, entry);
        self.evict();
        true
    }

    /// Stores the result of a load. A part may only seem damaged because the manifest, which has no checksum, was damaged
    /// on its way, so that is loaded again too.
    pub fn fill(&mut self, key: PartKey, value: Result<Loaded, StoreFault>, now: Mono) {
        let manifest = (key.0, Part::Manifest);
        if value.as_ref().is_err_and(|it| it.kind == StoreFaultKind::Damaged) && self.peek(manifest).is_some()
        {
            self.remove(manifest);
        }
        let Some(entry) = self.entries.get_mut(&key).filter(|entry| entry.value.is_none()) else { return };
        self.loads = self.loads - 1;
        self.loading_bytes = self.loading_bytes - entry.bytes;
        self.bytes = self.bytes - entry.bytes;
        self.ahead_bytes = self.ahead_bytes - entry.ahead_bytes();
        entry.bytes = ENTRY_BYTES + value.as_ref().map_or(0, Loaded::size);
        self.bytes = self.bytes + entry.bytes;
        self.ahead_bytes = self.ahead_bytes + entry.ahead_bytes();
        entry.value = Some(value);
        entry.loaded_at = now;
        entry.used_at = now;
        self.rank(key, true);
        self.evict();
    }

    /// A reader has gone past this part.
    pub fn pass(&mut self, key: PartKey) {
        if self.entries.get(&key).is_some_and(|entry| entry.value.is_some() && entry.rank.0) {
            self.rank(key, false);
        }
    }

    /// The part seems damaged, which may have happened on its way: it is loaded again, but not at once.
    pub fn distrust(&mut self, key: PartKey, now: Mono) {
        if self
            .entries
            .get(&key)
            .is_some_and(|it| it.value.is_some() && it.loaded_at.plus_ms(RETRY_MS) <= now)
        {
            self.remove(key);
        }
    }

    /// Drops the parts that have not been used for [`UNUSED_MS`].
    pub fn expire(&mut self, now: Mono) {
        let is_unused = |key: &PartKey| self.entries[key].used_at.plus_ms(UNUSED_MS) <= now;
        let unused: Vec<PartKey> = self.order.values().copied().filter(is_unused).collect();
        unused.into_iter().for_each(|key| self.remove(key));
    }

    fn rank(&mut self, key: PartKey, is_needed: bool) {
        let Some(entry) = self.entries.get_mut(&key) else { return };
        self.uses += 1;
        self.order.remove(&std::mem::replace(&mut entry.rank, (is_needed, self.uses)));
        self.order.insert(entry.rank, key);
    }

    fn evict(&mut self) {
        while self.bytes > self.bytes_max
            && let Some((_, key)) = self.order.first_key_value()
        {
            self.remove(*key);
        }
    }

    fn remove(&mut self, key: PartKey) {
        if let Some(entry) = self.entries.remove(&key) {
            self.order.remove(&entry.rank);
            self.bytes = self.bytes - entry.bytes;
            self.ahead_bytes = self.ahead_bytes - entry.ahead_bytes();
        }
    }
}

impl Entry {
    fn ahead_bytes(&self) -> usize {
        if self.window.is_some_and(|window| window > 0) { self.bytes } else { 0 }
    }
}

#[cfg(test)]
mod tests;
