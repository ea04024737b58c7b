//! The groups of segments that a round writes again (Kafka: `Cleaner.doClean`).
//!
//! Each group is replaced before the next one is written. So a round needs disk space for one more segment and for the
//! segments that wait for `file.delete.delay.ms`, not for a second copy of the log.

use std::sync::Arc;

use klamm_records::Limits;

use super::dirty_keys::DirtyKeys;
use super::epoch_starts::EpochStarts;
use super::exchange::Cleaned;
use super::expiry::{Expired, RemovalBounds};
use super::rewrite::{Rewrite, groups};
use super::transactions::{self, CleanedTransactions};
use super::{Abort, CleanRules, Cleanable, Cleaning};
use crate::disk::EntryKind;
use crate::fault::{DiskFault, LogFault};
use crate::files::log_files::{LogFiles, names_of};
use crate::format::file_name::Suffix;
use crate::format::removals::{Postponed, Removals};
use crate::log::removals::RemovalState;
use crate::segment::Segment;

/// A round after its keys are read.
pub struct Groups<'a> {
    cleaning: Cleaning,
    rules: CleanRules,
    now_ms: i64,
    abort: Abort<'a>,
    keys: DirtyKeys,
    transactions: CleanedTransactions,
    expired: Expired,
    epochs: EpochStarts,
    left: std::vec::IntoIter<Vec<Arc<Segment>>>,
}

impl<'a> Groups<'a> {
    pub(super) fn new(
        cleaning: Cleaning,
        rules: &CleanRules,
        now_ms: i64,
        abort: Abort<'a>,
    ) -> Result<Groups<'a>, LogFault> {
        let aborted = transactions::all_aborted(&cleaning.all)?;
        let first_dirty = cleaning.cleanable.first_dirty;
        let mut transactions = CleanedTransactions::new(&aborted, first_dirty);
        let keys = read_keys(&cleaning, rules, &mut transactions, &abort)?;
        let below_end = cleaning.segments.iter().filter(|segment| segment.base_offset() < keys.end());
        let below_end: Vec<Arc<Segment>> = below_end.cloned().collect();
        let segment_bytes = cleaning.segment_bytes;
        let index_bytes = cleaning.segment_index_bytes;
        let groups = groups(&below_end, segment_bytes, index_bytes, keys.end())?;
        let start = below_end.first().map_or(first_dirty, |segment| segment.base_offset());
        let transactions = CleanedTransactions::new(&aborted, start);
        let left = groups.into_iter();
        let expired = Expired::default();
        let epochs = EpochStarts::default();
        let rules = *rules;
        Ok(Groups { cleaning, rules, now_ms, abort, keys, transactions, expired, epochs, left })
    }

    /// The first dirty offset after the round.
    pub fn end(&self) -> i64 {
        self.keys.end()
    }

    /// True when all groups are written; false before, and when the round was aborted.
    pub fn is_done(&self) -> bool {
        self.left.len() == 0 && !self.abort.is_set()
    }

    /// Writes the next group again. The log does not change yet: [`Cleaned::rename`] and
    /// [`Log::exchange`](crate::Log::exchange) follow, before the next call. `None` after the last group, and when the
    /// round is aborted. Files of an aborted round are removed at the next start, those of a failed one also when the
    /// disk is full.
    ///
    /// `new_id` returns a random number. It is called if the group loses tombstones or markers that have expired, or the first
    /// batch of a leader epoch.
    ///
    /// # Errors
    /// [`LogFault`]: of the disk, or of a batch that cannot be read.
    pub fn write_next(
        &mut self,
        bounds: RemovalBounds,
        new_id: &mut dyn FnMut() -> i64,
    ) -> Result<Option<Cleaned>, LogFault> {
        if self.abort.is_set() {
            return Ok(None);
        }
        let Some(old) = self.left.next() else { return Ok(None) };
        let cleaning = &self.cleaning;
        let rewrite = Rewrite {
            home: cleaning.log_queue.home(),
            segments: &cleaning.all,
            keys: &self.keys,
            first_dirty: cleaning.cleanable.first_dirty,
            limits: &limits(&self.rules),
            producers: &cleaning.producers,
            high_watermark: cleaning.high_watermark,
            index_interval_bytes: cleaning.index_interval_bytes,
            size_max: cleaning.size_max,
            free_bytes_min: self.rules.free_bytes_min,
            horizon_ms: self.now_ms.saturating_add(self.rules.delete_retention_ms),
            now_ms: self.now_ms,
            bounds,
            abort: &self.abort,
        };
        let removed_before = self.expired.removed_end;
        self.epochs.removed_end = 0;
        let new = rewrite.run(&old, &mut self.transactions, &mut self.expired, &mut self.epochs);
        let new = new.or_else(|fault| {
            if fault.is_out_of_space() {
                remove_cleaned(rewrite.home)?;
            }
            Err(fault)
        })?;
        if self.abort.is_set() {
            return Ok(None);
        }
        let has_removed = self.expired.removed_end > removed_before || self.epochs.removed_end > 0;
        let removal_state = has_removed.then(|| self.note_removal(new_id()));
        Ok(Some(Cleaned { log_queue: self.cleaning.log_queue.clone(), old, new, removal_state }))
    }

    fn note_removal(&mut self, id: i64) -> RemovalState {
        let state = &mut self.cleaning.removal_state;
        let end = state.removals.end.max(self.expired.removed_end).max(self.epochs.removed_end);
        state.removals = Removals { end, id };
        *state
    }

    /// The offset after the last expired tombstone or marker that the round has removed; 0 without any.
    pub fn removed_end(&self) -> i64 {
        self.expired.removed_end
    }

    /// Stores and returns what a complete round has postponed, so that a later one is due for it also after a restart.
    ///
    /// # Errors
    /// [`LogFault`]: of the disk.
    pub fn finish(&self) -> Result<Postponed, LogFault> {
        let stored = self.cleaning.removal_state;
        let postponed = self.expired.postponed;
        if postponed != stored.postponed {
            let _io = self.cleaning.log_queue.exclusive();
            RemovalState { postponed, ..stored }.write(self.cleaning.log_queue.home())?;
        }
        Ok(postponed)
    }
}

