//! The task: it routes records to tables, limits their memory, and decides when they are committed.

use std::collections::BTreeMap;
use std::rc::Rc;
use std::time::Duration;

use klamm_base::text::Quoted;
use klamm_connect_api::change::Operation;
use klamm_connect_api::{
    Connector, Context, Counter, Failure, Problem, Setting, Settings, Sink, SinkOffset, SinkOffsets,
    SinkRecord, TopicPartition,
};
use tokio::time::Instant;

use super::event::{Event, Stop, Topic, field, follows_delete};
use super::writer::{Writer, reject};
use crate::catalog::Catalog;
use crate::options::{self, CatalogOptions, Options, Routes, TableName, TableOptions};
use crate::settings::{SETTINGS, TABLES, URI};
use crate::table::Lake;

/// The time for which a table that records name is known to be missing.
const MISSING_TIME: Duration = Duration::from_secs(10);
const IDLE_TIME: Duration = Duration::from_secs(3600);
const MISSING: &str = "it does not exist; create it, or set iceberg.tables.auto-create-enabled=true";

/// A task of the sink.
pub struct IcebergSink {
    lake: Rc<Lake>,
    settings: Settings,
    routes: Routes,
    writers: BTreeMap<TableName, Writer>,
    /// When each of these tables was found to be missing.
    missing: BTreeMap<TableName, Instant>,
    /// The memory of all writers.
    bytes: usize,
    /// The offset of each partition's first record since all tables were last complete, and when the first has arrived.
    uncommitted: BTreeMap<TopicPartition, i64>,
    collecting_since: Option<Instant>,
    ignored: Counter,
    has_warned_of_route: bool,
    /// Set during a call that changes the writers. If it is set when one begins, it is not known what the tables have.
    is_interrupted: bool,
}

impl IcebergSink {
    async fn connect(settings: &Settings, context: &Context) -> Result<IcebergSink, Failure> {
        let catalog = Catalog::open(CatalogOptions::new(settings)?).await?;
        Ok(IcebergSink {
            lake: Rc::new(Lake { catalog, options: Options::new(settings), context: context.clone() }),
            settings: settings.clone(),
            routes: Routes::new(settings)?,
            writers: BTreeMap::new(),
            missing: BTreeMap::new(),
            bytes: 0,
            uncommitted: BTreeMap::new(),
            collecting_since: None,
            ignored: context.metrics.counter("klamm_connect_iceberg_ignored_records_total", &[]),
            has_warned_of_route: false,
            is_interrupted: false,
        })
    }

    /// Opens the tables that the settings name.
    async fn open_tables(&mut self) -> Result<(), Failure> {
        for name in self.routes.names() {
            self.open_writer(&name).await?;
            if !self.writers.contains_key(&name) {
                return Err(Failure::fatal(MISSING).context(format_args!("table {name}")));
            }
        }
        Ok(())
    }

    /// The tables of a record. Debezium's event is routed by its envelope, such as by `source.table`.
    fn route(&self, sink: &SinkRecord, names: &mut Vec<TableName>) -> Result<(), Failure> {
        names.clear();
        let path = match &self.routes {
            Routes::All(all) => {
                names.extend_from_slice(all);
                return Ok(());
            }
            Routes::Matching { field, .. } | Routes::Named { field } => field,
        };
        let value = &sink.record.value.value;
        let text = field(value, path, self.lake.options.rows.uses_defaults).map(ToString::to_string);
        match (&self.routes, text) {
            (Routes::Matching { tables, .. }, Some(text)) => {
                for (name, pattern) in tables {
                    names.extend(pattern.matches(&text)?.then(|| name.clone()));
                }
            }
            (_, Some(text)) => {
                names.push(TableName::parse(&text.to_lowercase()).map_err(Failure::bad_record)?)
            }
            (Routes::Named { .. }, None) if !value.is_null() => {
                return Err(Failure::bad_record(format!(
                    "the route field {} has no value",
                    Quoted(&path.join("."))
                )));
            }
            (_, None) => {}
        }
        Ok(())
    }

    async fn add(&mut self, sink: SinkRecord, topic: Topic, names: &mut Vec<TableName>) -> Result<(), Stop> {
        let upserts = self.lake.options.upserts;
        let is_tombstone = sink.record.value.value.is_null();
        let is_ignored = if upserts { Operation::of(&sink) == Operation::Notice } else { is_tombstone };
        if is_ignored {
            self.ignored.add(1);
            return Ok(());
        }
        if let Err(failure) = self.route(&sink, names) {
            return Box::pin(reject(&self.lake, &sink.origin, failure)).await;
        }
        if names.is_empty() {
            self.note_unrouted(&sink, is_tombstone);
            return Ok(());
        }
        let event = match Event::new(sink, topic, &self.lake.options) {
            Ok(event) => event,
            Err((origin, failure)) => return Box::pin(reject(&self.lake, &origin, failure)).await,
        };
        for name in names {
            self.write(name, &event).await?;
        }
        Ok(())
    }

