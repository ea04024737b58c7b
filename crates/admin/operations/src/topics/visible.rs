//! Brokers learn of a change shortly after the controller has confirmed it. Waiting for them lets the next command or
//! page see the change.

use std::time::Duration;

use klamm_client_core::{ClientFault, Cluster};
use klamm_wire::MetadataRequest;
use klamm_wire::metadata::MetadataRequestTopic;

use crate::brokers::ask;

const PAUSE: Duration = Duration::from_millis(20);

/// Waits, for a short time at most, until each broker reports this number of partitions; 0 for a deleted topic.
pub async fn partitions(cluster: &Cluster, topic: &str, count: usize) {
    let request = &MetadataRequest {
        topics: Some(vec![MetadataRequestTopic { name: Some(topic.to_owned()), ..Default::default() }]),
        allow_auto_topic_creation: false,
        ..MetadataRequest::default()
    };
    let wait = |broker| async move {
        let connection = cluster.node(broker).await?;
        while connection.call(request).await?.topics.iter().any(|topic| topic.partitions.len() != count) {
            tokio::time::sleep(PAUSE).await;
        }
        Ok::<(), ClientFault>(())
    };
    ask::each(cluster.nodes().await.unwrap_or_default().iter().map(|node| node.id), wait).await;
}
