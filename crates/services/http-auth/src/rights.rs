//! The rights of one caller.

use std::net::IpAddr;
use std::sync::Arc;

use klamm_security::acl::{AclIndex, Operation, Policy, Requester, ResourceType};

use crate::options::Broker;

/// A caller, and the ACLs that apply to it.
#[derive(Clone)]
pub struct Rights {
    pub user: String,
    pub address: IpAddr,
    pub source: Source,
}

/// Where the ACLs are.
#[derive(Clone)]
pub enum Source {
    /// There are no ACLs, so everything is allowed.
    None,
    Broker(Arc<dyn Broker>),
    Copy(Policy, Arc<AclIndex>),
}

impl Rights {
    /// Whether the caller may do this to a topic or the cluster.
    pub fn allows(&self, operation: Operation, resource: (ResourceType, &str)) -> bool {
        match &self.source {
            Source::None => true,
            Source::Broker(broker) => broker.allows(&self.user, self.address, operation, resource),
            Source::Copy(policy, acls) => {
                let requester =
                    Requester { principal: &format!("User:{}", self.user), address: self.address };
                policy.decide(acls, requester, operation, resource).allows()
            }
        }
    }
}
