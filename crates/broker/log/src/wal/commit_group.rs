//! Writes to segments that wait for the next sync of the write-ahead log.

use std::io::IoSlice;
use std::ops::Range;
use std::sync::Arc;

use crate::disk::OpenMode;
use crate::files::log_files::name_of;
use crate::format::write_ahead::{self, Place};
use crate::segment::Segment;

/// Size of the parts in which segments are written back.
const PART_BYTES: u32 = 256 << 10;

/// The bytes are copied, because a slice would keep the whole buffer of its request alive.
#[derive(Default)]
pub struct CommitGroup {
    pub(super) entries: Vec<u8>,
    /// The segment of each entry, and whether the entry has created the segment's file.
    pub(super) segments: Vec<(Arc<Segment>, bool)>,
    /// Parts of segments that these entries have completed.
    full_parts: Vec<(Arc<Segment>, Range<u32>)>,
}

impl CommitGroup {
    /// Adds bytes that were written to a segment.
    pub fn add(&mut self, segment: &Arc<Segment>, position: u32, slices: &[IoSlice<'_>]) {
        let path = segment.home().dir();
        let place = Place { dir: name_of(&path), base_offset: segment.base_offset(), position };
        let len = slices.iter().map(|slice| slice.len()).sum();
        write_ahead::begin_entry(&mut self.entries, place, len);
        slices.iter().for_each(|slice| self.entries.extend_from_slice(slice));
        self.segments.push((segment.clone(), position == 0));
        let [first, end] = [position, position + len as u32].map(|at| at - at % PART_BYTES);
        if first < end {
            self.full_parts.push((segment.clone(), first..end));
        }
    }

    /// Lets the disk write the segments while clients send their next requests. Otherwise a checkpoint would write many
    /// megabytes at once, and commits would wait behind them.
    pub fn begin_write_back(&self) {
        for (segment, part) in &self.full_parts {
            // Without a descriptor, it is left to the checkpoint.
            if let Ok(file) = segment.file(OpenMode::Read) {
                file.begin_write_back(part.clone());
            }
        }
    }

    pub fn size_in_bytes(&self) -> usize {
        self.entries.len()
    }

    /// Keeps up to `kept_bytes` of memory for the next entries.
    pub fn clear(&mut self, kept_bytes: usize) {
        self.entries.clear();
        self.entries.shrink_to(kept_bytes);
        self.segments.clear();
        self.full_parts.clear();
    }
}
