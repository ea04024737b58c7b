//! Topics and the leaders of their partitions (Kafka: `Metadata`).
//!
//! A topic stays in the cache while its metadata is requested again. A leader of an older epoch does not replace the
//! cached one, unless the topic has a new id.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use klamm_base::{ErrorCode, TopicPartition, Uuid};
use klamm_wire::{MetadataRequest, MetadataResponse, metadata};
use tokio::time::Instant;

use super::{Cluster, Node, node_of};
use crate::ClientFault;
use crate::runtime::BoxFuture;

/// Older brokers send leader epochs that may be wrong (Kafka: `MetadataResponse.hasReliableLeaderEpochs`).
const FIRST_VERSION_WITH_EPOCHS: i16 = 9;
const NO_EPOCH: i32 = -1;

/// A topic with the leaders of its partitions.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Topic {
    pub name: String,
    /// Zero when the cluster does not support topic ids.
    pub id: Uuid,
    pub is_internal: bool,
    /// Sorted by index.
    pub partitions: Vec<PartitionLeader>,
}

/// The leader of a partition.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct PartitionLeader {
    pub index: i32,
    /// `None` while the partition has no leader.
    pub leader: Option<i32>,
    /// The epoch of the leader; -1 when it is not known.
    pub leader_epoch: i32,
}

impl Topic {
    pub fn partition(&self, index: i32) -> Option<&PartitionLeader> {
        let place = self.partitions.binary_search_by_key(&index, |partition| partition.index);
        place.ok().map(|place| &self.partitions[place])
    }

    /// Keeps the leaders of `old` that have a newer epoch.
    fn with_newer_of(mut self, old: &Topic) -> Topic {
        if self.id == old.id {
            for partition in &mut self.partitions {
                let known = old.partition(partition.index);
                if let Some(known) = known.filter(|known| known.leader_epoch > partition.leader_epoch) {
                    *partition = *known;
                }
            }
        }
        self
    }
}

/// Cached topics.
#[derive(Default)]
pub(super) struct KnownTopics {
    by_name: BTreeMap<String, KnownTopic>,
    /// A counter that changes with each response.
    version: u64,
}

struct KnownTopic {
    /// The topic; `None` when the cluster has answered with an error.
    topic: Option<Arc<Topic>>,
    /// Time of the response.
    told: Instant,
    /// The metadata has to be requested again.
    is_stale: bool,
}

impl KnownTopics {
    fn get(&self, name: &str) -> Option<Arc<Topic>> {
        self.by_name.get(name)?.topic.clone()
    }

    /// The topic, unless its metadata has to be requested again.
    fn current(&self, name: &str, now: Instant, max_age: Duration) -> Option<Arc<Topic>> {
        let known = self.by_name.get(name)?;
        let is_current = !known.is_stale && now.duration_since(known.told) < max_age;
        known.topic.clone().filter(|_| is_current)
    }

    fn told(&self, name: &str) -> Option<Instant> {
        self.by_name.get(name).map(|known| known.told)
    }

    fn learn(&mut self, name: &str, told: Option<Topic>, now: Instant) -> Option<Arc<Topic>> {
        let known = self.get(name);
        let topic = told.map(|told| match known {
            Some(known) => Arc::new(told.with_newer_of(&known)),
            None => Arc::new(told),
        });
        let entry = KnownTopic { topic: topic.clone(), told: now, is_stale: false };
        self.by_name.insert(name.to_owned(), entry);
        topic
    }

    fn mark_stale(&mut self, name: &str) {
        if let Some(known) = self.by_name.get_mut(name) {
            known.is_stale = true;
        }
    }

    /// True when this leader has a newer epoch than the cached one.
    fn learn_leader(&mut self, partition: &TopicPartition, leader: i32, leader_epoch: i32) -> bool {
        let Some(known) = self.by_name.get_mut(&*partition.topic) else { return false };
        let Some(topic) = &mut known.topic else { return false };
        let is_newer =
            |at: &PartitionLeader| at.index == partition.partition && at.leader_epoch < leader_epoch;
        let Some(place) = topic.partitions.iter().position(is_newer) else { return false };
        let index = partition.partition;
        Arc::make_mut(topic).partitions[place] =
            PartitionLeader { index, leader: Some(leader), leader_epoch };
        known.is_stale = false;
        true
    }
}

