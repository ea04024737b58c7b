//! Records of one partition that are sent together (Kafka: `ProducerBatch`).

use std::collections::BTreeMap;
use std::ops::Range;
use std::sync::Arc;

use bytes::{Bytes, BytesMut};
use klamm_base::TopicPartition;
use klamm_records::{BatchBuilder, BatchOptions, BatchView, Header, Limits, Scratch, SplicedBatch, patch};
use tokio::sync::OwnedSemaphorePermit;
use tokio::time::Instant;

use super::options::ProducerOptions;
use super::record::{BATCH_OVERHEAD, ProduceFault, RecordRef};
use super::results::{Appended, BatchResults, Outcome};
use super::sequences::Sequence;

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
    /// Number of flushes that had begun before it was created. Only later ones wait for it.
    pub flushes: u64,
    body: Body,
    /// Expected size after compression divided by the size before, while the batch is open.
    ratio: f32,
    /// Size before compression, once it is sealed.
    plain_size: usize,
    pub answers: Arc<BatchResults>,
    /// Indexes in `answers` of the batch's records: one range, unless the broker has refused records between them.
    places: Vec<Range<usize>>,
    /// Indexes in the batch of records that the broker has refused, and that have their results.
    refused: Vec<usize>,
    /// The batch's part of `buffer.memory`, which the parts of a split batch share.
    memory: Arc<OwnedSemaphorePermit>,
}

/// Some records of a batch, with their indexes in its `answers`.
struct Group {
    builder: BatchBuilder,
    places: Vec<Range<usize>>,
}

enum Body {
    Open(BatchBuilder),
    Sealed(SplicedBatch),
}

impl Batch {
    pub fn new(
        partition: TopicPartition,
        options: &ProducerOptions,
        memory: OwnedSemaphorePermit,
        buffer: BytesMut,
        ratio: f32,
        now: Instant,
    ) -> Batch {
        Batch {
            answers: Arc::new(BatchResults::new(partition.clone())),
            partition,
            sequence: None,
            order: None,
            tries: 0,
            retry_at: None,
            leader_epoch: -1,
            created: now,
            flushes: 0,
            body: Body::Open(builder(options, buffer)),
            ratio,
            plain_size: 0,
            places: Vec::new(),
            refused: Vec::new(),
            memory: Arc::new(memory),
        }
    }

    pub fn len(&self) -> usize {
        self.places.iter().map(Range::len).sum()
    }

    /// Size as it is sent; an estimate for an open batch with compression.
    pub fn size(&self) -> usize {
        match &self.body {
            Body::Open(builder) => {
                BATCH_OVERHEAD + self.compressed(builder.uncompressed_size() - BATCH_OVERHEAD)
            }
            Body::Sealed(bytes) => bytes.size(),
        }
    }

    fn compressed(&self, size: usize) -> usize {
        if self.ratio < 1.0 { (size as f64 * f64::from(self.ratio)) as usize } else { size }
    }

    /// How well a sealed batch was compressed; `None` if it is too small to tell for those of `batch_size`.
    pub fn observed_ratio(&self, batch_size: usize) -> Option<f32> {
        (self.plain_size > batch_size / 2).then(|| self.size() as f32 / self.plain_size as f32)
    }

    /// Whether a record of this size still fits; the first always does. The parts of a split batch take no more
    /// records, since other batches may have the next sequence numbers (Kafka: `ProducerBatch.closeForRecordAppends`).
    pub fn has_room(&self, size: usize, batch_size: usize) -> bool {
        match &self.body {
            Body::Open(_) if self.order.is_none() => {
                self.places.is_empty() || self.size() + self.compressed(size) <= batch_size
            }
            _ => false,
        }
    }

    /// Doubles the memory of an open batch until a record of this size fits before compression, as its buffer does. False
    /// when not enough is free.
    pub fn reserve(&mut self, size: usize) -> bool {
        let Body::Open(builder) = &self.body else { return false };
        while builder.uncompressed_size() + size > self.memory.num_permits() {
            let Some(memory) = Arc::get_mut(&mut self.memory) else { return false };
            let count = u32::try_from(memory.num_permits().max(1)).unwrap_or(u32::MAX);
            let Ok(more) = memory.semaphore().clone().try_acquire_many_owned(count) else { return false };
            memory.merge(more);
        }
        true
    }

