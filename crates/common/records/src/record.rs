//! One record of a magic 2 batch (Kafka: `DefaultRecord`).
//!
//! Layout: varint length of the rest, attributes int8 (unused), varlong timestamp delta, varint offset
//! delta, key and value (varint length, negative null), varint header count, headers (key string, value
//! nullable).

use bytes::{BufMut, BytesMut};

use crate::varint::{Fields, put_varint, put_varlong, varint_size, varlong_size};

/// A record as a view of the (decompressed) bytes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Record<'a> {
    pub offset: i64,
    /// Milliseconds, or [`crate::NO_TIMESTAMP`]; the batch's max timestamp under `LogAppendTime`.
    pub timestamp: i64,
    /// The sequence number, or [`crate::NO_SEQUENCE`] outside idempotent batches.
    pub sequence: i32,
    pub key: Option<&'a [u8]>,
    pub value: Option<&'a [u8]>,
    /// A list: keys may repeat, order counts.
    pub headers: Headers<'a>,
    /// Bytes of the record in the uncompressed batch, its length field included.
    pub size_in_bytes: usize,
}

/// One header. The key is UTF-8 by contract, but Kafka's broker does not check it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Header<'a> {
    pub key: &'a [u8],
    pub value: Option<&'a [u8]>,
}

/// The headers of a record, decoded while iterating. Their structure has been checked.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Headers<'a> {
    bytes: &'a [u8],
    count: usize,
}

impl<'a> Headers<'a> {
    pub const EMPTY: Headers<'static> = Headers { bytes: &[], count: 0 };

    pub fn len(&self) -> usize {
        self.count
    }

    pub fn is_empty(&self) -> bool {
        self.count == 0
    }

    pub fn iter(&self) -> HeaderIter<'a> {
        HeaderIter { fields: Fields::new(self.bytes), left: self.count }
    }
}

/// The headers that a new record gets: one by one, or as another record has them, which takes no memory however many
/// they are.
#[derive(Clone, Copy, Debug)]
pub(crate) enum NewHeaders<'a> {
    List(&'a [Header<'a>]),
    Copied(Headers<'a>),
}

impl NewHeaders<'_> {
    fn count(self) -> i32 {
        match self {
            NewHeaders::List(headers) => headers.len() as i32,
            NewHeaders::Copied(headers) => headers.len() as i32,
        }
    }

    fn size(self) -> usize {
        match self {
            NewHeaders::List(headers) => {
                headers.iter().map(|h| nullable_size(Some(h.key)) + nullable_size(h.value)).sum()
            }
            NewHeaders::Copied(headers) => headers.bytes.len(),
        }
    }

    fn put(self, out: &mut BytesMut) {
        match self {
            NewHeaders::List(headers) => {
                for header in headers {
                    put_nullable(out, Some(header.key));
                    put_nullable(out, header.value);
                }
            }
            NewHeaders::Copied(headers) => out.put_slice(headers.bytes),
        }
    }
}

/// See [`Headers::iter`].
#[derive(Clone, Debug)]
pub struct HeaderIter<'a> {
    fields: Fields<'a>,
    left: usize,
}

impl<'a> Iterator for HeaderIter<'a> {
    type Item = Header<'a>;

    fn next(&mut self) -> Option<Header<'a>> {
        self.left = self.left.checked_sub(1)?;
        read_header(&mut self.fields)
    }

    fn size_hint(&self) -> (usize, Option<usize>) {
        (self.left, Some(self.left))
    }
}

impl ExactSizeIterator for HeaderIter<'_> {}

/// A record's body with its deltas, before the batch's bases are added.
#[derive(Clone, Copy, Debug)]
pub(crate) struct RecordBody<'a> {
    pub timestamp_delta: i64,
    pub offset_delta: i32,
    pub key: Option<&'a [u8]>,
    pub value: Option<&'a [u8]>,
    pub headers: Headers<'a>,
}

