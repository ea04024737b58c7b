//! Checking every batch of the segments that may have been written since the last known sync (Kafka:
//! `LogSegment.recover`).
//!
//! A batch is good when its length fits, its CRC matches, and its offsets and epoch follow those of the previous
//! batch, which the CRC does not cover. The first bad batch ends the log. In a log that is not compacted, a
//! segment that was not synced must also begin where the previous one ends; otherwise the end of the previous one
//! was lost. In a compacted log, an [end mark](crate::format::end_mark) shows that. A segment that begins inside the
//! previous one and has no good batch is removed: as the last segment, it would set the log's end back.

use std::cmp::Ordering;
use std::ops::Range;
use std::sync::Arc;

use klamm_records::{AnyBatch, BatchFault, BatchHeader, BatchPrefix};

use super::{Loading, Truncation};
use crate::disk::{DiskFile, OpenMode};
use crate::epochs::EpochCache;
use crate::fault::{DiskFault, DiskOp, LogFault, Malformed};
use crate::format::file_name::FileKind;
use crate::segment::Segment;
use crate::segment::index::IndexState;
use crate::segment::scan::{BatchHead, parse};
pub(super) use crate::segment::verify::check_order;

/// Bytes read at a time.
const CHUNK: usize = 1 << 20;

/// Minimum size of a gap that compaction is very unlikely to make an exact power of two.
const LARGE_GAP: i64 = 1 << 16;

/// How a segment lies to those that were scanned before it.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Joint {
    First,
    Follows,
    /// Batches are missing before it.
    Gap,
    /// It begins inside the previous one. It is kept if it has good batches that follow the end of the previous one.
    Overlap,
}

/// Where a segment stops being good.
struct Verdict {
    /// Bytes of good batches.
    good_bytes: u32,
    /// Why the batch after them is bad, if there is one.
    bad: Option<Malformed>,
}

impl Loading {
    /// Checks all segments from that of the recovery point on, cuts the log at the first bad batch, and rebuilds
    /// indexes, epochs and producer state of what was checked. Returns the log's end offset.
    pub(super) fn recover(&mut self) -> Result<i64, LogFault> {
        // Segments below the log start were on their way out: some may be gone and others not.
        let from = self.open.recovery_point.max(self.open.log_start);
        let below = self.segments.partition_point(|segment| segment.base_offset() <= from);
        let first = below.saturating_sub(1);
        let Some(start) = self.segments.get(first).map(|segment| segment.base_offset()) else {
            return Ok(self.open.log_start);
        };
        self.epochs.truncate_from_end(start);
        self.doubt_epochs(first, start)?;
        self.load_producers(start)?;
        let mut end = start;
        let mut index = first;
        while let Some(segment) = self.segments.get(index).cloned() {
            let joint = if index == first { Joint::First } else { self.joint(&segment, end) };
            match joint {
                Joint::First => self.producers.set_end_offset(segment.base_offset()),
                Joint::Follows => {
                    self.producers.set_end_offset(segment.base_offset());
                    self.producer_load().write_snapshot()?;
                }
                Joint::Gap => {
                    self.end_behind(first..index, end)?;
                    break;
                }
                Joint::Overlap if segment.size() == 0 => {
                    self.secure_indexes(first..index)?;
                    self.remove_stray(index)?;
                    continue;
                }
                Joint::Overlap => {}
            }
            // The next start may not scan a synced segment again, so a crash must not leave it without its aborts.
            let keeps_aborts = self.was_synced(segment.base_offset());
            if keeps_aborts {
                segment.forget_aborted();
            } else {
                segment.reset_aborted()?;
            }
            let verdict = self.check_segment(&segment, &mut end)?;
            self.report.scanned_segments += 1;
            if let Some(why) = verdict.bad.filter(|_| self.open.sync_recovered && self.was_synced(end)) {
                return Err(LogFault::malformed(segment.path(FileKind::Log), why));
            }
            if keeps_aborts {
                segment.replace_aborted()?;
            }
            if let Some(why) = verdict.bad {
                if joint == Joint::Overlap && verdict.good_bytes == 0 {
                    self.end_behind(first..index, end)?;
                    break;
                }
                self.end_inside(first..index + 1, end, verdict.good_bytes, why)?;
            }
            self.log_queue.touched(&segment, false);
            index += 1;
            self.write_indexes(&segment, index == self.segments.len(), end)?;
        }
        // The next segment may begin at the recovery point. Then the following start does not scan this one again, so its
        // indexes must be complete.
        if let Some(last) = self.segments.last().filter(|_| end <= self.known_synced) {
            last.index_finish()?;
            self.secure_indexes(self.segments.len() - 1..self.segments.len())?;
        }
        // A snapshot of the end comes with the next roll or close, synced.
        self.producers.set_end_offset(end);
        Ok(end)
    }

