//! The user's permissions on the cluster, for data that does not come from a broker's response.

use klamm_client_core::{ClientFault, Cluster};
use klamm_security::acl::Operation;
use klamm_wire::DescribeClusterRequest;

use crate::brokers::ask;
use crate::{Fault, FaultKind, LocalBoxFuture, Result};

/// A bit for each operation. Brokers report none to a user who lacks Describe.
#[derive(Clone, Copy, Debug)]
pub struct Permissions(i32);

impl Permissions {
    /// # Errors
    /// No broker responds.
    pub fn of(cluster: &Cluster) -> LocalBoxFuture<'_, Result<Permissions>> {
        Box::pin(async move {
            let request =
                DescribeClusterRequest { include_cluster_authorized_operations: true, ..Default::default() };
            let response = ask::any(cluster, || cluster.send_to_any(&request)).await?;
            ClientFault::check(response.error_code, response.error_message)?;
            Ok(Permissions(response.cluster_authorized_operations))
        })
    }

    /// # Errors
    /// The user lacks the permission.
    pub fn check(self, operation: Operation, subject: &str) -> Result<()> {
        if self.0 & (1 << operation.code()) != 0 {
            return Ok(());
        }
        let needed = match operation {
            Operation::Describe => "the permission Describe".to_owned(),
            other => format!("the permissions Describe and {}", other.title()),
        };
        let fault = Fault::new(FaultKind::Forbidden, format!("the user may not see {subject}"));
        Err(fault.with_remedy(format!("The user needs {needed} on the cluster.")))
    }
}
