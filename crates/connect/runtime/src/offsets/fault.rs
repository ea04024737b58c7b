//! Why a request about offsets has failed.

use std::fmt;

use klamm_connect_api::Failure;

/// Why offsets were not read or changed.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum OffsetsFault {
    /// The status is 400.
    BadRequest(String),
    /// The status is 500.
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

pub(super) fn bad(message: impl Into<String>) -> OffsetsFault {
    OffsetsFault::BadRequest(message.into())
}
