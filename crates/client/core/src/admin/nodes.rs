//! The nodes of a cluster, and taking one off its list (Kafka: `KafkaAdminClient.describeCluster`,
//! `unregisterBroker`, `unregisterController`).

use klamm_base::ErrorCode;
use klamm_wire::{
    ApiKey, DescribeClusterRequest, MetadataRequest, UnregisterBrokerRequest, UnregisterControllerRequest,
};

use crate::{Address, ClientFault, Cluster, Node, Role};

/// A cluster: its nodes are brokers or controllers, as one began with one or the other.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ClusterDescription {
    /// `None` when the broker is too old to say.
    pub cluster_id: Option<String>,
    pub controller_id: Option<i32>,
    /// The nodes, sorted by id.
    pub nodes: Vec<Node>,
}

/// First version that shows fenced brokers (KIP-1073).
const FIRST_VERSION_WITH_FENCED: i16 = 2;

/// Describes brokers or controllers; with `include_fenced` also registered brokers that are fenced.
///
/// # Errors
/// [`ClientFault`]; with `include_fenced` UNSUPPORTED_VERSION from clusters that do not support it.
pub async fn describe_cluster(
    cluster: &Cluster,
    include_fenced: bool,
) -> Result<ClusterDescription, ClientFault> {
    const BROKERS: i8 = 1;
    const CONTROLLERS: i8 = 2;
    let any = cluster.retry(|| cluster.any()).await?;
    if include_fenced {
        any.ranges().at_least(ApiKey::DescribeCluster, FIRST_VERSION_WITH_FENCED)?;
    }
    let is_served = any.ranges().version_of(ApiKey::DescribeCluster, i16::MAX).is_ok();
    let role = cluster.options().role;
    if role == Role::Brokers && !is_served {
        return describe_by_metadata(cluster).await;
    }
    let request = DescribeClusterRequest {
        endpoint_type: if role == Role::Brokers { BROKERS } else { CONTROLLERS },
        include_fenced_brokers: include_fenced,
        ..DescribeClusterRequest::default()
    };
    let response = cluster.send_to_any(&request).await?;
    ClientFault::check(response.error_code, response.error_message)?;
    let nodes = response.brokers.into_iter().filter_map(|node| {
        let address = Address { host: node.host, port: u16::try_from(node.port).ok()? };
        Some(Node { id: node.broker_id, address, rack: node.rack, is_fenced: node.is_fenced })
    });
    let mut nodes: Vec<Node> = nodes.collect();
    nodes.sort_by_key(|node| node.id);
    let controller_id = (response.controller_id >= 0).then_some(response.controller_id);
    Ok(ClusterDescription { cluster_id: Some(response.cluster_id), controller_id, nodes })
}

/// Describes the cluster through brokers that do not support DescribeCluster.
async fn describe_by_metadata(cluster: &Cluster) -> Result<ClusterDescription, ClientFault> {
    let nothing = MetadataRequest { topics: Some(Vec::new()), ..MetadataRequest::default() };
    let response = cluster.retry(|| cluster.metadata(&nothing)).await?;
    Ok(ClusterDescription {
        cluster_id: response.cluster_id,
        controller_id: (response.controller_id >= 0).then_some(response.controller_id),
        nodes: cluster.nodes().await?,
    })
}

/// Forgets a broker that will not come back.
///
/// # Errors
/// [`ClientFault`]
pub async fn unregister_broker(cluster: &Cluster, broker_id: i32) -> Result<(), ClientFault> {
    let request = UnregisterBrokerRequest { broker_id };
    let ask = || async {
        let response = cluster.send_to_quorum(&request, |response| response.error_code).await?;
        ClientFault::check(response.error_code, response.error_message)
    };
    retry_timeouts(cluster, ask).await
}

/// Forgets a controller that is no voter any more.
///
/// # Errors
/// [`ClientFault`]
pub async fn unregister_controller(cluster: &Cluster, controller_id: i32) -> Result<(), ClientFault> {
    let request = UnregisterControllerRequest { controller_id };
    let ask = || async {
        let response = cluster.send_to_quorum(&request, |response| response.error_code).await?;
        ClientFault::check(response.error_code, response.error_message)
    };
    retry_timeouts(cluster, ask).await
}

/// Repeats a request after REQUEST_TIMED_OUT, but after no other error in its response.
async fn retry_timeouts<F: Future<Output = Result<(), ClientFault>>>(
    cluster: &Cluster,
    mut ask: impl FnMut() -> F,
) -> Result<(), ClientFault> {
    let attempt = || {
        let asked = ask();
        async move {
            match asked.await {
                Err(ClientFault::Refused { error, message }) if error != ErrorCode::RequestTimedOut => {
                    Ok(Err(ClientFault::Refused { error, message }))
                }
                outcome => outcome.map(Ok),
            }
        }
    };
    cluster.retry(attempt).await?
}
