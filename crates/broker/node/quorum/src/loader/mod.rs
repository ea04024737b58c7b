//! Applies the changes of the metadata log to the images, and publishes the committed images in one order, on every node
//! (Kafka: `MetadataLoader`).
//!
//! ```text
//! RaftClient ─► appended, truncated, snapshot ─► latest image ─► the controller decides on it
//!            └► high watermark ─► committed steps of the image ─► published one after the other
//! ```

use std::collections::VecDeque;
use std::sync::atomic::{AtomicI64, Ordering};

use klamm_base::owned::Mutex;
use klamm_metadata::{ImageHistory, Published};
use klamm_node_host::fault::LoadFault;

use crate::raft_client::log_change::LogChange;
use crate::raft_client::{RaftClient, load};

/// Turns the metadata log into images.
pub struct MetadataLoader {
    state: Mutex<State>,
    /// Held while a step of the image is published. This may take long, because it creates and deletes directories.
    publishing: Mutex<()>,
    /// Last offset of the newest published image.
    published_offset: AtomicI64,
}

struct State {
    images: ImageHistory,
    /// Committed steps that are not published yet.
    unpublished: VecDeque<Published>,
}

impl MetadataLoader {
    pub fn new(images: ImageHistory) -> MetadataLoader {
        let published_offset = AtomicI64::new(images.stable().provenance.last_contained_offset);
        let state = Mutex::new(State { images, unpublished: VecDeque::new() });
        MetadataLoader { state, publishing: Mutex::new(()), published_offset }
    }

    /// Applies the changes of the log since the last call.
    ///
    /// # Errors
    /// [`LoadFault`]: a record cannot be applied. The node must stop.
    pub fn catch_up(&self, raft: &RaftClient) -> Result<(), LoadFault> {
        let mut state = self.state.lock();
        while let Some(change) = raft.next_change() {
            state.apply(change, raft)?;
        }
        Ok(())
    }

    /// Reads the images. Other calls wait for `read`.
    pub fn with_images<R>(&self, read: impl FnOnce(&ImageHistory) -> R) -> R {
        read(&self.state.lock().images)
    }

    /// Whether a committed step of the image is not published yet.
    pub fn has_unpublished(&self) -> bool {
        !self.state.lock().unpublished.is_empty()
    }

    /// Publishes the next committed step of the image; false when there is none. Waits for other threads that publish,
    /// so threads that serve connections must not call it.
    pub fn publish_next(&self, publish: impl FnOnce(&Published)) -> bool {
        let _in_order = self.publishing.lock();
        let Some(step) = self.state.lock().unpublished.pop_front() else { return false };
        publish(&step);
        self.published_offset.store(step.image.provenance.last_contained_offset, Ordering::Release);
        true
    }

    /// Calls `act` while no step of the image is published.
    pub fn between_steps<R>(&self, act: impl FnOnce() -> R) -> R {
        let _in_order = self.publishing.lock();
        act()
    }

    /// Last offset of the newest published image.
    pub fn published_offset(&self) -> i64 {
        self.published_offset.load(Ordering::Acquire)
    }
}

impl State {
    fn apply(&mut self, change: LogChange, raft: &RaftClient) -> Result<(), LoadFault> {
        match change {
            LogChange::Appended(batch) => {
                let base_offset = batch.base_offset;
                let appended = self.images.append(&batch.as_log_batch());
                appended.map_err(|fault| LoadFault::Replay { base_offset, fault })?;
            }
            LogChange::Truncated { end_offset } => {
                if !self.images.truncate(end_offset) {
                    // One image contains all records that were loaded at the start, so none ends at this offset.
                    self.images = load::read_images(&raft.files(), &raft.log_view(), i64::MAX)?;
                }
            }
            LogChange::Installed { provenance, records } => {
                let base_offset = provenance.last_contained_offset + 1;
                let installed = self.images.install_snapshot(provenance, records);
                self.unpublished.extend(installed.map_err(|fault| LoadFault::Replay { base_offset, fault })?);
            }
            LogChange::Committed { high_watermark } => {
                self.unpublished.extend(self.images.commit(high_watermark));
            }
        }
        Ok(())
    }
}
