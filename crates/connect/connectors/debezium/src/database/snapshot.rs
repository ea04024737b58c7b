//! Copies the tables in one transaction, one `COPY` after the other.

use std::rc::Rc;

use klamm_connect_api::{Batch, Failure, Record};
use klamm_connect_postgres::connection::{Connection, quote_identifier, quote_literal};
use tokio::time::{Instant, timeout_at};

use super::catalog::{Listed, describe, first_row, snapshot_tables};
use super::clock::now_ns;
use crate::events::{Copied, Events, Stamp, Table};
use crate::offset::{After, Lsn, Offset};
use crate::settings::Options;
use crate::settings::supported::LOCK_TIMEOUT;

pub struct Snapshot {
    connection: Connection,
    /// The tables that have not begun, the next one last.
    waiting: Vec<Listed>,
    current: Option<Table>,
    copied: Copied,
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
        // An id of its own would make the creation of other slots wait for this transaction.
        let tx_id = first_row(&mut connection, "SELECT txid_snapshot_xmax(txid_current_snapshot())").await?;
        let mut waiting = snapshot_tables(&mut connection, options).await?;
        lock(&mut connection, options, &waiting).await.map_err(|failure| failure.context("snapshot"))?;
        waiting.reverse();
        let tx_id = tx_id.text(0).parse().ok();
        let now_ns = now_ns();
        let offset =
            Offset { after: After::PartOfSnapshot, tx_id, time_us: now_ns / 1000, ..Offset::at(lsn) };
        let copied = Copied::new(Stamp {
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
                    Some(listed) => self.current = Some(self.begin_table(listed, events).await?),
                    None => return self.end(records).await,
                }
                continue;
            };
            let line = match self.connection.try_receive() {
                Some(line) => Some(line),
                None if Instant::now() >= deadline => break,
                None => match timeout_at(deadline, self.connection.receive()).await {
                    Ok(line) => line
                        .map_err(|error| Failure::from(error).context(format!("snapshot of {}", table.id)))?,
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

    async fn begin_table(&mut self, listed: Listed, events: &Events) -> Result<Table, Failure> {
        let mut relation = listed.relation;
        let description = describe(&mut self.connection, &relation).await?;
        relation.columns = description.columns.iter().map(|it| it.column.clone()).collect();
        let table = events.table(relation, &description)?;
        // The role needs no right on the columns that are left out.
        let columns = table.relation.columns.iter().enumerate();
        let list = columns
            .map(|(index, it)| if table.uses(index) { quote_identifier(&it.name) } else { "NULL".into() });
        let sql =
            format!("COPY (SELECT {} FROM {}) TO STDOUT", list.collect::<Vec<_>>().join(", "), listed.quoted);
        let outcome = self.connection.start_copy(&sql).await;
        outcome.map_err(|error| Failure::from(error).context(format!("snapshot of {}", table.id)))?;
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

/// `TRUNCATE` and some forms of `ALTER TABLE` make a table look empty in older snapshots. The locks make them wait, and a
/// table that has been rewritten before is recognized by its new file. `SELECT` locks with only the rights on columns.
async fn lock(connection: &mut Connection, options: &Options, tables: &[Listed]) -> Result<(), Failure> {
    let selects = tables.iter().map(|table| format!("SELECT FROM {} LIMIT 0;", table.quoted));
    let timeout = options.settings.number(&LOCK_TIMEOUT);
    connection.query(&format!("SET LOCAL lock_timeout = {timeout}; {}", selects.collect::<String>())).await?;
    let rewritten = "
        SELECT oid::regclass FROM pg_class WHERE relkind = 'r' AND relfilenode <> 0
        AND oid IN (SELECT relation FROM pg_locks WHERE pid = pg_backend_pid())
        AND relfilenode IS DISTINCT FROM pg_relation_filenode(oid)";
    match first_row(connection, rewritten).await?.get(0) {
        Some(table) => Err(Failure::transient(format!("{table} was rewritten while the snapshot began"))),
        None => Ok(()),
    }
}
