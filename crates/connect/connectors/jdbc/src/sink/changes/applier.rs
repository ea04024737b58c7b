//! The steps for each event. Rows are collected for the writer, and written before their table changes.

use std::collections::{BTreeSet, HashMap};
use std::mem::take;
use std::sync::Arc;
use std::time::Duration;

use klamm_connect_api::change::Operation;
use klamm_connect_api::refill::RefillMark;
use klamm_connect_api::{Failure, FailureKind, Origin, SinkRecord};
use tokio::time::Instant;

use super::doubts::Doubts;
use super::event::Event;
use super::options::Options;
use super::routing::source_of_topic;
use super::table::Table;
use super::{moves, notices};
use crate::database::Dialect;
use crate::sink::statements::{end_locked, run_all};
use crate::sink::writer::Writer;

const EXPIRY_INTERVAL: Duration = Duration::from_secs(3600);

/// Why an event was not applied.
pub enum Stop {
    /// The event or its table is the cause.
    Event(Failure),
    /// The rows before it could not be written.
    Earlier(Failure),
}

impl From<Failure> for Stop {
    fn from(failure: Failure) -> Stop {
        Stop::Event(failure)
    }
}

pub struct Applier {
    pub writer: Writer,
    pub options: Options,
    pub tables: Vec<Table>,
    pub doubts: Doubts,
    /// For each topic, positions in `tables`.
    topics: HashMap<Arc<str>, Vec<usize>>,
    /// The rows and tombstones that are not yet written.
    pending: Vec<SinkRecord>,
    /// Those of them that confirm a row of a refill, with the positions of their tables.
    pub confirmed: Vec<(usize, SinkRecord)>,
    /// The tables with a history that have got events since the last write.
    advanced: BTreeSet<usize>,
    /// The record of the last delete event, which its tombstone only repeats.
    last_delete: Option<Origin>,
    next_expiry: Instant,
}

impl Applier {
    pub fn new(writer: Writer, options: Options, doubts: Doubts) -> Applier {
        Applier {
            writer,
            options,
            doubts,
            tables: Vec::new(),
            topics: HashMap::new(),
            pending: Vec::new(),
            confirmed: Vec::new(),
            advanced: BTreeSet::new(),
            last_delete: None,
            next_expiry: Instant::now() + EXPIRY_INTERVAL,
        }
    }

    /// The former owner of a partition may have changed its tables.
    pub fn forget_tables(&mut self) {
        self.tables.clear();
        self.topics.clear();
        self.writer.forget_tables();
    }

    /// After a failure, the applier must be dropped.
    pub async fn put(&mut self, records: Vec<SinkRecord>) -> Result<(), Failure> {
        self.pending.reserve(records.len());
        let events: Vec<Event> = records.into_iter().map(Event::new).collect();
        let mut events = events.into_iter();
        while let Some(mut event) = events.next() {
            match self.apply(&mut event, events.as_slice()).await {
                Ok(true) => self.pending.push(event.sink),
                Ok(false) => {}
                Err(Stop::Event(failure)) if failure.kind != FailureKind::Transient => {
                    end_locked(&mut self.writer.connection, "ROLLBACK").await?;
                    self.write_pending().await?;
                    self.writer.context.reject(&event.sink.origin, failure).await?;
                }
                Err(Stop::Event(failure) | Stop::Earlier(failure)) => return Err(failure),
            }
        }
        self.write_pending().await?;
        Box::pin(self.advance_doubts()).await?;
        if Instant::now() >= self.next_expiry {
            self.next_expiry = Instant::now() + EXPIRY_INTERVAL;
            for table in &self.tables {
                table.state.expire(&mut self.writer.connection).await?;
            }
        }
        Ok(())
    }

    /// The positions are stored first, so that no task takes an event for new that is older than these rows.
    async fn write_pending(&mut self) -> Result<(), Failure> {
        if !self.confirmed.is_empty() {
            Box::pin(self.confirm_rows()).await?;
        }
        let mut tables: Vec<&Table> =
            take(&mut self.advanced).into_iter().map(|index| &self.tables[index]).collect();
        // One order for all tasks avoids deadlocks.
        tables.sort_by(|one, other| one.id.cmp(&other.id));
        self.writer.change_queries =
            tables.iter().map(|it| it.state.change_query(&it.id, it.version)).collect();
        if !tables.is_empty() {
            let mut statements = vec!["BEGIN".to_owned()];
            if self.writer.config.dialect == Dialect::Postgres {
                // The commit of the rows makes this one durable too.
                statements.push("SET LOCAL synchronous_commit = off".to_owned());
            }
            statements.extend(tables.iter().map(|it| it.state.advance_statement(&it.id, it.latest)));
            statements.push("COMMIT".to_owned());
            run_all(&mut self.writer.connection, &statements).await?;
            self.writer.check_tables().await?;
        }
        self.writer.write(&self.pending).await?;
        self.pending.clear();
        Ok(())
    }

    pub async fn flush(&mut self) -> Result<(), Stop> {
        Box::pin(self.write_pending()).await.map_err(Stop::Earlier)
    }

