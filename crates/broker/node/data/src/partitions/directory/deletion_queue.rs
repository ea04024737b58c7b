//! Removes deleted files. They are renamed at once, and removed after `file.delete.delay.ms`.

use std::collections::BTreeMap;
use std::sync::Arc;

use klamm_base::Mono;
use klamm_base::owned::Mutex;
use klamm_log::{DeletedSegments, LogFault, PartitionDir};

use crate::partitions::Directory;

enum Waste {
    /// The directory of a partition whose topic was deleted.
    Folder(PartitionDir),
    /// Old segments of a log.
    Segments(DeletedSegments),
}

/// Maximum number of removals that wait for their delay. Further ones are due at once, because clients choose the
/// delay.
const WAITING_MAX: usize = 100_000;

/// Maximum number of removals between two pauses. Thousands in a row would slow down requests.
pub const AT_A_TIME: usize = 10;
/// Pause between removals.
const PAUSE_MS: i64 = 10;

/// Delay before another attempt, after a temporary fault, while a file is open, and in a stalled directory.
const AGAIN_MS: i64 = 30_000;

/// Files that wait for their removal, by the time at which they are due.
#[derive(Default)]
pub struct DeletionQueue(Mutex<State>);

#[derive(Default)]
struct State {
    waiting: BTreeMap<(Mono, u64), (Arc<Directory>, Waste)>,
    added: u64,
    /// Segments with delays that begin at the next turn.
    undated: Vec<(i64, Arc<Directory>, DeletedSegments)>,
    /// When the last removals began.
    began: Mono,
}

impl State {
    fn is_full(&self) -> bool {
        self.waiting.len() >= WAITING_MAX
    }
}

impl DeletionQueue {
    pub fn later(&self, due: Mono, directory: Arc<Directory>, left: PartitionDir) {
        self.add(due, directory, Waste::Folder(left));
    }

    pub fn segments_later(&self, due: Mono, directory: Arc<Directory>, segments: DeletedSegments) {
        self.add(due, directory, Waste::Segments(segments));
    }

    /// Removes segments `delay_ms` after the next turn. For the cleaner: a round may take minutes, so its start is not
    /// the time of the deletion.
    pub fn segments_after(&self, delay_ms: i64, directory: Arc<Directory>, segments: DeletedSegments) {
        self.0.lock().undated.push((delay_ms, directory, segments));
    }

    fn add(&self, due: Mono, directory: Arc<Directory>, waste: Waste) {
        let mut state = self.0.lock();
        state.added += 1;
        let due = if state.is_full() { Mono::ZERO } else { due };
        let key = (due, state.added);
        state.waiting.insert(key, (directory, waste));
    }

    /// When the next removal is due.
    pub fn next_due(&self) -> Mono {
        let state = self.0.lock();
        if !state.undated.is_empty() {
            return state.began.plus_ms(PAUSE_MS);
        }
        let Some(((due, _), _)) = state.waiting.first_key_value() else { return Mono::NEVER };
        if state.is_full() { *due } else { (*due).max(state.began.plus_ms(PAUSE_MS)) }
    }

    /// Moves all directories ahead of the deleted segments.
    pub fn put_folders_first(&self) {
        let waiting = &mut self.0.lock().waiting;
        let folders = waiting.extract_if(.., |_, (_, waste)| matches!(waste, Waste::Folder(_)));
        let folders: Vec<_> = folders.map(|((_, added), entry)| ((Mono::ZERO, added), entry)).collect();
        waiting.extend(folders);
    }

    /// Notes the time from which the next pause counts.
    pub fn begin(&self, now: Mono) {
        self.0.lock().began = now;
    }

    /// Removes one due entry: a directory, or the deleted segments of a log. False when some are left after `files` files,
    /// since a log may have 100,000; `None` when nothing is due.
    pub fn turn(&self, now: Mono, files: usize) -> Option<Result<bool, (Arc<Directory>, LogFault)>> {
        let undated = std::mem::take(&mut self.0.lock().undated);
        for (delay_ms, directory, segments) in undated {
            self.segments_later(now.plus_ms(delay_ms), directory, segments);
        }
        let ((due, _), (directory, waste)) = {
            let mut state = self.0.lock();
            state.waiting.first_entry().filter(|entry| entry.key().0 <= now)?.remove_entry()
        };
        if directory.is_offline() {
            // The next start finds the files by their names.
            return Some(Ok(true));
        }
        if directory.is_stalled() {
            self.add(now.plus_ms(AGAIN_MS), directory, waste);
            return Some(Ok(true));
        }
        let removed = match &waste {
            Waste::Folder(left) => directory.log_dir.remove_deleted(left, files),
            Waste::Segments(segments) => segments.remove_some(files.div_ceil(4)),
        };
        match &removed {
            Ok(true) => {}
            Ok(false) => self.add(due, directory.clone(), waste),
            Err(fault) if fault.is_still_open() => {
                self.add(now.plus_ms(AGAIN_MS), directory, waste);
                return Some(Ok(true));
            }
            Err(fault) if fault.is_temporary() => {
                self.add(due.max(now).plus_ms(AGAIN_MS), directory.clone(), waste);
            }
            Err(_) => {}
        }
        Some(removed.map_err(|fault| (directory, fault)))
    }
}
