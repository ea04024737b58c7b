//! Reads and writes `__remote_log_metadata` (Kafka: `TopicBasedRemoteLogMetadataManager`).
//!
//! A partition is read when a task asks for it, up to its high watermark. Tasks that ask at the same time share one reading.

use std::sync::Arc;

use bytes::Bytes;
use klamm_base::codec::Records;
use klamm_base::{ErrorCode, TopicIdPartition};
use klamm_records::{AnyBatch, BatchBuilder, BatchOptions, Batches, Limits, Scratch};
use klamm_remote::{Event, METADATA_TOPIC, metadata_partition};
use klamm_replica::ReadBound;
use klamm_wire::fetch::{FetchPartition, FetchTopic};
use klamm_wire::list_offsets::{ListOffsetsPartition, ListOffsetsTopic};
use klamm_wire::{FetchRequest, ListOffsetsRequest};

use crate::api::own_requests::{self, Leader, leader_of};
use crate::broker::{Common, ReplicaManager};
use crate::host::events::{RemoteEvent, RemoteFault};
use crate::host::peers::{Channel, Peer};
use crate::partitions::internal_topics::creatable;
use crate::partitions::remote::{Feed, FeedState, RemoteStorage};
use crate::partitions::{ListOffset, OffsetSpec, Partition, Read};

/// Maximum bytes that are applied at a time, which takes the background thread a few milliseconds.
const READ_BYTES: i32 = 1 << 20;
/// Maximum time for the response of another broker.
pub const TIMEOUT_MS: u32 = 10_000;
/// Replica id of consumers.
const CONSUMER: i32 = -1;
/// Timestamps of ListOffsets.
const LATEST: i64 = -1;
pub const EARLIEST: i64 = -2;

/// The id and the number of partitions of the topic, if it exists.
pub fn topic(common: &Common) -> Option<(klamm_base::Uuid, i32)> {
    common.image.get().topic(METADATA_TOPIC).map(|topic| (topic.id, topic.num_partitions() as i32))
}

/// The catalogue with the segments of a partition. Creates the topic if it is missing.
pub async fn feed_of(
    replicas: &ReplicaManager,
    storage: &RemoteStorage,
    of: TopicIdPartition,
) -> Result<Arc<Feed>, RemoteFault> {
    let common = &replicas.common;
    if topic(common).is_none() {
        let _alone = storage.creation.acquire(1).await;
        if topic(common).is_none() {
            let created =
                Box::pin(own_requests::create_topic(common, creatable(METADATA_TOPIC, &common.settings())))
                    .await;
            created.map_err(|it| {
                RemoteFault::NoMetadataTopic(it.message.unwrap_or_else(|| it.error.name().to_owned()))
            })?;
        }
    }
    let (topic_id, count) = topic(common).ok_or(RemoteFault::Metadata(ErrorCode::UnknownTopicOrPartition))?;
    Ok(storage.feed(TopicIdPartition { topic_id, partition: metadata_partition(of, count) }))
}

/// Commits records as one batch.
pub async fn append(
    replicas: &ReplicaManager,
    id: TopicIdPartition,
    events: &[Event],
) -> Result<(), ErrorCode> {
    let (mut batch, now_ms) =
        (BatchBuilder::new(BatchOptions::default()), replicas.common.host.clock.wall_ms());
    for event in events {
        batch.append(now_ms, None, Some(&event.encode()), &[]).map_err(|_| ErrorCode::MessageTooLarge)?;
    }
    if events.is_empty() {
        return Ok(());
    }
    let batch = batch.build(&mut Scratch::default());
    Box::pin(own_requests::produce(replicas, (METADATA_TOPIC, id), batch, Channel::RemoteEvents)).await
}

/// Applies all records that were committed before this call.
pub async fn catch_up(replicas: &ReplicaManager, feed: &Feed) -> Result<(), ErrorCode> {
    let begun_before = feed.state.lock().begun;
    let _alone = feed.reading.acquire(1).await;
    let number = {
        let mut state = feed.state.lock();
        if let Some((_, result)) = state.ended.filter(|(number, _)| *number > begun_before) {
            return result;
        }
        state.begun += 1;
        state.begun
    };
    let result = Box::pin(read_to_end(replicas, feed)).await;
    let mut state = feed.state.lock();
    state.ended = Some((number, result));
    state.is_loaded |= result.is_ok();
    result
}

async fn read_to_end(replicas: &ReplicaManager, feed: &Feed) -> Result<(), ErrorCode> {
    let (common, id) = (&*replicas.common, feed.id);
    let source = match leader_of(common, id) {
        Leader::Here => replicas.partitions.by_id(id.topic_id, id.partition).map(Source::Here),
        Leader::Elsewhere(peer) => Some(Source::Elsewhere(peer)),
        Leader::Missing => None,
    };
    let source = source.ok_or(ErrorCode::LeaderNotAvailable)?;
    // Unlike a fetch, this fails while the high watermark of a new leader may be behind.
    let end = source.list_offset(common, id, LATEST).await?;
    let lost = |offsets| common.log(RemoteEvent::LostEvents { metadata_partition: id.partition, offsets });
    let mut position = feed.state.lock().position;
    if end < position {
        // A leader that has missed its replacement answers with an old end.
        if !common.has_current_image() {
            return Err(ErrorCode::OffsetNotAvailable);
        }
        lost(end..position);
        let mut state = feed.state.lock();
        (*state, position) = (FeedState { begun: state.begun, ..FeedState::default() }, 0);
    }
    while position < end {
        let next = match source.fetch(common, id, position).await {
            Err(ErrorCode::OffsetOutOfRange) => {
                let start = source.list_offset(common, id, EARLIEST).await?;
                (start > position).then(|| lost(position..start));
                start
            }
            records => replay(common, feed, &records?, position)?,
        };
        if next <= position {
            return Err(ErrorCode::OffsetNotAvailable);
        }
        (position, feed.state.lock().position) = (next, next);
    }
    Ok(())
}

