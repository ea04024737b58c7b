//! The next state of one partition: the leader, the ISR, the eligible replicas. Has no side effects.
//! Kafka: `PartitionChangeBuilder`, KIP-966.
//!
//! ```text
//! election     elects, in this order
//! Preferred    the first replica; the current leader; else as below
//! Online       the current leader if it may stay; the first replica in the ISR (in the ELR, when the
//!              ISR is empty); the last known leader, when ISR and ELR are empty
//! Unclean      the same; else the first replica that is alive, which may lose records
//! ```
//!
//! Outside the ISR, [`best_replica`] decides instead if brokers report their logs.
//!
//! In Kafka, the ELR is empty while the ISR has `min.insync.replicas` members, because the leader may be committing
//! records. So when all brokers fail, only the last ones to be fenced stay eligible. Here, replicas of a durable topic stay
//! eligible until the leader itself has asked for an ISR without them, if it commits nothing before that (ADR 0013).
//!
//! Unlike in Kafka, a broker that is no longer a replica is neither in the ELR nor the last known leader.

mod best_replica;
mod reassignment;

use klamm_base::Uuid;

use self::best_replica::Candidates;
use super::log_reports::Report;
use crate::RecordOptions;
use crate::image::{LeaderRecoveryState, NO_LEADER, NO_LEADER_CHANGE, PartitionRegistration};
use crate::record::VersionedRecord;
use crate::records::PartitionChangeRecord;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Election {
    Preferred,
    Online,
    /// unclean.leader.election.enable holds for the topic.
    Unclean,
    /// Unclean, at the request of an operator.
    Forced,
}

impl Election {
    pub(super) fn is_unclean(self) -> bool {
        matches!(self, Election::Unclean | Election::Forced)
    }
}

/// Why a partition changes, as far as the ELR depends on it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Cause {
    /// The leader has asked for the ISR, and commits records with it afterwards.
    AskedByLeader,
    /// A member of the ISR stops in good order.
    ControlledShutdown,
    /// The directory with this broker's replica has failed.
    LostDirectory(i32),
    Other,
}

/// The replicas that a partition will have, including those that are being added and removed.
pub(crate) struct Target {
    pub replicas: Vec<i32>,
    pub adding: Vec<i32>,
    pub removing: Vec<i32>,
}

/// Everything the next state depends on.
pub(crate) struct PartitionChange<'a> {
    pub partition: &'a PartitionRegistration,
    pub topic_id: Uuid,
    pub partition_id: i32,
    pub options: RecordOptions,
    pub min_isr: usize,
    pub election: Election,
    pub target_isr: Vec<i32>,
    pub target_recovery_state: LeaderRecoveryState,
    /// A broker that lost what it had not synced: neither in sync nor eligible.
    pub unclean_shutdown: Option<i32>,
    pub cause: Cause,
    /// Whether the topic may be durable, and this broker as its leader commits nothing while the ELR has members.
    pub awaits_elr: &'a dyn Fn(i32) -> bool,
    /// A broker that has reported the directory of its replica.
    pub assigned: Option<(i32, Uuid)>,
    /// `None`: the replicas stay.
    pub target: Option<Target>,
    pub is_acceptable_leader: &'a dyn Fn(i32) -> bool,
    pub report: &'a dyn Fn(i32) -> Report,
    pub default_directory: &'a dyn Fn(i32) -> Uuid,
}

/// The state being built; the lists begin as they are in the partition.
struct Builder<'a> {
    input: PartitionChange<'a>,
    isr: Vec<i32>,
    replicas: Vec<i32>,
    removing: Vec<i32>,
    adding: Vec<i32>,
    elr: Vec<i32>,
    record: PartitionChangeRecord,
}

