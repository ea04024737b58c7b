//! Records of one partition that are sent together (Kafka: `ProducerBatch`).

use std::collections::BTreeMap;
use std::ops::Range;
use std::sync::{Arc, Mutex, MutexGuard};

use bytes::{Bytes, BytesMut};
use klamm_base::TopicPartition;
use klamm_records::{BatchBuilder, BatchOptions, BatchView, Header, Limits, Scratch, patch};
use tokio::sync::{Notify, OwnedSemaphorePermit};
use tokio::time::Instant;

use super::sequences::Sequence;
use super::{Delivered, ProduceFault, ProducerOptions, RecordRef};

/// Records that are sent in one batch.
pub struct Batch {
    pub partition: TopicPartition,
    pub sequence: Option<Sequence>,
    /// Number of the batch in its partition, set when it is first sent. The parts of a split batch share it.
    pub order: Option<u64>,
    /// Number of requests that have failed with it.
    pub tries: u32,
    /// End of the pause after a failure.
    pub retry_at: Option<Instant>,
    /// Leader epoch at the last time that it was sent.
    pub leader_epoch: i32,
    pub created: Instant,
    body: Body,
    answers: Arc<BatchResults>,
    /// Indexes in `answers` of the batch's records: one range, unless the broker has refused records between them.
    places: Vec<Range<usize>>,
    /// Shared by the parts of a batch that was split.
    _memory: Arc<OwnedSemaphorePermit>,
}

/// Some records of a batch, with their indexes in its `answers`.
struct Group {
    builder: BatchBuilder,
    places: Vec<Range<usize>>,
}

enum Body {
    Open(BatchBuilder),
    Sealed(Bytes),
}

/// Results of the records of a batch, shared by their callers.
#[derive(Default)]
pub struct BatchResults {
    told: Mutex<Vec<Told>>,
    arrived: Notify,
}

/// The result of consecutive records.
struct Told {
    from: usize,
    to: usize,
    result: Result<Appended, ProduceFault>,
}

/// Offset of the first record, and the time that the broker has set; each -1 if the broker sent none.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Appended {
    pub base_offset: i64,
    pub append_time_ms: i64,
}

impl Appended {
    /// The result of the record after `count` others.
    fn after(self, count: usize) -> Appended {
        let base_offset = if self.base_offset < 0 { -1 } else { self.base_offset + count as i64 };
        Appended { base_offset, ..self }
    }
}

impl BatchResults {
    fn told(&self) -> MutexGuard<'_, Vec<Told>> {
        self.told.lock().unwrap_or_else(|poisoned| poisoned.into_inner())
    }

    fn tell(&self, told: Told) {
        self.told().push(told);
        self.arrived.notify_waiters();
    }

    /// Waits for the result of one record.
    pub async fn of(
        &self,
        place: usize,
        partition: i32,
        timestamp_ms: i64,
    ) -> Result<Delivered, ProduceFault> {
        let find = || {
            let told = self.told();
            let told = told.iter().find(|told| (told.from..told.to).contains(&place))?;
            Some(told.result.clone().map(|appended| appended.after(place - told.from)))
        };
        loop {
            let arrived = self.arrived.notified();
            if let Some(found) = find() {
                let Appended { base_offset, append_time_ms } = found?;
                return Ok(Delivered {
                    partition,
                    offset: base_offset,
                    timestamp_ms: if append_time_ms < 0 { timestamp_ms } else { append_time_ms },
                });
            }
            arrived.await;
        }
    }
}

impl Batch {
    pub fn new(
        partition: TopicPartition,
        options: &ProducerOptions,
        memory: OwnedSemaphorePermit,
        now: Instant,
    ) -> Batch {
        Batch {
            partition,
            sequence: None,
            order: None,
            tries: 0,
            retry_at: None,
            leader_epoch: -1,
            created: now,
            body: Body::Open(builder(options)),
            answers: Arc::default(),
            places: Vec::new(),
            _memory: Arc::new(memory),
        }
    }

    pub fn len(&self) -> usize {
        self.places.iter().map(Range::len).sum()
    }

    /// Size of an open batch before compression; size of a sealed batch as it is sent.
    pub fn size(&self) -> usize {
        match &self.body {
            Body::Open(builder) => builder.uncompressed_size(),
            Body::Sealed(bytes) => bytes.len(),
        }
    }

    /// Whether a record of this size still fits; the first always does. The parts of a split batch take no more
    /// records, since other batches may have the next sequence numbers (Kafka: `ProducerBatch.closeForRecordAppends`).
    pub fn has_room(&self, size: usize, batch_size: usize) -> bool {
        match &self.body {
            Body::Open(builder) if self.order.is_none() => {
                self.places.is_empty() || builder.uncompressed_size() + size <= batch_size
            }
            _ => false,
        }
    }

    /// Appends a record; returns the results of the batch, and the record's index in them.
    ///
    /// # Panics
    /// For a sealed batch, and for one that would exceed 2 GiB: [`Batch::has_room`] is false for both.
    pub fn append(&mut self, record: &RecordRef<'_>, timestamp_ms: i64) -> (Arc<BatchResults>, usize) {
        let Body::Open(builder) = &mut self.body else { panic!("a record for a batch that was sent") };
        builder
            .append(timestamp_ms, record.key, record.value, record.headers)
            .unwrap_or_else(|fault| panic!("a record does not fit into its batch: {fault:?}"));
        let place = self.places.last().map_or(0, |last| last.end);
        match self.places.last_mut() {
            Some(last) => last.end += 1,
            None => self.places.push(0..1),
        }
        (self.answers.clone(), place)
    }

