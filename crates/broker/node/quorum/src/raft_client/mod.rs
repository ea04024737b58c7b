//! This node's replica of the metadata log: its part in the quorum, the log, and the snapshots (Kafka:
//! `KafkaRaftClient`, `KafkaRaftLog`).
//!
//! ```text
//! leader    records of the controller ─► log ─► writer (sync) ─► quorum ─► high watermark
//! replica   records of the leader ─────► log ───────────────────────────► high watermark of the leader
//! both      each change of the log ─► a queue that the metadata loader applies in order
//! ```
//!
//! * [`load`] – reads snapshot and log at the start
//! * [`log_change`] – what the loader receives; [`metadata_log`] – the log and its directory
//! * [`copying`] – the leader's responses to replicas of the log; [`replica`] – a replica's copy of the log
//! * [`committed`] – protects committed records from a leader that lacks them
//! * [`elections`] – votes, and requests to the other voters; [`membership`] – changes of the voters
//! * [`quorum`] – the quorum in responses and metrics; [`quorum_state_file`] – the file with epoch and vote
//! * [`snapshots`] – when a snapshot is written or deleted; [`upkeep`] – its files

pub(crate) mod committed;
pub mod copying;
pub(crate) mod elections;
pub mod load;
pub(crate) mod log_change;
pub mod membership;
pub mod metadata_log;
pub mod quorum;
pub(crate) mod quorum_state_file;
pub mod replica;
pub mod snapshots;
mod upkeep;

use std::collections::VecDeque;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicI16, Ordering};

use klamm_base::owned::Mutex;
use klamm_base::{ErrorCode, Mono, Now};
use klamm_log::{LogFault, LogView, MetadataDir, Progress};
use klamm_metadata::{MetadataImage, VersionedRecord};
use klamm_node_data::partitions::Directory;
use klamm_node_host::fault::{LoadFault, NodeFault};
use klamm_node_host::waiting::gather::{Gather, Wakes};
use klamm_raft::{Action, Event, Observers, Quorum, ToControllers, VoterWait};

use committed::CommittedEnd;
use log_change::{Batch, LogChange};
use metadata_log::{MetadataLog, Offline};
use snapshots::Snapshots;

/// This node's replica of the metadata log, and its part in the quorum. Its lock is never held while a request is decided
/// or an image is published.
pub struct RaftClient {
    state: Mutex<State>,
    /// Copy of the quorum's `kraft.version`, because every client requests it first.
    kraft_version: AtomicI16,
    /// Whether the quorum's role is that of the leader.
    leads: AtomicBool,
    /// [`RaftClient::upkeep_turn`] has something to do.
    has_upkeep: AtomicBool,
    /// [`RaftClient::quorum_turn`] has something to do.
    has_quorum_work: AtomicBool,
}

struct State {
    quorum: Quorum,
    log: MetadataLog,
    snapshots: Snapshots,
    committed: CommittedEnd,
    /// What [`RaftClient::new_voter_wait`] has returned last.
    reported_wait: Option<VoterWait>,
    /// Epoch that this node leads, from the commit of its first record on.
    active_epoch: Option<i32>,
    /// Replicas that have fetched from this leader in its epoch.
    observers: Observers,
    /// Pending requests to the leader or the other voters.
    to_controllers: Vec<ToControllers>,
    /// Responses of other voters that the quorum has not received yet.
    answers: Vec<Event>,
    /// Fetches of replicas that wait for new records.
    waiting_fetches: Vec<Arc<Gather>>,
    /// Changes that the metadata loader has not applied yet.
    changes: VecDeque<LogChange>,
    /// A request has found out that the disk has failed.
    fault: Option<LoadFault>,
}

