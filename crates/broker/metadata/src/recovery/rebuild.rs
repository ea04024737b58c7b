//! The snapshot with which a recovered quorum begins.
//!
//! The best copy may lack the last committed records, and the brokers may have acted on these. So the snapshot trusts
//! nothing that a missing record could have changed:
//!
//! | A missing record may have | The snapshot |
//! |---|---|
//! | elected another leader, or changed an ISR | has no leaders and no ISRs: the [reported logs](crate::LogState) decide |
//! | raised a leader epoch | skips [`SKIPPED_LEADER_EPOCHS`] |
//! | given producer ids to a broker | skips [`SKIPPED_PRODUCER_IDS`] |
//! | fenced a broker, or changed an address | has all brokers fenced, and no registered controller |
//!
//! All skips grow with the age of the copy. Otherwise a second recovery from the same copy would use the numbers of the
//! first one again, and replicas would take different records for equal ones.

use bytes::Bytes;
use klamm_base::Uuid;
use klamm_raft::{KRAFT_VERSION_0, KRAFT_VERSION_1, OffsetAndEpoch, RECOVERY_EPOCHS, VoterNode, VoterSet};

use super::Replica;
use crate::image::{LeaderRecoveryState, NO_LEADER};
use crate::records::{PartitionRecord, ProducerIdsRecord};
use crate::{MetadataRecord, VersionedRecord, snapshot};

/// Number of changes of a partition that the best copy may lack.
pub const SKIPPED_LEADER_EPOCHS: i32 = 100_000;
/// Number of producer ids that the best copy may not know of.
pub const SKIPPED_PRODUCER_IDS: i64 = 1_000_000_000;

/// Number of producer ids that are skipped in addition for each second of the copy's age.
const PRODUCER_IDS_PER_SECOND: i64 = 1_000_000;
/// Maximum age in seconds that counts: about three years. A wrong clock must not use up the epochs.
const AGE_MAX_S: i64 = 100_000_000;

/// The voters of the recovered quorum.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum NewQuorum {
    /// Those of `controller.quorum.voters`.
    Static,
    /// This controller alone, until others are added.
    Dynamic(VoterNode),
}

/// The first snapshot of a recovered quorum.
#[derive(Clone, Debug)]
pub struct Rebuilt {
    pub id: OffsetAndEpoch,
    pub bytes: Bytes,
}

/// Builds the snapshot from `best`. Epochs and producer ids continue after those of `all` copies, because the others may
/// come from a history that is given up. `None` if the epochs are used up.
pub fn rebuild(best: &Replica, all: &[&Replica], quorum: &NewQuorum, now_ms: i64) -> Option<Rebuilt> {
    let last_epoch =
        all.iter().map(|replica| replica.end.epoch.max(replica.known_epoch)).fold(best.end.epoch, i32::max);
    let age_s = (now_ms.saturating_sub(best.last_time_ms) / 1000).clamp(0, AGE_MAX_S) as i32;
    let epoch = last_epoch.checked_add(RECOVERY_EPOCHS + age_s)?;
    // The recovery counts as one record, so that nodes with all of `best` see a later image.
    let id = OffsetAndEpoch { offset: best.end.offset + 1, epoch };
    let mut records = Vec::new();
    for mut versioned in snapshot::records_of(&best.image) {
        match &mut versioned.record {
            MetadataRecord::RegisterController(_) | MetadataRecord::ProducerIds(_) => continue,
            MetadataRecord::RegisterBroker(broker) => {
                broker.fenced = true;
                broker.in_controlled_shutdown = false;
            }
            MetadataRecord::Partition(partition) => {
                skip_epochs(partition, all, SKIPPED_LEADER_EPOCHS + age_s)?;
                remove_leader(partition, best.image.features.is_elr_enabled());
            }
            _ => {}
        }
        records.push(versioned);
    }
    records.push(skipped_producer_ids(all, age_s)?);
    let (kraft_version, voters) = match quorum {
        NewQuorum::Static => (KRAFT_VERSION_0, VoterSet::default()),
        NewQuorum::Dynamic(voter) => (KRAFT_VERSION_1, VoterSet::new([voter.clone()])),
    };
    let head = snapshot::Head {
        epoch: id.epoch,
        last_contained_log_time_ms: best.last_time_ms,
        kraft_version,
        voters: &voters,
        now_ms,
    };
    Some(Rebuilt { id, bytes: snapshot::write(head, &records) })
}

fn skip_epochs(partition: &mut PartitionRecord, all: &[&Replica], skipped: i32) -> Option<()> {
    let topic_id: Uuid = partition.topic_id;
    let index = partition.partition_id;
    for other in all.iter().filter_map(|replica| replica.image.topics.partition(topic_id, index)) {
        partition.leader_epoch = partition.leader_epoch.max(other.leader_epoch);
        partition.partition_epoch = partition.partition_epoch.max(other.partition_epoch);
    }
    partition.leader_epoch = partition.leader_epoch.checked_add(skipped)?;
    partition.partition_epoch = partition.partition_epoch.checked_add(skipped)?;
    Some(())
}

/// Leaves no replica that could be elected without a look at the others. The only replica needs no comparison.
fn remove_leader(partition: &mut PartitionRecord, is_elr_enabled: bool) {
    partition.leader = NO_LEADER;
    partition.leader_recovery_state = LeaderRecoveryState::Recovered.value();
    partition.isr = Vec::new();
    partition.eligible_leader_replicas = None;
    partition.last_known_elr = None;
    if partition.replicas.len() > 1 {
        return;
    }
    // This is the state of such a partition after its broker was fenced.
    if is_elr_enabled {
        partition.eligible_leader_replicas = Some(partition.replicas.clone());
        partition.last_known_elr = Some(partition.replicas.clone());
    } else {
        partition.isr = partition.replicas.clone();
    }
}

fn skipped_producer_ids(all: &[&Replica], age_s: i32) -> Option<VersionedRecord> {
    let known = all.iter().map(|replica| replica.image.producer_ids.next_producer_id()).max().unwrap_or(0);
    let next_producer_id =
        known.checked_add(SKIPPED_PRODUCER_IDS + i64::from(age_s) * PRODUCER_IDS_PER_SECOND)?;
    Some(VersionedRecord::new(ProducerIdsRecord { broker_id: -1, broker_epoch: -1, next_producer_id }, 0))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::recovery::ReplicaBuilder;

    #[test]
    fn a_later_recovery_from_the_same_copy_uses_later_numbers() {
        let mut copy = ReplicaBuilder::default().finish(0);
        copy.last_time_ms = 0;
        copy.known_epoch = 7;
        let numbers = |now_ms| {
            let rebuilt = rebuild(&copy, &[&copy], &NewQuorum::Static, now_ms).unwrap();
            let last = snapshot::read(&rebuilt.bytes).unwrap().records.pop().unwrap();
            let MetadataRecord::ProducerIds(ids) = last.record else { panic!("{last:?}") };
            (rebuilt.id.epoch, ids.next_producer_id)
        };
        assert_eq!(numbers(0), (1_000_007, 1_000_000_000));
        assert_eq!(numbers(60_000), (1_000_067, 1_060_000_000));
    }
}
