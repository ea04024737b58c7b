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
use tokio::task::LocalSet;
use tokio::time::{Instant, timeout};

use super::commits::select;
use super::host::SinkHost;
use super::member::Arrival;
use crate::config::common::TOPICS;
use crate::config::connector::ConnectorConfig;
use crate::config::worker_table::{FLUSH_INTERVAL, FLUSH_TIMEOUT, GRACEFUL_TIMEOUT};
use crate::errors::policy::Fault;
use crate::errors::stopped::StoppedTopics;
use crate::event::{State, TaskId};
use crate::instance::{Command, Instance, thread};
use crate::setup::Setup;
use crate::stages::Stages;

/// Maximum time between two calls of `put`.
const TICK: Duration = Duration::from_secs(1);

/// Minimum time between two periodic commits. It keeps an idle task from spinning.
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
    /// When `put` is called even if no record has arrived.
    next_tick: Instant,
    is_paused: bool,
    /// The first offsets of the last poll, until the sink has accepted its records.
    unwritten: Vec<(TopicPartition, i64)>,
}

/// Returns without a failure only when the task has to stop.
pub async fn run(
    setup: &Setup,
    config: &ConnectorConfig<'_>,
    id: &TaskId,
    open: Open,
    flushes_cheaply: bool,
) -> Result<(), Failure> {
    let stopped = Rc::new(StoppedTopics::default());
    let has_one_topic = config.settings.list(&TOPICS).len() == 1;
    loop {
        // The local tasks of the plug-in end with its session.
        let result =
            LocalSet::new().run_until(run_session(setup, config, id, open, flushes_cheaply, &stopped)).await;
        thread::set_last_step(None);
        match result {
            Err(failure) if !has_one_topic => stopped.isolate(&setup.instance, failure)?,
            result => return result,
        }
    }
}

async fn run_session(
    setup: &Setup,
    config: &ConnectorConfig<'_>,
    id: &TaskId,
    open: Open,
    flushes_cheaply: bool,
    stopped: &Rc<StoppedTopics>,
) -> Result<(), Failure> {
    let instance = &setup.instance;
    let opening = async {
        let stages = Stages::new(config, &instance.warnings())?;
        let host = Rc::new(SinkHost::open(config, setup, id, stopped).await?);
        // An abandoned task still leaves its group. Otherwise its successors would get its partitions only
        // after the consumer's session has timed out.
        let member = host.member.clone();
        thread::set_last_step(Some(Box::pin(async move { member.leave().await })));
        let commit_interval = commit_interval(config, flushes_cheaply);
        let task = open(&config.settings, &setup.context(config, host.clone())).await?;
        host.member.tracks_gaps.set(task.tracks_gaps());
        Ok::<_, Failure>(Session {
            task,
            instance,
            host,
            stages,
            tracks_topics: setup.tracks_topics(),
            commit_interval,
            commit_timeout: config.worker.duration(&FLUSH_TIMEOUT),
            committed_at: Instant::now(),
            next_tick: Instant::now() + TICK,
            is_paused: false,
            unwritten: Vec::new(),
        })
    };
    let mut session = tokio::select! {
        session = opening => session?,
        _ = instance.until(Command::is_stop) => return Ok(()),
    };
    let worked = tokio::select! {
        biased;
        worked = session.work_and_keep_progress() => worked,
        failure = instance.overdue() => Err(failure),
    };
    instance.halt_if_abandoned().await;
    instance.counters.partitions.set(0);
    let closing = async { tokio::join!(session.task.close(), session.host.member.leave()) };
    if timeout(config.worker.duration(&GRACEFUL_TIMEOUT), closing).await.is_err() {
        instance.warn("it has not closed within task.shutdown.graceful.timeout.ms");
    }
    // A rejection takes precedence: the sink may have replaced that failure, which names the record.
    session.host.check_rejections()?;
    worked
}

