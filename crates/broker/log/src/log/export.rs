//! A closed segment with everything that remote storage keeps of it (Kafka: `LogSegmentData`).
//!
//! The indexes are built from the batches, because their files have no checksums and the copy outlives all replicas. A
//! producer snapshot that is missing or damaged is built too.

use std::sync::Arc;
use std::sync::atomic::Ordering;

use klamm_records::{AnyBatch, CompressionType, NO_TIMESTAMP};

use super::Log;
use super::beginning::LogBeginning;
use super::producer_load::{read_snapshot, take_segment};
use crate::config::LogConfig;
use crate::disk::OpenMode;
use crate::epochs::EpochEntry;
use crate::fault::{DiskFault, DiskOp, LogFault};
use crate::files::log_files::replace_file;
use crate::format::file_name::{FileKind, FileName};
use crate::format::offset_index::OffsetEntry;
use crate::format::time_index::TimeEntry;
use crate::producer::ProducerState;
use crate::segment::Segment;
use crate::view::read::FileSlice;
use crate::writer::LogQueue;

/// A closed segment, which can be read without the log's lock.
#[derive(Debug)]
pub struct ClosedSegment {
    /// The segments of the log up to this one.
    segments: Vec<Arc<Segment>>,
    end: i64,
    /// Offsets of the producer snapshots up to `end`.
    snapshots: Vec<i64>,
    epochs: Vec<EpochEntry>,
    config: LogConfig,
}

/// The content of a closed segment.
#[derive(Clone, Debug)]
pub struct ExportedSegment {
    pub start: i64,
    /// Base offset of the next segment.
    pub end: i64,
    pub batches: FileSlice,
    /// Whether the first batch is compressed.
    pub is_compressed: bool,
    /// Without any timestamp, the last change of the file.
    pub max_timestamp: i64,
    pub offset_index: Vec<u8>,
    pub time_index: Vec<u8>,
    pub transaction_index: Vec<u8>,
    /// The producers at `end`.
    pub snapshot: Vec<u8>,
    /// All epochs of the log that begin before `end`.
    pub epochs: Vec<EpochEntry>,
}

impl Log {
    /// The closed segment that contains `offset`; `None` also while it is being synced.
    pub fn closed_segment(&self, offset: i64) -> Option<ClosedSegment> {
        let count = self.segments.partition_point(|segment| segment.base_offset() <= offset);
        let end = self.segments.get(count).filter(|_| count > 0)?.base_offset();
        let is_finished =
            end <= self.ends.written.offset && self.unfinished_rolls.front().is_none_or(|first| *first > end);
        is_finished.then(|| ClosedSegment {
            segments: self.segments[..count].to_vec(),
            end,
            snapshots: self.producers.snapshots().iter().copied().filter(|it| *it <= end).collect(),
            epochs: self.epochs().iter().copied().filter(|it| it.start_offset < end).collect(),
            config: self.config.clone(),
        })
    }

    /// The state before the first segment, for a copy of this log. Reads one small file.
    ///
    /// # Errors
    /// The disk.
    pub fn beginning(&self) -> Result<LogBeginning, LogFault> {
        let offset = self.ends.local_log_start;
        let log_start = self.ends.log_start;
        if offset == log_start {
            return Ok(LogBeginning::at(offset));
        }
        let entries = read_snapshot(self.log_queue.home(), offset)?.ok();
        let snapshot = entries.map(|entries| crate::format::producer_snapshot::encode(entries.into_iter()));
        Ok(LogBeginning { offset, log_start, epochs: self.epochs().to_vec(), snapshot })
    }
}

impl ClosedSegment {
    /// Blocks on the disk.
    ///
    /// # Errors
    /// The disk, a batch that was written before the last start is damaged, or a deletion has just taken the snapshot
    /// with which the producers begin.
    pub fn export(self) -> Result<ExportedSegment, LogFault> {
        let first = &self.segments[0];
        let segment = &self.segments[self.segments.len() - 1];
        if !segment.is_verified(0, segment.size())
            && let (_, Some(fault)) = segment.verify(0..segment.size(), segment.size(), self.end)
        {
            return Err(fault);
        }
        let is_deleting = first.home().pending_deletions.load(Ordering::Acquire) > 0;
        let (snapshot, has_base) = self.snapshot(self.end)?;
        if !has_base && (is_deleting || first.is_outdated()) {
            let path = first.path(FileKind::ProducerSnapshot);
            return Err(DiskFault::new(DiskOp::Open, path, std::io::ErrorKind::NotFound.into()).into());
        }
        let Indexes { offsets, times, newest, .. } = Indexes::of(segment, self.config.index_interval_bytes)?;
        Ok(ExportedSegment {
            start: segment.base_offset(),
            end: self.end,
            batches: FileSlice { source: segment.clone(), position: 0, len: segment.size() },
            is_compressed: is_compressed(segment)?,
            max_timestamp: if newest.timestamp < 0 { segment.modified_ms()? } else { newest.timestamp },
            offset_index: offsets,
            time_index: times,
            transaction_index: segment
                .with_aborted(|all| all.iter().flat_map(|it| it.to_bytes()).collect())?,
            snapshot,
            epochs: self.epochs,
        })
    }

