//! A bucket at one of the services, as the code that is common to all of them needs it.

use std::time::Duration;

use object_store::ObjectStore;
use object_store::multipart::MultipartStore;

use super::authorization::Authorization;
use crate::environment::Route;
use crate::fault::SetupFault;

pub const DEFAULT_PART_BYTES: usize = 8 << 20;
/// S3 and Google refuse smaller parts, except for the last one.
const PART_BYTES_MIN: usize = 5 << 20;

/// The library's client of a bucket.
pub trait Objects: ObjectStore + MultipartStore {}

impl<T: ObjectStore + MultipartStore> Objects for T {}

pub struct Provider {
    pub dialect: Dialect,
    /// It leaves requests unsigned, because the transport amends them first.
    pub objects: Box<dyn Objects>,
    /// The bucket's URL, without a slash at the end.
    pub base: String,
    pub route: Route,
    pub authorization: Authorization,
    pub timeouts: Timeouts,
    pub part_bytes: usize,
    pub checksum: Option<Checksum>,
    pub storage_class: Option<String>,
    /// The header field that selects the key for new objects, where the library has no option for it.
    pub encryption_field: Option<(&'static str, String)>,
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Dialect {
    S3,
    Google,
    Azure,
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Checksum {
    Crc32c,
    Md5,
}

/// The configured time limits.
#[derive(Clone, Copy, Default)]
pub struct Timeouts {
    /// Maximum time of a request with all its attempts.
    pub call: Option<Duration>,
    /// Maximum time of one attempt.
    pub attempt: Option<Duration>,
}

/// The size of the parts of a multipart upload.
pub fn part_bytes(configured: Option<usize>) -> Result<usize, SetupFault> {
    match configured.unwrap_or(DEFAULT_PART_BYTES) {
        ..PART_BYTES_MIN => {
            Err(SetupFault::invalid("the size of parts", "the store requires at least 5 MiB"))
        }
        bytes => Ok(bytes),
    }
}

pub fn unusable(error: object_store::Error) -> SetupFault {
    SetupFault::invalid("the settings of the store", error)
}
