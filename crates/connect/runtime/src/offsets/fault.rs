//! Why a request about offsets has failed.

use std::fmt;

use klamm_connect_api::Failure;

/// Why offsets were not read or changed.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum OffsetsFault {
    /// The request is invalid. The REST API answers with status 400.
    BadRequest(String),
    /// The connector or the store has failed. The REST API answers with status 500.
    Failed(String),
}

impl From<Failure> for OffsetsFault {
    fn from(failure: Failure) -> OffsetsFault {
        OffsetsFault::Failed(failure.message)
    }
}

impl fmt::Display for OffsetsFault {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (OffsetsFault::BadRequest(message) | OffsetsFault::Failed(message)) = self;
        f.write_str(message)
    }
}

impl std::error::Error for OffsetsFault {}

pub(super) fn bad_request(message: impl Into<String>) -> OffsetsFault {
    OffsetsFault::BadRequest(message.into())
}