    fn note_unrouted(&mut self, sink: &SinkRecord, is_tombstone: bool) {
        self.ignored.add(1);
        if self.has_warned_of_route || follows_delete(sink) {
            return;
        }
        self.has_warned_of_route = true;
        let reason = if is_tombstone {
            "are tombstones, which have no route field"
        } else {
            "match no table's route-regex"
        };
        let topic = &sink.origin.partition.topic;
        self.lake
            .context
            .warn("route", format_args!("records of {topic} are left out, because they {reason}"));
    }

    async fn write(&mut self, name: &TableName, event: &Event) -> Result<(), Stop> {
        let mut writer = self.writers.get_mut(name);
        if writer.is_none() {
            Box::pin(self.open_writer(name)).await?;
            writer = self.writers.get_mut(name);
        }
        let Some(writer) = writer else {
            let failure = Failure::bad_record(MISSING).context(format_args!("table {name}"));
            return Box::pin(reject(&self.lake, &event.sink.origin, failure)).await;
        };
        self.bytes -= writer.bytes();
        let added = writer.add(event).await;
        self.bytes += writer.bytes();
        added.map_err(|stop| named(writer, stop))?;
        // The other half is for the files that are made from the rows.
        while self.bytes > self.lake.options.buffer_bytes / 2
            && let Some(largest) = self.writers.values_mut().max_by_key(|writer| writer.bytes())
        {
            Box::pin(largest.relieve()).await.map_err(|stop| named(largest, stop))?;
            self.bytes = self.writers.values().map(Writer::bytes).sum();
        }
        Ok(())
    }

    /// Adds the writer of a table, unless that is missing and must not be created.
    async fn open_writer(&mut self, name: &TableName) -> Result<(), Failure> {
        self.missing.retain(|_, since| since.elapsed() < MISSING_TIME);
        if !self.missing.contains_key(name) {
            let writer = Writer::open(&self.lake, TableOptions::new(name.clone(), &self.settings)).await?;
            if writer.exists() || self.lake.options.creates {
                self.writers.insert(name.clone(), writer);
            } else {
                self.missing.insert(name.clone(), Instant::now());
            }
        }
        Ok(())
    }

    async fn collect(&mut self, records: Vec<SinkRecord>) -> Result<(), Stop> {
        let mut current: Option<(TopicPartition, Topic)> = None;
        let mut names = Vec::new();
        for sink in records {
            let partition = &sink.origin.partition;
            let topic = match &current {
                Some((known, topic)) if known == partition => *topic,
                _ => {
                    self.uncommitted.entry(partition.clone()).or_insert(sink.origin.offset);
                    self.collecting_since.get_or_insert_with(Instant::now);
                    let context = &self.lake.context;
                    let id = context.topic_id(&partition.topic).await;
                    let has_several_partitions = context.partition_count(&partition.topic).await > Some(1);
                    current.insert((partition.clone(), Topic { id, has_several_partitions })).1
                }
            };
            self.add(sink, topic, &mut names).await?;
        }
        if self.collecting_since.is_some_and(|since| since.elapsed() >= self.lake.options.interval) {
            self.commit().await?;
        }
        Ok(())
    }

    async fn commit(&mut self) -> Result<(), Stop> {
        for writer in self.writers.values_mut() {
            Box::pin(writer.commit()).await.map_err(|stop| named(writer, stop))?;
        }
        self.bytes = 0;
        self.note_complete();
        Ok(())
    }

    /// Forgets the tables that records have named, and that have got none for this time. They may be dropped meanwhile.
    fn close_idle_writers(&mut self, time: Duration) {
        if matches!(self.routes, Routes::Named { .. }) {
            let is_idle =
                |_: &TableName, writer: &mut Writer| writer.is_done() && writer.used_at.elapsed() >= time;
            for (name, _) in self.writers.extract_if(.., is_idle) {
                self.lake.context.progress.clear(&name.to_string());
            }
        }
    }

    fn note_complete(&mut self) {
        self.uncommitted.clear();
        self.collecting_since = None;
    }

