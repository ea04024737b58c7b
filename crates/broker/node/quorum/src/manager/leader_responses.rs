//! Applies the responses of the metadata log's leader that are not ordinary records.

use bytes::Bytes;
use klamm_base::codec::Records;
use klamm_base::rng::random_uuid;
use klamm_base::{Now, Uuid};
use klamm_log::SnapshotId;
use klamm_metadata::{MetadataRecord, VersionedRecord, snapshot};
use klamm_node_host::events::MetadataEvent;
use klamm_node_host::fault::{Divergence, LoadFault};
use klamm_raft::Event;
use klamm_wire::fetch::PartitionData;

use super::MetadataManager;

impl MetadataManager {
    /// Applies the leader's response to a Fetch of the committed record at `offset`.
    ///
    /// # Errors
    /// The leader does not have that record. The node must stop.
    pub fn compare_log(&self, offset: i64, response: PartitionData) -> Result<(), LoadFault> {
        if response.diverging_epoch.epoch >= 0 {
            return Err(LoadFault::CommittedRecordsLost(Divergence::OtherRecord { offset }));
        }
        match response.records {
            Records::Bytes(records) if !records.is_empty() => {
                self.raft.compare_committed(offset, &records)?
            }
            // The leader has deleted the record. Its log may begin exactly where this one ends, but only its snapshot can
            // be checked.
            _ if response.snapshot_id.end_offset >= self.raft.position().end.offset => {
                let id = SnapshotId {
                    end_offset: response.snapshot_id.end_offset,
                    epoch: response.snapshot_id.epoch,
                };
                self.fetcher.lock().begin_snapshot(id);
            }
            // That snapshot would replace later records, which this node may have helped to commit.
            _ if response.snapshot_id.end_offset >= 0 => {}
            // The request is repeated.
            _ => return Ok(()),
        }
        self.fetcher.lock().compared();
        Ok(())
    }

    /// Replaces the log by a snapshot of the leader. Blocks on the disk. All appended batches must be written.
    /// `incarnation_id` is that of this process.
    ///
    /// # Errors
    /// The disk has failed, or the snapshot lacks committed records. The node must stop.
    pub fn install_snapshot(
        &self,
        id: SnapshotId,
        bytes: &Bytes,
        incarnation_id: Uuid,
        now: Now,
    ) -> Result<(), LoadFault> {
        let content = snapshot::read(bytes).map_err(|fault| LoadFault::Snapshot { id, fault })?;
        self.check_registration(&content.records, incarnation_id)?;
        let own = self.loader.with_images(|images| images.settled().clone());
        let unique = || random_uuid(&mut self.common.host.rng.clone());
        if let Some(dir) = self.raft.install_snapshot(id, bytes, content, &own, unique, now)? {
            self.common.log(MetadataEvent::MetadataKept { dir });
        }
        Ok(())
    }

    /// Once the registration of this process is committed, no later snapshot has that of another one for this controller.
    /// This finds a leader with another history although it has deleted the records that could be compared.
    fn check_registration(
        &self,
        snapshot: &[VersionedRecord],
        incarnation_id: Uuid,
    ) -> Result<(), LoadFault> {
        let node_id = self.common.node_id;
        let committed = self.common.image.get();
        let is_registered =
            committed.cluster.controller(node_id).is_some_and(|it| it.incarnation_id == incarnation_id);
        let is_of_other_process = |versioned: &VersionedRecord| match &versioned.record {
            MetadataRecord::RegisterController(it) => {
                it.controller_id == node_id && it.incarnation_id != incarnation_id
            }
            _ => false,
        };
        if is_registered && snapshot.iter().any(is_of_other_process) {
            return Err(LoadFault::CommittedRecordsLost(Divergence::OtherRegistration));
        }
        Ok(())
    }

    /// The leader has responded with a part of its log.
    ///
    /// # Errors
    /// The disk has failed.
    pub fn copied(&self, now: Now) -> Result<(), LoadFault> {
        self.fetcher.lock().copied(now.mono);
        self.note_leader_found();
        self.raft.step(Event::LeaderResponded, now)
    }

    /// Logs the active controller, if the log has said that there is none.
    pub fn note_leader_found(&self) {
        let controller = self.raft.leader().id;
        // A voter that asks for votes has no leader, although the old one may still answer its fetch.
        if controller < 0 {
            return;
        }
        let was_reported = self.fetcher.lock().end_fault();
        if was_reported {
            self.common.log(MetadataEvent::ControllerFound { controller });
        }
    }
}
