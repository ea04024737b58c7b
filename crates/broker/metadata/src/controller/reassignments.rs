//! Replicas move to other brokers. Kafka: `ReplicationControlManager.alterPartitionReassignments`,
//! `listPartitionReassignments`, `PartitionReassignmentReplicas`, `PartitionReassignmentRevert`,
//! KIP-455, KIP-860.
//!
//! ```text
//! asked: [3, 4], was: [1, 3] ─► replicas [3, 4, 1], adding [4], removing [1]
//! 4 joins the ISR            ─► replicas [3, 4]            (any change of the partition looks for this)
//! called off before that     ─► replicas [3, 1]
//! ```

use std::collections::{BTreeMap, BTreeSet};

use klamm_balance::State;
use klamm_base::{ErrorCode, TopicPartition};
use klamm_wire::alter_partition_reassignments::{
    ReassignablePartition, ReassignablePartitionResponse, ReassignableTopicResponse,
};
use klamm_wire::list_partition_reassignments::{OngoingPartitionReassignment, OngoingTopicReassignment};
use klamm_wire::{
    AlterPartitionReassignmentsRequest, AlterPartitionReassignmentsResponse,
    ListPartitionReassignmentsRequest, ListPartitionReassignmentsResponse,
};

use super::Controller;
use super::assignment;
use super::decision::{ApiError, Decision, check_fits_one_batch};
use super::leader_election::leaderless;
use super::leadership;
use super::partition_change::{Election, Target};
use super::view::View;
use crate::image::{PartitionRegistration, TopicImage};
use crate::record::VersionedRecord;
use crate::topic_name::cited;

impl Controller {
    /// AlterPartitionReassignments. `Err` is the response for all partitions of the request.
    pub fn alter_partition_reassignments(
        &self,
        request: &AlterPartitionReassignmentsRequest,
    ) -> Result<Decision<AlterPartitionReassignmentsResponse>, ApiError> {
        alter(&self.view(), request)
    }

    /// ListPartitionReassignments.
    pub fn list_partition_reassignments(
        &self,
        request: &ListPartitionReassignmentsRequest,
    ) -> Result<Decision<ListPartitionReassignmentsResponse>, ApiError> {
        let named = request.topics.iter().flatten();
        self.view().check_named(named.map(|topic| topic.partition_indexes.len()).sum())?;
        let mut response = list(&self.view(), request);
        if request.klamm_balance {
            response.klamm_balance = self.balance_status();
        }
        if request.klamm_leaderless {
            let named = request.topics.as_deref().unwrap_or_default();
            response.klamm_leaderless = leaderless::describe_named(&self.view(), named);
        }
        Ok(Decision::answer(response))
    }
}

fn alter(
    view: &View<'_>,
    request: &AlterPartitionReassignmentsRequest,
) -> Result<Decision<AlterPartitionReassignmentsResponse>, ApiError> {
    view.check_named(request.topics.iter().map(|topic| topic.partitions.len()).sum())?;
    let allow_other_factor = request.allow_replication_factor_change;
    let contradicted = contradicted_partitions(request);
    let mut records = Vec::new();
    let mut responses = Vec::with_capacity(request.topics.len());
    for topic in &request.topics {
        let partitions = topic.partitions.iter().map(|target| {
            let altered = if contradicted.contains(&(topic.name.as_str(), target.partition_index)) {
                let message = "The request names the partition twice, with different replicas.";
                Err(ApiError::new(ErrorCode::InvalidRequest, message))
            } else {
                alter_one(view, &topic.name, target, allow_other_factor)
            };
            let error = match altered {
                Ok(record) => {
                    records.extend(record);
                    ApiError::bare(ErrorCode::None)
                }
                Err(error) => error,
            };
            ReassignablePartitionResponse {
                partition_index: target.partition_index,
                error_code: error.error.code(),
                error_message: error.message,
            }
        });
        let partitions = partitions.collect();
        responses.push(ReassignableTopicResponse { name: topic.name.clone(), partitions });
    }
    check_fits_one_batch(&records)?;
    let response = AlterPartitionReassignmentsResponse {
        allow_replication_factor_change: allow_other_factor,
        error_message: None,
        responses,
        ..AlterPartitionReassignmentsResponse::default()
    };
    Ok(Decision::atomic(records, response))
}

