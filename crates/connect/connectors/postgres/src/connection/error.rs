//! Errors of a connection, and what a connector should do about them.

use std::{fmt, io};

use fallible_iterator::FallibleIterator;
use klamm_connect_api::{Failure, FailureKind};
use klamm_transport::HandshakeFault;
use postgres_protocol::message::backend::ErrorFields;

/// How the names of the server's source files begin that report a malformed value as an error of SQL's syntax.
const VALUE_PARSERS: [&str; 7] =
    ["hstore", "jsonpath", "ltree", "ltxtquery", "segscan", "tsquery", "tsvector"];

/// Why a call has failed. Only after a [`ServerError`] that does not end the session can the connection be used again.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Error {
    Server(Box<ServerError>),
    /// The server cannot be reached, has closed the connection, or is silent.
    Network(String),
    /// The options or a statement cannot be used, TLS or the login is impossible, or the server violates the protocol.
    Invalid(String),
}

/// An `ErrorResponse` or a `NoticeResponse`.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ServerError {
    /// The SQLSTATE.
    pub code: String,
    pub message: String,
    /// May contain the values of a row, so `Display` leaves it out.
    pub detail: Option<String>,
    pub hint: Option<String>,
    /// The server's function that has reported it. Unlike the message, it is not translated.
    pub routine: String,
    /// The source file of that function.
    pub file: String,
    /// The severity is FATAL or PANIC.
    pub ends_session: bool,
}

impl ServerError {
    pub(super) fn from_fields(mut fields: ErrorFields<'_>) -> ServerError {
        let mut error = ServerError::default();
        // The fields before a malformed one still tell the cause.
        while let Ok(Some(field)) = fields.next() {
            // Before the login has ended, the server uses its own encoding.
            let text = String::from_utf8_lossy(field.value_bytes()).into_owned();
            match field.type_() {
                b'S' | b'V' => error.ends_session |= text == "FATAL" || text == "PANIC",
                b'C' => error.code = text,
                b'M' => error.message = text,
                b'D' => error.detail = Some(text),
                b'R' => error.routine = text,
                b'F' => error.file = text,
                b'H' => error.hint = Some(text),
                _ => {}
            }
        }
        error
    }

    /// States of the database that have the SQLSTATEs of refused values, but affect valid rows.
    fn kind_of_outage(&self) -> Option<FailureKind> {
        match (self.code.as_str(), self.routine.as_str()) {
            // The protection against wraparound, which a vacuum ends.
            ("54000", "GetNewTransactionId" | "GetNewMultiXactId") => Some(FailureKind::Transient),
            // A table at its maximum size.
            ("54000", name) if name.to_ascii_lowercase().contains("extend") => Some(FailureKind::Fatal),
            // An exhausted sequence, and a missing partition.
            ("2200H", _) | ("23514", "ExecFindPartition") => Some(FailureKind::Fatal),
            _ => None,
        }
    }

    fn kind(&self) -> FailureKind {
        let is_from_value = VALUE_PARSERS.iter().any(|name| self.file.starts_with(name));
        // A synchronised slot can be read once its standby is promoted. The function's other errors with this
        // SQLSTATE are permanent, and have no hint.
        let awaits_promotion = self.routine == "CreateDecodingContext" && self.hint.is_some();
        match (self.code.get(..2).unwrap_or_default(), self.code.as_str()) {
            (_, "42601" | "42622" | "XX000") if is_from_value && !self.ends_session => FailureKind::BadRecord,
            (_, "55000") if awaits_promotion => FailureKind::Transient,
            // Invalid values, violated constraints and check options, and values that are too large or too deep.
            ("22" | "23" | "44", _) | (_, "54000" | "54001") if !self.ends_session => FailureKind::BadRecord,
            // Connections, deadlocks, resources, shutdowns and timeouts, and the server's system.
            ("08" | "40" | "53" | "57" | "58", _) => FailureKind::Transient,
            // A standby after a failover, timeouts of transactions, a slot in use, a lock, an old snapshot.
            (_, "25006" | "25P03" | "25P04" | "55006" | "55P03" | "72000") => FailureKind::Transient,
            _ => FailureKind::Fatal,
        }
    }
}

impl Error {
    /// The SQLSTATE, if the server has sent the error.
    pub fn code(&self) -> Option<&str> {
        match self {
            Error::Server(error) => Some(&error.code),
            Error::Network(_) | Error::Invalid(_) => None,
        }
    }

