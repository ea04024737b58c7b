//! The flags that name ACLs and resources.

use std::net::IpAddr;

use clap::{ArgGroup, Args};
use klamm_operations::access::acls::{
    AccessQuestion, AclOperation, AclQuery, AclResource, AclSelection, PatternType, Permission, Preset,
    ResourceType,
};

#[derive(Args)]
pub struct SelectionFlags {
    /// User:NAME, or only NAME, or * for every user; may be repeated
    #[arg(long)]
    principal: Vec<String>,
    /// all, read, write, create, delete, alter, describe, describe-configs, alter-configs, ...; separated by commas
    #[arg(long, value_delimiter = ',')]
    operation: Vec<AclOperation>,
    /// The operations of a producer, transactional-producer or consumer; separated by commas
    #[arg(long, value_delimiter = ',')]
    preset: Vec<Preset>,
    /// IP address or network of the clients; may be repeated [default: *]
    #[arg(long)]
    host: Vec<String>,
    #[command(flatten)]
    permission: PermissionFlags,
    #[command(flatten)]
    resources: ResourceFlags,
}

#[derive(Args)]
#[group(multiple = false)]
struct PermissionFlags {
    /// ACLs that allow
    #[arg(long)]
    allow: bool,
    /// ACLs that deny
    #[arg(long)]
    deny: bool,
}

#[derive(Args)]
struct ResourceFlags {
    /// The cluster
    #[arg(long, help_heading = RESOURCES)]
    cluster: bool,
    /// A topic, or * for all
    #[arg(long, help_heading = RESOURCES)]
    topic: Vec<String>,
    /// The topics that begin with this text
    #[arg(long, value_name = "PREFIX", help_heading = RESOURCES)]
    topic_prefix: Vec<String>,
    /// A group, or * for all
    #[arg(long, help_heading = RESOURCES)]
    group: Vec<String>,
    /// The groups that begin with this text
    #[arg(long, value_name = "PREFIX", help_heading = RESOURCES)]
    group_prefix: Vec<String>,
    /// A transactional id, or * for all
    #[arg(long, value_name = "ID", help_heading = RESOURCES)]
    transactional_id: Vec<String>,
    /// The transactional ids that begin with this text
    #[arg(long, value_name = "PREFIX", help_heading = RESOURCES)]
    transactional_id_prefix: Vec<String>,
    /// Any resource, such as delegation-token:literal:ID or user:prefixed:User:app-
    #[arg(long, value_name = "TYPE:PATTERN:NAME", help_heading = RESOURCES)]
    resource: Vec<AclResource>,
}

const RESOURCES: &str = "Resources (may be repeated)";

#[derive(Args)]
pub struct ListFlags {
    /// Words that must all occur in a row
    search: Vec<String>,
    /// Only the ACLs that apply to this principal, including those of User:*
    #[arg(long)]
    principal: Option<String>,
    /// Only the ACLs that name this operation or all
    #[arg(long)]
    operation: Option<AclOperation>,
    #[command(flatten)]
    permission: PermissionFlags,
    #[command(flatten)]
    one: OneResource,
}

#[derive(Args)]
#[command(group(ArgGroup::new("any").required(true).args(["cluster", "topic", "group", "transactional_id", "resource"])))]
pub struct QuestionFlags {
    /// User:NAME, or only NAME
    #[arg(long)]
    principal: String,
    /// read, write, create, delete, alter, describe, describe-configs, alter-configs, ...
    #[arg(long)]
    operation: AclOperation,
    /// IP address of the client; without it, only ACLs for all hosts count
    #[arg(long)]
    host: Option<IpAddr>,
    #[command(flatten)]
    one: OneResource,
}

#[derive(Args)]
#[group(multiple = false)]
struct OneResource {
    /// The ACLs of the cluster
    #[arg(long)]
    cluster: bool,
    /// The ACLs that apply to this topic, also through a prefix or *
    #[arg(long)]
    topic: Option<String>,
    /// The ACLs that apply to this group
    #[arg(long)]
    group: Option<String>,
    /// The ACLs that apply to this transactional id
    #[arg(long, value_name = "ID")]
    transactional_id: Option<String>,
    /// The ACLs that apply to any resource, such as delegation-token:literal:ID
    #[arg(long, value_name = "TYPE:literal:NAME")]
    resource: Option<AclResource>,
}

impl PermissionFlags {
    fn chosen(&self) -> Option<Permission> {
        self.allow.then_some(Permission::Allow).or(self.deny.then_some(Permission::Deny))
    }
}

impl ResourceFlags {
    fn all(self) -> Vec<AclResource> {
        use PatternType::{Literal, Prefixed};
        use ResourceType::{Group, Topic, TransactionalId};
        let named = [
            (Topic, Literal, self.topic),
            (Topic, Prefixed, self.topic_prefix),
            (Group, Literal, self.group),
            (Group, Prefixed, self.group_prefix),
            (TransactionalId, Literal, self.transactional_id),
            (TransactionalId, Prefixed, self.transactional_id_prefix),
        ];
        let named = named.into_iter().flat_map(|(kind, pattern, names)| {
            names.into_iter().map(move |name| AclResource { kind, name, pattern })
        });
        self.cluster.then(AclResource::cluster).into_iter().chain(named).chain(self.resource).collect()
    }
}

impl OneResource {
    fn chosen(self) -> Option<(ResourceType, String)> {
        let other = self.cluster.then(AclResource::cluster).or(self.resource).map(|it| (it.kind, it.name));
        let named = [
            (ResourceType::Topic, self.topic),
            (ResourceType::Group, self.group),
            (ResourceType::TransactionalId, self.transactional_id),
        ];
        named.into_iter().find_map(|(kind, name)| Some((kind, name?))).or(other)
    }
}

impl From<SelectionFlags> for AclSelection {
    fn from(flags: SelectionFlags) -> AclSelection {
        AclSelection {
            principals: flags.principal,
            hosts: flags.host,
            permission: flags.permission.chosen(),
            resources: flags.resources.all(),
            operations: flags.operation,
            presets: flags.preset,
        }
    }
}

impl From<ListFlags> for AclQuery {
    fn from(flags: ListFlags) -> AclQuery {
        let (resource_type, resource_name) = flags.one.chosen().unzip();
        AclQuery {
            search: flags.search.join(" "),
            principal: flags.principal,
            resource_type,
            resource_name,
            operation: flags.operation,
            permission: flags.permission.chosen(),
            ..AclQuery::default()
        }
    }
}

impl From<QuestionFlags> for AccessQuestion {
    fn from(QuestionFlags { principal, operation, host, one }: QuestionFlags) -> AccessQuestion {
        let (resource_type, resource_name) = one.chosen().unwrap_or((ResourceType::Cluster, String::new()));
        AccessQuestion { principal, operation, resource_type, resource_name, host }
    }
}
