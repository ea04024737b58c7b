//! Replicas that become `-stray` directories while the broker runs, and such directories that become replicas.

use std::sync::Arc;
use std::sync::atomic::Ordering;

use klamm_base::rng::random_uuid;
use klamm_base::{TopicIdPartition, TopicPartition};
use klamm_log::format::partition_dir_name;
use klamm_log::{DirKind, LogFault, PartitionDir, StrayNote};
use klamm_metadata::image::{PartitionRegistration, TopicImage};
use klamm_node_data::partitions::Partition;
use klamm_node_data::partitions::directory::checkpoints;
use klamm_node_data::partitions::directory::strays::Chosen;
use klamm_node_host::events::DiskEvent;
use klamm_node_host::waiting::gather::Wakes;

use super::{DirectoryFault, ImageApplier};

impl ImageApplier<'_> {
    /// Gives up a log and renames its directory to `-stray`. Returns that, unless its log directory has failed.
    pub(super) fn make_stray(&mut self, partition: &Partition, wakes: &mut Wakes) -> Option<PartitionDir> {
        let directory = partition.directory.clone();
        self.write_note(partition);
        let unique = random_uuid(&mut self.broker.common.host.rng.clone());
        let stray = match partition.give_up(DirKind::Stray, unique, wakes) {
            Ok(stray) => stray?,
            Err(fault) => {
                self.pending_actions.faults.push(DirectoryFault { directory, fault });
                return None;
            }
        };
        self.note_deleted_in(&directory);
        Some(stray)
    }

    /// Comes before the rename, because a stray directory without the note would be restored with its deleted records.
    fn write_note(&mut self, partition: &Partition) {
        let directory = &partition.directory;
        let Some(known) = partition.checkpointed().filter(|_| !directory.is_offline()) else { return };
        let note = StrayNote {
            is_topic_deleted: false,
            log_start: known.log_start,
            recovery_point: known.recovery_point,
        };
        let topic_partition = partition.name();
        let name = partition_dir_name::live_name(&topic_partition);
        let live = PartitionDir {
            name,
            topic_partition,
            kind: DirKind::Live,
            topic_id: Some(partition.id.topic_id),
        };
        if let Err(fault) = directory.log_dir.write_stray_note(&live, &note) {
            self.pending_actions.faults.push(DirectoryFault { directory: directory.clone(), fault });
        }
    }

    /// Keeps the directory of a replica that has left the image although no record has removed it.
    pub(super) fn keep_unexplained(&mut self, partition: &Partition, wakes: &mut Wakes) {
        let directory = &partition.directory;
        // Acknowledged records may be durable only in the write-ahead log, which is not replayed into `-stray` directories.
        if !directory.is_offline()
            && let Err(fault) = directory.log_dir.wal().checkpoint_all()
        {
            self.pending_actions.faults.push(DirectoryFault { directory: directory.clone(), fault });
        }
        if let Some(stray) = self.make_stray(partition, wakes) {
            let path = directory.path().join(stray.name);
            self.broker.common.log(DiskEvent::Vanished { partition: partition.name(), path });
        }
    }

    /// Whether the log of a partition must make way for a directory that an operator restores. Only one does that has never
    /// had a record.
    pub(super) fn makes_way(
        &self,
        partition: &Partition,
        registration: &PartitionRegistration,
        wakes: &mut Wakes,
    ) -> bool {
        let strays = &self.broker.replicas.strays;
        let Some(fits) = strays.chosen().get(&partition.id).map(|it| it.fits(registration)) else {
            return false;
        };
        // Without its role, the partition takes no record between the check and its removal.
        partition.resign(wakes);
        let makes_way =
            fits && !partition.directory.is_offline() && partition.log_ends().assigned.offset == 0;
        if !makes_way {
            strays.chosen().remove(&partition.id);
        }
        makes_way
    }

    /// Gives a new replica the directory that an operator has chosen for it, or else an empty log. `None` when that fails or
    /// must wait.
    pub(super) fn restore_or_create(
        &mut self,
        topic: &TopicImage,
        index: i32,
        registration: &PartitionRegistration,
    ) -> Option<Arc<Partition>> {
        let broker = self.broker;
        let id = TopicIdPartition { topic_id: topic.id, partition: index };
        let mut choices = broker.replicas.strays.chosen();
        let usable = choices.remove(&id).filter(|it| it.fits(registration) && !it.directory.is_offline());
        if let Some(chosen) = usable {
            match self.restore(&chosen, topic, index) {
                Ok(Some(partition)) => return Some(partition),
                Ok(None) => {}
                Err(fault) => {
                    // Its checkpoints may name the partition already.
                    let directory = chosen.directory.clone();
                    directory.has_old_names.store(true, Ordering::Release);
                    self.pending_actions.faults.push(DirectoryFault { directory, fault });
                    choices.insert(id, chosen);
                    return None;
                }
            }
        }
        drop(choices);
        self.create(topic, index, registration)
    }

    fn restore(
        &mut self,
        chosen: &Chosen,
        topic: &TopicImage,
        index: i32,
    ) -> Result<Option<Arc<Partition>>, LogFault> {
        let broker = self.broker;
        let directory = &chosen.directory;
        if directory.has_old_names.load(Ordering::Acquire) {
            checkpoints::rewrite(directory, &broker.replicas.partitions.all())?;
        }
        let config = self.configs.of(&topic.name);
        let name = TopicPartition::new(topic.name.clone(), index);
        let Some(log) = chosen.open(&name, topic.id, self.new_log(&config, index))? else { return Ok(None) };
        let id = TopicIdPartition { topic_id: topic.id, partition: index };
        let node_id = broker.common.node_id;
        // The only replica has nothing that is not committed.
        let high_watermark = log.ends().written.offset;
        let partition =
            Partition::new(topic.name.clone(), id, directory.clone(), node_id, config, log, high_watermark);
        let partition = Arc::new(partition);
        broker.replicas.partitions.insert(partition.clone());
        broker.replicas.planned.created(id, &name);
        directory.offsets_moved();
        let path = directory.path().join(&chosen.name);
        broker.common.log(DiskEvent::StrayRestored { path, partition: name });
        Ok(Some(partition))
    }
}
