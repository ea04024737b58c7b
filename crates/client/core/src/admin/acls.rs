//! Access control lists (Kafka: `KafkaAdminClient.describeAcls`, `createAcls`, `deleteAcls`).

use std::fmt;

use klamm_base::ErrorCode;
use klamm_wire::create_acls::AclCreation;
use klamm_wire::delete_acls::{DeleteAclsFilter, DeleteAclsFilterResult};
use klamm_wire::{CreateAclsRequest, DeleteAclsRequest, DescribeAclsRequest};

pub use klamm_security::acl::{
    AclFilter, CLUSTER_NAME, Operation, PatternFilter, PatternType, Permission, ResourceType,
};

use crate::{ClientFault, Cluster};

/// The code in a filter that matches every value of a field.
const ANY: i8 = 1;
/// The code of [`PatternFilter::Match`] in a filter.
const MATCH: i8 = 2;

/// The resources that an ACL is about. `Display` is Kafka's.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct ResourcePattern {
    pub resource_type: ResourceType,
    /// [`CLUSTER_NAME`] for the cluster. The literal name `*` means all resources of the type.
    pub name: String,
    pub pattern_type: PatternType,
}

/// Allows or denies an operation to a principal. `Display` uses Kafka's format.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct AclEntry {
    /// `User:alice`, or `User:*` for everyone.
    pub principal: String,
    /// An address, a network or `*`.
    pub host: String,
    pub operation: Operation,
    pub permission: Permission,
}

/// One ACL.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct AclBinding {
    pub pattern: ResourcePattern,
    pub entry: AclEntry,
}

impl fmt::Display for ResourcePattern {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let resource_type = self.resource_type.name();
        let pattern_type = self.pattern_type.name();
        write!(
            f,
            "ResourcePattern(resourceType={resource_type}, name={}, patternType={pattern_type})",
            self.name
        )
    }
}

impl fmt::Display for AclEntry {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let AclEntry { principal, host, operation, permission } = self;
        let operation = operation.name();
        let permission = permission.name();
        write!(f, "(principal={principal}, host={host}, operation={operation}, permissionType={permission})")
    }
}

impl fmt::Display for AclBinding {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "(pattern={}, entry={})", self.pattern, self.entry)
    }
}

/// The operations that have a meaning for resources of a type (Kafka: `AclEntry.supportedOperations`).
pub fn operations_of(resource_type: ResourceType) -> &'static [Operation] {
    use Operation::*;
    match resource_type {
        ResourceType::Topic => {
            &[All, Read, Write, Create, Delete, Alter, Describe, DescribeConfigs, AlterConfigs]
        }
        ResourceType::Group => &[All, Read, Delete, Describe, DescribeConfigs, AlterConfigs],
        ResourceType::Cluster => {
            &[All, Create, Alter, Describe, ClusterAction, DescribeConfigs, AlterConfigs, IdempotentWrite]
        }
        ResourceType::TransactionalId => &[All, Write, Describe, TwoPhaseCommit],
        ResourceType::DelegationToken => &[All, Describe],
        ResourceType::User => &[All, CreateTokens, DescribeTokens],
    }
}

/// The ACLs that match the filter, as one broker knows them.
///
/// # Errors
/// [`ClientFault`]: SECURITY_DISABLED without an authorizer.
pub async fn describe_acls(
    cluster: &Cluster,
    filter: &AclFilter<'_>,
) -> Result<Vec<AclBinding>, ClientFault> {
    let filter = encoded(filter);
    let request = DescribeAclsRequest {
        resource_type_filter: filter.resource_type_filter,
        resource_name_filter: filter.resource_name_filter,
        pattern_type_filter: filter.pattern_type_filter,
        principal_filter: filter.principal_filter,
        host_filter: filter.host_filter,
        operation: filter.operation,
        permission_type: filter.permission_type,
    };
    let response = cluster.send_to_quorum(&request, |response| response.error_code).await?;
    ClientFault::check(response.error_code, response.error_message)?;
    let mut bindings = Vec::new();
    for resource in response.resources {
        let pattern = pattern(resource.resource_type, resource.resource_name, resource.pattern_type)?;
        for acl in resource.acls {
            let entry = entry(acl.principal, acl.host, acl.operation, acl.permission_type)?;
            bindings.push(AclBinding { pattern: pattern.clone(), entry });
        }
    }
    Ok(bindings)
}

