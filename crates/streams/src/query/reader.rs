//! Queries of one store, in the partitions that this instance has.

use std::fmt;
use std::ops::{Bound, RangeBounds};
use std::sync::Arc;

use bytes::Bytes;
use klamm_client::TopicPartition;
use klamm_streams_task::outbox::Placement;
use klamm_streams_task::plan::StoreId;
use klamm_streams_task::storage::{Direction, KeyRange, View, time_of};
use klamm_streams_task::store::stored;
use klamm_streams_task::{Application, DataFault, Fault, Storage};

use crate::data::codec::{Codec, Field};
use crate::data::{Data, Formats, Store};
use crate::error::{Error, ErrorKind, Result};
use crate::graph::Keyed;

/// Where the partitions of stores are. The runtime and the test driver implement it.
pub trait Partitions: Send + Sync {
    /// The state of each partition of a store. A global table has one. Empty while their number is not known.
    fn of(&self, store: StoreId) -> Vec<Partition>;
}

#[derive(Clone)]
pub enum Partition {
    /// An active task of this instance has it.
    Local(Arc<dyn Storage>),
    /// It is being restored here, or no instance is known to have it.
    Restoring,
    /// The `application.server` of the instance that has it, if that is set.
    Elsewhere(Option<String>),
}

/// Why a query has no answer.
#[derive(Debug)]
#[non_exhaustive]
pub enum QueryError {
    /// The partition is being restored or assigned. A later query can succeed.
    Restoring,
    /// Another instance has the partition. This is its `application.server` as `host:port`, if it has set one.
    Elsewhere(Option<String>),
    /// The key cannot be encoded, or the state cannot be read.
    Failed(Error),
}

impl fmt::Display for QueryError {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            QueryError::Restoring => {
                formatter.write_str("the partition of the store is being restored or assigned")
            }
            QueryError::Elsewhere(Some(server)) => write!(formatter, "the instance {server} has the key"),
            QueryError::Elsewhere(None) => {
                formatter.write_str("another instance, without application.server, has the key")
            }
            QueryError::Failed(error) => error.fmt(formatter),
        }
    }
}

impl std::error::Error for QueryError {}

fn failed(fault: Fault) -> QueryError {
    QueryError::Failed(Error::of_task(fault))
}

/// The result of a query, and the input that it contains.
#[derive(Clone, Debug, PartialEq)]
#[non_exhaustive]
pub struct Answer<T> {
    /// What was found.
    pub value: T,
    /// The offset of the next record in each input of the tasks that were read. All earlier records are in the result. Behind a
    /// repartition topic, these are offsets of that topic.
    pub offsets: Vec<(TopicPartition, i64)>,
    /// For a range: the `application.server` of each other instance with partitions of the store, which the result lacks.
    pub elsewhere: Vec<Option<String>>,
}

/// Reads the committed state of a store. It can be kept, and used from any thread; a query may read the disk.
pub struct Reader<K, V> {
    pub(crate) application: Arc<Application>,
    pub(crate) store: Keyed<K, V>,
    pub(crate) formats: Arc<Formats>,
    /// The format of keys in topics, which chooses their partition.
    placed: Codec<K>,
    partitions: Arc<dyn Partitions>,
}

/// One partition of a store, which does not change during a query.
pub(crate) struct Snapshot<'a> {
    pub view: &'a dyn View,
    expired_before: Option<i64>,
}

impl Snapshot<'_> {
    fn is_live(&self, stored: &[u8]) -> bool {
        self.expired_before.is_none_or(|before| time_of(stored).is_some_and(|time| time >= before))
    }
}

impl<K: Data, V: Data> Reader<K, V> {
    pub(crate) fn new(
        application: Arc<Application>,
        formats: Arc<Formats>,
        partitions: Arc<dyn Partitions>,
        store: &Store<K, V>,
    ) -> Result<Reader<K, V>> {
        let usage = |problem| Error::new(ErrorKind::Usage, problem);
        let store = Keyed::<K, V>::find(&application.plan, store.name()).map_err(usage)?.clone();
        let has_windows = application.store(store.id).expiry.is_some();
        let placed = if has_windows { formats.codec().map_err(usage)? } else { store.keys.clone() };
        Ok(Reader { application, store, formats, placed, partitions })
    }

    /// The value of a key. The key must be in the partition that Kafka's default partitioner chooses.
    pub fn get(&self, key: &K) -> Result<Answer<Option<V>>, QueryError> {
        let (placed, local) = (self.encode(&self.placed, key)?, self.encode(&self.store.keys, key)?);
        self.in_partition_of(&placed[..placed.len() - self.placed.suffix()], |snapshot| {
            let name = &self.application.store(self.store.id).name;
            let stored = snapshot.view.get(&local).map_err(|cause| Fault::of_store(name, cause))?;
            stored.filter(|stored| snapshot.is_live(stored)).map(|it| self.decode(&local, &it)).transpose()
        })
    }

    /// The first `limit` entries of this instance with keys in a range; `..` is all of them. Keys are ordered by their bytes,
    /// so negative numbers come last. Time windows are ordered by their start first.
    pub fn range(&self, keys: impl RangeBounds<K>, limit: usize) -> Result<Answer<Vec<(K, V)>>, QueryError> {
        let bound = |bound: Bound<&K>| match bound {
            Bound::Included(key) => self.encode(&self.store.keys, key).map(Bound::Included),
            Bound::Excluded(key) => self.encode(&self.store.keys, key).map(Bound::Excluded),
            Bound::Unbounded => Ok(Bound::Unbounded),
        };
        let (start, end) = (bound(keys.start_bound())?, bound(keys.end_bound())?);
        self.in_all_partitions((start.as_ref().map(Vec::as_slice), end.as_ref().map(Vec::as_slice)), limit)
    }

