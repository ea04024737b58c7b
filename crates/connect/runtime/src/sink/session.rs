//! One attempt of a sink's task, from `open` to `close`.

use std::rc::Rc;
use std::sync::Arc;
use std::time::Duration;

use klamm_base::TopicPartition;
use klamm_client_core::consumer::ConsumedRecord;
use klamm_connect_api::plugin::erased::{Attempt, SinkTask};
use klamm_connect_api::{
    Context, Failure, FailureKind, Header, Origin, Record, Settings, SinkOffsets, SinkRecord, Verdict,
};
use tokio::time::{Instant, timeout};

use super::commits::select;
use super::host::SinkHost;
use super::member::Arrival;
use crate::config::connector::ConnectorConfig;
use crate::config::worker_table::{FLUSH_TIMEOUT, GRACEFUL_TIMEOUT};
use crate::errors::policy::Fault;
use crate::event::{State, TaskId};
use crate::instance::{Command, Instance, thread};
use crate::setup::Setup;
use crate::stages::Stages;

/// Maximum time between two calls of `put`.
const TICK: Duration = Duration::from_secs(1);

/// Keeps an idle task from spinning.
const COMMIT_INTERVAL_MIN: Duration = Duration::from_millis(10);

type Open = for<'a> fn(&'a Settings, &'a Context) -> Attempt<'a, Box<dyn SinkTask>>;

struct Session<'a> {
    instance: &'a Instance,
    host: Rc<SinkHost>,
    stages: Stages,
    task: Box<dyn SinkTask>,
    tracks_topics: bool,
    commit_interval: Duration,
    commit_timeout: Duration,
    committed_at: Instant,
    next_tick: Instant,
    is_paused: bool,
}

/// Returns without a failure only when the task has to stop.
pub async fn run(
    setup: &Setup,
    config: &ConnectorConfig<'_>,
    id: &TaskId,
    open: Open,
    flushes_cheaply: bool,
) -> Result<(), Failure> {
    let result = attempt(setup, config, id, open, flushes_cheaply).await;
    thread::set_last_step(None);
    result
}

async fn attempt(
    setup: &Setup,
    config: &ConnectorConfig<'_>,
    id: &TaskId,
    open: Open,
    flushes_cheaply: bool,
) -> Result<(), Failure> {
    let instance = &setup.instance;
    let opening = async {
        let stages = Stages::new(config)?;
        let host = Rc::new(SinkHost::open(config, instance, id).await?);
        // Otherwise the successors of an abandoned task would get its partitions only after the consumer's session.
        let member = host.member.clone();
        thread::set_last_step(Some(Box::pin(async move { member.leave().await })));
        let commit_interval = config.worker.commit_interval(flushes_cheaply).max(COMMIT_INTERVAL_MIN);
        Ok::<_, Failure>(Session {
            task: open(&config.settings, &setup.context(config, host.clone())).await?,
            instance,
            host,
            stages,
            tracks_topics: setup.tracks_topics(),
            commit_interval,
            commit_timeout: config.worker.duration(&FLUSH_TIMEOUT),
            committed_at: Instant::now(),
            next_tick: Instant::now() + TICK,
            is_paused: false,
        })
    };
    let mut session = tokio::select! {
        session = opening => session?,
        _ = instance.until(Command::is_stop) => return Ok(()),
    };
    let worked = tokio::select! {
        biased;
        worked = session.work() => worked,
        failure = instance.overdue() => Err(failure),
    };
    instance.halt_if_abandoned().await;
    instance.counters.partitions.set(0);
    let closing = async { tokio::join!(session.task.close(), session.host.member.leave()) };
    if timeout(config.worker.duration(&GRACEFUL_TIMEOUT), closing).await.is_err() {
        instance.warn("it has not closed within task.shutdown.graceful.timeout.ms");
    }
    // The sink may have replaced the failure that names the record.
    session.host.check().and(worked)
}

