//! Events of share groups.

use std::fmt;

use klamm_base::{ErrorCode, TopicPartition};
use klamm_coordinator::share::partition::{Flaw, Limit};

use super::line::Severity;
use crate::fault::CoordinatorLogFault;

/// An event of a share coordinator or a share partition that the host logs.
#[derive(Clone, Debug)]
pub enum ShareEvent {
    /// The log of a share coordinator cannot be read from this offset on.
    StateUnreadable {
        partition: TopicPartition,
        offset: i64,
        why: CoordinatorLogFault,
    },
    StateLeftOut {
        partition: TopicPartition,
        count: u64,
        first_offset: i64,
    },
    /// Work for a group in a partition has failed, and is tried again.
    Failed {
        group_id: String,
        partition: String,
        work: &'static str,
        error: ErrorCode,
        message: Option<String>,
    },
    /// Dead records are archived without a complete dead letter.
    NoDeadLetters {
        group_id: String,
        partition: String,
        offsets: (i64, i64),
        why: String,
    },
    Trouble {
        group_id: String,
        partition: String,
        trouble: ShareTrouble,
    },
}

/// Why jobs are not delivered as their producers expect.
#[derive(Clone, Debug)]
pub enum ShareTrouble {
    /// Unfinished records were removed from the log.
    Expired { count: i64 },
    /// Records have times that are not kept. `offset` and `flaw` are those of the latest one.
    Flawed { count: i64, offset: i64, flaw: Flaw, has_dead_letters: bool },
    /// `offset` is the oldest unfinished one.
    Blocked { limit: Limit, offset: i64 },
}

impl fmt::Display for ShareTrouble {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            ShareTrouble::Expired { count } => {
                write!(f, "retention, compaction or a deletion has removed {count} unfinished records")
            }
            ShareTrouble::Flawed { count, offset, flaw, has_dead_letters } => {
                let result = match flaw {
                    _ if *has_dead_letters => "They become dead letters.",
                    Flaw::InvalidHeader => {
                        "The group has no dead-letter topic, so the record waits for `klamm group run-now` or \
                         `klamm group cancel`."
                    }
                    Flaw::AfterMaximum | Flaw::AfterRetention => {
                        "The group has no dead-letter topic, so the record waits for its time, unless retention \
                         removes it first."
                    }
                };
                let cause = flaw.text();
                write!(
                    f,
                    "{count} records have a time that is not kept, such as offset {offset}. {cause} {result}"
                )
            }
            ShareTrouble::Blocked { limit, offset } => {
                let remedy = match limit {
                    Limit::Ranges => "Only a share coordinator of Klamm can store more",
                    Limit::Unreadable => "Another line of the log has the cause",
                    _ => "Raise that setting, or cancel waiting records",
                };
                let limit = limit.name();
                write!(
                    f,
                    "later records are held back at the limit {limit}; the oldest unfinished offset is {offset}. {remedy}"
                )
            }
        }
    }
}

impl ShareEvent {
    pub fn severity(&self) -> Severity {
        match self {
            ShareEvent::StateUnreadable { .. } | ShareEvent::NoDeadLetters { .. } => Severity::Error,
            ShareEvent::StateLeftOut { .. } | ShareEvent::Failed { .. } | ShareEvent::Trouble { .. } => {
                Severity::Warn
            }
        }
    }

    /// Kafka's logger for the same event.
    pub fn logger(&self) -> &'static str {
        match self {
            ShareEvent::StateUnreadable { .. } | ShareEvent::StateLeftOut { .. } => {
                "org.apache.kafka.coordinator.common.runtime.CoordinatorRuntime"
            }
            ShareEvent::Failed { .. } | ShareEvent::NoDeadLetters { .. } | ShareEvent::Trouble { .. } => {
                "kafka.server.share.SharePartition"
            }
        }
    }
}

impl fmt::Display for ShareEvent {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            ShareEvent::StateUnreadable { partition, offset, why } => write!(
                f,
                "the share partitions of {partition} are not available: its log cannot be read from offset {offset} on: {why}"
            ),
            ShareEvent::StateLeftOut { partition, count, first_offset } => {
                write!(
                    f,
                    "ignored {count} unreadable records of {partition}, the first at offset {first_offset}"
                )
            }
            ShareEvent::Failed { group_id, partition, work, error, message } => {
                write!(f, "cannot {work} for share group {group_id} in {partition}: {}", error.name())?;
                message.iter().try_for_each(|message| write!(f, ": {message}"))
            }
            ShareEvent::NoDeadLetters { group_id, partition, offsets: (first, last), why } => write!(
                f,
                "share group {group_id} gives up dead records of {partition} from offset {first} to {last}: {why}"
            ),
            ShareEvent::Trouble { group_id, partition, trouble } => {
                write!(f, "share group {group_id} in {partition}: {trouble}")
            }
        }
    }
}
