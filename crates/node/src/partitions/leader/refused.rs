//! Sequences of producers whose batches were refused with an error after which they are sent again.
//!
//! A producer has several requests in flight. A broker that is becoming the leader may refuse the first and accept the
//! second, because a partition accepts any sequence of a producer that it does not know. librdkafka takes the second
//! response as the acknowledgement of both, and the records of the first are lost. So the second one is refused too,
//! with OUT_OF_ORDER_SEQUENCE_NUMBER, and producers send both again in their order.
//!
//! Kafka does this only for batches of transactions (`VerificationStateEntry.lowestSequence`).

use std::collections::VecDeque;
use std::sync::atomic::{AtomicBool, Ordering};

use klamm_base::owned::Mutex;
use klamm_base::{ErrorCode, Mono, TopicIdPartition, Uuid};
use klamm_records::BatchHeader;

/// Maximum number of entries; the oldest is dropped for a new one.
const ENTRIES_MAX: usize = 1000;

/// Later requests that were sent before the refusal have arrived after this time.
const KEPT_MS: i64 = 60_000;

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
}

#[derive(Default)]
pub struct RefusedSequences {
    is_used: AtomicBool,
    entries: Mutex<VecDeque<Entry>>,
}

impl RefusedSequences {
    /// Notes a batch of an idempotent producer that was refused with `error`.
    pub fn add(&self, error: ErrorCode, header: &BatchHeader, place: impl FnOnce() -> Named, now: Mono) {
        if !header.has_producer_id() || !is_sent_again(error) {
            return;
        }
        let producer = (header.producer_id, header.producer_epoch);
        let entry = Entry { place: place(), producer, sequence: header.base_sequence, at: now };
        let mut entries = self.entries.lock();
        if entries.len() == ENTRIES_MAX {
            entries.pop_front();
        }
        entries.push_back(entry);
        self.is_used.store(true, Ordering::Release);
    }

    /// Whether a batch of the same producer with a lower sequence was refused a short time ago.
    pub fn has_earlier(&self, header: &BatchHeader, id: TopicIdPartition, topic: &str, now: Mono) -> bool {
        if !self.is_used.load(Ordering::Acquire) {
            return false;
        }
        let mut entries = self.entries.lock();
        while entries.front().is_some_and(|entry| entry.at.plus_ms(KEPT_MS) < now) {
            entries.pop_front();
        }
        self.is_used.store(!entries.is_empty(), Ordering::Release);
        entries.iter().any(|Entry { place, producer, sequence, .. }| {
            *producer == (header.producer_id, header.producer_epoch)
                && *sequence < header.base_sequence
                && place.partition == id.partition
                && (place.topic_id == id.topic_id || place.topic == topic)
        })
    }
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
