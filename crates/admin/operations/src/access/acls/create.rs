//! Creates ACLs. Refuses those that the cluster would store although they match nothing.

use std::collections::BTreeSet;

use klamm_client_core::Cluster;
use klamm_client_core::admin::acls::{
    self, AclBinding, AclEntry, AclFilter, Operation, PatternFilter, ResourcePattern,
};
use klamm_security::acl::{Network, host_address};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::list::matching;
use super::selection::AclSelection;
use super::set::{AclSet, grouped};
use super::terms::{AclResource, PatternType, ResourceType};
use crate::access::rights::{check_alter, needing};
use crate::access::visible;
use crate::{Change, CommandLine, Fault, LocalBoxFuture, Mode, Result};

const FAILURE: &str = "cannot create the ACLs";

#[derive(Clone, Debug, PartialEq, Eq, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct CreateAcls {
    pub acls: AclSelection,
}

#[derive(Debug, Serialize, JsonSchema)]
pub struct CreatedAcls {
    pub created: Vec<AclSet>,
    /// The ACLs that the cluster already had.
    pub existing: Vec<AclSet>,
}

impl Change for CreateAcls {
    type Outcome = CreatedAcls;

    fn command(&self) -> CommandLine {
        self.acls.command("acl create")
    }

    fn run<'a>(&'a self, cluster: &'a Cluster, mode: Mode) -> LocalBoxFuture<'a, Result<CreatedAcls>> {
        Box::pin(async move {
            let selection = self.checked()?;
            let filters = selection.filters()?;
            check_alter(cluster, FAILURE).await?;
            let existing = matching(cluster, &filters).await?;
            let wanted: BTreeSet<AclBinding> = filters.iter().filter_map(binding).collect();
            if !mode.is_dry_run() {
                // Includes the existing ones, because the broker may not know of a deletion yet.
                create(cluster, &Vec::from_iter(wanted.iter().cloned())).await?;
                visible::until(async || Ok(matching(cluster, &filters).await? == wanted)).await;
            }
            Ok(CreatedAcls {
                created: grouped(wanted.difference(&existing).cloned()),
                existing: grouped(existing),
            })
        })
    }
}

impl CreateAcls {
    /// The selection in the spelling that matches clients.
    pub(super) fn checked(&self) -> Result<AclSelection> {
        let mut acls = self.acls.clone();
        acls.principals.iter_mut().for_each(|principal| *principal = principal.trim().to_owned());
        let mut acls = acls.with_full_principals()?.completed()?;
        acls.principals.iter().try_for_each(|principal| check_principal(principal))?;
        acls.hosts = acls.hosts.iter().map(|text| host(text.trim())).collect::<Result<_>>()?;
        for resource in &acls.resources {
            check_name(resource)?;
            acls.operations.iter().try_for_each(|operation| resource.kind.check(*operation))?;
        }
        Ok(acls)
    }
}

async fn create(cluster: &Cluster, acls: &[AclBinding]) -> Result<()> {
    let results = acls::create_acls(cluster, acls).await.map_err(needing(Operation::Alter, FAILURE))?;
    let failure = match results.iter().filter(|result| result.is_ok()).count() {
        0 => FAILURE.to_owned(),
        count => format!("only {count} of {} ACLs were created", acls.len()),
    };
    results.into_iter().try_for_each(|result| result.map_err(needing(Operation::Alter, &failure)))
}

/// The ACL of a filter that has all fields.
pub(super) fn binding(filter: &AclFilter<'_>) -> Option<AclBinding> {
    let PatternFilter::Exactly(pattern_type) = filter.pattern else { return None };
    Some(AclBinding {
        pattern: ResourcePattern {
            resource_type: filter.resource_type?,
            name: filter.name?.into(),
            pattern_type,
        },
        entry: AclEntry {
            principal: filter.principal?.into(),
            host: filter.host?.into(),
            operation: filter.operation?,
            permission: filter.permission?,
        },
    })
}

fn check_principal(principal: &str) -> Result<()> {
    let (kind, name) = principal.split_once(':').unwrap_or_default();
    let is_misspelled = kind != "User" && kind.eq_ignore_ascii_case("user");
    if is_misspelled || kind.is_empty() || kind.contains('=') || name.is_empty() || name.starts_with(' ') {
        let fault = Fault::invalid(format!("no client has the principal '{principal}'"));
        return Err(fault.with_remedy("Write it as User:NAME."));
    }
    Ok(())
}

/// Brokers compare addresses as text.
fn host(text: &str) -> Result<String> {
    if let Ok(address) = text.trim_matches(['[', ']']).parse() {
        return Ok(host_address(address));
    }
    if text == "*" || Network::parse(text).is_ok() {
        return Ok(text.to_owned());
    }
    let fault = Fault::invalid(format!("the host '{text}' would match no client"));
    Err(fault.with_remedy("Give an IP address, a network such as 10.1.0.0/16, or *."))
}

fn check_name(resource: &AclResource) -> Result<()> {
    let AclResource { kind, name, pattern } = resource;
    let is_all = *pattern == PatternType::Literal && name == "*";
    let is_of_topic = |letter: char| letter.is_ascii_alphanumeric() || "._-".contains(letter);
    let (cause, remedy) = match kind {
        ResourceType::Cluster if *resource != AclResource::cluster() => {
            ("is not that of the cluster", "Use the literal name kafka-cluster.")
        }
        _ if is_all => return Ok(()),
        _ if name.ends_with('*') => {
            ("is not a wildcard", "Use a prefix without *, or the literal name * for all.")
        }
        ResourceType::Topic if !name.chars().all(is_of_topic) => {
            ("matches no topic", "Names of topics have only letters, digits, '.', '_' and '-'.")
        }
        _ => return Ok(()),
    };
    Err(Fault::invalid(format!("the name '{name}' {cause}")).with_remedy(remedy))
}
