//! The transactions that change the columns of a table. After a failure, the caller rolls back.

use klamm_connect_api::change::Operation;
use klamm_connect_api::{Context, Failure};

use super::event::Event;
use super::evolution::{Changes, Evolution};
use super::history::History;
use super::options::Options;
use super::pending;
use super::position::Position;
use super::reading::Reading;
use super::state::{Entry, HISTORY};
use super::table::Table;
use crate::database::{Connection, Error};
use crate::sink::catalog::{define, has_schema};
use crate::sink::statements::end_locked;
use crate::sink::steps::{Alteration, SourceColumn, Step};
use crate::sink::writer::Writer;
use crate::sink::{mysql, postgres};

impl Table {
    /// Makes the table fit `known[index]`, unless another task has seen a later event with other columns.
    pub async fn evolve(
        &mut self,
        index: usize,
        event: &Event,
        options: &Options,
        writer: &mut Writer,
    ) -> Result<(), Failure> {
        let reading = self.known[index].reading.clone();
        let is_ordered = event.position.is_some();
        let is_shared = self.begin_change(is_ordered, &mut writer.connection).await?;
        let fits = !self.is_outdated(&reading, event.position);
        if fits {
            let no_history = History::default();
            let mut evolution = Evolution {
                existing: &self.columns,
                history: if is_ordered { &self.history } else { &no_history },
                reading: &reading,
                position: event.position.unwrap_or_default(),
                config: &writer.config,
                // The rows of other source tables still need their columns.
                renames: event.database().is_some() && !is_shared,
                drops: options.drops && !is_shared,
                is_empty: false,
            };
            if evolution.changes().is_err() {
                evolution.is_empty = !self.has_rows(&mut writer.connection).await?;
            }
            let changes =
                evolution.changes().map_err(|failure| failure.context(format!("changing {}", self.name)))?;
            self.apply(&changes, &reading, event.position, writer).await?;
            self.report(&changes, event.operation, &writer.context);
        }
        end_locked(&mut writer.connection, "COMMIT").await?;
        writer.forget_tables();
        self.known[index].fits = fits;
        for known in &mut self.known {
            known.fits &= !is_ordered || known.reading.columns == self.history.columns;
        }
        self.load_columns(&mut writer.connection).await
    }

    pub async fn has_rows(&self, connection: &mut Connection) -> Result<bool, Failure> {
        let sql = format!("SELECT 1 FROM {} LIMIT 1", self.name);
        Ok(self.columns.table_exists() && !connection.query(&sql).await?.is_empty())
    }

    /// Begins a transaction, and reads the table and its history under the lock. Returns the same as
    /// [`Table::load_history`].
    async fn begin_change(
        &mut self,
        needs_state: bool,
        connection: &mut Connection,
    ) -> Result<bool, Failure> {
        // `IF NOT EXISTS` alone would need the right to create schemas even if this one exists.
        if let Some(schema) = &self.schema
            && !has_schema(connection, schema).await?
        {
            let sql = format!("CREATE SCHEMA IF NOT EXISTS {schema}");
            define(connection, &sql).await.map_err(|error| refusal(&sql, error))?;
        }
        if needs_state {
            self.state.create(connection).await?;
        }
        connection.query("BEGIN").await?;
        self.state.lock(connection).await?;
        pending::settle(&self.state, &self.name, connection).await?;
        let is_shared = self.load_history(connection).await?;
        let was_dropped = !self.columns.table_exists() && (is_shared || self.version > 0);
        if !was_dropped {
            return Ok(is_shared);
        }
        self.state.clear(connection).await?;
        self.partitions.clear();
        self.latest = Position::default();
        self.load_history(connection).await
    }

