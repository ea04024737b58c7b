//! Percent-encodes the characters of a request's target that hyper would refuse.
//!
//! curl sends a URL as it was typed, such as `?filter=value.amount>100`. Only the first line of a connection is changed,
//! because only hyper knows where a later request begins.

use std::collections::VecDeque;

use bytes::{Buf, BufMut};
use tokio::io::ReadBuf;

const REFUSED: &[u8] = b"<>\"`";

#[derive(Default)]
pub struct FirstLine {
    has_ended: bool,
    /// Received bytes for which the reader's buffer had no room after the encoding, or that were put back.
    pending: VecDeque<u8>,
}

impl FirstLine {
    pub fn has_pending(&self) -> bool {
        !self.pending.is_empty()
    }

    /// Keeps bytes of a later request for the next read.
    pub fn put_back(&mut self, bytes: &[u8]) {
        self.pending.extend(bytes);
    }

    /// Moves pending bytes into the buffer. Returns whether there were any.
    pub fn take_pending(&mut self, buffer: &mut ReadBuf<'_>) -> bool {
        let has_pending = !self.pending.is_empty();
        let room = buffer.remaining();
        buffer.put((&mut self.pending).take(room));
        has_pending
    }

    /// Encodes the bytes that a read has added to the buffer, from `start` on.
    pub fn encode(&mut self, buffer: &mut ReadBuf<'_>, start: usize) {
        if self.has_ended {
            return;
        }
        let received = &buffer.filled()[start..];
        let end = received.iter().position(|byte| *byte == b'\n');
        self.has_ended = end.is_some();
        let (line, rest) = received.split_at(end.unwrap_or(received.len()));
        if !line.iter().any(|byte| REFUSED.contains(byte)) {
            return;
        }
        for byte in line {
            if REFUSED.contains(byte) {
                self.pending.extend(format!("%{byte:02X}").bytes());
            } else {
                self.pending.push_back(*byte);
            }
        }
        self.pending.extend(rest);
        buffer.set_filled(start);
        self.take_pending(buffer);
    }
}
