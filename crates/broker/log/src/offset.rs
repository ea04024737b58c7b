//! Offsets with their position in the log, and the ends of a log (Kafka: `LogOffsetMetadata`).

/// An offset with the position of its batch, so that a read up to it needs no lookup.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct LogOffset {
    pub offset: i64,
    /// Base offset of the segment, or -1 when only the offset is known.
    pub segment_base_offset: i64,
    /// Byte position inside that segment.
    pub position: u32,
}

impl LogOffset {
    /// An offset whose position in the log is unknown.
    pub const fn offset_only(offset: i64) -> Self {
        LogOffset { offset, segment_base_offset: -1, position: 0 }
    }

    pub const fn is_offset_only(&self) -> bool {
        self.segment_base_offset < 0
    }

    /// Bytes from `from` to here, when both are in one segment.
    pub fn bytes_since(&self, from: &LogOffset) -> Option<u64> {
        let same = !self.is_offset_only() && self.segment_base_offset == from.segment_base_offset;
        same.then(|| u64::from(self.position.saturating_sub(from.position)))
    }
}

/// The ends of one log. They are separate values because acknowledgement and visibility depend on different
/// ones: `recovery_point <= durable <= written <= assigned`, and `log_start <= local_log_start <= written`.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct LogEnds {
    /// First offset that clients may read (moved by DeleteRecords and retention).
    pub log_start: i64,
    /// First offset that can be read from this disk. Those from `log_start` to it are in remote storage.
    pub local_log_start: i64,
    /// End of the last batch that has offsets; it may not be written yet.
    pub assigned: LogOffset,
    /// End of the last batch that is written to the file system. Later ones cannot be read.
    pub written: LogOffset,
    /// All batches below are synced.
    pub durable: i64,
    /// Recovery after a crash begins at the segment that holds this offset; goes into the recovery-point checkpoint. Moves
    /// when a rolled segment is flushed and at a clean close: indexes, producer snapshot and epochs of all earlier
    /// segments are on the disk then.
    pub recovery_point: i64,
}
