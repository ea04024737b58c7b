//! Sends rows, and finds those that the database refuses by halving them under savepoints.

use std::ops::Range;

use klamm_connect_api::{Context, Failure, FailureKind};

use super::layout::Layout;
use super::mysql;
use super::rows::Rows;
use super::shape::Shape;
use super::statements::{queue, run_all, send_rows};
use crate::database::{Connection, Error};
use klamm_connect_postgres::connection::Error as PostgresError;

/// The SQLSTATE for a text with the character NUL.
const INVALID_CHARACTER: &str = "22021";
const STORE_AS_BYTES: &str = "no text of PostgreSQL can have the character NUL. The sink for change events keeps it if the \
    source has column.propagate.source.type, after `ALTER TABLE t ALTER c TYPE bytea USING convert_to(c, 'UTF8')`";

/// Positions in [`Rows::rows`] in ascending order, with the reasons.
pub type Refused = Vec<(usize, Failure)>;

pub struct Search<'a> {
    pub connection: &'a mut Connection,
    pub context: &'a Context,
    pub rows: &'a Rows,
    pub hides_values: bool,
}

impl Search<'_> {
    /// Writes the other rows, and halves each part that the database refuses until it is a single row. That also
    /// separates keys that differ as text and are equal in their column, such as 1.0 and 1.00.
    /// It returns the refused rows, and ends at a fatal failure.
    pub async fn write_except(&mut self, excluded: &[(usize, Failure)]) -> Result<Refused, Error> {
        // The parts are a stack, so the first is pushed last, and the rows keep their order.
        let mut parts = Vec::new();
        let mut end = self.rows.rows.len();
        for (row, _) in excluded.iter().rev() {
            parts.push(*row + 1..end);
            end = *row;
        }
        parts.push(0..end);
        let mut refused = Vec::new();
        while let Some(part) = parts.pop() {
            let Some(error) = self.try_part(part.clone()).await? else { continue };
            if part.len() > 1 {
                let middle = part.start + part.len() / 2;
                parts.push(middle..part.end);
                parts.push(part.start..middle);
                continue;
            }
            let failure = self.failure(&error, &self.rows.rows[part.start].layout);
            let is_fatal = failure.kind == FailureKind::Fatal;
            refused.push((part.start, failure));
            if is_fatal {
                break;
            }
        }
        Ok(refused)
    }

    /// Writes all rows of the part, or none. Returns `Ok(Some(error))` if the server refuses a statement, and
    /// `Err` for a failure that neither a row nor its table has caused.
    pub async fn try_part(&mut self, part: Range<usize>) -> Result<Option<Error>, Error> {
        if part.is_empty() {
            return Ok(None);
        }
        queue(self.connection, "SAVEPOINT part").await?;
        let result =
            send_rows(self.connection, self.rows, part, "RELEASE SAVEPOINT part", self.context).await;
        let Err(error) = result else { return Ok(None) };
        let is_refusal = match &error {
            Error::Postgres(error) => matches!(error, PostgresError::Server(cause) if !cause.ends_session),
            // This includes a row above max_allowed_packet, which the client does not send.
            Error::Mysql(_) => true,
        };
        if !is_refusal || error.kind() == FailureKind::Transient {
            return Err(error);
        }
        run_all(self.connection, &["ROLLBACK TO part", "RELEASE SAVEPOINT part"]).await?;
        Ok(Some(error))
    }

    fn failure(&self, error: &Error, layout: &Layout) -> Failure {
        let message = format!("writing to {}: {}", layout.table, self.message(error));
        let violates_not_null = error.has_code("23502", 1048) || error.has_code("23502", 1364);
        if !violates_not_null {
            return match error {
                Error::Postgres(cause) if cause.code() == Some(INVALID_CHARACTER) => {
                    Failure::bad_record(message).remedy(STORE_AS_BYTES)
                }
                Error::Postgres(_) => Failure { kind: error.kind(), message },
                Error::Mysql(error) => mysql::errors::of_row(error, message),
            };
        }
        // No record with this schema can add a row, so skipping would lose all of them.
        if layout.lacks_required && matches!(layout.shapes.value, Shape::Struct(_)) {
            return Failure::fatal(message)
                .remedy("the records lack a column: drop its NOT NULL, or give it a default");
        }
        Failure::bad_record(message).remedy("if the source allows NULL there, drop the column's NOT NULL")
    }

    pub fn message(&self, error: &Error) -> String {
        let is_hidden = self.hides_values && error.kind() == FailureKind::BadRecord;
        match error {
            Error::Postgres(error) if is_hidden => {
                format!("PostgreSQL refuses the row (SQLSTATE {})", error.code().unwrap_or_default())
            }
            Error::Mysql(error) if is_hidden => {
                format!("the database refuses the row (error {})", error.code().unwrap_or_default())
            }
            _ => error.to_string(),
        }
    }
}
