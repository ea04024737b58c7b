//! What a log knows about the tombstones and transaction markers that compaction has removed or kept (ADR 0021).

use super::Log;
use crate::fault::LogFault;
use crate::files::log_files::{LogFiles, read_file, replace_file};
use crate::format::removals::{self, BYTES, FILE_NAME, Postponed, Removals};

/// The content of the file [`FILE_NAME`].
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct RemovalState {
    pub removals: Removals,
    pub postponed: Postponed,
}

impl RemovalState {
    /// Replaces the file, durably.
    pub(crate) fn write(self, home: &LogFiles) -> Result<(), LogFault> {
        // Another log may have the name of the directory by now.
        if home.is_removed() {
            return Ok(());
        }
        let bytes = removals::encode(self.removals, self.postponed);
        Ok(replace_file(&**home.disk(), &home.dir().join(FILE_NAME), &bytes)?)
    }
}

impl Log {
    pub fn removals(&self) -> Removals {
        self.removal_state.removals
    }

    pub fn postponed(&self) -> Postponed {
        let postponed = self.removal_state.postponed;
        // Retention or a truncation may have taken the records since the last round.
        let is_in_log = self.ends.log_start < postponed.end && postponed.end <= self.ends.assigned.offset;
        if is_in_log { postponed } else { Postponed::default() }
    }

    /// Stores the removals of the log that this one copies. Blocks on the disk; no round of compaction may be running.
    ///
    /// # Errors
    /// The log is offline then.
    pub fn set_removals(&mut self, removals: Removals) -> Result<(), LogFault> {
        let state = RemovalState { removals, postponed: self.postponed() };
        if state != self.removal_state || self.is_removals_file_outdated {
            let home = self.log_queue.home();
            state.write(home).inspect_err(|fault| home.fail(fault.clone()))?;
            self.removal_state = state;
            self.is_removals_file_outdated = false;
        }
        Ok(())
    }

    /// Whether the file still has the removals of a source that this log has left by becoming the leader. Then
    /// [`Log::set_removals`] is due before it copies another log, or after a restart it would pass as a copy of the first.
    pub fn is_removals_file_outdated(&self) -> bool {
        self.is_removals_file_outdated
    }

    /// The removals of this log if its further records come from another source than the earlier ones.
    pub fn removals_so_far(&self) -> Removals {
        let removals = self.removals();
        Removals { end: removals.end.min(self.ends.assigned.offset), ..removals }
    }

    /// Reads the file of a log that is being opened. Returns false if it is damaged: then every closed segment counts as
    /// one that may lack tombstones and markers.
    pub(crate) fn load_removals(&mut self, now_ms: i64) -> Result<bool, LogFault> {
        let home = self.log_queue.home();
        let bytes = match read_file(&**home.disk(), &home.dir().join(FILE_NAME), BYTES) {
            Err(LogFault::Malformed { .. }) => None,
            read => read?,
        };
        if let Some((removals, postponed)) = bytes.as_deref().and_then(removals::decode) {
            self.removal_state = RemovalState { removals, postponed };
            return Ok(true);
        }
        let (active, _) = self.split_segments();
        self.set_removals(Removals { end: active.base_offset(), id: now_ms })?;
        Ok(false)
    }
}
