//! Turns the receipts of copied records into offset syncs (Kafka: `OffsetSyncWriter`).
//!
//! Only a few records get a receipt. Any sync may be lost: that makes translations less exact, but never skips a record.

use std::collections::VecDeque;

use klamm_base::SortedMap;
use klamm_connect_api::{Receipt, TopicPartition};

use crate::formats::{OffsetPair, OffsetSync};

/// Maximum number of records that wait for a receipt, and of syncs that wait to be sent.
const WAITING_MAX: usize = 1 << 16;

/// Why a record gets a receipt.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Reason {
    /// It is the first of its task, or `offset.lag.max` records have had no sync.
    Periodic,
    /// It is the last of its partition in a batch. A later sync replaces this one until it is sent.
    Newest,
}

/// The offset syncs of one task.
#[derive(Default)]
pub struct Syncs {
    /// The records without a receipt, with their upstream offsets. They have consecutive tokens.
    tracked: VecDeque<(TopicPartition, i64, Reason)>,
    first_token: u64,
    periodic: Vec<OffsetSync>,
    /// Each is newer than the periodic syncs of its partition.
    newest: SortedMap<TopicPartition, OffsetPair>,
}

impl Syncs {
    /// Returns the token for a record's receipt.
    pub fn track(&mut self, partition: &TopicPartition, upstream: i64, reason: Reason) -> u64 {
        if self.tracked.len() == WAITING_MAX {
            self.pop();
        }
        self.tracked.push_back((partition.clone(), upstream, reason));
        self.first_token + self.tracked.len() as u64 - 1
    }

    /// Applies receipts. Earlier records without one were filtered or skipped.
    pub fn delivered(&mut self, receipts: &[Receipt]) {
        for receipt in receipts {
            while self.first_token < receipt.token && self.pop().is_some() {}
            if self.first_token == receipt.token
                && let Some((partition, upstream, reason)) = self.pop()
                && receipt.offset >= 0
            {
                self.add(partition, OffsetPair { upstream, downstream: receipt.offset }, reason);
            }
        }
    }

    /// The syncs that were not taken before. Those of a partition are in the order of their records.
    pub fn take(&mut self) -> Vec<OffsetSync> {
        let mut syncs = std::mem::take(&mut self.periodic);
        let newest = std::mem::take(&mut self.newest).into_iter();
        syncs.extend(newest.map(|(partition, offsets)| OffsetSync { partition, offsets }));
        syncs
    }

    fn pop(&mut self) -> Option<(TopicPartition, i64, Reason)> {
        self.tracked.pop_front().inspect(|_| self.first_token += 1)
    }

    fn add(&mut self, partition: TopicPartition, offsets: OffsetPair, reason: Reason) {
        if reason == Reason::Periodic && self.periodic.len() < WAITING_MAX {
            self.newest.remove(&partition);
            self.periodic.push(OffsetSync { partition, offsets });
        } else {
            self.newest.insert(partition, offsets);
        }
    }
}
