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

/// No length of a key begins with this byte.
pub const INDEX: u8 = 255;

/// The time with which the bytes begin.
pub fn time_at(bytes: &[u8]) -> i64 {
    bytes.first_chunk().map_or(0, |time| i64::from_be_bytes(*time))
}

/// Separates the key of the records from the bytes that follow it in a changelog.
fn split_logged<'a>(logged: &'a [u8], suffix: usize, of: &str) -> Result<(&'a [u8], &'a [u8]), DataFault> {
    match logged.len().checked_sub(suffix) {
        Some(length) => Ok(logged.split_at(length)),
        None => Err(DataFault::bad(format!("{} bytes are too few for the key of a {of}", logged.len()))),
    }
}

pub struct WindowLayout;

impl Layout for WindowLayout {
    fn name(&self) -> &'static str {
        "windows"
    }

    fn logged_key(&self, local: &[u8], out: &mut Vec<u8>) -> bool {
        for part in [&local[8..], &local[..8], &[0; 4]] {
            out.extend_from_slice(part);
        }
        true
    }

    fn restore(&self, logged: &[u8], _: i64, out: &mut Restored) -> Result<(), DataFault> {
        let (key, suffix) = split_logged(logged, 12, "window")?;
        if time_at(suffix) < 0 || suffix[8..] != [0; 4] {
            return Err(DataFault::bad(
                "its key is not that of a window; was it written by another operator?",
            ));
        }
        out.key.extend_from_slice(&suffix[..8]);
        out.key.extend_from_slice(key);
        Ok(())
    }

    fn time(&self, local: &[u8]) -> i64 {
        time_at(local)
    }
}

/// The times of a session. The order is that of its keys.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Span {
    pub end: i64,
    pub start: i64,
}

impl Span {
    /// Reads the local key of a session or of its entry in the index.
    pub fn of(local: &[u8]) -> Span {
        Span::at(if local[0] == INDEX { &local[1..] } else { &local[local.len() - 16..] })
    }

    fn at(times: &[u8]) -> Span {
        Span { end: time_at(times), start: time_at(&times[8..]) }
    }

    fn append(self, out: &mut Vec<u8>) {
        out.extend_from_slice(&self.end.to_be_bytes());
        out.extend_from_slice(&self.start.to_be_bytes());
    }

    pub fn local_key(self, key: &[u8]) -> Vec<u8> {
        let mut local = Vec::with_capacity(key.len() + 20);
        local.extend_from_slice(&(key.len() as u32).to_be_bytes());
        local.extend_from_slice(key);
        self.append(&mut local);
        local
    }

    /// Changes the times in the local key of a session.
    pub fn set_in(self, local: &mut Vec<u8>) {
        local.truncate(local.len() - 16);
        self.append(local);
    }

    pub fn index_key(self, key: &[u8]) -> Vec<u8> {
        let mut local = Vec::with_capacity(key.len() + 17);
        local.push(INDEX);
        self.append(&mut local);
        local.extend_from_slice(key);
        local
    }
}

/// The key of the records, in the local key of a session or of its entry in the index.
pub fn session_owner(local: &[u8]) -> &[u8] {
    if local[0] == INDEX { &local[17..] } else { &local[4..local.len() - 16] }
}

/// The first and the last local key that a session of this key can have if it ends at `from` or later.
pub fn sessions_since(key: &[u8], from: i64) -> [Vec<u8>; 2] {
    [Span { end: from.max(0), start: 0 }, Span { end: i64::MAX, start: i64::MAX }].map(|it| it.local_key(key))
}

pub struct SessionLayout {
    pub has_index: bool,
}

impl Layout for SessionLayout {
    fn name(&self) -> &'static str {
        if self.has_index { "sessions-by-end" } else { "sessions" }
    }

    fn logged_key(&self, local: &[u8], out: &mut Vec<u8>) -> bool {
        let is_logged = local[0] != INDEX;
        if is_logged {
            out.extend_from_slice(&local[4..]);
        }
        is_logged
    }

    fn restore(&self, logged: &[u8], _: i64, out: &mut Restored) -> Result<(), DataFault> {
        let (key, times) = split_logged(logged, 16, "session")?;
        let span = Span::at(times);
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
        Span::of(local).end
    }

    fn moves_entries(&self) -> bool {
        true
    }
}

/// The format of local keys, given that of the records' keys.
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
            key: self.0.decode(field, Some(&local.slice(8..)), headers)?,
            start_ms: time_at(local),
        })
    }
}

impl<K> Coding<Session<K>> for LocalKeys<K> {
    fn encode(&self, field: Field<'_>, data: &Session<K>, out: &mut Vec<u8>) -> Result<bool, DataFault> {
        let at = out.len();
        out.extend_from_slice(&[0; 4]);
        let is_present = self.0.encode(field, &data.key, out)?;
        let length = (out.len() - at - 4) as u32;
        out[at..at + 4].copy_from_slice(&length.to_be_bytes());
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
        let key = local.slice(4..local.len() - 16);
        let span = Span::of(local);
        Ok(Session {
            key: self.0.decode(field, Some(&key), headers)?,
            start_ms: span.start,
            end_ms: span.end,
        })
    }
}
