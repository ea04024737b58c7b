//! Estimates the bytes that a disk will get back. Removed replicas stay on it for `file.delete.delay.ms`, and without this,
//! every new plan would move the same excess off a full disk again.
//!
//! The capacity of a disk is what its replicas and its free space add up to. It falls while files wait for their deletion.

use std::collections::BTreeMap;

use klamm_base::Mono;

/// Time after which a lower capacity is believed: other files have grown.
const MEMORY_MS: i64 = 300_000;

/// For each broker or directory, its highest capacity, and when that was seen.
#[derive(Clone, Debug, Default)]
pub struct Deletions(BTreeMap<i32, (i64, Mono)>);

impl Deletions {
    /// Takes the present capacities, and returns the bytes by which each has fallen recently.
    pub fn observe(&mut self, capacities: Vec<(i32, i64)>, now: Mono) -> BTreeMap<i32, i64> {
        let before = std::mem::take(&mut self.0);
        let mut pending = BTreeMap::new();
        for (id, capacity) in capacities {
            let higher =
                before.get(&id).filter(|(most, at)| *most > capacity && now.ms_since(*at) < MEMORY_MS);
            let highest = higher.copied().unwrap_or((capacity, now));
            self.0.insert(id, highest);
            pending.insert(id, highest.0 - capacity);
        }
        pending
    }
}
