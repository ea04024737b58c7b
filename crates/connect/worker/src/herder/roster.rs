//! The jobs that run on this worker, and which of them start and stop.
//!
//! | Job | Condition | Action |
//! |---|---|---|
//! | running | revoked, lost, deleted, configured again, or to be restarted | stop |
//! | running | another target state | set it |
//! | stopping | | none until [`Roster::remove`] |
//! | absent connector | assigned, and the config topic is read as far as the leader has | start |
//! | absent task | also: the leader has seen its configuration, and the connector's earlier tasks here have stopped | start |

use klamm_base::SortedMap;
use klamm_connect_api::Properties;
use klamm_connect_runtime::{State, Target};

use crate::configs::{ConfigState, Restart, Version};
use crate::group::Assignment;
use crate::job::Job;

#[derive(Debug, PartialEq, Eq)]
pub enum Action {
    Start(Job),
    Stop(Job),
    /// For a connector and its tasks.
    SetTarget(String, Target),
}

/// A job between its start and the end of its stop.
#[derive(Default)]
pub struct Run {
    pub version: Version,
    pub must_restart: bool,
    pub is_stopping: bool,
    /// Its last state and error.
    pub reported: Option<(State, Option<String>)>,
    /// For a connector: the tasks that it wants.
    pub plan: Option<Vec<Properties>>,
    target: Target,
}

impl Run {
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
    pub runs: SortedMap<Job, Run>,
}

impl Roster {
    /// The caller must carry out the actions.
    pub fn step(&mut self, configs: &ConfigState, assignment: Option<&Assignment>) -> Vec<Action> {
        let mut actions = Vec::new();
        for (job, run) in self.runs.iter_mut().filter(|(_, run)| !run.is_stopping) {
            let target = configs.target(&job.connector);
            if !run.may_go_on(job, configs, assignment) {
                run.is_stopping = true;
                actions.push(Action::Stop(job.clone()));
            } else if run.target != target {
                // The plan stays: a connector that misses a short stop does not report it again.
                run.target = target;
                let action = Action::SetTarget(job.connector.clone(), target);
                actions.extend((!actions.contains(&action)).then_some(action));
            }
        }
        let Some(assignment) = assignment.filter(|assignment| configs.version >= assignment.config_version)
        else {
            return actions;
        };
        for job in &assignment.assigned {
            let Some(version) = configs.version_of(job).filter(|_| !self.runs.contains_key(job)) else {
                continue;
            };
            let mut tasks =
                self.runs.range(Job::task(&job.connector, 0)..=Job::task(&job.connector, u32::MAX));
            if job.task.is_none()
                || (version <= assignment.config_version && tasks.all(|(_, run)| run.version == version))
            {
                self.runs.insert(
                    job.clone(),
                    Run { version, target: configs.target(&job.connector), ..Run::default() },
                );
                actions.push(Action::Start(job.clone()));
            }
        }
        actions
    }

    /// A job has stopped.
    pub fn remove(&mut self, job: &Job) -> Option<Run> {
        self.runs.remove(job)
    }

    /// Whether no job is stopping or must stop. Only then may the worker join, since others may get what it does not claim.
    pub fn is_quiet(&self, configs: &ConfigState, assignment: Option<&Assignment>) -> bool {
        self.runs.iter().all(|(job, run)| run.may_go_on(job, configs, assignment))
    }

    pub fn restart(&mut self, connector: &str, restart: Restart) {
        for (job, run) in self.runs.iter_mut().filter(|(job, _)| job.connector == connector) {
            run.must_restart |= restart.applies_to(job, matches!(run.reported, Some((State::Failed, _))));
        }
    }

    /// The tasks that a connector on this worker wants, if the config topic has others.
    pub fn unstored_plan(&self, job: &Job, configs: &ConfigState) -> Option<&[Properties]> {
        let run = self.runs.get(job)?;
        let connector = configs.connectors.get(&job.connector)?;
        let is_current = !run.is_stopping
            && run.version == connector.config_version
            && configs.target(&job.connector) == Target::Started;
        run.plan.as_deref().filter(|plan| is_current && !connector.has_tasks(plan))
    }
}

#[cfg(test)]
mod tests;
