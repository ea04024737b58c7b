//! Sends records in batches by partition (Kafka: `KafkaProducer`, `RecordAccumulator`, `Sender`).
//!
//! ```text
//! send ─► partition ─► its open batch ─► full, or lingered ─► Produce to the leader ─► each record's result
//!                      └─────── after a retriable fault: sent again first, with its sequence ───────┘
//! ```
//!
//! By default, a connection has at most five requests in flight. An idempotent producer keeps the order of a
//! partition's batches when requests fail. Without idempotence a batch that is sent again may be stored after later
//! ones, as with Kafka's producer.
//!
//! - [`record`]: records and their results; [`batch`]: records that are sent together
//! - [`queue`]: the batches of one partition; [`sequences`]: their sequence numbers
//! - [`accumulator`]: the batches of all partitions, and their memory; [`sender`]: the task that sends them
//! - [`transactions`]: the state of a transactional producer; [`transactional`]: its functions

mod accumulator;
mod batch;
mod queue;
mod record;
mod sender;
mod sequences;
mod transactional;
mod transactions;

use std::collections::BTreeSet;
use std::hash::{BuildHasher, RandomState};
use std::sync::Arc;
use std::time::Duration;

use klamm_base::TopicPartition;
use klamm_base::rng::{Rng, SeededRng};
use klamm_records::{Compression, Header};
use tokio::sync::Notify;
use tokio::task::JoinHandle;

pub use crate::partitioner::Partitioner;
pub use record::{Delivered, NewRecord, ProduceFault, RecordRef};
pub use transactions::{Operation, State, TransactionFault};

use crate::clock::{bound, now_ms};
use crate::{Cluster, ClusterOptions, Topic};
use accumulator::{Accumulator, NeedsMemory, Placed};
use batch::BatchResults;
use queue::Backoff;
use sender::Sender;
use transactional::Transactional;
use transactions::Transactions;

/// When the leader responds.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Acks {
    /// Never: a record counts as sent when it has been written to the connection.
    None = 0,
    /// The leader has appended it.
    Leader = 1,
    /// All in-sync replicas have it.
    All = -1,
}

/// Options of a producer. The defaults are those of Kafka's producer.
#[derive(Clone, Debug)]
pub struct ProducerOptions {
    pub acks: Acks,
    pub compression: Compression,
    /// Maximum time for which a batch waits for more records (Kafka: `linger.ms`).
    pub linger: Duration,
    /// Size before compression at which a batch is closed (Kafka: `batch.size`).
    pub batch_size: usize,
    /// Maximum size of all records without a result; [`Producer::send`] waits for free memory
    /// (Kafka: `buffer.memory`).
    pub buffer_memory: usize,
    /// Maximum time from `send` to the result, with all retries and waits (Kafka: `delivery.timeout.ms`, KIP-91).
    pub delivery_timeout: Duration,
    /// Maximum time for which [`Producer::send`] waits for metadata and memory (Kafka: `max.block.ms`).
    pub block_timeout: Duration,
    /// Maximum size of a record, and of a request before compression (Kafka: `max.request.size`).
    pub request_size_max: usize,
    /// Maximum number of times that a batch is sent again (Kafka: `retries`). Waiting for a leader, a connection or a
    /// producer id does not count.
    pub retries: u32,
    /// Maximum number of requests in flight to a node (Kafka: `max.in.flight.requests.per.connection`); at most five for
    /// an idempotent producer.
    pub in_flight_max: usize,
    /// Sends batches with sequence numbers, so that none is stored twice. Needs [`Acks::All`].
    pub idempotent: bool,
    /// Name of a transactional producer, the same after a restart. Implies `idempotent` and [`Acks::All`]
    /// (Kafka: `transactional.id`).
    pub transactional_id: Option<String>,
    /// Maximum time for a transaction; then the cluster aborts it (Kafka: `transaction.timeout.ms`).
    pub transaction_timeout: Duration,
    pub partitioner: Partitioner,
    /// Gives more records without a key to partitions for which fewer batches wait
    /// (Kafka: `partitioner.adaptive.partitioning.enable`).
    pub adaptive_partitioning: bool,
    /// Chooses the partition of every record as if it had no key (Kafka: `partitioner.ignore.keys`).
    pub ignore_keys: bool,
    /// Lets the cluster create a missing topic.
    pub create_topics: bool,
}

impl Default for ProducerOptions {
    fn default() -> ProducerOptions {
        ProducerOptions {
            acks: Acks::All,
            compression: Compression::NONE,
            linger: Duration::from_millis(5),
            batch_size: 16384,
            buffer_memory: 32 << 20,
            delivery_timeout: Duration::from_secs(120),
            block_timeout: Duration::from_secs(60),
            request_size_max: 1 << 20,
            retries: i32::MAX as u32,
            in_flight_max: 5,
            idempotent: true,
            transactional_id: None,
            transaction_timeout: Duration::from_secs(60),
            partitioner: Partitioner::BuiltIn,
            adaptive_partitioning: true,
            ignore_keys: false,
            create_topics: true,
        }
    }
}

