//! The ids and leaders of topics at one moment. A topic that is created again has another id, and other
//! records at its offsets.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use klamm_base::Uuid;
use klamm_client_core::admin::topics::describe_topics;
use klamm_client_core::consumer::{IsolationLevel, OffsetSpec, list_offsets};
use klamm_client_core::{ClientFault, Cluster, ErrorCode};
use klamm_connect_api::TopicPartition;

use crate::requests::{RESPONSE_PARTITIONS_MAX, is_error};

/// What a cluster has answered about some topics.
#[derive(Debug, Default)]
pub struct DescribedTopics {
    /// The topics that exist. An id is zero if the cluster has no ids, or the client may not see it.
    pub ids: BTreeMap<String, Uuid>,
    /// The partitions that have a leader. A request for another one would be repeated until its deadline.
    with_leader: BTreeSet<TopicPartition>,
}

impl DescribedTopics {
    /// Asks the cluster. It never uses cached metadata, which could have the id of a deleted topic.
    ///
    /// # Errors
    /// The cluster has not answered.
    pub async fn describe(
        cluster: &Cluster,
        topics: &BTreeSet<String>,
    ) -> Result<DescribedTopics, ClientFault> {
        let names = Vec::from_iter(topics.iter().cloned());
        let mut described = DescribedTopics::default();
        for (name, topic) in describe_topics(cluster, &names, RESPONSE_PARTITIONS_MAX).await? {
            let id = match topic {
                Ok(topic) => {
                    let shared_name: Arc<str> = name.as_str().into();
                    for partition in topic.partitions.iter().filter(|partition| partition.leader.is_some()) {
                        described
                            .with_leader
                            .insert(TopicPartition::new(shared_name.clone(), partition.index));
                    }
                    topic.id
                }
                Err(fault) if is_error(&fault, ErrorCode::TopicAuthorizationFailed) => Uuid::ZERO,
                Err(fault) if is_error(&fault, ErrorCode::UnknownTopicOrPartition) => continue,
                Err(fault) if fault.is_retriable() => return Err(fault),
                Err(_) => continue,
            };
            described.ids.insert(name, id);
        }
        Ok(described)
    }

    /// Whether offsets that were noted with this topic id still apply to the topic. An id of zero always
    /// passes, since it says nothing.
    pub fn is_current(&self, topic: &str, id: Uuid) -> bool {
        id.is_zero() || self.ids.get(topic).is_some_and(|current| may_be_same(*current, id))
    }

    /// Asks for the offset of each partition at `spec`. Leaves out the partitions that have no leader or do
    /// not answer.
    pub async fn offsets(
        &self,
        cluster: &Cluster,
        partitions: &[TopicPartition],
        spec: OffsetSpec,
        isolation: IsolationLevel,
    ) -> BTreeMap<TopicPartition, i64> {
        let mut wanted = BTreeMap::new();
        let mut offsets = BTreeMap::new();
        for partition in partitions {
            if self.with_leader.contains(partition) {
                wanted.insert(partition.clone(), spec);
            }
        }
        for (partition, found) in list_offsets(cluster, &wanted, isolation).await {
            if let Ok(found) = found {
                offsets.insert(partition, found.offset);
            }
        }
        offsets
    }
}

/// Whether the ids are equal, or one is not known.
pub fn may_be_same(a: Uuid, b: Uuid) -> bool {
    a == b || a.is_zero() || b.is_zero()
}

pub fn topics_of(partitions: &[TopicPartition]) -> BTreeSet<String> {
    partitions.iter().map(|partition| partition.topic.to_string()).collect()
}
