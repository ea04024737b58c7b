//! Follows and writes the config topic. In standalone mode, records are applied at once instead.

use std::cell::Cell;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use klamm_base::lock::{Mutex, MutexGuard};
use klamm_client_core::Producer;
use klamm_client_core::producer::NewRecord;
use klamm_connect_api::Failure;
use klamm_connect_runtime::{ExactlyOnce, Follower, InternalTopic, OnRecord, WorkerConfig};
use tracing::warn;

use super::record::ConfigRecord;
use super::state::ConfigState;
use crate::changes::Changes;

/// Maximum time for reading to the end of the topic before or after a write.
const READ_TIME_MAX: Duration = Duration::from_secs(30);

/// What the store shares with the follower of the topic, which applies each record to it.
#[derive(Default)]
struct Replayed {
    state: Mutex<ConfigState>,
    /// Restarts and logger levels that the worker has not acted on yet.
    requests: Mutex<Vec<ConfigRecord>>,
    changes: Changes,
}

impl Replayed {
    fn receive(&self, offset: i64, key: &[u8], value: Option<&[u8]>) {
        let decoded = ConfigRecord::decode(&String::from_utf8_lossy(key), value);
        if decoded.is_none()
            && let Some(value) = value
        {
            warn!("ignoring the malformed record at offset {offset} of the config topic");
            // Java's version does not count a value that is not JSON, and the members of a group compare
            // their versions.
            if begins_with_invalid_json(value) {
                return;
            }
        }
        self.replay(offset, decoded);
    }

    fn replay(&self, offset: i64, record: Option<ConfigRecord>) {
        if let Some(request @ (ConfigRecord::Restart(..) | ConfigRecord::LoggerLevel(..))) = &record {
            self.requests.lock().push(request.clone());
        }
        self.state.lock().replay(offset, record);
        self.changes.notify();
    }
}

/// Only the first JSON value counts: what follows it is not examined.
fn begins_with_invalid_json(bytes: &[u8]) -> bool {
    let mut values = serde_json::Deserializer::from_slice(bytes).into_iter::<serde_json::Value>();
    matches!(values.next(), Some(Err(_)))
}

pub struct ConfigStore {
    replayed: Arc<Replayed>,
    /// `None` in standalone mode.
    topic: Option<Follower>,
    /// The leader's transactional producer. It is taken out during a transaction, so that a failed or
    /// cancelled one drops it.
    producer: Cell<Option<Producer>>,
    /// Whether the leader may write only with that producer.
    is_transactional: bool,
    /// Number of this worker's terms as the leader that have ended.
    term: Cell<u64>,
}

impl ConfigStore {
    pub fn in_memory(changes: Changes) -> ConfigStore {
        ConfigStore {
            replayed: Arc::new(Replayed { changes, ..Replayed::default() }),
            topic: None,
            producer: Cell::default(),
            is_transactional: false,
            term: Cell::default(),
        }
    }

    /// Reads the topic to its end. The restarts and logger levels that it has by then are ignored.
    ///
    /// # Errors
    /// The topic cannot be created or read.
    pub async fn open(
        config: &WorkerConfig,
        may_create: bool,
        changes: Changes,
    ) -> Result<ConfigStore, Failure> {
        let mut store = ConfigStore::in_memory(changes);
        let replayed = store.replayed.clone();
        let on_record: OnRecord = Box::new(move |record| {
            replayed.receive(
                record.offset,
                record.key.as_deref().unwrap_or_default(),
                record.value.as_deref(),
            );
        });
        store.topic = Some(Follower::start(config, InternalTopic::Configs, may_create, on_record).await?);
        store.is_transactional = !matches!(config.exactly_once(), ExactlyOnce::Disabled);
        store.take_requests();
        Ok(store)
    }

