//! The work of tiered storage (Kafka: `RemoteLogManager`). Each tiered replica has one task, so its steps never overlap.
//!
//! ```text
//! round: read the catalogue ─► a follower     lets local retention delete what is copied
//!                           ├► a leader       also raises the log start, deletes remote segments, copies one
//!                           ├► held, behind   continues after a remote segment
//!                           └► topic gone     deletes all its remote segments
//! ```
//! A round follows each change of the role or the settings, and each `remote.log.manager.task.interval.ms`.
//! What a task writes to `__remote_log_metadata` counts only when it has read it back.
//!
//! * `task` – the rounds of a replica; `sweep` – finishes deletions of topics; `backup` – saves what no segment has
//! * `copy`, `delete`, `bootstrap` – the steps; `ownership` – whether this cluster may take them; `probe` – finds missing objects
//! * `metadata_topic` – reads and writes `__remote_log_metadata`; `snapshots` – keeps what was read across restarts
//! * [`inspection`], [`metrics`] – failures and counters for the operator

mod backup;
mod bootstrap;
mod context;
mod copy;
mod delete;
pub mod inspection;
mod metadata_topic;
pub mod metrics;
mod ownership;
mod probe;
mod snapshots;
mod sweep;
mod task;

use std::sync::Arc;

use klamm_node_coordinators::Coordinators;
use klamm_node_data::LocalReplicas;
use klamm_node_data::partitions::Partition;
use klamm_remote::RemotePartition;

pub use backup::{note_removal, note_settings};

/// Starts the work that belongs to no replica.
pub fn start(replicas: &Arc<LocalReplicas>, coordinators: &Arc<Coordinators>) {
    if let Some(storage) = replicas.remote() {
        let tasks = &replicas.common.host.tiering_tasks;
        tasks.spawn(Box::pin(sweep::run(replicas.clone(), storage.clone())));
        tasks.spawn(Box::pin(probe::run(replicas.clone())));
        if storage.settings().backup_interval_ms > 0 && !storage.settings().is_read_only {
            replicas.all().iter().for_each(|partition| backup::note_opened(replicas, partition));
            tasks.spawn(Box::pin(backup::run(replicas.clone(), coordinators.clone(), storage.clone())));
        }
    }
}

/// Gives a partition its task if it is tiered or may have remote segments left. Call it before the partition
/// gets a role.
pub fn attach(replicas: &Arc<LocalReplicas>, partition: &Partition) {
    let Some(storage) = replicas.remote() else { return };
    if partition.remote.get().is_some() {
        return;
    }
    let tiering = partition.config().tiering;
    if tiering.is_enabled || tiering.deletes_on_disable {
        let name = RemotePartition { topic: partition.topic.clone(), id: partition.id };
        partition.remote.get_or_init(|| task::start(replicas, storage, name));
    }
}
