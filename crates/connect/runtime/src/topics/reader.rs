//! The task that reads a followed topic, and tells callers when it has reached their offsets.

use std::sync::Arc;
use std::sync::atomic::{AtomicI64, Ordering};
use std::time::Duration;

use klamm_base::TopicPartition;
use klamm_client_core::Consumer;
use klamm_client_core::consumer::{ConsumedRecord, OffsetSpec, StartAt};
use klamm_connect_api::{Failure, FailureKind};
use tokio::sync::{mpsc, oneshot};

use crate::config::clients::ClientProperties;
use crate::errors::kinds::request_failure;

/// Receives the records of a topic. Those of a partition are in their order.
pub type OnRecord = Box<dyn FnMut(ConsumedRecord) + Send>;

/// Length of a poll while a caller waits: a poll does not return for the markers of transactions.
const SHORT_POLL: Duration = Duration::from_millis(10);
const LONG_POLL: Duration = Duration::from_secs(10);
const PAUSE_AFTER_FAULT: Duration = Duration::from_secs(1);

/// A caller that waits until the reader has passed these offsets.
pub(super) struct Waiter {
    pub ends: Vec<(TopicPartition, i64)>,
    pub done: oneshot::Sender<Result<(), Failure>>,
}

pub(super) struct Reader {
    pub topic: String,
    pub consumer: Consumer,
    pub properties: ClientProperties,
    pub on_record: OnRecord,
    /// The position in partition 0.
    pub position: Arc<AtomicI64>,
    pub waiters: Vec<Waiter>,
}

impl Reader {
    /// Reads the partitions that waiters name, until the channel is closed.
    pub async fn run(mut self, mut arrivals: mpsc::UnboundedReceiver<Waiter>) {
        loop {
            let timeout = if self.waiters.is_empty() { LONG_POLL } else { SHORT_POLL };
            tokio::select! {
                biased;
                waiter = arrivals.recv() => match waiter {
                    Some(waiter) => self.add(waiter),
                    None => return,
                },
                polled = self.consumer.poll(timeout) => match polled {
                    Ok(records) => records.into_iter().for_each(&mut self.on_record),
                    Err(fault) => {
                        self.fail(request_failure(&fault));
                        tokio::time::sleep(PAUSE_AFTER_FAULT).await;
                    }
                },
            }
            self.release_waiters();
        }
    }

    /// Adds a waiter, and begins to read those of its partitions that are not read yet.
    fn add(&mut self, waiter: Waiter) {
        let assigned = self.consumer.positions();
        let mut partitions: Vec<TopicPartition> = Vec::new();
        for (partition, _) in &waiter.ends {
            if !assigned.contains_key(partition) {
                partitions.push(partition.clone());
            }
        }
        if !partitions.is_empty() {
            partitions.extend(assigned.into_keys());
            let starts =
                partitions.into_iter().map(|partition| (partition, StartAt::Spec(OffsetSpec::Earliest)));
            self.consumer.assign(starts);
        }
        self.waiters.push(waiter);
    }

    /// Logs the failure of a poll. Unless it is transient, the waiters get it too.
    fn fail(&mut self, failure: Failure) {
        let failure = failure.context(format!("cannot read the topic {}", self.topic));
        tracing::warn!("{}", self.properties.hide(&failure.message));
        if failure.kind != FailureKind::Transient {
            for waiter in self.waiters.drain(..) {
                let _ = waiter.done.send(Err(failure.clone()));
            }
        }
    }

    /// Publishes the position, and removes the waiters whose offsets are reached or whose callers are gone.
    fn release_waiters(&mut self) {
        let consumer = &self.consumer;
        let position =
            |partition: &TopicPartition| consumer.progress(partition).and_then(|(position, _)| position);
        if let Some(first) = position(&TopicPartition::new(self.topic.as_str(), 0)) {
            self.position.store(first, Ordering::Release);
        }
        let is_over = |waiter: &mut Waiter| {
            waiter.done.is_closed()
                || waiter.ends.iter().all(|(partition, end)| position(partition).unwrap_or(0) >= *end)
        };
        for waiter in self.waiters.extract_if(.., is_over) {
            let _ = waiter.done.send(Ok(()));
        }
    }
}
