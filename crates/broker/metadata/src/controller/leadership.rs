//! New leaders and ISRs when a broker comes, goes or leaves in good order. Kafka:
//! `ReplicationControlManager.generateLeaderAndIsrUpdates`.

use std::cell::LazyCell;
use std::collections::{BTreeMap, BTreeSet};

use klamm_base::{TopicIdPartition, Uuid};

use super::partition_change::{Cause, Election, PartitionChange};
use super::view::View;
use crate::durability::{awaits_elr, may_be_durable};
use crate::image::{PartitionRegistration, TopicImage};
use crate::record::VersionedRecord;

/// Which broker's state changes with the records being made, so that the image does not show it yet.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum BrokerChange {
    /// It is fenced, leaves or was shut down: out of every ISR, leads nothing.
    Leaves(i32),
    /// It is unfenced, and may lead partitions without a leader.
    Comes(i32),
    /// It was killed and may lack records it acknowledged: not even eligible.
    LostUnsynced(i32),
    /// It begins a controlled shutdown, which is one way of leaving.
    ShutsDown(i32),
    /// One of its log directories has failed. For the partitions in it, this is like leaving.
    LostDirectory(i32),
}

impl BrokerChange {
    fn is_acceptable_leader(self, broker: i32, view: &View<'_>) -> bool {
        match self {
            _ if self.leaves_isr(broker) => false,
            BrokerChange::Comes(new) if new == broker => true,
            _ => view.image.cluster.is_active(broker),
        }
    }

    fn cause(self) -> Cause {
        match self {
            BrokerChange::ShutsDown(_) => Cause::ControlledShutdown,
            BrokerChange::LostDirectory(broker) => Cause::LostDirectory(broker),
            BrokerChange::Leaves(_) | BrokerChange::Comes(_) | BrokerChange::LostUnsynced(_) => Cause::Other,
        }
    }

    fn leaves_isr(self, broker: i32) -> bool {
        match self {
            BrokerChange::Leaves(gone)
            | BrokerChange::LostUnsynced(gone)
            | BrokerChange::ShutsDown(gone)
            | BrokerChange::LostDirectory(gone) => gone == broker,
            BrokerChange::Comes(_) => false,
        }
    }
}

/// Appends a record for each partition that `affected` picks and that changes.
pub(super) fn update(
    view: &View<'_>,
    change: BrokerChange,
    affected: impl Fn(&PartitionRegistration) -> bool,
    records: &mut Vec<VersionedRecord>,
) {
    for topic in view.image.topics.iter() {
        update_topic(view, change, topic, |_, partition| affected(partition), records);
    }
}

/// Like [`update`], for the named partitions.
pub(super) fn update_named(
    view: &View<'_>,
    change: BrokerChange,
    named: &BTreeMap<Uuid, BTreeSet<i32>>,
    records: &mut Vec<VersionedRecord>,
) {
    for (&topic_id, partitions) in named {
        if let Some(topic) = view.image.topics.by_id(topic_id) {
            update_topic(view, change, topic, |id, _| partitions.contains(&id), records);
        }
    }
}

/// Like [`update`], for one topic.
pub(super) fn update_topic(
    view: &View<'_>,
    change: BrokerChange,
    topic: &TopicImage,
    affected: impl Fn(i32, &PartitionRegistration) -> bool,
    records: &mut Vec<VersionedRecord>,
) {
    let mut partitions = topic.partitions().filter(|(id, partition)| affected(*id, partition)).peekable();
    if partitions.peek().is_none() {
        return;
    }
    let election = election_of(view, topic);
    let min_isr = view.effective_min_isr(topic);
    let is_durable = LazyCell::new(|| may_be_durable(view.settings, view.image, &topic.name));
    for (partition_id, partition) in partitions {
        let target_isr = partition.isr.iter().copied().filter(|&id| !change.leaves_isr(id)).collect();
        let record = PartitionChange {
            partition,
            topic_id: topic.id,
            partition_id,
            options: view.options(),
            min_isr,
            election,
            target_isr,
            target_recovery_state: partition.leader_recovery_state,
            unclean_shutdown: match change {
                BrokerChange::LostUnsynced(broker) => Some(broker),
                _ => None,
            },
            cause: change.cause(),
            awaits_elr: &|broker| *is_durable && awaits_elr(view.image, broker),
            assigned: None,
            target: None,
            is_acceptable_leader: &|broker| {
                change.is_acceptable_leader(broker, view) && view.has_online_replica(broker, partition)
            },
            report: &|broker| {
                view.report(
                    broker,
                    TopicIdPartition { topic_id: topic.id, partition: partition_id },
                    partition,
                )
            },
            default_directory: &|broker| view.default_directory(broker),
        }
        .build();
        records.extend(record);
    }
}

/// The election that the topic's settings allow.
pub(super) fn election_of(view: &View<'_>, topic: &TopicImage) -> Election {
    match view.topic_config(&topic.name).unclean_leader_election_enable {
        true => Election::Unclean,
        false => Election::Online,
    }
}

/// The record of a change that is no broker's fault: from the partition as it is, with what `adjust` asks
/// for. `None` if nothing changes.
pub(super) fn change(
    view: &View<'_>,
    topic: &TopicImage,
    partition_id: i32,
    partition: &PartitionRegistration,
    adjust: impl FnOnce(&mut PartitionChange<'_>),
) -> Option<VersionedRecord> {
    let is_acceptable_leader = |id: i32| view.can_lead(id, partition);
    let report = |id: i32| {
        view.report(id, TopicIdPartition { topic_id: topic.id, partition: partition_id }, partition)
    };
    let default_directory = |id: i32| view.default_directory(id);
    let is_durable = LazyCell::new(|| may_be_durable(view.settings, view.image, &topic.name));
    let awaits_elr = |id: i32| awaits_elr(view.image, id) && *is_durable;
    let mut change = PartitionChange {
        partition,
        topic_id: topic.id,
        partition_id,
        options: view.options(),
        min_isr: view.effective_min_isr(topic),
        election: Election::Online,
        target_isr: partition.isr.clone(),
        target_recovery_state: partition.leader_recovery_state,
        unclean_shutdown: None,
        cause: Cause::Other,
        awaits_elr: &awaits_elr,
        assigned: None,
        target: None,
        is_acceptable_leader: &is_acceptable_leader,
        report: &report,
        default_directory: &default_directory,
    };
    adjust(&mut change);
    change.build()
}