/// A producer. Dropping it drops the records without a result: call [`Producer::flush`] or [`Producer::close`] first.
pub struct Producer {
    shared: Arc<Shared>,
    sender: JoinHandle<()>,
}

struct Shared {
    cluster: Cluster,
    options: ProducerOptions,
    accumulator: Accumulator,
    transactional: Option<Arc<Transactional>>,
    /// Wakes the sender.
    ready: Notify,
}

/// A record without a result yet.
pub struct Delivery {
    answers: Arc<BatchResults>,
    place: usize,
    partition: i32,
    timestamp_ms: i64,
}

impl Delivery {
    pub fn partition(&self) -> i32 {
        self.partition
    }

    /// Waits for the result.
    ///
    /// # Errors
    /// [`ProduceFault`]
    pub async fn delivered(self) -> Result<Delivered, ProduceFault> {
        self.answers.of(self.place, self.partition, self.timestamp_ms).await
    }
}

/// The records of one [`Producer::send_all`], by their index in the call.
#[derive(Default)]
pub struct Deliveries {
    placed: Vec<(usize, Delivery)>,
    refused: Vec<(usize, ProduceFault)>,
}

impl Deliveries {
    /// Waits for all results; returns the faults, by the index of the record in the call.
    pub async fn failed(self) -> Vec<(usize, ProduceFault)> {
        let mut failed = self.refused;
        for (index, delivery) in self.placed {
            if let Err(fault) = delivery.delivered().await {
                failed.push((index, fault));
            }
        }
        failed.sort_by_key(|(index, _)| *index);
        failed
    }
}

impl Producer {
    /// Starts a producer. Must be called on a tokio runtime.
    pub fn start(cluster: Cluster, mut options: ProducerOptions) -> Producer {
        const IN_FLIGHT_MAX_IDEMPOTENT: usize = 5;
        if options.transactional_id.is_some() {
            (options.acks, options.idempotent) = (Acks::All, true);
        }
        options.idempotent &= options.acks == Acks::All;
        if options.idempotent {
            options.in_flight_max = options.in_flight_max.min(IN_FLIGHT_MAX_IDEMPOTENT);
        }
        bound([
            &mut options.linger,
            &mut options.delivery_timeout,
            &mut options.block_timeout,
            &mut options.transaction_timeout,
        ]);
        let rng = Box::new(SeededRng::new(RandomState::new().hash_one(())));
        let ClusterOptions { retry_backoff, retry_backoff_max, .. } = *cluster.options();
        let backoff = Backoff { first: retry_backoff, max: retry_backoff_max };
        let transactional = options
            .transactional_id
            .clone()
            .map(|id| Arc::new(Transactional::new(id, options.transaction_timeout, retry_backoff)));
        let accumulator = Accumulator::new(options.clone(), backoff, rng, transactional.clone());
        let shared = Arc::new(Shared { cluster, options, accumulator, transactional, ready: Notify::new() });
        let sender = tokio::spawn(Sender::new(shared.clone()).run());
        Producer { shared, sender }
    }

    /// As [`Producer::start`]. The random numbers are not used: with the same seed in each process, all producers would begin
    /// with the same partition.
    #[deprecated(note = "use `Producer::start`, which needs no random numbers")]
    pub fn new(cluster: Cluster, options: ProducerOptions, _: Box<dyn Rng + Send>) -> Producer {
        Producer::start(cluster, options)
    }

    /// Appends a record to the batch of its partition. Does not wait until the batch is sent.
    ///
    /// # Errors
    /// [`ProduceFault`]: no such topic or partition, no metadata or memory in time, too large.
    pub async fn send(&self, record: NewRecord) -> Result<Delivery, ProduceFault> {
        let headers: Vec<Header<'_>> = record
            .headers
            .iter()
            .map(|(key, value)| Header { key: key.as_bytes(), value: value.as_deref() })
            .collect();
        let one = RecordRef {
            partition: record.partition,
            key: record.key.as_deref(),
            value: record.value.as_deref(),
            headers: &headers,
            timestamp_ms: record.timestamp_ms,
        };
        let mut sent = self.send_all(&record.topic, &[one]).await?;
        match (sent.placed.pop(), sent.refused.pop()) {
            (Some((_, delivery)), _) => Ok(delivery),
            (None, Some((_, fault))) => Err(fault),
            (None, None) => Err(ProduceFault::Closed),
        }
    }

