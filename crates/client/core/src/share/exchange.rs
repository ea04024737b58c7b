//! ShareFetch and ShareAcknowledge: the requests of a share session, and their responses in one form.

use std::collections::BTreeMap;
use std::time::Duration;

use bytes::Bytes;
use klamm_base::Uuid;
use klamm_base::codec::Records;
use klamm_wire::share_fetch::{AcquiredRecords, FetchPartition, FetchTopic, ForgottenTopic};
use klamm_wire::{ShareAcknowledgeRequest, ShareFetchRequest, share_acknowledge, share_fetch};

use super::acknowledgements::{AcknowledgeType, Acknowledged, OffsetRange, PartitionId};
use super::options::ShareOptions;
use crate::runtime::clock::millis;
use crate::{Address, ClientFault, Connection, Node};

pub enum Request {
    Fetch(ShareFetchRequest),
    Acknowledge(ShareAcknowledgeRequest),
}

/// Builds either kind of request from the fields that both have.
pub struct RequestBuilder<'a> {
    pub options: &'a ShareOptions,
    pub member_id: &'a str,
    pub epoch: i32,
    pub acknowledged: &'a BTreeMap<PartitionId, Acknowledged>,
}

/// A response without an error of the whole request.
#[derive(Default)]
pub struct Response {
    pub lock_duration_ms: i32,
    pub partitions: Vec<PartitionResponse>,
    /// The addresses of new leaders.
    pub nodes: Vec<Node>,
}

pub struct PartitionResponse {
    pub id: PartitionId,
    /// The result of the acknowledgements.
    pub acknowledged: Result<(), ClientFault>,
    /// The acquired ranges of offsets, and the batches with their records.
    pub fetched: Result<(Vec<AcquiredRecords>, Bytes), ClientFault>,
    /// The new leader and its epoch. They are only valid with an error that says that the partition has
    /// moved.
    pub leader_id: i32,
    pub leader_epoch: i32,
}

impl RequestBuilder<'_> {
    /// A fetch that changes the partitions of the session. It must not have renewals.
    pub fn fetch(&self, added: &[PartitionId], forgotten: &[PartitionId]) -> Request {
        let batch = |range: &OffsetRange| share_fetch::AcknowledgementBatch {
            first_offset: range.first,
            last_offset: range.last,
            acknowledge_types: vec![range.kind as i8],
        };
        let mut topics = BTreeMap::<Uuid, Vec<FetchPartition>>::new();
        let only_added = added.iter().filter(|id| !self.acknowledged.contains_key(id));
        for id in self.acknowledged.keys().chain(only_added) {
            let (topic_id, partition_index) = *id;
            let ranges: &[OffsetRange] = match self.acknowledged.get(id) {
                Some(acknowledged) => &acknowledged.ranges,
                None => &[],
            };
            topics.entry(topic_id).or_default().push(FetchPartition {
                partition_index,
                acknowledgement_batches: ranges.iter().map(batch).collect(),
                ..FetchPartition::default()
            });
        }
        let mut forgotten_topics = Vec::<ForgottenTopic>::new();
        for &(topic_id, partition) in forgotten {
            match forgotten_topics.last_mut().filter(|last| last.topic_id == topic_id) {
                Some(last) => last.partitions.push(partition),
                None => forgotten_topics.push(ForgottenTopic { topic_id, partitions: vec![partition] }),
            }
        }
        let max_records = i32::try_from(self.options.max_poll_records).unwrap_or(i32::MAX);
        Request::Fetch(ShareFetchRequest {
            group_id: Some(self.options.group_id.clone()),
            member_id: Some(self.member_id.to_owned()),
            share_session_epoch: self.epoch,
            max_wait_ms: millis(self.options.fetch_max_wait),
            min_bytes: self.options.fetch_min_bytes,
            max_bytes: self.options.fetch_max_bytes,
            max_records,
            batch_size: max_records,
            share_acquire_mode: self.options.acquire_mode as i8,
            is_renew_ack: false,
            topics: topics
                .into_iter()
                .map(|(topic_id, partitions)| FetchTopic { topic_id, partitions })
                .collect(),
            forgotten_topics_data: forgotten_topics,
            klamm_lease: Vec::new(),
        })
    }

    /// A request that only acknowledges records. It may renew locks, and may close the session.
    pub fn acknowledge(&self) -> Request {
        let batch = |range: &OffsetRange| share_acknowledge::AcknowledgementBatch {
            first_offset: range.first,
            last_offset: range.last,
            acknowledge_types: vec![range.kind as i8],
        };
        let mut topics = Vec::<share_acknowledge::AcknowledgeTopic>::new();
        for (&(topic_id, partition_index), acknowledged) in self.acknowledged {
            let acknowledgement_batches = acknowledged.ranges.iter().map(batch).collect();
            let partition = share_acknowledge::AcknowledgePartition {
                partition_index,
                acknowledgement_batches,
                ..Default::default()
            };
            match topics.last_mut().filter(|last| last.topic_id == topic_id) {
                Some(last) => last.partitions.push(partition),
                None => {
                    topics.push(share_acknowledge::AcknowledgeTopic { topic_id, partitions: vec![partition] })
                }
            }
        }
        let mut ranges = self.acknowledged.values().flat_map(|acknowledged| &acknowledged.ranges);
        Request::Acknowledge(ShareAcknowledgeRequest {
            group_id: Some(self.options.group_id.clone()),
            member_id: Some(self.member_id.to_owned()),
            share_session_epoch: self.epoch,
            is_renew_ack: ranges.any(|range| range.kind == AcknowledgeType::Renew),
            topics,
        })
    }
}

