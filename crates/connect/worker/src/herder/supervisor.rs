//! Starts and stops the jobs that the roster names, and receives their events.

use std::convert::Infallible;
use std::sync::Arc;

use klamm_connect_runtime::{Event, TaskId, TaskStart};
use tokio::sync::mpsc::{UnboundedReceiver, UnboundedSender};
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep_until};

use super::fencing::{TaskHooks, TaskRequest};
use super::roster::Action;
use super::shared::Herder;
use crate::configs::{ConfigRecord, ConfigState};
use crate::job::Job;

impl Herder {
    /// Runs one round after each event of a job, each completed stop, each change of the worker's state, and when
    /// the progress of a job is due.
    pub(super) async fn supervise(
        &self,
        mut events: UnboundedReceiver<Event>,
        task_requests: UnboundedSender<TaskRequest>,
    ) -> Infallible {
        let mut changes = self.changes.subscribe();
        let mut stops = JoinSet::new();
        let mut sources_version = None;
        loop {
            self.obey_requests();
            let version = Some(self.configs.state().version);
            if sources_version != version {
                sources_version = version;
                self.worker.set_sources(self.sources());
            }
            self.step(&mut stops, &task_requests);
            self.repair_statuses();
            self.remove_statuses();
            let progress_due_at = self.report_progress();
            let stopped = tokio::select! {
                Some(event) = events.recv() => { self.receive(event); None }
                Some(stopped) = stops.join_next() => stopped.ok(),
                _ = changes.changed() => None,
                () = sleep_until(progress_due_at.unwrap_or_else(Instant::now)), if progress_due_at.is_some() => None,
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
            Event::Progress { connector, task, progress } => {
                self.note_progress(&Job { connector, task }, progress)
            }
            Event::TopicUsed { id, topic } => self.note_topic(id, topic),
        }
    }
}

fn task_id(job: &Job) -> Option<TaskId> {
    job.task.map(|task| TaskId { connector: job.connector.clone(), task })
}
