//! Access to a log's segments for the cleaner (see [`crate::cleaner`]).

use std::sync::Arc;

use super::Log;
use super::retention::DeletedSegments;
use crate::segment::Segment;
use crate::writer::LogQueue;

impl Log {
    pub(crate) fn log_queue(&self) -> &Arc<LogQueue> {
        &self.log_queue
    }

    pub(crate) fn segments(&self) -> &Arc<Vec<Arc<Segment>>> {
        &self.segments
    }

    /// The segments that begin below an offset; never the active one, which still grows.
    pub(crate) fn segments_below(&self, offset: i64) -> Vec<Arc<Segment>> {
        let (_, closed) = self.split_segments();
        closed.iter().filter(|segment| segment.base_offset() < offset).cloned().collect()
    }

    /// Replaces neighbouring segments by new ones. A producer snapshot is kept where a segment begins (Kafka:
    /// `UnifiedLog.replaceSegments`).
    pub(crate) fn replace_segments(&mut self, old: &[Arc<Segment>], new: &[Arc<Segment>]) {
        let segments = Arc::make_mut(&mut self.segments);
        let first = segments.iter().position(|segment| Arc::ptr_eq(segment, &old[0]));
        let first = first
            .unwrap_or_else(|| panic!("segment {} was removed while it was compacted", old[0].base_offset()));
        let range = first..first + old.len();
        let are_there = segments
            .get(range.clone())
            .is_some_and(|there| there.iter().zip(old).all(|(there, old)| Arc::ptr_eq(there, old)));
        assert!(are_there, "segments behind {} have changed while they were compacted", old[0].base_offset());
        let start = old[0].base_offset();
        assert!(
            range.end < segments.len(),
            "invariant 50: the group from {start} on includes the active segment"
        );
        let new_start = new[0].base_offset();
        assert!(
            new_start == start,
            "invariant 49: compaction moved the start of a segment from {start} to {new_start}"
        );
        segments.splice(range, new.iter().cloned());
        let is_base = |segments: &[Arc<Segment>], offset| {
            segments.binary_search_by_key(&offset, |segment| segment.base_offset()).is_ok()
        };
        let stale = self.producers.drop_snapshots(|offset| is_base(old, offset) && !is_base(new, offset));
        self.log_queue.snapshots_are_stale(&stale);
    }

    /// Segments that are no longer part of the log and whose files are already renamed to `.deleted`.
    pub(crate) fn renamed_segments(&self, segments: Vec<Arc<Segment>>) -> DeletedSegments {
        self.deleted(segments, Vec::new(), true)
    }
}
