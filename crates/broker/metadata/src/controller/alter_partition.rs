//! A leader changes the ISR of its partitions. Kafka: `ReplicationControlManager.alterPartition`, KIP-497, KIP-704,
//! KIP-841, KIP-903.
//!
//! The first row that applies is the partition's error. Before them, STALE_BROKER_EPOCH refuses the whole request.
//!
//! ```text
//! the topic, or the partition, does not exist                  UNKNOWN_TOPIC_ID, UNKNOWN_TOPIC_OR_PARTITION
//! the leader epoch or partition epoch is newer than here       NOT_CONTROLLER: there is a newer controller
//! the leader epoch is older                                    FENCED_LEADER_EPOCH
//! the broker is not the leader                                 INVALID_REQUEST
//! the partition epoch is older                                 INVALID_UPDATE_VERSION
//! the ISR contains a broker that is no replica, or one twice   INVALID_REQUEST
//! the ISR does not contain the leader                          INVALID_REQUEST
//! the leader recovers, and the ISR has more than one member    INVALID_REQUEST
//! the leader had recovered, and recovers again                 INVALID_REQUEST
//! a member is fenced, shuts down or has another broker epoch   INELIGIBLE_REPLICA
//! the change completes a reassignment that moves the leader    NEW_LEADER_ELECTED, and the change is made
//! ```

use std::collections::BTreeSet;

use klamm_base::{ErrorCode, Uuid};
use klamm_wire::alter_partition::request::{BrokerState, PartitionData, TopicData};
use klamm_wire::alter_partition::response;
use klamm_wire::{AlterPartitionRequest, AlterPartitionResponse};

use super::decision::{ApiError, Decision};
use super::heartbeat;
use super::leadership;
use super::partition_change::{Cause, Election};
use super::view::View;
use crate::image::{LeaderRecoveryState, PartitionRegistration, TopicImage};
use crate::record::{MetadataRecord, VersionedRecord};

/// A leader's request and the records that it has led to so far.
struct Altered<'a> {
    view: &'a View<'a>,
    leader: i32,
    records: Vec<VersionedRecord>,
    /// Partitions with a record.
    changed: BTreeSet<(Uuid, i32)>,
}

pub(super) fn decide(
    view: &View<'_>,
    request: &AlterPartitionRequest,
) -> Result<Decision<AlterPartitionResponse>, ApiError> {
    if request.topics.is_empty() {
        return Ok(Decision::answer(AlterPartitionResponse::default()));
    }
    view.check_named(request.topics.iter().map(|topic| topic.partitions.len()).sum())?;
    heartbeat::check_broker_epoch(view, request.broker_id, request.broker_epoch)?;
    let mut altered =
        Altered { view, leader: request.broker_id, records: Vec::new(), changed: BTreeSet::new() };
    let topics = request.topics.iter().map(|topic| altered.alter_topic(topic)).collect();
    let response = AlterPartitionResponse { topics, ..AlterPartitionResponse::default() };
    Ok(Decision::sequence(altered.records, response))
}

