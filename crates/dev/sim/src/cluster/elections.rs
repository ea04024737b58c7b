//! The leaders of the quorum as the controllers know them (invariants 54 and 55).

use std::collections::BTreeMap;

use klamm_node::QuorumView;
use klamm_raft::ReplicaKey;

/// The leader of each epoch of the quorum, as controllers have reported it.
#[derive(Default)]
pub struct Elections {
    /// The leader of each epoch.
    leaders: BTreeMap<i32, ReplicaKey>,
    /// Last epoch that each replica has known. It is on the disk.
    epochs: BTreeMap<ReplicaKey, i32>,
}

impl Elections {
    /// The last epoch with a leader, and the leader; 0 and -1 before the first election.
    pub fn last(&self) -> (i32, i32) {
        self.leaders.last_key_value().map_or((0, -1), |(epoch, leader)| (*epoch, leader.id))
    }

    /// A controller has given up its metadata, and with it its epoch.
    pub fn forget(&mut self, own: ReplicaKey) {
        self.epochs.remove(&own);
    }

    /// Checks what a controller knows after an event. On a failing disk and during amnesia, the last epoch may be missing after a restart.
    pub fn check(&mut self, own: ReplicaKey, quorum: &QuorumView, is_disk_failing: bool) {
        let QuorumView { epoch, leader_id, is_leader, .. } = *quorum;
        let before = self.epochs.get(&own).copied().unwrap_or(0);
        assert!(before <= epoch, "{own} goes back from epoch {before} to epoch {epoch}");
        if !is_disk_failing && !quorum.has_amnesia {
            self.epochs.insert(own, epoch);
        }
        if is_leader {
            let leader = *self.leaders.entry(epoch).or_insert(own);
            assert!(leader == own, "epoch {epoch} has the leaders {leader} and {own}");
        } else if let Some(leader) = self.leaders.get(&epoch).filter(|_| leader_id >= 0) {
            assert!(leader.id == leader_id, "{own} follows node {leader_id} in epoch {epoch} of {leader}");
        }
    }
}
