//! ListGroups (key 16), versions 0-5: the groups that this broker coordinates.
//!
//! | version | adds |
//! |---|---|
//! | 1 | throttling |
//! | 3 | flexible |
//! | 4 | states, and a filter for them (KIP-518) |
//! | 5 | types, and a filter for them (KIP-848) |

use klamm_coordinator::group::shard::ListFilter;
use klamm_node_host::access::authorizer::{Operation, Resource, ResourceType};
use klamm_node_host::api::{Api, Authorization, Cost, Listeners, Owner, handler};
use klamm_node_host::request::RequestContext;
use klamm_wire::{ApiKey, ListGroupsRequest, ListGroupsResponse};

use crate::Coordinators;

pub static API: Api<Coordinators> = Api {
    key: ApiKey::ListGroups,
    versions: 0..=5,
    owner: Owner::GroupCoordinator,
    listeners: Listeners::BROKER,
    authorization: Authorization::Resources(&[
        (Operation::Describe, ResourceType::Cluster),
        (Operation::Describe, ResourceType::Group),
    ]),
    cost: Cost::Listing,
    handler: handler!(coordinators, |context, request| handle(coordinators, context, request)),
};

/// Lists the groups that the client may describe.
pub fn handle(
    coordinators: &Coordinators,
    context: &RequestContext,
    request: ListGroupsRequest,
) -> ListGroupsResponse {
    let filter = ListFilter::new(&request.states_filter, &request.types_filter);
    match coordinators.groups.read_all(|shard| shard.list(&filter)) {
        Ok(mut groups) => {
            let rights = coordinators.common.rights(context).quiet();
            if !rights.allow(Operation::Describe, Resource::Cluster) {
                groups.retain(|group| rights.allow(Operation::Describe, Resource::Group(&group.group_id)));
            }
            ListGroupsResponse { groups, ..ListGroupsResponse::default() }
        }
        Err(error) => ListGroupsResponse { error_code: error.code(), ..ListGroupsResponse::default() },
    }
}
