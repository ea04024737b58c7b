//! ShareGroupHeartbeat (Kafka: `GroupMetadataManager.shareGroupHeartbeat`).
//!
//! ```text
//! a subscription, a topic or the partitions with state have changed ─► group epoch + 1
//! group epoch > assignment epoch, and the assignment interval is over ─► new target assignment
//! assignment epoch != member epoch ─► the member has its target, and that epoch
//! ```

use klamm_base::sorting::sort;
use klamm_base::{ErrorCode, Now, SortedMap, SortedSet, TopicIdPartition, Uuid};
use klamm_config::ShareGroupConfig;
use klamm_wire::share_group_heartbeat::{Assignment, TopicPartitions};
use klamm_wire::{ShareGroupHeartbeatRequest, ShareGroupHeartbeatResponse};

use super::assignor::{self, Subscriber};
use super::group::{Partitions, ShareGroup, ShareMember, by_topic};
use super::partitions::{StateStep, StateWork};
use super::record::{ShareRecord, ShareValue};
use crate::group::consumer::hash::metadata_hash;
use crate::group::consumer::heartbeat::Refusal;
use crate::group::metadata::GroupMetadata;
use crate::group::records::share as stored;

/// Epochs of heartbeats that join and leave.
pub const JOIN: i32 = 0;
pub const LEAVE: i32 = -1;

/// Checks what does not depend on the group.
///
/// # Errors
/// INVALID_REQUEST
pub fn check(request: &ShareGroupHeartbeatRequest) -> Result<(), Refusal> {
    let is_blank = |text: &str| text.trim_matches(|c| c <= ' ').is_empty();
    let message = match request.member_epoch {
        _ if is_blank(&request.member_id) => "MemberId can't be empty.",
        _ if is_blank(&request.group_id) => "GroupId can't be empty.",
        _ if request.rack_id.as_deref().is_some_and(is_blank) => "RackId can't be empty.",
        JOIN if request.subscribed_topic_names.as_ref().is_none_or(Vec::is_empty) => {
            "SubscribedTopicNames must be set in first request."
        }
        epoch if epoch < LEAVE => "MemberEpoch is invalid.",
        _ => return Ok(()),
    };
    Err(Refusal::new(ErrorCode::InvalidRequest, message))
}

/// The heartbeat of a member that joins or stays.
pub struct Heartbeat<'a> {
    pub group: &'a ShareGroup,
    pub request: &'a ShareGroupHeartbeatRequest,
    pub client_id: &'a str,
    pub client_host: &'a str,
    pub config: &'a ShareGroupConfig,
    /// The heartbeat interval while the member waits for an assignment.
    pub short_interval_ms: i32,
    /// Requests to share coordinators may be in flight, so no further partition is initialized.
    pub is_busy: bool,
    pub metadata: &'a dyn GroupMetadata,
    pub now: Now,
}

/// The decision about a heartbeat.
#[derive(Default)]
pub struct Accepted {
    pub records: Vec<ShareRecord>,
    pub response: ShareGroupHeartbeatResponse,
    /// Partitions to initialize.
    pub work: StateWork,
    /// See [`super::group::Recent`].
    pub settled: Option<(i32, i64, usize)>,
}

