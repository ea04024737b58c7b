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
