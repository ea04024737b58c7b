//! The batches of one topic, and the partition of each new record.

use std::collections::BTreeMap;

use klamm_base::rng::Rng;

use super::options::ProducerOptions;
use super::queue::Queue;
use super::ratio::Ratio;
use super::record::RecordRef;
use crate::Topic;
use crate::producer::partitioner::{Partitioner, StickyPartition, choose_partition, partition_for_key};

#[derive(Default)]
pub struct TopicQueues {
    sticky: Option<StickyPartition>,
    /// Number of records placed by [`Partitioner::RoundRobin`].
    in_turn: u64,
    pub ratio: Ratio,
    /// The queue of each partition.
    pub queues: BTreeMap<i32, Queue>,
}

/// How the partition of a record is chosen.
enum Placing<'a> {
    Fixed(i32),
    ByKey(&'a [u8]),
    InTurn,
    Sticky,
}

impl<'a> RecordRef<'a> {
    fn placing(&self, options: &ProducerOptions) -> Placing<'a> {
        match (self.partition, self.key) {
            (Some(partition), _) => Placing::Fixed(partition),
            _ if options.partitioner == Partitioner::RoundRobin => Placing::InTurn,
            (None, Some(key)) if !options.ignore_keys => Placing::ByKey(key),
            _ => Placing::Sticky,
        }
    }
}

impl TopicQueues {
    /// Counts a record that has made the batch of its partition larger by `size`.
    pub fn placed(&mut self, record: &RecordRef<'_>, size: usize, options: &ProducerOptions) {
        match record.placing(options) {
            Placing::Sticky => self.sticky.iter_mut().for_each(|sticky| sticky.add(size)),
            Placing::InTurn => self.in_turn += 1,
            Placing::Fixed(_) | Placing::ByKey(_) => {}
        }
    }

    pub fn partition_for(
        &mut self,
        record: &RecordRef<'_>,
        topic: &Topic,
        options: &ProducerOptions,
        rng: &mut (dyn Rng + Send),
    ) -> i32 {
        match record.placing(options) {
            Placing::Fixed(partition) => partition,
            Placing::ByKey(key) => {
                partition_for_key(key, i32::try_from(topic.partitions.len()).unwrap_or(i32::MAX))
            }
            Placing::InTurn => {
                let usable: Vec<i32> = usable(topic).collect();
                let place = self.in_turn % usable.len().max(1) as u64;
                usable.get(place as usize).copied().unwrap_or(0)
            }
            Placing::Sticky => {
                let is_current = |sticky: &StickyPartition| {
                    let queue = self.queues.get(&sticky.partition());
                    let has_room =
                        queue.is_some_and(|queue| queue.has_room(record.size(), options.batch_size));
                    !sticky.is_done(options.batch_size, has_room)
                };
                if let Some(sticky) = self.sticky.filter(is_current) {
                    return sticky.partition();
                }
                let chosen = self.choose(topic, options, rng.next_u64());
                self.sticky = Some(StickyPartition::new(chosen));
                chosen
            }
        }
    }

    fn choose(&self, topic: &Topic, options: &ProducerOptions, random: u64) -> i32 {
        let waiting = |partition| match options.adaptive_partitioning {
            true => self.queues.get(&partition).map_or(0, Queue::waiting),
            false => 0,
        };
        let candidates: Vec<(i32, usize)> =
            usable(topic).map(|partition| (partition, waiting(partition))).collect();
        choose_partition(&candidates, random).unwrap_or(0)
    }

    /// Drops the sticky partition when it has lost its leader, unless no partition has one.
    pub fn avoid_leaderless(&mut self, topic: &Topic) {
        let has_leader = |partition| topic.partition(partition).is_some_and(|known| known.leader.is_some());
        self.sticky = self.sticky.filter(|sticky| {
            has_leader(sticky.partition()) || usable(topic).any(|usable| usable == sticky.partition())
        });
    }
}

/// Partitions for records without a fixed one: those with a leader, or all when none has one.
fn usable(topic: &Topic) -> impl Iterator<Item = i32> {
    let has_leaders = topic.partitions.iter().any(|partition| partition.leader.is_some());
    let usable = topic.partitions.iter().filter(move |partition| partition.leader.is_some() || !has_leaders);
    usable.map(|partition| partition.index)
}
