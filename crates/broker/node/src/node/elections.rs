//! Elections of the quorum's leader.

use klamm_base::Now;
use klamm_node_host::events::MetadataEvent;
use klamm_node_host::fault::NodeFault;
use klamm_raft::Event;

use super::Node;

impl Node {
    /// Passes votes and time-outs to the quorum; false when nothing is due. Blocks on the disk.
    pub(super) fn quorum_turn(&self, now: Now) -> bool {
        let messages = match self.broker.metadata.raft.quorum_turn(now) {
            Ok(None) => return false,
            Ok(Some(messages)) => messages,
            Err(fault) => {
                self.fault.get_or_init(|| NodeFault::Metadata(fault.into()));
                return true;
            }
        };
        self.broker.metadata.send_to_controllers(messages);
        if let Some(wait) = self.broker.metadata.raft.new_voter_wait() {
            self.broker.common.log(MetadataEvent::VoterWaits(wait));
        }
        if let Err(fault) = self.follow_metadata_log(now) {
            self.fault.get_or_init(|| fault);
        }
        self.broker.metadata.update_controllers();
        self.follow_leader(now);
        self.metadata_fetch_turn(now);
        self.note_next_chore();
        true
    }

    /// The next request for the log goes to the leader that the quorum knows.
    fn follow_leader(&self, now: Now) {
        let leader = self.broker.metadata.raft.leader();
        if leader.id < 0 {
            return;
        }
        let is_own = leader.id == self.broker.common.node_id;
        let announced = self.broker.metadata.fetcher.lock().announced(leader.epoch);
        let address = announced.or_else(|| self.broker.metadata.address_of(&leader.endpoints));
        let address = address.filter(|_| !is_own);
        if (is_own || address.is_some()) && self.broker.metadata.fetcher.lock().follow(address, now.mono) {
            self.heartbeat_at_once();
        }
    }

    /// Ends the leadership of the quorum before this node stops, so that the other voters elect the next leader at once. The
    /// host waits until [`Node::has_resigned`].
    pub fn resign(&self, now: Now) {
        if self.broker.metadata.raft.other_voters().is_empty() {
            return;
        }
        if let Err(fault) = self.broker.metadata.raft.step(Event::Shutdown, now) {
            self.fault.get_or_init(|| NodeFault::Metadata(fault.into()));
        }
        self.broker.metadata.raft.note_quorum_work();
        self.quorum_turn(now);
    }

    /// Whether all other voters know that this node no longer leads.
    pub fn has_resigned(&self) -> bool {
        self.broker.metadata.has_resigned()
    }
}
