//! What a member of the consumer protocol sends, and which partitions it gives up (Kafka: `AbstractMembershipManager`,
//! `ConsumerMembershipManager`, `ConsumerHeartbeatRequestManager`).
//!
//! | Stage | Event | Next |
//! |---|---|---|
//! | outside, lost | [`Member::join`] | joining: a heartbeat with epoch 0 and all fields, at once |
//! | joining | response | member |
//! | member | response with another assignment | a [`Reconciliation`], once the names of all topics were requested |
//! | member | [`Member::acknowledge`] | a heartbeat with the new partitions, at once |
//! | joining, member | FENCED_MEMBER_EPOCH, UNKNOWN_MEMBER_ID | lost, without a commit; the member id stays |
//! | joining, member | [`Member::expire`]: no poll for `max.poll.interval.ms` | lost; it has left the group |
//! | joining, member | TOPIC_AUTHORIZATION_FAILED, GROUP_AUTHORIZATION_FAILED | the same; one poll returns the error |
//! | joining, member | no response, the coordinator is missing or has moved | the same; the next heartbeat has all fields |
//! | joining, member | any other error | failed: every poll returns it |
//! | any | [`Member::leave`] | outside |
//!
//! Time and requests are the caller's.

use std::collections::{BTreeMap, BTreeSet};

use klamm_base::{ErrorCode, TopicPartition, Uuid};
use klamm_wire::consumer_group_heartbeat::{request, response};
use klamm_wire::{ConsumerGroupHeartbeatRequest, ConsumerGroupHeartbeatResponse};

use crate::ClientFault;
use crate::group::commits::GroupMetadata;
use crate::group::watch::Topics;

const JOIN: i32 = 0;
const LEAVE: i32 = -1;
/// A static member leaves, and is expected to return.
const LEAVE_STATIC: i32 = -2;
/// Kafka: `AbstractHeartbeatRequestManager.CONSUMER_PROTOCOL_NOT_SUPPORTED_MSG`
pub const NOT_SUPPORTED: &str = "The cluster does not support the new CONSUMER group protocol. Set \
    group.protocol=classic on the consumer configs to revert to the CLASSIC protocol until the cluster is upgraded.";

/// What the coordinator has to know of a member, and what does not change.
#[derive(Clone, Debug, Default)]
pub struct Identity {
    pub group_id: String,
    /// The id that the client has chosen; it never changes.
    pub member_id: String,
    pub instance_id: Option<String>,
    pub rack: Option<String>,
    pub rebalance_timeout_ms: i32,
    pub assignor: Option<String>,
}

/// Partitions by topic id.
type Partitions = BTreeMap<Uuid, BTreeSet<i32>>;

/// Partitions with a number that each change increases, so that a return to former partitions is a change as well.
#[derive(Clone, Debug, PartialEq, Eq)]
struct Assignment {
    number: u64,
    partitions: Partitions,
}

/// A step to an assignment of the coordinator: the member stops reading the revoked partitions, commits, and then reads
/// the assigned ones.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Reconciliation {
    assignment: Assignment,
    pub assigned: BTreeSet<TopicPartition>,
    pub revoked: BTreeSet<TopicPartition>,
}

/// When the next heartbeat is due.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Pace {
    /// The member joins, has acknowledged an assignment, or has another subscription.
    AtOnce,
    Interval,
}

#[derive(Clone, Debug)]
enum Stage {
    Outside,
    Joining,
    Member,
    Lost,
    Failed(ClientFault),
}

pub struct Member {
    identity: Identity,
    stage: Stage,
    epoch: i32,
    topics: Topics,
    /// The last assignment of the coordinator.
    target: Option<Assignment>,
    /// What the member reads.
    current: Option<Assignment>,
    /// Names of the assigned topics; `None` for a topic that the metadata does not contain.
    names: BTreeMap<Uuid, Option<String>>,
    /// The next heartbeat has all fields.
    sends_all: bool,
    sends_topics: bool,
    sends_regex: bool,
    /// The coordinator may know an expression of this member.
    has_sent_regex: bool,
    sends_partitions: bool,
    /// A fault that only the next poll returns.
    fault: Option<ClientFault>,
}

impl Member {
    pub fn new(identity: Identity) -> Member {
        Member {
            identity,
            stage: Stage::Outside,
            epoch: JOIN,
            topics: Topics::default(),
            target: None,
            current: None,
            names: BTreeMap::new(),
            sends_all: true,
            sends_topics: false,
            sends_regex: false,
            has_sent_regex: false,
            sends_partitions: false,
            fault: None,
        }
    }

    /// Whether the member is in the group, as far as it knows.
    pub fn is_member(&self) -> bool {
        matches!(self.stage, Stage::Member)
    }

    /// Whether its partitions may belong to another member.
    pub fn is_lost(&self) -> bool {
        matches!(self.stage, Stage::Lost | Stage::Failed(_))
    }

