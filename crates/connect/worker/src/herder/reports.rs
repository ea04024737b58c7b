//! Writes the statuses, warnings, progress and topics of jobs, and removes obsolete ones.

use klamm_client_core::runtime::now_ms;
use klamm_connect_runtime::{State, TaskId};
use tokio::time::Instant;

use super::shared::{Herder, VERSION};
use crate::group::Leader;
use crate::job::Job;
use crate::settings::TRACKS_TOPICS;
use crate::statuses::{Discovery, Status, StatusRecord};

/// Maximum length of an error in a status, so that the broker accepts the record.
const TRACE_CHARS_MAX: usize = 16 << 10;

impl Herder {
    pub(super) fn note_topic(&self, id: TaskId, topic: String) {
        let is_known =
            self.statuses.state().topics.get(&id.connector).is_some_and(|topics| topics.contains(&topic));
        if !is_known && self.settings.flag(&TRACKS_TOPICS) {
            let found = Some(Discovery { task: id.task, time_ms: now_ms() });
            self.statuses.put(StatusRecord::Topic { connector: id.connector, topic, found });
        }
    }

    pub(super) fn note_state(&self, job: Job, state: State, trace: Option<String>) {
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

    pub(super) fn note_warnings(&self, job: Job, warnings: Vec<String>) {
        match self.roster.borrow_mut().runs.get_mut(&job) {
            Some(run) if run.warnings != warnings => run.warnings = warnings,
            _ => return,
        }
        self.report_again(job);
    }

    pub(super) fn note_progress(&self, job: &Job, lines: Vec<String>) {
        if let Some(run) = self.roster.borrow_mut().runs.get_mut(job) {
            run.progress.set(lines, Instant::now());
        }
    }

    /// Writes the statuses whose progress is due. Returns when the next one is.
    pub(super) fn report_progress(&self) -> Option<Instant> {
        let now = Instant::now();
        let mut due = Vec::new();
        for (job, run) in &mut self.roster.borrow_mut().runs {
            if run.progress.take_due(now) {
                due.push(job.clone());
            }
        }
        for job in due {
            self.report_again(job);
        }
        self.roster.borrow().runs.values().filter_map(|run| run.progress.due_at()).min()
    }

    /// Writes the last status of a job that has stopped, or removes its status if the job no longer exists.
    pub(super) fn finish_stop(&self, job: Job) {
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
        let (warnings, progress) = match self.roster.borrow_mut().runs.get_mut(&job) {
            Some(run) => (run.warnings.clone(), run.progress.for_status()),
            None => Default::default(),
        };
        let version = Some(VERSION.to_owned());
        let status = Status { state, trace, worker_id, generation, version, warnings, progress };
        // The owner may write even if the stored status has a later generation, because generations begin
        // again when a group has expired.
        if self.membership.borrow().owns(&job) || self.statuses.state().may_write(&job, &status) {
            self.statuses.put(StatusRecord::Job(job, Some(status)));
        }
    }

    /// Writes the status of a job again if a late record has replaced or removed it.
    pub(super) fn repair_statuses(&self) {
        let updates = self.statuses.take_updates();
        let generation = self.membership.borrow().generation;
        for connector in &updates.topic_resets {
            self.worker.forget_topics(connector);
        }
        for job in updates.jobs {
            let is_from_former_owner =
                |stored: &Status| stored.worker_id != self.worker_id && stored.generation < generation;
            let is_wrong = self.statuses.state().jobs.get(&job).is_none_or(is_from_former_owner);
            if is_wrong {
                self.report_again(job);
            }
        }
    }

    fn report_again(&self, job: Job) {
        if let Some((state, trace)) = self.last_report(&job) {
            self.report(job, state, trace);
        }
    }

    /// The last state and error of a job that runs on this worker and is not stopping.
    fn last_report(&self, job: &Job) -> Option<(State, Option<String>)> {
        let roster = self.roster.borrow();
        let run = roster.runs.get(job)?;
        if run.is_stopping { None } else { run.reported.clone() }
    }

    /// As the leader, removes the statuses and topics of jobs that do not exist.
    pub(super) fn remove_statuses(&self) {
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
