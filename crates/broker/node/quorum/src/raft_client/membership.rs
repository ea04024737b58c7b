//! Changes of the quorum's voters, and of `kraft.version`, by the leader (KIP-853).

use klamm_base::{Mono, Now};
use klamm_metadata::ApiError;
use klamm_node_host::waiting::gather::Wakes;
use klamm_raft::{Action, ReplicaKey, VoterChange, VoterChangeFault};

use super::{RaftClient, State};

impl RaftClient {
    /// Whether this leader can change the voters now.
    ///
    /// # Errors
    /// The refusal, with Kafka's message.
    pub fn check_change(&self, change: &VoterChange) -> Result<(), ApiError> {
        self.state.lock().quorum.check_change(change).map(drop).map_err(refusal)
    }

    /// Whether this leader can remove a voter, if only those count that have fetched at or after `since`.
    ///
    /// # Errors
    /// The refusal, which tells the caller whether waiting can help.
    pub fn check_removal(&self, voter: ReplicaKey, since: Mono) -> Result<(), VoterChangeFault> {
        self.state.lock().quorum.check_removal(voter, since)
    }

    /// Whether another node is a voter and runs, as far as this leader can tell.
    pub fn is_running_voter(&self, id: i32, now: Mono) -> bool {
        self.state.lock().quorum.is_running_voter(id, now)
    }

    /// Whether this leader has received a fetch of a voter at or after `since`.
    pub fn has_fetched_since(&self, id: i32, since: Mono) -> bool {
        self.state.lock().quorum.has_fetched_since(id, since)
    }

    /// Answers the fetches that wait for records, so that each running replica sends its next one at once.
    pub fn answer_waiting_fetches(&self) {
        let mut wakes = Wakes::default();
        self.state.lock().waiting_fetches.drain(..).for_each(|gather| gather.interrupt(&mut wakes));
        wakes.wake_all();
    }

    /// Appends the voters after a change. The response waits for the commit.
    ///
    /// # Errors
    /// The refusal; NOT_LEADER_OR_FOLLOWER when this node does not lead `epoch`; KAFKA_STORAGE_ERROR from the disk.
    pub fn change_voters(&self, epoch: i32, change: &VoterChange, now: Now) -> Result<(), ApiError> {
        self.decide(epoch, now, |state| state.quorum.change_voters(change, now.mono))
    }

    /// Whether the voters support a higher `kraft.version`.
    ///
    /// # Errors
    /// The refusal, with Kafka's message.
    pub fn check_kraft_version(&self, version: i16) -> Result<(), ApiError> {
        self.state.lock().quorum.check_kraft_version(version).map_err(refusal)
    }

    /// Appends the control records that finalize a higher `kraft.version`.
    ///
    /// # Errors
    /// As for [`RaftClient::change_voters`].
    pub fn raise_kraft_version(&self, epoch: i32, version: i16, now: Now) -> Result<(), ApiError> {
        self.decide(epoch, now, |state| state.quorum.raise_kraft_version(version, now.mono))
    }

    fn decide(
        &self,
        epoch: i32,
        now: Now,
        decide: impl FnOnce(&mut State) -> Result<Vec<Action>, VoterChangeFault>,
    ) -> Result<(), ApiError> {
        self.change(|state| {
            state.check_active(epoch).map_err(ApiError::bare)?;
            let actions = decide(state).map_err(refusal)?;
            state.carry_out(actions, now).map_err(|fault| ApiError::bare(self.failed(state, fault)))
        })?;
        // Other voters, other deadlines.
        self.note_quorum_work();
        Ok(())
    }

    /// Whether a replica has had the whole log at some time of this epoch, and still copies it.
    pub fn is_caught_up(&self, replica: ReplicaKey, now: Now) -> bool {
        let state = self.state.lock();
        let known = state.observers.iter().find(|(key, _)| *key == replica);
        known.is_some_and(|(_, observer)| observer.last_caught_up_ms > 0 && observer.is_active(now.wall_ms))
    }

    /// Whether this controller is about to lead alone, and no recovery has replaced the quorum of an earlier epoch.
    pub fn would_lead_beside(&self, leader_id: i32, other_epoch: i32) -> bool {
        let quorum = &self.state.lock().quorum;
        // The leader that this controller has followed may just have removed itself, and not have resigned yet.
        let is_predecessor = quorum.former_leader() == Some(leader_id);
        quorum.waits_to_lead_alone()
            && !is_predecessor
            && !klamm_raft::is_recovery_between(other_epoch, quorum.epoch())
    }

    /// Whether this controller has a vote; true without the controller role.
    pub fn has_vote(&self) -> bool {
        let state = self.state.lock();
        !state.quorum.is_controller() || state.quorum.is_voter()
    }
}

fn refusal(fault: VoterChangeFault) -> ApiError {
    ApiError::new(fault.error(), fault.to_string())
}
