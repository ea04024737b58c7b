//! Changes of ACLs, users and delegation tokens. The HMAC of a token is its password, so the events have only its id.

use klamm_audit::{Activity, Resource};
use klamm_node_admin::security::token_requests::token_with;
use klamm_node_host::Common;
use klamm_node_host::api::Description;
use klamm_node_host::audit::change::{Resources, TooLarge};
use klamm_security::acl::{Operation, PatternType, Permission, ResourceType};
use klamm_wire::{
    AlterUserScramCredentialsRequest, CreateAclsRequest, CreateDelegationTokenRequest, DeleteAclsRequest,
    ExpireDelegationTokenRequest, RenewDelegationTokenRequest,
};

use super::listed;

/// `codes` are those of the resource's type, the pattern, the operation and the permission.
pub(super) fn acl(kind: &'static str, name: &str, principal: &str, host: &str, codes: [i8; 4]) -> Resource {
    /// Filters have these two codes besides those of ACLs.
    const ANY: i8 = 1;
    const MATCH: i8 = 2;
    let [resource_type, pattern, operation, permission] = codes;
    let word =
        |known: Option<&'static str>, code| known.unwrap_or(if code == ANY { "ANY" } else { "UNKNOWN" });
    let pattern_name =
        PatternType::from_code(pattern).map(PatternType::name).or((pattern == MATCH).then_some("MATCH"));
    Resource::new(kind, name)
        .with(
            "resource_type",
            word(ResourceType::from_code(resource_type).map(ResourceType::name), resource_type),
        )
        .with("pattern", word(pattern_name, pattern))
        .with("principal", principal)
        .with("host", host)
        .with("operation", word(Operation::from_code(operation).map(Operation::name), operation))
        .with("permission", word(Permission::from_code(permission).map(Permission::name), permission))
}

pub static CREATE_ACLS: Description<CreateAclsRequest> = Description {
    activity: Activity::Create,
    resources: |request, _, _, resources| {
        for (position, it) in (0..).zip(&request.creations) {
            let codes = [it.resource_type, it.resource_pattern_type, it.operation, it.permission_type];
            resources.add_at("", position, acl("acl", &it.resource_name, &it.principal, &it.host, codes))?;
        }
        Ok(())
    },
    results: |response, resources| {
        for (position, result) in (0..).zip(&response.results) {
            resources.result("", position, result.error_code);
        }
    },
};

pub static DELETE_ACLS: Description<DeleteAclsRequest> = Description {
    activity: Activity::Delete,
    resources: |request, _, _, resources| {
        for (position, it) in (0..).zip(&request.filters) {
            let codes = [it.resource_type_filter, it.pattern_type_filter, it.operation, it.permission_type];
            let [name, principal, host] = [&it.resource_name_filter, &it.principal_filter, &it.host_filter]
                .map(|text| text.as_deref().unwrap_or("<any>"));
            resources.add_at("", position, acl("acl_filter", name, principal, host, codes))?;
        }
        Ok(())
    },
    results: |response, resources| {
        for (position, result) in (0..).zip(&response.filter_results) {
            for it in &result.matching_acls {
                let codes = [it.resource_type, it.pattern_type, it.operation, it.permission_type];
                resources.add_affected(
                    "",
                    position,
                    acl("acl", &it.resource_name, &it.principal, &it.host, codes),
                );
            }
            resources.result("", position, result.error_code);
        }
    },
};

pub static ALTER_USERS: Description<AlterUserScramCredentialsRequest> = Description {
    activity: Activity::Update,
    resources: |request, _, _, resources| {
        let user = |name: &str, mechanism, action: &str| {
            let mechanism = match mechanism {
                1 => "SCRAM-SHA-256",
                2 => "SCRAM-SHA-512",
                _ => "UNKNOWN",
            };
            Resource::new("user", name).with("action", action).with("mechanism", mechanism)
        };
        for it in &request.deletions {
            resources.add(user(&it.name, it.mechanism, "delete"))?;
        }
        for it in &request.upsertions {
            resources.add(user(&it.name, it.mechanism, "set_password").with("iterations", it.iterations))?;
        }
        Ok(())
    },
    results: |response, resources| {
        for result in &response.results {
            resources.result(&result.user, 0, result.error_code);
        }
    },
};

pub static CREATE_TOKEN: Description<CreateDelegationTokenRequest> = Description {
    activity: Activity::Create,
    resources: |request, _, context, resources| {
        let owner = match request.owner_principal_name.as_deref().filter(|name| !name.is_empty()) {
            Some(name) => format!("{}:{name}", request.owner_principal_type.as_deref().unwrap_or_default()),
            None => context.connection.client().principal,
        };
        let renewers =
            request.renewers.iter().map(|it| format!("{}:{}", it.principal_type, it.principal_name));
        resources
            .add(Resource::new("token", "").with("principal", owner).with("renewers", listed(renewers)))?;
        Ok(())
    },
    results: |response, resources| {
        for token in resources.result("", 0, response.error_code) {
            token.name = response.token_id.clone();
            token.set("expiry_ms", (response.error_code == 0).then_some(response.expiry_timestamp_ms));
        }
    },
};

pub static RENEW_TOKEN: Description<RenewDelegationTokenRequest> = Description {
    activity: Activity::Update,
    resources: |request, common, _, resources| token(common, &request.hmac, resources),
    results: |response, resources| expiry(response.error_code, response.expiry_timestamp_ms, resources),
};

pub static EXPIRE_TOKEN: Description<ExpireDelegationTokenRequest> = Description {
    activity: Activity::Delete,
    resources: |request, common, _, resources| token(common, &request.hmac, resources),
    results: |response, resources| expiry(response.error_code, response.expiry_timestamp_ms, resources),
};

fn token(common: &Common, hmac: &[u8], resources: &mut Resources) -> Result<(), TooLarge> {
    resources.add_at("", 0, Resource::new("token", token_with(common, hmac).unwrap_or_default()))
}

fn expiry(error_code: i16, expiry_ms: i64, resources: &mut Resources) {
    for token in resources.result("", 0, error_code) {
        token.set("expiry_ms", (error_code == 0).then_some(expiry_ms));
    }
}
