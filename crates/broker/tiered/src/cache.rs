//! Parts of remote segments in memory, and those that are on their way.
//!
//! ```text
//! from      on                                  to
//! -         a reader needs it, or reads ahead   Loading
//! Loading   the response                        Ready, Failed
//! Failed    a reader needs it a second later    Loading
//! Ready     evicted, unused, or damaged         -
//! ```
//! A load finishes even if its fetch has ended, so that a slow store delays consumers but does not starve
//! them. Blocks that a reader has passed are evicted first, then the least recently used. Parts that a
//! consumer has yet to read are held: loads wait for them, and they go only if the limit leaves no choice.
//!
//! Each load has a *window*: the number of MiB that a reader was reading ahead when it began the load. The
//! first use of the part returns that number, from which the reader derives its next window.
//!
//! * `turns` – which consumers may load; `holds` – the parts that are kept for them

mod holds;
mod turns;

use std::collections::BTreeMap;

use klamm_base::{Mono, Uuid};

use crate::objects::load::{Loaded, Part};
use crate::store::{StoreFault, StoreFaultKind};
pub use turns::Position;
use turns::Turns;
pub(crate) use turns::{Parts, Progress};

/// Time for which a failure, or a part that seems damaged, is not loaded again.
const RETRY_MS: i64 = 1_000;
/// Time by which loads may be ahead of the quota.
const BURST_MS: i64 = 1_000;
/// Time after which an unused part is dropped.
pub const UNUSED_MS: i64 = 60_000;
/// Memory of an entry besides its bytes.
pub(crate) const ENTRY_BYTES: usize = 512;
/// The window of a load that a reader waits for.
pub(crate) const ON_DEMAND: u32 = 0;

/// A part of the segment with this id.
pub type PartKey = (Uuid, Part);

/// The parts in memory, of all partitions of a broker.
#[derive(Debug, Default)]
pub struct Cache {
    entries: BTreeMap<PartKey, Entry>,
    /// The entries that are not loading, in the order of eviction.
    order: BTreeMap<Rank, PartKey>,
    /// Number of times that an entry was ranked. It serves as the clock of [`Rank::last_use`].
    uses: u64,
    /// Memory of all entries.
    bytes: usize,
    /// Memory of the entries that are loading.
    loading_bytes: usize,
    /// Memory of the entries that were read ahead and are still unused.
    ahead_bytes: usize,
    /// Memory of the entries that are held and not loading.
    held_bytes: usize,
    /// Number of turns that hold each part. The part need not have an entry.
    holds: BTreeMap<PartKey, usize>,
    turns: Turns,
    /// Number of entries that are loading.
    loads: usize,
    bytes_max: usize,
    loads_max: usize,
    /// The quota in bytes per second; 0 without one.
    rate: u64,
    /// The time until which the loads so far have used up the quota.
    quota_used_until: Mono,
}

/// The place of an entry in the order of eviction. The fields are compared in this order, and the smallest
/// rank is evicted first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct Rank {
    need: Need,
    last_use: u64,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Need {
    /// A reader has gone past the part.
    Passed,
    /// A reader may still need the part.
    Wanted,
    /// A consumer with a turn has yet to read the part.
    Held,
}

#[derive(Debug)]
struct Entry {
    /// `None` while it is loading.
    value: Option<Result<Loaded, StoreFault>>,
    bytes: usize,
    rank: Rank,
    loaded_at: Mono,
    used_at: Mono,
    /// The window of its load, or [`ON_DEMAND`]. The first use takes it.
    window: Option<u32>,
}

/// The result of [`Cache::get`].
#[derive(Debug)]
pub enum Lookup {
    /// The part, and the window of its load if this is the first use.
    Ready(Loaded, Option<u32>),
    Failed(StoreFault),
    Loading,
    Missing,
}

impl Cache {
    pub fn set_limits(&mut self, bytes_max: usize, loads_max: usize) {
        self.bytes_max = bytes_max;
        self.turns.cache_bytes = bytes_max;
        self.loads_max = loads_max;
        self.evict();
    }

