//! A copy of the cluster's ACLs, for a service in a process of its own.

use std::convert::Infallible;
use std::fmt;
use std::sync::Arc;
use std::time::Duration;

use klamm_base::{ErrorCode, Uuid};
use klamm_client_core::admin::acls::{AclBinding, describe_acls};
use klamm_client_core::runtime::RepeatedFaultLog;
use klamm_client_core::{ClientFault, Cluster};
use klamm_security::acl::{Acl, AclFilter, AclIndex, ResourcePattern, ResourceType};
use tokio::sync::watch;

/// Time between two requests for the ACLs.
const INTERVAL: Duration = Duration::from_secs(5);

/// The ACLs as they were last read; `None` if the cluster has no authorizer.
type Copied = Result<Option<Arc<AclIndex>>, AclFault>;

/// Why there is no copy of the ACLs.
#[derive(Clone)]
pub enum AclFault {
    /// The fault, and the name of the service.
    Refused(ClientFault, &'static str),
    TimedOut,
}

impl fmt::Display for AclFault {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            AclFault::Refused(fault, service) => {
                write!(f, "cannot read the ACLs: {fault}; allow the {service} Describe on the cluster")
            }
            AclFault::TimedOut => f.write_str("the ACLs were not read in time"),
        }
    }
}

/// The copy of the ACLs, which is empty until the first response. While the cluster cannot be reached, the last ACLs apply.
#[derive(Default)]
pub struct Acls(watch::Sender<Option<Copied>>);

impl Acls {
    pub async fn follow(&self, cluster: &Cluster, service: &'static str) -> Infallible {
        let mut fault_log = RepeatedFaultLog::default();
        loop {
            match read(cluster).await {
                Ok(acls) => {
                    fault_log.end();
                    self.0.send_replace(Some(Ok(acls)));
                }
                Err(fault) if fault.is_retriable() => {
                    fault_log.report(format!("cannot read the ACLs: {fault}"), false)
                }
                Err(fault) => {
                    let fault = AclFault::Refused(fault, service);
                    fault_log.report(fault.to_string(), true);
                    self.0.send_replace(Some(Err(fault)));
                }
            }
            tokio::time::sleep(INTERVAL).await;
        }
    }

    pub async fn current(&self, limit: Duration) -> Copied {
        let mut receiver = self.0.subscribe();
        let copied = tokio::time::timeout(limit, receiver.wait_for(Option::is_some)).await;
        let copied = copied.ok().and_then(|copied| copied.ok()?.clone());
        copied.unwrap_or(Err(AclFault::TimedOut))
    }
}

async fn read(cluster: &Cluster) -> Result<Option<Arc<AclIndex>>, ClientFault> {
    let mut bindings = Vec::new();
    for resource_type in [ResourceType::Topic, ResourceType::Cluster] {
        let filter = AclFilter { resource_type: Some(resource_type), ..AclFilter::default() };
        match describe_acls(cluster, &filter).await {
            Err(fault) if fault.error_code() == Some(ErrorCode::SecurityDisabled) => return Ok(None),
            described => bindings.extend(described?),
        }
    }
    let mut index = AclIndex::default();
    for (number, AclBinding { pattern, entry }) in (0..).zip(&bindings) {
        let pattern = ResourcePattern {
            resource_type: pattern.resource_type,
            pattern_type: pattern.pattern_type,
            name: &pattern.name,
        };
        let principal = &*entry.principal;
        let host = &*entry.host;
        let operation = entry.operation;
        let permission = entry.permission;
        index.insert(Uuid::from_halves(0, number), Acl { pattern, principal, host, operation, permission });
    }
    Ok(Some(Arc::new(index)))
}
