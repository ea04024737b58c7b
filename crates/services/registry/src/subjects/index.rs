//! Finds versions by something other than their subject.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

/// The subject and the number of a version.
pub type Place = (Arc<str>, i32);

#[derive(Debug)]
pub struct Index<K>(BTreeMap<K, BTreeSet<Place>>);

impl<K> Default for Index<K> {
    fn default() -> Index<K> {
        Index(BTreeMap::new())
    }
}

impl<K: Ord> Index<K> {
    /// Adds or removes a place.
    pub fn set(&mut self, key: K, place: &Place, is_present: bool) {
        if is_present {
            self.0.entry(key).or_default().insert(place.clone());
        } else if let Some(places) = self.0.get_mut(&key) {
            places.remove(place);
            if places.is_empty() {
                self.0.remove(&key);
            }
        }
    }

    pub fn get<'a>(&'a self, key: &K) -> impl Iterator<Item = &'a Place> + use<'a, K> {
        self.0.get(key).into_iter().flatten()
    }
}