    /// Limits the bytes that are loaded per second. Parts in memory can always be read, so a reader of
    /// several makes progress.
    pub fn set_rate(&mut self, bytes_per_second: i64, now: Mono) {
        let rate = bytes_per_second.unsigned_abs();
        if rate != self.rate {
            self.rate = rate;
            // Loads that were counted at the old rate must not delay those at the new one.
            self.quota_used_until = self.quota_used_until.min(now.plus_ms(BURST_MS));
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
        // After damage, the reader first loads the manifest again, which may take longer than a failure is
        // kept. So damage is returned at least once, however old it is, if a reader has waited for the part.
        let is_damaged = matches!(&entry.value, Some(Err(fault)) if fault.kind == StoreFaultKind::Damaged);
        let is_unreported_damage = is_damaged && entry.window == Some(ON_DEMAND);
        if is_unreported_damage {
            entry.window = None;
        }
        let loaded = match &entry.value {
            None => return Lookup::Loading,
            Some(Err(fault)) if is_unreported_damage || now < entry.loaded_at.plus_ms(RETRY_MS) => {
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
        self.rank(key, Need::Wanted);
        Lookup::Ready(loaded, window)
    }

    /// Returns a part that is in memory. This does not count as a use.
    pub fn peek(&self, key: PartKey) -> Option<&Loaded> {
        self.entries.get(&key)?.value.as_ref()?.as_ref().ok()
    }

    pub fn contains(&self, key: PartKey) -> bool {
        self.entries.contains_key(&key)
    }

    /// Reserves memory for a part that is missing; false if it must wait. The caller loads it and calls
    /// [`Cache::fill`]. Reading ahead, with a `window` above 0, leaves most of the memory and half of the
    /// loads to waiting readers.
    pub fn begin(&mut self, key: PartKey, len: usize, window: u32, now: Mono) -> bool {
        let bytes = len + ENTRY_BYTES;
        let is_on_demand = window == ON_DEMAND;
        let kept_bytes = self.held_bytes + self.loading_bytes + bytes;
        let has_room = if is_on_demand {
            let is_within_limits = self.loads < self.loads_max
                && self.loading_bytes + bytes <= self.bytes_max / 2
                && kept_bytes <= self.bytes_max;
            // One load is always allowed, so that a part above these limits can be read too.
            self.loads == 0 || is_within_limits
        } else {
            // A turn that went on reading ahead would never reach a point at which it can end cheaply.
            !self.turns.is_contended(now)
                && kept_bytes <= self.bytes_max / 8 * 7
                && self.loads < self.loads_max / 2
                && self.ahead_bytes + bytes <= self.bytes_max / 4
        };
        let burst_ms = if is_on_demand { BURST_MS } else { BURST_MS / 2 };
        let is_throttled = self.quota_used_until > now.plus_ms(burst_ms);
        if !has_room || is_throttled || self.contains(key) {
            return false;
        }

        let quota_micros = (len as u64).saturating_mul(1_000_000).checked_div(self.rate).unwrap_or(0);
        self.quota_used_until = Mono(self.quota_used_until.max(now).0.saturating_add(quota_micros));

        // The entry is not in `order` until it is filled, so it cannot be evicted.
        let rank = Rank { need: Need::Wanted, last_use: 0 };
        let entry = Entry { value: None, bytes, rank, loaded_at: now, used_at: now, window: Some(window) };
        self.loads += 1;
        self.loading_bytes += bytes;
        self.bytes += bytes;
        self.ahead_bytes += entry.ahead_bytes();
        self.entries.insert(key, entry);
        self.evict();
        true
    }

    /// Stores the result of a load. A part may only seem damaged because the manifest, which has no checksum,
    /// was damaged on its way, so that is loaded again too.
    pub fn fill(&mut self, key: PartKey, value: Result<Loaded, StoreFault>, now: Mono) {
        let (segment_id, _) = key;
        let manifest = (segment_id, Part::Manifest);
        let is_damaged = value.as_ref().is_err_and(|fault| fault.kind == StoreFaultKind::Damaged);
        if is_damaged && self.peek(manifest).is_some() {
            self.remove(manifest);
        }
        let Some(entry) = self.entries.get_mut(&key) else { return };
        if entry.value.is_some() {
            return;
        }
        self.loads -= 1;
        self.loading_bytes -= entry.bytes;

        // The real size replaces the one that `begin` has reserved.
        self.bytes -= entry.bytes;
        self.ahead_bytes -= entry.ahead_bytes();
        entry.bytes = ENTRY_BYTES + value.as_ref().map_or(0, Loaded::size);
        self.bytes += entry.bytes;
        self.ahead_bytes += entry.ahead_bytes();

        entry.value = Some(value);
        entry.loaded_at = now;
        entry.used_at = now;
        self.rank(key, Need::Wanted);
        self.evict();
    }

    /// Notes that a reader has gone past this part, so that it is evicted before the others.
    pub fn mark_passed(&mut self, key: PartKey) {
        let Some(entry) = self.entries.get(&key) else { return };
        if entry.value.is_some() && entry.rank.need == Need::Wanted {
            self.rank(key, Need::Passed);
        }
    }

    /// Drops a part that seems damaged. The damage may have happened on its way, so the next reader loads it
    /// again. A part that has only just been loaded stays, which limits the requests for a damaged object.
    pub fn invalidate(&mut self, key: PartKey, now: Mono) {
        let Some(entry) = self.entries.get(&key) else { return };
        let is_retry_due = entry.value.is_some() && entry.loaded_at.plus_ms(RETRY_MS) <= now;
        if is_retry_due {
            self.remove(key);
        }
    }

    /// Drops the turns and the parts that have not been used for [`UNUSED_MS`].
    pub fn expire(&mut self, now: Mono) {
        self.turns.expire(UNUSED_MS, now);
        self.release();
        let is_unused = |key: &PartKey| self.entries[key].used_at.plus_ms(UNUSED_MS) <= now;
        let unused: Vec<PartKey> = self.order.values().copied().filter(is_unused).collect();
        for key in unused {
            self.remove(key);
        }
    }

    /// Makes an entry the last to be evicted among those with this need, or among the held ones.
    fn rank(&mut self, key: PartKey, need: Need) {
        let Some(entry) = self.entries.get_mut(&key).filter(|entry| entry.value.is_some()) else { return };
        let need = if self.holds.contains_key(&key) { Need::Held } else { need };
        self.uses += 1;
        self.order.remove(&entry.rank);
        self.held_bytes -= entry.held_bytes();
        entry.rank = Rank { need, last_use: self.uses };
        self.held_bytes += entry.held_bytes();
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
            self.bytes -= entry.bytes;
            self.held_bytes -= entry.held_bytes();
            self.ahead_bytes -= entry.ahead_bytes();
        }
    }
}

impl Entry {
    /// What this entry contributes to `Cache::held_bytes`.
    fn held_bytes(&self) -> usize {
        if self.rank.need == Need::Held { self.bytes } else { 0 }
    }

    /// What this entry contributes to `Cache::ahead_bytes`.
    fn ahead_bytes(&self) -> usize {
        let is_unused_read_ahead = self.window.is_some_and(|window| window != ON_DEMAND);
        if is_unused_read_ahead { self.bytes } else { 0 }
    }
}

#[cfg(test)]
mod tests;
