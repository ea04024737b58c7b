//! One attempt of a source's task, from `open` to `close`.

use std::future::poll_fn;
use std::mem::take;
use std::rc::Rc;
use std::sync::Arc;

use klamm_client_core::producer::{ProduceFault, RecordRef};
use klamm_connect_api::plugin::erased::{Attempt, SourceTask};
use klamm_connect_api::{Batch, Context, Failure, FailureKind, Paused, Settings, SourceOffset};
use tokio::time::timeout;

use super::destinations::Destinations;
use super::encoded::{Encoded, place};
use super::ledger::{Ledger, Run};
use super::output::{Hooks, Output};
use crate::config::connector::ConnectorConfig;
use crate::config::worker_table::{FLUSH_TIMEOUT, GRACEFUL_TIMEOUT};
use crate::errors::kinds::{of_record, unskippable};
use crate::errors::policy::{Fault, Policy, Stage};
use crate::event::{State, TaskId};
use crate::instance::{Command, Instance};
use crate::offsets::connector::ConnectorOffsets;
use crate::offsets::json::{self, Entry};
use crate::setup::Setup;
use crate::stages::Stages;

type Open = for<'a> fn(&'a Settings, &'a Context) -> Attempt<'a, Box<dyn SourceTask>>;

struct Session<'a> {
    config: &'a ConnectorConfig<'a>,
    instance: &'a Instance,
    output: &'a mut Output,
    offsets: Rc<ConnectorOffsets>,
    stages: Stages,
    policy: Policy,
    destinations: Destinations,
    encoded: Encoded,
    ledger: Ledger,
    task: Box<dyn SourceTask>,
}

