//! The target assignment: the partitions that each member will have (Kafka: `TargetAssignmentBuilder`).

use std::collections::{BTreeMap, BTreeSet};

use klamm_base::Uuid;
use klamm_settings::ServerAssignor;

use super::assignor::{self, Partitions, Subscriber};
use super::group::ConsumerGroup;
use crate::group::metadata::GroupMetadata;
use crate::group::records::consumer::ConsumerGroupMemberMetadataValue;

/// A member as the next assignment sees it.
pub struct Participant<'a> {
    pub member_id: &'a str,
    pub metadata: &'a ConsumerGroupMemberMetadataValue,
    /// The last assignment; `None` for a new member.
    pub target: Option<&'a Partitions>,
}

/// Computes the assignments of all participants, in their order.
pub fn assign(
    group: &ConsumerGroup,
    participants: &[Participant<'_>],
    assignor: ServerAssignor,
    metadata: &dyn GroupMetadata,
) -> Vec<Partitions> {
    let none = Partitions::new();
    let mut topics: BTreeMap<Uuid, i32> = BTreeMap::new();
    let mut ids: BTreeMap<&str, Option<Uuid>> = BTreeMap::new();
    let mut id_of = |name: &'_ str| {
        let topic = metadata.topic_by_name(name)?;
        topics.insert(topic.id, topic.partitions);
        Some(topic.id)
    };
    let mut subscribers = Vec::with_capacity(participants.len());
    for participant in participants {
        let names = group.topics_of(participant.metadata);
        let read: BTreeSet<Uuid> =
            names.filter_map(|name| *ids.entry(name).or_insert_with(|| id_of(name))).collect();
        subscribers.push(Subscriber {
            member_id: participant.member_id,
            instance_id: participant.metadata.instance_id.as_deref(),
            topics: read,
            assigned: participant.target.unwrap_or(&none),
        });
    }
    assignor::assign(assignor, &subscribers, &topics)
}
