//! ListOffsets (key 2), versions 1-11.
//!
//! | version | adds |
//! |---|---|
//! | 2 | read_committed |
//! | 4 | leader epochs |
//! | 5 | OFFSET_NOT_AVAILABLE; before it LEADER_NOT_AVAILABLE |
//! | 6 | flexible |
//! | 7, 8, 9, 11 | the offsets -3 (KIP-734), -4 (KIP-405), -5 (KIP-1005), -6 (KIP-1023) |
//! | 10 | a timeout for tiered storage (KIP-1075) |

use std::collections::BTreeMap;
use std::sync::Arc;

use klamm_base::{ErrorCode, Mono, TopicPartition};
use klamm_node_host::access::authorizer::{Operation, Resource, ResourceType};
use klamm_node_host::api::{Api, Authorization, Cost, Listeners, Owner, handler};
use klamm_node_host::request::RequestContext;
use klamm_node_host::waiting::gather::Gather;
use klamm_node_host::waiting::tasks::join_all;
use klamm_records::Scratch;
use klamm_replica::ReadBound;
use klamm_wire::list_offsets::{
    ListOffsetsPartition, ListOffsetsPartitionResponse, ListOffsetsTopic, ListOffsetsTopicResponse,
};
use klamm_wire::{ApiKey, ListOffsetsRequest, ListOffsetsResponse};

use crate::ReplicaManager;
use crate::partitions::remote::REMOTE_POLL_MS;
use crate::partitions::{FoundOffset, ListOffset, OffsetSpec, Partition};

pub static API: Api<ReplicaManager> = Api {
    key: ApiKey::ListOffsets,
    versions: 1..=11,
    owner: Owner::PartitionLeader,
    listeners: Listeners::BROKER,
    authorization: Authorization::Resources(&[(Operation::Describe, ResourceType::Topic)]),
    cost: Cost::Request,
    handler: handler!(replicas, |context, request| handle(replicas, context, request).await),
};

/// Maximum number of searches in remote storage that a request runs at a time, and their maximum time.
const SEARCHES_MAX: usize = 32;
const TIMEOUT_MAX_MS: i64 = 600_000;

/// Replica ids of a consumer and of a client that debugs. Followers have higher ones.
const CONSUMER: i32 = -1;
const DEBUGGING: i32 = -2;

pub async fn handle(
    replicas: &Arc<ReplicaManager>,
    context: &RequestContext,
    mut request: ListOffsetsRequest,
) -> ListOffsetsResponse {
    let version = context.api_version;
    let rights = replicas.common.rights(context);
    let may_describe =
        |topic: &mut ListOffsetsTopic| rights.allow(Operation::Describe, Resource::Topic(&topic.name));
    let denied: Vec<_> = request.topics.extract_if(.., |topic| !may_describe(topic)).collect();
    let mut topics = match bound(&request) {
        Ok(bound) if searches(version, &request) => {
            Box::pin(search_all(replicas, context, bound, request)).await
        }
        Ok(bound) => find_all(replicas, version, bound, &request, &mut Vec::new()),
        Err(error) => refuse(&request.topics, error),
    };
    topics.extend(refuse(&denied, ErrorCode::TopicAuthorizationFailed));
    ListOffsetsResponse { topics, ..ListOffsetsResponse::default() }
}

/// A search that waits for remote storage.
struct RemoteSearch {
    partition: Arc<Partition>,
    ask: ListOffset,
    searched_end: i64,
}

async fn search_all(
    replicas: &Arc<ReplicaManager>,
    context: &RequestContext,
    bound: ReadBound,
    request: ListOffsetsRequest,
) -> Vec<ListOffsetsTopicResponse> {
    let version = context.api_version;
    let common = &replicas.common;
    let their_replicas = replicas.clone();
    let timeout_ms = match request.timeout_ms {
        1.. => TIMEOUT_MAX_MS.min(request.timeout_ms.into()),
        _ => common.settings().remote.list_offsets_timeout_ms,
    };
    let search = move |_: &mut Scratch| {
        let mut remote = Vec::new();
        (find_all(&their_replicas, version, bound, &request, &mut remote), remote)
    };
    let (mut topics, remote) =
        common.host.slow_work.run(API.key, version, context.connection.client_address, search).await;
    let deadline = context.now.mono.plus_ms(timeout_ms);
    let mut ended = remote.into_iter().map(|search| {
        Box::pin(async move { (search.partition.name(), search.finish(replicas, context, deadline).await) })
    });
    let mut found: BTreeMap<_, _> = BTreeMap::new();
    while ended.len() > 0 {
        found.extend(join_all(ended.by_ref().take(SEARCHES_MAX).collect()).await);
    }
    for topic in topics.iter_mut().filter(|_| !found.is_empty()) {
        let name: Arc<str> = topic.name.as_str().into();
        for response in &mut topic.partitions {
            if let Some(found) = found.get(&TopicPartition::new(name.clone(), response.partition_index)) {
                *response = response_of(version, response.partition_index, *found);
            }
        }
    }
    topics
}

