//! StreamsGroupDescribe (key 89), versions 0-1: state, topology, members and tasks of streams groups.
//!
//! | version | adds |
//! |---|---|
//! | 1 | the description of the topology, the name of the assignor |

use klamm_base::ErrorCode;
use klamm_node_host::access::authorizer::{Operation, Resource, ResourceType};
use klamm_node_host::api::{Api, Authorization, Cost, Listeners, Owner, handler};
use klamm_node_host::request::RequestContext;
use klamm_wire::streams_group_describe::{DescribedGroup, Subtopology};
use klamm_wire::{ApiKey, StreamsGroupDescribeRequest, StreamsGroupDescribeResponse};

use super::check_enabled;
use crate::Coordinators;
use crate::api::group::describe::describe_all;

pub static API: Api<Coordinators> = Api {
    key: ApiKey::StreamsGroupDescribe,
    versions: 0..=1,
    owner: Owner::GroupCoordinator,
    listeners: Listeners::BROKER,
    authorization: Authorization::Resources(&[
        (Operation::Describe, ResourceType::Group),
        (Operation::Describe, ResourceType::Topic),
    ]),
    cost: Cost::Request,
    handler: handler!(coordinators, |context, request| handle(coordinators, context, request).await),
};

pub async fn handle(
    coordinators: &Coordinators,
    context: &RequestContext,
    request: StreamsGroupDescribeRequest,
) -> StreamsGroupDescribeResponse {
    let describe = |group_id: String| {
        let described = describe(coordinators, context, &group_id, request.include_topology_description);
        let own_bytes = size_of::<DescribedGroup>() + group_id.len();
        let (mut group, bytes) = described.unwrap_or_else(|error| (refused(group_id, error), 0));
        if request.include_authorized_operations && group.error_code == 0 {
            group.authorized_operations =
                coordinators.common.rights(context).operations(Resource::Group(&group.group_id));
        }
        (group, own_bytes + bytes)
    };
    let refuse = |group_id| refused(group_id, ErrorCode::PolicyViolation);
    let groups =
        describe_all(request.group_ids, coordinators.common.access.response_max, describe, refuse).await;
    StreamsGroupDescribeResponse { groups, ..StreamsGroupDescribeResponse::default() }
}

/// A group, and its approximate size.
fn describe(
    coordinators: &Coordinators,
    context: &RequestContext,
    group_id: &str,
    with_description: bool,
) -> Result<(DescribedGroup, usize), ErrorCode> {
    let rights = coordinators.common.rights(context);
    let settings = coordinators.common.settings();
    check_enabled(&coordinators.common)?;
    rights.check(Operation::Describe, Resource::Group(group_id))?;
    if group_id.is_empty() {
        return Err(ErrorCode::InvalidGroupId);
    }
    let limits = coordinators.groups.limits(&settings, context.now);
    let (group, bytes) = coordinators
        .groups
        .read(&settings, group_id, |shard| shard.describe_streams(group_id, with_description, &limits))?;
    let is_visible = |it: &Subtopology| {
        let internal = it.repartition_source_topics.iter().chain(&it.state_changelog_topics);
        let mut names =
            it.source_topics.iter().chain(&it.repartition_sink_topics).chain(internal.map(|it| &it.name));
        names.all(|name| rights.allow(Operation::Describe, Resource::Topic(name)))
    };
    if rights.are_all()
        || group.topology.iter().flat_map(|it| it.subtopologies.iter().flatten()).all(is_visible)
    {
        return Ok((group, bytes));
    }
    let error_message = Some("The topology has topics that the client may not describe.".to_owned());
    Ok((
        DescribedGroup { error_message, ..refused(group.group_id, ErrorCode::TopicAuthorizationFailed) },
        bytes,
    ))
}

fn refused(group_id: String, error: ErrorCode) -> DescribedGroup {
    DescribedGroup { error_code: error.code(), group_id, ..DescribedGroup::default() }
}
