//! Partitions without a leader: what an unclean election would do, and which of them the log should name.

use std::collections::BTreeMap;

use klamm_base::{Mono, TopicIdPartition, TopicPartition};
use klamm_wire::list_partition_reassignments::{
    LeaderlessPartition, LeaderlessReplica, ListPartitionReassignmentsTopics,
};

use crate::controller::log_reports::{LogState, Report};
use crate::controller::partition_change::Election;
use crate::controller::view::View;
use crate::controller::{Controller, leadership, view_of};
use crate::image::{NO_LEADER, PartitionRegistration, TopicImage};
use crate::record::MetadataRecord;

/// Minimum time between two searches. A partition is named when two in a row have found it, because most partitions get
/// a leader within a moment.
const SEARCH_INTERVAL_MS: i64 = 5_000;

/// The partitions that had a running replica and no leader in the last search.
#[derive(Clone, Debug, Default)]
pub(in crate::controller) struct Leaderless {
    next_search: Mono,
    /// Whether each partition has been named, by its id and leader epoch.
    is_named: BTreeMap<(TopicIdPartition, i32), bool>,
}

impl Controller {
    /// The partitions that have had no leader for some seconds although one of their replicas runs. Each is returned once
    /// for each time that it loses its leader. The owner may call this at any time; most calls return at once.
    pub fn newly_leaderless(&mut self, now: Mono) -> Vec<TopicPartition> {
        if now < self.leaderless.next_search {
            return Vec::new();
        }
        self.leaderless.next_search = now.plus_ms(SEARCH_INTERVAL_MS);
        let view = view_of(&self.latest, &self.settings, &self.log_reports);
        let before = std::mem::take(&mut self.leaderless.is_named);
        let mut named = Vec::new();
        for topic in view.image.topics.iter() {
            for (index, partition) in topic.partitions().filter(|(_, it)| could_have_leader(&view, it)) {
                let key = (TopicIdPartition { topic_id: topic.id, partition: index }, partition.leader_epoch);
                let was_named = before.get(&key).copied();
                if was_named == Some(false) {
                    named.push(TopicPartition::new(topic.name.clone(), index));
                }
                self.leaderless.is_named.insert(key, was_named.is_some());
            }
        }
        named
    }
}

fn could_have_leader(view: &View<'_>, partition: &PartitionRegistration) -> bool {
    !partition.has_leader() && partition.replicas.iter().any(|id| view.can_lead(*id, partition))
}

/// Describes those of the named partitions that exist and have no leader.
pub(in crate::controller) fn describe_named(
    view: &View<'_>,
    named: &[ListPartitionReassignmentsTopics],
) -> Vec<LeaderlessPartition> {
    let mut described = Vec::new();
    for asked in named {
        let Some(topic) = view.image.topics.by_name(&asked.name) else { continue };
        for &index in &asked.partition_indexes {
            let leaderless = topic.partition(index).filter(|partition| !partition.has_leader());
            described.extend(leaderless.map(|partition| describe(view, topic, index, partition)));
        }
    }
    described
}

fn describe(
    view: &View<'_>,
    topic: &TopicImage,
    index: i32,
    partition: &PartitionRegistration,
) -> LeaderlessPartition {
    // The record is never appended. It comes from the code of the election itself, so the two cannot disagree.
    let forced = leadership::change(view, topic, index, partition, |change| {
        change.election = Election::Forced;
    });
    let unclean_leader = match forced.map(|versioned| versioned.record) {
        Some(MetadataRecord::PartitionChange(change)) if change.leader >= 0 => change.leader,
        _ => NO_LEADER,
    };
    let id = TopicIdPartition { topic_id: topic.id, partition: index };
    let replicas = partition
        .replicas
        .iter()
        .map(|&broker| describe_replica(view, id, partition, broker, unclean_leader));
    LeaderlessPartition {
        topic: topic.name.to_string(),
        partition_index: index,
        unclean_leader,
        replicas: replicas.collect(),
    }
}

fn describe_replica(
    view: &View<'_>,
    id: TopicIdPartition,
    partition: &PartitionRegistration,
    broker_id: i32,
    unclean_leader: i32,
) -> LeaderlessReplica {
    let mut trusted = [&partition.isr, &partition.elr, &partition.last_known_elr].into_iter();
    let was_in_sync = trusted.find(|list| !list.is_empty()).is_some_and(|list| list.contains(&broker_id));
    let log_of = |broker: i32| match view.report(broker, id, partition) {
        Report::Log(log) if view.can_lead(broker, partition) => Some(log),
        Report::Log(_) | Report::Never | Report::Pending => None,
    };
    let log = log_of(broker_id);
    LeaderlessReplica {
        broker_id,
        was_in_sync,
        end_offset: log.map_or(-1, |log| log.end_offset),
        is_torn: log.is_some_and(|log| log.state == LogState::Torn),
        has_loss: log.is_some_and(|log| log.state == LogState::Lost),
        has_diverged: log
            .zip(log_of(unclean_leader))
            .is_some_and(|(log, leader)| log.has_diverged_from(&leader)),
    }
}
