//! The producer.

use std::borrow::Cow;
use std::fmt;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use klamm_client_core::producer::{OnDelivery, ProduceFault, Producer, RecordRef, SHARED_BYTES_MIN};
use klamm_client_core::{HeaderRef, Topic, properties};

use super::delivery::{Delivery, failure};
use super::dropped::DroppedProducer;
use crate::client::{Client, Monitor};
use crate::config::{self, Config};
use crate::error::{BoxError, Error, ErrorKind, Result};
use crate::extensions::interceptor::{Interceptor, OutgoingRecord};
use crate::extensions::partitioner::{Partitioner, Placement};
use crate::record::{Header, ProducerRecord, RecordMetadata};
use crate::serialize::{Serializer, Standard};
use crate::statistics::Statistics;

/// Sends records with keys of type `K` and values of type `V`, in batches. By default it retries for two minutes, and the
/// records of a partition are stored once and in the order in which they were queued.
///
/// Share one producer between tasks with an [`Arc`]. When it is dropped, a background task sends the queued records while the
/// runtime is running; [`close`](KafkaProducer::close) waits for them and returns errors.
///
/// ```
/// # async fn example(config: klamm_client::Config) -> klamm_client::Result<()> {
/// use klamm_client::{KafkaProducer, ProducerRecord};
///
/// let producer = KafkaProducer::<str, i64>::new(&config)?;
/// for (customer, cents) in [("customer-7", 250), ("customer-9", 1_999)] {
///     producer.enqueue(ProducerRecord::new("payments").key(customer).value(&cents)).await?;
/// }
/// producer.close().await?;
/// # Ok(()) }
/// ```
pub struct KafkaProducer<K: ?Sized = [u8], V: ?Sized = [u8]> {
    pub(super) engine: Engine,
    keys: Box<dyn Serializer<K>>,
    values: Box<dyn Serializer<V>>,
}

/// The part of a producer that does not depend on its types.
pub struct Engine {
    /// The engine's producer; `None` only while this one is dropped.
    producer: Option<Producer>,
    client: Client,
    is_transactional: bool,
    /// Maximum time until a record has its result, and a transaction is aborted after that.
    close_timeout: Duration,
    /// The value of `max.block.ms`.
    block_timeout: Duration,
    partitioner: Option<Arc<dyn Partitioner>>,
    interceptors: Vec<Arc<dyn Interceptor>>,
}

impl<K: ?Sized + 'static, V: ?Sized + 'static> KafkaProducer<K, V> {
    /// A producer of types that [`Standard`] serializes. It connects when the first record is sent.
    ///
    /// # Errors
    /// A setting is invalid, or the caller is outside a tokio runtime.
    pub fn new(config: &Config) -> Result<Self>
    where
        Standard: Serializer<K> + Serializer<V>,
    {
        KafkaProducer::with_serializers(config, Standard, Standard)
    }

    /// As [`KafkaProducer::new`], with other serializers.
    ///
    /// # Errors
    /// As [`KafkaProducer::new`].
    ///
    /// ```
    /// # fn example(config: klamm_client::Config) -> klamm_client::Result<()> {
    /// use klamm_client::{Json, KafkaProducer, Standard};
    ///
    /// let producer = KafkaProducer::<str, [f64]>::with_serializers(&config, Standard, Json)?;
    /// # Ok(()) }
    /// ```
    pub fn with_serializers(
        config: &Config,
        keys: impl Serializer<K>,
        values: impl Serializer<V>,
    ) -> Result<Self> {
        Ok(KafkaProducer { engine: Engine::start(config)?, keys: Box::new(keys), values: Box::new(values) })
    }

    /// Sends a record and waits until the cluster has stored it. That takes `linger.ms` and a round trip; to send many records
    /// from one task, use [`enqueue`](KafkaProducer::enqueue).
    ///
    /// # Errors
    /// Those of [`enqueue`](KafkaProducer::enqueue); the broker refuses the record; `delivery.timeout.ms` is over.
    ///
    /// # Cancel safety
    /// If the future is dropped, the record is sent once or not at all.
    ///
    /// ```
    /// # async fn example(producer: &mut klamm_client::KafkaProducer<str, str>) -> klamm_client::Result<()> {
    /// let sent = producer.send(klamm_client::ProducerRecord::new("words").value("hello")).await?;
    /// println!("offset {}", sent.offset);
    /// # Ok(()) }
    /// ```
    pub async fn send(&self, record: ProducerRecord<'_, K, V>) -> Result<RecordMetadata> {
        self.enqueue(record).await?.await
    }

