//! Responses of the metadata log's leader to the replicas that copy the log: other voters, and observers, which are the
//! brokers of other nodes (Kafka: `KafkaRaftClient.handleFetchRequest`, KIP-595, KIP-630). [`RaftLog`] compares the logs.
//!
//! | State of the replica | Response |
//! |---|---|
//! | its epoch is not the leader's, or this node is not the leader | an error, and the leader |
//! | any, while the leader's disk is stalled and there are other voters | an error, so that these elect another leader |
//! | its log has records that the leader's log does not have | the last common epoch, and its end offset |
//! | its log is empty, or ends below the leader's log start | the id of the newest snapshot |
//! | otherwise | records, committed or not, and the high watermark |

use std::sync::Arc;

use klamm_base::{ErrorCode, Now};
use klamm_log::{FileSlice, LogView, ReadError, SnapshotId};
use klamm_node_host::waiting::gather::{Gather, Wakes};
use klamm_raft::{CopyStep, Event, OffsetAndEpoch, RaftLog, ReplicaKey, VoterEndpoint};

use super::{RaftClient, State};

/// `max_bytes` of a Fetch that asks for one batch to compare it. Its offset is not the log end of the replica.
pub const COMPARISON_BYTES: u32 = 1;

/// A replica's request for records.
#[derive(Clone, Copy, Debug)]
pub struct CopyRequest {
    pub replica: ReplicaKey,
    pub leader_epoch: i32,
    /// Log end of the replica, with the epoch of its last record.
    pub end: OffsetAndEpoch,
    /// High watermark of the replica.
    pub high_watermark: i64,
    pub max_bytes: u32,
}

/// Response to a [`CopyRequest`].
#[derive(Clone, Debug)]
pub struct Copied {
    /// -1 until a record of the leader's epoch is committed.
    pub high_watermark: i64,
    pub log_start: i64,
    pub next: Next,
}

/// Next step of the replica.
#[derive(Clone, Debug)]
pub enum Next {
    /// Append these records. `None` without new ones.
    Records(Option<FileSlice>),
    /// Truncate the log to the end of this epoch, then fetch again.
    Truncate(OffsetAndEpoch),
    /// Copy this snapshot.
    Snapshot(SnapshotId),
}

impl Copied {
    /// Whether the leader responds at once, without waiting for new records.
    pub fn must_respond(&self, request: &CopyRequest) -> bool {
        !matches!(self.next, Next::Records(None)) || request.high_watermark < self.high_watermark
    }
}

/// The leader of the metadata log as this node knows it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LeaderView {
    /// -1: unknown.
    pub id: i32,
    pub epoch: i32,
    /// The leader's endpoints by listener name.
    pub endpoints: std::collections::BTreeMap<String, VoterEndpoint>,
}

impl RaftClient {
    pub fn leader(&self) -> LeaderView {
        let state = self.state.lock();
        let id = state.quorum.leader_id();
        let voter = match id {
            // It may lead without a vote until its own removal is committed.
            Some(id) if id == state.quorum.local().key.id => Some(state.quorum.local()),
            Some(id) => state.quorum.voters().get(id),
            None => None,
        };
        LeaderView {
            id: id.unwrap_or(-1),
            epoch: state.quorum.epoch(),
            endpoints: voter.map(|voter| voter.listeners.clone()).unwrap_or_default(),
        }
    }

    /// The leader that a response may name: none while no address of it is known, as before the voters have been copied.
    /// A node of Kafka stops when it learns of a leader that it cannot reach.
    pub fn leader_for_responses(&self) -> LeaderView {
        let leader = self.leader();
        let is_own = leader.id == self.replica().id;
        if leader.endpoints.is_empty() && !is_own { LeaderView { id: -1, ..leader } } else { leader }
    }

    /// Handles a replica's request for records.
    ///
    /// # Errors
    /// FENCED_LEADER_EPOCH, UNKNOWN_LEADER_EPOCH, NOT_LEADER_OR_FOLLOWER; KAFKA_STORAGE_ERROR from the disk.
    pub fn copy(&self, request: &CopyRequest, now: Now) -> Result<Copied, ErrorCode> {
        let (view, mut copied) = {
            let mut state = self.state.lock();
            if request.max_bytes != COMPARISON_BYTES {
                state.quorum.hear_fetch(request.replica.id, request.leader_epoch, request.end);
            }
            state.check_leader_epoch(request.leader_epoch)?;
            let next = state.next_for(request.end);
            if matches!(next, Next::Records(_)) && request.replica.id >= 0 {
                let log_end = state.quorum.log_end();
                let replica = request.replica;
                let voter = state.quorum.voters().get(replica.id).filter(|voter| voter.is_voter(&replica));
                let voter = voter.map_or(replica, |voter| voter.key);
                state.observers.fetched((replica, voter), request.end.offset, log_end, now.wall_ms);
                self.voter_fetched(&mut state, replica, request.end.offset, now)?;
            }
            // A fetch can end the leadership of a process that was paused.
            state.check_leader_epoch(request.leader_epoch)?;
            let high_watermark = state.quorum.high_watermark().unwrap_or(-1);
            (state.log.view(), Copied { high_watermark, log_start: state.log.start(), next })
        };
        if let Next::Records(records) = &mut copied.next {
            *records = read(&view, request)?;
        }
        Ok(copied)
    }

