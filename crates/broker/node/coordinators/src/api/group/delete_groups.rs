//! DeleteGroups (key 42), versions 0-3: removes groups that have no members, with their offsets or share state.
//!
//! | version | adds |
//! |---|---|
//! | 2 | flexible |
//! | 3 | GROUP_DELETION_FAILED with a message (KIP-1331) |

use std::collections::BTreeSet;
use std::sync::Arc;

use klamm_base::ErrorCode;
use klamm_coordinator::group::contract::GroupResponse;
use klamm_node_host::access::authorizer::{Operation, Resource, ResourceType};
use klamm_node_host::api::{Api, Authorization, Cost, Listeners, Owner, handler};
use klamm_node_host::request::RequestContext;
use klamm_wire::delete_groups::DeletableGroupResult;
use klamm_wire::{ApiKey, DeleteGroupsRequest, DeleteGroupsResponse};

use super::ask;
use crate::Coordinators;
use crate::api::share::group_state;

pub static API: Api<Coordinators> = Api {
    key: ApiKey::DeleteGroups,
    versions: 0..=3,
    owner: Owner::GroupCoordinator,
    listeners: Listeners::BROKER,
    authorization: Authorization::Resources(&[(Operation::Delete, ResourceType::Group)]),
    cost: Cost::Request,
    handler: handler!(coordinators, |context, request| handle(coordinators, context, request).await),
};

/// First version with GROUP_DELETION_FAILED.
const FIRST_WITH_DELETION_FAILED: i16 = 3;

pub async fn handle(
    coordinators: &Arc<Coordinators>,
    context: &RequestContext,
    request: DeleteGroupsRequest,
) -> DeleteGroupsResponse {
    let mut seen = BTreeSet::new();
    let mut results = Vec::with_capacity(request.groups_names.len());
    for group_id in request.groups_names.iter().filter(|group_id| seen.insert(group_id.as_str())) {
        results.push(for_version(delete(coordinators, context, group_id).await, context.api_version));
    }
    DeleteGroupsResponse { results, ..DeleteGroupsResponse::default() }
}

/// The error in older versions, which do not have GROUP_DELETION_FAILED.
fn for_version(mut result: DeletableGroupResult, version: i16) -> DeletableGroupResult {
    let has_failed = result.error_code == ErrorCode::GroupDeletionFailed.code();
    if has_failed && version < FIRST_WITH_DELETION_FAILED {
        result.error_code = ErrorCode::UnknownServerError.code();
    }
    result
}

async fn delete(
    coordinators: &Arc<Coordinators>,
    context: &RequestContext,
    group_id: &str,
) -> DeletableGroupResult {
    let deleted = decide(coordinators, context, group_id).await;
    deleted.unwrap_or_else(|error| DeletableGroupResult {
        group_id: group_id.to_owned(),
        error_code: error.code(),
        ..DeletableGroupResult::default()
    })
}

async fn decide(
    coordinators: &Arc<Coordinators>,
    context: &RequestContext,
    group_id: &str,
) -> Result<DeletableGroupResult, ErrorCode> {
    coordinators.common.rights(context).check(Operation::Delete, Resource::Group(group_id))?;
    if coordinators
        .groups
        .read(&coordinators.common.settings(), group_id, |shard| shard.share(group_id).is_ok())?
    {
        let topics =
            group_state::delete(coordinators, group_id, None).await.map_err(|refusal| refusal.error)?;
        topics.into_values().try_for_each(|outcome| outcome.map_err(|refusal| refusal.error))?;
    }
    let take = |response| match response {
        GroupResponse::Delete(mut response) => response.results.pop(),
        _ => None,
    };
    let group_ids = [group_id.to_owned()];
    ask(coordinators, context, group_id, take, |shard, id, limits, _| {
        shard.delete_groups(id, &group_ids, limits)
    })
    .await
}