/// The partitions for which a request has different targets. All records of a decision are computed from the same state,
/// so two of them for one partition could leave its leader outside the ISR.
fn contradicted_partitions(request: &AlterPartitionReassignmentsRequest) -> BTreeSet<(&str, i32)> {
    let mut targets = BTreeMap::new();
    let mut contradicted = BTreeSet::new();
    for topic in &request.topics {
        for target in &topic.partitions {
            let partition = (topic.name.as_str(), target.partition_index);
            if targets.insert(partition, &target.replicas).is_some_and(|other| *other != target.replicas) {
                contradicted.insert(partition);
            }
        }
    }
    contradicted
}

fn alter_one(
    view: &View<'_>,
    name: &str,
    target: &ReassignablePartition,
    allow_other_factor: bool,
) -> Result<Option<VersionedRecord>, ApiError> {
    let id = target.partition_index;
    let unknown =
        |what: String| ApiError::new(ErrorCode::UnknownTopicOrPartition, format!("Unable to find {what}."));
    let topic =
        view.image.topics.by_name(name).ok_or_else(|| unknown(format!("a topic named {}", cited(name))))?;
    let partition = topic.partition(id).ok_or_else(|| unknown(format!("partition {name}:{id}")))?;
    match &target.replicas {
        Some(replicas) => start(view, topic, id, partition, replicas, allow_other_factor),
        None => cancel(view, topic, id, partition),
    }
}

pub(super) fn start(
    view: &View<'_>,
    topic: &TopicImage,
    id: i32,
    partition: &PartitionRegistration,
    asked: &[i32],
    allow_other_factor: bool,
) -> Result<Option<VersionedRecord>, ApiError> {
    assignment::check(view, asked, None)?;
    let factor = factor_in_the_end(partition);
    if !allow_other_factor && factor != asked.len() {
        let message = format!("The replication factor is changed from {factor} to {}", asked.len());
        return Err(ApiError::new(ErrorCode::InvalidReplicationFactor, message));
    }
    if let Some(target) = instead_of_balancing(view, topic, id, partition, asked)? {
        return Ok(leadership::change(view, topic, id, partition, |change| change.target = Some(target)));
    }
    let current = &partition.replicas;
    let without = |list: &[i32], others: &[i32]| -> Vec<i32> {
        let left: BTreeSet<i32> = list.iter().copied().filter(|id| !others.contains(id)).collect();
        left.into_iter().collect()
    };
    let removing = without(current, asked);
    let adding = without(asked, current);
    // Without new ones, those of the reassignment that this one replaces remain, as far as they are still correct. Kafka
    // keeps all of them, so a replica can be both added and removed, and the reassignment never ends.
    let or_before = |new: Vec<i32>, before: &[i32], is_asked: bool| match new.is_empty() {
        true => before.iter().copied().filter(|id| asked.contains(id) == is_asked).collect(),
        false => new,
    };
    let target = Target {
        replicas: asked.iter().chain(&removing).copied().collect(),
        removing: or_before(removing, &partition.removing_replicas, false),
        adding: or_before(adding, &partition.adding_replicas, true),
    };
    Ok(leadership::change(view, topic, id, partition, |change| change.target = Some(target)))
}

/// The lists of a reassignment that replaces a move of balancing; `None` if the partition has no such move.
fn instead_of_balancing(
    view: &View<'_>,
    topic: &TopicImage,
    id: i32,
    partition: &PartitionRegistration,
    asked: &[i32],
) -> Result<Option<Target>, ApiError> {
    if !is_in_progress(partition) {
        return Ok(None);
    }
    let name = TopicPartition::new(topic.name.clone(), id);
    let Some(running) = State::running_move(view.image.configs.cluster(), &name) else { return Ok(None) };
    let mut lists = klamm_balance::Partition {
        replicas: partition.replicas.clone(),
        adding: partition.adding_replicas.clone(),
        removing: partition.removing_replicas.clone(),
        // An eligible replica has all committed records too.
        isr: [&partition.isr[..], &partition.elr].concat(),
        ..klamm_balance::Partition::default()
    };
    if !running.is_running_in(&lists) {
        return Ok(None);
    }
    if !lists.redirect(asked) {
        let message = format!(
            "Balancing is moving {name}, and has already filled a new replica. Try again when that move has ended, or \
             cancel it first."
        );
        return Err(ApiError::new(ErrorCode::ReassignmentInProgress, message));
    }
    Ok(Some(Target { replicas: lists.replicas, adding: lists.adding, removing: lists.removing }))
}

