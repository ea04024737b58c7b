//! A heartbeat of a member, which is also how it joins (Kafka: `GroupMetadataManager.consumerGroupHeartbeat`).
//!
//! ```text
//! the member is new or has changed a field ─► its record; a new epoch of the group
//! the topics of the group have changed     ─► a new epoch of the group
//! the group has a new epoch                ─► a new target assignment, at most one in each interval
//! the member is not at its target          ─► the next step towards it, see [`super::reconcile`]
//! ```

use std::borrow::Cow;
use std::collections::BTreeSet;

use klamm_base::{ErrorCode, Now, Uuid};
use klamm_settings::{ConsumerGroupOverrides, ServerAssignor};
use klamm_wire::consumer_group_heartbeat::request::TopicPartitions;
use klamm_wire::consumer_group_heartbeat::response::{self, Assignment};
use klamm_wire::{ConsumerGroupHeartbeatRequest, ConsumerGroupHeartbeatResponse};

use super::assignor::Partitions;
use super::group::ConsumerGroup;
use super::member::{ConsumerMember, Current, LEAVE_STATIC, MemberState, Owned, non_empty};
use super::reconcile::Reconciliation;
use super::record::ConsumerRecord;
use super::subscriptions::Subscriptions;
use super::target::{self, Participant};
use super::write;
use crate::group::contract::{Caller, GroupLimits};
use crate::group::records::consumer::{ClassicMemberMetadata, ConsumerGroupMemberMetadataValue};
pub use crate::group::refusal::Refusal;

/// What follows from a heartbeat.
#[derive(Debug)]
pub struct Accepted {
    pub records: Vec<ConsumerRecord>,
    pub response: ConsumerGroupHeartbeatResponse,
    /// Epoch of the group and version of the metadata, if the topics were compared.
    pub compared: Option<(i32, i64)>,
    /// Set when the member has made a step: whether it must revoke partitions, and for how long it may take.
    pub revokes_within_ms: Option<Option<i32>>,
    /// Regular expressions that must be matched with all topics.
    pub to_match: Vec<String>,
}

/// A heartbeat while it is decided.
pub struct Heartbeat<'a> {
    pub group: &'a ConsumerGroup,
    pub request: &'a ConsumerGroupHeartbeatRequest,
    /// The member id of the request, or a new one.
    pub member_id: &'a str,
    pub caller: &'a Caller,
    pub limits: &'a GroupLimits,
    pub overrides: ConsumerGroupOverrides,
    pub now: Now,
    /// Set for a member that uses the classic protocol: the request has the content of its JoinGroup.
    pub classic: Option<ClassicMemberMetadata>,
    records: Vec<ConsumerRecord>,
}

/// The member before the heartbeat.
struct Known<'a> {
    member: Cow<'a, ConsumerMember>,
    is_new: bool,
    /// The member id that a static member had before it returned.
    replaces: Option<&'a str>,
}

/// How the regular expressions of the group change.
#[derive(Default)]
pub(super) struct RegexChange {
    /// The member has another expression.
    is_changed: bool,
    /// The topics of the new expression are known.
    is_resolved: bool,
    pub(super) to_match: Vec<String>,
}