impl RemoteSearch {
    /// Continues on a thread of the log directory whenever a part has been loaded.
    async fn finish(
        mut self,
        replicas: &ReplicaManager,
        context: &RequestContext,
        deadline: Mono,
    ) -> Result<FoundOffset, ErrorCode> {
        let host = &replicas.common.host;
        while host.clock.mono() < deadline {
            let gather = Gather::new(1);
            let partition = self.partition.clone();
            partition.remote.get().into_iter().for_each(|remote| _ = remote.loaded.register(&gather));
            let attempt =
                move |_: &mut Scratch| (self.partition.list_offset(&self.ask, &mut self.searched_end), self);
            let found;
            (found, self) = partition
                .directory
                .reads
                .run(API.key, context.api_version, context.connection.client_address, attempt)
                .await;
            if found != Err(ErrorCode::OffsetMovedToTieredStorage) {
                return found;
            }
            let _poll =
                host.timers.arm(deadline.min(host.clock.mono().plus_ms(REMOTE_POLL_MS)), gather.clone());
            gather.wait().await;
        }
        Err(ErrorCode::RequestTimedOut)
    }
}

/// Whether the partition may have to read and decompress batches of clients.
fn searches(version: i16, request: &ListOffsetsRequest) -> bool {
    let mut asked = request.topics.iter().flat_map(|topic| &topic.partitions);
    asked.any(|asked| {
        matches!(spec(version, asked.timestamp), Some(OffsetSpec::Timestamp(_) | OffsetSpec::MaxTimestamp))
    })
}

/// Adds the searches that are not complete to `remote`.
fn find_all(
    replicas: &ReplicaManager,
    version: i16,
    bound: ReadBound,
    request: &ListOffsetsRequest,
    remote: &mut Vec<RemoteSearch>,
) -> Vec<ListOffsetsTopicResponse> {
    answer_all(request, |topic, asked| {
        response_of(
            version,
            asked.partition_index,
            find(replicas, version, bound, request.replica_id == DEBUGGING, topic, asked, remote),
        )
    })
}

/// Offset up to which the client may read.
fn bound(request: &ListOffsetsRequest) -> Result<ReadBound, ErrorCode> {
    match (request.isolation_level, request.replica_id) {
        (0, CONSUMER) => Ok(ReadBound::HighWatermark),
        (1, CONSUMER) => Ok(ReadBound::LastStableOffset),
        (0 | 1, _) => Ok(ReadBound::LogEnd),
        // Kafka does not expect it either.
        _ => Err(ErrorCode::UnknownServerError),
    }
}

/// Answers each partition once, with `answer` or, if it is named more often, with INVALID_REQUEST. A topic that is named
/// more often is answered in one place, one without partitions not at all.
fn answer_all(
    request: &ListOffsetsRequest,
    mut answer: impl FnMut(&str, &ListOffsetsPartition) -> ListOffsetsPartitionResponse,
) -> Vec<ListOffsetsTopicResponse> {
    let all =
        || request.topics.iter().flat_map(|topic| topic.partitions.iter().map(|asked| (&*topic.name, asked)));
    let mut times: BTreeMap<(&str, i32), u32> = BTreeMap::new();
    for (name, partition) in all() {
        *times.entry((name, partition.partition_index)).or_default() += 1;
    }
    let mut topics: Vec<ListOffsetsTopicResponse> = Vec::new();
    let mut at: BTreeMap<&str, usize> = BTreeMap::new();
    for (name, partition) in all() {
        let index = partition.partition_index;
        let response = match times.remove(&(name, index)) {
            None => continue,
            Some(1) => answer(name, partition),
            Some(_) => response_of(0, index, Err(ErrorCode::InvalidRequest)),
        };
        let at = *at.entry(name).or_insert_with(|| {
            topics.push(ListOffsetsTopicResponse { name: name.to_owned(), ..Default::default() });
            topics.len() - 1
        });
        topics[at].partitions.push(response);
    }
    topics
}

/// Responds with one error for all partitions, in the order of the request (Kafka: `ListOffsetsRequest.getErrorResponse`).
fn refuse(topics: &[ListOffsetsTopic], error: ErrorCode) -> Vec<ListOffsetsTopicResponse> {
    let topics = topics.iter().map(|topic| {
        let partitions =
            topic.partitions.iter().map(|asked| response_of(0, asked.partition_index, Err(error)));
        ListOffsetsTopicResponse { name: topic.name.clone(), partitions: partitions.collect() }
    });
    topics.collect()
}

fn find(
    replicas: &ReplicaManager,
    version: i16,
    bound: ReadBound,
    is_for_debugging: bool,
    topic: &str,
    asked: &ListOffsetsPartition,
    remote: &mut Vec<RemoteSearch>,
) -> Result<FoundOffset, ErrorCode> {
    let spec = spec(version, asked.timestamp).ok_or(ErrorCode::UnsupportedVersion)?;
    let index = asked.partition_index;
    let Some(partition) = replicas.partitions.by_name(topic, index) else {
        return Err(replicas.common.image.get().error_of_missing(None, topic, index));
    };
    let ask = ListOffset { spec, current_leader_epoch: asked.current_leader_epoch, bound, is_for_debugging };
    let mut searched_end = 0;
    let found = partition.list_offset(&ask, &mut searched_end);
    if found == Err(ErrorCode::OffsetMovedToTieredStorage) {
        remote.push(RemoteSearch { partition, ask, searched_end });
    }
    found
}

