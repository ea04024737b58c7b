//! The share consumer: its polls and its acknowledgements.

use std::fmt;
use std::time::Duration;

use bytes::Bytes;
use klamm_client_core::consumer::ConsumedRecord;
use klamm_client_core::share::AcquiredRecord;
use tokio::time::Instant;

use super::Acknowledgement;
use super::member::ShareMember;
use crate::config::Config;
use crate::consuming::convert::{convert, convert_intercepted};
use crate::error::{Error, ErrorKind, Result};
use crate::record::ConsumerRecord;
use crate::serialize::{Deserializer, Standard};

/// Maximum time for which a consumer waits for a schema without attending to its group.
const LOOKUP_WAIT: Duration = Duration::from_millis(250);

/// Reads topics as a queue. The members of a share group get different records of the same partitions, so there can be more
/// members than partitions. It needs Klamm, or Kafka 4.1 or newer.
///
/// Each record is locked for its consumer, by default for 30 seconds, and is delivered again unless it is accepted or rejected
/// in this time. The next poll or commit accepts the records that have no [`acknowledgement`](ShareConsumer::acknowledge). With
/// `share.acknowledgement.mode=explicit` they stay locked instead, so the application can poll while it works on them.
///
/// The group's settings, not the consumer's, decide where it starts (`share.auto.offset.reset`, by default at the end), the
/// duration of locks, and the number of deliveries. For slow work, set `share.acquire.mode=record_limit`, and
/// `max.poll.records` to a number that the application finishes within one lock.
///
/// When the consumer is dropped, a background task closes it. Prefer [`close`](ShareConsumer::close).
///
/// ```
/// # async fn send(mail: Option<&str>) -> std::io::Result<()> { Ok(()) }
/// # async fn example(config: klamm_client::Config) -> klamm_client::Result<()> {
/// use klamm_client::{Acknowledgement, ErrorKind, ShareConsumer};
///
/// let mut consumer = ShareConsumer::<String, String>::new(&config.set("group.id", "mailers"))?;
/// consumer.subscribe(["mails"])?;
/// loop {
///     match consumer.recv().await {
///         Ok(mail) if send(mail.value.as_deref()).await.is_ok() => {}
///         Ok(mail) => consumer.acknowledge(&mail, Acknowledgement::Release)?,
///         Err(error) if error.kind() == ErrorKind::Acknowledgement => eprintln!("may be sent twice: {error}"),
///         Err(error) => return Err(error),
///     }
/// }
/// # Ok(()) }
/// ```
pub struct ShareConsumer<K = Bytes, V = Bytes> {
    member: ShareMember,
    keys: Box<dyn Deserializer<K>>,
    values: Box<dyn Deserializer<V>>,
    /// A record that waits for its schema, before and after the interceptors.
    waiting: Option<Box<[ConsumedRecord; 2]>>,
}

impl<K: 'static, V: 'static> ShareConsumer<K, V> {
    /// A consumer of types that [`Standard`] deserializes. It connects with the first poll.
    ///
    /// # Errors
    /// `group.id` is missing, a setting is invalid or only for other consumers, or the caller is outside a tokio runtime.
    ///
    /// ```
    /// # fn example(config: klamm_client::Config) -> klamm_client::Result<()> {
    /// let consumer = klamm_client::ShareConsumer::<String, Vec<u8>>::new(&config.set("group.id", "workers"))?;
    /// # Ok(()) }
    /// ```
    pub fn new(config: &Config) -> Result<Self>
    where
        Standard: Deserializer<K> + Deserializer<V>,
    {
        ShareConsumer::with_deserializers(config, Standard, Standard)
    }

    /// As [`ShareConsumer::new`], with other deserializers.
    ///
    /// # Errors
    /// As [`ShareConsumer::new`].
    ///
    /// ```
    /// # fn example(config: klamm_client::Config) -> klamm_client::Result<()> {
    /// use klamm_client::{Json, ShareConsumer, Standard};
    ///
    /// let consumer = ShareConsumer::<String, Vec<f64>>::with_deserializers(&config, Standard, Json)?;
    /// # Ok(()) }
    /// ```
    pub fn with_deserializers(
        config: &Config,
        keys: impl Deserializer<K>,
        values: impl Deserializer<V>,
    ) -> Result<Self> {
        let member = ShareMember::new(config)?;
        Ok(ShareConsumer { member, keys: Box::new(keys), values: Box::new(values), waiting: None })
    }

    /// Returns the next record, however long that takes.
    ///
    /// # Errors
    /// As [`poll`](ShareConsumer::poll).
    ///
    /// # Cancel safety
    /// If the future is dropped, no record is lost. It can be a branch of `select!`.
    ///
    /// ```
    /// # async fn example(consumer: &mut klamm_client::ShareConsumer<String, String>) -> klamm_client::Result<()> {
    /// let job = consumer.recv().await?;
    /// println!("attempt {:?} of {:?}", job.delivery_count, job.value);
    /// # Ok(()) }
    /// ```
    pub async fn recv(&mut self) -> Result<ConsumerRecord<K, V>> {
        loop {
            if let Some(record) = self.receive(1, Duration::MAX).await?.pop() {
                return Ok(record);
            }
        }
    }

