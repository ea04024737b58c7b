//! All ACLs of a cluster, by principal and resource (Kafka: `AclCache`).
//!
//! A decision reads only the ACLs of two principals, the client's and `User:*`, and of those only the ones that include the
//! resource. A clone costs almost nothing, and a change copies a few nodes, so every metadata image has its own index.

use std::net::IpAddr;
use std::sync::Arc;

use klamm_base::Uuid;
use rpds::RedBlackTreeMapSync as SharedMap;

use super::binding::{Acl, ResourcePattern};
use super::codes::{Operation, Permission, ResourceType};
use super::filter::{AclFilter, PatternFilter};
use super::host::Hosts;
use super::patterns::{Patterns, change_value};

/// The ACLs of a cluster, indexed by principal and resource.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct AclIndex {
    by_principal: SharedMap<Arc<str>, Patterns<Vec<Entry>>>,
    /// Number of ACLs of each pattern.
    counts: Patterns<usize>,
}

/// An ACL without its principal and pattern. Those of one principal and pattern are sorted by id.
#[derive(Clone, Debug, PartialEq)]
pub(super) struct Entry {
    id: Uuid,
    host: Arc<str>,
    hosts: Hosts,
    pub(super) operation: Operation,
    pub(super) permission: Permission,
}

impl Entry {
    pub(super) fn is_for(&self, address: IpAddr) -> bool {
        self.hosts.contain(address)
    }

    pub(super) fn acl<'a>(&'a self, principal: &'a str, pattern: ResourcePattern<'a>) -> Acl<'a> {
        Acl { pattern, principal, host: &self.host, operation: self.operation, permission: self.permission }
    }
}

impl AclIndex {
    /// Adds an ACL with an id that no other one has.
    pub fn insert(&mut self, id: Uuid, acl: Acl<'_>) {
        let Acl { host, operation, permission, .. } = acl;
        let entry = Entry { id, host: host.into(), hosts: Hosts::of(host), operation, permission };
        self.change(acl, |entries| {
            // Most patterns have one or two entries of a principal.
            if entries.is_empty() {
                entries.reserve_exact(1);
            }
            entries.insert(entries.partition_point(|other| other.id < id), entry);
        });
    }

    /// Removes what [`AclIndex::insert`] has added with the same arguments.
    pub fn remove(&mut self, id: Uuid, acl: Acl<'_>) {
        self.change(acl, |entries| entries.retain(|entry| entry.id != id));
    }

    fn change(&mut self, acl: Acl<'_>, change: impl FnOnce(&mut Vec<Entry>)) {
        change_value(&mut self.by_principal, acl.principal, |patterns| {
            patterns.change(acl.pattern, |entries| {
                let before = entries.len();
                change(entries);
                self.counts.change(acl.pattern, |count| *count = *count + entries.len() - before);
            });
            !patterns.is_empty()
        });
    }

    pub fn contains(&self, acl: Acl<'_>) -> bool {
        let entries = self.by_principal.get(acl.principal).and_then(|patterns| patterns.get(acl.pattern));
        entries.is_some_and(|(_, entries)| entries.iter().any(|it| it.acl(acl.principal, acl.pattern) == acl))
    }

    /// The ACLs that a filter selects with their ids, sorted by principal.
    pub fn select(&self, filter: &AclFilter<'_>) -> Vec<(Uuid, Acl<'_>)> {
        let principals: Vec<_> = match filter.principal {
            Some(principal) => self.by_principal.get_key_value(principal).into_iter().collect(),
            None => self.by_principal.iter().collect(),
        };
        let mut selected = Vec::new();
        for (principal, patterns) in principals {
            for (pattern, entries) in candidates(patterns, filter) {
                let acls = entries.iter().map(|entry| (entry.id, entry.acl(principal, pattern)));
                selected.extend(acls.filter(|(_, acl)| filter.matches(acl)));
            }
        }
        selected
    }

    /// Whether some ACL of some principal includes the resource.
    pub(super) fn covers(&self, resource_type: ResourceType, name: &str) -> bool {
        self.counts.of_resource(resource_type, name).next().is_some()
    }

    /// The stored text of a principal, and its ACLs.
    pub(super) fn of_principal(&self, principal: &str) -> Option<(&str, &Patterns<Vec<Entry>>)> {
        self.by_principal.get_key_value(principal).map(|(principal, patterns)| (&**principal, patterns))
    }
}

/// The patterns that the filter may select.
fn candidates<'a>(
    patterns: &'a Patterns<Vec<Entry>>,
    filter: &AclFilter<'_>,
) -> Vec<(ResourcePattern<'a>, &'a Vec<Entry>)> {
    match (filter.resource_type, filter.pattern, filter.name) {
        (Some(resource_type), PatternFilter::Exactly(pattern_type), Some(name)) => {
            patterns.get(ResourcePattern { resource_type, pattern_type, name }).into_iter().collect()
        }
        (Some(resource_type), _, Some(name)) => patterns.of_resource(resource_type, name).collect(),
        (resource_type, ..) => patterns.iter(resource_type).collect(),
    }
}
