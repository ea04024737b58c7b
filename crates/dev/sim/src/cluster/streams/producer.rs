//! An idempotent producer of one partition (Kafka: `Sender`, `TransactionManager`).
//!
//! ```text
//! batch      on                          to
//! -          there is room               InFlight
//! InFlight   acknowledged                Acknowledged
//! InFlight   an error, or no response    Failed
//! Failed     all batches before it are   InFlight
//!            acknowledged
//! ```
//! When a leader does not recognise a batch that is sent again, the client starts a new producer, as
//! applications do after a fatal error. This happens when the leader has restarted: a snapshot has only the
//! last batch of each producer.

use std::collections::VecDeque;

use klamm_base::ErrorCode;
use klamm_base::codec::Records;
use klamm_records::BatchOptions;

use super::journal::{Journal, key};
use crate::cluster::requests;

/// Maximum number of batches without an acknowledgement, which is also the number of batches that a leader recognises.
const IN_FLIGHT_MAX: usize = 5;

/// Difference between the numbers of a producer and of the one that follows it.
const NUMBERS: u32 = 100;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum State {
    InFlight,
    Failed,
    Acknowledged,
}

#[derive(Clone, Copy, Debug)]
struct Batch {
    sequence: i32,
    records: i32,
    state: State,
    /// End of what clients knew when the batch was sent first (invariant 4).
    after: i64,
}

/// A simulated idempotent producer of one partition.
#[derive(Debug)]
pub struct Producer {
    /// Changes with each new producer.
    number: u32,
    pub id: Option<i64>,
    next_sequence: i32,
    /// The batches from the first unacknowledged one on.
    batches: VecDeque<Batch>,
    is_known: bool,
}

impl Producer {
    pub fn new(number: u32) -> Producer {
        Producer { number, id: None, next_sequence: 0, batches: VecDeque::new(), is_known: false }
    }

    /// Whether everything sent is acknowledged.
    pub fn is_done(&self) -> bool {
        self.batches.is_empty()
    }

    /// Whether a batch can be sent now.
    pub fn is_ready(&self, is_ending: bool) -> bool {
        // Failed batches are sent one at a time (Kafka: `RecordAccumulator.shouldStopDrainBatchesForPartition`).
        match self.batches.iter().any(|batch| batch.state == State::Failed) {
            true => self.batches[0].state == State::Failed,
            // Before the first acknowledgement a leader may know nothing of the producer, and accepts any sequence number.
            false => !is_ending && self.batches.len() < if self.is_known { IN_FLIGHT_MAX } else { 1 },
        }
    }

    /// Returns the sequence number and the records of the batch that is ready. A new one gets `count` records.
    pub fn next_batch(&mut self, count: i32, journal: &mut Journal) -> (i32, Records) {
        let is_failed = |batch: &&mut Batch| batch.state == State::Failed;
        let batch = match self.batches.front_mut().filter(is_failed) {
            Some(batch) => {
                batch.state = State::InFlight;
                *batch
            }
            None => {
                let sequence = self.next_sequence;
                let after = journal.end();
                let batch = Batch { sequence, records: count, state: State::InFlight, after };
                self.next_sequence += count;
                self.batches.push_back(batch);
                batch
            }
        };
        let number = self.number;
        let keys = (batch.sequence..batch.sequence + batch.records).map(|sequence| key(number, sequence));
        keys.clone().for_each(|key| journal.sent(key));
        let options = BatchOptions {
            producer_id: self.id.expect("a batch follows InitProducerId"),
            producer_epoch: 0,
            base_sequence: batch.sequence,
            ..BatchOptions::default()
        };
        (batch.sequence, requests::batch(options, keys))
    }

    /// Applies the response to a batch: its base offset, or an error.
    pub fn answered(&mut self, sequence: i32, response: Result<i64, ErrorCode>, journal: &mut Journal) {
        let index = self.batches.iter().position(|batch| batch.sequence == sequence);
        let index = index.expect("a response belongs to a batch in flight");
        match response {
            Ok(base_offset) => self.acknowledged(index, base_offset, journal),
            Err(error) => self.failed(index, error),
        }
    }

    fn acknowledged(&mut self, index: usize, base_offset: i64, journal: &mut Journal) {
        let batch = &mut self.batches[index];
        assert!(base_offset >= batch.after, "{batch:?} is at offset {base_offset}");
        batch.state = State::Acknowledged;
        for index in 0..batch.records {
            journal.committed(base_offset + i64::from(index), key(self.number, batch.sequence + index));
            journal.acknowledged += 1;
        }
        self.is_known = true;
        while self.batches.front().is_some_and(|batch| batch.state == State::Acknowledged) {
            self.batches.pop_front();
        }
    }

    fn failed(&mut self, index: usize, error: ErrorCode) {
        let is_out_of_order = error == ErrorCode::OutOfOrderSequenceNumber;
        self.batches[index].state = State::Failed;
        // Otherwise the leader lacks acknowledged records.
        assert!(
            is_temporary(error) || (is_out_of_order && self.batches.len() > 1),
            "{:?} of producer {}: {error}",
            self.batches[index],
            self.number
        );
        // Without others in flight, which may have overtaken it.
        if is_out_of_order && index == 0 && self.batches.iter().all(|batch| batch.state != State::InFlight) {
            *self = Producer::new(self.number + NUMBERS);
        }
    }
}

/// Errors that a producer may get while brokers fail.
fn is_temporary(error: ErrorCode) -> bool {
    matches!(
        error,
        ErrorCode::NetworkException
            | ErrorCode::NotLeaderOrFollower
            | ErrorCode::UnknownTopicOrPartition
            | ErrorCode::NotEnoughReplicas
            | ErrorCode::NotEnoughReplicasAfterAppend
            | ErrorCode::RequestTimedOut
            | ErrorCode::KafkaStorageError
    )
}
