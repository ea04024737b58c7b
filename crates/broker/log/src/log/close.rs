//! Closes logs, and moves or deletes their directories.

use std::path::PathBuf;
use std::sync::Arc;

use klamm_base::{TopicPartition, Uuid};

use super::Log;
use crate::disk::OpenMode;
use crate::epochs::EpochEntry;
use crate::fault::{DiskFault, DiskOp, LogFault};
use crate::writer::LogQueue;

/// The directory of a log whose partition was deleted.
pub struct GivenUp {
    log_queue: Arc<LogQueue>,
    pub(crate) topic_partition: TopicPartition,
    pub(crate) topic_id: Option<Uuid>,
}

impl GivenUp {
    pub(crate) fn move_to(&self, to: PathBuf) -> Result<(), LogFault> {
        move_dir(&self.log_queue, to)
    }
}

fn move_dir(log_queue: &LogQueue, to: PathBuf) -> Result<(), LogFault> {
    let _io = log_queue.exclusive();
    let home = log_queue.home();
    let from = home.dir();
    home.disk().rename(&from, &to).map_err(|source| DiskFault::new(DiskOp::Rename, &*from, source))?;
    home.moved_to(to);
    Ok(())
}

impl Log {
    /// Clean close: everything written and synced, indexes trimmed, producer snapshot and epochs on the disk. A log that
    /// has not changed since it was opened needs no I/O. The directory's writer must have no work for this log,
    /// now and later.
    ///
    /// # Errors
    /// Also [`LogFault::Offline`]'s cause when the log failed before: then the directory was not left clean.
    pub fn close(&mut self) -> Result<(), LogFault> {
        self.save(|log_queue, snapshot, epochs| log_queue.finish_all(snapshot, epochs))?;
        self.note_closed();
        Ok(())
    }

    /// True when [`Log::close`] would have to sync files.
    pub fn has_unsynced(&self) -> bool {
        self.log_queue.has_unsynced() || self.epochs_changed
    }

    /// The part of a close before the sync of the whole file system; returns whether a file is to be renamed behind it.
    pub(crate) fn write_out(&mut self) -> Result<bool, LogFault> {
        self.save(LogQueue::write_out)
    }

    /// The part of a close after the sync of the whole file system.
    pub(crate) fn all_synced(&mut self, renames: bool) -> Result<(), LogFault> {
        let done = self.log_queue.all_synced(renames);
        done.inspect_err(|fault| self.log_queue.home().fail(fault.clone()))?;
        self.note_closed();
        Ok(())
    }

    fn note_closed(&mut self) {
        self.syncs.asked();
        self.ends.durable = self.ends.assigned.offset;
        self.ends.recovery_point = self.ends.assigned.offset;
    }

    pub(crate) fn move_to(&self, to: PathBuf) -> Result<(), LogFault> {
        move_dir(&self.log_queue, to)
    }

    /// Gives the log up: pending writes are dropped. The rest is the disk's, without the partition's lock:
    /// [`LogDir::mark_deleted`](crate::LogDir::mark_deleted).
    pub fn give_up(&self) -> GivenUp {
        // Before the directory goes, so that a turn that loses its files meanwhile knows why.
        self.log_queue.home().set_removed();
        GivenUp {
            log_queue: self.log_queue.clone(),
            topic_partition: self.topic_partition().clone(),
            topic_id: self.topic_id(),
        }
    }

    /// Collects state that is only in memory, and passes it to `write`.
    fn save<T>(
        &mut self,
        write: impl FnOnce(&LogQueue, Option<&(i64, Vec<u8>)>, Option<&[EpochEntry]>) -> Result<T, LogFault>,
    ) -> Result<T, LogFault> {
        if let Some(fault) = self.log_queue.home().fault() {
            return Err(fault.clone());
        }
        let assigned = self.ends.assigned.offset;
        let written = self.ends.written.offset;
        assert_eq!(assigned, written, "{} is closed with writes on their way", self.topic_partition);
        let saved = self.finish_active().and_then(|()| {
            for segment in self.segments.iter().filter(|segment| segment.has_index_tail()) {
                self.log_queue.touched(segment, false);
            }
            self.log_queue.forgotten_changed(self.producers.forgotten.take_change());
            let snapshot = self.producers.take_snapshot();
            let changed = std::mem::take(&mut self.epochs_changed);
            write(&self.log_queue, snapshot.as_ref(), changed.then(|| self.epochs.entries()))
        });
        saved.inspect_err(|fault| self.log_queue.home().fail(fault.clone()))
    }

    fn finish_active(&mut self) -> Result<(), LogFault> {
        let active = self.split_segments().0.clone();
        if self.active.size > 0 {
            active.index_finish()?;
        } else if active.base_offset() > 0 {
            // Only the name of an empty segment has the log's next offset.
            active.file(OpenMode::CreateOrOpen)?;
            self.log_queue.touched(&active, true);
        }
        Ok(())
    }
}
