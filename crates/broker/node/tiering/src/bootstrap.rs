//! A replica continues after a remote segment, with the leader epochs and the producers that were stored with it (Kafka:
//! `TierStateMachine`; invariant 73).
//!
//! A follower does so when the leader has its next records only in the store, and a held leader when the
//! store has records after its end.

use std::collections::BTreeMap;
use std::collections::btree_map::Entry;
use std::sync::Arc;

use klamm_base::ErrorCode;
use klamm_log::LogBeginning;
use klamm_log::format::leader_epoch_checkpoint;
use klamm_node_data::partitions::Partition;
use klamm_node_data::partitions::tiered::{Tiered, TieredRole};
use klamm_node_host::events::{RemoteEvent, RemoteFault};
use klamm_node_host::own_requests::{Leader, leader_of};
use klamm_node_host::peers::{Channel, Peer};
use klamm_node_host::waiting::gather::{Gather, Wakes};
use klamm_remote::history::newest_segment;
use klamm_remote::objects::IndexKind;
use klamm_remote::objects::load::{Load, Loaded};
use klamm_remote::{History, RemoteSegment, SegmentState};
use klamm_wire::OffsetForLeaderEpochRequest;
use klamm_wire::list_offsets::ListOffsetsPartition;
use klamm_wire::offset_for_leader_epoch::{OffsetForLeaderPartition, OffsetForLeaderTopic};

use super::context::Context;
use super::metadata_topic::{self, EARLIEST, TIMEOUT_MS};

/// Timestamps of ListOffsets.
const EARLIEST_LOCAL: i64 = -4;
const EARLIEST_PENDING_UPLOAD: i64 = -6;

/// A bootstrap only waits for three small reads, so each of Kafka's threads for followers stands for several.
const BOOTSTRAPS_PER_THREAD: usize = 16;

/// Ends the state of a held leader or a bootstrapping follower.
pub async fn run(context: &Context, partition: &Arc<Partition>, replica: &Tiered) -> Result<(), RemoteFault> {
    let replicas = &context.replicas;
    let is_leader = replica.role == TieredRole::HeldLeader;
    let beginning = if !replica.config.is_tiered {
        None
    } else if is_leader {
        Box::pin(for_leader(context, replica)).await?
    } else {
        Box::pin(for_follower(context, replica)).await?
    };
    let mut wakes = Wakes::default();
    match beginning {
        None => {
            partition.continue_locally(replica.leader_epoch, replicas.common.host.clock.mono(), &mut wakes)
        }
        Some(beginning) => {
            let offsets = beginning.log_start..beginning.offset;
            let done = Gather::new(1);
            let truncation =
                partition.begin_after_remote(beginning, replica.leader_epoch).ok_or(RemoteFault::Outdated)?;
            replicas.remote_logs().starts.lock().push((truncation, done.clone()));
            done.wait().await;
            if partition.log_ends().local_log_start != offsets.end {
                return Err(RemoteFault::Outdated);
            }
            replicas.common.log(RemoteEvent::Bootstrapped {
                partition: context.log.partition.clone(),
                offsets,
                is_leader,
            });
        }
    }
    replicas.resume(partition, &mut wakes);
    wakes.wake_all();
    Ok(())
}

/// `None` if the store has no records after the leader's end.
async fn for_leader(context: &Context, replica: &Tiered) -> Result<Option<LogBeginning>, RemoteFault> {
    if metadata_topic::topic(&context.replicas.common).is_none() {
        return Ok(None);
    }
    let segments = context.read_catalogue().await?;
    let Some(last) = newest_segment(&segments) else { return Ok(None) };
    if last.end <= replica.history.log_end {
        return Ok(None);
    }
    // This leader has written nothing yet, so another one has had this epoch or a later one.
    if last.last_epoch() >= replica.leader_epoch {
        return Err(RemoteFault::Outdated);
    }
    let mut beginning = read_state(context, last).await?;
    let history = History { epochs: std::mem::take(&mut beginning.epochs), log_end: last.end };
    let first_readable = history
        .extents(&segments, replica.log_start)
        .next()
        .map_or(last.start, |extent| extent.offsets.start);
    let first_epoch_start = history.epochs.first().map_or(0, |entry| entry.start_offset);
    let log_start = first_readable.max(first_epoch_start).clamp(replica.log_start, last.end);
    if !segments.is_claimed {
        // From now on, the segments are deleted with the topic.
        context.write(&[context.change(last, SegmentState::Copied)]).await?;
    }
    Ok(Some(LogBeginning { log_start, epochs: history.epochs, ..beginning }))
}

