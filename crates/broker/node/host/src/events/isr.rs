//! Log lines about changes of the ISR that this broker has made as a leader.

use std::fmt;

use klamm_base::TopicPartition;
use klamm_base::text::listed;

use super::line::Severity;
use crate::peers::Peer;

/// One follower has left or joined the ISRs of some partitions.
#[derive(Clone, Debug)]
pub struct IsrEvent {
    pub follower: i32,
    /// Its listener for brokers, while it is registered.
    pub address: Option<Peer>,
    pub has_left: bool,
    /// The first of the partitions.
    pub partitions: Vec<TopicPartition>,
    pub count: usize,
}

impl IsrEvent {
    /// The controller removes a broker that stops, so a leader shrinks an ISR only if something is wrong.
    pub fn severity(&self) -> Severity {
        if self.has_left { Severity::Warn } else { Severity::Info }
    }

    /// Kafka's logger for the same event.
    pub fn logger(&self) -> &'static str {
        "kafka.cluster.Partition"
    }
}

/// The lines begin with the words that operators search for in Kafka's log.
impl fmt::Display for IsrEvent {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (verb, cause) = if self.has_left {
            ("Shrinking", "has not caught up within replica.lag.time.max.ms; see `klamm cluster health`")
        } else {
            ("Expanding", "has caught up")
        };
        write!(f, "{verb} ISR of {}", listed(&self.partitions))?;
        if self.count > self.partitions.len() {
            write!(f, " and {} more", self.count - self.partitions.len())?;
        }
        write!(f, ": broker {}", self.follower)?;
        if let Some(address) = &self.address {
            write!(f, " at {address}")?;
        }
        write!(f, " {cause}")
    }
}
