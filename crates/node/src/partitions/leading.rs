//! A partition that other brokers copy (Kafka: `Partition.updateFollowerFetchState`, `maybeShrinkIsr`).

use klamm_base::ErrorCode;
use klamm_replica::{FollowerFetch, IsrContext, IsrDecision, IsrProposal, LeaderChange};

use super::Partition;
use super::partition::{State, acknowledge, tell};
use crate::waiting::gather::Wakes;

impl Partition {
    /// Takes note of a follower's fetch, which the leader has read for. Not called again when the request has waited and
    /// reads again.
    ///
    /// # Errors
    /// The partition's response to the fetch.
    pub fn follower_fetched(
        &self,
        fetch: &FollowerFetch,
        context: &IsrContext<'_>,
        wakes: &mut Wakes,
    ) -> Result<LeaderChange, ErrorCode> {
        let mut state = self.lock();
        let change = state.replica.follower_fetched(fetch, context)?;
        state.tell_change(&change, wakes);
        Ok(change)
    }

    /// Looks for followers that have fallen behind.
    pub fn check_isr(&self, context: &IsrContext<'_>, wakes: &mut Wakes) -> LeaderChange {
        let mut state = self.lock();
        let log_end = state.log.ends().written.offset;
        let change = state.replica.check_isr(log_end, context);
        state.tell_change(&change, wakes);
        change
    }

    /// Whether appends cannot end, because the log directory is stalled.
    pub fn is_stalled(&self) -> bool {
        self.directory.is_stalled() && self.directory.stalls(acknowledge(&self.config()))
    }

    /// Answers all waiting appends with REQUEST_TIMED_OUT.
    pub fn time_out_appends(&self, wakes: &mut Wakes) {
        self.lock().replica.time_out_appends(|released| tell(released, wakes));
    }

    /// Whether a broker is in the ISR of this leader.
    pub fn is_in_sync(&self, broker: i32) -> bool {
        self.lock().replica.leader(-1).is_ok_and(|leader| leader.isr().committed().contains(&broker))
    }

    /// Number of members of the ISR; 0 while this broker does not lead.
    pub fn isr_len(&self) -> usize {
        self.lock().replica.leader(-1).map_or(0, |leader| leader.isr().committed().len())
    }

    /// The controller's response to a proposal.
    pub fn isr_answered(
        &self,
        proposal: &IsrProposal,
        response: Result<IsrDecision, ErrorCode>,
        wakes: &mut Wakes,
    ) -> LeaderChange {
        let mut state = self.lock();
        let change = state.replica.isr_answered(proposal, response);
        state.tell_change(&change, wakes);
        change
    }
}

impl State {
    fn tell_change(&mut self, change: &LeaderChange, wakes: &mut Wakes) {
        if change.has_moved {
            self.tell_readers(wakes);
        }
    }
}
