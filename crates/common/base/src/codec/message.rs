//! Whole messages: requests, responses, headers, records of Kafka's internal logs.

use super::error::{DecodeError, DecodeFault, EncodeError};
use super::reader::Reader;
use super::schema::MessageSchema;
use super::value::{Form, Value};
use super::writer::{Size, Writer};
use bytes::Bytes;

/// A message in all its versions; `#[derive(Message)]` writes the implementation.
///
/// The codec is compiled in the crates that call it, at their optimisation levels. So a direction that only tools need is
/// not optimised, and a message that the program does not use is not compiled (ADR 0012).
pub trait Message: Value + Default + Clone + PartialEq + std::fmt::Debug + 'static {
    const SCHEMA: &'static MessageSchema;

    /// Reads the message; the reader is at its end afterwards, and following bytes are ignored.
    fn decode(r: &mut Reader, version: i16) -> Result<Self, DecodeError> {
        match form_of(Self::SCHEMA, version) {
            Some(form) => Self::read(r, form),
            None => Err(r.error(DecodeFault::UnsupportedVersion { message: Self::SCHEMA.name(), version })),
        }
    }

    /// Appends the message. On an error nothing has been written.
    fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        let size = self.encoded_size(version)?;
        let form = form_of(Self::SCHEMA, version).expect("encoded_size has refused other versions");
        w.buf.reserve(size.inline);
        let end = w.buf.len() + size.inline;
        self.write(w, form)?;
        assert_eq!(w.buf.len(), end, "{} v{version} was counted wrong", Self::SCHEMA.name());
        Ok(())
    }

    /// What `encode` would write. Fails where `encode` would.
    fn encoded_size(&self, version: i16) -> Result<Size, EncodeError> {
        let unsupported = EncodeError::UnsupportedVersion { message: Self::SCHEMA.name(), version };
        let form = form_of(Self::SCHEMA, version).ok_or(unsupported)?;
        let mut size = Size::default();
        self.write(&mut size, form)?;
        Ok(size)
    }

    /// The throttle time of a response, if it has one: how long the client must wait before its next request.
    fn throttle_time_ms(&mut self) -> Option<&mut i32> {
        None
    }

    /// Reads the message from the start of a frame of its own.
    fn from_bytes(frame: Bytes, version: i16) -> Result<Self, DecodeError> {
        Self::decode(&mut Reader::new(frame), version)
    }

    /// The message as bytes of its own; not for messages with gaps.
    fn to_bytes(&self, version: i16) -> Result<Bytes, EncodeError> {
        let mut writer = Writer::new();
        self.encode(&mut writer, version)?;
        Ok(writer.into_bytes())
    }
}

/// The form of a version that the message has.
#[inline]
fn form_of(schema: &MessageSchema, version: i16) -> Option<Form> {
    schema.versions.contains(version).then(|| Form { version, flexible: schema.flexible.contains(version) })
}
