//! Whether the replicas of this node are in sync. Before that, the stop of another node could make partitions
//! unavailable, or take the majority of the quorum.

use std::sync::Arc;

use klamm_balance::State;
use klamm_base::{Now, TopicPartition};
use klamm_metadata::MetadataImage;
use klamm_metadata::image::PartitionRegistration;
use klamm_node_quorum::raft_client::quorum::QuorumView;
use klamm_settings::Settings;

use super::Node;

/// Time without all records of the metadata log after which a voter does not count for the majority.
const BEHIND_MS: i64 = 5_000;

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
    /// Number of those in `out_of_sync` whose partition has no leader, so that they cannot catch up.
    pub offline: usize,
}

/// Why the stop of this node would make something unavailable.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum StopRisk {
    /// The partition would be below `min.insync.replicas`, until its other replicas are in sync.
    Lagging(TopicPartition),
    /// No controller responds, so no other broker can take over.
    NoController,
    /// The quorum would have no majority, until this voter is up and has caught up.
    VoterDown(i32),
    /// This node and that voter are both decommissioned, and the quorum would have no majority without them.
    VoterLeaving(i32),
    TooFewReplicas(TopicPartition),
    /// There are too few other voters, or this node cannot see whether they are up, because they are no brokers.
    Quorum,
}

/// What a program that starts and stops nodes has to know about one.
#[derive(Clone, Debug)]
pub struct RestartStatus {
    /// A risk that passes comes before one that does not.
    pub stop_risk: Option<StopRisk>,
    /// Whether the node has ever stored a record of the metadata log.
    pub has_metadata_log: bool,
}

/// The voters of the quorum, by node id.
struct Voters {
    all: Vec<i32>,
    behind: Vec<i32>,
    /// The brokers that are decommissioned.
    leaving: Vec<i32>,
}

impl RestartStatus {
    /// Costs as much as there are partitions in the cluster.
    pub fn of(node: &Node, now: Now) -> RestartStatus {
        let common = &node.broker.common;
        let image = common.image.get();
        let quorum = node.broker.metadata.raft.quorum();
        let voters = Vec::from_iter(quorum.voters.iter().map(|voter| voter.key.id));
        let behind = voters_behind(&quorum, now);
        let leaving = Vec::from_iter(State::read(image.configs.cluster()).0.decommission.into_keys());
        let risks = [
            node.broker
                .metadata
                .common
                .controller_channel
                .is_outdated(now.mono)
                .then_some(StopRisk::NoController),
            risk_for_partitions(&image, &common.settings(), common.node_id),
            risk_for_quorum(&image, &Voters { all: voters, behind, leaving }, common.node_id),
        ];
        let is_lasting = |risk: &StopRisk| {
            matches!(risk, StopRisk::TooFewReplicas(_) | StopRisk::VoterLeaving(_) | StopRisk::Quorum)
        };
        let stop_risk = risks.into_iter().flatten().min_by_key(is_lasting);
        RestartStatus { stop_risk, has_metadata_log: quorum.log_end.offset > 0 }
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
            || (has_committed() && !broker.common.controller_channel.is_outdated(now.mono));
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

/// Only the leader knows how far the other voters are.
fn voters_behind(quorum: &QuorumView, now: Now) -> Vec<i32> {
    let has_caught_up = |id: i32| {
        let mut progress = quorum.followers.iter().filter(|(key, _)| key.id == id);
        progress.any(|(_, follower)| now.wall_ms - follower.last_caught_up_ms <= BEHIND_MS)
    };
    let voters = quorum.voters.iter().map(|voter| voter.key.id);
    voters.filter(|id| quorum.is_leader && *id != quorum.leader_id && !has_caught_up(*id)).collect()
}

fn risk_for_quorum(image: &MetadataImage, voters: &Voters, node_id: i32) -> Option<StopRisk> {
    let majority = voters.all.len() / 2 + 1;
    let others = || voters.all.iter().copied().filter(|id| *id != node_id);
    // A node that is decommissioned will not return, so it cannot rely on others that leave too.
    let leaves_too = |id: &i32| voters.leaving.contains(&node_id) && voters.leaving.contains(id);
    let staying = || others().filter(|id| !leaves_too(id));
    let is_up = |id: &i32| image.cluster.is_active(*id) && !voters.behind.contains(id);
    if !voters.all.contains(&node_id) || staying().filter(is_up).count() >= majority {
        return None;
    } else if staying().count() < majority {
        return Some(others().find(leaves_too).map_or(StopRisk::Quorum, StopRisk::VoterLeaving));
    }
    let down = staying().find(|id| image.cluster.broker(*id).is_some() && !is_up(id));
    Some(down.map_or(StopRisk::Quorum, StopRisk::VoterDown))
}

fn of_image(image: &MetadataImage, node_id: i32) -> ReplicaSync {
    let mut sync = ReplicaSync::default();
    for topic in image.topics.iter() {
        for (number, partition) in topic.partitions().filter(|(_, partition)| has_replica(partition, node_id))
        {
            sync.replicas += 1;
            if !partition.isr.contains(&node_id) {
                sync.out_of_sync.push((topic.name.clone(), number));
                sync.offline += usize::from(!partition.has_leader());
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
    use klamm_node_host::image::example;

    #[test]
    fn replicas_outside_the_isr_are_named() {
        let sync = of_image(&example::cluster(), 1);
        let missing: Vec<_> = sync.out_of_sync.iter().map(|(topic, number)| (&**topic, *number)).collect();
        assert_eq!((sync.replicas, missing), (6, vec![("mixed", 1), ("mixed", 3)]));
        assert_eq!(of_image(&example::cluster(), 7), ReplicaSync::default());
    }

    #[test]
    fn voters_that_are_behind_or_leave_too_do_not_count() {
        let image = example::cluster();
        let risk = |behind: &[i32], leaving: &[i32]| {
            let voters = Voters { all: vec![99, 1, 2], behind: behind.to_vec(), leaving: leaving.to_vec() };
            risk_for_quorum(&image, &voters, 99)
        };
        assert_eq!(risk(&[], &[99]), None);
        assert_eq!(risk(&[], &[1]), None);
        assert_eq!(risk(&[], &[99, 1]), Some(StopRisk::VoterLeaving(1)));
        assert_eq!(risk(&[2], &[]), Some(StopRisk::VoterDown(2)));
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
