//! What a log knows about the tombstones and transaction markers that compaction has removed or kept (ADR 0021).

use klamm_records::BatchHeader;

use super::Log;
use crate::disk::OpenMode;
use crate::fault::{DiskFault, DiskOp, LogFault};
use crate::files::log_files::{LogFiles, read_file, replace_file};
use crate::format::file_name::FileKind;
use crate::format::removals::{self, BYTES, FILE_NAME, Postponed, Removals};
use crate::segment::Segment;
use crate::segment::scan::BatchHead;

/// The content of the file [`FILE_NAME`].
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct RemovalState {
    pub removals: Removals,
    pub postponed: Postponed,
}

impl RemovalState {
    /// Replaces the file, durably.
    pub(crate) fn write(self, home: &LogFiles) -> Result<(), LogFault> {
        // Another log may have the name of the directory by now.
        if home.is_removed() {
            return Ok(());
        }
        let bytes = removals::encode(self.removals, self.postponed);
        Ok(replace_file(&**home.disk(), &home.dir().join(FILE_NAME), &bytes)?)
    }
}

impl Log {
    pub fn removals(&self) -> Removals {
        self.removal_state.removals
    }

    pub fn postponed(&self) -> Postponed {
        let postponed = self.removal_state.postponed;
        // Retention or a truncation may have taken the records since the last round.
        let is_in_log = self.ends.log_start < postponed.end && postponed.end <= self.ends.assigned.offset;
        if is_in_log { postponed } else { Postponed::default() }
    }

    /// Stores the removals of the log that this one copies. Blocks on the disk; no round of compaction may be running.
    ///
    /// # Errors
    /// The log is offline then.
    pub fn set_removals(&mut self, removals: Removals) -> Result<(), LogFault> {
        let state = RemovalState { removals, postponed: self.postponed() };
        if state != self.removal_state || self.is_removals_file_outdated {
            let home = self.log_queue.home();
            state.write(home).inspect_err(|fault| home.fail(fault.clone()))?;
            self.removal_state = state;
            self.is_removals_file_outdated = false;
        }
        Ok(())
    }

    /// Whether the file still has the removals of a source that this log has left by becoming the leader. Then
    /// [`Log::set_removals`] is due before it copies another log, or after a restart it would pass as a copy of the first.
    pub fn is_removals_file_outdated(&self) -> bool {
        self.is_removals_file_outdated
    }

    /// The removals of this log if its further records come from another source than the earlier ones.
    pub fn removals_so_far(&self) -> Removals {
        let removals = self.removals();
        Removals { end: removals.end.min(self.ends.assigned.offset), ..removals }
    }

    /// Reads the file of a log that is being opened. Returns false if it is damaged: then every missing record counts as
    /// a removed tombstone or marker.
    pub(crate) fn load_removals(&mut self, now_ms: i64) -> Result<bool, LogFault> {
        let home = self.log_queue.home();
        let bytes = match read_file(&**home.disk(), &home.dir().join(FILE_NAME), BYTES) {
            Err(LogFault::Malformed { .. }) => None,
            read => read?,
        };
        if let Some((removals, postponed)) = bytes.as_deref().and_then(removals::decode) {
            self.removal_state = RemovalState { removals, postponed };
            return Ok(true);
        }
        let end = self.compacted_end()?;
        self.set_removals(Removals { end, id: now_ms })?;
        Ok(false)
    }

    /// An offset from which the log has a record at every offset. Reads the headers of the batches from there on. It is after
    /// the beginning of the batch that follows the last gap, because a leader epoch may have begun in that gap.
    ///
    /// Only compaction leaves gaps, and only among committed records, so a replica that has all of these has reached this
    /// offset. The high watermark cannot serve instead: after a crash its checkpoint may be below the last removal.
    fn compacted_end(&self) -> Result<i64, LogFault> {
        let mut end = self.ends.assigned.offset;
        for segment in self.segments.iter().rev() {
            match last_gap_end(segment, end) {
                Ok(None) => end = segment.base_offset(),
                Ok(Some(gap_end)) => return Ok(gap_end.min(self.ends.assigned.offset)),
                // A damaged segment may hide a gap, and must not prevent the start.
                Err(LogFault::Malformed { .. }) => return Ok(end),
                Err(fault) => return Err(fault),
            }
        }
        Ok(end)
    }
}

/// Where the last gap ends in a segment that reaches up to `end`. A gap within a batch ends with that batch, and any other
/// with the first offset of the next batch.
fn last_gap_end(segment: &Segment, end: i64) -> Result<Option<i64>, LogFault> {
    let mut gap_end = None;
    let mut next_offset = segment.base_offset();
    segment.walk(0, segment.size(), |head| {
        if next_offset < head.base_offset {
            gap_end = Some(head.base_offset + 1);
        }
        next_offset = head.last_offset.saturating_add(1);
        if lacks_records(segment, head)? {
            gap_end = Some(next_offset);
        }
        Ok(true)
    })?;
    Ok(if next_offset < end { Some(end + 1) } else { gap_end })
}

/// Whether a batch has fewer records than offsets.
fn lacks_records(segment: &Segment, head: &BatchHead) -> Result<bool, LogFault> {
    // Older formats have no count. Their head has only the last offset, so the other ones count as a gap before it.
    if head.magic < 2 {
        return Ok(false);
    }
    let mut bytes = [0; BatchHeader::SIZE];
    let file = segment.file(OpenMode::Read)?;
    file.read_exact_at(&mut bytes, u64::from(head.position))
        .map_err(|source| DiskFault::new(DiskOp::Read, segment.path(FileKind::Log), source))?;
    let header = BatchHeader::parse(&bytes)
        .map_err(|why| LogFault::corrupt(segment.path(FileKind::Log), head.position, why))?;
    Ok(header.record_count <= header.last_offset_delta)
}