impl Request {
    /// # Errors
    /// [`ClientFault`] of the whole request.
    pub async fn send(&self, connection: &Connection) -> Result<Response, ClientFault> {
        match self {
            Request::Fetch(request) => send_fetch(connection, request).await,
            Request::Acknowledge(request) => send_acknowledge(connection, request).await,
        }
    }
}

async fn send_fetch(connection: &Connection, request: &ShareFetchRequest) -> Result<Response, ClientFault> {
    // The broker may wait for records before it responds.
    let timeout = connection.request_timeout() + Duration::from_millis(request.max_wait_ms as u64);
    let (response, _) = connection.call_within(request, i16::MAX, timeout).await?;
    ClientFault::check(response.error_code, response.error_message)?;
    let mut nodes = Vec::new();
    for endpoint in response.node_endpoints {
        nodes.extend(node(endpoint.node_id, endpoint.host, endpoint.port, endpoint.rack));
    }
    let mut partitions = Vec::new();
    for topic in response.responses {
        partitions.extend(topic.partitions.into_iter().map(|data| fetched(topic.topic_id, data)));
    }
    Ok(Response { lock_duration_ms: response.acquisition_lock_timeout_ms, partitions, nodes })
}

async fn send_acknowledge(
    connection: &Connection,
    request: &ShareAcknowledgeRequest,
) -> Result<Response, ClientFault> {
    let response = connection.call(request).await?;
    ClientFault::check(response.error_code, response.error_message)?;
    let mut nodes = Vec::new();
    for endpoint in response.node_endpoints {
        nodes.extend(node(endpoint.node_id, endpoint.host, endpoint.port, endpoint.rack));
    }
    let mut partitions = Vec::new();
    for topic in response.responses {
        partitions.extend(topic.partitions.into_iter().map(|data| PartitionResponse {
            id: (topic.topic_id, data.partition_index),
            acknowledged: ClientFault::check(data.error_code, data.error_message),
            fetched: Ok(Default::default()),
            leader_id: data.current_leader.leader_id,
            leader_epoch: data.current_leader.leader_epoch,
        }));
    }
    Ok(Response { lock_duration_ms: response.acquisition_lock_timeout_ms, partitions, nodes })
}

fn fetched(topic_id: Uuid, data: share_fetch::PartitionData) -> PartitionResponse {
    let bytes = match data.records {
        Records::Bytes(bytes) => bytes,
        _ => Bytes::new(),
    };
    PartitionResponse {
        id: (topic_id, data.partition_index),
        acknowledged: ClientFault::check(data.acknowledge_error_code, data.acknowledge_error_message),
        fetched: ClientFault::check(data.error_code, data.error_message)
            .map(|()| (data.acquired_records, bytes)),
        leader_id: data.current_leader.leader_id,
        leader_epoch: data.current_leader.leader_epoch,
    }
}

/// `None` if the port is invalid.
fn node(id: i32, host: String, port: i32, rack: Option<String>) -> Option<Node> {
    Some(Node { id, address: Address { host, port: u16::try_from(port).ok()? }, rack, is_fenced: false })
}