/// Returns without a failure only when the task has to stop, or wants to be closed during a pause.
pub async fn run(
    setup: &Setup,
    config: &ConnectorConfig<'_>,
    id: &TaskId,
    open: Open,
    hooks: Option<&dyn Hooks>,
    kept: &mut Option<Output>,
) -> Result<(), Failure> {
    let instance = &setup.instance;
    let opening = async {
        let stages = Stages::new(config)?;
        let destinations = Destinations::new(setup, config, id)?;
        let output = Output::prepare(kept, config, id, hooks).await?;
        let offsets = Rc::new(
            ConnectorOffsets::open(config, setup.environment.offsets.clone(), &id.to_string()).await?,
        );
        let task = open(&config.settings, &setup.context(config, offsets.clone())).await?;
        let policy = Policy::new(Arc::clone(instance), &config.settings);
        let (encoded, ledger) = Default::default();
        Ok::<_, Failure>(Session {
            config,
            instance,
            output,
            offsets,
            stages,
            policy,
            destinations,
            encoded,
            ledger,
            task,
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
    let result = session.end(worked).await;
    if timeout(config.worker.duration(&GRACEFUL_TIMEOUT), session.task.close()).await.is_err() {
        instance.warn("it has not closed within task.shutdown.graceful.timeout.ms");
    }
    // The records of a plain producer must not arrive after those of the next attempt.
    kept.take_if(|output| !output.is_transactional());
    result
}

impl Session<'_> {
    async fn work(&mut self) -> Result<(), Failure> {
        self.instance.report(State::Running, None);
        loop {
            let command = self.instance.command();
            if command != Command::STARTED && self.output.may_commit() {
                self.settle_all().await?;
                self.commit().await?;
                if !self.pause().await? {
                    return Ok(());
                }
                self.instance.report(State::Running, None);
            } else if command.is_stop() {
                return Ok(());
            }
            let mut batch = Batch::default();
            self.task.poll(&mut batch).await?;
            self.instance.check_not_abandoned()?;
            if batch.records.is_empty() {
                self.output.producer.free_spare_buffers();
            }
            self.send(&mut batch).await?;
            // The producer runs on this thread, and a source with a backlog may never wait.
            tokio::task::yield_now().await;
            self.settle(self.output.waiting_bytes_max).await?;
            if self.output.is_commit_due(self.instance, batch.ends_transaction) {
                self.commit().await?;
            } else if !self.output.is_transactional() {
                self.deliver_receipts().await?;
            }
        }
    }

    /// Waits for the end of a pause. Returns false if the attempt ends instead.
    async fn pause(&mut self) -> Result<bool, Failure> {
        loop {
            let command = self.instance.command();
            if command == Command::STARTED || command.is_stop() {
                return Ok(!command.is_stop());
            }
            // A new task would repeat the records whose offsets could not be stored yet.
            let is_committed = self.ledger.offsets.is_empty();
            if is_committed && self.task.paused().await? == Paused::Close {
                return Ok(false);
            }
            self.instance.report(State::Paused, None);
            let _ = timeout(Batch::WAIT, self.instance.until(|next| next != command)).await;
            if !is_committed {
                self.commit().await?;
            }
        }
    }

    async fn send(&mut self, batch: &mut Batch) -> Result<(), Failure> {
        self.instance.counters.received.add(batch.records.len());
        self.encoded.fill(batch, &mut self.stages, &self.policy).await?;
        if !self.encoded.records.is_empty() || !batch.offsets.is_empty() {
            self.output.begin()?;
        }
        let headers = self.encoded.headers();
        for placed in self.encoded.records.chunk_by(|a, b| a.topic == b.topic) {
            let topic = placed[0].topic.clone();
            self.destinations.prepare(&topic).await?;
            let records: Vec<RecordRef<'_>> =
                placed.iter().map(|it| self.encoded.record(it, &headers)).collect();
            let sent = self.output.producer.send_all(&topic, &records).await;
            let sent = sent.map_err(|it| {
                unskippable(of_record(&it)).context(format!("cannot write to the topic {topic}"))
            })?;
            let tokens =
                placed.iter().enumerate().filter_map(|(index, it)| Some((index, it.token?))).collect();
            let bytes = placed.iter().map(|placed| placed.size).sum();
            self.ledger.push_records(Run {
                topic,
                count: placed.len(),
                bytes,
                tokens,
                results: sent.results(),
            });
        }
        let with_key = |offset: SourceOffset| Ok((json::key(self.config.name(), &offset.partition)?, offset));
        let offsets = batch.offsets.drain(..).map(with_key).collect::<Result<_, Failure>>()?;
        self.ledger.push_offsets(offsets);
        Ok(())
    }

    /// Takes the acknowledgements, and waits while more than `bytes_max` lack theirs.
    async fn settle(&mut self, bytes_max: usize) -> Result<(), Failure> {
        let judge = |topic: &str, fault: &ProduceFault| {
            let failure =
                if self.output.is_transactional() { unskippable(of_record(fault)) } else { of_record(fault) };
            let content = || "its content is no longer known".to_owned();
            self.policy.judge(&Fault { stage: Stage::PRODUCE, failure }, &|| place(topic, &[]), &content)
        };
        poll_fn(|context| {
            let polled = self.ledger.poll(context, bytes_max, &judge);
            self.instance.counters.sent.add(take(&mut self.ledger.written));
            self.instance.counters.active.set(self.ledger.active as u64);
            polled
        })
        .await
    }

    async fn settle_all(&mut self) -> Result<(), Failure> {
        self.output.producer.flush().await;
        self.settle(0).await
    }

    async fn deliver_receipts(&mut self) -> Result<(), Failure> {
        let receipts = take(&mut self.ledger.receipts);
        if receipts.is_empty() { Ok(()) } else { self.task.delivered(&receipts).await }
    }

    async fn commit(&mut self) -> Result<(), Failure> {
        if self.output.is_in_transaction() {
            self.settle_all().await?;
            let entries = self.entries()?;
            self.output.commit(&self.offsets, entries).await?;
            self.instance.counters.commits.add(1);
        }
        self.deliver_receipts().await?;
        if !self.output.is_transactional() && !self.store_offsets().await? {
            return Ok(());
        }
        let committed: Vec<SourceOffset> = take(&mut self.ledger.offsets).into_values().collect();
        if committed.is_empty() { Ok(()) } else { self.task.committed(&committed).await }
    }

    fn entries(&self) -> Result<Vec<Entry>, Failure> {
        self.instance.check_not_abandoned()?;
        let offsets = self.ledger.offsets.iter();
        offsets.map(|(key, it)| Ok((key.clone(), it.offset.as_ref().map(json::value).transpose()?))).collect()
    }

    /// Without transactions. Returns false if the next commit has to repeat it.
    async fn store_offsets(&mut self) -> Result<bool, Failure> {
        let entries = self.entries()?;
        let counters = &self.instance.counters;
        let has_offsets = !entries.is_empty();
        let written = timeout(self.config.worker.duration(&FLUSH_TIMEOUT), self.offsets.write(entries)).await;
        self.output.note_commit();
        match written.unwrap_or_else(|_| Err(Failure::transient("offset.flush.timeout.ms is over"))) {
            Ok(()) => counters.commits.add(usize::from(has_offsets)),
            Err(failure) if failure.kind == FailureKind::Transient => {
                counters.failed_commits.add(1);
                self.instance.warn(&format!("cannot commit offsets: {failure}"));
                return Ok(false);
            }
            Err(failure) => return Err(failure),
        }
        Ok(true)
    }

    /// Aborts the open transaction, or stores what was acknowledged before a failure. The source is not called any more.
    async fn end(&mut self, worked: Result<(), Failure>) -> Result<(), Failure> {
        let instance = self.instance;
        let limit = self.config.worker.duration(&FLUSH_TIMEOUT);
        if self.output.is_transactional() {
            // If it is not complete, the next attempt waits for it.
            let aborted = timeout(limit, self.output.abort()).await;
            let is_final = worked.as_ref().is_err_and(|failure| failure.kind != FailureKind::Transient);
            return match aborted {
                Ok(Err(failure)) if failure.kind == FailureKind::Fatal && !is_final => Err(failure),
                _ => worked,
            };
        }
        if worked.is_err() {
            tokio::select! {
                biased;
                _ = timeout(limit, self.settle(0)) => {}
                _ = instance.overdue() => {}
            }
            if let Err(failure) = self.store_offsets().await {
                instance.warn(&format!("cannot commit offsets: {failure}"));
            }
        }
        instance.counters.active.set(0);
        worked
    }
}
