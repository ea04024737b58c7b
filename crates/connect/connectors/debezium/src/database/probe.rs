//! Checks a configuration against the server, without changing anything there.

use std::time::Duration;

use klamm_connect_api::{Failure, FailureKind, Problem, Setting};
use klamm_connect_postgres::connection::Connection;

use super::catalog::{first_row, snapshot_tables};
use super::publication;
use super::slot::{self, Slot};
use crate::settings::supported::{HOSTNAME, PUBLICATION, SLOT, USER};
use crate::settings::{Options, SnapshotMode};

/// Maximum time of each step, because a user waits for the response.
const TIMEOUT: Duration = Duration::from_secs(10);

/// Returns the first problem.
pub async fn check(options: &Options) -> Result<(), Problem> {
    let mut login = options.connection();
    login.connect_timeout = TIMEOUT;
    login.timeout = TIMEOUT;
    let mut connection = Connection::open(&login).await.map_err(|error| Problem::new(&HOSTNAME, error))?;
    let mut will_snapshot = options.snapshot_mode != SnapshotMode::NoData;
    if options.snapshot_mode != SnapshotMode::InitialOnly {
        check_wal_level(&mut connection).await.map_err(problem_with(&HOSTNAME))?;
        // This login shows whether the role may use replication.
        let replication = slot::connect(login).await.map_err(problem_with(&USER))?;
        replication.close().await;
        let state = slot::state(&mut connection, options).await.map_err(problem_with(&SLOT))?;
        let has_started_before = !matches!(state, Slot::Missing);
        if has_started_before && options.snapshot_mode != SnapshotMode::Always {
            will_snapshot = false;
        }
        check_publication(&mut connection, options).await.map_err(problem_with(&PUBLICATION))?;
    }
    if will_snapshot {
        check_tables(&mut connection, options).await.map_err(problem_with(&USER))?;
    }
    connection.close().await;
    Ok(())
}

/// Returns a function that reports a failure as a problem with this setting.
fn problem_with(setting: &'static Setting) -> impl Fn(Failure) -> Problem {
    move |failure| Problem::new(setting, failure)
}

pub async fn check_wal_level(connection: &mut Connection) -> Result<(), Failure> {
    match first_row(connection, "SHOW wal_level").await?.text(0) {
        "logical" => Ok(()),
        level => Err(Failure::fatal(format!(
            "PostgreSQL has wal_level={level}; set it to logical and restart the server"
        ))),
    }
}

/// Hosted servers have their own rules for who may publish, so the statement is tried and rolled back. A lock that it cannot
/// get at once is no fault of the configuration.
async fn check_publication(connection: &mut Connection, options: &Options) -> Result<(), Failure> {
    connection.query("BEGIN; SET LOCAL lock_timeout = 1000").await?;
    let outcome = publication::prepare(connection, options).await;
    connection.query("ROLLBACK").await?;
    match outcome {
        Err(failure) if failure.kind == FailureKind::Transient => Ok(()),
        outcome => outcome,
    }
}

async fn check_tables(connection: &mut Connection, options: &Options) -> Result<(), Failure> {
    let tables = snapshot_tables(connection, options).await?;
    match tables.iter().find(|table| !table.is_readable) {
        Some(table) => Err(Failure::fatal(format!(
            "the snapshot needs the right SELECT on {}, and USAGE on its schema",
            table.quoted
        ))),
        None => Ok(()),
    }
}
