//! Whether the quorum of controllers can do without the nodes whose brokers are decommissioned.

use std::collections::BTreeSet;

use klamm_client_core::Cluster;

use super::survey::{Controller, is_cordoned};
use crate::cluster::quorum::{self, QuorumReplica, QuorumReplicaState};
use crate::cluster::{directories, nodes};
use crate::{Fault, FaultKind, Result};

const REMOVE: &str = "remove the node from the voters with `kafka-metadata-quorum remove-controller`. With controller.quorum.voters, that needs `kafka-features upgrade --feature kraft.version=1` first";

/// The voters, and what keeps some of them from counting.
pub(super) struct Majority {
    voters: Vec<QuorumReplica>,
    /// All of these nodes may be stopped for good.
    leaving: BTreeSet<i32>,
    /// The controller fences the broker of a dead node some seconds before its voter counts as silent.
    fenced: BTreeSet<i32>,
}

impl Majority {
    /// `brokers` leave in addition to those that are decommissioned already.
    pub async fn load(cluster: &Cluster, controller: &Controller, brokers: &[i32]) -> Result<Majority> {
        let described = quorum::describe(cluster).await;
        let voters =
            described.map_err(|fault| fault.context("cannot check the quorum of controllers"))?.voters;
        let mut leaving: BTreeSet<i32> =
            controller.state.decommission.keys().chain(brokers).copied().collect();
        let mut fenced = BTreeSet::new();
        let has_leaving_voter = voters.iter().any(|voter| leaving.contains(&voter.id));
        let registered = nodes::registered(cluster).await?.nodes;
        for node in registered.iter().filter(|node| voters.iter().any(|voter| voter.id == node.id)) {
            // Kafka's controller has no list. The cordon is all that an earlier decommissioning has left.
            let may_be_leaving = !controller.reported.is_supported && !leaving.contains(&node.id);
            if node.is_fenced {
                fenced.insert(node.id);
            } else if has_leaving_voter
                && may_be_leaving
                && is_cordoned(&directories::describe(cluster, node.id).await?)
            {
                leaving.insert(node.id);
            }
        }
        Ok(Majority { voters, leaving, fenced })
    }

    pub fn is_voter(&self, id: i32) -> bool {
        self.voters.iter().any(|voter| voter.id == id)
    }

    /// Why this node has to keep running, if the other voters are too few.
    pub fn objection(&self, id: i32) -> Option<Fault> {
        let own = self.voters.iter().find(|voter| voter.id == id)?;
        let needed = self.voters.len() / 2 + 1;
        let staying = self.voters.iter().filter(|voter| self.absence(voter).is_none()).count();
        // A node that is down takes nothing away. But to a new leader, all voters are silent until they have fetched.
        let is_silent = |voter: &QuorumReplica| voter.state == QuorumReplicaState::Silent;
        let fetching = self.voters.iter().filter(|voter| !is_silent(voter)).count();
        let is_down = is_silent(own) && fetching >= needed;
        if staying >= needed || is_down {
            return None;
        }
        let others = || self.voters.iter().filter(|voter| voter.id != id);
        let absent =
            others().filter_map(|voter| Some(format!("; node {} {}", voter.id, self.absence(voter)?)));
        let message = format!(
            "node {id} is also a controller, and the quorum would lose its majority without it: {staying} of {} voters would be left, and {needed} are needed{}",
            self.voters.len(),
            absent.collect::<String>()
        );
        let may_return = others().filter(|voter| !self.leaving.contains(&voter.id)).count();
        let remedy = if may_return >= needed {
            "Start the controllers that are down, and wait until `klamm cluster quorum` shows them in sync."
                .to_owned()
        } else if self.voters.len() == 1 {
            format!("Add another controller, and then {REMOVE}.")
        } else {
            format!("Keep enough controllers, or {REMOVE}.")
        };
        Some(Fault::new(FaultKind::Conflict, message).with_remedy(remedy))
    }

    /// Why a voter cannot be counted on.
    fn absence(&self, voter: &QuorumReplica) -> Option<&'static str> {
        match voter.state {
            QuorumReplicaState::Silent => Some("is down"),
            _ if self.leaving.contains(&voter.id) => Some("is decommissioned too"),
            _ if self.fenced.contains(&voter.id) => Some("is down, or its broker is fenced"),
            QuorumReplicaState::Lagging => Some("lags behind"),
            QuorumReplicaState::Leader | QuorumReplicaState::InSync => None,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::QuorumReplicaState::{InSync, Lagging, Leader, Silent};
    use super::*;

    /// Voters from 1 on.
    fn majority(states: &[QuorumReplicaState], leaving: &[i32]) -> Majority {
        let voter = |(id, &state)| QuorumReplica { id, state, ..QuorumReplica::default() };
        let voters = (1..).zip(states).map(voter).collect();
        Majority { voters, leaving: leaving.iter().copied().collect(), fenced: BTreeSet::new() }
    }

    fn safe_to_stop(states: &[QuorumReplicaState], leaving: &[i32]) -> Vec<i32> {
        let majority = majority(states, leaving);
        leaving.iter().copied().filter(|id| majority.objection(*id).is_none()).collect()
    }

    #[test]
    fn a_majority_of_the_voters_must_stay_in_sync() {
        assert_eq!(safe_to_stop(&[Leader, InSync, InSync], &[1, 4]), [1, 4]);
        assert_eq!(safe_to_stop(&[Leader, InSync, InSync], &[1, 2, 4]), [4]);
        assert_eq!(safe_to_stop(&[Leader, InSync, Silent], &[1, 4]), [4]);
        assert_eq!(safe_to_stop(&[Leader, InSync, Lagging], &[1, 4]), [4]);
        assert_eq!(safe_to_stop(&[Leader, InSync, InSync, InSync], &[1, 2, 5]), [5]);
        assert_eq!(safe_to_stop(&[Leader, InSync, InSync, InSync, Silent], &[2]), [2]);
        assert_eq!(safe_to_stop(&[Leader], &[1, 2]), [2]);
    }

    #[test]
    fn a_voter_that_is_down_may_leave_unless_the_leader_is_new() {
        assert_eq!(safe_to_stop(&[Leader, InSync, Silent], &[2, 3]), [3]);
        assert_eq!(safe_to_stop(&[Leader, Silent, Silent], &[2, 3, 4]), [4]);
    }

    #[test]
    fn the_objection_names_the_absent_voters_and_the_remedy() {
        let just_died =
            Majority { fenced: [3].into_iter().collect(), ..majority(&[Leader, InSync, InSync], &[1]) };
        let fault = just_died.objection(1).expect("two voters are absent");
        assert!(
            fault.message.ends_with("2 are needed; node 3 is down, or its broker is fenced"),
            "{fault:?}"
        );
        assert!(fault.remedy.is_some_and(|remedy| remedy.starts_with("Start the controllers")));
        let fault = majority(&[Leader, InSync, InSync], &[1, 2]).objection(1).expect("two voters leave");
        assert!(fault.message.ends_with("node 2 is decommissioned too"), "{fault:?}");
        assert!(fault.remedy.is_some_and(|remedy| remedy.contains("remove-controller")));
    }
}