impl Session<'_> {
    async fn work(&mut self) -> Result<(), Failure> {
        self.instance.report(State::Running, None);
        loop {
            let command = self.instance.command();
            if command.is_stop() {
                return self.revoke(self.host.member.held(), false).await;
            }
            if self.is_paused == (command == Command::STARTED) {
                self.toggle_pause().await?;
            }
            let wait = match self.is_paused {
                true => TICK,
                false => self.next_commit().min(self.next_tick).saturating_duration_since(Instant::now()),
            };
            let arrival = tokio::select! {
                biased;
                arrival = self.host.member.poll(wait) => arrival?,
                _ = self.instance.until(|next| next != command) => continue,
            };
            match arrival {
                Arrival::Records(records) if self.is_paused && records.is_empty() => {}
                Arrival::Records(records) => self.deliver(records).await?,
                Arrival::Assigned(partitions) => self.assign(partitions).await?,
                Arrival::Revoked { partitions, are_lost } => self.revoke(partitions, are_lost).await?,
            }
            if !self.is_paused && Instant::now() >= self.next_commit() {
                self.commit().await?;
            }
        }
    }

    fn next_commit(&self) -> Instant {
        self.committed_at + self.instance.commit_interval(self.commit_interval)
    }

    /// A paused task stays in its group.
    async fn toggle_pause(&mut self) -> Result<(), Failure> {
        self.is_paused = !self.is_paused;
        self.host.member.set_paused(self.is_paused).await;
        if self.is_paused {
            self.commit().await?;
        }
        self.instance.report(if self.is_paused { State::Paused } else { State::Running }, None);
        Ok(())
    }

    async fn assign(&mut self, partitions: Vec<TopicPartition>) -> Result<(), Failure> {
        let member = &self.host.member;
        let mut offsets = member.load_committed(&partitions).await?;
        self.task.assigned(&partitions, &mut offsets).await?;
        member.hold(partitions, &offsets).await;
        member.set_paused(self.is_paused).await;
        self.instance.counters.partitions.set(member.held().len() as u64);
        Ok(())
    }

    async fn revoke(&mut self, partitions: Vec<TopicPartition>, are_lost: bool) -> Result<(), Failure> {
        if !are_lost {
            self.commit().await?;
        }
        self.host.member.release(&partitions).await;
        self.instance.counters.partitions.set(self.host.member.held().len() as u64);
        if partitions.is_empty() { Ok(()) } else { self.task.revoked(&partitions).await }
    }

    /// The records before one that stops the task are written and committed, so that the group's offset is that of this record.
    async fn deliver(&mut self, consumed: Vec<ConsumedRecord>) -> Result<(), Failure> {
        // Otherwise a restart would apply `auto.offset.reset` again, and skip what has arrived since.
        let starts = self.host.member.unanchored_starts(&consumed).await;
        if !self.store(&starts).await? {
            self.host.member.unread(consumed.into_iter().map(|it| (it.partition, it.offset)).collect()).await;
            return Ok(());
        }
        self.note(&consumed);
        // Lets the consumer send its next request.
        tokio::task::yield_now().await;
        let mut records = Vec::with_capacity(consumed.len());
        let mut rest = consumed.into_iter().map(origin_of);
        while let Some(origin) = rest.next() {
            match self.convert(&origin).await {
                Ok(record) => records.extend(record.map(|record| SinkRecord { record, origin })),
                Err(fault) => {
                    let Err(failure) = Box::pin(self.host.skip(&origin, &fault)).await else { continue };
                    let unread = std::iter::once(origin).chain(rest).map(|it| (it.partition, it.offset));
                    self.host.member.unread(unread.collect()).await;
                    return self.end_before(records, failure).await;
                }
            }
        }
        if records.is_empty() && Instant::now() < self.next_tick { Ok(()) } else { self.put(records).await }
    }

    /// Writes and commits the last records of the attempt, and returns `failure`.
    async fn end_before(&mut self, records: Vec<SinkRecord>, failure: Failure) -> Result<(), Failure> {
        self.put(records).await?;
        // After a transient failure, the next attempt gets the records that the sink still keeps.
        if failure.kind != FailureKind::Transient {
            self.host.member.check_not_expelled()?;
            self.task.drain().await?;
        }
        self.commit().await?;
        Err(failure)
    }

    fn note(&self, consumed: &[ConsumedRecord]) {
        self.instance.counters.received.add(consumed.len());
        if self.tracks_topics {
            let runs = consumed.chunk_by(|a, b| a.partition.topic == b.partition.topic);
            runs.for_each(|run| self.instance.report_topic(&run[0].partition.topic));
        }
    }

    /// `None` if a transform drops the record.
    async fn convert(&mut self, origin: &Origin) -> Result<Option<Record>, Fault> {
        let stages = &mut self.stages;
        let policy = &self.host.policy;
        let topic = &origin.partition.topic;
        let mut record = Record {
            topic: topic.clone(),
            partition: Some(origin.partition.partition),
            timestamp_ms: origin.timestamp_ms,
            key: stages.key.decode(topic, origin.key.as_ref(), policy).await?,
            value: stages.value.decode(topic, origin.value.as_ref(), policy).await?,
            headers: Vec::with_capacity(origin.headers.len()),
        };
        for (key, value) in &origin.headers {
            let value = stages.header.decode(topic, value.as_ref(), policy).await?;
            record.headers.push(Header { key: Arc::from(String::from_utf8_lossy(key)), value });
        }
        Ok((stages.transforms.apply(&mut record, Some(origin))? == Verdict::Keep).then_some(record))
    }

    async fn put(&mut self, records: Vec<SinkRecord>) -> Result<(), Failure> {
        // A sink that stores offsets with its data must not get past a record whose dead letter may still be lost.
        self.host.settle().await?;
        self.host.member.check_not_expelled()?;
        let count = records.len();
        self.task.put(records).await?;
        self.instance.counters.sent.add(count);
        self.next_tick = Instant::now() + TICK;
        self.host.check()
    }

    /// If only the group's coordinator fails, the next commit repeats it.
    async fn commit(&mut self) -> Result<(), Failure> {
        self.instance.check_not_abandoned()?;
        let (positions, lag_max) = self.host.member.positions().await;
        self.instance.counters.lag_max.set(lag_max.unsigned_abs());
        if !positions.is_empty() {
            self.host.member.check_not_expelled()?;
            let mut flushed = positions.clone();
            self.task.flush(&mut flushed).await?;
            self.host.settle().await?;
            let offsets = select(&positions, &self.host.member.committed.borrow(), flushed);
            self.store(&offsets).await?;
        }
        self.committed_at = Instant::now();
        Ok(())
    }

    /// Returns false after a transient failure, which it logs.
    async fn store(&self, offsets: &SinkOffsets) -> Result<bool, Failure> {
        if offsets.is_empty() {
            return Ok(true);
        }
        self.instance.check_not_abandoned()?;
        match self.host.store(offsets, self.commit_timeout).await {
            Err(failure) if failure.kind == FailureKind::Transient => {
                self.instance.warn(&failure.message);
                Ok(false)
            }
            stored => stored.map(|()| true),
        }
    }
}

fn origin_of(record: ConsumedRecord) -> Origin {
    let ConsumedRecord { partition, offset, timestamp_ms, key, value, headers, .. } = record;
    Origin {
        partition,
        offset,
        timestamp_ms: (timestamp_ms >= 0).then_some(timestamp_ms),
        key,
        value,
        headers,
    }
}
