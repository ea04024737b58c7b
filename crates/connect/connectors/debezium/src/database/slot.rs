//! The replication slot, which keeps the log from its confirmed position on.

use std::time::Duration;

use klamm_connect_api::{Failure, FailureKind};
use klamm_connect_postgres::connection::{Connection, quote_identifier};

use super::catalog::first_row;
use crate::offset::{Lsn, lsn_text, parse_lsn};
use crate::settings::Options;
use crate::settings::supported::SLOT;

/// The process of a task that has just stopped needs a moment to release its slot.
const RELEASE_PAUSE: Duration = Duration::from_millis(20);
const RELEASE_ATTEMPTS: usize = 150;

const STATE: &str = "
    SELECT plugin, database = current_database(), active_pid, confirmed_flush_lsn, to_jsonb(s) ->> 'wal_status' = 'lost'
    FROM pg_replication_slots s WHERE slot_name = $1";
const END_OF_LOG: &str =
    "SELECT CASE WHEN pg_is_in_recovery() THEN pg_last_wal_replay_lsn() ELSE pg_current_wal_insert_lsn() END";

pub enum Slot {
    Missing,
    /// With the id of the server process that uses it.
    Active(String),
    /// With its confirmed position.
    Free(Lsn),
}

/// A new slot. Its snapshot can be imported until the connection is closed, which also drops a temporary slot.
pub struct Created {
    pub connection: Connection,
    pub lsn: Lsn,
    pub snapshot: String,
}

/// Puts the name of the slot before a failure.
pub fn named(options: &Options, failure: Failure) -> Failure {
    failure.context(format!("replication slot {}", options.text(&SLOT)))
}

/// Opens a connection for replication commands.
pub async fn connect(
    mut options: klamm_connect_postgres::connection::Options,
) -> Result<Connection, Failure> {
    options.parameters.push(("replication".to_owned(), "database".to_owned()));
    Ok(Connection::open(&options).await?)
}

pub async fn state(connection: &mut Connection, options: &Options) -> Result<Slot, Failure> {
    let Some(row) = connection.query_with(STATE, &[options.text(&SLOT)]).await?.rows.pop() else {
        return Ok(Slot::Missing);
    };
    let problem = match (row.get(0), row.get(2)) {
        _ if !row.is_true(1) => "it does not belong to this database; choose another slot.name".to_owned(),
        _ if row.is_true(4) => {
            "PostgreSQL has removed log that it needs; drop it with pg_drop_replication_slot, and delete \
                                the connector's offsets or set snapshot.mode=when_needed"
                .to_owned()
        }
        (Some("pgoutput"), Some(process)) => return Ok(Slot::Active(process.to_owned())),
        (Some("pgoutput"), None) => return lsn(row.text(3)).map(Slot::Free),
        _ => format!(
            "it uses {}, and cannot be continued with pgoutput; choose another slot.name",
            row.text(0)
        ),
    };
    Err(named(options, Failure::fatal(problem)))
}

/// The confirmed position, when no other client can change it any more; `None` if the slot does not exist.
pub async fn confirmed(connection: &mut Connection, options: &Options) -> Result<Option<Lsn>, Failure> {
    let mut process = String::new();
    for _ in 0..RELEASE_ATTEMPTS {
        match state(connection, options).await? {
            Slot::Missing => return Ok(None),
            Slot::Free(lsn) => return Ok(Some(lsn)),
            Slot::Active(user) => process = user,
        }
        tokio::time::sleep(RELEASE_PAUSE).await;
    }
    let message = format!("the server process {process} uses it; each connector needs its own slot.name");
    Err(named(options, Failure::transient(message)))
}

/// PostgreSQL begins at the confirmed position if `start` is before it, and does not say so. Call this while the stream holds
/// the slot. The failure is transient, because the next start decides from the stored offset.
pub async fn check_start(connection: &mut Connection, options: &Options, start: Lsn) -> Result<(), Failure> {
    let rows = connection.query_with(STATE, &[options.text(&SLOT)]).await?.rows;
    match rows.first().and_then(|row| parse_lsn(row.text(3))).filter(|confirmed| *confirmed > start) {
        Some(confirmed) => {
            let message = format!("it has advanced to {}; another client may use it", lsn_text(confirmed));
            Err(named(options, Failure::transient(message)))
        }
        None => Ok(()),
    }
}

/// Creates the connector's slot, or a temporary one. PostgreSQL first waits for the transactions that are running.
pub async fn create(options: &Options, temporary: Option<&str>) -> Result<Created, Failure> {
    let mut connection = connect(options.connection()).await?;
    let name = quote_identifier(temporary.unwrap_or(options.text(&SLOT)));
    let kind = if temporary.is_some() { "TEMPORARY LOGICAL" } else { "LOGICAL" };
    let sql = format!("CREATE_REPLICATION_SLOT {name} {kind} pgoutput EXPORT_SNAPSHOT");
    let row = first_row(&mut connection, &sql).await.map_err(|failure| named(options, failure))?;
    Ok(Created { connection, lsn: lsn(row.text(1))?, snapshot: row.text(2).to_owned() })
}

pub async fn end_of_log(connection: &mut Connection) -> Result<Lsn, Failure> {
    lsn(first_row(connection, END_OF_LOG).await?.text(0))
}

/// The size of the log that the slot keeps; `None` if it is unknown, or if the query is refused for good.
pub async fn retained_bytes(connection: &mut Connection, options: &Options) -> Result<Option<f64>, Failure> {
    let sql = format!("SELECT ({END_OF_LOG}) - restart_lsn FROM pg_replication_slots WHERE slot_name = $1");
    match connection.query_with(&sql, &[options.text(&SLOT)]).await {
        Err(error) if error.kind() == FailureKind::Transient => Err(error.into()),
        result => Ok(result.ok().and_then(|it| it.rows.first()?.text(0).parse().ok())),
    }
}

fn lsn(text: &str) -> Result<Lsn, Failure> {
    parse_lsn(text)
        .ok_or_else(|| Failure::fatal(format!("PostgreSQL has returned {text:?} instead of an LSN")))
}
