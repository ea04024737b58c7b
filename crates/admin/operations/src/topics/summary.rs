//! The figures and the health of a topic.

use klamm_client_core::admin::reassignments::Reassignment;
use klamm_client_core::{Cluster, TopicPartition};
use schemars::JsonSchema;
use serde::Serialize;

use crate::brokers::ask::Missing;
use crate::brokers::layout::{Layout, PartitionLayout, TopicLayout};
use crate::brokers::moving::Moving;
use crate::brokers::offsets::{self, ByPartition, OffsetRange};
use crate::brokers::sizes::Sizes;

/// The state of a partition, or the worst state of a topic's partitions.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum TopicHealth {
    Healthy,
    /// A reassignment is copying the partition. Its other replicas are in sync.
    Moving,
    UnderReplicated,
    /// The partition has no leader.
    Offline,
}

impl TopicHealth {
    pub(super) fn of(partition: &PartitionLayout, moving: Option<&Reassignment>) -> TopicHealth {
        let is_new = |broker| moving.is_some_and(|moving| moving.adding.contains(broker));
        if partition.leader.is_none() {
            TopicHealth::Offline
        } else if partition.replicas.iter().any(|broker| !partition.isr.contains(broker) && !is_new(broker)) {
            TopicHealth::UnderReplicated
        } else if moving.is_some() {
            TopicHealth::Moving
        } else {
            TopicHealth::Healthy
        }
    }
}

#[derive(Clone, Debug, Serialize, JsonSchema)]
pub struct TopicSummary {
    pub name: String,
    /// The topic belongs to Kafka, or its name begins with `_`.
    pub internal: bool,
    /// Number of partitions.
    pub partitions: usize,
    /// The largest one of its partitions. A partition that moves counts with its future replicas.
    pub replication_factor: usize,
    pub health: TopicHealth,
    /// Number of partitions in the state `health`.
    pub affected_partitions: usize,
    /// Number of offsets between start and end. Compacted topics and those with transactions have fewer records. Null
    /// if a partition is missing.
    pub records: Option<i64>,
    /// Size of one replica of each partition, without remote storage. Null if a partition is missing.
    pub size_bytes: Option<i64>,
}

impl TopicSummary {
    pub(super) fn of(topic: &TopicLayout, moving: &Moving) -> TopicSummary {
        let each =
            || topic.partitions.iter().map(|partition| (partition, moving.get(&topic.id_of(partition))));
        let states = || each().map(|(partition, moving)| TopicHealth::of(partition, moving));
        let factors = each().map(|(partition, moving)| {
            partition.replicas.len().saturating_sub(moving.map_or(0, |moving| moving.removing.len()))
        });
        let health = states().max().unwrap_or(TopicHealth::Healthy);
        TopicSummary {
            name: topic.name.to_string(),
            internal: topic.is_internal || topic.name.starts_with('_'),
            partitions: topic.partitions.len(),
            replication_factor: factors.max().unwrap_or(0),
            health,
            affected_partitions: states().filter(|state| *state == health).count(),
            records: None,
            size_bytes: None,
        }
    }
}

/// Offsets and sizes of the partitions of some topics.
pub struct Usage {
    ranges: ByPartition<OffsetRange>,
    pub(super) sizes: Sizes,
}

impl Usage {
    pub(super) async fn load(cluster: &Cluster, layout: &Layout, partitions: &[TopicPartition]) -> Usage {
        let (ranges, sizes) = tokio::join!(
            offsets::ranges(cluster, layout, partitions),
            Sizes::load(cluster, layout, partitions)
        );
        Usage { ranges, sizes }
    }

    pub(super) fn range(&self, id: &TopicPartition) -> Option<OffsetRange> {
        self.ranges.get(id)?.as_ref().ok().copied()
    }

    pub(super) fn fill(&self, summary: &mut TopicSummary, topic: &TopicLayout) {
        let ids = || topic.partitions.iter().map(|partition| topic.id_of(partition));
        summary.records = ids().map(|id| self.range(&id).map(|range| range.end - range.start)).sum();
        summary.size_bytes = ids().map(|id| self.sizes.of_partition(&id)).sum();
    }

    pub(super) fn missing(&self) -> Vec<Missing> {
        [offsets::missing(&self.ranges), self.sizes.missing.clone()].concat()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_replica_that_is_being_added_is_not_a_lack_of_replication() {
        let partition = |leader, isr: &[i32]| PartitionLayout {
            leader,
            replicas: vec![1, 2, 3],
            isr: isr.to_vec(),
            ..PartitionLayout::default()
        };
        let moving = Reassignment { replicas: vec![1, 2, 3], adding: vec![3], removing: vec![1] };
        assert_eq!(TopicHealth::of(&partition(Some(1), &[1, 2, 3]), None), TopicHealth::Healthy);
        assert_eq!(TopicHealth::of(&partition(Some(1), &[1, 2]), None), TopicHealth::UnderReplicated);
        assert_eq!(TopicHealth::of(&partition(Some(1), &[1, 2]), Some(&moving)), TopicHealth::Moving);
        assert_eq!(TopicHealth::of(&partition(Some(1), &[1]), Some(&moving)), TopicHealth::UnderReplicated);
        assert_eq!(TopicHealth::of(&partition(None, &[]), Some(&moving)), TopicHealth::Offline);
    }
}
