//! DescribeQuorum (key 55), versions 0-2: the leader, voters and observers of the metadata log.
//!
//! | version | adds |
//! |---|---|
//! | 1 | times of the last fetch and of the last complete copy |
//! | 2 | directory ids, messages, the voters' listeners (KIP-853) |
//!
//! A request names only partition 0 of the metadata topic. The times of the leader itself are the current time.
//! A field of Klamm asks for the health of the controllers instead.

use klamm_base::ErrorCode;
use klamm_metadata::controller::ApiError;
use klamm_node_host::access::authorizer::Operation;
use klamm_node_host::api::{Authorization, Cost, Listeners, Owner, Row};
use klamm_node_host::peers::Channel;
use klamm_node_host::request::RequestContext;
use klamm_raft::{Observer, ReplicaKey, VoterNode};
use klamm_wire::describe_quorum::{request, response};
use klamm_wire::{ApiKey, DescribeQuorumRequest, DescribeQuorumResponse};

use crate::MetadataManager;
use crate::raft_client::metadata_log::METADATA_TOPIC;
use crate::raft_client::quorum::QuorumView;

/// `klamm_node` adds the handler, because a private field can give the request another meaning.
pub const ROW: Row<()> = Row {
    key: ApiKey::DescribeQuorum,
    versions: 0..=2,
    owner: Owner::Controller,
    listeners: Listeners::BOTH,
    authorization: Authorization::Cluster(Operation::Describe),
    cost: Cost::Cluster,
    handler: (),
};

/// Maximum number of unknown partitions with their own error; a request with more is refused as a whole.
const REFUSED_MAX: usize = 1_000;

/// Maximum time for the health of another voter. Tools wait 3 s for the whole response.
const HEALTH_TIMEOUT_MS: u32 = 1_000;

/// Responds with the health of this controller, or also of the other voters, instead of the quorum.
pub async fn describe_health(
    metadata: &MetadataManager,
    context: &RequestContext,
    request: &DescribeQuorumRequest,
) -> DescribeQuorumResponse {
    let mut klamm_health = vec![metadata.common.health_report()];
    if request.klamm_health == request::HEALTH_OF_VOTERS {
        let question = DescribeQuorumRequest { topics: Vec::new(), klamm_health: request::OWN_HEALTH };
        let ask = |voter| {
            metadata.common.host.peers.call(voter, Channel::Health, HEALTH_TIMEOUT_MS, question.clone())
        };
        // Tools ask brokers themselves. Other forwarded requests would wait for the timeout of a silent voter.
        let mut voters = metadata.fetching_voters(context.now.wall_ms);
        voters.retain(|id, _| metadata.common.image.get().cluster.broker(*id).is_none());
        let calls: Vec<_> = voters.into_values().map(ask).collect();
        for call in calls {
            klamm_health.extend(call.await.into_iter().flat_map(|response| response.klamm_health));
        }
    }
    DescribeQuorumResponse { klamm_health, ..Default::default() }
}

pub fn handle(
    metadata: &MetadataManager,
    context: &RequestContext,
    request: DescribeQuorumRequest,
) -> DescribeQuorumResponse {
    if !is_metadata_partition(&request.topics) {
        return unknown(&request);
    }
    let quorum = metadata.raft.quorum();
    if quorum.is_leader {
        return describe(&quorum, context.api_version, context.now.wall_ms);
    }
    let partition = failed(
        0,
        ErrorCode::NotLeaderOrFollower,
        "For requests intended only for the leader, this error indicates that the broker is not the current leader. For requests intended for any replica, this error indicates that the broker is not a replica of the topic partition.",
    );
    of_partition(partition, Vec::new())
}

fn is_metadata_partition(topics: &[request::TopicData]) -> bool {
    matches!(topics, [topic] if topic.topic_name == METADATA_TOPIC
        && matches!(topic.partitions[..], [request::PartitionData { partition_index: 0 }]))
}

