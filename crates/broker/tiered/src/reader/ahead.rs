//! Loads what a sequential reader needs next, also of the following segments.
//!
//! The window doubles with each block that is used, so a single read costs little, and a long one hides the latency of the
//! store.

use std::sync::Arc;

use super::Reader;
use crate::history::Extent;
use crate::objects::IndexKind;
use crate::objects::load::{Loaded, Part};
use crate::objects::manifest::{BLOCK_BYTES, Manifest};
use crate::segment::RemoteSegment;

/// Maximum window in MiB. Each block counts as at least one.
const WINDOW_MAX: u32 = 48;

impl Reader<'_> {
    /// Loads the blocks from `first` on. Called at the first use of a part that was loaded with `window`.
    pub(super) fn read_ahead(&mut self, extent: &Extent<'_>, manifest: &Manifest, first: u32, window: u32) {
        let window = (2 * window).clamp(1, WINDOW_MAX);
        let mut left = window;
        self.load_blocks(extent.segment, manifest, first, window, &mut left);
        for Extent { segment, offsets } in self.history.extents(self.segments, extent.offsets.end) {
            if left == 0 || offsets.start >= self.local_start {
                return;
            }
            match self.known_manifest(segment, window) {
                // The reader enters an overlapping segment at a position that only its index tells.
                Some(manifest) if offsets.start > segment.start => {
                    self.load_blocks(segment, &manifest, u32::MAX, window, &mut left)
                }
                Some(manifest) => self.load_blocks(segment, &manifest, 0, window, &mut left),
                None => left = left.saturating_sub(segment.size.div_ceil(BLOCK_BYTES)),
            }
            left = left.saturating_sub(u32::from(segment.size == 0 || offsets.start > segment.start));
        }
    }

    /// Loads the offset index, and the blocks from `first` on that fit into `left` MiB.
    fn load_blocks(
        &mut self,
        segment: &RemoteSegment,
        manifest: &Manifest,
        first: u32,
        window: u32,
        left: &mut u32,
    ) {
        let layout = self.layout;
        let of = (&self.segments.partition, segment);
        if let Some(load) = layout.index_load(of, manifest, IndexKind::Offset) {
            self.begin((segment.id, Part::Index(IndexKind::Offset)), window, &|| load.clone());
        }
        for number in first..manifest.size.div_ceil(manifest.block_bytes()) {
            let load = || layout.block_load(of, manifest, number);
            if *left == 0 || !self.begin((segment.id, Part::Block(number)), window, &load) {
                *left = 0;
                return;
            }
            *left = left.saturating_sub(manifest.block_bytes() / BLOCK_BYTES);
        }
    }

    /// The manifest if it is in memory; otherwise its load begins.
    pub(super) fn known_manifest(&mut self, segment: &RemoteSegment, window: u32) -> Option<Arc<Manifest>> {
        let layout = self.layout;
        let partition = &self.segments.partition;
        let key = (segment.id, Part::Manifest);
        layout.implied_manifest(segment).or_else(|| {
            self.begin(key, window, &|| layout.manifest_load(partition, segment));
            match self.cache.lock().peek(key)? {
                Loaded::Manifest(manifest) => Some(manifest.clone()),
                Loaded::Bytes(_) => None,
            }
        })
    }
}
