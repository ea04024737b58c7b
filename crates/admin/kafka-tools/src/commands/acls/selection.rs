//! The resources and the entries that a command line means.

use std::collections::BTreeSet;
use std::fmt;

use klamm_client_core::admin::acls::{
    AclEntry, AclFilter, CLUSTER_NAME, Operation, PatternFilter, PatternType, Permission, ResourceType,
    operations_of,
};
use klamm_java::java_list;
use klamm_tool_base::cluster::settings::principals;
use klamm_tool_base::command_line::exit::Exit;
use klamm_tool_base::command_line::jopt::{JoptFault, Opt, Options};
use klamm_tool_base::exception::Exception;

use super::options::*;

const LITERAL: PatternFilter = PatternFilter::Exactly(PatternType::Literal);
const THE_CLUSTER: Resources<'_> =
    Resources { resource_type: ResourceType::Cluster, name: CLUSTER_NAME, pattern: LITERAL };

/// Kafka: `ResourcePatternFilter`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Resources<'a> {
    pub resource_type: ResourceType,
    pub name: &'a str,
    pub pattern: PatternFilter,
}

impl<'a> Resources<'a> {
    /// Selects all their ACLs, or those that equal `entry`.
    pub fn filter(self, entry: Option<&'a AclEntry>) -> AclFilter<'a> {
        AclFilter {
            resource_type: Some(self.resource_type),
            name: Some(self.name),
            pattern: self.pattern,
            principal: entry.map(|entry| &*entry.principal),
            host: entry.map(|entry| &*entry.host),
            operation: entry.map(|entry| entry.operation),
            permission: entry.map(|entry| entry.permission),
        }
    }
}

impl fmt::Display for Resources<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let resource_type = self.resource_type.name();
        let pattern = pattern_name(self.pattern);
        write!(f, "ResourcePattern(resourceType={resource_type}, name={}, patternType={pattern})", self.name)
    }
}

pub fn pattern_name(pattern: PatternFilter) -> &'static str {
    match pattern {
        PatternFilter::Any => "ANY",
        PatternFilter::Match => "MATCH",
        PatternFilter::Exactly(pattern_type) => pattern_type.name(),
    }
}

pub fn pattern(options: &Options) -> Result<PatternFilter, JoptFault> {
    let text = options.value(&PATTERN_TYPE)?.unwrap_or_default();
    let all =
        [PatternFilter::Any, PatternFilter::Match, LITERAL, PatternFilter::Exactly(PatternType::Prefixed)];
    let found = all.into_iter().find(|pattern| pattern_name(*pattern).eq_ignore_ascii_case(text));
    found.ok_or_else(|| JoptFault::Unreadable { option: PATTERN_TYPE.name, value: text.to_owned() })
}

/// The resources that the options name, each once.
pub fn resources(options: &Options) -> Result<Vec<Resources<'_>>, Exit> {
    let pattern = pattern(options)?;
    let mut found = Vec::new();
    for (option, resource_type) in [
        (&TOPIC, ResourceType::Topic),
        (&GROUP, ResourceType::Group),
        (&TRANSACTIONAL_ID, ResourceType::TransactionalId),
        (&DELEGATION_TOKEN, ResourceType::DelegationToken),
        (&USER_PRINCIPAL, ResourceType::User),
    ] {
        // Kafka keeps the spaces around transactional ids.
        let keeps_spaces = resource_type == ResourceType::TransactionalId;
        let names =
            options.values(option).into_iter().map(|name| if keeps_spaces { name } else { name.trim() });
        let names: BTreeSet<&str> = names.collect();
        found.extend(names.into_iter().map(|name| Resources { resource_type, name, pattern }));
    }
    if pattern == LITERAL && options.has(&CLUSTER) {
        found.push(THE_CLUSTER);
    }
    Ok(found)
}

/// The entries to add or remove for each resource. There are none if the options name no principal.
pub fn entries(options: &Options) -> Result<Vec<(Resources<'_>, BTreeSet<AclEntry>)>, Exit> {
    let mut resources = resources(options)?;
    if options.has(&IDEMPOTENT) && !resources.contains(&THE_CLUSTER) {
        resources.push(THE_CLUSTER);
    }
    if resources.is_empty() {
        return Err(Exit::usage(
            "You must provide at least one resource: --topic <topic> or --cluster or --group <group> or \
             --delegation-token <Delegation Token ID>",
        ));
    }
    let mut selected = Vec::new();
    for resource in resources {
        let operations = match options.has(&PRODUCER) || options.has(&CONSUMER) {
            true => operations_of_roles(options, resource.resource_type),
            false => options.values(&OPERATION).into_iter().map(operation).collect::<Result<_, _>>()?,
        };
        if operations.is_empty() {
            continue;
        }
        let mut entries = granted(options, Permission::Allow, &operations)?;
        entries.append(&mut granted(options, Permission::Deny, &operations)?);
        check_operations(resource.resource_type, &entries)?;
        selected.push((resource, entries));
    }
    Ok(selected)
}

