//! Divides bytes into lines, which end with LF, CR LF or CR (Kafka: `FileStreamSourceTask.extractLine`).

use std::sync::Arc;

use klamm_connect_api::Failure;

/// Maximum size of a line. Without a limit, input without line ends would fill the memory.
pub const LINE_BYTES_MAX: usize = 16 << 20;
/// Maximum number of bytes of one read.
pub const READ_BYTES: usize = 64 << 10;

/// A line without its end.
#[derive(Debug, PartialEq)]
pub struct Line {
    pub text: Arc<str>,
    /// The position of its first byte.
    pub begin: u64,
    /// Whether U+FFFD has replaced bytes that are not UTF-8.
    pub has_replacements: bool,
}

/// The bytes that were read and are not returned yet.
pub struct Lines {
    buffer: Vec<u8>,
    /// Where the next line begins in the buffer.
    begin: usize,
    /// Number of bytes from `begin` on that are known not to end a line. They are not searched again.
    searched: usize,
    /// The position in the input of the byte at `begin`.
    position: u64,
    line_bytes_max: usize,
}

impl Lines {
    /// `position` is that of the first byte that will be pushed.
    pub fn new(position: u64, line_bytes_max: usize) -> Lines {
        Lines { buffer: Vec::new(), begin: 0, searched: 0, position, line_bytes_max }
    }

    /// The position after the end of the last line that was returned.
    pub fn position(&self) -> u64 {
        self.position
    }

    /// The position after the last byte that was pushed.
    pub fn end(&self) -> u64 {
        self.position + (self.buffer.len() - self.begin) as u64
    }

    pub fn push(&mut self, bytes: &[u8]) {
        // The lines before `begin` have been returned.
        self.buffer.drain(..self.begin);
        self.begin = 0;
        self.buffer.extend_from_slice(bytes);
    }

    /// Returns `None` until a line is complete. After a CR, it is complete only when the next byte is known,
    /// which may be the LF of the same line end.
    pub fn next_line(&mut self) -> Result<Option<Line>, Failure> {
        let rest = &self.buffer[self.begin..];
        let found = memchr::memchr2(b'\n', b'\r', &rest[self.searched..]);
        let length = found.map_or(rest.len(), |index| self.searched + index);
        self.searched = length;
        if length > self.line_bytes_max {
            return Err(Failure::fatal(format!(
                "the line at position {} is longer than {} bytes",
                self.position, self.line_bytes_max
            )));
        }
        let length_with_end = match rest[length..] {
            [] | [b'\r'] => return Ok(None),
            [b'\r', b'\n', ..] => length + 2,
            _ => length + 1,
        };
        let (text, has_replacements) = match str::from_utf8(&rest[..length]) {
            Ok(text) => (text.into(), false),
            Err(_) => (String::from_utf8_lossy(&rest[..length]).into(), true),
        };
        let line = Line { text, begin: self.position, has_replacements };
        self.begin += length_with_end;
        self.searched = 0;
        self.position += length_with_end as u64;
        Ok(Some(line))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lines_do_not_depend_on_how_the_bytes_arrive() {
        let input = b"a\nb\r\n\rc\r\xc3\xa9\n\xff!\nlast\r";
        let expected = [("a", 10), ("b", 12), ("", 15), ("c", 16), ("é", 18), ("\u{fffd}!", 21)];
        let expected =
            expected.map(|(text, begin)| Line { text: text.into(), begin, has_replacements: begin == 21 });
        for size in 1..=input.len() {
            let (mut lines, mut found) = (Lines::new(10, 4), Vec::new());
            for part in input.chunks(size) {
                lines.push(part);
                found.extend(std::iter::from_fn(|| lines.next_line().unwrap()));
            }
            assert_eq!(
                (&found[..], lines.position(), lines.end()),
                (&expected[..], 24, 29),
                "parts of {size}"
            );
        }
    }

    #[test]
    fn a_long_line_is_refused_with_or_without_its_end() {
        for input in ["ok\n12345", "ok\n12345\n"] {
            let mut lines = Lines::new(0, 4);
            lines.push(input.as_bytes());
            assert!(lines.next_line().unwrap().is_some());
            assert_eq!(
                lines.next_line(),
                Err(Failure::fatal("the line at position 3 is longer than 4 bytes"))
            );
        }
    }
}