/// How many replicas there are when what is under way is through.
pub(super) fn factor_in_the_end(partition: &PartitionRegistration) -> usize {
    let replicas: BTreeSet<i32> =
        partition.replicas.iter().chain(&partition.adding_replicas).copied().collect();
    replicas.iter().filter(|id| !partition.removing_replicas.contains(id)).count()
}

pub(super) fn cancel(
    view: &View<'_>,
    topic: &TopicImage,
    id: i32,
    partition: &PartitionRegistration,
) -> Result<Option<VersionedRecord>, ApiError> {
    if !is_in_progress(partition) {
        return Err(ApiError::bare(ErrorCode::NoReassignmentInProgress));
    }
    let stays = |list: &[i32]| -> Vec<i32> {
        list.iter().copied().filter(|id| !partition.adding_replicas.contains(id)).collect()
    };
    let replicas = stays(&partition.replicas);
    let mut isr = stays(&partition.isr);
    let refused = |message: String| Err(ApiError::new(ErrorCode::InvalidReplicaAssignment, message));
    let unclean = view.topic_config(&topic.name).unclean_leader_election_enable;
    if isr.is_empty() {
        // No old replica is in sync, so the election has to choose among them by their logs.
        let Some(&first) = replicas.first() else {
            return refused("Invalid replica assignment: addingReplicas contains all replicas.".to_owned());
        };
        if !unclean {
            return refused(format!(
                "Unable to revert partition assignment for {}:{id} because it would require an unclean leader election.",
                topic.name
            ));
        }
        // Without the ELR, the ISR cannot be empty, and the replica that is put there counts as complete.
        if !view.options().elr_enabled {
            let has_choice = replicas.len() > 1 && !replicas.iter().all(|id| view.log_reports.is_kafka(*id));
            if has_choice {
                return refused(format!(
                    "Unable to revert partition assignment for {}:{id} because no original replica is in sync, and \
                     broker {first} would lead whatever its log contains. Wait until one is in sync, or enable the \
                     feature eligible.leader.replicas.version.",
                    topic.name
                ));
            }
            isr.push(first);
        }
    }
    let target = Target { replicas, removing: Vec::new(), adding: Vec::new() };
    Ok(leadership::change(view, topic, id, partition, |change| {
        change.election = if unclean { Election::Unclean } else { Election::Online };
        change.target_isr = isr;
        change.target = Some(target);
    }))
}

fn is_in_progress(partition: &PartitionRegistration) -> bool {
    !(partition.adding_replicas.is_empty() && partition.removing_replicas.is_empty())
}

fn list(view: &View<'_>, request: &ListPartitionReassignmentsRequest) -> ListPartitionReassignmentsResponse {
    let topics = &view.image.topics;
    let listed = match &request.topics {
        Some(asked) => asked
            .iter()
            .filter_map(|asked| {
                let topic = topics.by_name(&asked.name)?;
                ongoing(topic, asked.partition_indexes.iter().copied())
            })
            .collect(),
        None => {
            topics.iter().filter_map(|topic| ongoing(topic, topic.partitions().map(|(id, _)| id))).collect()
        }
    };
    ListPartitionReassignmentsResponse { error_message: None, topics: listed, ..Default::default() }
}

/// `None` if none of the partitions moves.
fn ongoing(topic: &TopicImage, ids: impl Iterator<Item = i32>) -> Option<OngoingTopicReassignment> {
    let moves = ids.filter_map(|partition_index| {
        let partition = topic.partition(partition_index).filter(|partition| is_in_progress(partition))?;
        Some(OngoingPartitionReassignment {
            partition_index,
            replicas: partition.replicas.clone(),
            adding_replicas: partition.adding_replicas.clone(),
            removing_replicas: partition.removing_replicas.clone(),
        })
    });
    let partitions: Vec<_> = moves.collect();
    (!partitions.is_empty()).then(|| OngoingTopicReassignment { name: topic.name.to_string(), partitions })
}