/// Applies the records from `position` on, and returns the offset after them.
fn replay(common: &Common, feed: &Feed, records: &Bytes, mut position: i64) -> Result<i64, ErrorCode> {
    let (mut scratch, mut events) = (Scratch::default(), Vec::new());
    // The last batch may be cut off.
    for batch in Batches::new(records).map_while(Result::ok) {
        batch.check_crc().map_err(|_| ErrorCode::CorruptMessage)?;
        if let AnyBatch::V2(view) = batch
            && !view.header().attributes.is_control()
        {
            let mut records =
                view.records(&mut scratch, &Limits::default()).map_err(|_| ErrorCode::CorruptMessage)?;
            while let Some(record) = records.next() {
                let record = record.map_err(|_| ErrorCode::CorruptMessage)?;
                let (metadata_partition, offset) = (feed.id.partition, record.offset);
                match record
                    .value
                    .filter(|_| offset >= position)
                    .map(|it| Event::decode(Bytes::copy_from_slice(it)))
                {
                    Some(Ok(event)) => events.extend(event),
                    Some(Err(fault)) => {
                        common.log(RemoteEvent::UnreadableEvent { metadata_partition, offset, fault })
                    }
                    None => {}
                }
            }
        }
        position = position.max(batch.last_offset() + 1);
    }
    let mut state = feed.state.lock();
    events.into_iter().for_each(|event| state.catalogue.replay(event));
    Ok(position)
}

/// The leader of a partition of the topic.
enum Source {
    Here(Arc<Partition>),
    Elsewhere(Peer),
}

impl Source {
    async fn list_offset(
        &self,
        common: &Common,
        id: TopicIdPartition,
        timestamp: i64,
    ) -> Result<i64, ErrorCode> {
        let current_leader_epoch = leader_epoch(common, id);
        match self {
            Source::Here(partition) => {
                let spec = if timestamp == LATEST { OffsetSpec::Latest } else { OffsetSpec::Earliest };
                let ask = ListOffset {
                    spec,
                    current_leader_epoch,
                    bound: ReadBound::HighWatermark,
                    is_for_debugging: false,
                };
                partition.list_offset(&ask, &mut 0).map(|found| found.offset)
            }
            Source::Elsewhere(peer) => {
                let asked =
                    ListOffsetsPartition { partition_index: id.partition, current_leader_epoch, timestamp };
                list_offset(common, (peer, CONSUMER), METADATA_TOPIC, asked).await
            }
        }
    }

    async fn fetch(
        &self,
        common: &Common,
        id: TopicIdPartition,
        fetch_offset: i64,
    ) -> Result<Bytes, ErrorCode> {
        let current_leader_epoch = leader_epoch(common, id);
        let peer = match self {
            Source::Elsewhere(peer) => peer.clone(),
            Source::Here(partition) => {
                let (own, bound, max_bytes) =
                    (partition.clone(), ReadBound::HighWatermark, READ_BYTES.unsigned_abs());
                let read = Read {
                    fetch_offset,
                    current_leader_epoch,
                    last_fetched_epoch: -1,
                    bound,
                    from_followers: false,
                    max_bytes,
                    min_one_batch: true,
                };
                let copy = move || {
                    let bytes = own.read(&read, None)?.slice.map_or(Ok(Vec::new()), |slice| slice.to_vec());
                    bytes.map(Bytes::from).map_err(|_| ErrorCode::KafkaStorageError)
                };
                return partition.directory.reads.run_own(copy).await;
            }
        };
        let asked = FetchPartition {
            partition: id.partition,
            current_leader_epoch,
            fetch_offset,
            partition_max_bytes: READ_BYTES,
            ..Default::default()
        };
        let topics = vec![FetchTopic {
            topic: METADATA_TOPIC.to_owned(),
            topic_id: id.topic_id,
            partitions: vec![asked],
        }];
        let request = FetchRequest { max_bytes: READ_BYTES, topics, ..FetchRequest::default() };
        let response = common.host.peers.call((peer, Channel::RemoteCatalogue), TIMEOUT_MS, request).await;
        let data = response
            .ok()
            .and_then(|mut it| it.responses.pop()?.partitions.pop())
            .ok_or(ErrorCode::NetworkException)?;
        match (ErrorCode::from_code(data.error_code), data.records) {
            (ErrorCode::None, Records::Bytes(bytes)) => Ok(bytes),
            (ErrorCode::None, _) => Ok(Bytes::new()),
            (error, _) => Err(error),
        }
    }
}

/// Asks another broker for one offset, as a consumer or as the replica with this id.
pub async fn list_offset(
    common: &Common,
    (peer, replica_id): (&Peer, i32),
    topic: &str,
    asked: ListOffsetsPartition,
) -> Result<i64, ErrorCode> {
    let topics = vec![ListOffsetsTopic { name: topic.to_owned(), partitions: vec![asked] }];
    let request = ListOffsetsRequest { replica_id, topics, ..Default::default() };
    let response =
        common.host.peers.call((peer.clone(), Channel::RemoteCatalogue), TIMEOUT_MS, request).await;
    let found = response
        .ok()
        .and_then(|mut it| it.topics.pop()?.partitions.pop())
        .ok_or(ErrorCode::NetworkException)?;
    match ErrorCode::from_code(found.error_code) {
        ErrorCode::None => Ok(found.offset),
        error => Err(error),
    }
}

fn leader_epoch(common: &Common, id: TopicIdPartition) -> i32 {
    common.image.get().topics.partition(id.topic_id, id.partition).map_or(-1, |it| it.leader_epoch)
}
