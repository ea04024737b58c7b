//! Reading a file with few calls, also while a broker appends to it.

use std::path::Path;
use std::sync::Arc;

use klamm_log::disk::{Disk, DiskFile, OpenMode};
use klamm_tool_base::command_line::files::unreadable;
use klamm_tool_base::exception::Exception;

use super::path::FilePath;

/// Bytes read at once.
const AHEAD_BYTES: usize = 1 << 16;

/// A file with the length that it had when it was opened.
pub struct Source {
    file: Arc<dyn DiskFile>,
    path: String,
    len: u64,
    /// Bytes of the file from `start` on.
    ahead: Vec<u8>,
    start: u64,
}

impl Source {
    /// # Errors
    /// Java's exception for a file that cannot be opened.
    pub fn open(disk: &dyn Disk, path: &FilePath) -> Result<Source, Exception> {
        let path = path.as_str();
        let file = disk.open(Path::new(path), OpenMode::Read).map_err(|fault| unreadable(path, &fault))?;
        let len = file.len().map_err(|fault| unreadable(path, &fault))?;
        Ok(Source { file, path: path.to_owned(), len, ahead: Vec::new(), start: 0 })
    }

    pub fn len(&self) -> u64 {
        self.len
    }

    /// The bytes at `position`; fewer than `size` only at the end of the file.
    ///
    /// # Errors
    /// The disk fails.
    pub fn read(&mut self, position: u64, size: usize) -> Result<&[u8], Exception> {
        let end = self.len.min(position.saturating_add(size as u64));
        let size = end.saturating_sub(position) as usize;
        let has_all = position >= self.start && end <= self.start + self.ahead.len() as u64;
        if !has_all {
            let wanted = (self.len.saturating_sub(position)).min(size.max(AHEAD_BYTES) as u64) as usize;
            self.ahead.resize(wanted, 0);
            self.start = position;
            let read = self.file.read_full_at(&mut self.ahead, position);
            self.ahead.truncate(*read.as_ref().unwrap_or(&0));
            read.map_err(|fault| unreadable(&self.path, &fault))?;
        }
        let at = (position - self.start) as usize;
        let until = self.ahead.len().min(at + size);
        Ok(&self.ahead[at.min(until)..until])
    }

    /// The whole file.
    ///
    /// # Errors
    /// The disk fails, or the file is larger than `max` bytes.
    pub fn read_all(&mut self, max: u64) -> Result<&[u8], Exception> {
        if self.len > max {
            // As Java's Files.readAllBytes.
            return Err(Exception::new("java.lang.OutOfMemoryError", "Required array size too large"));
        }
        self.read(0, self.len as usize)
    }
}
