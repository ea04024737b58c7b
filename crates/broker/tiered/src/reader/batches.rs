//! The batches of a remote segment from an offset on. Each is checked, and none is copied unless it spans blocks.

use std::ops::Range;
use std::sync::Arc;

use bytes::Bytes;
use klamm_log::format::offset_index::{self, OffsetEntry};
use klamm_records::{AnyBatch, BatchHeader, BatchPrefix};

use super::{BATCHES_QUARTERS, FIRST_BATCH_QUARTERS, ReadFault, Reader, Share};
use crate::history::Extent;
use crate::objects::IndexKind;
use crate::objects::load::{Part, damaged};
use crate::objects::manifest::Manifest;
use crate::segment::RemoteSegment;

/// How much a read returns.
#[derive(Clone, Copy, Debug)]
pub struct ReadLimits {
    /// No batch reaches this offset.
    pub upper: i64,
    pub max_bytes: u32,
    /// The first batch comes whole, however large.
    pub min_one_batch: bool,
}

/// Consecutive batches of one segment.
#[derive(Clone, Debug, Default)]
pub struct Batches {
    /// Each piece consists of whole batches.
    pub pieces: Vec<Bytes>,
    /// From the first batch to after the last. Without batches it is empty, and the log has none before it.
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
    /// Bytes of the segment from a position on: a block, or a copy of a batch that spans blocks.
    window: (u32, Bytes),
    position: u32,
    /// The end of the batch before `position`, if that was read.
    expected: Option<i64>,
    share: &'a mut Share,
    /// If this walk is the first to use a part: the block at which to read ahead, and the largest window of these parts.
    fresh: Option<(u32, u32)>,
}

/// What a walk has collected: windows, and the ranges of them to return.
#[derive(Default)]
struct Collected {
    runs: Vec<((u32, Bytes), Range<u32>)>,
    batches: Batches,
    bytes: u32,
}

