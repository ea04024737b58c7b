//! The jobs that run on this worker, and which of them start and stop.
//!
//! | Job | Condition | Action |
//! |---|---|---|
//! | running | revoked, lost, deleted, configured again, or to be restarted | stop |
//! | running | another target state | set it |
//! | stopping | | none until [`Roster::remove`] |
//! | absent connector | assigned, and the config topic is read as far as the leader has | start |
//! | absent task | also: the leader has seen its configuration, and the connector's earlier tasks here have stopped | start |

use std::collections::BTreeMap;

use klamm_connect_api::Properties;
use klamm_connect_runtime::{State, Target};

use super::progress::Progress;
use crate::configs::{ConfigState, Restart, Version};
use crate::group::Assignment;
use crate::job::Job;

#[derive(Debug, PartialEq, Eq)]
pub enum Action {
    Start(Job),
    Stop(Job),
    /// Applies to a connector and all of its tasks.
    SetTarget(String, Target),
}

/// A job between its start and the end of its stop.
#[derive(Default)]
pub struct RunningJob {
    /// The version of the configuration with which it was started.
    pub version: Version,
    pub must_restart: bool,
    pub is_stopping: bool,
    /// Its last state and error.
    pub reported: Option<(State, Option<String>)>,
    pub warnings: Vec<String>,
    pub progress: Progress,
    /// For a connector: the tasks that it wants.
    pub plan: Option<Vec<Properties>>,
    target: Target,
}

impl RunningJob {
    fn may_go_on(&self, job: &Job, configs: &ConfigState, assignment: Option<&Assignment>) -> bool {
        let is_assigned = assignment.is_some_and(|assignment| assignment.assigned.contains(job));
        is_assigned
            && !self.must_restart
            && !self.is_stopping
            && configs.version_of(job) == Some(self.version)
    }
}

#[derive(Default)]
pub struct Roster {
    pub runs: BTreeMap<Job, RunningJob>,
}

impl Roster {
    /// Compares the running jobs with the config topic and the assignment. The caller must carry out the
    /// actions, because the roster counts them as begun.
    pub fn step(&mut self, configs: &ConfigState, assignment: Option<&Assignment>) -> Vec<Action> {
        let mut actions = self.stop_or_update(configs, assignment);
        let Some(assignment) = assignment else { return actions };
        if configs.version < assignment.config_version {
            return actions;
        }
        for job in &assignment.assigned {
            let Some(version) = configs.version_of(job) else { continue };
            if self.may_start(job, version, assignment) {
                let target = configs.target(&job.connector);
                self.runs.insert(job.clone(), RunningJob { version, target, ..RunningJob::default() });
                actions.push(Action::Start(job.clone()));
            }
        }
        actions
    }

    /// The actions for the jobs that are running.
    fn stop_or_update(&mut self, configs: &ConfigState, assignment: Option<&Assignment>) -> Vec<Action> {
        let mut actions = Vec::new();
        for (job, run) in &mut self.runs {
            if run.is_stopping {
                continue;
            }
            let target = configs.target(&job.connector);
            if !run.may_go_on(job, configs, assignment) {
                run.is_stopping = true;
                actions.push(Action::Stop(job.clone()));
            } else if run.target != target {
                // The plan stays: a connector that misses a short stop does not report it again.
                run.target = target;
                let action = Action::SetTarget(job.connector.clone(), target);
                if !actions.contains(&action) {
                    actions.push(action);
                }
            }
        }
        actions
    }

    /// Whether an assigned job, whose configuration has this version, may start now.
    fn may_start(&self, job: &Job, version: Version, assignment: &Assignment) -> bool {
        if self.runs.contains_key(job) {
            return false;
        }
        if job.task.is_none() {
            return true;
        }
        // Tasks that the leader has not seen need another rebalance, before which all workers stop the
        // earlier ones.
        let is_known_to_leader = version <= assignment.config_version;
        let mut siblings =
            self.runs.range(Job::task(&job.connector, 0)..=Job::task(&job.connector, u32::MAX));
        is_known_to_leader && siblings.all(|(_, run)| run.version == version)
    }

    /// Forgets a job that has stopped.
    pub fn remove(&mut self, job: &Job) -> Option<RunningJob> {
        self.runs.remove(job)
    }

    /// Whether no job is stopping or must stop. Only then may the worker join, since others may get what it
    /// does not claim.
    pub fn has_nothing_to_stop(&self, configs: &ConfigState, assignment: Option<&Assignment>) -> bool {
        self.runs.iter().all(|(job, run)| run.may_go_on(job, configs, assignment))
    }

    /// Marks the jobs that a restart applies to. The next steps stop and start them.
    pub fn restart(&mut self, connector: &str, restart: Restart) {
        for (job, run) in &mut self.runs {
            let has_failed = matches!(run.reported, Some((State::Failed, _)));
            if job.connector == connector && restart.applies_to(job, has_failed) {
                run.must_restart = true;
            }
        }
    }

    /// The tasks that a connector on this worker wants, if the config topic has others.
    pub fn unstored_plan(&self, job: &Job, configs: &ConfigState) -> Option<&[Properties]> {
        let run = self.runs.get(job)?;
        let connector = configs.connectors.get(&job.connector)?;
        let is_current = !run.is_stopping
            && run.version == connector.config_version
            && configs.target(&job.connector) == Target::Started;
        let plan = run.plan.as_deref()?;
        if is_current && !connector.has_tasks(plan) { Some(plan) } else { None }
    }
}

#[cfg(test)]
mod tests;
