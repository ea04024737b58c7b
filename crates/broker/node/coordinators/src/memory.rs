//! Memory of all shards of a runtime, which have one limit together.
//!
//! A shard reports its bytes after every decision, and may grow by what the others leave. Shards that decide at the same
//! moment do not see each other's last request, so the sum may exceed the limit by these requests.
//!
//! Logs are loaded whatever the limit is. After a migration they may have more than it allows, and clients must be able to go
//! on: so the limit is at least a quarter above what the shards had when they were loaded.

use std::sync::atomic::{AtomicUsize, Ordering};

use klamm_coordinator::shard::Memory;

/// Bytes of all shards.
#[derive(Debug, Default)]
pub struct SharedMemory {
    kept: AtomicUsize,
    uncommitted: AtomicUsize,
    /// What the present shards kept when their logs were loaded.
    loaded: AtomicUsize,
}

/// The part of loaded memory by which shards may grow beyond their limit.
const GROWTH_PART: usize = 4;

fn change(sum: &AtomicUsize, before: usize, now: usize) {
    if before != now {
        sum.fetch_add(now.wrapping_sub(before), Ordering::Relaxed);
    }
}

impl SharedMemory {
    /// The memory of a shard has changed.
    pub fn changed(&self, before: Memory, now: Memory) {
        change(&self.kept, before.kept, now.kept);
        change(&self.uncommitted, before.uncommitted, now.uncommitted);
    }

    /// A shard was loaded with this memory (`now`), or is given up (`before`).
    pub fn loaded(&self, before: usize, now: usize) {
        change(&self.loaded, before, now);
    }

    fn sum(&self) -> Memory {
        let load = |sum: &AtomicUsize| sum.load(Ordering::Relaxed);
        Memory { kept: load(&self.kept), uncommitted: load(&self.uncommitted) }
    }

    /// Maximum memory of a shard that has `own` bytes now, when all shards together may have `max`.
    pub fn max_of(&self, own: Memory, max: Memory) -> Memory {
        let sum = self.sum();
        let loaded = self.loaded.load(Ordering::Relaxed);
        let kept_max = max.kept.max(loaded.saturating_add(loaded / GROWTH_PART));
        let left = |max: usize, sum: usize, own: usize| max.saturating_sub(sum.saturating_sub(own));
        Memory {
            kept: left(kept_max, sum.kept, own.kept),
            uncommitted: left(max.uncommitted, sum.uncommitted, own.uncommitted),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn memory(kept: usize, uncommitted: usize) -> Memory {
        Memory { kept, uncommitted }
    }

    #[test]
    fn a_shard_may_have_what_the_others_leave() {
        let shared = SharedMemory::default();
        let left = |own| shared.max_of(own, memory(100, 20));
        shared.changed(memory(0, 0), memory(30, 5));
        shared.changed(memory(0, 0), memory(10, 0));
        assert_eq!(left(memory(10, 0)), memory(70, 15));
        assert_eq!(left(memory(30, 5)), memory(90, 20));
        shared.changed(memory(10, 0), memory(90, 40));
        assert_eq!(left(memory(30, 5)), memory(10, 0), "more than all was read from logs");
        shared.changed(memory(30, 5), memory(0, 0));
        assert_eq!((left(memory(90, 40)), shared.sum()), (memory(100, 20), memory(90, 40)));
    }

    #[test]
    fn shards_that_were_loaded_with_more_than_the_limit_may_grow() {
        let shared = SharedMemory::default();
        let left = |own| shared.max_of(memory(own, 0), memory(100, 20)).kept;
        for kept in [60, 140] {
            shared.changed(memory(0, 0), memory(kept, 0));
            shared.loaded(0, kept);
        }
        assert_eq!((left(60), left(140)), (110, 190), "a quarter more than 200");
        shared.changed(memory(140, 0), memory(0, 0));
        shared.loaded(140, 0);
        assert_eq!(left(60), 100);
    }
}
