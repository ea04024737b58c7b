//! DescribeAcls (key 29), versions 1-3: the ACLs of this node's image that a filter selects, by resource pattern.

use klamm_base::ErrorCode;
use klamm_metadata::ApiError;
use klamm_metadata::controller::read_acl_filter;
use klamm_node_host::Common;
use klamm_node_host::access::authorizer::Operation;
use klamm_node_host::api::{Api, Authorization, Cost, Listeners, Owner, handler};
use klamm_security::acl::Acl;
use klamm_wire::delete_acls::DeleteAclsFilter;
use klamm_wire::describe_acls::{AclDescription, DescribeAclsResource};
use klamm_wire::{ApiKey, DescribeAclsRequest, DescribeAclsResponse};

pub static API: Api<Common> = Api {
    key: ApiKey::DescribeAcls,
    versions: 1..=3,
    owner: Owner::Node,
    listeners: Listeners::BOTH,
    authorization: Authorization::Cluster(Operation::Describe),
    cost: Cost::Listing,
    handler: handler! {
        common, |_, request| handle(common, request),
        denied: |error| refuse(error)
    },
};

pub fn handle(common: &Common, request: DescribeAclsRequest) -> DescribeAclsResponse {
    if !common.static_settings.security.authorization.is_enabled {
        return refuse(ApiError::new(
            ErrorCode::SecurityDisabled,
            "No Authorizer is configured on the broker",
        ));
    }
    let filter = DeleteAclsFilter {
        resource_type_filter: request.resource_type_filter,
        resource_name_filter: request.resource_name_filter,
        pattern_type_filter: request.pattern_type_filter,
        principal_filter: request.principal_filter,
        host_filter: request.host_filter,
        operation: request.operation,
        permission_type: request.permission_type,
    };
    let image = common.image.get();
    // A filter with an unknown number selects nothing.
    let selected = read_acl_filter(&filter).map(|filter| image.acls.index().select(&filter));
    let mut acls: Vec<Acl<'_>> = selected.into_iter().flatten().map(|(_, acl)| acl).collect();
    acls.sort();
    let resources = acls.chunk_by(|a, b| a.pattern == b.pattern).map(resource).collect();
    DescribeAclsResponse { resources, ..DescribeAclsResponse::default() }
}

/// Describes one or more ACLs with the same pattern.
fn resource(acls: &[Acl<'_>]) -> DescribeAclsResource {
    let describe = |acl: &Acl<'_>| AclDescription {
        principal: acl.principal.to_owned(),
        host: acl.host.to_owned(),
        operation: acl.operation.code(),
        permission_type: acl.permission.code(),
    };
    let pattern = acls[0].pattern;
    DescribeAclsResource {
        resource_type: pattern.resource_type.code(),
        resource_name: pattern.name.to_owned(),
        pattern_type: pattern.pattern_type.code(),
        acls: acls.iter().map(describe).collect(),
    }
}

fn refuse(error: ApiError) -> DescribeAclsResponse {
    DescribeAclsResponse {
        error_code: error.error.code(),
        error_message: error.message,
        ..DescribeAclsResponse::default()
    }
}
