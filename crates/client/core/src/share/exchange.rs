//! ShareFetch and ShareAcknowledge: the requests of a share session, and their responses in one form.

use std::time::Duration;

use bytes::Bytes;
use klamm_base::codec::Records;
use klamm_base::{SortedMap, Uuid};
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

/// What both requests have.
pub struct Common<'a> {
    pub options: &'a ShareOptions,
    pub member_id: &'a str,
    pub epoch: i32,
    pub acknowledged: &'a SortedMap<PartitionId, Acknowledged>,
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
    pub acknowledged: Result<(), ClientFault>,
    pub fetched: Result<(Vec<AcquiredRecords>, Bytes), ClientFault>,
    /// The new leader and its epoch, with an error that says that it has moved.
    pub leader: (i32, i32),
}

impl Common<'_> {
    /// A fetch that changes the partitions of the session. It must not have renewals.
    pub fn fetch(&self, added: &[PartitionId], forgotten: &[PartitionId]) -> Request {
        let batch = |range: &OffsetRange| share_fetch::AcknowledgementBatch {
            first_offset: range.first,
            last_offset: range.last,
            acknowledge_types: vec![range.kind as i8],
        };
        let mut topics = SortedMap::<Uuid, Vec<FetchPartition>>::new();
        for id in
            self.acknowledged.keys().chain(added.iter().filter(|id| !self.acknowledged.contains_key(id)))
        {
            let ranges = self.acknowledged.get(id).map_or(&[][..], |acknowledged| &acknowledged.ranges);
            topics.entry(id.0).or_default().push(FetchPartition {
                partition_index: id.1,
                acknowledgement_batches: ranges.iter().map(batch).collect(),
                ..FetchPartition::default()
            });
        }
        let forgotten = forgotten.chunk_by(|one, next| one.0 == next.0).map(|run| ForgottenTopic {
            topic_id: run[0].0,
            partitions: run.iter().map(|id| id.1).collect(),
        });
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
            forgotten_topics_data: forgotten.collect(),
        })
    }

    pub fn acknowledge(&self) -> Request {
        let batch = |range: &OffsetRange| share_acknowledge::AcknowledgementBatch {
            first_offset: range.first,
            last_offset: range.last,
            acknowledge_types: vec![range.kind as i8],
        };
        let mut topics = Vec::<share_acknowledge::AcknowledgeTopic>::new();
        for (&(topic_id, partition_index), acknowledged) in self.acknowledged {
            let acknowledgement_batches = acknowledged.ranges.iter().map(batch).collect();
            let partition =
                share_acknowledge::AcknowledgePartition { partition_index, acknowledgement_batches };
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
            Request::Fetch(request) => {
                let timeout =
                    connection.request_timeout() + Duration::from_millis(request.max_wait_ms as u64);
                let (response, _) = connection.call_within(request, i16::MAX, timeout).await?;
                ClientFault::check(response.error_code, response.error_message)?;
                let nodes = response.node_endpoints.into_iter();
                let nodes = nodes.filter_map(|it| node(it.node_id, it.host, it.port, it.rack)).collect();
                let mut partitions = Vec::new();
                for topic in response.responses {
                    partitions.extend(topic.partitions.into_iter().map(|data| fetched(topic.topic_id, data)));
                }
                Ok(Response { lock_duration_ms: response.acquisition_lock_timeout_ms, partitions, nodes })
            }
            Request::Acknowledge(request) => {
                let response = connection.call(request).await?;
                ClientFault::check(response.error_code, response.error_message)?;
                let nodes = response.node_endpoints.into_iter();
                let nodes = nodes.filter_map(|it| node(it.node_id, it.host, it.port, it.rack)).collect();
                let mut partitions = Vec::new();
                for topic in response.responses {
                    partitions.extend(topic.partitions.into_iter().map(|data| PartitionResponse {
                        id: (topic.topic_id, data.partition_index),
                        acknowledged: ClientFault::check(data.error_code, data.error_message),
                        fetched: Ok(Default::default()),
                        leader: (data.current_leader.leader_id, data.current_leader.leader_epoch),
                    }));
                }
                Ok(Response { lock_duration_ms: response.acquisition_lock_timeout_ms, partitions, nodes })
            }
        }
    }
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
        leader: (data.current_leader.leader_id, data.current_leader.leader_epoch),
    }
}

fn node(id: i32, host: String, port: i32, rack: Option<String>) -> Option<Node> {
    Some(Node { id, address: Address { host, port: u16::try_from(port).ok()? }, rack, is_fenced: false })
}
