//! Starts and stops the jobs that the roster names, and writes their statuses.

use std::convert::Infallible;
use std::sync::Arc;

use klamm_client_core::runtime::now_ms;
use klamm_connect_runtime::{Event, State, TaskId, TaskStart};
use tokio::sync::mpsc::{UnboundedReceiver, UnboundedSender};
use tokio::task::JoinSet;

use super::fencing::{Question, TaskHooks};
use super::roster::Action;
use super::shared::{Herder, VERSION};
use crate::configs::ConfigRecord;
use crate::group::Leader;
use crate::job::Job;
use crate::settings::TRACKS_TOPICS;
use crate::statuses::{Status, StatusRecord};

/// Maximum length of an error in a status, so that the broker accepts the record.
const TRACE_CHARS_MAX: usize = 16 << 10;

impl Herder {
    pub(super) async fn supervise(
        &self,
        mut events: UnboundedReceiver<Event>,
        questions: UnboundedSender<Question>,
    ) -> Infallible {
        let mut changes = self.changes.subscribe();
        let mut stops = JoinSet::new();
        loop {
            self.obey_requests();
            self.step(&mut stops, &questions);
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
                self.end(job);
            }
        }
    }

    fn obey_requests(&self) {
        for request in self.configs.take_requests() {
            match request {
                ConfigRecord::Restart(connector, restart) => {
                    self.roster.borrow_mut().restart(&connector, restart)
                }
                ConfigRecord::LoggerLevel(name, level) => {
                    drop(self.log_levels.set(&name, &level.to_ascii_uppercase()))
                }
                _ => {}
            }
        }
    }

    fn step(&self, stops: &mut JoinSet<Job>, questions: &UnboundedSender<Question>) {
        let configs = self.configs.state();
        let mut membership = self.membership.borrow_mut();
        let has_other_jobs = self.is_standalone() && membership.own_all(&configs);
        if !self.is_standalone() {
            self.worker.set_lease(membership.session_left(self.now()));
        }
        let assignment = membership.assignment.as_ref().filter(|_| !self.is_stopping.get());
        let actions = self.roster.borrow_mut().step(&configs, assignment);
        if has_other_jobs || !actions.is_empty() {
            self.changes.notify();
        }
        for action in actions {
            match action {
                Action::SetTarget(connector, target) => self.worker.set_target(&connector, target),
                Action::Stop(job) => {
                    let stop = task_id(&job).map_or_else(
                        || self.worker.stop_connector(&job.connector),
                        |id| self.worker.stop_task(&id),
                    );
                    stops.spawn_local(async move {
                        stop.await;
                        job
                    });
                }
                Action::Start(job) => {
                    let connector = &configs.connectors[&job.connector];
                    let target = configs.target(&job.connector);
                    let connector_config = connector.config.clone();
                    let Some(id) = task_id(&job) else {
                        self.worker.start_connector(&job.connector, connector_config, target);
                        continue;
                    };
                    let task_config = connector.tasks[id.task as usize].clone();
                    let task_count = connector.tasks.len();
                    let hooks = Arc::new(TaskHooks {
                        job,
                        version: connector.tasks_version,
                        questions: questions.clone(),
                    });
                    self.worker.start_task(TaskStart {
                        id,
                        connector_config,
                        task_config,
                        task_count,
                        target,
                        hooks: Some(hooks),
                    });
                }
            }
        }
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
            Event::TopicUsed { id, topic } => {
                let is_known = self
                    .statuses
                    .state()
                    .topics
                    .get(&id.connector)
                    .is_some_and(|topics| topics.contains(&topic));
                if !is_known && self.settings.flag(&TRACKS_TOPICS) {
                    self.statuses.put(StatusRecord::Topic {
                        connector: id.connector,
                        topic,
                        found: Some((id.task, now_ms())),
                    });
                }
            }
        }
    }

    /// The last status of a job is written when its stop has completed.
    fn note_state(&self, job: Job, state: State, trace: Option<String>) {
        let mut roster = self.roster.borrow_mut();
        if let Some(run) = roster.runs.get_mut(&job).filter(|_| state != State::Unassigned) {
            let trace = trace.map(|trace| trace.chars().take(TRACE_CHARS_MAX).collect());
            run.reported = Some((state, trace.clone()));
            self.report(job, state, trace);
        }
    }

    fn end(&self, job: Job) {
        let must_restart = self.roster.borrow_mut().remove(&job).is_some_and(|run| run.must_restart);
        self.changes.notify();
        if self.configs.state().version_of(&job).is_some() {
            let restarts = must_restart && !self.is_stopping.get() && self.membership.borrow().owns(&job);
            return self.report(job, if restarts { State::Restarting } else { State::Unassigned }, None);
        }
        if !self.configs.state().connectors.contains_key(&job.connector) {
            self.reset_topics(&job.connector);
        }
        self.statuses.put(StatusRecord::Job(job, None));
    }

    fn report(&self, job: Job, state: State, trace: Option<String>) {
        let worker_id = self.worker_id.clone();
        let generation = self.membership.borrow().generation;
        let status = Status { state, trace, worker_id, generation, version: Some(VERSION.to_owned()) };
        // The owner is right in any generation, since these begin again when a group has expired.
        if self.membership.borrow().owns(&job) || self.statuses.state().may_write(&job, &status) {
            self.statuses.put(StatusRecord::Job(job, Some(status)));
        }
    }

    /// Writes the status of a job again if a late record has replaced or removed it.
    fn repair_statuses(&self) {
        let news = self.statuses.take_news();
        let generation = self.membership.borrow().generation;
        news.resets.iter().for_each(|connector| self.worker.forget_topics(connector));
        for job in news.jobs {
            let is_late =
                |stored: &Status| stored.worker_id != self.worker_id && stored.generation < generation;
            let is_wrong = self.statuses.state().jobs.get(&job).is_none_or(is_late);
            let reported = self
                .roster
                .borrow()
                .runs
                .get(&job)
                .filter(|run| is_wrong && !run.is_stopping)
                .and_then(|run| run.reported.clone());
            if let Some((state, trace)) = reported {
                self.report(job, state, trace);
            }
        }
    }

    /// As the leader, removes the statuses and topics of jobs that do not exist.
    fn remove_statuses(&self) {
        if self.leader() != Leader::Local || !self.is_stable() {
            return;
        }
        let configs = self.configs.state();
        let statuses = self.statuses.state();
        let jobs = statuses.jobs.keys().filter(|job| configs.version_of(job).is_none());
        let connectors = statuses.topics.keys().filter(|name| !configs.connectors.contains_key(*name));
        let records = jobs.map(|job| StatusRecord::Job(job.clone(), None));
        let records: Vec<_> =
            records.chain(connectors.flat_map(|name| statuses.forget_topics(name))).collect();
        drop((configs, statuses));
        records.into_iter().for_each(|record| self.statuses.put(record));
    }

    /// Forgets which topics a connector has used.
    pub fn reset_topics(&self, connector: &str) {
        let records = self.statuses.state().forget_topics(connector);
        records.into_iter().for_each(|record| self.statuses.put(record));
    }
}

fn task_id(job: &Job) -> Option<TaskId> {
    job.task.map(|task| TaskId { connector: job.connector.clone(), task })
}