/// `None` if the leader's disk has the follower's next records, or the log starts after them.
async fn for_follower(context: &Context, replica: &Tiered) -> Result<Option<LogBeginning>, RemoteFault> {
    let Leader::Elsewhere(peer) = leader_of(&context.replicas.common, context.log.partition.id) else {
        return Err(RemoteFault::Outdated);
    };
    let leader = PartitionLeader { context, peer, epoch: replica.leader_epoch };
    // The follower will fetch the records from about this offset on, and leave the earlier ones in the store.
    let mut first = leader.offset(EARLIEST_LOCAL).await?;
    let is_empty = replica.log_start == replica.history.log_end;
    if is_empty && context.storage().settings().follower_starts_at_remote_end {
        first = first.max(leader.offset(EARLIEST_PENDING_UPLOAD).await?);
    }
    // A new leader may not have learnt the last log start.
    let log_start = leader.offset(EARLIEST).await?.max(replica.log_start);
    if first <= log_start.max(replica.history.log_end) {
        return Ok(None);
    }
    let segments = context.read_catalogue().await?;
    let candidates: Vec<_> =
        segments.readable_after(first - 1).filter(|segment| segment.start <= first).cloned().collect();
    // While the list is shared, each change of the catalogue would have to copy it.
    drop(segments);
    let mut epoch_ends = BTreeMap::new();
    for segment in &candidates {
        let epoch = segment.last_epoch();
        if !(0..=replica.leader_epoch).contains(&epoch) {
            continue;
        }
        if let Entry::Vacant(entry) = epoch_ends.entry(epoch) {
            entry.insert(leader.end_of(epoch).await?);
        }
        // Logs with the same epoch at an offset are equal up to it.
        if epoch_ends[&epoch] >= segment.end {
            return Ok(Some(LogBeginning { log_start, ..read_state(context, segment).await? }));
        }
    }
    Err(RemoteFault::NoSegment(first - 1))
}

/// The epochs and the producers at the end of a segment.
async fn read_state(context: &Context, segment: &RemoteSegment) -> Result<LogBeginning, RemoteFault> {
    let storage = context.storage();
    let _permit = storage.bootstraps.acquire(storage.settings().bootstraps_max * BOOTSTRAPS_PER_THREAD).await;
    context.log.counts.lock().bootstrap_requests += 1;
    let layout = &storage.layout;
    let partition = &context.log.partition;
    let manifest = match layout.implied_manifest(segment) {
        Some(manifest) => manifest,
        None => match load(context, Some(layout.manifest_load(partition, segment))).await? {
            Loaded::Manifest(manifest) => manifest,
            Loaded::Bytes(_) => unreachable!("a manifest is loaded as one"),
        },
    };
    let epochs_load = layout.index_load((partition, segment), &manifest, IndexKind::Epochs);
    let epochs = load(context, epochs_load).await?.into_bytes();
    let snapshot_load = layout.index_load((partition, segment), &manifest, IndexKind::Producers);
    let snapshot = load(context, snapshot_load).await?.into_bytes();
    // The loads have checked both. Without a checkpoint, only the epochs within the segment are known.
    let epochs = leader_epoch_checkpoint::decode(&epochs).ok().filter(|epochs| !epochs.is_empty());
    Ok(LogBeginning {
        epochs: epochs.unwrap_or_else(|| segment.epochs.to_vec()),
        snapshot: (!snapshot.is_empty()).then(|| snapshot.to_vec()),
        ..LogBeginning::at(segment.end)
    })
}

/// Reads a part from the store, without the cache. `None` stands for an index that does not exist, and gives
/// no bytes.
async fn load(context: &Context, load: Option<Load>) -> Result<Loaded, RemoteFault> {
    let Some(load) = load else { return Ok(Loaded::Bytes(Default::default())) };
    let response = context.storage().store.call(load.request()).await;
    let loaded = response.and_then(|bytes| load.decode(bytes));
    context.log.counts.lock().bootstrap_errors += u64::from(loaded.is_err());
    Ok(loaded?)
}

/// The leader that a follower asks.
struct PartitionLeader<'a> {
    context: &'a Context,
    peer: Peer,
    epoch: i32,
}

impl PartitionLeader<'_> {
    async fn offset(&self, timestamp: i64) -> Result<i64, RemoteFault> {
        let common = &self.context.replicas.common;
        let name = &self.context.log.partition;
        let query = ListOffsetsPartition {
            partition_index: name.id.partition,
            current_leader_epoch: self.epoch,
            timestamp,
        };
        metadata_topic::list_offset(common, &self.peer, common.node_id, &name.topic, query)
            .await
            .map_err(RemoteFault::Leader)
    }

    /// Where an epoch ends in the leader's log; -1 if that lacks it.
    async fn end_of(&self, leader_epoch: i32) -> Result<i64, RemoteFault> {
        let common = &self.context.replicas.common;
        let name = &self.context.log.partition;
        let query = OffsetForLeaderPartition {
            partition: name.id.partition,
            current_leader_epoch: self.epoch,
            leader_epoch,
        };
        let topics = vec![OffsetForLeaderTopic { topic: name.topic.to_string(), partitions: vec![query] }];
        let request = OffsetForLeaderEpochRequest { replica_id: common.node_id, topics };
        let response =
            common.host.peers.call(self.peer.clone(), Channel::RemoteCatalogue, TIMEOUT_MS, request).await;
        let found = response.ok().and_then(|mut response| response.topics.pop()?.partitions.pop());
        let found = found.ok_or(RemoteFault::Leader(ErrorCode::NetworkException))?;
        match ErrorCode::from_code(found.error_code) {
            ErrorCode::None => Ok(if found.leader_epoch == leader_epoch { found.end_offset } else { -1 }),
            error => Err(RemoteFault::Leader(error)),
        }
    }
}
