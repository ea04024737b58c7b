//! Sends offset syncs in the background, so that a fault of their topic does not hold up the records.

use std::time::Duration;

use klamm_client_core::Producer;
use klamm_client_core::producer::NewRecord;
use klamm_connect_api::{Failure, Settings};
use tokio::sync::mpsc;
use tokio::task::JoinSet;

use super::syncs::Syncs;
use crate::clients::{self, Side};
use crate::formats::{Encoded, OffsetSync};
use crate::planning::Periodic;
use crate::policy::Policy;

/// Maximum time for the last syncs of a task that stops.
const CLOSE_TIMEOUT: Duration = Duration::from_secs(2);
/// Minimum time between two warnings.
const WARNING_PAUSE: Duration = Duration::from_secs(60);

/// The producer of offset syncs. Dropping it drops those that are not sent.
pub struct SyncWriter {
    queue: mpsc::Sender<Vec<OffsetSync>>,
    sender: JoinSet<()>,
}

impl SyncWriter {
    /// # Errors
    /// The producer's settings are invalid.
    pub fn start(settings: &Settings) -> Result<SyncWriter, Failure> {
        let side = Side::of_syncs(settings);
        let producer = clients::producer(settings, side, &format!("offset-syncs-{}-producer", side.name()))?;
        let ((queue, queued), mut sender) = (mpsc::channel(1), JoinSet::new());
        sender.spawn(send_queued(producer, side.syncs_topic(&Policy::new(settings)), queued));
        Ok(SyncWriter { queue, sender })
    }

    /// Takes the new syncs, unless earlier ones are still waiting.
    pub fn offer(&self, syncs: &mut Syncs) {
        if let Ok(place) = self.queue.try_reserve() {
            place.send(syncs.take());
        }
    }

    /// Sends the last syncs.
    pub async fn close(self, syncs: &mut Syncs) {
        let SyncWriter { queue, mut sender } = self;
        let last = async move {
            // Only a sender that has panicked refuses them.
            let _ = queue.send(syncs.take()).await;
            drop(queue);
            sender.join_next().await;
        };
        if tokio::time::timeout(CLOSE_TIMEOUT, last).await.is_err() {
            tracing::warn!("the last offset syncs were not written in time");
        }
    }
}

async fn send_queued(producer: Producer, topic: String, mut queued: mpsc::Receiver<Vec<OffsetSync>>) {
    let mut warnings = Periodic::every(WARNING_PAUSE);
    while let Some(syncs) = queued.recv().await {
        if let Err(cause) = send(&producer, &topic, syncs).await
            && warnings.take()
        {
            tracing::error!(
                "cannot write offset syncs to {topic}, so checkpoints do not advance: {cause}. If the source cluster \
                 is read-only, set offset-syncs.topic.location=target"
            );
        }
    }
}

async fn send(producer: &Producer, topic: &str, syncs: Vec<OffsetSync>) -> Result<(), Failure> {
    for sync in syncs {
        let Encoded { key, value } = sync.encode()?;
        let (topic, key, value) = (topic.to_owned(), Some(key), Some(value));
        let record = NewRecord { topic, partition: Some(0), key, value, ..NewRecord::default() };
        producer.send(record).await.map_err(Failure::transient)?;
    }
    producer.flush().await;
    producer.take_failure().map_or(Ok(()), |(_, fault)| Err(Failure::transient(fault)))
}
