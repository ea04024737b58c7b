//! What a session shall forget.

use std::collections::HashMap;

use super::{FetchKey, FetchTopic};

/// Partitions by topic, in ascending order. A request of a few megabytes names a million of them: this is made before the
/// cache is locked, and a session goes through its own partitions, not through these.
#[derive(Clone, Debug, Default)]
pub struct Forgotten(HashMap<FetchTopic, Vec<i32>>);

impl FromIterator<(FetchTopic, Vec<i32>)> for Forgotten {
    fn from_iter<I: IntoIterator<Item = (FetchTopic, Vec<i32>)>>(named: I) -> Forgotten {
        let mut topics: HashMap<FetchTopic, Vec<i32>> = HashMap::new();
        for (topic, mut partitions) in named {
            topics.entry(topic).or_default().append(&mut partitions);
        }
        topics.values_mut().for_each(|partitions| partitions.sort_unstable());
        Forgotten(topics)
    }
}

impl Forgotten {
    pub(super) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub(super) fn contains(&self, key: &FetchKey) -> bool {
        let partitions = self.0.get(&key.topic);
        partitions.is_some_and(|partitions| partitions.binary_search(&key.partition).is_ok())
    }
}
