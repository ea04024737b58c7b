//! What the schedule, the transport and the messages need to know about a call of the library.

use std::ops::Range;

use ring::digest::Digest;

use crate::object::READ_BYTES_MAX;

/// Maximum size of a listing or another document.
const DOCUMENT_BYTES_MAX: u64 = 16 << 20;
/// Maximum size of an error response.
const ERROR_BYTES_MAX: u64 = 64 << 10;
/// S3 reads positions as signed numbers.
const POSITION_MAX: u64 = i64::MAX as u64;

#[derive(Default)]
pub struct Request {
    /// Amazon's name of the operation.
    pub operation: &'static str,
    /// Empty for the bucket itself.
    pub key: String,
    /// The query of a request that the library does not build.
    pub query: Vec<(&'static str, String)>,
    /// Header fields in addition to the library's, with names in lower case.
    pub fields: Vec<(&'static str, String)>,
    /// Number of bytes that are uploaded.
    pub upload_bytes: u64,
    /// Their digest, if the signature must cover them.
    pub sha256: Option<Digest>,
    /// The CRC-32C of each part, if the request completes an upload whose parts have one.
    pub part_checksums: Vec<String>,
    pub expected: Expected,
    /// Whether the store may work for a while before it responds, although the request is small.
    pub is_slow: bool,
    /// Whether it is given up after a few seconds, because its failure does little harm.
    pub is_optional: bool,
}

/// What a successful response contains.
#[derive(Default)]
pub enum Expected {
    #[default]
    Nothing,
    /// XML, which may be an error in spite of the status.
    Document,
    Object,
    /// The part of this range that the object has.
    Range(Range<u64>),
}

impl Request {
    pub fn new(operation: &'static str, key: &str, expected: Expected) -> Request {
        Request { operation, key: key.to_owned(), expected, ..Request::default() }
    }

    /// `range` is not empty.
    pub fn get(key: &str, range: Option<Range<u64>>) -> Request {
        let range = range.map(|range| range.start.min(POSITION_MAX - 1)..range.end.min(POSITION_MAX));
        Request::new("GetObject", key, range.map_or(Expected::Object, Expected::Range))
    }

    pub fn range(&self) -> Option<Range<u64>> {
        if let Expected::Range(range) = &self.expected { Some(range.clone()) } else { None }
    }

    /// Number of bytes that are known to be sent and received.
    pub fn known_bytes(&self) -> u64 {
        self.range().map_or(self.upload_bytes, |range| (range.end - range.start).min(READ_BYTES_MAX))
    }

    pub fn response_bytes_max(&self) -> usize {
        let bytes = match self.expected {
            Expected::Nothing => ERROR_BYTES_MAX,
            Expected::Document => DOCUMENT_BYTES_MAX,
            Expected::Object => READ_BYTES_MAX,
            Expected::Range(_) => self.known_bytes().max(ERROR_BYTES_MAX),
        };
        bytes as usize
    }
}
