//! The batches of a remote segment from an offset on. Each is checked, and none is copied unless it spans blocks.

use std::ops::Range;
use std::sync::Arc;

use bytes::Bytes;
use klamm_log::format::offset_index::{self, OffsetEntry};
use klamm_records::compact::is_epoch_placeholder;
use klamm_records::{AnyBatch, BatchHeader, BatchPrefix};

use super::{BATCHES_QUARTERS, ReadFault, Reader, Share};
use crate::cache::ON_DEMAND;
use crate::history::Extent;
use crate::objects::IndexKind;
use crate::objects::load::{Part, damaged};
use crate::objects::manifest::Manifest;
use crate::segment::RemoteSegment;

/// Number of bytes at the start of a batch that tell its offset, its length and its format.
const PREFIX_BYTES: u32 = BatchPrefix::SIZE as u32;

/// How much a read returns.
#[derive(Clone, Copy, Debug)]
pub struct ReadLimits {
    /// No batch reaches this offset.
    pub upper: i64,
    pub max_bytes: u32,
    /// The first batch comes whole, however large.
    pub min_one_batch: bool,
}

/// Consecutive batches of one segment, without the placeholders between them.
#[derive(Clone, Debug, Default)]
pub struct Batches {
    /// Each piece consists of whole batches.
    pub pieces: Vec<Bytes>,
    /// From the first offset of the first batch to the end of the last. Without batches the range is empty,
    /// and the log has no batch between the requested offset and its start.
    pub offsets: Range<i64>,
    /// Whether one of them is part of a transaction.
    pub has_transactions: bool,
    /// Size of the blocks of which the pieces are parts.
    pub block_bytes: u32,
}

/// A walk over the batches of a segment.
struct Walk<'a> {
    segment: &'a RemoteSegment,
    manifest: Arc<Manifest>,
    /// The bytes that were read last: a block, or a copy of a batch that spans blocks.
    buffer: Buffer,
    /// The position of the current batch in the segment.
    position: u32,
    /// The offset after the batch before `position`, if the walk knows it.
    previous_end: Option<i64>,
    /// The end of what the reader may read, which may be in a later segment.
    readable_end: i64,
    share: &'a mut Share,
    /// Set if this walk is the first to use a part.
    read_ahead: Option<ReadAhead>,
}

/// Consecutive bytes of a segment.
#[derive(Clone, Default)]
struct Buffer {
    /// The position of the first byte in the segment.
    start: u32,
    bytes: Bytes,
}

/// How to read ahead after a walk.
#[derive(Clone, Copy)]
struct ReadAhead {
    first_block: u32,
    /// The largest window among the parts that the walk was the first to use.
    window: u32,
}

/// Consecutive batches in one buffer.
struct Run {
    buffer: Buffer,
    /// Where the batches are in the segment.
    positions: Range<u32>,
}

/// The batches that a walk returns.
#[derive(Default)]
struct Collected {
    runs: Vec<Run>,
    /// The result so far. Its pieces are made from `runs` at the end.
    batches: Batches,
    bytes: u32,
}

