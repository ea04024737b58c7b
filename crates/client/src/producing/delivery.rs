//! The result of a queued record.

use std::fmt;
use std::pin::Pin;
use std::task::{Context, Poll, ready};

use klamm_client_core::TopicPartition;
use klamm_client_core::producer::{self, Delivered, ProduceFault};

use crate::error::{Error, Result};
use crate::record::RecordMetadata;

/// A future of the result of a queued record.
///
/// The record is sent whether or not the future is polled or dropped. If it fails and the future has not returned the error,
/// the next [`flush`](crate::KafkaProducer::flush) does.
///
/// ```
/// # async fn example(producer: &mut klamm_client::KafkaProducer<str, str>) -> klamm_client::Result<()> {
/// let mut deliveries = Vec::new();
/// for word in ["one", "two", "three"] {
///     deliveries.push(producer.enqueue(klamm_client::ProducerRecord::new("words").value(word)).await?);
/// }
/// for delivery in deliveries {
///     println!("offset {}", delivery.await?.offset);
/// }
/// # Ok(()) }
/// ```
pub struct Delivery {
    pub(super) pending: producer::Delivery,
    pub(super) is_transactional: bool,
}

impl Future for Delivery {
    type Output = Result<RecordMetadata>;

    fn poll(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Self::Output> {
        Poll::Ready(match ready!(Pin::new(&mut self.pending).poll(context)) {
            Ok(Delivered { partition, offset, timestamp_ms }) => {
                Ok(RecordMetadata { partition, offset, timestamp_ms })
            }
            Err(fault) => {
                Err(failure(self.pending.topic_partition(), &fault).in_transaction(self.is_transactional))
            }
        })
    }
}

impl fmt::Debug for Delivery {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Delivery").field("partition", self.pending.topic_partition()).finish_non_exhaustive()
    }
}

/// The error of a queued record.
pub fn failure(partition: &TopicPartition, fault: &ProduceFault) -> Error {
    Error::of_record(fault).at(partition).context(format_args!("cannot deliver a record to {partition}"))
}
