//! Selects ACLs (Kafka: `AclBindingFilter`).

use super::binding::{Acl, ResourcePattern, WILDCARD};
use super::codes::{Operation, PatternType, Permission, ResourceType};

/// Selects the ACLs that have all of its values; `None` is any value. A `*` is compared as text.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct AclFilter<'a> {
    pub resource_type: Option<ResourceType>,
    pub name: Option<&'a str>,
    pub pattern: PatternFilter,
    pub principal: Option<&'a str>,
    pub host: Option<&'a str>,
    pub operation: Option<Operation>,
    pub permission: Option<Permission>,
}

/// How the name of a filter is compared with the pattern of an ACL.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum PatternFilter {
    /// The pattern has this name.
    #[default]
    Any,
    /// The pattern includes the resource of this name.
    Match,
    /// The pattern has this name and this type.
    Exactly(PatternType),
}

impl AclFilter<'_> {
    pub fn matches(&self, acl: &Acl<'_>) -> bool {
        self.matches_pattern(acl.pattern)
            && self.principal.is_none_or(|principal| principal == acl.principal)
            && self.host.is_none_or(|host| host == acl.host)
            && self.operation.is_none_or(|operation| operation == acl.operation)
            && self.permission.is_none_or(|permission| permission == acl.permission)
    }

    fn matches_pattern(&self, pattern: ResourcePattern<'_>) -> bool {
        let matches_name = |name: &str| match (self.pattern, pattern.pattern_type) {
            (PatternFilter::Match, PatternType::Literal) => pattern.name == name || pattern.name == WILDCARD,
            (PatternFilter::Match, PatternType::Prefixed) => name.starts_with(pattern.name),
            (PatternFilter::Any | PatternFilter::Exactly(_), _) => pattern.name == name,
        };
        let has_other_type =
            matches!(self.pattern, PatternFilter::Exactly(own) if own != pattern.pattern_type);
        self.resource_type.is_none_or(|resource_type| resource_type == pattern.resource_type)
            && !has_other_type
            && self.name.is_none_or(matches_name)
    }
}
