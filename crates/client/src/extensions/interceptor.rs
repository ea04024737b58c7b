//! Code that sees every record and commit.

use std::collections::BTreeMap;

use bytes::Bytes;
use klamm_client_core::TopicPartition;

use crate::error::Error;
use crate::record::{ConsumerRecord, Header};

/// Sees and changes the records of all producers and consumers of a [`Config`](crate::Config), for tracing, auditing or
/// encryption. Interceptors run in the order in which they were added. Their functions must not block.
///
/// ```
/// # fn example(config: klamm_client::Config) -> klamm_client::Result<()> {
/// use klamm_client::{Header, Interceptor, OutgoingRecord};
///
/// struct Origin;
///
/// impl Interceptor for Origin {
///     fn on_send(&self, record: &mut OutgoingRecord) {
///         record.headers.push(Header::new("origin", "billing"));
///     }
/// }
///
/// let config = config.interceptor(Origin);
/// # Ok(()) }
/// ```
#[expect(unused_variables, reason = "the names are documentation")]
pub trait Interceptor: Send + Sync + 'static {
    /// Called after the serializers and before the partitioner.
    fn on_send(&self, record: &mut OutgoingRecord) {}

    /// Called once for each queued record, with its offset or its error, before
    /// [`flush`](crate::KafkaProducer::flush) returns. The offset is -1 if the broker has sent none.
    fn on_delivery(&self, partition: &TopicPartition, result: Result<i64, &Error>) {}

    /// Called before the deserializers; after their failure, again with the next poll. Changes of partition and offset do not
    /// move the consumer.
    fn on_consume(&self, record: &mut ConsumerRecord<Bytes, Bytes>) {}

    /// Called after each commit of a consumer, automatic or not. Offsets in transactions do not count.
    fn on_commit(&self, offsets: &BTreeMap<TopicPartition, i64>) {}
}

/// A serialized record in [`Interceptor::on_send`].
///
/// ```
/// fn redirect(record: &mut klamm_client::OutgoingRecord) {
///     record.topic.insert_str(0, "staging.");
/// }
/// ```
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct OutgoingRecord {
    /// The name of the topic.
    pub topic: String,
    /// The partition; with `None` the partitioner chooses one.
    pub partition: Option<i32>,
    /// Milliseconds since 1970; `None`: the time at which the record is queued.
    pub timestamp_ms: Option<i64>,
    /// The key; `None` is Kafka's null.
    pub key: Option<Bytes>,
    /// The value; `None` is Kafka's null.
    pub value: Option<Bytes>,
    /// The headers, in the order in which they are sent.
    pub headers: Vec<Header>,
}
