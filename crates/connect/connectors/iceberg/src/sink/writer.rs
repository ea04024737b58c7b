//! The records of one task for one table.

use std::mem::take;
use std::rc::Rc;

use klamm_connect_api::change::Operation;
use klamm_connect_api::{Failure, FailureKind, Origin, Schema, TopicPartition};
use tokio::time::Instant;

use super::batch::Batch;
use super::event::{self, Event, Stop};
use super::offsets::Offsets;
use super::report::Report;
use super::schema;
use crate::maintenance::Upkeep;
use crate::options::TableOptions;
use crate::rows::schema_of;
use crate::table::{Lake, Table};

/// Maximum number of schemas of records that are remembered as fitting.
const SCHEMAS_MAX: usize = 32;

/// Skips a bad record if the connector tolerates these.
///
/// # Errors
/// The topic stops at this record.
pub async fn reject(lake: &Lake, origin: &Origin, failure: Failure) -> Result<(), Stop> {
    let tolerance = lake.context.properties.get("errors.tolerance");
    if failure.kind == FailureKind::BadRecord
        && tolerance.is_some_and(|it| it.trim().eq_ignore_ascii_case("all"))
    {
        return Ok(lake.context.reject(origin, failure).await?);
    }
    Err(Stop::at(origin, failure))
}

/// A table that exists.
struct Target {
    table: Table,
    batch: Batch,
    /// The schemas of records that need no change of the batch's schema.
    fitting: Vec<Schema>,
}

pub struct Writer {
    lake: Rc<Lake>,
    options: TableOptions,
    target: Option<Target>,
    offsets: Offsets,
    /// A record that needs new columns, and all after it. Without schemas, the types are inferred from all of them, because
    /// JSON can begin with 10 and continue with 9.99.
    waiting: Vec<Event>,
    waiting_bytes: usize,
    /// Whether the last event was a delete other than a tombstone.
    was_delete: bool,
    /// When the writer was opened, or has last committed.
    pub used_at: Instant,
    upkeep: Upkeep,
    report: Report,
}

impl Writer {
    /// # Errors
    /// The catalog has failed, or the sink cannot write to the table.
    pub async fn open(lake: &Rc<Lake>, options: TableOptions) -> Result<Writer, Failure> {
        let mut writer = Writer {
            lake: lake.clone(),
            report: Report::new(&lake.context, &options.name),
            options,
            target: None,
            offsets: Offsets::default(),
            waiting: Vec::new(),
            waiting_bytes: 0,
            was_delete: false,
            used_at: Instant::now(),
            upkeep: Upkeep::new(),
        };
        writer.find_table().await.map_err(|failure| writer.named(failure))?;
        Ok(writer)
    }

    /// Puts the table's name before a message.
    pub fn named(&self, failure: Failure) -> Failure {
        failure.context(format_args!("table {}", self.options.name))
    }

    async fn find_table(&mut self) -> Result<(), Failure> {
        if let Some(table) = Table::open(&self.lake, &self.options.name, &self.options.branch).await? {
            self.report.show(&table);
            self.target = Some(Target { batch: Batch::new(&table)?, table, fitting: Vec::new() });
        }
        Ok(())
    }

    pub fn exists(&self) -> bool {
        self.target.is_some()
    }

    pub fn bytes(&self) -> usize {
        self.waiting_bytes + self.target.as_ref().map_or(0, |target| target.batch.bytes())
    }

    /// Whether the table has all records that the writer has got.
    pub fn is_done(&self) -> bool {
        self.waiting.is_empty() && !self.offsets.has_uncommitted()
    }

    /// # Errors
    /// The task or the record's topic must stop. Only a failure with a record names the table.
    pub async fn add(&mut self, event: &Event) -> Result<(), Stop> {
        if self.waiting.is_empty()
            && self.target.is_some()
            && self.store(event, self.lake.options.rows.evolves).await?
        {
            return Ok(());
        }
        // A schema has all that is needed to know, so there is no reason to wait for further records.
        let is_known = self.waiting.is_empty() && schema_of(&event.sink.record.value).is_some();
        let event = event.detached();
        self.waiting_bytes += event.bytes();
        self.waiting.push(event);
        if is_known { Box::pin(self.resolve()).await } else { Ok(()) }
    }

