//! What a plug-in derives from a schema or from the name of a topic, computed once.

use std::collections::HashMap;
use std::collections::hash_map::Entry;
use std::hash::Hash;

use super::Schema;
use crate::failure::Failure;

/// Maximum number of keys. A full cache is cleared.
const KEYS_MAX: usize = 10_000;

/// A value for each key that was seen. Each lookup clones its key.
pub struct Cache<K, T>(HashMap<K, T>);

/// A value for each schema that was seen.
pub type SchemaCache<T> = Cache<Schema, T>;

impl<K, T> Default for Cache<K, T> {
    fn default() -> Cache<K, T> {
        Cache(HashMap::new())
    }
}

impl<K: Clone + Eq + Hash, T> Cache<K, T> {
    /// The value for `key`; `derive` computes it if the cache lacks it.
    ///
    /// # Errors
    /// The failure of `derive`. It is not cached, so the next call tries again.
    pub fn get_or_derive(
        &mut self,
        key: &K,
        derive: impl FnOnce() -> Result<T, Failure>,
    ) -> Result<&mut T, Failure> {
        if self.0.len() >= KEYS_MAX {
            self.0.clear();
        }
        Ok(match self.0.entry(key.clone()) {
            Entry::Occupied(entry) => entry.into_mut(),
            Entry::Vacant(entry) => entry.insert(derive()?),
        })
    }
}
