//! A local file that says that the store's directory has existed, and whether it was a mount point. Without it, a start
//! before the mount would look like the first start: segments would go to the disk below, and the mount would hide them.

use std::fs::{self, File};
use std::io::{self, ErrorKind, Write};
use std::os::unix::ffi::OsStrExt;
use std::path::Path;

/// What the store's directory has been.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Seen {
    Directory,
    MountPoint,
}

fn content(root: &Path, seen: Seen) -> Vec<u8> {
    let kind = match seen {
        Seen::Directory => "directory ",
        Seen::MountPoint => "mount point ",
    };
    // Without a slash at the end.
    [kind.as_bytes(), root.components().as_path().as_os_str().as_bytes(), b"\n"].concat()
}

/// `None` if the note is missing or incomplete, or concerns another directory.
pub fn read(note: &Path, root: &Path) -> io::Result<Option<Seen>> {
    match fs::read(note) {
        Ok(bytes) => {
            Ok([Seen::Directory, Seen::MountPoint].into_iter().find(|seen| bytes == content(root, *seen)))
        }
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(None),
        Err(error) => Err(error),
    }
}

pub fn write(note: &Path, root: &Path, seen: Seen) -> io::Result<()> {
    let mut file = File::create(note)?;
    file.write_all(&content(root, seen))?;
    file.sync_all()
}