impl<'a> PartitionChange<'a> {
    /// The record that makes the change; `None` if nothing changes.
    pub(crate) fn build(mut self) -> Option<VersionedRecord> {
        let partition = self.partition;
        let version = self.options.metadata_version.partition_record_version();
        let target = self.target.take().unwrap_or_else(|| Target {
            replicas: partition.replicas.clone(),
            removing: partition.removing_replicas.clone(),
            adding: partition.adding_replicas.clone(),
        });
        let mut builder = Builder {
            isr: self.target_isr.clone(),
            replicas: target.replicas,
            removing: target.removing,
            adding: target.adding,
            elr: partition.elr.clone(),
            record: PartitionChangeRecord {
                topic_id: self.topic_id,
                partition_id: self.partition_id,
                ..Default::default()
            },
            input: self,
        };
        builder.complete_reassignment();
        builder.populate_elr();
        builder.elect();
        builder.drop_replicas_that_may_fall_behind();
        builder.bump_leader_epoch_for_removed_replicas();
        builder.set_elr();
        builder.set_isr();
        builder.bump_leader_epoch_for_isr_shrink();
        builder.set_last_known_leader();
        builder.set_assignment();
        builder.set_recovery_state();
        if cfg!(debug_assertions) {
            builder.assert_isr();
            builder.assert_elr();
        }
        let topic_id = builder.record.topic_id;
        let partition_id = builder.record.partition_id;
        let unchanged = PartitionChangeRecord { topic_id, partition_id, ..Default::default() };
        (builder.record != unchanged).then(|| VersionedRecord::new(builder.record, version))
    }
}

