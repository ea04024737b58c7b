//! The controllers that vote, and the nodes that copy their log.

use klamm_client_core::admin::quorum::{QuorumDescription, ReplicaState, describe_quorum};
use klamm_client_core::{Address, Cluster};
use schemars::JsonSchema;
use serde::Serialize;
use std::time::Duration;

use crate::brokers::ask;
use crate::{FaultKind, Result};

/// Maximum time for a response of the controller. Longer than for a broker, since a broker forwards the request.
pub(super) const TIME_LIMIT: Duration = Duration::from_secs(3);
/// Time without a fetch, or without catching up, after which a replica counts as silent or lagging. Replicas fetch
/// at least twice a second.
const BEHIND_MS: i64 = 5_000;

/// The quorum of controllers, as its leader sees it.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, JsonSchema)]
pub struct Quorum {
    /// The active controller.
    pub leader: i32,
    pub epoch: i32,
    /// Offset up to which the metadata log is committed.
    pub high_watermark: i64,
    pub voters: Vec<QuorumReplica>,
    /// Nodes that copy the log and do not vote.
    pub observers: Vec<QuorumReplica>,
}

/// A node's copy of the metadata log.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, JsonSchema)]
pub struct QuorumReplica {
    pub id: i32,
    /// Host and port of a voter's first listener.
    pub address: Option<String>,
    pub state: QuorumReplicaState,
    /// Number of records that it lacks; null if it has not fetched from this leader.
    pub lag: Option<i64>,
    /// Time since its last fetch.
    pub last_fetch_age_ms: Option<i64>,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum QuorumReplicaState {
    Leader,
    #[default]
    InSync,
    /// It fetches, but has not had all records for 5 seconds.
    Lagging,
    /// It has not fetched for 5 seconds, or never from this leader.
    Silent,
}

/// # Errors
/// No controller responds, or the user may not describe the cluster.
pub async fn describe(cluster: &Cluster) -> Result<Quorum> {
    let described = ask::within(TIME_LIMIT, describe_quorum(cluster)).await;
    described.map(|described| Quorum::of(&described)).map_err(|fault| match fault.kind {
        FaultKind::Forbidden => fault.with_remedy("The user needs the permission Describe on the cluster."),
        FaultKind::Unavailable => fault.with_remedy("A majority of the controllers must be running."),
        _ => fault,
    })
}

impl Quorum {
    fn of(described: &QuorumDescription) -> Quorum {
        let replicas = |states: &[ReplicaState]| {
            let mut replicas: Vec<_> = states.iter().map(|state| replica(state, described)).collect();
            replicas.sort_by_key(|replica| replica.id);
            replicas
        };
        Quorum {
            leader: described.leader_id,
            epoch: described.leader_epoch,
            high_watermark: described.high_watermark,
            voters: replicas(&described.voters),
            observers: replicas(&described.observers),
        }
    }
}

/// Ages are measured on the leader's clock, which it reports as its own last fetch.
fn replica(replica: &ReplicaState, quorum: &QuorumDescription) -> QuorumReplica {
    let leader = quorum.voters.iter().find(|voter| voter.replica_id == quorum.leader_id).unwrap_or(replica);
    let behind = |own: i64, leaders: i64| (own >= 0).then(|| (leaders - own).max(0));
    let age = |time_ms| behind(time_ms, leader.last_fetch_timestamp);
    let is_old = |time_ms| age(time_ms).is_none_or(|age| age > BEHIND_MS);
    let lag = behind(replica.log_end_offset, leader.log_end_offset);
    let state = match () {
        () if replica.replica_id == quorum.leader_id => QuorumReplicaState::Leader,
        () if is_old(replica.last_fetch_timestamp) => QuorumReplicaState::Silent,
        () if is_old(replica.last_caught_up_timestamp) && lag != Some(0) => QuorumReplicaState::Lagging,
        () => QuorumReplicaState::InSync,
    };
    let id = replica.replica_id;
    let last_fetch_age_ms = age(replica.last_fetch_timestamp);
    QuorumReplica { id, address: address(id, quorum), state, lag, last_fetch_age_ms }
}

fn address(id: i32, quorum: &QuorumDescription) -> Option<String> {
    let listener = quorum.nodes.iter().find(|node| node.node_id == id)?.listeners.first()?;
    Some(Address { host: listener.host.clone(), port: listener.port }.to_string())
}

#[cfg(test)]
mod tests {
    use super::QuorumReplicaState::*;
    use super::*;

    #[test]
    fn replicas_are_compared_with_the_leader() {
        let voter = |(replica_id, log_end_offset, last_fetch_timestamp, last_caught_up_timestamp)| {
            let times = ReplicaState { last_fetch_timestamp, last_caught_up_timestamp, ..Default::default() };
            ReplicaState { replica_id, log_end_offset, ..times }
        };
        let voters = [
            (5, -1, -1, -1),
            (1, 100, 60_000, 60_000),
            (2, 99, 59_900, 59_400),
            (3, 40, 59_900, 20_000),
            (4, 90, 30_000, 30_000),
        ];
        let described =
            QuorumDescription { leader_id: 1, voters: voters.map(voter).into(), ..Default::default() };
        let found: Vec<_> = Quorum::of(&described).voters.iter().map(|it| (it.state, it.lag)).collect();
        let expected =
            [(Leader, Some(0)), (InSync, Some(1)), (Lagging, Some(60)), (Silent, Some(10)), (Silent, None)];
        assert_eq!(found, expected);
    }
}