    /// Adds an event to the batch, skips it or rejects it. Returns false if it `may_wait`, and needs a change of the schema.
    async fn store(&mut self, event: &Event, may_wait: bool) -> Result<bool, Stop> {
        let origin = &event.sink.origin;
        let Some(Target { table, batch, fitting }) = &mut self.target else {
            // Without a table there is nothing to delete.
            if event.operation == Operation::Write {
                let failure =
                    Failure::bad_record("it cannot be created from this value; check value.converter");
                let failure = schema::explain(&self.lake, &self.options, None, event, failure);
                reject(&self.lake, origin, self.named(failure)).await?;
            }
            return Ok(true);
        };
        let written = self
            .offsets
            .written(table, origin, event.topic.id)
            .map_err(|failure| stop(table, origin, failure))?;
        if origin.offset < written.end {
            Box::pin(check_end(table, origin, written.end)).await?;
            self.report.skipped(origin, &written);
            return Ok(true);
        }
        let record_schema =
            schema_of(&event.sink.record.value).filter(|_| event.operation == Operation::Write);
        if let Some(record_schema) = record_schema.filter(|it| may_wait && !fitting.contains(it)) {
            if needs_change(table, batch, event) {
                return Ok(false);
            }
            fitting.truncate(SCHEMAS_MAX);
            fitting.insert(0, record_schema.clone());
        }
        if event.operation == Operation::Truncate {
            check_order(table, &self.offsets, event)?;
        }
        if self.lake.options.upserts {
            let followed =
                batch.ids.follow(&batch.shape, &self.options, self.lake.options.rows.ignores_case, event);
            followed.map_err(|failure| stop(table, origin, failure))?;
            if let Some(key) = &batch.ids.key {
                table.cache.keep_bounds(key.ids[0]);
            }
        }
        let follows_delete = std::mem::replace(&mut self.was_delete, event.operation == Operation::Delete);
        match batch.add(event, table) {
            Ok(left_out) => {
                self.offsets.advance(origin);
                self.report.added(origin);
                if let Some(field) = left_out {
                    self.report.left_out(&field, self.lake.options.rows.evolves);
                }
                for message in event.doubt.into_iter().chain(batch.doubt(event, table)) {
                    self.report.doubt(message);
                }
            }
            // Its key is the source's primary key, and the id columns are others.
            Err(_)
                if event.operation == Operation::Tombstone
                    && (follows_delete || event::follows_delete(&event.sink)) => {}
            Err(_) if may_wait && needs_change(table, batch, event) => return Ok(false),
            Err(failure) => {
                let failure = schema::explain(&self.lake, &self.options, Some(table), event, failure);
                Box::pin(reject(&self.lake, origin, self.named(failure))).await?;
            }
        }
        Ok(true)
    }

    /// Gives the table the columns for the waiting records, and stores these.
    async fn resolve(&mut self) -> Result<(), Stop> {
        self.commit_batch().await?;
        let events = take(&mut self.waiting);
        self.waiting_bytes = 0;
        if self.target.is_none() {
            self.find_table().await?;
        }
        if self.target.is_none() && schema::create(&self.lake, &self.options, &events).await? {
            self.find_table().await?;
            if self.target.is_none() {
                return Err(Failure::transient("the catalog has created it, but does not have it").into());
            }
        }
        if let Some(target) = self.target.as_mut().filter(|_| self.lake.options.rows.evolves) {
            schema::evolve(&mut target.table, &events).await?;
            target.begin_batch()?;
        }
        for event in events {
            self.store(&event, false).await?;
        }
        Ok(())
    }

