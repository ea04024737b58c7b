//! What queues, links and tiered storage may do with the replicas of this broker.
//!
//! They find a [`Partition`], and read it or append to it through its methods. They see neither the log directories'
//! work nor the replication, so both can change without them.

use std::sync::Arc;

use bytes::Bytes;
use klamm_base::codec::Records;
use klamm_base::{ErrorCode, TopicIdPartition, Uuid};
use klamm_node_host::Common;
use klamm_node_host::own_requests::{Leader, leader_of, own_context};
use klamm_node_host::peers::{Channel, REQUEST_TIMEOUT_MS};
use klamm_node_host::request::RequestContext;
use klamm_node_host::waiting::gather::Wakes;
use klamm_node_host::waiting::tasks::Boxed;
use klamm_wire::produce::{PartitionProduceData, TopicProduceData};
use klamm_wire::{ApiKey, ProduceRequest};

use super::remote_logs::RemoteLogs;
use crate::ReplicaManager;
use crate::api::produce::{self, Produced};
use crate::partitions::remote::RemoteStorage;
use crate::partitions::{BatchLimits, Directory, Partition};

/// The replicas of this broker, as the features beside the data path see them.
pub struct LocalReplicas {
    pub common: Arc<Common>,
    manager: Arc<ReplicaManager>,
}

impl LocalReplicas {
    pub fn new(manager: Arc<ReplicaManager>) -> LocalReplicas {
        LocalReplicas { common: manager.common.clone(), manager }
    }

    pub fn by_id(&self, topic_id: Uuid, partition: i32) -> Option<Arc<Partition>> {
        self.manager.partitions.by_id(topic_id, partition)
    }

    pub fn by_name(&self, topic: &str, partition: i32) -> Option<Arc<Partition>> {
        self.manager.partitions.by_name(topic, partition)
    }

    pub fn of_topic(&self, topic: &str) -> Vec<Arc<Partition>> {
        self.manager.partitions.of_topic(topic)
    }

    pub fn all(&self) -> Vec<Arc<Partition>> {
        self.manager.partitions.all()
    }

    pub fn batch_limits(&self) -> BatchLimits {
        self.manager.batch_limits
    }

    /// # Errors
    /// The partition is [isolated](crate::replication::isolation), so the client must look for another leader.
    pub fn check_isolation(&self, context: &RequestContext, id: TopicIdPartition) -> Result<(), ErrorCode> {
        self.manager.isolation.check(context, id)
    }

    /// Produces a batch with acks=all, to a leader on this broker or another.
    ///
    /// # Errors
    /// The partition's, or NETWORK_EXCEPTION without a response.
    pub fn produce<'a>(
        &'a self,
        name: &'a str,
        id: TopicIdPartition,
        batch: Bytes,
        channel: Channel,
    ) -> Boxed<'a, Result<(), ErrorCode>> {
        Box::pin(produce_batch(&self.manager, name, id, batch, channel))
    }

    /// `None` without tiered storage.
    pub fn remote(&self) -> Option<&Arc<RemoteStorage>> {
        self.manager.remote.as_ref()
    }

    pub fn remote_logs(&self) -> &RemoteLogs {
        &self.manager.remote_logs
    }

    /// The first log directory that is neither offline nor stalled.
    pub fn working_directory(&self) -> Option<&Arc<Directory>> {
        self.manager.directories.iter().find(|directory| !directory.is_offline() && !directory.is_stalled())
    }

    /// Resumes the replication of a partition that has waited for its remote segments.
    pub fn resume(&self, partition: &Arc<Partition>, wakes: &mut Wakes) {
        let now = self.common.now();
        self.manager.high_watermark_moved(partition, now, wakes);
        self.manager.fetchers.changed(partition.id);
        self.manager.fetch_turn(now);
    }
}

async fn produce_batch(
    replicas: &ReplicaManager,
    name: &str,
    id: TopicIdPartition,
    batch: Bytes,
    channel: Channel,
) -> Result<(), ErrorCode> {
    let partition_data = vec![PartitionProduceData { index: id.partition, records: Records::Bytes(batch) }];
    let topic_data = vec![TopicProduceData { name: name.to_owned(), topic_id: id.topic_id, partition_data }];
    let request = ProduceRequest {
        acks: -1,
        timeout_ms: REQUEST_TIMEOUT_MS as i32 / 2,
        topic_data,
        ..Default::default()
    };
    let response = match leader_of(&replicas.common, id) {
        Leader::Missing => return Err(ErrorCode::LeaderNotAvailable),
        Leader::Elsewhere(peer) => {
            replicas.common.host.peers.call(peer, channel, REQUEST_TIMEOUT_MS, request).await.ok()
        }
        Leader::Here => {
            let context = own_context(&replicas.common, ApiKey::Produce, *produce::API.versions.end());
            match produce::handle(replicas, &context, request).await {
                Produced::Response(response) => Some(response),
                Produced::NoReply | Produced::Failed(_) => None,
            }
        }
    };
    let result = response.and_then(|mut response| response.responses.pop()?.partition_responses.pop());
    match result.map_or(ErrorCode::NetworkException, |result| ErrorCode::from_code(result.error_code)) {
        ErrorCode::None => Ok(()),
        error => Err(error),
    }
}
