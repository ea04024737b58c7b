//! Events of coordinators.

use std::fmt;

use klamm_base::TopicPartition;

use super::line::Severity;
use crate::fault::CoordinatorLogFault;

/// An event of a coordinator that the host logs.
#[derive(Clone, Debug)]
pub enum CoordinatorEvent {
    /// The group coordinators have loaded their logs.
    GroupsLoaded { partitions: u64, records: u64, bytes: u64 },
    /// Unreadable records were left out while a coordinator's log was loaded.
    GroupRecordsLeftOut { partition: TopicPartition, count: u64, first_offset: i64 },
    /// A coordinator's log cannot be read from this offset on: its groups are not served until the next start.
    GroupsUnreadable { partition: TopicPartition, offset: i64, why: CoordinatorLogFault },
    /// A transaction that another broker left open has timed out and is being aborted.
    TransactionTimedOut { transactional_id: String, producer_id: i64, timeout_ms: i32 },
    /// The log of a coordinator of transactions cannot be read from this offset on: its open transactions stay open.
    TransactionsUnreadable { partition: TopicPartition, offset: i64, why: CoordinatorLogFault },
}

impl CoordinatorEvent {
    pub fn severity(&self) -> Severity {
        match self {
            CoordinatorEvent::GroupsUnreadable { .. } | CoordinatorEvent::TransactionsUnreadable { .. } => {
                Severity::Error
            }
            CoordinatorEvent::GroupRecordsLeftOut { .. } => Severity::Warn,
            CoordinatorEvent::TransactionTimedOut { .. } | CoordinatorEvent::GroupsLoaded { .. } => {
                Severity::Info
            }
        }
    }

    /// Kafka's logger for the same event.
    pub fn logger(&self) -> &'static str {
        match self {
            CoordinatorEvent::GroupsLoaded { .. }
            | CoordinatorEvent::GroupRecordsLeftOut { .. }
            | CoordinatorEvent::GroupsUnreadable { .. } => {
                "org.apache.kafka.coordinator.common.runtime.CoordinatorRuntime"
            }
            CoordinatorEvent::TransactionTimedOut { .. }
            | CoordinatorEvent::TransactionsUnreadable { .. } => {
                "kafka.coordinator.transaction.TransactionCoordinator"
            }
        }
    }
}

impl fmt::Display for CoordinatorEvent {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            CoordinatorEvent::GroupsLoaded { partitions, records, bytes } => {
                write!(f, "loaded the groups of {partitions} partitions: {records} records, {bytes} bytes")
            }
            CoordinatorEvent::GroupRecordsLeftOut { partition, count, first_offset } => {
                write!(
                    f,
                    "ignored {count} unreadable records of {partition}, the first at offset {first_offset}"
                )
            }
            CoordinatorEvent::GroupsUnreadable { partition, offset, why } => {
                write!(
                    f,
                    "the groups of {partition} are not available: its log cannot be read from offset \
                     {offset} on: {why}"
                )
            }
            CoordinatorEvent::TransactionTimedOut { transactional_id, producer_id, timeout_ms } => write!(
                f,
                "aborting the transaction of {transactional_id} (producer id {producer_id}), which has been \
                 open for longer than its timeout of {timeout_ms} ms"
            ),
            CoordinatorEvent::TransactionsUnreadable { partition, offset, why } => {
                write!(
                    f,
                    "the open transactions of {partition} are not completed: its log cannot be read from \
                     offset {offset} on: {why}"
                )
            }
        }
    }
}
