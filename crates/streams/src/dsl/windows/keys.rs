//! The keys of windows and sessions in a store, and in its changelog.
//!
//! | Entry | Local key | Key in the changelog |
//! |---|---|---|
//! | window | start, key | key, start, `i32` 0 |
//! | session | `u32` length of the key, key, end, start | key, end, start |
//! | index of sessions | byte 255, end, start, key | none |
//!
//! Windows and the index are in the order in which Java emits final results.

use bytes::Bytes;
use klamm_streams_task::plan::{Layout, Restored};
use klamm_streams_task::{DataFault, Headers};

use crate::data::codec::{Codec, Coding, Field};
use crate::data::{Session, Windowed};

/// The first byte of an entry in the index. The local key of a session begins with a length, which is never
/// that large.
pub const INDEX: u8 = 255;

/// Number of bytes of a time.
pub const TIME_BYTES: usize = size_of::<i64>();
/// Number of bytes of the end and the start of a session.
const SPAN_BYTES: usize = 2 * TIME_BYTES;
/// Number of bytes of the length with which the local key of a session begins.
const LENGTH_BYTES: usize = size_of::<u32>();
/// The sequence number with which the key of a window ends in the changelog. Only the stores of joins have
/// another one.
const NO_SEQUENCE: [u8; 4] = [0; 4];

/// Reads the time with which the bytes begin.
pub fn time_at(bytes: &[u8]) -> i64 {
    bytes.first_chunk().map_or(0, |time| i64::from_be_bytes(*time))
}

/// Separates the key of the records from the bytes that follow it in a changelog.
fn split_logged<'a>(logged: &'a [u8], suffix: usize, what: &str) -> Result<(&'a [u8], &'a [u8]), DataFault> {
    match logged.len().checked_sub(suffix) {
        Some(length) => Ok(logged.split_at(length)),
        None => Err(DataFault::bad(format!("{} bytes are too few for the key of a {what}", logged.len()))),
    }
}

pub struct WindowLayout;

impl Layout for WindowLayout {
    fn name(&self) -> &'static str {
        "windows"
    }

    fn logged_key(&self, local: &[u8], out: &mut Vec<u8>) -> bool {
        let (start, key) = local.split_at(TIME_BYTES);
        out.extend_from_slice(key);
        out.extend_from_slice(start);
        out.extend_from_slice(&NO_SEQUENCE);
        true
    }

    fn restore(&self, logged: &[u8], _: i64, out: &mut Restored) -> Result<(), DataFault> {
        let (key, suffix) = split_logged(logged, TIME_BYTES + NO_SEQUENCE.len(), "window")?;
        let (start, sequence) = suffix.split_at(TIME_BYTES);
        if time_at(start) < 0 || *sequence != NO_SEQUENCE {
            return Err(DataFault::bad(
                "its key is not that of a window; was it written by another operator?",
            ));
        }
        out.key.extend_from_slice(start);
        out.key.extend_from_slice(key);
        Ok(())
    }

    fn time(&self, local: &[u8]) -> i64 {
        time_at(local)
    }
}

/// The times of a session. `end` comes first, so that spans are ordered in the same way as the local keys of
/// sessions.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Span {
    pub end: i64,
    pub start: i64,
}

impl Span {
    /// Reads the local key of a session or of its entry in the index.
    pub fn from_local_key(local: &[u8]) -> Span {
        let times = if local[0] == INDEX { &local[1..] } else { &local[local.len() - SPAN_BYTES..] };
        Span::decode(times)
    }

    fn decode(times: &[u8]) -> Span {
        Span { end: time_at(times), start: time_at(&times[TIME_BYTES..]) }
    }

    fn append(self, out: &mut Vec<u8>) {
        out.extend_from_slice(&self.end.to_be_bytes());
        out.extend_from_slice(&self.start.to_be_bytes());
    }

    pub fn local_key(self, key: &[u8]) -> Vec<u8> {
        let mut local = Vec::with_capacity(LENGTH_BYTES + key.len() + SPAN_BYTES);
        local.extend_from_slice(&(key.len() as u32).to_be_bytes());
        local.extend_from_slice(key);
        self.append(&mut local);
        local
    }

    /// Changes the times in the local key of a session.
    pub fn set_in(self, local: &mut Vec<u8>) {
        local.truncate(local.len() - SPAN_BYTES);
        self.append(local);
    }

