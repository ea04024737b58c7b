//! The vote and the snapshots in the directory of the metadata partition (Kafka: `FileQuorumStateStore`, `KafkaRaftLog`).

use std::path::{Path, PathBuf};
use std::sync::Arc;

use bytes::Bytes;

use crate::disk::{Disk, DiskFile, EntryKind, OpenMode};
use crate::fault::{DiskFault, DiskOp, LogFault, Malformed};
use crate::files::cache::FileSource;
use crate::files::log_files::{dir_exists, names_of, read_file, replace_file, write_file};
use crate::format::quorum_state::{self, QuorumState};
use crate::format::snapshot_name::{SnapshotFile, SnapshotId};
use crate::format::synced_end;
use crate::view::read::FileSlice;

/// Name of the metadata partition's directory.
pub const DIR_NAME: &str = "__cluster_metadata-0";

/// Bootstrap records of releases before 4.4, in the log directory itself.
pub const BOOTSTRAP_CHECKPOINT: &str = "bootstrap.checkpoint";

/// Maximum size of a snapshot.
pub const SNAPSHOT_MAX_BYTES: u64 = 4 << 30;

/// The directory of the metadata partition, with its vote and snapshots.
#[derive(Clone)]
pub struct MetadataDir {
    disk: Arc<dyn Disk>,
    path: PathBuf,
}

impl MetadataDir {
    /// Creates the directory below `log_dir` (metadata.log.dir) when absent.
    pub fn open(disk: Arc<dyn Disk>, log_dir: &Path) -> Result<MetadataDir, LogFault> {
        let path = log_dir.join(DIR_NAME);
        if !dir_exists(&*disk, &path)? {
            disk.create_private_dir(&path)
                .map_err(|source| DiskFault::new(DiskOp::CreateDir, &*path, source))?;
            disk.sync_dir(log_dir).map_err(|source| DiskFault::new(DiskOp::SyncDir, log_dir, source))?;
        }
        Ok(MetadataDir { disk, path })
    }

    pub fn path(&self) -> &Path {
        &self.path
    }

    /// `None` before the first election.
    ///
    /// # Errors
    /// The voter must stop when its state cannot be read: it could vote twice in an epoch.
    pub fn quorum_state(&self) -> Result<Option<QuorumState>, LogFault> {
        let path = self.path.join(quorum_state::FILE_NAME);
        let Some(bytes) = read_file(&*self.disk, &path, quorum_state::BYTES_MAX)? else { return Ok(None) };
        quorum_state::decode(&bytes).map(Some).map_err(|why| LogFault::malformed(path, why))
    }

    /// Replaces the file with the quorum's state. It is durable when this returns.
    pub fn write_quorum_state(&self, state: &QuorumState) -> Result<(), LogFault> {
        let path = self.path.join(quorum_state::FILE_NAME);
        Ok(replace_file(&*self.disk, &path, &quorum_state::encode(state))?)
    }

    /// Removes the file with the quorum's state, durably.
    pub fn remove_quorum_state(&self) -> Result<(), LogFault> {
        let path = self.path.join(quorum_state::FILE_NAME);
        match self.disk.remove_file(&path) {
            Ok(()) => Ok(crate::files::log_files::sync_dir(&*self.disk, &self.path)?),
            Err(error) if error.kind() == std::io::ErrorKind::NotFound => Ok(()),
            Err(error) => Err(DiskFault::new(DiskOp::Remove, path, error).into()),
        }
    }

    /// Notes the end of records that are synced and committed. The file is not synced, because an earlier end is true too.
    pub fn note_synced_end(&self, end: i64) -> std::io::Result<()> {
        self.note_offset(synced_end::FILE_NAME, end)
    }

    /// Notes the end of records that a quorum of several voters has committed. This file is not synced either.
    pub fn note_committed_end(&self, end: i64) -> std::io::Result<()> {
        self.note_offset(synced_end::COMMITTED_FILE_NAME, end)
    }

    fn note_offset(&self, name: &str, offset: i64) -> std::io::Result<()> {
        let file = self.disk.open(&self.path.join(name), OpenMode::CreateOrOpen)?;
        file.write_at(&synced_end::encode(offset), 0)
    }

    /// The offset of [`MetadataDir::note_synced_end`].
    pub fn synced_end(&self) -> Option<i64> {
        read_offset(&*self.disk, &self.path.join(synced_end::FILE_NAME))
    }

    /// Complete snapshots, oldest first. Files of interrupted writes and deletions are removed.
    pub fn snapshots(&self) -> Result<Vec<SnapshotId>, LogFault> {
        let is_ours = |name: &str| SnapshotFile::parse(name).is_some();
        let mut whole = Vec::new();
        for name in names_of(&*self.disk, &self.path, EntryKind::File, is_ours)? {
            match SnapshotFile::parse(&name) {
                Some(SnapshotFile::Whole(id)) => whole.push(id),
                Some(SnapshotFile::Partial(_) | SnapshotFile::Deleted(_)) => self.remove(&name)?,
                None => {}
            }
        }
        whole.sort();
        Ok(whole)
    }