    /// Copies a record into the batch of its partition; large values may be [shared](Serializer::share) instead. Waits only for the schema id and the metadata of a new topic, and
    /// while `buffer.memory` is full: at most `max.block.ms` for the id, and as long for the rest.
    ///
    /// # Errors
    /// The record cannot be serialized or is too large; the topic or partition does not exist; the wait has timed out.
    ///
    /// # Cancel safety
    /// If the future is dropped before it completes, the record is not queued.
    ///
    /// ```
    /// # async fn example(producer: &mut klamm_client::KafkaProducer<str, str>) -> klamm_client::Result<()> {
    /// for number in 0..1_000_000 {
    ///     producer.enqueue(klamm_client::ProducerRecord::new("numbers").value(&number.to_string())).await?;
    /// }
    /// producer.flush().await?;
    /// # Ok(()) }
    /// ```
    pub async fn enqueue(&self, record: ProducerRecord<'_, K, V>) -> Result<Delivery> {
        // Lets other tasks run now and then, among them the one that sends the batches.
        tokio::task::coop::consume_budget().await;
        let ProducerRecord { topic, partition, timestamp_ms, key, value: data, headers } = record;
        let serialize = || {
            let key = key.map(|key| self.keys.serialize_key(topic, key)).transpose();
            let key = key.map_err(|cause| unserializable(topic, "key", cause))?;
            let value = data.map(|data| self.values.serialize(topic, data)).transpose();
            Ok((key, value.map_err(|cause| unserializable(topic, "value", cause))?))
        };
        let (key, mut value) = match serialize() {
            Ok(both) => both,
            Err(error) => Box::pin(Error::repeat(error, self.engine.block_timeout, serialize)).await?,
        };
        // Spare capacity is freed, because `buffer.memory` counts only the length.
        let shared = match value.as_mut().filter(|value| value.len() >= SHARED_BYTES_MIN) {
            Some(Cow::Owned(bytes)) => Some(Bytes::from(std::mem::take(bytes).into_boxed_slice())),
            Some(Cow::Borrowed(_)) => data.and_then(|data| self.values.share(data)),
            None => None,
        };
        if self.engine.interceptors.is_empty() {
            let key = key.as_deref();
            let value = shared.as_deref().or(value.as_deref());
            let shared_value = shared.as_ref();
            let record = RecordRef { partition, timestamp_ms, key, value, shared_value, headers: &[] };
            return self.engine.enqueue(topic, record, &headers).await;
        }
        let owned = |bytes: Cow<'_, [u8]>| Bytes::from(bytes.into_owned());
        let key = key.map(owned);
        let value = shared.or_else(|| value.map(owned));
        let record = OutgoingRecord { topic: topic.to_owned(), partition, timestamp_ms, key, value, headers };
        Box::pin(self.engine.intercept(record)).await
    }

    /// Sends all queued records at once, and waits for their results. Records that other tasks queue later do not count.
    ///
    /// # Errors
    /// The first error of a record since the last flush, unless its [`Delivery`] has returned it.
    ///
    /// # Cancel safety
    /// If the future is dropped, the records are still sent, and the next flush returns the error.
    pub async fn flush(&self) -> Result<()> {
        self.engine.producer().flush().await;
        self.engine.check_records()
    }

    /// Sends all queued records, aborts an open transaction, and closes the connections.
    ///
    /// # Errors
    /// As [`flush`](KafkaProducer::flush).
    ///
    /// # Cancel safety
    /// Dropping the future is the same as dropping the producer.
    pub async fn close(self) -> Result<()> {
        self.engine.producer().finish(self.engine.close_timeout).await;
        self.engine.check_records()
    }

    /// The current counters.
    pub fn statistics(&self) -> Statistics {
        self.engine.client.statistics()
    }

    /// A handle that reads the statistics elsewhere.
    pub fn monitor(&self) -> Monitor {
        self.engine.client.monitor()
    }
}

impl<K: ?Sized, V: ?Sized> fmt::Debug for KafkaProducer<K, V> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("KafkaProducer").field(&self.engine.client).finish()
    }
}

