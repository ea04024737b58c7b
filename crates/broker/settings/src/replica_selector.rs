//! The replica selectors that Kafka brings along (KIP-392).

/// Which replica consumers read from. `replica.selector.class`
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ReplicaSelector {
    Leader,
    /// The freshest one in the consumer's rack.
    RackAware,
}

impl ReplicaSelector {
    pub(crate) const LEADER: &str = "org.apache.kafka.common.replica.LeaderSelector";
    pub(crate) const RACK_AWARE: &str = "org.apache.kafka.common.replica.RackAwareReplicaSelector";

    pub(crate) fn of_class(class: &str) -> Option<ReplicaSelector> {
        match class {
            ReplicaSelector::LEADER => Some(ReplicaSelector::Leader),
            ReplicaSelector::RACK_AWARE => Some(ReplicaSelector::RackAware),
            _ => None,
        }
    }
}
