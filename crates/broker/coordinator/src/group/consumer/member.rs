//! A member of a consumer group (Kafka: `ConsumerGroupMember`).

use std::collections::BTreeMap;

use klamm_base::Uuid;

use super::assignor::Partitions;
use crate::group::memory;
use crate::group::records::consumer::{
    ConsumerGroupCurrentMemberAssignmentValue, ConsumerGroupMemberMetadataValue,
    ConsumerGroupTargetAssignmentMemberValue, TopicPartitions,
};

/// Epoch of a member that leaves.
pub const LEAVE: i32 = -1;
/// Epoch of a static member that leaves and may return.
pub const LEAVE_STATIC: i32 = -2;

/// Partitions by topic, each with the epoch in which the member got it.
pub type Owned = BTreeMap<Uuid, BTreeMap<i32, i32>>;

/// How far a member is on its way to the target assignment.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum MemberState {
    /// The member has the target assignment of its epoch.
    #[default]
    Stable,
    /// It must revoke partitions before it gets the next epoch.
    Unrevoked,
    /// It waits for partitions that other members have not revoked yet.
    Unreleased,
    /// Written by a later version.
    Unknown,
}

impl MemberState {
    fn from_id(id: i8) -> MemberState {
        match id {
            0 => MemberState::Stable,
            1 => MemberState::Unrevoked,
            2 => MemberState::Unreleased,
            _ => MemberState::Unknown,
        }
    }

    fn id(self) -> i8 {
        match self {
            MemberState::Stable => 0,
            MemberState::Unrevoked => 1,
            MemberState::Unreleased => 2,
            MemberState::Unknown => 127,
        }
    }
}

/// What a member has now.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Current {
    pub epoch: i32,
    pub previous_epoch: i32,
    pub state: MemberState,
    pub assigned: Owned,
    /// Partitions that the member must revoke, and may still read.
    pub revoking: Owned,
}

impl Default for Current {
    fn default() -> Current {
        let (state, assigned, revoking) = Default::default();
        Current { epoch: 0, previous_epoch: -1, state, assigned, revoking }
    }
}

impl Current {
    pub fn is_reconciled_to(&self, target_epoch: i32) -> bool {
        self.state == MemberState::Stable && self.epoch == target_epoch
    }

    /// The epoch in which the member got a partition that it has.
    pub fn assigned_at(&self, topic: Uuid, partition: i32) -> Option<i32> {
        let find = |owned: &Owned| owned.get(&topic)?.get(&partition).copied();
        find(&self.assigned).or_else(|| find(&self.revoking))
    }

    /// The partitions that no other member may read yet.
    pub fn held(&self) -> impl Iterator<Item = (Uuid, i32)> {
        let all = self.assigned.iter().chain(&self.revoking);
        all.flat_map(|(topic, partitions)| partitions.keys().map(|partition| (*topic, *partition)))
    }

    pub fn from_record(value: ConsumerGroupCurrentMemberAssignmentValue) -> Current {
        Current {
            epoch: value.member_epoch,
            previous_epoch: value.previous_member_epoch,
            state: MemberState::from_id(value.state),
            assigned: owned(value.assigned_partitions, value.member_epoch),
            revoking: owned(value.partitions_pending_revocation, value.member_epoch),
        }
    }

    pub fn to_record(&self) -> ConsumerGroupCurrentMemberAssignmentValue {
        ConsumerGroupCurrentMemberAssignmentValue {
            member_epoch: self.epoch,
            previous_member_epoch: self.previous_epoch,
            state: self.state.id(),
            assigned_partitions: topic_partitions(&self.assigned),
            partitions_pending_revocation: topic_partitions(&self.revoking),
        }
    }

    /// A topic counts once, so that a member that revokes partitions needs no more memory than before.
    fn held_bytes(&self) -> usize {
        let revoking = |topic| self.revoking.get(topic).map_or(0, BTreeMap::len);
        let assigned = self.assigned.iter().map(|(topic, partitions)| partitions.len() + revoking(topic));
        let revoked = self.revoking.iter().filter(|(topic, _)| !self.assigned.contains_key(topic));
        assigned.chain(revoked.map(|(_, partitions)| partitions.len())).map(memory::assigned_bytes).sum()
    }
}

