//! The sizes of replicas on disk, and of partitions in remote storage.

use std::collections::BTreeMap;
use std::sync::Arc;

use klamm_client_core::admin::log_dirs::{call_log_dirs, replicas_request};
use klamm_client_core::{ClientFault, Cluster, TopicPartition};
use klamm_wire::{DescribeLogDirsRequest, DescribeLogDirsResponse};

use super::ask::{self, Missing};
use super::layout::{Layout, PartitionLayout};
use crate::FaultKind;

#[derive(Default)]
pub struct Sizes {
    /// Bytes by partition and broker.
    replicas: BTreeMap<TopicPartition, BTreeMap<i32, i64>>,
    remote: BTreeMap<TopicPartition, i64>,
    pub missing: Vec<Missing>,
}

impl Sizes {
    /// Asks the live brokers that have these partitions. Those without a leader have no size, because their live
    /// replicas are incomplete.
    pub async fn load(cluster: &Cluster, layout: &Layout, partitions: &[TopicPartition]) -> Sizes {
        let requests = requests(layout, partitions);
        let mut sizes = Sizes::default();
        for (broker, response) in
            ask::each_about(partitions.len(), requests.keys().copied(), |id| ask(cluster, id, &requests[&id]))
                .await
        {
            match response {
                Ok(response) => sizes.add(broker, response),
                Err(fault) if fault.kind == FaultKind::Forbidden => {
                    let fault = fault.with_remedy("The user needs the permission Describe on the cluster.");
                    return Sizes { missing: vec![Missing::new("sizes", fault)], ..Sizes::default() };
                }
                Err(fault) => sizes.missing.push(Missing::new(format!("sizes on broker {broker}"), fault)),
            }
        }
        sizes
    }

    fn add(&mut self, broker: i32, response: DescribeLogDirsResponse) {
        for topic in response.results.into_iter().flat_map(|directory| directory.topics) {
            let name = Arc::<str>::from(topic.name);
            for replica in topic.partitions.into_iter().filter(|replica| !replica.is_future_key) {
                let id = TopicPartition::new(name.clone(), replica.partition_index);
                if replica.klamm_remote_size >= 0 {
                    self.remote.insert(id.clone(), replica.klamm_remote_size);
                }
                self.replicas.entry(id).or_default().insert(broker, replica.partition_size);
            }
        }
    }

    pub fn of_replica(&self, id: &TopicPartition, broker: i32) -> Option<i64> {
        self.replicas.get(id)?.get(&broker).copied()
    }

    /// `None` unless the partition is tiered, and its leader is Klamm.
    pub fn in_remote_storage(&self, id: &TopicPartition) -> Option<i64> {
        self.remote.get(id).copied()
    }

    /// The size of the largest replica.
    pub fn of_partition(&self, id: &TopicPartition) -> Option<i64> {
        self.replicas.get(id)?.values().copied().max()
    }
}

fn requests(layout: &Layout, partitions: &[TopicPartition]) -> BTreeMap<i32, DescribeLogDirsRequest> {
    let mut asked = BTreeMap::<i32, Vec<&TopicPartition>>::new();
    for id in partitions {
        let Ok(PartitionLayout { leader: Some(_), replicas, .. }) = layout.partition(id) else { continue };
        for broker in replicas.iter().filter(|broker| layout.brokers.contains_key(broker)) {
            asked.entry(*broker).or_default().push(id);
        }
    }
    let requests = asked.into_iter().map(|(broker, partitions)| {
        (broker, DescribeLogDirsRequest { klamm_remote: true, ..replicas_request(partitions) })
    });
    requests.collect()
}

async fn ask(
    cluster: &Cluster,
    broker: i32,
    request: &DescribeLogDirsRequest,
) -> Result<DescribeLogDirsResponse, ClientFault> {
    call_log_dirs(&cluster.node(broker).await?, request).await
}
