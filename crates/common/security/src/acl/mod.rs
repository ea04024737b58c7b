//! Access control lists, and the decisions that follow from them (Kafka: `StandardAuthorizer`).
//!
//! * `codes` – operations and types with their numbers; `binding` – one ACL; `host` – addresses and networks
//! * `index` – all ACLs of a cluster; `patterns` – values by resource pattern
//! * `filter` – selects ACLs for DescribeAcls and DeleteAcls
//! * `policy` – decides what a client may do

mod binding;
mod codes;
mod filter;
mod host;
mod index;
mod patterns;
mod policy;
#[cfg(test)]
mod tests;

pub use binding::{Acl, CLUSTER_NAME, ResourcePattern, WILDCARD};
pub use codes::{Operation, PatternType, Permission, ResourceType};
pub use filter::{AclFilter, PatternFilter};
pub use host::{Hosts, Network, NetworkFault, host_address};
pub use index::AclIndex;
pub use policy::{Policy, Requester, Rule};
