//! The calls of [`no_wait`], and loading bytes into the page cache.

use std::fs::{File, OpenOptions};
use std::io::{self, IoSliceMut};
use std::os::unix::fs::FileExt;
use std::path::Path;
use std::sync::LazyLock;
use std::sync::atomic::{AtomicBool, Ordering};

use rustix::fs::{Advice, CWD, Mode, OFlags, ResolveFlags, fadvise, openat2, sendfile};
use rustix::io::{Errno, ReadWriteFlags, preadv2};

use crate::disk::no_wait;

/// Opens a file for reading, if its path is cached. Other errors are left to the call that may wait.
pub fn open(path: &Path) -> io::Result<File> {
    let opened = openat2(CWD, path, OFlags::RDONLY | OFlags::CLOEXEC, Mode::empty(), ResolveFlags::CACHED);
    opened.map(File::from).map_err(|_| no_wait::give_up())
}

/// Reads cached bytes. If the file system cannot tell which are, such as tmpfs or NFS, `is_unsupported` is set, and the read
/// is an ordinary one.
pub fn read_at(file: &File, is_unsupported: &AtomicBool, buf: &mut [u8], position: u64) -> io::Result<usize> {
    if !is_unsupported.load(Ordering::Relaxed) {
        match preadv2(file, &mut [IoSliceMut::new(buf)], position, ReadWriteFlags::NOWAIT) {
            Err(Errno::OPNOTSUPP | Errno::NOSYS | Errno::PERM) => {
                is_unsupported.store(true, Ordering::Relaxed)
            }
            // Linux 5.9 and 5.10 may return 0 before the end of the file.
            Ok(0) | Err(_) => return Err(no_wait::give_up()),
            Ok(read) => return Ok(read),
        }
    }
    file.read_at(buf, position)
}

/// Waits until the bytes are cached. Sending them to `/dev/null` copies nothing, and reads ahead as a reader would.
pub fn load(file: &File, mut position: u64, len: u32) {
    static NULL: LazyLock<io::Result<File>> =
        LazyLock::new(|| OpenOptions::new().write(true).open("/dev/null"));
    let Ok(null) = &*NULL else { return };
    let end = position + u64::from(len);
    // Doubles the kernel's readahead. The test of a fetch's last byte looks like a random read if it is beyond that.
    let _ = fadvise(file, 0, None, Advice::Sequential);
    while let left @ 1.. = (end - position) as usize
        && sendfile(null, file, Some(&mut position), left).is_ok_and(|sent| sent > 0)
    {}
}

#[cfg(test)]
mod tests {
    use rustix::fs::{Advice, fadvise};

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
        fadvise(file.fd().unwrap(), 0, None, Advice::DontNeed).unwrap();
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
