//! Records as they are sent and received.

use std::borrow::Borrow;

use bytes::Bytes;
use klamm_client_core::TopicPartition;

/// A header of a record. Several may have the same key.
///
/// ```
/// let header = klamm_client::Header::new("trace-id", "4bf92f35");
/// assert_eq!(header.value.as_deref(), Some(&b"4bf92f35"[..]));
/// ```
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Header {
    /// The header's key. In a received one, bytes that are not UTF-8 are replaced by U+FFFD.
    pub key: String,
    /// The value; `None` is Kafka's null.
    pub value: Option<Bytes>,
}

impl Header {
    /// A header with a copy of the value.
    ///
    /// ```
    /// let version = klamm_client::Header::new("version", 3_i32.to_be_bytes());
    /// ```
    pub fn new(key: impl Into<String>, value: impl AsRef<[u8]>) -> Header {
        Header { key: key.into(), value: Some(Bytes::copy_from_slice(value.as_ref())) }
    }
}

/// A record to be sent. It borrows topic, key and value, which the producer copies into a batch.
///
/// ```
/// # async fn example(producer: &mut klamm_client::KafkaProducer<str, str>) -> klamm_client::Result<()> {
/// use klamm_client::ProducerRecord;
///
/// let record = ProducerRecord::new("orders").key("customer-7").value("2 pears").header("source", "web");
/// producer.send(record).await?;
/// # Ok(()) }
/// ```
#[derive(Debug)]
#[must_use]
pub struct ProducerRecord<'a, K: ?Sized, V: ?Sized> {
    pub(crate) topic: &'a str,
    pub(crate) partition: Option<i32>,
    pub(crate) timestamp_ms: Option<i64>,
    pub(crate) key: Option<&'a K>,
    pub(crate) value: Option<&'a V>,
    pub(crate) headers: Vec<Header>,
}

impl<'a, K: ?Sized, V: ?Sized> ProducerRecord<'a, K, V> {
    /// A record without key and value. In a compacted topic, one without a value deletes its key.
    pub fn new(topic: &'a str) -> Self {
        ProducerRecord {
            topic,
            partition: None,
            timestamp_ms: None,
            key: None,
            value: None,
            headers: Vec::new(),
        }
    }

    /// Records with the same key go to the same partition, where they keep their order.
    ///
    /// ```
    /// # async fn example(producer: &mut klamm_client::KafkaProducer<str, str>) -> klamm_client::Result<()> {
    /// let id = format!("customer-{}", 7);
    /// producer.send(klamm_client::ProducerRecord::new("orders").key(&id)).await?;
    /// # Ok(()) }
    /// ```
    pub fn key<Q: Borrow<K> + ?Sized>(self, key: &'a Q) -> Self {
        self.optional_key(Some(key))
    }

    /// The contents of the record.
    ///
    /// ```
    /// # async fn example(producer: &mut klamm_client::KafkaProducer<str, str>) -> klamm_client::Result<()> {
    /// producer.send(klamm_client::ProducerRecord::new("orders").value("2 pears")).await?;
    /// # Ok(()) }
    /// ```
    pub fn value<Q: Borrow<V> + ?Sized>(self, value: &'a Q) -> Self {
        self.optional_value(Some(value))
    }

    /// As [`ProducerRecord::key`], for a key that may be null.
    ///
    /// ```
    /// # async fn example(producer: &mut klamm_client::KafkaProducer<str, str>,
    /// #     consumer: &mut klamm_client::KafkaConsumer<String, String>) -> klamm_client::Result<()> {
    /// let read = consumer.recv().await?;
    /// producer.send(klamm_client::ProducerRecord::new("keys").optional_key(read.key.as_ref())).await?;
    /// # Ok(()) }
    /// ```
    pub fn optional_key<Q: Borrow<K> + ?Sized>(self, key: Option<&'a Q>) -> Self {
        ProducerRecord { key: key.map(Borrow::borrow), ..self }
    }

    /// As [`ProducerRecord::value`], for a value that may be null.
    ///
    /// ```
    /// # async fn example(producer: &mut klamm_client::KafkaProducer<str, str>,
    /// #     consumer: &mut klamm_client::KafkaConsumer<String, String>) -> klamm_client::Result<()> {
    /// let read = consumer.recv().await?;
    /// producer.send(klamm_client::ProducerRecord::new("copy").optional_value(read.value.as_ref())).await?;
    /// # Ok(()) }
    /// ```
    pub fn optional_value<Q: Borrow<V> + ?Sized>(self, value: Option<&'a Q>) -> Self {
        ProducerRecord { value: value.map(Borrow::borrow), ..self }
    }

    /// Sends the record to this partition, whatever its key is.
    pub fn partition(self, partition: i32) -> Self {
        ProducerRecord { partition: Some(partition), ..self }
    }