impl<'a> Heartbeat<'a> {
    pub fn new(
        group: &'a ConsumerGroup,
        request: &'a ConsumerGroupHeartbeatRequest,
        member_id: &'a str,
        caller: &'a Caller,
        limits: &'a GroupLimits,
        now: Now,
    ) -> Heartbeat<'a> {
        let overrides = limits.metadata.consumer_group_overrides(&group.group_id);
        let (classic, records) = Default::default();
        Heartbeat { group, request, member_id, caller, limits, overrides, now, classic, records }
    }

    /// # Errors
    /// Kafka's error for the client.
    pub fn decide(mut self) -> Result<Accepted, Refusal> {
        self.check_size()?;
        let known = self.find_member()?;
        let metadata = self.updated(&known.member.metadata);
        if known.is_new || metadata != known.member.metadata {
            self.records.push(write::member(&self.group.group_id, self.member_id, metadata.clone()));
        }
        let regex = self.change_regex(&known.member.metadata, &metadata)?;
        let has_new_names = metadata.subscribed_topic_names != known.member.metadata.subscribed_topic_names;
        let subscriptions = self.subscriptions(&known.member.metadata, &metadata);
        let assignor = self.assignor(&subscriptions);
        let is_changed = has_new_names
            || (regex.is_changed && regex.is_resolved)
            || assignor != self.assignor(self.group.subscriptions());
        let (epoch, compared) = self.compare(&subscriptions, is_changed);
        let (target_epoch, target) = self.target(&known, &metadata, epoch, assignor);
        let has_new_subscription = has_new_names || regex.is_changed;
        let current =
            self.reconcile(&known.member.current, &metadata, target_epoch, &target, has_new_subscription)?;
        let mut revokes_within_ms = None;
        if current != known.member.current {
            let revokes = current.state == MemberState::Unrevoked;
            revokes_within_ms = Some(revokes.then_some(metadata.rebalance_timeout_ms));
            self.records.push(write::current(&self.group.group_id, self.member_id, &current));
        }
        // Expressions are matched within milliseconds, and may add topics to the group.
        let interval_ms = match regex.to_match.is_empty() {
            true => self.interval_ms(current.state, target_epoch),
            false => 0,
        };
        let response = self.response(&known.member.current, &current, interval_ms);
        Ok(Accepted {
            records: self.records,
            response,
            compared,
            revokes_within_ms,
            to_match: regex.to_match,
        })
    }

    fn check_size(&self) -> Result<(), Refusal> {
        let members = i32::try_from(self.group.members().len()).unwrap_or(i32::MAX);
        let is_known = self.group.member(self.member_id).is_some()
            || self.request.instance_id.as_ref().is_some_and(|id| self.group.static_member(id).is_some());
        match members >= self.limits.consumer.members_max && !is_known {
            true => Err(Refusal::new(
                ErrorCode::GroupMaxSizeReached,
                format!("The group has the maximum of {} members.", self.limits.consumer.members_max),
            )),
            false => Ok(()),
        }
    }

    fn find_member(&mut self) -> Result<Known<'a>, Refusal> {
        let group = self.group;
        let member_id = self.member_id;
        let is_joining = self.request.member_epoch == 0;
        let Some(instance_id) = self.request.instance_id.as_deref() else {
            return match group.member(member_id) {
                Some(member) => {
                    self.check_epoch(&member.current)?;
                    Ok(Known { member: Cow::Borrowed(member), is_new: false, replaces: None })
                }
                None if is_joining => Ok(new_member()),
                None => Err(unknown_member(member_id)),
            };
        };
        let known = group.static_member(instance_id).and_then(|id| Some((id, group.member(id)?)));
        match known {
            None if is_joining && group.member(member_id).is_none() => Ok(new_member()),
            None if is_joining => {
                let member = group.member(member_id).cloned().unwrap_or_default();
                Ok(Known { member: Cow::Owned(member), is_new: false, replaces: None })
            }
            None => Err(unknown_instance(instance_id)),
            // A member that changes its protocol cannot announce that it will return.
            Some((_, member))
                if is_joining
                    && member.current.epoch != LEAVE_STATIC
                    && self.classic.is_none()
                    && !member.is_classic() =>
            {
                Err(Refusal::new(
                    ErrorCode::UnreleasedInstanceId,
                    format!("Another member has the instance id {instance_id} and has not left."),
                ))
            }
            Some((id, member)) if is_joining => Ok(self.replace(id, member)),
            Some((id, _)) if id != member_id => Err(fenced_instance(instance_id)),
            Some((_, member)) => {
                self.check_epoch(&member.current)?;
                Ok(Known { member: Cow::Borrowed(member), is_new: false, replaces: None })
            }
        }
    }

    /// A static member returns, and gets what it had under its old member id. With the same id it is not removed first:
    /// that would end the session which the heartbeat begins.
    fn replace(&mut self, old_id: &'a str, old: &ConsumerMember) -> Known<'a> {
        let group_id = &self.group.group_id;
        let mut member = old.clone();
        member.current.epoch = 0;
        member.current.previous_epoch = 0;
        if old_id != self.member_id {
            self.records.extend(write::without_member(group_id, old_id));
        }
        self.records.push(write::member(group_id, self.member_id, member.metadata.clone()));
        let target = member.target.clone().unwrap_or_default();
        self.records.push(write::target(group_id, self.member_id, &target));
        self.records.push(write::current(group_id, self.member_id, &member.current));
        Known { member: Cow::Owned(member), is_new: false, replaces: Some(old_id) }
    }

    /// The response with the newest epoch may have been lost, so the previous one is valid too while the member has no
    /// partition that it must not have.
    fn check_epoch(&self, current: &Current) -> Result<(), Refusal> {
        let epoch = self.request.member_epoch;
        let has_no_others = || {
            let reported = self.request.topic_partitions.as_ref();
            reported.is_some_and(|reported| reported.iter().all(|topic| is_within(topic, &current.assigned)))
        };
        match epoch {
            0 => Ok(()),
            _ if self.classic.is_some() => Ok(()),
            _ if epoch == current.epoch => Ok(()),
            _ if epoch < current.epoch && epoch == current.previous_epoch && has_no_others() => Ok(()),
            _ => Err(Refusal::new(
                ErrorCode::FencedMemberEpoch,
                format!("The member has epoch {}, not {epoch}, and must join again.", current.epoch),
            )),
        }
    }

    /// The member's metadata with what the request changes.
    fn updated(&self, before: &ConsumerGroupMemberMetadataValue) -> ConsumerGroupMemberMetadataValue {
        let request = self.request;
        let given = |new: &Option<String>, before: &Option<String>| new.clone().or_else(|| before.clone());
        let names = request.subscribed_topic_names.as_deref().map(write::sorted);
        ConsumerGroupMemberMetadataValue {
            instance_id: given(&request.instance_id, &before.instance_id),
            rack_id: given(&request.rack_id, &before.rack_id),
            client_id: self.caller.client_id.clone(),
            client_host: self.caller.client_host.clone(),
            subscribed_topic_names: names.unwrap_or_else(|| before.subscribed_topic_names.clone()),
            subscribed_topic_regex: given(&request.subscribed_topic_regex, &before.subscribed_topic_regex),
            rebalance_timeout_ms: match request.rebalance_timeout_ms {
                -1 => before.rebalance_timeout_ms,
                given => given,
            },
            server_assignor: given(&request.server_assignor, &before.server_assignor),
            classic_member_metadata: self.classic.clone(),
        }
    }

    fn change_regex(
        &mut self,
        before: &ConsumerGroupMemberMetadataValue,
        after: &ConsumerGroupMemberMetadataValue,
    ) -> Result<RegexChange, Refusal> {
        let old = &before.subscribed_topic_regex;
        let new = &after.subscribed_topic_regex;
        let mut change = RegexChange { is_changed: old != new, ..RegexChange::default() };
        let old = non_empty(old.as_deref());
        let new = non_empty(new.as_deref());
        let readers = |regex: &str| self.group.subscriptions().regexes.get(regex).copied().unwrap_or(0);
        let mut is_unknown = false;
        if change.is_changed {
            if let Some(new) = new.filter(|new| readers(new) == 0) {
                is_unknown = true;
                super::regex::TopicRegex::new(new).ok_or_else(|| {
                    let message = "The subscribed regular expression is invalid or too large.";
                    Refusal::new(ErrorCode::InvalidRegularExpression, message)
                })?;
            }
            change.is_resolved = match new {
                Some(new) => !is_unknown && self.group.regexes().contains_key(new),
                None => old.is_some(),
            };
            if let Some(old) = old.filter(|old| readers(old) == 1) {
                self.records.push(write::regex(&self.group.group_id, old, None));
            }
        }
        let has_any = is_unknown || !self.group.subscriptions().regexes.is_empty();
        let is_matching = self.group.recent.matching_until.is_some_and(|until| self.now.mono < until);
        if has_any && !is_matching {
            change.to_match = super::matching::due(self.group, self.limits, old, new, is_unknown, self.now);
        }
        Ok(change)
    }

    /// The subscriptions of the group with those of the member as they are now.
    fn subscriptions(
        &self,
        before: &ConsumerGroupMemberMetadataValue,
        after: &ConsumerGroupMemberMetadataValue,
    ) -> Cow<'a, Subscriptions> {
        let known = self.group.subscriptions();
        let what = |member: &ConsumerGroupMemberMetadataValue| {
            let ConsumerGroupMemberMetadataValue { subscribed_topic_regex, server_assignor, .. } = member;
            (subscribed_topic_regex.clone(), server_assignor.clone())
        };
        if before.subscribed_topic_names == after.subscribed_topic_names && what(before) == what(after) {
            return Cow::Borrowed(known);
        }
        let mut subscriptions = known.clone();
        subscriptions.remove_member(before);
        subscriptions.add_member(after);
        let old = non_empty(before.subscribed_topic_regex.as_deref());
        if let Some(old) = old.filter(|old| !subscriptions.regexes.contains_key(*old))
            && let Some(matched) = self.group.regexes().get(old)
        {
            subscriptions.remove_matches(&matched.topics);
        }
        Cow::Owned(subscriptions)
    }

    fn assignor(&self, subscriptions: &Subscriptions) -> ServerAssignor {
        let preferred = subscriptions.preferred_assignor().and_then(ServerAssignor::by_name);
        preferred.unwrap_or_else(|| self.limits.consumer.default_assignor())
    }

    /// Compares the topics with those of the last epoch, if they may have changed. Returns the epoch of the group.
    fn compare(&mut self, subscriptions: &Subscriptions, is_changed: bool) -> (i32, Option<(i32, i64)>) {
        let group = self.group;
        let metadata = &*self.limits.metadata;
        if !is_changed && !group.must_compare(metadata) {
            return (group.epoch, None);
        }
        let hash = ConsumerGroup::hash_of(subscriptions, metadata);
        let mut epoch = group.epoch;
        if is_changed || hash != group.metadata_hash {
            epoch = group.next_epoch();
            self.records.push(write::group(&group.group_id, epoch, hash));
        }
        if group.has_partition_metadata {
            self.records.push(write::without_partition_metadata(&group.group_id));
        }
        (epoch, Some((epoch, metadata.version())))
    }

    /// The target assignment of the member with its epoch: a new one if the group has changed and the last one is old
    /// enough.
    fn target(
        &mut self,
        known: &Known<'_>,
        metadata: &ConsumerGroupMemberMetadataValue,
        epoch: i32,
        assignor: ServerAssignor,
    ) -> (i32, Partitions) {
        let group = self.group;
        let interval_ms = i64::from(self.limits.consumer.assignment_interval_ms(&self.overrides));
        let is_due = group.target_since_ms == 0
            || interval_ms == 0
            || self.now.wall_ms >= group.target_since_ms.saturating_add(interval_ms);
        if group.target_epoch >= epoch || !is_due {
            return (group.target_epoch, known.member.target.clone().unwrap_or_default());
        }
        let others = group
            .members()
            .iter()
            .filter(|(id, _)| id.as_str() != self.member_id && Some(id.as_str()) != known.replaces);
        let others = others.map(|(member_id, member)| Participant {
            member_id,
            metadata: &member.metadata,
            target: member.target.as_ref(),
        });
        let own = Participant { member_id: self.member_id, metadata, target: known.member.target.as_ref() };
        let participants: Vec<Participant<'_>> = others.chain([own]).collect();
        let mut assigned = target::assign(group, &participants, assignor, &*self.limits.metadata);
        for (participant, target) in participants.iter().zip(&assigned) {
            if participant.target != Some(target) {
                self.records.push(write::target(&group.group_id, participant.member_id, target));
            }
        }
        self.records.push(write::target_epoch(&group.group_id, epoch, self.now.wall_ms));
        (epoch, assigned.pop().unwrap_or_default())
    }

    fn reconcile(
        &self,
        current: &Current,
        metadata: &ConsumerGroupMemberMetadataValue,
        target_epoch: i32,
        target: &Partitions,
        has_new_subscription: bool,
    ) -> Result<Current, Refusal> {
        if !has_new_subscription && current.is_reconciled_to(target_epoch) {
            return Ok(current.clone());
        }
        let names: BTreeSet<&str> = self.group.topics_of(metadata).map(String::as_str).collect();
        let topics = &self.limits.metadata;
        let reads = |id: Uuid| topics.topic_by_id(id).is_some_and(|topic| names.contains(topic.name));
        let reconciliation = Reconciliation {
            target_epoch,
            target,
            reads: &reads,
            has_new_subscription,
            reported: self.request.topic_partitions.as_deref(),
            is_free: &|topic, partition| self.group.is_free(topic, partition),
        };
        reconciliation.step(current).map_err(|error| {
            Refusal::new(
                error,
                "The state of the member is unknown. It must release its partitions and join again.",
            )
        })
    }

    /// Suitable time until the next heartbeat: short for a member that waits for partitions of others. For all others it
    /// is the time until the next assignment is possible, because a group that has just changed often changes again. It
    /// grows with the age of the assignment.
    fn interval_ms(&self, state: MemberState, target_epoch: i32) -> i64 {
        let age_ms = match target_epoch == self.group.target_epoch {
            true => self.now.wall_ms.saturating_sub(self.group.target_since_ms).max(0),
            false => 0,
        };
        let next_assignment_ms = match state {
            MemberState::Unreleased => 0,
            _ => i64::from(self.limits.consumer.assignment_interval_ms(&self.overrides)) - age_ms,
        };
        next_assignment_ms.max(age_ms)
    }

    /// The assignment is sent if it has changed, or if the request has all fields of the member.
    fn response(
        &self,
        before: &Current,
        current: &Current,
        interval_ms: i64,
    ) -> ConsumerGroupHeartbeatResponse {
        let ConsumerGroupHeartbeatRequest { subscribed_topic_names, subscribed_topic_regex, .. } =
            self.request;
        let is_full = self.request.rebalance_timeout_ms != -1
            && (subscribed_topic_names.is_some() || subscribed_topic_regex.is_some())
            && self.request.topic_partitions.is_some();
        let is_sent = self.request.member_epoch == 0 || is_full || before.assigned != current.assigned;
        ConsumerGroupHeartbeatResponse {
            member_id: Some(self.member_id.to_owned()),
            member_epoch: current.epoch,
            heartbeat_interval_ms: self.limits.consumer.heartbeat_interval_ms(&self.overrides, interval_ms),
            assignment: is_sent.then(|| assignment(&current.assigned)),
            ..ConsumerGroupHeartbeatResponse::default()
        }
    }
}

