//! Errors of a connection, and what a connector should do about them.

use std::{fmt, io};

use klamm_connect_api::{Failure, FailureKind};
use klamm_transport::HandshakeFault;
use mysql_common::constants::CapabilityFlags;
use mysql_common::io::ParseBuf;
use mysql_common::packets::ErrPacket;

/// Why a call has failed. Only after a [`ServerError`] can the connection be used again.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Error {
    #[error("the database reports: {:.1000} (error {})", .0.message, .0.code)]
    Server(ServerError),
    /// The server cannot be reached, has closed the connection, or is silent.
    #[error("{0}")]
    Network(String),
    /// The options or a statement cannot be used, TLS or the login is impossible, or the server violates the protocol.
    #[error("{0}")]
    Invalid(String),
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ServerError {
    pub code: u16,
    /// The SQLSTATE. It is empty before the login.
    pub state: String,
    /// May contain a value of a row.
    pub message: String,
}

impl ServerError {
    /// From 1900 on, the two servers give some codes different meanings.
    fn kind(&self) -> FailureKind {
        let class = self.state.get(..2).unwrap_or_default();
        match (self.code, class) {
            // A statement above max_allowed_packet, an unknown command and a refused protocol have the class
            // of lost connections, but would fail again.
            (1153 | 1047 | 1251, _) => FailureKind::Fatal,
            // An ambiguous name and an exhausted AUTO_INCREMENT have the classes of refused values.
            (1052 | 167, _) => FailureKind::Fatal,
            // Invalid values and violated constraints.
            (_, "22" | "23") => FailureKind::BadRecord,
            // A cut value, a wrong character, a missing default, a view's check, a CHECK, and a wrong SRID.
            (1265 | 1300 | 1366 | 1364 | 1369 | 3819 | 3643, _) => FailureKind::BadRecord,
            // Connections, deadlocks, and killed statements.
            (_, "08" | "40" | "70") => FailureKind::Transient,
            // Full disks, and a lack of memory, threads or connections.
            (1021 | 1114 | 1037 | 1041 | 1135 | 1040 | 1203 | 1226, _) => FailureKind::Transient,
            // Shutdowns, the offline mode, and timeouts of locks, statements and idle sessions.
            (1053 | 3032 | 3168 | 3169 | 1205 | 3024 | 4031, _) => FailureKind::Transient,
            // A table that DDL has changed during the transaction, and a row that another session has changed.
            (1412 | 1020, _) => FailureKind::Transient,
            // A replica after a failover.
            (1836, _) => FailureKind::Transient,
            (1290, _) if self.message.contains("read-only") => FailureKind::Transient,
            _ => FailureKind::Fatal,
        }
    }
}

impl Error {
    /// The number of the error, if the server has sent it.
    pub fn code(&self) -> Option<u16> {
        match self {
            Error::Server(error) => Some(error.code),
            Error::Network(_) | Error::Invalid(_) => None,
        }
    }

    /// [`FailureKind::BadRecord`] means that the server refuses a value or a row of the statement.
    pub fn kind(&self) -> FailureKind {
        match self {
            Error::Server(error) => error.kind(),
            Error::Network(_) => FailureKind::Transient,
            Error::Invalid(_) => FailureKind::Fatal,
        }
    }

    pub(crate) fn from_packet(packet: &[u8]) -> Error {
        let mut format = CapabilityFlags::empty();
        let has_state = packet.get(3) == Some(&b'#');
        format.set(CapabilityFlags::CLIENT_PROTOCOL_41, has_state);
        let Ok(ErrPacket::Error(error)) = ParseBuf(packet).parse(format) else {
            return Error::violation("a malformed error");
        };
        Error::Server(ServerError {
            code: error.error_code(),
            state: error.sql_state_ref().map(|state| state.as_str().into_owned()).unwrap_or_default(),
            message: error.message_str().into_owned(),
        })
    }

    pub(crate) fn malformed(cause: impl fmt::Display) -> Error {
        Error::violation(format_args!("a malformed packet ({cause})"))
    }

    pub(crate) fn violation(what: impl fmt::Display) -> Error {
        Error::Invalid(format!(
            "the server has sent {what}; check that the host and port are those of MySQL or MariaDB"
        ))
    }
}

/// Never a bad record: only the caller knows whether the refused value is from a record. It asks [`Error::kind`].
impl From<Error> for Failure {
    fn from(error: Error) -> Failure {
        if error.kind() == FailureKind::Transient { Failure::transient(error) } else { Failure::fatal(error) }
    }
}

impl From<io::Error> for Error {
    fn from(error: io::Error) -> Error {
        match HandshakeFault::of(&error).filter(|fault| !fault.is_retriable()) {
            Some(fault) => Error::Invalid(format!("TLS with the database has failed: {fault}")),
            None => Error::Network(format!("the connection to the database has failed: {error}")),
        }
    }
}
