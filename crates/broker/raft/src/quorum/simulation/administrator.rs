//! An administrator removes voters, one after the other. Each asks for its vote again. With static voters, the administrator
//! first raises `kraft.version`.
//!
//! ```text
//! RemoveRaftVoter ─► the leader appends the voters ─► it has committed them ─► response
//!   └─► no response: the request is repeated. VOTER_NOT_FOUND confirms the removal
//! ```

use klamm_base::Mono;
use klamm_base::rng::Rng;

use super::{FAULTS_END, NODES, World};
use crate::{KRAFT_VERSION_0, KRAFT_VERSION_1, ReplicaKey, VoterChange, VoterChangeFault, VoterNode};

/// Maximum time in milliseconds until a request is repeated.
const RETRY_MAX_MS: u64 = 300;

/// Time before which `kraft.version` is not raised.
const RAISE_FROM: Mono = Mono(25_000_000);

/// A removal that no response has confirmed yet.
#[derive(Clone, Copy)]
pub struct Removal {
    voter: ReplicaKey,
    pub retry_at: Mono,
    /// Leader, its epoch, and the offset of the voters that its response waits for.
    waits: Option<(i32, i32, i64)>,
}

impl World {
    pub fn leader(&self) -> Option<i32> {
        let mut alive = self.controllers.iter().filter(|controller| controller.is_alive());
        alive.find(|controller| controller.quorum.is_leader()).map(|controller| controller.key().id)
    }

    /// Sends the request for the removal that is under way, or for a new one.
    pub fn administer(&mut self) {
        let removal = self.removal.take().or_else(|| self.choose_removal());
        removal.into_iter().for_each(|removal| self.remove_voter(removal));
    }

    /// Chooses any voter, unless a controller lacks its disk.
    fn choose_removal(&mut self) -> Option<Removal> {
        self.removal_at = self.within(2 * self.ms_per_removal);
        let id = 1 + self.rng.below(NODES as u64) as i32;
        let leader = self.leader().filter(|_| self.lost.is_none())?;
        if self.controller(leader).quorum.kraft_version() == KRAFT_VERSION_0 {
            // Static voters lose their disks meanwhile.
            if self.now >= RAISE_FROM {
                self.raise_kraft_version(leader);
            }
            return None;
        }
        let voter = self.controller(leader).quorum.voters().get(id)?.key;
        Some(Removal { voter, retry_at: Mono::ZERO, waits: None })
    }

    /// The leader refuses this until all voters have sent it their versions.
    fn raise_kraft_version(&mut self, leader: i32) {
        let (now, quorum) = (self.now, &mut self.controller(leader).quorum);
        if quorum.high_watermark().is_some()
            && let Ok(actions) = quorum.raise_kraft_version(KRAFT_VERSION_1, now)
        {
            self.marks.raised += 1;
            self.carry_out(leader, actions);
        }
    }

    fn remove_voter(&mut self, mut removal: Removal) {
        removal.retry_at = Mono(self.now.0 + 1_000 * self.rng.below(RETRY_MAX_MS) + 1_000);
        let Some(leader) = self.leader() else { return self.removal = Some(removal) };
        let quorum = &self.controllers[leader as usize - 1].quorum;
        let voters = quorum.voters();
        // The others must be able to elect a leader.
        if voters.is_voter(&removal.voter) && (self.lost.is_some() || voters.len() <= 2) {
            return;
        }
        let (epoch, offset) = (quorum.epoch(), quorum.log_end());
        match self.change_voters(leader, &VoterChange::Remove(removal.voter)) {
            Ok(()) => removal.waits = Some((leader, epoch, offset)),
            Err(VoterChangeFault::NotFound { .. }) => return self.removed(leader, removal),
            Err(_) => {}
        }
        self.removal = Some(removal);
    }

    /// A leader has committed the records before `end`: it responds if the removal is among them.
    pub fn respond_to_administrator(&mut self, id: i32, end: i64) {
        let epoch = self.controller(id).quorum.epoch();
        let is_answered = |removal: &mut Removal| {
            let waits = removal.waits;
            waits.is_some_and(|(leader, of, offset)| (leader, of) == (id, epoch) && offset < end)
        };
        if let Some(removal) = self.removal.take_if(is_answered) {
            self.removed(id, removal);
        }
    }

    /// A confirmed removal is committed.
    fn removed(&mut self, leader: i32, removal: Removal) {
        let committed = self.controller(leader).quorum.high_watermark().unwrap_or(0);
        let voters = self.committed.voters_before(committed);
        assert!(!voters.is_voter(&removal.voter), "{} is removed, but has a vote", removal.voter);
        self.marks.removals += 1;
    }

    /// An administrator changes the voters, or a controller asks for it.
    pub fn change_voters(&mut self, leader: i32, change: &VoterChange) -> Result<(), VoterChangeFault> {
        let now = self.now;
        let actions = self.controller(leader).quorum.change_voters(change, now)?;
        self.marks.changes += 1;
        self.carry_out(leader, actions);
        // While a change is not committed, faults are the most dangerous.
        if now < FAULTS_END && self.rng.below(4) == 0 {
            self.split_network();
        }
        Ok(())
    }

    /// A leader adds a voter only when that has nearly all records.
    pub fn is_late(&self, leader: i32, node: &VoterNode) -> bool {
        let end = |id: i32| self.controllers[id as usize - 1].log.end_offset();
        end(node.key.id) + 50 < end(leader)
    }
}
