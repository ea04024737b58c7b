//! The buffers for messages in both directions, and the limits of their sizes.

use std::io;

use bytes::BytesMut;
use postgres_protocol::message::backend::{self, Header, Message};

use super::error::Error;

/// The type of `CopyBothResponse`, which begins a replication stream.
pub const COPY_BOTH_RESPONSE: u8 = b'W';
/// Maximum length of a message before the login has ended.
pub const LOGIN_BYTES_MAX: usize = 64 << 10;
/// Maximum length of a message. PostgreSQL builds each in a buffer of less than 1 GiB.
pub const MESSAGE_BYTES_MAX: usize = (1 << 30) + 4;
/// Usual room for one read.
const READ_BYTES: usize = 128 << 10;
/// A buffer that has grown beyond this size is not used again.
const KEPT_BYTES_MAX: usize = 4 << 20;

pub struct Received {
    /// The type of the message, for errors.
    pub tag: u8,
    pub message: Message,
}

/// Received bytes. The buffer grows with the bytes that have arrived, not with the length that a message claims.
pub struct Input {
    bytes: BytesMut,
    pub length_max: usize,
}

impl Input {
    pub fn new() -> Input {
        Input { bytes: BytesMut::new(), length_max: LOGIN_BYTES_MAX }
    }

    /// Whether the next message is `CopyData`, and has arrived completely.
    pub fn has_copy_data(&self) -> bool {
        matches!(self.complete_header(), Ok(Some(header)) if header.tag() == backend::COPY_DATA_TAG)
    }

    /// The next message, if it has arrived completely.
    pub fn take(&mut self) -> Result<Option<Received>, Error> {
        // The library would reserve the claimed length of an incomplete message.
        let Some(header) = self.complete_header()? else { return Ok(None) };
        let tag = header.tag();
        // The library lacks this message of replication. Its fields are those of `CopyOutResponse`.
        if tag == COPY_BOTH_RESPONSE {
            self.bytes[0] = backend::COPY_OUT_RESPONSE_TAG;
        }
        let message = Message::parse(&mut self.bytes).map_err(Error::malformed)?;
        if header.len() as usize > KEPT_BYTES_MAX {
            self.bytes = BytesMut::from(&self.bytes[..]);
        }
        Ok(message.map(|message| Received { tag, message }))
    }

    fn complete_header(&self) -> Result<Option<Header>, Error> {
        let Some(header) = Header::parse(&self.bytes).map_err(Error::malformed)? else { return Ok(None) };
        // The length counts itself, but not the type before it.
        let length = header.len() as usize;
        if length > self.length_max {
            return Err(Error::violation(format_args!("a message with the length {length}")));
        }
        Ok((self.bytes.len() > length).then_some(header))
    }

    /// The buffer, with room for a read.
    pub fn room(&mut self) -> &mut BytesMut {
        if self.bytes.capacity() - self.bytes.len() < READ_BYTES / 8 {
            self.bytes.reserve(READ_BYTES);
        }
        &mut self.bytes
    }
}

/// Bytes that wait to be sent.
#[derive(Default)]
pub struct Output {
    pub bytes: BytesMut,
    is_large: bool,
}

impl Output {
    /// Queues the messages that `write` appends, or nothing if it fails.
    pub fn push(&mut self, write: impl FnOnce(&mut BytesMut) -> io::Result<()>) -> Result<(), Error> {
        let start = self.bytes.len();
        if let Err(error) = write(&mut self.bytes) {
            self.bytes.truncate(start);
            return Err(Error::Invalid(format!("a message to PostgreSQL cannot be encoded: {error}")));
        }
        self.is_large |= self.bytes.len() > KEPT_BYTES_MAX;
        Ok(())
    }

    /// Frees a large buffer after it has been sent.
    pub fn shrink(&mut self) {
        if self.is_large && self.bytes.is_empty() {
            *self = Output::default();
        }
    }
}

/// Checks a text that a zero byte will end. The library's own error would not name the rule.
pub fn without_zero(text: &str) -> Result<&str, Error> {
    if text.contains('\0') {
        return Err(Error::Invalid("PostgreSQL allows no zero byte in names and statements".to_owned()));
    }
    Ok(text)
}

/// The message of this type and body.
#[cfg(test)]
pub fn parsed(tag: u8, body: &[u8]) -> Message {
    let length = (body.len() as u32 + 4).to_be_bytes();
    Message::parse(&mut BytesMut::from(&[&[tag], &length[..], body].concat()[..])).unwrap().unwrap()
}

#[cfg(test)]
mod tests {
    use bytes::BufMut;

    use super::*;

    #[test]
    fn a_message_is_returned_with_its_last_byte() {
        let mut input = Input::new();
        for byte in b"d\0\0\0\x07abc" {
            assert!(!input.has_copy_data() && input.take().unwrap().is_none());
            input.room().put_u8(*byte);
        }
        assert!(input.has_copy_data());
        let message = input.take().unwrap().unwrap().message;
        assert!(matches!(message, Message::CopyData(body) if body.data() == b"abc"));
    }

    #[test]
    fn a_claimed_length_is_checked_and_reserves_nothing() {
        for (head, is_allowed) in [(b"d\x40\0\0\0", true), (b"d\x40\0\0\x05", false), (b"d\0\0\0\x03", false)]
        {
            let mut input = Input { length_max: MESSAGE_BYTES_MAX, ..Input::new() };
            input.room().put_slice(head);
            assert_eq!(input.take().is_ok(), is_allowed);
            assert!(input.room().capacity() <= 2 * READ_BYTES);
        }
    }
}
