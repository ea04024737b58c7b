//! The store's directory. While it is missing, its disk is taken to be unmounted, and nothing is known about any object.

use std::fs::{self, File};
use std::io::{self, ErrorKind};
use std::os::unix::fs::{DirBuilderExt, MetadataExt};
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, Ordering::Relaxed};

use rustix::io::Errno;
use tracing::{info, warn};

use super::note::{self, Seen};
use crate::LOGGER;
use crate::fault::Failure;

/// The names of unfinished uploads begin with this.
pub const UPLOAD_PREFIX: &str = ".klamm-upload-";

pub struct Root {
    pub path: PathBuf,
    /// Whether a file system has been seen mounted at `path`. Unmounting it leaves an empty directory.
    was_mount_point: AtomicBool,
    /// The file that tells later starts what has been seen at `path`.
    note: Option<PathBuf>,
    /// A failed direct write has been logged.
    has_fallen_back: AtomicBool,
}

impl Root {
    pub fn new(path: PathBuf, note: Option<PathBuf>) -> Root {
        Root { path, note, was_mount_point: AtomicBool::new(false), has_fallen_back: AtomicBool::new(false) }
    }

    /// Logs the first upload whose direct write has failed with `error`, after this number of bytes.
    pub fn note_fallback(&self, bytes: usize, error: Errno) {
        if !self.has_fallen_back.swap(true, Relaxed) {
            info!(
                target: LOGGER,
                "a direct write to {} has failed after {bytes} bytes: {error}; such copies use the page cache, which costs \
                 processor time; check that the file system supports O_DIRECT, and the limits fs.pipe-max-size and \
                 fs.pipe-user-pages-soft",
                self.path.display()
            );
        }
    }

    /// The file of a key, which is always below the root.
    pub fn path_of(&self, key: &str) -> Result<PathBuf, Failure> {
        let is_name = |name: &str| !matches!(name, "" | "." | "..") && !name.starts_with(UPLOAD_PREFIX);
        match key.split('/').all(is_name) && !key.contains('\0') {
            true => Ok(self.path.join(key)),
            false => Err(Failure::refused(
                "the key is not a relative path of plain names; check the key prefix for `//`, `.`, `..` and a leading `/`",
            )),
        }
    }

    /// The directories from that of `file` up to the root, without the root.
    pub fn folders_above<'a>(&self, file: &'a Path) -> Vec<&'a Path> {
        file.ancestors().skip(1).take_while(|folder| *folder != self.path).collect()
    }

    /// Creates the root, unless an earlier start has seen it.
    pub fn prepare(&self) -> Result<(), Failure> {
        let Some(file) = &self.note else { return self.create() };
        let noted = note::read(file, &self.path)
            .map_err(|error| Failure::unavailable(format!("cannot read {}: {error}", file.display())))?;
        self.was_mount_point.fetch_or(noted == Some(Seen::MountPoint), Relaxed);
        match noted {
            Some(_) => self.check().map_err(|failure| {
                failure.and(&format!("if that is intended, delete {} and restart", file.display()))
            })?,
            None => self.create()?,
        }
        let seen = if self.was_mount_point.load(Relaxed) { Seen::MountPoint } else { Seen::Directory };
        if noted != Some(seen)
            && let Err(error) =
                note::write(file, &self.path, seen).and_then(|()| sync_folder(&file.with_file_name(".")))
        {
            warn!(
                target: LOGGER,
                "cannot write {}: {error}; the next start will not notice if {} is not mounted",
                file.display(), self.path.display()
            );
        }
        Ok(())
    }

    fn create(&self) -> Result<(), Failure> {
        let create = || {
            let path = std::path::absolute(&self.path)?;
            let missing = path.ancestors().take_while(|folder| !folder.exists()).count();
            if missing > 0 {
                // The store has the records of all topics, so other users must not enter it.
                path.parent().map_or(Ok(()), fs::create_dir_all)?;
                fs::DirBuilder::new().recursive(true).mode(0o770).create(&path)?;
                path.ancestors().take(missing + 1).try_for_each(sync_folder)?;
                info!(target: LOGGER, "created the directory {} for remote segments", path.display());
            }
            Ok(())
        };
        create().map_err(|error| failure("create the directory", &error))?;
        self.check()
    }

    /// Fails unless the root is there.
    pub fn check(&self) -> Result<(), Failure> {
        let gone = |state: &str| {
            let root = self.path.display();
            Failure::unavailable(format!("the store's directory {root} {state}; mount its file system"))
        };
        // The dot makes this fail for a file.
        let own = match fs::metadata(self.path.join(".")) {
            Err(error) if error.kind() == ErrorKind::NotFound => return Err(gone("is missing")),
            own => own.map_err(|error| failure("open the store's directory", &error))?,
        };
        match fs::metadata(self.path.join("..")).map(|parent| parent.dev() != own.dev()) {
            Ok(true) => self.was_mount_point.store(true, Relaxed),
            Ok(false) if self.was_mount_point.load(Relaxed) => return Err(gone("has been unmounted")),
            _ => {}
        }
        Ok(())
    }

    /// Fails if `file` may only seem to be missing, because the root or the target of a link is.
    pub fn confirm_missing(&self, file: &Path) -> Result<(), Failure> {
        self.check()?;
        let mut paths = self.folders_above(file).into_iter().chain([file]);
        match paths.find(|path| path.is_symlink() && !path.exists()) {
            Some(link) => Err(Failure::unavailable(format!(
                "the target of the link {} is missing; mount its file system",
                link.display()
            ))),
            None => Ok(()),
        }
    }
}

