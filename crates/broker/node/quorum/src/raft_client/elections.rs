//! This node's part in elections: votes for others, and requests to the other voters.

use std::sync::atomic::Ordering;

use klamm_base::{ErrorCode, Now};
use klamm_node_data::partitions::Claim;
use klamm_node_host::fault::LoadFault;
use klamm_node_host::waiting::gather::Wakes;
use klamm_raft::{Event, RaftLog, ReplicaKey, ToControllers, VoteRequest, VoterNode, VoterWait};

use super::RaftClient;

impl RaftClient {
    /// Decides about a vote, which is on the disk before the response leaves. `registered` are the controllers in the
    /// candidate's metadata.
    ///
    /// # Errors
    /// FENCED_LEADER_EPOCH; KAFKA_STORAGE_ERROR from the disk.
    pub fn vote(&self, request: &VoteRequest, registered: &[i32], now: Now) -> Result<bool, ErrorCode> {
        let response = self.change(|state| {
            let end = state.end();
            state.quorum.hear_registered(request.candidate.id, registered);
            let (actions, response) = state.quorum.vote(request, end, now.mono);
            state.carry_out(actions, now).map_err(|fault| self.failed(state, fault))?;
            response
        });
        // The epoch may have changed.
        self.note_quorum_work();
        response
    }

    /// Whether [`RaftClient::quorum_turn`] has something to do. One atomic read.
    #[inline]
    pub fn has_quorum_work(&self) -> bool {
        self.has_quorum_work.load(Ordering::Acquire)
    }

    pub fn note_quorum_work(&self) {
        self.has_quorum_work.store(true, Ordering::Release);
    }

    /// Responses of other voters.
    pub fn answered(&self, events: impl IntoIterator<Item = Event>) {
        self.state.lock().answers.extend(events);
        self.note_quorum_work();
    }

    /// Passes answers and the time to the quorum. `None` when nothing is due, otherwise the requests to the other voters.
    ///
    /// # Errors
    /// The disk has failed.
    pub fn quorum_turn(&self, now: Now) -> Result<Option<Vec<ToControllers>>, LoadFault> {
        if !self.has_quorum_work.swap(false, Ordering::AcqRel) {
            return Ok(None);
        }
        let mut wakes = Wakes::default();
        let to_controllers = self.change(|state| {
            if let Some(fault) = state.fault.take() {
                return Err(fault);
            }
            for event in std::mem::take(&mut state.answers).into_iter().chain([Event::Tick]) {
                state.step(event, now)?;
            }
            if !state.quorum.is_leader() {
                // Their replicas must look for another leader.
                state.waiting_fetches.drain(..).for_each(|gather| gather.interrupt(&mut wakes));
            }
            Ok(std::mem::take(&mut state.to_controllers))
        });
        wakes.wake_all();
        to_controllers.map(Some)
    }

    /// Why this voter cannot take part in elections, once for each reason.
    pub fn new_voter_wait(&self) -> Option<VoterWait> {
        let mut state = self.state.lock();
        let wait = state.quorum.voter_wait().filter(|wait| state.reported_wait.as_ref() != Some(wait))?;
        state.reported_wait = Some(wait.clone());
        Some(wait)
    }

    /// The voters except this node.
    pub fn other_voters(&self) -> Vec<VoterNode> {
        let state = self.state.lock();
        let own = state.quorum.local().key.id;
        state.quorum.voters().voters().filter(|voter| voter.key.id != own).cloned().collect()
    }

    /// Whether no records may be appended for lack of space. A node ends when its metadata log cannot be written, and
    /// another voter takes over; the only one waits instead.
    pub fn waits_for_space(&self) -> bool {
        !self.directory().space.has_room(0, Claim::Metadata) && self.other_voters().is_empty()
    }

    /// This replica, as it names itself to others.
    pub fn replica(&self) -> ReplicaKey {
        self.state.lock().quorum.local().key
    }

    /// Whether this node copies the log now, or looks for the leader: it neither leads nor stands for an election.
    pub fn copies(&self) -> bool {
        self.state.lock().quorum.copies()
    }

    /// Whether the files have all records of the log.
    pub fn is_written(&self) -> bool {
        let state = self.state.lock();
        state.log.written_end() >= state.quorum.log_end()
    }

    /// Whether the disk has all records of the log.
    pub fn is_synced(&self) -> bool {
        let state = self.state.lock();
        state.log.durable_end() >= state.quorum.log_end()
    }
}
