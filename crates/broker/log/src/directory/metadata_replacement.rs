//! Replaces the metadata log of a stopped node, and keeps the old files.
//!
//! ```text
//! klamm-recovered-metadata is written ─► the old directory is renamed to -stray ─► a new one gets the snapshot
//!   ─► klamm-recovered-metadata is removed
//! ```
//! The first step is atomic, and decides the outcome: after a crash, the next command or start does the others.

use std::path::PathBuf;

use klamm_base::{TopicPartition, Uuid};

use super::log_dir::LogDir;
use super::metadata_dir::{DIR_NAME, MetadataDir, SNAPSHOT_MAX_BYTES};
use crate::disk::EntryKind;
use crate::fault::{DiskFault, DiskOp, LogFault, Malformed};
use crate::files::log_files::{dir_exists, names_of, read_file, replace_file, sync_dir, write_file};
use crate::format::file_name::{FileKind, FileName};
use crate::format::partition_dir_name::{self, DirKind};
use crate::format::recovered_metadata;
use crate::format::snapshot_name::{SnapshotFile, SnapshotId};

impl LogDir {
    /// Replaces the metadata log by one snapshot. Returns the directory with the old files, if there were any. `unique`
    /// becomes a part of its name.
    pub fn replace_metadata(
        &self,
        id: SnapshotId,
        snapshot: &[u8],
        unique: Uuid,
    ) -> Result<Option<PathBuf>, LogFault> {
        let path = self.path().join(recovered_metadata::FILE_NAME);
        replace_file(&**self.disk(), &path, &recovered_metadata::encode(id, snapshot))?;
        self.finish_metadata_replacement(unique)
    }

    /// Whether [`LogDir::finish_metadata_replacement`] has something to do.
    pub fn has_metadata_replacement(&self) -> Result<bool, LogFault> {
        let path = self.path().join(recovered_metadata::FILE_NAME);
        match self.disk().stat(&path) {
            Ok(_) => Ok(true),
            Err(error) if error.kind() == std::io::ErrorKind::NotFound => Ok(false),
            Err(source) => Err(DiskFault::new(DiskOp::Open, path, source).into()),
        }
    }

    /// Does the remaining steps of [`LogDir::replace_metadata`], if it was interrupted.
    pub fn finish_metadata_replacement(&self, unique: Uuid) -> Result<Option<PathBuf>, LogFault> {
        let path = self.path().join(recovered_metadata::FILE_NAME);
        let Some(bytes) = read_file(&**self.disk(), &path, SNAPSHOT_MAX_BYTES)? else { return Ok(None) };
        let (id, snapshot) = recovered_metadata::decode(&bytes)
            .ok_or_else(|| LogFault::malformed(&*path, Malformed::Truncated))?;
        // An earlier attempt may have created the new directory already.
        let is_old = |name: &String| match SnapshotFile::parse(name) {
            Some(SnapshotFile::Whole(found) | SnapshotFile::Partial(found)) => found != id,
            _ => true,
        };
        let kept = match self.metadata_files()?.iter().any(is_old) {
            true => self.set_metadata_aside(unique)?,
            false => None,
        };
        let files = MetadataDir::open(self.disk().clone(), self.path())?;
        if !files.snapshots()?.contains(&id) {
            files.write_snapshot(id, snapshot, 0)?;
        }
        // The earlier attempt may have ended before these syncs.
        sync_dir(&**self.disk(), files.path())?;
        self.sync_dir()?;
        self.disk().remove_file(&path).map_err(|source| DiskFault::new(DiskOp::Remove, path, source))?;
        self.sync_dir()?;
        Ok(kept)
    }

    /// Gives up an interrupted [`LogDir::replace_metadata`], so that the next start does not complete it.
    pub fn abandon_metadata_replacement(&self) -> Result<(), LogFault> {
        if !self.has_metadata_replacement()? {
            return Ok(());
        }
        let path = self.path().join(recovered_metadata::FILE_NAME);
        self.disk().remove_file(&path).map_err(|source| DiskFault::new(DiskOp::Remove, path, source))?;
        self.sync_dir()?;
        Ok(())
    }

    /// Renames the directory of the metadata log to `-stray`, and returns its new path; `None` if there is none.
    pub fn set_metadata_aside(&self, unique: Uuid) -> Result<Option<PathBuf>, LogFault> {
        let from = self.path().join(DIR_NAME);
        if !dir_exists(&**self.disk(), &from)? {
            return Ok(None);
        }
        let to = self.kept_metadata_path(unique);
        self.disk().rename(&from, &to).map_err(|source| DiskFault::new(DiskOp::Rename, from, source))?;
        self.sync_dir()?;
        Ok(Some(to))
    }

    /// Copies the segments and snapshots of the metadata log into a `-stray` directory, and returns its path. The log may be
    /// open, but must not change meanwhile.
    pub fn copy_metadata_aside(&self, unique: Uuid) -> Result<PathBuf, LogFault> {
        let disk = &**self.disk();
        let to = self.kept_metadata_path(unique);
        disk.create_private_dir(&to).map_err(|source| DiskFault::new(DiskOp::CreateDir, &*to, source))?;
        for name in self.metadata_files()?.iter().filter(|name| has_records(name)) {
            let bytes = read_file(disk, &self.path().join(DIR_NAME).join(name), SNAPSHOT_MAX_BYTES)?;
            write_file(disk, &to.join(name), &bytes.unwrap_or_default(), true)?;
        }
        sync_dir(disk, &to)?;
        self.sync_dir()?;
        Ok(to)
    }

    fn metadata_files(&self) -> Result<Vec<String>, DiskFault> {
        let dir = self.path().join(DIR_NAME);
        match dir_exists(&**self.disk(), &dir)? {
            true => names_of(&**self.disk(), &dir, EntryKind::File, |_| false),
            false => Ok(Vec::new()),
        }
    }

    fn kept_metadata_path(&self, unique: Uuid) -> PathBuf {
        let partition = TopicPartition::new("__cluster_metadata", 0);
        self.path().join(partition_dir_name::marked_name(&partition, DirKind::Stray, unique))
    }
}

/// Whether this is the name of a segment or of a complete snapshot.
fn has_records(name: &str) -> bool {
    let is_segment = FileName::parse(name).is_some_and(|it| it.kind == FileKind::Log && it.suffix.is_none());
    is_segment || matches!(SnapshotFile::parse(name), Some(SnapshotFile::Whole(_)))
}