    /// Whether it has to join.
    pub fn is_outside(&self) -> bool {
        matches!(self.stage, Stage::Outside | Stage::Lost)
    }

    /// The sender of its commits: without an epoch outside the group.
    pub fn metadata(&self) -> GroupMetadata {
        GroupMetadata {
            group_id: self.identity.group_id.clone(),
            generation_id: if self.is_member() { self.epoch } else { -1 },
            member_id: self.identity.member_id.clone(),
            group_instance_id: self.identity.instance_id.clone(),
        }
    }

    /// A fault that the application has to know: the one that has ended the membership, or a passing one.
    pub fn take_fault(&mut self) -> Option<ClientFault> {
        match &self.stage {
            Stage::Failed(fault) => Some(fault.clone()),
            _ => self.fault.take(),
        }
    }

    /// Joins with the next heartbeat.
    pub fn join(&mut self, topics: Topics) {
        self.release(Stage::Joining);
        self.topics = topics;
        self.sends_all = true;
    }

    /// Changes the subscription with a heartbeat at once.
    pub fn subscribe(&mut self, topics: Topics) {
        self.sends_topics |= self.topics.names != topics.names;
        self.sends_regex |= self.topics.regex != topics.regex;
        self.topics = topics;
    }

    /// When the next heartbeat is due; `None` if the member sends none.
    pub fn pace(&self) -> Option<Pace> {
        match self.stage {
            Stage::Joining => Some(Pace::AtOnce),
            Stage::Member if self.sends_partitions || self.sends_topics || self.sends_regex => {
                Some(Pace::AtOnce)
            }
            Stage::Member => Some(Pace::Interval),
            Stage::Outside | Stage::Lost | Stage::Failed(_) => None,
        }
    }

    /// The next heartbeat: fields that the coordinator knows are left out.
    pub fn heartbeat(&mut self) -> ConsumerGroupHeartbeatRequest {
        let Identity { rack, rebalance_timeout_ms, assignor, .. } = &self.identity;
        let sends_all = std::mem::take(&mut self.sends_all);
        let sends_topics = std::mem::take(&mut self.sends_topics) || sends_all;
        let sends_regex = std::mem::take(&mut self.sends_regex) || sends_all;
        let had_regex = self.has_sent_regex;
        self.has_sent_regex |= self.topics.regex.is_some();
        let regex = match &self.topics.regex {
            // Removes the former expression.
            None if had_regex => Some(String::new()),
            regex => regex.clone(),
        };
        let sends_partitions = std::mem::take(&mut self.sends_partitions) || sends_all;
        let of_all = |field: &Option<String>| field.clone().filter(|_| sends_all);
        ConsumerGroupHeartbeatRequest {
            rack_id: of_all(rack),
            rebalance_timeout_ms: if sends_all { *rebalance_timeout_ms } else { -1 },
            subscribed_topic_names: sends_topics.then(|| self.topics.names.iter().cloned().collect()),
            subscribed_topic_regex: regex.filter(|_| sends_regex),
            server_assignor: of_all(assignor),
            topic_partitions: sends_partitions.then(|| self.owned()),
            ..self.request(self.epoch)
        }
    }

    fn request(&self, member_epoch: i32) -> ConsumerGroupHeartbeatRequest {
        ConsumerGroupHeartbeatRequest {
            group_id: self.identity.group_id.clone(),
            member_id: self.identity.member_id.clone(),
            member_epoch,
            instance_id: self.identity.instance_id.clone(),
            ..ConsumerGroupHeartbeatRequest::default()
        }
    }

    fn owned(&self) -> Vec<request::TopicPartitions> {
        let topic = |(topic_id, partitions): (&Uuid, &BTreeSet<i32>)| request::TopicPartitions {
            topic_id: *topic_id,
            partitions: partitions.iter().copied().collect(),
        };
        self.current.iter().flat_map(|current| &current.partitions).map(topic).collect()
    }

    /// A response to a heartbeat.
    pub fn answered(&mut self, response: ConsumerGroupHeartbeatResponse) {
        if self.pace().is_none() {
            return;
        }
        let error = ErrorCode::from_code(response.error_code);
        if error != ErrorCode::None {
            return self.refused(error, response.error_message);
        }
        self.stage = Stage::Member;
        self.epoch = response.member_epoch;
        if let Some(assignment) = response.assignment {
            self.assign(assignment);
        }
    }