    /// Milliseconds since 1970. The default is the time at which the record is queued.
    pub fn timestamp_ms(self, timestamp_ms: i64) -> Self {
        ProducerRecord { timestamp_ms: Some(timestamp_ms), ..self }
    }

    /// Adds a header.
    ///
    /// ```
    /// # async fn example(producer: &mut klamm_client::KafkaProducer<str, str>) -> klamm_client::Result<()> {
    /// producer.send(klamm_client::ProducerRecord::new("orders").header("source", "web")).await?;
    /// # Ok(()) }
    /// ```
    pub fn header(self, key: impl Into<String>, value: impl AsRef<[u8]>) -> Self {
        self.headers([Header::new(key, value)])
    }

    /// Adds several headers.
    ///
    /// ```
    /// # async fn example(producer: &mut klamm_client::KafkaProducer<str, str>,
    /// #     consumer: &mut klamm_client::KafkaConsumer<String, String>) -> klamm_client::Result<()> {
    /// let read = consumer.recv().await?;
    /// producer.send(klamm_client::ProducerRecord::new("copy").headers(read.headers)).await?;
    /// # Ok(()) }
    /// ```
    pub fn headers(mut self, headers: impl IntoIterator<Item = Header>) -> Self {
        self.headers.extend(headers);
        self
    }
}

impl<K: ?Sized, V: ?Sized> Clone for ProducerRecord<'_, K, V> {
    fn clone(&self) -> Self {
        ProducerRecord { headers: self.headers.clone(), ..*self }
    }
}

/// Where a record was stored.
///
/// ```
/// # async fn example(producer: &mut klamm_client::KafkaProducer<str, str>) -> klamm_client::Result<()> {
/// let sent = producer.send(klamm_client::ProducerRecord::new("orders").value("2 pears")).await?;
/// println!("partition {}, offset {}", sent.partition, sent.offset);
/// # Ok(()) }
/// ```
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct RecordMetadata {
    /// The index of the partition.
    pub partition: i32,
    /// -1 with `acks=0`, and if the broker recognised a repeated batch whose offset it no longer knows.
    pub offset: i64,
    /// The record's timestamp, or the broker's time in a topic with `LogAppendTime`.
    pub timestamp_ms: i64,
}

/// A received record.
///
/// ```
/// # async fn example(consumer: &mut klamm_client::KafkaConsumer<String, String>) -> klamm_client::Result<()> {
/// let record = consumer.recv().await?;
/// println!("{} at {}: {:?} = {:?}", record.partition, record.offset, record.key, record.value);
/// # Ok(()) }
/// ```
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct ConsumerRecord<K, V> {
    /// The record's topic and partition.
    pub partition: TopicPartition,
    /// The record's position in the partition. To continue after it, commit or seek `offset + 1`.
    pub offset: i64,
    /// Milliseconds since 1970; -1 for a record without a timestamp.
    pub timestamp_ms: i64,
    /// Whether the broker has set the timestamp, and not the producer.
    pub has_log_append_time: bool,
    /// The key; `None` is Kafka's null.
    pub key: Option<K>,
    /// The value; `None` is Kafka's null, which deletes the key in a compacted topic.
    pub value: Option<V>,
    /// The headers, in the order in which they were added.
    pub headers: Vec<Header>,
    /// Only from a [`ShareConsumer`](crate::ShareConsumer): the number of deliveries, including this one.
    pub delivery_count: Option<u16>,
}

impl<K, V> ConsumerRecord<K, V> {
    /// A record without timestamp and headers, for the tests of an application.
    ///
    /// ```
    /// use klamm_client::{ConsumerRecord, TopicPartition};
    ///
    /// let record = ConsumerRecord::new(TopicPartition::new("orders", 0), 17, Some("customer-7"), Some(2));
    /// assert_eq!(record.offset, 17);
    /// ```
    pub fn new(partition: TopicPartition, offset: i64, key: Option<K>, value: Option<V>) -> Self {
        ConsumerRecord {
            partition,
            offset,
            timestamp_ms: -1,
            has_log_append_time: false,
            key,
            value,
            headers: Vec::new(),
            delivery_count: None,
        }
    }

    /// The value of the last header with this key.
    pub fn header(&self, key: &str) -> Option<&[u8]> {
        self.headers.iter().rfind(|header| header.key == key)?.value.as_deref()
    }
}

impl ConsumerRecord<Bytes, Bytes> {
    /// Copies key and value. As [`Bytes`] they are slices of a response of up to `fetch.max.bytes`, all of which stays in
    /// memory as long as one of them does. Call this before you keep a few records for long. Other types are copies anyway.
    #[must_use]
    pub fn detach(self) -> Self {
        let copy = |bytes: Bytes| Bytes::copy_from_slice(&bytes);
        ConsumerRecord { key: self.key.map(copy), value: self.value.map(copy), ..self }
    }
}
