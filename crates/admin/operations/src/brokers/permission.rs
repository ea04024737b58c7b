//! Permissions: dry runs of requests that Kafka cannot validate, and remedies for refusals.

use std::fmt::Display;

use klamm_client_core::{ClientFault, Cluster, ErrorCode};
use klamm_security::acl::Operation;
use klamm_wire::metadata::MetadataRequestTopic;
use klamm_wire::{DescribeClusterRequest, MetadataRequest};

use super::ask;
use crate::{Fault, FaultKind, LocalBoxFuture, Result};

/// The broker has not reported the operations.
const UNKNOWN: i32 = i32::MIN;

/// Says what has failed and, if the user lacks it, which permission is needed, such as `Delete on the topic`.
pub fn refusal(fault: impl Into<Fault>, failure: impl Display, permission: &str) -> Fault {
    let fault = fault.into().context(failure);
    match fault.kind {
        FaultKind::Forbidden => fault.with_remedy(format!("The user needs the permission {permission}.")),
        _ => fault,
    }
}

/// # Errors
/// The user lacks Delete on the topic.
pub async fn may_delete(cluster: &Cluster, topic: &str) -> Result<()> {
    may_use(cluster, topic, Operation::Delete).await
}

/// # Errors
/// The user lacks Write on the topic.
pub async fn may_write(cluster: &Cluster, topic: &str) -> Result<()> {
    may_use(cluster, topic, Operation::Write).await
}

fn may_use<'a>(cluster: &'a Cluster, topic: &'a str, needed: Operation) -> LocalBoxFuture<'a, Result<()>> {
    Box::pin(async move {
        let request = MetadataRequest {
            topics: Some(vec![MetadataRequestTopic { name: Some(topic.to_owned()), ..Default::default() }]),
            allow_auto_topic_creation: false,
            include_topic_authorized_operations: true,
            ..MetadataRequest::default()
        };
        let response = ask::any(cluster, || cluster.metadata(&request)).await?;
        let operations = response.topics.first().map_or(UNKNOWN, |topic| topic.topic_authorized_operations);
        check(operations, needed, ErrorCode::TopicAuthorizationFailed)
    })
}

/// # Errors
/// The user lacks Alter on the cluster.
pub async fn may_alter_cluster(cluster: &Cluster) -> Result<()> {
    let request =
        DescribeClusterRequest { include_cluster_authorized_operations: true, ..Default::default() };
    let response = ask::any(cluster, || cluster.send_to_any(&request)).await?;
    check(response.cluster_authorized_operations, Operation::Alter, ErrorCode::ClusterAuthorizationFailed)
}

fn check(operations: i32, needed: Operation, error: ErrorCode) -> Result<()> {
    match operations == UNKNOWN || operations & (1 << needed.code()) != 0 {
        true => Ok(()),
        false => Err(ClientFault::refused(error).into()),
    }
}
