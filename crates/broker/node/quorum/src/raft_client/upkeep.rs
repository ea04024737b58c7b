//! Writes metadata snapshots, and deletes old snapshots and segments, on the background thread. The lock is not held
//! during disk operations.

use std::sync::Arc;
use std::sync::atomic::Ordering;

use klamm_base::Now;
use klamm_log::{DeletedSegments, DiskOp, LogFault, MetadataDir, SnapshotId};
use klamm_metadata::MetadataImage;
use klamm_metadata::snapshot::{self, Head};
use klamm_node_host::events::{EventLog, MetadataEvent};

use super::snapshots::{Known, id_of, log_time_of};
use super::{RaftClient, State};

/// Segments and snapshots whose files must be deleted, because `start` contains their records.
struct Superfluous {
    start: SnapshotId,
    segments: Option<DeletedSegments>,
    snapshots: Vec<SnapshotId>,
}

impl RaftClient {
    /// Whether [`RaftClient::upkeep_turn`] has something to do. One atomic read.
    #[inline]
    pub fn has_upkeep(&self) -> bool {
        self.has_upkeep.load(Ordering::Acquire)
    }

    /// Writes the snapshot that is due, and checks the retention limits; false when neither is due.
    ///
    /// # Errors
    /// The disk of the metadata log has failed. A snapshot that cannot be written is only logged, because the log has its
    /// records.
    pub fn upkeep_turn(&self, now: Now, events: &EventLog) -> Result<bool, LogFault> {
        if !self.has_upkeep.swap(false, Ordering::AcqRel) {
            return Ok(false);
        }
        self.write_snapshot(now, events)?;
        if self.state.lock().snapshots.take_cleaning() {
            self.clean(now, events)?;
        }
        Ok(true)
    }

    /// Writes a snapshot of the published image if that makes the next start faster.
    ///
    /// # Errors
    /// As for [`RaftClient::upkeep_turn`].
    pub fn snapshot_at_stop(
        &self,
        image: Arc<MetadataImage>,
        now: Now,
        events: &EventLog,
    ) -> Result<(), LogFault> {
        let is_due = self.state.lock().snapshots.stopping(image);
        if is_due { self.write_snapshot(now, events) } else { Ok(()) }
    }

    fn write_snapshot(&self, now: Now, events: &EventLog) -> Result<(), LogFault> {
        let (image, attempt, files, kraft_version, voters) = {
            let mut state = self.state.lock();
            let Some((image, attempt)) = state.snapshots.take_due(now.mono) else { return Ok(()) };
            let end = image.provenance.last_contained_offset + 1;
            let (kraft_version, voters) = state.quorum.at_snapshot(end);
            (image, attempt, state.log.files().clone(), kraft_version, voters.clone())
        };
        let head = Head {
            epoch: image.provenance.last_contained_epoch,
            last_contained_log_time_ms: image.provenance.last_contained_log_time_ms,
            kraft_version,
            voters: &voters,
            now_ms: now.wall_ms,
        };
        let bytes = snapshot::write_image(head, &image);
        let id = id_of(&image);
        let written = match files.write_snapshot(id, &bytes, attempt) {
            Ok(()) => {
                events.add(MetadataEvent::SnapshotWritten { id, bytes: bytes.len() as u64 });
                let log_time_ms = Some(head.last_contained_log_time_ms);
                Some((id, Known { bytes: bytes.len() as u64, log_time_ms }))
            }
            // The directory has the names of the segments too, so its sync must not be tried again.
            Err(LogFault::Disk(fault)) if fault.op == DiskOp::SyncDir => {
                self.state.lock().snapshots.done(None);
                return Err(fault.into());
            }
            Err(fault) => {
                events.add(MetadataEvent::SnapshotFailed { id, fault });
                None
            }
        };
        self.state.lock().snapshots.done(written);
        Ok(())
    }

    fn clean(&self, now: Now, events: &EventLog) -> Result<(), LogFault> {
        let files = self.state.lock().log.files().clone();
        self.read_times(&files)?;
        loop {
            let Some(superfluous) = self.state.lock().take_superfluous(now) else { return Ok(()) };
            if let Some(segments) = superfluous.segments {
                segments.rename()?;
                segments.remove()?;
            }
            for id in superfluous.snapshots {
                files.delete_snapshot(id)?;
            }
            events.add(MetadataEvent::MetadataCleaned { up_to: superfluous.start });
        }
    }

    /// Reads the append times of snapshots that an earlier process has written.
    fn read_times(&self, files: &MetadataDir) -> Result<(), LogFault> {
        let unknown = self.state.lock().snapshots.without_time();
        for id in unknown {
            let bytes = files.read_snapshot(id)?;
            // Without its time, an unreadable snapshot is deleted only by size.
            if let Ok(content) = snapshot::read(&bytes) {
                self.state.lock().snapshots.set_time(id, log_time_of(&content));
            }
        }
        Ok(())
    }
}

impl State {
    fn take_superfluous(&mut self, now: Now) -> Option<Superfluous> {
        let start = self.snapshots.next_start(self.log.start(), self.log.size_in_bytes(), now.wall_ms)?;
        // The image of an observer may be ahead of its writes.
        if start.end_offset > self.log.view().written().offset {
            return None;
        }
        let segments = self.log.begin_at(start.end_offset, now.wall_ms);
        let snapshots = self.snapshots.forget_before(start);
        Some(Superfluous { start, segments, snapshots })
    }
}
