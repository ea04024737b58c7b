//! Runs in which an administrator changes the voters of the quorum, and controllers lose their disks.
//!
//! ```text
//! a controller loses its disk ─► it starts with an empty one and a new directory id
//!   ─► RemoveRaftVoter with the old directory id ─► AddRaftVoter with the new one
//! ```
//! The budget is M3 with lost disks: at any time, few enough voters lack their disks that the others can elect a leader,
//! whether the change that is under way is committed or not. A voter that is being removed does not count.
//! Neither does one that has never had the log: it cannot tell that from the loss of a disk with acknowledged records.

use klamm_base::rng::{Rng, SeededRng, random_uuid};
use klamm_base::{ErrorCode, Mono};
use klamm_metadata::bootstrap::FormatQuorum;
use klamm_node::{PeerResponse, QuorumView};
use klamm_raft::{VoterChange, VoterNode, VoterSet};
use klamm_wire::{AddRaftVoterResponse, RemoveRaftVoterResponse, UpdateRaftVoterResponse};

use super::Cluster;
use super::network::Caller;
use super::requests::{self, read, send};
use crate::machine::Machine;

const CONTROLLERS: i32 = 4;
const EVENTS_PER_FAULT_MIN: u64 = 50;
/// The administrator adds voters while there are fewer. This is also their number at the start.
const VOTERS_MIN: usize = 3;
/// Maximum time in milliseconds between two changes.
const PAUSE_MAX_MS: u64 = 2_000;
const RETRY_MS: i64 = 100;

/// Pursues one change at a time until a response confirms it.
pub struct Administrator {
    /// The voters after all confirmed changes.
    voters: VoterSet,
    change: Option<VoterChange>,
    /// When the administrator acts again; not while a request is in flight.
    next: Mono,
    is_in_flight: bool,
    last_error: ErrorCode,
}

impl Administrator {
    /// The voters if the change that is under way is committed.
    fn next_voters(&self) -> VoterSet {
        let next = match &self.change {
            Some(VoterChange::Add(node)) => Some(self.voters.with(node)),
            Some(VoterChange::Remove(replica)) => self.voters.without(replica),
            Some(VoterChange::Update(_)) | None => None,
        };
        next.unwrap_or_else(|| self.voters.clone())
    }

    /// Describes the state, for the message about a change that is never confirmed.
    pub fn state(&self) -> String {
        let voters = self.voters.voters().map(|voter| voter.key).collect::<Vec<_>>();
        format!("{:?}: {}, voters {voters:?}", self.change, self.last_error)
    }

    /// Applies a response. Some errors say that an earlier attempt without a response was successful.
    fn answered(&mut self, response: PeerResponse) {
        self.is_in_flight = false;
        let error = match (&self.change, response) {
            (_, Err(_)) => ErrorCode::NetworkException.code(),
            (Some(VoterChange::Add(_)), Ok((body, version))) => {
                read::<AddRaftVoterResponse>(body, version).error_code
            }
            (Some(VoterChange::Remove(_)), Ok((body, version))) => {
                read::<RemoveRaftVoterResponse>(body, version).error_code
            }
            (_, Ok((body, version))) => read::<UpdateRaftVoterResponse>(body, version).error_code,
        };
        self.last_error = ErrorCode::from_code(error);
        if matches!(self.last_error, ErrorCode::None | ErrorCode::DuplicateVoter | ErrorCode::VoterNotFound) {
            self.voters = self.next_voters();
            self.change = None;
        }
    }
}

impl Cluster {
    /// A cluster with its voters in the metadata log. One of the controllers has no vote yet.
    pub(super) fn with_voter_changes(seed: u64, is_shown: bool) -> Cluster {
        let mut rng = SeededRng::new(seed);
        let brokers = 1 + rng.below(2) as i32;
        let mut cluster = Cluster::with_nodes(CONTROLLERS, brokers, rng, is_shown);
        let voters = VoterSet::new(cluster.machines.values().take(VOTERS_MIN).map(|it| it.as_voter()));
        for machine in cluster.machines.values_mut() {
            machine.use_bootstrap_servers(CONTROLLERS);
            // Faults begin at once, so most of a run would be over before all voters have met.
            machine.settings.quorum.founding_wait_ms = 0;
            let key = machine.as_voter().key;
            if machine.is_controller() {
                let known = if voters.is_voter(&key) { voters.clone() } else { VoterSet::default() };
                machine.replace_disk(key.directory_id_or_zero(), FormatQuorum::Dynamic(known));
            }
        }
        cluster.events_per_fault = EVENTS_PER_FAULT_MIN + cluster.rng.below(400);
        let next = cluster.now.mono;
        let last_error = ErrorCode::None;
        cluster.administrator =
            Some(Administrator { voters, change: None, next, is_in_flight: false, last_error });
        cluster
    }

    /// When the administrator acts next.
    pub(super) fn next_administration(&self) -> Mono {
        match &self.administrator {
            None => Mono::NEVER,
            Some(it) if it.is_in_flight || (self.is_ending && self.has_all_voters()) => Mono::NEVER,
            Some(it) => it.next,
        }
    }

    /// Whether no change is under way, and there are enough voters with their disks.
    fn has_all_voters(&self) -> bool {
        self.administrator.as_ref().is_none_or(|it| {
            it.change.is_none()
                && it.voters.len() >= VOTERS_MIN
                && it.voters.voters().all(|voter| self.has_disk(voter))
        })
    }

    fn has_disk(&self, voter: &VoterNode) -> bool {
        self.machines[&voter.key.id].as_voter().key == voter.key
    }

