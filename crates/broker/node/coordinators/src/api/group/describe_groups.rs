//! DescribeGroups (key 15), versions 0-6: state and members of classic groups.
//!
//! | version | adds |
//! |---|---|
//! | 1 | throttling |
//! | 3 | what the client may do with the group (KIP-430) |
//! | 4 | instance ids (KIP-345) |
//! | 5 | flexible |
//! | 6 | GROUP_ID_NOT_FOUND with a message, where before the group was Dead without an error |

use klamm_base::ErrorCode;
use klamm_coordinator::group::shard::GroupShard;
use klamm_node_host::access::authorizer::{Operation, Resource, ResourceType};
use klamm_node_host::api::{Api, Authorization, Cost, Listeners, Owner, handler};
use klamm_node_host::request::RequestContext;
use klamm_wire::describe_groups::{DescribedGroup, DescribedGroupMember};
use klamm_wire::{ApiKey, DescribeGroupsRequest, DescribeGroupsResponse};

use super::describe::describe_all;
use crate::Coordinators;

pub static API: Api<Coordinators> = Api {
    key: ApiKey::DescribeGroups,
    versions: 0..=6,
    owner: Owner::GroupCoordinator,
    listeners: Listeners::BROKER,
    authorization: Authorization::Resources(&[(Operation::Describe, ResourceType::Group)]),
    cost: Cost::Request,
    handler: handler!(coordinators, |context, request| handle(coordinators, context, request).await),
};

/// Size of a member without its texts.
const MEMBER_BYTES: usize = 200;

pub async fn handle(
    coordinators: &Coordinators,
    context: &RequestContext,
    request: DescribeGroupsRequest,
) -> DescribeGroupsResponse {
    let describe = |group_id| {
        let mut group = describe(coordinators, context, group_id);
        if request.include_authorized_operations && group.error_code == 0 {
            group.authorized_operations =
                coordinators.common.rights(context).operations(Resource::Group(&group.group_id));
        }
        let bytes = size_of(&group);
        (group, bytes)
    };
    let refuse = |group_id| refused(group_id, ErrorCode::PolicyViolation);
    let groups =
        describe_all(request.groups, coordinators.common.access.response_max, describe, refuse).await;
    DescribeGroupsResponse { groups, ..DescribeGroupsResponse::default() }
}

fn describe(coordinators: &Coordinators, context: &RequestContext, group_id: String) -> DescribedGroup {
    let allowed = coordinators.common.rights(context).check(Operation::Describe, Resource::Group(&group_id));
    let described = allowed.map_err(ErrorCode::from).and_then(|()| {
        let describe = |shard: &GroupShard| shard.describe(&group_id, context.api_version);
        coordinators.groups.read(&coordinators.common.settings(), &group_id, describe)
    });
    described.unwrap_or_else(|error| refused(group_id.clone(), error))
}

fn refused(group_id: String, error: ErrorCode) -> DescribedGroup {
    DescribedGroup { error_code: error.code(), group_id, ..DescribedGroup::default() }
}

/// Approximate size of a group in the response, and in memory.
fn size_of(group: &DescribedGroup) -> usize {
    let member = |member: &DescribedGroupMember| {
        let texts = member.member_id.len() + member.client_id.len() + member.client_host.len();
        let instance_id = member.group_instance_id.as_ref().map_or(0, String::len);
        texts + instance_id + member.member_metadata.len() + member.member_assignment.len() + MEMBER_BYTES
    };
    group.members.iter().map(member).sum::<usize>() + group.group_id.len() + MEMBER_BYTES
}
