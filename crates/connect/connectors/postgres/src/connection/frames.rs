//! The framing of messages in both directions: a type, a length that counts itself, and a body.

use bytes::{Buf, BufMut, Bytes, BytesMut};

use super::error::Error;

const HEAD_BYTES: usize = 5;
/// Maximum length of a message before the login has ended.
pub const LOGIN_BYTES_MAX: usize = 64 << 10;
/// Maximum length of a message. PostgreSQL builds each in a buffer of less than 1 GiB.
pub const MESSAGE_BYTES_MAX: usize = (1 << 30) + 4;
/// Usual room for one read.
const READ_BYTES: usize = 128 << 10;
/// A buffer that has grown beyond this size is not used again.
const KEPT_BYTES_MAX: usize = 4 << 20;

pub struct Message {
    pub tag: u8,
    pub body: Bytes,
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

    /// The type and the length of the next message.
    fn head(&self) -> Option<(u8, usize)> {
        let [tag, length @ ..] = *self.bytes.first_chunk::<HEAD_BYTES>()?;
        Some((tag, u32::from_be_bytes(length) as usize))
    }

    /// The type of the next message, if it has arrived completely.
    pub fn complete_tag(&self) -> Option<u8> {
        self.head().filter(|(_, length)| (4..self.bytes.len()).contains(length)).map(|(tag, _)| tag)
    }

    /// The next message, if it has arrived completely.
    pub fn take(&mut self) -> Result<Option<Message>, Error> {
        let Some((tag, length)) = self.head() else { return Ok(None) };
        if !(4..=self.length_max).contains(&length) {
            return Err(Error::violation(format_args!("a message with the length {length}")));
        }
        if self.bytes.len() <= length {
            return Ok(None);
        }
        self.bytes.advance(HEAD_BYTES);
        let body = self.bytes.split_to(length - 4).freeze();
        if length > KEPT_BYTES_MAX {
            self.bytes = BytesMut::from(&self.bytes[..]);
        }
        Ok(Some(Message { tag, body }))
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
    /// Appends a message whose body `write` appends. Only the startup message has no type.
    pub fn push(&mut self, tag: Option<u8>, write: &dyn Fn(&mut BytesMut)) {
        self.bytes.extend(tag);
        let start = self.bytes.len();
        self.bytes.put_u32(0);
        write(&mut self.bytes);
        let length = u32::try_from(self.bytes.len() - start).unwrap_or(u32::MAX);
        self.bytes[start..start + 4].copy_from_slice(&length.to_be_bytes());
        self.is_large |= self.bytes.len() > KEPT_BYTES_MAX;
    }

    /// Appends a message whose body is the concatenation of `parts`.
    pub fn push_parts(&mut self, tag: u8, parts: &[&[u8]]) {
        self.push(Some(tag), &|out| parts.iter().for_each(|part| out.put_slice(part)));
    }

    /// Frees a large buffer after it has been sent.
    pub fn shrink(&mut self) {
        if self.is_large && self.bytes.is_empty() {
            *self = Output::default();
        }
    }
}

/// The bytes of a text that a zero byte will end.
pub fn without_zero(text: &str) -> Result<&[u8], Error> {
    match text.contains('\0') {
        true => Err(Error::Invalid("PostgreSQL allows no zero byte in names and statements".to_owned())),
        false => Ok(text.as_bytes()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_message_is_returned_with_its_last_byte() {
        let (mut input, mut output) = (Input::new(), Output::default());
        output.push_parts(b'd', &[b"ab", b"c"]);
        assert_eq!(&output.bytes[..], b"d\0\0\0\x07abc");
        for byte in &output.bytes {
            assert!(input.complete_tag().is_none() && input.take().unwrap().is_none());
            input.room().put_u8(*byte);
        }
        assert_eq!(input.complete_tag(), Some(b'd'));
        assert_eq!(input.take().unwrap().unwrap().body, "abc");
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
