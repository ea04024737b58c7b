//! Options of a producer.

use std::time::Duration;

use klamm_records::Compression;

use crate::producer::partitioner::Partitioner;

/// When the leader responds.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Acks {
    /// The leader does not respond: a record counts as sent when it has been written to the connection.
    None = 0,
    /// The leader responds when it has appended the record.
    Leader = 1,
    /// The leader responds when all in-sync replicas have the record.
    All = -1,
}

/// Options of a producer. The defaults are those of Kafka's producer.
#[derive(Clone, Debug)]
pub struct ProducerOptions {
    pub acks: Acks,
    pub compression: Compression,
    /// Maximum time for which a batch waits for more records (Kafka: `linger.ms`).
    pub linger: Duration,
    /// Size at which a batch is closed; with compression, an estimate of its compressed size (Kafka: `batch.size`).
    pub batch_size: usize,
    /// Maximum size of all records without a result; [`Producer::send`] waits for free memory
    /// (Kafka: `buffer.memory`).
    pub buffer_memory: usize,
    /// Maximum time from `send` to the result, with all retries and waits (Kafka: `delivery.timeout.ms`, KIP-91).
    pub delivery_timeout: Duration,
    /// Maximum time for which [`Producer::send`] waits for metadata and memory (Kafka: `max.block.ms`).
    pub block_timeout: Duration,
    /// Maximum size of a record, and of a request (Kafka: `max.request.size`).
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