impl RaftClient {
    pub fn new(
        quorum: Quorum,
        log: MetadataLog,
        mut snapshots: Snapshots,
        committed: CommittedEnd,
        now: Now,
    ) -> RaftClient {
        snapshots.start(now.mono);
        let kraft_version = AtomicI16::new(quorum.kraft_version());
        let state = State {
            quorum,
            log,
            snapshots,
            committed,
            reported_wait: None,
            active_epoch: None,
            observers: Observers::default(),
            to_controllers: Vec::new(),
            answers: Vec::new(),
            waiting_fetches: Vec::new(),
            changes: VecDeque::new(),
            fault: None,
        };
        RaftClient {
            state: Mutex::new(state),
            kraft_version,
            leads: AtomicBool::new(false),
            has_upkeep: AtomicBool::new(false),
            has_quorum_work: AtomicBool::new(false),
        }
    }

    /// Passes an event to the quorum, and carries out its actions.
    ///
    /// # Errors
    /// [`LoadFault`]: the quorum refuses to start, or the disk has failed.
    pub fn step(&self, event: Event, now: Now) -> Result<(), LoadFault> {
        self.change(|state| state.step(event, now))
    }

    /// The same for an event that the request of another node reports. The node ends when the disk has failed.
    ///
    /// # Errors
    /// KAFKA_STORAGE_ERROR
    pub fn told(&self, event: Event, now: Now) -> Result<(), ErrorCode> {
        let told = self.change(|state| state.step(event, now).map_err(|fault| self.failed(state, fault)));
        self.note_quorum_work();
        told
    }

    /// Appends records of the controller, one batch after the other.
    ///
    /// # Errors
    /// NOT_LEADER_OR_FOLLOWER when this node does not lead `epoch`; KAFKA_STORAGE_ERROR from the disk.
    pub fn append<'a>(
        &self,
        epoch: i32,
        batches: impl Iterator<Item = &'a [VersionedRecord]>,
        now: Now,
    ) -> Result<(), ErrorCode> {
        let mut state = self.state.lock();
        state.check_active(epoch)?;
        for records in batches {
            let batch = state.log.append_data(epoch, records, now.wall_ms);
            let batch = batch.map_err(|Offline| ErrorCode::KafkaStorageError)?;
            state.appended(batch, now);
        }
        Ok(())
    }

    /// Applies the progress of the writer: records were written or synced.
    ///
    /// # Errors
    /// The disk of the log has failed.
    pub fn on_progress(&self, progress: &Progress, now: Now, wakes: &mut Wakes) -> Result<(), NodeFault> {
        let mut state = self.state.lock();
        state.log.advance(progress);
        state.waiting_fetches.drain(..).for_each(|gather| gather.interrupt(wakes));
        if let Some(fault) = &progress.fault {
            return Err(NodeFault::MetadataLog(fault.clone()));
        }
        if let Some(end) = progress.durable.filter(|_| state.commits_alone()) {
            // Without it, the next start checks fewer records. If the disk fails, the next append reports that.
            let _ = state.log.files().note_synced_end(end.offset);
        }
        let event = Event::Durable { end_offset: state.log.durable_end() };
        state.step(event, now).map_err(|fault| NodeFault::Metadata(fault.into()))?;
        drop(state);
        // Only a thread that has just written may wait for this disk.
        self.note_committed_end();
        Ok(())
    }

    /// Removes and returns the oldest change of the log that the metadata loader has not applied.
    pub fn next_change(&self) -> Option<LogChange> {
        self.state.lock().changes.pop_front()
    }

    /// The epoch in which the controller of this node decides; `None` while it is not the active one.
    pub fn active_epoch(&self) -> Option<i32> {
        self.state.lock().active_epoch
    }

    /// A newer image is published: its snapshot may be due (Kafka: `SnapshotGenerator`).
    pub fn image_published(&self, image: &Arc<MetadataImage>, now: Mono) {
        if self.state.lock().snapshots.published(image, now) {
            self.has_upkeep.store(true, Ordering::Release);
        }
    }

    /// Notes what is due: the retention of snapshots, the timeouts of the quorum.
    pub fn advance(&self, now: Mono) {
        let mut state = self.state.lock();
        if state.snapshots.advance(now) {
            self.has_upkeep.store(true, Ordering::Release);
        }
        if state.quorum.next_deadline() <= now {
            self.has_quorum_work.store(true, Ordering::Release);
        }
    }

    pub fn next_deadline(&self) -> Mono {
        let state = self.state.lock();
        let election = state.quorum.next_deadline();
        let election = if self.has_quorum_work() { Mono::NEVER } else { election };
        state.snapshots.next_deadline().min(election)
    }

    /// The directory that holds the log.
    pub fn directory(&self) -> Arc<Directory> {
        self.state.lock().log.directory().clone()
    }

    /// The quorum-state file and the snapshots.
    pub fn files(&self) -> MetadataDir {
        self.state.lock().log.files().clone()
    }

    pub fn log_view(&self) -> LogView {
        self.state.lock().log.view()
    }

    /// The finalized level of `kraft.version`. One atomic read.
    pub fn kraft_version(&self) -> i16 {
        self.kraft_version.load(Ordering::Acquire)
    }

    /// Whether this node leads the quorum. One atomic read.
    #[inline]
    pub fn leads(&self) -> bool {
        self.leads.load(Ordering::Acquire)
    }

    /// Closes the log.
    pub fn close(&self) -> Result<(), LogFault> {
        self.note_committed_end();
        self.state.lock().log.close()
    }

    /// Keeps the fault for the next [`RaftClient::quorum_turn`], and returns the error for the request that has met it.
    fn failed(&self, state: &mut State, fault: LoadFault) -> ErrorCode {
        state.fault.get_or_insert(fault);
        self.note_quorum_work();
        ErrorCode::KafkaStorageError
    }

    /// Changes the state where control records may change `kraft.version`, or an event may change the role.
    fn change<R>(&self, change: impl FnOnce(&mut State) -> R) -> R {
        let mut state = self.state.lock();
        let result = change(&mut state);
        if !state.to_controllers.is_empty() {
            self.has_quorum_work.store(true, Ordering::Release);
        }
        self.kraft_version.store(state.quorum.kraft_version(), Ordering::Release);
        self.leads.store(state.quorum.is_leader(), Ordering::Release);
        result
    }
}

