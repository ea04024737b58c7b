//! Decides on the heartbeat of a member that joins or stays (Kafka: `GroupMetadataManager.streamsGroupHeartbeat`).
//!
//! 1. The member and the topology are updated, and the topology is compared with the topics.
//! 2. If any of these has changed, the group gets a new epoch.
//! 3. A target assignment is computed for that epoch, unless it must wait.
//! 4. The member makes one step towards its target.

use std::sync::Arc;

use klamm_base::{ErrorCode, Mono, Now};
use klamm_settings::StreamsGroupConfig;
use klamm_wire::StreamsGroupHeartbeatRequest;
use klamm_wire::streams_group_heartbeat::response::Status;

use super::group::StreamsGroup;
use super::member::{MemberState, StreamsMember};
use super::recent::{Compared, Offsets};
use super::reconcile::Step;
use super::record::Change;
use super::request::sorted_offsets;
use super::response::StreamsHeartbeat;
use super::sender::{self, Sender};
use super::status::{StatusCode, shortened};
use super::tasks::{Tasks, owns_any};
use super::topics::Layout;
use super::topology::Topology;
use super::{description, response, target};
use crate::group::contract::{Caller, GroupLimits};
use crate::group::records::streams::StreamsGroupMetadataValue;
use crate::group::refusal::Refusal;

/// Kafka's mark for a description in its plug-in that must be replaced or deleted.
const DESCRIPTION_UNCERTAIN: i32 = -2;

/// A heartbeat while it is decided.
pub struct Heartbeat<'a> {
    pub group: &'a StreamsGroup,
    pub request: &'a StreamsGroupHeartbeatRequest,
    pub caller: &'a Caller,
    pub limits: &'a GroupLimits,
    pub config: &'a StreamsGroupConfig,
    /// The group waits for more members before its first assignment.
    pub is_delayed: bool,
    pub now: Now,
}

/// What follows from a heartbeat.
#[derive(Debug)]
pub struct Accepted {
    pub changes: Vec<Change>,
    pub answer: StreamsHeartbeat,
    /// Set when the member has made a step: whether it must revoke tasks, and for how long it may take.
    pub revokes_within_ms: Option<Option<i32>>,
    pub notes: Notes,
}

/// Changes to the state that is not in the log.
#[derive(Debug)]
pub struct Notes {
    /// `None` for a new topology, which the log may still refuse.
    compared: Option<Compared>,
    offsets: Option<Offsets>,
    asks_for_shutdown: bool,
    endpoint_epoch: i32,
    description_due: Option<Mono>,
}

impl Notes {
    pub fn growth(&self, group: &StreamsGroup, member_id: &str) -> usize {
        let bytes = |offsets: Option<&Offsets>| offsets.map_or(0, |it| it.held_bytes(member_id));
        let shutdown = if self.asks_for_shutdown { member_id.len() } else { 0 };
        shutdown + bytes(self.offsets.as_ref()).saturating_sub(bytes(group.recent.offsets(member_id)))
    }

    pub fn apply(self, group: &mut StreamsGroup, member_id: &str) {
        let recent = &mut group.recent;
        recent.compared = self.compared;
        recent.endpoint_epoch = self.endpoint_epoch;
        recent.description_due = self.description_due.or(recent.description_due);
        if self.offsets.is_some() {
            recent.set_offsets(member_id, self.offsets);
        }
        if self.asks_for_shutdown {
            recent.shutdown_by = Some(member_id.to_owned());
        }
    }
}

/// The group as the records of the heartbeat leave it.
struct Draft<'a> {
    member: StreamsMember,
    replaced: Option<&'a str>,
    topology: Arc<Topology>,
    is_topology_new: bool,
    compared: Compared,
    offsets: Option<Offsets>,
    changes: Vec<Change>,
    status: Vec<Status>,
}

impl<'a> Heartbeat<'a> {
    /// # Errors
    /// The error for the member; nothing has changed then.
    pub fn decide(&self) -> Result<Accepted, Refusal> {
        let Heartbeat { group, request, .. } = *self;
        let Sender { member: before, replaced, mut changes } =
            sender::find(group, request, self.limits.streams.members_max)?;
        let metadata = sender::updated(&before.metadata, request, self.caller);
        let member = StreamsMember { metadata, ..before.clone() };
        let mut has_changed = false;
        if member.metadata != before.metadata {
            changes.push(member.metadata_record(&request.member_id));
            has_changed = request.instance_id.is_none()
                || sender::affects_assignment(&before.metadata, &member.metadata);
        }
        let (topology, is_topology_new) = self.topology()?;
        changes.extend(is_topology_new.then(|| Change::Topology(Some(topology.to_record()))));
        let compared = group.compare(&topology, &*self.limits.metadata, &self.limits.streams)?;
        check_tasks(request, &topology, &compared.layout)?;
        let offsets = self.offsets()?;
        let status = response::stale(&member, &topology).into_iter().collect();
        let mut draft =
            Draft { member, replaced, topology, is_topology_new, compared, offsets, changes, status };
        let epoch = self.group_epoch(&mut draft, has_changed);
        let (target_epoch, target) = self.target(&mut draft, epoch);
        let next = Step { group, member: &draft.member, request, target: &target, target_epoch }.next()?;
        let revokes_within_ms = next.map(|next| {
            draft.changes.push(next.record(&request.member_id));
            draft.member.current = next;
            (draft.member.current.state == MemberState::Unrevoked)
                .then_some(draft.member.metadata.rebalance_timeout_ms)
        });
        let (answer, changes, notes) = self.conclude(draft, &before);
        Ok(Accepted { changes, answer, revokes_within_ms, notes })
    }