impl Reader<'_> {
    /// Does the work of [`Reader::batches`] with this share of the cache.
    pub(super) fn batches_within(
        &mut self,
        mut offset: i64,
        limits: ReadLimits,
        share: &mut Share,
    ) -> Result<Batches, ReadFault> {
        // A segment that was compacted before its topic was tiered may have no batches left.
        while offset < self.local_start.min(limits.upper) {
            let extent =
                self.history.extent_at(self.segments, offset).ok_or(ReadFault::NoSegment { offset })?;
            let start = extent.offsets.start;
            assert!(start == offset, "invariant 71: a remote read at {offset} continues at {start}");
            match self.batches_of(&extent, limits, share)? {
                Some(batches) => return Ok(batches),
                None => offset = extent.offsets.end,
            }
        }
        Ok(Batches { offsets: offset..offset, ..Batches::default() })
    }

    /// `None` if the extent has no batches.
    fn batches_of(
        &mut self,
        extent: &Extent<'_>,
        limits: ReadLimits,
        share: &mut Share,
    ) -> Result<Option<Batches>, ReadFault> {
        let segment = extent.segment;
        let offset = extent.offsets.start;
        let readable_end = limits.upper;
        let limits = ReadLimits { upper: readable_end.min(extent.offsets.end), ..limits };
        let (manifest, window) = self.manifest(segment, share)?;
        let position = self.position_near(segment, offset, share)?;
        let first_block = position / manifest.block_bytes();
        if first_block > 0 {
            self.cache.lock().mark_passed((segment.id, Part::Block(first_block - 1)));
        }
        let previous_end = if position == 0 { Some(segment.start) } else { None };
        // Without the window of the manifest, that of small segments would never grow.
        let read_ahead = match window {
            None | Some(ON_DEMAND) => None,
            Some(window) => Some(ReadAhead { first_block, window }),
        };
        let buffer = Buffer::default();
        let mut walk =
            Walk { segment, manifest, buffer, position, previous_end, readable_end, share, read_ahead };
        let mut found = Collected::default();
        // A fault counts only if no batch precedes it. Otherwise the next read meets it again.
        let stopped_at = self.collect(&mut walk, offset, limits, &mut found);
        let has_room = walk.share.bytes <= BATCHES_QUARTERS * walk.share.quarter_bytes;
        if has_room && let Some(ReadAhead { first_block, window }) = walk.read_ahead {
            self.read_ahead(extent, &walk.manifest, first_block, window);
        }
        if found.bytes > 0 {
            let end = found.batches.offsets.end;
            assert!(end <= limits.upper, "invariant 9: a remote read below {} reaches {end}", limits.upper);
            return Ok(Some(Batches {
                pieces: found.runs.into_iter().map(Run::into_piece).collect(),
                block_bytes: walk.manifest.block_bytes(),
                ..found.batches
            }));
        }
        let is_exhausted = stopped_at? >= extent.offsets.end;
        if is_exhausted {
            return Ok(None);
        }
        // There is a next batch, but the limits exclude it.
        Ok(Some(Batches { offsets: offset..offset, ..Batches::default() }))
    }

    /// The position of the first batch, or of one that ends before `offset`. If the wanted batch came first,
    /// damage that lowers its offset would go unnoticed and skip it.
    fn position_near(
        &mut self,
        segment: &RemoteSegment,
        offset: i64,
        share: &mut Share,
    ) -> Result<u32, ReadFault> {
        if offset <= segment.start {
            return Ok(0);
        }
        let index = self.index(segment, IndexKind::Offset, share)?;
        Ok(position_before(&index, offset - segment.start))
    }

    /// Adds the batches that end after `offset` to `found`, within the limits. The result matters only if
    /// there are none: it is the first offset of the batch that has ended the walk, or the end of the
    /// segment.
    fn collect(
        &mut self,
        walk: &mut Walk<'_>,
        offset: i64,
        limits: ReadLimits,
        found: &mut Collected,
    ) -> Result<i64, ReadFault> {
        // The offset index must not point beyond the segment.
        if walk.position > 0 && walk.position >= walk.manifest.size {
            return Err(self.damage(walk, 1));
        }
        while walk.position < walk.manifest.size {
            let prefix = self.prefix_at(walk, walk.position)?;
            let bytes_left = limits.max_bytes.saturating_sub(found.bytes) as usize;
            if found.bytes > 0 && prefix.size_in_bytes > bytes_left {
                break;
            }
            let header = self.check_batch(walk, prefix, offset)?;
            let size = header.size_in_bytes() as u32;
            let end = header.next_offset();
            // As in local segments, a consumer gets a placeholder only as the last batch: some cannot advance over it.
            let is_hidden = is_epoch_placeholder(&header) && end < walk.readable_end;
            if end > offset && !is_hidden {
                let fits = size <= limits.max_bytes || limits.min_one_batch;
                if !fits || end > limits.upper {
                    return Ok(header.base_offset);
                }
                found.add(walk, &header);
                // The larger share was only for the first batch.
                walk.share.quarters = BATCHES_QUARTERS;
            }
            walk.position += size;
            walk.previous_end = Some(end);
            if found.bytes >= limits.max_bytes.max(1) {
                return Ok(end);
            }
        }
        Ok(walk.segment.end)
    }

    /// Checks the batch at the position and returns its header. The batch is in the walk's buffer afterwards.
    /// The checksum does not cover the offset, so that must fit between the neighbours (invariant 17).
    fn check_batch(
        &mut self,
        walk: &mut Walk<'_>,
        prefix: BatchPrefix,
        wanted: i64,
    ) -> Result<BatchHeader, ReadFault> {
        let size = u32::try_from(prefix.size_in_bytes).unwrap_or(u32::MAX);
        if size <= walk.manifest.size && size as usize > walk.share.quarter_bytes {
            // The length has no checksum, so it may be damage that makes the batch seem this large.
            self.invalidate_parts(walk, PREFIX_BYTES);
            return Err(ReadFault::TooLarge { offset: prefix.offset, bytes: size as usize });
        }
        let next_position = walk.position.saturating_add(size);
        // A batch that continues its predecessor has the right offset. Any other is compared with its
        // successor.
        let is_contiguous = walk.previous_end == Some(prefix.offset);
        let next_offset = if !is_contiguous && next_position < walk.manifest.size {
            self.prefix_at(walk, next_position)?.offset
        } else {
            walk.segment.end
        };
        let bytes = self.bytes_at(walk, walk.position, size)?;
        if let Some(header) = intact_header(bytes)
            && has_right_offsets(walk, &header, wanted, next_offset)
            && has_right_epoch(walk.segment, &header)
        {
            return Ok(header);
        }
        // The damage may also be in the offset of the next batch.
        Err(self.damage(walk, size.saturating_add(PREFIX_BYTES)))
    }

    fn prefix_at(&mut self, walk: &mut Walk<'_>, position: u32) -> Result<BatchPrefix, ReadFault> {
        let prefix = BatchPrefix::parse(self.bytes_at(walk, position, PREFIX_BYTES)?);
        prefix.map_err(|_| {
            let suspect_bytes = (position - walk.position).saturating_add(PREFIX_BYTES);
            self.damage(walk, suspect_bytes)
        })
    }

    /// Returns these bytes of the segment. Replaces the walk's buffer unless that has them.
    fn bytes_at<'w>(
        &mut self,
        walk: &'w mut Walk<'_>,
        position: u32,
        len: u32,
    ) -> Result<&'w [u8], ReadFault> {
        let Some(end) = position.checked_add(len).filter(|end| *end <= walk.manifest.size) else {
            return Err(self.damage(walk, PREFIX_BYTES));
        };
        if position < walk.buffer.start || end > walk.buffer.end() {
            let block_bytes = walk.manifest.block_bytes();
            let first = position / block_bytes;
            // All blocks are requested before the first fault is returned, so that they load at the same
            // time.
            let results: Vec<Result<Bytes, ReadFault>> =
                (first..end.div_ceil(block_bytes)).map(|number| self.block(walk, number)).collect();
            let blocks = results.into_iter().collect::<Result<Vec<Bytes>, _>>()?;
            walk.buffer = match &blocks[..] {
                [block] => Buffer { start: first * block_bytes, bytes: block.clone() },
                several => {
                    let skipped = (position % block_bytes) as usize;
                    Buffer { start: position, bytes: join(several, skipped, len as usize) }
                }
            };
        }
        let start = (position - walk.buffer.start) as usize;
        Ok(&walk.buffer.bytes[start..start + len as usize])
    }

    fn block(&mut self, walk: &mut Walk<'_>, number: u32) -> Result<Bytes, ReadFault> {
        let layout = self.layout;
        let partition = &self.segments.partition;
        let block_bytes = walk.manifest.block_bytes();
        let size = block_bytes.min(walk.manifest.size - number * block_bytes);
        self.reserve(walk.share, walk.segment, Part::Block(number), size as usize)?;
        let load = || layout.block_load(partition, walk.segment, &walk.manifest, number);
        let (loaded, window) = self.get((walk.segment.id, Part::Block(number)), walk.share, &load)?;
        if let Some(window) = window {
            let earlier_window = walk.read_ahead.map_or(0, |earlier| earlier.window);
            walk.read_ahead = Some(ReadAhead { first_block: number + 1, window: window.max(earlier_window) });
        }
        let bytes = loaded.into_bytes();
        // The block may have been loaded with another copy of the manifest.
        if bytes.len() != size as usize {
            self.cache.lock().invalidate((walk.segment.id, Part::Block(number)), self.now);
            return Err(self.damage(walk, 1));
        }
        Ok(bytes)
    }

    /// Handles damage within `len` bytes from the walk's position on, and returns the fault.
    fn damage(&self, walk: &Walk<'_>, len: u32) -> ReadFault {
        self.invalidate_parts(walk, len);
        let what = format!("has no valid batch at position {}", walk.position);
        ReadFault::Store(damaged(&self.location(walk.segment), &what))
    }

    /// Lets the cache load the blocks with `len` bytes from the walk's position on again. The manifest and
    /// the offset index have led to that position, so they are loaded again too.
    fn invalidate_parts(&self, walk: &Walk<'_>, len: u32) {
        let id = walk.segment.id;
        let block_bytes = walk.manifest.block_bytes();
        let blocks = walk.position / block_bytes..walk.position.saturating_add(len).div_ceil(block_bytes);
        let mut cache = self.cache.lock();
        for part in blocks.map(Part::Block).chain([Part::Manifest, Part::Index(IndexKind::Offset)]) {
            cache.invalidate((id, part), self.now);
        }
    }
}

