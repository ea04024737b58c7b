//! Reads a file that grows, and detects other changes that make its position meaningless.

use std::fs::File;
use std::io::ErrorKind;
use std::os::unix::fs::FileExt;

use klamm_connect_api::Failure;
use tracing::{info, warn};

use super::lines::{LINE_BYTES_MAX, Line, Lines, READ_BYTES};
use super::location::Location;

/// Number of bytes before the end of the last read that the next one compares. They reveal a file that was truncated
/// and has grown again.
const TAIL_BYTES: usize = 64;
const RESET: &str = "stop the connector and reset its offsets to read the file from its beginning";

/// A file and the position in it. The file need not exist yet.
pub struct Followed {
    location: Location,
    file: Option<File>,
    lines: Lines,
    /// The last bytes that were read, and room for the next ones.
    buffer: Vec<u8>,
    tail_bytes: usize,
}

impl Followed {
    pub fn new(location: Location, position: u64) -> Result<Followed, Failure> {
        let lines = Lines::new(position, LINE_BYTES_MAX);
        let buffer = vec![0; TAIL_BYTES + READ_BYTES];
        let mut followed = Followed { location, file: None, lines, buffer, tail_bytes: 0 };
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

    /// `None` while the file has no further complete line. A failure is repeated by the next call.
    pub fn next_line(&mut self) -> Result<Option<Line>, Failure> {
        loop {
            let line = self.lines.next_line().map_err(|failure| {
                let name = &self.location.name;
                Failure::fatal(format!(
                    "file {name}: {failure}; stop the connector and set its offset after the line"
                ))
            })?;
            if line.is_some() || !self.read()? {
                return Ok(line);
            }
        }
    }

    fn open(&mut self) -> Result<(), Failure> {
        let Some(file) = self.location.open(File::options().read(true))? else { return Ok(()) };
        let name = &self.location.name;
        let position = self.position();
        let tail = &mut self.buffer[..position.min(TAIL_BYTES as u64) as usize];
        file.read_exact_at(tail, position - tail.len() as u64).map_err(|error| match error.kind() {
            ErrorKind::UnexpectedEof => Failure::fatal(format!(
                "the file {name} is shorter than the stored position {position}, so it was truncated or replaced; {RESET}"
            )),
            _ => self.location.failure("read", &error),
        })?;
        if !matches!(tail.last(), None | Some(b'\n' | b'\r')) {
            warn!(
                "the stored position {position} is inside a line of the file {name}, so the first record is a part of a \
                 line; the file has changed, or a Java worker has counted characters instead of bytes"
            );
        }
        self.tail_bytes = tail.len();
        self.file = Some(file);
        Ok(())
    }

    /// Returns whether there were new bytes.
    fn read(&mut self) -> Result<bool, Failure> {
        if self.file.is_none() {
            self.open()?;
        }
        let Some(file) = &self.file else { return Ok(false) };
        let name = &self.location.name;
        let end = self.lines.end();
        let known = self.tail_bytes;
        let mut tail = [0; TAIL_BYTES];
        tail.copy_from_slice(&self.buffer[..TAIL_BYTES]);
        let count = file.read_at(&mut self.buffer, end - known as u64);
        let is_unchanged =
            count.as_ref().is_ok_and(|count| self.buffer[..*count].starts_with(&tail[..known]));
        if !is_unchanged {
            self.buffer[..TAIL_BYTES].copy_from_slice(&tail);
        }
        let count = count.map_err(|error| self.location.failure("read", &error))?;
        if !is_unchanged {
            let change = if count < known { "truncated" } else { "overwritten" };
            return Err(Failure::fatal(format!(
                "the file {name} was {change} after {end} bytes were read; {RESET}"
            )));
        }
        if count == known && self.location.leads_to(file)? == Some(false) {
            return Err(Failure::fatal(format!(
                "the file {name} was replaced by another one after {end} bytes were read; {RESET}, or restart the task \
                 if the new file begins with the same lines"
            )));
        }
        self.lines.push(&self.buffer[known..count]);
        self.tail_bytes = count.min(TAIL_BYTES);
        self.buffer.copy_within(count - self.tail_bytes..count, 0);
        Ok(count > known)
    }
}