impl State {
    fn check_active(&self, epoch: i32) -> Result<(), ErrorCode> {
        match self.active_epoch == Some(epoch) {
            true => Ok(()),
            false => Err(ErrorCode::NotLeaderOrFollower),
        }
    }

    fn step(&mut self, event: Event, now: Now) -> Result<(), LoadFault> {
        let actions = self.quorum.step(event, now.mono).map_err(LoadFault::Quorum)?;
        self.carry_out(actions, now)
    }

    fn carry_out(&mut self, actions: Vec<Action>, now: Now) -> Result<(), LoadFault> {
        let mut actions = actions.into_iter().peekable();
        while let Some(action) = actions.next() {
            match action {
                // Nothing depends on the first of two states alone, such as the vote of the only voter for itself.
                Action::PersistElection { .. }
                    if matches!(actions.peek(), Some(Action::PersistElection { .. })) => {}
                Action::PersistElection { election, version } => {
                    self.log.persist_election(&election, version)?
                }
                Action::AppendControl { epoch, records } => {
                    let batch = self.log.append_control(epoch, &records, now.wall_ms);
                    self.appended(batch.map_err(|Offline| LoadFault::Offline)?, now);
                }
                Action::HighWatermark { offset } => {
                    self.committed.raise(offset);
                    self.changes.push_back(LogChange::Committed { high_watermark: offset });
                }
                Action::BecomeLeader { epoch } => self.active_epoch = Some(epoch),
                Action::Resign { .. } => {
                    self.active_epoch = None;
                    self.observers = Observers::default();
                }
                Action::Send(message) => self.to_controllers.push(message),
            }
        }
        Ok(())
    }

    /// A batch was appended to the log.
    fn appended(&mut self, batch: Batch, now: Now) {
        let event = Event::Appended { end_offset: batch.last_offset + 1 };
        let actions =
            self.quorum.step(event, now.mono).unwrap_or_else(|fault| panic!("an append is refused: {fault}"));
        assert!(actions.is_empty(), "an append led to {} actions", actions.len());
        self.snapshots.appended(batch.bytes);
        self.changes.push_back(LogChange::Appended(batch));
    }
}
