//! File systems: this crate accesses files only through these traits.
//!
//! * [`real`] – the operating system's files; the only module of this crate that uses `std::fs`.
//! * `sim` (feature `sim`) – a disk in memory that can lose what was not synced.
//! * [`no_wait`] – reads that give up instead of waiting for the disk.
//! * `syncs` – a sync of an open file is not tried again after it has failed.
//!
//! All other calls block. Positions and lengths are bytes. A write either takes all bytes or fails; after a failed
//! write or sync the caller must not use that file for writing again, because the kernel may have dropped the
//! dirty pages.

pub mod no_wait;
pub mod real;
#[cfg(any(test, feature = "sim"))]
pub mod sim;
mod syncs;

pub use syncs::skip_syncs;

use std::io::{self, IoSlice};
use std::ops::Range;
use std::os::fd::BorrowedFd;
use std::path::Path;
use std::sync::Arc;

/// How a file is opened.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum OpenMode {
    /// Existing file, reading only.
    Read,
    /// Existing file, reading and writing.
    ReadWrite,
    /// Reading and writing; created empty when absent, content kept when present.
    CreateOrOpen,
    /// Reading and writing; created when absent, emptied when present.
    CreateOrTruncate,
}

/// What a directory entry is.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum EntryKind {
    File,
    Directory,
    /// A device, a socket, or a symbolic link whose target is missing or cannot be reached.
    Other,
}

/// One entry of a directory listing. Names that are not UTF-8 are not listed: Kafka and Klamm write none.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct DirEntry {
    pub name: String,
    /// Kind of the entry, or of its target if it is a symbolic link.
    pub kind: EntryKind,
    pub is_link: bool,
}

/// Length and age of a file.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct FileStat {
    pub len: u64,
    /// Last change of the content, wall clock, ms since 1970.
    pub modified_ms: i64,
    /// Last change of the content or the attributes. A copy or a restore cannot keep it.
    pub changed_ms: i64,
}

/// Size and free space of a file system, in bytes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct DiskSpace {
    pub total: u64,
    /// Free space for unprivileged processes.
    pub usable: u64,
}

/// An exclusive lock on a directory, released on drop.
pub trait DiskLock: Send + Sync {}

/// A whole file system.
pub trait DiskFileSystem: Send + Sync {
    /// Makes all writes durable (syncfs). Faster than many single syncs, but slower than a few, because it includes the files
    /// of other processes. After a failure, all further calls fail.
    fn sync(&self) -> io::Result<()>;
}

/// A file system, or the part of one below some directory.
///
/// Symbolic links are followed, as in Kafka: operators move a partition's directory to another disk and leave a link. For a
/// link without a target, the error is not `NotFound`: the disk may not be mounted yet, and no new file may replace the link.
pub trait Disk: Send + Sync {
    fn open(&self, path: &Path, mode: OpenMode) -> io::Result<Arc<dyn DiskFile>>;

    /// `NotFound` when there is no entry of that name.
    fn stat(&self, path: &Path) -> io::Result<FileStat>;

    /// Entries in no fixed order.
    fn list(&self, dir: &Path) -> io::Result<Vec<DirEntry>>;

    /// Creates the directory and missing parents; an existing directory is no error.
    fn create_dir(&self, dir: &Path) -> io::Result<()>;

    /// Like [`Disk::create_dir`], but only the owner and the group can enter a new `dir`. Its parents get the usual
    /// permissions, because `dir` may be given to another owner afterwards.
    fn create_private_dir(&self, dir: &Path) -> io::Result<()> {
        self.create_dir(dir)
    }

    /// Atomic within a file system, replaces a file at `to`. Durable after [`Disk::sync_dir`] of the parents.
    fn rename(&self, from: &Path, to: &Path) -> io::Result<()>;

    /// Removes a file. Of a symbolic link, the link is removed.
    fn remove_file(&self, path: &Path) -> io::Result<()>;

    /// Removes an empty directory. Of a symbolic link to a directory, the link is removed.
    fn remove_dir(&self, dir: &Path) -> io::Result<()>;

