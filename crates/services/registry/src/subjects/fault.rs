//! The errors of the API. Programs match some of the texts, so those are the usual ones of other registries.

use std::fmt::Display;

use klamm_http::Status;

/// The setting that limits the size of a schema.
pub const SCHEMA_BYTES_SETTING: &str = "schema.registry.schema.max.bytes";
/// Maximum size of everything that a schema refers to, as a multiple of that setting.
const DEPENDENCY_FACTOR: usize = 32;

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Fault {
    pub status: Status,
    /// `error_code` in the body.
    pub code: i32,
    pub message: String,
}

impl Fault {
    pub fn new(status: Status, code: i32, message: impl Into<String>) -> Fault {
        Fault { status, code, message: message.into() }
    }

    pub fn unauthorized(message: impl Into<String>) -> Fault {
        Fault::new(Status::Unauthorized, 401, message)
    }

    pub fn forbidden(message: impl Into<String>) -> Fault {
        Fault::new(Status::Forbidden, 40301, message)
    }

    /// The topic cannot be read or written.
    pub fn store(message: impl Into<String>) -> Fault {
        Fault::new(Status::InternalServerError, 50001, message)
    }

    pub fn timeout(message: impl Into<String>) -> Fault {
        Fault::new(Status::InternalServerError, 50002, message)
    }

    pub fn forwarding(message: impl Into<String>) -> Fault {
        Fault::new(Status::InternalServerError, 50003, message)
    }

    pub fn unknown_leader(message: impl Into<String>) -> Fault {
        Fault::new(Status::InternalServerError, 50004, message)
    }
}

pub fn missing(code: i32, message: impl Into<String>) -> Fault {
    Fault::new(Status::NotFound, code, message)
}

pub fn refused(code: i32, message: impl Into<String>) -> Fault {
    Fault::new(Status::UnprocessableContent, code, message)
}

pub fn bad_request(message: impl Into<String>) -> Fault {
    Fault::new(Status::BadRequest, 400, message)
}

pub fn subject_not_found(subject: &str) -> Fault {
    missing(40401, format!("Subject '{subject}' not found."))
}

pub fn version_not_found(version: i32) -> Fault {
    missing(40402, format!("Version {version} not found."))
}

pub fn schema_not_found() -> Fault {
    missing(40403, "Schema not found")
}

pub fn invalid_schema(kind: &str, cause: impl Display) -> Fault {
    refused(42201, format!("Invalid {kind} schema: {cause}"))
}

pub fn not_permitted(message: impl Into<String>) -> Fault {
    refused(42205, message)
}

pub fn invalid_subject(subject: &str) -> Fault {
    refused(42208, format!("The specified subject '{subject}' is not a valid subject."))
}

/// Refuses a schema or a config that has too many bytes.
pub fn check_size(what: &str, bytes: usize, bytes_max: usize) -> Result<(), Fault> {
    if bytes <= bytes_max {
        return Ok(());
    }
    let message =
        format!("The {what} is too large: it has {bytes} bytes, and {SCHEMA_BYTES_SETTING} is {bytes_max}");
    Err(refused(42209, message))
}

/// A small schema can refer to a large one under many names, and each is parsed.
pub fn check_dependency_size(bytes: usize, schema_bytes_max: usize) -> Result<(), Fault> {
    if bytes <= schema_bytes_max.saturating_mul(DEPENDENCY_FACTOR) {
        return Ok(());
    }
    let limit = format!("{DEPENDENCY_FACTOR} times {SCHEMA_BYTES_SETTING}, which is {schema_bytes_max}");
    Err(refused(
        42209,
        format!("The referenced schemas are too large: they have {bytes} bytes, more than {limit}"),
    ))
}
