//! One sync for all files of a log directory, where that is possible.

use std::path::{Path, PathBuf};
use std::sync::{Arc, OnceLock};

use crate::disk::{Disk, DiskFileSystem};
use crate::fault::{DiskFault, DiskOp};

/// The file system of a log directory.
pub struct FileSystem {
    disk: Arc<dyn Disk>,
    log_dir: PathBuf,
    whole: Option<Box<dyn DiskFileSystem>>,
    /// Whether the directory has a link, which may lead to another file system. Checked at the first use, because listing
    /// many partitions would delay the start.
    has_link: OnceLock<bool>,
}

impl FileSystem {
    /// Call before anything is written: earlier errors may not be reported.
    pub fn open(disk: Arc<dyn Disk>, log_dir: &Path) -> Result<FileSystem, DiskFault> {
        let whole =
            disk.file_system(log_dir).map_err(|source| DiskFault::new(DiskOp::Open, log_dir, source))?;
        Ok(FileSystem { disk, log_dir: log_dir.to_owned(), whole, has_link: OnceLock::new() })
    }

    /// Whether [`FileSystem::sync`] may be called. Otherwise each file needs its own sync.
    pub fn can_sync(&self) -> bool {
        let has_link = || self.disk.list(&self.log_dir).map_or(true, |all| all.iter().any(|it| it.is_link));
        self.whole.is_some() && !*self.has_link.get_or_init(has_link)
    }

    /// Makes everything in the log directory durable.
    pub fn sync(&self) -> Result<(), DiskFault> {
        let synced = self.whole.as_ref().expect("the caller has checked can_sync").sync();
        synced.map_err(|source| DiskFault::new(DiskOp::SyncFileSystem, &*self.log_dir, source))
    }
}
