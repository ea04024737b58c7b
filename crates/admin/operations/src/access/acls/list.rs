//! Reads, searches and sorts ACLs.

use std::collections::{BTreeMap, BTreeSet};

use klamm_client_core::Cluster;
use klamm_client_core::admin::acls::{AclBinding, AclFilter, Operation, describe_acls};
use klamm_security::acl::{Acl, ResourcePattern};
use schemars::JsonSchema;
use serde::Deserialize;

use super::set::{AclSet, grouped};
use super::terms::{AclOperation, Permission, ResourceType, principal};
use crate::Result;
use crate::access::rights::needing;
use crate::brokers::ask;
use crate::page::{Page, Search};
use crate::words::Word;

crate::list_query! {
    /// The search covers principals, hosts, resources and operations.
    pub struct AclQuery sorted by AclSort {
        /// Only the ACLs that apply to this principal, including those of `User:*`.
        pub principal: Option<String>,
        pub resource_type: Option<ResourceType>,
        /// Only the ACLs that apply to the resource of this name, including prefixes and `*`.
        pub resource_name: Option<String>,
        /// Only the ACLs that name this operation or `all`.
        pub operation: Option<AclOperation>,
        pub permission: Option<Permission>,
    }
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum AclSort {
    #[default]
    Principal,
    Resource,
    Permission,
    Host,
}

/// All ACLs of the cluster, for [`list`].
///
/// # Errors
/// The cluster has no authorizer, or the caller may not describe the cluster.
pub async fn all(cluster: &Cluster) -> Result<Vec<AclSet>> {
    Ok(grouped(describe(cluster, &AclFilter::default()).await?))
}

pub fn list(all: &[AclSet], query: &AclQuery) -> Page<AclSet> {
    let search = Search::new(&query.search);
    let principal = query.principal.as_deref().map(principal);
    let is_of_principal =
        |set: &AclSet| principal.as_ref().is_none_or(|it| set.principal == *it || set.principal == "User:*");
    let found = all.iter().filter(|set| is_of_principal(set) && query.admits(set) && is_found(set, &search));
    let page = query.window().page(found, |a, b| match query.sort {
        AclSort::Principal => a.principal.cmp(&b.principal),
        AclSort::Resource => a.resource.cmp(&b.resource),
        AclSort::Permission => a.permission.cmp(&b.permission),
        AclSort::Host => a.host.cmp(&b.host),
    });
    page.map(AclSet::clone)
}

impl AclQuery {
    fn admits(&self, set: &AclSet) -> bool {
        let has = |operation: AclOperation| set.operations.contains(&operation);
        self.resource_type.is_none_or(|kind| kind == set.resource.kind)
            && self.resource_name.as_ref().is_none_or(|name| set.resource.includes(name))
            && self.operation.is_none_or(|operation| has(operation) || has(AclOperation::All))
            && self.permission.is_none_or(|permission| permission == set.permission)
    }
}

fn is_found(set: &AclSet, search: &Search) -> bool {
    let fields = [
        set.principal.as_str(),
        &set.resource.name,
        &set.host,
        set.resource.kind.word(),
        set.permission.word(),
    ];
    search.matches(&fields.into_iter().chain(set.operations.iter().map(|it| it.word())).collect::<Vec<_>>())
}

/// Number of ACLs that name the principal.
pub async fn count_of(cluster: &Cluster, principal: &str) -> Result<usize> {
    Ok(describe(cluster, &AclFilter { principal: Some(principal), ..AclFilter::default() }).await?.len())
}

pub async fn describe(cluster: &Cluster, filter: &AclFilter<'_>) -> Result<Vec<AclBinding>> {
    ask::any(cluster, || describe_acls(cluster, filter))
        .await
        .map_err(needing(Operation::Describe, "cannot list the ACLs"))
}

/// The ACLs that any of the filters match. One request asks for what the filters have in common.
pub async fn matching(cluster: &Cluster, filters: &[AclFilter<'_>]) -> Result<BTreeSet<AclBinding>> {
    let common = filters.iter().copied().reduce(|a, b| AclFilter {
        principal: a.principal.filter(|_| a.principal == b.principal),
        name: a.name.filter(|_| a.name == b.name),
        ..AclFilter::default()
    });
    Ok(select(describe(cluster, &common.unwrap_or_default()).await?, filters))
}

/// Compares each ACL only with the filters that have its texts: there may be 100,000 ACLs and 10,000 filters. All filters
/// must have the same fields.
pub fn select(acls: Vec<AclBinding>, filters: &[AclFilter<'_>]) -> BTreeSet<AclBinding> {
    let mut by_texts = BTreeMap::<_, Vec<_>>::new();
    for filter in filters {
        by_texts.entry([filter.principal, filter.name, filter.host]).or_default().push(filter);
    }
    let first = filters.first().copied().unwrap_or_default();
    let is_selected = |acl: &AclBinding| {
        let acl = borrowed(acl);
        let texts = [
            first.principal.and(Some(acl.principal)),
            first.name.and(Some(acl.pattern.name)),
            first.host.and(Some(acl.host)),
        ];
        by_texts.get(&texts).is_some_and(|filters| filters.iter().any(|filter| filter.matches(&acl)))
    };
    acls.into_iter().filter(is_selected).collect()
}

pub fn borrowed(acl: &AclBinding) -> Acl<'_> {
    let AclBinding { pattern, entry } = acl;
    Acl {
        pattern: ResourcePattern {
            resource_type: pattern.resource_type,
            pattern_type: pattern.pattern_type,
            name: &pattern.name,
        },
        principal: &entry.principal,
        host: &entry.host,
        operation: entry.operation,
        permission: entry.permission,
    }
}
