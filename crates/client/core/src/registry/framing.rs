//! The wire format: a magic byte and the id of the schema, in front of a key or value or in a header of its record.
//!
//! | Magic byte | Followed by |
//! |---|---|
//! | 0 | the id in 4 bytes, big-endian |
//! | 1 | the GUID in 16 bytes |
//!
//! In Protobuf the message indexes follow, also in a header.

use std::borrow::Cow;
use std::fmt;

use super::fault::{Cause, RegistryFault};

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum SchemaId {
    Number(i32),
    Guid(u128),
}

impl From<i32> for SchemaId {
    fn from(id: i32) -> SchemaId {
        SchemaId::Number(id)
    }
}

impl fmt::Display for SchemaId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            SchemaId::Number(id) => id.fmt(f),
            SchemaId::Guid(guid) => {
                let hex = format!("{guid:032x}");
                f.write_str(&[&hex[..8], &hex[8..12], &hex[12..16], &hex[16..20], &hex[20..]].join("-"))
            }
        }
    }
}

/// The header in which a record may have the id for its key or value.
pub fn header_name(is_key: bool) -> &'static str {
    if is_key { "__key_schema_id" } else { "__value_schema_id" }
}

/// What comes before data with this schema.
pub fn prefix(id: i32) -> [u8; 5] {
    let [a, b, c, d] = id.to_be_bytes();
    [0, a, b, c, d]
}

/// A key or value, taken apart.
#[derive(Debug, PartialEq, Eq)]
pub struct Framed<'a> {
    pub id: SchemaId,
    /// The serialized data. In Protobuf it begins with the message indexes.
    pub payload: Cow<'a, [u8]>,
}

impl<'a> Framed<'a> {
    /// `header` is the value of the record's last header with the [`header_name`].
    pub fn read(bytes: &'a [u8], header: Option<&[u8]>) -> Result<Framed<'a>, RegistryFault> {
        let Some(header) = header else {
            return split(bytes).map(|(id, payload)| Framed { id, payload: payload.into() });
        };
        let (id, indexes) = split(header).map_err(|fault| fault.context("the header with the schema id"))?;
        Ok(Framed {
            id,
            payload: if indexes.is_empty() { bytes.into() } else { [indexes, bytes].concat().into() },
        })
    }

    /// The fault of a payload that does not match its schema.
    pub fn mismatch(&self, cause: impl fmt::Display) -> RegistryFault {
        RegistryFault::new(
            Cause::Data,
            format_args!("cannot read the data of schema id {}: {cause}", self.id),
        )
    }
}

fn split(bytes: &[u8]) -> Result<(SchemaId, &[u8]), RegistryFault> {
    let refused = |text: String| RegistryFault::new(Cause::Data, text);
    let found = match bytes.split_first() {
        Some((0, rest)) => rest.split_first_chunk().map(|(id, rest)| (i32::from_be_bytes(*id).into(), rest)),
        Some((1, rest)) => {
            rest.split_first_chunk().map(|(id, rest)| (SchemaId::Guid(u128::from_be_bytes(*id)), rest))
        }
        Some((magic, _)) => {
            return Err(refused(format!(
                "unknown magic byte 0x{magic:02x}: data with a schema id begins with 0x00"
            )));
        }
        None => None,
    };
    found
        .ok_or_else(|| refused(format!("{} bytes are too few for a magic byte and a schema id", bytes.len())))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_id_is_in_front_or_in_a_header() {
        let bytes = [&prefix(258)[..], b"data"].concat();
        assert_eq!(bytes, b"\0\0\0\x01\x02data");
        assert_eq!(Framed::read(&bytes, None), Ok(Framed { id: 258.into(), payload: b"data".into() }));
        let header: Vec<u8> = (1..=17).chain([2, 4]).collect();
        let framed = Framed::read(b"\0data", Some(&header)).unwrap();
        assert_eq!(framed.id.to_string(), "02030405-0607-0809-0a0b-0c0d0e0f1011");
        assert_eq!(&*framed.payload, b"\x02\x04\0data");
    }

    #[test]
    fn other_bytes_are_faults_of_the_record() {
        for (bytes, text) in [
            (&b"{}"[..], "magic byte 0x7b"),
            (b"", "0 bytes"),
            (b"\0\0", "2 bytes"),
            (b"\x01abcde", "6 bytes"),
        ] {
            let fault = Framed::read(bytes, None).unwrap_err();
            assert!(fault.is_of_record() && fault.to_string().contains(text), "{fault}");
        }
    }
}
