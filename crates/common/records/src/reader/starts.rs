//! The first bytes of a record's key and value.

use crate::record::RecordBody;

/// Up to [`FieldStart::BYTES_MAX`] bytes.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct FieldStart {
    bytes: [u8; FieldStart::BYTES_MAX],
    len: usize,
}

impl FieldStart {
    /// A magic byte and a schema id.
    pub const BYTES_MAX: usize = 5;

    pub fn of(field: &[u8]) -> FieldStart {
        let mut start = FieldStart { len: field.len().min(Self::BYTES_MAX), ..FieldStart::default() };
        start.bytes[..start.len].copy_from_slice(&field[..start.len]);
        start
    }

    pub fn bytes(&self) -> &[u8] {
        &self.bytes[..self.len]
    }
}

/// `None` is null.
#[derive(Clone, Copy, Debug)]
pub(crate) struct FieldStarts {
    pub key: Option<FieldStart>,
    pub value: Option<FieldStart>,
}

impl FieldStarts {
    /// `None` if the record is malformed.
    pub fn parse(body: &[u8]) -> Option<FieldStarts> {
        let RecordBody { key, value, .. } = RecordBody::parse(body)?;
        Some(FieldStarts { key: key.map(FieldStart::of), value: value.map(FieldStart::of) })
    }
}