    fn begin(&mut self) -> Result<(), Failure> {
        if std::mem::replace(&mut self.is_interrupted, true) {
            return Err(Failure::transient(
                "a commit was interrupted, so the task must read on from its offsets",
            ));
        }
        Ok(())
    }

    /// Ends a call. The records before one that stops its topic are committed, so that an operator can skip only that one.
    async fn end(&mut self, result: Result<(), Stop>) -> Result<(), Failure> {
        let Err(mut stop) = result else {
            self.is_interrupted = false;
            return Ok(());
        };
        let mut is_only_stop = true;
        while let Some(origin) = stop.origin {
            // A record that was still waiting for its columns can stop a topic too. Those that waited after it are dropped,
            // so the group must then stay where it is.
            if let Err(other) = self.commit().await {
                stop = other;
                is_only_stop = false;
                continue;
            }
            if is_only_stop {
                let offset = SinkOffset { offset: origin.offset, metadata: String::new() };
                self.lake.context.commit(&[(origin.partition.clone(), offset)].into()).await?;
            }
            self.lake.context.reject(&origin, stop.failure.clone()).await?;
            break;
        }
        Err(stop.failure)
    }
}

fn named(writer: &Writer, stop: Stop) -> Stop {
    if stop.origin.is_some() { stop } else { writer.named(stop.failure).into() }
}

impl Connector for IcebergSink {
    const SETTINGS: &'static [Setting] = SETTINGS;

    fn check(settings: &Settings) -> Vec<Problem> {
        options::problems(settings)
    }

    fn warnings(settings: &Settings) -> Vec<Problem> {
        options::warnings(settings)
    }

    async fn probe(settings: &Settings, context: &Context) -> Vec<Problem> {
        match IcebergSink::connect(settings, context).await {
            Ok(mut sink) => {
                Vec::from_iter(sink.open_tables().await.err().map(|it| Problem::new(&TABLES, it)))
            }
            Err(failure) => vec![Problem::new(&URI, failure)],
        }
    }

    async fn open(settings: &Settings, context: &Context) -> Result<IcebergSink, Failure> {
        let mut sink = IcebergSink::connect(settings, context).await?;
        sink.open_tables().await.map(|()| sink)
    }
}

impl Sink for IcebergSink {
    const FLUSHES_CHEAPLY: bool = true;
    const READS_COMMITTED: bool = true;

    async fn assigned(&mut self, partitions: &[TopicPartition], _: &mut SinkOffsets) -> Result<(), Failure> {
        self.close_idle_writers(Duration::ZERO);
        for writer in self.writers.values_mut() {
            writer.reassign(partitions, true).await.map_err(|failure| writer.named(failure))?;
        }
        Ok(())
    }

    async fn put(&mut self, records: Vec<SinkRecord>) -> Result<(), Failure> {
        self.begin()?;
        let result = self.collect(records).await;
        self.end(result).await?;
        // Maintenance needs memory too. There is always enough just after a commit.
        if self.bytes <= self.lake.options.buffer_bytes / 4 {
            let start = Instant::now();
            for writer in self.writers.values_mut() {
                // The other tables follow in the next call, so that the consumer is polled in time.
                if start.elapsed() < Duration::from_secs(10) {
                    writer.maintain().await;
                }
            }
        }
        Ok(())
    }

    /// The group's offsets pass a record only when all its tables have it.
    async fn flush(&mut self, offsets: &mut SinkOffsets) -> Result<(), Failure> {
        if self.is_interrupted {
            offsets.clear();
        } else if self.writers.values().all(Writer::is_done) {
            self.note_complete();
        }
        self.close_idle_writers(IDLE_TIME);
        for (partition, first) in &self.uncommitted {
            if let Some(position) = offsets.get_mut(partition) {
                position.offset = position.offset.min(*first);
            }
        }
        Ok(())
    }

    async fn drain(&mut self) -> Result<(), Failure> {
        self.begin()?;
        let result = self.commit().await;
        self.end(result).await
    }

    async fn finish(&mut self) -> Result<(), Failure> {
        self.drain().await
    }

    async fn revoked(&mut self, partitions: &[TopicPartition]) -> Result<(), Failure> {
        // The rows of a batch cannot be told apart by their partitions.
        if partitions.iter().any(|partition| self.uncommitted.contains_key(partition)) {
            return Err(Failure::transient(
                "the task has lost partitions before it could commit their records",
            ));
        }
        for writer in self.writers.values_mut() {
            writer.reassign(partitions, false).await?;
        }
        Ok(())
    }
}
