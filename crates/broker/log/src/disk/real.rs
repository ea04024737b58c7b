//! The operating system's files.

use std::fs::{self, File, OpenOptions};
use std::io::{self, IoSlice};
use std::os::fd::{AsFd, BorrowedFd};
use std::os::unix::fs::{DirBuilderExt, FileExt, MetadataExt, PermissionsExt};
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::AtomicBool;
use std::time::{Duration, UNIX_EPOCH};

use super::no_wait;
use super::syncs::Syncs;
use super::{DirEntry, Disk, DiskFile, DiskFileSystem, DiskLock, DiskSpace, EntryKind, FileStat, OpenMode};

/// Maximum number of slices in one call (`IOV_MAX` on Linux and macOS).
const IOV_MAX: usize = 1024;

/// The file systems of this machine.
#[derive(Clone, Copy, Debug, Default)]
pub struct RealDisk;

impl RealDisk {
    pub fn shared() -> Arc<dyn Disk> {
        Arc::new(RealDisk)
    }
}

/// The flag is set when the file system has no reads that give up instead of waiting.
struct RealFile(File, Syncs, AtomicBool);

struct RealLock(#[expect(dead_code, reason = "closing the descriptor releases the lock")] File);

impl DiskLock for RealLock {}

struct RealFileSystem(File, Syncs);

impl DiskFileSystem for RealFileSystem {
    fn sync(&self) -> io::Result<()> {
        self.1.run(|| klamm_system::sync_file_system(&self.0))
    }
}

impl Disk for RealDisk {
    fn open(&self, path: &Path, mode: OpenMode) -> io::Result<Arc<dyn DiskFile>> {
        let mut options = OpenOptions::new();
        options.read(true);
        match mode {
            OpenMode::Read => &mut options,
            OpenMode::ReadWrite => options.write(true),
            OpenMode::CreateOrOpen => options.write(true).create(true).truncate(false),
            OpenMode::CreateOrTruncate => options.write(true).create(true).truncate(true),
        };
        let file = match mode == OpenMode::Read && no_wait::is_active() {
            true => klamm_system::open_cached(path).ok_or_else(no_wait::give_up)?,
            false => options.open(path).map_err(|error| explain_not_found(path, error))?,
        };
        Ok(Arc::new(RealFile(file, Syncs::default(), AtomicBool::new(false))))
    }

    fn stat(&self, path: &Path) -> io::Result<FileStat> {
        if no_wait::is_active() {
            return Err(no_wait::give_up());
        }
        let metadata = fs::metadata(path).map_err(|error| explain_not_found(path, error))?;
        let modified_ms = metadata.mtime() * 1000 + metadata.mtime_nsec() / 1_000_000;
        let changed_ms = metadata.ctime() * 1000 + metadata.ctime_nsec() / 1_000_000;
        Ok(FileStat { len: metadata.len(), modified_ms, changed_ms })
    }

    fn list(&self, dir: &Path) -> io::Result<Vec<DirEntry>> {
        let mut entries = Vec::new();
        for entry in fs::read_dir(dir).map_err(|error| explain_not_found(dir, error))? {
            let entry = entry?;
            let own_type = entry.file_type()?;
            let is_link = own_type.is_symlink();
            let target = if is_link {
                fs::metadata(entry.path()).map(|target| target.file_type())
            } else {
                Ok(own_type)
            };
            let kind = match target {
                Ok(file_type) if file_type.is_file() => EntryKind::File,
                Ok(file_type) if file_type.is_dir() => EntryKind::Directory,
                _ => EntryKind::Other,
            };
            if let Ok(name) = entry.file_name().into_string() {
                entries.push(DirEntry { name, kind, is_link });
            }
        }
        Ok(entries)
    }

    fn create_dir(&self, dir: &Path) -> io::Result<()> {
        fs::create_dir_all(dir)
    }

    fn create_private_dir(&self, dir: &Path) -> io::Result<()> {
        dir.parent().map_or(Ok(()), fs::create_dir_all)?;
        // The umask decides whether the group may write; the usual one makes this 750.
        fs::DirBuilder::new().recursive(true).mode(0o770).create(dir)
    }

    fn rename(&self, from: &Path, to: &Path) -> io::Result<()> {
        fs::rename(from, to)
    }

    fn remove_file(&self, path: &Path) -> io::Result<()> {
        klamm_system::remove_file(path)
    }

    fn remove_dir(&self, dir: &Path) -> io::Result<()> {
        match fs::remove_dir(dir) {
            Err(error) if error.kind() == io::ErrorKind::NotADirectory => fs::remove_file(dir),
            removed => removed,
        }
    }

    fn sync_dir(&self, dir: &Path) -> io::Result<()> {
        let dir = File::open(dir)?;
        Syncs::default().run(|| dir.sync_all())
    }

    fn file_system(&self, dir: &Path) -> io::Result<Option<Box<dyn DiskFileSystem>>> {
        let opened = klamm_system::open_file_system(dir)?;
        Ok(opened.map(|dir| Box::new(RealFileSystem(dir, Syncs::default())) as _))
    }

    fn space(&self, dir: &Path) -> io::Result<DiskSpace> {
        let (total, usable) = klamm_system::space(dir)?;
        Ok(DiskSpace { total, usable })
    }

    fn lock(&self, path: &Path) -> io::Result<Option<Box<dyn DiskLock>>> {
        let file = OpenOptions::new().read(true).write(true).create(true).truncate(false).open(path)?;
        Ok(klamm_system::try_lock(&file)?.then(|| Box::new(RealLock(file)) as _))
    }

    fn set_read_only(&self, path: &Path) -> io::Result<()> {
        fs::set_permissions(path, fs::Permissions::from_mode(0o400))
    }

    fn set_modified(&self, path: &Path, modified_ms: i64) -> io::Result<()> {
        let since_1970 = Duration::from_millis(u64::try_from(modified_ms).unwrap_or(0));
        OpenOptions::new().write(true).open(path)?.set_modified(UNIX_EPOCH + since_1970)
    }
}

/// Replaces `NotFound` by another error when `path` is a symbolic link without a target (see [`Disk`]).
fn explain_not_found(path: &Path, error: io::Error) -> io::Error {
    match error.kind() == io::ErrorKind::NotFound && fs::symlink_metadata(path).is_ok() {
        true => io::Error::other("the target of the symbolic link is missing"),
        false => error,
    }
}

impl DiskFile for RealFile {
    fn read_at(&self, buf: &mut [u8], position: u64) -> io::Result<usize> {
        match no_wait::is_active() {
            true => {
                klamm_system::read_cached(&self.0, &self.2, buf, position).ok_or_else(no_wait::give_up)?
            }
            false => self.0.read_at(buf, position),
        }
    }

    fn load(&self, position: u64, len: u32) {
        klamm_system::load_into_cache(&self.0, position, len);
    }

    fn write_vectored_at(&self, bufs: &[IoSlice<'_>], position: u64) -> io::Result<()> {
        let mut position = position;
        for chunk in bufs.chunks(IOV_MAX) {
            position += write_chunk(&self.0, chunk, position)?;
        }
        Ok(())
    }

    fn sync_data(&self) -> io::Result<()> {
        self.1.run(|| self.0.sync_data())
    }

    fn sync_all(&self) -> io::Result<()> {
        self.1.run(|| self.0.sync_all())
    }

    fn begin_write_back(&self, bytes: std::ops::Range<u32>) {
        klamm_system::begin_write_back(&self.0, bytes);
    }

    fn write_back_in_steps(&self) -> io::Result<()> {
        let len = self.len()?;
        self.1.run(|| klamm_system::write_back_in_steps(&self.0, len))
    }

    fn write_lost_pages(&self) -> io::Result<()> {
        klamm_system::write_lost_pages(&self.0)
    }

    fn set_len(&self, len: u64) -> io::Result<()> {
        self.0.set_len(len)
    }

    fn len(&self) -> io::Result<u64> {
        Ok(self.0.metadata()?.len())
    }

    fn fd(&self) -> Option<BorrowedFd<'_>> {
        Some(self.0.as_fd())
    }
}

/// Writes all bytes of at most `IOV_MAX` slices; returns their number.
fn write_chunk(file: &File, bufs: &[IoSlice<'_>], position: u64) -> io::Result<u64> {
    let total: usize = bufs.iter().map(|buf| buf.len()).sum();
    let mut written = match rustix::io::pwritev(file, bufs, position) {
        Ok(written) => written,
        Err(rustix::io::Errno::INTR) => 0,
        Err(error) => return Err(error.into()),
    };
    // After a short write (a full disk, a signal) the rest is written slice by slice.
    let mut start = 0;
    for buf in bufs {
        let end = start + buf.len();
        if written < end {
            let done = written.saturating_sub(start);
            file.write_all_at(&buf[done..], position + (start + done) as u64)?;
            written = end;
        }
        start = end;
    }
    assert_eq!(written, total, "{written} of {total} bytes were written");
    Ok(total as u64)
}

#[cfg(test)]
mod tests {

    use crate::disk::real::RealDisk;
    use crate::disk::{Disk, OpenMode};
    use crate::without_waiting;

    /// Whether the kernel drops the pages, and whether it can tell, depends on the file system.
    #[test]
    fn a_read_gives_the_bytes_or_gives_up_and_succeeds_after_loading() {
        let dir = tempfile::TempDir::new().unwrap();
        let (path, content) = (dir.path().join("file"), Vec::from_iter((0..=250).cycle().take(1 << 20)));
        std::fs::write(&path, &content).unwrap();
        let file = RealDisk.open(&path, OpenMode::Read).unwrap();
        file.sync_data().unwrap();
        let _ = klamm_system::evict(file.fd().unwrap());
        let read = || {
            let mut bytes = vec![0; content.len()];
            without_waiting(|| file.read_exact_at(&mut bytes, 0)).map(|read| read.is_ok() && bytes == content)
        };
        assert_ne!(read(), Some(false));
        file.load(0, 2 << 20);
        assert_eq!(read(), Some(true));
        assert!(
            without_waiting(|| RealDisk.open(&dir.path().join("absent"), OpenMode::Read).is_err()).is_none()
        );
        assert!(RealDisk.stat(&path).is_ok(), "the mode has ended");
    }
}
