//! The write-ahead log of a log directory: one sync makes small appends to any number of partitions durable.
//!
//! Batches are written to their segments as always, and copied into a [`CommitGroup`]. [`Wal::commit`] appends the group
//! to a current file and syncs only this file. Commits that run at the same time use different files, and all current files
//! are sealed together. After a crash, [`replay`] writes the bytes to the segments again.
//!
//! ```text
//! new or spare ── first group ──► current ── full, old ──► sealed ── checkpoint: its segments are synced ──► spare
//! ```
//!
//! An entry names a file and a position, so entries can be replayed in any order and any number of times, as long as that
//! file is only appended to. Before a segment is truncated, compacted or deleted, or its directory's name is used for
//! another log, [`Wal::release`] therefore runs a checkpoint if there is an entry for it.
//!
//! The directory `klamm-wal` exists from the first commit until a clean stop or the next start.

mod commit_group;
mod file;
pub mod replay;
#[cfg(test)]
mod tests;
mod unsynced_segments;

use std::collections::VecDeque;
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};

use klamm_base::owned::{Mutex, RwLock};
use klamm_base::rng::{Rng, SeededRng};

use self::file::WalFile;
use crate::disk::Disk;
use crate::fault::{DiskFault, LogFault};
use crate::files::file_system::FileSystem;
use crate::files::first_fault::FirstFault;
use crate::files::log_files::{create_dir_in, sync_dir};
use crate::format::write_ahead::DIR_NAME;
use crate::segment::Segment;
pub(crate) use commit_group::CommitGroup;
use unsynced_segments::UnsyncedSegments;

/// Size at which a file is sealed. It limits the work of a checkpoint and of a replay.
const FILE_BYTES: usize = 32 << 20;

/// Current files are also sealed when they together have as much as this number of full ones.
const FULL_FILES_MAX: usize = 4;

/// The maximum number of seals that wait for a checkpoint. At this limit, appends sync their own segments.
const SEALS_MAX: usize = 4;

/// Minimum size of a write for which a sync of its segment is cheaper than a second copy.
const LARGE_BYTES: usize = 256 << 10;

/// The write-ahead log of one log directory.
pub struct Wal {
    disk: Arc<dyn Disk>,
    log_dir: PathBuf,
    file_system: FileSystem,
    file_bytes: AtomicUsize,
    /// Each commit holds it for reading, so a thread that holds it for writing finds all current files in the state.
    committing: RwLock<()>,
    /// Held during a checkpoint: the sealed files that it has taken.
    retiring: Mutex<Vec<WalFile>>,
    /// Taken last, and never held during disk operations.
    state: Mutex<State>,
    is_checkpoint_due: AtomicBool,
    /// A file of the log or a segment in it could not be synced. The files are then kept for the next start.
    fault: FirstFault,
}

struct State {
    salts: SeededRng,
    files: usize,
    spare: Vec<WalFile>,
    /// The current files that no commit is using. They take turns, so that they fill evenly.
    current: VecDeque<WalFile>,
    /// The bytes in all current files.
    current_bytes: usize,
    /// The smallest number of spare files since the last periodic checkpoint.
    unneeded: usize,
    sealed: Vec<WalFile>,
    in_current: UnsyncedSegments,
    /// Oldest first. A file's segments stay until its checkpoint has ended.
    in_sealed: Vec<Arc<UnsyncedSegments>>,
}

impl Wal {
    /// An empty log. It creates no file yet.
    pub(crate) fn new(disk: Arc<dyn Disk>, log_dir: PathBuf, file_system: FileSystem) -> Wal {
        let state = State {
            salts: SeededRng::new(0),
            files: 0,
            spare: Vec::new(),
            current: VecDeque::new(),
            current_bytes: 0,
            unneeded: 0,
            sealed: Vec::new(),
            in_current: UnsyncedSegments::default(),
            in_sealed: Vec::new(),
        };
        Wal {
            disk,
            log_dir,
            file_system,
            file_bytes: AtomicUsize::new(FILE_BYTES),
            committing: RwLock::default(),
            retiring: Mutex::default(),
            state: Mutex::new(state),
            is_checkpoint_due: AtomicBool::new(false),
            fault: FirstFault::default(),
        }
    }

    pub(crate) fn file_system(&self) -> &FileSystem {
        &self.file_system
    }

    /// Seeds the salts of new files with a number that producers cannot guess.
    pub fn set_seed(&self, seed: u64) {
        self.state.lock().salts = SeededRng::new(seed);
    }