    /// [`FailureKind::BadRecord`] means that the server refuses a value or a row of the statement.
    pub fn kind(&self) -> FailureKind {
        match self {
            Error::Server(error) => error.kind_of_outage().unwrap_or_else(|| error.kind()),
            Error::Network(_) => FailureKind::Transient,
            Error::Invalid(_) => FailureKind::Fatal,
        }
    }

    pub(super) fn unexpected(tag: u8) -> Error {
        Error::violation(format_args!("a message of the unexpected type {:?}", char::from(tag)))
    }

    pub(super) fn malformed(cause: io::Error) -> Error {
        Error::violation(format_args!("a malformed message ({cause})"))
    }

    pub(super) fn violation(what: impl fmt::Display) -> Error {
        Error::Invalid(format!("the server has sent {what}; check that the host and port are PostgreSQL's"))
    }
}

/// Never a bad record: only the caller knows whether the refused value is from a record. It asks [`Error::kind`].
impl From<Error> for Failure {
    fn from(error: Error) -> Failure {
        match error.kind() {
            FailureKind::Transient => Failure::transient(error),
            FailureKind::BadRecord | FailureKind::Fatal => Failure::fatal(error),
        }
    }
}

impl From<io::Error> for Error {
    fn from(error: io::Error) -> Error {
        match HandshakeFault::of(&error).filter(|fault| !fault.is_retriable()) {
            Some(fault) => Error::Invalid(format!("TLS with PostgreSQL has failed: {fault}")),
            None => Error::Network(format!("the connection to PostgreSQL has failed: {error}")),
        }
    }
}

impl fmt::Display for Error {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Error::Server(error) => {
                write!(f, "PostgreSQL reports: {:.1000} (SQLSTATE {})", error.message, error.code)?;
                error.hint.iter().try_for_each(|hint| write!(f, ". {hint}"))
            }
            Error::Network(message) | Error::Invalid(message) => f.write_str(message),
        }
    }
}

impl std::error::Error for Error {}

#[cfg(test)]
mod tests {
    use postgres_protocol::message::backend::Message;

    use super::*;
    use crate::connection::frames::parsed;

    fn response(body: &str) -> Error {
        let Message::ErrorResponse(body) = parsed(b'E', body.as_bytes()) else { unreachable!() };
        Error::Server(Box::new(ServerError::from_fields(body.fields())))
    }

    fn error(severity: &str, code: &str) -> Error {
        let body = format!("S{severity}\0C{code}\0Mrefused\0DKey (card)=(4111)\0HTry less.\0\0");
        response(&body)
    }

    #[test]
    fn only_refused_values_are_bad_records() {
        for (severity, code, kind) in [
            ("ERROR", "22P02", FailureKind::BadRecord),
            ("ERROR", "23505", FailureKind::BadRecord),
            ("FATAL", "22023", FailureKind::Fatal),
            ("FATAL", "28P01", FailureKind::Fatal),
            ("ERROR", "42501", FailureKind::Fatal),
            ("ERROR", "", FailureKind::Fatal),
            ("ERROR", "40P01", FailureKind::Transient),
            ("ERROR", "53100", FailureKind::Transient),
            ("ERROR", "25006", FailureKind::Transient),
            ("FATAL", "57P01", FailureKind::Transient),
        ] {
            assert_eq!(error(severity, code).kind(), kind, "{code}");
        }
    }

    #[test]
    fn the_routine_tells_a_limit_of_the_database_from_one_of_a_value() {
        for (routine, kind) in [
            ("GetNewTransactionId", FailureKind::Transient),
            ("GetNewMultiXactId", FailureKind::Transient),
            ("mdextend", FailureKind::Fatal),
            ("_bt_check_third_page", FailureKind::BadRecord),
        ] {
            assert_eq!(response(&format!("SERROR\0C54000\0R{routine}\0\0")).kind(), kind, "{routine}");
        }
    }

    #[test]
    fn errors_with_one_sqlstate_are_told_apart_by_their_origin() {
        for (fields, kind) in [
            ("C42601\0Fltree_io.c", FailureKind::BadRecord),
            ("C42601\0Fscan.l", FailureKind::Fatal),
            ("C55000\0RCreateDecodingContext\0HUse another.", FailureKind::Transient),
            ("C55000\0RCreateDecodingContext", FailureKind::Fatal),
        ] {
            assert_eq!(response(&format!("SERROR\0{fields}\0\0")).kind(), kind, "{fields}");
        }
    }

    #[test]
    fn a_failure_has_the_hint_but_not_the_values_of_the_row() {
        let expected = Failure::fatal("PostgreSQL reports: refused (SQLSTATE 23505). Try less.");
        assert_eq!(Failure::from(error("ERROR", "23505")), expected);
    }
}