    /// The coordinator, or the search for it, has returned an error.
    pub fn refused(&mut self, error: ErrorCode, message: Option<String>) {
        self.sends_all = true;
        let message = match error {
            ErrorCode::FencedMemberEpoch | ErrorCode::UnknownMemberId => return self.release(Stage::Lost),
            ErrorCode::TopicAuthorizationFailed | ErrorCode::GroupAuthorizationFailed => {
                self.fault = Some(ClientFault::Refused { error, message });
                return;
            }
            ErrorCode::UnsupportedVersion => Some(NOT_SUPPORTED.to_owned()),
            ErrorCode::InvalidRegularExpression => {
                let reason = message.unwrap_or_default();
                Some(format!("Invalid RE2J SubscriptionPattern provided in the call to subscribe. {reason}"))
            }
            _ => message,
        };
        self.failed(ClientFault::Refused { error, message });
    }

    /// There was no response, or none of the coordinator: it may have handled the heartbeat or not.
    pub fn unanswered(&mut self) {
        self.sends_all = true;
    }

    /// The membership ends with a fault.
    pub fn failed(&mut self, fault: ClientFault) {
        self.release(Stage::Failed(fault));
    }

    fn assign(&mut self, assignment: response::Assignment) {
        let topics = assignment.topic_partitions.into_iter();
        let partitions: Partitions =
            topics.map(|topic| (topic.topic_id, topic.partitions.into_iter().collect())).collect();
        let number = match &self.target {
            Some(target) if target.partitions == partitions => return,
            target => target.as_ref().map_or(0, |target| target.number + 1),
        };
        let current = self.current.iter().flat_map(|current| current.partitions.keys());
        let topics: BTreeSet<Uuid> = partitions.keys().chain(current).copied().collect();
        self.names.retain(|topic, _| topics.contains(topic));
        self.target = Some(Assignment { number, partitions });
    }

    /// Assigned topics without a name.
    pub fn nameless(&self) -> BTreeSet<Uuid> {
        let topics = self.target.iter().flat_map(|target| target.partitions.keys());
        topics.filter(|topic| !matches!(self.names.get(*topic), Some(Some(_)))).copied().collect()
    }

    /// Whether the metadata contains none of these topics, as far as is known.
    pub fn are_missing(&self, topics: &BTreeSet<Uuid>) -> bool {
        topics.iter().all(|topic| self.names.contains_key(topic))
    }

    /// The names of topics; `None` for one that the metadata does not contain.
    pub fn learn_names(&mut self, names: impl IntoIterator<Item = (Uuid, Option<String>)>) {
        self.names.extend(names);
    }

    /// The next step to the assignment of the coordinator. Topics that the metadata does not contain follow later.
    pub fn reconciliation(&self) -> Option<Reconciliation> {
        let target = self.target.as_ref().filter(|_| self.is_member())?;
        let is_complete = |current: &Assignment| {
            current.number == target.number && current.partitions.len() == target.partitions.len()
        };
        if self.current.as_ref().is_some_and(is_complete) {
            return None;
        }
        let mut known = Partitions::new();
        for (topic, partitions) in &target.partitions {
            if self.names.get(topic)?.is_some() {
                known.insert(*topic, partitions.clone());
            }
        }
        let assignment = Assignment { number: target.number, partitions: known };
        if self.current.as_ref() == Some(&assignment) {
            return None;
        }
        let assigned = self.named(&assignment);
        let owned = self.current.as_ref().map(|current| self.named(current)).unwrap_or_default();
        let revoked = owned.difference(&assigned).cloned().collect();
        Some(Reconciliation { assignment, assigned, revoked })
    }

    fn named(&self, assignment: &Assignment) -> BTreeSet<TopicPartition> {
        let named = assignment.partitions.iter().filter_map(|(topic, partitions)| {
            let name = self.names.get(topic)?.as_deref()?;
            Some(partitions.iter().map(move |partition| TopicPartition::new(name, *partition)))
        });
        named.flatten().collect()
    }

    /// The member has completed this step; the next heartbeat reports it.
    pub fn acknowledge(&mut self, step: Reconciliation) {
        if self.is_member() {
            self.current = Some(step.assignment);
            self.sends_partitions = true;
        }
    }

    /// The application has not called poll for too long: the member leaves, and joins with the next poll.
    pub fn expire(&mut self) -> ConsumerGroupHeartbeatRequest {
        let last = self.last_heartbeat();
        self.release(Stage::Lost);
        last
    }

    /// Leaves the group, and returns the last heartbeat; `None` outside the group.
    pub fn leave(&mut self) -> Option<ConsumerGroupHeartbeatRequest> {
        let last = self.pace().is_some().then(|| self.last_heartbeat());
        self.release(Stage::Outside);
        last
    }

    fn last_heartbeat(&self) -> ConsumerGroupHeartbeatRequest {
        self.request(if self.identity.instance_id.is_some() { LEAVE_STATIC } else { LEAVE })
    }

    fn release(&mut self, stage: Stage) {
        self.stage = stage;
        self.epoch = JOIN;
        self.target = None;
        self.current = None;
        self.sends_partitions = false;
        self.names.clear();
    }
}
