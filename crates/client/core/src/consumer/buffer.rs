//! Records that have arrived and that no poll has returned yet (Kafka: `FetchBuffer`).
//!
//! A position moves when a poll returns its records, so that only these count as read.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use klamm_base::{TopicPartition, Uuid};
use klamm_records::Scratch;

use super::collect::Read;
use super::position::Position;
use super::record::ConsumedRecord;

#[derive(Default)]
pub struct Buffer {
    /// The reads in the order of their arrival, each with the node that has sent it; at most one for each partition.
    reads: VecDeque<(i32, Read)>,
    /// Partitions whose records polls do not return.
    pub paused: BTreeSet<TopicPartition>,
    pub scratch: Scratch,
}

impl Buffer {
    /// Adds the records after a position. A read without records moves the position at once.
    pub fn add(&mut self, node: i32, read: Read, position: &mut Position) {
        match read.next {
            None => position.advance(read.next_offset, read.last_epoch),
            Some(_) => {
                // Another node, such as the former leader, may still answer a request for the same offset.
                position.ignore_requests_in_flight();
                self.reads.push_back((node, read));
            }
        }
    }

    pub fn partitions(&self) -> BTreeSet<TopicPartition> {
        self.reads.iter().map(|(_, read)| read.partition.clone()).collect()
    }

    /// Nodes of whose last response a poll can still return records.
    pub fn nodes(&self) -> BTreeSet<i32> {
        self.available().map(|(node, _)| *node).collect()
    }

    pub fn has_records(&self) -> bool {
        self.available().next().is_some()
    }

    /// The partitions of which a poll can return records, in their order, with the ids of their topics.
    pub fn topic_ids(&self) -> impl Iterator<Item = (&TopicPartition, Uuid)> {
        self.available().map(|(_, read)| (&read.partition, read.topic_id))
    }

    fn available(&self) -> impl Iterator<Item = &(i32, Read)> {
        self.reads.iter().filter(|(_, read)| !self.paused.contains(&read.partition))
    }

    pub fn retain(&mut self, is_kept: impl Fn(&TopicPartition) -> bool) {
        self.reads.retain(|(_, read)| is_kept(&read.partition));
    }

    /// Drops the records of paused partitions, which would keep the node's last response in memory next to the new one.
    pub fn release(&mut self, node: i32) {
        self.reads.retain(|(from, _)| *from != node);
    }

    /// Drops the records of a partition before `offset`; `None` drops all.
    pub fn skip(&mut self, partition: &TopicPartition, offset: Option<i64>) {
        self.reads.retain_mut(|(_, read)| {
            if read.partition != *partition {
                return true;
            }
            let Some(offset) = offset else { return false };
            while read.next.as_ref().is_some_and(|record| record.offset < offset) {
                read.advance(&mut self.scratch);
            }
            read.next.is_some()
        });
    }

    /// Offers up to `max` records to `accept`, until it returns one, and moves the positions after the others. Returns
    /// whether a response is used up.
    pub fn take(
        &mut self,
        mut max: usize,
        positions: &mut BTreeMap<TopicPartition, Position>,
        mut accept: impl FnMut(ConsumedRecord) -> Option<ConsumedRecord>,
    ) -> bool {
        let mut place = 0;
        let mut is_used_up = false;
        while let Some((node, read)) = self.reads.get_mut(place).filter(|_| max > 0) {
            let position =
                positions.get_mut(&read.partition).filter(|_| !self.paused.contains(&read.partition));
            let Some(position) = position else {
                place += 1;
                continue;
            };
            max -= take_from(read, max, position, &mut self.scratch, &mut accept);
            if read.next.is_some() {
                break;
            }
            let node = *node;
            self.reads.remove(place);
            is_used_up |= !self.available().any(|(from, _)| *from == node);
        }
        is_used_up
    }
}

/// Returns the number of accepted records.
fn take_from(
    read: &mut Read,
    max: usize,
    position: &mut Position,
    scratch: &mut Scratch,
    accept: &mut impl FnMut(ConsumedRecord) -> Option<ConsumedRecord>,
) -> usize {
    let mut count = 0;
    let mut last = None;
    while let Some(record) = read.next.take_if(|_| count < max) {
        let after = (record.offset.saturating_add(1), Some(record.leader_epoch));
        read.next = accept(record);
        if read.next.is_some() {
            break;
        }
        count += 1;
        last = Some(after);
        read.advance(scratch);
    }
    let after = if read.next.is_none() { Some((read.next_offset, read.last_epoch)) } else { last };
    if let Some((offset, epoch)) = after {
        position.advance(offset, epoch);
    }
    position.progress.records += count as u64;
    count
}
