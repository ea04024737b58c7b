//! Writes a batch of records in one transaction.
//!
//! The first attempt expects no error. After one, the tables are read again, because they may have changed, and a second
//! transaction halves the batch under savepoints until only single records fail.

use std::ops::Range;
use std::rc::Rc;
use std::time::Duration;

use klamm_connect_api::{Context, Failure, FailureKind, SinkOffset, SinkOffsets, SinkRecord};
use tokio::time::Instant;

use super::config::Config;
use super::layout::Layout;
use super::offsets::{OffsetsTable, has_gap, positions_after};
use super::plan::plan;
use super::rows::Rows;
use super::tables::Tables;
use crate::connection::{Completion, Connection, Error};

/// Maximum time for which the columns of a table are assumed to be unchanged.
const TABLES_AGE_MAX: Duration = Duration::from_secs(10);
/// The SQLSTATE of an upsert with two keys that differ as text and are equal in their column, such as 1.0 and 1.00.
const SAME_ROW_TWICE: &str = "21000";
const CHECK_CONSTRAINTS: &str = "SET CONSTRAINTS ALL IMMEDIATE";

/// The records that cannot be written: the position of each in its batch, and the reason.
type BadRecords = Vec<(usize, Failure)>;

pub struct Writer {
    pub config: Config,
    pub connection: Connection,
    pub offsets: Option<OffsetsTable>,
    context: Context,
    tables: Tables,
    /// The time at which `tables` was last emptied.
    tables_since: Instant,
    /// Whether the worker has skipped a bad record. If so, it tolerates errors, and the next one does not
    /// stop the task either.
    has_skipped: bool,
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
        let tables = Tables::default();
        let tables_since = Instant::now();
        Ok(Writer {
            config,
            connection,
            offsets,
            context: context.clone(),
            tables,
            tables_since,
            has_skipped: false,
        })
    }

    /// Writes a batch. After a failure, the transaction may still be open, so the writer must be dropped.
    pub async fn write(&mut self, records: &[SinkRecord]) -> Result<(), Failure> {
        if self.tables_since.elapsed() > TABLES_AGE_MAX {
            self.forget_tables();
        }
        // A gap may be a record that the worker has refused. Only then is the wait needed, which costs a
        // request to the broker.
        let has_gap = self.offsets.as_ref().is_some_and(|offsets| has_gap(&offsets.expected, records));
        if has_gap {
            self.wait_for_dead_letters().await?;
        }
        match self.write_at_once(records).await {
            Err(failure) if failure.kind != FailureKind::Transient => {
                let cause = if self.config.hides_values { "a batch has failed" } else { &failure.message };
                let rolled_back = self.connection.query("ROLLBACK").await;
                rolled_back.map_err(|error| Failure::from(error).context(format!("{cause}; then")))?;
                self.forget_tables();
                self.write_in_parts(records).await
            }
            result => result,
        }
    }

    /// Waits until the dead letter queue has the records that were refused, also by a converter or a
    /// transform. That must precede a change of the offsets table, because records before a stored offset are
    /// not read again.
    async fn wait_for_dead_letters(&self) -> Result<(), Failure> {
        if self.offsets.is_none() {
            return Ok(());
        }
        self.context.commit(&SinkOffsets::new()).await
    }

    fn forget_tables(&mut self) {
        self.tables = Tables::default();
        self.tables_since = Instant::now();
    }

    async fn write_at_once(&mut self, records: &[SinkRecord]) -> Result<(), Failure> {
        let mut rows = Rows::default();
        for (index, record) in records.iter().enumerate() {
            self.encode(&mut rows, index, record).await?;
        }
        self.begin(records).await?;
        let layouts = self.queue_rows(&rows, 0..rows.rows.len())?;
        let results = self.commit(records).await?;
        log_warnings(&layouts, &results);
        Ok(())
    }

    /// Writes the good records of a batch, and reports the bad ones to the worker, which skips them or stops
    /// the task.
    async fn write_in_parts(&mut self, mut records: &[SinkRecord]) -> Result<(), Failure> {
        let mut bad = self.begin_without_bad(records).await?;
        let first_bad = bad.first().map_or(0, |(index, _)| *index);
        let may_stop_task = !self.has_skipped;
        if first_bad > 0 && may_stop_task {
            self.connection.query("ROLLBACK").await?;
            let is_written = self.write_before_bad(&records[..first_bad]).await?;
            if is_written {
                records = &records[first_bad..];
            }
            bad = self.begin_without_bad(records).await?;
        }
        for (index, failure) in bad {
            self.context.reject(&records[index].origin, failure).await?;
            self.has_skipped = true;
        }
        self.wait_for_dead_letters().await?;
        self.commit(records).await?;
        Ok(())
    }

    /// Commits the records before one that may stop the task, and their offsets, so that a user can skip just that one.
    /// Returns false if a deferred constraint needs later records.
    async fn write_before_bad(&mut self, records: &[SinkRecord]) -> Result<bool, Failure> {
        let bad = self.begin_without_bad(records).await?;
        if !bad.is_empty() {
            self.connection.query("ROLLBACK").await?;
            return Ok(false);
        }
        self.commit(records).await?;
        let positions = positions_after(records);
        let offsets = positions.iter().map(|(partition, offset)| {
            (partition.clone(), SinkOffset { offset: *offset, metadata: String::new() })
        });
        self.context.commit(&offsets.collect()).await?;
        Ok(true)
    }

    /// Begins a transaction, writes all good records in it, and leaves it open. Returns the bad records in
    /// their order.
    async fn begin_without_bad(&mut self, records: &[SinkRecord]) -> Result<BadRecords, Failure> {
        let mut rows = Rows::default();
        let mut bad = Vec::new();
        for (index, record) in records.iter().enumerate() {
            match self.encode(&mut rows, index, record).await {
                Err(failure) if failure.kind == FailureKind::BadRecord => bad.push((index, failure)),
                result => result?,
            }
        }
        self.begin(records).await?;
        self.queue("SAVEPOINT batch")?;
        self.connection.sync().await?;
        let mut refused = self.bisect(&rows).await?;
        if let Err(error) = self.connection.query(CHECK_CONSTRAINTS).await {
            if error.kind() != FailureKind::BadRecord {
                return Err(error.into());
            }
            // Only a check after each statement traces a deferred constraint to a record.
            self.connection.query(&format!("ROLLBACK TO batch; {CHECK_CONSTRAINTS}")).await?;
            refused = self.bisect(&rows).await?;
        }
        bad.extend(refused);
        bad.sort_by_key(|(index, _)| *index);
        Ok(bad)
    }

    /// Writes the rows, and halves each part that PostgreSQL refuses until it is a single row. Returns these
    /// rows' records.
    async fn bisect(&mut self, rows: &Rows) -> Result<BadRecords, Error> {
        let mut parts = Vec::new();
        let mut bad = Vec::new();
        parts.push(0..rows.rows.len());
        while let Some(part) = parts.pop() {
            let Some(error) = self.try_part(rows, part.clone()).await? else { continue };
            if part.len() > 1 {
                let middle = part.start + part.len() / 2;
                // The parts are a stack, so the first half is pushed last, and the rows keep their order.
                parts.push(middle..part.end);
                parts.push(part.start..middle);
            } else if let Some(row) = rows.rows.get(part.start) {
                let failure = match error.code() {
                    Some(code) if self.config.hides_values => {
                        Failure::bad_record(format!("PostgreSQL refuses the row (SQLSTATE {code})"))
                    }
                    _ => Failure::bad_record(error),
                };
                bad.push((row.record, failure.context(format!("writing to {}", row.layout.table))));
            }
        }
        Ok(bad)
    }

    /// Writes all rows of the part, or none. Returns `Ok(Some(error))` if PostgreSQL refuses a row, and `Err`
    /// for a failure that no row has caused.
    async fn try_part(&mut self, rows: &Rows, part: Range<usize>) -> Result<Option<Error>, Error> {
        let has_several = part.len() > 1;
        self.queue("SAVEPOINT part")?;
        let layouts = self.queue_rows(rows, part)?;
        self.queue("RELEASE part")?;
        let error = match self.connection.sync().await {
            Ok(results) => {
                log_warnings(&layouts, &results);
                return Ok(None);
            }
            Err(error) => error,
        };
        // Two keys that are equal in their column are no bad records: halving puts them into different
        // statements.
        let has_equal_keys = has_several && error.code() == Some(SAME_ROW_TWICE);
        if error.kind() != FailureKind::BadRecord && !has_equal_keys {
            return Err(error);
        }
        self.connection.query("ROLLBACK TO part; RELEASE part").await?;
        Ok(Some(error))
    }

    /// Adds the row of a record to `rows`, unless the record changes nothing. A record of a new shape may
    /// first create or extend its table.
    async fn encode(&mut self, rows: &mut Rows, index: usize, record: &SinkRecord) -> Result<(), Failure> {
        let mut layout = self.tables.find(&record.record, &self.config);
        if layout.is_none() {
            layout = Box::pin(self.tables.add(&record.record, &self.config, &mut self.connection)).await?;
        }
        match layout {
            Some(layout) => rows.push(index, record, layout),
            None => Ok(()),
        }
    }

    async fn begin(&mut self, records: &[SinkRecord]) -> Result<(), Failure> {
        self.queue("BEGIN")?;
        match &self.offsets {
            Some(offsets) => offsets.advance(&positions_after(records), &mut self.connection).await,
            None => Ok(()),
        }
    }

    async fn commit(&mut self, records: &[SinkRecord]) -> Result<Vec<Completion>, Failure> {
        self.queue("COMMIT")?;
        let results = self.connection.sync().await?;
        if let Some(offsets) = &mut self.offsets {
            offsets.expected.extend(positions_after(records));
        }
        Ok(results)
    }

    /// Queues a statement without parameters. The next `sync` sends it.
    fn queue(&mut self, sql: &str) -> Result<(), Error> {
        self.connection.prepare("", sql)?;
        self.connection.execute("", &[])
    }

    /// Queues the statements for some rows, and returns the layout of each statement.
    ///
    /// Statements have no names, so they also work through a pooler that changes the session between
    /// transactions.
    fn queue_rows(&mut self, rows: &Rows, part: Range<usize>) -> Result<Vec<Rc<Layout>>, Error> {
        let mut layouts = Vec::new();
        for statement in plan(rows, part) {
            layouts.push(statement.layout.clone());
            let arrays = rows.arrays(&statement.rows, statement.layout);
            self.connection.prepare("", &statement.layout.sql)?;
            let parameters: Vec<_> = arrays.iter().map(|array| Some(array.as_bytes())).collect();
            self.connection.execute("", &parameters)?;
        }
        Ok(layouts)
    }
}

/// Logs the warnings of the statements with these layouts. `results` may begin with those of other
/// statements, so they are matched from the end, where one further result follows them: that of `COMMIT` or
/// `RELEASE`.
fn log_warnings(layouts: &[Rc<Layout>], results: &[Completion]) {
    for (layout, result) in layouts.iter().rev().zip(results.iter().rev().skip(1)) {
        if let Some(warning) = layout.warning(result.count()) {
            tracing::warn!("{warning}");
        }
    }
}