impl Heartbeat<'_> {
    /// # Errors
    /// UNKNOWN_MEMBER_ID, FENCED_MEMBER_EPOCH
    pub fn decide(&self) -> Result<Accepted, Refusal> {
        let group = self.group;
        let member_id = &self.request.member_id;
        let new = ShareMember::default();
        let before = self.checked_member()?.unwrap_or(&new);
        let metadata = self.new_metadata(before);
        let mut accepted = Accepted::default();
        if metadata != before.metadata {
            accepted.records.push(group.record(member_id, ShareValue::Member(Some(metadata.clone()))));
        }
        let has_new_topics = metadata.subscribed_topic_names != before.metadata.subscribed_topic_names;
        let member = ShareMember { metadata, ..before.clone() };
        let seen = (
            group.epoch,
            self.metadata.topics_changed_at(),
            group.state.as_ref().map_or(0, |it| it.initialized.len()),
        );
        let mut epoch = group.epoch;
        let mut missing = Vec::new();
        if has_new_topics || group.recent.settled != Some(seen) {
            (epoch, missing) = self.compare_topics(&member, has_new_topics, &mut accepted.records);
        }
        let assigned = (epoch > group.assignment_epoch && self.may_assign())
            .then(|| self.assign(&member, epoch, &mut accepted.records));
        let (target_epoch, target) =
            assigned.as_ref().map_or((group.assignment_epoch, &member.target), |it| (epoch, it));
        let is_settled = target_epoch >= epoch && missing.is_empty();
        accepted.settled = (is_settled && accepted.records.is_empty()).then_some(seen);
        accepted.response =
            self.reconcile(&member, (target_epoch, target), epoch > group.epoch, &mut accepted.records);
        if !is_settled {
            accepted.response.heartbeat_interval_ms =
                self.config.heartbeat_interval_ms.min(self.short_interval_ms);
        }
        if !missing.is_empty() && !self.is_busy {
            let (record, work) = group.state_step(&StateStep::Alter(missing), self.metadata);
            accepted.records.extend(record);
            accepted.work = StateWork { state_epoch: epoch, ..work };
        }
        Ok(accepted)
    }

    /// `None` for a new member. The previous epoch is accepted, because a response may be lost.
    fn checked_member(&self) -> Result<Option<&ShareMember>, Refusal> {
        match (self.group.members.get(&self.request.member_id), self.request.member_epoch) {
            (member, JOIN) => Ok(member),
            (None, _) => Err(self.group.unknown_member(&self.request.member_id)),
            (Some(member), epoch) if epoch == member.epoch || epoch == member.previous_epoch => {
                Ok(Some(member))
            }
            (Some(member), epoch) => Err(Refusal::new(
                ErrorCode::FencedMemberEpoch,
                format!("The member has the epoch {}, not {epoch}. It must join again.", member.epoch),
            )),
        }
    }

    fn new_metadata(&self, before: &ShareMember) -> stored::ShareGroupMemberMetadataValue {
        let names = self.request.subscribed_topic_names.as_ref();
        let mut subscribed_topic_names = names.unwrap_or(&before.metadata.subscribed_topic_names).clone();
        sort(&mut subscribed_topic_names);
        subscribed_topic_names.dedup();
        stored::ShareGroupMemberMetadataValue {
            rack_id: self
                .request
                .rack_id
                .clone()
                .or_else(|| before.metadata.rack_id.clone().filter(|rack| !rack.is_empty())),
            client_id: self.client_id.to_owned(),
            client_host: self.client_host.to_owned(),
            subscribed_topic_names,
        }
    }

    /// All members, with the one of this heartbeat as it will be.
    fn members<'m>(&'m self, member: &'m ShareMember) -> SortedMap<&'m str, &'m ShareMember> {
        let others = self.group.members.iter().map(|(member_id, member)| (member_id.as_str(), member));
        let mut members: SortedMap<_, _> = others.collect();
        members.insert(&self.request.member_id, member);
        members
    }

    /// Returns the group epoch, and the subscribed partitions without state.
    fn compare_topics(
        &self,
        member: &ShareMember,
        has_new_topics: bool,
        records: &mut Vec<ShareRecord>,
    ) -> (i32, Vec<(TopicIdPartition, i64)>) {
        let group = self.group;
        let names = subscribed(self.members(member).into_values());
        let metadata_hash = metadata_hash(names.iter().copied(), self.metadata);
        let has_unassigned = || {
            let assigned: Partitions =
                group.members.values().flat_map(|it| it.target.iter().copied()).collect();
            let topics = self.topic_ids(names.iter().copied());
            group.initialized().any(|id| topics.contains(&id.topic_id) && !assigned.contains(&id))
        };
        let mut epoch = group.epoch;
        if has_new_topics
            || metadata_hash != group.metadata_hash
            || (group.assignment_epoch >= epoch && has_unassigned())
        {
            epoch = epoch.saturating_add(1);
            records.push(group.record(
                "",
                ShareValue::Group(Some(stored::ShareGroupMetadataValue { epoch, metadata_hash })),
            ));
        }
        (epoch, group.without_state(names.iter().filter_map(|name| self.metadata.topic_by_name(name))))
    }

    /// With short heartbeats, the first partitions of a group do not wait for the assignment interval.
    fn may_assign(&self) -> bool {
        let since_ms = self.now.wall_ms - self.group.assigned_ms;
        let interval_ms = self.config.assignment_interval_ms;
        let is_first = self.short_interval_ms < self.config.heartbeat_interval_ms
            && self.group.members.values().all(|member| member.target.is_empty());
        is_first || !(0..i64::from(interval_ms)).contains(&since_ms)
    }

    /// Calculates the target assignment, and returns the part of this member.
    fn assign(&self, member: &ShareMember, epoch: i32, records: &mut Vec<ShareRecord>) -> Partitions {
        let members = self.members(member);
        let subscribers = members.values().map(|member| Subscriber {
            topics: self.topic_ids(member.metadata.subscribed_topic_names.iter()),
            before: &member.target,
        });
        let topics = self.topic_ids(subscribed(members.values().copied()).into_iter());
        let partitions: Vec<_> =
            self.group.initialized().filter(|id| topics.contains(&id.topic_id)).collect();
        let mut own = Partitions::new();
        for ((member_id, member), target) in
            members.iter().zip(assignor::assign(&subscribers.collect::<Vec<_>>(), &partitions))
        {
            if target != member.target || !self.group.has_member(member_id) {
                let topic = |(topic_id, partitions)| stored::TopicPartition { topic_id, partitions };
                let topic_partitions = by_topic(&target).into_iter().map(topic).collect();
                let value = stored::ShareGroupTargetAssignmentMemberValue { topic_partitions };
                records.push(self.group.record(member_id, ShareValue::Target(Some(value))));
            }
            if **member_id == self.request.member_id {
                own = target;
            }
        }
        records.push(self.group.target_epoch(epoch, self.now.wall_ms));
        own
    }

    /// Gives the member its target, without the topics that it no longer reads.
    fn reconcile(
        &self,
        member: &ShareMember,
        (member_epoch, target): (i32, &Partitions),
        has_new_epoch: bool,
        records: &mut Vec<ShareRecord>,
    ) -> ShareGroupHeartbeatResponse {
        let mut assigned = member.assigned.clone();
        if has_new_epoch || member_epoch != member.epoch {
            let topics = self.topic_ids(member.metadata.subscribed_topic_names.iter());
            assigned = target.iter().copied().filter(|id| topics.contains(&id.topic_id)).collect();
        }
        if member_epoch != member.epoch || assigned != member.assigned {
            let topic = |(topic_id, partitions)| stored::TopicPartitions { topic_id, partitions };
            let value = stored::ShareGroupCurrentMemberAssignmentValue {
                member_epoch,
                previous_member_epoch: if member_epoch == member.epoch {
                    member.previous_epoch
                } else {
                    member.epoch
                },
                state: 0,
                assigned_partitions: by_topic(&assigned).into_iter().map(topic).collect(),
            };
            records.push(self.group.record(&self.request.member_id, ShareValue::Current(Some(value))));
        }
        let must_send = self.request.subscribed_topic_names.is_some() || assigned != member.assigned;
        let topic = |(topic_id, partitions)| TopicPartitions { topic_id, partitions };
        ShareGroupHeartbeatResponse {
            member_id: Some(self.request.member_id.clone()),
            member_epoch,
            heartbeat_interval_ms: self.config.heartbeat_interval_ms,
            assignment: must_send.then(|| Assignment {
                topic_partitions: by_topic(&assigned).into_iter().map(topic).collect(),
            }),
            ..ShareGroupHeartbeatResponse::default()
        }
    }

    fn topic_ids<'n>(&self, names: impl Iterator<Item = &'n String>) -> SortedSet<Uuid> {
        names.filter_map(|name| Some(self.metadata.topic_by_name(name)?.id)).collect()
    }
}