fn new_member<'a>() -> Known<'a> {
    Known { member: Cow::Owned(ConsumerMember::default()), is_new: true, replaces: None }
}

fn is_within(topic: &TopicPartitions, assigned: &Owned) -> bool {
    let assigned = assigned.get(&topic.topic_id);
    assigned.is_some_and(|assigned| topic.partitions.iter().all(|partition| assigned.contains_key(partition)))
}

fn assignment(assigned: &Owned) -> Assignment {
    let topic_partitions = assigned.iter().map(|(topic_id, partitions)| response::TopicPartitions {
        topic_id: *topic_id,
        partitions: partitions.keys().copied().collect(),
    });
    Assignment { topic_partitions: topic_partitions.collect() }
}

pub(super) fn unknown_member(member_id: &str) -> Refusal {
    Refusal::new(ErrorCode::UnknownMemberId, format!("{member_id} is not a member of the group."))
}

pub(super) fn unknown_instance(instance_id: &str) -> Refusal {
    Refusal::new(ErrorCode::UnknownMemberId, format!("No member has the instance id {instance_id}."))
}

pub(super) fn fenced_instance(instance_id: &str) -> Refusal {
    let message = format!("Another member has the instance id {instance_id}.");
    Refusal::new(ErrorCode::FencedInstanceId, message)
}
