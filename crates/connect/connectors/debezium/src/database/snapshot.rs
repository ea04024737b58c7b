//! Copies the tables in one transaction, one `COPY` after the other.

use std::rc::Rc;

use klamm_connect_api::{Batch, Failure, Record};
use klamm_connect_postgres::connection::{Connection, Error, quote_identifier, quote_literal};
use tokio::time::{Instant, timeout_at};

use super::catalog::{CapturedTable, describe, first_row, snapshot_tables};
use super::clock::now_ns;
use crate::events::{Events, SnapshotRecords, Stamp, Table};
use crate::offset::{After, Lsn, Offset};
use crate::settings::Options;
use crate::settings::supported::LOCK_TIMEOUT;

pub struct Snapshot {
    connection: Connection,
    /// The tables whose copy has not begun, in reverse order, so that `pop` returns the next one.
    waiting: Vec<CapturedTable>,
    /// The table whose `COPY` is running.
    current: Option<Table>,
    copied: SnapshotRecords,
    options: Rc<Options>,
    /// The offset after the records so far. Streaming continues at its LSN.
    pub offset: Offset,
}

impl Snapshot {
    /// Begins the transaction, in the snapshot that a new slot has exported, or else in a new one.
    pub async fn begin(
        mut connection: Connection,
        options: &Rc<Options>,
        lsn: Lsn,
        exported: Option<&str>,
    ) -> Result<Snapshot, Failure> {
        connection.query("BEGIN ISOLATION LEVEL REPEATABLE READ, READ ONLY").await?;
        if let Some(name) = exported {
            connection.query(&format!("SET TRANSACTION SNAPSHOT {}", quote_literal(name))).await?;
        }
        // A policy that would hide rows is then an error.
        connection.query("SET LOCAL row_security = off").await?;
        // The records get the next free transaction id. If this transaction took an id of its own, the
        // creation of other slots would wait for it.
        let row = first_row(&mut connection, "SELECT txid_snapshot_xmax(txid_current_snapshot())").await?;
        let tx_id = row.text(0).parse().ok();
        let mut waiting = snapshot_tables(&mut connection, options).await?;
        lock_tables(&mut connection, options, &waiting)
            .await
            .map_err(|failure| failure.context("snapshot"))?;
        waiting.reverse();
        let now_ns = now_ns();
        let offset =
            Offset { after: After::PartOfSnapshot, tx_id, time_us: now_ns / 1000, ..Offset::at(lsn) };
        let copied = SnapshotRecords::new(Stamp {
            lsn,
            last_commit: None,
            tx_id,
            time_us: offset.time_us,
            origin: None,
            now_ns,
        });
        Ok(Snapshot { connection, waiting, current: None, copied, options: options.clone(), offset })
    }

    /// Adds the next records. With the last one, `offset` says that the snapshot is complete.
    pub async fn poll(&mut self, events: &mut Events, records: &mut Vec<Record>) -> Result<(), Failure> {
        let deadline = Instant::now() + Batch::WAIT;
        let mut bytes = 0;
        self.copied.stamp.now_ns = now_ns();
        while !self.options.is_batch_full(records.len(), bytes) {
            let Some(table) = &self.current else {
                match self.waiting.pop() {
                    Some(captured) => self.current = Some(self.begin_table(captured, events).await?),
                    None => return self.end(records).await,
                }
                continue;
            };
            // Rows that have already arrived need neither the clock nor a timer.
            let line = match self.connection.try_receive() {
                Some(line) => Some(line),
                None if Instant::now() >= deadline => break,
                None => match timeout_at(deadline, self.connection.receive()).await {
                    Ok(line) => line.map_err(|error| copy_failure(table, error))?,
                    Err(_) => return self.check_silence(),
                },
            };
            match line {
                Some(line) => {
                    bytes += line.len();
                    records.extend(self.copied.row(events, table, &line)?);
                }
                None => {
                    self.copied.end_table();
                    self.current = None;
                }
            }
        }
        Ok(())
    }

    fn check_silence(&self) -> Result<(), Failure> {
        if self.connection.silence() > self.options.connection().timeout {
            return Err(Failure::transient(
                "PostgreSQL has sent no row of the snapshot within database.query.timeout.ms",
            ));
        }
        Ok(())
    }

    async fn begin_table(&mut self, captured: CapturedTable, events: &Events) -> Result<Table, Failure> {
        let mut relation = captured.relation;
        let description = describe(&mut self.connection, &relation).await?;
        relation.columns = description.columns.iter().map(|known| known.column.clone()).collect();
        let table = events.table(relation, &description)?;
        // NULL replaces each column that is left out, so that the role needs no right on it.
        let mut selected = Vec::new();
        for (index, column) in table.relation.columns.iter().enumerate() {
            selected.push(if table.uses(index) { quote_identifier(&column.name) } else { "NULL".to_owned() });
        }
        let sql = format!("COPY (SELECT {} FROM {}) TO STDOUT", selected.join(", "), captured.quoted);
        self.connection.start_copy(&sql).await.map_err(|error| copy_failure(&table, error))?;
        Ok(table)
    }

    async fn end(&mut self, records: &mut Vec<Record>) -> Result<(), Failure> {
        self.connection.query("COMMIT").await?;
        records.extend(self.copied.end());
        self.offset.after = After::Snapshot;
        Ok(())
    }

    pub fn into_connection(self) -> Connection {
        self.connection
    }
}

fn copy_failure(table: &Table, error: Error) -> Failure {
    Failure::from(error).context(format!("snapshot of {}", table.id))
}

/// Protects the snapshot from `TRUNCATE` and some forms of `ALTER TABLE`, which make a table look empty in
/// older snapshots. The locks make them wait, and a table that has been rewritten before is recognized by its
/// new file.
///
/// The locks are taken with `SELECT`, because that needs only the rights on columns.
async fn lock_tables(
    connection: &mut Connection,
    options: &Options,
    tables: &[CapturedTable],
) -> Result<(), Failure> {
    let selects: String =
        tables.iter().map(|table| format!("SELECT FROM {} LIMIT 0;", table.quoted)).collect();
    let timeout = options.settings.number(&LOCK_TIMEOUT);
    connection.query(&format!("SET LOCAL lock_timeout = {timeout}; {selects}")).await?;
    let rewritten = "
        SELECT oid::regclass FROM pg_class WHERE relkind = 'r' AND relfilenode <> 0
        AND oid IN (SELECT relation FROM pg_locks WHERE pid = pg_backend_pid())
        AND relfilenode IS DISTINCT FROM pg_relation_filenode(oid)";
    match first_row(connection, rewritten).await?.get(0) {
        Some(table) => Err(Failure::transient(format!("{table} was rewritten while the snapshot began"))),
        None => Ok(()),
    }
}
