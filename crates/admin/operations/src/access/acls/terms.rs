//! The parts of an ACL.

use std::fmt;
use std::str::FromStr;

use klamm_client_core::admin::acls as kafka;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::words::{listed, words};
use crate::{Fault, Result};

words! {
    /// What an ACL allows or denies. `unknown` is an operation of a later release.
    AclOperation = kafka::Operation {
        All = "all",
        Read = "read",
        Write = "write",
        Create = "create",
        Delete = "delete",
        Alter = "alter",
        Describe = "describe",
        ClusterAction = "cluster_action",
        DescribeConfigs = "describe_configs",
        AlterConfigs = "alter_configs",
        IdempotentWrite = "idempotent_write",
        CreateTokens = "create_tokens",
        DescribeTokens = "describe_tokens",
        TwoPhaseCommit = "two_phase_commit",
        Unknown = "unknown",
    }
}

words! {
    /// What an ACL is about. A `user` is the owner of delegation tokens.
    ResourceType = kafka::ResourceType {
        Cluster = "cluster",
        Topic = "topic",
        Group = "group",
        TransactionalId = "transactional_id",
        DelegationToken = "delegation_token",
        User = "user",
    }
}

words! {
    /// How the name in an ACL is compared with that of a resource. The literal name `*` matches all.
    PatternType = kafka::PatternType {
        Literal = "literal",
        Prefixed = "prefixed",
    }
}

words! {
    /// A denial overrides every ACL that allows.
    Permission = kafka::Permission {
        Deny = "deny",
        Allow = "allow",
    }
}

impl ResourceType {
    /// Refuses an operation that has no meaning for this type.
    pub(super) fn check(self, operation: AclOperation) -> Result<()> {
        let supported = kafka::operations_of(self.into()).iter().copied().map(AclOperation::from);
        if supported.clone().any(|known| known == operation) {
            return Ok(());
        }
        let fault = Fault::invalid(format!("a {self} has no operation {operation}"));
        Err(fault.with_remedy(format!("Choose among {}.", listed(supported))))
    }
}

/// The resources that an ACL is about.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct AclResource {
    #[serde(rename = "type")]
    pub kind: ResourceType,
    /// `kafka-cluster` for the cluster.
    pub name: String,
    #[serde(default = "literal")]
    pub pattern: PatternType,
}

fn literal() -> PatternType {
    PatternType::Literal
}

impl AclResource {
    pub fn cluster() -> AclResource {
        AclResource { kind: ResourceType::Cluster, name: kafka::CLUSTER_NAME.into(), pattern: literal() }
    }

    /// Whether ACLs for this pattern apply to the resource of this name.
    pub(super) fn includes(&self, name: &str) -> bool {
        match self.pattern {
            PatternType::Literal => self.name == name || self.name == "*",
            PatternType::Prefixed => name.starts_with(&self.name),
        }
    }

    /// Such as `topic orders` and `every group that begins with shop-`.
    pub fn in_words(&self) -> String {
        let kind = self.kind.to_string().replace('_', " ");
        let name = &self.name;
        match self.pattern {
            _ if self.kind == ResourceType::Cluster => "the cluster".into(),
            PatternType::Literal if name == "*" => format!("every {kind}"),
            PatternType::Literal => format!("{kind} {name}"),
            PatternType::Prefixed => format!("every {kind} that begins with {name}"),
        }
    }
}

/// `TYPE:PATTERN:NAME`, as in the log of the authorizer.
impl fmt::Display for AclResource {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}:{}:{}", self.kind, self.pattern, self.name)
    }
}

impl FromStr for AclResource {
    type Err = Fault;

    fn from_str(text: &str) -> Result<AclResource> {
        match text.splitn(3, ':').collect::<Vec<_>>()[..] {
            [kind, pattern, name] => {
                Ok(AclResource { kind: kind.parse()?, name: name.into(), pattern: pattern.parse()? })
            }
            _ => Err(Fault::invalid("expected TYPE:PATTERN:NAME, such as delegation_token:literal:*")),
        }
    }
}

/// A name without a type is that of a user.
pub(super) fn principal(text: &str) -> String {
    if text.contains(':') { text.to_owned() } else { format!("User:{text}") }
}
