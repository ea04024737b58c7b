//! The task that writes to a followed topic, in the order of the calls.

use bytes::Bytes;
use klamm_client_core::producer::partitioner::partition_for_key;
use klamm_client_core::producer::{Delivery, ProduceFault, RecordRef};
use klamm_client_core::{HeaderRef, Producer};
use tokio::sync::{mpsc, oneshot};

/// Keys and values to be written. A write without any is complete when all earlier writes are.
pub(super) struct Write {
    pub records: Vec<(Bytes, Option<Bytes>)>,
    pub done: oneshot::Sender<Result<(), ProduceFault>>,
}

/// Runs until the channel is closed.
pub(super) async fn run(topic: String, producer: Producer, mut writes: mpsc::Receiver<Write>) {
    while let Some(Write { records, done }) = writes.recv().await {
        if records.is_empty() {
            producer.flush().await;
        }
        let sent = send(&topic, &producer, records, &[]).await;
        // Another task waits for the acknowledgements, so that the next write can be sent meanwhile.
        tokio::spawn(async move {
            let written = acknowledged(sent).await;
            let _ = done.send(written);
        });
    }
    producer.flush().await;
}

/// Passes records to a producer. The key selects the partition, whatever partitioner the producer has,
/// because compaction replaces the earlier values of a key only within one partition.
pub(crate) async fn send(
    topic: &str,
    producer: &Producer,
    records: Vec<(Bytes, Option<Bytes>)>,
    headers: &[HeaderRef<'_>],
) -> Result<Vec<Delivery>, ProduceFault> {
    let mut deliveries = Vec::new();
    for (key, value) in records {
        let record = RecordRef {
            partition: None,
            key: Some(&key),
            value: value.as_deref(),
            shared_value: None,
            headers,
            timestamp_ms: None,
        };
        let sent = producer.send_one(topic, record, |topic| {
            let count = i32::try_from(topic.partitions.len()).ok().filter(|count| *count > 0)?;
            Some(partition_for_key(&key, count))
        });
        deliveries.push(sent.await?);
    }
    Ok(deliveries)
}

/// Waits until the records of a call of [`send`] are acknowledged.
pub(super) async fn acknowledged(sent: Result<Vec<Delivery>, ProduceFault>) -> Result<(), ProduceFault> {
    for delivery in sent? {
        delivery.await?;
    }
    Ok(())
}
