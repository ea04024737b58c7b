//! Starts and stops the jobs that the roster names, and writes their statuses.

use std::convert::Infallible;
use std::sync::Arc;

use klamm_client_core::runtime::now_ms;
use klamm_connect_runtime::{Event, State, TaskId, TaskStart};
use tokio::sync::mpsc::{UnboundedReceiver, UnboundedSender};
use tokio::task::JoinSet;

use super::fencing::{TaskHooks, TaskRequest};
use super::roster::Action;
use super::shared::{Herder, VERSION};
use crate::configs::{ConfigRecord, ConfigState};
use crate::group::Leader;
use crate::job::Job;
use crate::settings::TRACKS_TOPICS;
use crate::statuses::{Discovery, Status, StatusRecord};

/// Maximum length of an error in a status, so that the broker accepts the record.
const TRACE_CHARS_MAX: usize = 16 << 10;

impl Herder {
    /// Runs one round after each event of a job, each completed stop, and each change of the worker's state.
    pub(super) async fn supervise(
        &self,
        mut events: UnboundedReceiver<Event>,
        task_requests: UnboundedSender<TaskRequest>,
    ) -> Infallible {
        let mut changes = self.changes.subscribe();
        let mut stops = JoinSet::new();
        loop {
            self.obey_requests();
            self.step(&mut stops, &task_requests);
            self.repair_statuses();
            self.remove_statuses();
            let stopped = tokio::select! {
                Some(event) = events.recv() => { self.receive(event); None }
                Some(stopped) = stops.join_next() => stopped.ok(),
                _ = changes.changed() => None,
            };
            // The events of a job that has stopped must not be taken for those of its successor.
            while let Ok(event) = events.try_recv() {
                self.receive(event);
            }
            if let Some(job) = stopped {
                self.finish_stop(job);
            }
        }
    }

    /// Acts on the restarts and logger levels that have arrived in the config topic.
    fn obey_requests(&self) {
        for request in self.configs.take_requests() {
            match request {
                ConfigRecord::Restart(connector, restart) => {
                    self.roster.borrow_mut().restart(&connector, restart)
                }
                ConfigRecord::LoggerLevel(name, level) => {
                    self.log_levels.set(&name, &level.to_ascii_uppercase());
                }
                _ => {}
            }
        }
    }

    /// Carries out the roster's actions. Each stop is added to `stops`, which returns its job when it has
    /// completed.
    fn step(&self, stops: &mut JoinSet<Job>, task_requests: &UnboundedSender<TaskRequest>) {
        let configs = self.configs.state();
        let mut membership = self.membership.borrow_mut();
        let has_other_jobs = if self.is_standalone() {
            membership.own_all(&configs)
        } else {
            self.worker.set_lease(membership.session_left(self.now()));
            false
        };
        // Without an assignment, the roster stops all jobs.
        let assignment = if self.is_stopping.get() { None } else { membership.assignment.as_ref() };
        let actions = self.roster.borrow_mut().step(&configs, assignment);
        if has_other_jobs || !actions.is_empty() {
            self.changes.notify();
        }
        for action in actions {
            match action {
                Action::SetTarget(connector, target) => self.worker.set_target(&connector, target),
                Action::Stop(job) => {
                    let stop = match task_id(&job) {
                        Some(id) => self.worker.stop_task(&id),
                        None => self.worker.stop_connector(&job.connector),
                    };
                    stops.spawn_local(async move {
                        stop.await;
                        job
                    });
                }
                Action::Start(job) => self.start_job(job, &configs, task_requests),
            }
        }
    }

    /// The job must exist in `configs`.
    fn start_job(&self, job: Job, configs: &ConfigState, task_requests: &UnboundedSender<TaskRequest>) {
        let connector = &configs.connectors[&job.connector];
        let target = configs.target(&job.connector);
        let connector_config = connector.config.clone();
        let Some(id) = task_id(&job) else {
            self.worker.start_connector(&job.connector, connector_config, target);
            return;
        };
        let task_config = connector.tasks[id.task as usize].clone();
        let task_count = connector.tasks.len();
        let hooks =
            Arc::new(TaskHooks { job, version: connector.tasks_version, requests: task_requests.clone() });
        self.worker.start_task(TaskStart {
            id,
            connector_config,
            task_config,
            task_count,
            target,
            hooks: Some(hooks),
        });
    }

    fn receive(&self, event: Event) {
        match event {
            Event::Connector { name, state, trace } => self.note_state(Job::connector(&name), state, trace),
            Event::Task { id, state, trace } => {
                self.note_state(Job::task(&id.connector, id.task), state, trace)
            }
            Event::TaskConfigs { connector, configs } => {
                if let Some(run) = self.roster.borrow_mut().runs.get_mut(&Job::connector(&connector)) {
                    run.plan = Some(configs);
                }
                self.changes.notify();
            }
            Event::Warnings { connector, task, warnings } => {
                self.note_warnings(Job { connector, task }, warnings)
            }
            Event::TopicUsed { id, topic } => self.note_topic(id, topic),
        }
    }

