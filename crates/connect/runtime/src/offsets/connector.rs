//! The offsets of one source: in the worker's store, or in its own topic with a copy there (Kafka:
//! `ConnectorOffsetBackingStore`).

use std::cell::OnceCell;
use std::collections::BTreeMap;
use std::future::ready;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use klamm_client_core::Producer;
use klamm_client_core::producer::TransactionFault;
use klamm_connect_api::plugin::Host;
use klamm_connect_api::plugin::erased::Attempt;
use klamm_connect_api::{Failure, Fields, Origin, SinkOffsets};

use super::json::{self, Entry};
use super::store::{MARK, Store};
use super::table::Ambiguous;
use crate::config::classes::ConnectorType;
use crate::config::clients::{Client, ClientProperties};
use crate::config::common::OFFSETS_TOPIC;
use crate::config::connector::ConnectorConfig;
use crate::config::worker_table::BOOTSTRAP_SERVERS;
use crate::errors::kinds::{produce_failure, transaction_failure, unskippable};
use crate::topics::access::{Access, InternalTopic};
use crate::topics::writer;

/// Maximum time for which a commit waits for its copy in the worker's store.
const COPY_TIMEOUT: Duration = Duration::from_secs(1);

/// The stores in which the offsets of one connector are. It is also the [`Host`] of every context except
/// those of sink tasks.
pub struct ConnectorOffsets {
    connector: String,
    worker_store: Arc<Store>,
    /// The connector's own topic of offsets, if it has one.
    connector_store: Option<Store>,
    /// The producer that writes the offsets. It ends with the attempt or request, so that an offset that it
    /// could not write cannot later replace the offset of a successor.
    producer: OnceCell<Producer>,
    /// The same for the copies in the worker's store, where a late one would undo a reset.
    copy_producer: OnceCell<Producer>,
}

/// The offset of one partition of a source.
pub struct StoredOffset {
    pub key: Bytes,
    /// The partition in the key.
    pub partition: serde_json::Value,
    pub value: Bytes,
}

impl ConnectorOffsets {
    /// Uses only the worker's store, even if the connector has its own topic.
    pub fn of_worker(connector: &str, worker_store: Arc<Store>) -> ConnectorOffsets {
        ConnectorOffsets {
            connector: connector.to_owned(),
            worker_store,
            connector_store: None,
            producer: OnceCell::new(),
            copy_producer: OnceCell::new(),
        }
    }

    /// Creates and reads the connector's own topic, if it has one. `owner` is the end of the ids of its clients.
    pub async fn open(
        config: &ConnectorConfig<'_>,
        worker_store: Arc<Store>,
        owner: &str,
    ) -> Result<ConnectorOffsets, Failure> {
        let mut offsets = ConnectorOffsets::of_worker(config.name(), worker_store);
        if config.kind() != ConnectorType::Source {
            return Ok(offsets);
        }
        // A standalone worker keeps all offsets in its file.
        let Some(worker_topic) = offsets.worker_store.topic() else { return Ok(offsets) };
        let topic = match config.settings.optional(&OFFSETS_TOPIC) {
            Some(topic) => topic,
            // A transaction can write offsets only to the cluster of its records. If that is not the worker's
            // cluster, the connector needs its own topic there.
            None if config.is_exactly_once() => worker_topic,
            None => return Ok(offsets),
        };
        let producer = config.client(Client::Producer, &format!("connector-offset-producer-{owner}"))?;
        if topic != worker_topic || !has_brokers_of_worker(&producer, config) {
            let mut access = Access {
                setting: OFFSETS_TOPIC.name,
                admin: config.client(Client::Admin, &format!("connector-adminclient-{owner}"))?,
                consumer: config.client(Client::Consumer, &format!("connector-consumer-{owner}"))?,
                producer,
                ..Access::new(config.worker, InternalTopic::Offsets)
            };
            topic.clone_into(&mut access.topic.name);
            offsets.connector_store = Some(Store::in_topic(access).await?);
        }
        Ok(offsets)
    }

    /// The stores in the order in which an offset is looked up: the connector's, then the worker's.
    fn stores(&self) -> impl Iterator<Item = &Store> {
        self.connector_store.iter().chain([&*self.worker_store])
    }

    /// The store in which an offset must be before it counts as committed.
    fn primary_store(&self) -> &Store {
        self.connector_store.as_ref().unwrap_or(&self.worker_store)
    }

    async fn refresh(&self) -> Result<(), Failure> {
        for store in self.stores() {
            store.refresh().await?;
        }
        Ok(())
    }

    async fn read(&self, partitions: &[Fields]) -> Result<Vec<Option<Fields>>, Failure> {
        self.refresh().await?;
        partitions.iter().map(|partition| self.look_up(partition)).collect()
    }

    fn look_up(&self, partition: &Fields) -> Result<Option<Fields>, Failure> {
        let key = json::key(&self.connector, partition)?;
        for store in self.stores() {
            let found = store.table().get(&key);
            if let Some(value) = found.map_err(|values| ambiguous(&self.connector, partition, values))? {
                return json::fields(&json::parse(&value)?);
            }
        }
        Ok(None)
    }