fn operations_of_roles(options: &Options, resource_type: ResourceType) -> Vec<Operation> {
    use Operation::{Create, Describe, IdempotentWrite, Read, Write};
    let roles: [(&Opt, ResourceType, &[Operation]); 5] = [
        (&PRODUCER, ResourceType::Topic, &[Write, Describe, Create]),
        (&PRODUCER, ResourceType::TransactionalId, &[Write, Describe]),
        (&IDEMPOTENT, ResourceType::Cluster, &[IdempotentWrite]),
        (&CONSUMER, ResourceType::Topic, &[Read, Describe]),
        (&CONSUMER, ResourceType::Group, &[Read]),
    ];
    let roles = roles.into_iter().filter(|(role, of, _)| options.has(role) && *of == resource_type);
    roles.flat_map(|(_, _, operations)| operations).copied().collect()
}

/// `DescribeConfigs` in any case, without an underscore.
fn operation(text: &str) -> Result<Operation, Exception> {
    let text = text.trim();
    if text.eq_ignore_ascii_case("any") {
        return Err(Exception::illegal_argument("operation must not be ANY"));
    }
    let mut all = (0..=i8::MAX).filter_map(Operation::from_code);
    let found = all.find(|operation| operation.name().replace('_', "").eq_ignore_ascii_case(text));
    Ok(found.unwrap_or(Operation::Unknown))
}

/// Every combination of the principals and hosts of this permission with the operations.
fn granted(
    options: &Options,
    permission: Permission,
    operations: &[Operation],
) -> Result<BTreeSet<AclEntry>, Exit> {
    let (who, whence) = match permission {
        Permission::Allow => (&ALLOW_PRINCIPAL, &ALLOW_HOST),
        Permission::Deny => (&DENY_PRINCIPAL, &DENY_HOST),
    };
    let hosts = if options.has(whence) { options.values(whence) } else { vec!["*"] };
    let mut entries = BTreeSet::new();
    for principal in principals(options, who)? {
        for host in &hosts {
            entries.extend(operations.iter().map(|&operation| AclEntry {
                principal: principal.to_string(),
                host: host.trim().to_owned(),
                operation,
                permission,
            }));
        }
    }
    Ok(entries)
}

fn check_operations(resource_type: ResourceType, entries: &BTreeSet<AclEntry>) -> Result<(), Exit> {
    let supported = operations_of(resource_type);
    if entries.iter().all(|entry| supported.contains(&entry.operation)) {
        return Ok(());
    }
    let names = java_list(supported.iter().map(|operation| operation.name()));
    Err(Exit::usage(format!("ResourceType {} only supports operations {names}", resource_type.name())))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Type of each resource, with the operations of its entries.
    fn selected(line: &str) -> Result<Vec<String>, Exit> {
        let options = PARSER.parse(&line.split(' ').map(str::to_owned).collect::<Vec<_>>())?;
        let shown = |(resource, entries): (Resources<'_>, BTreeSet<AclEntry>)| {
            let operations = java_list(entries.iter().map(|entry| entry.operation.name()));
            format!("{} {operations}", resource.resource_type.name())
        };
        Ok(entries(&options)?.into_iter().map(shown).collect())
    }

    #[test]
    fn roles_imply_operations_and_leave_other_resources_alone() {
        let line = "--allow-principal User:a --topic t --group g --transactional-id x --cluster --producer";
        let of_producer = ["TOPIC [WRITE, CREATE, DESCRIBE]", "TRANSACTIONAL_ID [WRITE, DESCRIBE]"];
        assert_eq!(selected(line).expect("valid"), of_producer);
        let of_both = [
            "TOPIC [READ, WRITE, CREATE, DESCRIBE]",
            "GROUP [READ]",
            of_producer[1],
            "CLUSTER [IDEMPOTENT_WRITE]",
        ];
        assert_eq!(selected(&format!("{line} --consumer --idempotent")).expect("valid"), of_both);
    }

    #[test]
    fn operations_must_suit_the_resource() {
        let line = "--deny-principal User:a --group g --operation";
        assert_eq!(
            selected(&format!("{line} describeCONFIGS")).expect("valid"),
            ["GROUP [DESCRIBE_CONFIGS]"]
        );
        for wrong in ["Write", "DESCRIBE_CONFIGS", "x"] {
            let refused = selected(&format!("{line} {wrong}"));
            assert!(
                matches!(&refused, Err(Exit::Usage(text)) if text.starts_with("ResourceType GROUP only")),
                "{wrong}"
            );
        }
    }
}
