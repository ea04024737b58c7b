//! The incremental snapshot of one table. `window` explains why its rows are right.
//!
//! | Stage | Ends when | Reason |
//! |---|---|---|
//! | `Backlog` | the stream has reached the present; a truncate event may follow | older changes can have values from before DDL or cascades |
//! | `Rows` | the last chunk is in the stream | |
//!
//! After any DDL on the table, a new copy continues at the job's cursor.

use std::sync::Arc;

use klamm_connect_api::{Failure, Record, Value};
use klamm_connect_debezium::events::set_marker;
use klamm_connect_debezium::settings::operation::CHUNK_SIZE;
use klamm_connect_debezium::signals::{AfterChunk, Cursor, DueChunk};
use klamm_connect_mysql::Connection;
use klamm_connect_mysql_ddl::Table;

use super::chunks::Chunks;
use super::selection::Selection;
use super::server::{end_of_log, present_definition};
use super::state::Job;
use super::visibility::{self, Visibility, locking_clause};
use super::window::{Watermark, Window, witnesses};
use crate::events::{Events, Stamp};
use crate::server::Facts;
use crate::settings::Options;

#[derive(PartialEq, Eq)]
enum Stage {
    Backlog,
    Rows,
}

pub struct TableCopy {
    pub job: Job,
    facts: Facts,
    stage: Stage,
    chunks: Chunks,
    /// The chunk that waits for its place in the stream. It is empty in the stage `Backlog`.
    pub window: Option<Window>,
    /// The cursor after that chunk; `None` if it is the last one.
    next: Option<Cursor>,
    /// Whether queries are known to see all changes of the table that the stream has delivered.
    is_visible: bool,
    /// The last chunk has no rows, and the table has not changed since it was read.
    has_found_nothing: bool,
    may_refill: bool,
}

impl TableCopy {
    pub async fn begin(
        connection: &mut Connection,
        job: Job,
        definition: Option<Arc<Table>>,
        events: &Events,
        options: &Options,
    ) -> Result<TableCopy, Failure> {
        let facts = Facts::read(connection).await?;
        let definition = match definition {
            Some(definition) => definition,
            None => present_definition(connection, &facts, &job.table.id()).await?,
        };
        let selection = Selection::new(connection, &definition, &job, options).await?;
        let size = options.settings.number(&CHUNK_SIZE) as usize;
        let may_refill = options.allows_refills() && !selection.key.is_empty();
        let chunks = Chunks::new(events.table(&definition)?, selection, size);
        chunks.check(connection).await?;
        let window = Window::new(Vec::new(), Vec::new(), end_of_log(connection, &facts).await?);
        Ok(TableCopy {
            job,
            facts,
            stage: Stage::Backlog,
            chunks,
            window: Some(window),
            next: None,
            is_visible: false,
            has_found_nothing: false,
            may_refill,
        })
    }

    pub fn note_row(&mut self, old: Option<&[Value]>, new: Option<&[Value]>) {
        self.is_visible = false;
        self.has_found_nothing = false;
        if self.window.take_if(|window| !window.apply(old, new)).is_some() {
            self.chunks.shrink();
        }
    }

    /// Reads the next chunk. `delivered` is the stream's position.
    pub async fn read(&mut self, connection: &mut Connection, delivered: Watermark) -> Result<(), Failure> {
        let mut locking = "";
        if !self.is_visible {
            match visibility::wait(connection, delivered).await? {
                Visibility::Complete => self.is_visible = true,
                // The clause would not apply to the tables of a subquery.
                Visibility::Unknown if !self.chunks.selection.has_subquery => {
                    locking = locking_clause(connection)
                }
                _ => return Err(Failure::transient("it waits for a commit, which may need a replica")),
            }
        }
        let outcome = self.chunks.read(connection, self.job.cursor.as_ref(), locking).await;
        let chunk = outcome.inspect_err(|_| self.chunks.shrink())?;
        let end = end_of_log(connection, &self.facts).await?;
        self.has_found_nothing = chunk.rows.is_empty();
        let Selection { key, has_subquery, .. } = &self.chunks.selection;
        let window = self.window.insert(Window::new(chunk.rows, key.clone(), end));
        // The values of a user's query need not be those of the table.
        if !has_subquery {
            window.witnesses = witnesses(&self.chunks.table.definition, key);
        }
        self.next = chunk.next;
        Ok(())
    }

    /// Adds the records of the chunk, whose end the stream has reached. Returns whether the table is complete.
    pub fn deliver(&mut self, events: &mut Events, stamp: &Stamp, out: &mut Vec<Record>) -> bool {
        let Some(window) = self.window.take() else { return false };
        if !window.is_confirmed() {
            self.chunks.shrink();
            return false;
        }
        let table = &self.chunks.table;
        if self.stage == Stage::Backlog {
            if self.job.truncates {
                events.truncate(table, stamp, out);
                self.job.note_truncate(out, self.may_refill);
            }
            self.stage = Stage::Rows;
            return false;
        }
        // A table that has lost its key gives no chunks, so it only seems empty.
        self.job.refill.take_if(|_| self.chunks.selection.key.is_empty());
        let marker = Value::from("incremental");
        let mut records = Vec::from_iter(window.into_rows().map(|row| events.read(table, row, stamp)));
        records.iter_mut().for_each(|record| set_marker(record, marker.clone()));
        let is_table_empty = self.has_found_nothing && self.job.cursor.is_none();
        let chunk = DueChunk { records, next: self.next.take(), is_table_empty };
        let after = self.job.deliver(chunk, self.may_refill, out);
        if after == AfterChunk::Truncate {
            events.truncate(table, stamp, out);
        }
        after != AfterChunk::Continue
    }
}
