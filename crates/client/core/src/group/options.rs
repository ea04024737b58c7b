//! Options of a member.

use std::time::Duration;

use super::{Assignor, OnRebalance};

/// How the partitions of a group are assigned to its members (Kafka: `group.protocol`).
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum GroupProtocol {
    /// One member assigns them; when members join or leave, all others join again.
    #[default]
    Classic,
    /// The coordinator assigns them, and each member changes only what it must (KIP-848). Since Kafka 4.0.
    Consumer,
}

/// Options of a member. Defaults are those of Kafka's consumer.
#[derive(Clone, Debug)]
pub struct GroupOptions {
    pub group_id: String,
    pub protocol: GroupProtocol,
    /// Name of a static member, which keeps its partitions over a restart (KIP-345).
    pub group_instance_id: Option<String>,
    /// Time without heartbeats after which a member of a classic group is removed. For other groups the coordinator sets it.
    pub session_timeout: Duration,
    /// Maximum time that the other members wait for this one in a rebalance, and maximum time between two polls
    /// (Kafka: `max.poll.interval.ms`).
    pub rebalance_timeout: Duration,
    /// Time between two heartbeats in a classic group. For other groups the coordinator sets it.
    pub heartbeat_interval: Duration,
    /// Time between automatic commits. `None`: only [`GroupConsumer::commit`](super::GroupConsumer::commit) commits.
    pub auto_commit_interval: Option<Duration>,
    /// The assignors for a classic group, in order of preference.
    pub assignors: Vec<Assignor>,
    /// Name of an assignor of the coordinator, with the consumer protocol: `uniform` or `range` in Kafka. `None`: the
    /// coordinator selects one (Kafka: `group.remote.assignor`).
    pub remote_assignor: Option<String>,
    /// A pattern does not match internal topics.
    pub exclude_internal_topics: bool,
    /// The member's rack, for the assignors (KIP-881).
    pub rack: Option<String>,
    /// Called when the member gets or loses partitions. [`RebalanceListener`](super::RebalanceListener) can also commit.
    pub on_rebalance: OnRebalance,
}

impl GroupOptions {
    pub fn new(group_id: impl Into<String>) -> GroupOptions {
        GroupOptions {
            group_id: group_id.into(),
            protocol: GroupProtocol::Classic,
            group_instance_id: None,
            session_timeout: Duration::from_secs(45),
            rebalance_timeout: Duration::from_secs(300),
            heartbeat_interval: Duration::from_secs(3),
            auto_commit_interval: Some(Duration::from_secs(5)),
            assignors: vec![Assignor::Range, Assignor::CooperativeSticky],
            remote_assignor: None,
            exclude_internal_topics: true,
            rack: None,
            on_rebalance: OnRebalance::default(),
        }
    }
}
