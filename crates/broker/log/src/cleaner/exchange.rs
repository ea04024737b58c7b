//! Replaces old segments by new ones (Kafka: `LocalLog.replaceSegments`).

use std::sync::Arc;

use crate::fault::LogFault;
use crate::format::file_name::Suffix;
use crate::format::removals::Postponed;
use crate::log::Log;
use crate::log::removals::RemovalState;
use crate::log::retention::DeletedSegments;
use crate::segment::Segment;
use crate::writer::LogQueue;

/// A group of segments whose replacement is written, but not part of the log yet.
pub struct Cleaned {
    pub(super) log_queue: Arc<LogQueue>,
    pub(super) old: Vec<Arc<Segment>>,
    /// Several when one would be too large.
    pub(super) new: Vec<Arc<Segment>>,
    /// Set if the new segments lack tombstones or markers that have expired, or the first batch of a leader epoch.
    pub(super) removal_state: Option<RemovalState>,
}

impl Cleaned {
    /// Gives the new segments the names of the old ones, durably. No segment of the log may be deleted or cut between
    /// [`Log::cleaning`] and [`Log::exchange`].
    ///
    /// # Errors
    /// [`LogFault`]: the log is offline then, as memory and disk differ.
    pub fn rename(&self) -> Result<(), LogFault> {
        self.rename_all().inspect_err(|fault| self.log_queue.home().fail(fault.clone()))
    }

    fn rename_all(&self) -> Result<(), LogFault> {
        let _io = self.log_queue.exclusive();
        let home = self.log_queue.home();
        // Readers of old views continue to use the old segments: log files under their new names, indexes from memory.
        for segment in &self.old {
            segment.with_index(|_| ())?;
            segment.with_aborted(|_| ())?;
        }
        // Recovery would take a gap of the new segments for a lost end, if it found the mark of an old one.
        self.log_queue.settle_end_marks()?;
        // Before the segments change, so that the log never lacks more than the file says.
        if let Some(state) = self.removal_state {
            state.write(home)?;
        }
        // Recovery takes a `.swap` file for complete if it finds no `.cleaned` one, so those names must be durable first.
        home.sync_dir()?;
        // From the last to the first: recovery removes all `.swap` segments behind a `.cleaned` one.
        for segment in self.new.iter().rev() {
            segment.rename_to(Some(Suffix::Swap))?;
            home.sync_dir()?;
        }
        self.log_queue.give_up_segments(&self.old)?;
        let number = home.next_replacement();
        self.old.iter().try_for_each(|segment| segment.rename_deleted(number))?;
        // The old names must be gone durably before a new segment takes one of them.
        home.sync_dir()?;
        // Each is synced before the next: recovery removes all segments between two `.swap` files as old ones.
        for segment in &self.new {
            segment.rename_to(None)?;
            home.sync_dir()?;
        }
        Ok(())
    }
}

impl Log {
    /// Replaces the old segments in memory and returns them, to be removed after `file.delete.delay.ms`. `None` when the log
    /// was truncated or deleted during the round.
    pub fn exchange(&mut self, cleaned: &Cleaned) -> Option<DeletedSegments> {
        if !Arc::ptr_eq(self.log_queue(), &cleaned.log_queue) || cleaned.log_queue.is_gone() {
            return None;
        }
        self.replace_segments(&cleaned.old, &cleaned.new);
        // Together with the segments, so that a reader gets the removals of the segments that it reads.
        if let Some(state) = cleaned.removal_state {
            self.removal_state = state;
        }
        cleaned.log_queue.forget(&cleaned.old, None);
        Some(self.renamed_segments(cleaned.old.clone()))
    }

    /// Takes the result of [`Groups::finish`](super::Groups::finish).
    pub fn set_postponed(&mut self, postponed: Postponed) {
        self.removal_state.postponed = postponed;
    }
}
