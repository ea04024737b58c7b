//! Lets a record that its copy may refuse begin a batch.
//!
//! The worker stores offsets only after whole batches. If the refused record were within one, each restart would
//! repeat the records before it. A task does not know the limit of a copy, but the first record above that limit is
//! larger than all before it. Few records are, so nearly all batches keep their size.

use klamm_client_core::consumer::ConsumedRecord;

/// A larger record always begins a batch: an even larger one may have fitted only because it was compressed.
const LARGE_BYTES: usize = 128 * 1024;
/// No record up to this size begins a batch. It is about the size of a batch's header.
const SMALL_BYTES: usize = 64;

/// The size up to which the records of one partition are ordinary.
pub struct OrdinarySize(usize);

impl OrdinarySize {
    /// With exactly-once delivery, a refusal aborts the batch, so that nothing is repeated.
    pub fn new(is_exactly_once: bool) -> OrdinarySize {
        OrdinarySize(if is_exactly_once { usize::MAX } else { SMALL_BYTES })
    }

    /// Number of these records that can be added to a batch. It is not 0 if that is empty.
    pub fn admit<'a>(
        &mut self,
        records: impl Iterator<Item = &'a ConsumedRecord>,
        is_batch_empty: bool,
    ) -> usize {
        let mut count = 0;
        for size in records.map(size_of) {
            if size > self.0 {
                if count > 0 || !is_batch_empty {
                    break;
                }
                self.0 = size.min(LARGE_BYTES);
            }
            count += 1;
        }
        count
    }
}

fn size_of(record: &ConsumedRecord) -> usize {
    let mut size = record.key.as_deref().map_or(0, <[u8]>::len);
    size += record.value.as_deref().map_or(0, <[u8]>::len);
    for (key, value) in &record.headers {
        // Each of the two has at least one byte for its length.
        size += 2 + key.len() + value.as_deref().map_or(0, <[u8]>::len);
    }
    size
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::tests::consumed;

    fn batches(mut ordinary: OrdinarySize, sizes: &[usize]) -> Vec<usize> {
        let record = |size: &usize| ConsumedRecord { value: Some(vec![0; *size].into()), ..consumed(0) };
        let mut records = Vec::from_iter(sizes.iter().map(record));
        let mut counts = Vec::new();
        while !records.is_empty() {
            let count = ordinary.admit(records.iter(), true);
            records.drain(..count);
            counts.push(count);
        }
        counts
    }

    #[test]
    fn the_largest_record_so_far_and_each_large_one_begin_a_batch() {
        let sizes = [10, 20, 500, 100, 500, 501, 900_000, 9000, 200_000, 1];
        assert_eq!(batches(OrdinarySize::new(false), &sizes), [2, 3, 1, 2, 2]);
        assert_eq!(batches(OrdinarySize::new(true), &sizes), [10]);
    }

    #[test]
    fn such_a_record_does_not_follow_those_of_another_partition() {
        let record = ConsumedRecord { key: Some(vec![0; 500].into()), ..consumed(0) };
        let mut ordinary = OrdinarySize::new(false);
        let counts = [false, true, false].map(|is_empty| ordinary.admit([&record].into_iter(), is_empty));
        assert_eq!(counts, [0, 1, 1]);
    }
}
