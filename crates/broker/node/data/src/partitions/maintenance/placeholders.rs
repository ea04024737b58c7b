//! Makes a log due for compaction when no replica needs its placeholders any more, even if nothing new is written.
//!
//! A placeholder is an empty batch that marks the beginning of a leader epoch (ADR 0021). Klamm does not send it to consumers,
//! but Kafka would if it opened the directory, and some clients cannot advance over it. A log has placeholders if it was
//! compacted while a replica was behind, or by an earlier version of Klamm, or if it is a copy of such a log.

use std::sync::Arc;

use super::cleaning::Round;
use crate::partitions::partition::State;
use crate::partitions::{LogOwner, Partition};

impl Partition {
    /// Finds the placeholders from before the start, and closes the active segment if it has one that may be removed.
    /// Reads files without holding the lock.
    pub(super) fn prepare_placeholders(self: &Arc<Self>, round: Round<'_>, checkpoint: Option<i64>) {
        self.find_placeholders(checkpoint);
        let Some(&last_end) = self.needless_placeholders(round).last() else { return };
        let mut state = self.lock();
        let end = state.log.ends().assigned;
        let is_in_active_segment = last_end > end.segment_base_offset;
        if is_in_active_segment && state.check_log().is_ok() && !state.is_truncating() {
            // While appends are on their way to the disk, this waits for the next check.
            if let Some(roll) = state.log.roll(end.offset, round.now.wall_ms) {
                self.directory.writer.submit(roll, LogOwner::Partition(self.clone()));
            }
        }
    }

    /// The offset after each known placeholder, if all copies of the log are complete. A round that begins now removes all
    /// that it reaches, so the log does not stay due.
    pub(super) fn needless_placeholders(&self, round: Round<'_>) -> Vec<i64> {
        let (view, high_watermark) = {
            let state = self.lock();
            (state.log.view(), state.replica.high_watermark().offset)
        };
        let ends = view.placeholder_ends(high_watermark);
        if ends.is_empty() || self.removal_bounds(round).all_copies < high_watermark {
            Vec::new()
        } else {
            ends
        }
    }

    fn find_placeholders(&self, checkpoint: Option<i64>) {
        let (view, epochs, truncations) = {
            let state = self.lock();
            if state.has_searched_placeholders() || state.check_log().is_err() {
                return;
            }
            (state.log.view(), state.log.epochs().to_vec(), state.log.truncations())
        };
        // After a failure, the next check searches again.
        if view.find_placeholders(&epochs, checkpoint).is_ok() {
            self.lock().placeholder_search = Some(truncations);
        }
    }
}

impl State {
    /// Whether this is a compacted log that has placeholders, or has not been searched for them yet.
    pub(in crate::partitions) fn may_have_placeholders(&self) -> bool {
        let high_watermark = self.replica.high_watermark().offset;
        self.log.config().compact
            && (!self.has_searched_placeholders()
                || !self.log.view().placeholder_ends(high_watermark).is_empty())
    }

    /// A truncation opens the last segment again, which then does not know its placeholders.
    fn has_searched_placeholders(&self) -> bool {
        self.placeholder_search == Some(self.log.truncations())
    }
}
