//! The ids and leaders of topics at one moment. A topic that is created again has another id, and other records at its offsets.

use std::collections::BTreeMap;

use klamm_base::{SortedMap, SortedSet, Uuid};
use klamm_client_core::admin::topics::describe_topics;
use klamm_client_core::consumer::{IsolationLevel, OffsetSpec, list_offsets};
use klamm_client_core::{ClientFault, Cluster, ErrorCode};
use klamm_connect_api::TopicPartition;

use crate::requests::is_error;

/// The topics that exist. The id is zero if the cluster has no ids, or the client may not see it.
#[derive(Debug, Default)]
pub struct Described {
    pub ids: SortedMap<String, Uuid>,
    /// The partitions that have a leader. A request for another one would be repeated until its deadline.
    led: SortedSet<TopicPartition>,
}

impl Described {
    /// Never uses cached metadata.
    ///
    /// # Errors
    /// The cluster has not answered.
    pub async fn ask(cluster: &Cluster, topics: &SortedSet<String>) -> Result<Described, ClientFault> {
        let names = Vec::from_iter(topics.iter().cloned());
        let mut described = Described::default();
        for (name, topic) in describe_topics(cluster, &names, 2000).await? {
            let id = match topic {
                Ok(topic) => {
                    let shared: std::sync::Arc<str> = name.as_str().into();
                    for partition in topic.partitions.iter().filter(|partition| partition.leader.is_some()) {
                        described.led.insert(TopicPartition::new(shared.clone(), partition.index));
                    }
                    topic.id
                }
                Err(fault) if is_error(&fault, ErrorCode::TopicAuthorizationFailed) => Uuid::ZERO,
                Err(fault)
                    if fault.is_retriable() && !is_error(&fault, ErrorCode::UnknownTopicOrPartition) =>
                {
                    return Err(fault);
                }
                Err(_) => continue,
            };
            described.ids.insert(name, id);
        }
        Ok(described)
    }

    /// Whether offsets that were noted with `id` apply to the topic. Those without an id do.
    pub fn is_current(&self, topic: &str, id: Uuid) -> bool {
        id.is_zero() || self.ids.get(topic).is_some_and(|current| may_be_same(*current, id))
    }

    /// Leaves out the partitions that have no leader or do not answer.
    pub async fn offsets(
        &self,
        cluster: &Cluster,
        partitions: &[TopicPartition],
        spec: OffsetSpec,
        isolation: IsolationLevel,
    ) -> SortedMap<TopicPartition, i64> {
        let mut wanted = BTreeMap::new();
        let mut offsets = SortedMap::new();
        for partition in partitions {
            if self.led.contains(partition) {
                wanted.insert(partition.clone(), spec);
            }
        }
        for (partition, found) in list_offsets(cluster, &wanted, isolation).await {
            offsets.extend(found.ok().map(|found| (partition, found.offset)));
        }
        offsets
    }
}

/// Whether the ids are equal, or one is not known.
pub fn may_be_same(a: Uuid, b: Uuid) -> bool {
    a == b || a.is_zero() || b.is_zero()
}

pub fn topics_of(partitions: &[TopicPartition]) -> SortedSet<String> {
    partitions.iter().map(|partition| partition.topic.to_string()).collect()
}