    /// Makes creations, renames and removals of the directory's entries durable.
    fn sync_dir(&self, dir: &Path) -> io::Result<()>;

    /// The file system of `dir`, if one sync of it makes everything below `dir` durable and reports errors. That does not
    /// include the targets of links.
    fn file_system(&self, dir: &Path) -> io::Result<Option<Box<dyn DiskFileSystem>>>;

    /// The file system that holds `dir`.
    fn space(&self, dir: &Path) -> io::Result<DiskSpace>;

    /// Takes the exclusive lock on `path`, creating the file; `None` when another process holds the lock.
    fn lock(&self, path: &Path) -> io::Result<Option<Box<dyn DiskLock>>>;

    /// Removes all write permissions (metadata snapshots have mode 0400).
    fn set_read_only(&self, path: &Path) -> io::Result<()>;

    /// Sets the time of the file's last change, ms since 1970. Durable after [`DiskFile::sync_all`].
    fn set_modified(&self, path: &Path, modified_ms: i64) -> io::Result<()>;
}

/// An open file, shared by threads: no call depends on a cursor.
#[expect(
    clippy::len_without_is_empty,
    reason = "a file is not a collection, and its length takes a system call"
)]
pub trait DiskFile: Send + Sync {
    /// Returns the number of bytes read: 0 at the end of the file, possibly fewer than `buf` has room for.
    fn read_at(&self, buf: &mut [u8], position: u64) -> io::Result<usize>;

    /// Waits until these bytes are in memory. The read that needs them reports errors.
    fn load(&self, _position: u64, _len: u32) {}

    /// Writes all of `bufs`, one after the other, starting at `position`.
    fn write_vectored_at(&self, bufs: &[IoSlice<'_>], position: u64) -> io::Result<()>;

    /// Content and length survive a power cut (fdatasync).
    fn sync_data(&self) -> io::Result<()>;

    /// Like `sync_data`, but also syncs all attributes (fsync).
    fn sync_all(&self) -> io::Result<()>;

    /// Asks the kernel to begin writing these bytes to the disk, without waiting. The next sync reports errors.
    fn begin_write_back(&self, _bytes: Range<u32>) {}

    /// Writes the file to the disk in small parts before a sync, so that syncs of other files wait for one part instead of
    /// all. It makes nothing durable, but an error counts as a failed sync.
    fn write_back_in_steps(&self) -> io::Result<()> {
        Ok(())
    }

    /// Writes the cached bytes again that the disk lacks since a failed sync.
    fn write_lost_pages(&self) -> io::Result<()> {
        Ok(())
    }

    /// Cuts the file or extends it with zeros.
    fn set_len(&self, len: u64) -> io::Result<()>;

    fn len(&self) -> io::Result<u64>;

    /// The descriptor for sendfile; `None` on a simulated disk.
    fn fd(&self) -> Option<BorrowedFd<'_>>;
}

impl dyn DiskFile + '_ {
    pub fn write_at(&self, buf: &[u8], position: u64) -> io::Result<()> {
        self.write_vectored_at(&[IoSlice::new(buf)], position)
    }

    /// Fills `buf` from `position` up to the end of the file; returns the number of bytes read.
    pub fn read_full_at(&self, buf: &mut [u8], position: u64) -> io::Result<usize> {
        let mut filled = 0;
        while filled < buf.len() {
            match self.read_at(&mut buf[filled..], position + filled as u64) {
                Ok(0) => break,
                Ok(read) => filled += read,
                Err(error) if error.kind() == io::ErrorKind::Interrupted => {}
                Err(error) => return Err(error),
            }
        }
        Ok(filled)
    }

    /// Fills `buf` from `position` or fails with `UnexpectedEof`.
    pub fn read_exact_at(&self, buf: &mut [u8], position: u64) -> io::Result<()> {
        let read = self.read_full_at(buf, position)?;
        if read < buf.len() {
            return Err(io::ErrorKind::UnexpectedEof.into());
        }
        Ok(())
    }
}
