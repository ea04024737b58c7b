//! The consumer: its subscription and its polls.

use std::collections::BTreeSet;
use std::fmt;
use std::time::Duration;

use bytes::Bytes;
use klamm_client_core::TopicPartition;
use klamm_client_core::consumer::ConsumedRecord;
use klamm_client_core::group::Subscription;
use tokio::time::Instant;

use super::convert::{convert, convert_intercepted};
use super::listener::{self, RebalanceListener};
use super::reader::Reader;
use crate::client::Monitor;
use crate::config::Config;
use crate::error::{Error, ErrorKind, Result};
use crate::record::ConsumerRecord;
use crate::serialize::{Deserializer, Standard};
use crate::statistics::Statistics;

/// Maximum time for which a consumer waits for a schema without attending to its group.
const LOOKUP_WAIT: Duration = Duration::from_millis(250);

/// Reads records with keys of type `K` and values of type `V`: as a member of a group after
/// [`subscribe`](KafkaConsumer::subscribe), or from given partitions after [`assign`](KafkaConsumer::assign).
///
/// By default, a record counts as processed when the application polls again, and is committed up to five seconds later. A
/// thread of this library sends the heartbeats, so the application may compute or block for `max.poll.interval.ms` between
/// polls.
///
/// When the consumer is dropped, a background task leaves the group, without a commit. Prefer
/// [`close`](KafkaConsumer::close).
///
/// ```
/// # async fn example(config: klamm_client::Config) -> klamm_client::Result<()> {
/// let config = config.set("group.id", "billing").set("auto.offset.reset", "earliest");
/// let mut consumer = klamm_client::KafkaConsumer::<String, i64>::new(&config)?;
/// consumer.subscribe(["payments"])?;
/// loop {
///     let record = consumer.recv().await?;
///     println!("{:?} has paid {:?}", record.key, record.value);
/// }
/// # Ok(()) }
/// ```
pub struct KafkaConsumer<K = Bytes, V = Bytes> {
    pub(crate) reader: Reader,
    keys: Box<dyn Deserializer<K>>,
    values: Box<dyn Deserializer<V>>,
    /// A record that waits for its schema, before and after the interceptors.
    waiting: Option<Box<[ConsumedRecord; 2]>>,
}

impl<K: 'static, V: 'static> KafkaConsumer<K, V> {
    /// A consumer of types that [`Standard`] deserializes. It connects with the first poll.
    ///
    /// # Errors
    /// A setting is invalid, or the caller is outside a tokio runtime.
    pub fn new(config: &Config) -> Result<Self>
    where
        Standard: Deserializer<K> + Deserializer<V>,
    {
        KafkaConsumer::with_deserializers(config, Standard, Standard)
    }

    /// As [`KafkaConsumer::new`], with other deserializers.
    ///
    /// # Errors
    /// As [`KafkaConsumer::new`].
    ///
    /// ```
    /// # fn example(config: klamm_client::Config) -> klamm_client::Result<()> {
    /// use klamm_client::{Json, KafkaConsumer, Standard};
    ///
    /// let consumer = KafkaConsumer::<String, Vec<f64>>::with_deserializers(&config, Standard, Json)?;
    /// # Ok(()) }
    /// ```
    pub fn with_deserializers(
        config: &Config,
        keys: impl Deserializer<K>,
        values: impl Deserializer<V>,
    ) -> Result<Self> {
        Ok(KafkaConsumer {
            reader: Reader::new(config)?,
            keys: Box::new(keys),
            values: Box::new(values),
            waiting: None,
        })
    }

    /// Returns the next record, however long that takes.
    ///
    /// # Errors
    /// As [`poll`](KafkaConsumer::poll).
    ///
    /// # Cancel safety
    /// If the future is dropped, no record is lost. It can be a branch of `select!`.
    ///
    /// ```
    /// # async fn example(consumer: &mut klamm_client::KafkaConsumer<String, String>) -> klamm_client::Result<()> {
    /// tokio::select! {
    ///     record = consumer.recv() => println!("{:?}", record?.value),
    ///     _ = tokio::signal::ctrl_c() => println!("stopping"),
    /// }
    /// # Ok(()) }
    /// ```
    pub async fn recv(&mut self) -> Result<ConsumerRecord<K, V>> {
        let mut found = None;
        let mut must_wait = self.reader.is_due();
        loop {
            if must_wait {
                self.reader.wait(Duration::MAX).await?;
            }
            if let Err(error) = self.take(1, |record| found = Some(record)) {
                Box::pin(error.await_lookup(LOOKUP_WAIT)).await?;
            }
            if let Some(record) = found {
                return Ok(record);
            }
            must_wait = true;
        }
    }