/// Meaning of a timestamp; `None` in versions without it.
fn spec(version: i16, timestamp: i64) -> Option<OffsetSpec> {
    let (spec, since) = match timestamp {
        0.. => (OffsetSpec::Timestamp(timestamp), 1),
        -1 => (OffsetSpec::Latest, 1),
        -2 => (OffsetSpec::Earliest, 1),
        -3 => (OffsetSpec::MaxTimestamp, 7),
        -4 => (OffsetSpec::EarliestLocal, 8),
        -5 => (OffsetSpec::LatestTiered, 9),
        -6 => (OffsetSpec::EarliestPendingUpload, 11),
        _ => return None,
    };
    (version >= since).then_some(spec)
}

fn response_of(
    version: i16,
    partition_index: i32,
    found: Result<FoundOffset, ErrorCode>,
) -> ListOffsetsPartitionResponse {
    let (error, found) = match found {
        Ok(found) => (ErrorCode::None, found),
        Err(ErrorCode::OffsetNotAvailable) if version < 5 => {
            (ErrorCode::LeaderNotAvailable, FoundOffset::NOTHING)
        }
        Err(error) => (error, FoundOffset::NOTHING),
    };
    ListOffsetsPartitionResponse {
        partition_index,
        error_code: error.code(),
        timestamp: found.timestamp,
        offset: found.offset,
        leader_epoch: if version >= 4 { found.leader_epoch } else { -1 },
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_sentinel_begins_with_its_version() {
        for (timestamp, since) in [(0, 1), (-1, 1), (-2, 1), (-3, 7), (-4, 8), (-5, 9), (-6, 11)] {
            for version in 1..=11 {
                assert_eq!(spec(version, timestamp).is_some(), version >= since, "{timestamp} in {version}");
            }
        }
        assert_eq!(spec(11, -7), None);
        assert_eq!(spec(11, i64::MIN), None);
    }

    fn request(topics: &[(&str, &[i32])]) -> ListOffsetsRequest {
        let partition = |&partition_index: &i32| ListOffsetsPartition {
            partition_index,
            timestamp: -1,
            ..ListOffsetsPartition::default()
        };
        let topic = |&(name, partitions): &(&str, &[i32])| ListOffsetsTopic {
            name: name.to_owned(),
            partitions: partitions.iter().map(partition).collect(),
        };
        ListOffsetsRequest {
            replica_id: CONSUMER,
            topics: topics.iter().map(topic).collect(),
            ..ListOffsetsRequest::default()
        }
    }

    /// Topics with their partitions and error codes.
    fn outline(topics: &[ListOffsetsTopicResponse]) -> Vec<(&str, Vec<(i32, i16)>)> {
        let partitions = |topic: &ListOffsetsTopicResponse| {
            topic
                .partitions
                .iter()
                .map(|partition| (partition.partition_index, partition.error_code))
                .collect()
        };
        topics.iter().map(|topic| (topic.name.as_str(), partitions(topic))).collect()
    }

    #[test]
    fn each_partition_is_answered_once() {
        let asked = request(&[("a", &[1, 0]), ("b", &[0]), ("a", &[2, 1]), ("c", &[]), ("b", &[0])]);
        let found = FoundOffset { timestamp: -1, offset: 5, leader_epoch: 0 };
        let topics = answer_all(&asked, |_, asked| response_of(11, asked.partition_index, Ok(found)));
        assert_eq!(outline(&topics), [("a", vec![(1, 42), (0, 0), (2, 0)]), ("b", vec![(0, 42)])]);
    }

    #[test]
    fn who_reads_decides_how_far() {
        let bound = |isolation_level, replica_id| {
            super::bound(&ListOffsetsRequest { isolation_level, replica_id, ..request(&[]) })
        };
        assert_eq!(bound(0, -1), Ok(ReadBound::HighWatermark));
        assert_eq!(bound(1, -1), Ok(ReadBound::LastStableOffset));
        for replica_id in [-3, -2, 0, 1] {
            assert_eq!(bound(1, replica_id), Ok(ReadBound::LogEnd));
        }
        assert_eq!(bound(2, -1), Err(ErrorCode::UnknownServerError));
        let refused = refuse(&request(&[("a", &[1, 1]), ("a", &[])]).topics, ErrorCode::UnknownServerError);
        assert_eq!(outline(&refused), [("a", vec![(1, -1), (1, -1)]), ("a", vec![])]);
    }

    #[test]
    fn versions_before_5_hear_of_no_leader() {
        for version in 1..=11 {
            let response = response_of(version, 0, Err(ErrorCode::OffsetNotAvailable));
            let expected =
                if version < 5 { ErrorCode::LeaderNotAvailable } else { ErrorCode::OffsetNotAvailable };
            assert_eq!(response.error_code, expected.code());
        }
    }
}