impl Altered<'_> {
    fn alter_topic(&mut self, request: &TopicData) -> response::TopicData {
        let topic = self.view.image.topics.by_id(request.topic_id);
        let topic = topic.map(|topic| (&**topic, leadership::election_of(self.view, topic)));
        let partitions = request.partitions.iter().map(|partition| {
            let altered = match topic {
                Some((topic, election)) => self.alter(topic, election, partition),
                None => Err(ErrorCode::UnknownTopicId),
            };
            let partition_index = partition.partition_index;
            altered.map_or_else(
                |error| response::PartitionData {
                    partition_index,
                    error_code: error.code(),
                    ..response::PartitionData::default()
                },
                |after| response::PartitionData {
                    partition_index,
                    error_code: ErrorCode::None.code(),
                    leader_id: after.leader,
                    leader_epoch: after.leader_epoch,
                    isr: after.isr,
                    leader_recovery_state: after.leader_recovery_state.value(),
                    partition_epoch: after.partition_epoch,
                },
            )
        });
        response::TopicData { topic_id: request.topic_id, partitions: partitions.collect() }
    }

    /// Returns the partition after the change.
    fn alter(
        &mut self,
        topic: &TopicImage,
        election: Election,
        request: &PartitionData,
    ) -> Result<PartitionRegistration, ErrorCode> {
        let id = request.partition_index;
        let partition = topic.partition(id).ok_or(ErrorCode::UnknownTopicOrPartition)?;
        // A second change would begin from the state before the first one. Kafka writes it.
        if self.changed.contains(&(topic.id, id)) {
            return Err(ErrorCode::InvalidUpdateVersion);
        }
        let isr = requested_isr(request);
        let recovery_state = self.check(partition, request, &isr)?;
        let record = leadership::change(self.view, topic, id, partition, |change| {
            change.election = election;
            change.cause = Cause::AskedByLeader;
            change.target_isr = isr.iter().map(|member| member.broker_id).collect();
            change.target_recovery_state = recovery_state;
        });
        let Some(record) = record else { return Ok(PartitionRegistration::clone(partition)) };
        assert_current(partition, request, self.leader);
        let after = merged(partition, &record);
        self.records.push(record);
        self.changed.insert((topic.id, id));
        if after.leader == self.leader { Ok(after) } else { Err(ErrorCode::NewLeaderElected) }
    }

    /// Returns the requested recovery state.
    fn check(
        &self,
        partition: &PartitionRegistration,
        request: &PartitionData,
        isr: &[BrokerState],
    ) -> Result<LeaderRecoveryState, ErrorCode> {
        check_epochs(partition, request, self.leader)?;
        // Kafka's controller resigns when a broker sends another value.
        let recovery_state = LeaderRecoveryState::from_value(request.leader_recovery_state);
        let recovery_state = recovery_state.ok_or(ErrorCode::InvalidRequest)?;
        let recovers = recovery_state == LeaderRecoveryState::Recovering;
        let recovers_again = recovers && partition.leader_recovery_state == LeaderRecoveryState::Recovered;
        let has_leader = isr.iter().any(|member| member.broker_id == partition.leader);
        if !are_replicas(partition, isr) || !has_leader || (recovers && isr.len() > 1) || recovers_again {
            return Err(ErrorCode::InvalidRequest);
        }
        match isr.iter().all(|member| self.is_eligible(member)) {
            true => Ok(recovery_state),
            false => Err(ErrorCode::IneligibleReplica),
        }
    }

    /// A member whose broker restarted after the leader had counted it may have lost records (KIP-903).
    fn is_eligible(&self, member: &BrokerState) -> bool {
        let cluster = &self.view.image.cluster;
        let epoch = cluster.broker(member.broker_id).map(|broker| broker.epoch);
        cluster.is_active(member.broker_id)
            && (member.broker_epoch == -1 || Some(member.broker_epoch) == epoch)
    }
}

/// The members of the requested ISR. Version 2 has no broker epochs.
fn requested_isr(request: &PartitionData) -> Vec<BrokerState> {
    let without_epoch = request.new_isr.iter().map(|&broker_id| BrokerState { broker_id, broker_epoch: -1 });
    without_epoch.chain(request.new_isr_with_epochs.iter().cloned()).collect()
}

fn check_epochs(
    partition: &PartitionRegistration,
    request: &PartitionData,
    broker: i32,
) -> Result<(), ErrorCode> {
    if request.leader_epoch > partition.leader_epoch || request.partition_epoch > partition.partition_epoch {
        Err(ErrorCode::NotController)
    } else if request.leader_epoch < partition.leader_epoch {
        Err(ErrorCode::FencedLeaderEpoch)
    } else if broker != partition.leader {
        Err(ErrorCode::InvalidRequest)
    } else if request.partition_epoch < partition.partition_epoch {
        Err(ErrorCode::InvalidUpdateVersion)
    } else {
        Ok(())
    }
}

/// Only the leader changes the ISR, and only from the state that the controller has.
fn assert_current(partition: &PartitionRegistration, request: &PartitionData, broker: i32) {
    let PartitionRegistration { leader, leader_epoch, partition_epoch, .. } = *partition;
    assert!(
        broker == leader
            && request.leader_epoch == leader_epoch
            && request.partition_epoch == partition_epoch,
        "invariant 60: broker {broker} changes an ISR in leader epoch {} and partition epoch {}, but broker {leader} \
         leads in {leader_epoch} and {partition_epoch}",
        request.leader_epoch,
        request.partition_epoch
    );
}

/// Whether all members are replicas of the partition, and none is there twice.
fn are_replicas(partition: &PartitionRegistration, isr: &[BrokerState]) -> bool {
    let members: BTreeSet<i32> = isr.iter().map(|member| member.broker_id).collect();
    members.len() == isr.len() && members.iter().all(|id| partition.replicas.contains(id))
}

fn merged(partition: &PartitionRegistration, record: &VersionedRecord) -> PartitionRegistration {
    let MetadataRecord::PartitionChange(change) = &record.record else {
        unreachable!("a partition changes by its own kind of record, not by {record:?}")
    };
    partition.merge(change).expect("the controller's own record can be applied")
}
