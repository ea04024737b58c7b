//! Checks that a publication sends all changes that the settings ask for. A change that it leaves out is
//! lost, because the slot advances beyond it all the same.

use std::collections::{HashMap, HashSet};

use klamm_connect_api::Failure;
use klamm_connect_postgres::connection::Connection;
use tracing::warn;

use super::catalog::CapturedTable;
use crate::settings::Options;
use crate::settings::supported::PUBLICATION;

/// The codes of `skipped.operations` and PostgreSQL's names, in the order of [`PUBLISHES`].
pub const OPERATIONS: [(u8, &str); 4] =
    [(b'c', "insert"), (b'u', "update"), (b'd', "delete"), (b't', "truncate")];

const PUBLISHES: &str =
    "SELECT pubinsert, pubupdate, pubdelete, pubtruncate FROM pg_publication WHERE pubname = $1";

/// Pairs of a table, and a table under whose name its changes are sent: itself, a partition of it, or its root.
const SENT_AS: &str = "
    WITH RECURSIVE up(child, parent) AS (
        SELECT inhrelid, inhparent FROM pg_inherits JOIN pg_class c ON c.oid = inhrelid WHERE c.relispartition
        UNION SELECT child, inhparent FROM up JOIN pg_inherits ON inhrelid = parent),
    published(id) AS (
        SELECT c.oid FROM pg_publication_tables t JOIN pg_namespace n ON n.nspname = t.schemaname
            JOIN pg_class c ON c.relnamespace = n.oid AND c.relname = t.tablename WHERE t.pubname = $1)
    SELECT id, id FROM published
    UNION ALL SELECT parent, id FROM published JOIN up ON child = id
    UNION ALL SELECT child, id FROM published JOIN up ON parent = id";

/// Fails if the publication lacks an operation that `skipped.operations` does not list.
pub async fn check_operations(connection: &mut Connection, options: &Options) -> Result<(), Failure> {
    let rows = connection.query_with(PUBLISHES, &[options.text(&PUBLICATION)]).await?.rows;
    for (index, (code, name)) in OPERATIONS.into_iter().enumerate() {
        let is_wanted = !options.skipped.contains(&code);
        let is_unpublished = rows.iter().any(|row| !row.is_true(index));
        if is_wanted && is_unpublished {
            return Err(Failure::fatal(format!(
                "it does not publish {name}; add that to its parameter publish, or add {} to skipped.operations",
                char::from(code)
            )));
        }
    }
    Ok(())
}

/// Fails if the changes of a captured table arrive only under a name that the filters exclude.
///
/// A table that is not published at all is only a warning, because a publication can serve as the filter.
pub async fn check_tables(
    connection: &mut Connection,
    options: &Options,
    tables: &[CapturedTable],
) -> Result<(), Failure> {
    let name = options.text(&PUBLICATION);
    let captured: HashSet<u32> = tables.iter().map(|table| table.relation.oid).collect();
    // For each published table: whether its changes arrive under the name of a captured table.
    let mut is_sent_as_captured = HashMap::<u32, bool>::new();
    for row in connection.query_with(SENT_AS, &[name]).await?.rows {
        let table: u32 = row.text(0).parse().unwrap_or_default();
        let sent_as: u32 = row.text(1).parse().unwrap_or_default();
        *is_sent_as_captured.entry(table).or_default() |= captured.contains(&sent_as);
    }
    let mut misnamed = Vec::new();
    let mut missing = Vec::new();
    for table in tables {
        match is_sent_as_captured.get(&table.relation.oid).copied() {
            Some(true) => {}
            Some(false) => misnamed.push(table.quoted.as_str()),
            None => missing.push(table.quoted.as_str()),
        }
    }
    let misnamed = misnamed.join(", ");
    let missing = missing.join(", ");
    if !missing.is_empty() {
        warn!("The publication {name} lacks {missing}, so their changes are not captured");
    }
    if misnamed.is_empty() {
        return Ok(());
    }
    Err(Failure::fatal(format!(
        "it sends the changes of {misnamed} under the name of a partition or root that the filters exclude; change the \
         filters, or its parameter publish_via_partition_root (publish.via.partition.root for a new publication)"
    )))
}