fn describe(quorum: &QuorumView, version: i16, now_ms: i64) -> DescribeQuorumResponse {
    let voter = |voter: &VoterNode| {
        let follower = quorum.followers.iter().find(|(replica, _)| voter.is_voter(replica));
        let (log_end_offset, last_fetch_timestamp, last_caught_up_timestamp) = match follower {
            _ if voter.key.id == quorum.leader_id => (quorum.log_end.offset, now_ms, now_ms),
            Some((_, follower)) => (follower.end_offset, follower.last_fetch_ms, follower.last_caught_up_ms),
            None => (-1, -1, -1),
        };
        response::ReplicaState {
            replica_id: voter.key.id,
            replica_directory_id: if version >= 2 {
                voter.key.directory_id_or_zero()
            } else {
                Default::default()
            },
            log_end_offset,
            last_fetch_timestamp,
            last_caught_up_timestamp,
        }
    };
    let observer = |(key, observer): &(ReplicaKey, Observer)| response::ReplicaState {
        replica_id: key.id,
        replica_directory_id: if version >= 2 { key.directory_id_or_zero() } else { Default::default() },
        log_end_offset: observer.end_offset,
        last_fetch_timestamp: observer.last_fetch_ms,
        last_caught_up_timestamp: observer.last_caught_up_ms,
    };
    let partition = response::PartitionData {
        observers: quorum.observers.iter().filter(|(_, o)| o.is_active(now_ms)).map(observer).collect(),
        leader_id: quorum.leader_id,
        leader_epoch: quorum.epoch,
        high_watermark: quorum.high_watermark.unwrap_or(-1),
        current_voters: quorum.voters.iter().map(voter).collect(),
        // Without an error, Kafka's message is empty, not null.
        ..failed(0, ErrorCode::None, "")
    };
    let nodes = if version >= 2 { quorum.voters.iter().map(node).collect() } else { Vec::new() };
    of_partition(partition, nodes)
}

fn node(voter: &VoterNode) -> response::Node {
    let listeners = voter.listeners.iter().map(|(name, endpoint)| response::Listener {
        name: name.clone(),
        host: endpoint.host.clone(),
        port: endpoint.port,
    });
    response::Node { node_id: voter.key.id, listeners: listeners.collect() }
}

fn of_partition(partition: response::PartitionData, nodes: Vec<response::Node>) -> DescribeQuorumResponse {
    let topic = response::TopicData { topic_name: METADATA_TOPIC.to_owned(), partitions: vec![partition] };
    DescribeQuorumResponse { topics: vec![topic], nodes, ..Default::default() }
}

fn failed(partition_index: i32, error: ErrorCode, message: &str) -> response::PartitionData {
    response::PartitionData {
        partition_index,
        error_code: error.code(),
        error_message: Some(message.to_owned()),
        ..response::PartitionData::default()
    }
}

pub fn refuse(ApiError { error, message }: ApiError) -> DescribeQuorumResponse {
    DescribeQuorumResponse {
        error_code: error.code(),
        error_message: message,
        ..DescribeQuorumResponse::default()
    }
}

/// Responds that all named partitions are unknown.
fn unknown(request: &DescribeQuorumRequest) -> DescribeQuorumResponse {
    if request.topics.iter().map(|topic| topic.partitions.len()).sum::<usize>() > REFUSED_MAX {
        return refuse(ApiError::bare(ErrorCode::InvalidRequest));
    }
    let message = "This server does not host this topic-partition.";
    let partition = |partition: &request::PartitionData| {
        failed(partition.partition_index, ErrorCode::UnknownTopicOrPartition, message)
    };
    let topics = request.topics.iter().map(|topic| response::TopicData {
        topic_name: topic.topic_name.clone(),
        partitions: topic.partitions.iter().map(partition).collect(),
    });
    DescribeQuorumResponse { topics: topics.collect(), ..Default::default() }
}
