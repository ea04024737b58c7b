//! The parts of a heartbeat's response: tasks, statuses, and the partitions behind each user endpoint.

use std::collections::BTreeSet;

use klamm_base::ErrorCode;
use klamm_settings::StreamsGroupConfig;
use klamm_wire::StreamsGroupHeartbeatResponse;
use klamm_wire::create_topics::CreatableTopic;
use klamm_wire::streams_group_heartbeat::response::{
    Endpoint, EndpointToPartitions, Status, TaskIds, TopicPartition,
};

use super::member::StreamsMember;
use super::status::{StatusCode, listed, shortened};
use super::tasks::{Role, Task, TaskList, Tasks};
use super::topology::{Topology, inputs};
use crate::group::metadata::GroupMetadata;

/// The response, and the internal topics that the caller must create.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct StreamsHeartbeat {
    pub response: StreamsGroupHeartbeatResponse,
    pub to_create: Vec<CreatableTopic>,
}

impl StreamsHeartbeat {
    pub fn refused(error: ErrorCode, error_message: Option<String>) -> StreamsHeartbeat {
        let error_code = error.code();
        let status = Some(Vec::new());
        let response =
            StreamsGroupHeartbeatResponse { error_code, error_message, status, ..Default::default() };
        StreamsHeartbeat { response, to_create: Vec::new() }
    }
}

pub(super) fn of(
    member_id: &str,
    member: &StreamsMember,
    config: &StreamsGroupConfig,
    with_tasks: bool,
) -> StreamsGroupHeartbeatResponse {
    let list = |TaskList { subtopology_id, partitions, .. }| TaskIds { subtopology_id, partitions };
    let tasks =
        |role| with_tasks.then(|| member.current.assigned.lists(role).into_iter().map(list).collect());
    StreamsGroupHeartbeatResponse {
        member_id: member_id.to_owned(),
        member_epoch: member.current.epoch,
        heartbeat_interval_ms: config.heartbeat_interval_ms,
        task_offset_interval_ms: config.task_offset_interval_ms,
        acceptable_recovery_lag: config.acceptable_recovery_lag,
        active_tasks: tasks(Role::Active),
        standby_tasks: tasks(Role::Standby),
        warmup_tasks: tasks(Role::Warmup),
        ..StreamsGroupHeartbeatResponse::default()
    }
}

pub(super) fn stale(member: &StreamsMember, topology: &Topology) -> Option<Status> {
    let own = member.metadata.topology_epoch;
    let of_group = topology.epoch;
    let detail = || format!("The member has topology epoch {own}, and the group has {of_group}.");
    (own < of_group).then(|| StatusCode::StaleTopology.with(detail()))
}

pub(super) fn shutdown(member_id: &str) -> Status {
    let detail =
        format!("Member {} has asked all instances of the application to stop.", shortened(member_id));
    StatusCode::ShutdownApplication.with(detail)
}

pub(super) fn missing_tags(member: &StreamsMember, config: &StreamsGroupConfig) -> Option<Status> {
    let has = |tag: &String| member.metadata.client_tags.iter().any(|it| it.key == *tag);
    let missing = Vec::from_iter(config.rack_aware_tags.iter().filter(|tag| !has(tag)));
    let detail = || {
        format!("The group requires the tags {}: set client.tag.NAME in the application.", listed(&missing))
    };
    (!missing.is_empty()).then(|| StatusCode::MissingClientTags.with(detail()))
}

/// For interactive queries: the input partitions of each member that has an endpoint (Kafka:
/// `EndpointToPartitionsManager`).
pub(super) fn endpoints(
    members: &[&StreamsMember],
    topology: &Topology,
    metadata: &dyn GroupMetadata,
) -> Vec<EndpointToPartitions> {
    let of_member = |member: &&StreamsMember| {
        let endpoint = member.metadata.user_endpoint.as_ref()?;
        let serving = |task: &Task| task.in_role(task.role.min(Role::Standby));
        let tasks = Tasks(member.current.assigned.iter().map(|task| (serving(task), 0)).collect());
        Some(EndpointToPartitions {
            user_endpoint: Endpoint { host: endpoint.host.clone(), port: endpoint.port },
            active_partitions: partitions(tasks.lists(Role::Active), topology, metadata),
            standby_partitions: partitions(tasks.lists(Role::Standby), topology, metadata),
        })
    };
    members.iter().filter_map(of_member).collect()
}

fn partitions(
    lists: Vec<TaskList>,
    topology: &Topology,
    metadata: &dyn GroupMetadata,
) -> Vec<TopicPartition> {
    let mut found = Vec::new();
    for list in lists {
        let Some(position) = topology.position(&list.subtopology_id) else { continue };
        let topics: BTreeSet<&String> = inputs(&topology.subtopologies[position]).collect();
        for topic in topics.into_iter().filter_map(|name| metadata.topic_by_name(name)) {
            // Inputs that are not joined may have fewer partitions than there are tasks.
            let existing = &list.partitions[..list.partitions.partition_point(|it| *it < topic.partitions)];
            if !existing.is_empty() {
                found.push(TopicPartition { topic: topic.name.to_owned(), partitions: existing.to_vec() });
            }
        }
    }
    found
}