    /// Makes files and groups smaller, so that tests reach their limits.
    #[cfg(any(test, feature = "sim"))]
    pub fn set_file_bytes(&self, bytes: usize) {
        self.file_bytes.store(bytes, Ordering::Relaxed);
    }

    /// Whether a write of this size belongs into a group, when the groups have `waiting_bytes` already.
    pub(crate) fn takes(&self, waiting_bytes: usize, bytes: usize) -> bool {
        let file_bytes = self.file_bytes.load(Ordering::Relaxed);
        bytes < LARGE_BYTES.min(file_bytes / 8) && waiting_bytes < file_bytes / 4
    }

    /// Makes groups durable. Returns false if their segments must be synced instead: there is no free file, space or
    /// descriptor, or a segment was given up meanwhile. No two commits at a time may have entries of the same log.
    pub(crate) fn commit(&self, groups: &[CommitGroup]) -> Result<bool, LogFault> {
        let committing = self.committing.read();
        self.check()?;
        // The fault is noted under the lock, so that no checkpoint reuses a file whose sync has failed.
        let appended = self.append(groups).map_err(|fault| self.fail(fault.into()));
        drop(committing);
        match appended {
            Ok(true) => {}
            Err(fault) if !fault.is_temporary() => return Err(fault),
            Ok(false) | Err(_) => return Ok(false),
        }
        groups.iter().for_each(CommitGroup::begin_write_back);
        let is_full = self.is_full(&self.state.lock());
        if is_full {
            // Another commit may have sealed the files meanwhile.
            self.seal_if(|state| self.is_full(state));
            self.is_checkpoint_due.store(true, Ordering::Release);
        }
        Ok(true)
    }

    fn is_full(&self, state: &State) -> bool {
        let file_bytes = self.file_bytes.load(Ordering::Relaxed);
        state.current_bytes >= FULL_FILES_MAX * file_bytes
            || state.current.iter().any(|file| file.position() >= file_bytes)
    }

    /// Returns whether the groups are durable.
    fn append(&self, groups: &[CommitGroup]) -> Result<bool, DiskFault> {
        let Some(mut file) = self.next_file()? else { return Ok(false) };
        let entries: Vec<&[u8]> = groups.iter().map(|group| &group.entries[..]).collect();
        let before = file.position();
        let appended =
            if self.note_segments(groups) { file.append(&entries).map(|()| true) } else { Ok(false) };
        let mut state = self.state.lock();
        state.current_bytes += file.position() - before;
        state.current.push_back(file);
        appended
    }

    /// Returns false if a segment was given up: [`Wal::release`] may have looked for it already.
    fn note_segments(&self, groups: &[CommitGroup]) -> bool {
        let segments = || groups.iter().flat_map(|group| &group.segments);
        let mut state = self.state.lock();
        let is_in_use = |segment: &Segment| !segment.is_outdated() && segment.home().fault().is_none();
        if !segments().all(|(segment, _)| is_in_use(segment)) {
            return false;
        }
        segments().for_each(|(segment, is_new)| state.in_current.add(segment, *is_new));
        true
    }

    fn next_file(&self) -> Result<Option<WalFile>, DiskFault> {
        let salt = {
            let mut state = self.state.lock();
            if state.in_sealed.len() >= SEALS_MAX {
                // The last checkpoint may have lacked a descriptor.
                self.is_checkpoint_due.store(true, Ordering::Release);
                return Ok(None);
            }
            if let Some(file) = state.current.pop_front().or_else(|| state.spare.pop()) {
                state.unneeded = state.unneeded.min(state.spare.len());
                return Ok(Some(file));
            }
            state.salts.next_u64()
        };
        let disk = &*self.disk;
        let dir = self.log_dir.join(DIR_NAME);
        create_dir_in(disk, &self.log_dir, &dir)?;
        sync_dir(disk, &self.log_dir)?;
        let file = WalFile::create(disk, &dir, salt)?;
        sync_dir(disk, &dir)?;
        self.state.lock().files += 1;
        Ok(Some(file))
    }

    /// Waits for the running commits. Then seals the current files if `is_due` says so.
    fn seal_if(&self, is_due: impl FnOnce(&State) -> bool) {
        let _alone = self.committing.write();
        let state = &mut *self.state.lock();
        if !state.current.is_empty() && is_due(state) {
            state.current_bytes = 0;
            state.sealed.extend(state.current.drain(..));
            state.in_sealed.push(Arc::new(std::mem::take(&mut state.in_current)));
        }
    }

