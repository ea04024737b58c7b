//! One file of the write-ahead log.

use std::io::IoSlice;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use crate::disk::{Disk, DiskFile, OpenMode};
use crate::fault::{DiskFault, DiskOp};
use crate::format::write_ahead::{self, GROUP_HEADER_BYTES};

/// Maximum number of bytes by which a file grows ahead of its content.
const STEP_MAX: usize = 1 << 20;

/// An open file. It grows in steps that are filled with zeros, and is reused under a new name: a sync that changes neither
/// the length nor the blocks of a file does not wait for the journal of the file system.
pub(super) struct WalFile {
    file: Arc<dyn DiskFile>,
    path: PathBuf,
    salt: u64,
    /// End of the last group.
    position: usize,
    len: usize,
}

impl WalFile {
    /// The caller syncs `dir`.
    pub fn create(disk: &dyn Disk, dir: &Path, salt: u64) -> Result<WalFile, DiskFault> {
        let path = dir.join(write_ahead::file_name(salt));
        match disk.open(&path, OpenMode::CreateOrTruncate) {
            Ok(file) => Ok(WalFile { file, path, salt, position: 0, len: 0 }),
            Err(source) => Err(DiskFault::new(DiskOp::Create, path, source)),
        }
    }

    pub fn position(&self) -> usize {
        self.position
    }

    /// Writes the parts of `entries` as one group, and syncs it. After a failed write, the next group takes its place.
    pub fn append(&mut self, entries: &[&[u8]]) -> Result<(), DiskFault> {
        let end = self.position + GROUP_HEADER_BYTES + entries.iter().map(|part| part.len()).sum::<usize>();
        let zeros = vec![0; if end > self.len { end.min(STEP_MAX) } else { 0 }];
        let header = write_ahead::group_header(self.salt, entries);
        let mut slices = vec![IoSlice::new(&header)];
        slices.extend(entries.iter().map(|part| IoSlice::new(part)));
        slices.push(IoSlice::new(&zeros));
        let written = self.file.write_vectored_at(&slices, self.position as u64);
        written.map_err(|source| DiskFault::new(DiskOp::Write, &*self.path, source))?;
        self.file.sync_data().map_err(|source| DiskFault::new(DiskOp::Sync, &*self.path, source))?;
        self.position = end;
        self.len = self.len.max(end + zeros.len());
        Ok(())
    }

    /// Removes an empty file. A crash may bring it back.
    pub fn remove(self, disk: &dyn Disk) -> Result<(), DiskFault> {
        drop(self.file);
        disk.remove_file(&self.path).map_err(|source| DiskFault::new(DiskOp::Remove, self.path, source))
    }

    /// Empties the file by giving it another salt. The caller syncs the directory.
    pub fn recycle(&mut self, disk: &dyn Disk, salt: u64) -> Result<(), DiskFault> {
        let path = self.path.with_file_name(write_ahead::file_name(salt));
        disk.rename(&self.path, &path)
            .map_err(|source| DiskFault::new(DiskOp::Rename, &*self.path, source))?;
        self.path = path;
        self.salt = salt;
        self.position = 0;
        Ok(())
    }
}
