//! The rights on the cluster that the administration of access needs.

use klamm_client_core::admin::acls::Operation;
use klamm_client_core::{ClientFault, Cluster, ErrorCode};
use klamm_wire::DescribeClusterRequest;

use crate::brokers::ask;
use crate::{Fault, FaultKind, Result};

const AUTHORIZER: &str = "org.apache.kafka.metadata.authorizer.StandardAuthorizer";

/// Adds what has failed to a fault, and the remedy if the caller lacks the right to `operation` on the cluster.
pub fn needing<E: Into<Fault>>(operation: Operation, failure: &str) -> impl Fn(E) -> Fault {
    move |fault| match fault.into() {
        fault if fault.kind == FaultKind::Forbidden => {
            let remedy =
                format!("Ask for an ACL that allows you {} on the cluster.", operation.name().to_lowercase());
            Fault { message: format!("{failure}: permission denied"), ..fault }.with_remedy(remedy)
        }
        fault if fault.code == Some(ErrorCode::SecurityDisabled.name()) => {
            let message = "the cluster has no authorizer, so every client may do everything".into();
            Fault { message, ..fault }.with_remedy(format!(
                "Set authorizer.class.name={AUTHORIZER} and super.users on every node. To try ACLs, run klamm dev --secure."
            ))
        }
        fault => fault.context(failure),
    }
}

/// Requests for ACLs and users cannot be validated without effect, so a dry run asks whether the caller has their right.
pub async fn check_alter(cluster: &Cluster, failure: &str) -> Result<()> {
    let request =
        DescribeClusterRequest { include_cluster_authorized_operations: true, ..Default::default() };
    let response =
        ask::any(cluster, || cluster.send_to_any(&request)).await.map_err(|fault| fault.context(failure))?;
    let may_alter = response.cluster_authorized_operations & (1 << Operation::Alter.code()) != 0;
    // After an error the right is unknown, and the change itself finds out.
    if may_alter || response.error_code != 0 {
        return Ok(());
    }
    Err(needing(Operation::Alter, failure)(ClientFault::refused(ErrorCode::ClusterAuthorizationFailed)))
}
