//! Decides what a client may do (Kafka: `StandardAuthorizerData`). The first row that applies decides:
//!
//! | Condition | Decision |
//! |---|---|
//! | the principal is a super user | allowed |
//! | an ACL denies the operation | denied |
//! | the resource is reserved, the operation does more than describe it, no ACL with its name allows it, and the principal is no broker | denied |
//! | an ACL allows the operation, or one that implies it | allowed |
//! | no ACL of any principal includes the resource | `allow.everyone.if.no.acl.found` |
//! | otherwise | denied |

use std::collections::BTreeSet;
use std::fmt;
use std::net::IpAddr;

use klamm_config::authorization::AuthorizationSettings;

use super::CLUSTER_NAME;
use super::binding::{Acl, ResourcePattern, WILDCARD};
use super::codes::{Operation, PatternType, Permission, ResourceType};
use super::index::{AclIndex, Entry};

/// The principal of ACLs for all clients.
const EVERYONE: &str = "User:*";
/// The resource that Kafka tries first when it looks for any allowed one.
const SAMPLE_NAME: &str = "hardcode";

/// The client that a decision is about.
#[derive(Clone, Copy, Debug)]
pub struct Requester<'a> {
    /// Type and name: `User:alice`.
    pub principal: &'a str,
    pub address: IpAddr,
}

/// The reason of a decision. `Display` is its text in Kafka's authorizer log.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Rule<'a> {
    SuperUser,
    MatchingAcl(Acl<'a>),
    DefaultAllow,
    DefaultDeny,
    /// Only an ACL with the name of the resource would allow it.
    Reserved,
}

impl Rule<'_> {
    pub fn allows(&self) -> bool {
        match self {
            Rule::SuperUser | Rule::DefaultAllow => true,
            Rule::MatchingAcl(acl) => acl.permission == Permission::Allow,
            Rule::DefaultDeny | Rule::Reserved => false,
        }
    }
}

impl fmt::Display for Rule<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Rule::SuperUser => f.write_str("SuperUser"),
            Rule::MatchingAcl(acl) => write!(f, "MatchingAcl(acl={acl})"),
            Rule::DefaultAllow => f.write_str("DefaultAllow"),
            Rule::DefaultDeny => f.write_str("DefaultDeny"),
            Rule::Reserved => f.write_str(
                "Reserved(the Schema Registry uses it, so only an ACL with its literal name allows this)",
            ),
        }
    }
}

/// What decides besides the ACLs.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Policy {
    pub super_users: BTreeSet<String>,
    /// `allow.everyone.if.no.acl.found`
    pub allows_without_acl: bool,
    /// The group and the topic of the Schema Registry, which wildcards and prefixes do not include.
    pub reserved: Vec<(ResourceType, String)>,
}

impl Policy {
    pub fn new(settings: &AuthorizationSettings) -> Policy {
        let reserved = settings
            .reserved
            .clone()
            .map(|(group, topic)| vec![(ResourceType::Group, group), (ResourceType::Topic, topic)]);
        Policy {
            reserved: reserved.unwrap_or_default(),
            super_users: settings.super_users.iter().cloned().collect(),
            allows_without_acl: settings.allow_everyone_if_no_acl_found,
        }
    }

    pub fn is_super_user(&self, principal: &str) -> bool {
        self.super_users.contains(principal)
    }

    /// Decides whether a client may do something with a resource.
    pub fn decide<'a>(
        &self,
        acls: &'a AclIndex,
        client: Requester<'_>,
        operation: Operation,
        (resource_type, name): (ResourceType, &str),
    ) -> Rule<'a> {
        if self.is_super_user(client.principal) {
            return Rule::SuperUser;
        }
        let is_reserved =
            self.reserved.iter().any(|(kind, reserved)| (*kind, &**reserved) == (resource_type, name))
                && !matches!(operation, Operation::Describe | Operation::DescribeConfigs)
                && !self
                    .decide(acls, client, Operation::ClusterAction, (ResourceType::Cluster, CLUSTER_NAME))
                    .allows();
        let mut allowing = None;
        for (principal, patterns) in
            [client.principal, EVERYONE].into_iter().flat_map(|it| acls.of_principal(it))
        {
            for (pattern, entries) in patterns.of_resource(resource_type, name) {
                for entry in
                    entries.iter().filter(|entry| decides(entry, operation) && entry.is_for(client.address))
                {
                    match entry.permission {
                        Permission::Deny => return Rule::MatchingAcl(entry.acl(principal, pattern)),
                        Permission::Allow
                            if is_reserved
                                && (pattern.pattern_type, pattern.name) != (PatternType::Literal, name) => {}
                        Permission::Allow => allowing = Some(entry.acl(principal, pattern)),
                    }
                }
            }
        }
        match allowing {
            Some(acl) => Rule::MatchingAcl(acl),
            None if is_reserved => Rule::Reserved,
            None if self.allows_without_acl && !acls.covers(resource_type, name) => Rule::DefaultAllow,
            None => Rule::DefaultDeny,
        }
    }

    /// Whether a client may do something with some resource of a type, existing or not. Operations imply no others here
    /// (Kafka: `Authorizer.authorizeByResourceType`).
    pub fn allows_any(
        &self,
        acls: &AclIndex,
        client: Requester<'_>,
        operation: Operation,
        resource_type: ResourceType,
    ) -> bool {
        if self.decide(acls, client, operation, (resource_type, SAMPLE_NAME)).allows() {
            return true;
        }
        let own =
            || [client.principal, EVERYONE].into_iter().flat_map(|it| acls.of_principal(it)).map(|it| it.1);
        let have = |entries: &[Entry], permission| {
            let applies = |entry: &Entry| entry.operation.includes(operation) && entry.is_for(client.address);
            entries.iter().any(|entry| entry.permission == permission && applies(entry))
        };
        let is_denied = |name: &str| {
            let literal = ResourcePattern { resource_type, pattern_type: PatternType::Literal, name };
            own().flat_map(|patterns| patterns.get(literal)).any(|(_, it)| have(it, Permission::Deny))
        };
        let is_prefix_denied = |name: &str| {
            own()
                .flat_map(|patterns| patterns.prefixes(resource_type, name))
                .any(|(_, it)| have(it, Permission::Deny))
        };
        let leaves_some = |pattern: ResourcePattern<'_>| match pattern.pattern_type {
            PatternType::Literal if pattern.name == WILDCARD => true,
            PatternType::Literal => !is_denied(pattern.name) && !is_prefix_denied(pattern.name),
            PatternType::Prefixed => !is_prefix_denied(pattern.name),
        };
        let mut patterns = own().flat_map(|patterns| patterns.iter(Some(resource_type)));
        !is_denied(WILDCARD)
            && patterns.any(|(pattern, it)| have(it, Permission::Allow) && leaves_some(pattern))
    }
}

/// Whether an entry allows or denies the operation.
fn decides(entry: &Entry, operation: Operation) -> bool {
    entry.operation.includes(operation)
        || (entry.permission == Permission::Allow && entry.operation.implies(operation))
}
