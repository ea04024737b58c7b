//! The incremental snapshot of one table. `stream::window` explains why its rows are right.
//!
//! | Stage | Ends when | Reason |
//! |---|---|---|
//! | `Writers` | the transactions that were writing to the table have ended | the window has not seen their changes, and the publication may have lacked them |
//! | `Backlog` | the stream has reached the present; a truncate event may follow | older changes can have gaps, or values from before DDL |
//! | `Rows` | the last chunk is in the stream | |

use std::time::Duration;

use klamm_connect_api::Failure;
use klamm_connect_debezium::clock::now_ns;
use klamm_connect_debezium::signals::{AfterChunk, Cursor, DueChunk};
use klamm_connect_postgres::connection::Connection;
use tokio::time::sleep;

use super::catalog::first_row;
use super::chunks::{self, Chunks};
use super::slot;
use crate::events::{Cell, Events};
use crate::settings::Options;
use crate::stream::{Capture, Chunk, Visibility, Window};
use crate::tables::{Job, TableInfo};

/// The stream stands still during these attempts. Otherwise a busy table with a synchronous standby would
/// always have a delivered transaction that queries do not see.
const VISIBILITY_PAUSE: Duration = Duration::from_millis(5);
const VISIBILITY_ATTEMPTS: usize = 40;

/// The ids of the transactions that have written to the table `$1` or to a partition. A transaction keeps its
/// locks until queries see it.
const WRITERS: &str = "
    WITH RECURSIVE parts(oid) AS (SELECT $1::oid UNION SELECT inhrelid FROM pg_inherits JOIN parts ON inhparent = parts.oid),
    locks AS (SELECT * FROM pg_locks WHERE granted)
    SELECT transactionid FROM locks WHERE locktype = 'transactionid' AND virtualtransaction IN (
        SELECT virtualtransaction FROM locks WHERE mode = 'RowExclusiveLock' AND relation IN (SELECT oid FROM parts)
            AND database = (SELECT oid FROM pg_database WHERE datname = current_database()))";

/// Ends the transaction of a chunk, and returns the server's time. The stream only has the flushed part of the
/// log. If there is more, the transaction takes an id, so that its commit leads to a flush.
const COMMIT: &str = "
    SET LOCAL synchronous_commit = local;
    SELECT (extract(epoch FROM clock_timestamp()) * 1000000)::int8,
        CASE WHEN pg_is_in_recovery() THEN 0
            WHEN pg_current_wal_flush_lsn() < pg_current_wal_insert_lsn() THEN txid_current() END;
    COMMIT";

enum Stage {
    /// The transactions that are still running; `None` before the first query.
    Writers(Option<Vec<String>>),
    Backlog,
    Rows,
}

pub struct Incremental {
    pub job: Job,
    stage: Stage,
    chunks: Option<Chunks>,
    /// The cursor after the window's chunk; `None` if it is the last one.
    next: Option<Cursor>,
    /// When that chunk was read, by the clock that also gives the times of commits.
    time_us: i64,
}

impl Incremental {
    pub fn new(job: Job) -> Incremental {
        Incremental { job, stage: Stage::Writers(None), chunks: None, next: None, time_us: 0 }
    }

    /// Returns what the next chunk must wait for, if anything.
    pub async fn awaited(
        &mut self,
        connection: &mut Connection,
        window: &mut Window,
    ) -> Result<Option<String>, Failure> {
        if let Stage::Writers(earlier) = &mut self.stage {
            let rows = connection.query_with(WRITERS, &[&self.job.table.to_string()]).await?.rows;
            let running: Vec<String> = rows.iter().map(|row| row.text(0).to_owned()).collect();
            let earlier = earlier.get_or_insert_with(|| running.clone());
            earlier.retain(|id| running.contains(id));
            if let Some(id) = earlier.first() {
                // This only keeps the window's list of transactions short.
                window.see(visibility(connection).await?);
                return Ok(Some(format!("the end of the transaction {id}")));
            }
            self.stage = Stage::Backlog;
        }
        for _ in 0..VISIBILITY_ATTEMPTS {
            if window.see(visibility(connection).await?) {
                return Ok(None);
            }
            sleep(VISIBILITY_PAUSE).await;
        }
        Ok(Some("a commit that may need a synchronous standby".to_owned()))
    }

    /// Reads the next chunk, which is empty in the stage `Backlog`. After a failure, the caller rolls back.
    pub async fn read(
        &mut self,
        connection: &mut Connection,
        options: &Options,
        events: &Events,
        info: &TableInfo,
    ) -> Result<Chunk, Failure> {
        let version = chunks::lock(connection, info).await?;
        let chunks = match self.chunks.take() {
            Some(chunks) if chunks.version == version => chunks,
            _ => {
                // Changes with the earlier columns must pass before rows with the new ones are read.
                self.stage = Stage::Backlog;
                Chunks::open(connection, options, events, info, &self.job, version).await?
            }
        };
        let chunks = self.chunks.insert(chunks);
        let (rows, next) = match self.stage {
            Stage::Rows => chunks.read(connection, self.job.cursor.as_ref()).await?,
            _ => (Vec::new(), None),
        };
        let end = slot::end_of_log(connection).await?;
        self.time_us = first_row(connection, COMMIT).await?.text(0).parse().unwrap_or_default();
        self.next = next;
        Ok(Chunk::new(rows, chunks.key.clone(), end))
    }

    /// Adds the records of a chunk whose end the stream has reached. Returns whether the table is complete.
    pub fn deliver(
        &mut self,
        chunk: Chunk,
        capture: &mut Capture,
        options: &Options,
    ) -> Result<bool, Failure> {
        let Some(chunks) = &self.chunks else { return Ok(false) };
        let may_refill = options.allows_refills() && !chunks.key.is_empty();
        let table = &chunks.selection.table;
        let mut stamp = capture.stamp(capture.position.reached(), now_ns());
        stamp.time_us = self.time_us.max(capture.position.time_us());
        if !matches!(self.stage, Stage::Rows) {
            if self.job.truncates {
                capture.events.truncate(table, &stamp, &mut capture.records);
                self.job.note_truncate(&mut capture.records, may_refill);
            }
            self.stage = Stage::Rows;
            return Ok(false);
        }
        // A table that has lost its key gives no chunks, so it only seems empty.
        self.job.refill.take_if(|_| chunks.key.is_empty());
        let is_table_empty = chunk.has_found_nothing && self.job.cursor.is_none();
        let mut records = Vec::new();
        for row in chunk.into_rows() {
            let cells: Vec<_> =
                row.iter().map(|value| value.as_deref().map_or(Cell::Null, Cell::Text)).collect();
            records.push(capture.events.read_incremental(table, &cells, &stamp)?);
        }
        let chunk = DueChunk { records, next: self.next.take(), is_table_empty };
        let after = self.job.deliver(chunk, may_refill, &mut capture.records);
        if after == AfterChunk::Truncate {
            capture.events.truncate(table, &stamp, &mut capture.records);
        }
        Ok(after != AfterChunk::Continue)
    }
}

async fn visibility(connection: &mut Connection) -> Result<Visibility, Failure> {
    let row = first_row(connection, "SELECT txid_current_snapshot()").await?;
    Visibility::parse(row.text(0))
        .ok_or_else(|| Failure::fatal("PostgreSQL has returned an invalid snapshot"))
}
