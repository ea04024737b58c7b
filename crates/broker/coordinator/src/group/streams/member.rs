//! A member of a streams group, to and from its three records. A member is one thread of a process.

use super::record::Change;
use super::tasks::{Role, TaskList, Tasks};
use crate::group::memory;
use crate::group::records::streams::{
    StreamsGroupCurrentMemberAssignmentValue, StreamsGroupMemberMetadataValue,
    StreamsGroupTargetAssignmentMemberValue, streams_group_current_member_assignment as current,
    streams_group_target_assignment_member as target,
};

/// The member epoch of a heartbeat that leaves the group.
pub const LEAVE: i32 = -1;
/// The epoch of a static member that has left and keeps its tasks.
pub const LEAVE_STATIC: i32 = -2;

/// Memory of a client tag besides its texts.
const TAG_BYTES: usize = 100;

/// Kafka: `streams.MemberState`, with its numbers in records.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum MemberState {
    #[default]
    Stable = 1,
    /// The member must give up tasks.
    Unrevoked = 2,
    /// The member waits for tasks that others still have.
    Unreleased = 3,
    /// Written by a later version.
    Unknown = 127,
}

#[derive(Clone, Debug, PartialEq)]
pub struct StreamsMember {
    pub metadata: StreamsGroupMemberMetadataValue,
    pub current: Current,
    /// `None` until the first target assignment.
    pub target: Option<Tasks>,
}

/// What a member has now.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Current {
    pub epoch: i32,
    pub previous_epoch: i32,
    pub state: MemberState,
    pub assigned: Tasks,
    pub revoking: Tasks,
}

impl Default for StreamsMember {
    fn default() -> StreamsMember {
        let metadata = StreamsGroupMemberMetadataValue {
            instance_id: None,
            rack_id: None,
            topology_epoch: -1,
            ..Default::default()
        };
        StreamsMember { metadata, current: Current::default(), target: None }
    }
}

impl StreamsMember {
    /// Includes the memory for the current assignment to reach the target, so that a member's steps are rarely refused.
    pub fn held_bytes(&self, group_id: &str, member_id: &str) -> usize {
        let it = &self.metadata;
        let length = |text: &Option<String>| text.as_ref().map_or(0, String::len);
        let tags = it.client_tags.iter().map(|tag| TAG_BYTES + tag.key.len() + tag.value.len());
        let host = it.user_endpoint.as_ref().map_or(0, |endpoint| endpoint.host.len());
        let texts = it.client_id.len() + it.client_host.len() + it.process_id.len() + length(&it.rack_id);
        let others = texts + host + tags.sum::<usize>();
        let current = self.current.assigned.held_bytes() + self.current.revoking.held_bytes();
        memory::names_bytes(2 * group_id.len(), member_id.len(), length(&it.instance_id), others)
            + 2 * current.max(self.target.as_ref().map_or(0, Tasks::held_bytes))
    }

    pub fn metadata_record(&self, member_id: &str) -> Change {
        Change::Member(member_id.to_owned(), Some(Box::new(self.metadata.clone())))
    }
}

impl Current {
    pub fn is_reconciled_to(&self, target_epoch: i32) -> bool {
        self.state == MemberState::Stable && self.epoch == target_epoch
    }

    pub fn from_record(value: &StreamsGroupCurrentMemberAssignmentValue) -> Current {
        let read = |lists: [&Vec<current::TaskIds>; 3]| {
            let mut tasks = Tasks::default();
            for (role, lists) in Role::ALL.into_iter().zip(lists) {
                for list in lists {
                    // Brokers before 4.2 write no epochs.
                    let epochs =
                        list.assignment_epochs.as_ref().filter(|it| it.len() == list.partitions.len());
                    tasks.add(role, &list.subtopology_id, &list.partitions, &|index| match role {
                        Role::Active => epochs.map_or(value.member_epoch, |epochs| epochs[index]),
                        _ => 0,
                    });
                }
            }
            tasks
        };
        let states = [MemberState::Stable, MemberState::Unrevoked, MemberState::Unreleased];
        Current {
            epoch: value.member_epoch,
            previous_epoch: value.previous_member_epoch,
            state: states
                .into_iter()
                .find(|state| *state as i8 == value.state)
                .unwrap_or(MemberState::Unknown),
            assigned: read([&value.active_tasks, &value.standby_tasks, &value.warmup_tasks]),
            revoking: read([
                &value.active_tasks_pending_revocation,
                &value.standby_tasks_pending_revocation,
                &value.warmup_tasks_pending_revocation,
            ]),
        }
    }

    pub fn record(&self, member_id: &str) -> Change {
        let written = |tasks: &Tasks, role| {
            let list = |TaskList { subtopology_id, partitions, epochs }| current::TaskIds {
                subtopology_id,
                partitions,
                assignment_epochs: (role == Role::Active).then_some(epochs),
            };
            tasks.lists(role).into_iter().map(list).collect()
        };
        let value = StreamsGroupCurrentMemberAssignmentValue {
            member_epoch: self.epoch,
            previous_member_epoch: self.previous_epoch,
            state: self.state as i8,
            active_tasks: written(&self.assigned, Role::Active),
            standby_tasks: written(&self.assigned, Role::Standby),
            warmup_tasks: written(&self.assigned, Role::Warmup),
            active_tasks_pending_revocation: written(&self.revoking, Role::Active),
            standby_tasks_pending_revocation: written(&self.revoking, Role::Standby),
            warmup_tasks_pending_revocation: written(&self.revoking, Role::Warmup),
        };
        Change::Current(member_id.to_owned(), Some(Box::new(value)))
    }
}

pub fn target_from_record(value: &StreamsGroupTargetAssignmentMemberValue) -> Tasks {
    let mut tasks = Tasks::default();
    let lists = [&value.active_tasks, &value.standby_tasks, &value.warmup_tasks];
    for (role, lists) in Role::ALL.into_iter().zip(lists) {
        lists.iter().for_each(|list| tasks.add(role, &list.subtopology_id, &list.partitions, &|_| 0));
    }
    tasks
}

pub fn target_record(member_id: &str, tasks: &Tasks) -> Change {
    let list = |TaskList { subtopology_id, partitions, .. }| target::TaskIds { subtopology_id, partitions };
    let written = |role| tasks.lists(role).into_iter().map(list).collect();
    let value = StreamsGroupTargetAssignmentMemberValue {
        active_tasks: written(Role::Active),
        standby_tasks: written(Role::Standby),
        warmup_tasks: written(Role::Warmup),
    };
    Change::Target(member_id.to_owned(), Some(Box::new(value)))
}
