//! Writes the content of an upload to its file. The kernel copies a content that is a part of another file.

use std::fs::File;
use std::io::Write;

use klamm_log::{DiskFile, FileSlice};
use klamm_remote::store::Content;
use rustix::fs::{copy_file_range, sendfile};
use rustix::io::Errno;

use super::root::failure;
use crate::blocking::Watch;
use crate::fault::Failure;

/// Maximum size of one copy by the kernel.
const KERNEL_STEP_BYTES: usize = 8 << 20;
/// Size of one copy through memory.
const MEMORY_STEP_BYTES: usize = 1 << 20;
/// Number of bytes after which the file is synced. One sync of a whole segment would delay those of producers on the same
/// disk, and could not be told from a disk that hangs.
const SYNC_BYTES: usize = 32 << 20;

/// The errors with which the kernel declines a way of copying.
const DECLINED: [Errno; 5] = [Errno::XDEV, Errno::INVAL, Errno::NOSYS, Errno::OPNOTSUPP, Errno::PERM];

/// The ways to copy between files, the cheapest first.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Way {
    CopyFileRange,
    Sendfile,
    Memory,
}

struct Output<'a> {
    file: &'a File,
    watch: &'a Watch,
    unsynced_bytes: usize,
}

pub fn copy(mut content: Box<dyn Content>, file: &File, watch: &Watch) -> Result<(), Failure> {
    let mut output = Output { file, watch, unsynced_bytes: 0 };
    if let Some(slice) = content.as_file() {
        return output.copy_slice(&slice, Way::CopyFileRange);
    }
    loop {
        let part = content.next_part(MEMORY_STEP_BYTES).map_err(Failure::of_content)?;
        output.write(&part)?;
        output.advance(part.len())?;
        if part.len() < MEMORY_STEP_BYTES {
            return Ok(());
        }
    }
}

impl Output<'_> {
    fn copy_slice(&mut self, slice: &FileSlice, mut way: Way) -> Result<(), Failure> {
        let source = slice.source.open().map_err(Failure::of_content)?;
        let (mut position, end) = (slice.position, slice.position + u64::from(slice.len));
        while position < end {
            match self.copy_step(&*source, position, (end - position) as usize, way)? {
                0 if way == Way::CopyFileRange => way = Way::Sendfile,
                0 => way = Way::Memory,
                count => {
                    position += count as u64;
                    self.advance(count)?;
                }
            }
        }
        Ok(())
    }

    /// Copies some of `len` bytes and returns their number; 0 if the kernel cannot do it in this way.
    fn copy_step(&mut self, source: &dyn DiskFile, at: u64, len: usize, way: Way) -> Result<usize, Failure> {
        let (mut position, step) = (at, len.min(KERNEL_STEP_BYTES));
        let copied = match (way, source.fd()) {
            (Way::CopyFileRange, Some(fd)) => copy_file_range(fd, Some(&mut position), self.file, None, step),
            (Way::Sendfile, Some(fd)) => sendfile(self.file, fd, Some(&mut position), step),
            _ => {
                let bytes = read(source, at, len)?;
                return self.write(&bytes).map(|()| bytes.len());
            }
        };
        match copied {
            Ok(count) => Ok(count),
            Err(error) if error == Errno::INTR || DECLINED.contains(&error) => Ok(0),
            // The error does not tell which of the files has failed.
            Err(error) => read(source, at, len).and(Err(failure("write the file", &error.into()))),
        }
    }

    fn write(&mut self, bytes: &[u8]) -> Result<(), Failure> {
        self.file.write_all(bytes).map_err(|error| failure("write the file", &error))
    }

    fn advance(&mut self, count: usize) -> Result<(), Failure> {
        self.unsynced_bytes += count;
        if self.unsynced_bytes >= SYNC_BYTES {
            self.watch.advance()?;
            self.file.sync_data().map_err(|error| failure("sync the file", &error))?;
            self.unsynced_bytes = 0;
        }
        self.watch.advance()
    }
}

/// Reads the first step of `len` bytes.
fn read(source: &dyn DiskFile, position: u64, len: usize) -> Result<Vec<u8>, Failure> {
    let mut bytes = vec![0; len.min(MEMORY_STEP_BYTES)];
    source.read_exact_at(&mut bytes, position).map_err(Failure::of_content)?;
    Ok(bytes)
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;
    use crate::blocking::Threads;
    use crate::tests::{file_slice, pattern};

    #[tokio::test]
    async fn all_ways_copy_the_same_bytes() {
        let (folder, bytes) = (tempfile::tempdir().expect("a folder"), pattern(KERNEL_STEP_BYTES + 100));
        let slice = file_slice(folder.path(), &bytes, 7..bytes.len() - 9);
        for way in [Way::CopyFileRange, Way::Sendfile, Way::Memory] {
            let (slice, path) = (slice.clone(), folder.path().join("copy"));
            let file = File::create(&path).expect("a file");
            let copy =
                move |watch: &Watch| Output { file: &file, watch, unsynced_bytes: 0 }.copy_slice(&slice, way);
            Threads::new(1, Duration::from_secs(60)).run(copy).await.expect("copied");
            assert!(std::fs::read(path).expect("readable") == bytes[7..bytes.len() - 9]);
        }
    }
}
