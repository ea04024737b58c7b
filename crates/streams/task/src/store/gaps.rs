//! Ranges of a storage in which the buffer has replaced all entries. Scans skip them.
//!
//! Without that, a loop that reads and deletes the first key of a range would pass all keys that it has deleted before.

use std::ops::Bound;

use crate::storage::{Direction, KeyRange};

/// A position between keys.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Edge {
    Before(Vec<u8>),
    End,
}

impl Edge {
    pub fn before(key: &[u8]) -> Edge {
        Edge::Before(key.to_vec())
    }

    pub fn after(key: &[u8]) -> Edge {
        Edge::Before([key, &[0]].concat())
    }

    /// The start and the end of a range.
    pub fn of((start, end): KeyRange<'_>) -> [Edge; 2] {
        let start = match start {
            Bound::Included(key) => Edge::before(key),
            Bound::Excluded(key) => Edge::after(key),
            Bound::Unbounded => Edge::before(&[]),
        };
        let end = match end {
            Bound::Included(key) => Edge::after(key),
            Bound::Excluded(key) => Edge::before(key),
            Bound::Unbounded => Edge::End,
        };
        [start, end]
    }

    fn next_key(&self) -> Option<&[u8]> {
        if let Edge::Before(key) = self { Some(key) } else { None }
    }
}

/// Starts and ends in ascending order. No two gaps touch. They are valid until the commit.
#[derive(Default)]
pub(super) struct Gaps(Vec<[Edge; 2]>);

impl Gaps {
    pub fn add(&mut self, [mut start, mut end]: [Edge; 2]) {
        let touched = self.touching(&start, &end);
        if let (Some(first), Some(last)) = (self.0[touched.clone()].first(), self.0[touched.clone()].last()) {
            start = start.min(first[0].clone());
            end = end.max(last[1].clone());
        }
        self.0.splice(touched, [[start, end]]);
    }

    fn touching(&self, start: &Edge, end: &Edge) -> std::ops::Range<usize> {
        self.0.partition_point(|gap| gap[1] < *start)..self.0.partition_point(|gap| gap[0] <= *end)
    }

    /// Visits the parts of a range that are in no gap, while `visit` returns true. The range is not empty.
    pub fn each_part(
        &self,
        range: KeyRange<'_>,
        direction: Direction,
        visit: &mut dyn FnMut(KeyRange<'_>) -> bool,
    ) {
        if self.0.is_empty() {
            visit(range);
            return;
        }
        let [start, end] = Edge::of(range);
        let gaps = &self.0[self.touching(&start, &end)];
        let mut visit_part = |index: usize| {
            let from = index.checked_sub(1).map_or(&start, |before| &gaps[before][1]);
            let until = gaps.get(index).map_or(&end, |after| &after[0]);
            let Some(first) = from.next_key().filter(|_| from < until) else { return true };
            visit((Bound::Included(first), until.next_key().map_or(Bound::Unbounded, Bound::Excluded)))
        };
        match direction {
            Direction::Ascending => (0..=gaps.len()).all(&mut visit_part),
            Direction::Descending => (0..=gaps.len()).rev().all(&mut visit_part),
        };
    }
}
