//! A consumer group: the state in its records, and what is derived from it (Kafka: `ConsumerGroup`).
//!
//! | State | When |
//! |---|---|
//! | Empty | no members |
//! | Assigning | the group has changed since the target assignment |
//! | Reconciling | some member does not have its target assignment yet |
//! | Stable | all have |

use std::collections::BTreeMap;

use klamm_base::{Mono, Uuid};

use super::hash::metadata_hash;
use super::member::{ConsumerMember, Current, LEAVE, non_empty};
use super::record::ConsumerRecord;
use super::subscriptions::Subscriptions;
use crate::group::memory;
use crate::group::metadata::GroupMetadata;
use crate::group::records::consumer::{
    ConsumerGroupMemberMetadataValue, ConsumerGroupRegularExpressionValue,
};

/// The first epoch. Groups are written when it increases, so it is in no record.
const FIRST_EPOCH: i32 = 1;
/// Epoch of a target assignment that was deleted.
const NO_TARGET: i32 = -1;

#[derive(Clone, Debug, PartialEq)]
pub struct ConsumerGroup {
    pub group_id: String,
    pub epoch: i32,
    /// See [`super::hash`].
    pub metadata_hash: i64,
    pub target_epoch: i32,
    /// Wall clock when the target assignment was computed; 0 when that is unknown.
    pub target_since_ms: i64,
    /// The log has the topics of the group as brokers before 4.1 wrote them.
    pub has_partition_metadata: bool,
    members: BTreeMap<String, ConsumerMember>,
    /// Topics by regular expression.
    regexes: BTreeMap<String, ConsumerGroupRegularExpressionValue>,
    /// Member ids by instance id.
    static_members: BTreeMap<String, String>,
    subscriptions: Subscriptions,
    /// Number of members that hold a partition: more than one only if the log is damaged.
    holders: BTreeMap<Uuid, BTreeMap<i32, u32>>,
    bytes: usize,
    pub recent: Recent,
}

/// State that is not in the log.
#[derive(Clone, Debug, Default)]
pub struct Recent {
    /// Epoch of the group and version of the metadata when the topics of the group were last compared.
    pub compared: Option<(i32, i64)>,
    /// Regular expressions are being matched, at the latest until this time.
    pub matching_until: Option<Mono>,
}

/// Groups are equal if their records are.
impl PartialEq for Recent {
    fn eq(&self, _: &Recent) -> bool {
        true
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ConsumerGroupState {
    Empty,
    Assigning,
    Reconciling,
    Stable,
}

impl ConsumerGroupState {
    /// The name in ListGroups and ConsumerGroupDescribe.
    pub fn name(self) -> &'static str {
        match self {
            ConsumerGroupState::Empty => "Empty",
            ConsumerGroupState::Assigning => "Assigning",
            ConsumerGroupState::Reconciling => "Reconciling",
            ConsumerGroupState::Stable => "Stable",
        }
    }
}

impl ConsumerGroup {
    pub fn new(group_id: &str) -> ConsumerGroup {
        ConsumerGroup {
            group_id: group_id.to_owned(),
            epoch: FIRST_EPOCH,
            metadata_hash: 0,
            target_epoch: FIRST_EPOCH,
            target_since_ms: 0,
            has_partition_metadata: false,
            members: BTreeMap::new(),
            regexes: BTreeMap::new(),
            static_members: BTreeMap::new(),
            subscriptions: Subscriptions::default(),
            holders: BTreeMap::new(),
            bytes: memory::GROUP + 3 * group_id.len(),
            recent: Recent::default(),
        }
    }

    pub fn state(&self) -> ConsumerGroupState {
        let is_stable = |member: &ConsumerMember| member.current.is_reconciled_to(self.target_epoch);
        match () {
            () if self.members.is_empty() => ConsumerGroupState::Empty,
            () if self.epoch > self.target_epoch => ConsumerGroupState::Assigning,
            () if self.members.values().all(is_stable) => ConsumerGroupState::Stable,
            () => ConsumerGroupState::Reconciling,
        }
    }

    /// Epoch after the next change. Only a damaged log has the last one; such a group gets no new assignments.
    pub fn next_epoch(&self) -> i32 {
        self.epoch.saturating_add(1)
    }