    /// Sends the next request for the change that is under way, or for a new one.
    pub(super) fn administer(&mut self) {
        let Some(mut administrator) = self.administrator.take() else { return };
        // A controller that has lost its disk meanwhile can no longer be added. Its vote may be in the log already.
        if let Some(VoterChange::Add(node)) = administrator.change.clone()
            && !self.has_disk(&node)
        {
            administrator.voters = administrator.next_voters();
            administrator.change = Some(VoterChange::Remove(node.key));
        }
        if administrator.change.is_none() {
            administrator.change = self.choose_change(&administrator.voters);
        }
        match &administrator.change {
            Some(change) => {
                self.send_change(change);
                administrator.is_in_flight = true;
            }
            None => administrator.next = self.now.mono.plus_ms(RETRY_MS),
        }
        self.administrator = Some(administrator);
    }

    fn choose_change(&mut self, voters: &VoterSet) -> Option<VoterChange> {
        if let Some(lost) = voters.voters().find(|voter| !self.has_disk(voter)) {
            return Some(VoterChange::Remove(lost.key));
        }
        let controllers = self.machines.values().filter(|machine| machine.is_controller());
        let (members, others): (Vec<VoterNode>, Vec<VoterNode>) =
            controllers.map(Machine::as_voter).partition(|node| voters.is_voter(&node.key));
        let mut any = |nodes: &[VoterNode]| nodes[self.rng.below(nodes.len() as u64) as usize].clone();
        if voters.len() < VOTERS_MIN {
            return Some(VoterChange::Add(any(&others)));
        }
        if self.is_ending {
            return None;
        }
        let mut node = any(&members);
        Some(match self.rng.below(3) {
            0 if !others.is_empty() => VoterChange::Add(others[0].clone()),
            1 => VoterChange::Remove(node.key),
            _ => {
                // The voter notices it, and asks the leader to write its own port again.
                node.listeners.values_mut().for_each(|endpoint| endpoint.port += 1);
                VoterChange::Update(node)
            }
        })
    }

    fn send_change(&mut self, change: &VoterChange) {
        let (epoch, leader) = self.elections.last();
        let is_known = leader >= 0 && self.rng.below(4) > 0;
        let to = if is_known { leader } else { self.any_controller() };
        self.note(&format!("the administrator asks node {to}: {change:?}"));
        let request = match change {
            VoterChange::Add(node) => send(to, 1, requests::add_voter(node)),
            VoterChange::Remove(replica) => send(to, 0, requests::remove_voter(*replica)),
            VoterChange::Update(node) => send(to, 0, requests::update_voter(node, epoch)),
        };
        self.send_for_client(Caller::Administrator, request);
    }

    pub(super) fn answer_administrator(&mut self, response: PeerResponse) {
        let pause_ms = self.rng.below(PAUSE_MAX_MS) as i64;
        let Some(administrator) = &mut self.administrator else { return };
        administrator.answered(response);
        let is_done = administrator.change.is_none();
        administrator.next = self.now.mono.plus_ms(if is_done { pause_ms } else { RETRY_MS });
        self.outcome.voter_changes += u32::from(is_done);
        let answer = format!("the administrator has a response: {}", administrator.last_error);
        self.note(&answer);
    }

    /// Whether a controller may lose its disk: see the module.
    pub(super) fn may_lose_disk(&self, id: i32) -> bool {
        let Some(administrator) = &self.administrator else { return false };
        let can_elect = |voters: &VoterSet| {
            let remains = |voter: &&VoterNode| {
                let is_being_removed = administrator.change == Some(VoterChange::Remove(voter.key));
                let node = self.machines[&voter.key.id].node();
                let has_log = node.is_some_and(|node| !node.quorum().has_amnesia);
                voter.key.id != id && !is_being_removed && self.has_disk(voter) && has_log
            };
            voters.voters().filter(remains).count() > voters.len() / 2
        };
        id <= self.controllers && can_elect(&administrator.voters) && can_elect(&administrator.next_voters())
    }

    pub(super) fn lose_disk(&mut self, id: i32) {
        self.note(&format!("node {id} loses its disk"));
        let directory_id = random_uuid(&mut self.rng);
        self.machine(id).replace_disk(directory_id, FormatQuorum::Dynamic(VoterSet::default()));
        self.outcome.lost_disks += 1;
        self.process_ended(id);
    }

    /// Checks that the leader of the last epoch has the voters after all confirmed changes (invariants 56 and 61).
    pub(super) fn check_voters(&self, quorum: &QuorumView) {
        let Some(administrator) = &self.administrator else { return };
        let leads = quorum.is_leader && quorum.epoch == self.elections.last().0;
        if leads && quorum.high_watermark.is_some() && administrator.change.is_none() {
            let found = quorum.voters.iter().map(|voter| voter.key);
            let is_equal = found.eq(administrator.voters.voters().map(|voter| voter.key));
            assert!(is_equal, "{:?} are confirmed, the leader has {quorum:?}", administrator.voters);
        }
    }

    /// Whether all controllers know the last voters, with their addresses. Only the next leader corrects that of the
    /// leader.
    pub(super) fn have_voters_settled(&self) -> bool {
        let Some(administrator) = &self.administrator else { return true };
        let is_settled = |machine: &Machine| {
            let Some(node) = machine.node() else { return false };
            let QuorumView { voters, leader_id, .. } = node.quorum();
            let is_right = |voter: &VoterNode| {
                voter.key.id == leader_id || *voter == self.machines[&voter.key.id].as_voter()
            };
            voters.len() == administrator.voters.len() && voters.iter().all(is_right)
        };
        self.has_all_voters() && self.machines.values().filter(|it| it.is_controller()).all(is_settled)
    }
}
