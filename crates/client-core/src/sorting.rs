//! A stable sort whose algorithm is compiled once. Each call of a sort of the standard library adds about 7 KB of machine code.

use std::cmp::Ordering;

/// Sorts by a key that is computed once for each item. Items with equal keys keep their order.
pub fn sort_by_key<T, K: Ord>(items: &mut [T], key: impl FnMut(&T) -> K) {
    if items.len() < 2 {
        return;
    }
    let keys: Vec<K> = items.iter().map(key).collect();
    for (place, other) in swaps(keys.len(), &|one, other| keys[one].cmp(&keys[other])).into_iter().enumerate()
    {
        items.swap(place, other);
    }
}

/// For each place in turn, the place with which to swap it. `compare` takes the places before the first swap.
fn swaps(count: usize, compare: &dyn Fn(usize, usize) -> Ordering) -> Vec<usize> {
    let mut sources: Vec<usize> = (0..count).collect();
    sources.sort_by(|one, other| compare(*one, *other));
    for place in 0..count {
        // An earlier swap may have moved the item.
        while sources[place] < place {
            sources[place] = sources[sources[place]];
        }
    }
    sources
}

#[cfg(test)]
mod tests {
    use klamm_base::rng::{Rng, SeededRng};

    #[test]
    fn the_order_is_that_of_a_stable_sort() {
        let mut rng = SeededRng::new(1);
        for count in 0..200 {
            let mut items: Vec<(u64, usize)> = (0..count).map(|place| (rng.next_u64() % 20, place)).collect();
            let mut expected = items.clone();
            expected.sort_by_key(|item| item.0);
            super::sort_by_key(&mut items, |item| item.0);
            assert_eq!(items, expected);
        }
    }
}
