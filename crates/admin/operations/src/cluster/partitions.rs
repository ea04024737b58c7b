//! Counts of the partitions that need attention.

use std::collections::{BTreeMap, BTreeSet};

use klamm_client_core::TopicPartition;
use klamm_client_core::admin::reassignments::Reassignment;
use schemars::JsonSchema;
use serde::Serialize;

use crate::brokers::layout::{Layout, PartitionLayout, TopicLayout};

/// Maximum number of topics that [`Affected`] names.
const NAMED_MAX: usize = 5;

/// The partitions of the topics that the user may describe.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, JsonSchema)]
pub struct PartitionCounts {
    /// Including those of internal topics.
    pub total: usize,
    /// Partitions without a leader.
    pub offline: Affected,
    /// Partitions with a leader, and with replicas that are not in sync. Replicas that a reassignment adds do not count.
    pub under_replicated: Affected,
    /// Partitions with a leader, and with fewer replicas in sync than `min.insync.replicas`.
    pub under_min_isr: Affected,
    /// Led by another broker than the first replica, although that is in sync.
    pub not_preferred: Affected,
    /// Partitions with replication factor 1.
    pub single_replica: Affected,
    pub reassigning: Affected,
}

/// The partitions for which something holds.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, JsonSchema)]
pub struct Affected {
    /// Number of partitions.
    pub count: usize,
    /// Number of their topics.
    pub topics: usize,
    /// The first five of these topics.
    pub first_topics: Vec<String>,
    /// The brokers of their replicas that are not in sync, or of all replicas of partitions without a leader.
    pub brokers: BTreeSet<i32>,
}

/// What the metadata does not tell.
#[derive(Default)]
pub(super) struct PartitionContext {
    pub min_isr: BTreeMap<String, usize>,
    pub reassignments: BTreeMap<TopicPartition, Reassignment>,
}

impl PartitionContext {
    fn reassignment(&self, topic: &TopicLayout, partition: &PartitionLayout) -> Option<&Reassignment> {
        self.reassignments.get(&topic.id_of(partition))
    }

    fn is_under_replicated(&self, topic: &TopicLayout, partition: &PartitionLayout) -> bool {
        let adding = || self.reassignment(topic, partition).map_or(0, |moving| moving.adding.len());
        lacks_replicas(partition) && partition.isr.len() + adding() < partition.replicas.len()
    }

    /// A partition with fewer replicas than `min.insync.replicas` needs only those.
    fn is_under_min_isr(&self, topic: &TopicLayout, partition: &PartitionLayout) -> bool {
        self.is_under_replicated(topic, partition)
            && self.min_isr.get(&*topic.name).is_some_and(|min| partition.isr.len() < *min)
    }
}

/// Whether it has a leader, and replicas that are not in sync.
pub(super) fn lacks_replicas(partition: &PartitionLayout) -> bool {
    partition.leader.is_some() && partition.isr.len() < partition.replicas.len()
}

fn is_not_preferred(partition: &PartitionLayout) -> bool {
    let leaders = partition.leader.zip(partition.replicas.first());
    leaders.is_some_and(|(leader, preferred)| leader != *preferred && partition.isr.contains(preferred))
}

impl PartitionCounts {
    pub(super) fn of(layout: &Layout, known: &PartitionContext) -> PartitionCounts {
        PartitionCounts {
            total: layout.topics.values().map(|topic| topic.partitions.len()).sum(),
            offline: Affected::of(layout, |_, partition| partition.leader.is_none()),
            under_replicated: Affected::of(layout, |topic, it| known.is_under_replicated(topic, it)),
            under_min_isr: Affected::of(layout, |topic, it| known.is_under_min_isr(topic, it)),
            not_preferred: Affected::of(layout, |_, partition| is_not_preferred(partition)),
            single_replica: Affected::of(layout, |_, partition| partition.replicas.len() == 1),
            reassigning: Affected::of(layout, |topic, it| known.reassignment(topic, it).is_some()),
        }
    }
}

impl Affected {
    fn of(layout: &Layout, holds: impl Fn(&TopicLayout, &PartitionLayout) -> bool) -> Affected {
        let mut affected = Affected::default();
        for topic in layout.topics.values() {
            let before = affected.count;
            topic.partitions.iter().filter(|it| holds(topic, it)).for_each(|it| affected.add(it));
            if affected.count > before {
                affected.topics += 1;
                affected.first_topics.extend((affected.topics <= NAMED_MAX).then(|| topic.name.to_string()));
            }
        }
        affected
    }

    fn add(&mut self, partition: &PartitionLayout) {
        let is_absent = |id: &&i32| partition.leader.is_none() || !partition.isr.contains(id);
        self.count += 1;
        self.brokers.extend(partition.replicas.iter().filter(is_absent));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A topic of one partition, with its leader, replicas and ISR.
    type Topic<'a> = (&'a str, Option<i32>, &'a [i32], &'a [i32]);

    fn layout(topics: &[Topic<'_>]) -> Layout {
        let topics = topics.iter().map(|(name, leader, replicas, isr)| {
            let (leader, replicas, isr) = (*leader, replicas.to_vec(), isr.to_vec());
            let partitions = vec![PartitionLayout { leader, replicas, isr, ..PartitionLayout::default() }];
            let name = std::sync::Arc::<str>::from(*name);
            (name.clone(), TopicLayout { name, id: Default::default(), is_internal: false, partitions })
        });
        Layout { brokers: BTreeMap::new(), topics: topics.collect(), refused: BTreeMap::new() }
    }

    #[test]
    fn each_partition_counts_for_what_is_wrong_with_it() {
        let layout = layout(&[
            ("fine", Some(1), &[1, 2, 3], &[1, 2, 3]),
            ("displaced", Some(2), &[1, 2, 3], &[1, 2, 3]),
            ("lacking", Some(1), &[3, 1, 2], &[1, 2]),
            ("moving", Some(1), &[1, 4], &[1]),
            ("offline", None, &[3], &[3]),
            ("short", Some(1), &[1, 2, 3], &[1]),
            ("single", Some(1), &[1], &[1]),
        ]);
        let moving = Reassignment { adding: vec![4], ..Reassignment::default() };
        let known = PartitionContext {
            min_isr: layout.topics.keys().map(|name| (name.to_string(), 2)).collect(),
            reassignments: [(TopicPartition::new("moving", 0), moving)].into(),
        };
        let counts = PartitionCounts::of(&layout, &known);
        assert_eq!(counts.total, 7);
        assert_eq!(counts.offline.first_topics, ["offline"]);
        assert_eq!(counts.offline.brokers, [3].into());
        assert_eq!(counts.under_replicated.first_topics, ["lacking", "short"]);
        assert_eq!(counts.under_replicated.brokers, [2, 3].into());
        assert_eq!(counts.under_min_isr.first_topics, ["short"]);
        assert_eq!(counts.not_preferred.first_topics, ["displaced"]);
        assert_eq!(counts.single_replica.first_topics, ["offline", "single"]);
        assert_eq!(counts.reassigning.first_topics, ["moving"]);
        let all = Affected::of(&layout, |_, _| true);
        assert_eq!((all.count, all.topics, all.first_topics.len()), (7, 7, NAMED_MAX));
    }
}