    /// Reads the stores to their ends, and returns all offsets of the connector. If that of a partition is
    /// ambiguous, its values follow each other.
    pub async fn all(&self) -> Result<Vec<StoredOffset>, Failure> {
        self.refresh().await?;
        let mut found = BTreeMap::new();
        for store in self.stores() {
            let mut of_store: BTreeMap<Vec<u8>, Vec<StoredOffset>> = BTreeMap::new();
            let entries = store.table().entries();
            for (key, value) in entries {
                if let Some(partition) = json::partition_of(&key, &self.connector) {
                    let canonical = json::canonical(&key);
                    of_store.entry(canonical).or_default().push(StoredOffset { key, partition, value });
                }
            }
            for (canonical, offsets) in of_store {
                found.entry(canonical).or_insert(offsets);
            }
        }
        Ok(found.into_values().flatten().collect())
    }

    /// The key that the same partition was last stored with, so that a Java worker finds it.
    pub fn known_spelling(&self, key: Bytes) -> Bytes {
        self.stores().find_map(|store| store.table().spelling(&key)).unwrap_or(key)
    }

    /// Stores offsets without a transaction.
    pub async fn write(&self, entries: Vec<Entry>) -> Result<(), Failure> {
        let copies = self.remove_copies(&entries).await?;
        self.primary_store().write(&self.producer, entries).await?;
        self.write_copies(copies).await;
        Ok(())
    }

    /// Adds offsets to the open transaction, and commits it. Its result must be known, so this waits as long as an outage lasts.
    pub async fn commit_with(&self, producer: &mut Producer, entries: Vec<Entry>) -> Result<(), Failure> {
        let copies = self.remove_copies(&entries).await?;
        let store = self.primary_store();
        let topic = store.topic().ok_or_else(|| Failure::fatal("transactions need a topic of offsets"))?;
        let entries = store.table().with_other_spellings(entries);
        let sent = writer::send(topic, producer, entries, &[MARK]).await;
        let deliveries = sent.map_err(|fault| unskippable(produce_failure(&fault)))?;
        // If one of these records fails, the commit fails too, so their own results are not needed.
        drop(deliveries);
        while let Err(fault) = producer.commit_transaction().await {
            match fault {
                TransactionFault::TimedOut { .. } => {
                    tracing::warn!("connector {} still waits for a commit", self.connector)
                }
                _ => return Err(transaction_failure(&fault)),
            }
        }
        self.write_copies(copies).await;
        Ok(())
    }

    /// If the connector has its own topic, writes the tombstones among `entries` to the worker's store. They
    /// must be there first, because the copy of a removed offset would take effect otherwise.
    ///
    /// Returns the other entries for the worker's store, which [`ConnectorOffsets::write_copies`] takes.
    async fn remove_copies(&self, entries: &[Entry]) -> Result<Vec<Entry>, Failure> {
        let copies: &[Entry] = if self.connector_store.is_some() { entries } else { &[] };
        let (tombstones, values): (Vec<Entry>, Vec<Entry>) =
            copies.iter().cloned().partition(|(_, value)| value.is_none());
        self.worker_store.write(&self.copy_producer, tombstones).await?;
        Ok(values)
    }

    /// A failure is harmless, because the connector's topic takes precedence.
    async fn write_copies(&self, copies: Vec<Entry>) {
        let written = self.worker_store.write(&self.copy_producer, copies);
        let _ = tokio::time::timeout(COPY_TIMEOUT, written).await;
    }
}

/// Either value could skip records, so only the user can choose.
fn ambiguous(connector: &str, partition: &Fields, Ambiguous(values): Ambiguous) -> Failure {
    let text = |bytes: &[u8]| String::from_utf8_lossy(bytes).into_owned();
    let partition = text(&json::value(partition).unwrap_or_default());
    let values = Vec::from_iter(values.iter().map(|value| text(value.as_deref().unwrap_or(b"null"))));
    let cause = format!(
        "the partition {partition} is stored under several keys, for instance with two orders of its fields, and it \
         is not known which of their offsets is the latest: {}",
        values.join(" or ")
    );
    Failure::fatal(cause).remedy(format_args!(
        "stop the connector, and set the right one with `klamm connector set-offset` or PATCH \
         /connectors/{connector}/offsets. If in doubt, set the earliest position, which repeats records instead of \
         skipping them"
    ))
}

/// Whether a client has the same `bootstrap.servers` as the worker, in any order.
fn has_brokers_of_worker(client: &ClientProperties, config: &ConnectorConfig<'_>) -> bool {
    let mut of_client: Vec<&str> = client.get(BOOTSTRAP_SERVERS.name).split(',').map(str::trim).collect();
    let mut of_worker = config.worker.settings.list(&BOOTSTRAP_SERVERS);
    of_client.sort();
    of_worker.sort();
    of_client == of_worker
}

impl Host for ConnectorOffsets {
    fn offsets<'a>(&'a self, partitions: &'a [Fields]) -> Attempt<'a, Vec<Option<Fields>>> {
        Box::pin(self.read(partitions))
    }

    fn reject<'a>(&'a self, _: &'a Origin, cause: Failure) -> Attempt<'a> {
        Box::pin(ready(Err(unskippable(cause).context("only the task of a sink can reject a record"))))
    }

    fn commit<'a>(&'a self, _: &'a SinkOffsets) -> Attempt<'a> {
        Box::pin(ready(Err(Failure::fatal("only the task of a sink can commit offsets"))))
    }
}
