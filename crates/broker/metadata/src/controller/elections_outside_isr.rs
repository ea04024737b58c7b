//! Finds the elections among decided records whose leader was not in the ISR. Kafka: `TopicDelta.updateElectionStats`.

use std::sync::Arc;

use super::Controller;
use crate::image::{LeaderRecoveryState, MetadataImage, PartitionRegistration};
use crate::record::{MetadataRecord, VersionedRecord};
use crate::records::PartitionChangeRecord;

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ElectionsOutsideIsr {
    /// Number of leaders from the ELR, which have all acknowledged records.
    pub from_elr: usize,
    pub unclean: Vec<UncleanElection>,
}

/// A replica became the leader that may lack acknowledged records, while there were others.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct UncleanElection {
    pub topic: Arc<str>,
    pub partition: i32,
    pub leader: i32,
}

impl Controller {
    /// The elections in `records`, which are not in the images yet.
    pub fn elections_outside_isr(&self, records: &[VersionedRecord]) -> ElectionsOutsideIsr {
        let mut elections = ElectionsOutsideIsr::default();
        for record in records {
            match &record.record {
                MetadataRecord::PartitionChange(change) if change.leader >= 0 => {
                    elections.add(&self.latest, change);
                }
                _ => {}
            }
        }
        elections
    }
}

impl ElectionsOutsideIsr {
    fn add(&mut self, image: &MetadataImage, change: &PartitionChangeRecord) {
        let Some(topic) = image.topics.by_id(change.topic_id) else { return };
        let Some(partition) = topic.partition(change.partition_id) else { return };
        if partition.elr.contains(&change.leader) {
            self.from_elr += 1;
        } else if is_unclean(partition, change) {
            let partition = change.partition_id;
            let leader = change.leader;
            self.unclean.push(UncleanElection { topic: topic.name.clone(), partition, leader });
        }
    }
}

/// The record of an unclean election has no recovery state if the previous leader was still recovering.
fn is_unclean(partition: &PartitionRegistration, change: &PartitionChangeRecord) -> bool {
    let recovers = match change.leader_recovery_state {
        LeaderRecoveryState::NO_CHANGE => partition.leader_recovery_state == LeaderRecoveryState::Recovering,
        state => state == LeaderRecoveryState::Recovering.value(),
    };
    recovers && !partition.isr.contains(&change.leader) && partition.replicas.len() > 1
}
