//! Records that polls have returned and the application has not acknowledged (Kafka: `ShareInFlightBatch`).
//!
//! A broker refuses all acknowledgements of a partition in a request if one offset is not locked for the
//! member. So the client itself refuses a second acknowledgement of a record.

use klamm_base::TopicPartition;
use tokio::time::Instant;

use super::acquired::Source;

/// All records that the application has and may acknowledge.
#[derive(Default)]
pub struct Held {
    /// The oldest delivery comes first.
    deliveries: Vec<Delivery>,
}

/// Records with the same source.
pub struct Delivery {
    pub source: Source,
    /// The session has ended, and with it the locks.
    pub is_lost: bool,
    /// When the last lock was taken or renewed.
    locked: Instant,
    /// The offsets are ascending. An acknowledged record keeps its slot, so that no other slot has to move.
    slots: Vec<Slot>,
    /// Number of offsets that are still held.
    count: usize,
}

/// A record of a delivery.
struct Slot {
    offset: i64,
    is_held: bool,
}

impl Delivery {
    /// The offsets that are still held, in ascending order.
    pub fn offsets(&self) -> impl Iterator<Item = i64> {
        self.slots.iter().filter(|slot| slot.is_held).map(|slot| slot.offset)
    }

    /// The slot of a record, if this delivery still holds it.
    fn index_of(&self, partition: &TopicPartition, offset: i64) -> Option<usize> {
        let index = self.slots.binary_search_by_key(&offset, |slot| slot.offset).ok()?;
        let is_held = self.slots[index].is_held && self.source.partition == *partition;
        is_held.then_some(index)
    }

    /// Whether the delivery may have offsets from `first` to `last`.
    fn overlaps(&self, first: i64, last: i64) -> bool {
        let (Some(lowest), Some(highest)) = (self.slots.first(), self.slots.last()) else { return false };
        lowest.offset <= last && first <= highest.offset
    }

    fn remove(&mut self, index: usize) {
        self.slots[index].is_held = false;
        self.count -= 1;
    }
}

impl Held {
    /// Adds ascending offsets. They replace earlier deliveries of the same records, whose locks have expired.
    pub fn add(&mut self, source: &Source, offsets: &[i64]) {
        let (Some(&first), Some(&last)) = (offsets.first(), offsets.last()) else { return };
        self.deliveries.retain(|delivery| delivery.count > 0);
        for earlier in &mut self.deliveries {
            if !earlier.overlaps(first, last) {
                continue;
            }
            for &offset in offsets {
                if let Some(index) = earlier.index_of(&source.partition, offset) {
                    earlier.remove(index);
                }
            }
        }
        let added = offsets.iter().map(|&offset| Slot { offset, is_held: true });
        // Several polls may return records of one response.
        if let Some(newest) = self.deliveries.last_mut()
            && newest.source == *source
            && newest.slots.last().is_some_and(|slot| slot.offset < first)
        {
            newest.slots.extend(added);
            newest.count += offsets.len();
            return;
        }
        self.deliveries.push(Delivery {
            source: source.clone(),
            is_lost: false,
            locked: source.received,
            slots: added.collect(),
            count: offsets.len(),
        });
    }

    /// Returns the delivery of a held record. The record stays held only if its lock is renewed.
    pub fn acknowledge(
        &mut self,
        partition: &TopicPartition,
        offset: i64,
        is_renewal: bool,
    ) -> Option<&Delivery> {
        for delivery in self.deliveries.iter_mut().rev() {
            let Some(index) = delivery.index_of(partition, offset) else { continue };
            if is_renewal {
                delivery.locked = Instant::now();
            } else {
                delivery.remove(index);
            }
            return Some(delivery);
        }
        None
    }

    pub fn take_all(&mut self) -> Vec<Delivery> {
        std::mem::take(&mut self.deliveries)
    }

    /// Whether the session with this node has locks.
    pub fn has_locks_at(&self, node: i32) -> bool {
        let mut of_node = self.deliveries.iter().filter(|delivery| delivery.source.node == node);
        of_node.any(|delivery| delivery.count > 0 && !delivery.is_lost)
    }

    /// Notes that the session with this node has ended.
    pub fn lose(&mut self, node: i32) {
        for delivery in &mut self.deliveries {
            if delivery.source.node == node {
                delivery.is_lost = true;
            }
        }
    }

    /// Forgets records whose locks have long expired, so that records that are never acknowledged take no
    /// memory.
    pub fn forget_expired(&mut self, now: Instant) {
        self.deliveries.retain(|delivery| {
            now.saturating_duration_since(delivery.locked) < delivery.source.lock_duration * 2
        });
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
