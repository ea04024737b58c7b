//! Failures of log directories, and logs that compaction or retention does not treat as their users expect.

use std::path::Path;

use klamm_base::Now;
use klamm_log::LogFault;
use klamm_node_data::partitions::maintenance::inspection::Inspected;
use klamm_node_data::partitions::troubles::Troubles;
use klamm_node_data::partitions::{Directory, Partition};
use klamm_node_host::Common;
use klamm_node_host::events::{DiskEvent, StorageEvent};
use klamm_node_host::health::{Failure, Function, Level};

use crate::lifecycle::housekeeping::HOUR_MS;
use crate::node::Node;

/// The lines about disks have their remedies.
const DISK_REMEDY: &str = "Stop no other broker until this is repaired.";
/// Time within which postponed work is tried again.
const POSTPONED_MS: i64 = 30_000;

/// What the partitions have found.
#[derive(Default)]
pub struct Logs {
    /// Number of logs whose topics ask for compaction.
    compacted: usize,
    uncleanable: Vec<Failure>,
    pub retention: Vec<Failure>,
}

impl Logs {
    pub fn add(&mut self, partition: &Partition, inspected: Inspected, now: Now) {
        self.compacted += usize::from(inspected.is_compacted);
        let Some(troubles) = inspected.troubles else { return };
        let Troubles { uncleanable, expired_batch, future_segment } = *troubles;
        if let Some(fault) = uncleanable.filter(|_| inspected.is_compacted) {
            let cause = StorageEvent::Uncleanable { partition: partition.name(), fault };
            let remedy = "The log grows meanwhile. If other replicas are in sync, stop this broker, remove the partition's \
                          directory, and start it.";
            self.uncleanable.push(Failure::new(partition.name(), cause, remedy).already_logged());
        }
        if let Some(batch) = expired_batch {
            self.retention.push(expired(partition, batch.timestamp_ms, now));
        }
        if let Some(segment) = future_segment {
            let cause = StorageEvent::FutureTimestamp {
                partition: partition.name(),
                timestamp_ms: segment.timestamp_ms,
            };
            let way_out = if partition.config().cleanup_delete {
                "Remove the records with kafka-delete-records, or set retention.bytes."
            } else {
                "Set min.compaction.lag.ms=0 until the records are replaced."
            };
            let remedy = format!("Correct the producer's clock or unit. {way_out}");
            self.retention.push(Failure::new(partition.name(), cause, remedy).already_logged());
        }
    }

    pub fn compaction(&self, common: &Common) -> Vec<Failure> {
        if self.compacted == 0 || common.settings().log.cleaner.is_enabled {
            return self.uncleanable.clone();
        }
        let cause = "the logs of topics with cleanup.policy=compact grow without a limit, because log.cleaner.enable is false";
        vec![Failure::new("log.cleaner.enable", cause, "Remove this setting, and restart the broker.")]
    }
}

fn expired(partition: &Partition, timestamp_ms: i64, now: Now) -> Failure {
    let topic = &partition.topic;
    let hours = (now.wall_ms - timestamp_ms) / HOUR_MS;
    let cause = format!(
        "topic {topic} has received records that were already older than its retention.ms, so they may be deleted before \
         they are read: the timestamp {timestamp_ms} ms since 1970 is {hours} h old"
    );
    let remedy = "To keep them, raise retention.ms now. If the timestamps are wrong, correct the producer's clock or unit, \
                  or set message.timestamp.type=LogAppendTime.";
    Failure::new(format!("topic {topic}"), cause, remedy)
}

pub fn disks(node: &Node, now: Now) -> Vec<Failure> {
    let common = &node.broker.common;
    let online = node.directories.iter().filter(|directory| !directory.is_offline());
    let mut failures: Vec<_> = online.filter_map(|directory| unusable(common, directory)).collect();
    for (partition, event) in node.disk_watch.lock().repairs.unreadable(now.mono) {
        failures.push(Failure::new(partition.name(), event, DISK_REMEDY).already_logged());
    }
    failures
}

fn unusable(common: &Common, directory: &Directory) -> Option<Failure> {
    let dir = directory.path().to_owned();
    let space = &directory.space;
    let event = if space.is_full() {
        DiskEvent::Full { dir, usable: space.usable(), reserve: space.reserve() }
    } else if directory.is_stalled() {
        DiskEvent::Stalled {
            dir,
            is_write: directory.writes.is_stalled(),
            stall_ms: common.settings().log.stall_ms,
        }
    } else {
        return None;
    };
    Some(
        Failure::new(directory.path().display(), event, DISK_REMEDY)
            .at_level(Level::Critical)
            .already_logged(),
    )
}

/// Logs and reports a directory that stays out of use until the next start.
pub fn report_offline(common: &Common, dir: &Path, fault: &LogFault) {
    let event = DiskEvent::Offline { dir: dir.to_owned(), fault: fault.clone() };
    let failure = Failure::new(dir.display(), &event, DISK_REMEDY).at_level(Level::Critical);
    common.host.health.observe(Function::Disks, failure.already_logged(), i64::MAX);
    common.log(event);
}

/// Logs and reports work that lacks space or file descriptors.
pub fn report_postponed(common: &Common, dir: &Path, fault: &LogFault) {
    let event = DiskEvent::postponed(dir.to_owned(), fault);
    let failure = Failure::new(format!("the work in {}", dir.display()), &event, DISK_REMEDY);
    common.host.health.observe(Function::Disks, failure.already_logged(), POSTPONED_MS);
    common.log(event);
}