/// Whether the error says that a path does not exist.
pub fn is_missing(error: &io::Error) -> bool {
    matches!(error.kind(), ErrorKind::NotFound | ErrorKind::NotADirectory)
}

pub fn sync_folder(folder: &Path) -> io::Result<()> {
    File::open(folder)?.sync_all().or_else(unless_unsupported)
}

/// Some network file systems, such as SMB, cannot sync a directory.
fn unless_unsupported(error: io::Error) -> io::Result<()> {
    match Errno::from_io_error(&error) {
        // Only on Linux are the last two the same.
        Some(number) if [Errno::INVAL, Errno::NOTTY, Errno::OPNOTSUPP, Errno::NOTSUP].contains(&number) => {
            Ok(())
        }
        _ => Err(error),
    }
}

/// `action` completes "cannot".
pub fn failure(action: &str, error: &io::Error) -> Failure {
    let cause = format!("cannot {action}: {error}");
    match error.kind() {
        ErrorKind::PermissionDenied | ErrorKind::ReadOnlyFilesystem => {
            Failure::refused(cause).and("let the broker's user read and write the store's directory")
        }
        ErrorKind::NotADirectory | ErrorKind::IsADirectory | ErrorKind::InvalidFilename => {
            Failure::refused(cause).and("check the store's directory and the key prefix")
        }
        ErrorKind::StorageFull | ErrorKind::QuotaExceeded => {
            Failure::unavailable(cause).and("enlarge the store's file system, or shorten the retention")
        }
        _ => Failure::unavailable(cause).and("check the store's disk or mount"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_directory_that_a_mount_leaves_behind_is_not_the_store() {
        let folder = tempfile::tempdir().expect("a folder");
        let root = Root::new(folder.path().to_owned(), None);
        assert!(root.check().is_ok());
        root.was_mount_point.store(true, Relaxed);
        assert!(root.check().is_err_and(|failure| failure.cause.contains("has been unmounted")));
    }

    #[test]
    fn a_mount_point_of_an_earlier_start_must_be_mounted() {
        let folder = tempfile::tempdir().expect("a folder");
        let (path, file) = (folder.path().join("root"), folder.path().join("note"));
        fs::create_dir(&path).and_then(|()| note::write(&file, &path, Seen::MountPoint)).expect("written");
        let root = Root::new(path.join(""), Some(file));
        for result in [root.prepare(), root.check()] {
            assert!(result.is_err_and(|failure| failure.cause.contains("has been unmounted")));
        }
    }

    #[test]
    fn only_a_file_system_without_syncs_of_directories_is_excused() {
        let errors = [Errno::INVAL, Errno::OPNOTSUPP, Errno::IO, Errno::NOSPC];
        assert_eq!(errors.map(|error| unless_unsupported(error.into()).is_ok()), [true, true, false, false]);
    }
}