impl Reader<'_> {
    /// The batches from the one that has `offset`, or from the next one. Stops early at a part that is not in memory.
    ///
    /// # Errors
    /// [`ReadFault`], if there is not even one batch.
    pub fn batches(&mut self, mut offset: i64, limits: ReadLimits) -> Result<Batches, ReadFault> {
        let mut share = self.share(FIRST_BATCH_QUARTERS);
        // A segment that was compacted before its topic was tiered may have no batches left.
        while offset < self.local_start.min(limits.upper) {
            let extent =
                self.history.extent_at(self.segments, offset).ok_or(ReadFault::NoSegment { offset })?;
            let upper = limits.upper.min(extent.offsets.end);
            match self.batches_of(&extent, ReadLimits { upper, ..limits }, &mut share)? {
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
        let (manifest, window) = self.manifest(segment, share)?;
        let position = self.position_near(segment, offset, share)?;
        if let Some(passed) = (position / manifest.block_bytes()).checked_sub(1) {
            self.cache.lock().pass((segment.id, Part::Block(passed)));
        }
        let expected = (position == 0).then_some(segment.start);
        // Without the window of the manifest, that of small segments would never grow.
        let fresh = window.filter(|it| *it > 0).map(|it| (position / manifest.block_bytes(), it));
        let mut walk =
            Walk { segment, manifest, window: Default::default(), position, expected, share, fresh };
        let mut found = Collected::default();
        let stopped_at = self.collect(&mut walk, offset, limits, &mut found);
        let has_room = walk.share.bytes <= BATCHES_QUARTERS * walk.share.quarter;
        if let Some((block, window)) = walk.fresh.filter(|_| has_room) {
            self.read_ahead(extent, &walk.manifest, block, window);
        }
        if found.bytes > 0 {
            let piece = |((start, bytes), range): ((u32, Bytes), Range<u32>)| {
                bytes.slice((range.start - start) as usize..(range.end - start) as usize)
            };
            return Ok(Some(Batches {
                pieces: found.runs.into_iter().map(piece).collect(),
                block_bytes: walk.manifest.block_bytes(),
                ..found.batches
            }));
        }
        let is_exhausted = stopped_at? >= extent.offsets.end;
        Ok((!is_exhausted).then(|| Batches { offsets: offset..offset, ..Batches::default() }))
    }

    /// The position of the first batch, or of one that ends before `offset`. If the wanted batch came first, damage that
    /// lowers its offset would go unnoticed and skip it.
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
        let entries = index.as_chunks::<{ offset_index::ENTRY_BYTES }>().0;
        let count = entries
            .partition_point(|it| i64::from(OffsetEntry::read(it).relative_offset) < offset - segment.start);
        Ok(entries[..count].last().map_or(0, |entry| OffsetEntry::read(entry).position))
    }

    /// Without a batch in `found`, returns the first offset of the one that has ended the walk, or the end of the segment.
    fn collect(
        &mut self,
        walk: &mut Walk<'_>,
        offset: i64,
        limits: ReadLimits,
        found: &mut Collected,
    ) -> Result<i64, ReadFault> {
        if walk.position > 0 && walk.position >= walk.manifest.size {
            return Err(self.damage(walk, 1));
        }
        while walk.position < walk.manifest.size {
            let prefix = self.prefix_at(walk, walk.position)?;
            if found.bytes > 0 && prefix.size_in_bytes > limits.max_bytes.saturating_sub(found.bytes) as usize
            {
                break;
            }
            let header = self.check_batch(walk, prefix, offset)?;
            let size = header.size_in_bytes() as u32;
            let end = header.next_offset();
            if end > offset {
                let fits = size <= limits.max_bytes || limits.min_one_batch;
                if !fits || end > limits.upper {
                    return Ok(header.base_offset);
                }
                found.add(walk, &header);
                walk.share.quarters = BATCHES_QUARTERS;
            }
            walk.position = walk.position + size;
            walk.expected = Some(end);
            if found.bytes >= limits.max_bytes.max(1) {
                return Ok(end);
            }
        }
        Ok(walk.segment.end)
    }

    /// The header of the batch at the position, which is in the window afterwards. The checksum does not cover the offset,
    /// so that must fit between the neighbours.
    fn check_batch(
        &mut self,
        walk: &mut Walk<'_>,
        prefix: BatchPrefix,
        wanted: i64,
    ) -> Result<BatchHeader, ReadFault> {
        let size = u32::try_from(prefix.size_in_bytes).unwrap_or(u32::MAX);
        if size <= walk.manifest.size && size as usize > walk.share.quarter {
            // The length has no checksum.
            self.distrust(walk, BatchPrefix::SIZE as u32);
            return Err(ReadFault::TooLarge { offset: prefix.offset, bytes: size as usize });
        }
        let next_position = walk.position.saturating_add(size);
        let next = match walk.expected != Some(prefix.offset) && next_position < walk.manifest.size {
            true => self.prefix_at(walk, next_position)?.offset,
            false => walk.segment.end,
        };
        let batch = AnyBatch::parse(self.bytes_at(walk, walk.position, size)?);
        let header =
            batch.and_then(|batch| batch.check_crc().map(|()| batch.header())).ok().filter(|header| {
                // In the old formats, a header has only the last offset.
                let latest = if walk.expected.is_some() || header.magic < 2 { i64::MAX } else { wanted };
                let last = header.base_offset.checked_add(header.last_offset_delta.into());
                (walk.expected.unwrap_or(walk.segment.start)..=latest).contains(&header.base_offset)
                    && has_right_epoch(walk.segment, header)
                    && last
                        .is_some_and(|last| (header.base_offset..next.min(walk.segment.end)).contains(&last))
            });
        header.ok_or_else(|| self.damage(walk, size.saturating_add(BatchPrefix::SIZE as u32)))
    }

    fn prefix_at(&mut self, walk: &mut Walk<'_>, position: u32) -> Result<BatchPrefix, ReadFault> {
        let prefix = BatchPrefix::parse(self.bytes_at(walk, position, BatchPrefix::SIZE as u32)?);
        prefix.map_err(|_| {
            self.damage(walk, (position - walk.position).saturating_add(BatchPrefix::SIZE as u32))
        })
    }

    /// Moves the window over these bytes of the segment.
    fn bytes_at<'w>(
        &mut self,
        walk: &'w mut Walk<'_>,
        position: u32,
        len: u32,
    ) -> Result<&'w [u8], ReadFault> {
        let Some(end) = position.checked_add(len).filter(|end| *end <= walk.manifest.size) else {
            return Err(self.damage(walk, BatchPrefix::SIZE as u32));
        };
        if position < walk.window.0 || end > walk.window.0 + walk.window.1.len() as u32 {
            let block_bytes = walk.manifest.block_bytes();
            let first = position / block_bytes;
            // All loads begin before the first is awaited.
            let blocks: Vec<_> =
                (first..end.div_ceil(block_bytes)).map(|number| self.block(walk, number)).collect();
            walk.window = match &blocks.into_iter().collect::<Result<Vec<Bytes>, _>>()?[..] {
                [block] => (first * block_bytes, block.clone()),
                several => (position, join(several, (position % block_bytes) as usize, len as usize)),
            };
        }
        Ok(&walk.window.1[(position - walk.window.0) as usize..][..len as usize])
    }

    fn block(&mut self, walk: &mut Walk<'_>, number: u32) -> Result<Bytes, ReadFault> {
        let layout = self.layout;
        let of = (&self.segments.partition, walk.segment);
        let block_bytes = walk.manifest.block_bytes();
        let size = block_bytes.min(walk.manifest.size - number * block_bytes);
        self.reserve(walk.share, walk.segment, Part::Block(number), size as usize)?;
        let load = || layout.block_load(of, &walk.manifest, number);
        let (loaded, window) = self.get((walk.segment.id, Part::Block(number)), &load)?;
        if let Some(window) = window {
            walk.fresh = Some((number + 1, walk.fresh.map_or(window, |(_, other)| other.max(window))));
        }
        let bytes = loaded.into_bytes();
        // The block may have been loaded with another copy of the manifest.
        if bytes.len() != size as usize {
            self.cache.lock().distrust((walk.segment.id, Part::Block(number)), self.now);
            return Err(self.damage(walk, 1));
        }
        Ok(bytes)
    }

    /// The fault for `len` bytes at the position.
    fn damage(&self, walk: &Walk<'_>, len: u32) -> ReadFault {
        self.distrust(walk, len);
        let what = format!("has no valid batch at position {}", walk.position);
        ReadFault::Store(damaged(&self.location(walk.segment), &what))
    }

    /// The parts that have led to `len` bytes at the position are loaded again.
    fn distrust(&self, walk: &Walk<'_>, len: u32) {
        let id = walk.segment.id;
        let block_bytes = walk.manifest.block_bytes();
        let blocks = walk.position / block_bytes..walk.position.saturating_add(len).div_ceil(block_bytes);
        let mut cache = self.cache.lock();
        for part in blocks.map(Part::Block).chain([Part::Manifest, Part::Index(IndexKind::Offset)]) {
            cache.distrust((id, part), self.now);
        }
    }
}

