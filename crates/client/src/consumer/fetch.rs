//! One Fetch request, and its response as records (Kafka: `AbstractFetch`).

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use klamm_base::codec::Records;
use klamm_base::{TopicPartition, Uuid};
use klamm_wire::FetchRequest;
use klamm_wire::fetch::{FetchPartition, FetchTopic, NodeEndpoint, PartitionData};

use super::collect::{Read, read_batches};
use super::position::Leader;
use super::{ConsumerOptions, IsolationLevel};
use crate::cluster::{ByPartition, Node};
use crate::{Address, ClientFault, Connection};

/// From this version on requests name topics by id.
const FIRST_VERSION_WITH_IDS: i16 = 13;

/// A request under construction.
pub struct Fetch {
    options: Arc<ConsumerOptions>,
    request_timeout: Duration,
    partitions: BTreeMap<TopicPartition, Asked>,
    /// The partitions in the order in which the broker reads them.
    order: Vec<TopicPartition>,
}

struct Asked {
    topic_id: Uuid,
    leader_epoch: i32,
    offset: i64,
}

/// The response for one partition.
pub enum PartitionResponse {
    Read(Read),
    /// Read from this replica instead (KIP-392).
    Nearby(i32),
    /// An error; the response names the new leader (KIP-951).
    Moved {
        fault: ClientFault,
        leader: i32,
        leader_epoch: i32,
        nodes: Vec<Node>,
    },
}

impl Fetch {
    pub fn new(options: Arc<ConsumerOptions>, request_timeout: Duration) -> Fetch {
        Fetch { options, request_timeout, partitions: BTreeMap::new(), order: Vec::new() }
    }

    pub fn add(&mut self, partition: TopicPartition, leader: Leader, offset: i64) {
        let Leader { topic_id, epoch: leader_epoch, .. } = leader;
        self.order.push(partition.clone());
        self.partitions.insert(partition, Asked { topic_id, leader_epoch, offset });
    }

    /// # Errors
    /// [`ClientFault`] of the whole request.
    pub async fn run(self, connection: Connection) -> Result<ByPartition<PartitionResponse>, ClientFault> {
        let has_ids = self.partitions.values().all(|asked| asked.topic_id != Uuid::ZERO);
        let version_max = if has_ids { i16::MAX } else { FIRST_VERSION_WITH_IDS - 1 };
        let timeout = self.request_timeout + self.options.fetch_max_wait;
        let (response, _) = connection.call_within(&self.request(), version_max, timeout).await?;
        ClientFault::check(response.error_code, None)?;
        let nodes: Vec<Node> = response.node_endpoints.into_iter().filter_map(node_of).collect();
        let names =
            self.partitions.iter().map(|(partition, asked)| (asked.topic_id, partition.topic.clone()));
        let names: BTreeMap<Uuid, Arc<str>> = names.collect();
        let mut answers = BTreeMap::new();
        for topic in response.responses {
            // A response has either the names of topics or their ids.
            let name = match topic.topic.is_empty() {
                true => names.get(&topic.topic_id).cloned(),
                false => Some(topic.topic.as_str().into()),
            };
            let Some(name) = name else { continue };
            for data in topic.partitions {
                let partition = TopicPartition::new(name.clone(), data.partition_index);
                if let Some(asked) = self.partitions.get(&partition) {
                    let answer = self.read(&partition, asked.offset, data, &nodes);
                    answers.insert(partition, answer);
                }
            }
        }
        Ok(answers)
    }

    /// A topic is named again for each run of its partitions, as Kafka's consumer does.
    fn request(&self) -> FetchRequest {
        let mut topics: Vec<FetchTopic> = Vec::new();
        for partition in &self.order {
            let Some(asked) = self.partitions.get(partition) else { continue };
            let wanted = FetchPartition {
                partition: partition.partition,
                current_leader_epoch: asked.leader_epoch,
                fetch_offset: asked.offset,
                last_fetched_epoch: -1,
                log_start_offset: -1,
                partition_max_bytes: self.options.max_partition_fetch_bytes,
                ..FetchPartition::default()
            };
            match topics.last_mut().filter(|last| *last.topic == *partition.topic) {
                Some(last) => last.partitions.push(wanted),
                None => topics.push(FetchTopic {
                    topic: partition.topic.to_string(),
                    topic_id: asked.topic_id,
                    partitions: vec![wanted],
                }),
            }
        }
        FetchRequest {
            replica_id: -1,
            max_wait_ms: millis(self.options.fetch_max_wait),
            min_bytes: self.options.fetch_min_bytes,
            max_bytes: self.options.fetch_max_bytes,
            isolation_level: self.options.isolation_level as i8,
            session_id: 0,
            session_epoch: -1,
            topics,
            rack_id: self.options.rack.clone(),
            ..FetchRequest::default()
        }
    }

    fn read(
        &self,
        partition: &TopicPartition,
        offset: i64,
        data: PartitionData,
        nodes: &[Node],
    ) -> Result<PartitionResponse, ClientFault> {
        if let Err(fault) = ClientFault::check(data.error_code, None) {
            let (leader, leader_epoch) = (data.current_leader.leader_id, data.current_leader.leader_epoch);
            return match leader >= 0 && leader_epoch >= 0 {
                true => Ok(PartitionResponse::Moved { fault, leader, leader_epoch, nodes: nodes.to_vec() }),
                false => Err(fault),
            };
        }
        if data.preferred_read_replica >= 0 {
            return Ok(PartitionResponse::Nearby(data.preferred_read_replica));
        }
        let bytes = match data.records {
            Records::Bytes(bytes) => bytes,
            _ => Bytes::new(),
        };
        let aborted = match self.options.isolation_level {
            IsolationLevel::ReadCommitted => data.aborted_transactions.unwrap_or_default(),
            IsolationLevel::ReadUncommitted => Vec::new(),
        };
        read_batches(partition, offset, &bytes, aborted, self.options.check_crcs).map(PartitionResponse::Read)
    }
}

fn node_of(node: NodeEndpoint) -> Option<Node> {
    let address = Address { host: node.host, port: u16::try_from(node.port).ok()? };
    Some(Node { id: node.node_id, address, rack: node.rack, is_fenced: false })
}

fn millis(duration: Duration) -> i32 {
    i32::try_from(duration.as_millis()).unwrap_or(i32::MAX)
}
