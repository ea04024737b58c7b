//! Values that uncommitted records have overwritten. Writers see the newest values, and readers the committed ones (Kafka:
//! `TimelineHashMap`, `SnapshotRegistry`).
//!
//! The owner has the newest values. A committed reader looks here first: the oldest overwritten value of a key is the
//! committed one. A commit removes those that are no longer needed. Nothing is rolled back: a record that the log refuses is
//! never replayed, and a coordinator that loses its partition reads the log again.

use std::borrow::Borrow;
use std::collections::btree_map::Entry;
use std::collections::{BTreeMap, VecDeque};
use std::ops::Bound;
use std::sync::Arc;

/// Memory for an overwritten value in addition to key and value, rounded up.
pub const OVERWRITTEN: usize = 380;

/// A value that knows how much memory it takes.
pub trait Held {
    fn held_bytes(&self) -> usize;
}

#[derive(Clone, Debug)]
pub struct Overwritten<K, V> {
    /// The overwritten values of each key, with the offsets of the records; the oldest first.
    values: BTreeMap<Arc<K>, VecDeque<(i64, Option<V>)>>,
    /// The keys of `values`, in the order of the offsets.
    tail: VecDeque<(Arc<K>, i64)>,
    bytes: usize,
}

impl<K, V> Default for Overwritten<K, V> {
    fn default() -> Self {
        Overwritten { values: BTreeMap::new(), tail: VecDeque::new(), bytes: 0 }
    }
}

fn bytes_of(key: &impl Held, before: Option<&impl Held>) -> usize {
    OVERWRITTEN + key.held_bytes() + before.map_or(0, Held::held_bytes)
}

impl<K: Ord + Held, V: Held> Overwritten<K, V> {
    /// The committed value (`None` if there was none) of a key that uncommitted records have changed.
    pub fn committed<Q: Ord + ?Sized>(&self, key: &Q) -> Option<Option<&V>>
    where
        Arc<K>: Borrow<Q>,
    {
        self.values.get(key)?.front().map(|(_, before)| before.as_ref())
    }

    /// The committed values of all changed keys from this one on.
    pub fn committed_from<'a, Q: Ord + ?Sized>(
        &'a self,
        key: &Q,
    ) -> impl Iterator<Item = (&'a K, Option<&'a V>)> + use<'a, K, V, Q>
    where
        Arc<K>: Borrow<Q>,
    {
        let values = self.values.range::<Q, _>((Bound::Included(key), Bound::Unbounded));
        values.filter_map(|(key, all)| Some((&**key, all.front()?.1.as_ref())))
    }

    /// The record at `offset` has replaced this value, or has set the first one.
    pub fn add(&mut self, offset: i64, key: K, before: Option<V>) {
        let last = self.tail.back().map_or(i64::MIN, |(_, offset)| *offset);
        assert!(offset >= last, "record {offset} is replayed after {last}");
        let key = match self.values.get_key_value(&key) {
            Some((known, _)) => known.clone(),
            None => Arc::new(key),
        };
        let all = self.values.entry(key.clone()).or_insert_with(|| VecDeque::with_capacity(1));
        // Two changes at one offset are committed together: no reader sees the value between them.
        if all.back().is_none_or(|(last, _)| *last != offset) {
            self.bytes += bytes_of(&*key, before.as_ref());
            all.push_back((offset, before));
            self.tail.push_back((key, offset));
        }
    }

    /// Everything below `end` is committed.
    pub fn commit(&mut self, end: i64) {
        while let Some((key, _)) = self.tail.pop_front_if(|(_, offset)| *offset < end) {
            let Entry::Occupied(mut all) = self.values.entry(key) else { continue };
            let before = all.get_mut().pop_front().and_then(|(_, before)| before);
            self.bytes -= bytes_of(&**all.key(), before.as_ref());
            if all.get().is_empty() {
                all.remove();
            }
        }
    }

    pub fn held_bytes(&self) -> usize {
        self.bytes
    }

    /// The same, calculated from all values.
    pub fn recount(&self) -> usize {
        let all = self.values.iter().flat_map(|(key, all)| all.iter().map(move |(_, before)| (key, before)));
        all.map(|(key, before)| bytes_of(&**key, before.as_ref())).sum()
    }
}

#[cfg(test)]
mod tests {
    use std::cell::Cell;
    use std::cmp::Ordering;

    use proptest::prelude::*;

    use super::*;

    /// Newest values with those that uncommitted records have overwritten.
    struct Timeline<K, V> {
        newest: BTreeMap<K, V>,
        overwritten: Overwritten<K, V>,
    }

    impl<K, V> Default for Timeline<K, V> {
        fn default() -> Self {
            Timeline { newest: BTreeMap::new(), overwritten: Overwritten::default() }
        }
    }

    impl<K: Ord + Clone + Held, V: Clone + Held> Timeline<K, V> {
        fn put(&mut self, offset: i64, key: K, value: Option<V>) {
            let before = match value {
                Some(value) => self.newest.insert(key.clone(), value),
                None => self.newest.remove(&key),
            };
            self.overwritten.add(offset, key, before);
        }