    pub fn member(&self, member_id: &str) -> Option<&ConsumerMember> {
        self.members.get(member_id)
    }

    /// All members by id.
    pub fn members(&self) -> &BTreeMap<String, ConsumerMember> {
        &self.members
    }

    /// The id of a static member.
    pub fn static_member(&self, instance_id: &str) -> Option<&str> {
        self.static_members.get(instance_id).map(String::as_str)
    }

    pub fn subscriptions(&self) -> &Subscriptions {
        &self.subscriptions
    }

    /// Topics by regular expression.
    pub fn regexes(&self) -> &BTreeMap<String, ConsumerGroupRegularExpressionValue> {
        &self.regexes
    }

    /// Whether some member subscribes to the topic.
    pub fn reads(&self, topic: &str) -> bool {
        self.subscriptions.topics.contains_key(topic)
    }

    /// Whether no member holds a partition.
    pub fn is_free(&self, topic: Uuid, partition: i32) -> bool {
        self.holders.get(&topic).is_none_or(|partitions| !partitions.contains_key(&partition))
    }

    /// Whether other members still have partitions of a member's target assignment.
    pub fn waits_for_others(&self, member: &ConsumerMember) -> bool {
        let target = member.target.iter().flatten();
        let mut missing = target.flat_map(|(topic, partitions)| {
            let assigned = member.current.assigned.get(topic);
            let is_missing =
                move |partition: &&i32| assigned.is_none_or(|known| !known.contains_key(*partition));
            partitions.iter().filter(is_missing).map(|partition| (*topic, *partition))
        });
        missing.any(|(topic, partition)| !self.is_free(topic, partition))
    }