    pub fn state(&self) -> MutexGuard<'_, ConfigState> {
        self.replayed.state.lock()
    }

    /// Takes the restarts and logger levels that have arrived since the last call.
    pub fn take_requests(&self) -> Vec<ConfigRecord> {
        std::mem::take(&mut self.replayed.requests.lock())
    }

    /// Reads to the end of the topic.
    ///
    /// # Errors
    /// The brokers have not responded in time.
    pub async fn refresh(&self) -> Result<(), Failure> {
        let Some(topic) = &self.topic else { return Ok(()) };
        topic
            .read_to_end(READ_TIME_MAX)
            .await
            .map_err(|failure| failure.context("cannot read the config topic"))
    }

    /// Prepares this worker for writing as the leader. With exactly-once support, it creates the
    /// transactional producer if there is none, which fences the previous leader and aborts its transaction.
    ///
    /// # Errors
    /// The transaction coordinator cannot be reached, or refuses.
    pub async fn claim(&self, config: &WorkerConfig, client_id: &str) -> Result<(), Failure> {
        let mut claimed = self.producer.take();
        let term = self.term.get();
        if claimed.is_none() && self.is_transactional {
            let id = format!("connect-cluster-{}", config.group_id());
            let mut producer = config.producer(&format!("{client_id}-configs-leader"), Some(&id))?;
            let initialized = producer.init_transactions().await;
            initialized.map_err(|fault| {
                Failure::transient(format!("cannot use the transactional id {id}: {fault}"))
            })?;
            claimed = Some(producer);
        }
        self.put_back(claimed, term);
        Ok(())
    }

    /// Undoes [`ConfigStore::claim`], also one that is in progress.
    pub fn release(&self) {
        self.producer.set(None);
        self.term.set(self.term.get() + 1);
    }

    /// Puts back a producer that was taken out in `term`. If that term has ended meanwhile, the producer is
    /// dropped: the next term needs a new one, which fences the workers that have led in between.
    fn put_back(&self, producer: Option<Producer>, term: u64) {
        let is_same_term = term == self.term.get();
        self.producer.set(if is_same_term { producer } else { None });
    }

    /// Writes records directly after [`ConfigStore::claim`], and reads them back.
    ///
    /// # Errors
    /// The records may or may not be written.
    pub async fn write_as_leader(&self, records: Vec<ConfigRecord>) -> Result<(), Failure> {
        let topic = match &self.topic {
            Some(topic) if self.is_transactional => topic,
            _ => return self.write(records).await,
        };
        let term = self.term.get();
        let Some(mut producer) = self.producer.take() else {
            return Err(Failure::transient(
                "Failed to write to config topic, because the leader has changed; the request can be safely retried",
            ));
        };
        write_in_transaction(&mut producer, topic.topic(), &records).await.map_err(|fault| {
            let advice = "this may be due to a transient error and the request can be safely retried";
            Failure::transient(format!("Failed to write to config topic; {advice}: {fault}"))
        })?;
        self.put_back(Some(producer), term);
        self.refresh().await
    }

    /// Writes records that any worker may write, and reads them back.
    ///
    /// # Errors
    /// The records may or may not be written.
    pub async fn write(&self, records: Vec<ConfigRecord>) -> Result<(), Failure> {
        let Some(topic) = &self.topic else {
            for record in records {
                // The version is the offset of the next record, except that it is -1 before the first one.
                let offset = self.state().version.max(0);
                self.replayed.replay(offset, Some(record));
            }
            return Ok(());
        };
        // Each commit record begins a new batch. So it is sent only after its tasks are written, of which the
        // broker may refuse one.
        for batch in records.chunk_by(|_, next| !matches!(next, ConfigRecord::Commit(..))) {
            let written = topic.write(batch.iter().map(encode).collect()).await;
            written.map_err(|failure| failure.context("cannot write to the config topic"))?;
        }
        self.refresh().await
    }
}

fn encode(record: &ConfigRecord) -> (Bytes, Option<Bytes>) {
    (record.key().into(), record.value().map(Bytes::from))
}

async fn write_in_transaction(
    producer: &mut Producer,
    topic: &str,
    records: &[ConfigRecord],
) -> Result<(), Box<dyn std::error::Error>> {
    producer.begin_transaction()?;
    for (key, value) in records.iter().map(encode) {
        let topic = topic.to_owned();
        let key = Some(key);
        let record =
            NewRecord { topic, partition: Some(0), key, value, headers: Vec::new(), timestamp_ms: None };
        // The commit waits for the record, and fails with it.
        drop(producer.send(record).await?);
    }
    Ok(producer.commit_transaction().await?)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_version_counts_a_malformed_record_only_if_it_is_json() {
        let replayed = Replayed::default();
        replayed.receive(0, b"other", Some(b"{}"));
        replayed.receive(1, b"connector-a", Some(b"text"));
        assert_eq!(replayed.state.lock().version, 1);
        replayed.receive(2, b"connector-a", None);
        assert_eq!(replayed.state.lock().version, 3);
    }
}
