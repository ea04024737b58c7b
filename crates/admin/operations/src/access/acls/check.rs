//! Whether a principal may do something, by the rules of the brokers' authorizer.

use std::net::{IpAddr, Ipv4Addr};

use klamm_base::Uuid;
use klamm_client_core::Cluster;
use klamm_client_core::admin::acls::{self as kafka, AclBinding, AclFilter, CLUSTER_NAME, PatternFilter};
use klamm_security::acl::{Acl, AclIndex, Policy, Requester, Rule};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::list::{borrowed, describe};
use super::set::{AclSet, grouped};
use super::terms::{AclOperation, AclResource, PatternType, ResourceType, principal};
use crate::{Fault, Result};

#[derive(Clone, Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct AccessQuestion {
    /// Such as `User:alice`, or only `alice`.
    pub principal: String,
    pub operation: AclOperation,
    pub resource_type: ResourceType,
    /// Not needed for the cluster.
    #[serde(default)]
    pub resource_name: String,
    /// The address of the client. Without it, only ACLs for all hosts count.
    pub host: Option<IpAddr>,
}

#[derive(Debug, Serialize, JsonSchema)]
pub struct AccessDecision {
    /// What the ACLs decide; see `caveats`.
    pub allowed: bool,
    pub reason: AccessReason,
    /// The decision as a sentence.
    pub explanation: String,
    /// The ACL that decides.
    pub acl: Option<AclSet>,
    /// What could change the decision, and is not known to clients.
    pub caveats: Vec<String>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum AccessReason {
    AllowedByAcl,
    DeniedByAcl,
    /// The resource has ACLs, but none allows this.
    NotAllowed,
    /// No ACL of any principal includes the resource.
    NoAcls,
}

/// The usual names of what brokers reserve for the Schema Registry.
const REGISTRY: [(ResourceType, &str); 2] =
    [(ResourceType::Group, "schema-registry"), (ResourceType::Topic, "_schemas")];

/// # Errors
/// The question is invalid, or the ACLs cannot be read.
pub async fn check(cluster: &Cluster, question: &AccessQuestion) -> Result<AccessDecision> {
    question.validate()?;
    let resource = question.resource();
    let resource_type = Some(resource.kind.into());
    let name = Some(resource.name.as_str());
    let filter = AclFilter { resource_type, name, pattern: PatternFilter::Match, ..AclFilter::default() };
    Ok(question.decide(&describe(cluster, &filter).await?))
}

impl AccessQuestion {
    fn validate(&self) -> Result<()> {
        if self.principal.trim().is_empty() || self.resource().name.is_empty() {
            return Err(Fault::invalid("the principal or the name of the resource is empty"));
        }
        if self.operation == AclOperation::All {
            return Err(
                Fault::invalid("no request needs the operation all").with_remedy("Ask about one operation.")
            );
        }
        self.resource_type.check(self.operation)
    }

    fn resource(&self) -> AclResource {
        let name =
            if self.resource_type == ResourceType::Cluster { CLUSTER_NAME } else { &self.resource_name };
        AclResource { kind: self.resource_type, name: name.to_owned(), pattern: PatternType::Literal }
    }

    /// `acls` are those that include the resource.
    pub(super) fn decide(&self, acls: &[AclBinding]) -> AccessDecision {
        let principal = principal(self.principal.trim());
        let resource = self.resource();
        let index = index_of(acls);
        // This setting tells the two defaults apart. No network contains the unspecified address.
        let policy = Policy { allows_without_acl: true, ..Policy::default() };
        let client =
            Requester { principal: &principal, address: self.host.unwrap_or(Ipv4Addr::UNSPECIFIED.into()) };
        let (reason, acl) = reason_of(policy.decide(
            &index,
            client,
            self.operation.into(),
            (resource.kind.into(), &resource.name),
        ));
        let acl = grouped(acls.iter().find(|it| Some(borrowed(it)) == acl).cloned()).pop();
        let is_own = |acl: &&AclBinding| acl.entry.principal == principal || acl.entry.principal == "User:*";
        let depends_on_host =
            self.host.is_none() && acls.iter().filter(is_own).any(|acl| acl.entry.host != "*");
        let mut caveats = caveats(reason, depends_on_host);
        if REGISTRY.contains(&(resource.kind, &resource.name)) && reason != AccessReason::DeniedByAcl {
            caveats.push("If the cluster has a Schema Registry, only ACLs with this literal name allow more than describing it.".into());
        }
        AccessDecision {
            allowed: reason == AccessReason::AllowedByAcl,
            reason,
            explanation: self.explain(&principal, reason, acl.as_ref()),
            acl,
            caveats,
        }
    }

    fn explain(&self, principal: &str, reason: AccessReason, acl: Option<&AclSet>) -> String {
        let operation = self.operation;
        let resource = self.resource().in_words();
        let because = match (reason, acl.and_then(|acl| acl.operations.first())) {
            (AccessReason::AllowedByAcl, Some(other)) if *other != operation => {
                format!("an ACL allows {other}, which includes {operation}")
            }
            (AccessReason::AllowedByAcl, _) => "an ACL allows it".into(),
            (AccessReason::DeniedByAcl, _) => "an ACL denies it, which overrides all others".into(),
            (AccessReason::NotAllowed, _) => "no ACL allows it".into(),
            (AccessReason::NoAcls, _) => "the resource has no ACLs".into(),
        };
        let decision = if reason == AccessReason::AllowedByAcl { "allowed" } else { "denied" };
        format!("{principal} is {decision} {operation} on {resource}: {because}.")
    }
}

fn index_of(acls: &[AclBinding]) -> AclIndex {
    let mut index = AclIndex::default();
    for (id, acl) in (0..).zip(acls) {
        index.insert(Uuid::from_halves(0, id), borrowed(acl));
    }
    index
}

fn reason_of(rule: Rule<'_>) -> (AccessReason, Option<Acl<'_>>) {
    match rule {
        Rule::MatchingAcl(acl) if acl.permission == kafka::Permission::Allow => {
            (AccessReason::AllowedByAcl, Some(acl))
        }
        Rule::MatchingAcl(acl) => (AccessReason::DeniedByAcl, Some(acl)),
        Rule::DefaultAllow => (AccessReason::NoAcls, None),
        Rule::DefaultDeny | Rule::SuperUser | Rule::Reserved => (AccessReason::NotAllowed, None),
    }
}

fn caveats(reason: AccessReason, depends_on_host: bool) -> Vec<String> {
    let all = [
        (
            depends_on_host,
            "Some ACLs apply only to certain hosts. Give the client's address to include them.",
        ),
        (
            reason != AccessReason::AllowedByAcl,
            "A principal in super.users may do everything. Brokers do not publish this setting.",
        ),
        (
            reason == AccessReason::NoAcls,
            "With allow.everyone.if.no.acl.found=true, every principal may use a resource without ACLs.",
        ),
    ];
    all.into_iter().filter(|(applies, _)| *applies).map(|(_, text)| text.to_owned()).collect()
}
