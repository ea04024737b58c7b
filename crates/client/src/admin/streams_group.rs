//! Describes the groups of Kafka Streams (KIP-1071).

use klamm_client_core::admin::group_state::GroupState as State;
use klamm_client_core::admin::streams_groups::{self, StreamsGroup, TaskIds};

use super::client::Admin;
use super::group_description::GroupState;
use super::outcome::cannot;
use crate::error::Result;

/// A streams group with its topology and its members.
///
/// ```
/// # async fn example(admin: &klamm_client::Admin) -> klamm_client::Result<()> {
/// let group = admin.describe_streams_group("wordcount").await?;
/// println!("{:?} with {} members", group.state, group.members.len());
/// # Ok(()) }
/// ```
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct StreamsGroupDescription {
    /// The `application.id`.
    pub id: String,
    /// The state of the group.
    pub state: GroupState,
    /// Grows with each change of members or topics.
    pub epoch: i32,
    /// Empty while the group has no topology.
    pub subtopologies: Vec<Subtopology>,
    /// The members, sorted by id.
    pub members: Vec<StreamsMember>,
}

/// A part of a topology, which has one task for each partition of its largest input.
///
/// ```
/// fn has_state(subtopology: &klamm_client::admin::Subtopology) -> bool {
///     !subtopology.changelog_topics.is_empty()
/// }
/// ```
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Subtopology {
    /// Its id, usually a number.
    pub id: String,
    /// The input and repartition topics that it reads.
    pub source_topics: Vec<String>,
    /// The repartition topics that it writes.
    pub repartition_sink_topics: Vec<String>,
    /// The changelogs of its stores.
    pub changelog_topics: Vec<String>,
}

/// A thread of an application with its tasks.
///
/// ```
/// fn is_idle(member: &klamm_client::admin::StreamsMember) -> bool {
///     member.active_tasks.is_empty()
/// }
/// ```
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct StreamsMember {
    /// The member id.
    pub id: String,
    /// The `group.instance.id` of a static member.
    pub instance_id: Option<String>,
    /// Its `client.id`.
    pub client_id: String,
    /// The address from which it has connected, such as `/10.0.0.7`.
    pub host: String,
    /// The same for all threads of a process.
    pub process_id: String,
    /// Host and port of its `application.server`.
    pub endpoint: Option<(String, u16)>,
    /// The tasks that it processes, sorted.
    pub active_tasks: Vec<StreamsTask>,
    /// The tasks of whose state it keeps a copy, sorted.
    pub standby_tasks: Vec<StreamsTask>,
}

/// The work of one subtopology for one partition of its inputs.
///
/// ```
/// fn name(task: &klamm_client::admin::StreamsTask) -> String {
///     format!("{}_{}", task.subtopology, task.partition)
/// }
/// ```
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
#[non_exhaustive]
pub struct StreamsTask {
    /// The id of the subtopology.
    pub subtopology: String,
    /// The index of the partition.
    pub partition: i32,
}

impl Admin {
    /// Describes a group with `group.protocol=streams`.
    ///
    /// # Errors
    /// [`ErrorKind::NotFound`](crate::ErrorKind), also for a group of another kind.
    ///
    /// ```
    /// # async fn example(admin: &klamm_client::Admin) -> klamm_client::Result<()> {
    /// for member in admin.describe_streams_group("wordcount").await?.members {
    ///     println!("{} has {:?}", member.client_id, member.active_tasks);
    /// }
    /// # Ok(()) }
    /// ```
    pub async fn describe_streams_group(&self, group: &str) -> Result<StreamsGroupDescription> {
        let described = streams_groups::describe_streams_group(self.cluster(), group, false).await;
        described.map(description).map_err(|fault| cannot(format_args!("describe group {group}"), fault))
    }
}

fn description(group: StreamsGroup) -> StreamsGroupDescription {
    let subtopologies = streams_groups::subtopologies(&group).iter().map(|it| Subtopology {
        id: it.subtopology_id.clone(),
        source_topics: streams_groups::topics_read(it).cloned().collect(),
        repartition_sink_topics: it.repartition_sink_topics.clone(),
        changelog_topics: it.state_changelog_topics.iter().map(|topic| topic.name.clone()).collect(),
    });
    let subtopologies = subtopologies.collect();
    let members = group.members.into_iter().map(|member| StreamsMember {
        id: member.member_id,
        instance_id: member.instance_id,
        client_id: member.client_id,
        host: member.client_host,
        process_id: member.process_id,
        endpoint: member.user_endpoint.map(|endpoint| (endpoint.host, endpoint.port)),
        active_tasks: tasks(&member.assignment.active_tasks),
        standby_tasks: tasks(&member.assignment.standby_tasks),
    });
    let mut members: Vec<StreamsMember> = members.collect();
    members.sort_by(|a, b| a.id.cmp(&b.id));
    let state = GroupState::of(State::parse(&group.group_state));
    StreamsGroupDescription { id: group.group_id, state, epoch: group.group_epoch, subtopologies, members }
}

fn tasks(ids: &[TaskIds]) -> Vec<StreamsTask> {
    let each = ids.iter().flat_map(|ids| {
        ids.partitions
            .iter()
            .map(|&partition| StreamsTask { subtopology: ids.subtopology_id.clone(), partition })
    });
    let mut tasks: Vec<StreamsTask> = each.collect();
    tasks.sort();
    tasks
}
