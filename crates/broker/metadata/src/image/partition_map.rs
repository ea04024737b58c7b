//! The partitions of a topic by their numbers.

use std::sync::Arc;

use super::{PartitionRegistration, SharedMap};

/// Number of consecutive partitions that share a node of the tree. When a broker fails, many partitions change at once: a
/// node for each would take longer to copy than the partitions themselves.
const CHUNK: i32 = 32;

type Entry = (i32, Arc<PartitionRegistration>);

/// An ordered map whose clones share all chunks that have not changed.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct PartitionMap {
    chunks: SharedMap<i32, Vec<Entry>>,
    len: usize,
}

impl PartitionMap {
    pub(super) fn len(&self) -> usize {
        self.len
    }

    pub(super) fn get(&self, number: i32) -> Option<&Arc<PartitionRegistration>> {
        let chunk = self.chunks.get(&number.div_euclid(CHUNK))?;
        Some(&chunk[search(chunk, number).ok()?].1)
    }

    pub(super) fn get_mut(&mut self, number: i32) -> Option<&mut Arc<PartitionRegistration>> {
        let chunk = self.chunks.get_mut(&number.div_euclid(CHUNK))?;
        let at = search(chunk, number).ok()?;
        Some(&mut chunk[at].1)
    }

    /// Partitions from number `first` on, in order.
    pub(super) fn from(&self, first: i32) -> impl Iterator<Item = (i32, &Arc<PartitionRegistration>)> {
        let entries = self.chunks.range(first.div_euclid(CHUNK)..).flat_map(|(_, chunk)| chunk);
        entries.map(|(number, partition)| (*number, partition)).skip_while(move |(number, _)| *number < first)
    }

    /// Adds or replaces a partition; returns whether it is new.
    pub(super) fn insert(&mut self, number: i32, partition: Arc<PartitionRegistration>) -> bool {
        match self.chunks.get_mut(&number.div_euclid(CHUNK)) {
            None => self.chunks.insert_mut(number.div_euclid(CHUNK), vec![(number, partition)]),
            Some(chunk) => match search(chunk, number) {
                Err(at) => chunk.insert(at, (number, partition)),
                Ok(at) => {
                    chunk[at].1 = partition;
                    return false;
                }
            },
        }
        self.len += 1;
        true
    }
}

fn search(chunk: &[Entry], number: i32) -> Result<usize, usize> {
    // Without gaps, the number gives the place.
    let at = number.rem_euclid(CHUNK) as usize;
    match chunk.get(at) {
        Some((found, _)) if *found == number => Ok(at),
        _ => chunk.binary_search_by_key(&number, |(number, _)| *number),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::records::PartitionRecord;

    fn led_by(leader: i32) -> Arc<PartitionRegistration> {
        Arc::new(
            PartitionRegistration::from_record(&PartitionRecord { leader, ..Default::default() })
                .expect("valid"),
        )
    }

    #[test]
    fn numbers_may_have_gaps_and_come_in_any_order() {
        let mut map = PartitionMap::default();
        for number in [33, 2, i32::MAX, 0, -1, 31, 32] {
            assert!(map.insert(number, led_by(number)));
        }
        let before = map.clone();
        assert!(!map.insert(2, led_by(7)));
        let leaders =
            |map: &PartitionMap, first| map.from(first).map(|(_, it)| it.leader).collect::<Vec<_>>();
        assert_eq!(leaders(&before, i32::MIN), [-1, 0, 2, 31, 32, 33, i32::MAX]);
        assert_eq!(leaders(&map, 1), [7, 31, 32, 33, i32::MAX]);
        assert_eq!((map.len(), map.get(1), map.get(31)), (7, None, Some(&led_by(31))));
    }
}
