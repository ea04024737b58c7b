//! A replica's copy of the metadata log: appends the leader's batches, truncates the log where it diverges, and
//! installs snapshots (Kafka: `KafkaRaftClient.handleFetchResponse`, `KafkaRaftLog.truncateToEndOffset`).

use std::path::PathBuf;

use bytes::Bytes;
use klamm_base::{ErrorCode, Now, Uuid};
use klamm_log::SnapshotId;
use klamm_metadata::durability::decides_durability;
use klamm_metadata::recovery::missing_topics;
use klamm_metadata::{MetadataImage, snapshot};
use klamm_node_host::fault::LoadFault;
use klamm_raft::{Event, OffsetAndEpoch, RaftLog};

use super::load::read_images;
use super::log_change::{Batch, LogChange};
use super::metadata_log::Offline;
use super::snapshots::{Known, provenance_of};
use super::{RaftClient, State};

/// State of this replica, which its requests to the leader contain.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Position {
    pub epoch: i32,
    pub end: OffsetAndEpoch,
    /// -1 until a response of a leader contains one.
    pub high_watermark: i64,
    /// Offset and epoch of the record that is compared with the log of each new leader.
    pub last_committed: Option<OffsetAndEpoch>,
}

impl RaftClient {
    pub fn position(&self) -> Position {
        let state = self.state.lock();
        Position {
            epoch: state.quorum.epoch(),
            end: state.end(),
            high_watermark: state.quorum.high_watermark().unwrap_or(-1),
            last_committed: state.last_committed(),
        }
    }

    /// Appends batches of the leader and raises the high watermark.
    ///
    /// # Errors
    /// [`LoadFault`], also for a record of an unknown type or version. The node must stop.
    pub fn append_copied(&self, records: Bytes, high_watermark: i64, now: Now) -> Result<(), LoadFault> {
        self.change(|state| {
            state.append_copied(records, now)?;
            match high_watermark {
                ..0 => Ok(()),
                offset => state.step(Event::CommittedByLeader { offset }, now),
            }
        })
    }

    /// Removes the records that the leader's log does not have. `diverging` is the last common epoch and its end in the
    /// leader's log. Blocks on the disk. All appended batches must be written to the file.
    ///
    /// # Errors
    /// [`LoadFault`], also when the leader has lost committed records. The node must stop.
    pub fn truncate_copied(&self, diverging: OffsetAndEpoch, now: Now) -> Result<(), LoadFault> {
        self.change(|state| {
            let end_offset = state.truncation_offset(diverging);
            state.check_uncommitted(end_offset)?;
            state.log.truncate(end_offset, now.wall_ms)?;
            state.changes.push_back(LogChange::Truncated { end_offset });
            state.step(Event::Truncated { end_offset }, now)
        })
    }

    /// Replaces the log by a snapshot of the leader; the log then starts at the snapshot's end. Blocks on the disk.
    /// `content` is what its `bytes` contain, and `own` is the image of the log. Returns the directory with a copy of
    /// the old files, if they had to be kept; `unique` becomes a part of its name.
    ///
    /// # Errors
    /// As for [`RaftClient::truncate_copied`].
    pub fn install_snapshot(
        &self,
        id: SnapshotId,
        bytes: &Bytes,
        content: snapshot::SnapshotContent,
        own: &MetadataImage,
        unique: impl FnOnce() -> Uuid,
        now: Now,
    ) -> Result<Option<PathBuf>, LoadFault> {
        let missing = missing_topics(own, &content.records);
        let mut committed = Vec::new();
        if !missing.is_empty() {
            // A former leader may have appended the creation of a topic that no other voter has got.
            let committed_end = self.state.lock().committed_end();
            let images = read_images(&self.files(), &self.log_view(), committed_end)?;
            committed = missing_topics(images.settled(), &content.records);
        }
        let must_keep = self.state.lock().check_snapshot(id, &missing, &committed)?;
        let kept = must_keep.then(|| self.directory().log_dir.copy_metadata_aside(unique())).transpose()?;
        let files = self.files();
        files.write_snapshot(id, bytes, id.end_offset.unsigned_abs())?;
        let superfluous = self.change(|state| {
            state.log.restart_at(id.end_offset, now.wall_ms)?;
            let provenance = provenance_of(id, &content);
            let records = content.records.into_iter().map(|versioned| versioned.record).collect();
            state.changes.push_back(LogChange::Installed { provenance, records });
            let log_time_ms = Some(provenance.last_contained_log_time_ms);
            state.snapshots.done(Some((id, Known { bytes: bytes.len() as u64, log_time_ms })));
            state.step(Event::Installed { end_offset: id.end_offset, control: content.control }, now)?;
            Ok::<_, LoadFault>(state.snapshots.forget_before(id))
        })?;
        superfluous.into_iter().try_for_each(|old| files.delete_snapshot(old))?;
        Ok(kept)
    }
}

impl State {
    fn append_copied(&mut self, mut bytes: Bytes, now: Now) -> Result<(), LoadFault> {
        while let Some((batch, control)) = Batch::read(&bytes)? {
            let batch_bytes = bytes.split_to(batch.bytes as usize);
            // A batch at another offset than the log end belongs to the response of an earlier request.
            if batch.base_offset != self.quorum.log_end() || batch.epoch > self.quorum.epoch() {
                return Ok(());
            }
            let must_sync = self.quorum.is_controller() || batch.records.iter().any(decides_durability);
            let appended = self.log.append_copied(batch_bytes, must_sync, now.wall_ms);
            appended.map_err(|Offline| LoadFault::Offline)?;
            let base_offset = batch.base_offset;
            self.appended(batch, now);
            for (offset, record) in (base_offset..).zip(control) {
                self.step(Event::Loaded { offset, record }, now)?;
            }
        }
        Ok(())
    }
}

/// Whether an error means that another node leads, or that the epochs differ. The response may then name the leader.
pub fn is_about_leader(error: ErrorCode) -> bool {
    matches!(
        error,
        ErrorCode::NotLeaderOrFollower
            | ErrorCode::FencedLeaderEpoch
            | ErrorCode::UnknownLeaderEpoch
            | ErrorCode::BrokerNotAvailable
    )
}