    /// Returns at most `max.poll.records`, as soon as there are any; none after `timeout`. It also sends acknowledgements.
    ///
    /// # Errors
    /// The consumer can continue after each error.
    /// - [`ErrorKind::Acknowledgement`]: earlier acknowledgements have failed.
    /// - [`ErrorKind::Deserialization`], [`ErrorKind::Corrupt`]: a record cannot be read. It is released.
    /// - The consumer has no subscription, or the cluster has refused it, for example because the group is of another kind.
    ///
    /// # Cancel safety
    /// If the future is dropped, no record is lost.
    ///
    /// ```
    /// # async fn example(consumer: &mut klamm_client::ShareConsumer<String, String>) -> klamm_client::Result<()> {
    /// for job in consumer.poll(std::time::Duration::from_secs(1)).await? {
    ///     println!("{:?}", job.value);
    /// }
    /// # Ok(()) }
    /// ```
    pub async fn poll(&mut self, timeout: Duration) -> Result<Vec<ConsumerRecord<K, V>>> {
        self.receive(self.member.engine.options().max_poll_records, timeout).await
    }

    async fn receive(&mut self, max: usize, timeout: Duration) -> Result<Vec<ConsumerRecord<K, V>>> {
        let mut records = Vec::new();
        let started = Instant::now();
        let mut left = timeout;
        while self.member.wait(left).await? {
            // After other records, the next poll returns the error.
            let Some(error) = self.take(max, &mut records).filter(|_| records.is_empty()) else { break };
            let looked_up =
                Box::pin(error.await_lookup(timeout.saturating_sub(started.elapsed()).min(LOOKUP_WAIT)));
            if let Err(error) = looked_up.await {
                // A fault of the Schema Registry is not the record's, so the record stays the next one.
                if error.kind() == ErrorKind::Deserialization {
                    self.member.engine.release_next();
                }
                return Err(error);
            }
            left = timeout.saturating_sub(started.elapsed());
            if left.is_zero() {
                break;
            }
        }
        Ok(records)
    }

    /// Converts records until one fails, which stays the next one.
    fn take(&mut self, max: usize, records: &mut Vec<ConsumerRecord<K, V>>) -> Option<Error> {
        let ShareMember { engine, interceptors, .. } = &mut self.member;
        let mut failure = None;
        engine.take(max, &mut |AcquiredRecord { record, delivery_count }| {
            let converted = match interceptors.is_empty() {
                true => convert(record, &*self.keys, &*self.values),
                false => {
                    // Acknowledgements name a record by its position, so interceptors cannot change that.
                    let partition = record.partition.clone();
                    let offset = record.offset;
                    convert_intercepted(record, &*self.keys, &*self.values, interceptors, &mut self.waiting)
                        .map(|converted| ConsumerRecord { partition, offset, ..converted })
                }
            };
            let counted =
                |record| ConsumerRecord { delivery_count: u16::try_from(delivery_count).ok(), ..record };
            let (record, error) = *converted.map(|record| records.push(counted(record))).err()?;
            failure = Some(error);
            Some(AcquiredRecord { record, delivery_count })
        });
        failure
    }
}

impl<K, V> ShareConsumer<K, V> {
    /// Sets the topics to read. The consumer joins its group with the next poll.
    ///
    /// # Errors
    /// There is no topic.
    ///
    /// ```
    /// # fn example(consumer: &mut klamm_client::ShareConsumer<String, String>) -> klamm_client::Result<()> {
    /// consumer.subscribe(["mails", "urgent-mails"])?;
    /// # Ok(()) }
    /// ```
    pub fn subscribe(&mut self, topics: impl IntoIterator<Item = impl Into<String>>) -> Result<()> {
        self.member.subscribe(topics.into_iter().map(Into::into).collect())
    }

    /// Notes what happens to a record. The next poll, [`commit`](ShareConsumer::commit) or [`close`](ShareConsumer::close)
    /// sends it, and one of them returns the error if the broker refuses it.
    ///
    /// # Errors
    /// The record is acknowledged already, or is not of this consumer.
    ///
    /// ```
    /// # async fn example(consumer: &mut klamm_client::ShareConsumer<String, String>) -> klamm_client::Result<()> {
    /// let job = consumer.recv().await?;
    /// if job.value.is_none() {
    ///     consumer.acknowledge(&job, klamm_client::Acknowledgement::Reject)?;
    /// }
    /// # Ok(()) }
    /// ```
    pub fn acknowledge(&mut self, record: &ConsumerRecord<K, V>, how: Acknowledgement) -> Result<()> {
        self.member.acknowledge(&record.partition, record.offset, how)
    }

    /// Sends the acknowledgements, and waits until the brokers have stored them.
    ///
    /// # Errors
    /// [`ErrorKind::Acknowledgement`]: some have failed. Their records may be delivered again.
    ///
    /// # Cancel safety
    /// If the future is dropped, a later call returns the result.
    ///
    /// ```
    /// # async fn example(consumer: &mut klamm_client::ShareConsumer<String, String>) -> klamm_client::Result<()> {
    /// let job = consumer.recv().await?;
    /// consumer.acknowledge(&job, klamm_client::Acknowledgement::Accept)?;
    /// consumer.commit().await?;
    /// # Ok(()) }
    /// ```
    pub async fn commit(&mut self) -> Result<()> {
        self.member.engine.commit().await;
        self.member.check_acknowledgements()
    }

    /// Sends the acknowledgements, releases all other records, and leaves the group. It accepts no record implicitly: call
    /// [`commit`](ShareConsumer::commit) first if the last ones are processed.
    ///
    /// # Errors
    /// Acknowledgements or leaving have failed.
    ///
    /// # Cancel safety
    /// If the future is dropped, a background task continues.
    ///
    /// ```
    /// # async fn example(mut consumer: klamm_client::ShareConsumer<String, String>) -> klamm_client::Result<()> {
    /// consumer.commit().await?;
    /// consumer.close().await?;
    /// # Ok(()) }
    /// ```
    pub async fn close(mut self) -> Result<()> {
        self.member.close().await
    }
}

impl<K, V> fmt::Debug for ShareConsumer<K, V> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("ShareConsumer").field(&self.member.client).finish()
    }
}
