//! The private parsers that the targets in `fuzz/` call.

use postgres_protocol::message::backend::{DataRowBody, ErrorResponseBody};

use super::error::{Error, ServerError};
pub use super::frames::{Input, Output};
pub use super::login::Login;
use super::row::Row;

pub fn row(body: &DataRowBody) -> Result<Row, Error> {
    Row::from_message(body)
}

pub fn server_error(body: &ErrorResponseBody) -> ServerError {
    ServerError::from_fields(body.fields())
}
