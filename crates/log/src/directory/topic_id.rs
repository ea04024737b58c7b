//! `partition.metadata` of a directory whose topic id cannot be read.

use klamm_base::Uuid;

use crate::directory::log_dir::{LogDir, PartitionDir};
use crate::fault::{DiskFault, DiskOp, LogFault, Malformed};
use crate::files::log_files::{read_file, sync_dir};
use crate::format::partition_metadata;

impl LogDir {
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
        let (disk, dir) = (&**self.disk(), self.path().join(&dir.name));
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