/// Old records have no epochs of partitions, and count as assigned in the epoch of the member.
fn owned(topics: Vec<TopicPartitions>, epoch: i32) -> Owned {
    let mut owned = Owned::new();
    for TopicPartitions { topic_id, partitions, assignment_epochs } in topics {
        let epochs = assignment_epochs.filter(|epochs| epochs.len() == partitions.len());
        let epochs = epochs.unwrap_or_else(|| vec![epoch.max(0); partitions.len()]);
        owned.insert(topic_id, partitions.into_iter().zip(epochs).collect());
    }
    owned
}

fn topic_partitions(owned: &Owned) -> Vec<TopicPartitions> {
    let topic = |(topic_id, partitions): (&Uuid, &BTreeMap<i32, i32>)| TopicPartitions {
        topic_id: *topic_id,
        partitions: partitions.keys().copied().collect(),
        assignment_epochs: Some(partitions.values().copied().collect()),
    };
    owned.iter().map(topic).collect()
}

#[derive(Clone, Debug, PartialEq)]
pub struct ConsumerMember {
    pub metadata: ConsumerGroupMemberMetadataValue,
    pub current: Current,
    /// The target assignment; `None` before the first one.
    pub target: Option<Partitions>,
}

/// A member that has joined without any fields set. The defaults of the record are not null.
impl Default for ConsumerMember {
    fn default() -> ConsumerMember {
        let (client_id, client_host, subscribed_topic_names) = Default::default();
        let metadata = ConsumerGroupMemberMetadataValue {
            instance_id: None,
            rack_id: None,
            client_id,
            client_host,
            subscribed_topic_names,
            subscribed_topic_regex: Some(String::new()),
            rebalance_timeout_ms: -1,
            server_assignor: None,
            classic_member_metadata: None,
        };
        ConsumerMember { metadata, current: Current::default(), target: None }
    }
}

impl ConsumerMember {
    pub fn set_target(&mut self, value: ConsumerGroupTargetAssignmentMemberValue) {
        let topics = value.topic_partitions.into_iter();
        self.target =
            Some(topics.map(|topic| (topic.topic_id, topic.partitions.into_iter().collect())).collect());
    }

    /// Whether the member uses the classic protocol.
    pub fn is_classic(&self) -> bool {
        self.metadata.classic_member_metadata.is_some()
    }

    pub fn instance_id(&self) -> Option<&str> {
        self.metadata.instance_id.as_deref()
    }

    /// Includes the memory for what the member is going to have, so that its next steps need no more.
    pub fn held_bytes(&self, group_id: &str, member_id: &str) -> usize {
        let target = self.target.as_ref().map_or(0, partitions_bytes);
        metadata_bytes(&self.metadata, group_id, member_id) + target + target.max(self.current.held_bytes())
    }
}

fn partitions_bytes(partitions: &Partitions) -> usize {
    partitions.values().map(|partitions| memory::assigned_bytes(partitions.len())).sum()
}

/// Memory of a member without its partitions.
fn metadata_bytes(metadata: &ConsumerGroupMemberMetadataValue, group_id: &str, member_id: &str) -> usize {
    let len = |text: &Option<String>| text.as_ref().map_or(0, String::len);
    let others = metadata.client_id.len() + metadata.client_host.len() + len(&metadata.rack_id);
    let texts = 2 * (len(&metadata.subscribed_topic_regex) + len(&metadata.server_assignor));
    let topics = metadata.subscribed_topic_names.iter().map(|topic| memory::subscribed_bytes(topic.len()));
    let classic = metadata.classic_member_metadata.iter().flat_map(|classic| &classic.supported_protocols);
    let classic = memory::protocols_bytes(classic.map(|protocol| (&protocol.name, &protocol.metadata)));
    memory::names_bytes(group_id.len(), member_id.len(), len(&metadata.instance_id), others + texts)
        + topics.sum::<usize>()
        + classic
}

/// `None` for an empty text: members send one to end a subscription.
pub fn non_empty(text: Option<&str>) -> Option<&str> {
    text.filter(|text| !text.is_empty())
}
