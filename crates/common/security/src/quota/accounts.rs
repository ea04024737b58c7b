//! The usage of clients, in bounded memory: clients choose their ids, and may use a new one for each request.
//!
//! There are two generations of accounts. An account moves to the young one when it is used. When the young one has half of
//! the memory, or is an hour old, it replaces the old one. So the accounts that are forgotten are those that have been
//! idle for longest. Their clients begin again with a full quota: a flood of ids never slows down another client.

use std::collections::HashMap;
use std::hash::Hash;

use klamm_base::Mono;

/// Minimum time for which an idle account is kept if there is enough memory. Kafka keeps it as long.
const IDLE_MS: i64 = 3_600_000;

#[derive(Debug)]
pub struct Accounts<K, V> {
    young: HashMap<K, V>,
    old: HashMap<K, V>,
    young_bytes: usize,
    young_since: Mono,
    bytes_max: usize,
}

impl<K: Eq + Hash, V: Default> Accounts<K, V> {
    pub fn new(bytes_max: usize) -> Accounts<K, V> {
        let young = HashMap::new();
        let old = HashMap::new();
        Accounts { young, old, young_bytes: 0, young_since: Mono::ZERO, bytes_max }
    }

    /// The account of `key`, a new one if there is none. `heap_bytes` is the maximum memory that key and value own.
    pub fn open(&mut self, key: K, heap_bytes: usize, now: Mono) -> &mut V {
        if now.ms_since(self.young_since) >= IDLE_MS {
            self.age(now);
        }
        if self.young.contains_key(&key) {
            return self.young.entry(key).or_default();
        }
        let account = self.old.remove(&key).unwrap_or_default();
        // A hash table is at least half full.
        let bytes = heap_bytes.saturating_add(2 * size_of::<(K, V)>());
        if self.young_bytes.saturating_add(bytes) > self.bytes_max / 2 {
            self.age(now);
        }
        self.young_bytes = self.young_bytes.saturating_add(bytes);
        self.young.entry(key).or_insert(account)
    }

    pub fn clear(&mut self) {
        *self = Accounts::new(self.bytes_max);
    }

    /// All accounts, in no particular order.
    pub fn iter(&self) -> impl Iterator<Item = (&K, &V)> {
        self.young.iter().chain(&self.old)
    }

    fn age(&mut self, now: Mono) {
        self.old = std::mem::take(&mut self.young);
        self.young_bytes = 0;
        self.young_since = now;
    }
}
