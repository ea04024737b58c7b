//! The task that writes to a followed topic, in the order of the calls.

use bytes::Bytes;
use klamm_client_core::Producer;
use klamm_client_core::producer::{Delivery, NewRecord, ProduceFault};
use tokio::sync::{mpsc, oneshot};

/// Keys and values to be written. Without any, it waits for the earlier ones.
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
        let sent = send(&topic, &producer, records).await;
        tokio::spawn(async move { drop(done.send(acknowledged(sent).await)) });
    }
    producer.flush().await;
}

async fn send(
    topic: &str,
    producer: &Producer,
    records: Vec<(Bytes, Option<Bytes>)>,
) -> Result<Vec<Delivery>, ProduceFault> {
    let mut deliveries = Vec::new();
    for (key, value) in records {
        let record = NewRecord { topic: topic.to_owned(), key: Some(key), value, ..NewRecord::default() };
        deliveries.push(producer.send(record).await?);
    }
    Ok(deliveries)
}

async fn acknowledged(sent: Result<Vec<Delivery>, ProduceFault>) -> Result<(), ProduceFault> {
    for delivery in sent? {
        delivery.await?;
    }
    Ok(())
}
