//! Deletes remote segments. `klamm_remote::expiry` decides which.
//!
//! ```text
//! raise the log start ─► commit Deleting ─► delete the objects ─► commit Deleted
//! ```

use std::sync::Arc;

use klamm_base::{SortedSet, Uuid};
use klamm_remote::expiry::{Expiry, is_settled};
use klamm_remote::{Event, RemoteSegment, RemoteSegments, SegmentState};

use super::context::Context;
use crate::host::events::{RemoteEvent, RemoteFault};
use crate::partitions::Partition;
use crate::partitions::tiered::{Tiered, TieredRole};
use crate::waiting::tasks::join_all;

/// Maximum number of segments in one round, and of those whose objects are deleted at the same time.
const ROUND_MAX: usize = 128;
const CONCURRENT_MAX: usize = 8;

/// Applies retention if this broker leads the partition; true if more may be due.
pub async fn expired(
    context: &Context,
    partition: &Partition,
    all: Arc<RemoteSegments>,
    unsettled: &mut SortedSet<Uuid>,
) -> Result<bool, RemoteFault> {
    let Some(replica) = partition.tiered().filter(|it| matches!(it.role, TieredRole::Leader(_))) else {
        return Ok(false);
    };
    let Tiered { leader_epoch, log_start, high_watermark, .. } = replica;
    let (local_start, now_ms) = (replica.view.log_start(), context.replicas.common.host.clock.wall_ms());
    let retention = replica.config.retention();
    let expiry = Expiry {
        segments: &all,
        history: &replica.history,
        leader_epoch,
        log_start,
        local_start,
        retention,
        now_ms,
    };
    let is_unchanged = || {
        partition.leader_epoch() == Ok(leader_epoch)
            && partition.tiered().is_some_and(|it| it.config == replica.config)
    };
    let start = expiry.retained_start(replica.view.bytes_from(replica.copied_end)).min(high_watermark);
    if start > log_start {
        context.confirm_metadata().await?;
        if is_unchanged() {
            partition.claim_log_start(start, leader_epoch);
            context.wait_until(&|| partition.log_start() >= start || !is_unchanged()).await?;
        }
        return Ok(true);
    }
    if let Some(offsets) = expiry.first_gap() {
        context.storage().report(RemoteEvent::Gap { partition: context.log.partition.clone(), offsets });
    }
    count(context, expiry, unsettled);
    let next = select(context, &mut expiry.deletable(), unsettled);
    drop(all);
    segments(context, next, &is_unchanged, unsettled).await
}

fn count(context: &Context, expiry: Expiry<'_>, unsettled: &SortedSet<Uuid>) {
    let sum = |(count, bytes): (u64, u64), it: &RemoteSegment| {
        (count + 1, bytes + if it.state == SegmentState::Copying { 0 } else { u64::from(it.size) })
    };
    let exists = |it: &&RemoteSegment| !unsettled.contains(&it.id);
    let (all, lag) = (
        expiry.segments.iter().filter(exists).fold((0, 0), sum),
        expiry.deletable().filter(exists).fold((0, 0), sum),
    );
    let counts = &mut *context.log.counts.lock();
    ((counts.segments, counts.bytes), (counts.delete_lag_segments, counts.delete_lag_bytes)) = (all, lag);
}

/// The segments for one round, without those that wait for their second deletion.
pub fn select(
    context: &Context,
    deletable: &mut dyn Iterator<Item = &RemoteSegment>,
    unsettled: &SortedSet<Uuid>,
) -> Vec<RemoteSegment> {
    let now_ms = context.replicas.common.host.clock.wall_ms();
    let is_due = |it: &&RemoteSegment| !unsettled.contains(&it.id) || is_settled(it, now_ms);
    deletable.filter(is_due).take(ROUND_MAX).cloned().collect()
}

/// Deletes segments if `is_wanted` holds with the newest metadata; false if there are none.
pub async fn segments(
    context: &Context,
    segments: Vec<RemoteSegment>,
    is_wanted: &(dyn Fn() -> bool + Sync),
    unsettled: &mut SortedSet<Uuid>,
) -> Result<bool, RemoteFault> {
    if segments.is_empty() {
        return Ok(false);
    }
    let (storage, common) = (context.storage(), &context.replicas.common);
    let _permit = storage.deletions.acquire(storage.settings().deletions_max).await;
    context.confirm_metadata().await?;
    if !is_wanted() {
        return Ok(true);
    }
    let new = || segments.iter().filter(|it| it.state != SegmentState::Deleting);
    let begun: Vec<Event> = new().map(|it| context.change(it, SegmentState::Deleting)).collect();
    context.write(&begun).await?;
    let (now_ms, mut ended, mut result) = (common.host.clock.wall_ms(), Vec::new(), Ok(true));
    let (mut count, mut bytes) = (0, 0);
    for some in segments.chunks(CONCURRENT_MAX) {
        let delete = |it| Box::pin(context.call_all(storage.layout.deletions(&context.log.partition, it)));
        for (segment, deleted) in some.iter().zip(join_all(some.iter().map(delete).collect()).await) {
            let mut counts = context.log.counts.lock();
            (counts.delete_requests, counts.delete_errors) =
                (counts.delete_requests + 1, counts.delete_errors + u64::from(deleted.is_err()));
            if let Err(fault) = deleted {
                result = Err(fault.into());
                continue;
            }
            if unsettled.insert(segment.id) {
                (count, bytes) = (count + 1, bytes + u64::from(segment.size));
            }
            if segment.state != SegmentState::Copying && is_settled(segment, now_ms) {
                unsettled.remove(&segment.id);
                ended.push(context.change(segment, SegmentState::Deleted));
            }
        }
        if result.is_err() {
            break;
        }
    }
    if count > 0 {
        common.log(RemoteEvent::Deleted { partition: context.log.partition.clone(), segments: count, bytes });
    }
    context.write(&ended).await?;
    result
}