    /// Returns the records that have arrived, at most `max.poll.records`, or waits for the first ones. After `timeout` the
    /// result is empty, which does not mean that the partitions are at their ends: see [`lag`](KafkaConsumer::lag).
    ///
    /// # Errors
    /// Only those that waiting cannot solve: a denied topic or group, a record that cannot be deserialized, a position that does
    /// not exist with `auto.offset.reset=none`, an error of the listener. Unreachable brokers are tried again without limit,
    /// but an unreachable Schema Registry gives a retriable error, and the consumer stays at the record.
    /// The consumer can be polled again unless the error [is fatal](Error::is_fatal).
    ///
    /// # Cancel safety
    /// If the future is dropped, no record is lost. It can be a branch of `select!`.
    ///
    /// ```
    /// # async fn example(consumer: &mut klamm_client::KafkaConsumer<String, String>) -> klamm_client::Result<()> {
    /// for record in consumer.poll(std::time::Duration::from_secs(1)).await? {
    ///     println!("{:?}", record.value);
    /// }
    /// # Ok(()) }
    /// ```
    pub async fn poll(&mut self, timeout: Duration) -> Result<Vec<ConsumerRecord<K, V>>> {
        let mut records = Vec::new();
        let started = Instant::now();
        let mut left = timeout;
        while self.reader.wait(left).await? {
            let taken = self.take(self.reader.max_poll_records(), |record| records.push(record));
            // After other records, the next poll returns the error.
            let Some(error) = taken.err().filter(|_| records.is_empty()) else { break };
            Box::pin(error.await_lookup(timeout.saturating_sub(started.elapsed()).min(LOOKUP_WAIT))).await?;
            left = timeout.saturating_sub(started.elapsed());
            if left.is_zero() {
                break;
            }
        }
        Ok(records)
    }

    /// Passes on up to `max` records that have arrived, until one cannot be deserialized.
    fn take(&mut self, max: usize, mut accept: impl FnMut(ConsumerRecord<K, V>)) -> Result<()> {
        let Reader { engine, interceptors, .. } = &mut self.reader;
        let mut result = Ok(());
        engine.take(max, |raw| {
            let converted = match interceptors.is_empty() {
                true => convert(raw, &*self.keys, &*self.values),
                false => {
                    convert_intercepted(raw, &*self.keys, &*self.values, interceptors, &mut self.waiting)
                }
            };
            let (raw, error) = *converted.map(&mut accept).err()?;
            result = Err(error);
            Some(raw)
        });
        result
    }
}

impl<K, V> KafkaConsumer<K, V> {
    /// Joins the group `group.id` with the next poll, to read a share of these topics. Another call replaces the topics.
    ///
    /// # Errors
    /// There is no `group.id`, the list is empty, or partitions were assigned.
    ///
    /// ```
    /// # fn example(consumer: &mut klamm_client::KafkaConsumer<String, String>) -> klamm_client::Result<()> {
    /// consumer.subscribe(["orders", "payments"])?;
    /// # Ok(()) }
    /// ```
    pub fn subscribe(&mut self, topics: impl IntoIterator<Item = impl Into<String>>) -> Result<()> {
        let topics: BTreeSet<String> = topics.into_iter().map(Into::into).collect();
        if topics.is_empty() {
            return Err(Error::new(ErrorKind::Usage, "cannot subscribe to no topics; call unsubscribe"));
        }
        self.reader.subscribe(Subscription::Topics(topics))
    }

    /// Subscribes to all topics whose names the function accepts. New ones are found within `metadata.max.age.ms`.
    ///
    /// # Errors
    /// As [`subscribe`](KafkaConsumer::subscribe).
    ///
    /// ```
    /// # fn example(consumer: &mut klamm_client::KafkaConsumer<String, String>) -> klamm_client::Result<()> {
    /// consumer.subscribe_matching(|topic| topic.starts_with("orders."))?;
    /// # Ok(()) }
    /// ```
    pub fn subscribe_matching(
        &mut self,
        accepts: impl Fn(&str) -> bool + Send + Sync + 'static,
    ) -> Result<()> {
        self.reader.subscribe(Subscription::Matching(Box::new(accepts)))
    }

