//! Reads and writes `__remote_log_metadata` (Kafka: `TopicBasedRemoteLogMetadataManager`).
//!
//! A partition is read when a task asks for it, up to its high watermark. Tasks that ask at the same time share one reading.

use std::cmp::Ordering;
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

use super::snapshots;
use crate::api::own_requests::{self, Leader, leader_of};
use crate::broker::{Common, ReplicaManager};
use crate::host::events::{RemoteEvent, RemoteFault};
use crate::host::peers::{Channel, Peer};
use crate::partitions::internal_topics::creatable;
use crate::partitions::remote::{Feed, RemoteStorage};
use crate::partitions::{ListOffset, OffsetSpec, Partition, Read};

/// Maximum bytes that are applied at a time, which takes the background thread a few milliseconds.
const READ_BYTES: i32 = 256 << 10;
/// Maximum time for the response of another broker.
pub const TIMEOUT_MS: u32 = 10_000;
/// Minimum time between two requests for the topic.
const CREATION_PAUSE_MS: i64 = 400;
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
        Box::pin(create(common, storage)).await.map_err(RemoteFault::NoMetadataTopic)?;
    }
    let (topic_id, count) = topic(common).ok_or(RemoteFault::Metadata(ErrorCode::UnknownTopicOrPartition))?;
    Ok(storage.feed(TopicIdPartition { topic_id, partition: metadata_partition(of, count) }))
}

/// Requests the topic. All tasks share a request, and its result for a while.
async fn create(common: &Common, storage: &RemoteStorage) -> Result<(), String> {
    let _alone = storage.creating.acquire(1).await;
    let recent = storage.last_creation.lock().clone().filter(|(until, _)| common.host.clock.mono() < *until);
    if let Some((_, result)) = recent {
        return result;
    }
    let created = own_requests::create_topic(common, creatable(METADATA_TOPIC, &common.settings())).await;
    let result = created.map_err(|it| it.message.unwrap_or_else(|| it.error.name().to_owned()));
    *storage.last_creation.lock() =
        Some((common.host.clock.mono().plus_ms(CREATION_PAUSE_MS), result.clone()));
    result
}

/// Commits records as one batch.
pub async fn append(
    replicas: &ReplicaManager,
    id: TopicIdPartition,
    events: &[Event],
) -> Result<(), ErrorCode> {
    let mut batch = BatchBuilder::new(BatchOptions::default());
    let now_ms = replicas.common.host.clock.wall_ms();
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
    if number == 1 {
        Box::pin(snapshots::load(replicas, feed, leader_epoch(&replicas.common, feed.id))).await;
    }
    let result = Box::pin(read_to_end(replicas, feed)).await;
    if result.is_ok() {
        snapshots::save(replicas, feed);
    }
    let mut state = feed.state.lock();
    state.ended = Some((number, result));
    state.is_loaded |= result.is_ok();
    result
}

async fn read_to_end(replicas: &ReplicaManager, feed: &Feed) -> Result<(), ErrorCode> {
    let common = &*replicas.common;
    let id = feed.id;
    let source = match leader_of(common, id) {
        Leader::Here => replicas.partitions.by_id(id.topic_id, id.partition).map(Source::Here),
        Leader::Elsewhere(peer) => Some(Source::Elsewhere(peer)),
        Leader::Missing => None,
    };
    let source = source.ok_or(ErrorCode::LeaderNotAvailable)?;
    // Unlike a fetch, this fails while the high watermark of a new leader may be behind.
    let end = source.list_offset(common, id, LATEST).await?;
    let lost = |offsets| common.log(RemoteEvent::LostEvents { metadata_partition: id.partition, offsets });
    if feed.state.lock().is_from_snapshot {
        // Records that only the snapshot has are lost for other brokers.
        let start = source.list_offset(common, id, EARLIEST).await?;
        let mut state = feed.state.lock();
        state.is_from_snapshot = false;
        if (1..=state.position).contains(&start) {
            lost(0..start);
        }
    }
    loop {
        let (position, last_epoch) = {
            let state = feed.state.lock();
            (state.position, state.last_epoch.unwrap_or(-1))
        };
        let fetched = match end.cmp(&position) {
            Ordering::Less => Fetched::Diverged(end),
            _ if end == position && !has_new_leader(common, id, last_epoch) => return Ok(()),
            _ => source.fetch(common, id, (position, last_epoch)).await?,
        };
        let next = match fetched {
            Fetched::Records(records) => replay(common, feed, &records, position)?,
            Fetched::OutOfRange => match source.list_offset(common, id, EARLIEST).await? {
                start if start > position => {
                    lost(position..start);
                    // The lost records may have deleted segments that are known.
                    snapshots::reset(replicas, feed, start);
                    start
                }
                _ => position,
            },
            // A leader that has missed its replacement answers with an old end.
            Fetched::Diverged(_) if !common.has_current_image() => return Err(ErrorCode::OffsetNotAvailable),
            Fetched::Diverged(common_end) => {
                lost(common_end.min(position - 1)..position);
                snapshots::reset(replicas, feed, 0);
                continue;
            }
        };
        if next >= end {
            return Ok(());
        } else if next <= position {
            return Err(ErrorCode::OffsetNotAvailable);
        }
    }
}