impl ShareGroup {
    /// The records that remove a member.
    ///
    /// # Errors
    /// UNKNOWN_MEMBER_ID
    pub fn without_member(
        &self,
        member_id: &str,
        metadata: &dyn GroupMetadata,
    ) -> Result<Vec<ShareRecord>, Refusal> {
        if !self.has_member(member_id) {
            return Err(self.unknown_member(member_id));
        }
        let tombstones = [ShareValue::Current(None), ShareValue::Target(None), ShareValue::Member(None)];
        let mut records: Vec<_> = tombstones.map(|value| self.record(member_id, value)).into();
        let others = self.members.iter().filter(|(id, _)| *id != member_id).map(|(_, member)| member);
        let epoch = self.epoch.saturating_add(1);
        let metadata_hash = metadata_hash(subscribed(others).into_iter(), metadata);
        records.push(
            self.record(
                "",
                ShareValue::Group(Some(stored::ShareGroupMetadataValue { epoch, metadata_hash })),
            ),
        );
        records.extend((self.members.len() == 1).then(|| self.target_epoch(epoch, 0)));
        Ok(records)
    }

    fn target_epoch(&self, assignment_epoch: i32, assignment_timestamp: i64) -> ShareRecord {
        let value =
            stored::ShareGroupTargetAssignmentMetadataValue { assignment_epoch, assignment_timestamp };
        self.record("", ShareValue::TargetEpoch(Some(value)))
    }

    fn unknown_member(&self, member_id: &str) -> Refusal {
        Refusal::new(
            ErrorCode::UnknownMemberId,
            format!("Member {member_id} is not a member of group {}.", self.group_id),
        )
    }
}

/// The names of all topics that members read.
fn subscribed<'a>(members: impl Iterator<Item = &'a ShareMember>) -> SortedSet<&'a String> {
    members.flat_map(|member| &member.metadata.subscribed_topic_names).collect()
}
