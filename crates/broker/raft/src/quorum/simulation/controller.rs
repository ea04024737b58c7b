//! A controller: its process, and the disk that a crash leaves.

use std::collections::BTreeMap;
use std::fmt;

use klamm_base::rng::Rng;
use klamm_base::{Mono, Uuid};

use super::log::Log;
use super::{FAULTS_END, NODES, World};
use crate::quorum::{Quorum, Role, Timeouts};
use crate::records::KRaftVersionRecord;
use crate::{
    ControlRecord, ElectionState, Event, KRAFT_VERSION_1, OffsetAndEpoch, RaftLog, ReplicaKey, VoterNode,
    VoterSet, snapshot,
};

/// Number of voters in the bootstrap snapshots. One controller joins later.
const VOTERS: i32 = NODES - 1;

/// One simulated controller with its disk. The times are those of its next own actions.
pub struct Controller {
    pub quorum: Quorum,
    directory: Uuid,
    /// `controller.quorum.voters`; empty when the voters are in the bootstrap snapshots.
    static_voters: VoterSet,
    pub log: Log,
    /// End of the records that are known to equal the committed ones.
    pub checked: usize,
    pub election: Option<ElectionState>,
    /// Time at which the dead process starts again.
    pub dead_until: Option<Mono>,
    pub crash_at: Mono,
    pub fetch_at: Mono,
    pub append_at: Mono,
    pub sync_at: Mono,
    pub snapshot_at: Mono,
    /// Number of the last fetch. Responses to earlier ones are ignored.
    pub fetch: u64,
    /// The snapshot that this controller copies.
    pub copying: Option<Copying>,
}

/// A snapshot that a leader sends in several parts.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Copying {
    pub leader_id: i32,
    pub id: OffsetAndEpoch,
    /// Number of parts that have arrived.
    pub parts: u64,
}

fn first_directory(id: i32) -> Uuid {
    Uuid([id as u8; 16])
}

fn node(id: i32, directory: Uuid) -> VoterNode {
    let key = ReplicaKey::new(id, directory);
    VoterNode { key, listeners: BTreeMap::new(), supported_kraft_versions: (0, 1) }
}

/// The voters in the bootstrap snapshots.
pub fn first_voters() -> VoterSet {
    VoterSet::new((1..=VOTERS).map(|id| node(id, first_directory(id))))
}

/// The bootstrap snapshot of a controller. One that joins later does not know the voters.
fn bootstrap(voters: &VoterSet) -> Vec<ControlRecord> {
    let version = KRaftVersionRecord { version: 0, k_raft_version: KRAFT_VERSION_1 };
    let voters = (!voters.is_empty()).then(|| ControlRecord::KRaftVoters(voters.to_record()));
    [ControlRecord::KRaftVersion(version)].into_iter().chain(voters).collect()
}

/// All controllers, without directory ids.
pub fn static_voters() -> VoterSet {
    let key = |id| ReplicaKey { id, directory_id: None };
    let voters = (1..=NODES).map(|id| VoterNode { key: key(id), ..node(id, Uuid::ZERO) });
    VoterSet::new(voters.map(|voter| VoterNode { supported_kraft_versions: (0, 0), ..voter }))
}

impl fmt::Debug for Controller {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let voters: Vec<i32> = self.quorum.voters().voter_ids().collect();
        let (key, role, is_voter) = (self.key(), self.quorum.role(), self.quorum.is_voter());
        let (end, is_alive) = (self.log.end(), self.is_alive());
        write!(
            f,
            "{key}: alive {is_alive}, {role:?}, voter {is_voter} of {voters:?}, {end:?}, {:?}",
            self.copying
        )
    }
}

impl Controller {
    pub fn new(id: i32, static_voters: VoterSet) -> Controller {
        let voters = if id <= VOTERS { first_voters() } else { VoterSet::default() };
        let control = if static_voters.is_empty() { bootstrap(&voters) } else { Vec::new() };
        Controller {
            quorum: Quorum::new(node(id, first_directory(id)), static_voters.clone()),
            directory: first_directory(id),
            static_voters,
            log: Log::formatted(control),
            checked: 0,
            election: None,
            dead_until: Some(Mono::ZERO),
            crash_at: Mono::NEVER,
            fetch_at: Mono::ZERO,
            append_at: Mono::ZERO,
            sync_at: Mono::NEVER,
            snapshot_at: Mono::NEVER,
            fetch: 0,
            copying: None,
        }
    }

    pub fn key(&self) -> ReplicaKey {
        ReplicaKey::new(self.quorum.local().key.id, self.directory)
    }

    pub fn is_alive(&self) -> bool {
        self.dead_until.is_none()
    }

