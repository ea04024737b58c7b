//! A partition on a simulated disk, for unit tests.

use std::path::Path;
use std::sync::Arc;

use klamm_base::{Mono, Now, TopicIdPartition, TopicPartition, Uuid};
use klamm_log::disk::sim::SimDisk;
use klamm_log::{AppendOrigin, LogDir, OpenLog};
use klamm_node_host::waiting::gather::Wakes;
use klamm_replica::{FollowerTerm, LeaderTerm};
use klamm_settings::{Settings, TopicConfig};

use super::{Copying, Directory, Partition, log_config};

pub const NOW: Now = Now { mono: Mono::ZERO, wall_ms: 1_000_000 };

/// How a follower applies responses at [`NOW`].
pub const COPYING: Copying = Copying { origin: AppendOrigin::Replication, backoff_ms: 1_000, now: NOW };

/// Settings of a node with its defaults.
pub fn settings() -> Settings {
    Settings::dev(Path::new("/data"), 0, 0, &[]).expect("settings")
}

/// Partition 0 of a topic, which its broker leads in epoch 0.
pub fn partition(topic: &str, config: TopicConfig) -> Arc<Partition> {
    numbered(topic, 0, config)
}

/// The same with another number.
pub fn numbered(topic: &str, number: i32, config: TopicConfig) -> Arc<Partition> {
    on_disk(&SimDisk::new(), topic, number, config)
}

/// The same on an empty disk of the caller, who can make it fail.
pub fn on_disk(disk: &SimDisk, topic: &str, number: i32, config: TopicConfig) -> Arc<Partition> {
    let log_dir = LogDir::open(Arc::new(disk.clone()), "/data").expect("a new disk");
    let directory = Arc::new(Directory::new(log_dir, Uuid([1; 16])));
    let open = OpenLog {
        config: log_config(&config, &settings()),
        clean: true,
        recovery_point: 0,
        log_start: 0,
        now_ms: NOW.wall_ms,
        seed: 1,
        sync_recovered: false,
    };
    let id = TopicIdPartition { topic_id: Uuid([2; 16]), partition: number };
    let created = directory.log_dir.create_log(TopicPartition::new(topic, number), id.topic_id, open);
    let (log, _) = created.expect("a new log");
    let partition = Arc::new(Partition::new(topic.into(), id, directory, 1, Arc::new(config), log, 0));
    lead(&partition, 0);
    partition
}

/// The broker leads the partition in this epoch.
pub fn lead(partition: &Partition, leader_epoch: i32) {
    let term =
        LeaderTerm { leader_epoch, partition_epoch: 0, replicas: vec![1], isr: vec![1], has_elr: false };
    partition.lead(term, NOW.mono, &mut Wakes::default());
}

/// Another broker leads the partition in this epoch.
pub fn follow(partition: &Partition, leader_epoch: i32) {
    let term = FollowerTerm { leader: Some(2), leader_epoch, partition_epoch: 0 };
    partition.follow(term, &mut Wakes::default());
}

/// Writes appended records, which commits them.
pub fn write(partition: &Partition) {
    for done in partition.directory.writer.turn() {
        partition.on_progress(&done.progress, &mut Wakes::default());
    }
}
