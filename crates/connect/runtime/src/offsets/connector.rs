//! The offsets of one source: in the worker's store, or in its own topic with a copy there (Kafka:
//! `ConnectorOffsetBackingStore`).

use std::cell::OnceCell;
use std::future::ready;
use std::sync::Arc;

use bytes::Bytes;
use klamm_base::SortedMap;
use klamm_client_core::Producer;
use klamm_client_core::producer::TransactionFault;
use klamm_connect_api::plugin::Host;
use klamm_connect_api::plugin::erased::Attempt;
use klamm_connect_api::{Failure, Fields, Origin, SinkOffsets};

use super::json::{self, Entry};
use super::store::Store;
use crate::config::classes::ConnectorType;
use crate::config::clients::Client;
use crate::config::common::OFFSETS_TOPIC;
use crate::config::connector::ConnectorConfig;
use crate::config::worker_table::BOOTSTRAP_SERVERS;
use crate::errors::kinds::{of_record, of_transaction, unskippable};
use crate::topics::access::{Access, InternalTopic};
use crate::topics::follower::Follower;
use crate::topics::writer;

/// It is also the host of contexts other than those of sink tasks.
pub struct ConnectorOffsets {
    connector: String,
    worker: Arc<Store>,
    own: Option<Store>,
    /// It ends with the attempt or request, so that an offset that it could not write cannot replace a successor's later.
    producer: OnceCell<Producer>,
}

impl ConnectorOffsets {
    /// Ignores the connector's own topic.
    pub fn of_worker(connector: &str, worker: Arc<Store>) -> ConnectorOffsets {
        ConnectorOffsets { connector: connector.to_owned(), worker, own: None, producer: OnceCell::new() }
    }

    /// Creates and reads the connector's own topic, if it has one. `owner` is the end of the ids of its clients.
    pub async fn open(
        config: &ConnectorConfig<'_>,
        worker: Arc<Store>,
        owner: &str,
    ) -> Result<ConnectorOffsets, Failure> {
        let mut offsets = ConnectorOffsets::of_worker(config.name(), worker);
        let Some(shared) = offsets.worker.topic().filter(|_| config.kind() == ConnectorType::Source) else {
            return Ok(offsets);
        };
        // A transaction can write offsets only to the cluster of its records.
        let Some(topic) =
            config.settings.optional(&OFFSETS_TOPIC).or(config.is_exactly_once().then_some(shared))
        else {
            return Ok(offsets);
        };
        let producer = config.client(Client::Producer, &format!("connector-offset-producer-{owner}"))?;
        let mut servers: Vec<&str> = producer.get(BOOTSTRAP_SERVERS.name).split(',').map(str::trim).collect();
        let mut workers = config.worker.settings.list(&BOOTSTRAP_SERVERS);
        [&mut servers, &mut workers].into_iter().for_each(|list| klamm_base::sorting::sort(list));
        if topic != shared || servers != workers {
            let mut access = Access {
                setting: OFFSETS_TOPIC.name,
                admin: config.client(Client::Admin, &format!("connector-adminclient-{owner}"))?,
                consumer: config.client(Client::Consumer, &format!("connector-consumer-{owner}"))?,
                producer,
                ..Access::new(config.worker, InternalTopic::Offsets)
            };
            topic.clone_into(&mut access.topic.name);
            offsets.own = Some(Store::in_topic(access).await?);
        }
        Ok(offsets)
    }

    /// The store that counts, and then the one for partitions that it lacks.
    fn stores(&self) -> impl Iterator<Item = &Store> {
        self.own.iter().chain([&*self.worker])
    }

    async fn refresh(&self) -> Result<(), Failure> {
        for store in self.stores() {
            store.refresh().await?;
        }
        Ok(())
    }

    async fn read(&self, partitions: &[Fields]) -> Result<Vec<Option<Fields>>, Failure> {
        self.refresh().await?;
        let read = |partition| {
            let key = json::key(&self.connector, partition)?;
            match self.stores().find_map(|store| store.table().get(&key)) {
                Some(value) => json::fields(&json::parse(&value)?),
                None => Ok(None),
            }
        };
        partitions.iter().map(read).collect()
    }

    /// The key, the partition and the value of each stored offset.
    pub async fn all(&self) -> Result<Vec<(Bytes, serde_json::Value, Bytes)>, Failure> {
        self.refresh().await?;
        let mut found = SortedMap::default();
        for (key, value) in self.stores().flat_map(|store| store.table().entries()) {
            if let Some(partition) = json::partition_of(&key, &self.connector) {
                found.entry(json::canonical(&key)).or_insert((key, partition, value));
            }
        }
        Ok(found.into_values().collect())
    }

    /// The key that the same partition was last stored with, so that a Java worker finds it.
    pub fn known_spelling(&self, key: Bytes) -> Bytes {
        self.stores().find_map(|store| store.table().spellings(&key).pop()).unwrap_or(key)
    }

    pub async fn write(&self, entries: Vec<Entry>) -> Result<(), Failure> {
        let copies = self.remove_copies(&entries).await?;
        let store = self.own.as_ref().unwrap_or(&self.worker);
        match store.follower().filter(|_| !entries.is_empty()) {
            Some(follower) => {
                let entries = store.table().complete(entries);
                follower.write_with(self.producer(follower)?, entries).await?;
            }
            None => store.write(entries).await?,
        }
        drop(self.worker.write(copies));
        Ok(())
    }

    fn producer(&self, follower: &Follower) -> Result<&Producer, Failure> {
        match self.producer.get() {
            Some(producer) => Ok(producer),
            None => follower.new_producer().map(|new| self.producer.get_or_init(|| new)),
        }
    }

    /// Adds offsets to the open transaction, and commits it. Its result must be known, so this waits as long as an outage lasts.
    pub async fn commit_with(&self, producer: &mut Producer, entries: Vec<Entry>) -> Result<(), Failure> {
        let copies = self.remove_copies(&entries).await?;
        let store = self.own.as_ref().unwrap_or(&self.worker);
        let topic = store.topic().ok_or_else(|| Failure::fatal("transactions need a topic of offsets"))?;
        let entries = store.table().complete(entries);
        // The results of the records are also that of the transaction.
        drop(writer::send(topic, producer, entries).await.map_err(|fault| unskippable(of_record(&fault)))?);
        while let Err(fault) = producer.commit_transaction().await {
            match fault {
                TransactionFault::TimedOut { .. } => {
                    tracing::warn!("connector {} still waits for a commit", self.connector)
                }
                _ => return Err(of_transaction(&fault)),
            }
        }
        drop(self.worker.write(copies));
        Ok(())
    }

    /// With an own topic, removes offsets from the worker's store first, where they would take effect otherwise. Returns the
    /// other entries for that store, whose failure is harmless.
    async fn remove_copies(&self, entries: &[Entry]) -> Result<Vec<Entry>, Failure> {
        let copies = entries.iter().filter(|_| self.own.is_some()).cloned();
        let (removed, written) = copies.partition(|(_, value)| value.is_none());
        self.worker.write(removed).await?;
        Ok(written)
    }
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
