//! The nodes of a cluster.

use klamm_client_core::Role;
use klamm_client_core::admin::nodes;

use super::client::Admin;
use super::outcome::cannot;
use crate::error::{Error, ErrorKind, Result};

/// A broker or a controller.
///
/// ```
/// # async fn example(admin: &klamm_client::Admin) -> klamm_client::Result<()> {
/// for node in admin.describe_cluster().await?.nodes {
///     println!("{} listens on {}:{}", node.id, node.host, node.port);
/// }
/// # Ok(()) }
/// ```
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Node {
    /// Its `node.id`.
    pub id: i32,
    /// The host that it advertises to this client.
    pub host: String,
    /// The port that it advertises to this client.
    pub port: u16,
    /// Its `broker.rack`.
    pub rack: Option<String>,
    /// Whether it is a broker that is registered, but serves no clients.
    pub is_fenced: bool,
}

impl Node {
    pub(super) fn of(node: klamm_client_core::Node) -> Node {
        let klamm_client_core::Node { id, address, rack, is_fenced } = node;
        Node { id, host: address.host, port: address.port, rack, is_fenced }
    }
}

/// A cluster with its nodes.
///
/// ```
/// # async fn example(admin: &klamm_client::Admin) -> klamm_client::Result<()> {
/// println!("cluster {:?}", admin.describe_cluster().await?.id);
/// # Ok(()) }
/// ```
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct ClusterDescription {
    /// The id of the cluster; `None` before Kafka 0.10.1.
    pub id: Option<String>,
    /// The id of the active controller with `bootstrap.controllers`; otherwise that of a broker that forwards requests to it.
    pub controller: Option<i32>,
    /// The brokers, or with `bootstrap.controllers` the controllers, sorted by id.
    pub nodes: Vec<Node>,
}

impl Admin {
    /// Describes the cluster and its nodes, without fenced brokers.
    ///
    /// # Errors
    /// No node responds.
    pub async fn describe_cluster(&self) -> Result<ClusterDescription> {
        let described = nodes::describe_cluster(self.cluster(), false).await;
        let cluster = described.map_err(|fault| cannot("describe the cluster", fault))?;
        let nodes = cluster.nodes.into_iter().map(Node::of).collect();
        Ok(ClusterDescription { id: cluster.cluster_id, controller: cluster.controller_id, nodes })
    }

    /// All registered brokers, including fenced ones, sorted by id.
    ///
    /// # Errors
    /// [`ErrorKind::Unsupported`] before Kafka 4.0, and with `bootstrap.controllers`.
    ///
    /// ```
    /// # async fn example(admin: &klamm_client::Admin) -> klamm_client::Result<()> {
    /// for broker in admin.list_brokers().await?.iter().filter(|broker| broker.is_fenced) {
    ///     println!("broker {} is down", broker.id);
    /// }
    /// # Ok(()) }
    /// ```
    pub async fn list_brokers(&self) -> Result<Vec<Node>> {
        if self.cluster().options().role == Role::Controllers {
            return Err(Error::new(ErrorKind::Unsupported, "cannot list brokers with bootstrap.controllers"));
        }
        let described = nodes::describe_cluster(self.cluster(), true).await;
        Ok(described
            .map_err(|fault| cannot("list brokers", fault))?
            .nodes
            .into_iter()
            .map(Node::of)
            .collect())
    }

    /// Removes the registration of a broker that has stopped for good. Its replicas are not moved.
    ///
    /// # Errors
    /// `BROKER_ID_NOT_REGISTERED`
    pub async fn unregister_broker(&self, id: i32) -> Result<()> {
        let result = nodes::unregister_broker(self.cluster(), id).await;
        result.map_err(|fault| cannot(format_args!("unregister broker {id}"), fault))
    }

    /// Removes the registration of a controller that has stopped for good. It keeps its vote: see
    /// [`remove_voter`](Admin::remove_voter).
    ///
    /// # Errors
    /// `CONTROLLER_ID_NOT_REGISTERED`; `INVALID_REQUEST` for the active controller, and from Klamm for any running voter.
    pub async fn unregister_controller(&self, id: i32) -> Result<()> {
        let result = nodes::unregister_controller(self.cluster(), id).await;
        result.map_err(|fault| cannot(format_args!("unregister controller {id}"), fault))
    }
}