    /// Makes the snapshot after each segment durable before the batches go from which it could be built: after a crash,
    /// any segment may be the first.
    pub(super) fn keep_snapshots(&mut self, log_queue: &LogQueue) -> Result<(), LogFault> {
        for index in 1..=self.segments.len() {
            let end = self.segments.get(index).map_or(self.end, |next| next.base_offset());
            // Syncs of appends wait for the lock, so it is released after each snapshot.
            let _io = log_queue.exclusive();
            if !log_queue.owns_files() {
                return Ok(());
            }
            log_queue.snapshot_is_new(end);
            self.keep_snapshot(end)?;
            if let Err(place) = self.snapshots.binary_search(&end) {
                self.snapshots.insert(place, end);
            }
        }
        log_queue.names_changed();
        Ok(())
    }

    /// Neither damaged batches nor a full disk prevent a deletion.
    fn keep_snapshot(&self, end: i64) -> Result<(), LogFault> {
        let home = self.segments[0].home();
        let path = home.dir().join(FileName::new(end, FileKind::ProducerSnapshot).to_string());
        if self.snapshots.contains(&end) && read_snapshot(home, end)?.is_ok() {
            let file = home.disk().open(&path, OpenMode::ReadWrite);
            let file = file.map_err(|source| DiskFault::new(DiskOp::Open, &*path, source))?;
            return Ok(file.sync_all().map_err(|source| DiskFault::new(DiskOp::Sync, path, source))?);
        }
        match self.snapshot(end).and_then(|(bytes, _)| Ok(replace_file(&**home.disk(), &path, &bytes)?)) {
            Err(fault) if fault.is_out_of_space() || matches!(fault, LogFault::Malformed { .. }) => Ok(()),
            written => written,
        }
    }

    /// The newest valid snapshot, with the batches from it to `end`; and whether it includes the producers before the
    /// first segment.
    fn snapshot(&self, end: i64) -> Result<(Vec<u8>, bool), LogFault> {
        let mut producers = ProducerState::default();
        let mut from = self.segments[0].base_offset();
        let mut has_base = from == 0;
        for offset in self.snapshots.iter().rev().filter(|offset| **offset <= end) {
            if let Ok(entries) = read_snapshot(self.segments[0].home(), *offset)? {
                // No producer expires here.
                producers.load(*offset, &entries, 0, i64::MAX);
                from = *offset;
                has_base = true;
                break;
            }
        }
        let first = self.segments.partition_point(|it| it.base_offset() <= from).saturating_sub(1);
        for segment in self.segments[first..].iter().take_while(|it| from.max(it.base_offset()) < end) {
            take_segment(&mut producers, segment, from..end, self.config.producers_max)?;
        }
        Ok((producers.snapshot_bytes(), has_base))
    }
}

fn is_compressed(segment: &Segment) -> Result<bool, LogFault> {
    let Some(head) = segment.find(segment.base_offset(), segment.size())? else { return Ok(false) };
    let bytes = segment.read_batch(&head)?;
    let batch =
        AnyBatch::parse(&bytes).map_err(|why| LogFault::corrupt(segment.path(FileKind::Log), 0, why))?;
    Ok(batch.header().codec() != Some(CompressionType::None))
}

/// The bytes of the offset index and the time index.
struct Indexes {
    offsets: Vec<u8>,
    times: Vec<u8>,
    newest: TimeEntry,
    /// Timestamp of the last entry in `times`.
    indexed_timestamp: i64,
}

impl Indexes {
    fn of(segment: &Segment, interval_bytes: u32) -> Result<Indexes, LogFault> {
        let newest = TimeEntry { timestamp: NO_TIMESTAMP, relative_offset: 0 };
        let mut indexes =
            Indexes { offsets: Vec::new(), times: Vec::new(), newest, indexed_timestamp: NO_TIMESTAMP };
        let mut indexed_position = 0;
        segment.walk(0, segment.size(), |head| {
            let relative_offset = (head.last_offset - segment.base_offset()) as u32;
            if head.max_timestamp > indexes.newest.timestamp {
                indexes.newest = TimeEntry { timestamp: head.max_timestamp, relative_offset };
            }
            if head.position - indexed_position > interval_bytes {
                indexes.offsets.extend(OffsetEntry { relative_offset, position: head.position }.to_bytes());
                indexes.add_newest();
                indexed_position = head.position;
            }
            Ok(true)
        })?;
        indexes.add_newest();
        Ok(indexes)
    }

    fn add_newest(&mut self) {
        if self.newest.timestamp > self.indexed_timestamp {
            self.times.extend(self.newest.to_bytes());
            self.indexed_timestamp = self.newest.timestamp;
        }
    }
}

#[cfg(test)]
mod tests;
