//! Finds the records of the acquired offsets of one partition. Its batches may have further records.

use std::collections::BTreeMap;

use bytes::Bytes;
use klamm_base::TopicPartition;
use klamm_base::codec::Records;
use klamm_client_core::consumer::{ConsumedRecord, Fetched, Read};
use klamm_records::{AnyBatch, Scratch};
use klamm_wire::share_fetch::PartitionData;

#[derive(Default)]
pub struct Acquired {
    /// Each with its number of deliveries.
    pub jobs: Vec<(ConsumedRecord, i16)>,
    /// Offsets that have no record, such as those of the markers of transactions.
    pub gaps: Vec<i64>,
    /// Offsets whose batch cannot be read.
    pub damaged: Vec<i64>,
}

impl Acquired {
    pub fn of(topic: &str, data: PartitionData) -> Acquired {
        let mut wanted = BTreeMap::new();
        for range in &data.acquired_records {
            wanted.extend(
                (range.first_offset..=range.last_offset).map(|offset| (offset, range.delivery_count)),
            );
        }
        let partition = TopicPartition::new(topic, data.partition_index);
        let mut acquired = Acquired::default();
        let mut rest = if let Records::Bytes(bytes) = data.records { bytes } else { Bytes::new() };
        while !rest.is_empty() && !wanted.is_empty() {
            let Ok(batch) = AnyBatch::parse(&rest) else {
                acquired.damaged.extend(wanted.into_keys());
                return acquired;
            };
            let last = batch.header().last_offset();
            let bytes = rest.split_to(batch.size_in_bytes());
            let later = wanted.split_off(&last.saturating_add(1));
            acquired.read_batch(&partition, bytes, std::mem::replace(&mut wanted, later));
        }
        acquired.gaps.extend(wanted.into_keys());
        acquired
    }

    /// `wanted` has no offset after the batch.
    fn read_batch(&mut self, partition: &TopicPartition, bytes: Bytes, wanted: BTreeMap<i64, i16>) {
        let Some(first) = wanted.keys().next() else { return };
        let mut scratch = Scratch::default();
        let fetched = Fetched { bytes, aborted: Vec::new() };
        let Ok(mut read) = Read::new(partition.clone(), *first, fetched, true, &mut scratch) else {
            return self.damaged.extend(wanted.into_keys());
        };
        for (offset, deliveries) in wanted {
            while read.next.as_ref().is_some_and(|record| record.offset < offset) {
                read.advance(&mut scratch);
            }
            match read.next.take_if(|record| record.offset == offset) {
                Some(record) => {
                    self.jobs.push((record, deliveries));
                    read.advance(&mut scratch);
                }
                None if read.next_offset > offset => self.gaps.push(offset),
                // Reading has stopped before this offset.
                None => self.damaged.push(offset),
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use klamm_records::{BatchBuilder, BatchOptions, EndTxnMarker, end_txn_batch};
    use klamm_wire::share_fetch::AcquiredRecords;

    use super::*;

    fn three_records(base_offset: i64) -> Vec<u8> {
        let mut builder = BatchBuilder::new(BatchOptions { base_offset, ..BatchOptions::default() });
        for _ in 0..3 {
            builder.append(5, None, Some(b"value"), &[]).unwrap();
        }
        builder.build(&mut Scratch::default()).to_vec()
    }

    #[test]
    fn only_offsets_that_certainly_have_no_record_are_gaps() {
        let mut marker = end_txn_batch(7, 0, 5, true, EndTxnMarker { coordinator_epoch: 0 }).to_vec();
        marker[..8].copy_from_slice(&3_i64.to_be_bytes());
        let mut damaged = three_records(4);
        *damaged.last_mut().unwrap() ^= 1;
        let batches = [three_records(0), marker, damaged, three_records(9)].concat();
        let range =
            |(first_offset, last_offset)| AcquiredRecords { first_offset, last_offset, delivery_count: 1 };
        let data = PartitionData {
            records: Records::Bytes(batches.into()),
            acquired_records: [(1, 1), (3, 4), (8, 9), (11, 12)].map(range).into(),
            ..PartitionData::default()
        };
        let acquired = Acquired::of("jobs", data);
        assert_eq!(Vec::from_iter(acquired.jobs.iter().map(|(record, _)| record.offset)), [1, 9, 11]);
        assert_eq!(acquired.gaps, [3, 8, 12]);
        assert_eq!(acquired.damaged, [4]);
    }
}
