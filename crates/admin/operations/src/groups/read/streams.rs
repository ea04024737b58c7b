//! Members and tasks of the streams groups of one coordinator.

use std::collections::{BTreeMap, BTreeSet};

use klamm_client_core::admin::streams_groups::{
    StreamsGroup, Subtopology, TaskIds, partitions_read, subtopologies, topics_read,
};
use klamm_client_core::{ClientFault, Cluster};
use klamm_wire::StreamsGroupDescribeRequest;
use klamm_wire::streams_group_describe::{self, TaskOffset};

use super::offsets::ByGroup;
use crate::Result;
use crate::groups::group::{Group, GroupKind, Member, RestoreLag, Tasks, TopicPartitions};

pub async fn describe(
    cluster: &Cluster,
    broker: i32,
    ids: &[String],
    with_operations: bool,
) -> Result<ByGroup<Group>> {
    let request = StreamsGroupDescribeRequest {
        group_ids: ids.to_vec(),
        include_authorized_operations: with_operations,
        include_topology_description: false,
    };
    let groups = cluster.node(broker).await?.call(&request).await?.groups.into_iter();
    Ok(groups.map(|group| (group.group_id.clone(), group_of(broker, group))).collect())
}

fn group_of(coordinator: i32, mut group: StreamsGroup) -> Result<Group> {
    ClientFault::check(group.error_code, group.error_message.take())?;
    let members = std::mem::take(&mut group.members).into_iter();
    let members = members.map(|member| member_of(member, subtopologies(&group))).collect();
    Ok(Group {
        id: group.group_id,
        kind: GroupKind::Streams,
        protocol_type: "streams".to_owned(),
        state: group.group_state,
        coordinator,
        assignor: group.assignor_name,
        epoch: Some(group.group_epoch),
        members: Some(members),
        operations: Some(group.authorized_operations).filter(|bits| *bits >= 0),
        ..Group::default()
    })
}

/// A member's partitions are those that its active tasks read.
fn member_of(member: streams_group_describe::Member, subtopologies: &[Subtopology]) -> Member {
    let partitions = |tasks: &[TaskIds]| TopicPartitions::of(&partitions_read(subtopologies, tasks));
    let topics = BTreeSet::from_iter(subtopologies.iter().flat_map(topics_read).cloned());
    let own = &member.assignment;
    let active = names(&own.active_tasks);
    let standby = names(&own.standby_tasks);
    let warmup = names(&own.warmup_tasks);
    let restores = restores(&member, [&active, &standby, &warmup]);
    Member {
        instance_id: member.instance_id,
        assignment: partitions(&own.active_tasks),
        target_assignment: Some(partitions(&member.target_assignment.active_tasks)),
        tasks: Some(Tasks { process_id: member.process_id, active, standby, warmup, restores }),
        ..Member::new(member.member_id, member.client_id, &member.client_host, Vec::from_iter(topics))
    }
}

/// Members also report state that other members of their process use, or that no task uses.
fn restores(member: &streams_group_describe::Member, roles: [&[String]; 3]) -> Vec<RestoreLag> {
    let positions = known_offsets(&member.task_offsets);
    let ends = known_offsets(&member.task_end_offsets);
    let mut restores = Vec::new();
    for tasks in roles {
        for task in tasks {
            if let (Some(position), Some(end)) = (positions.get(task), ends.get(task)) {
                restores.push(RestoreLag { task: task.clone(), lag: (end - position).max(0) });
            }
        }
    }
    restores
}

/// By the name of the task. Kafka Streams reports an unknown sum as `i64::MAX`.
fn known_offsets(offsets: &[TaskOffset]) -> BTreeMap<String, i64> {
    let mut known = BTreeMap::new();
    for it in offsets {
        if (0..i64::MAX).contains(&it.offset) {
            known.insert(format!("{}_{}", it.subtopology_id, it.partition), it.offset);
        }
    }
    known
}

/// As Kafka Streams names tasks: `0_3`.
fn names(tasks: &[TaskIds]) -> Vec<String> {
    let mut names = Vec::new();
    for task in tasks {
        names.extend(task.partitions.iter().map(|partition| format!("{}_{partition}", task.subtopology_id)));
    }
    names.sort_by(|a, b| crate::page::natural(a, b));
    names
}
