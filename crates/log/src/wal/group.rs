//! Writes to segments that wait for the next sync of the write-ahead log.

use std::io::IoSlice;
use std::sync::Arc;

use crate::format::write_ahead::{self, Place};
use crate::home::name_of;
use crate::segment::Segment;

/// Memory that an empty group keeps in any case.
const KEPT_BYTES: usize = 256 << 10;

/// The bytes are copied, because a slice would keep the whole buffer of its request alive.
#[derive(Default)]
pub struct Group {
    pub(super) entries: Vec<u8>,
    /// For each entry: its segment, and whether it has created the segment's file.
    pub(super) segments: Vec<(Arc<Segment>, bool)>,
}

impl Group {
    /// Adds bytes that were written to a segment.
    pub fn add(&mut self, segment: &Arc<Segment>, position: u32, slices: &[IoSlice<'_>]) {
        let path = segment.home().dir();
        let place = Place { dir: name_of(&path), base_offset: segment.base_offset(), position };
        write_ahead::begin_entry(&mut self.entries, place, slices.iter().map(|slice| slice.len()).sum());
        slices.iter().for_each(|slice| self.entries.extend_from_slice(slice));
        self.segments.push((segment.clone(), position == 0));
    }

    pub fn size_in_bytes(&self) -> usize {
        self.entries.len()
    }

    /// Keeps enough memory for another group of this size.
    pub fn clear(&mut self) {
        let needed = KEPT_BYTES.max(4 * self.entries.len());
        self.entries.clear();
        self.entries.shrink_to(needed);
        self.segments.clear();
    }
}
