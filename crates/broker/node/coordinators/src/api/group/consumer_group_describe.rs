//! ConsumerGroupDescribe (key 69), versions 0-1: state, members and assignments of consumer groups (KIP-848).
//!
//! | version | adds |
//! |---|---|
//! | 1 | whether a member uses the classic protocol |

use klamm_base::ErrorCode;
use klamm_node_host::access::authorizer::{Operation, Resource, ResourceType};
use klamm_node_host::api::{Api, Authorization, Cost, Listeners, Owner, handler};
use klamm_node_host::request::RequestContext;
use klamm_wire::consumer_group_describe::{Assignment, DescribedGroup, Member};
use klamm_wire::{ApiKey, ConsumerGroupDescribeRequest, ConsumerGroupDescribeResponse};

use super::consumer_group_heartbeat::check_enabled;
use super::describe::describe_all;
use crate::Coordinators;

pub static API: Api<Coordinators> = Api {
    key: ApiKey::ConsumerGroupDescribe,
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

/// Size of a member, or of a topic, without its texts.
const ENTRY_BYTES: usize = 200;

pub async fn handle(
    coordinators: &Coordinators,
    context: &RequestContext,
    request: ConsumerGroupDescribeRequest,
) -> ConsumerGroupDescribeResponse {
    let describe = |group_id| {
        let mut group = describe(coordinators, context, group_id);
        if request.include_authorized_operations && group.error_code == 0 {
            group.authorized_operations =
                coordinators.common.rights(context).operations(Resource::Group(&group.group_id));
        }
        let bytes = size_of(&group);
        (group, bytes)
    };
    let refuse = |group_id| refused(group_id, ErrorCode::PolicyViolation, None);
    let groups =
        describe_all(request.group_ids, coordinators.common.access.response_max, describe, refuse).await;
    ConsumerGroupDescribeResponse { groups, ..ConsumerGroupDescribeResponse::default() }
}

fn describe(coordinators: &Coordinators, context: &RequestContext, group_id: String) -> DescribedGroup {
    let rights = coordinators.common.rights(context);
    let allowed = check_enabled(&coordinators.common).and_then(|()| {
        rights.check(Operation::Describe, Resource::Group(&group_id))?;
        if group_id.is_empty() { Err(ErrorCode::InvalidGroupId) } else { Ok(()) }
    });
    let described = allowed.and_then(|()| {
        let settings = coordinators.common.settings();
        let limits = coordinators.groups.limits(&settings, context.now);
        coordinators.groups.read(&settings, &group_id, |shard| shard.describe_consumer(&group_id, &limits))
    });
    let group = match described {
        Ok(group) => group,
        Err(error) => return refused(group_id, error, None),
    };
    let is_visible = |assignment: &Assignment| {
        let mut topics = assignment.topic_partitions.iter();
        topics.all(|topic| rights.allow(Operation::Describe, Resource::Topic(&topic.topic_name)))
    };
    let are_visible =
        |member: &Member| is_visible(&member.assignment) && is_visible(&member.target_assignment);
    if rights.are_all() || group.members.iter().all(are_visible) {
        return group;
    }
    let message = "The group reads topics that the client may not describe.";
    refused(group_id, ErrorCode::TopicAuthorizationFailed, Some(message.to_owned()))
}

fn refused(group_id: String, error: ErrorCode, error_message: Option<String>) -> DescribedGroup {
    DescribedGroup { error_code: error.code(), error_message, group_id, ..DescribedGroup::default() }
}

/// Approximate size of a group in the response, and in memory.
fn size_of(group: &DescribedGroup) -> usize {
    let assignment = |assignment: &Assignment| {
        let topics = assignment.topic_partitions.iter();
        topics.map(|topic| ENTRY_BYTES + topic.topic_name.len() + 4 * topic.partitions.len()).sum::<usize>()
    };
    let member = |member: &Member| {
        let names = member.subscribed_topic_names.iter().map(|name| ENTRY_BYTES + name.len());
        let texts = member.member_id.len() + member.client_id.len() + member.client_host.len();
        ENTRY_BYTES
            + texts
            + names.sum::<usize>()
            + assignment(&member.assignment)
            + assignment(&member.target_assignment)
    };
    group.members.iter().map(member).sum::<usize>() + group.group_id.len() + ENTRY_BYTES
}
