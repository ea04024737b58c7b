//! An ACL, and the resources that it is about.

use klamm_client_core::admin::acls::{AclBinding, AclEntry, CLUSTER_NAME, PatternType, ResourcePattern};

use super::acl_codes::{AclOperation, AclPermission, AclResourceType};

/// The resources that an ACL is about. The name `*` means all of a type.
///
/// ```
/// let all_topics = klamm_client::admin::AclResource::topic("*");
/// ```
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
#[non_exhaustive]
pub struct AclResource {
    /// The type of the resources.
    pub resource_type: AclResourceType,
    /// The name, or the start of the names.
    pub name: String,
    /// Whether it means all resources whose names start with `name`.
    pub is_prefixed: bool,
}

impl AclResource {
    /// The resource with this type and name.
    ///
    /// ```
    /// use klamm_client::admin::{AclResource, AclResourceType};
    ///
    /// let resource = AclResource::new(AclResourceType::TransactionalId, "billing-3");
    /// ```
    pub fn new(resource_type: AclResourceType, name: impl Into<String>) -> AclResource {
        AclResource { resource_type, name: name.into(), is_prefixed: false }
    }

    /// A topic.
    pub fn topic(name: impl Into<String>) -> AclResource {
        AclResource::new(AclResourceType::Topic, name)
    }

    /// A group.
    pub fn group(id: impl Into<String>) -> AclResource {
        AclResource::new(AclResourceType::Group, id)
    }

    /// The cluster.
    pub fn cluster() -> AclResource {
        AclResource::new(AclResourceType::Cluster, CLUSTER_NAME)
    }

    /// All resources of the type whose names start with this one's.
    #[must_use]
    pub fn prefixed(self) -> AclResource {
        AclResource { is_prefixed: true, ..self }
    }

    pub(super) fn pattern_type(&self) -> PatternType {
        if self.is_prefixed { PatternType::Prefixed } else { PatternType::Literal }
    }
}

/// Allows or denies a principal an operation on resources.
///
/// ```
/// use klamm_client::admin::{Acl, AclOperation, AclResource};
///
/// let acl = Acl::allow("User:alice", AclOperation::Read, AclResource::topic("orders"));
/// ```
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
#[non_exhaustive]
pub struct Acl {
    /// The resources.
    pub resource: AclResource,
    /// Such as `User:alice`; `User:*` means everyone.
    pub principal: String,
    /// The IP address of the client; `*` means any.
    pub host: String,
    /// The operation.
    pub operation: AclOperation,
    /// Whether it is allowed or denied.
    pub permission: AclPermission,
}

impl Acl {
    /// Allows an operation from any host.
    ///
    /// ```
    /// use klamm_client::admin::{Acl, AclOperation, AclResource};
    ///
    /// let acl = Acl::allow("User:alice", AclOperation::Read, AclResource::group("billing"));
    /// ```
    pub fn allow(principal: impl Into<String>, operation: AclOperation, resource: AclResource) -> Acl {
        let principal = principal.into();
        let host = "*".to_owned();
        Acl { resource, principal, host, operation, permission: AclPermission::Allow }
    }

    /// Denies an operation from any host, even if another ACL allows it.
    ///
    /// ```
    /// use klamm_client::admin::{Acl, AclOperation, AclResource};
    ///
    /// let acl = Acl::deny("User:*", AclOperation::Delete, AclResource::topic("orders"));
    /// ```
    pub fn deny(principal: impl Into<String>, operation: AclOperation, resource: AclResource) -> Acl {
        Acl { permission: AclPermission::Deny, ..Acl::allow(principal, operation, resource) }
    }

    /// Applies only to clients with this IP address.
    ///
    /// ```
    /// use klamm_client::admin::{Acl, AclOperation, AclResource};
    ///
    /// let acl = Acl::allow("User:alice", AclOperation::Alter, AclResource::cluster()).host("10.0.0.7");
    /// ```
    #[must_use]
    pub fn host(self, address: impl Into<String>) -> Acl {
        Acl { host: address.into(), ..self }
    }

    pub(super) fn of(AclBinding { pattern, entry }: AclBinding) -> Acl {
        Acl {
            resource: AclResource {
                resource_type: AclResourceType::of(pattern.resource_type),
                name: pattern.name,
                is_prefixed: pattern.pattern_type == PatternType::Prefixed,
            },
            principal: entry.principal,
            host: entry.host,
            operation: AclOperation::of(entry.operation),
            permission: AclPermission::of(entry.permission),
        }
    }

    pub(super) fn to_engine(&self) -> AclBinding {
        AclBinding {
            pattern: ResourcePattern {
                resource_type: self.resource.resource_type.into_engine(),
                name: self.resource.name.clone(),
                pattern_type: self.resource.pattern_type(),
            },
            entry: AclEntry {
                principal: self.principal.clone(),
                host: self.host.clone(),
                operation: self.operation.into_engine(),
                permission: self.permission.into_engine(),
            },
        }
    }
}
