//! Reads unchanged large values whose types have no placeholder from their table, because the log lacks them.
//!
//! The result may be newer than the change. The later change then follows in the stream, so a copy ends up right.

use klamm_connect_api::{Failure, FailureKind};
use klamm_connect_postgres::connection::{Connection, Row, quote_identifier, quote_literal};
use tracing::warn;

use super::catalog::await_visibility;
use crate::events::{Cell, Occurrences, Relation};

/// The values that an update lacks.
pub struct Lookup<'a> {
    /// The positions of their columns.
    pub indexes: Vec<usize>,
    sql: String,
    /// The values of the replica identity.
    key: Vec<&'a str>,
}

impl<'a> Lookup<'a> {
    /// `None` if the rows have no complete replica identity. The query finds no row if the name now belongs to another
    /// table, or if a column has another type.
    pub fn new(
        relation: &Relation,
        indexes: Vec<usize>,
        new: &[Cell<'a>],
        old: Option<&[Cell<'a>]>,
    ) -> Option<Lookup<'a>> {
        let table = format!("{}.{}", quote_identifier(&relation.schema), quote_identifier(&relation.name));
        let mut conditions = vec![format!("{}::regclass::oid = {}", quote_literal(&table), relation.oid)];
        let (mut key, mut names) = (Vec::new(), Vec::new());
        for (index, column) in relation.columns.iter().enumerate() {
            let name = quote_identifier(&column.name);
            if column.is_identity {
                key.push(new.get(index)?.or_from(old, index).text()?);
                conditions.push(format!("{name} = ${}", key.len()));
            } else if indexes.contains(&index) {
                conditions.push(format!("pg_typeof({name})::oid = {}", column.type_oid));
                names.push(name);
            }
        }
        let sql =
            format!("SELECT {} FROM {table} WHERE {} LIMIT 2", names.join(", "), conditions.join(" AND "));
        (!key.is_empty() && names.len() == indexes.len()).then_some(Lookup { indexes, sql, key })
    }
}

#[derive(Default)]
pub struct Reread {
    /// The id of the last transaction, and whether queries see it.
    transaction: Option<(i64, bool)>,
    failures: Occurrences,
}

impl Reread {
    /// `None` if the row no longer exists or cannot be read. Only a transient failure stops the stream: another one
    /// would recur at each restart.
    pub async fn row(
        &mut self,
        connection: &mut Connection,
        tx_id: i64,
        lookup: &Lookup<'_>,
    ) -> Result<Option<Row>, Failure> {
        // Until queries see the transaction, they return the value from before its earlier changes.
        if self.transaction.is_none_or(|(known, _)| known != tx_id) {
            self.transaction = Some((tx_id, await_visibility(connection, tx_id).await?));
        }
        if self.transaction != Some((tx_id, true)) {
            return Ok(None);
        }
        match connection.query_with(&lookup.sql, &lookup.key).await {
            Ok(mut result) => Ok(result.rows.pop().filter(|_| result.rows.is_empty())),
            Err(error) if error.kind() == FailureKind::Transient => Err(error.into()),
            Err(error) => {
                if let Some(count) = self.failures.count() {
                    warn!("Cannot read an unchanged large value from its table ({count} so far): {error}");
                }
                Ok(None)
            }
        }
    }
}