#[cold]
fn unserializable(topic: &str, part: &str, cause: BoxError) -> Error {
    let doing = format_args!("cannot serialize the {part} of a record for topic {topic}");
    Error::of_serializer(ErrorKind::Serialization, doing, cause).at_topic(topic)
}

impl Engine {
    fn start(config: &Config) -> Result<Engine> {
        let mut settings = config.settings()?;
        let read = properties::producer(&settings.properties).map_err(Error::config)?;
        config::log(&read.notes);
        let partitioner = settings.partitioner.take();
        let interceptors = config.interceptors.clone();
        let client = Client::new("producer", read.cluster, settings)?;
        let mut options = read.producer;
        // A record for which the partitioner names no partition may go to any.
        options.ignore_keys |= partitioner.is_some();
        let is_transactional = options.transactional_id.is_some();
        let block_timeout = options.block_timeout;
        let close_timeout = options.delivery_timeout + client.cluster().options().connection.request_timeout;
        let producer = Producer::observed(client.cluster().clone(), options, on_delivery(&interceptors));
        client.count_produced(producer.counters());
        Ok(Engine {
            producer: Some(producer),
            client,
            is_transactional,
            close_timeout,
            block_timeout,
            partitioner,
            interceptors,
        })
    }

    fn producer(&self) -> &Producer {
        self.producer.as_ref().unwrap_or_else(|| unreachable!("only `drop` takes the producer"))
    }

    pub fn producer_mut(&mut self) -> &mut Producer {
        self.producer.as_mut().unwrap_or_else(|| unreachable!("only `drop` takes the producer"))
    }

    async fn intercept(&self, mut record: OutgoingRecord) -> Result<Delivery> {
        self.interceptors.iter().for_each(|interceptor| interceptor.on_send(&mut record));
        let OutgoingRecord { topic, partition, timestamp_ms, key, value, headers } = &record;
        let partition = *partition;
        let timestamp_ms = *timestamp_ms;
        let shared_value = value.as_ref();
        let key = key.as_deref();
        let value = value.as_deref();
        self.enqueue(
            topic,
            RecordRef { partition, timestamp_ms, key, value, shared_value, headers: &[] },
            headers,
        )
        .await
    }

    async fn enqueue(&self, topic: &str, record: RecordRef<'_>, headers: &[Header]) -> Result<Delivery> {
        let headers = headers
            .iter()
            .map(|header| HeaderRef { key: header.key.as_bytes(), value: header.value.as_deref() });
        let headers: Vec<HeaderRef<'_>> = headers.collect();
        let choose = |known: &Topic| {
            let partitions = i32::try_from(known.partitions.len()).unwrap_or(i32::MAX);
            self.partitioner.as_ref()?.partition(&Placement {
                topic,
                partitions,
                key: record.key,
                value: record.value,
            })
        };
        match self.producer().send_one(topic, RecordRef { headers: &headers, ..record }, choose).await {
            Ok(pending) => Ok(Delivery { pending, is_transactional: self.is_transactional }),
            Err(fault) => Err(self.refusal(topic, &fault)),
        }
    }

    #[cold]
    fn refusal(&self, topic: &str, fault: &ProduceFault) -> Error {
        let mut error = Error::of_record(fault).at_topic(topic).in_transaction(self.is_transactional);
        if let (ProduceFault::NoMetadata { .. }, Some(cause)) = (fault, self.client.cluster().unreachable()) {
            error = error.explained(cause);
        }
        error.context(format_args!("cannot send a record to topic {topic}"))
    }

    fn check_records(&self) -> Result<()> {
        let failed = self.producer().take_failure();
        failed.map_or(Ok(()), |(partition, fault)| {
            Err(failure(&partition, &fault).in_transaction(self.is_transactional))
        })
    }
}

impl Drop for Engine {
    fn drop(&mut self) {
        if let Some(producer) = self.producer.take() {
            self.client.runtime.spawn(DroppedProducer::new(producer).finish(self.close_timeout));
        }
    }
}

fn on_delivery(interceptors: &[Arc<dyn Interceptor>]) -> Option<OnDelivery> {
    let interceptors = Some(interceptors.to_vec()).filter(|all| !all.is_empty())?;
    Some(Arc::new(move |partition, result| {
        let result = result.map_err(|fault| failure(partition, fault));
        interceptors
            .iter()
            .for_each(|interceptor| interceptor.on_delivery(partition, result.as_ref().copied()));
    }))
}
