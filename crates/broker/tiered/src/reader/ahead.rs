//! Loads what a sequential reader needs next, also of the following segments.
//!
//! The window doubles with each block that is used, so a single read costs little, and a long one hides the
//! latency of the store.

use std::sync::Arc;

use super::Reader;
use crate::history::Extent;
use crate::objects::IndexKind;
use crate::objects::load::{Loaded, Part};
use crate::objects::manifest::{BLOCK_BYTES, Manifest};
use crate::segment::RemoteSegment;

/// Maximum window in MiB. Each block counts as at least one.
const WINDOW_MAX: u32 = 48;
/// A block number after the end of any segment, so that no block is loaded.
const ONLY_INDEX: u32 = u32::MAX;

impl Reader<'_> {
    /// Loads the blocks from `first` on. Called at the first use of a part that was loaded with `window`.
    pub(super) fn read_ahead(&mut self, extent: &Extent<'_>, manifest: &Manifest, first: u32, window: u32) {
        let window = (2 * window).clamp(1, WINDOW_MAX);
        let mut mib_left = window;
        self.load_blocks(extent.segment, manifest, first, window, &mut mib_left);
        for Extent { segment, offsets } in self.history.extents(self.segments, extent.offsets.end) {
            if mib_left == 0 || offsets.start >= self.local_start {
                return;
            }
            // The reader enters an overlapping segment at a position that only its index tells.
            let is_overlapping = offsets.start > segment.start;
            let first_block = if is_overlapping { ONLY_INDEX } else { 0 };
            match self.known_manifest(segment, window) {
                Some(manifest) => self.load_blocks(segment, &manifest, first_block, window, &mut mib_left),
                None => mib_left = mib_left.saturating_sub(segment.size.div_ceil(BLOCK_BYTES)),
            }
            // A segment of which no block is loaded counts too, so that the window limits their number.
            if segment.size == 0 || is_overlapping {
                mib_left = mib_left.saturating_sub(1);
            }
        }
    }

    /// Loads the offset index, and the blocks from `first` on that fit into `mib_left`.
    fn load_blocks(
        &mut self,
        segment: &RemoteSegment,
        manifest: &Manifest,
        first: u32,
        window: u32,
        mib_left: &mut u32,
    ) {
        let layout = self.layout;
        let partition = &self.segments.partition;
        if let Some(load) = layout.index_load((partition, segment), manifest, IndexKind::Offset) {
            self.begin((segment.id, Part::Index(IndexKind::Offset)), window, &|| load.clone());
        }
        for number in first..manifest.size.div_ceil(manifest.block_bytes()) {
            let load = || layout.block_load(partition, segment, manifest, number);
            if *mib_left == 0 || !self.begin((segment.id, Part::Block(number)), window, &load) {
                *mib_left = 0;
                return;
            }
            *mib_left = mib_left.saturating_sub(manifest.block_bytes() / BLOCK_BYTES);
        }
    }

    /// The manifest if it is in memory; otherwise its load begins.
    pub(super) fn known_manifest(&mut self, segment: &RemoteSegment, window: u32) -> Option<Arc<Manifest>> {
        let layout = self.layout;
        let partition = &self.segments.partition;
        let manifest = self.cached_manifest(segment);
        if manifest.is_none() {
            self.begin((segment.id, Part::Manifest), window, &|| layout.manifest_load(partition, segment));
        }
        manifest
    }

    /// The manifest if it is in memory. This does not count as a use.
    pub(super) fn cached_manifest(&self, segment: &RemoteSegment) -> Option<Arc<Manifest>> {
        if let Some(manifest) = self.layout.implied_manifest(segment) {
            return Some(manifest);
        }
        match self.cache.lock().peek((segment.id, Part::Manifest))? {
            Loaded::Manifest(manifest) => Some(manifest.clone()),
            Loaded::Bytes(_) => None,
        }
    }
}
