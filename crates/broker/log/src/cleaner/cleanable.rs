//! Which part of a log can be compacted, and whether that is due (Kafka: `LogCleanerManager`, `LogToClean`).

use std::sync::Arc;

use super::offset_map::MapSize;
use crate::segment::Segment;
use crate::view::{LogView, ReadError};

/// Settings of a round. All but the last three have the names of Kafka's topic settings.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct CleanRules {
    /// `min.cleanable.dirty.ratio`: a log is compacted when a larger part of it is dirty.
    pub min_cleanable_dirty_ratio: f64,
    /// `min.compaction.lag.ms`: segments with younger records are not compacted.
    pub min_compaction_lag_ms: i64,
    /// `max.compaction.lag.ms`: a log with older dirty records is compacted at any dirty ratio.
    pub max_compaction_lag_ms: i64,
    /// `delete.retention.ms`: how long tombstones stay after the round that finds them.
    pub delete_retention_ms: i64,
    /// Memory for the keys of one log.
    pub map_size: MapSize,
    /// `klamm.max.rewritten.batch.bytes` of the broker: a log with a larger batch, decompressed, is not compacted.
    pub batch_bytes_max: u64,
    /// Free space of the file system that a round leaves: it fails as on a full disk instead.
    pub free_bytes_min: u64,
}

/// A log that is due for compaction.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Cleanable {
    /// May lie within a segment: the map of keys was full there in the last round.
    pub first_dirty: i64,
    /// Base offset of the first segment that must not be compacted yet; `first_dirty` in a round without a dirty part.
    pub first_uncleanable: i64,
    /// Dirty bytes divided by clean and dirty bytes. The log with the largest ratio is compacted first.
    pub dirty_ratio: f64,
}

impl LogView {
    /// Whether the log is due. `checkpoint` is where the last round ended, `last_stable` the last stable offset.
    ///
    /// # Errors
    /// [`ReadError`]
    pub fn cleanable(
        &self,
        rules: &CleanRules,
        checkpoint: Option<i64>,
        last_stable: i64,
        now_ms: i64,
    ) -> Result<Option<Cleanable>, ReadError> {
        let Some((_, closed)) = self.segments().split_last() else { return Ok(None) };
        let first_dirty = self.first_dirty(checkpoint);
        // The segment that holds the first dirty offset is dirty.
        let from = self.segment_index(first_dirty).unwrap_or(0);
        let mut to = self.segment_index(last_stable).unwrap_or(0).min(closed.len());
        if rules.min_compaction_lag_ms > 0 {
            let youngest_ms = now_ms.saturating_sub(rules.min_compaction_lag_ms);
            for (index, segment) in closed.iter().enumerate().take(to).skip(from) {
                if segment.largest_timestamp()? > youngest_ms {
                    to = index;
                    break;
                }
            }
        }
        if from >= to {
            return Ok(None);
        }
        let size = |segments: &[Arc<Segment>]| -> u64 {
            segments.iter().map(|segment| u64::from(segment.size())).sum()
        };
        // A segment that is clean up to the first dirty offset counts as both.
        let clean = closed.partition_point(|segment| segment.base_offset() < first_dirty);
        let clean_bytes = size(&closed[..clean]);
        let dirty_bytes = size(&closed[from..to]);
        if dirty_bytes == 0 {
            return Ok(None);
        }
        let dirty_ratio = dirty_bytes as f64 / (clean_bytes + dirty_bytes) as f64;
        let is_due = dirty_ratio > rules.min_cleanable_dirty_ratio
            || is_overdue(&closed[from..], rules.max_compaction_lag_ms, now_ms)?;
        let first_uncleanable = self.segments()[to].base_offset();
        assert!(
            first_uncleanable <= last_stable,
            "invariant 50: compaction reaches {first_uncleanable}, beyond the last stable offset {last_stable}"
        );
        Ok(is_due.then_some(Cleanable { first_dirty, first_uncleanable, dirty_ratio }))
    }

    /// A round that reads no keys, and only writes the clean part again to remove the tombstones and markers below `end`.
    /// `None` if these are not all in the clean part.
    pub fn clean_part(&self, checkpoint: Option<i64>, last_stable: i64, end: i64) -> Option<Cleanable> {
        let first_dirty = self.first_dirty(checkpoint);
        // After a restart, the last stable offset may be lower than in the last round.
        let first_unstable_segment = &self.segments()[self.segment_index(last_stable)?];
        let is_clean = end <= first_dirty && first_dirty <= first_unstable_segment.base_offset();
        is_clean.then_some(Cleanable { first_dirty, first_uncleanable: first_dirty, dirty_ratio: 0.0 })
    }

    /// A round that reaches the placeholder which ends at `end`, however little of the log is dirty. `None` while that
    /// part of the log must not be compacted.
    ///
    /// # Errors
    /// [`ReadError`]
    pub fn up_to_placeholder(
        &self,
        rules: &CleanRules,
        checkpoint: Option<i64>,
        last_stable: i64,
        end: i64,
        now_ms: i64,
    ) -> Result<Option<Cleanable>, ReadError> {
        if end <= self.first_dirty(checkpoint) {
            return Ok(self.clean_part(checkpoint, last_stable, end));
        }
        let at_any_ratio = CleanRules { min_cleanable_dirty_ratio: 0.0, ..*rules };
        let cleanable = self.cleanable(&at_any_ratio, checkpoint, last_stable, now_ms)?;
        Ok(cleanable.filter(|cleanable| end <= cleanable.first_uncleanable))
    }

    pub(crate) fn first_dirty(&self, checkpoint: Option<i64>) -> i64 {
        // A checkpoint outside the log was written before the log lost its end or its start.
        let valid = self.log_start()..=self.written().offset;
        checkpoint.filter(|offset| valid.contains(offset)).unwrap_or(self.log_start())
    }
}

/// Whether one of the dirty segments begins with a batch that is older than `max.compaction.lag.ms`.
fn is_overdue(dirty: &[Arc<Segment>], max_compaction_lag_ms: i64, now_ms: i64) -> Result<bool, ReadError> {
    if max_compaction_lag_ms == i64::MAX {
        return Ok(false);
    }
    let oldest_ms = now_ms.saturating_sub(max_compaction_lag_ms);
    for segment in dirty {
        if segment.first_timestamp()?.is_some_and(|first| (1..oldest_ms).contains(&first)) {
            return Ok(true);
        }
    }
    Ok(false)
}
