//! The ACLs that a change names: every combination of its principals, hosts, resources and operations.

use std::collections::BTreeSet;

use klamm_client_core::admin::acls::{AclFilter, PatternFilter};
use schemars::JsonSchema;
use serde::Deserialize;

use super::terms::{AclOperation, AclResource, PatternType, Permission, ResourceType, principal};
use crate::words::words;
use crate::{CommandLine, Fault, Result};

/// Maximum number of ACLs in one change, as in one request to a controller.
const ACLS_MAX: usize = 10_000;

words! {
    /// The operations that a kind of client needs, as in `kafka-acls`.
    Preset {
        Producer = "producer",
        TransactionalProducer = "transactional_producer",
        Consumer = "consumer",
    }
}

impl Preset {
    fn needs(self) -> &'static [(ResourceType, &'static [AclOperation])] {
        use AclOperation::{Create, Describe, Read, Write};
        use ResourceType::{Group, Topic, TransactionalId};
        match self {
            Preset::Producer => &[(Topic, &[Write, Describe, Create])],
            Preset::TransactionalProducer => {
                &[(Topic, &[Write, Describe, Create]), (TransactionalId, &[Write, Describe])]
            }
            Preset::Consumer => &[(Topic, &[Read, Describe]), (Group, &[Read])],
        }
    }
}

/// Every combination of these principals, hosts, resources and operations.
#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct AclSelection {
    /// Such as `User:alice`, or only `alice`. `*` is every user.
    pub principals: Vec<String>,
    /// Addresses or networks. The default is `*`.
    pub hosts: Vec<String>,
    /// The default is `allow`.
    pub permission: Option<Permission>,
    pub resources: Vec<AclResource>,
    pub operations: Vec<AclOperation>,
    /// Each adds the operations that such a client needs.
    pub presets: Vec<Preset>,
}

impl AclSelection {
    /// Adds the type to each principal, which [`AclSelection::filters`] needs.
    pub(super) fn with_full_principals(&self) -> Result<AclSelection> {
        let names = self.resources.iter().map(|resource| &resource.name);
        if self.principals.iter().chain(&self.hosts).chain(names).any(|text| text.trim().is_empty()) {
            return Err(Fault::invalid("a principal, a host or the name of a resource is empty"));
        }
        Ok(AclSelection {
            principals: self.principals.iter().map(|text| principal(text)).collect(),
            ..self.clone()
        })
    }

    /// Adds the defaults, so that each filter is one ACL.
    pub(super) fn completed(mut self) -> Result<AclSelection> {
        let missing = |what: &str| Err(Fault::invalid(format!("no {what} is given")));
        if self.principals.is_empty() {
            return missing("principal");
        }
        if self.resources.is_empty() {
            return missing("resource");
        }
        if self.operations.is_empty() && self.presets.is_empty() {
            return missing("operation or preset");
        }
        self.hosts.extend(self.hosts.is_empty().then(|| "*".to_owned()));
        self.permission.get_or_insert(Permission::Allow);
        Ok(self)
    }

    /// One filter for each combination. A field without values matches every value.
    pub(super) fn filters(&self) -> Result<Vec<AclFilter<'_>>> {
        let targets = self.targets()?;
        let principals = or_any(&self.principals);
        let hosts = or_any(&self.hosts);
        if targets.len().saturating_mul(principals.len()).saturating_mul(hosts.len()) > ACLS_MAX {
            return Err(Fault::invalid(format!("one change can have at most {ACLS_MAX} ACLs")));
        }
        let clients =
            principals.iter().flat_map(|principal| hosts.iter().map(move |host| (*principal, *host)));
        let filters = clients.flat_map(|(principal, host)| {
            targets.iter().map(move |&(resource, operation)| AclFilter {
                resource_type: resource.map(|it| it.kind.into()),
                name: resource.map(|it| it.name.as_str()),
                pattern: resource.map_or(PatternFilter::Any, |it| PatternFilter::Exactly(it.pattern.into())),
                principal: principal.map(String::as_str),
                host: host.map(String::as_str),
                operation: operation.map(Into::into),
                permission: self.permission.map(Into::into),
            })
        });
        Ok(filters.collect())
    }

    /// Each resource with each of its operations.
    fn targets(&self) -> Result<Vec<(Option<&AclResource>, Option<AclOperation>)>> {
        self.check_presets()?;
        let mut targets = Vec::new();
        let named: BTreeSet<_> = self.operations.iter().collect();
        let presets: BTreeSet<_> = self.presets.iter().collect();
        for resource in or_any(&self.resources) {
            let needs = presets.iter().flat_map(|preset| preset.needs());
            let needs = needs.filter(|(kind, _)| resource.is_some_and(|it| it.kind == *kind));
            let operations =
                or_any(needs.flat_map(|(_, operations)| *operations).chain(named.iter().copied()));
            if let Some(resource) = resource.filter(|_| !presets.is_empty() && operations.contains(&None)) {
                return Err(Fault::invalid(format!(
                    "the preset has no operation for {}",
                    resource.in_words()
                )));
            }
            targets.extend(operations.into_iter().map(|operation| (resource, operation.copied())));
        }
        Ok(targets)
    }

    fn check_presets(&self) -> Result<()> {
        let has = |kind: ResourceType| self.resources.iter().any(|resource| resource.kind == kind);
        for preset in &self.presets {
            if let Some((kind, _)) = preset.needs().iter().find(|(kind, _)| !has(*kind)) {
                return Err(Fault::invalid(format!("the preset {preset} needs a {kind}")));
            }
        }
        Ok(())
    }

    pub(super) fn command(&self, command: &'static str) -> CommandLine {
        let line = CommandLine::new(command).option("principal", &self.principals);
        self.resources
            .iter()
            .fold(line, with_resource)
            .option("operation", &self.operations)
            .option("preset", &self.presets)
            .option("host", &self.hosts)
            .flag("allow", self.permission == Some(Permission::Allow))
            .flag("deny", self.permission == Some(Permission::Deny))
    }
}

/// The distinct values, or one `None` if there are none.
fn or_any<T: Ord>(values: impl IntoIterator<Item = T>) -> BTreeSet<Option<T>> {
    let values: BTreeSet<_> = values.into_iter().map(Some).collect();
    if values.is_empty() { BTreeSet::from([None]) } else { values }
}

fn with_resource(line: CommandLine, resource: &AclResource) -> CommandLine {
    use PatternType::{Literal, Prefixed};
    let option = match (resource.kind, resource.pattern) {
        _ if *resource == AclResource::cluster() => return line.flag("cluster", true),
        (ResourceType::Topic, Literal) => "topic",
        (ResourceType::Topic, Prefixed) => "topic-prefix",
        (ResourceType::Group, Literal) => "group",
        (ResourceType::Group, Prefixed) => "group-prefix",
        (ResourceType::TransactionalId, Literal) => "transactional-id",
        (ResourceType::TransactionalId, Prefixed) => "transactional-id-prefix",
        _ => return line.option("resource", [resource]),
    };
    line.option(option, [&resource.name])
}