/// Creates ACLs, and returns a result for each, in their order. An ACL that exists is not an error.
///
/// # Errors
/// [`ClientFault`] for the whole request.
pub async fn create_acls(
    cluster: &Cluster,
    acls: &[AclBinding],
) -> Result<Vec<Result<(), ClientFault>>, ClientFault> {
    let creation = |AclBinding { pattern, entry }: &AclBinding| AclCreation {
        resource_type: pattern.resource_type.code(),
        resource_name: pattern.name.clone(),
        resource_pattern_type: pattern.pattern_type.code(),
        principal: entry.principal.clone(),
        host: entry.host.clone(),
        operation: entry.operation.code(),
        permission_type: entry.permission.code(),
    };
    let request = CreateAclsRequest { creations: acls.iter().map(creation).collect() };
    let asked = cluster
        .send_to_quorum(&request, |response| response.results.first().map_or(0, |first| first.error_code));
    let results = asked.await?.results.into_iter();
    one_each(
        results.map(|result| ClientFault::check(result.error_code, result.error_message)).collect(),
        acls.len(),
    )
}

/// The ACLs that one filter has deleted.
pub type Deleted = Result<Vec<AclBinding>, ClientFault>;

/// Deletes the ACLs that match the filters, and returns a result for each filter, in their order.
///
/// # Errors
/// [`ClientFault`] for the whole request.
pub async fn delete_acls(cluster: &Cluster, filters: &[AclFilter<'_>]) -> Result<Vec<Deleted>, ClientFault> {
    let request = DeleteAclsRequest { filters: filters.iter().map(encoded).collect() };
    let asked = cluster.send_to_quorum(&request, |response| {
        response.filter_results.first().map_or(0, |first| first.error_code)
    });
    one_each(asked.await?.filter_results.into_iter().map(deleted).collect(), filters.len())
}

fn deleted(result: DeleteAclsFilterResult) -> Deleted {
    ClientFault::check(result.error_code, result.error_message)?;
    let bindings = result.matching_acls.into_iter().map(|acl| {
        ClientFault::check(acl.error_code, acl.error_message)?;
        Ok(AclBinding {
            pattern: pattern(acl.resource_type, acl.resource_name, acl.pattern_type)?,
            entry: entry(acl.principal, acl.host, acl.operation, acl.permission_type)?,
        })
    });
    bindings.collect()
}

fn encoded(filter: &AclFilter<'_>) -> DeleteAclsFilter {
    DeleteAclsFilter {
        resource_type_filter: filter.resource_type.map_or(ANY, ResourceType::code),
        resource_name_filter: filter.name.map(str::to_owned),
        pattern_type_filter: match filter.pattern {
            PatternFilter::Any => ANY,
            PatternFilter::Match => MATCH,
            PatternFilter::Exactly(pattern_type) => pattern_type.code(),
        },
        principal_filter: filter.principal.map(str::to_owned),
        host_filter: filter.host.map(str::to_owned),
        operation: filter.operation.map_or(ANY, Operation::code),
        permission_type: filter.permission.map_or(ANY, Permission::code),
    }
}

fn pattern(resource_type: i8, name: String, pattern_type: i8) -> Result<ResourcePattern, ClientFault> {
    match (ResourceType::from_code(resource_type), PatternType::from_code(pattern_type)) {
        (Some(resource_type), Some(pattern_type)) => {
            Ok(ResourcePattern { resource_type, name, pattern_type })
        }
        _ => Err(unexpected(format!(
            "an ACL with resource type {resource_type} and pattern type {pattern_type}"
        ))),
    }
}

fn entry(principal: String, host: String, operation: i8, permission: i8) -> Result<AclEntry, ClientFault> {
    let unknown = || unexpected(format!("an ACL with permission type {permission}"));
    let permission = Permission::from_code(permission).ok_or_else(unknown)?;
    Ok(AclEntry {
        principal,
        host,
        operation: Operation::from_code(operation).unwrap_or(Operation::Unknown),
        permission,
    })
}

fn one_each<T>(results: Vec<T>, count: usize) -> Result<Vec<T>, ClientFault> {
    match results.len() {
        found if found == count => Ok(results),
        found => Err(unexpected(format!("{found} results instead of {count}"))),
    }
}

fn unexpected(what: String) -> ClientFault {
    ClientFault::Refused {
        error: ErrorCode::UnknownServerError,
        message: Some(format!("the response has {what}")),
    }
}
