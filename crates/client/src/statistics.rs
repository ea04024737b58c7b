//! Counters of a client, its brokers and its partitions.

use std::time::Duration;

use klamm_client_core::TopicPartition;
use klamm_client_core::connection::traffic;

/// The state of a client at one moment. Counters only grow; compare two snapshots for rates.
///
/// ```
/// # fn example(consumer: &mut klamm_client::KafkaConsumer<String, String>) -> klamm_client::Result<()> {
/// let statistics = consumer.statistics();
/// let lag: i64 = statistics.consumed.iter().filter_map(|partition| partition.lag).sum();
/// println!("{lag} records behind, {} bytes received", statistics.traffic.bytes_received);
/// # Ok(()) }
/// ```
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Statistics {
    /// The kind of client: `producer`, `consumer` or `admin`.
    pub role: &'static str,
    /// The setting `client.id`.
    pub client_id: String,
    /// The traffic of all connections, including those to brokers that have left the cluster.
    pub traffic: Traffic,
    /// The statistics of each broker, sorted by address.
    pub brokers: Vec<BrokerStatistics>,
    /// Number of bytes of a producer's `buffer.memory` that are in use.
    pub buffered_bytes: usize,
    /// The partitions to which a producer has sent records.
    pub produced: Vec<ProducedPartition>,
    /// The partitions that are assigned to a consumer.
    pub consumed: Vec<ConsumedPartition>,
}

/// Totals of connections and requests.
///
/// ```
/// # fn example(statistics: klamm_client::Statistics) -> klamm_client::Result<()> {
/// let traffic = statistics.traffic;
/// let mean_latency = traffic.response_time.div_f64(traffic.responses.max(1) as f64);
/// # Ok(()) }
/// ```
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Traffic {
    /// Number of connections that were opened.
    pub connections: u64,
    /// Number of failed attempts to connect, including failed authentications.
    pub failed_connections: u64,
    /// Number of requests that were written.
    pub requests: u64,
    /// Number of responses that were read.
    pub responses: u64,
    /// Number of requests without a response in time.
    pub timeouts: u64,
    /// Size of the requests, without the overhead of TLS.
    pub bytes_sent: u64,
    /// Size of the responses, without the overhead of TLS.
    pub bytes_received: u64,
    /// Sum of the times from a request to its response. It includes the time for which brokers wait for records.
    pub response_time: Duration,
    /// Sum of the pauses that quotas have imposed.
    pub throttle_time: Duration,
}

impl Traffic {
    pub(crate) fn of(counted: traffic::Traffic) -> Traffic {
        Traffic {
            connections: counted.connections,
            failed_connections: counted.failed_connections,
            requests: counted.requests,
            responses: counted.responses,
            timeouts: counted.timeouts,
            bytes_sent: counted.bytes_sent,
            bytes_received: counted.bytes_received,
            response_time: counted.response_time,
            throttle_time: counted.throttle_time,
        }
    }
}

/// The traffic to one address.
///
/// ```
/// # fn example(statistics: klamm_client::Statistics) -> klamm_client::Result<()> {
/// for broker in statistics.brokers {
///     println!("{}: {} timeouts", broker.address, broker.traffic.timeouts);
/// }
/// # Ok(()) }
/// ```
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct BrokerStatistics {
    /// The broker's address, as `host:port`.
    pub address: String,
    /// The broker's id; `None` for a bootstrap address that no broker advertises.
    pub id: Option<i32>,
    /// The traffic of all connections to the address.
    pub traffic: Traffic,
}

/// A partition of a producer.
///
/// ```
/// # fn example(statistics: klamm_client::Statistics) -> klamm_client::Result<()> {
/// let failed: u64 = statistics.produced.iter().map(|partition| partition.failed_records).sum();
/// # Ok(()) }
/// ```
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct ProducedPartition {
    /// The topic and the index of the partition.
    pub partition: TopicPartition,
    /// Number of delivered records.
    pub records: u64,
    /// Number of delivered batches.
    pub batches: u64,
    /// Size of the delivered batches after compression.
    pub bytes: u64,
    /// Number of queued records that have failed.
    pub failed_records: u64,
    /// Number of times that a batch was sent again.
    pub retries: u64,
    /// Number of queued records without a result.
    pub pending_records: u64,
}

/// A partition of a consumer. Its counters begin with its assignment.
///
/// ```
/// # fn example(statistics: klamm_client::Statistics) -> klamm_client::Result<()> {
/// for consumed in statistics.consumed {
///     println!("{}: at {:?} of {:?}", consumed.partition, consumed.position, consumed.high_watermark);
/// }
/// # Ok(()) }
/// ```
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct ConsumedPartition {
    /// The topic and the index of the partition.
    pub partition: TopicPartition,
    /// Offset of the next record; `None` until it is known.
    pub position: Option<i64>,
    /// The end of the partition in the last response; `None` before the first one. It stays the same during a pause.
    pub high_watermark: Option<i64>,
    /// Number of offsets from the position to the end; with `read_committed`, to the first open transaction.
    pub lag: Option<i64>,
    /// Number of records that the application has received.
    pub records: u64,
    /// Size of the fetched batches.
    pub bytes: u64,
    /// Whether the application has paused it.
    pub is_paused: bool,
}