    /// Writes the indexes of a segment that was checked and ends at `end`.
    fn write_indexes(&self, segment: &Segment, is_last: bool, end: i64) -> Result<(), LogFault> {
        if is_last {
            return segment.spill_index();
        }
        segment.index_finish()?;
        segment.write_index_files(end <= self.known_synced)?;
        segment.write_aborted(false)
    }

    /// How a segment relates to a log that ends at `end`.
    fn joint(&self, segment: &Segment, end: i64) -> Joint {
        let lacks_marked_end =
            self.end_marks.iter().any(|mark| end < *mark && *mark <= segment.base_offset());
        // Compaction may have taken what is missing: of this log, or of what it was before its policy changed. The latter
        // was synced.
        let is_explained =
            (self.open.config.compact && !lacks_marked_end) || self.was_synced(segment.base_offset());
        match segment.base_offset().cmp(&end) {
            Ordering::Less => Joint::Overlap,
            Ordering::Greater if !is_explained => Joint::Gap,
            _ => Joint::Follows,
        }
    }

    /// Ends the log with the last of the segments that were scanned, whole.
    fn end_behind(&mut self, scanned: Range<usize>, end: i64) -> Result<(), LogFault> {
        let behind = scanned.end;
        self.secure_indexes(scanned)?;
        self.drop_from(behind, end)
    }

    /// Ends the log inside the last of the segments that were scanned.
    fn end_inside(
        &mut self,
        scanned: Range<usize>,
        end: i64,
        kept_bytes: u32,
        why: Malformed,
    ) -> Result<(), LogFault> {
        let last = self.segments[scanned.end - 1].clone();
        self.end_behind(scanned, end)?;
        if self.was_synced(end) || self.open.sync_recovered {
            self.keep_end(&last, kept_bytes)?;
        }
        self.cut(&last, kept_bytes, why)
    }

    /// The epoch file has no checksum, and an epoch that is too large would make every batch look bad. The first
    /// scanned batch decides whether the file is used.
    fn doubt_epochs(&mut self, first: usize, start: i64) -> Result<(), LogFault> {
        let segment = &self.segments[first];
        let mut epoch = -1;
        let walked = segment.walk(0, segment.size(), |head| {
            epoch = head.leader_epoch;
            Ok(false)
        });
        match walked {
            Err(LogFault::Malformed { .. }) => return Ok(()),
            walked => walked?,
        }
        if self.epochs.latest().is_some_and(|latest| (0..latest.epoch).contains(&epoch)) {
            self.epochs.clear();
            self.rebuild_epochs()?;
            self.epochs.truncate_from_end(start);
        }
        Ok(())
    }

    /// Syncs the index files of segments that were scanned, before the log gets another end: a log that ends at its recovery
    /// point is not scanned again, so what this scan has changed must be there by then.
    fn secure_indexes(&self, scanned: Range<usize>) -> Result<(), LogFault> {
        for segment in &self.segments[scanned] {
            segment.write_aborted(true)?;
            segment.write_index_files(true)?;
        }
        Ok(self.home.sync_dir()?)
    }

    /// Removes an empty segment that begins inside the one before it.
    fn remove_stray(&mut self, index: usize) -> Result<(), LogFault> {
        let stray = self.segments.remove(index);
        self.remove_segments(&[stray], false)
    }

    /// Gives up segments behind the log's end.
    fn drop_from(&mut self, index: usize, end: i64) -> Result<(), LogFault> {
        let dropped = self.segments.split_off(index);
        // Without a recovery point, it is unknown what was synced: its checkpoint may be lost.
        self.remove_segments(
            &dropped,
            self.was_synced(end) || self.open.sync_recovered || self.checkpointed == 0,
        )
    }

