//! Reads a file that grows, and detects other changes that make its position meaningless.

use std::fs::File;
use std::io::ErrorKind;
use std::os::unix::fs::FileExt;

use klamm_base::murmur2;
use klamm_connect_api::Failure;
use tracing::{info, warn};

use super::lines::{LINE_BYTES_MAX, Line, Lines, READ_BYTES};
use super::location::{Location, PathTarget};

/// Number of bytes at the end of each read that the next one reads again and compares. They reveal a file
/// that was truncated and has grown again.
const TAIL_BYTES: usize = 64;
/// Number of bytes at the beginning of the file, and before a position, that its checksum covers.
const CHECKED_BYTES: u64 = 1024;
const RESET: &str = "stop the connector and reset its offsets to read the file from its beginning";

/// A file that is read as it grows, like `tail -f` does, and the position in it. The file need not exist yet.
pub struct FollowedFile {
    location: Location,
    /// `None` until the file exists.
    file: Option<File>,
    /// The checksum of the stored offset. Those of Java have none.
    stored_checksum: Option<i64>,
    lines: Lines,
    /// Begins with the tail, which is the last bytes that were read, and has room for the next ones.
    buffer: Vec<u8>,
    /// The length of the tail. It is below [`TAIL_BYTES`] only near the beginning of the file.
    tail_bytes: usize,
}

impl FollowedFile {
    pub fn new(
        location: Location,
        position: u64,
        stored_checksum: Option<i64>,
    ) -> Result<FollowedFile, Failure> {
        let lines = Lines::new(position, LINE_BYTES_MAX);
        let buffer = vec![0; TAIL_BYTES + READ_BYTES];
        let mut followed =
            FollowedFile { location, file: None, stored_checksum, lines, buffer, tail_bytes: 0 };
        followed.open()?;
        if followed.file.is_none() {
            info!("the file {} does not exist; waiting for it", followed.location.name);
        }
        Ok(followed)
    }

    /// The position after the last line that was returned.
    pub fn position(&self) -> u64 {
        self.lines.position()
    }

    /// Identifies the content up to a position. `None` if it cannot be read, which the next read reports.
    pub fn checksum(&self, position: u64) -> Option<i64> {
        checksum(self.file.as_ref()?, position)
    }

    /// Returns `None` while the file has no further complete line. A failure is repeated by the next call.
    pub fn next_line(&mut self) -> Result<Option<Line>, Failure> {
        loop {
            let line = self.lines.next_line().map_err(|failure| {
                let name = &self.location.name;
                Failure::fatal(format!(
                    "file {name}: {failure}; to leave the line out, stop the connector and set its offset after the line"
                ))
            })?;
            if line.is_some() {
                return Ok(line);
            }
            let has_new_bytes = self.read()?;
            if !has_new_bytes {
                return Ok(None);
            }
        }
    }

    /// Opens the file if it exists, and reads the tail before the stored position.
    fn open(&mut self) -> Result<(), Failure> {
        let Some(file) = self.location.open(File::options().read(true))? else { return Ok(()) };
        let name = &self.location.name;
        let position = self.position();
        let tail_bytes = position.min(TAIL_BYTES as u64) as usize;
        let tail = &mut self.buffer[..tail_bytes];
        file.read_exact_at(tail, position - tail.len() as u64).map_err(|error| match error.kind() {
            ErrorKind::UnexpectedEof => Failure::fatal(format!(
                "the file {name} is shorter than the stored position {position}, so it was truncated or replaced; {RESET}"
            )),
            _ => self.location.failure("read", &error),
        })?;
        if position > 0 && self.stored_checksum.is_some() && self.stored_checksum != checksum(&file, position)
        {
            return Err(Failure::fatal(format!(
                "the file {name} has other content before the stored position {position}, so it was replaced; \
                 {RESET}, or set an offset that has only a position"
            )));
        }
        let is_at_line_start = matches!(tail.last(), None | Some(b'\n' | b'\r'));
        if !is_at_line_start {
            warn!(
                "the stored position {position} is inside a line of the file {name}, so the first record is a part of a \
                 line; the file has changed, or a Java worker has counted characters instead of bytes"
            );
        }
        self.tail_bytes = tail_bytes;
        self.file = Some(file);
        Ok(())
    }

    /// Reads the tail again and the bytes after it, and returns whether there were new ones. After a failure
    /// the old tail is put back, so that the next call compares the same bytes.
    fn read(&mut self) -> Result<bool, Failure> {
        if self.file.is_none() {
            self.open()?;
        }
        let Some(file) = &self.file else { return Ok(false) };
        let name = &self.location.name;
        let end = self.lines.end();
        let tail_bytes = self.tail_bytes;
        let mut tail = [0; TAIL_BYTES];
        tail.copy_from_slice(&self.buffer[..TAIL_BYTES]);
        let count = match file.read_at(&mut self.buffer, end - tail_bytes as u64) {
            Ok(count) => count,
            Err(error) => {
                self.buffer[..TAIL_BYTES].copy_from_slice(&tail);
                return Err(self.location.failure("read", &error));
            }
        };
        let is_tail_unchanged = self.buffer[..count].starts_with(&tail[..tail_bytes]);
        if !is_tail_unchanged {
            self.buffer[..TAIL_BYTES].copy_from_slice(&tail);
            let change = if count < tail_bytes { "truncated" } else { "overwritten" };
            return Err(Failure::fatal(format!(
                "the file {name} was {change} after {end} bytes were read; {RESET}"
            )));
        }
        let has_new_bytes = count > tail_bytes;
        // A file that has been replaced is first read to its end.
        if !has_new_bytes && self.location.target(file)? == PathTarget::OtherFile {
            return Err(Failure::fatal(format!(
                "the file {name} was replaced by another one after {end} bytes were read; {RESET}, or restart the task \
                 if the new file begins with the same lines"
            )));
        }
        self.lines.push(&self.buffer[tail_bytes..count]);
        self.tail_bytes = count.min(TAIL_BYTES);
        self.buffer.copy_within(count - self.tail_bytes..count, 0);
        Ok(has_new_bytes)
    }
}

fn checksum(file: &File, position: u64) -> Option<i64> {
    let len = position.min(CHECKED_BYTES);
    let mut bytes = vec![0; 2 * len as usize];
    let (head, tail) = bytes.split_at_mut(len as usize);
    file.read_exact_at(head, 0).ok()?;
    file.read_exact_at(tail, position - len).ok()?;
    Some(murmur2(&bytes).into())
}