fn commit_interval(config: &ConnectorConfig<'_>, flushes_cheaply: bool) -> Duration {
    let interval = if flushes_cheaply {
        config.worker.cheap_commit_interval()
    } else {
        config.worker.duration(&FLUSH_INTERVAL)
    };
    interval.max(COMMIT_INTERVAL_MIN)
}

impl Session<'_> {
    /// After a failure, commits what the sink is known to have written, so that only the last batch is repeated.
    /// A flush could not tell that: the failure may have cost the sink the records that it kept.
    async fn work_and_keep_progress(&mut self) -> Result<(), Failure> {
        let worked = self.work().await;
        if worked.is_err()
            && self.task.writes_in_put()
            && let Err(failure) = self.host.commit_before(&self.unwritten, self.commit_timeout).await
        {
            self.instance.warn(&format!("the records since the last commit will be repeated: {failure}"));
        }
        worked
    }

    async fn work(&mut self) -> Result<(), Failure> {
        self.host.member.stopped.report_working(self.instance);
        loop {
            let command = self.instance.command();
            if command.is_stop() {
                return self.commit_and_release(self.host.member.held()).await;
            }
            let should_pause = command != Command::STARTED;
            if self.is_paused != should_pause {
                self.set_paused(should_pause).await?;
            }
            let wait = if self.is_paused {
                TICK
            } else {
                let deadline = self.next_commit().min(self.next_tick);
                deadline.saturating_duration_since(Instant::now())
            };
            let arrival = tokio::select! {
                biased;
                arrival = self.host.member.poll(wait) => arrival?,
                _ = self.instance.until(|next| next != command) => continue,
            };
            match arrival {
                Arrival::Records(records) if self.is_paused && records.is_empty() => {}
                Arrival::Records(records) => {
                    let runs = records.chunk_by(|a, b| a.partition == b.partition);
                    self.unwritten.extend(runs.map(|run| (run[0].partition.clone(), run[0].offset)));
                    self.deliver(records).await?;
                    self.unwritten.clear();
                }
                Arrival::Missed(partitions) => {
                    self.task.missed(&partitions).await?;
                    self.host.member.forget_gaps();
                }
                Arrival::Assigned(partitions) => self.assign(partitions).await?,
                Arrival::Revoked(partitions) => self.commit_and_release(partitions).await?,
                Arrival::Lost(partitions) => self.release(partitions).await?,
            }
            if !self.is_paused && Instant::now() >= self.next_commit() {
                self.commit().await?;
            }
        }
    }

    fn next_commit(&self) -> Instant {
        self.committed_at + self.instance.commit_interval(self.commit_interval)
    }

    /// Pauses or resumes the task. A paused task stays in its group.
    async fn set_paused(&mut self, is_paused: bool) -> Result<(), Failure> {
        self.is_paused = is_paused;
        self.host.member.set_paused(is_paused).await;
        if is_paused {
            self.finish_and_commit().await?;
            self.instance.report(State::Paused, None);
        } else {
            self.host.member.stopped.report_working(self.instance);
        }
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

    async fn commit_and_release(&mut self, partitions: Vec<TopicPartition>) -> Result<(), Failure> {
        self.finish_and_commit().await?;
        self.release(partitions).await
    }

    /// Lets the sink write the records that it keeps, and commits them.
    async fn finish_and_commit(&mut self) -> Result<(), Failure> {
        if !self.host.member.held().is_empty() {
            self.check_may_write().await?;
            self.task.finish().await?;
        }
        self.commit().await
    }

    /// Takes partitions away from the sink.
    async fn release(&mut self, partitions: Vec<TopicPartition>) -> Result<(), Failure> {
        self.host.member.release(&partitions).await;
        self.instance.counters.partitions.set(self.host.member.held().len() as u64);
        if partitions.is_empty() { Ok(()) } else { self.task.revoked(&partitions).await }
    }

    /// Converts and transforms the records of a poll, and passes them to the sink.
    ///
    /// If a record stops the task, those before it are written and committed, so that the group's offset is
    /// that of this record.
    async fn deliver(&mut self, consumed: Vec<ConsumedRecord>) -> Result<(), Failure> {
        // The start of a new partition is committed before the sink gets its records. Otherwise a restart
        // would apply `auto.offset.reset` again, and skip what has arrived since.
        let starts = self.host.member.uncommitted_starts(&consumed).await;
        let are_starts_committed = self.store(&starts).await?;
        if !are_starts_committed {
            let unread = consumed.into_iter().map(|record| (record.partition, record.offset));
            self.host.member.rewind(unread.collect()).await;
            return Ok(());
        }
        self.count_and_report_topics(&consumed);
        // Lets the consumer send its next request.
        tokio::task::yield_now().await;
        let mut records = Vec::with_capacity(consumed.len());
        let mut rest = consumed.into_iter().map(origin_of);
        while let Some(origin) = rest.next() {
            match self.convert(&origin).await {
                Ok(Some(record)) => records.push(SinkRecord { record, origin }),
                Ok(None) => {}
                Err(fault) => {
                    let skipped = Box::pin(self.host.skip(&origin, &fault)).await;
                    if let Err(failure) = skipped {
                        let unread = std::iter::once(origin).chain(rest);
                        let places = unread.map(|origin| (origin.partition, origin.offset));
                        self.host.member.rewind(places.collect()).await;
                        return self.end_before(records, failure).await;
                    }
                }
            }
        }
        let is_put_due = !records.is_empty() || Instant::now() >= self.next_tick;
        if is_put_due { self.put(records).await } else { Ok(()) }
    }

    /// Writes and commits the last records of the attempt, and returns `failure`.
    async fn end_before(&mut self, records: Vec<SinkRecord>, failure: Failure) -> Result<(), Failure> {
        self.put(records).await?;
        // After a transient failure, the next attempt gets the records that the sink still keeps.
        if failure.kind != FailureKind::Transient {
            self.host.member.check_poll_interval()?;
            self.task.drain().await?;
        }
        self.commit().await?;
        Err(failure)
    }

    fn count_and_report_topics(&self, consumed: &[ConsumedRecord]) {
        self.instance.counters.received.add(consumed.len());
        if self.tracks_topics {
            for run in consumed.chunk_by(|a, b| a.partition.topic == b.partition.topic) {
                self.instance.report_topic(&run[0].partition.topic);
            }
        }
    }

    /// Applies the converters and the transforms to a record; `None` if a transform drops it.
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
        match stages.transforms.apply(&mut record, Some(origin))? {
            Verdict::Keep => Ok(Some(record)),
            Verdict::Drop => Ok(None),
        }
    }

    async fn check_may_write(&self) -> Result<(), Failure> {
        // A sink that stores offsets with its data must not get past a record whose dead letter may still be lost.
        self.host.wait_for_dead_letters().await?;
        self.host.member.check_poll_interval()
    }

    async fn put(&mut self, records: Vec<SinkRecord>) -> Result<(), Failure> {
        self.check_may_write().await?;
        let count = records.len();
        self.task.put(records).await?;
        self.instance.counters.sent.add(count);
        self.next_tick = Instant::now() + TICK;
        self.host.check_rejections()
    }

    /// Flushes the sink, and commits the offsets that it confirms. A transient failure of the group's
    /// coordinator does not end the task, because the next commit stores these offsets or later ones.
    async fn commit(&mut self) -> Result<(), Failure> {
        self.instance.check_not_abandoned()?;
        let (positions, lag_max) = self.host.member.positions().await;
        self.instance.counters.lag_max.set(lag_max.unsigned_abs());
        if !positions.is_empty() {
            self.host.member.check_poll_interval()?;
            let mut flushed = positions.clone();
            self.task.flush(&mut flushed).await?;
            self.host.wait_for_dead_letters().await?;
            let offsets = select(&positions, &self.host.member.committed.borrow(), flushed);
            self.store(&offsets).await?;
        }
        self.committed_at = Instant::now();
        Ok(())
    }

    /// Commits offsets to the group. Returns false after a transient failure, which it logs.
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
            Err(failure) => Err(failure),
            Ok(()) => Ok(true),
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
