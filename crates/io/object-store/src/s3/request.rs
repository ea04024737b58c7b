//! A request to S3, before it is signed.

use std::ops::Range;

use bytes::Bytes;
use klamm_http::Method;

use crate::object::READ_BYTES_MAX;
use crate::text::sha256_hex;

/// Maximum size of a listing or another document.
const DOCUMENT_BYTES_MAX: u64 = 16 << 20;
/// Maximum size of an error response.
const ERROR_BYTES_MAX: u64 = 64 << 10;
/// S3 reads positions as signed numbers.
const POSITION_MAX: u64 = i64::MAX as u64;

pub struct Request<'a> {
    /// Amazon's name of the operation.
    pub operation: &'static str,
    pub method: Method,
    /// Empty for the bucket itself.
    pub key: &'a str,
    pub query: Vec<(&'static str, String)>,
    pub fields: Vec<(&'static str, String)>,
    pub body: Option<Body>,
    pub expected: Expected,
    /// Whether S3 may work for a while before it responds, although the request is small.
    pub is_slow: bool,
    /// Whether it is given up after a few seconds, because its failure does little harm.
    pub is_optional: bool,
}

pub struct Body {
    pub content_type: &'static str,
    pub bytes: Bytes,
    /// The value of `x-amz-content-sha256`.
    pub hash: String,
}

impl Body {
    /// A body that the signature covers.
    pub fn signed(content_type: &'static str, bytes: Bytes) -> Body {
        Body { content_type, hash: sha256_hex(&bytes), bytes }
    }
}

/// What a successful response contains.
pub enum Expected {
    Nothing,
    /// The field `ETag`.
    Tag,
    /// XML with this root.
    Document(&'static str),
    Object,
    /// The part of this range that the object has.
    Range(Range<u64>),
}

impl Request<'_> {
    pub fn new<'a>(operation: &'static str, method: Method, key: &'a str, expected: Expected) -> Request<'a> {
        let query = Vec::new();
        let fields = Vec::new();
        Request {
            operation,
            method,
            key,
            query,
            fields,
            body: None,
            expected,
            is_slow: false,
            is_optional: false,
        }
    }

    /// `range` is not empty.
    pub fn get(key: &str, range: Option<Range<u64>>) -> Request<'_> {
        let Some(range) = range else { return Request::new("GetObject", Method::Get, key, Expected::Object) };
        let range = range.start.min(POSITION_MAX - 1)..range.end.min(POSITION_MAX);
        let fields = vec![("Range", format!("bytes={}-{}", range.start, range.end - 1))];
        Request { fields, ..Request::new("GetObject", Method::Get, key, Expected::Range(range)) }
    }

    /// Number of bytes that are known to be sent and received.
    pub fn known_bytes(&self) -> u64 {
        match (&self.body, &self.expected) {
            (Some(body), _) => body.bytes.len() as u64,
            (None, Expected::Range(range)) => (range.end - range.start).min(READ_BYTES_MAX),
            (None, _) => 0,
        }
    }

    pub fn response_bytes_max(&self) -> usize {
        let bytes = match self.expected {
            Expected::Nothing | Expected::Tag => ERROR_BYTES_MAX,
            Expected::Document(_) => DOCUMENT_BYTES_MAX,
            Expected::Object => READ_BYTES_MAX,
            Expected::Range(_) => self.known_bytes().max(ERROR_BYTES_MAX),
        };
        bytes as usize
    }
}