impl Builder<'_> {
    fn elr_enabled(&self) -> bool {
        self.input.options.elr_enabled
    }

    fn complete_reassignment(&mut self) {
        let completed = reassignment::complete(&self.replicas, &self.adding, &self.removing, &self.isr);
        if let Some(completed) = completed {
            self.isr = completed.isr;
            self.replicas = completed.replicas;
            self.removing = Vec::new();
            self.adding = Vec::new();
        }
    }

    /// Replicas that leave the ISR have all records that are committed so far.
    fn populate_elr(&mut self) {
        if !self.elr_enabled() {
            return;
        }
        let mut elr = [&self.elr[..], &self.input.partition.isr].concat();
        let lost = self.input.unclean_shutdown;
        elr.retain(|&id| self.keeps_its_log(id) && !self.isr.contains(&id) && Some(id) != lost);
        elr.sort();
        elr.dedup();
        self.elr = elr;
    }

    /// Replicas stay eligible only while no leader can commit records without them.
    ///
    /// With `min.insync.replicas=1`, Kafka's controller elects one member of the ELR and keeps the others in it, although
    /// its broker commits alone. It must therefore not find several members of which one may run Kafka.
    fn drop_replicas_that_may_fall_behind(&mut self) {
        let PartitionChange { partition, min_isr, cause, awaits_elr, .. } = self.input;
        if self.elr.is_empty() {
            return;
        }
        if self.isr.len() >= min_isr {
            let has_leader = match self.record.leader {
                NO_LEADER_CHANGE => partition.has_leader(),
                elected => elected != NO_LEADER,
            };
            let must_be_confirmed =
                has_leader && cause != Cause::AskedByLeader && self.isr.iter().all(|id| awaits_elr(*id));
            // A damaged replica is replaced only if it is not eligible.
            self.elr.retain(|&id| must_be_confirmed && awaits_elr(id) && cause != Cause::LostDirectory(id));
        } else if min_isr == 1 && cause == Cause::ControlledShutdown {
            // Kafka may be started on the directories of a cluster that was stopped.
            self.elr.retain(|id| partition.isr.contains(id));
        }
    }

    /// Whether `broker` is a replica both before and after the change. A removed replica deletes its log. Kafka's
    /// controller leaves it in the ELR, so it can still be listed there when a reassignment adds it again.
    fn keeps_its_log(&self, broker: i32) -> bool {
        self.input.partition.replicas.contains(&broker) && self.replicas.contains(&broker)
    }

    fn elect(&mut self) {
        let (leader, unclean) = self.elected();
        if leader == self.input.partition.leader {
            return;
        }
        if leader != NO_LEADER && !unclean && !self.isr.contains(&leader) {
            self.isr = vec![leader];
            self.elr.retain(|&id| id != leader);
        }
        self.record.leader = leader;
        if unclean {
            self.record.isr = Some(vec![leader]);
            if self.input.partition.leader_recovery_state != LeaderRecoveryState::Recovering {
                self.record.leader_recovery_state = LeaderRecoveryState::Recovering.value();
            }
        }
    }

    /// The leader to be, and whether it may lack committed records.
    fn elected(&self) -> (i32, bool) {
        let current = self.input.partition.leader;
        if let Some(active) = self.reporting_replicas() {
            return self.best_replica(&active).unwrap_or((NO_LEADER, false));
        }
        if self.input.election == Election::Preferred && self.may_lead(self.replicas[0]) {
            return (self.replicas[0], false);
        }
        if self.may_lead(current) {
            return (current, false);
        }
        if let Some(&replica) = self.replicas.iter().find(|&&id| self.may_lead(id)) {
            return (replica, false);
        }
        if let Some(last_known) = self.last_known_leader().filter(|id| (self.input.is_acceptable_leader)(*id))
        {
            return (last_known, true);
        }
        if self.input.election.is_unclean() {
            let alive = |id: &&i32| (self.input.is_acceptable_leader)(**id);
            if let Some(&replica) = self.replicas.iter().find(alive) {
                return (replica, true);
            }
        }
        (NO_LEADER, false)
    }

    /// The replicas that can lead, if their logs decide: none is in sync with a leader, and some report.
    fn reporting_replicas(&self) -> Option<Vec<(i32, Report)>> {
        let PartitionChange { partition, is_acceptable_leader, report, .. } = self.input;
        // Brokers do not report the only replica of a partition.
        if partition.replicas.len() == 1
            || self.replicas.len() == 1
            || (partition.has_leader() && self.isr.iter().any(|id| is_acceptable_leader(*id)))
        {
            return None;
        }
        let active = self.replicas.iter().filter(|id| is_acceptable_leader(**id));
        let active: Vec<(i32, Report)> = active.map(|id| (*id, report(*id))).collect();
        active.iter().any(|(_, report)| *report != Report::Never).then_some(active)
    }

    fn best_replica(&self, active: &[(i32, Report)]) -> Option<(i32, bool)> {
        let candidates = Candidates {
            active,
            replicas: self.replicas.len(),
            eligible: if self.isr.is_empty() { &self.elr } else { &self.isr },
            last_known_leader: self.last_known_leader(),
            election: self.input.election,
        };
        candidates.choose()
    }

    fn may_lead(&self, replica: i32) -> bool {
        let complete = self.isr.contains(&replica) || (self.isr.is_empty() && self.elr.contains(&replica));
        complete && (self.input.is_acceptable_leader)(replica)
    }

    fn last_known_leader(&self) -> Option<i32> {
        if !self.elr_enabled() || !self.elr.is_empty() || !self.isr.is_empty() {
            return None;
        }
        match self.input.partition.last_known_elr[..] {
            [last] if self.keeps_its_log(last) => Some(last),
            // A change of `min.insync.replicas` may have emptied the list, but no other replica can have led.
            [] if self.input.partition.replicas.len() == 1 => {
                self.input.partition.replicas.first().copied().filter(|only| self.keeps_its_log(*only))
            }
            _ => None,
        }
    }

    /// A removed replica must notice that its leader epoch is no longer valid.
    fn bump_leader_epoch_for_removed_replicas(&mut self) {
        let all_stay = self.input.partition.replicas.iter().all(|id| self.replicas.contains(id));
        if self.record.leader == NO_LEADER_CHANGE && !all_stay {
            self.record.leader = self.input.partition.leader;
        }
    }

    fn set_elr(&mut self) {
        // An unclean election has set the ISR: the replicas that were eligible before have other records.
        if self.record.isr.is_some() || !self.elr_enabled() {
            self.elr = Vec::new();
        }
        if self.elr != self.input.partition.elr {
            self.record.eligible_leader_replicas = Some(self.elr.clone());
        }
    }

    fn set_isr(&mut self) {
        let may_be_set = !self.isr.is_empty() || self.elr_enabled();
        if self.record.isr.is_none() && may_be_set && self.isr != self.input.partition.isr {
            self.record.isr = Some(self.isr.clone());
        }
    }

    /// Brokers below 3.6 miss a shrinking ISR without a new epoch (KAFKA-15021).
    fn bump_leader_epoch_for_isr_shrink(&mut self) {
        if !self.input.options.metadata_version.is_leader_epoch_bump_required_on_isr_shrink()
            || self.record.leader != NO_LEADER_CHANGE
        {
            return;
        }
        let Some(isr) = &self.record.isr else { return };
        if !self.input.partition.isr.iter().all(|id| isr.contains(id)) {
            self.record.leader = self.input.partition.leader;
        }
    }

    fn set_last_known_leader(&mut self) {
        if !self.elr_enabled() {
            return;
        }
        let partition = self.input.partition;
        let mut last_known = match self.record.leader {
            NO_LEADER if partition.last_known_elr.is_empty() => vec![partition.leader],
            0.. => Vec::new(),
            _ => partition.last_known_elr.clone(),
        };
        last_known.retain(|&id| self.keeps_its_log(id));
        if last_known != partition.last_known_elr {
            self.record.last_known_elr = Some(last_known);
        }
    }

    /// Runs after the election, which marks an unclean leader as recovering: the state that a leader reports wins.
    fn set_recovery_state(&mut self) {
        let target = self.input.target_recovery_state;
        if target != self.input.partition.leader_recovery_state {
            self.record.leader_recovery_state = target.value();
        }
    }

    fn set_assignment(&mut self) {
        let partition = self.input.partition;
        if self.input.options.metadata_version.is_directory_assignment_supported() {
            let directory = |&id: &i32| match self.input.assigned {
                Some((broker, directory)) if broker == id => directory,
                _ => partition.directory(id).unwrap_or_else(|| (self.input.default_directory)(id)),
            };
            let directories: Vec<Uuid> = self.replicas.iter().map(directory).collect();
            if directories != partition.directories {
                self.record.directories = Some(directories);
            }
        }
        if self.replicas != partition.replicas {
            self.record.replicas = Some(self.replicas.clone());
        }
        if self.removing != partition.removing_replicas {
            self.record.removing_replicas = Some(self.removing.clone());
        }
        if self.adding != partition.adding_replicas {
            self.record.adding_replicas = Some(self.adding.clone());
        }
    }

    fn next_isr(&self) -> &[i32] {
        self.record.isr.as_deref().unwrap_or(&self.input.partition.isr)
    }

    /// Checks only what this change decides, because the replayed ISR and leader may be anything.
    fn assert_isr(&self) {
        let PartitionChange { partition, topic_id, partition_id, is_acceptable_leader, .. } = self.input;
        for id in self.next_isr().iter().filter(|id| !partition.isr.contains(id)) {
            assert!(
                self.replicas.contains(id),
                "invariant 58: broker {id} joins the ISR of {topic_id}-{partition_id} and is no replica"
            );
        }
        let leader = self.record.leader;
        if leader >= 0 && leader != partition.leader {
            assert!(
                self.next_isr().contains(&leader),
                "invariant 58: the new leader {leader} of {topic_id}-{partition_id} is not in the ISR"
            );
            assert!(
                is_acceptable_leader(leader),
                "invariant 58: the new leader {leader} of {topic_id}-{partition_id} is fenced, stops or is offline"
            );
        }
    }

    /// Each change builds the whole ELR again, so these rules hold whatever was replayed.
    fn assert_elr(&self) {
        let PartitionChange { topic_id, partition_id, min_isr, cause, awaits_elr, .. } = self.input;
        let isr = self.next_isr();
        for &id in &self.elr {
            assert!(
                self.replicas.contains(&id) && !isr.contains(&id),
                "invariant 58: broker {id} in the ELR of {topic_id}-{partition_id} is in the ISR or no replica"
            );
            assert!(
                isr.len() < min_isr || (cause != Cause::AskedByLeader && awaits_elr(id)),
                "invariant 58: broker {id} stays in the ELR of {topic_id}-{partition_id} beside an ISR of {}, \
                 with a minimum of {min_isr}",
                isr.len()
            );
            assert!(
                self.input.unclean_shutdown != Some(id),
                "invariant 60: broker {id} stays in the ELR of {topic_id}-{partition_id} after an unclean stop"
            );
        }
    }
}

#[cfg(test)]
mod tests;
