//! The publication, which selects the tables whose changes PostgreSQL sends.

use klamm_connect_api::Failure;
use klamm_connect_postgres::connection::{Connection, Row, quote_identifier};
use tracing::warn;

use super::catalog::{CapturedTable, captured_tables};
use super::coverage::{OPERATIONS, check_operations, check_tables};
use crate::settings::supported::{PUBLICATION, SKIPPED, VIA_ROOT};
use crate::settings::{Options, PublicationMode};

/// Returns one row for each table of the publication `$1`, and one if it has none: whether the publication is
/// for all tables, the table's oid, and its name. Without a publication, there is no row.
const STATE: &str = "
    SELECT p.puballtables, r.prrelid, r.prrelid::regclass
    FROM pg_publication p LEFT JOIN pg_publication_rel r ON r.prpubid = p.oid
    WHERE p.pubname = $1";

/// Creates or updates the publication as `publication.autocreate.mode` says. It must exist before the slot.
pub async fn prepare(connection: &mut Connection, options: &Options) -> Result<(), Failure> {
    let name = options.text(&PUBLICATION);
    apply(connection, options, name).await.map_err(|failure| failure.context(format!("publication {name}")))
}

async fn apply(connection: &mut Connection, options: &Options, name: &str) -> Result<(), Failure> {
    let state = connection.query_with(STATE, &[name]).await?.rows;
    let mut tables = captured_tables(connection, options).await?;
    tables.retain(|table| table.is_logged);
    if let Some(sql) = statement(options, &state, &tables)? {
        connection.query(&sql).await?;
        for row in &state {
            let Some(table) = row.get(2) else { continue };
            if tables.iter().any(|captured| is_row_of(row, captured)) {
                continue;
            }
            warn!(
                "The filters remove {table} from the publication {name}, also for other connectors that use it"
            );
        }
    }
    check_operations(connection, options).await?;
    check_tables(connection, options, &tables).await
}

/// Whether a row of [`STATE`] is about this table.
fn is_row_of(row: &Row, table: &CapturedTable) -> bool {
    row.text(1).parse() == Ok(table.relation.oid)
}

/// The statement that creates or updates the publication; `None` if it stays as it is.
fn statement(options: &Options, state: &[Row], tables: &[CapturedTable]) -> Result<Option<String>, Failure> {
    let name = quote_identifier(options.text(&PUBLICATION));
    let list = tables.iter().map(|table| table.quoted.as_str()).collect::<Vec<_>>().join(", ");
    let is_published = |table: &CapturedTable| state.iter().any(|row| is_row_of(row, table));
    let create = |tables: &str| Ok(Some(format!("CREATE PUBLICATION {name}{tables}{}", parameters(options))));
    match (options.publication_mode, state.first()) {
        (PublicationMode::Disabled, None) => {
            Err(Failure::fatal("it does not exist; create it, or change publication.autocreate.mode"))
        }
        (PublicationMode::AllTables, None) => create(" FOR ALL TABLES"),
        (PublicationMode::NoTables, None) => create(""),
        (PublicationMode::Filtered, None) if tables.is_empty() => {
            Err(Failure::fatal("the filters match no table; check table.include.list"))
        }
        (PublicationMode::Filtered, None) => create(&format!(" FOR TABLE {list}")),
        (PublicationMode::Filtered, Some(row)) if row.is_true(0) => Err(Failure::fatal(
            "it is for all tables, and cannot be filtered; set publication.autocreate.mode=all_tables",
        )),
        (PublicationMode::Filtered, Some(_)) if !tables.is_empty() => {
            let is_current = state.len() == tables.len() && tables.iter().all(is_published);
            if is_current { Ok(None) } else { Ok(Some(format!("ALTER PUBLICATION {name} SET TABLE {list}"))) }
        }
        _ => Ok(None),
    }
}

/// Operations that the user skips are not published, so that tables without a replica identity can still be changed.
fn parameters(options: &Options) -> String {
    let mut parameters = Vec::new();
    if options.settings.flag(&VIA_ROOT) {
        parameters.push("publish_via_partition_root = true".to_owned());
    }
    if options.settings.is_set(&SKIPPED) {
        let mut published = Vec::new();
        for (code, name) in OPERATIONS {
            if !options.skipped.contains(&code) {
                published.push(name);
            }
        }
        parameters.push(format!("publish = '{}'", published.join(",")));
    }
    if parameters.is_empty() { String::new() } else { format!(" WITH ({})", parameters.join(", ")) }
}