/// Whether an election may have replaced the last records that were read.
fn has_new_leader(common: &Common, id: TopicIdPartition, last_epoch: i32) -> bool {
    (0..leader_epoch(common, id)).contains(&last_epoch)
}

/// Applies the records from `position` on, and returns the offset after them.
fn replay(common: &Common, feed: &Feed, bytes: &Bytes, mut position: i64) -> Result<i64, ErrorCode> {
    let mut scratch = Scratch::default();
    let mut events = Vec::new();
    let mut last_epoch = None;
    // The last batch may be cut off.
    for batch in Batches::new(bytes).map_while(Result::ok) {
        batch.check_crc().map_err(|_| ErrorCode::CorruptMessage)?;
        if let AnyBatch::V2(view) = batch
            && !view.header().attributes.is_control()
        {
            let mut records =
                view.records(&mut scratch, &Limits::default()).map_err(|_| ErrorCode::CorruptMessage)?;
            while let Some(record) = records.next() {
                let record = record.map_err(|_| ErrorCode::CorruptMessage)?;
                let metadata_partition = feed.id.partition;
                let offset = record.offset;
                match record.value.filter(|_| offset >= position).map(|it| Event::decode(shared(bytes, it))) {
                    Some(Ok(event)) => events.extend(event),
                    Some(Err(fault)) => {
                        common.log(RemoteEvent::UnreadableEvent { metadata_partition, offset, fault })
                    }
                    None => {}
                }
            }
        }
        position = position.max(batch.last_offset() + 1);
        last_epoch = Some(batch.header().partition_leader_epoch);
    }
    let mut state = feed.state.lock();
    events.into_iter().for_each(|event| state.catalogue.replay(event));
    state.position = position;
    state.last_epoch = last_epoch.or(state.last_epoch);
    Ok(position)
}

/// A value of a record in `batches`. Only that of a compressed batch is copied.
fn shared(batches: &Bytes, value: &[u8]) -> Bytes {
    match batches.as_ptr_range().contains(&value.as_ptr()) {
        true => batches.slice_ref(value),
        false => Bytes::copy_from_slice(value),
    }
}

enum Fetched {
    Records(Bytes),
    OutOfRange,
    /// The leader's log differs from what was read, at the latest from this offset on.
    Diverged(i64),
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
        (fetch_offset, last_fetched_epoch): (i64, i32),
    ) -> Result<Fetched, ErrorCode> {
        let asked = FetchPartition {
            partition: id.partition,
            current_leader_epoch: leader_epoch(common, id),
            fetch_offset,
            last_fetched_epoch,
            partition_max_bytes: READ_BYTES,
            ..Default::default()
        };
        let fetched = match self {
            Source::Here(partition) => {
                let own = partition.clone();
                partition.directory.reads.run_own(move || read_here(&own, &asked)).await
            }
            Source::Elsewhere(peer) => fetch_from(common, peer, id, asked).await,
        };
        if matches!(fetched, Err(ErrorCode::OffsetOutOfRange)) { Ok(Fetched::OutOfRange) } else { fetched }
    }
}

/// Blocks on the disk.
fn read_here(partition: &Partition, asked: &FetchPartition) -> Result<Fetched, ErrorCode> {
    let FetchPartition { fetch_offset, current_leader_epoch, last_fetched_epoch, .. } = *asked;
    let bound = ReadBound::HighWatermark;
    let max_bytes = READ_BYTES.unsigned_abs();
    let read = Read {
        fetch_offset,
        current_leader_epoch,
        last_fetched_epoch,
        bound,
        from_followers: false,
        max_bytes,
        min_one_batch: true,
    };
    let found = partition.read(&read, None)?;
    let bytes = found
        .slice
        .map_or(Ok(Vec::new()), |slice| slice.to_vec())
        .map_err(|_| ErrorCode::KafkaStorageError)?;
    Ok(found.diverging_epoch.map_or(Fetched::Records(bytes.into()), |(_, end)| Fetched::Diverged(end)))
}

async fn fetch_from(
    common: &Common,
    peer: &Peer,
    id: TopicIdPartition,
    asked: FetchPartition,
) -> Result<Fetched, ErrorCode> {
    let topics =
        vec![FetchTopic { topic: METADATA_TOPIC.to_owned(), topic_id: id.topic_id, partitions: vec![asked] }];
    let request = FetchRequest { max_bytes: READ_BYTES, topics, ..FetchRequest::default() };
    let response =
        common.host.peers.call((peer.clone(), Channel::RemoteCatalogue), TIMEOUT_MS, request).await;
    let data = response
        .ok()
        .and_then(|mut it| it.responses.pop()?.partitions.pop())
        .ok_or(ErrorCode::NetworkException)?;
    match (ErrorCode::from_code(data.error_code), data.records) {
        (ErrorCode::None, _) if data.diverging_epoch.epoch >= 0 => {
            Ok(Fetched::Diverged(data.diverging_epoch.end_offset))
        }
        (ErrorCode::None, Records::Bytes(bytes)) => Ok(Fetched::Records(bytes)),
        (ErrorCode::None, _) => Ok(Fetched::Records(Bytes::new())),
        (error, _) => Err(error),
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
