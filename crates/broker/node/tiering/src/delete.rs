//! Deletes remote segments. `klamm_remote::expiry` decides which.
//!
//! ```text
//! raise the log start ─► commit Deleting ─► wait for the backup's window ─► delete the objects ─► commit Deleted
//! ```

use std::collections::BTreeSet;
use std::sync::Arc;

use klamm_base::Uuid;
use klamm_log::Retention;
use klamm_node_data::partitions::Partition;
use klamm_node_data::partitions::tiered::{Tiered, TieredRole};
use klamm_node_host::events::{RemoteEvent, RemoteFault};
use klamm_node_host::waiting::tasks::join_all;
use klamm_remote::expiry::{Expiry, is_kept, is_settled};
use klamm_remote::{Event, RemoteSegment, RemoteSegments, SegmentState};

use super::context::Context;

/// Maximum number of segments that are deleted in one round.
const ROUND_MAX: usize = 128;
/// Maximum number of segments whose objects are deleted at the same time.
const CONCURRENT_MAX: usize = 8;
/// Maximum number of records in a batch, which stays below the default of `max.message.bytes`.
const RECORDS_MAX: usize = 1_000;

/// What a task remembers about its deletions.
#[derive(Default)]
pub struct Deletions {
    /// Segments whose objects were deleted, and must be deleted once more because a late upload may bring
    /// them back (invariant 75).
    unsettled: BTreeSet<Uuid>,
    /// Records that may still be committed. Until they are, the catalogue may show segments that are about to
    /// go.
    unconfirmed: Vec<Event>,
    /// The epoch in which this broker's leadership began, as of the last round; `None` if it did not lead.
    led_since: Option<i32>,
}

impl Deletions {
    /// Repeats the records whose write has failed, unless another leader may rely on their segments by now.
    pub async fn resume(&mut self, context: &Context, led_since: Option<i32>) -> Result<(), RemoteFault> {
        let is_same_leadership = led_since.is_some() && led_since == self.led_since;
        self.led_since = led_since;
        if !is_same_leadership {
            self.unconfirmed = Vec::new();
        }
        if !self.unconfirmed.is_empty() {
            context.confirm_metadata().await?;
        }
        self.confirm(context).await
    }

    /// Commits the unconfirmed records. After a failure they stay, for [`Deletions::resume`].
    async fn confirm(&mut self, context: &Context) -> Result<(), RemoteFault> {
        for events in self.unconfirmed.chunks(RECORDS_MAX) {
            context.write(events).await?;
        }
        self.unconfirmed = Vec::new();
        Ok(())
    }
}

/// Records that all readable segments and uploads are to be deleted, if `is_wanted` holds with the newest
/// metadata. That needs no store, and any broker can finish it. The newest come first: a broker of Kafka
/// takes a gap before the others for the log start.
pub async fn give_up_all(
    context: &Context,
    all: &RemoteSegments,
    is_wanted: &(dyn Fn() -> bool + Sync),
    deletions: &mut Deletions,
) -> Result<(), RemoteFault> {
    context.confirm_metadata().await?;
    if is_wanted() {
        let kept = all.iter().rev().filter(|segment| segment.state != SegmentState::Deleting);
        deletions.unconfirmed = kept.map(|segment| context.change(segment, SegmentState::Deleting)).collect();
    }
    deletions.confirm(context).await
}

/// Applies retention if this broker leads the partition; true if more may be due.
pub async fn expired(
    context: &Context,
    partition: &Partition,
    all: Arc<RemoteSegments>,
    deletions: &mut Deletions,
) -> Result<bool, RemoteFault> {
    let Some(replica) = partition.tiered() else { return Ok(false) };
    if !matches!(replica.role, TieredRole::Leader(_)) {
        return Ok(false);
    }
    let Tiered { leader_epoch, log_start, high_watermark, .. } = replica;
    let local_start = replica.view.log_start();
    let now_ms = context.replicas.common.host.clock.wall_ms();
    let is_postponed = partition.is_retention_postponed(context.replicas.common.host.clock.mono());
    let retention = if is_postponed { Retention::UNLIMITED } else { replica.config.retention() };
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
            && partition.tiered().is_some_and(|current| current.config == replica.config)
    };
    // A truncation may have reset `replica.copied_end`, which would count copied segments twice.
    let uncopied_bytes = replica.view.bytes_from(replica.history.copied_end(&all, local_start));
    let start = expiry.retained_start(uncopied_bytes).min(high_watermark);
    if start > log_start {
        context.confirm_metadata().await?;
        if is_unchanged() {
            partition.claim_log_start(start, leader_epoch);
            context.wait_until(&|| partition.log_start() >= start || !is_unchanged()).await?;
        }
        return Ok(true);
    }
    if let Some(offsets) = expiry.first_gap() {
        let partition = context.log.partition.clone();
        context
            .storage()
            .observe(format!("the segments of {partition}"), RemoteEvent::Gap { partition, offsets });
    }
    let deletable =
        Vec::from_iter(expiry.deletable().filter(|segment| !is_waiting(context, segment, now_ms)));
    update_gauges(context, &all, &deletable, &deletions.unsettled);
    let next = select(context, &mut deletable.into_iter(), deletions);
    let repeated = records_of_covering_segments(context, &expiry, &next);
    // While the list is shared, each change of the catalogue would have to copy it.
    drop(all);
    segments(context, next, repeated, &is_unchanged, deletions).await
}

