//! What cannot move, and why.

use std::fmt;

use klamm_base::TopicPartition;
use klamm_base::text::Quoted;

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Obstacle {
    /// `None` if the cause is about a whole broker.
    pub partition: Option<TopicPartition>,
    pub cause: Cause,
    /// The partition has a replica on a broker that has to be emptied.
    pub is_required: bool,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Cause {
    TooFewBrokers {
        factor: usize,
        available: usize,
    },
    FewerRacks {
        before: usize,
        after: usize,
    },
    /// The numbers of replicas in the racks of the partition.
    UnevenRacks {
        before: Vec<usize>,
        after: Vec<usize>,
    },
    /// A replica that stays is not in sync, and the move would leave those that are in a weaker spread over racks.
    OutOfSync {
        broker: i32,
    },
    NoRoom {
        bytes: i64,
    },
    NoLeader,
    Reassigning,
    Excluded {
        topic: String,
    },
    Cordoned {
        broker: i32,
    },
    Down {
        broker: i32,
    },
    Full {
        broker: i32,
    },
    /// The target of a move is down, and a cancellation would leave the partition with fewer in-sync replicas.
    TargetLost {
        broker: i32,
    },
    /// Someone else has set a rate for a broker that copies.
    Throttled {
        broker: i32,
        setting: &'static str,
    },
    /// A move has made no progress, for this other cause or because records arrive faster than they are copied.
    Stalled(Option<Box<Cause>>),
    /// A value of the stored state cannot be read.
    Malformed {
        setting: &'static str,
        entry: String,
    },
}

impl Obstacle {
    pub(crate) fn general(cause: Cause) -> Obstacle {
        Obstacle { partition: None, cause, is_required: false }
    }

    /// Whether a broker cannot be emptied until an operator changes something.
    pub fn prevents_removal(&self) -> bool {
        self.is_required && self.cause != Cause::Reassigning
    }
}

impl fmt::Display for Obstacle {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.partition {
            Some(partition) => write!(f, "{partition} cannot move: {}", self.cause),
            None => self.cause.fmt(f),
        }
    }
}

/// Numbers as a text such as `2+2`.
fn sum(counts: &[usize]) -> String {
    counts.iter().map(usize::to_string).collect::<Vec<_>>().join("+")
}

impl fmt::Display for Cause {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Cause::TooFewBrokers { factor, available } => write!(
                f,
                "it has {factor} replicas, and the number of brokers that can hold them is {available}; add a broker, or lower its replication factor"
            ),
            Cause::FewerRacks { before, after } => write!(
                f,
                "the number of its racks would fall from {before} to {after}; add a broker with free space to the rack, or confirm it with --allow-fewer-racks"
            ),
            Cause::UnevenRacks { before, after } => write!(
                f,
                "its replicas would be spread over racks as {} instead of {}; add a broker with free space to the rack, or confirm it with --allow-fewer-racks",
                sum(after),
                sum(before)
            ),
            Cause::OutOfSync { broker } => write!(
                f,
                "its replica on broker {broker} is not in sync, and the others would be spread over racks less evenly; start that broker, or wait until it has caught up"
            ),
            Cause::NoRoom { bytes } => {
                write!(f, "no other broker can take {bytes} bytes within klamm.balance.disk.max.percent")
            }
            Cause::NoLeader => f.write_str("it has no leader to copy from"),
            Cause::Reassigning => f.write_str("its current reassignment has to end first"),
            Cause::Excluded { topic } => write!(f, "topic {topic} matches klamm.balance.exclude.topics"),
            Cause::Cordoned { broker } => {
                write!(f, "broker {broker} is cordoned, so the partitions with a replica on it stay where they are")
            }
            Cause::Down { broker } => write!(f, "broker {broker} is down"),
            Cause::Full { broker } => write!(
                f,
                "a disk of broker {broker} is fuller than klamm.balance.disk.max.percent, so the broker gets no replicas"
            ),
            Cause::TargetLost { broker } => write!(
                f,
                "its new broker {broker} is down, and it needs its other new replica; start the broker, or name other replicas with `kafka-reassign-partitions --execute --additional`"
            ),
            Cause::Throttled { broker, setting } => write!(
                f,
                "broker {broker} or the cluster has a value of {setting}, which overrides klamm.balance.bytes.per.second; `klamm config unset` removes it"
            ),
            Cause::Stalled(Some(cause)) => write!(f, "no progress for 5 minutes, because {cause}"),
            Cause::Stalled(None) => f.write_str(
                "no progress for 5 minutes; klamm.balance.bytes.per.second must be above the rate at which the moving partitions are written, and a new replica of a tiered topic must reach remote storage",
            ),
            Cause::Malformed { setting, entry } => write!(f, "ignored the invalid entry {} of {setting}", Quoted(entry)),
        }
    }
}