    /// The group's topology from now on, and whether it is new. Only a group without members takes another one.
    fn topology(&self) -> Result<(Arc<Topology>, bool), Refusal> {
        let sent = self.request.topology.as_ref().map(Topology::from_request);
        match (&self.group.topology, sent) {
            (Some(own), sent) if sent.as_ref().is_none_or(|sent| *sent == **own) => Ok((own.clone(), false)),
            (Some(own), Some(sent)) if !self.group.members().is_empty() => match sent.epoch < own.epoch {
                true => Ok((own.clone(), false)),
                false => Err(Refusal::new(
                    ErrorCode::InvalidRequest,
                    "The members of the group have another topology. Stop all of them before you start the new one.",
                )),
            },
            (_, Some(sent)) => Ok((Arc::new(sent), true)),
            // Only a damaged log has members without a topology. A join brings it back.
            (_, None) => Err(Refusal::new(ErrorCode::FencedMemberEpoch, "The group has no topology.")),
        }
    }

    /// The member's offsets, if the heartbeat changes them.
    fn offsets(&self) -> Result<Option<Offsets>, Refusal> {
        let StreamsGroupHeartbeatRequest { task_offsets, task_end_offsets, member_id, .. } = self.request;
        if task_offsets.is_none() && task_end_offsets.is_none() {
            return Ok(None);
        }
        let mut offsets = self.group.recent.offsets(member_id).cloned().unwrap_or_default();
        for (sent, kept) in [(task_offsets, &mut offsets.positions), (task_end_offsets, &mut offsets.ends)] {
            if let Some(sent) = sent {
                *kept = sorted_offsets(sent)?;
            }
        }
        Ok(Some(offsets))
    }

    /// Begins a new epoch if anything has changed that the assignment depends on.
    fn group_epoch(&self, draft: &mut Draft<'_>, has_member_changed: bool) -> i32 {
        let old = &self.group.stored;
        let mut new = StreamsGroupMetadataValue {
            metadata_hash: draft.compared.metadata_hash,
            validated_topology_epoch: if draft.compared.layout.is_ready() {
                draft.topology.epoch
            } else {
                -1
            },
            last_assignment_configs: Some(target::assignment_configs(self.config)),
            ..*old
        };
        // Later versions of Kafka assign warm-up tasks that are not in the target, and a member may have come with some.
        let is_off_target = || {
            let StreamsMember { current, target, .. } = &draft.member;
            current.is_reconciled_to(old.epoch)
                && target.as_ref().is_some_and(|target| !target.iter().eq(current.assigned.iter()))
        };
        if !(has_member_changed || draft.is_topology_new || new != *old || is_off_target()) {
            return old.epoch;
        }
        if draft.is_topology_new {
            new.failed_description_topology_epoch = -1;
            if old.stored_description_topology_epoch != -1 {
                new.stored_description_topology_epoch = DESCRIPTION_UNCERTAIN;
            }
        }
        new.epoch = old.epoch.saturating_add(1);
        draft.changes.push(Change::Group(Some(new)));
        old.epoch.saturating_add(1)
    }

    /// The epoch of the target assignment, and the member's part of it.
    fn target(&self, draft: &mut Draft<'_>, epoch: i32) -> (i32, Tasks) {
        let Heartbeat { group, config, now, .. } = *self;
        let delayed = |why: &str| {
            StatusCode::AssignmentDelayed.with(format!("Assignment delayed due to the configured {why}."))
        };
        if self.is_delayed {
            draft.status.push(delayed("initial rebalance delay"));
            return (group.target_epoch, Tasks::default());
        }
        // After the clock has gone back, the age is negative.
        let age_ms = now.wall_ms.saturating_sub(group.target_timestamp_ms);
        let is_early =
            group.target_timestamp_ms != 0 && (0..config.assignment_interval_ms.into()).contains(&age_ms);
        if group.target_epoch >= epoch || is_early {
            draft.status.extend((group.target_epoch < epoch).then(|| delayed("assignment interval")));
            return (group.target_epoch, draft.member.target.clone().unwrap_or_default());
        }
        let member_id = self.request.member_id.as_str();
        let others =
            target::entrants(group).filter(|(id, ..)| *id != member_id && Some(*id) != draft.replaced);
        let mut members = Vec::from_iter(others);
        let position = members.partition_point(|(id, ..)| *id < member_id);
        members.insert(
            position,
            (member_id, &draft.member, draft.offsets.as_ref().or(group.recent.offsets(member_id))),
        );
        let mut targets =
            target::compute(&draft.topology, &draft.compared.layout, &members, config.standby_replicas);
        draft.changes.extend(target::changes(&members, &targets, epoch, now));
        (epoch, targets.swap_remove(position))
    }

