//! Writes a batch of records in one transaction.
//!
//! The first attempt expects no error. After one, the tables are read again, because they may have changed, and a second
//! transaction halves the batch under savepoints until only single records fail.

use std::ops::Range;
use std::time::Duration;

use klamm_connect_api::{Context, Failure, FailureKind, SinkOffsets, SinkRecord};
use tokio::time::Instant;

use super::config::Config;
use super::offsets::{OffsetsTable, positions_after};
use super::plan::plan;
use super::rows::Rows;
use super::tables::Tables;
use crate::connection::{Connection, Error};

/// Maximum time for which the columns of a table are assumed to be unchanged.
const TABLES_AGE_MAX: Duration = Duration::from_secs(10);
/// The SQLSTATE of an upsert with two keys that differ as text and are equal in their column, such as 1.0 and 1.00.
const SAME_ROW_TWICE: &str = "21000";

pub struct Writer {
    pub config: Config,
    pub connection: Connection,
    pub offsets: Option<OffsetsTable>,
    context: Context,
    tables: Tables,
    tables_since: Instant,
}

impl Writer {
    pub async fn new(
        config: Config,
        mut connection: Connection,
        context: &Context,
    ) -> Result<Writer, Failure> {
        let offsets = match &config.offsets_table {
            Some(table) => Some(OffsetsTable::open(table, &context.connector, &mut connection).await?),
            None => None,
        };
        let (tables, tables_since) = (Tables::default(), Instant::now());
        Ok(Writer { config, connection, offsets, context: context.clone(), tables, tables_since })
    }

    /// After a failure, the transaction may be open: the writer must be dropped.
    pub async fn write(&mut self, records: &[SinkRecord]) -> Result<(), Failure> {
        if self.tables_since.elapsed() > TABLES_AGE_MAX {
            self.forget_tables();
        }
        match self.write_at_once(records).await {
            Err(failure) if failure.kind != FailureKind::Transient => {
                let rolled_back = self.connection.query("ROLLBACK").await;
                rolled_back.map_err(|error| Failure::from(error).context(format!("{failure}; then")))?;
                self.forget_tables();
                self.write_in_parts(records).await?;
            }
            result => result?,
        }
        if let Some(offsets) = &mut self.offsets {
            offsets.expected.extend(positions_after(records));
        }
        Ok(())
    }

    fn forget_tables(&mut self) {
        (self.tables, self.tables_since) = (Tables::default(), Instant::now());
    }

    async fn write_at_once(&mut self, records: &[SinkRecord]) -> Result<(), Failure> {
        let mut rows = Rows::default();
        for (at, record) in records.iter().enumerate() {
            self.encode(&mut rows, at, record).await?;
        }
        self.begin(records).await?;
        self.queue_rows(&rows, 0..rows.rows.len())?;
        self.queue("COMMIT")?;
        Ok(self.connection.sync().await.map(drop)?)
    }

    async fn write_in_parts(&mut self, records: &[SinkRecord]) -> Result<(), Failure> {
        let mut rows = Rows::default();
        for (at, record) in records.iter().enumerate() {
            match self.encode(&mut rows, at, record).await {
                Err(failure) if failure.kind == FailureKind::BadRecord => {
                    self.context.reject(&record.origin, failure).await?
                }
                result => result?,
            }
        }
        self.begin(records).await?;
        // An error at the commit could not be traced to a record.
        self.queue("SET CONSTRAINTS ALL IMMEDIATE")?;
        self.connection.sync().await?;
        self.bisect(&rows, records).await?;
        if self.offsets.is_some() {
            // The rejected records will not be read again, so their dead letters must be written first.
            self.context.commit(&SinkOffsets::new()).await?;
        }
        Ok(self.connection.query("COMMIT").await.map(drop)?)
    }

    async fn bisect(&mut self, rows: &Rows, records: &[SinkRecord]) -> Result<(), Failure> {
        let mut parts = Vec::new();
        parts.push(0..rows.rows.len());
        while let Some(part) = parts.pop() {
            let Some(error) = self.try_part(rows, part.clone()).await? else { continue };
            if part.len() > 1 {
                let middle = part.start + part.len() / 2;
                parts.extend([middle..part.end, part.start..middle]);
            } else if let Some(row) = rows.rows.get(part.start) {
                let failure = Failure::bad_record(error).context(format!("writing to {}", row.layout.table));
                self.context.reject(&records[row.record].origin, failure).await?;
            }
        }
        Ok(())
    }

    /// Writes all rows of the part, or none and returns why PostgreSQL refuses one.
    async fn try_part(&mut self, rows: &Rows, part: Range<usize>) -> Result<Option<Error>, Error> {
        let has_several = part.len() > 1;
        self.queue("SAVEPOINT part")?;
        self.queue_rows(rows, part)?;
        self.queue("RELEASE part")?;
        let Err(error) = self.connection.sync().await else { return Ok(None) };
        if error.kind() != FailureKind::BadRecord && !(has_several && error.code() == Some(SAME_ROW_TWICE)) {
            return Err(error);
        }
        self.connection.query("ROLLBACK TO part; RELEASE part").await?;
        Ok(Some(error))
    }

    async fn encode(&mut self, rows: &mut Rows, at: usize, record: &SinkRecord) -> Result<(), Failure> {
        let layout = match self.tables.find(&record.record, &self.config) {
            None => Box::pin(self.tables.add(&record.record, &self.config, &mut self.connection)).await?,
            known => known,
        };
        layout.map_or(Ok(()), |layout| rows.push(at, record, layout))
    }

    async fn begin(&mut self, records: &[SinkRecord]) -> Result<(), Failure> {
        self.queue("BEGIN")?;
        match &self.offsets {
            Some(offsets) => offsets.advance(&positions_after(records), &mut self.connection).await,
            None => Ok(()),
        }
    }

    fn queue(&mut self, sql: &str) -> Result<(), Error> {
        self.connection.prepare("", sql)?;
        self.connection.execute("", &[])
    }

    /// Statements have no names, so they also work through a pooler that changes the session between transactions.
    fn queue_rows(&mut self, rows: &Rows, part: Range<usize>) -> Result<(), Error> {
        for statement in plan(rows, part) {
            let arrays = rows.arrays(&statement.rows, statement.layout);
            self.connection.prepare("", &statement.layout.sql)?;
            self.connection
                .execute("", &arrays.iter().map(|array| Some(array.as_bytes())).collect::<Vec<_>>())?;
        }
        Ok(())
    }
}
