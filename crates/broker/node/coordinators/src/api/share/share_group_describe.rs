//! ShareGroupDescribe (key 77), version 1: state, members and assignments of share groups.

use klamm_base::ErrorCode;
use klamm_node_host::access::authorizer::{Operation, Resource, ResourceType};
use klamm_node_host::api::{Api, Authorization, Cost, Listeners, Owner, handler};
use klamm_node_host::request::RequestContext;
use klamm_wire::share_group_describe::{DescribedGroup, Member};
use klamm_wire::{ApiKey, ShareGroupDescribeRequest, ShareGroupDescribeResponse};

use super::check_group;
use crate::Coordinators;
use crate::api::group::describe::describe_all;

pub static API: Api<Coordinators> = Api {
    key: ApiKey::ShareGroupDescribe,
    versions: 1..=1,
    owner: Owner::GroupCoordinator,
    listeners: Listeners::BROKER,
    authorization: Authorization::Resources(&[
        (Operation::Describe, ResourceType::Group),
        (Operation::Describe, ResourceType::Topic),
    ]),
    cost: Cost::Request,
    handler: handler!(coordinators, |context, request| handle(coordinators, context, request).await),
};

/// Size of a member, or of a topic, without its texts.
const ENTRY_BYTES: usize = 200;

pub async fn handle(
    coordinators: &Coordinators,
    context: &RequestContext,
    request: ShareGroupDescribeRequest,
) -> ShareGroupDescribeResponse {
    let describe_with_size = |group_id: String| {
        let mut group =
            describe(coordinators, context, &group_id).unwrap_or_else(|error| refused(group_id, error));
        if request.include_authorized_operations && group.error_code == 0 {
            group.authorized_operations =
                coordinators.common.rights(context).operations(Resource::Group(&group.group_id));
        }
        let bytes =
            ENTRY_BYTES + group.group_id.len() + group.members.iter().map(member_bytes).sum::<usize>();
        (group, bytes)
    };
    let refuse = |group_id| refused(group_id, ErrorCode::PolicyViolation);
    let groups =
        describe_all(request.group_ids, coordinators.common.access.response_max, describe_with_size, refuse)
            .await;
    ShareGroupDescribeResponse { groups, ..ShareGroupDescribeResponse::default() }
}

fn describe(
    coordinators: &Coordinators,
    context: &RequestContext,
    group_id: &str,
) -> Result<DescribedGroup, ErrorCode> {
    check_group(&coordinators.common, context, Operation::Describe, group_id)?;
    if group_id.is_empty() {
        return Err(ErrorCode::InvalidGroupId);
    }
    let settings = coordinators.common.settings();
    let limits = coordinators.groups.limits(&settings, context.now);
    let group =
        coordinators.groups.read(&settings, group_id, |shard| shard.describe_share(group_id, &limits))?;
    for topic in group.members.iter().flat_map(|member| &member.assignment.topic_partitions) {
        coordinators.common.rights(context).check(Operation::Describe, Resource::Topic(&topic.topic_name))?;
    }
    Ok(group)
}

fn refused(group_id: String, error: ErrorCode) -> DescribedGroup {
    let is_about_topics = error == ErrorCode::TopicAuthorizationFailed;
    let error_message =
        is_about_topics.then(|| "The group reads topics that the client may not describe.".to_owned());
    DescribedGroup { error_code: error.code(), error_message, group_id, ..DescribedGroup::default() }
}

/// Approximate size of a member in the response, and in memory.
fn member_bytes(member: &Member) -> usize {
    let names = member.subscribed_topic_names.iter().map(|name| 2 * (ENTRY_BYTES + name.len()));
    let partitions = member.assignment.topic_partitions.iter().map(|topic| 4 * topic.partitions.len());
    ENTRY_BYTES + member.client_id.len() + names.chain(partitions).sum::<usize>()
}
