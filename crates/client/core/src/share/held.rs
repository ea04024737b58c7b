//! Records that polls have returned and the application has not acknowledged (Kafka: `ShareInFlightBatch`).
//!
//! A broker refuses all acknowledgements of a partition in a request if one offset is not locked for the member. So the client
//! itself refuses a second acknowledgement of a record.

use klamm_base::TopicPartition;
use tokio::time::Instant;

use super::acquired::Source;

#[derive(Default)]
pub struct Held {
    /// The oldest first.
    deliveries: Vec<Delivery>,
}

/// Records with the same source.
pub struct Delivery {
    pub source: Source,
    /// The session has ended, and with it the locks.
    pub is_lost: bool,
    /// When the last lock was taken or renewed.
    locked: Instant,
    /// Ascending, each with whether it is still held.
    offsets: Vec<(i64, bool)>,
    /// Number of offsets that are still held.
    count: usize,
}

impl Delivery {
    pub fn offsets(&self) -> impl Iterator<Item = i64> {
        self.offsets.iter().filter(|(_, is_held)| *is_held).map(|(offset, _)| *offset)
    }

    fn index_of(&self, partition: &TopicPartition, offset: i64) -> Option<usize> {
        let index = self.offsets.binary_search_by_key(&offset, |(offset, _)| *offset).ok()?;
        (self.offsets[index].1 && self.source.partition == *partition).then_some(index)
    }

    fn remove(&mut self, index: usize) {
        self.offsets[index].1 = false;
        self.count -= 1;
    }
}

impl Held {
    /// Adds ascending offsets. They replace earlier deliveries of the same records, whose locks have expired.
    pub fn add(&mut self, source: &Source, offsets: &[i64]) {
        let (Some(first), Some(last)) = (offsets.first(), offsets.last()) else { return };
        self.deliveries.retain(|delivery| delivery.count > 0);
        for earlier in &mut self.deliveries {
            let starts_before = earlier.offsets.first().is_some_and(|(offset, _)| offset <= last);
            if starts_before && earlier.offsets.last().is_some_and(|(offset, _)| offset >= first) {
                for offset in offsets {
                    earlier
                        .index_of(&source.partition, *offset)
                        .into_iter()
                        .for_each(|it| earlier.remove(it));
                }
            }
        }
        let added = offsets.iter().map(|offset| (*offset, true));
        let continues = |delivery: &&mut Delivery| {
            delivery.source == *source && delivery.offsets.last().is_some_and(|(offset, _)| offset < first)
        };
        if let Some(delivery) = self.deliveries.last_mut().filter(continues) {
            delivery.offsets.extend(added);
            delivery.count += offsets.len();
            return;
        }
        let locked = source.received;
        let source = source.clone();
        let count = offsets.len();
        self.deliveries.push(Delivery { source, is_lost: false, locked, offsets: added.collect(), count });
    }

    /// The delivery of a held record. The record stays held only if its lock is renewed.
    pub fn acknowledge(
        &mut self,
        partition: &TopicPartition,
        offset: i64,
        is_renewal: bool,
    ) -> Option<&Delivery> {
        let mut newest_first = self.deliveries.iter_mut().rev();
        let (index, delivery) = newest_first.find_map(|it| Some((it.index_of(partition, offset)?, it)))?;
        match is_renewal {
            true => delivery.locked = Instant::now(),
            false => delivery.remove(index),
        }
        Some(delivery)
    }

    pub fn take_all(&mut self) -> Vec<Delivery> {
        std::mem::take(&mut self.deliveries)
    }

    /// Whether the session with this node has locks.
    pub fn has_locks_at(&self, node: i32) -> bool {
        self.deliveries.iter().any(|it| it.source.node == node && it.count > 0 && !it.is_lost)
    }

    pub fn lose(&mut self, node: i32) {
        self.deliveries.iter_mut().filter(|it| it.source.node == node).for_each(|it| it.is_lost = true);
    }

    /// Forgets records whose locks have long expired, so that records that are never acknowledged take no memory.
    pub fn forget_expired(&mut self, now: Instant) {
        self.deliveries.retain(|it| now.saturating_duration_since(it.locked) < it.source.lock_duration * 2);
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;

    fn source(node: i32) -> Source {
        let (partition, lock_duration) = (TopicPartition::new("t", 0), Duration::from_secs(30));
        Source { node, topic_id: Default::default(), partition, received: Instant::now(), lock_duration }
    }

    #[test]
    fn a_record_is_acknowledged_once_at_the_node_of_its_last_delivery() {
        let (mut held, partition) = (Held::default(), TopicPartition::new("t", 0));
        held.add(&source(1), &[3, 4, 5]);
        held.add(&source(2), &[4]);
        let mut node = |offset, renews| held.acknowledge(&partition, offset, renews).map(|it| it.source.node);
        assert_eq!([node(4, true), node(4, false), node(4, false)], [Some(2), Some(2), None]);
        assert_eq!([node(3, false), node(6, false)], [Some(1), None]);
        assert!(held.acknowledge(&TopicPartition::new("t", 1), 5, false).is_none());
        assert!(held.has_locks_at(1) && !held.has_locks_at(2));
        held.forget_expired(Instant::now() + Duration::from_secs(61));
        assert!(held.acknowledge(&partition, 5, false).is_none());
    }
}
