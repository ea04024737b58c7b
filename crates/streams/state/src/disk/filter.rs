//! Leaves expired entries and those of removed storages out of the tables that a compaction writes.

use std::collections::BTreeMap;
use std::io;
use std::ops::Range;
use std::panic::AssertUnwindSafe;
use std::sync::Arc;
use std::sync::atomic::AtomicBool;
use std::sync::atomic::Ordering::Relaxed;

use klamm_base::lock::Mutex;
use klamm_streams_task::storage::time_of;
use lsm_tree::compaction::filter::{CompactionFilter, Context, Factory, ItemAccessor, Verdict};

use super::format;

/// What may be removed. The default allows nothing.
#[derive(Default)]
pub struct Rules {
    /// This id and later ones are newer than the rules.
    pub next_id: u32,
    /// The ids in use, each with the time before which its entries have expired.
    pub live: BTreeMap<u32, Option<i64>>,
}

impl Rules {
    /// The ids of storages that were cleared or removed.
    pub fn dead_ids(&self) -> Vec<Range<u32>> {
        let mut dead = Vec::new();
        // The id 0 is that of the header and the records.
        let mut previous = 0;
        for &end in self.live.keys().chain([&self.next_id]) {
            let start = previous + 1;
            if start < end {
                dead.push(start..end);
            }
            previous = end;
        }
        dead
    }

    fn verdict(&self, key: &[u8], value: &[u8]) -> Verdict {
        let Some(id) = format::id_of(key) else { return Verdict::Keep };
        let is_covered_by_rules = (1..self.next_id).contains(&id);
        if !is_covered_by_rules {
            return Verdict::Keep;
        }
        match self.live.get(&id) {
            None => Verdict::Destroy,
            // This leaves a tombstone. Otherwise, an older value of the key in a deeper level would return.
            Some(Some(before)) if time_of(value).is_some_and(|time| time < *before) => Verdict::Remove,
            Some(_) => Verdict::Keep,
        }
    }
}

/// Gives each compaction the latest rules.
pub struct Filters {
    /// They are only ever replaced, so a panic cannot leave them half changed.
    rules: AssertUnwindSafe<Mutex<Arc<Rules>>>,
    is_stopped: Arc<AtomicBool>,
}

impl Filters {
    pub fn new() -> Filters {
        Filters { rules: AssertUnwindSafe(Mutex::new(Arc::default())), is_stopped: Arc::default() }
    }

    pub fn rules(&self) -> Arc<Rules> {
        self.rules.lock().clone()
    }

    /// The checkpoints of the rules must be in tables. If they were only in the journal, damage to it would
    /// bring back earlier checkpoints, without the entries that a compaction has removed.
    pub fn publish(&self, rules: Arc<Rules>) {
        *self.rules.lock() = rules;
    }

    /// Keeps all that `next` keeps. This precedes a flush, because a time of expiry decreases after offsets
    /// were reset.
    pub fn restrict(&self, next: &Rules) {
        let mut rules = self.rules.lock();
        let mut live = BTreeMap::new();
        for (id, &expired_before) in &rules.live {
            let next_expired_before = next.live.get(id).copied().flatten();
            // `None` is the smallest value, and lets nothing expire.
            live.insert(*id, expired_before.min(next_expired_before));
        }
        *rules = Arc::new(Rules { next_id: rules.next_id, live });
    }

    /// Ends the background threads. Compactions fail, which is the only way to interrupt one. The next start
    /// deletes their files.
    pub fn stop(&self) {
        self.is_stopped.store(true, Relaxed);
    }

    pub fn is_stopped(&self) -> bool {
        self.is_stopped.load(Relaxed)
    }
}

impl Factory for Filters {
    fn name(&self) -> &str {
        "klamm"
    }

    fn make_filter(&self, _: &Context) -> Box<dyn CompactionFilter> {
        Box::new(Filter { rules: self.rules(), is_stopped: self.is_stopped.clone() })
    }
}

struct Filter {
    rules: Arc<Rules>,
    is_stopped: Arc<AtomicBool>,
}

impl CompactionFilter for Filter {
    fn filter_item(&mut self, item: ItemAccessor<'_>, _: &Context) -> lsm_tree::Result<Verdict> {
        if self.is_stopped.load(Relaxed) {
            return Err(io::Error::other("the database is closing").into());
        }
        Ok(self.rules.verdict(item.key(), &item.value()?))
    }
}