    /// Frees memory.
    ///
    /// # Errors
    /// As [`Writer::add`].
    pub async fn relieve(&mut self) -> Result<(), Stop> {
        if !self.waiting.is_empty() {
            return self.resolve().await;
        }
        if let Some(Target { table, batch, .. }) = &mut self.target
            && !batch.relieve(table).await?
        {
            self.commit_batch().await?;
        }
        Ok(())
    }

    /// Commits all records.
    ///
    /// # Errors
    /// As [`Writer::add`].
    pub async fn commit(&mut self) -> Result<(), Stop> {
        if !self.waiting.is_empty() {
            self.resolve().await?;
        }
        Ok(self.commit_batch().await?)
    }

    async fn commit_batch(&mut self) -> Result<(), Failure> {
        let Some(target) = self.target.as_mut().filter(|_| self.offsets.has_uncommitted()) else {
            return Ok(());
        };
        let conflicts = target.batch.commit(&mut target.table, &self.offsets).await?;
        self.offsets.note_commit();
        self.used_at = Instant::now();
        self.upkeep.note_commit();
        self.report.committed(&target.table, conflicts);
        target.begin_batch()
    }

    /// Forgets the offsets of partitions that the task has got or lost. It must have no records of them.
    ///
    /// # Errors
    /// The catalog has failed.
    pub async fn reassign(&mut self, partitions: &[TopicPartition], is_gain: bool) -> Result<(), Failure> {
        self.offsets.forget(partitions);
        partitions.iter().for_each(|partition| self.report.end_skipping(partition));
        match &mut self.target {
            Some(target) if is_gain => target.table.reload().await,
            _ => Ok(()),
        }
    }

    /// Does a step of maintenance if one is due. Its failures do not stop the records.
    pub async fn maintain(&mut self) {
        if let Some(Target { table, .. }) = self.target.as_mut().filter(|it| self.upkeep.is_due(&it.table)) {
            let result = Box::pin(self.upkeep.step(table)).await;
            self.report.maintained(table, result, &self.upkeep);
        }
    }
}

impl Target {
    fn begin_batch(&mut self) -> Result<(), Failure> {
        if self.table.metadata.current_schema() != &self.batch.shape.schema {
            self.fitting.clear();
        }
        self.batch = Batch::new(&self.table)?;
        Ok(())
    }
}

/// Whether the table needs another schema for an event, or has got another one since the batch began.
fn needs_change(table: &Table, batch: &Batch, event: &Event) -> bool {
    table.metadata.current_schema() != &batch.shape.schema
        || schema::draft(table, std::slice::from_ref(event)).is_some()
}

fn stop(table: &Table, origin: &Origin, failure: Failure) -> Stop {
    Stop::at(origin, failure.context(format_args!("table {}", table.name)))
}

/// A partition that ends before the table's offset has lost records. Its new ones would be skipped.
async fn check_end(table: &Table, origin: &Origin, next: i64) -> Result<(), Stop> {
    let Some(end) = table.lake.context.end_offset(&origin.partition).await.filter(|end| *end < next) else {
        return Ok(());
    };
    let message = format!(
        "it has this partition until offset {next}, but the partition ends at {end}, so its log was cut or restored. \
         To write the records from the connector's offsets on, remove the table's property klamm.offsets.{}.{}",
        table.lake.context.connector, origin.partition.topic
    );
    Err(stop(table, origin, Failure::fatal(message)))
}

/// A TRUNCATE must come after all rows that it removes, and before all others.
fn check_order(table: &Table, offsets: &Offsets, event: &Event) -> Result<(), Stop> {
    let origin = &event.sink.origin;
    let message = if event.topic.has_several_partitions {
        "a TRUNCATE has no order with the records of the topic's other partitions; capture the table into a topic with \
         one partition, and fill a new table from that"
    } else if offsets.has_other_sources(table, &origin.partition.topic) {
        "a TRUNCATE would also remove the rows of other topics or connectors. If these no longer write to the table, \
         remove their properties klamm.offsets.* from it; otherwise give each topic a table of its own"
    } else {
        return Ok(());
    };
    Err(stop(table, origin, Failure::fatal(message)))
}
