//! Log directories and the file systems that they are on.

use klamm_client_core::admin::log_dirs::{LogDirDescription, describe_log_dirs};
use klamm_client_core::{Cluster, ErrorCode};
use klamm_wire::{DescribeLogDirsRequest, DescribeLogDirsResponse};
use schemars::JsonSchema;
use serde::Serialize;

use super::forecast::Forecast;
use super::nodes;
use crate::brokers::ask::{self, Missing};
use crate::brokers::layout::Layout;
use crate::{Fault, FaultKind, Result};

/// A log directory of a broker.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, JsonSchema)]
pub struct Directory {
    pub node_id: i32,
    pub path: String,
    /// It has failed, and its replicas are not in use.
    pub is_offline: bool,
    /// It gets no new replicas.
    pub is_cordoned: bool,
    /// Number of replicas in it.
    pub replicas: usize,
    /// Size of these replicas.
    pub size_bytes: u64,
    /// Null if the directory is offline, or the broker is older than Kafka 3.3.
    pub space: Option<Space>,
    /// Only in the console, and only for nodes that have one.
    pub forecast: Option<Forecast>,
}

/// The space of a file system, which other directories and programs may share.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, JsonSchema)]
pub struct Space {
    pub total_bytes: u64,
    pub free_bytes: u64,
}

impl Space {
    /// Rounded down.
    pub fn used_percent(self) -> u64 {
        (self.total_bytes.saturating_sub(self.free_bytes) as f64 * 100.0 / self.total_bytes as f64) as u64
    }
}

impl Directory {
    pub(super) fn of(node_id: i32, described: &LogDirDescription) -> Directory {
        let total = u64::try_from(described.total_bytes).ok().filter(|total| *total > 0);
        let space = total.zip(u64::try_from(described.usable_bytes).ok());
        Directory {
            node_id,
            path: described.path.clone(),
            is_offline: described.error != ErrorCode::None,
            is_cordoned: described.is_cordoned,
            replicas: described.replicas.len(),
            size_bytes: described.replicas.iter().map(|(_, replica)| replica.size.max(0) as u64).sum(),
            space: space.map(|(total_bytes, free_bytes)| Space { total_bytes, free_bytes }),
            forecast: None,
        }
    }
}

#[derive(Clone, Debug, Default, Serialize, JsonSchema)]
pub struct DirectoryList {
    pub directories: Vec<Directory>,
    pub missing: Vec<Missing>,
}

/// The directories of all brokers.
///
/// # Errors
/// No broker has described its directories.
pub async fn list(cluster: &Cluster) -> Result<DirectoryList> {
    let brokers = &nodes::registered(cluster).await?.nodes;
    let ask = |id| async move { describe(cluster, nodes::unfenced(brokers, id)?.id).await };
    let mut list = DirectoryList::default();
    for (id, described) in ask::each(brokers.iter().map(|broker| broker.id), ask).await {
        let described =
            ask::optional(described, format!("the log directories of broker {id}"), &mut list.missing);
        list.directories.extend(described.iter().flatten().map(|directory| Directory::of(id, directory)));
    }
    match list.missing.first().filter(|_| list.directories.is_empty()) {
        Some(first) => Err(first.fault.clone().context("cannot describe the log directories")),
        None => Ok(list),
    }
}

/// Fails at once if the broker refuses connections.
pub(crate) async fn describe(cluster: &Cluster, node_id: i32) -> Result<Vec<LogDirDescription>> {
    cluster.node(node_id).await?;
    describe_log_dirs(cluster, node_id).await.map_err(Fault::from).map_err(|fault| match fault.kind {
        FaultKind::Forbidden => fault.with_remedy("The user needs the permission Describe on the cluster."),
        _ => fault,
    })
}

/// The live brokers that may get no replicas, as far as they respond.
pub(crate) async fn cordoned_brokers(cluster: &Cluster, layout: &Layout) -> Vec<i32> {
    let request = DescribeLogDirsRequest { topics: Some(Vec::new()), ..Default::default() };
    let responses = ask::each(layout.brokers.keys().copied(), |id| cluster.send_to_node(id, &request)).await;
    let is_cordoned = |response: &DescribeLogDirsResponse| {
        let mut online = response.results.iter().filter(|directory| directory.error_code == 0).peekable();
        online.peek().is_some() && online.all(|directory| directory.is_cordoned)
    };
    responses
        .into_iter()
        .filter(|(_, response)| response.as_ref().is_ok_and(is_cordoned))
        .map(|(id, _)| id)
        .collect()
}
