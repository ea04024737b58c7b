//! Brokers and controllers.

use std::collections::BTreeMap;

use klamm_client_core::admin::nodes::{ClusterDescription, describe_cluster};
use klamm_client_core::{ClientFault, Cluster};
use schemars::JsonSchema;
use serde::Serialize;

use crate::brokers::ask;
use crate::brokers::layout::Layout;
use crate::{Fault, FaultKind, Result};

/// A broker, a controller, or both.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, JsonSchema)]
#[schemars(rename = "Node")]
pub struct ClusterNode {
    pub id: i32,
    pub is_broker: bool,
    /// It is a voter of the quorum. False also if the quorum could not be described.
    pub is_controller: bool,
    /// Host and port of the broker, else of the controller.
    pub address: Option<String>,
    pub rack: Option<String>,
    pub state: NodeState,
    /// Number of partitions that it leads.
    pub leaders: usize,
    /// Number of partitions with a replica on it.
    pub replicas: usize,
    /// Size of its replicas.
    pub size_bytes: Option<u64>,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum NodeState {
    #[default]
    Running,
    /// A broker that does not respond and is not fenced, or a controller that does not fetch from the leader.
    Unreachable,
    /// The controller has taken the broker out of service, because it has stopped or sends no heartbeats.
    Fenced,
}

/// The brokers, including fenced ones if the cluster lists them (Kafka 4.0 and later).
///
/// # Errors
/// No broker responds.
pub async fn registered(cluster: &Cluster) -> Result<ClusterDescription> {
    let describe = || async {
        match describe_cluster(cluster, true).await {
            Err(ClientFault::UnsupportedVersion { .. }) => describe_cluster(cluster, false).await,
            described => described,
        }
    };
    ask::any(cluster, describe).await
}

/// # Errors
/// There is no such broker, or it is fenced.
pub fn unfenced(registered: &[klamm_client_core::Node], id: i32) -> Result<&klamm_client_core::Node> {
    let broker = registered.iter().find(|broker| broker.id == id).ok_or_else(|| no_broker(id))?;
    match broker.is_fenced {
        true => Err(Fault::new(FaultKind::Unavailable, format!("broker {id} is down"))),
        false => Ok(broker),
    }
}

pub fn no_broker(id: i32) -> Fault {
    Fault::not_found(format!("there is no broker {id}"))
        .with_remedy("`klamm cluster describe` shows the nodes.")
}

/// The brokers by id. One that has replicas and is not listed counts as fenced.
pub(super) fn brokers(listed: Vec<klamm_client_core::Node>, layout: &Layout) -> Vec<ClusterNode> {
    let mut nodes: BTreeMap<i32, ClusterNode> =
        listed.into_iter().map(|node| (node.id, broker(node))).collect();
    for partition in layout.topics.values().flat_map(|topic| &topic.partitions) {
        for &id in &partition.replicas {
            let absent =
                || ClusterNode { id, is_broker: true, state: NodeState::Fenced, ..ClusterNode::default() };
            let node = nodes.entry(id).or_insert_with(absent);
            node.replicas += 1;
            node.leaders += usize::from(partition.leader == Some(id));
        }
    }
    nodes.into_values().collect()
}

fn broker(node: klamm_client_core::Node) -> ClusterNode {
    let state = if node.is_fenced { NodeState::Fenced } else { NodeState::Running };
    let address = Some(node.address.to_string());
    ClusterNode { id: node.id, is_broker: true, address, rack: node.rack, state, ..ClusterNode::default() }
}
