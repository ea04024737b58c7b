//! Brokers, topics and replicas as they are now. The cache of [`Cluster::topics`] may be minutes old.

use std::collections::BTreeMap;
use std::sync::Arc;

use klamm_client_core::{ClientFault, Cluster, TopicPartition};
use klamm_wire::MetadataRequest;
use klamm_wire::metadata::{MetadataRequestTopic, MetadataResponsePartition, MetadataResponseTopic};

use super::ask;
use crate::fault::Absent;
use crate::{Fault, FaultKind, LocalBoxFuture, Result};

/// The topic that lists the remote segments of tiered topics.
pub const REMOTE_METADATA_TOPIC: &str = "__remote_log_metadata";

pub struct Layout {
    /// The racks of the brokers that are alive.
    pub brokers: BTreeMap<i32, Option<String>>,
    pub topics: BTreeMap<Arc<str>, TopicLayout>,
    /// Topics that do not exist, or that the user may not describe.
    pub refused: BTreeMap<String, Fault>,
}

#[derive(Clone, Debug)]
pub struct TopicLayout {
    pub name: Arc<str>,
    pub id: klamm_base::Uuid,
    /// Also [`REMOTE_METADATA_TOPIC`], which brokers do not report as internal.
    pub is_internal: bool,
    /// The partitions, sorted by index.
    pub partitions: Vec<PartitionLayout>,
}

#[derive(Clone, Debug, Default)]
pub struct PartitionLayout {
    pub index: i32,
    pub leader: Option<i32>,
    pub replicas: Vec<i32>,
    pub isr: Vec<i32>,
    pub offline: Vec<i32>,
}

impl Layout {
    /// All topics that the user may describe.
    ///
    /// # Errors
    /// No broker responds.
    pub fn all(cluster: &Cluster) -> LocalBoxFuture<'_, Result<Layout>> {
        Layout::load(cluster, None)
    }

    /// # Errors
    /// No broker responds. Faults of single topics are in [`Layout::refused`].
    pub fn of(
        cluster: &Cluster,
        names: impl IntoIterator<Item: ToString>,
    ) -> LocalBoxFuture<'_, Result<Layout>> {
        let mut topics = Vec::new();
        for name in names {
            topics.push(MetadataRequestTopic {
                name: Some(name.to_string()),
                ..MetadataRequestTopic::default()
            });
        }
        Layout::load(cluster, Some(topics))
    }

    fn load(
        cluster: &Cluster,
        topics: Option<Vec<MetadataRequestTopic>>,
    ) -> LocalBoxFuture<'_, Result<Layout>> {
        Box::pin(async move {
            let request = MetadataRequest { topics, allow_auto_topic_creation: false, ..Default::default() };
            let response = ask::any(cluster, || cluster.metadata(&request)).await?;
            let brokers = response.brokers.into_iter().map(|broker| (broker.node_id, broker.rack)).collect();
            let mut layout = Layout { brokers, topics: BTreeMap::new(), refused: BTreeMap::new() };
            response.topics.into_iter().for_each(|topic| layout.add(topic));
            Ok(layout)
        })
    }

    fn add(&mut self, topic: MetadataResponseTopic) {
        let Some(name) = topic.name else { return };
        if let Err(fault) = ClientFault::check(topic.error_code, None) {
            let fault = topic_fault(&name, fault);
            self.refused.insert(name, fault);
            return;
        }
        let mut partitions: Vec<_> = topic.partitions.into_iter().map(PartitionLayout::from).collect();
        partitions.sort_by_key(|partition| partition.index);
        let is_internal = topic.is_internal || name == REMOTE_METADATA_TOPIC;
        let name = Arc::<str>::from(name);
        let id = topic.topic_id;
        self.topics.insert(name.clone(), TopicLayout { name, id, is_internal, partitions });
    }

    /// # Errors
    /// The topic does not exist, or the user may not describe it.
    pub fn topic(&self, name: &str) -> Result<&TopicLayout> {
        self.topics.get(name).ok_or_else(|| self.refused.get(name).cloned().unwrap_or_else(|| no_topic(name)))
    }

    /// # Errors
    /// The topic or the partition does not exist, or the user may not describe the topic.
    pub fn partition(&self, id: &TopicPartition) -> Result<&PartitionLayout> {
        let partitions = &self.topic(&id.topic)?.partitions;
        let place = partitions.binary_search_by_key(&id.partition, |partition| partition.index);
        place.map(|place| &partitions[place]).map_err(|_| {
            Fault::not_found(format!("topic {} has no partition {}", id.topic, id.partition))
                .with_remedy(format!("Its partitions are 0 to {}.", partitions.len().saturating_sub(1)))
        })
    }

    /// The partitions of all topics.
    pub fn partition_ids(&self) -> impl Iterator<Item = TopicPartition> {
        self.topics.values().flat_map(|topic| topic.partitions.iter().map(|partition| topic.id_of(partition)))
    }
}

impl TopicLayout {
    pub fn id_of(&self, partition: &PartitionLayout) -> TopicPartition {
        TopicPartition::new(self.name.clone(), partition.index)
    }
}

impl From<MetadataResponsePartition> for PartitionLayout {
    fn from(partition: MetadataResponsePartition) -> PartitionLayout {
        PartitionLayout {
            index: partition.partition_index,
            leader: (partition.leader_id >= 0).then_some(partition.leader_id),
            replicas: partition.replica_nodes,
            isr: partition.isr_nodes,
            offline: partition.offline_replicas,
        }
    }
}

fn no_topic(name: &str) -> Fault {
    Fault::absent(Absent::Topic(name.to_owned()))
}

fn topic_fault(name: &str, fault: ClientFault) -> Fault {
    let fault = Fault::from(fault);
    match fault.kind {
        // No topic has an invalid name.
        FaultKind::NotFound | FaultKind::Invalid => Fault { code: fault.code, ..no_topic(name) },
        FaultKind::Forbidden => fault
            .context(format!("cannot describe topic {name}"))
            .with_remedy("The user needs the permission Describe on the topic."),
        _ => fault.context(format!("cannot describe topic {name}")),
    }
}