/// The metadata or the fault of each topic, by name.
pub type TopicsByName = BTreeMap<String, Result<Arc<Topic>, ClientFault>>;

impl Cluster {
    /// Sends a Metadata request to any node, and caches the nodes of the response.
    ///
    /// # Errors
    /// [`ClientFault`]; errors of single topics are in the response.
    pub async fn metadata(&self, request: &MetadataRequest) -> Result<MetadataResponse, ClientFault> {
        self.boxed_metadata(request).await
    }

    fn boxed_metadata<'a>(
        &'a self,
        request: &'a MetadataRequest,
    ) -> BoxFuture<'a, Result<MetadataResponse, ClientFault>> {
        Box::pin(async move { self.metadata_with_version(request).await.map(|(response, _)| response) })
    }

    fn metadata_with_version<'a>(
        &'a self,
        request: &'a MetadataRequest,
    ) -> BoxFuture<'a, Result<(MetadataResponse, i16), ClientFault>> {
        Box::pin(async move {
            let connection = self.any().await?;
            let (response, version) = connection.call_at_most(request, i16::MAX).await?;
            if response.error_code == ErrorCode::RebootstrapRequired.code() {
                self.rebootstrap();
                return Err(ClientFault::Disconnected { address: connection.address().clone() });
            }
            ClientFault::check(response.error_code, None)?;
            // A starting broker may not know any node yet.
            if !response.brokers.is_empty() {
                let nodes = response.brokers.iter().filter_map(node_of).collect();
                self.note_nodes(nodes, response.controller_id);
            }
            Ok((response, version))
        })
    }

    /// The cached topic, current or not. Sends no request.
    pub fn known_topic(&self, name: &str) -> Option<Arc<Topic>> {
        self.known().topics.get(name)
    }

    /// A counter that changes with each response about topics.
    pub(crate) fn metadata_version(&self) -> u64 {
        self.known().topics.version
    }

    /// All cached topics.
    pub fn known_topics(&self) -> Vec<Arc<Topic>> {
        self.known().topics.by_name.values().filter_map(|known| known.topic.clone()).collect()
    }

    /// Whether [`Cluster::topics`] would request the metadata of this topic.
    pub fn must_ask(&self, name: &str) -> bool {
        self.known().topics.current(name, Instant::now(), self.options().metadata_max_age).is_none()
    }

    /// As [`Cluster::topics`], for one topic.
    ///
    /// # Errors
    /// [`ClientFault`]: UNKNOWN_TOPIC_OR_PARTITION and LEADER_NOT_AVAILABLE are retriable.
    pub async fn topic(&self, name: &str, create: bool) -> Result<Arc<Topic>, ClientFault> {
        self.boxed_topic(name, create).await
    }

    fn boxed_topic<'a>(
        &'a self,
        name: &'a str,
        create: bool,
    ) -> BoxFuture<'a, Result<Arc<Topic>, ClientFault>> {
        Box::pin(async move {
            let mut topics = self.topics(&BTreeSet::from([name.to_owned()]), create).await?;
            let unknown = Err(ClientFault::refused(ErrorCode::UnknownTopicOrPartition));
            topics.remove(name).unwrap_or(unknown)
        })
    }

    /// Returns several topics. Those that are not cached, not current or older than `metadata_max_age` are requested together,
    /// the same topic at most once per `retry_backoff`. `create` lets a cluster with `auto.create.topics.enable` create
    /// missing ones. While no node answers, cached topics are returned as they are.
    ///
    /// # Errors
    /// [`ClientFault`] of the request. Faults of single topics are in the result.
    pub async fn topics(&self, names: &BTreeSet<String>, create: bool) -> Result<TopicsByName, ClientFault> {
        self.boxed_topics(names, create).await
    }

    fn boxed_topics<'a>(
        &'a self,
        names: &'a BTreeSet<String>,
        create: bool,
    ) -> BoxFuture<'a, Result<TopicsByName, ClientFault>> {
        Box::pin(async move {
            let max_age = self.options().metadata_max_age;
            let pause = self.options().retry_backoff;
            let mut found = BTreeMap::new();
            let mut missing = Vec::new();
            let mut not_before = None;
            for name in names {
                let known = self.known();
                match known.topics.current(name, Instant::now(), max_age) {
                    Some(topic) => drop(found.insert(name.clone(), Ok(topic))),
                    None => {
                        not_before = not_before.max(known.topics.told(name).map(|told| told + pause));
                        missing.push(name.clone());
                    }
                }
            }
            if missing.is_empty() {
                return Ok(found);
            }
            if let Some(not_before) = not_before {
                tokio::time::sleep_until(not_before).await;
            }
            match self.ask_topics(&missing, create).await {
                Ok(told) => found.extend(told),
                Err(fault) => {
                    for name in missing {
                        let Some(old) = self.known_topic(&name).filter(|_| fault.is_retriable()) else {
                            return Err(fault);
                        };
                        found.insert(name, Ok(old));
                    }
                }
            }
            Ok(found)
        })
    }

    /// Requests the metadata of several topics.
    ///
    /// # Errors
    /// As [`Cluster::topics`].
    pub(crate) async fn ask_topics(
        &self,
        names: &[String],
        create: bool,
    ) -> Result<TopicsByName, ClientFault> {
        let (response, version) = self.metadata_with_version(&request_for(names, create)).await?;
        Ok(self.learn(response.topics, version))
    }

    /// Requests the metadata of every topic.
    ///
    /// # Errors
    /// [`ClientFault`]
    pub fn all_topics(&self) -> BoxFuture<'_, Result<TopicsByName, ClientFault>> {
        Box::pin(async move {
            let request = MetadataRequest { topics: None, ..MetadataRequest::default() };
            let (response, version) = self.metadata_with_version(&request).await?;
            let found = self.learn(response.topics, version);
            let mut known = self.known();
            known.topics.by_name.retain(|name, _| found.contains_key(name));
            // A removed topic is a change, too.
            known.topics.version += 1;
            Ok(found)
        })
    }

    /// Requests the metadata of topics by their ids. Returns the names of those that exist.
    ///
    /// # Errors
    /// [`ClientFault`]
    pub(crate) async fn topic_names(
        &self,
        ids: &BTreeSet<Uuid>,
    ) -> Result<BTreeMap<Uuid, String>, ClientFault> {
        let asked = ids.iter().map(|id| metadata::MetadataRequestTopic { topic_id: *id, name: None });
        let request = MetadataRequest {
            topics: Some(asked.collect()),
            allow_auto_topic_creation: false,
            ..MetadataRequest::default()
        };
        let (response, version) = self.metadata_with_version(&request).await?;
        let found = self.learn(response.topics, version).into_values();
        Ok(found.filter_map(|topic| topic.ok().map(|topic| (topic.id, topic.name.clone()))).collect())
    }

    /// The racks of the replicas of each partition of these topics.
    ///
    /// # Errors
    /// [`ClientFault`]
    pub(crate) async fn replica_racks(
        &self,
        names: &[String],
    ) -> Result<BTreeMap<TopicPartition, BTreeSet<String>>, ClientFault> {
        let response = self.metadata(&request_for(names, false)).await?;
        let racks: BTreeMap<i32, String> =
            response.brokers.into_iter().filter_map(|broker| Some((broker.node_id, broker.rack?))).collect();
        let mut found = BTreeMap::new();
        for topic in response.topics {
            let name: Arc<str> = topic.name.unwrap_or_default().into();
            for partition in topic.partitions {
                let racks = partition.replica_nodes.iter().filter_map(|node| racks.get(node).cloned());
                found.insert(TopicPartition::new(name.clone(), partition.partition_index), racks.collect());
            }
        }
        Ok(found)
    }

    fn learn(&self, told: Vec<metadata::MetadataResponseTopic>, version: i16) -> TopicsByName {
        let mut found = BTreeMap::new();
        let mut known = self.known();
        let now = Instant::now();
        known.topics.version += 1;
        for told in told {
            let Some(name) = told.name.clone() else { continue };
            let error = ErrorCode::from_code(told.error_code);
            let told = error.is_none().then(|| topic_of(&name, told, version >= FIRST_VERSION_WITH_EPOCHS));
            let topic = known.topics.learn(&name, told, now).ok_or_else(|| ClientFault::refused(error));
            found.insert(name, topic);
        }
        found
    }

    /// Makes the next [`Cluster::topics`] request the metadata of a topic, for example after its leader has moved.
    pub fn forget_topic(&self, name: &str) {
        self.known().topics.mark_stale(name);
    }

    /// Caches the leader that a Fetch or Produce response names with an error (KIP-951). True when its epoch is newer.
    pub fn learn_leader(
        &self,
        partition: &TopicPartition,
        leader: i32,
        leader_epoch: i32,
        nodes: impl IntoIterator<Item = Node>,
    ) -> bool {
        let mut known = self.known();
        let mut nodes = nodes.into_iter();
        if let Some(node) = nodes.find(|node| node.id == leader) {
            known.nodes.insert(leader, node);
        }
        known.nodes.contains_key(&leader) && known.topics.learn_leader(partition, leader, leader_epoch)
    }
}

