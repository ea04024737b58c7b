//! Random operations, compared with the collections of the standard library.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Bound;

use super::{Entry, SortedMap, SortedSet};
use crate::rng::{Rng, SeededRng};

/// Large enough for the shortest chunks.
type Value = [u64; 32];
type Maps = (SortedMap<u64, Value>, BTreeMap<u64, Value>);

fn bound(rng: &mut SeededRng, key: u64) -> Bound<u64> {
    [Bound::Included(key), Bound::Excluded(key), Bound::Unbounded][rng.below(3) as usize]
}

/// Changes both maps in the same way. `is_growing` makes insertions more frequent than removals.
fn change((ours, theirs): &mut Maps, rng: &mut SeededRng, keys: u64, is_growing: bool) {
    let (key, value) = (rng.below(keys), [rng.next_u64(); 32]);
    match rng.below(if is_growing { 100 } else { 400 }) {
        0..40 => assert_eq!(ours.insert(key, value), theirs.insert(key, value)),
        40..60 => assert_eq!(ours.entry(key).or_insert(value), theirs.entry(key).or_insert(value)),
        60..80 => {
            let next = theirs.last_key_value().map_or(0, |(last, _)| last + 1);
            assert_eq!(ours.insert(next, value), theirs.insert(next, value));
        }
        80..85 => assert_eq!(ours.pop_first(), theirs.pop_first()),
        85..90 => assert_eq!(ours.pop_last(), theirs.pop_last()),
        90 => {
            let (mut our_rest, mut their_rest) = (ours.split_off(&key), theirs.split_off(&key));
            check(&our_rest, &their_rest);
            check(ours, theirs);
            ours.append(&mut our_rest);
            theirs.append(&mut their_rest);
        }
        100..105 => {
            let is_wanted =
                |other: &u64, _: &mut Value| (key..key + 80).contains(other) && other % 9 != key % 18;
            assert!(ours.extract_if(.., is_wanted).take(50).eq(theirs.extract_if(.., is_wanted).take(50)));
        }
        105 => {
            ours.retain(|other, _| other / 40 % 5 != key % 5);
            theirs.retain(|other, _| other / 40 % 5 != key % 5);
        }
        106..200 => {
            let removed =
                if let Entry::Occupied(entry) = ours.entry(key) { Some(entry.remove()) } else { None };
            assert_eq!(removed, theirs.remove(&key));
        }
        _ => assert_eq!(ours.remove(&key), theirs.remove(&key)),
    }
}

fn check(ours: &SortedMap<u64, Value>, theirs: &BTreeMap<u64, Value>) {
    assert!(ours.len() == theirs.len() && ours.iter().eq(theirs));
    let lengths = 1..=SortedMap::<u64, Value>::CHUNK_MAX;
    assert!(ours.chunks.len() == 1 || ours.chunks.iter().all(|chunk| lengths.contains(&chunk.len())));
    assert_eq!(
        (ours.first_key_value(), ours.last_key_value()),
        (theirs.first_key_value(), theirs.last_key_value())
    );
}

/// Reads a random range from both of its ends.
fn check_range((ours, theirs): &Maps, rng: &mut SeededRng, keys: u64) {
    let (from, length) = (rng.below(keys), 1 + rng.below(100));
    assert_eq!(ours.get(&from), theirs.get(&from));
    let range = (bound(rng, from), bound(rng, from + length));
    let (mut ours, mut theirs) = (ours.range(range), theirs.range(range));
    for _ in 0..70 {
        match rng.below(2) {
            0 => assert_eq!(ours.next(), theirs.next(), "{range:?}"),
            _ => assert_eq!(ours.next_back(), theirs.next_back(), "{range:?}"),
        }
    }
}

#[test]
fn a_map_behaves_like_a_b_tree() {
    let mut chunks_max = 0;
    for (seed, keys) in [3, 40, 300, 1000].into_iter().enumerate() {
        let (mut rng, mut maps) = (SeededRng::new(seed as u64), Maps::default());
        for step in 0..6000 {
            change(&mut maps, &mut rng, keys, step / 1000 % 2 == 0);
            check_range(&maps, &mut rng, keys);
            chunks_max = chunks_max.max(maps.0.chunks.len());
            if step % 50 == 0 {
                check(&maps.0, &maps.1);
            }
        }
        let (mut ours, theirs) = maps;
        assert_eq!(ours, SortedMap::from_iter(theirs.clone().into_iter().rev()));
        assert!(ours.iter_mut().map(|(key, value)| (key, &*value)).eq(&theirs));
        assert!(ours.into_iter().rev().eq(theirs.into_iter().rev()));
    }
    assert!(chunks_max > 10, "{chunks_max} chunks");
}

#[test]
fn a_set_behaves_like_a_b_tree() {
    let mut rng = SeededRng::new(1);
    for length in [0, 1, 2, 3, 10, 1000] {
        let mut items = || Vec::from_iter((0..length).map(|_| rng.below(length + 1)));
        let lists = [items(), items()];
        let ([a, b], [c, d]) = (lists.clone().map(SortedSet::from_iter), lists.map(BTreeSet::from_iter));
        assert!(a.difference(&b).eq(c.difference(&d)) && a.intersection(&b).eq(c.intersection(&d)));
        assert!(a.union(&b).eq(c.union(&d)) && a.range(2..).eq(c.range(2..)));
        assert_eq!((a.cmp(&b), a == b, a.is_subset(&b)), (c.cmp(&d), c == d, c.is_subset(&d)));
        assert_eq!(format!("{a:?}"), format!("{c:?}"));
    }
}

#[test]
fn memory_follows_the_number_of_entries() {
    let capacity = |map: &SortedMap<u64, u64>| map.chunks.iter().map(Vec::capacity).sum::<usize>();
    let mut map = SortedMap::from_iter((0..4096).map(|key| (key, key)));
    assert_eq!(capacity(&map), 4096, "ascending keys fill their chunks");
    map.retain(|key, _| key % 16 == 0);
    assert!(capacity(&map) <= 2 * map.len() + 4 * map.chunks.len(), "{}", capacity(&map));
    assert_eq!(capacity(&SortedMap::from([(1, 1)])), 1);
}

#[test]
fn a_range_that_ends_before_its_start_is_empty() {
    let set = SortedSet::from_iter(0..1000);
    assert_eq!(set.range((Bound::Included(900), Bound::Excluded(100))).next(), None);
}
