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
//! An event that the stream ends in has no effect, nor has its id.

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

/// What the stream has said. An id is the last one so far, and empty if there is none.
#[derive(Debug, PartialEq)]
pub enum Item {
    Event {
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
    /// The current line; of one that is too long, the beginning.
    line: Vec<u8>,
    is_line_cut: bool,
    is_first_line: bool,
    /// Whether the last byte was CR, so that an LF belongs to the same line end.
    follows_cr: bool,
    data: Vec<u8>,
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

    pub fn push(&mut self, mut bytes: &[u8], items: &mut VecDeque<Item>) {
        while !bytes.is_empty() {
            if std::mem::take(&mut self.follows_cr) {
                bytes = bytes.strip_prefix(b"\n").unwrap_or(bytes);
            }
            let Some(end) = memchr::memchr2(b'\n', b'\r', bytes) else {
                return self.extend_line(bytes, items);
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
            if matches!(self.field(&self.line).0, b"data" | b"event" | b"id") {
                self.exceed(items);
            }
        }
    }

    fn end_line(&mut self, items: &mut VecDeque<Item>) {
        let line = std::mem::take(&mut self.line);
        match self.field(&line) {
            _ if self.is_line_cut => {}
            (b"", None) => self.end_event(items),
            (name, value) => self.set(name, value.unwrap_or_default(), items),
        }
        self.line = line;
        self.is_line_cut = false;
        self.is_first_line = false;
        self.line.clear();
    }

    /// The name, and the value if the line has a colon.
    fn field<'a>(&self, line: &'a [u8]) -> (&'a [u8], Option<&'a [u8]>) {
        let line = line.strip_prefix(BYTE_ORDER_MARK).filter(|_| self.is_first_line).unwrap_or(line);
        let Some(colon) = memchr::memchr(b':', line) else { return (line, None) };
        let value = &line[colon + 1..];
        (&line[..colon], Some(value.strip_prefix(b" ").unwrap_or(value)))
    }

    fn set(&mut self, name: &[u8], value: &[u8], items: &mut VecDeque<Item>) {
        match name {
            b"data" if self.is_too_large || self.data.len() + value.len() > self.event_bytes_max => {
                self.exceed(items)
            }
            b"data" => {
                self.data.extend_from_slice(value);
                self.data.push(b'\n');
            }
            b"event" => {
                self.kind = (!value.is_empty() && value != DEFAULT_TYPE.as_bytes()).then(|| text(value))
            }
            b"id" if !value.contains(&0) => self.id = text(value),
            b"retry" if !value.is_empty() && value.iter().all(u8::is_ascii_digit) => {
                items.push_back(Item::Retry(Duration::from_millis(text(value).parse().unwrap_or(u64::MAX))));
            }
            _ => {}
        }
    }

    fn exceed(&mut self, items: &mut VecDeque<Item>) {
        if !std::mem::replace(&mut self.is_too_large, true) {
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
    str::from_utf8(bytes).map_or_else(|_| String::from_utf8_lossy(bytes).into(), Arc::from)
}
