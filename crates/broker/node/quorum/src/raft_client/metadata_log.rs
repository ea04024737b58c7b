//! The files of the metadata log `__cluster_metadata-0` (Kafka: `KafkaRaftLog`). The leader syncs each batch before it is
//! committed; observers sync only those that decide which of their replicas are durable.

use std::sync::Arc;

use bytes::Bytes;
use klamm_base::TopicPartition;
use klamm_log::{
    AppendContext, AppendError, AppendOrigin, Appended, DeletedSegments, Log, LogBeginning, LogFault,
    LogView, MetadataDir, Progress,
};
use klamm_metadata::batch::{self, Stamp};
use klamm_metadata::{MetadataRecord, VersionedRecord};
use klamm_node_data::partitions::{Directory, LogOwner};
use klamm_node_host::fault::LoadFault;
use klamm_raft::{ControlRecord, ElectionState, OffsetAndEpoch};
use klamm_records::BatchHeader;

use super::log_change::Batch;
use super::quorum_state_file;

/// The topic of the metadata log.
pub const METADATA_TOPIC: &str = "__cluster_metadata";

/// The only partition of the metadata topic.
pub fn metadata_partition() -> TopicPartition {
    TopicPartition::new(METADATA_TOPIC, 0)
}

/// The log, and the directory with the writer for it.
pub struct MetadataLog {
    log: Log,
    files: MetadataDir,
    directory: Arc<Directory>,
}

impl MetadataLog {
    pub fn new(log: Log, files: MetadataDir, directory: Arc<Directory>) -> MetadataLog {
        MetadataLog { log, files, directory }
    }

    pub fn directory(&self) -> &Arc<Directory> {
        &self.directory
    }

    /// The quorum-state file and the snapshots.
    pub fn files(&self) -> &MetadataDir {
        &self.files
    }

    pub fn start(&self) -> i64 {
        self.log.ends().log_start
    }

    pub fn size_in_bytes(&self) -> u64 {
        self.log.size_in_bytes()
    }

    pub fn view(&self) -> LogView {
        self.log.view()
    }

    pub fn latest_epoch(&self) -> Option<i32> {
        self.log.latest_epoch()
    }

    /// The epoch of the record at `offset`.
    pub fn epoch_at(&self, offset: i64) -> Option<i32> {
        self.log.epoch_for_offset(offset)
    }

    /// The largest epoch in the log that is not above `epoch`, and its end offset; `None` for an epoch above all epochs in
    /// the log (Kafka: `KafkaRaftLog.endOffsetForEpoch`).
    pub fn end_of_epoch(&self, epoch: i32) -> Option<OffsetAndEpoch> {
        match self.log.end_offset_for_epoch(epoch) {
            (-1, _) => None,
            (epoch, offset) => Some(OffsetAndEpoch { offset, epoch }),
        }
    }

    /// Moves the log start to `offset`, the end of a snapshot. Returns the segments below it, which the caller deletes; the
    /// active segment remains.
    pub fn begin_at(&mut self, offset: i64, now_ms: i64) -> Option<DeletedSegments> {
        let active = self.log.segment_base_offsets().last().unwrap_or(0);
        self.log.advance_log_start(offset);
        let (deleted, roll) = self.log.delete_below(offset.min(active), now_ms)?;
        assert!(roll.is_none(), "the active segment at {active} was deleted");
        Some(deleted)
    }

    /// End of the records that are in the files.
    pub fn written_end(&self) -> i64 {
        self.log.ends().written.offset
    }

    /// End of the synced records.
    pub fn durable_end(&self) -> i64 {
        self.log.ends().durable
    }

    pub fn advance(&mut self, progress: &Progress) {
        self.log.advance(progress);
    }

    /// Appends records of the controller.
    ///
    /// # Errors
    /// [`Offline`]: the disk has failed.
    pub fn append_data(
        &mut self,
        epoch: i32,
        records: &[VersionedRecord],
        now_ms: i64,
    ) -> Result<Batch, Offline> {
        let bytes = batch::encode_data(self.stamp(epoch, now_ms), records);
        self.append(epoch, bytes, now_ms, records.iter().map(|versioned| versioned.record.clone()).collect())
    }