    fn note_topic(&self, id: TaskId, topic: String) {
        let is_known =
            self.statuses.state().topics.get(&id.connector).is_some_and(|topics| topics.contains(&topic));
        if !is_known && self.settings.flag(&TRACKS_TOPICS) {
            let found = Some(Discovery { task: id.task, time_ms: now_ms() });
            self.statuses.put(StatusRecord::Topic { connector: id.connector, topic, found });
        }
    }

    fn note_state(&self, job: Job, state: State, trace: Option<String>) {
        // `finish_stop` writes the last status of a job, when its stop has completed.
        if state == State::Unassigned {
            return;
        }
        let mut roster = self.roster.borrow_mut();
        let Some(run) = roster.runs.get_mut(&job) else { return };
        let trace: Option<String> = trace.map(|trace| trace.chars().take(TRACE_CHARS_MAX).collect());
        run.reported = Some((state, trace.clone()));
        drop(roster);
        self.report(job, state, trace);
    }

    fn note_warnings(&self, job: Job, warnings: Vec<String>) {
        match self.roster.borrow_mut().runs.get_mut(&job) {
            Some(run) if run.warnings != warnings => run.warnings = warnings,
            _ => return,
        }
        if let Some((state, trace)) = self.last_report(&job) {
            self.report(job, state, trace);
        }
    }

    /// Writes the last status of a job that has stopped, or removes its status if the job no longer exists.
    fn finish_stop(&self, job: Job) {
        let run = self.roster.borrow_mut().remove(&job);
        let must_restart = run.is_some_and(|run| run.must_restart);
        self.changes.notify();
        let still_exists = self.configs.state().version_of(&job).is_some();
        if still_exists {
            let restarts_here =
                must_restart && !self.is_stopping.get() && self.membership.borrow().owns(&job);
            let state = if restarts_here { State::Restarting } else { State::Unassigned };
            self.report(job, state, None);
            return;
        }
        if !self.configs.state().connectors.contains_key(&job.connector) {
            self.reset_topics(&job.connector);
        }
        self.statuses.put(StatusRecord::Job(job, None));
    }

    fn report(&self, job: Job, state: State, trace: Option<String>) {
        let worker_id = self.worker_id.clone();
        let generation = self.membership.borrow().generation;
        let warnings =
            self.roster.borrow().runs.get(&job).map(|run| run.warnings.clone()).unwrap_or_default();
        let status =
            Status { state, trace, worker_id, generation, version: Some(VERSION.to_owned()), warnings };
        // The owner may write even if the stored status has a later generation, because generations begin
        // again when a group has expired.
        if self.membership.borrow().owns(&job) || self.statuses.state().may_write(&job, &status) {
            self.statuses.put(StatusRecord::Job(job, Some(status)));
        }
    }

    /// Writes the status of a job again if a late record has replaced or removed it.
    fn repair_statuses(&self) {
        let updates = self.statuses.take_updates();
        let generation = self.membership.borrow().generation;
        for connector in &updates.topic_resets {
            self.worker.forget_topics(connector);
        }
        for job in updates.jobs {
            let is_from_former_owner =
                |stored: &Status| stored.worker_id != self.worker_id && stored.generation < generation;
            let is_wrong = self.statuses.state().jobs.get(&job).is_none_or(is_from_former_owner);
            if is_wrong && let Some((state, trace)) = self.last_report(&job) {
                self.report(job, state, trace);
            }
        }
    }

    /// The last state and error of a job that runs on this worker and is not stopping.
    fn last_report(&self, job: &Job) -> Option<(State, Option<String>)> {
        let roster = self.roster.borrow();
        let run = roster.runs.get(job)?;
        if run.is_stopping { None } else { run.reported.clone() }
    }

    /// As the leader, removes the statuses and topics of jobs that do not exist.
    fn remove_statuses(&self) {
        if self.leader() != Leader::Local || !self.is_stable() {
            return;
        }
        // The records are collected first, because in standalone mode `put` locks the statuses too.
        for record in self.obsolete_status_tombstones() {
            self.statuses.put(record);
        }
    }

    fn obsolete_status_tombstones(&self) -> Vec<StatusRecord> {
        let configs = self.configs.state();
        let statuses = self.statuses.state();
        let mut records = Vec::new();
        for job in statuses.jobs.keys() {
            if configs.version_of(job).is_none() {
                records.push(StatusRecord::Job(job.clone(), None));
            }
        }
        for connector in statuses.topics.keys() {
            if !configs.connectors.contains_key(connector) {
                records.extend(statuses.forget_topics(connector));
            }
        }
        records
    }

    /// Forgets which topics a connector has used.
    pub fn reset_topics(&self, connector: &str) {
        let records = self.statuses.state().forget_topics(connector);
        for record in records {
            self.statuses.put(record);
        }
    }
}

fn task_id(job: &Job) -> Option<TaskId> {
    job.task.map(|task| TaskId { connector: job.connector.clone(), task })
}
