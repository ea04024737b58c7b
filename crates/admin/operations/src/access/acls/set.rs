//! ACLs as people read them: one line for all operations of a principal on a resource.

use std::collections::BTreeMap;

use klamm_client_core::admin::acls::AclBinding;
use schemars::JsonSchema;
use serde::Serialize;

use super::terms::{AclOperation, AclResource, Permission};

/// ACLs that differ only in their operation.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, JsonSchema)]
pub struct AclSet {
    /// Such as `User:alice`. `User:*` is every user.
    pub principal: String,
    pub resource: AclResource,
    pub permission: Permission,
    /// An address, a network or `*`.
    pub host: String,
    /// One for each ACL.
    pub operations: Vec<AclOperation>,
}

/// Combines ACLs into sets, sorted by principal and resource, denials first.
pub fn grouped(acls: impl IntoIterator<Item = AclBinding>) -> Vec<AclSet> {
    let mut groups = BTreeMap::<_, Vec<AclOperation>>::new();
    for AclBinding { pattern, entry } in acls {
        let resource = AclResource {
            kind: pattern.resource_type.into(),
            name: pattern.name,
            pattern: pattern.pattern_type.into(),
        };
        let key = (entry.principal, resource, Permission::from(entry.permission), entry.host);
        groups.entry(key).or_default().push(entry.operation.into());
    }
    let sets = groups.into_iter().map(|((principal, resource, permission, host), mut operations)| {
        operations.sort();
        AclSet { principal, resource, permission, host, operations }
    });
    sets.collect()
}
