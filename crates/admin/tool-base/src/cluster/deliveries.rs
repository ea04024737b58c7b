//! The results of records as they arrive (Kafka: callbacks of `KafkaProducer.send`).

use std::collections::BTreeMap;

use klamm_client_core::producer::{Delivered, Delivery, ProduceFault};
use tokio::sync::mpsc;

use crate::command_line::environment::wall_clock_ms;

/// Waits for results. `T` is what the caller needs to know of a record.
pub struct Deliveries<T> {
    /// The records of a partition get their results in their order.
    by_partition: BTreeMap<i32, mpsc::UnboundedSender<(Delivery, T)>>,
    arrive: mpsc::UnboundedSender<Arrived<T>>,
    arrived: mpsc::UnboundedReceiver<Arrived<T>>,
    /// Number of records without a result.
    open: usize,
}

/// The result of a record, and when it arrived, in ms since 1970.
pub struct Arrived<T> {
    pub record: T,
    pub result: Result<Delivered, ProduceFault>,
    pub at_ms: i64,
}

impl<T> Default for Deliveries<T> {
    fn default() -> Deliveries<T> {
        let (arrive, arrived) = mpsc::unbounded_channel();
        Deliveries { by_partition: BTreeMap::new(), arrive, arrived, open: 0 }
    }
}

impl<T: Send + 'static> Deliveries<T> {
    /// Adds a record. Must be called on a runtime.
    pub fn add(&mut self, delivery: Delivery, record: T) {
        self.open += 1;
        let arrive = &self.arrive;
        let partition = self.by_partition.entry(delivery.partition()).or_insert_with(|| {
            let (partition, records) = mpsc::unbounded_channel();
            tokio::spawn(wait(records, arrive.clone()));
            partition
        });
        // The task ends with this sender.
        let _ = partition.send((delivery, record));
    }

    /// A result that has arrived already.
    pub fn arrived(&mut self) -> Option<Arrived<T>> {
        let arrived = self.arrived.try_recv().ok()?;
        self.open -= 1;
        Some(arrived)
    }

    /// Waits for the next result; `None` when every record has its result.
    pub async fn next(&mut self) -> Option<Arrived<T>> {
        if self.open == 0 {
            return None;
        }
        let arrived = self.arrived.recv().await?;
        self.open -= 1;
        Some(arrived)
    }
}

async fn wait<T>(
    mut records: mpsc::UnboundedReceiver<(Delivery, T)>,
    arrive: mpsc::UnboundedSender<Arrived<T>>,
) {
    while let Some((delivery, record)) = records.recv().await {
        let result = delivery.delivered().await;
        if arrive.send(Arrived { record, result, at_ms: wall_clock_ms() }).is_err() {
            return;
        }
    }
}
