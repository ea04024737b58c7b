//! One stable sort for all types of items. The sorts of the standard library are compiled again for each closure.

use std::cmp::Ordering;

pub(crate) fn sort_by<T>(items: &mut [T], compare: &dyn Fn(&T, &T) -> Ordering) {
    if items.len() > 1 {
        let sources = sorted_positions(items.len(), &|left, right| compare(&items[left], &items[right]));
        permute(sources, &mut |left, right| items.swap(left, right));
    }
}

/// Computes the key of each item once.
#[cfg(any(feature = "avro", feature = "protobuf"))]
pub(crate) fn sort_by_key<T, K: Ord>(items: &mut [T], key: &dyn Fn(&T) -> K) {
    if items.len() > 1 {
        let keys: Vec<K> = items.iter().map(key).collect();
        let sources = sorted_positions(keys.len(), &|left, right| keys[left].cmp(&keys[right]));
        permute(sources, &mut |left, right| items.swap(left, right));
    }
}

#[cfg(any(feature = "avro", feature = "protobuf"))]
pub(crate) fn sort_by_number<T>(items: &mut [T], number: &dyn Fn(&T) -> i32) {
    sort_by_key(items, number);
}

fn sorted_positions(count: usize, compare: &dyn Fn(usize, usize) -> Ordering) -> Vec<usize> {
    let mut positions: Vec<usize> = (0..count).collect();
    positions.sort_by(|left, right| compare(*left, *right));
    positions
}

/// Moves the item at `sources[n]` to the position n, one cycle of the permutation after the other.
fn permute(mut sources: Vec<usize>, swap: &mut dyn FnMut(usize, usize)) {
    for start in 0..sources.len() {
        let mut target = start;
        while sources[target] != start {
            let source = std::mem::replace(&mut sources[target], target);
            swap(target, source);
            target = source;
        }
        sources[target] = target;
    }
}

#[cfg(test)]
mod tests {
    use klamm_base::rng::{Rng, SeededRng};

    #[test]
    #[cfg(any(feature = "avro", feature = "protobuf"))]
    fn each_key_is_computed_once() {
        let (mut items, calls) = ([5, 2, 4, 1, 3], std::cell::Cell::new(0));
        super::sort_by_number(&mut items, &|item| {
            calls.set(calls.get() + 1);
            item / 2
        });
        assert_eq!((items, calls.get()), ([1, 2, 3, 5, 4], 5));
    }

    #[test]
    fn the_order_is_that_of_a_stable_sort_randomized() {
        for seed in klamm_testing::random::seeds(0..50) {
            let (mut rng, count) = (SeededRng::new(seed), seed % 50);
            let mut items: Vec<_> = (0..count).map(|position| (rng.below(8), position)).collect();
            let mut expected = items.clone();
            expected.sort();
            super::sort_by(&mut items, &|left, right| left.0.cmp(&right.0));
            assert_eq!(items, expected);
        }
    }
}