    /// Counts what a voter has on its disk. Does nothing for an observer.
    fn voter_fetched(
        &self,
        state: &mut State,
        replica: ReplicaKey,
        end_offset: i64,
        now: Now,
    ) -> Result<(), ErrorCode> {
        let committed = state.quorum.high_watermark();
        let stepped = state.step(Event::Fetched { replica, end_offset }, now);
        stepped.map_err(|fault| self.failed(state, fault))?;
        if state.quorum.high_watermark() != committed || !state.quorum.is_leader() {
            // The other replicas learn it from the responses that they wait for.
            let mut wakes = Wakes::default();
            state.waiting_fetches.drain(..).for_each(|gather| gather.interrupt(&mut wakes));
            wakes.wake_all();
            self.note_quorum_work();
        }
        Ok(())
    }

    /// Wakes `gather` when the log has new records or a higher high watermark.
    pub fn wake_at_progress(&self, gather: Arc<Gather>) {
        let mut state = self.state.lock();
        // Those of requests that have ended: without new records they would accumulate.
        state.waiting_fetches.retain(|waiting| Arc::strong_count(waiting) > 1);
        state.waiting_fetches.push(gather);
    }

    /// Returns a part of a snapshot, and the size of the whole snapshot.
    ///
    /// # Errors
    /// As for [`RaftClient::copy`]; SNAPSHOT_NOT_FOUND, POSITION_OUT_OF_RANGE.
    pub fn snapshot_piece(
        &self,
        replica: ReplicaKey,
        leader_epoch: i32,
        id: SnapshotId,
        position: i64,
        max_bytes: u32,
        now: Now,
    ) -> Result<(FileSlice, u64), ErrorCode> {
        let files = {
            let mut state = self.state.lock();
            state.check_leader_epoch(leader_epoch)?;
            // Otherwise a voter that copies a large snapshot would count as silent.
            self.voter_fetched(&mut state, replica, 0, now)?;
            // The bootstrap snapshot is not sent: its records are also in the log.
            if id.end_offset == 0 || !state.snapshots.contains(id) {
                return Err(ErrorCode::SnapshotNotFound);
            }
            state.log.files().clone()
        };
        let piece = files.snapshot_slice(id, position, max_bytes);
        piece.map_err(|_| ErrorCode::SnapshotNotFound)?.ok_or(ErrorCode::PositionOutOfRange)
    }
}

fn read(view: &LogView, request: &CopyRequest) -> Result<Option<FileSlice>, ErrorCode> {
    let offset = request.end.offset;
    match view.read(offset, request.max_bytes, view.written(), true) {
        Ok(read) => Ok(read.slice),
        // The records have offsets, but are not written to the file yet.
        Err(ReadError::OutOfRange { log_end, .. }) if offset >= log_end => Ok(None),
        Err(_) => Err(ErrorCode::KafkaStorageError),
    }
}

impl State {
    fn check_leader_epoch(&self, epoch: i32) -> Result<(), ErrorCode> {
        let own = self.quorum.epoch();
        match () {
            () if epoch < own => Err(ErrorCode::FencedLeaderEpoch),
            () if epoch > own => Err(ErrorCode::UnknownLeaderEpoch),
            () if !self.quorum.is_leader() => Err(ErrorCode::NotLeaderOrFollower),
            () if self.log.directory().is_stalled() && self.quorum.voters().len() > 1 => {
                Err(ErrorCode::KafkaStorageError)
            }
            () => Ok(()),
        }
    }

    /// Compares the replica's log end with the leader's log.
    fn next_for(&self, end: OffsetAndEpoch) -> Next {
        match self.next_step(end) {
            CopyStep::Records => Next::Records(None),
            CopyStep::Truncate(common) => Next::Truncate(common),
            CopyStep::Snapshot(id) => Next::Snapshot(SnapshotId { end_offset: id.offset, epoch: id.epoch }),
        }
    }
}

impl RaftLog for State {
    fn start(&self) -> i64 {
        self.log.start()
    }

    fn end(&self) -> OffsetAndEpoch {
        let of_snapshot = self.snapshots.newest().map_or(0, |id| id.epoch);
        OffsetAndEpoch {
            offset: self.quorum.log_end(),
            epoch: self.log.latest_epoch().unwrap_or(of_snapshot),
        }
    }

    fn end_of_epoch(&self, epoch: i32) -> OffsetAndEpoch {
        self.log.end_of_epoch(epoch).unwrap_or_else(|| self.end())
    }

    fn oldest_snapshot(&self) -> Option<OffsetAndEpoch> {
        self.snapshots.oldest().map(position_of)
    }

    fn newest_snapshot(&self) -> Option<OffsetAndEpoch> {
        self.snapshots.newest().map(position_of)
    }
}

/// The end of a snapshot.
pub fn position_of(id: SnapshotId) -> OffsetAndEpoch {
    OffsetAndEpoch { offset: id.end_offset, epoch: id.epoch }
}