impl Collected {
    /// Adds the batch at the position of a walk.
    fn add(&mut self, walk: &Walk<'_>, header: &BatchHeader) {
        let range = walk.position..walk.position + header.size_in_bytes() as u32;
        let first = if self.bytes == 0 { header.base_offset } else { self.batches.offsets.start };
        self.batches.offsets = first..header.next_offset();
        self.batches.has_transactions |= header.attributes.is_transactional();
        self.bytes += range.end - range.start;
        match self.runs.last_mut() {
            Some(((start, bytes), run)) if range.end <= *start + bytes.len() as u32 => run.end = range.end,
            _ => self.runs.push((walk.window.clone(), range)),
        }
    }
}

/// The checksum does not cover the leader epoch either. A batch may have none, and a segment lacks those below the log
/// start.
fn has_right_epoch(segment: &RemoteSegment, header: &BatchHeader) -> bool {
    let count = segment.epochs.partition_point(|entry| entry.start_offset <= header.base_offset);
    let epoch = header.partition_leader_epoch;
    header.magic < 2 || epoch == -1 || segment.epochs[..count].last().is_none_or(|entry| entry.epoch == epoch)
}

/// `len` bytes of consecutive blocks, from a position in the first.
fn join(blocks: &[Bytes], mut skipped: usize, len: usize) -> Bytes {
    let mut joined = Vec::with_capacity(len);
    for block in blocks {
        let rest = &block[std::mem::take(&mut skipped)..];
        joined.extend_from_slice(&rest[..rest.len().min(len - joined.len())]);
    }
    joined.into()
}
