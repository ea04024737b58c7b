//! The last batches of the producers that a log has forgotten because of a limit.
//!
//! A forgotten producer looks like a new one, so a batch that it sends again would be appended twice. The log therefore
//! keeps the numbers of its last batches, which need far less memory than its state. They are exact, so no other producer
//! is taken for it, and no decision depends on a client's timestamps.
//!
//! The list has a capacity, beyond which the oldest batches are dropped. Clients repeat a batch only for a limited time,
//! so the leader delays new producers while the list grows so fast that a batch would not stay for [`KEPT_MS`].

use std::sync::Arc;

use super::entry::{BATCHES_KEPT, BatchMetadata};
use super::tally::ForgottenShare;
use super::{ProducerEntry, ProducerTally};
use crate::format::forgotten_batches::{self, ForgottenBatch};

/// The default delivery timeout of librdkafka. That of Java's producer is shorter.
const KEPT_MS: i64 = 300_000;
const KEPT_US: i64 = KEPT_MS * 1000;
/// The permitted rate fills the capacity in this time. So two fifths may be added at once, and as much within
/// [`KEPT_MS`]. The last fifth is a reserve, because many producers are forgotten at a time.
const FILLING_US: i64 = KEPT_US * 5 / 2;

/// Capacity for each producer that the log may remember.
const BATCHES_PER_PRODUCER: usize = 20;
/// Capacity of a log whose limit of producers is low.
const CAPACITY_MIN: usize = 100_000;

#[derive(Debug, Default)]
pub(crate) struct Forgotten {
    /// Sorted by producer and offset, with at most [`BATCHES_KEPT`] for each producer. They stay when the producer writes
    /// again, because its new state does not have them, and a truncation may remove that state.
    batches: Vec<ForgottenBatch>,
    /// The log's limit of producers.
    producers_max: usize,
    share: Option<ForgottenShare>,
    /// Number of batches that were added since [`Forgotten::note_growth`].
    growth: usize,
    /// When the batches so far would have been added at the permitted rate.
    paced_until_us: i64,
    /// The file has other batches.
    is_changed: bool,
}

/// A change to the file.
#[derive(Debug)]
pub(crate) enum ForgottenFile {
    Write(Vec<u8>),
    Remove,
}

impl ForgottenBatch {
    pub(crate) fn metadata(&self) -> BatchMetadata {
        BatchMetadata {
            last_sequence: self.last_sequence,
            last_offset: self.last_offset,
            offset_delta: self.offset_delta,
            timestamp: self.timestamp,
        }
    }
}

impl Forgotten {
    pub(crate) fn is_empty(&self) -> bool {
        self.batches.is_empty()
    }

    /// The batches of one producer, oldest first.
    pub(crate) fn of(&self, producer_id: i64) -> &[ForgottenBatch] {
        let start = self.batches.partition_point(|batch| batch.producer_id < producer_id);
        let rest = &self.batches[start..];
        let count = rest.iter().take_while(|batch| batch.producer_id == producer_id).count();
        &rest[..count]
    }

    pub(crate) fn set_producers_max(&mut self, max: usize) {
        self.producers_max = max;
    }

    pub(super) fn count_in(&mut self, tally: Arc<ProducerTally>) {
        self.share = Some(ForgottenShare::new(tally));
        self.recount();
    }

    /// Removes the producers that `is_forgotten` selects from `entries`, and keeps their batches.
    pub(super) fn take_from(
        &mut self,
        entries: &mut super::Entries,
        mut is_forgotten: impl FnMut(i64, &ProducerEntry) -> bool,
    ) {
        let before = self.batches.len();
        entries.retain(|id, entry| {
            let is_kept = !is_forgotten(id, entry);
            if !is_kept {
                self.add(id, entry);
            }
            is_kept
        });
        if self.batches.len() > before {
            self.sort();
            self.growth += self.batches.len().saturating_sub(before);
            self.is_changed = true;
        }
        self.drop_surplus();
    }

    fn add(&mut self, producer_id: i64, entry: &ProducerEntry) {
        self.batches.extend(entry.batches().iter().map(|batch| ForgottenBatch {
            producer_id,
            epoch: entry.epoch,
            last_sequence: batch.last_sequence,
            last_offset: batch.last_offset,
            offset_delta: batch.offset_delta,
            timestamp: batch.timestamp,
            since_s: 0,
        }));
    }