impl Buffer {
    fn end(&self) -> u32 {
        self.start + self.bytes.len() as u32
    }
}

impl Run {
    fn into_piece(self) -> Bytes {
        let start = (self.positions.start - self.buffer.start) as usize;
        let end = (self.positions.end - self.buffer.start) as usize;
        self.buffer.bytes.slice(start..end)
    }
}

impl Collected {
    /// Adds the batch at the position of a walk.
    fn add(&mut self, walk: &Walk<'_>, header: &BatchHeader) {
        let range = walk.position..walk.position + header.size_in_bytes() as u32;
        let end = self.batches.offsets.end;
        assert!(
            self.bytes == 0 || header.base_offset >= end,
            "invariant 3: a remote batch at {} follows one that ends at {end}",
            header.base_offset
        );
        let first = if self.bytes == 0 { header.base_offset } else { self.batches.offsets.start };
        self.batches.offsets = first..header.next_offset();
        self.batches.has_transactions |= header.attributes.is_transactional();
        self.bytes += range.end - range.start;
        match self.runs.last_mut() {
            Some(run) if range.start == run.positions.end && range.end <= run.buffer.end() => {
                run.positions.end = range.end
            }
            _ => self.runs.push(Run { buffer: walk.buffer.clone(), positions: range }),
        }
    }
}

