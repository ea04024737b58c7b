//! The connector and its tasks.

use klamm_connect_api::{
    Connector, Context, Failure, Problem, Setting, Settings, Sink, SinkOffsets, SinkRecord, SourceOffset,
    TopicPartition,
};

use super::config::Config;
use super::offsets::OffsetsTable;
use super::settings::{PASSWORD, TABLE, URL};
use super::url;
use super::writer::Writer;
use crate::connection::{Connection, Error};

/// The SQLSTATE of a wrong password or an unknown user.
const WRONG_PASSWORD: &str = "28P01";

/// Writes records to tables of PostgreSQL, with the settings of the JDBC sink connectors.
pub struct PostgresSink(Writer);

impl Connector for PostgresSink {
    const SETTINGS: &'static [Setting] = TABLE;

    fn check(settings: &Settings) -> Vec<Problem> {
        url::options(settings).err().into_iter().chain(Config::new(settings).err()).collect()
    }

    async fn probe(settings: &Settings, _context: &Context) -> Vec<Problem> {
        log_in(settings).await.err().into_iter().collect()
    }

    async fn alter_offsets(
        settings: &Settings,
        context: &Context,
        changes: &[SourceOffset],
    ) -> Result<bool, Failure> {
        let Some(table) = Config::new(settings)?.offsets_table else { return Ok(true) };
        let mut connection = Connection::open(&url::options(settings)?).await?;
        let offsets = OffsetsTable::open(&table, &context.connector, &mut connection).await?;
        let is_complete = offsets.alter(changes, &mut connection).await?;
        connection.close().await;
        Ok(is_complete)
    }

    async fn open(settings: &Settings, context: &Context) -> Result<PostgresSink, Failure> {
        let config = Config::new(settings)?;
        let connection = Connection::open(&url::options(settings)?).await?;
        Writer::new(config, connection, context).await.map(PostgresSink)
    }

    async fn close(self) {
        self.0.connection.close().await;
    }
}

impl Sink for PostgresSink {
    /// Each `put` commits its records.
    const FLUSHES_CHEAPLY: bool = true;

    async fn assigned(
        &mut self,
        partitions: &[TopicPartition],
        offsets: &mut SinkOffsets,
    ) -> Result<(), Failure> {
        match &mut self.0.offsets {
            Some(table) => table.load(partitions, offsets, &mut self.0.connection).await,
            None => Ok(()),
        }
    }

    async fn put(&mut self, records: Vec<SinkRecord>) -> Result<(), Failure> {
        for batch in records.chunks(self.0.config.batch_size) {
            self.0.write(batch).await?;
        }
        Ok(())
    }
}

async fn log_in(settings: &Settings) -> Result<(), Problem> {
    let connection = Connection::open(&url::options(settings)?).await;
    let problem = |error: Error| {
        Problem::new(if error.code() == Some(WRONG_PASSWORD) { &PASSWORD } else { &URL }, error)
    };
    connection.map_err(problem)?.close().await;
    Ok(())
}
