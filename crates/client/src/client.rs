//! The part that producers, consumers and admin clients have in common: the cluster, the runtime, and statistics.

use std::fmt;
use std::sync::{Arc, Mutex, MutexGuard, OnceLock, PoisonError, Weak};

use klamm_client_core::producer::Counters;
use klamm_client_core::{Cluster, ClusterOptions, telemetry};
use tokio::runtime::Handle;
use tokio::task::AbortHandle;

use crate::config::Settings;
use crate::error::{Error, ErrorKind, Result};
use crate::statistics::{BrokerStatistics, ConsumedPartition, ProducedPartition, Statistics, Traffic};

pub struct Client {
    source: Arc<Source>,
    /// The runtime on which the client was created, which runs its background tasks.
    pub runtime: Handle,
    telemetry: Option<AbortHandle>,
}

/// Everything that statistics are read from.
struct Source {
    role: &'static str,
    cluster: Cluster,
    producer: OnceLock<Counters>,
    consumed: Mutex<Vec<ConsumedPartition>>,
}

impl Client {
    pub fn new(role: &'static str, options: ClusterOptions, settings: Settings) -> Result<Client> {
        let outside = |_| {
            Error::new(
                ErrorKind::Usage,
                format_args!("a {role} client must be created inside a tokio runtime"),
            )
        };
        let runtime = Handle::try_current().map_err(outside)?;
        let cluster = Cluster::with_connector(options, settings.security, settings.connector);
        let source =
            Arc::new(Source { role, cluster, producer: OnceLock::new(), consumed: Mutex::default() });
        let telemetry = settings.pushes_metrics.then(|| {
            let cluster = source.cluster.clone();
            let source = source.clone();
            runtime.spawn(telemetry::run(cluster, move || source.telemetry())).abort_handle()
        });
        Ok(Client { source, runtime, telemetry })
    }

    pub fn cluster(&self) -> &Cluster {
        &self.source.cluster
    }

    pub fn count_produced(&self, counters: Counters) {
        self.source.producer.get_or_init(|| counters);
    }

    pub fn set_consumed(&self, partitions: Vec<ConsumedPartition>) {
        *self.source.consumed() = partitions;
    }

    pub fn statistics(&self) -> Statistics {
        self.source.statistics()
    }

    pub fn monitor(&self) -> Monitor {
        Monitor(Arc::downgrade(&self.source))
    }
}

impl Drop for Client {
    fn drop(&mut self) {
        self.telemetry.iter().for_each(AbortHandle::abort);
    }
}

impl fmt::Debug for Client {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Client")
            .field("client_id", &self.cluster().options().connection.client_id)
            .finish_non_exhaustive()
    }
}

impl Source {
    fn consumed(&self) -> MutexGuard<'_, Vec<ConsumedPartition>> {
        self.consumed.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn statistics(&self) -> Statistics {
        let (total, each) = self.cluster.traffic();
        let producer = self.producer.get();
        let brokers = each.into_iter().map(|(address, id, traffic)| BrokerStatistics {
            address: address.to_string(),
            id,
            traffic: Traffic::of(traffic),
        });
        let produced =
            producer.into_iter().flat_map(Counters::partitions).map(|(partition, counts, pending)| {
                ProducedPartition {
                    partition,
                    records: counts.records,
                    batches: counts.batches,
                    bytes: counts.bytes,
                    failed_records: counts.failed_records,
                    retries: counts.retries,
                    pending_records: pending as u64,
                }
            });
        Statistics {
            role: self.role,
            client_id: self.cluster.options().connection.client_id.clone(),
            traffic: Traffic::of(total),
            brokers: brokers.collect(),
            buffered_bytes: producer.map_or(0, Counters::used_memory),
            produced: produced.collect(),
            consumed: self.consumed().clone(),
        }
    }

    fn telemetry(&self) -> Vec<telemetry::Metric> {
        let metrics = self.statistics().metrics().into_iter().map(|metric| telemetry::Metric {
            name: format!("org.apache.kafka.{}", metric.name),
            labels: metric.labels,
            value: metric.value,
            is_counter: metric.is_counter,
        });
        metrics.collect()
    }
}

/// Reads the statistics of a client from another task or thread. It does not keep the client alive.
///
/// ```
/// # fn example(consumer: &mut klamm_client::KafkaConsumer<String, String>) -> klamm_client::Result<()> {
/// let monitor = consumer.monitor();
/// std::thread::spawn(move || {
///     while let Some(statistics) = monitor.statistics() {
///         println!("{:?}", statistics.consumed);
///         std::thread::sleep(std::time::Duration::from_secs(10));
///     }
/// });
/// # Ok(()) }
/// ```
#[derive(Clone, Debug)]
pub struct Monitor(Weak<Source>);

impl Monitor {
    /// `None` once the client is gone. A consumer's partitions are updated while it polls, about once a second.
    ///
    /// ```
    /// # fn example(producer: &mut klamm_client::KafkaProducer<str, str>) -> klamm_client::Result<()> {
    /// let page = producer.monitor().statistics().map(|statistics| statistics.to_prometheus());
    /// # Ok(()) }
    /// ```
    pub fn statistics(&self) -> Option<Statistics> {
        self.0.upgrade().map(|source| source.statistics())
    }
}
