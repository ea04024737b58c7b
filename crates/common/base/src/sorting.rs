//! A stable sort whose algorithm is compiled once. Each call of a sort of the standard library adds about 7 KB of machine code,
//! which is worth it only on the data path.

use std::cmp::Ordering;

/// Sorts in ascending order.
pub fn sort<T: Ord>(items: &mut [T]) {
    sort_by(items, &T::cmp);
}

/// Sorts with a comparison. Equal items keep their order.
pub fn sort_by<T>(items: &mut [T], compare: &dyn Fn(&T, &T) -> Ordering) {
    if items.len() < 2 {
        return;
    }
    let others = swaps(items.len(), &|one, other| compare(&items[one], &items[other]));
    swap_all(items, others);
}

/// Sorts by a key that is computed once for each item. Items with equal keys keep their order.
pub fn sort_by_key<T, K: Ord>(items: &mut [T], mut key: impl FnMut(&T) -> K) {
    if items.len() < 2 {
        return;
    }
    let mut keys = Vec::with_capacity(items.len());
    for item in &*items {
        keys.push(key(item));
    }
    swap_all(items, swaps(keys.len(), &|one, other| keys[one].cmp(&keys[other])));
}

fn swap_all<T>(items: &mut [T], others: Vec<usize>) {
    for (place, other) in others.into_iter().enumerate() {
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

/// The order of names that people expect: `a2`, `A3`, `a10`.
pub fn natural(a: &str, b: &str) -> Ordering {
    let a = a.as_bytes();
    let b = b.as_bytes();
    // Names often begin alike. That part is skipped, except for a number at its end.
    let common = a.iter().zip(b).take_while(|(a, b)| a == b).count();
    let start = a[..common].iter().rposition(|byte| !byte.is_ascii_digit()).map_or(0, |at| at + 1);
    pieces(&a[start..]).cmp(pieces(&b[start..])).then_with(|| a.cmp(b))
}

/// Each byte in lower case; a number as `0`, the count of its digits, and the digits without leading zeros.
fn pieces(text: &[u8]) -> impl Iterator<Item = (u8, usize, &[u8])> {
    text.chunk_by(|a, b| a.is_ascii_digit() && b.is_ascii_digit()).map(|piece| {
        if !piece[0].is_ascii_digit() {
            return (piece[0].to_ascii_lowercase(), 0, &piece[..0]);
        }
        let digits = &piece[piece.iter().take_while(|digit| **digit == b'0').count()..];
        (b'0', digits.len(), digits)
    })
}

#[cfg(test)]
mod tests {
    use crate::rng::{Rng, SeededRng};

    #[test]
    fn numbers_in_names_are_sorted_by_value() {
        let sorted = [
            "",
            "a",
            "a-1",
            "a02",
            "a2",
            "A3",
            "a10",
            "a10b",
            "a19",
            "a100",
            "a99999999999999999999999",
            "B",
            "é",
        ];
        let mut names = sorted;
        names.reverse();
        super::sort_by(&mut names, &|a, b| super::natural(a, b));
        assert_eq!(names, sorted);
    }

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