    fn conclude(&self, draft: Draft<'_>, before: &StreamsMember) -> (StreamsHeartbeat, Vec<Change>, Notes) {
        let Heartbeat { group, request, config, limits, .. } = *self;
        let Draft { member, replaced, topology, is_topology_new, compared, offsets, changes, mut status } =
            draft;
        let has_other_tasks = member.current.assigned != before.current.assigned;
        let has_endpoint = member.metadata.user_endpoint.is_some();
        let has_moved = member.metadata.user_endpoint != before.metadata.user_endpoint
            || (has_other_tasks && has_endpoint);
        let endpoint_epoch = group.recent.endpoint_epoch.wrapping_add(i32::from(has_moved));
        let asks_for_shutdown = request.shutdown_application && group.recent.shutdown_by.is_none();
        let shutdown_by =
            if asks_for_shutdown { Some(&request.member_id) } else { group.recent.shutdown_by.as_ref() };
        status.extend(compared.layout.obstacle.clone());
        status.extend(shutdown_by.map(|member_id| response::shutdown(member_id)));
        status.extend(response::missing_tags(&member, config).filter(|_| self.caller.version >= 1));
        // A client reports its tasks after a lost response. Kafka does not send them again, so a new one would stay idle.
        let sends_tasks = request.member_epoch == 0 || has_other_tasks || has_missed_tasks(request, before);
        let mut response = response::of(&request.member_id, &member, config, sends_tasks);
        response.status = Some(status);
        // A new group has nowhere to keep the epoch before its records are applied.
        response.endpoint_information_epoch = if group.topology.is_some() { endpoint_epoch } else { 0 };
        if endpoint_epoch != request.endpoint_information_epoch {
            let others = group
                .members()
                .iter()
                .filter(|(id, _)| **id != request.member_id && Some(id.as_str()) != replaced);
            let members = Vec::from_iter(others.map(|(_, other)| other).chain([&member]));
            response.partitions_by_user_endpoint =
                Some(response::endpoints(&members, &topology, &*limits.metadata));
        }
        let can_describe = self.caller.version >= 1 && member.metadata.topology_epoch == topology.epoch;
        let description_due = description::ask(group, limits, self.now).filter(|_| can_describe);
        response.topology_description_required = description_due.is_some();
        let to_create = compared.layout.missing(&topology, &*limits.metadata);
        let compared = (!is_topology_new).then_some(compared);
        let notes = Notes { compared, offsets, asks_for_shutdown, endpoint_epoch, description_due };
        (StreamsHeartbeat { response, to_create }, changes, notes)
    }
}

/// Whether the tasks that a member reports show that it has missed the response to its last step.
fn has_missed_tasks(request: &StreamsGroupHeartbeatRequest, member: &StreamsMember) -> bool {
    let current = &member.current;
    let lists = [&request.active_tasks, &request.standby_tasks, &request.warmup_tasks];
    let count: usize = lists.into_iter().flatten().flatten().map(|list| list.partitions.len()).sum();
    // A member that must give up tasks may report fewer than it keeps.
    let may_have_missed =
        request.member_epoch == current.previous_epoch && current.state != MemberState::Unrevoked;
    owns_any(request, &|task| !current.assigned.has(task))
        .is_some_and(|has_more| has_more || (may_have_missed && count < current.assigned.0.len()))
}

/// A member can only report tasks that the topology has.
fn check_tasks(
    request: &StreamsGroupHeartbeatRequest,
    topology: &Topology,
    layout: &Layout,
) -> Result<(), Refusal> {
    let lists = [&request.active_tasks, &request.standby_tasks, &request.warmup_tasks];
    for list in lists.into_iter().flatten().flatten().filter(|_| layout.is_ready()) {
        let tasks = topology.position(&list.subtopology_id).map(|position| 0..layout.tasks[position]);
        if !tasks.is_some_and(|tasks| list.partitions.iter().all(|partition| tasks.contains(partition))) {
            let why = format!(
                "The member reports a task of subtopology {} that does not exist.",
                shortened(&list.subtopology_id)
            );
            return Err(Refusal::new(ErrorCode::InvalidRequest, why));
        }
    }
    Ok(())
}
