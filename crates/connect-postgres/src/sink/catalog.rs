//! Reads the columns of a table from PostgreSQL's catalog.

use klamm_connect_api::Failure;

use crate::connection::{Connection, Error};

/// The types have no length, and domains are replaced by their base types: a cast to `varchar(5)` would cut a longer text
/// off, but an assignment to the column refuses it.
const COLUMNS: &str = "\
    WITH RECURSIVE columns(name, type) AS (\
        SELECT attname, atttypid FROM pg_attribute WHERE attrelid = to_regclass($1) AND attnum > 0 AND NOT attisdropped \
        UNION ALL SELECT name, typbasetype FROM columns JOIN pg_type t ON t.oid = type WHERE typtype = 'd') \
    SELECT name, format_type(type, -1) FROM columns JOIN pg_type t ON t.oid = type WHERE typtype <> 'd'";

/// The SQLSTATE of a name with another database.
const NOT_SUPPORTED: &str = "0A000";
/// The SQLSTATEs of a `CREATE TABLE IF NOT EXISTS` at the same time as another task's.
const CREATED_BY_ANOTHER: [&str; 3] = ["23505", "42P07", "42710"];

/// The columns of a table. One that does not exist has none.
#[derive(Default)]
pub struct Columns(pub Vec<(String, String)>);

impl Columns {
    /// `table` is SQL.
    pub async fn load(connection: &mut Connection, table: &str) -> Result<Columns, Failure> {
        let result = connection.query_with(COLUMNS, &[table]).await.map_err(|error| match error.code() {
            Some(NOT_SUPPORTED) => {
                Failure::fatal(format!("{error}; set table.name.format to a table or schema.table"))
            }
            _ => error.into(),
        })?;
        Ok(Columns(result.rows.iter().map(|row| (row.text(0).to_owned(), row.text(1).to_owned())).collect()))
    }

    pub fn exist(&self) -> bool {
        !self.0.is_empty()
    }

    /// The type of a column, as SQL.
    pub fn type_of(&self, name: &str) -> Option<&str> {
        self.0.iter().find(|(known, _)| known == name).map(|(_, column_type)| column_type.as_str())
    }
}

/// Runs a statement that creates a table or adds columns, which other tasks may do at the same time.
pub async fn define(connection: &mut Connection, sql: &str) -> Result<(), Error> {
    tracing::info!("changing the database: {sql}");
    match connection.query(sql).await {
        Err(error) if error.code().is_some_and(|code| CREATED_BY_ANOTHER.contains(&code)) => {
            connection.query(sql).await.map(drop)
        }
        result => result.map(drop),
    }
}
