//! Events of share groups.

use std::fmt;

use klamm_base::{ErrorCode, TopicPartition};

use super::line::Severity;
use crate::host::fault::CoordinatorLogFault;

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
}

impl ShareEvent {
    pub fn severity(&self) -> Severity {
        match self {
            ShareEvent::StateUnreadable { .. } | ShareEvent::NoDeadLetters { .. } => Severity::Error,
            ShareEvent::StateLeftOut { .. } | ShareEvent::Failed { .. } => Severity::Warn,
        }
    }

    /// Kafka's logger for the same event.
    pub fn logger(&self) -> &'static str {
        match self {
            ShareEvent::StateUnreadable { .. } | ShareEvent::StateLeftOut { .. } => {
                "org.apache.kafka.coordinator.common.runtime.CoordinatorRuntime"
            }
            ShareEvent::Failed { .. } | ShareEvent::NoDeadLetters { .. } => {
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
        }
    }
}
