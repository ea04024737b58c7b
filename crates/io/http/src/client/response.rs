//! A response that the client has received.

use std::fmt;

use bytes::Bytes;

/// A complete response.
#[derive(Clone, PartialEq, Eq)]
pub struct Fetched {
    pub status: u16,
    /// Header fields. Names are in lower case.
    pub fields: Vec<(String, String)>,
    pub body: Bytes,
}

impl Fetched {
    /// The first value of a header field, whose name is given in lower case.
    pub fn field(&self, name: &str) -> Option<&str> {
        self.fields.iter().find(|(found, _)| found == name).map(|(_, value)| value.as_str())
    }
}

/// The body may contain a secret.
impl fmt::Debug for Fetched {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Fetched").field("status", &self.status).finish_non_exhaustive()
    }
}