    /// Subscribes to all topics whose whole names match a regular expression, which the broker evaluates as RE2 does.
    ///
    /// # Errors
    /// As [`subscribe`](KafkaConsumer::subscribe), and without `group.protocol=consumer`.
    ///
    /// ```
    /// # fn example(consumer: &mut klamm_client::KafkaConsumer<String, String>) -> klamm_client::Result<()> {
    /// consumer.subscribe_regex(r"orders\..*")?;
    /// # Ok(()) }
    /// ```
    pub fn subscribe_regex(&mut self, pattern: impl Into<String>) -> Result<()> {
        self.reader.subscribe(Subscription::Regex(pattern.into()))
    }

    /// Reads these partitions and no others, without joining a group. New ones begin at the offsets that `group.id` has
    /// committed, if it is set, and otherwise as `auto.offset.reset` says, unless [`seek`](KafkaConsumer::seek) follows.
    ///
    /// # Errors
    /// The consumer is subscribed.
    ///
    /// ```
    /// # fn example(consumer: &mut klamm_client::KafkaConsumer<String, String>) -> klamm_client::Result<()> {
    /// let partition = klamm_client::TopicPartition::new("orders", 0);
    /// consumer.assign([partition.clone()])?;
    /// consumer.seek(&partition, klamm_client::Offset::At(17))?;
    /// # Ok(()) }
    /// ```
    pub fn assign(&mut self, partitions: impl IntoIterator<Item = TopicPartition>) -> Result<()> {
        self.reader.assign(partitions.into_iter().collect())
    }

    /// All partitions of a topic, sorted. The list is at most `metadata.max.age.ms` old. The topic is not created.
    ///
    /// # Errors
    /// The topic does not exist, or there is no response within `default.api.timeout.ms`.
    ///
    /// # Cancel safety
    /// It changes nothing, so the future can be dropped at any time.
    ///
    /// ```
    /// # async fn example(consumer: &mut klamm_client::KafkaConsumer<String, String>) -> klamm_client::Result<()> {
    /// let all = consumer.partitions_for("orders").await?;
    /// consumer.assign(all)?;
    /// # Ok(()) }
    /// ```
    pub async fn partitions_for(&self, topic: &str) -> Result<Vec<TopicPartition>> {
        let cluster = self.reader.client.cluster();
        let names = [topic.to_owned()].into();
        let failed = |fault| Error::of_request(fault).at_topic(topic);
        let mut partitions = Vec::new();
        for found in cluster.retry(|| cluster.topics(&names, false)).await.map_err(failed)?.into_values() {
            let found = found.map_err(failed)?;
            partitions.extend(found.partitions.iter().map(|known| TopicPartition::new(topic, known.index)));
        }
        Ok(partitions)
    }

    /// Calls this listener in all later rebalances.
    ///
    /// ```
    /// fn listen(consumer: &mut klamm_client::KafkaConsumer, listener: impl klamm_client::RebalanceListener) {
    ///     consumer.set_rebalance_listener(listener);
    /// }
    /// ```
    pub fn set_rebalance_listener(&mut self, listener: impl RebalanceListener) {
        self.reader.set_listener(listener::installer(listener, self.reader.failure.clone()));
    }

    /// Gives up all partitions: calls the listener, commits with `enable.auto.commit`, and leaves the group, so that other
    /// members continue at once. A member with a `group.instance.id` keeps its place until its session expires. Takes at most
    /// 30 seconds.
    ///
    /// # Errors
    /// The listener, the commit or the request to leave has failed. The consumer has no partitions in any case.
    ///
    /// # Cancel safety
    /// If the future is dropped, the consumer is still subscribed, and the function can be called again.
    pub async fn unsubscribe(&mut self) -> Result<()> {
        self.reader.unsubscribe().await
    }

    /// As [`unsubscribe`](KafkaConsumer::unsubscribe), and closes the connections.
    ///
    /// # Errors
    /// As [`unsubscribe`](KafkaConsumer::unsubscribe).
    ///
    /// # Cancel safety
    /// Dropping the future is the same as dropping the consumer: the last commit may be missing.
    pub async fn close(mut self) -> Result<()> {
        self.unsubscribe().await
    }

    /// The current counters and positions.
    pub fn statistics(&self) -> Statistics {
        Statistics { consumed: self.reader.consumed(), ..self.reader.client.statistics() }
    }

    /// A handle that reads the statistics while the consumer is in use.
    pub fn monitor(&self) -> Monitor {
        self.reader.client.monitor()
    }
}

impl<K, V> fmt::Debug for KafkaConsumer<K, V> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("KafkaConsumer").field(&self.reader.client).finish()
    }
}