        fn committed(&self, key: &K) -> Option<&V> {
            self.overwritten.committed(key).unwrap_or_else(|| self.newest.get(key))
        }
    }

    impl Held for &str {
        fn held_bytes(&self) -> usize {
            self.len()
        }
    }

    impl Held for i32 {
        fn held_bytes(&self) -> usize {
            4
        }
    }

    #[test]
    fn bytes_are_those_of_what_is_there() {
        let mut timeline = Timeline::default();
        timeline.put(0, "a", Some(1));
        timeline.put(1, "bb", Some(1));
        assert_eq!(timeline.overwritten.held_bytes(), 2 * OVERWRITTEN + 3);
        timeline.put(2, "a", Some(2));
        timeline.put(3, "bb", None);
        timeline.put(4, "c", None);
        let overwritten = &mut timeline.overwritten;
        assert_eq!(overwritten.held_bytes(), 5 * OVERWRITTEN + 7 + 8);
        assert_eq!(overwritten.held_bytes(), overwritten.recount());
        overwritten.commit(5);
        assert_eq!(overwritten.held_bytes(), 0);
    }

    fn shown(timeline: &Timeline<&'static str, i32>) -> (Option<i32>, Option<i32>) {
        (timeline.newest.get("a").copied(), timeline.committed(&"a").copied())
    }

    #[test]
    fn writers_see_everything_and_readers_what_is_committed() {
        let mut timeline = Timeline::default();
        timeline.put(0, "a", Some(1));
        assert_eq!(shown(&timeline), (Some(1), None));
        timeline.overwritten.commit(1);
        assert_eq!(shown(&timeline), (Some(1), Some(1)));
        timeline.put(1, "a", Some(2));
        timeline.put(2, "a", None);
        assert_eq!(shown(&timeline), (None, Some(1)));
        timeline.overwritten.commit(2);
        assert_eq!(shown(&timeline), (None, Some(2)));
        assert_eq!(timeline.overwritten.committed_from(&"a").collect::<Vec<_>>(), [(&"a", Some(&2))]);
        assert_eq!(timeline.overwritten.committed_from(&"b").count(), 0);
    }

    proptest! {
        #![proptest_config(klamm_testing::proptest_config!(256))]

        /// Readers see the same as after replaying the log up to the committed offset.
        #[test]
        fn what_is_committed_is_what_the_log_says_up_to_there_randomized(
            changes in proptest::collection::vec((0..3_i64, 0..4_i32, proptest::option::of(0..9_i32)), 0..40),
            ends in proptest::collection::btree_set(0..60_i64, 1..5),
        ) {
            let mut timeline = Timeline::default();
            let mut log = Vec::new();
            let mut offset = 0;
            for (step, key, value) in changes {
                offset += step;
                timeline.put(offset, key, value);
                log.push((offset, key, value));
            }
            for end in ends {
                timeline.overwritten.commit(end);
                prop_assert_eq!(timeline.overwritten.held_bytes(), timeline.overwritten.recount());
                for key in 0..4 {
                    let expected = log.iter().rfind(|(offset, changed, _)| *offset < end && *changed == key);
                    prop_assert_eq!(timeline.committed(&key).copied(), expected.and_then(|(.., value)| *value));
                }
            }
        }
    }

    thread_local! {
        static COMPARISONS: Cell<usize> = const { Cell::new(0) };
        static COPIES: Cell<usize> = const { Cell::new(0) };
    }

    /// A key that counts how often any is compared, or copied.
    #[derive(Debug)]
    struct Counted(usize);

    impl Clone for Counted {
        fn clone(&self) -> Counted {
            COPIES.set(COPIES.get() + 1);
            Counted(self.0)
        }
    }

    impl Held for Counted {
        fn held_bytes(&self) -> usize {
            size_of::<usize>()
        }
    }

    impl Ord for Counted {
        fn cmp(&self, other: &Counted) -> Ordering {
            COMPARISONS.set(COMPARISONS.get() + 1);
            self.0.cmp(&other.0)
        }
    }

    impl PartialOrd for Counted {
        fn partial_cmp(&self, other: &Counted) -> Option<Ordering> {
            Some(self.cmp(other))
        }
    }

    impl PartialEq for Counted {
        fn eq(&self, other: &Counted) -> bool {
            self.cmp(other).is_eq()
        }
    }

    impl Eq for Counted {}

    #[test]
    fn a_reader_does_not_look_through_all_that_is_uncommitted() {
        const KEYS: usize = 10_000;
        let mut timeline = Timeline::default();
        for key in 0..KEYS {
            timeline.put(key as i64, Counted(key), Some(1));
        }
        COMPARISONS.set(0);
        COPIES.set(0);
        assert!((0..KEYS).all(|key| timeline.committed(&Counted(key)).is_none()));
        let comparisons = COMPARISONS.get() / KEYS;
        assert!(comparisons < 100, "{comparisons} comparisons for each key");
        assert_eq!(COPIES.get(), 0, "keys may be long");
    }
}