    /// Restores the order, and keeps the last batches of each producer.
    fn sort(&mut self) {
        // The stable sort is fast for a list that consists of two sorted parts.
        self.batches.sort_by_key(|batch| (batch.producer_id, batch.last_offset));
        // A load adds batches again. The later entry is from the log, so it replaces that of the file.
        self.batches.dedup_by(|later, earlier| {
            let is_same =
                later.producer_id == earlier.producer_id && later.last_offset == earlier.last_offset;
            if is_same {
                *earlier = *later;
            }
            is_same
        });
        let mut kept = 0;
        for at in 0..self.batches.len() {
            let batch = self.batches[at];
            let successor = self.batches.get(at + BATCHES_KEPT);
            if successor.is_none_or(|successor| successor.producer_id != batch.producer_id) {
                self.batches[kept] = batch;
                kept += 1;
            }
        }
        self.batches.truncate(kept);
    }

    fn capacity(&self) -> usize {
        let own = self.producers_max.saturating_mul(BATCHES_PER_PRODUCER).max(CAPACITY_MIN);
        self.share.as_ref().map_or(own, |share| share.capacity().min(own))
    }

    /// Drops the batches with the lowest offsets until the rest fits.
    fn drop_surplus(&mut self) {
        let surplus = self.batches.len().saturating_sub(self.capacity());
        if surplus > 0 {
            let mut offsets: Vec<i64> = self.batches.iter().map(|batch| batch.last_offset).collect();
            let last_dropped = *offsets.select_nth_unstable(surplus - 1).1;
            self.retain(|batch| batch.last_offset > last_dropped);
        }
        self.batches.shrink_to_fit();
        self.recount();
    }

    fn retain(&mut self, keeps: impl FnMut(&ForgottenBatch) -> bool) {
        let before = self.batches.len();
        self.batches.retain(keeps);
        self.is_changed |= self.batches.len() < before;
        self.recount();
    }

    fn recount(&mut self) {
        if let Some(share) = &mut self.share {
            share.recount(self.batches.len());
        }
    }

    /// Counts the batches that were added since the last call against the permitted rate.
    pub(crate) fn note_growth(&mut self, now_ms: i64) {
        if self.growth == 0 {
            return;
        }
        let capacity = self.capacity();
        let growth = std::mem::take(&mut self.growth).min(capacity);
        let cost_us = FILLING_US * growth as i64 / capacity as i64;
        let now_us = now_ms.saturating_mul(1000);
        // After KEPT_MS without new producers, nothing that was dropped is repeated any more.
        let latest_us = now_us.saturating_add(2 * KEPT_US);
        self.paced_until_us = self.paced_until_us.max(now_us).saturating_add(cost_us).min(latest_us);
    }

    /// For batches that a load or a follower adds: they come faster than the producers have sent them.
    pub(crate) fn ignore_growth(&mut self) {
        self.growth = 0;
    }

    /// Whether new producers must wait.
    pub(crate) fn grows_too_fast(&self, now_ms: i64) -> bool {
        let ahead_us = self.paced_until_us.saturating_sub(now_ms.saturating_mul(1000));
        // Only a clock that was set back leads beyond this range.
        (KEPT_US + 1..=2 * KEPT_US).contains(&ahead_us)
    }

    /// Drops the batches that have been here for `expiration_ms`, by the broker's clock.
    pub(super) fn remove_expired(&mut self, now_ms: i64, expiration_ms: i64) {
        self.note_growth(now_ms);
        let now_s = u32::try_from(now_ms / 1000 + 1).unwrap_or(u32::MAX);
        for batch in self.batches.iter_mut().filter(|batch| batch.since_s == 0) {
            batch.since_s = now_s;
            self.is_changed = true;
        }
        self.retain(|batch| now_ms - i64::from(batch.since_s) * 1000 < expiration_ms);
        self.drop_surplus();
    }

    /// Drops the batches that a log which ends at `end` does not have.
    pub(crate) fn truncate(&mut self, end: i64) {
        self.retain(|batch| batch.last_offset < end);
    }

    /// Takes the content of the file.
    pub(crate) fn load(&mut self, batches: Vec<ForgottenBatch>) {
        self.batches = batches;
        self.sort();
        self.recount();
    }

    /// Makes the next [`Forgotten::take_change`] replace the file.
    pub(crate) fn set_changed(&mut self) {
        self.is_changed = true;
    }

    /// What brings the file up to date; `None` if nothing has changed since the last call.
    pub(crate) fn take_change(&mut self) -> Option<ForgottenFile> {
        if !std::mem::take(&mut self.is_changed) {
            return None;
        }
        match self.batches.is_empty() {
            true => Some(ForgottenFile::Remove),
            false => Some(ForgottenFile::Write(forgotten_batches::encode(&self.batches))),
        }
    }
}
