//! Interprets an event stream (HTML standard, section 9.2.6), however its bytes are divided.
//!
//! | Line | Effect |
//! |---|---|
//! | empty | [`Item::Event`] if there is data within the limit, else [`Item::Position`]; forgets data and type |
//! | `data` | appends the value and a line feed; [`Item::TooLarge`] when the limit is first exceeded |
//! | `event`, `id` | sets the type, or the id unless it contains NUL |
//! | `retry` | [`Item::Retry`] if the value has only digits |
//! | a comment, another field | none |
//!
//! If the stream ends within an event, that event has no effect, nor has its id.

#[cfg(test)]
mod tests;

use std::collections::VecDeque;
use std::sync::Arc;
use std::time::Duration;

const BYTE_ORDER_MARK: &[u8] = b"\xef\xbb\xbf";
/// Room in a line for the byte order mark, a field's name, the colon and a space.
const NAME_BYTES: usize = 16;
/// The type of events that name none.
pub const DEFAULT_TYPE: &str = "message";

/// What the parser has read. An id is the last one in the stream so far, and empty if there is none.
#[derive(Debug, PartialEq)]
pub enum Item {
    Event {
        /// `None` for the default type.
        kind: Option<Arc<str>>,
        data: Arc<str>,
        id: Arc<str>,
    },
    /// The end of a block without an event.
    Position(Arc<str>),
    /// The current event exceeds the limit. Its end is a [`Item::Position`].
    TooLarge,
    /// The time to wait before the next connection.
    Retry(Duration),
}

/// The state of one connection.
pub struct Parser {
    event_bytes_max: usize,
    /// The current line. If it is too long, only its beginning is kept, and `is_line_cut` is set.
    line: Vec<u8>,
    is_line_cut: bool,
    /// Only the first line may begin with a byte order mark.
    is_first_line: bool,
    /// Whether the last byte was CR, so that an LF belongs to the same line end.
    follows_cr: bool,
    /// The data of the current event, with a line feed after each of its lines.
    data: Vec<u8>,
    /// Whether [`Item::TooLarge`] has been reported for the current event.
    is_too_large: bool,
    /// `None` for the default type.
    kind: Option<Arc<str>>,
    id: Arc<str>,
}

impl Parser {
    /// `id` is the last id of earlier connections.
    pub fn new(id: Arc<str>, event_bytes_max: usize) -> Parser {
        Parser {
            event_bytes_max,
            line: Vec::new(),
            is_line_cut: false,
            is_first_line: true,
            follows_cr: false,
            data: Vec::new(),
            is_too_large: false,
            kind: None,
            id,
        }
    }

    /// Reads the next bytes of the stream, and appends the items that they complete.
    pub fn push(&mut self, mut bytes: &[u8], items: &mut VecDeque<Item>) {
        while !bytes.is_empty() {
            if self.follows_cr {
                self.follows_cr = false;
                bytes = bytes.strip_prefix(b"\n").unwrap_or(bytes);
            }
            let Some(end) = memchr::memchr2(b'\n', b'\r', bytes) else {
                self.extend_line(bytes, items);
                return;
            };
            self.extend_line(&bytes[..end], items);
            self.end_line(items);
            self.follows_cr = bytes[end] == b'\r';
            bytes = &bytes[end + 1..];
        }
    }

    fn extend_line(&mut self, bytes: &[u8], items: &mut VecDeque<Item>) {
        let room = self.event_bytes_max + NAME_BYTES - self.line.len();
        self.line.extend_from_slice(&bytes[..bytes.len().min(room)]);
        if bytes.len() > room {
            self.is_line_cut = true;
            // A comment or another field is not part of the event, so it may be longer than the limit.
            let (name, _) = self.split_field(&self.line);
            if matches!(name, b"data" | b"event" | b"id") {
                self.discard_as_too_large(items);
            }
        }
    }

    fn end_line(&mut self, items: &mut VecDeque<Item>) {
        // The line is taken out of `self` while it is read, and put back to keep its allocation.
        let line = std::mem::take(&mut self.line);
        if !self.is_line_cut {
            match self.split_field(&line) {
                (b"", None) => self.end_event(items),
                (name, value) => self.set_field(name, value.unwrap_or_default(), items),
            }
        }
        self.line = line;
        self.line.clear();
        self.is_line_cut = false;
        self.is_first_line = false;
    }

    /// Returns the name of a line's field, and its value if the line has a colon.
    fn split_field<'a>(&self, mut line: &'a [u8]) -> (&'a [u8], Option<&'a [u8]>) {
        if self.is_first_line {
            line = line.strip_prefix(BYTE_ORDER_MARK).unwrap_or(line);
        }
        let Some(colon) = memchr::memchr(b':', line) else { return (line, None) };
        let value = &line[colon + 1..];
        (&line[..colon], Some(value.strip_prefix(b" ").unwrap_or(value)))
    }

    fn set_field(&mut self, name: &[u8], value: &[u8], items: &mut VecDeque<Item>) {
        match name {
            b"data" if self.is_too_large || self.data.len() + value.len() > self.event_bytes_max => {
                self.discard_as_too_large(items);
            }
            b"data" => {
                self.data.extend_from_slice(value);
                self.data.push(b'\n');
            }
            b"event" => {
                let is_default = value.is_empty() || value == DEFAULT_TYPE.as_bytes();
                self.kind = if is_default { None } else { Some(text(value)) };
            }
            b"id" if !value.contains(&0) => self.id = text(value),
            b"retry" if !value.is_empty() && value.iter().all(u8::is_ascii_digit) => {
                // The value has only digits, so parsing fails only if the number is too large.
                let millis = text(value).parse().unwrap_or(u64::MAX);
                items.push_back(Item::Retry(Duration::from_millis(millis)));
            }
            _ => {}
        }
    }

    /// Drops the data of the current event, and reports the event once.
    fn discard_as_too_large(&mut self, items: &mut VecDeque<Item>) {
        if !self.is_too_large {
            self.is_too_large = true;
            items.push_back(Item::TooLarge);
        }
        self.data.clear();
    }

    fn end_event(&mut self, items: &mut VecDeque<Item>) {
        let kind = self.kind.take();
        let id = self.id.clone();
        items.push_back(match self.data.strip_suffix(b"\n") {
            Some(data) => Item::Event { kind, data: text(data), id },
            None => Item::Position(id),
        });
        self.data.clear();
        self.is_too_large = false;
    }
}

/// The standard replaces bytes that are not UTF-8 by U+FFFD.
fn text(bytes: &[u8]) -> Arc<str> {
    match str::from_utf8(bytes) {
        Ok(text) => Arc::from(text),
        Err(_) => String::from_utf8_lossy(bytes).into(),
    }
}