/// The position in the last entry of an offset index that is below this offset; 0 without one.
pub(super) fn position_before(index: &[u8], relative_offset: i64) -> u32 {
    let entries = index.as_chunks::<{ offset_index::ENTRY_BYTES }>().0;
    let count =
        entries.partition_point(|it| i64::from(OffsetEntry::read(it).relative_offset) < relative_offset);
    entries[..count].last().map_or(0, |entry| OffsetEntry::read(entry).position)
}

/// The header of a batch; `None` if the batch is malformed or has a wrong checksum.
fn intact_header(bytes: &[u8]) -> Option<BatchHeader> {
    let batch = AnyBatch::parse(bytes).ok()?;
    batch.check_crc().ok()?;
    Some(batch.header())
}

/// Whether the offsets of the batch at the position are after its predecessor and before `next_offset`.
fn has_right_offsets(walk: &Walk<'_>, header: &BatchHeader, wanted: i64, next_offset: i64) -> bool {
    let earliest = walk.previous_end.unwrap_or(walk.segment.start);
    // A batch that was found through the index cannot begin after the wanted offset. The old formats do not
    // allow this check, because their header has only the last offset.
    let is_from_index = walk.previous_end.is_none();
    let latest = if is_from_index && header.magic >= 2 { wanted } else { i64::MAX };
    let Some(last_offset) = header.base_offset.checked_add(header.last_offset_delta.into()) else {
        return false;
    };
    let end_max = next_offset.min(walk.segment.end);
    (earliest..=latest).contains(&header.base_offset) && (header.base_offset..end_max).contains(&last_offset)
}

/// The checksum does not cover the leader epoch either. A batch may have none, and a segment lacks those
/// below the log start.
fn has_right_epoch(segment: &RemoteSegment, header: &BatchHeader) -> bool {
    let count = segment.epochs.partition_point(|entry| entry.start_offset <= header.base_offset);
    let epoch = header.partition_leader_epoch;
    header.magic < 2 || epoch == -1 || segment.epochs[..count].last().is_none_or(|entry| entry.epoch == epoch)
}

/// Copies `len` bytes of consecutive blocks, after `skipped` bytes of the first.
fn join(blocks: &[Bytes], mut skipped: usize, len: usize) -> Bytes {
    let mut joined = Vec::with_capacity(len);
    for block in blocks {
        let rest = &block[skipped..];
        let missing = len - joined.len();
        joined.extend_from_slice(&rest[..rest.len().min(missing)]);
        skipped = 0;
    }
    joined.into()
}
