//! Every decision of a leader that gives up records or deletes remote segments (Kafka: `RLMExpirationTask`).
//!
//! Retention only raises the log start. A segment is deleted in a second step, when the new start is durable. A leader may
//! have been replaced without knowing it, so it never deletes a segment of a later epoch than its own, and no segment only
//! because it does not recognise it.

use std::ops::Range;

use klamm_log::Retention;

use crate::catalogue::RemoteSegments;
use crate::history::{Extent, History};
use crate::segment::{RemoteSegment, SegmentState};

/// Time after which a request to the store that was given up is assumed to have no effect any more. It includes the
/// difference between the clocks of brokers.
pub const UPLOAD_GRACE_MS: i64 = 120_000;

/// A leader's view of its partition.
#[derive(Clone, Copy, Debug)]
pub struct Expiry<'a> {
    pub segments: &'a RemoteSegments,
    pub history: &'a History,
    pub leader_epoch: i32,
    pub log_start: i64,
    pub local_start: i64,
    pub retention: Retention,
    pub now_ms: i64,
}

impl<'a> Expiry<'a> {
    /// The log start after retention. `uncopied_bytes` is the size of the local segments from
    /// [`History::copied_end`] on.
    pub fn retained_start(&self, uncopied_bytes: u64) -> i64 {
        let above = |kept| (uncopied_bytes + self.copied_bytes()).saturating_sub(kept);
        let mut excess = u64::try_from(self.retention.bytes).map_or(0, above);
        let mut start = self.known_start();
        for extent in self.extents() {
            // The records in a gap may be on this disk only.
            let skips_local = extent.offsets.start > start.max(self.local_start);
            let is_too_much = excess > 0 && excess >= size_of(&extent);
            if skips_local || !(is_too_much || self.is_too_old(extent.segment)) {
                break;
            }
            excess = excess.saturating_sub(size_of(&extent));
            start = start.max(extent.offsets.end);
        }
        start
    }

    /// Later records count as local ones, even if the store has some of them.
    fn copied_bytes(&self) -> u64 {
        let end = self.history.copied_end(self.segments, self.local_start);
        let copied = self.extents().take_while(|extent| extent.offsets.start < end);
        copied.map(|it| size_of(&Extent { offsets: it.offsets.start..it.offsets.end.min(end), ..it })).sum()
    }

    /// The log start, raised over records that an earlier leader has deleted or that never were in this log. It never
    /// passes a record that can be read, and stays if the catalogue has merely lost its segments.
    fn known_start(&self) -> i64 {
        let first_valid = self.extents().next().map_or(self.local_start, |extent| extent.offsets.start);
        if first_valid <= self.log_start {
            return self.log_start;
        }
        let first_of_any = self.segments.readable_after(self.log_start).map(|it| it.start).min();
        let first_epoch = self.history.epochs.first().map_or(self.local_start, |entry| entry.start_offset);
        let never_had = first_epoch.min(first_of_any.unwrap_or(i64::MAX));
        self.segments.deleted_end.max(never_had).min(first_valid).min(self.local_start).max(self.log_start)
    }

    /// The first offsets of the log that are neither in the store nor on this disk.
    pub fn first_gap(&self) -> Option<Range<i64>> {
        let mut end = self.log_start;
        for extent in self.extents() {
            if extent.offsets.start > end {
                return Some(end..extent.offsets.start.min(self.local_start)).filter(|gap| !gap.is_empty());
            }
            end = extent.offsets.end;
        }
        Some(end..self.local_start).filter(|gap| !gap.is_empty())
    }

    /// The segments to delete, oldest first.
    pub fn deletable(self) -> impl Iterator<Item = &'a RemoteSegment> {
        self.segments.iter().filter(move |segment| self.is_deletable(segment))
    }

    fn is_deletable(&self, segment: &RemoteSegment) -> bool {
        if segment.state == SegmentState::Deleting {
            return true;
        }
        if segment.last_epoch() > self.leader_epoch {
            return false;
        }
        let is_of_other_history = || {
            let is_needed = self.history.valid_end(segment).is_some_and(|end| end > self.log_start);
            !is_needed && segment.last_epoch() < self.leader_epoch
        };
        segment.end <= self.log_start
            || (self.is_too_old(segment) && is_of_other_history())
            || self.is_replaced_upload(segment)
    }

    /// Whether an unfinished upload is old and other segments have its records. If it finishes just now, nothing is lost.
    fn is_replaced_upload(&self, segment: &RemoteSegment) -> bool {
        segment.state == SegmentState::Copying
            && self.now_ms.saturating_sub(segment.upload_ms) > UPLOAD_GRACE_MS
            && self.history.includes(segment)
            && self.history.copied_end(self.segments, segment.start.max(self.log_start)) >= segment.end
    }

    fn is_too_old(&self, segment: &RemoteSegment) -> bool {
        self.retention.ms >= 0 && self.now_ms.saturating_sub(segment.max_timestamp) > self.retention.ms
    }

    fn extents(&self) -> impl Iterator<Item = Extent<'a>> {
        self.history.extents(self.segments, self.log_start)
    }
}

/// Whether a segment may be forgotten after its objects were deleted at `now_ms`. Before, a late upload could bring them
/// back, so they are deleted once more.
pub fn is_settled(segment: &RemoteSegment, now_ms: i64) -> bool {
    now_ms.saturating_sub(segment.upload_ms) > UPLOAD_GRACE_MS
}

/// The share of a segment's bytes, by the number of offsets, so that overlaps do not count twice.
fn size_of(extent: &Extent<'_>) -> u64 {
    let segment = extent.segment;
    let count = extent.offsets.end - extent.offsets.start;
    if count == segment.end - segment.start {
        return segment.size.into();
    }
    (i128::from(segment.size) * i128::from(count) / i128::from(segment.end - segment.start)) as u64
}

#[cfg(test)]
mod tests;
