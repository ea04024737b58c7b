//! Why a request to a registry has failed, or a record cannot be converted.

use std::fmt;

/// The `error_code` for an id or a text that is not registered.
pub const SCHEMA_NOT_FOUND: i32 = 40403;
/// The `error_code` for a subject that does not exist.
pub const SUBJECT_NOT_FOUND: i32 = 40401;
/// The `error_code` for a subject without settings of its own.
pub const CONFIG_NOT_FOUND: i32 = 40408;

/// `Display` names the URL, subject, version or id, and never credentials.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{message}")]
#[non_exhaustive]
pub struct RegistryFault {
    pub cause: Cause,
    /// The `error_code` of the response.
    pub code: Option<i32>,
    message: String,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Cause {
    /// A setting or an argument is invalid.
    Settings,
    Unreachable,
    TimedOut,
    /// One side of a TLS handshake has refused the other.
    Tls,
    /// The HTTP status of a response.
    Status(u16),
    /// The response is not one of a registry.
    Malformed,
    /// A schema cannot be parsed, or is not compatible with the one that the settings select.
    Schema,
    /// A key or value does not have the wire format, or does not match its schema.
    Data,
}

impl RegistryFault {
    pub fn new(cause: Cause, message: impl fmt::Display) -> RegistryFault {
        RegistryFault { cause, code: None, message: message.to_string() }
    }

    /// Whether a later attempt, or one at another URL, may succeed.
    pub fn is_retriable(&self) -> bool {
        matches!(
            self.cause,
            Cause::Unreachable | Cause::TimedOut | Cause::Status(408 | 429 | 500 | 502..=504)
        )
    }

    /// Whether the record itself is unusable. After any other fault it must not be skipped: it can be read once the registry
    /// or the settings are repaired.
    pub fn is_of_record(&self) -> bool {
        self.cause == Cause::Data || self.code == Some(SCHEMA_NOT_FOUND)
    }

    /// Puts what has failed in front of the message.
    #[must_use]
    pub fn context(self, doing: impl fmt::Display) -> RegistryFault {
        RegistryFault { message: format!("{doing}: {}", self.message), ..self }
    }
}
