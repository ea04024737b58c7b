//! The connector and its only task.
//!
//! | Phase | Next phase |
//! |---|---|
//! | `Snapshot` | after its last batch `Streaming`, or `Finished` with `snapshot.mode=initial_only` |
//! | `Streaming` | `Paused` when the worker pauses the task |
//! | `Paused` | at the next poll as at a start, but without the snapshot of `snapshot.mode=always` |
//! | `Finished` | |

use std::rc::Rc;

use klamm_connect_api::{
    Batch, Connector, Context, Failure, Fields, Paused, Problem, Setting, Settings, Source, SourceOffset,
};
use klamm_connect_postgres::connection::Connection;
use tracing::info;

use crate::database::{Snapshot, Streaming, TaskMetrics, Timeline, clock, probe, publication, slot};
use crate::events::Events;
use crate::offset::{After, Lsn, Offset, lsn_text, partition};
use crate::settings::supported::{COLUMNS, MESSAGES, MISMATCH, SCHEMAS, SNAPSHOT_MODE, TABLES, TOPIC_PREFIX};
use crate::settings::{Options, SETTINGS, SnapshotMode, conflicts};
use crate::start::{Situation, Start};
use crate::types::uuid_text;

/// The version of UUIDs that consist of random bits.
const RANDOM_UUID_VERSION: u128 = 4;

/// Replaces `io.debezium.connector.postgresql.PostgresConnector`.
pub struct PostgresSource {
    options: Rc<Options>,
    partition: Fields,
    /// The server and timeline that are added to each offset. `None` with `snapshot.mode=initial_only`.
    timeline: Option<Timeline>,
    phase: Phase,
    context: Context,
    metrics: TaskMetrics,
}

enum Phase {
    Snapshot(Box<SnapshotPhase>),
    Streaming(Box<Streaming>),
    /// A paused task has no connections, because a server that shuts down would wait until its stream is
    /// confirmed.
    Paused,
    Finished,
}

struct SnapshotPhase {
    snapshot: Snapshot,
    /// Makes the records of the snapshot, and is then passed on to the stream.
    events: Events,
}

impl Connector for PostgresSource {
    const SETTINGS: &'static [Setting] = SETTINGS;

    fn check(settings: &Settings) -> Vec<Problem> {
        conflicts(settings, &[SCHEMAS, TABLES, COLUMNS, MESSAGES])
    }

    async fn probe(settings: &Settings, _context: &Context) -> Vec<Problem> {
        // Validation has already reported invalid filters.
        let Ok(options) = Options::new(settings) else { return Vec::new() };
        match Box::pin(probe::check(&options)).await {
            Ok(()) => Vec::new(),
            Err(problem) => vec![problem],
        }
    }