/// If an abandoned upload finishes just now, it displaces the segments with its offsets in Kafka's catalogue.
/// Repeating their records brings them back.
fn records_of_covering_segments(
    context: &Context,
    expiry: &Expiry<'_>,
    deleted: &[RemoteSegment],
) -> Vec<Event> {
    let mut records = Vec::new();
    for upload in deleted.iter().filter(|segment| segment.state == SegmentState::Copying) {
        let extents = expiry.history.extents(expiry.segments, upload.start.max(expiry.log_start));
        for extent in extents.take_while(|extent| extent.offsets.start < upload.end) {
            records.push(context.change(extent.segment, SegmentState::Copied));
        }
    }
    records
}

fn update_gauges(
    context: &Context,
    all: &RemoteSegments,
    deletable: &[&RemoteSegment],
    unsettled: &BTreeSet<Uuid>,
) {
    let (segments, bytes) = count_and_bytes(&mut all.iter(), unsettled);
    let (lag_segments, lag_bytes) = count_and_bytes(&mut deletable.iter().copied(), unsettled);
    let mut counts = context.log.counts.lock();
    counts.segments = segments;
    counts.bytes = bytes;
    counts.delete_lag_segments = lag_segments;
    counts.delete_lag_bytes = lag_bytes;
}

/// Leaves out the segments whose objects are gone already, and the bytes of unfinished uploads.
fn count_and_bytes(
    segments: &mut dyn Iterator<Item = &RemoteSegment>,
    unsettled: &BTreeSet<Uuid>,
) -> (u64, u64) {
    let mut count = 0;
    let mut bytes = 0;
    for segment in segments {
        if unsettled.contains(&segment.id) {
            continue;
        }
        count += 1;
        if segment.state != SegmentState::Copying {
            bytes += u64::from(segment.size);
        }
    }
    (count, bytes)
}

/// Whether the deletion of a segment is recorded, and its objects stay for the backup's window.
fn is_waiting(context: &Context, segment: &RemoteSegment, now_ms: i64) -> bool {
    !segment.is_readable()
        && is_kept(segment, context.storage().settings().deleted_segments_kept_ms(), now_ms)
}

/// The segments for one round, without those that wait for the window's end or for their second deletion.
pub fn select(
    context: &Context,
    deletable: &mut dyn Iterator<Item = &RemoteSegment>,
    deletions: &Deletions,
) -> Vec<RemoteSegment> {
    let now_ms = context.replicas.common.host.clock.wall_ms();
    let is_due =
        |segment: &&RemoteSegment| !deletions.unsettled.contains(&segment.id) || is_settled(segment, now_ms);
    deletable
        .filter(is_due)
        .filter(|segment| !is_waiting(context, segment, now_ms))
        .take(ROUND_MAX)
        .cloned()
        .collect()
}

/// Deletes segments if `is_wanted` holds with the newest metadata; false if there are none. `further_records`
/// are written after the records that begin the deletion.
pub async fn segments(
    context: &Context,
    mut segments: Vec<RemoteSegment>,
    further_records: Vec<Event>,
    is_wanted: &(dyn Fn() -> bool + Sync),
    deletions: &mut Deletions,
) -> Result<bool, RemoteFault> {
    if segments.is_empty() {
        return Ok(false);
    }
    let storage = context.storage();
    let _permit = storage.deletions.acquire(storage.settings().deletions_max).await;
    context.confirm_metadata().await?;
    if !is_wanted() {
        return Ok(true);
    }
    let not_begun = segments.iter().filter(|segment| segment.state != SegmentState::Deleting);
    deletions.unconfirmed =
        not_begun.map(|segment| context.change(segment, SegmentState::Deleting)).collect();
    deletions.unconfirmed.extend(further_records);
    deletions.confirm(context).await?;
    let now_ms = context.replicas.common.host.clock.wall_ms();
    segments.retain(|segment| !is_kept(segment, storage.settings().deleted_segments_kept_ms(), now_ms));
    let (deleted, fault) = delete_objects(context, &segments).await;
    let mut ended = Vec::new();
    let mut count = 0;
    let mut bytes = 0;
    for segment in deleted {
        let is_first_deletion = deletions.unsettled.insert(segment.id);
        if is_first_deletion {
            count += 1;
            bytes += u64::from(segment.size);
        }
        if segment.state != SegmentState::Copying && is_settled(segment, now_ms) {
            deletions.unsettled.remove(&segment.id);
            ended.push(context.change(segment, SegmentState::Deleted));
        }
    }
    if count > 0 {
        let partition = context.log.partition.clone();
        context.replicas.common.log(RemoteEvent::Deleted { partition, segments: count, bytes });
    }
    context.write(&ended).await?;
    match fault {
        Some(fault) => Err(fault),
        None => Ok(true),
    }
}

/// Returns the segments whose objects are gone, and the fault that has ended the work.
async fn delete_objects<'a>(
    context: &Context,
    segments: &'a [RemoteSegment],
) -> (Vec<&'a RemoteSegment>, Option<RemoteFault>) {
    let mut deleted = Vec::new();
    let mut fault = None;
    for chunk in segments.chunks(CONCURRENT_MAX) {
        if let Err(fault) = context.confirm_ownership().await {
            let mut counts = context.log.counts.lock();
            counts.delete_requests += 1;
            counts.delete_errors += 1;
            return (deleted, Some(fault));
        }
        let delete = |segment| {
            let requests = context.storage().layout.deletions(&context.log.partition, segment);
            Box::pin(context.call_all(requests))
        };
        let responses = join_all(chunk.iter().map(delete).collect()).await;
        for (segment, response) in chunk.iter().zip(responses) {
            let mut counts = context.log.counts.lock();
            counts.delete_requests += 1;
            counts.delete_errors += u64::from(response.is_err());
            match response {
                Ok(_) => deleted.push(segment),
                Err(failed) => fault = Some(failed.into()),
            }
        }
        if fault.is_some() {
            break;
        }
    }
    (deleted, fault)
}
