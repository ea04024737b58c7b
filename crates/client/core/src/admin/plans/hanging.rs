//! Decides which open transactions hang (KIP-664): their coordinator has ended them, or does not know them.

use std::collections::BTreeMap;

use klamm_base::TopicPartition;

use crate::admin::transactions::{OpenTransaction, ProducerState};

/// The default of `transaction.max.timeout.ms`. A younger transaction is not suspected.
pub const DEFAULT_AGE_MS: i64 = 900_000;

/// Whether the producer has an open transaction whose last record is at least `age_ms` old, or has no timestamp.
pub fn is_suspect(producer: &ProducerState, now_ms: i64, age_ms: i64) -> bool {
    producer.current_txn_start_offset >= 0 && producer.last_timestamp <= now_ms.saturating_sub(age_ms).max(-1)
}

/// The producer whose open transaction begins at this offset.
pub fn starting_at(producers: Vec<ProducerState>, offset: i64) -> Option<ProducerState> {
    producers.into_iter().find(|producer| offset >= 0 && producer.current_txn_start_offset == offset)
}

/// The transaction that a marker must name to abort what this producer has written.
pub fn open_transaction(partition: TopicPartition, producer: &ProducerState) -> OpenTransaction {
    OpenTransaction {
        partition,
        producer_id: producer.producer_id,
        producer_epoch: producer.producer_epoch as i16,
        // A producer whose first transaction hangs has the coordinator epoch -1, which brokers refuse.
        coordinator_epoch: producer.coordinator_epoch.max(0),
    }
}

/// The transactional ids by producer id, each with the partitions in which its coordinator will write a marker.
#[derive(Default)]
pub struct Coordinated(BTreeMap<(i64, TopicPartition), String>);

impl Coordinated {
    pub fn add(&mut self, transactional_id: &str, producer_id: i64, partition: TopicPartition) {
        self.0.insert((producer_id, partition), transactional_id.to_owned());
    }

    /// The transactional id of an open transaction; `None` if the transaction hangs.
    pub fn owner(&self, producer_id: i64, partition: &TopicPartition) -> Option<&String> {
        self.0.get(&(producer_id, partition.clone()))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_transaction_hangs_in_partitions_that_its_coordinator_does_not_name() {
        let mut known = Coordinated::default();
        known.add("a", 7, TopicPartition::new("t", 0));
        known.add("a", 7, TopicPartition::new("t", 2));
        let hangs = |producer_id, topic: &str, index| {
            known.owner(producer_id, &TopicPartition::new(topic, index)).is_none()
        };
        assert!(!hangs(7, "t", 2));
        assert!(hangs(7, "t", 1) && hangs(7, "u", 0) && hangs(8, "t", 0));
    }
}
