//! The orders of Java's collections, by which Kafka chooses among equal candidates.

use klamm_java::java_string_hash;

/// Number of buckets of a `HashMap` with the default capacity after `keys` insertions.
pub fn buckets_for(keys: usize) -> usize {
    (keys * 4).div_ceil(3).next_power_of_two().max(16)
}

/// The bucket of a key in a `HashMap`; `buckets` is a power of two.
pub fn bucket(key: &str, buckets: usize) -> usize {
    let hash = java_string_hash(key).cast_unsigned();
    (hash ^ (hash >> 16)) as usize & (buckets - 1)
}

/// A binary heap that returns equal elements in the order of Java's `PriorityQueue`. An element is a load and an index.
#[derive(Debug, Default)]
pub struct LoadQueue(Vec<(f64, usize)>);

impl LoadQueue {
    pub fn push(&mut self, load: f64, index: usize) {
        let mut at = self.0.len();
        self.0.push((load, index));
        while at > 0 && load < self.0[(at - 1) / 2].0 {
            self.0.swap(at, (at - 1) / 2);
            at = (at - 1) / 2;
        }
    }

    /// Removes an element with the smallest load, and returns its index.
    pub fn pop(&mut self) -> Option<usize> {
        let heap = &mut self.0;
        let (_, first) = (!heap.is_empty()).then(|| heap.swap_remove(0))?;
        let mut at = 0;
        while let Some(left) = heap.get(2 * at + 1) {
            let child = 2 * at + 1 + usize::from(heap.get(2 * at + 2).is_some_and(|right| right.0 < left.0));
            if heap[at].0 <= heap[child].0 {
                break;
            }
            heap.swap(at, child);
            at = child;
        }
        Some(first)
    }
}
