//! One Fetch request, and its response for each partition (Kafka: `AbstractFetch`).

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use klamm_base::codec::Records;
use klamm_base::{TopicPartition, Uuid};
use klamm_wire::fetch::{FetchPartition, FetchTopic, ForgottenTopic, NodeEndpoint, PartitionData};
use klamm_wire::{ApiKey, FetchRequest};

use super::collect::Fetched;
use super::offsets::IsolationLevel;
use super::options::ConsumerOptions;
use super::position::Ends;
use super::session::{self, Plan, Session, Wanted};
use crate::cluster::{ByPartition, Node};
use crate::runtime::clock::millis;
use crate::{Address, ClientFault, Connection};

/// From this version on requests name topics by id.
const FIRST_VERSION_WITH_IDS: i16 = 13;
const FIRST_VERSION_WITH_SESSIONS: i16 = 7;

/// A request before it is sent.
pub struct Fetch {
    pub options: Arc<ConsumerOptions>,
    pub request_timeout: Duration,
    /// The partitions, in the order in which the broker reads them.
    pub partitions: Vec<(TopicPartition, Wanted)>,
}

/// The response for one partition.
pub enum PartitionResponse {
    /// The id is that of the topic; zero if the response names topics.
    Read(Fetched, Ends, Uuid),
    /// Read from this replica instead (KIP-392).
    Nearby(i32),
    /// An error; the response names the new leader (KIP-951).
    Moved { fault: ClientFault, leader: i32, leader_epoch: i32, nodes: Vec<Node> },
}

impl Fetch {
    /// Sends the request. In a session, the response leaves out unchanged partitions.
    ///
    /// # Errors
    /// [`ClientFault`] of the whole request.
    pub async fn run(
        self,
        connection: Connection,
        session: &mut Session,
    ) -> Result<ByPartition<PartitionResponse>, ClientFault> {
        let asked: BTreeMap<TopicPartition, Wanted> = self.partitions.iter().cloned().collect();
        let version_max = if session::has_ids(&asked) { i16::MAX } else { FIRST_VERSION_WITH_IDS - 1 };
        let plan = match connection.ranges().at_least(ApiKey::Fetch, FIRST_VERSION_WITH_SESSIONS) {
            Ok(()) => session.plan(self.partitions),
            Err(_) => Plan::without_session(self.partitions),
        };
        let request = request(&self.options, plan);
        let timeout = self.request_timeout + self.options.fetch_max_wait;
        let response = connection.call_within(&request, version_max, timeout).await;
        let response = response
            .and_then(|(response, _)| ClientFault::check(response.error_code, None).map(|()| response));
        session.answered(response.as_ref().ok().map(|response| response.session_id));
        let response = response?;
        let nodes: Vec<Node> = response.node_endpoints.into_iter().filter_map(node_of).collect();
        let names = asked.iter().map(|(partition, wanted)| (wanted.topic_id, &partition.topic));
        let names: BTreeMap<Uuid, &Arc<str>> = names.collect();
        let mut answers = ByPartition::new();
        for topic in response.responses {
            // A response has either the names of topics or their ids.
            let name = match topic.topic.is_empty() {
                true => names.get(&topic.topic_id).map(|name| Arc::clone(name)),
                false => Some(topic.topic.as_str().into()),
            };
            let Some(name) = name else { continue };
            for data in topic.partitions {
                let partition = TopicPartition::new(name.clone(), data.partition_index);
                answers.insert(partition, read(&self.options, topic.topic_id, data, &nodes));
            }
        }
        Ok(answers)
    }
}

/// A topic is named again for each run of its partitions, as Kafka's consumer does.
pub fn request(options: &ConsumerOptions, plan: Plan) -> FetchRequest {
    let partition = |(partition, wanted): &(TopicPartition, Wanted)| FetchPartition {
        partition: partition.partition,
        current_leader_epoch: wanted.leader_epoch,
        fetch_offset: wanted.offset,
        last_fetched_epoch: -1,
        log_start_offset: -1,
        partition_max_bytes: options.max_partition_fetch_bytes,
        ..FetchPartition::default()
    };
    let topics = plan.named.chunk_by(|one, next| one.0.topic == next.0.topic).map(|run| FetchTopic {
        topic: run[0].0.topic.to_string(),
        topic_id: run[0].1.topic_id,
        partitions: run.iter().map(partition).collect(),
        ..Default::default()
    });
    let forgotten =
        plan.forgotten.chunk_by(|one, next| one.0.topic == next.0.topic).map(|run| ForgottenTopic {
            topic: run[0].0.topic.to_string(),
            topic_id: run[0].1,
            partitions: run.iter().map(|(partition, _)| partition.partition).collect(),
        });
    FetchRequest {
        replica_id: -1,
        max_wait_ms: millis(options.fetch_max_wait),
        min_bytes: options.fetch_min_bytes,
        max_bytes: options.fetch_max_bytes,
        isolation_level: options.isolation_level as i8,
        session_id: plan.session_id,
        session_epoch: plan.session_epoch,
        topics: topics.collect(),
        forgotten_topics_data: forgotten.collect(),
        rack_id: options.rack.clone(),
        ..FetchRequest::default()
    }
}

fn read(
    options: &ConsumerOptions,
    topic_id: Uuid,
    data: PartitionData,
    nodes: &[Node],
) -> Result<PartitionResponse, ClientFault> {
    if let Err(fault) = ClientFault::check(data.error_code, None) {
        let leader = data.current_leader.leader_id;
        let leader_epoch = data.current_leader.leader_epoch;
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
    let (aborted, readable) = match options.isolation_level {
        IsolationLevel::ReadCommitted => {
            (data.aborted_transactions.unwrap_or_default(), data.last_stable_offset)
        }
        IsolationLevel::ReadUncommitted => (Vec::new(), data.high_watermark),
    };
    let ends = Ends { high_watermark: data.high_watermark, readable };
    Ok(PartitionResponse::Read(Fetched { bytes, aborted }, ends, topic_id))
}

fn node_of(node: NodeEndpoint) -> Option<Node> {
    let address = Address { host: node.host, port: u16::try_from(node.port).ok()? };
    Some(Node { id: node.node_id, address, rack: node.rack, is_fenced: false })
}