    /// Cuts a segment's end off, durably: bytes behind new batches must never come back.
    fn cut(&mut self, segment: &Arc<Segment>, kept_bytes: u32, why: Malformed) -> Result<(), LogFault> {
        let file = segment.file(OpenMode::ReadWrite)?;
        let path = || segment.path(FileKind::Log);
        file.set_len(u64::from(kept_bytes))
            .map_err(|source| DiskFault::new(DiskOp::SetLen, path(), source))?;
        file.sync_all().map_err(|source| DiskFault::new(DiskOp::Sync, path(), source))?;
        let cut_bytes = segment.size() - kept_bytes;
        segment.set_size(kept_bytes);
        let segment_base_offset = segment.base_offset();
        self.report.truncated = Some(Truncation { segment_base_offset, kept_bytes, cut_bytes, why });
        Ok(())
    }

    /// Reads the whole segment; `end` moves over its good batches.
    fn check_segment(&mut self, segment: &Arc<Segment>, end: &mut i64) -> Result<Verdict, LogFault> {
        let file = segment.file(OpenMode::Read)?;
        // The last process may have ended after a failed sync. The next sync would not write these pages either.
        file.write_lost_pages()
            .map_err(|source| DiskFault::new(DiskOp::Read, segment.path(FileKind::Log), source))?;
        let mut window = Window::new(&*file, segment.size());
        let mut state = IndexState::new(segment.base_offset());
        *end = (*end).max(segment.base_offset());
        let fault =
            |source| LogFault::from(DiskFault::new(DiskOp::Read, segment.path(FileKind::Log), source));
        let bad = loop {
            if window.at_end() {
                break None;
            }
            let position = window.position;
            match window.batch().map_err(fault)? {
                Err(why) => break Some(Malformed::BadBatch { position, why }),
                Ok(AnyBatch::V2(batch))
                    if self.has_flipped_offset(segment, batch.header(), position, *end)? =>
                {
                    let offset = batch.header().base_offset;
                    break Some(Malformed::BadOffset { position, offset, expected: *end });
                }
                Ok(batch) => match self.take_batch(segment, &batch, position, *end, &mut state) {
                    Ok(next) => *end = next,
                    Err(why) => break Some(why),
                },
            }
            window.advance();
        };
        state.restart_interval();
        segment.set_index(state);
        segment.trust();
        Ok(Verdict { good_bytes: window.position, bad })
    }

    /// Whether the gap between `end` and a batch comes from damage to its base offset, and not from compaction.
    ///
    /// The next batch or the next segment shows where the batch really ends. Without them, one flipped bit must explain
    /// the gap, and the recovery point must contradict it or it must be large: a follower copies gaps, also after the
    /// topic's policy has changed to `delete`.
    fn has_flipped_offset(
        &self,
        segment: &Segment,
        batch: &BatchHeader,
        position: u32,
        end: i64,
    ) -> Result<bool, LogFault> {
        let is_one_bit = (batch.base_offset ^ end).count_ones() == 1;
        let after = position + batch.size_in_bytes() as u32;
        // A compacted segment has too many gaps to read ahead at each of them.
        let is_usual = self.open.config.compact && !is_one_bit && after < segment.size();
        if batch.base_offset <= end || is_usual {
            return Ok(false);
        }
        let mut next = None;
        let walked = segment.walk(after, segment.size(), |head| {
            next = Some(head.base_offset);
            Ok(false)
        });
        if !matches!(walked, Err(LogFault::Malformed { .. })) {
            walked?;
        }
        let later = self.segments.partition_point(|other| other.base_offset() <= segment.base_offset());
        let next = next.or(self.segments.get(later).map(|later| later.base_offset()));
        let offsets = i64::from(batch.last_offset_delta) + 1;
        let claimed_end = batch.base_offset.saturating_add(offsets);
        let unflipped_end = end.saturating_add(offsets);
        if next.is_some_and(|next| next >= claimed_end) || self.checkpointed == claimed_end {
            return Ok(false);
        }
        let is_large = !self.open.config.compact && batch.base_offset - end >= LARGE_GAP;
        Ok(next == Some(unflipped_end) || (is_one_bit && (is_large || self.checkpointed == unflipped_end)))
    }

