//! Protects the records that this node knows to be committed from a leader that does not have them.
//!
//! Such a leader exists only if a majority of the voters has lost its disks or has old ones. Its log then has the same
//! offsets and may have the same epochs, so Raft's comparison of these does not find the difference.
//!
//! | The leader | Result |
//! |---|---|
//! | has another batch at the last committed offset, which each new connection fetches first | the node stops |
//! | has a lower high watermark, or asks for a truncation below this node's | the node stops |
//! | sends a snapshot that ends before the committed records | the node stops |
//! | sends a snapshot with an earlier registration of this controller than the committed one | the node stops |
//! | sends a snapshot without some topics: committed internal ones, or after a recovery of the quorum | the node stops |
//! | sends a snapshot without other topics, or after a recovery | the old files are copied before they are replaced |

use std::sync::Arc;

use klamm_log::{LogView, SnapshotId};
use klamm_node_host::fault::{Divergence, LoadFault};
use klamm_node_host::internal_topics::is_internal;
use klamm_raft::{OffsetAndEpoch, RaftLog, is_recovery_between};
use klamm_records::BatchHeader;

use super::{RaftClient, State};

/// End of the records that this node knows to be committed, also from earlier processes.
#[derive(Clone, Copy, Debug)]
pub struct CommittedEnd {
    known: i64,
    /// The value in the file.
    noted: i64,
}

impl CommittedEnd {
    /// The file may be ahead of a log that has lost records, or that a backup has copied first.
    pub fn new(noted: i64, log_end: i64) -> CommittedEnd {
        CommittedEnd { known: noted.min(log_end), noted }
    }

    pub fn raise(&mut self, end: i64) {
        self.known = self.known.max(end);
    }
}

impl RaftClient {
    /// Writes the end of the committed records to its file, if it has grown. Blocks on the disk, without the lock.
    pub(super) fn note_committed_end(&self) {
        let mut state = self.state.lock();
        // After a power failure, a controller takes a log that ends before the noted offset for a damaged one.
        let synced_end = if state.quorum.is_controller() { state.log.durable_end() } else { i64::MAX };
        let end = state.committed.known.min(synced_end);
        // The only voter notes the end of its synced records instead.
        if end <= state.committed.noted || state.commits_alone() {
            return;
        }
        state.committed.noted = end;
        let files = state.log.files().clone();
        drop(state);
        // An earlier end is true too. If the disk has failed, the next append reports that.
        let _ = files.note_committed_end(end);
    }

    /// Compares the first batch in `records` of the leader with the own one at `offset`, which is committed.
    ///
    /// # Errors
    /// [`LoadFault::CommittedRecordsLost`] if they differ.
    pub fn compare_committed(&self, offset: i64, records: &[u8]) -> Result<(), LoadFault> {
        // The own batch may have been deleted since the request, because a snapshot contains it.
        let Some(own) = first_header(&self.log_view(), offset) else { return Ok(()) };
        let identity = |it: &BatchHeader| (it.base_offset, it.partition_leader_epoch, it.crc);
        match BatchHeader::parse(records) {
            Ok(other) if identity(&other) != identity(&own) => Err(lost(Divergence::OtherRecord { offset })),
            _ => Ok(()),
        }
    }

    /// Checks the high watermark in a response of the leader; -1 means that it does not know one yet.
    ///
    /// # Errors
    /// [`LoadFault::CommittedRecordsLost`]: a leader's first high watermark already includes all committed records.
    pub fn check_high_watermark(&self, high_watermark: i64) -> Result<(), LoadFault> {
        let committed_end = self.state.lock().committed.known;
        match (0..committed_end).contains(&high_watermark) {
            true => Err(lost(Divergence::Shorter { end_offset: high_watermark, committed_end })),
            false => Ok(()),
        }
    }
}

impl State {
    /// Whether each synced record is committed. A leader that removes itself from two voters also knows only one voter,
    /// but needs that other one to commit.
    pub(super) fn commits_alone(&self) -> bool {
        self.quorum.is_leader() && self.quorum.is_voter() && self.quorum.voters().len() == 1
    }

    /// End of the committed records in this log.
    pub(super) fn committed_end(&self) -> i64 {
        self.committed.known.min(self.quorum.log_end())
    }

    /// Offset and epoch of the last committed record in the files, if a fetch can ask for it: one at 0 gets a snapshot.
    pub(super) fn last_committed(&self) -> Option<OffsetAndEpoch> {
        let offset = self.committed_end().min(self.log.written_end()) - 1;
        let epoch = self.log.epoch_at(offset).filter(|_| offset > 0 && offset >= self.log.start())?;
        Some(OffsetAndEpoch { offset, epoch })
    }

    /// Checks that the log loses no committed records when it ends at `end_offset` (Kafka:
    /// `KafkaRaftLog.truncateToEndOffset`, which forgets the high watermark at a restart).
    pub(super) fn check_uncommitted(&self, end_offset: i64) -> Result<(), LoadFault> {
        let committed_end = self.committed_end();
        match end_offset < committed_end {
            true => Err(lost(Divergence::Shorter { end_offset, committed_end })),
            false => Ok(()),
        }
    }

    /// Checks whether the snapshot `id` may replace the log. It lacks the topics in `missing`, and `committed` has
    /// those whose creation is committed. Returns whether the old files must be kept, because the snapshot may not contain
    /// their records.
    pub(super) fn check_snapshot(
        &self,
        id: SnapshotId,
        missing: &[Arc<str>],
        committed: &[Arc<str>],
    ) -> Result<bool, LoadFault> {
        let end = self.end();
        let follows_recovery = end.offset > 0 && is_recovery_between(end.epoch, id.epoch);
        // The last offset of a recovered snapshot stands for the recovery itself.
        self.check_uncommitted(id.end_offset - i64::from(follows_recovery))?;
        if let Some(last) = self.last_committed().filter(|last| id.epoch < last.epoch) {
            return Err(lost(Divergence::OtherRecord { offset: last.offset }));
        }
        // Users delete their topics while a node is away, but hardly ever those of the cluster.
        let is_unexpected =
            |name: &&Arc<str>| follows_recovery || (is_internal(name) && committed.contains(name));
        match missing.iter().find(is_unexpected) {
            Some(name) => Err(lost(Divergence::MissingTopic { name: name.clone() })),
            None => Ok(follows_recovery || !missing.is_empty()),
        }
    }
}

fn lost(divergence: Divergence) -> LoadFault {
    LoadFault::CommittedRecordsLost(divergence)
}

/// The header of the batch that contains `offset`; `None` if it cannot be read.
fn first_header(view: &LogView, offset: i64) -> Option<BatchHeader> {
    let slice = view.read(offset, 1, view.written(), true).ok()?.slice?;
    let mut bytes = vec![0; slice.len as usize];
    slice.source.open().ok()?.read_exact_at(&mut bytes, slice.position).ok()?;
    BatchHeader::parse(&bytes).ok()
}
