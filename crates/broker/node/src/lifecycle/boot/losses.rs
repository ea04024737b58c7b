//! Finds the replicas that lack records at the start: see [`log_states`](klamm_node_data::partitions::log_states).

use klamm_base::{TopicIdPartition, TopicPartition, Uuid};
use klamm_log::{LogFault, Malformed, Recovery};
use klamm_metadata::{LogState, MetadataImage};
use klamm_node_host::events::StorageEvent;
use klamm_node_host::fault::StartFault;
use klamm_node_host::health::{Failure, Function, Level};
use klamm_records::BatchFault;

use super::directories::Directories;
use super::start_fault;
use crate::broker::Broker;
use crate::lifecycle::housekeeping::HOUR_MS;

/// What the start has found of one log.
pub struct Found<'a> {
    pub recovery: &'a Recovery,
    pub is_clean: bool,
    pub is_durable: bool,
    pub end: i64,
    /// From the checkpoints.
    pub recovery_point: i64,
    pub high_watermark: i64,
    /// Segments of its log directory that the write-ahead log knows are missing.
    pub has_removed_segments: bool,
}

impl Found<'_> {
    /// The offset below which the log was synced.
    fn synced_end(&self) -> i64 {
        let committed = if self.is_durable || self.is_clean { self.high_watermark } else { 0 };
        committed.max(self.recovery_point)
    }

    /// Reports if a log without other replicas lacks records that were synced. No election can bring them back.
    pub fn report_as_only_replica(&self, broker: &Broker, partition: &TopicPartition) {
        if self.end < self.synced_end() {
            let offsets = self.end..self.synced_end();
            report_loss(
                broker,
                partition,
                StorageEvent::OnlyReplicaShort { partition: partition.clone(), offsets },
            );
        }
    }

    pub fn state(&self) -> LogState {
        let Recovery { truncated, dropped_segments, restarted_at_log_start, .. } = self.recovery;
        let why = truncated.as_ref().map(|cut| cut.why);
        let is_torn = matches!(why, Some(Malformed::BadBatch { why: BatchFault::Truncated { .. }, .. }));
        let is_damaged = *dropped_segments > 0 || (why.is_some() && !is_torn);
        let is_short = self.end < self.synced_end();
        match () {
            () if is_short || *restarted_at_log_start || (self.is_durable && is_damaged) => LogState::Lost,
            () if self.is_durable && (is_torn || self.has_removed_segments) => LogState::Torn,
            // As after most power failures.
            () if self.end < self.high_watermark => LogState::Torn,
            () if self.is_clean => LogState::Complete,
            () => LogState::Crashed,
        }
    }
}

/// Reads the losses of earlier starts.
pub fn begin(directories: &Directories, broker: &Broker, image: &MetadataImage) -> Result<(), StartFault> {
    let log_dir = &directories.metadata.log_dir;
    match broker.replicas.log_states.read(log_dir, image) {
        Err(fault @ LogFault::Malformed { .. }) => broker.common.log(StorageEvent::CheckpointReset { fault }),
        read => read.map_err(|fault| start_fault(log_dir.path(), fault))?,
    }
    Ok(())
}

/// Adds the missing replicas, and stores all before the controller learns of them. If
/// some directory has failed, it may have the missing replicas.
pub fn finish(
    directories: &Directories,
    broker: &Broker,
    image: &MetadataImage,
    some_failed: bool,
) -> Result<(), StartFault> {
    let states = &broker.replicas.log_states;
    let log_dir = &directories.metadata.log_dir;
    note_missing(directories, broker, image, some_failed);
    match states.write(log_dir, image) {
        // The periodic checkpoints try again.
        Err(fault) if fault.is_temporary() => Ok(()),
        written => written.map_err(|fault| start_fault(log_dir.path(), fault)),
    }
}

fn note_missing(directories: &Directories, broker: &Broker, image: &MetadataImage, some_failed: bool) {
    let states = &broker.replicas.log_states;
    let node_id = broker.common.node_id;
    let mut replicas = Vec::new();
    let mut only_replicas = Vec::new();
    for topic in image.topics.iter() {
        for (index, it) in topic.partitions().filter(|(_, it)| it.replicas.contains(&node_id)) {
            let id = TopicIdPartition { topic_id: topic.id, partition: index };
            let name = || TopicPartition::new(topic.name.clone(), index);
            if !some_failed && broker.replicas.partitions.by_id(topic.id, index).is_none() {
                match (it.replicas.len(), it.directory(node_id).is_some_and(|id| is_gone(directories, id))) {
                    (1, true) => only_replicas.push(name()),
                    (1, false) => {}
                    (_, true) => states.note(id, LogState::DiskLost),
                    (_, false) => states.note(id, LogState::Lost),
                }
            }
            if it.replicas.len() > 1 && states.get(id) >= LogState::Lost && !it.has_leader() {
                replicas.push(name());
            }
        }
    }
    if !only_replicas.is_empty() {
        report_loss(broker, "lost partitions", StorageEvent::OnlyReplicasLost { replicas: only_replicas });
    }
    if !replicas.is_empty() {
        broker.common.log(StorageEvent::Incomplete { replicas });
    }
}

/// The health shows only a notice, because this is usual on ephemeral disks.
fn report_loss(broker: &Broker, subject: impl std::fmt::Display, event: StorageEvent) {
    let remedy = "Give topics that must survive the loss of a disk more than one replica.";
    let failure = Failure::new(subject, &event, remedy).at_level(Level::Notice).already_logged();
    broker.common.host.health.observe(Function::Disks, failure, HOUR_MS);
    broker.common.log(event);
}

/// Whether this is the id of a log directory that was formatted again, or removed from the settings.
fn is_gone(directories: &Directories, id: Uuid) -> bool {
    !id.is_reserved() && directories.data().iter().all(|directory| directory.id != id)
}
