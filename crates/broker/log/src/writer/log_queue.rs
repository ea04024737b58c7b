//! The writer's state of one log between turns: its files that are not synced yet.

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU8, AtomicU32, Ordering};

use klamm_base::owned::{Mutex, MutexGuard};

use super::lane::{SMALL, lane_for};
use crate::disk::OpenMode;
use crate::epochs::EpochEntry;
use crate::fault::{DiskFault, DiskOp, LogFault};
use crate::files::log_files::{
    LogFiles, name_of, rename_temporary, replace_file, sync_dir, write_file, write_temporary,
};
use crate::format::file_name::{FileKind, FileName};
use crate::format::{end_mark, leader_epoch_checkpoint, partition_metadata};
use crate::offset::LogOffset;
use crate::segment::Segment;
use crate::wal::Wal;
use crate::writer::ForgottenChange;
use crate::writer::Progress;

/// Identifies a queue: the log's number in its directory, and how often it was truncated.
pub type LogQueueKey = (u64, u32);

/// The writer's state of one log, shared with the log. A truncation replaces it: ops and results of the old one belong to
/// records that were removed.
pub struct LogQueue {
    key: LogQueueKey,
    is_replaced: AtomicBool,
    lane: AtomicU8,
    /// The number of submitted syncs and rolls. An append in another lane could overtake them.
    lane_pins: AtomicU32,
    home: Arc<LogFiles>,
    /// `None` for the metadata log, which Kafka reads before it notices a write-ahead log.
    wal: Option<Arc<Wal>>,
    /// What remains to be synced. Its lock is never held during disk operations.
    unsynced: Mutex<Unsynced>,
    /// Held during disk operations, so that a flush and a sync of one log do not run at the same time.
    io: Mutex<()>,
    /// Held while names are being synced.
    names_io: Mutex<()>,
}

/// Changes that a power failure would lose.
#[derive(Default)]
struct Unsynced {
    /// Touched segments whose finishing (sync, index files) is still to come, by base offset.
    segments: Vec<Touched>,
    /// The partition's directory has entries that were not synced.
    names: bool,
    /// The directory's entry in the log directory and `partition.metadata` may not be synced.
    directory: bool,
    /// Producer snapshots below this offset belong to deleted segments.
    first_base: i64,
    /// Producer snapshots that loading has no use for, still on the disk.
    stale_snapshots: Vec<i64>,
    /// To be written before the next producer snapshot, which lacks these producers.
    forgotten: Option<ForgottenChange>,
    /// The offsets of the [`end_mark`] files on the disk.
    end_marks: Vec<i64>,
}

/// Number of stale snapshots that are not removed when many logs are closed at once: removing a file may take far
/// longer than the rest of a close.
const STALE_SNAPSHOTS_LEFT: usize = 4;

struct Touched {
    segment: Arc<Segment>,
    /// Bytes were written since the last sync.
    data: bool,
}

/// A rolled segment, and what must reach the disk before recovery may begin behind it.
#[derive(Debug)]
pub struct Roll {
    pub(crate) old: Arc<Segment>,
    /// Where the old segment ends: the base offset of the new one, at the old one's size.
    pub(crate) end: LogOffset,
    /// Producer snapshot at the new base offset.
    pub(crate) snapshot: Option<(i64, Vec<u8>)>,
    /// The epochs, if they have changed since they were last written.
    pub(crate) epochs: Option<Vec<EpochEntry>>,
    /// The offset of the [`end_mark`] that the old segment still needs.
    pub(crate) end_mark: Option<i64>,
}

impl LogQueue {
    pub fn new(id: u64, home: Arc<LogFiles>, wal: Option<Arc<Wal>>) -> LogQueue {
        LogQueue::with((id, 0), home, wal, Unsynced::default())
    }

    fn with(key: LogQueueKey, home: Arc<LogFiles>, wal: Option<Arc<Wal>>, unsynced: Unsynced) -> LogQueue {
        LogQueue {
            key,
            is_replaced: AtomicBool::new(false),
            lane: AtomicU8::new(SMALL as u8),
            lane_pins: AtomicU32::new(0),
            home,
            wal,
            unsynced: Mutex::new(unsynced),
            io: Mutex::default(),
            names_io: Mutex::default(),
        }
    }