    /// When this controller acts next without a message.
    pub fn next_at(&self) -> Mono {
        let by_role = match (self.dead_until, self.quorum.role()) {
            (Some(Mono::NEVER), _) => return Mono::NEVER,
            (Some(until), _) => return until.min(FAULTS_END),
            (None, Role::Leader { .. }) => self.append_at.min(self.sync_at),
            (None, Role::Follower { .. } | Role::Unattached { .. }) => self.fetch_at,
            (None, _) => Mono::NEVER,
        };
        by_role.min(self.quorum.next_deadline()).min(self.crash_at).min(self.snapshot_at)
    }

    /// Begins a new process.
    fn restart(&mut self, seed: u64) {
        let node = node(self.key().id, self.directory);
        let quorum = Quorum::new(node, self.static_voters.clone());
        self.quorum = quorum.with_timeouts(Timeouts::default(), seed).joining();
        (self.dead_until, self.copying) = (None, None);
    }

    fn replace_disk(&mut self, directory: Uuid) {
        self.directory = directory;
        let is_static = !self.static_voters.is_empty();
        self.log = Log::formatted(if is_static { Vec::new() } else { bootstrap(&VoterSet::default()) });
        (self.checked, self.election) = (0, None);
    }
}

impl World {
    /// Starts the process of a controller as a node does: it loads the snapshots, then the log after the newest one.
    pub fn start(&mut self, id: i32) {
        let seed = self.rng.next_u64();
        let (crash_at, snapshot_at) = (self.within(2 * self.ms_per_crash), self.within(self.ms_per_snapshot));
        let controller = self.controller(id);
        controller.log.recover();
        controller.restart(seed);
        (controller.crash_at, controller.snapshot_at) = (crash_at, snapshot_at);
        let mut from = controller.log.first();
        for (snapshot_id, snapshot) in controller.log.snapshots_to_load() {
            from = from.max(snapshot_id.offset as usize);
            for record in snapshot.control.clone() {
                self.step(id, Event::Loaded { offset: snapshot_id.offset - 1, record });
            }
        }
        self.check_voters(id, from);
        let controller = self.controller(id);
        let (end, newest) = (controller.log.end(), controller.log.newest_snapshot());
        assert!(newest.is_none_or(|newest| end.epoch >= newest.epoch), "{end:?} follows {newest:?}");
        controller.checked = from;
        controller.quorum = controller.quorum.clone().with_committed_end(from as i64);
        let (election, log_end) = (controller.election.clone(), controller.log.end());
        for (offset, record) in (from as i64..).zip(controller.log.from(from).to_vec()) {
            if let Some(record) = self.control.get(&record.1).cloned() {
                self.step(id, Event::Loaded { offset, record });
            }
        }
        self.step(id, Event::Start { election, log_end });
    }

    /// A controller ends. Sometimes its disk is lost too, unless another one is already missing: then committed records
    /// could be lost.
    pub fn crash(&mut self, id: i32) {
        let pause = self.rng.below(5_000_000) >> self.rng.below(6);
        self.controller(id).dead_until = Some(Mono(self.now.0 + pause));
        self.refuse_connections(id);
        let voters = self.controllers[id as usize - 1].quorum.voters();
        let is_known = self.controllers.iter().all(|controller| controller.quorum.voters() == voters);
        let is_known = is_known && self.controllers.iter().all(|it| !it.quorum.has_amnesia());
        if self.lost.is_none() && voters.len() >= 3 && is_known && self.rng.below(4) == 0 {
            self.lost = Some(id);
            let mut directory = [0; 16];
            directory[..8].copy_from_slice(&self.rng.next_u64().to_be_bytes());
            self.controller(id).replace_disk(Uuid(directory));
            // No connection outlasts the process.
            self.network.retain(|_, (_, to, _)| *to != id);
            self.marks.lost_disks += 1;
            self.marks.lost_static_disks += u64::from(self.committed.kraft_version() < KRAFT_VERSION_1);
        }
    }

    /// Writes a snapshot at the high watermark, as a node does with its published image. Sometimes the records before it
    /// are deleted.
    pub fn write_snapshot(&mut self, id: i32) {
        let (snapshot_at, cleans) = (self.within(self.ms_per_snapshot), self.rng.below(2) == 0);
        let controller = &mut self.controllers[id as usize - 1];
        controller.snapshot_at = snapshot_at;
        let Some(end) = controller.quorum.high_watermark() else { return };
        let (version, voters) = controller.quorum.at_snapshot(end);
        let head = snapshot::head(0, version, voters);
        if controller.log.write_snapshot(end as usize, head).is_some() {
            self.marks.written += 1;
            self.check_snapshot(id);
        }
        if cleans {
            self.controllers[id as usize - 1].log.clean(&mut self.rng);
        }
    }

    /// A time that the seed chooses, before the end of the faults or never.
    pub fn within(&mut self, max_ms: u64) -> Mono {
        let at = Mono(self.now.0 + self.rng.below(1_000 * max_ms));
        if at < FAULTS_END { at } else { Mono::NEVER }
    }
}
