//! Follows a compacted topic, and writes to it (Kafka: `KafkaBasedLog`).

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicI64, Ordering};
use std::time::Duration;

use bytes::Bytes;
use klamm_base::TopicPartition;
use klamm_client_core::consumer::{IsolationLevel, OffsetSpec, list_offsets};
use klamm_client_core::runtime::BoxFuture;
use klamm_client_core::{ClientFault, Cluster, HeaderRef, Producer};
use klamm_connect_api::Failure;
use tokio::runtime::Handle;
use tokio::sync::{mpsc, oneshot};
use tokio::time::timeout;

use super::access::{Access, InternalTopic};
pub use super::reader::OnRecord;
use super::reader::{Reader, Waiter};
use super::writer::{self, Write};
use crate::config::clients::ClientProperties;
use crate::config::worker::WorkerConfig;
use crate::errors::kinds::{produce_failure, request_failure, unskippable};

/// Maximum time for reading a topic from its beginning, or for waiting until an open transaction has timed out.
pub(crate) const READ_TIMEOUT: Duration = Duration::from_secs(300);

/// Maximum number of calls whose records the producer does not have yet.
const QUEUED_WRITES_MAX: usize = 10_000;

const RETRY_PAUSE: Duration = Duration::from_millis(100);

/// A compacted topic that is being read. It survives outages, and stops when its last clone is dropped.
///
/// Its tasks run on the runtime that has started it; its functions can be called on any other.
#[derive(Clone)]
pub struct Follower(Arc<Shared>);

struct Shared {
    topic: String,
    cluster: Cluster,
    /// The consumer's properties, which are kept only to hide their secrets in messages.
    properties: ClientProperties,
    producer: ClientProperties,
    runtime: Handle,
    /// The reader's position in partition 0.
    position: Arc<AtomicI64>,
    waiters: mpsc::UnboundedSender<Waiter>,
    writes: mpsc::Sender<Write>,
}

impl Follower {
    /// Creates or checks the topic, and reads its committed records up to its end. It is created only if both `may_create` and
    /// `internal.topics.automatic.creation.enable` allow it.
    ///
    /// # Errors
    /// Transient if no broker answers; fatal if the topic is missing or unsuitable, or access is refused.
    pub fn start(
        config: &WorkerConfig,
        topic: InternalTopic,
        may_create: bool,
        on_record: OnRecord,
    ) -> BoxFuture<'static, Result<Follower, Failure>> {
        let mut access = Access::new(config, topic);
        access.may_create &= may_create;
        let secrets = config.secrets.clone();
        Box::pin(async move {
            let follower =
                Follower::open(access, on_record).await.map_err(|failure| secrets.hide_in(failure))?;
            follower.read_to_end(READ_TIMEOUT).await.map_err(|failure| secrets.hide_in(failure))?;
            Ok(follower)
        })
    }

    /// Like [`Follower::start`], but does not wait for the end of the topic.
    pub(crate) fn open(access: Access, on_record: OnRecord) -> BoxFuture<'static, Result<Follower, Failure>> {
        Box::pin(async move {
            let cluster = access.admin.admin()?;
            access.prepare(&cluster).await?;
            let properties = access.consumer.without("group.id").with(&[
                ("enable.auto.commit", "false"),
                ("isolation.level", "read_committed"),
                ("auto.offset.reset", "earliest"),
                ("allow.auto.create.topics", "false"),
            ]);
            let (consumer, _) = properties.consumer()?;
            let producer = access.producer;
            let topic = access.topic.name;
            let position = Arc::new(AtomicI64::new(0));
            let (waiters, arrivals) = mpsc::unbounded_channel();
            let (writes, queue) = mpsc::channel(QUEUED_WRITES_MAX);
            let reader = Reader {
                topic: topic.clone(),
                consumer,
                properties: properties.clone(),
                on_record,
                position: position.clone(),
                waiters: Vec::new(),
            };
            tokio::spawn(reader.run(arrivals));
            tokio::spawn(writer::run(topic.clone(), start_producer(&producer)?, queue));
            let shared = Shared {
                topic,
                cluster,
                properties,
                producer,
                runtime: Handle::current(),
                position,
                waiters,
                writes,
            };
            Ok(Follower(Arc::new(shared)))
        })
    }

    pub fn topic(&self) -> &str {
        &self.0.topic
    }

    /// The offset of the next record in partition 0, also after markers of transactions.
    pub fn position(&self) -> i64 {
        self.0.position.load(Ordering::Acquire)
    }

    /// Waits until the callback has got all records before the current high watermarks. So it waits for open transactions.
    ///
    /// # Errors
    /// Transient after `limit`; fatal if access is refused.
    pub fn read_to_end(&self, limit: Duration) -> BoxFuture<'static, Result<(), Failure>> {
        let shared = self.0.clone();
        let spawned = self.0.clone();
        // A connection is driven by the runtime that has opened it, so the requests are made there.
        let reading = self.0.runtime.spawn(async move { timeout(limit, spawned.read_to_end()).await });
        Box::pin(async move {
            let read = match reading.await {
                Ok(Ok(read)) => read,
                Ok(Err(_)) => Err(shared.timed_out(limit)),
                Err(_) => Err(ended()),
            };
            read.map_err(|failure| shared.failed("read the end of", failure))
        })
    }

    /// Queues keys and values at once, after those of earlier calls. The future waits for their acknowledgements, and may be
    /// dropped.
    ///
    /// # Errors
    /// Transient after the producer's `delivery.timeout.ms`, or if the queue is full; fatal if the broker refuses them.
    pub fn write(&self, records: Vec<(Bytes, Option<Bytes>)>) -> BoxFuture<'static, Result<(), Failure>> {
        let shared = self.0.clone();
        let (done, result) = oneshot::channel();
        let is_queued = shared.writes.try_send(Write { records, done }).is_ok();
        Box::pin(async move {
            let written = match result.await {
                Ok(written) => written.map_err(|fault| unskippable(produce_failure(&fault))),
                Err(_) if is_queued => Err(ended()),
                Err(_) => Err(Failure::transient("too many records are waiting for a broker")),
            };
            written.map_err(|failure| shared.failed("write to", failure))
        })
    }

    /// A producer for [`Follower::write_with`], on the caller's runtime. Dropping it discards the records that it has not sent.
    pub(crate) fn new_producer(&self) -> Result<Producer, Failure> {
        start_producer(&self.0.producer)
    }

    /// As [`Follower::write`], in no order with the writes of other producers. Each record gets the `headers`.
    pub(crate) async fn write_with(
        &self,
        producer: &Producer,
        records: Vec<(Bytes, Option<Bytes>)>,
        headers: &[HeaderRef<'_>],
    ) -> Result<(), Failure> {
        let sent = writer::send(&self.0.topic, producer, records, headers).await;
        let written = writer::acknowledged(sent).await;
        written.map_err(|fault| self.0.failed("write to", unskippable(produce_failure(&fault))))
    }

    /// Waits until all earlier writes have a result, at most for `limit`.
    pub fn flush(&self, limit: Duration) -> BoxFuture<'static, ()> {
        let flushed = self.write(Vec::new());
        Box::pin(async move { drop(timeout(limit, flushed).await) })
    }
}