    async fn alter_offsets(
        settings: &Settings,
        _context: &Context,
        changes: &[SourceOffset],
    ) -> Result<bool, Failure> {
        let prefix = settings.text(&TOPIC_PREFIX);
        // Offsets of other partitions, such as those of an earlier prefix, can only be deleted.
        for change in changes {
            let Some(offset) = &change.offset else { continue };
            if change.partition != partition(prefix) {
                return Err(Failure::fatal(format!(r#"the partition must be {{"server":"{prefix}"}}"#)));
            }
            Offset::from_fields(offset)?;
        }
        Ok(true)
    }

    async fn open(settings: &Settings, context: &Context) -> Result<PostgresSource, Failure> {
        let options = Rc::new(Options::new(settings)?);
        let partition = partition(settings.text(&TOPIC_PREFIX));
        let metrics = TaskMetrics::new(&context.metrics, &options);
        let mut source = PostgresSource {
            options,
            partition,
            timeline: None,
            phase: Phase::Finished,
            context: context.clone(),
            metrics,
        };
        source.phase = match source.options.snapshot_mode {
            SnapshotMode::InitialOnly => Box::pin(source.only_snapshot()).await?,
            mode => Box::pin(source.first_phase(mode)).await?,
        };
        Ok(source)
    }

    async fn close(self) {
        if let Phase::Streaming(streaming) = self.phase {
            streaming.close().await;
        }
    }
}

impl Source for PostgresSource {
    /// As in Debezium, the promise covers only streamed changes: an unfinished snapshot is repeated.
    fn supports_exactly_once(settings: &Settings) -> bool {
        !settings.is(&SNAPSHOT_MODE, "always")
    }

    async fn poll(&mut self, batch: &mut Batch) -> Result<(), Failure> {
        let offset = match &mut self.phase {
            Phase::Streaming(streaming) => streaming.poll(&mut batch.records, &mut self.metrics).await?,
            Phase::Snapshot(phase) if phase.snapshot.offset.after == After::PartOfSnapshot => {
                let SnapshotPhase { snapshot, events } = &mut **phase;
                snapshot.poll(events, &mut batch.records).await?;
                self.metrics.rows.add(batch.records.len());
                // The end of the snapshot must be stored even if the tables were empty.
                let is_complete = snapshot.offset.after == After::Snapshot;
                if is_complete || !batch.records.is_empty() {
                    Some(snapshot.offset.to_fields())
                } else {
                    None
                }
            }
            Phase::Snapshot(_) => return Box::pin(self.end_snapshot()).await,
            Phase::Paused => return Box::pin(self.resume()).await,
            Phase::Finished => {
                tokio::time::sleep(Batch::WAIT).await;
                None
            }
        };
        if let Some(mut offset) = offset {
            if let Some(timeline) = &self.timeline {
                offset = timeline.add_to(offset);
            }
            batch.set_offset(&self.partition, offset);
        }
        Ok(())
    }

    async fn paused(&mut self) -> Result<Paused, Failure> {
        match std::mem::replace(&mut self.phase, Phase::Paused) {
            Phase::Streaming(streaming) => {
                streaming.close().await;
                self.metrics.connected.set(0.0);
            }
            Phase::Paused => self.metrics.watch_paused_slot(&self.options).await,
            // A snapshot keeps its connection, because its transaction must stay open.
            phase => self.phase = phase,
        }
        Ok(Paused::Stay)
    }

    async fn committed(&mut self, offsets: &[SourceOffset]) -> Result<(), Failure> {
        let Phase::Streaming(streaming) = &self.phase else { return Ok(()) };
        let Some(last) = offsets.iter().rfind(|committed| committed.partition == self.partition) else {
            return Ok(());
        };
        let Some(fields) = &last.offset else { return Ok(()) };
        streaming.committed(Offset::from_fields(fields)?).await
    }
}

impl PostgresSource {
    async fn stored_offset(&self) -> Result<Option<Offset>, Failure> {
        let fields = self.context.offset(&self.partition).await?;
        fields.as_ref().map(Offset::from_fields).transpose()
    }

    fn new_events(&self) -> Events {
        let run_id = uuid_text(clock::random_bits(), RANDOM_UUID_VERSION);
        Events::new(self.options.clone(), &run_id)
    }

    /// The first phase with `snapshot.mode=initial_only`, which needs neither a slot nor a publication.
    async fn only_snapshot(&self) -> Result<Phase, Failure> {
        let stored = self.stored_offset().await?;
        if stored.is_some_and(|offset| offset.after != After::PartOfSnapshot) {
            return Ok(Phase::Finished);
        }
        let mut connection = Connection::open(&self.options.connection()).await?;
        let lsn = slot::end_of_log(&mut connection).await?;
        self.begin_snapshot(connection, lsn, None).await
    }

    /// Continues after a pause like a task that starts. That repeats nothing, because the worker has stored
    /// the offsets of all records before the pause.
    async fn resume(&mut self) -> Result<(), Failure> {
        let mode = match self.options.snapshot_mode {
            SnapshotMode::Always => SnapshotMode::Initial,
            mode => mode,
        };
        self.phase = self.first_phase(mode).await?;
        Ok(())
    }

    async fn first_phase(&mut self, mode: SnapshotMode) -> Result<Phase, Failure> {
        let options = &*self.options;
        let context = &self.context;
        let mut connection = Connection::open(&options.connection()).await?;
        probe::check_wal_level(&mut connection).await?;
        // The slot is read first: a task that still uses it could commit a later offset.
        let confirmed = slot::confirmed(&mut connection, options).await?;
        let fields = context.offset(&self.partition).await?;
        let stored = fields.as_ref().map(Offset::from_fields).transpose()?;
        let timeline = self.timeline.insert(Timeline::read(options).await?);
        let has_diverged = match (&fields, stored) {
            (Some(fields), Some(stored)) => !timeline.contains(fields, stored.start()),
            _ => false,
        };
        let situation = Situation {
            mode,
            slot: confirmed,
            stored,
            has_diverged,
            end_of_log: slot::end_of_log(&mut connection).await?,
            trusts_slot: options.settings.is(&MISMATCH, "trust_greater_lsn"),
            is_exactly_once: context.is_exactly_once,
        };
        let start = situation.start().map_err(|failure| slot::named(options, failure))?;
        publication::prepare(&mut connection, options).await?;
        let temporary_slot = match start {
            Start::Stream(offset) => {
                return self.begin_streaming(connection, self.new_events(), offset).await;
            }
            Start::Snapshot(lsn) => return self.begin_snapshot(connection, lsn, None).await,
            Start::ExactSnapshot => Some(format!("klamm_{:032x}", clock::random_bits())),
            Start::NewSlot | Start::NewSlotAndSnapshot => None,
        };
        let created = slot::create(options, temporary_slot.as_deref()).await?;
        let phase = match start {
            Start::NewSlot => {
                self.begin_streaming(connection, self.new_events(), Offset::at(created.lsn)).await
            }
            _ => self.begin_snapshot(connection, created.lsn, Some(&created.snapshot)).await,
        };
        // The exported snapshot can be imported only while this connection is open.
        created.connection.close().await;
        phase
    }

    /// `exported` is the name of the snapshot that a new slot has exported. Streaming later continues at
    /// `lsn`.
    async fn begin_snapshot(
        &self,
        connection: Connection,
        lsn: Lsn,
        exported: Option<&str>,
    ) -> Result<Phase, Failure> {
        info!("Starting a snapshot for {}", self.options.text(&TOPIC_PREFIX));
        let snapshot = Snapshot::begin(connection, &self.options, lsn, exported).await?;
        self.metrics.snapshot_running.set(1.0);
        self.metrics.snapshot_completed.set(0.0);
        Ok(Phase::Snapshot(Box::new(SnapshotPhase { snapshot, events: self.new_events() })))
    }

    async fn begin_streaming(
        &self,
        connection: Connection,
        events: Events,
        start: Offset,
    ) -> Result<Phase, Failure> {
        info!("Streaming changes for {} from {}", self.options.text(&TOPIC_PREFIX), lsn_text(start.start()));
        let streaming = Streaming::start(connection, self.options.clone(), events, start).await?;
        self.metrics.connected.set(1.0);
        Ok(Phase::Streaming(Box::new(streaming)))
    }

    async fn end_snapshot(&mut self) -> Result<(), Failure> {
        let Phase::Snapshot(phase) = std::mem::replace(&mut self.phase, Phase::Finished) else {
            return Ok(());
        };
        let SnapshotPhase { snapshot, events } = *phase;
        let start = snapshot.offset;
        let connection = snapshot.into_connection();
        info!("The snapshot for {} is complete", self.options.text(&TOPIC_PREFIX));
        self.metrics.snapshot_running.set(0.0);
        self.metrics.snapshot_completed.set(1.0);
        match self.options.snapshot_mode {
            SnapshotMode::InitialOnly => connection.close().await,
            _ => self.phase = self.begin_streaming(connection, events, start).await?,
        }
        Ok(())
    }
}
