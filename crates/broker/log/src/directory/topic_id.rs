//! `partition.metadata` of a directory whose topic id is missing or damaged.

use std::collections::BTreeMap;

use klamm_base::{TopicPartition, Uuid};

use crate::directory::log_dir::{LogDir, PartitionDir};
use crate::fault::{DiskFault, DiskOp, LogFault, Malformed};
use crate::files::log_files::{read_file, replace_file, sync_dir};
use crate::format::partition_metadata;

/// Minimum number of equal bytes in two topic ids that cannot be chance.
const SAME_BYTES_MIN: usize = 12;

/// The half of a topic id that [`TopicIds`](crate::Checkpoint::TopicIds) has.
pub fn topic_id_entry(id: Uuid) -> i64 {
    u128::from_be_bytes(id.0) as i64
}

impl LogDir {
    /// Writes the id `expected` to a directory without a readable one, if `listed`, the content of
    /// [`TopicIds`](crate::Checkpoint::TopicIds), shows that it belongs to this topic and not to an earlier one of the name. Returns whether
    /// it has.
    pub fn restore_topic_id(
        &self,
        dir: &mut PartitionDir,
        expected: Uuid,
        listed: &BTreeMap<TopicPartition, i64>,
    ) -> Result<bool, LogFault> {
        if dir.topic_id.is_some() || listed.get(&dir.topic_partition) != Some(&topic_id_entry(expected)) {
            return Ok(false);
        }
        self.write_topic_id(dir, expected).map(|()| true)
    }

    pub fn write_topic_id(&self, dir: &mut PartitionDir, id: Uuid) -> Result<(), LogFault> {
        let path = self.path().join(&dir.name).join(partition_metadata::FILE_NAME);
        replace_file(&**self.disk(), &path, &partition_metadata::encode(id))?;
        dir.topic_id = Some(id);
        Ok(())
    }

    /// Checks a directory that has the name of a replica of the topic `expected`, but not its id. `was_synced` is whether
    /// the checkpoints show synced records; the id is synced with the first ones.
    ///
    /// # Errors
    /// [`LogFault::DamagedTopicId`] unless the directory belongs to an earlier topic, or a crash explains the missing id.
    pub fn check_other_topic_id(
        &self,
        dir: &PartitionDir,
        expected: Uuid,
        was_synced: bool,
    ) -> Result<(), LogFault> {
        let is_similar =
            |id: Uuid| id.0.iter().zip(expected.0).filter(|(a, b)| *a == b).count() >= SAME_BYTES_MIN;
        let path = self.path().join(&dir.name).join(partition_metadata::FILE_NAME).into();
        match dir.topic_id.map_or(was_synced, is_similar) {
            true => Err(LogFault::DamagedTopicId { path, expected }),
            false => Ok(()),
        }
    }

    /// Removes a `partition.metadata` that was never synced, and that a power cut has left empty, cut off, or filled with
    /// zeros. Its partition has no durable records. Kafka does not start with such a file, not even in a directory that is
    /// stray or deleted.
    ///
    /// # Errors
    /// [`LogFault::Malformed`] for other damage: the file is kept, because its partition may have records.
    pub fn remove_unsynced_topic_id(&self, dir: &PartitionDir) -> Result<(), LogFault> {
        if dir.topic_id.is_some() {
            return Ok(());
        }
        let disk = &**self.disk();
        let dir = self.path().join(&dir.name);
        let path = dir.join(partition_metadata::FILE_NAME);
        let found = read_file(disk, &path, partition_metadata::BYTES_MAX)?;
        let Some(found) = found.filter(|found| partition_metadata::decode(found).is_err()) else {
            return Ok(());
        };
        let is_cut_off = found.len() < partition_metadata::encode(Uuid::ZERO).len();
        if !is_cut_off && found.iter().any(|byte| *byte != 0) {
            return Err(LogFault::malformed(path, Malformed::MissingKey("topic_id")));
        }
        disk.remove_file(&path).map_err(|source| DiskFault::new(DiskOp::Remove, path, source))?;
        Ok(sync_dir(disk, &dir)?)
    }
}