    /// Returns whether the event has become a record for the writer.
    async fn apply(&mut self, event: &mut Event, following: &[Event]) -> Result<bool, Stop> {
        if event.operation == Operation::Notice {
            notices::report(&event.sink.record.value.value, &self.writer.context);
            self.note_empty(event).await?;
            return Ok(false);
        }
        self.read_mark(event);
        if self.repeats_delete(event) || self.skips(event) {
            return Ok(false);
        }
        if let Some(replacement) = self.options.key_replacement {
            event.replace_key(replacement);
        }
        let Some(index) = self.table_of(event).await? else { return Ok(false) };
        if self.tables[index].partitions.is_empty() && self.follows_refills() {
            Box::pin(self.doubt_first_event(index, event)).await?;
        }
        self.register(index, event).await?;
        let table = &mut self.tables[index];
        table.continue_log(event, &mut self.writer).await?;
        if event.position.is_some_and(|position| table.history.has_former_key(position)) {
            let message = "has got events from before its present primary key again, and leaves them out";
            table.warn("repeats", message, &self.writer.context);
            return Ok(false);
        }
        let lacks_key = event.sink.record.key.value.is_null() && event.operation != Operation::Truncate;
        if lacks_key && self.follows_refills() && Box::pin(self.skip_keyless(index, event)).await? {
            return Ok(false);
        }
        match self.apply_to_table(index, event, following).await {
            Err(stop) => Box::pin(self.skip_until_refill(index, event, stop)).await,
            result => result,
        }
    }

    async fn apply_to_table(
        &mut self,
        index: usize,
        event: &mut Event,
        following: &[Event],
    ) -> Result<bool, Stop> {
        let begins_refill = match event.mark {
            Some(RefillMark::Begin(id)) => Box::pin(self.begin_refill(index, id, event)).await?,
            _ => false,
        };
        if event.operation != Operation::Truncate {
            self.read_row(index, event).await?;
            // A table that was created again has lost its state.
            self.register(index, event).await?;
        }
        let table = &mut self.tables[index];
        if let Some(position) = event.position
            && table.version > 0
        {
            table.latest = table.latest.join(position);
            self.advanced.insert(index);
        }
        event.sink.record.topic = table.name.clone();
        let is_written = match event.operation {
            Operation::Truncate if begins_refill => Ok(false),
            Operation::Truncate => Box::pin(self.truncate(index, event)).await.map(|()| false),
            Operation::Delete | Operation::Tombstone => self.delete(index, event, following).await,
            _ if event.sink.record.value.value.is_null() => {
                Err(Failure::bad_record("the event has no row in `after`").into())
            }
            Operation::Read => {
                table.note_snapshot(&self.writer.context);
                Ok(true)
            }
            _ => {
                table.is_in_snapshot = false;
                if moves::must_restore(event, &self.writer.config) {
                    Box::pin(moves::restore(event, table, &self.options, &mut self.writer)).await?;
                }
                Ok(true)
            }
        }?;
        if is_written && self.tables[index].refill.is_some() && !event.sink.record.value.value.is_null() {
            Box::pin(self.note_refilled_row(index, event)).await?;
        }
        if let Some(RefillMark::End(id)) = event.mark
            && is_written
        {
            Box::pin(self.end_refill(index, id, event)).await?;
        }
        // A shadow may have begun or ended.
        event.sink.record.topic.clone_from(&self.tables[index].name);
        Ok(is_written)
    }

    fn repeats_delete(&mut self, event: &Event) -> bool {
        let origin = &event.sink.origin;
        let last = self.last_delete.take();
        if event.operation == Operation::Delete {
            self.last_delete = Some(origin.clone());
        }
        event.operation == Operation::Tombstone
            && last.is_some_and(|last| last.partition == origin.partition && last.key == origin.key)
    }

    /// The position in `tables`; `None` for a tombstone whose table is unknown.
    async fn table_of(&mut self, event: &Event) -> Result<Option<usize>, Failure> {
        let topic = &event.sink.record.topic;
        let routing = &self.options.routing;
        let candidates = self.topics.get(topic).map(Vec::as_slice).unwrap_or_default();
        let is_only_row = event.source.is_null();
        if is_only_row
            && let [index] = candidates
            && !routing.uses_source()
        {
            return Ok(Some(*index));
        }
        let source =
            if is_only_row { &source_of_topic(&event.sink.origin.partition.topic) } else { &event.source };
        if let Some(index) =
            candidates.iter().find(|index| routing.is_same_source(&self.tables[**index].source, source))
        {
            return Ok(Some(*index));
        }
        if event.operation == Operation::Tombstone && routing.destination(topic, source).is_err() {
            let message = format!(
                "Tombstones of {topic} name no source table, so only its delete events delete rows; the topic must \
                 not be compacted before the sink has read them"
            );
            self.writer.context.warn(&format!("tombstones of {topic}"), message);
            return Ok(None);
        }
        let table =
            Box::pin(Table::open(topic, source.clone(), &self.options, &mut self.writer.connection)).await?;
        table.report_refill(&self.writer.context);
        table.report_shadow(&self.writer.context);
        let index = self.tables.len();
        self.tables.push(table);
        self.topics.entry(topic.clone()).or_default().push(index);
        Ok(Some(index))
    }

    async fn register(&mut self, index: usize, event: &Event) -> Result<(), Failure> {
        let table = &mut self.tables[index];
        if let Some(position) = event.position
            && (self.options.evolves || self.options.truncates)
            && !table.partitions.contains(&event.sink.origin.partition)
        {
            Box::pin(table.register(event, position, &self.options, &mut self.writer)).await?;
        }
        Ok(())
    }
}
