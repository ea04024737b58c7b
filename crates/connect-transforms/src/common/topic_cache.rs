//! What a transform derives from the name of a topic, computed once.

use std::collections::HashMap;
use std::collections::hash_map::Entry;
use std::sync::Arc;

use klamm_connect_api::Failure;

/// Maximum number of topics. A cache that has them begins again.
const TOPICS_MAX: usize = 10_000;

pub struct TopicCache<T>(HashMap<Arc<str>, T>);

impl<T> TopicCache<T> {
    pub fn new() -> TopicCache<T> {
        TopicCache(HashMap::new())
    }

    /// # Errors
    /// That of `derive`, which is not kept.
    pub fn get_or_derive(
        &mut self,
        topic: &Arc<str>,
        derive: impl FnOnce() -> Result<T, Failure>,
    ) -> Result<&mut T, Failure> {
        if self.0.len() >= TOPICS_MAX {
            self.0.clear();
        }
        Ok(match self.0.entry(Arc::clone(topic)) {
            Entry::Occupied(entry) => entry.into_mut(),
            Entry::Vacant(entry) => entry.insert(derive()?),
        })
    }
}