    /// Checks that a batch follows the previous one, and updates the state. Returns the offset after the batch.
    fn take_batch(
        &mut self,
        segment: &Arc<Segment>,
        batch: &AnyBatch<'_>,
        position: u32,
        end: i64,
        state: &mut IndexState,
    ) -> Result<i64, Malformed> {
        batch.check_crc().map_err(|why| Malformed::BadBatch { position, why })?;
        let head = parse(batch.bytes(), position).map_err(|why| Malformed::BadBatch { position, why })?;
        check_order(segment.base_offset(), &head, end)?;
        self.check_epoch(&head)?;
        if position == 0 {
            self.first_timestamp = Some((segment.base_offset(), head.max_timestamp));
        }
        state.append(&head, self.open.config.index_interval_bytes);
        segment.note_placeholder(&head);
        note_epoch(&mut self.epochs, head.leader_epoch, head.base_offset);
        if let AnyBatch::V2(view) = batch
            && let Some(aborted) = self.take_producer(view)
        {
            segment.add_aborted(aborted);
        }
        Ok(head.last_offset + 1)
    }

    /// Epochs never decrease along the log.
    fn check_epoch(&self, head: &BatchHead) -> Result<(), Malformed> {
        match self.epochs.latest() {
            Some(latest) if (0..latest.epoch).contains(&head.leader_epoch) => {
                let position = head.position;
                let epoch = head.leader_epoch;
                Err(Malformed::BadEpoch { position, epoch, latest: latest.epoch })
            }
            _ => Ok(()),
        }
    }
}

/// Notes the first batch of an epoch.
pub(super) fn note_epoch(epochs: &mut EpochCache, epoch: i32, base_offset: i64) {
    let is_newer = epochs.latest().is_none_or(|latest| epoch > latest.epoch);
    if epoch >= 0 && base_offset >= 0 && is_newer {
        epochs.assign(epoch, base_offset);
    }
}

/// Reads a file batch by batch through one buffer.
pub(super) struct Window<'a> {
    file: &'a dyn DiskFile,
    len: u32,
    /// Start of the current batch.
    position: u32,
    buffer: Vec<u8>,
    buffer_start: u32,
    batch_size: u32,
}

impl<'a> Window<'a> {
    pub(super) fn new(file: &'a dyn DiskFile, len: u32) -> Window<'a> {
        Window { file, len, position: 0, buffer: Vec::new(), buffer_start: 0, batch_size: 0 }
    }

    pub(super) fn position(&self) -> u32 {
        self.position
    }

    pub(super) fn at_end(&self) -> bool {
        self.position >= self.len
    }

    /// The batch at the current position.
    pub(super) fn batch(&mut self) -> std::io::Result<Result<AnyBatch<'_>, BatchFault>> {
        let left = (self.len - self.position) as usize;
        self.fill(left.min(BatchHeader::SIZE))?;
        let prefix = match BatchPrefix::parse(self.current()) {
            Ok(prefix) => prefix,
            Err(why) => return Ok(Err(why)),
        };
        if prefix.size_in_bytes > left {
            return Ok(Err(BatchFault::Truncated { needed: prefix.size_in_bytes, available: left }));
        }
        self.fill(prefix.size_in_bytes)?;
        self.batch_size = prefix.size_in_bytes as u32;
        Ok(AnyBatch::parse(self.current()))
    }

    pub(super) fn advance(&mut self) {
        self.position += self.batch_size;
    }

    fn current(&self) -> &[u8] {
        &self.buffer[(self.position - self.buffer_start) as usize..]
    }

    /// Sees that `wanted` bytes from the current position on are in the buffer; the file has them.
    fn fill(&mut self, wanted: usize) -> std::io::Result<()> {
        let buffered = self.position >= self.buffer_start
            && self.buffer.len() >= (self.position - self.buffer_start) as usize + wanted;
        if buffered {
            return Ok(());
        }
        let left = (self.len - self.position) as usize;
        let len = wanted.max(CHUNK).min(left);
        if self.buffer.capacity() < len {
            // The old buffer is freed first, and the allocator provides the zeros.
            self.buffer = Vec::new();
            self.buffer = vec![0; len];
        }
        self.buffer.resize(len, 0);
        self.file.read_exact_at(&mut self.buffer, u64::from(self.position))?;
        self.buffer_start = self.position;
        Ok(())
    }
}