    pub(crate) fn encode<T>(&self, codec: &Codec<T>, key: &T) -> Result<Vec<u8>, QueryError> {
        let mut bytes = Vec::new();
        let (kind, cause) =
            match codec.encode(Field::key(self.application.topic_of_store(self.store.id)), key, &mut bytes) {
                Ok(true) => return Ok(bytes),
                Ok(false) => (ErrorKind::Usage, "the key of a query is null".into()),
                Err(DataFault::Bad(cause)) => (ErrorKind::Usage, cause),
                Err(DataFault::Transient(cause)) => (ErrorKind::Cluster, cause),
            };
        Err(QueryError::Failed(Error::new(kind, cause)))
    }

    /// The local keys and the values of the first entries in a range, without expired ones and those of an index.
    pub(crate) fn scan(
        &self,
        snapshot: &Snapshot<'_>,
        range: KeyRange<'_>,
        limit: usize,
    ) -> Result<Vec<(Vec<u8>, V)>, Fault> {
        let (plan, mut found, mut logged) = (self.application.store(self.store.id), Vec::new(), Vec::new());
        let scanned = snapshot.view.scan(range, Direction::Ascending, &mut |key, value| {
            logged.clear();
            if found.len() < limit && snapshot.is_live(value) && plan.layout.logged_key(key, &mut logged) {
                found.push((key.to_vec(), Bytes::copy_from_slice(value)));
            }
            found.len() < limit
        });
        scanned.map_err(|cause| Fault::of_store(&plan.name, cause))?;
        found.into_iter().map(|(key, value)| self.decode(&key, &value).map(|value| (key, value))).collect()
    }

    fn decode(&self, key: &[u8], value: &Bytes) -> Result<V, Fault> {
        Ok(Keyed::<K, V>::unboxed(stored::decode(&self.application, self.store.id, key, value)?).0)
    }

    /// Reads the partition in which a key with these bytes is.
    pub(crate) fn in_partition_of<T>(
        &self,
        key: &[u8],
        read: impl FnOnce(&Snapshot<'_>) -> Result<T, Fault>,
    ) -> Result<Answer<T>, QueryError> {
        let partitions = self.partitions.of(self.store.id);
        let index = Placement::Hash(klamm_base::murmur2(key)).among(partitions.len().max(1) as i32);
        match partitions.get(index.unwrap_or(0) as usize) {
            Some(Partition::Local(storage)) => self.read(&**storage, read),
            Some(Partition::Elsewhere(server)) => Err(QueryError::Elsewhere(server.clone())),
            Some(Partition::Restoring) | None => Err(QueryError::Restoring),
        }
    }

    pub(crate) fn in_all_partitions(
        &self,
        range: KeyRange<'_>,
        limit: usize,
    ) -> Result<Answer<Vec<(K, V)>>, QueryError> {
        let partitions = self.partitions.of(self.store.id);
        if partitions.is_empty() {
            return Err(QueryError::Restoring);
        }
        let (mut entries, mut offsets, mut elsewhere) = (Vec::new(), Vec::new(), Vec::new());
        for partition in partitions {
            match partition {
                Partition::Local(storage) => {
                    let answer = self.read(&*storage, |snapshot| self.scan(snapshot, range, limit))?;
                    entries.extend(answer.value);
                    offsets.extend(answer.offsets);
                }
                Partition::Elsewhere(server) if elsewhere.contains(&server) => {}
                Partition::Elsewhere(server) => elsewhere.push(server),
                Partition::Restoring => return Err(QueryError::Restoring),
            }
        }
        klamm_base::sorting::sort_by(&mut entries, &|one, other| one.0.cmp(&other.0));
        let entries = entries.into_iter().take(limit);
        let value = entries.map(|(key, value)| Ok((self.store.decode_key(&self.application, &key)?, value)));
        Ok(Answer { value: value.collect::<Result<_, Fault>>().map_err(failed)?, offsets, elsewhere })
    }

    fn read<T>(
        &self,
        storage: &dyn Storage,
        read: impl FnOnce(&Snapshot<'_>) -> Result<T, Fault>,
    ) -> Result<Answer<T>, QueryError> {
        let (mut read, mut result) = (Some(read), Err(QueryError::Restoring));
        storage.snapshot(&mut |view| {
            result = match (view.checkpoint(), read.take()) {
                (Ok(Some(checkpoint)), Some(read)) => {
                    let inputs = checkpoint.inputs.into_iter();
                    let offsets = inputs
                        .map(|(topic, index, offset)| (TopicPartition::new(topic, index), offset))
                        .collect();
                    let value = read(&Snapshot { view, expired_before: checkpoint.expired_before });
                    value.map(|value| Answer { value, offsets, elsewhere: Vec::new() }).map_err(failed)
                }
                // The task has left, and its state was removed.
                (Ok(_), _) => Err(QueryError::Restoring),
                (Err(cause), _) => {
                    Err(failed(Fault::of_store(&self.application.store(self.store.id).name, cause)))
                }
            };
        });
        result
    }
}

impl<K, V> Clone for Reader<K, V> {
    fn clone(&self) -> Reader<K, V> {
        let Reader { application, store, formats, placed, partitions } = self;
        let (application, formats, partitions) = (application.clone(), formats.clone(), partitions.clone());
        Reader { application, store: store.clone(), formats, placed: placed.clone(), partitions }
    }
}

impl<K, V> fmt::Debug for Reader<K, V> {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.debug_tuple("Reader").field(&self.application.store(self.store.id).name).finish()
    }
}
