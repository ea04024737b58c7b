//! One node's copy of the metadata log, as it is read from the files of a stopped node.

use std::collections::BTreeMap;

use klamm_raft::partition_state::PartitionState;
use klamm_raft::{OffsetAndEpoch, VoterSet};

use crate::batch::{Content, MetadataBatch};
use crate::image::Provenance;
use crate::snapshot::SnapshotContent;
use crate::{ImageHistory, MetadataImage, ReplayFault};

/// What one copy of the metadata log contains.
#[derive(Clone, Debug)]
pub struct Replica {
    /// The metadata after all records, committed or not. A record may have been committed without this node's knowledge.
    pub image: MetadataImage,
    /// End of the records, and the epoch of the last one.
    pub end: OffsetAndEpoch,
    /// The last epoch that the node has heard of. It is far above that of its records if it has refused a recovery.
    pub known_epoch: i32,
    /// Append time of the last record; -1 without one.
    pub last_time_ms: i64,
    /// End of the records that the node knew to be committed.
    pub committed_end: i64,
    pub kraft_version: i16,
    /// The voters in the log; empty for a static quorum.
    pub voters: VoterSet,
    /// Epoch and append time of each batch, by its last offset. They tell two histories apart.
    stamps: BTreeMap<i64, (i32, i64)>,
    /// Offset of the first batch in `stamps`, or the end without one.
    stamps_start: i64,
}

impl Replica {
    pub fn is_empty(&self) -> bool {
        self.end.offset == 0
    }

    /// Whether this copy is known to lack a record that `other` knows to be committed. Records that only a snapshot of
    /// this copy can contain cannot be compared.
    pub fn lacks_committed_records_of(&self, other: &Replica) -> bool {
        if other.committed_end > self.end.offset {
            return true;
        }
        let last_committed = other.stamps.range(..other.committed_end).next_back();
        last_committed.is_some_and(|(offset, stamp)| {
            *offset >= self.stamps_start && self.stamps.get(offset) != Some(stamp)
        })
    }
}

/// Reads a [`Replica`]: first a snapshot if there is one, then the batches of the log in their order.
pub struct ReplicaBuilder {
    images: ImageHistory,
    control: PartitionState,
    snapshot_end: i64,
    stamps: BTreeMap<i64, (i32, i64)>,
    stamps_start: Option<i64>,
}

impl Default for ReplicaBuilder {
    fn default() -> ReplicaBuilder {
        ReplicaBuilder {
            images: ImageHistory::default(),
            control: PartitionState::new(VoterSet::default()),
            snapshot_end: 0,
            stamps: BTreeMap::new(),
            stamps_start: None,
        }
    }
}

impl ReplicaBuilder {
    /// Begins with a snapshot.
    ///
    /// # Errors
    /// A record cannot be applied.
    pub fn with_snapshot(provenance: Provenance, content: SnapshotContent) -> Result<Self, ReplayFault> {
        let snapshot_end = provenance.last_contained_offset + 1;
        let mut builder = ReplicaBuilder { snapshot_end, ..ReplicaBuilder::default() };
        for record in &content.control {
            builder.control.replay(provenance.last_contained_offset, record);
        }
        builder.images.load_snapshot(provenance, content.records.into_iter().map(|it| it.record))?;
        Ok(builder)
    }

    /// Adds the next batch of the log. Of batches that the snapshot contains, only the stamp is kept.
    ///
    /// # Errors
    /// The batch does not follow the last one, or cannot be applied. The builder is unchanged then.
    pub fn add(&mut self, batch: MetadataBatch) -> Result<(), ReplayFault> {
        let stamp = batch.stamp;
        let last_offset = batch.last_offset;
        // A process that ends while it installs a snapshot leaves the log that the snapshot replaces.
        if stamp.epoch < self.images.latest().provenance.last_contained_epoch
            && last_offset >= self.snapshot_end
        {
            return Ok(());
        }
        if last_offset >= self.snapshot_end {
            let control = match &batch.content {
                Content::Control(records) => records.clone(),
                Content::Data(_) => Vec::new(),
            };
            // Images share their content, so the copy is cheap.
            let mut images = self.images.clone();
            images.load_decoded(batch)?;
            self.images = images;
            for (offset, record) in (stamp.base_offset..).zip(&control) {
                self.control.replay(offset, record);
            }
        }
        self.stamps_start.get_or_insert(stamp.base_offset);
        self.stamps.insert(last_offset, (stamp.epoch, stamp.append_time_ms));
        Ok(())
    }

    /// `committed_end` is what the node has noted next to the log. A snapshot contains only committed records.
    pub fn finish(self, committed_end: i64) -> Replica {
        let last = self.images.latest().provenance;
        let end_offset = last.last_contained_offset + 1;
        Replica {
            image: self.images.settled().clone(),
            end: OffsetAndEpoch { offset: end_offset, epoch: last.last_contained_epoch.max(0) },
            known_epoch: 0,
            last_time_ms: last.last_contained_log_time_ms,
            committed_end: committed_end.max(self.snapshot_end).min(end_offset),
            kraft_version: self.control.kraft_version(),
            voters: self.control.voters().clone(),
            stamps: self.stamps,
            stamps_start: self.stamps_start.unwrap_or(end_offset),
        }
    }
}