    /// Appends records of the quorum itself.
    ///
    /// # Errors
    /// [`Offline`]: the disk has failed.
    pub fn append_control(
        &mut self,
        epoch: i32,
        records: &[ControlRecord],
        now_ms: i64,
    ) -> Result<Batch, Offline> {
        let bytes = batch::encode_control(self.stamp(epoch, now_ms), records);
        self.log.begin_leader_epoch(epoch);
        self.append(epoch, bytes, now_ms, Vec::new())
    }

    /// Appends one batch of the leader unchanged. A controller syncs it, because the leader counts it while that has a vote.
    ///
    /// # Errors
    /// [`Offline`]: the disk has failed.
    pub fn append_copied(&mut self, batch: Bytes, sync: bool, now_ms: i64) -> Result<(), Offline> {
        let header = BatchHeader::parse(&batch).unwrap_or_else(|fault| panic!("decoded before: {fault}"));
        let context = AppendContext {
            origin: AppendOrigin::Replication,
            leader_epoch: header.partition_leader_epoch,
            now_ms,
            sync,
        };
        match self.log.append(&header, batch, &context) {
            Ok(Appended::New { op, .. }) => self.directory.writer.submit(op, LogOwner::Metadata),
            Ok(Appended::Duplicate { base_offset, .. }) => {
                panic!("a batch without a producer id is a duplicate of offset {base_offset}")
            }
            Err(AppendError::Offline) => return Err(Offline),
            Err(error) => panic!("the metadata log refuses a copied batch: {error:?}"),
        }
        Ok(())
    }

    /// Truncates the log to `end_offset`. All appended batches must be written to the file.
    pub fn truncate(&mut self, end_offset: i64, now_ms: i64) -> Result<(), LogFault> {
        self.log.truncate_to(end_offset, now_ms)?.map_or(Ok(()), |cut| cut.remove())
    }

    /// Deletes all records; the empty log starts at `offset`.
    pub fn restart_at(&mut self, offset: i64, now_ms: i64) -> Result<(), LogFault> {
        self.log.truncate_fully(&LogBeginning::at(offset), now_ms)?.remove()
    }

    /// Writes and syncs epoch, leader and vote.
    pub fn persist_election(&self, election: &ElectionState, version: i16) -> Result<(), LoadFault> {
        quorum_state_file::write(&self.files, election, version).map_err(LoadFault::Log)
    }

    /// Closes the log. All appended batches must be written.
    pub fn close(&mut self) -> Result<(), LogFault> {
        self.log.close()
    }

    fn stamp(&self, epoch: i32, append_time_ms: i64) -> Stamp {
        Stamp { base_offset: self.log.ends().assigned.offset, epoch, append_time_ms }
    }

    fn append(
        &mut self,
        epoch: i32,
        bytes: Bytes,
        append_time_ms: i64,
        records: Vec<MetadataRecord>,
    ) -> Result<Batch, Offline> {
        let header =
            BatchHeader::parse(&bytes).unwrap_or_else(|fault| panic!("an own batch does not parse: {fault}"));
        let context = AppendContext {
            origin: AppendOrigin::RaftLeader,
            leader_epoch: epoch,
            now_ms: append_time_ms,
            sync: true,
        };
        let len = bytes.len() as u64;
        let (base_offset, last_offset, op) = match self.log.append(&header, bytes, &context) {
            Ok(Appended::New { base_offset, last_offset, op }) => (base_offset, last_offset, op),
            Ok(Appended::Duplicate { base_offset, .. }) => {
                panic!("a batch without a producer id is a duplicate of offset {base_offset}")
            }
            Err(AppendError::Offline) => return Err(Offline),
            Err(error) => panic!("the metadata log refuses an own batch: {error:?}"),
        };
        self.directory.writer.submit(op, LogOwner::Metadata);
        Ok(Batch { base_offset, last_offset, epoch, append_time_ms, records, bytes: len })
    }
}

/// The disk of the log has failed. The node must stop.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Offline;