    /// The queue of the log after a truncation, which gets the pending syncs. Call it while this queue
    /// is held exclusively.
    pub fn successor(&self) -> LogQueue {
        self.is_replaced.store(true, Ordering::Release);
        let unsynced = std::mem::take(&mut *self.unsynced.lock());
        LogQueue::with((self.key.0, self.key.1 + 1), self.home.clone(), self.wal.clone(), unsynced)
    }

    /// Unique in the log directory.
    pub fn key(&self) -> LogQueueKey {
        self.key
    }

    /// Chooses the lane for the next batch. Call it only while all that was appended is written.
    pub fn choose_lane(&self, batch_bytes: usize, catches_up: bool) {
        if self.lane_pins.load(Ordering::Acquire) == 0 {
            self.lane.store(lane_for(batch_bytes, catches_up) as u8, Ordering::Release);
        }
    }

    pub fn lane(&self) -> usize {
        self.lane.load(Ordering::Acquire).into()
    }

    pub fn pin_lane(&self) {
        self.lane_pins.fetch_add(1, Ordering::AcqRel);
    }

    pub fn unpin_lane(&self) {
        self.lane_pins.fetch_sub(1, Ordering::AcqRel);
    }

    /// What is queued has no meaning any more: the log was truncated, or its directory given up.
    pub fn is_gone(&self) -> bool {
        self.is_replaced.load(Ordering::Acquire) || self.home.is_removed()
    }

    /// A report that nothing has come further.
    pub fn no_progress(&self) -> Progress {
        Progress { generation: self.key.1, ..Progress::default() }
    }

    pub fn home(&self) -> &Arc<LogFiles> {
        &self.home
    }

    pub fn wal(&self) -> Option<&Arc<Wal>> {
        self.wal.as_ref()
    }

    /// Gives up segments before their files are cut, replaced or deleted, so that no replay writes to these names.
    pub fn give_up_segments(&self, segments: &[Arc<Segment>]) -> Result<(), LogFault> {
        segments.iter().for_each(|segment| segment.outdate());
        let dir = self.home.dir();
        self.wal.as_ref().map_or(Ok(()), |wal| wal.release(name_of(&dir), Segment::is_outdated))
    }

    /// A directory that was given up has other names, and a log that was opened again may have the files in its list.
    pub fn owns_files(&self) -> bool {
        !self.is_gone() && self.home.fault().is_none()
    }

    /// Notes that a segment was written to; with `created` its file is new.
    pub fn touched(&self, segment: &Arc<Segment>, created: bool) {
        let mut unsynced = self.unsynced.lock();
        unsynced.names |= created;
        match unsynced.segments.iter_mut().rfind(|touched| Arc::ptr_eq(&touched.segment, segment)) {
            Some(touched) => touched.data = true,
            None => unsynced.segments.push(Touched { segment: segment.clone(), data: true }),
        }
    }

    /// Notes that entries of the partition's directory have changed.
    pub fn names_changed(&self) {
        self.unsynced.lock().names = true;
    }

    /// Notes snapshots that mean nothing any more; they go with the next roll or close.
    pub fn snapshots_are_stale(&self, offsets: &[i64]) {
        self.unsynced.lock().stale_snapshots.extend(offsets);
    }

    /// A snapshot of that name is being written.
    pub fn snapshot_is_new(&self, offset: i64) {
        self.unsynced.lock().stale_snapshots.retain(|stale| *stale != offset);
    }

    /// Removes stale snapshots when more than `left` are there. One that a crash brings back is stale again.
    pub fn remove_stale_snapshots(&self, left: usize) -> Result<(), LogFault> {
        let stale = {
            let stale = &mut self.unsynced.lock().stale_snapshots;
            if stale.len() <= left {
                return Ok(());
            }
            std::mem::take(stale)
        };
        for offset in stale {
            self.home.remove_file(&FileName::new(offset, FileKind::ProducerSnapshot).to_string())?;
        }
        Ok(())
    }

    /// Notes that the directory's own name may not be durable: it is new, or a process that crashed has made it.
    pub fn directory_changed(&self) {
        let mut unsynced = self.unsynced.lock();
        unsynced.names = true;
        unsynced.directory = true;
    }

