//! Whether the replicas of this node are in sync. Before that, the stop of another node could make partitions
//! unavailable, or take the majority of the quorum.

use std::sync::Arc;

use klamm_base::{Now, TopicPartition};
use klamm_config::Settings;
use klamm_metadata::MetadataImage;
use klamm_metadata::image::PartitionRegistration;

use super::Node;

/// The replicas of this node in the newest image, and its copy of the metadata log.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ReplicaSync {
    /// The active controller has responded lately, or is this node, and the copy of the metadata log has all committed
    /// records.
    pub has_metadata: bool,
    /// Number of partitions with a replica on this node, without those that a reassignment is still copying here.
    pub replicas: usize,
    /// Those of them whose ISR lacks the replica: topic and number.
    pub out_of_sync: Vec<(Arc<str>, i32)>,
}

/// Why the stop of this node would make something unavailable.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum StopRisk {
    /// The partition would be below `min.insync.replicas`, until its other replicas are in sync.
    Lagging(TopicPartition),
    /// No controller responds, so no other broker can take over.
    NoController,
    /// The quorum would have no majority, until this voter is up again.
    VoterDown(i32),
    TooFewReplicas(TopicPartition),
    /// There are too few other voters, or this node cannot see whether they are up, because they are no brokers.
    Quorum,
}

/// What a program that starts and stops nodes has to know about one.
#[derive(Clone, Debug)]
pub struct Standing {
    /// A risk that passes comes before one that does not.
    pub stop_risk: Option<StopRisk>,
    /// Whether the node has ever stored a record of the metadata log.
    pub has_metadata_log: bool,
}

impl Standing {
    /// Costs as much as there are partitions in the cluster.
    pub fn of(node: &Node, now: Now) -> Standing {
        let common = &node.broker.common;
        let (image, quorum) = (common.image.get(), node.broker.metadata.raft.quorum());
        let voters = Vec::from_iter(quorum.voters.iter().map(|voter| voter.key.id));
        let risks = [
            node.broker.metadata.is_outdated(now.mono).then_some(StopRisk::NoController),
            risk_for_partitions(&image, &common.settings(), common.node_id),
            risk_for_quorum(&image, &voters, common.node_id),
        ];
        let is_lasting = |risk: &StopRisk| matches!(risk, StopRisk::TooFewReplicas(_) | StopRisk::Quorum);
        let stop_risk = risks.into_iter().flatten().min_by_key(is_lasting);
        Standing { stop_risk, has_metadata_log: quorum.log_end.offset > 0 }
    }
}

impl Node {
    /// Costs as much as there are partitions in the cluster.
    pub fn replica_sync(&self, now: Now) -> ReplicaSync {
        let broker = &*self.broker;
        let log_end = broker.metadata.raft.quorum().log_end.offset;
        let has_committed = || broker.metadata.fetcher.lock().has_committed(log_end);
        let mut sync = of_image(&broker.common.image.get(), broker.common.node_id);
        sync.has_metadata = broker.metadata.controller.is_active()
            || (has_committed() && !broker.metadata.is_outdated(now.mono));
        sync
    }
}

fn risk_for_partitions(image: &MetadataImage, settings: &Settings, node_id: i32) -> Option<StopRisk> {
    let mut lasting = None;
    for topic in image.topics.iter() {
        let min_isr =
            settings.min_insync_replicas(image.configs.topic(&topic.name)).max(1).unsigned_abs() as usize;
        let is_needed = |it: &PartitionRegistration| it.isr.contains(&node_id) && it.isr.len() <= min_isr;
        for (number, partition) in topic.partitions().filter(|(_, partition)| is_needed(partition)) {
            let id = TopicPartition::new(topic.name.clone(), number);
            if partition.replicas.len() - partition.adding_replicas.len() > min_isr {
                return Some(StopRisk::Lagging(id));
            }
            lasting.get_or_insert(StopRisk::TooFewReplicas(id));
        }
    }
    lasting
}

fn risk_for_quorum(image: &MetadataImage, voters: &[i32], node_id: i32) -> Option<StopRisk> {
    let others = || voters.iter().copied().filter(|id| *id != node_id);
    let majority = voters.len() / 2 + 1;
    if !voters.contains(&node_id) || others().filter(|id| image.cluster.is_active(*id)).count() >= majority {
        return None;
    }
    let down = others().find(|id| image.cluster.broker(*id).is_some_and(|broker| !broker.is_active()));
    Some(down.filter(|_| others().count() >= majority).map_or(StopRisk::Quorum, StopRisk::VoterDown))
}

fn of_image(image: &MetadataImage, node_id: i32) -> ReplicaSync {
    let mut sync = ReplicaSync::default();
    for topic in image.topics.iter() {
        for (number, partition) in topic.partitions().filter(|(_, partition)| has_replica(partition, node_id))
        {
            sync.replicas += 1;
            if !partition.isr.contains(&node_id) {
                sync.out_of_sync.push((topic.name.clone(), number));
            }
        }
    }
    sync
}

/// A replica that a reassignment adds may take hours, and until then the partition has its other replicas.
fn has_replica(partition: &PartitionRegistration, node_id: i32) -> bool {
    partition.replicas.contains(&node_id) && !partition.adding_replicas.contains(&node_id)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::metadata::image::example;

    #[test]
    fn replicas_outside_the_isr_are_named() {
        let sync = of_image(&example::cluster(), 1);
        let missing: Vec<_> = sync.out_of_sync.iter().map(|(topic, number)| (&**topic, *number)).collect();
        assert_eq!((sync.replicas, missing), (6, vec![("mixed", 1), ("mixed", 3)]));
        assert_eq!(of_image(&example::cluster(), 7), ReplicaSync::default());
    }

    #[test]
    fn a_replica_that_is_being_added_does_not_count() {
        let image = example::cluster();
        let partition = image.topics.partition(example::MIXED, 1).expect("in the example");
        assert!(has_replica(partition, 1));
        let moving =
            PartitionRegistration { adding_replicas: vec![1], ..PartitionRegistration::clone(partition) };
        assert!(!has_replica(&moving, 1) && has_replica(&moving, 2));
    }
}