    /// Appends a record; returns the results of the batch, and the record's index in them.
    ///
    /// # Panics
    /// For a sealed batch, and for one that would exceed 2 GiB: [`Batch::has_room`] is false for both.
    pub fn append(&mut self, record: &RecordRef<'_>, timestamp_ms: i64) -> (Arc<BatchResults>, usize) {
        let Body::Open(builder) = &mut self.body else { panic!("a record for a batch that was sent") };
        let appended = match record.shared_value {
            Some(value) => builder.append_shared(timestamp_ms, record.key, value, record.headers),
            None => builder.append(timestamp_ms, record.key, record.value, record.headers),
        };
        appended.unwrap_or_else(|fault| panic!("a record does not fit into its batch: {fault:?}"));
        let place = self.places.last().map_or(0, |last| last.end);
        match self.places.last_mut() {
            Some(last) => last.end += 1,
            None => self.places.push(0..1),
        }
        (self.answers.clone(), place)
    }

    /// The encoded batch, with its current sequence number.
    pub fn seal(&mut self, scratch: &mut Scratch) -> SplicedBatch {
        if let Body::Open(_) = self.body
            && let Body::Open(mut builder) =
                std::mem::replace(&mut self.body, Body::Sealed(SplicedBatch::default()))
        {
            if let Some(sequence) = self.sequence {
                let Sequence { producer, base } = sequence;
                builder.set_producer(producer.id, producer.epoch, base);
            }
            self.plain_size = builder.uncompressed_size();
            let mut bytes = builder.build_spliced(scratch);
            // A compressed batch gives back the memory that it has saved.
            if bytes.size() < self.plain_size
                && let Some(memory) = Arc::get_mut(&mut self.memory)
            {
                bytes = Bytes::copy_from_slice(&bytes.joined()).into();
                drop(memory.split(memory.num_permits().saturating_sub(bytes.size())));
            }
            self.body = Body::Sealed(bytes);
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
            let mut changed = BytesMut::from(std::mem::take(bytes).joined());
            let Sequence { producer, base } = sequence;
            patch::set_producer(&mut changed, producer.id, producer.epoch, base);
            *bytes = changed.freeze().into();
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
    pub fn refuse(&mut self, refused: &BTreeMap<usize, ProduceFault>) {
        let places = self.places.iter().flat_map(Clone::clone).enumerate();
        self.answers.complete(places.filter_map(|(index, place)| {
            Some(Outcome { places: place..place + 1, result: Err(refused.get(&index)?.clone()) })
        }));
        self.refused = refused.keys().copied().collect();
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
        let bytes = self.seal(scratch).joined();
        let batch = BatchView::parse(&bytes).ok()?;
        let mut groups =
            [0, 1].map(|_| Group { builder: builder(options, BytesMut::new()), places: Vec::new() });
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
            flushes: self.flushes,
            body: Body::Open(builder),
            ratio: self.ratio,
            plain_size: 0,
            answers: self.answers.clone(),
            places,
            refused: Vec::new(),
            memory: self.memory.clone(),
        }
    }

    /// Gives every record this result. Returns the batch's buffer, unless a request still uses it.
    pub fn answer(mut self, result: Result<Appended, ProduceFault>) -> Option<BytesMut> {
        self.complete(result);
        let Body::Sealed(bytes) = &mut self.body else { return None };
        std::mem::take(bytes).into_buffer()
    }

    fn complete(&mut self, result: Result<Appended, ProduceFault>) {
        let mut places = std::mem::take(&mut self.places);
        if !self.refused.is_empty() {
            let each = places.into_iter().flatten().enumerate();
            let others = each.filter(|(index, _)| self.refused.binary_search(index).is_err());
            places = others.map(|(_, place)| place..place + 1).collect();
        }
        if places.is_empty() {
            return;
        }
        let mut index = 0;
        self.answers.complete(places.into_iter().map(|places| {
            let result = result.clone().map(|appended| appended.after(index));
            index += places.len();
            Outcome { places, result }
        }));
    }
}

impl Drop for Batch {
    /// Ends the calls that wait for a result.
    fn drop(&mut self) {
        self.complete(Err(ProduceFault::Closed));
    }
}

fn builder(options: &ProducerOptions, buffer: BytesMut) -> BatchBuilder {
    let compression = options.compression;
    let transactional = options.transactional_id.is_some();
    BatchBuilder::in_buffer(BatchOptions { compression, transactional, ..BatchOptions::default() }, buffer)
}
