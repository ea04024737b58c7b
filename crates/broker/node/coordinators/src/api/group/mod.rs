//! APIs of the group coordinators.

pub mod consumer_group_describe;
pub mod consumer_group_heartbeat;
pub mod delete_groups;
pub(super) mod describe;
pub mod describe_groups;
pub mod find_coordinator;
pub mod heartbeat;
pub mod join_group;
pub mod leave_group;
pub mod list_groups;
pub mod offset_commit;
pub mod offset_delete;
pub mod offset_fetch;
pub mod sync_group;
pub mod txn_offset_commit;

use klamm_base::{ErrorCode, Now};
use klamm_coordinator::group::contract::{Caller, GroupLimits, GroupResponse, GroupResult};
use klamm_coordinator::group::shard::GroupShard;
use klamm_coordinator::shard::RequestId;
use klamm_node_host::addresses::java_address;
use klamm_node_host::request::RequestContext;

use crate::Coordinators;

/// The client of a request, in the form in which groups store their members.
pub(super) fn caller(context: &RequestContext) -> Caller {
    Caller {
        client_id: context.client_id.clone().unwrap_or_default(),
        client_host: java_address(context.connection.client_address),
        version: context.api_version,
    }
}

/// Asks the group's coordinator; `take` finds the response that belongs to the question.
pub(super) async fn ask<T>(
    coordinators: &Coordinators,
    context: &RequestContext,
    group_id: &str,
    take: impl FnOnce(GroupResponse) -> Option<T>,
    decide: impl FnOnce(&mut GroupShard, RequestId, &GroupLimits, Now) -> GroupResult,
) -> Result<T, ErrorCode> {
    let response =
        coordinators.groups.ask(&coordinators.common.settings(), group_id, context.now, decide)?.await;
    Ok(take(response)
        .unwrap_or_else(|| unreachable!("a question to group {group_id} is answered as another one")))
}