    /// Appends records of one topic to the batches of their partitions, in their order. Cheaper than one
    /// [`Producer::send`] per record.
    ///
    /// # Errors
    /// [`ProduceFault`]: no such topic in time. Faults of single records are in the result.
    pub async fn send_all(&self, name: &str, records: &[RecordRef<'_>]) -> Result<Deliveries, ProduceFault> {
        let Some(transactional) = &self.shared.transactional else {
            return self.append_all(name, records).await;
        };
        transactional.state().start(Operation::Send)?;
        let sent = self.append_all(name, records).await;
        let fault = match &sent {
            Ok(sent) => sent.refused.first().map(|(_, fault)| fault),
            Err(fault) => Some(fault),
        };
        // A transaction must not commit without one of its records.
        if let Some(fault) = fault {
            transactional.batch_failed(fault);
        }
        sent
    }

    async fn append_all(&self, name: &str, records: &[RecordRef<'_>]) -> Result<Deliveries, ProduceFault> {
        let Shared { accumulator, options, ready, transactional, .. } = &*self.shared;
        let started = tokio::time::Instant::now();
        let time_left = || options.block_timeout.saturating_sub(started.elapsed());
        let mut topic = self.topic(name, None, time_left()).await?;
        let now_ms = now_ms();
        let mut sent = Deliveries { placed: Vec::with_capacity(records.len()), refused: Vec::new() };
        let mut fit = Vec::with_capacity(records.len());
        for (index, record) in records.iter().enumerate() {
            if record.partition.is_some_and(|asked| topic.partition(asked).is_none()) {
                topic = self.topic(name, record.partition, time_left()).await.unwrap_or(topic);
            }
            match self.refusal(&topic, record) {
                Some(fault) => sent.refused.push((index, fault)),
                None => fit.push((index, *record)),
            }
        }
        let (mut fit, mut memory) = (fit.into_iter().peekable(), None);
        loop {
            let mut partitions = BTreeSet::new();
            let placed = |index: usize, Placed { answers, place, partition }| {
                partitions.insert(partition);
                let timestamp_ms = records.get(index).and_then(|record| record.timestamp_ms);
                let timestamp_ms = timestamp_ms.unwrap_or(now_ms);
                sent.placed.push((index, Delivery { answers, place, partition, timestamp_ms }));
            };
            let appended = accumulator.append(&topic, &mut fit, memory.take(), now_ms, placed);
            if let Some(transactional) = transactional {
                let partitions = partitions.into_iter();
                transactional
                    .state()
                    .write_to(partitions.map(|partition| TopicPartition::new(name, partition)));
            }
            ready.notify_one();
            let Err(NeedsMemory { size }) = appended else { return Ok(sent) };
            match accumulator.memory(size, time_left(), ready).await {
                Ok(free) => memory = Some(free),
                Err(fault) => {
                    sent.refused.extend(fit.map(|(index, _)| (index, fault.clone())));
                    return Ok(sent);
                }
            }
        }
    }

    /// The cached topic, which the sender keeps current. Waits until it exists, and has the given partition.
    async fn topic(
        &self,
        name: &str,
        partition: Option<i32>,
        timeout: Duration,
    ) -> Result<Arc<Topic>, ProduceFault> {
        let Shared { cluster, options, .. } = &*self.shared;
        let is_complete = |topic: &Arc<Topic>| match partition {
            Some(partition) => topic.partition(partition).is_some(),
            None => !topic.partitions.is_empty(),
        };
        if let Some(known) = cluster.known_topic(name).filter(is_complete) {
            return Ok(known);
        }
        let find = async {
            loop {
                match cluster.topic(name, options.create_topics).await {
                    Ok(topic) if is_complete(&topic) => return Ok(topic),
                    Err(fault) if !fault.is_retriable() => return Err(fault.about_topic(name).into()),
                    _ => cluster.forget_topic(name),
                }
                tokio::time::sleep(cluster.options().retry_backoff).await;
            }
        };
        let found = tokio::time::timeout(timeout, find).await;
        found.unwrap_or_else(|_| Err(ProduceFault::NoMetadata { topic: name.to_owned() }))
    }

    /// Why a record cannot be sent; `None` when it can.
    fn refusal(&self, topic: &Topic, record: &RecordRef<'_>) -> Option<ProduceFault> {
        let ProducerOptions { request_size_max, buffer_memory, .. } = self.shared.options;
        let size = record.size();
        match record.partition {
            Some(partition) if topic.partition(partition).is_none() => {
                Some(ProduceFault::NoSuchPartition { topic: topic.name.clone(), partition })
            }
            _ if size > request_size_max => Some(ProduceFault::TooLarge { size, max: request_size_max }),
            _ if size > buffer_memory => Some(ProduceFault::LargerThanMemory { size, max: buffer_memory }),
            _ => None,
        }
    }

    /// Sends all records, and waits until each has its result.
    pub async fn flush(&self) {
        self.shared.accumulator.flush(&self.shared.ready).await;
    }

    /// Sends all records, and aborts the transaction that is open. After `timeout`, the records without a result get
    /// [`ProduceFault::Closed`], and the cluster aborts the transaction when it has timed out.
    pub async fn close(self, timeout: Duration) {
        let close = async {
            self.flush().await;
            if let Some(transactional) = &self.shared.transactional {
                transactional.change(Transactions::close);
                self.shared.ready.notify_one();
                // The producer ends with any result.
                let _ = transactional.result().await;
            }
        };
        let _ = tokio::time::timeout(timeout, close).await;
    }
}

impl Drop for Producer {
    fn drop(&mut self) {
        self.sender.abort();
    }
}