fn request_for(names: &[String], create: bool) -> MetadataRequest {
    let asked = names.iter().map(|name| metadata::MetadataRequestTopic {
        name: Some(name.clone()),
        ..metadata::MetadataRequestTopic::default()
    });
    MetadataRequest {
        topics: Some(asked.collect()),
        allow_auto_topic_creation: create,
        ..MetadataRequest::default()
    }
}

fn topic_of(name: &str, told: metadata::MetadataResponseTopic, has_epochs: bool) -> Topic {
    let leader_of = |partition: metadata::MetadataResponsePartition| PartitionLeader {
        index: partition.partition_index,
        leader: (partition.leader_id >= 0).then_some(partition.leader_id),
        leader_epoch: if has_epochs { partition.leader_epoch } else { NO_EPOCH },
    };
    let mut partitions: Vec<PartitionLeader> = told.partitions.into_iter().map(leader_of).collect();
    partitions.sort_by_key(|partition| partition.index);
    Topic { name: name.to_owned(), id: told.topic_id, is_internal: told.is_internal, partitions }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn topic(id: u64, leaders: &[(i32, i32)]) -> Topic {
        let leader = |(index, (leader, leader_epoch)): (usize, &(i32, i32))| PartitionLeader {
            index: index as i32,
            leader: Some(*leader),
            leader_epoch: *leader_epoch,
        };
        let partitions = leaders.iter().enumerate().map(leader).collect();
        Topic { name: "t".to_owned(), id: Uuid::from_halves(1, id), is_internal: false, partitions }
    }

    fn leaders(topics: &KnownTopics) -> Vec<(Option<i32>, i32)> {
        let topic = topics.get("t").expect("known");
        topic.partitions.iter().map(|partition| (partition.leader, partition.leader_epoch)).collect()
    }

    #[test]
    fn an_old_epoch_does_not_replace_a_newer_one_but_a_new_topic_does() {
        let (mut topics, now) = (KnownTopics::default(), Instant::now());
        topics.learn("t", Some(topic(1, &[(1, 5), (1, 5)])), now);
        topics.learn("t", Some(topic(1, &[(2, 4), (2, 6), (2, 0)])), now);
        assert_eq!(leaders(&topics), [(Some(1), 5), (Some(2), 6), (Some(2), 0)]);
        topics.learn("t", Some(topic(2, &[(3, 0)])), now);
        assert_eq!(leaders(&topics), [(Some(3), 0)]);
    }

    #[test]
    fn a_leader_of_an_error_response_replaces_only_an_older_epoch() {
        let (mut topics, now) = (KnownTopics::default(), Instant::now());
        let partition = TopicPartition::new("t", 0);
        assert!(!topics.learn_leader(&partition, 2, 6), "the topic is not known");
        topics.learn("t", Some(topic(1, &[(1, 5)])), now);
        topics.mark_stale("t");
        assert!(!topics.learn_leader(&partition, 2, 5));
        assert!(topics.current("t", now, Duration::MAX).is_none());
        assert!(topics.learn_leader(&partition, 2, 6));
        assert_eq!(leaders(&topics), [(Some(2), 6)]);
        assert!(topics.current("t", now, Duration::MAX).is_some());
        assert!(topics.current("t", now + Duration::from_secs(1), Duration::from_secs(1)).is_none());
    }
}
