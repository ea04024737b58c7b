//! Ranges of a storage in which the buffer has replaced all entries. Scans skip them.
//!
//! Without that, a loop that reads and deletes the first key of a range would pass all keys that it has
//! deleted before.

use std::ops::Bound;

use crate::storage::{Direction, KeyRange};

/// A position between keys.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Edge {
    Before(Vec<u8>),
    /// After all keys.
    End,
}

impl Edge {
    pub fn before(key: &[u8]) -> Edge {
        Edge::Before(key.to_vec())
    }

    /// The smallest key after `key` is that key with a zero byte appended.
    pub fn after(key: &[u8]) -> Edge {
        Edge::Before([key, &[0]].concat())
    }

    /// The start and the end of a range.
    pub fn of_range(range: KeyRange<'_>) -> (Edge, Edge) {
        let (start, end) = range;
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
        (start, end)
    }

    fn next_key(&self) -> Option<&[u8]> {
        if let Edge::Before(key) = self { Some(key) } else { None }
    }
}

pub(super) struct Gap {
    pub start: Edge,
    pub end: Edge,
}

/// The gaps in ascending order. No two of them touch. They are valid until the commit.
#[derive(Default)]
pub(super) struct Gaps(Vec<Gap>);

impl Gaps {
    /// Adds a gap, and merges it with those that it touches.
    pub fn add(&mut self, gap: Gap) {
        let Gap { mut start, mut end } = gap;
        let indexes = self.touching(&start, &end);
        let touched = &self.0[indexes.clone()];
        if let (Some(first), Some(last)) = (touched.first(), touched.last()) {
            start = start.min(first.start.clone());
            end = end.max(last.end.clone());
        }
        self.0.splice(indexes, [Gap { start, end }]);
    }

    /// The indexes of the gaps that overlap or touch a range.
    fn touching(&self, start: &Edge, end: &Edge) -> std::ops::Range<usize> {
        let first = self.0.partition_point(|gap| gap.end < *start);
        let after_last = self.0.partition_point(|gap| gap.start <= *end);
        first..after_last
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
        let (start, end) = Edge::of_range(range);
        let gaps = &self.0[self.touching(&start, &end)];
        // Each part ends at the gap with its index. The last part follows all gaps.
        let mut visit_part = |index: usize| {
            let from = if index == 0 { &start } else { &gaps[index - 1].end };
            let until = if index == gaps.len() { &end } else { &gaps[index].start };
            // The part is empty if a gap covers the start or the end of the range.
            if from >= until {
                return true;
            }
            let Some(first_key) = from.next_key() else { return true };
            let end_bound = until.next_key().map_or(Bound::Unbounded, Bound::Excluded);
            visit((Bound::Included(first_key), end_bound))
        };
        match direction {
            Direction::Ascending => (0..=gaps.len()).all(&mut visit_part),
            Direction::Descending => (0..=gaps.len()).rev().all(&mut visit_part),
        };
    }
}