impl Shared {
    async fn read_to_end(&self) -> Result<(), Failure> {
        let ends = loop {
            match self.high_watermarks().await {
                Ok(ends) => break ends,
                Err(fault) if fault.is_retriable() => tokio::time::sleep(RETRY_PAUSE).await,
                Err(fault) => return Err(request_failure(&fault)),
            }
        };
        let (done, result) = oneshot::channel();
        self.waiters.send(Waiter { ends, done }).map_err(|_| ended())?;
        result.await.unwrap_or_else(|_| Err(ended()))
    }

    async fn high_watermarks(&self) -> Result<Vec<(TopicPartition, i64)>, ClientFault> {
        let mut wanted = BTreeMap::new();
        let may_create = false;
        for leader in &self.cluster.topic(&self.topic, may_create).await?.partitions {
            wanted.insert(TopicPartition::new(self.topic.as_str(), leader.index), OffsetSpec::Latest);
        }
        // With `read_committed`, the answer would be the last stable offsets, before any open transaction.
        let found = list_offsets(&self.cluster, &wanted, IsolationLevel::ReadUncommitted).await;
        found.into_iter().map(|(partition, found)| Ok((partition, found?.offset))).collect()
    }

    /// The failure after a timeout. If no broker can be reached, it says why.
    fn timed_out(&self, limit: Duration) -> Failure {
        let cause = self.cluster.unreachable().map(|fault| format!(": {fault}")).unwrap_or_default();
        Failure::transient(format!("no result in {} ms{cause}", limit.as_millis()))
    }

    /// Adds what was being done to a failure, and hides the secrets in it.
    fn failed(&self, verb: &str, failure: Failure) -> Failure {
        let message = self.properties.hide(&format!("cannot {verb} the topic {}: {failure}", self.topic));
        Failure { kind: failure.kind, message }
    }
}

fn start_producer(properties: &ClientProperties) -> Result<Producer, Failure> {
    let (cluster, mut options) = properties.producer()?;
    options.create_topics = false;
    Ok(Producer::start(cluster, options))
}

fn ended() -> Failure {
    Failure::fatal("the task that follows it has ended")
}