    /// Topics that a member reads, by name.
    pub fn topics_of<'a>(
        &'a self,
        member: &'a ConsumerGroupMemberMetadataValue,
    ) -> impl Iterator<Item = &'a String> {
        let regex = non_empty(member.subscribed_topic_regex.as_deref());
        let matched = regex.and_then(|regex| self.regexes.get(regex));
        member.subscribed_topic_names.iter().chain(matched.into_iter().flat_map(|matched| &matched.topics))
    }

    /// The hash of the topics as they are now.
    pub fn hash_of(subscriptions: &Subscriptions, metadata: &dyn GroupMetadata) -> i64 {
        metadata_hash(subscriptions.topics.keys(), metadata)
    }

    /// Whether the topics may have changed since they were last compared.
    pub fn must_compare(&self, metadata: &dyn GroupMetadata) -> bool {
        let compared = self.recent.compared;
        compared.is_none_or(|(epoch, version)| self.epoch < epoch || version < metadata.topics_changed_at())
    }

    pub fn held_bytes(&self) -> usize {
        self.bytes
    }

    /// The same as [`ConsumerGroup::held_bytes`], calculated from all members.
    pub fn recount(&self) -> usize {
        let members = self.members.iter().map(|(id, member)| member.held_bytes(&self.group_id, id));
        let regexes =
            self.regexes.iter().map(|(regex, matched)| memory::matched_bytes(regex, &matched.topics));
        memory::GROUP + 3 * self.group_id.len() + members.sum::<usize>() + regexes.sum::<usize>()
    }

    /// Applies a record of this group. The deletion of the group is up to the caller.
    pub fn replay(&mut self, record: ConsumerRecord) {
        match record {
            ConsumerRecord::Group(_, Some(value)) => {
                self.epoch = value.epoch;
                self.metadata_hash = value.metadata_hash;
            }
            ConsumerRecord::Group(_, None) => {}
            ConsumerRecord::PartitionMetadata(_, value) => self.has_partition_metadata = value.is_some(),
            ConsumerRecord::Member(key, Some(metadata)) => {
                self.change_member(&key.member_id, |member| member.metadata = *metadata);
            }
            ConsumerRecord::Member(key, None) => self.remove_member(&key.member_id),
            ConsumerRecord::TargetEpoch(_, value) => {
                let value = value.map(|value| (value.assignment_epoch, value.assignment_timestamp));
                (self.target_epoch, self.target_since_ms) = value.unwrap_or((NO_TARGET, 0));
            }
            ConsumerRecord::Target(key, Some(value)) => {
                self.change_member(&key.member_id, |member| member.set_target(value));
            }
            ConsumerRecord::Target(key, None) if self.members.contains_key(&key.member_id) => {
                self.change_member(&key.member_id, |member| member.target = None);
            }
            ConsumerRecord::Current(key, Some(value)) => {
                self.change_member(&key.member_id, |member| member.current = Current::from_record(value));
            }
            ConsumerRecord::Current(key, None) if self.members.contains_key(&key.member_id) => {
                self.change_member(&key.member_id, |member| {
                    member.current = Current { epoch: LEAVE, previous_epoch: LEAVE, ..Current::default() };
                });
            }
            ConsumerRecord::Target(_, None) | ConsumerRecord::Current(_, None) => {}
            ConsumerRecord::RegularExpression(key, value) => self.put_regex(key.regular_expression, value),
        }
    }

    /// Changes a member, or a new one, and everything that is counted about it.
    fn change_member(&mut self, member_id: &str, change: impl FnOnce(&mut ConsumerMember)) {
        let mut member = self.take_member(member_id).unwrap_or_default();
        change(&mut member);
        self.bytes += member.held_bytes(&self.group_id, member_id);
        self.subscriptions.add_member(&member.metadata);
        for (topic, partition) in member.current.held() {
            *self.holders.entry(topic).or_default().entry(partition).or_default() += 1;
        }
        if let Some(instance_id) = &member.metadata.instance_id {
            self.static_members.insert(instance_id.clone(), member_id.to_owned());
        }
        self.members.insert(member_id.to_owned(), member);
    }

    fn remove_member(&mut self, member_id: &str) {
        drop(self.take_member(member_id));
    }

    fn take_member(&mut self, member_id: &str) -> Option<ConsumerMember> {
        let member = self.members.remove(member_id)?;
        self.bytes -= member.held_bytes(&self.group_id, member_id);
        self.subscriptions.remove_member(&member.metadata);
        for (topic, partition) in member.current.held() {
            let Some(partitions) = self.holders.get_mut(&topic) else { continue };
            match partitions.get_mut(&partition) {
                Some(holders) if *holders > 1 => *holders -= 1,
                _ => drop(partitions.remove(&partition)),
            }
            if partitions.is_empty() {
                self.holders.remove(&topic);
            }
        }
        let instance_id = member.instance_id();
        if let Some(instance_id) = instance_id.filter(|id| self.static_member(id) == Some(member_id)) {
            self.static_members.remove(instance_id);
        }
        Some(member)
    }

    fn put_regex(&mut self, regex: String, matched: Option<ConsumerGroupRegularExpressionValue>) {
        if let Some(before) = self.regexes.remove(&regex) {
            self.bytes -= memory::matched_bytes(&regex, &before.topics);
            self.subscriptions.remove_matches(&before.topics);
        }
        if let Some(matched) = matched {
            self.bytes += memory::matched_bytes(&regex, &matched.topics);
            self.subscriptions.add_matches(&matched.topics);
            self.regexes.insert(regex, matched);
        }
    }

    /// Whether a partition has two readers, which only a damaged log can cause (invariant 40).
    pub fn has_shared_partition(&self) -> bool {
        self.holders.values().flat_map(BTreeMap::values).any(|holders| *holders > 1)
    }

    /// Checks what follows from the members.
    pub fn validate(&self) {
        let mut rebuilt = ConsumerGroup::new(&self.group_id);
        for (member_id, member) in &self.members {
            rebuilt.change_member(member_id, |new| *new = member.clone());
        }
        self.regexes
            .iter()
            .for_each(|(regex, matched)| rebuilt.put_regex(regex.clone(), Some(matched.clone())));
        assert_eq!(self.subscriptions, rebuilt.subscriptions, "subscriptions of {}", self.group_id);
        assert_eq!(self.holders, rebuilt.holders, "partitions of {}", self.group_id);
        // A damaged log may have several members with the same instance id, of which at most one is found by it.
        let is_known = |(instance_id, member_id): (&String, &String)| {
            self.members.get(member_id).and_then(ConsumerMember::instance_id) == Some(instance_id)
        };
        assert!(self.static_members.iter().all(is_known), "static members of {}", self.group_id);
        assert_eq!(self.bytes, self.recount(), "bytes of {}", self.group_id);
    }
}