impl<'a> RecordBody<'a> {
    /// Reads the body that fills `bytes` (all but the record's length field); `None` when its inner
    /// lengths do not add up to exactly that.
    #[inline]
    pub fn parse(bytes: &'a [u8]) -> Option<RecordBody<'a>> {
        let mut fields = Fields::new(bytes);
        fields.byte()?;
        let timestamp_delta = fields.varlong()?;
        let offset_delta = fields.varint()?;
        let key = fields.nullable_bytes()?;
        let value = fields.nullable_bytes()?;
        let count = usize::try_from(fields.varint()?).ok()?;
        let start = fields.position();
        for _ in 0..count {
            read_header(&mut fields)?;
        }
        let headers = Headers { bytes: &bytes[start..fields.position()], count };
        fields.is_at_end().then_some(RecordBody { timestamp_delta, offset_delta, key, value, headers })
    }
}

/// The parts of a record that is being written.
#[derive(Clone, Copy)]
pub(crate) struct NewBody<'a> {
    pub timestamp_delta: i64,
    pub offset_delta: i32,
    pub key: Option<&'a [u8]>,
    pub value: Option<&'a [u8]>,
    pub headers: NewHeaders<'a>,
}

impl NewBody<'_> {
    /// Bytes of the body.
    pub fn size(&self) -> usize {
        1 + varlong_size(self.timestamp_delta)
            + varint_size(self.offset_delta)
            + nullable_size(self.key)
            + nullable_size(self.value)
            + varint_size(self.headers.count())
            + self.headers.size()
    }
}

/// What validation wants to know of a record whose structure is sound.
#[derive(Clone, Copy, Debug)]
pub(crate) struct RecordShape {
    pub timestamp_delta: i64,
    pub offset_delta: i32,
    pub has_key: bool,
    pub has_value: bool,
}

impl RecordShape {
    /// Like [`RecordBody::parse`], but skips key, value and headers. Both accept the same records.
    #[inline(always)]
    pub fn parse(bytes: &[u8]) -> Option<RecordShape> {
        let mut fields = Fields::new(bytes);
        fields.byte()?;
        let timestamp_delta = fields.varlong()?;
        let offset_delta = fields.varint()?;
        let has_key = fields.skip_nullable()?;
        let has_value = fields.skip_nullable()?;
        let headers = fields.varint()?;
        if headers != 0 {
            fields = skip_headers(fields, headers)?;
        }
        fields.is_at_end().then_some(RecordShape { timestamp_delta, offset_delta, has_key, has_value })
    }
}

#[inline(never)]
fn skip_headers(mut fields: Fields<'_>, count: i32) -> Option<Fields<'_>> {
    for _ in 0..usize::try_from(count).ok()? {
        let key_len = usize::try_from(fields.varint()?).ok()?;
        fields.skip(key_len)?;
        fields.skip_nullable()?;
    }
    Some(fields)
}

/// Appends a record: its length, which is `body_size`, and its body. The caller has checked that all
/// lengths fit an int32. Returns the position of the value's bytes, which are left out unless `copies_value`.
pub(crate) fn put_record(
    out: &mut BytesMut,
    body: NewBody<'_>,
    body_size: usize,
    copies_value: bool,
) -> usize {
    let NewBody { timestamp_delta, offset_delta, key, value, headers } = body;
    put_varint(out, body_size as i32);
    let start = out.len();
    out.put_u8(0);
    put_varlong(out, timestamp_delta);
    put_varint(out, offset_delta);
    put_nullable(out, key);
    put_varint(out, value.map_or(-1, |value| value.len() as i32));
    let value = value.unwrap_or_default();
    let position = out.len();
    let (copied, left_out) = if copies_value { (value, 0) } else { (&[][..], value.len()) };
    out.put_slice(copied);
    put_varint(out, headers.count());
    headers.put(out);
    assert_eq!(out.len() - start + left_out, body_size, "record body written against its computed size");
    position
}

fn nullable_size(bytes: Option<&[u8]>) -> usize {
    bytes.map_or(1, |bytes| varint_size(bytes.len() as i32) + bytes.len())
}

fn put_nullable(out: &mut BytesMut, bytes: Option<&[u8]>) {
    match bytes {
        Some(bytes) => {
            put_varint(out, bytes.len() as i32);
            out.put_slice(bytes);
        }
        None => put_varint(out, -1),
    }
}

fn read_header<'a>(fields: &mut Fields<'a>) -> Option<Header<'a>> {
    let key_len = usize::try_from(fields.varint()?).ok()?;
    let key = fields.take(key_len)?;
    let value = fields.nullable_bytes()?;
    Some(Header { key, value })
}