    /// Whether a further segment must wait for [`LogQueue::sync_file_names`]: names must not reach the disk before those of
    /// earlier segments, or a power cut could take a segment out of the middle, or the first one, unnoticed. At the first
    /// roll only, unless rolls come fast; later the flush of the roll before has done it.
    pub fn must_sync_names(&self) -> bool {
        let unsynced = self.unsynced.lock();
        // One that is on its way does not count yet.
        let is_due = unsynced.names || self.names_io.try_lock().is_none();
        is_due && !unsynced.segments.is_empty()
    }

    /// Forgets segments that are being deleted; with old ones, `first_base` is where the rest begins.
    pub fn forget(&self, deleted: &[Arc<Segment>], first_base: Option<i64>) {
        let is_deleted = |segment: &Arc<Segment>| deleted.iter().any(|other| Arc::ptr_eq(other, segment));
        let mut unsynced = self.unsynced.lock();
        unsynced.segments.retain(|touched| !is_deleted(&touched.segment));
        unsynced.first_base = first_base.unwrap_or(unsynced.first_base);
    }

    /// Keeps flushes and syncs of this log away while files are renamed.
    pub fn exclusive(&self) -> MutexGuard<'_, ()> {
        self.io.lock()
    }

    /// Makes all written batches durable.
    pub fn sync_data(&self) -> Result<(), LogFault> {
        let _io = self.io.lock();
        self.sync_written_segments()?;
        self.sync_names()
    }

    fn sync_written_segments(&self) -> Result<(), LogFault> {
        let segments: Vec<Arc<Segment>> = {
            let unsynced = self.unsynced.lock();
            let written = unsynced.segments.iter().filter(|touched| touched.data);
            written.map(|touched| touched.segment.clone()).collect()
        };
        segments.iter().try_for_each(|segment| self.sync_segment(segment, Segment::sync))
    }

    /// Creates an [`end_mark`]. The next segment then waits for the sync of its name.
    pub fn write_end_mark(&self, offset: i64) -> Result<(), LogFault> {
        write_file(&**self.home.disk(), &self.home.dir().join(end_mark::name(offset)), &[], false)?;
        self.note_end_marks(&[offset]);
        self.names_changed();
        Ok(())
    }

    pub fn note_end_marks(&self, offsets: &[i64]) {
        self.unsynced.lock().end_marks.extend(offsets);
    }

    /// Syncs the segments and removes their marks, without waiting for the rolls to be finished. No flush may be running.
    pub fn settle_end_marks(&self) -> Result<(), LogFault> {
        // The writer may add a mark meanwhile, for records that this sync does not include.
        let Some(last_mark) = self.unsynced.lock().end_marks.iter().copied().max() else { return Ok(()) };
        self.sync_written_segments()?;
        self.remove_end_marks(last_mark)?;
        self.sync_file_names()
    }

    /// Removes the marks up to an offset. Their segments must be synced.
    fn remove_end_marks(&self, up_to: i64) -> Result<(), LogFault> {
        let marks = self.unsynced.lock().end_marks.clone();
        for offset in marks.into_iter().filter(|offset| *offset <= up_to) {
            self.home.remove_file(&end_mark::name(offset))?;
            let mut unsynced = self.unsynced.lock();
            unsynced.end_marks.retain(|other| *other != offset);
            unsynced.names = true;
        }
        Ok(())
    }

    /// Waits for running syncs of this log, and fails if any has failed.
    pub fn check_syncs(&self) -> Result<(), LogFault> {
        self.touched_up_to(i64::MAX).iter().try_for_each(|segment| segment.check_syncs())
    }

    /// Finishes a rolled segment and all before it.
    pub fn finish_roll(&self, roll: &Roll) -> Result<(), LogFault> {
        let _io = self.io.lock();
        // A truncation or a deletion may have had the lock first. The epochs and producers of the roll are outdated then.
        if self.is_gone() {
            return Ok(());
        }
        self.remove_stale_snapshots(0)?;
        if roll.old.has_index_tail() && !roll.old.is_outdated() {
            // Maybe nothing was written to it in this life, but rolling gave its time index the last entry.
            self.touched(&roll.old, false);
        }
        self.finish_segments(roll.old.base_offset())?;
        self.remove_end_marks(roll.end.offset)?;
        self.write_state(roll.snapshot.as_ref(), roll.epochs.as_deref())?;
        self.sync_names()
    }

    /// Finishes everything, for a clean close.
    pub fn finish_all(
        &self,
        snapshot: Option<&(i64, Vec<u8>)>,
        epochs: Option<&[EpochEntry]>,
    ) -> Result<(), LogFault> {
        let _io = self.io.lock();
        self.remove_stale_snapshots(0)?;
        self.finish_segments(i64::MAX)?;
        self.remove_end_marks(i64::MAX)?;
        self.write_state(snapshot, epochs)?;
        self.sync_names()
    }

    /// True when a clean close has segments to finish.
    pub fn has_unsynced(&self) -> bool {
        let unsynced = self.unsynced.lock();
        !unsynced.segments.is_empty() || unsynced.names || unsynced.directory
    }

    /// Like `finish_all`, up to the point where files would have to be synced. Returns true if the epochs were written
    /// under a temporary name.
    pub fn write_out(
        &self,
        snapshot: Option<&(i64, Vec<u8>)>,
        epochs: Option<&[EpochEntry]>,
    ) -> Result<bool, LogFault> {
        let _io = self.io.lock();
        self.remove_stale_snapshots(STALE_SNAPSHOTS_LEFT)?;
        for segment in self.touched_up_to(i64::MAX) {
            segment.write_aborted(false)?;
            segment.write_index_files(false)?;
        }
        self.write_snapshot(snapshot, false)?;
        epochs.map_or(Ok(false), |epochs| self.write_out_epochs(epochs))
    }

    /// Writes the epochs in place if a power cut can only leave the old ones, the new ones, or a malformed file,
    /// which is rebuilt from the log. Otherwise writes a temporary file and returns true.
    fn write_out_epochs(&self, epochs: &[EpochEntry]) -> Result<bool, LogFault> {
        let disk = &**self.home.disk();
        let path = self.epochs_path();
        let bytes = leader_epoch_checkpoint::encode(epochs);
        let file = disk
            .open(&path, OpenMode::CreateOrOpen)
            .map_err(|source| DiskFault::new(DiskOp::Create, &*path, source))?;
        let mut old = [0; leader_epoch_checkpoint::IN_PLACE_MAX];
        let read =
            file.read_full_at(&mut old, 0).map_err(|source| DiskFault::new(DiskOp::Read, &*path, source))?;
        if !leader_epoch_checkpoint::may_replace(&old[..read], &bytes) {
            write_temporary(disk, &path, &bytes, false)?;
            return Ok(true);
        }
        file.write_at(&bytes, 0).map_err(|source| DiskFault::new(DiskOp::Write, path, source))?;
        Ok(false)
    }

    /// The rest of [`LogQueue::write_out`] once everything has been synced; `renames` is what that has returned. Needs
    /// another sync for the name it gives the epochs then.
    pub fn all_synced(&self, renames: bool) -> Result<(), LogFault> {
        let _io = self.io.lock();
        self.remove_end_marks(i64::MAX)?;
        if renames {
            rename_temporary(&**self.home.disk(), &self.epochs_path())?;
        }
        let mut unsynced = self.unsynced.lock();
        *unsynced = Unsynced { first_base: unsynced.first_base, ..Unsynced::default() };
        Ok(())
    }

    fn epochs_path(&self) -> PathBuf {
        self.home.dir().join(leader_epoch_checkpoint::FILE_NAME)
    }

    fn touched_up_to(&self, up_to: i64) -> Vec<Arc<Segment>> {
        let unsynced = self.unsynced.lock();
        let touched = unsynced.segments.iter().map(|touched| &touched.segment);
        touched.filter(|segment| segment.base_offset() <= up_to).cloned().collect()
    }

    /// Syncs touched segments up to a base offset, with their index files.
    fn finish_segments(&self, up_to: i64) -> Result<(), LogFault> {
        let segments = self.touched_up_to(up_to);
        let has_commits = self.wal.as_ref().is_some_and(|wal| wal.is_in_use());
        for segment in &segments {
            self.sync_segment(segment, if has_commits { Segment::sync_in_steps } else { Segment::sync })?;
            segment.write_aborted(true)?;
            segment.write_index_files(true)?;
        }
        let mut unsynced = self.unsynced.lock();
        unsynced.names |= !segments.is_empty();
        unsynced.segments.retain(|touched| touched.segment.base_offset() > up_to);
        Ok(())
    }

    fn sync_segment(
        &self,
        segment: &Arc<Segment>,
        sync: fn(&Segment) -> Result<(), LogFault>,
    ) -> Result<(), LogFault> {
        // Without a descriptor, the segment must remain unsynced.
        let _open = segment.file(OpenMode::ReadWrite)?;
        // Taken back before the sync: what is written meanwhile needs the next one.
        self.note_synced(segment);
        sync(segment)
    }

    fn note_synced(&self, segment: &Arc<Segment>) {
        let mut unsynced = self.unsynced.lock();
        let mut touched = unsynced.segments.iter_mut();
        if let Some(touched) = touched.find(|touched| Arc::ptr_eq(&touched.segment, segment)) {
            touched.data = false;
        }
    }

    fn write_state(
        &self,
        snapshot: Option<&(i64, Vec<u8>)>,
        epochs: Option<&[EpochEntry]>,
    ) -> Result<(), LogFault> {
        self.write_snapshot(snapshot, true)?;
        epochs.map_or(Ok(()), |epochs| self.write_epochs(epochs))
    }

    /// Replaces the leader-epoch checkpoint, durably.
    pub fn write_epochs(&self, epochs: &[EpochEntry]) -> Result<(), LogFault> {
        let bytes = leader_epoch_checkpoint::encode(epochs);
        Ok(replace_file(&**self.home.disk(), &self.epochs_path(), &bytes)?)
    }

    /// Takes a change for the next roll or close. It replaces one that still waits.
    pub(crate) fn forgotten_changed(&self, change: Option<ForgottenChange>) {
        let Some(mut change) = change else { return };
        let mut unsynced = self.unsynced.lock();
        if let Some(earlier) = unsynced.forgotten.take() {
            change.include(earlier);
        }
        unsynced.forgotten = Some(change);
    }

    /// Carries out the change that waits, and then `change`.
    pub(crate) fn write_forgotten(&self, change: Option<ForgottenChange>) -> Result<(), LogFault> {
        self.forgotten_changed(change);
        let Some(change) = self.unsynced.lock().forgotten.take() else { return Ok(()) };
        let written = change.apply(&self.home);
        if written.is_err() {
            // The work is repeated if space or descriptors were missing.
            match &mut self.unsynced.lock().forgotten {
                Some(later) => later.include(change),
                none => *none = Some(change),
            }
        }
        written
    }

    fn write_snapshot(&self, snapshot: Option<&(i64, Vec<u8>)>, sync: bool) -> Result<(), LogFault> {
        self.write_forgotten(None)?;
        let first_base = self.unsynced.lock().first_base;
        if let Some((offset, bytes)) = snapshot.filter(|(offset, _)| *offset >= first_base) {
            let name = FileName::new(*offset, FileKind::ProducerSnapshot);
            write_file(&**self.home.disk(), &self.home.dir().join(name.to_string()), bytes, sync)?;
            self.snapshot_is_new(*offset);
            self.names_changed();
        }
        Ok(())
    }

    /// Makes the names of all files durable, and the directory's own if it is new.
    pub fn sync_names(&self) -> Result<(), LogFault> {
        let directory = std::mem::take(&mut self.unsynced.lock().directory);
        let dir = self.home.dir();
        if directory {
            self.sync_metadata_file(&dir)?;
        }
        self.sync_file_names()?;
        if directory && let Some(parent) = dir.parent() {
            sync_dir(&**self.home.disk(), parent)?;
        }
        Ok(())
    }

    pub fn sync_file_names(&self) -> Result<(), LogFault> {
        let _names_io = self.names_io.lock();
        // Taken back before the sync: a name that comes in between needs the next one.
        let changed = std::mem::take(&mut self.unsynced.lock().names);
        // Without a descriptor nothing was synced, and the log stays online.
        if changed { Ok(self.home.sync_dir().inspect_err(|_| self.names_changed())?) } else { Ok(()) }
    }

    fn sync_metadata_file(&self, dir: &Path) -> Result<(), DiskFault> {
        let path = dir.join(partition_metadata::FILE_NAME);
        let file = match self.home.disk().open(&path, OpenMode::ReadWrite) {
            Ok(file) => file,
            // Directories from before topic ids have none.
            Err(error) if error.kind() == std::io::ErrorKind::NotFound => return Ok(()),
            Err(error) => return Err(DiskFault::new(DiskOp::Open, path, error)),
        };
        file.sync_all().map_err(|source| DiskFault::new(DiskOp::Sync, path, source))
    }
}

impl std::fmt::Debug for LogQueue {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "LogQueue({:?}, {})", self.key, self.home.dir().display())
    }
}
