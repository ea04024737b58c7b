//! Which segments may be deleted (Kafka: `UnifiedLog.deleteOldSegments`).

use super::{LogView, ReadError};
use crate::config::{LogConfig, Retention};
use crate::segment::Segment;

/// The offsets of a closed segment; `end` is not part of it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct SegmentRange {
    pub start: i64,
    pub end: i64,
    pub size: u32,
}

/// What local retention demands.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct LocalExpiry {
    /// The argument for [`Log::delete_local_below`](crate::Log::delete_local_below).
    pub point: Option<i64>,
    /// The active segment has expired: the argument for [`Log::roll`](crate::Log::roll).
    pub roll_at: Option<i64>,
}

impl LogView {
    /// The offset below which segments can be deleted, by log start, `retention.bytes` and `retention.ms`: the argument for
    /// [`Log::delete_below`](crate::Log::delete_below). At most the high watermark; `None` when all segments stay.
    pub fn retention_point(
        &self,
        config: &LogConfig,
        now_ms: i64,
        high_watermark: i64,
    ) -> Result<Option<i64>, ReadError> {
        self.explained(self.deletable_end(config.retention(), now_ms, high_watermark))
    }

    /// The largest timestamp of the segment that holds `offset`; `None` if it has no records.
    ///
    /// # Errors
    /// [`ReadError`]
    pub fn largest_timestamp_at(&self, offset: i64) -> Result<Option<i64>, ReadError> {
        let segment = self.segment_index(offset).map(|index| &self.segments[index]);
        let segment = segment.filter(|segment| segment.size() > 0);
        self.explained(segment.map(|segment| Ok(segment.largest_timestamp()?)).transpose())
    }

    /// Like [`LogView::retention_point`], for a log whose records below `copied_end` are in remote storage.
    ///
    /// # Errors
    /// [`ReadError`]
    pub fn local_expiry(
        &self,
        retention: Retention,
        now_ms: i64,
        high_watermark: i64,
        copied_end: i64,
    ) -> Result<LocalExpiry, ReadError> {
        let expired = self.explained(self.deletable_end(retention, now_ms, high_watermark))?.unwrap_or(0);
        let limit = expired.min(copied_end.max(self.log_start));
        let point = self.closed_segments().map(|it| it.end).take_while(|end| *end <= limit).last();
        let active = self.segments.last().map_or(0, |active| active.base_offset());
        // While copies are behind, more segments would not free the disk sooner.
        let roll_at = (expired > active && limit >= active).then_some(expired);
        Ok(LocalExpiry { point, roll_at })
    }

    /// All segments but the active one.
    pub fn closed_segments(&self) -> impl Iterator<Item = SegmentRange> {
        self.segments.windows(2).map(|pair| SegmentRange {
            start: pair[0].base_offset(),
            end: pair[1].base_offset(),
            size: pair[0].size(),
        })
    }

    /// Number of written bytes in the segments that begin at or after `offset`.
    pub fn bytes_from(&self, offset: i64) -> u64 {
        let later = self.segments.iter().filter(|segment| segment.base_offset() >= offset);
        later.map(|segment| u64::from(segment.size())).sum()
    }

    fn deletable_end(
        &self,
        retention: Retention,
        now_ms: i64,
        high_watermark: i64,
    ) -> Result<Option<i64>, ReadError> {
        let mut excess =
            u64::try_from(retention.bytes).map_or(0, |kept| self.bytes_from(0).saturating_sub(kept));
        let mut point = None;
        for (index, segment) in self.segments.iter().enumerate() {
            let next = self.segments.get(index + 1);
            let end = next.map_or(self.written.offset, |next| next.base_offset());
            if high_watermark < end || (next.is_none() && segment.size() == 0) {
                break;
            }
            let size = u64::from(segment.size());
            let below_start = next.is_some() && end <= self.log_start;
            let too_much = excess > 0 && excess >= size;
            let goes = below_start || too_much || is_too_old(segment, retention.ms, now_ms)?;
            if !goes {
                break;
            }
            excess = excess.saturating_sub(size);
            point = Some(end);
        }
        if let Some(end) = point {
            assert!(
                end <= high_watermark,
                "invariant 51: retention reaches {end}, beyond the high watermark {high_watermark}"
            );
        }
        Ok(point)
    }
}

fn is_too_old(segment: &Segment, retention_ms: i64, now_ms: i64) -> Result<bool, ReadError> {
    Ok(retention_ms >= 0 && now_ms.saturating_sub(segment.largest_timestamp()?) > retention_ms)
}
