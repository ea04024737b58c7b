//! One ACL (Kafka: `AclBinding`, `StandardAcl`).

use std::fmt;

use super::codes::{Operation, PatternType, Permission, ResourceType};

/// As a literal name, all resources of a type; as a host, all addresses.
pub const WILDCARD: &str = "*";
/// Name of the only resource of type [`ResourceType::Cluster`].
pub const CLUSTER_NAME: &str = "kafka-cluster";

/// The resources that an ACL is about.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct ResourcePattern<'a> {
    pub resource_type: ResourceType,
    pub pattern_type: PatternType,
    pub name: &'a str,
}

/// Allows or denies a principal one operation on some resources, from some addresses.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Acl<'a> {
    pub pattern: ResourcePattern<'a>,
    /// `User:alice`, or `User:*` for everyone.
    pub principal: &'a str,
    /// An address, a network or `*`.
    pub host: &'a str,
    pub operation: Operation,
    pub permission: Permission,
}

/// Prints the ACL as Kafka's authorizer log does.
impl fmt::Display for Acl<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Acl { pattern, principal, host, operation, permission } = self;
        write!(
            f,
            "StandardAcl[resourceType={}, resourceName={}, patternType={}, principal={principal}, host={host}, \
             operation={}, permissionType={}]",
            pattern.resource_type.name(),
            pattern.name,
            pattern.pattern_type.name(),
            operation.name(),
            permission.name()
        )
    }
}
