//! Which remote segments belong to the log of a replica.
//!
//! Two logs that have the same leader epoch at an offset are equal up to that offset. So a segment is valid
//! up to its last offset at which the replica has the same epoch. The rest was written by a leader that an
//! unclean election has replaced.

use std::ops::Range;

use klamm_log::epochs::EpochEntry;

use crate::catalogue::RemoteSegments;
use crate::segment::RemoteSegment;

/// The leader epochs of a replica, from its log start to its end.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct History {
    pub epochs: Vec<EpochEntry>,
    pub log_end: i64,
}

/// Offsets of the log that one segment has.
#[derive(Clone, Debug)]
pub struct Extent<'a> {
    pub segment: &'a RemoteSegment,
    pub offsets: Range<i64>,
}

impl History {
    /// The end of the part of a segment that belongs to this log, whatever the segment's state. `None` if the
    /// two have no offset with the same leader epoch.
    pub fn valid_end(&self, segment: &RemoteSegment) -> Option<i64> {
        segment.epoch_ranges().rev().find_map(|(epoch, theirs)| {
            let ours = self.offsets_of(epoch)?;
            // This is the end of the overlap of the two ranges, if there is one.
            Some(ours.end.min(theirs.end)).filter(|end| *end > ours.start.max(theirs.start))
        })
    }

    /// Whether all of a segment belongs to this log.
    pub fn includes(&self, segment: &RemoteSegment) -> bool {
        self.valid_end(segment) == Some(segment.end)
    }

    /// The readable segment that has the record at `offset`, from there on.
    pub fn extent_at<'a>(&self, segments: &'a RemoteSegments, offset: i64) -> Option<Extent<'a>> {
        self.first_extent(segments.readable_after(offset), offset)
    }

    /// The readable parts of the log from `offset` on, without overlaps. There may be gaps between them.
    pub fn extents<'a>(
        &self,
        segments: &'a RemoteSegments,
        mut offset: i64,
    ) -> impl Iterator<Item = Extent<'a>> {
        let mut rest = segments.readable_after(offset).peekable();
        std::iter::from_fn(move || {
            // Skips the segments that earlier extents have passed.
            while rest.next_if(|segment| segment.end <= offset).is_some() {}
            let extent = match self.first_extent(rest.clone(), offset) {
                Some(extent) => extent,
                // No segment has the offset, so the log continues with the extent that begins first after it.
                None => {
                    let later = rest.clone().filter_map(|segment| self.extent_of(segment, offset));
                    later.min_by_key(|extent| extent.offsets.start)?
                }
            };
            offset = extent.offsets.end;
            Some(extent)
        })
    }

    /// The store has all records from `offset` to the result, so their local copies may be deleted (invariant
    /// 70). Only whole segments count, because a new follower needs the producer snapshot at the end of one.
    pub fn copied_end(&self, segments: &RemoteSegments, offset: i64) -> i64 {
        let mut end = offset;
        for segment in segments.readable_after(offset) {
            if segment.start <= end && self.includes(segment) {
                end = end.max(segment.end);
            }
        }
        end
    }

    /// The end of the newest records of this log that are or were in the store; 0 without any.
    pub fn remote_end(&self, segments: &RemoteSegments, log_start: i64) -> i64 {
        let mut end = segments.deleted_end.min(log_start);
        for segment in segments.readable_after(log_start).rev() {
            if segment.end <= end {
                break;
            }
            if let Some(valid_end) = self.valid_end(segment) {
                end = end.max(valid_end);
            }
        }
        end
    }

    /// Epochs from `log_start` to the first known one, as the segments have them. A replica lacks them after
    /// its epoch checkpoint was lost. Where segments contradict each other, one that also has the following
    /// epoch wins, and else the newer epoch.
    pub fn missing_epochs(&self, segments: &RemoteSegments, log_start: i64) -> Vec<EpochEntry> {
        // The search goes backwards, from the first known epoch or else from the end of the log.
        let after_log = EpochEntry { epoch: i32::MAX, start_offset: self.log_end };
        let mut first = self.epochs.first().copied().unwrap_or(after_log);
        let mut found = Vec::new();
        while first.start_offset > log_start {
            let Some(earlier) = epoch_before(segments, first) else { break };
            first = earlier;
            // An epoch that spans segments is found in each of them. Its earliest start counts.
            found.pop_if(|later: &mut EpochEntry| later.epoch == first.epoch);
            found.push(first);
        }
        found.reverse();
        found
    }

    /// The extent from `offset` on, in the first of these segments that has this offset of the log.
    fn first_extent<'a>(
        &self,
        segments: impl Iterator<Item = &'a RemoteSegment>,
        offset: i64,
    ) -> Option<Extent<'a>> {
        segments.filter(|segment| segment.start <= offset).find_map(|segment| self.extent_of(segment, offset))
    }

    /// The part of a segment that belongs to this log, without the offsets before `offset`.
    fn extent_of<'a>(&self, segment: &'a RemoteSegment, offset: i64) -> Option<Extent<'a>> {
        let start = offset.max(segment.start);
        let end = self.valid_end(segment)?;
        if start < end { Some(Extent { segment, offsets: start..end }) } else { None }
    }

    fn offsets_of(&self, epoch: i32) -> Option<Range<i64>> {
        let index = self.epochs.binary_search_by_key(&epoch, |entry| entry.epoch).ok()?;
        let end = self.epochs.get(index + 1).map_or(self.log_end, |next| next.start_offset);
        Some(self.epochs[index].start_offset..end)
    }
}

/// The leader epoch of the offset before `next`, with its first offset in a segment that has that offset.
fn epoch_before(segments: &RemoteSegments, next: EpochEntry) -> Option<EpochEntry> {
    let offset = next.start_offset - 1;
    let mut newest = None::<EpochEntry>;
    for segment in segments.readable_after(offset).filter(|segment| segment.start <= offset) {
        let has_offset =
            |(epoch, offsets): &(i32, Range<i64>)| *epoch <= next.epoch && offsets.contains(&offset);
        let Some((epoch, offsets)) = segment.epoch_ranges().find(has_offset) else { continue };
        let entry = EpochEntry { epoch, start_offset: offsets.start };
        if segment.epoch_ranges().any(|(epoch, _)| epoch == next.epoch) {
            return Some(entry);
        }
        if newest.is_none_or(|other| other.epoch < epoch) {
            newest = Some(entry);
        }
    }
    newest
}

/// The last segment of the newest history, with which a log continues whose replicas are all lost.
pub fn newest_segment(segments: &RemoteSegments) -> Option<&RemoteSegment> {
    segments.readable_after(0).max_by_key(|segment| (segment.last_epoch(), segment.end))
}

#[cfg(test)]
mod tests;