    /// The encoded batch, with its current sequence number.
    pub fn seal(&mut self, scratch: &mut Scratch) -> Bytes {
        if let Body::Open(_) = self.body
            && let Body::Open(mut builder) = std::mem::replace(&mut self.body, Body::Sealed(Bytes::new()))
        {
            if let Some(sequence) = self.sequence {
                let Sequence { producer, base } = sequence;
                builder.set_producer(producer.id, producer.epoch, base);
            }
            self.body = Body::Sealed(builder.build(scratch));
        }
        match &self.body {
            Body::Sealed(bytes) => bytes.clone(),
            Body::Open(_) => unreachable!("the batch is sealed above"),
        }
    }

    /// Sets the sequence number of an open or sealed batch.
    pub fn number(&mut self, sequence: Sequence) {
        if self.sequence == Some(sequence) {
            return;
        }
        self.sequence = Some(sequence);
        if let Body::Sealed(bytes) = &mut self.body {
            let mut changed = BytesMut::from(&bytes[..]);
            let Sequence { producer, base } = sequence;
            patch::set_producer(&mut changed, producer.id, producer.epoch, base);
            *bytes = changed.freeze();
        }
    }

    /// Two batches of half the records each, for a batch that is too large for the broker. They share its sequence
    /// numbers (Kafka: `ProducerBatch.split`). A batch with a single record is returned as the error.
    pub fn halves(
        mut self,
        options: &ProducerOptions,
        scratch: &mut Scratch,
    ) -> Result<[Batch; 2], Box<Batch>> {
        let count = self.len();
        if count < 2 {
            return Err(Box::new(self));
        }
        let first_count = count / 2;
        let Some([first, second]) = self.sort(options, scratch, |index| usize::from(index >= first_count))
        else {
            return Err(Box::new(self));
        };
        let second = self.part(second, self.sequence.map(|sequence| sequence.after(first_count)));
        let first = self.part(first, self.sequence);
        // The records get their results from the parts.
        self.places.clear();
        Ok([first, second])
    }

    /// Gives records that the broker has refused their own faults, by their index in the batch.
    pub fn refuse(&self, refused: &BTreeMap<usize, ProduceFault>) {
        for (index, place) in self.places.iter().flat_map(Clone::clone).enumerate() {
            if let Some(fault) = refused.get(&index) {
                self.answers.tell(Told { from: place, to: place + 1, result: Err(fault.clone()) });
            }
        }
    }

    /// A batch of the records that were not refused, which needs a new sequence number. The error is this batch when there
    /// are none.
    pub fn without(
        mut self,
        refused: &BTreeMap<usize, ProduceFault>,
        options: &ProducerOptions,
        scratch: &mut Scratch,
    ) -> Result<Batch, Box<Batch>> {
        let sorted = self.sort(options, scratch, |index| usize::from(refused.contains_key(&index)));
        match sorted {
            Some([accepted, _]) if !accepted.places.is_empty() => {
                let accepted = self.part(accepted, None);
                self.places.clear();
                Ok(accepted)
            }
            _ => Err(Box::new(self)),
        }
    }

    /// Two groups of the records: `group_of` returns 0 or 1 for the index of a record. `None` when the records cannot be
    /// read.
    fn sort(
        &mut self,
        options: &ProducerOptions,
        scratch: &mut Scratch,
        group_of: impl Fn(usize) -> usize,
    ) -> Option<[Group; 2]> {
        let bytes = self.seal(scratch);
        let batch = BatchView::parse(&bytes).ok()?;
        let mut groups = [0, 1].map(|_| Group { builder: builder(options), places: Vec::new() });
        let mut records = batch.records(scratch, &Limits::default()).ok()?;
        for (index, place) in self.places.iter().flat_map(Clone::clone).enumerate() {
            let record = records.next()?.ok()?;
            let headers: Vec<Header<'_>> = record.headers.iter().collect();
            let Group { builder, places } = &mut groups[group_of(index)];
            builder.append(record.timestamp, record.key, record.value, &headers).ok()?;
            match places.last_mut().filter(|last| last.end == place) {
                Some(last) => last.end += 1,
                None => places.push(place..place + 1),
            }
        }
        Some(groups)
    }

    /// A batch of some of its records, in its place.
    fn part(&self, Group { builder, places }: Group, sequence: Option<Sequence>) -> Batch {
        Batch {
            partition: self.partition.clone(),
            sequence,
            order: self.order,
            tries: 0,
            retry_at: None,
            leader_epoch: self.leader_epoch,
            created: self.created,
            body: Body::Open(builder),
            answers: self.answers.clone(),
            places,
            _memory: self._memory.clone(),
        }
    }

    /// Gives every record this result.
    pub fn answer(mut self, result: Result<Appended, ProduceFault>) {
        self.tell(result);
    }

    fn tell(&mut self, result: Result<Appended, ProduceFault>) {
        let mut index = 0;
        for Range { start: from, end: to } in std::mem::take(&mut self.places) {
            let result = result.clone().map(|appended| appended.after(index));
            index += to - from;
            self.answers.tell(Told { from, to, result });
        }
    }
}

impl Drop for Batch {
    /// Ends the calls that wait for a result.
    fn drop(&mut self) {
        self.tell(Err(ProduceFault::Closed));
    }
}

fn builder(options: &ProducerOptions) -> BatchBuilder {
    BatchBuilder::new(BatchOptions {
        compression: options.compression,
        transactional: options.transactional_id.is_some(),
        ..BatchOptions::default()
    })
}
