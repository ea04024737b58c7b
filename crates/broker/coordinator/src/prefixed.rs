//! Format of messages in coordinator records: two bytes with the record type of a key or the version of a value, then
//! the message (Kafka: `MessageUtil.toVersionPrefixedBytes`).

use bytes::Bytes;
use klamm_base::codec::{DecodeError, Message, Reader, Sink, Writer};

/// Result of encoding a message: its bytes, or only their number.
pub trait Written {
    /// Encodes `prefix`, which is the record type of a key or the version of a value, and then the message.
    ///
    /// # Panics
    /// When the version lacks a field that is set.
    fn of<M: Message>(prefix: i16, message: &M, version: i16) -> Self;
}

impl Written for Bytes {
    fn of<M: Message>(prefix: i16, message: &M, version: i16) -> Bytes {
        let mut writer = Writer::new();
        writer.i16(prefix);
        let written = message.encode(&mut writer, version);
        written.unwrap_or_else(|error| panic!("a record that is written in version {version}: {error}"));
        writer.into_bytes()
    }
}

impl Written for usize {
    fn of<M: Message>(_prefix: i16, message: &M, version: i16) -> usize {
        let size = message.encoded_size(version);
        let size =
            size.unwrap_or_else(|error| panic!("a record that is written in version {version}: {error}"));
        size_of::<i16>() + size.total()
    }
}

/// Decodes a value in the version that its first two bytes name.
pub fn decode<M: Message>(bytes: &Bytes) -> Result<M, DecodeError> {
    let mut reader = Reader::new(bytes.clone());
    let version = reader.i16()?;
    M::decode(&mut reader, version)
}