    /// The bytes of a snapshot: record batches one after the other.
    pub fn read_snapshot(&self, id: SnapshotId) -> Result<Bytes, LogFault> {
        let path = self.path.join(id.file_name());
        match read_file(&*self.disk, &path, SNAPSHOT_MAX_BYTES)? {
            Some(bytes) => Ok(bytes.into()),
            None => Err(LogFault::malformed(path, Malformed::Truncated)),
        }
    }

    /// Size of a snapshot's file in bytes.
    pub fn snapshot_len(&self, id: SnapshotId) -> Result<u64, LogFault> {
        let path = self.path.join(id.file_name());
        let stat = self.disk.stat(&path).map_err(|source| DiskFault::new(DiskOp::Open, path, source))?;
        Ok(stat.len)
    }

    /// Returns at most `max_bytes` of a snapshot from `position` on, and the size of the whole snapshot. `None` when
    /// `position` is outside the snapshot.
    pub fn snapshot_slice(
        &self,
        id: SnapshotId,
        position: i64,
        max_bytes: u32,
    ) -> Result<Option<(FileSlice, u64)>, LogFault> {
        let path = self.path.join(id.file_name());
        let size = self.snapshot_len(id)?;
        let Some(position) = u64::try_from(position).ok().filter(|position| *position < size) else {
            return Ok(None);
        };
        let len = (size - position).min(max_bytes.into()) as u32;
        let source = Arc::new(SnapshotFileSource { disk: self.disk.clone(), path });
        Ok(Some((FileSlice { source, position, len }, size)))
    }

    /// Writes a snapshot, atomically and durably. `unique` distinguishes the temporary names of two attempts.
    pub fn write_snapshot(&self, id: SnapshotId, batches: &[u8], unique: u64) -> Result<(), LogFault> {
        let partial = self.path.join(id.partial_name(unique));
        let path = self.path.join(id.file_name());
        if let Err(fault) = write_file(&*self.disk, &partial, batches, true) {
            // The disk may be full. If the removal fails, the next start removes the file.
            let _ = self.disk.remove_file(&partial);
            return Err(fault.into());
        }
        self.disk
            .set_read_only(&partial)
            .and_then(|()| self.disk.rename(&partial, &path))
            .map_err(|source| DiskFault::new(DiskOp::Rename, path, source))?;
        self.sync_dir()
    }

    /// Removes a snapshot. After an interruption, the next start removes the rest.
    pub fn delete_snapshot(&self, id: SnapshotId) -> Result<(), LogFault> {
        let path = self.path.join(id.file_name());
        self.disk
            .rename(&path, &self.path.join(id.deleted_name()))
            .map_err(|source| DiskFault::new(DiskOp::Rename, path, source))?;
        self.sync_dir()?;
        self.remove(&id.deleted_name())
    }

    fn remove(&self, name: &str) -> Result<(), LogFault> {
        let path = self.path.join(name);
        Ok(self.disk.remove_file(&path).map_err(|source| DiskFault::new(DiskOp::Remove, path, source))?)
    }

    fn sync_dir(&self) -> Result<(), LogFault> {
        let sync = self.disk.sync_dir(&self.path);
        Ok(sync.map_err(|source| DiskFault::new(DiskOp::SyncDir, &*self.path, source))?)
    }
}

/// The end of the records that the owner of the metadata log in `dir` has noted as committed; 0 without a note.
pub fn committed_end(disk: &dyn Disk, dir: &Path) -> i64 {
    let names = [synced_end::FILE_NAME, synced_end::COMMITTED_FILE_NAME];
    names.into_iter().filter_map(|name| read_offset(disk, &dir.join(name))).max().unwrap_or(0)
}

fn read_offset(disk: &dyn Disk, path: &Path) -> Option<i64> {
    synced_end::decode(&read_file(disk, path, synced_end::BYTES).ok()??)
}

/// Opens the snapshot file again for each read.
struct SnapshotFileSource {
    disk: Arc<dyn Disk>,
    path: PathBuf,
}

impl FileSource for SnapshotFileSource {
    fn open(&self) -> Result<Arc<dyn DiskFile>, DiskFault> {
        self.disk
            .open(&self.path, OpenMode::Read)
            .map_err(|source| DiskFault::new(DiskOp::Open, &*self.path, source))
    }
}

/// The bootstrap records of releases before 4.4; `None` when the log directory has none.
pub fn read_bootstrap_checkpoint(disk: &dyn Disk, log_dir: &Path) -> Result<Option<Bytes>, LogFault> {
    let path = log_dir.join(BOOTSTRAP_CHECKPOINT);
    Ok(read_file(disk, &path, SNAPSHOT_MAX_BYTES)?.map(Bytes::from))
}