/// Removes the files of the group that was being written.
fn remove_cleaned(home: &LogFiles) -> Result<(), DiskFault> {
    let names = names_of(&**home.disk(), &home.dir(), EntryKind::File, |_| false)?;
    let mut cleaned = names.iter().filter(|name| name.ends_with(Suffix::Cleaned.as_str()));
    cleaned.try_for_each(|name| home.remove_file(name))
}

/// Reads the keys of the dirty part until the map is full.
fn read_keys(
    cleaning: &Cleaning,
    rules: &CleanRules,
    transactions: &mut CleanedTransactions,
    abort: &Abort<'_>,
) -> Result<DirtyKeys, LogFault> {
    let Cleanable { first_dirty, first_uncleanable, .. } = cleaning.cleanable;
    let mut keys = DirtyKeys::new(first_dirty, first_uncleanable, rules.map_size);
    let segments = &cleaning.segments;
    let next = segments.iter().map(|segment| segment.base_offset()).skip(1).chain([first_uncleanable]);
    for (segment, next) in segments.iter().zip(next).filter(|(_, next)| *next > first_dirty) {
        let has_room = keys.add_segment(segment, next, &limits(rules), transactions, abort)?;
        // A record may be deleted only when the one that replaces it is durable.
        segment.sync()?;
        if !has_room {
            break;
        }
    }
    Ok(keys)
}

fn limits(rules: &CleanRules) -> Limits {
    Limits { decompressed_bytes_max: rules.batch_bytes_max, ..Limits::default() }
}
