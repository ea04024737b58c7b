//! An error of either client.

use klamm_connect_api::{Failure, FailureKind};
use klamm_connect_mysql as mysql;
use klamm_connect_postgres::connection as postgres;

#[derive(Debug, thiserror::Error)]
pub enum Error {
    #[error("{0}")]
    Postgres(postgres::Error),
    #[error("{0}")]
    Mysql(mysql::Error),
}

impl Error {
    /// [`FailureKind::BadRecord`] means that the server refuses a value or a row of the statement.
    pub fn kind(&self) -> FailureKind {
        match self {
            Error::Postgres(error) => error.kind(),
            Error::Mysql(error) => error.kind(),
        }
    }

    /// Whether the error has this SQLSTATE of PostgreSQL, or this number of MySQL.
    pub fn has_code(&self, state: &str, number: u16) -> bool {
        match self {
            Error::Postgres(error) => error.code() == Some(state),
            Error::Mysql(error) => error.code() == Some(number),
        }
    }
}

impl From<postgres::Error> for Error {
    fn from(error: postgres::Error) -> Error {
        Error::Postgres(error)
    }
}

impl From<mysql::Error> for Error {
    fn from(error: mysql::Error) -> Error {
        Error::Mysql(error)
    }
}

impl From<Error> for Failure {
    fn from(error: Error) -> Failure {
        match error {
            Error::Postgres(error) => error.into(),
            Error::Mysql(error) => error.into(),
        }
    }
}
