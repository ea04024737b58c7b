//! Where a segment has [placeholders](klamm_records::compact::epoch_placeholder). Consumers do not get them, and compaction
//! removes them when no replica needs them any more.
//!
//! No file lists them. Each is noted when it is appended, or when its batch is checked for the first time after a start. A
//! read returns only batches that have passed one of these places, so the list is complete for the bytes of every read.

use std::collections::BTreeMap;
use std::ops::Range;
use std::sync::OnceLock;

use klamm_base::owned::Mutex;

use super::Segment;
use super::scan::BatchHead;

/// The offset after each placeholder, by its position. Most segments have none, and then a read takes no lock.
#[derive(Default)]
pub struct Placeholders(OnceLock<Box<Mutex<BTreeMap<u32, i64>>>>);

impl Segment {
    /// Remembers the batch if it is a placeholder.
    pub fn note_placeholder(&self, head: &BatchHead) {
        if head.is_epoch_placeholder() {
            let known = self.placeholders.0.get_or_init(Box::default);
            known.lock().insert(head.position, head.last_offset + 1);
        }
    }

    /// The positions of the known placeholders that begin within these bytes, in order.
    pub fn placeholders_within(&self, positions: Range<u32>) -> Vec<u32> {
        let Some(known) = self.placeholders.0.get() else { return Vec::new() };
        known.lock().range(positions).map(|(position, _)| *position).collect()
    }

    /// The offset after each known placeholder, in order.
    pub fn placeholder_ends(&self) -> Vec<i64> {
        self.placeholders.0.get().map_or_else(Vec::new, |known| known.lock().values().copied().collect())
    }
}
