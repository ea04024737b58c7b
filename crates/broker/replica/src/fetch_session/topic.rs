//! How a fetch names a topic.

use std::hash::{BuildHasher, Hash, Hasher, RandomState};
use std::ops::Deref;
use std::sync::{Arc, LazyLock};

use klamm_base::Uuid;

/// A topic as the request names it. Sessions know only one of the two kinds.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum FetchTopic {
    /// Version 13 and later.
    Id(Uuid),
    /// Up to version 12.
    Name(TopicName),
}

/// A name that is hashed once, not once for each of its partitions.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TopicName {
    hash: u64,
    name: Arc<str>,
}

impl From<&str> for TopicName {
    fn from(name: &str) -> TopicName {
        /// Random keys, so that clients cannot choose names with the same hash.
        static KEYS: LazyLock<RandomState> = LazyLock::new(RandomState::new);
        TopicName { hash: KEYS.hash_one(name), name: name.into() }
    }
}

impl Deref for TopicName {
    type Target = str;

    fn deref(&self) -> &str {
        &self.name
    }
}

impl Hash for TopicName {
    fn hash<H: Hasher>(&self, state: &mut H) {
        state.write_u64(self.hash);
    }
}