    pub fn index_key(self, key: &[u8]) -> Vec<u8> {
        let mut local = Vec::with_capacity(1 + SPAN_BYTES + key.len());
        local.push(INDEX);
        self.append(&mut local);
        local.extend_from_slice(key);
        local
    }
}

/// Extracts the key of the records from the local key of a session or of its entry in the index.
pub fn record_key_of(local: &[u8]) -> &[u8] {
    if local[0] == INDEX { &local[1 + SPAN_BYTES..] } else { &local[LENGTH_BYTES..local.len() - SPAN_BYTES] }
}

/// The first and the last local key that a session of this key can have if it ends at `from` or later.
pub fn sessions_since(key: &[u8], from: i64) -> [Vec<u8>; 2] {
    let first = Span { end: from.max(0), start: 0 };
    let last = Span { end: i64::MAX, start: i64::MAX };
    [first.local_key(key), last.local_key(key)]
}

/// The smallest key in the index that a session can have if it ends at `end` or later.
pub fn first_index_key(end: i64) -> Vec<u8> {
    Span { end, start: 0 }.index_key(&[])
}

pub struct SessionLayout {
    /// Only final results need the index, to find the sessions that have closed.
    pub has_index: bool,
}

impl Layout for SessionLayout {
    fn name(&self) -> &'static str {
        if self.has_index { "sessions-by-end" } else { "sessions" }
    }

    fn logged_key(&self, local: &[u8], out: &mut Vec<u8>) -> bool {
        let is_logged = local[0] != INDEX;
        if is_logged {
            out.extend_from_slice(&local[LENGTH_BYTES..]);
        }
        is_logged
    }

    fn restore(&self, logged: &[u8], _: i64, out: &mut Restored) -> Result<(), DataFault> {
        let (key, times) = split_logged(logged, SPAN_BYTES, "session")?;
        let span = Span::decode(times);
        if !(0..=span.end).contains(&span.start) {
            return Err(DataFault::bad(
                "its key is not that of a session; was it written by another operator?",
            ));
        }
        out.key = span.local_key(key);
        if self.has_index {
            out.index_key = span.index_key(key);
        }
        Ok(())
    }

    fn time(&self, local: &[u8]) -> i64 {
        Span::from_local_key(local).end
    }

    fn moves_entries(&self) -> bool {
        true
    }
}

/// The format of the local keys of windows and sessions. It wraps the format of the records' keys.
pub struct LocalKeys<K>(pub Codec<K>);

impl<K> Coding<Windowed<K>> for LocalKeys<K> {
    fn encode(&self, field: Field<'_>, data: &Windowed<K>, out: &mut Vec<u8>) -> Result<bool, DataFault> {
        out.extend_from_slice(&data.start_ms.to_be_bytes());
        self.0.encode(field, &data.key, out)
    }

    fn decode(
        &self,
        field: Field<'_>,
        bytes: Option<&Bytes>,
        headers: &Headers,
    ) -> Result<Windowed<K>, DataFault> {
        let local = field.required::<Windowed<K>>(bytes)?;
        Ok(Windowed {
            key: self.0.decode(field, Some(&local.slice(TIME_BYTES..)), headers)?,
            start_ms: time_at(local),
        })
    }
}

impl<K> Coding<Session<K>> for LocalKeys<K> {
    fn encode(&self, field: Field<'_>, data: &Session<K>, out: &mut Vec<u8>) -> Result<bool, DataFault> {
        // The length is known only after the key is encoded, so it is filled in afterwards.
        let length_at = out.len();
        out.extend_from_slice(&[0; LENGTH_BYTES]);
        let key_at = out.len();
        let is_present = self.0.encode(field, &data.key, out)?;
        let length = (out.len() - key_at) as u32;
        out[length_at..key_at].copy_from_slice(&length.to_be_bytes());
        Span { end: data.end_ms, start: data.start_ms }.append(out);
        Ok(is_present)
    }

    fn decode(
        &self,
        field: Field<'_>,
        bytes: Option<&Bytes>,
        headers: &Headers,
    ) -> Result<Session<K>, DataFault> {
        let local = field.required::<Session<K>>(bytes)?;
        let key = local.slice(LENGTH_BYTES..local.len() - SPAN_BYTES);
        let span = Span::from_local_key(local);
        Ok(Session {
            key: self.0.decode(field, Some(&key), headers)?,
            start_ms: span.start,
            end_ms: span.end,
        })
    }
}