    /// Whether the directory has had small durable appends since it was opened.
    pub(crate) fn is_in_use(&self) -> bool {
        self.state.lock().files > 0
    }

    /// Whether sealed files wait for [`Wal::checkpoint`]. One atomic read.
    pub fn is_checkpoint_due(&self) -> bool {
        self.is_checkpoint_due.load(Ordering::Acquire)
    }

    /// Syncs the segments of all sealed files and makes these files spare. Commits continue meanwhile.
    ///
    /// # Errors
    /// The disk. Unless the fault is temporary, all later calls fail too.
    pub fn checkpoint(&self) -> Result<(), LogFault> {
        let mut retiring = self.retiring.lock();
        self.is_checkpoint_due.store(false, Ordering::Release);
        self.check()?;
        let logged = {
            let mut state = self.state.lock();
            retiring.append(&mut state.sealed);
            state.in_sealed.clone()
        };
        if logged.is_empty() {
            return Ok(());
        }
        self.retire(&mut retiring, &logged).map_err(|fault| self.fail(fault))?;
        let mut state = self.state.lock();
        state.in_sealed.drain(..logged.len());
        state.spare.append(&mut retiring);
        Ok(())
    }

    /// Runs a checkpoint that includes the current files, if they have entries. Called periodically, so that a directory with
    /// few writes does not depend on its log for long.
    ///
    /// # Errors
    /// As for [`Wal::checkpoint`].
    pub fn checkpoint_all(&self) -> Result<(), LogFault> {
        self.seal_if(|state| !state.in_current.is_empty());
        self.checkpoint()?;
        self.remove_unneeded()
    }

    /// Gives back the space of files that only a burst of concurrent commits has needed.
    fn remove_unneeded(&self) -> Result<(), LogFault> {
        let mut state = self.state.lock();
        let count = state.unneeded.min(state.spare.len()).min(state.files.saturating_sub(SEALS_MAX));
        let unneeded: Vec<WalFile> = state.spare.drain(..count).collect();
        state.files -= count;
        state.unneeded = state.spare.len();
        drop(state);
        Ok(unneeded.into_iter().try_for_each(|file| file.remove(&*self.disk))?)
    }

    fn retire(&self, files: &mut [WalFile], logged: &[Arc<UnsyncedSegments>]) -> Result<(), LogFault> {
        let mut all = UnsyncedSegments::default();
        logged.iter().for_each(|logged| all.merge(logged));
        all.sync(&*self.disk, &self.log_dir, &self.file_system)?;
        for file in files {
            let salt = self.state.lock().salts.next_u64();
            file.recycle(&*self.disk, salt)?;
        }
        Ok(sync_dir(&*self.disk, &self.log_dir.join(DIR_NAME))?)
    }

    /// Ensures that no entry remains for the chosen segments of a partition's directory. They must be
    /// [outdated](Segment::outdate) or belong to a log that is deleted or offline, so that they get no new entries.
    pub(crate) fn release(&self, dir: &str, is_chosen: impl Fn(&Segment) -> bool) -> Result<(), LogFault> {
        let (in_current, in_sealed) = {
            let state = self.state.lock();
            let in_sealed = state.in_sealed.iter().any(|logged| logged.has(dir, &is_chosen));
            (state.in_current.has(dir, &is_chosen), in_sealed)
        };
        if in_current {
            self.seal_if(|_| true);
        }
        if in_current || in_sealed { self.checkpoint() } else { Ok(()) }
    }

    /// Syncs all segments that have entries, and removes the log's directory. No commit may be running.
    pub(crate) fn close(&self) -> Result<(), LogFault> {
        self.seal_if(|_| true);
        self.checkpoint()?;
        let mut state = self.state.lock();
        let spare = std::mem::take(&mut state.spare);
        state.files = 0;
        // NFS cannot remove a directory with open files.
        drop((state, spare));
        Ok(replay::remove(&*self.disk, &self.log_dir)?)
    }

    fn check(&self) -> Result<(), LogFault> {
        self.fault.get().cloned().map_or(Ok(()), Err)
    }

    fn fail(&self, fault: LogFault) -> LogFault {
        if !fault.is_temporary() {
            self.fault.set(fault.clone());
        }
        fault
    }
}
