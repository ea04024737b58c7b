//! Which records of a dead-letter topic need no further redrive for one group.

use std::collections::BTreeMap;
use std::ops::Range;

use serde::{Deserialize, Serialize};

use super::letter::Place;

/// For each partition, the start and the end of each range of offsets. The ranges include the letters of other groups,
/// so there is a gap only for a letter that was left out.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Handled(BTreeMap<i32, BTreeMap<i64, i64>>);

impl Handled {
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub fn contains(&self, (partition, offset): Place) -> bool {
        let before = self.0.get(&partition).and_then(|ranges| ranges.range(..=offset).next_back());
        before.is_some_and(|(_, end)| offset < *end)
    }

    pub fn add(&mut self, (partition, offset): Place) {
        self.add_range(partition, offset..offset + 1);
    }

    pub fn add_range(&mut self, partition: i32, Range { mut start, mut end }: Range<i64>) {
        if start >= end {
            return;
        }
        let ranges = self.0.entry(partition).or_default();
        while let Some((&other_start, &other_end)) = ranges.range(..=end).next_back()
            && other_end >= start
        {
            ranges.remove(&other_start);
            start = start.min(other_start);
            end = end.max(other_end);
        }
        ranges.insert(start, end);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ranges_merge_and_leave_gaps() {
        let mut handled = Handled::default();
        for range in [5..7, 0..2, 9..12, 3..3, 7..8, 1..4, 10..11] {
            handled.add_range(1, range);
        }
        assert_eq!(serde_json::to_string(&handled).unwrap(), r#"{"1":{"0":4,"5":8,"9":12}}"#);
        assert_eq!(Vec::from_iter((0..13).filter(|offset| !handled.contains((1, *offset)))), [4, 8, 12]);
        assert!(!handled.contains((0, 0)));
        handled.add_range(1, 4..9);
        assert_eq!(serde_json::from_str::<Handled>(r#"{"1":{"0":12}}"#).unwrap(), handled);
    }
}
