//! Sequences of producers whose batches were refused with an error after which they are sent again.
//!
//! A producer has several requests in flight. A broker that is becoming the leader may refuse the first and accept the
//! second, because a partition accepts any sequence of a producer that it does not know. librdkafka takes the second
//! response as the acknowledgement of both, and the records of the first are lost. So the second one is refused too,
//! and producers send both again in their order. A producer that keeps sending only the second one has given up the
//! first, as aiokafka and Java's producer do when a batch expires, and may continue.
//!
//! Kafka does this only for batches of transactions (`VerificationStateEntry.lowestSequence`).

use std::collections::VecDeque;
use std::hash::{BuildHasher, BuildHasherDefault, DefaultHasher};
use std::sync::atomic::{AtomicBool, Ordering};

use klamm_base::owned::Mutex;
use klamm_base::{ErrorCode, Mono, TopicIdPartition, Uuid};
use klamm_records::BatchHeader;

/// Maximum number of entries; the oldest is dropped for a new one, and only its sequence remains.
const ENTRIES_MAX: usize = 1000;

/// Number of slots for the sequences of dropped entries: 256 KiB.
const SLOTS: usize = 1 << 16;

/// Later requests that were sent before the refusal have arrived after this time.
const KEPT_MS: i64 = 60_000;

/// Maximum number of times that a batch is refused for an earlier one that is not sent again.
const REPEATS_MAX: usize = 3;

/// A partition as the request names it: either the id or the name of the topic is set.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Named {
    pub topic_id: Uuid,
    pub topic: String,
    pub partition: i32,
}

struct Entry {
    place: Named,
    producer: (i64, i16),
    sequence: i32,
    at: Mono,
    /// The sequence of the last batch that was refused because of this entry.
    held_back: Option<i32>,
}

/// The lowest sequences of entries that were dropped before their time. Several producers share a slot.
struct Dropped {
    lowest_sequences: Box<[i32]>,
    since: Mono,
}

#[derive(Default)]
struct Refusals {
    entries: VecDeque<Entry>,
    /// Each takes entries for [`KEPT_MS`] and is kept as long again, so there are at most two.
    dropped: VecDeque<Dropped>,
}

#[derive(Default)]
pub struct RefusedSequences {
    is_used: AtomicBool,
    refusals: Mutex<Refusals>,
}

impl RefusedSequences {
    /// Notes a batch of an idempotent producer that was refused with `error`.
    pub fn add(&self, error: ErrorCode, header: &BatchHeader, place: impl FnOnce() -> Named, now: Mono) {
        if !header.has_producer_id() || !is_sent_again(error) {
            return;
        }
        let producer = (header.producer_id, header.producer_epoch);
        let entry =
            Entry { place: place(), producer, sequence: header.base_sequence, at: now, held_back: None };
        let mut refusals = self.refusals.lock();
        refusals.remove_expired(now);
        if refusals.entries.len() == ENTRIES_MAX {
            refusals.drop_oldest(now);
        }
        refusals.entries.push_back(entry);
        self.is_used.store(true, Ordering::Release);
    }

    /// Checks that no batch of the same producer with a lower sequence was refused a short time ago.
    ///
    /// # Errors
    /// `NOT_ENOUGH_REPLICAS` if one was, or may have been. All producers retry that, whereas
    /// `OUT_OF_ORDER_SEQUENCE_NUMBER` fails the batch in aiokafka, and ends a producer of librdkafka that has no earlier one.
    /// That error comes only if the earlier batch was itself refused here. A producer with few retries then begins a new
    /// epoch, whereas otherwise each of its failed batches would block the next.
    pub fn check(
        &self,
        header: &BatchHeader,
        id: TopicIdPartition,
        topic: &str,
        now: Mono,
    ) -> Result<(), ErrorCode> {
        if !self.is_used.load(Ordering::Acquire) {
            return Ok(());
        }
        let mut refusals = self.refusals.lock();
        refusals.remove_expired(now);
        self.is_used.store(!refusals.entries.is_empty() || !refusals.dropped.is_empty(), Ordering::Release);
        let mut repeats = 0;
        let mut entries = refusals.entries.iter_mut().rev().filter(|entry| entry.is_of(header, id, topic));
        while let Some(entry) = entries.next() {
            if entry.sequence < header.base_sequence {
                if entries.any(|older| older.held_back == Some(entry.sequence)) {
                    return Err(ErrorCode::OutOfOrderSequenceNumber);
                }
                entry.held_back = Some(header.base_sequence);
                return Err(ErrorCode::NotEnoughReplicas);
            }
            repeats += usize::from(entry.sequence == header.base_sequence);
            if repeats == REPEATS_MAX {
                return Ok(());
            }
        }
        let slot = slot_of((header.producer_id, header.producer_epoch), id.partition);
        let may_have_earlier =
            refusals.dropped.iter().any(|dropped| dropped.lowest_sequences[slot] < header.base_sequence);
        if may_have_earlier { Err(ErrorCode::NotEnoughReplicas) } else { Ok(()) }
    }

    /// Notes that a batch is in the log. Its producer may stay unknown, or be forgotten, and its next batch must pass then.
    pub fn remove(&self, header: &BatchHeader, id: TopicIdPartition, topic: &str) {
        if self.is_used.load(Ordering::Acquire) {
            let is_same =
                |entry: &Entry| entry.is_of(header, id, topic) && entry.sequence == header.base_sequence;
            self.refusals.lock().entries.retain(|entry| !is_same(entry));
        }
    }
}

impl Entry {
    /// Whether the entry is about this producer and this partition.
    fn is_of(&self, header: &BatchHeader, id: TopicIdPartition, topic: &str) -> bool {
        self.producer == (header.producer_id, header.producer_epoch)
            && self.place.partition == id.partition
            && (self.place.topic_id == id.topic_id || self.place.topic == topic)
    }
}

impl Refusals {
    fn remove_expired(&mut self, now: Mono) {
        while self.entries.front().is_some_and(|entry| entry.at.plus_ms(KEPT_MS) < now) {
            self.entries.pop_front();
        }
        self.dropped.retain(|dropped| now <= dropped.since.plus_ms(2 * KEPT_MS));
    }

    fn drop_oldest(&mut self, now: Mono) {
        let Some(oldest) = self.entries.pop_front() else { return };
        if self.dropped.back().is_none_or(|dropped| dropped.since.plus_ms(KEPT_MS) < now) {
            self.dropped.push_back(Dropped { lowest_sequences: vec![i32::MAX; SLOTS].into(), since: now });
        }
        if let Some(dropped) = self.dropped.back_mut() {
            let lowest = &mut dropped.lowest_sequences[slot_of(oldest.producer, oldest.place.partition)];
            *lowest = oldest.sequence.min(*lowest);
        }
    }
}

/// The topic does not count, because requests name it in two ways.
fn slot_of(producer: (i64, i16), partition: i32) -> usize {
    BuildHasherDefault::<DefaultHasher>::default().hash_one((producer, partition)) as usize % SLOTS
}

fn is_sent_again(error: ErrorCode) -> bool {
    use ErrorCode as E;
    matches!(
        error,
        E::UnknownTopicOrPartition
            | E::UnknownTopicId
            | E::NotLeaderOrFollower
            | E::NotEnoughReplicas
            | E::KafkaStorageError
    )
}