    async fn apply(
        &mut self,
        changes: &Changes,
        reading: &Reading,
        position: Option<Position>,
        writer: &mut Writer,
    ) -> Result<(), Failure> {
        // Also a renamed or widened key has other bytes, which move the events of a row to another partition.
        let old_key = self.history.columns.iter().filter(|column| column.is_key);
        let new_key = reading.columns.iter().filter(|column| column.is_key);
        if let Some(position) = position
            && self.version > 0
            && old_key.ne(new_key)
        {
            self.set_barrier(position, &mut writer.connection).await?;
        }
        if changes.changes_key {
            self.history.former_key_until = Some(self.latest);
        }
        let Some(position) = position.filter(|_| self.history.columns != reading.columns) else {
            return self.alter(&changes.steps, &reading.columns, writer).await;
        };
        let mut history = self.history.clone();
        history.columns.clone_from(&reading.columns);
        history.removals.extend_from_slice(&changes.removals);
        let entry =
            Entry { name: self.id.clone(), value: history.to_json(), position, version: self.version + 1 };
        pending::announce(&self.state, &self.name, &entry, &mut writer.connection).await?;
        let result = self.alter(&changes.steps, &reading.columns, writer).await;
        if result.is_ok() {
            self.state.store(HISTORY, &entry, &mut writer.connection).await?;
            self.history = history;
            self.version = entry.version;
        }
        pending::withdraw(&self.state, result, &mut writer.connection).await
    }

    async fn alter(
        &self,
        steps: &[Step],
        columns: &[SourceColumn],
        writer: &mut Writer,
    ) -> Result<(), Failure> {
        let server = &writer.config.server;
        let alteration = Alteration { table: &self.name, existing: &self.columns, columns, steps, server };
        match &mut writer.connection {
            Connection::Postgres(connection) => postgres::alter::run(connection, &alteration).await,
            Connection::Mysql(connection) => mysql::alter::run(connection, &alteration).await,
        }
    }

    /// Gives an event its position in the table's history. It notices if the source's binary log has begun again.
    pub async fn continue_log(&mut self, event: &mut Event, writer: &mut Writer) -> Result<(), Failure> {
        let Some(given) = event.position else { return Ok(()) };
        // The rows of a snapshot have the worker's time, and their positions are repeated after a crash.
        let files_behind = |table: &Table| {
            let is_change = event.operation != Operation::Read && event.mark.is_none() && table.version > 0;
            table.history.continued(given).files_behind(table.latest).filter(|_| is_change)
        };
        if !self.has_other_partitions && files_behind(self).is_some() {
            Box::pin(self.begin_change(true, &mut writer.connection)).await?;
            if let Some(files) = files_behind(self) {
                self.history.new_logs.push((given.time_us, files));
                self.version += 1;
                self.latest = self.history.continued(given);
                let entry = Entry {
                    name: self.id.clone(),
                    value: self.history.to_json(),
                    position: self.latest,
                    version: self.version,
                };
                self.state.store(HISTORY, &entry, &mut writer.connection).await?;
            }
            end_locked(&mut writer.connection, "COMMIT").await?;
        }
        event.position = Some(self.history.continued(given));
        Ok(())
    }

    /// Applies steps that do not change the history.
    pub async fn relax(&mut self, steps: &[Step], writer: &mut Writer) -> Result<(), Failure> {
        writer.connection.query("BEGIN").await?;
        self.state.lock(&mut writer.connection).await?;
        pending::settle(&self.state, &self.name, &mut writer.connection).await?;
        self.load_columns(&mut writer.connection).await?;
        self.alter(steps, &[], writer).await?;
        end_locked(&mut writer.connection, "COMMIT").await?;
        self.load_columns(&mut writer.connection).await
    }

    fn report(&mut self, changes: &Changes, operation: Operation, context: &Context) {
        if !changes.doubts.is_empty() && operation != Operation::Read {
            let message = format!(
                "may differ from its source in the earlier rows, because {}; copy them again with `klamm connector \
                 snapshot`, unless the source has klamm.snapshot.on.schema.change=true",
                changes.doubts.join(", and ")
            );
            self.warn("rows", &message, context);
        }
        if !changes.left_over.is_empty() {
            let message = format!(
                "keeps the old values of {}, which its events no longer have",
                changes.left_over.join(", ")
            );
            self.warn("columns", &message, context);
        }
    }
}

fn refusal(sql: &str, error: Error) -> Failure {
    match error {
        Error::Postgres(error) => postgres::alter::refusal(sql, error),
        Error::Mysql(error) => mysql::errors::of_definition(sql, error),
    }
}
