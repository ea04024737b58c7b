//! What the records of the config topic add up to (Kafka: `ClusterConfigState`).
//!
//! | Record | Effect |
//! |---|---|
//! | connector | creates it, or replaces its configuration; its tasks stay until the next commit |
//! | connector, without a value | removes it and its tasks |
//! | task | none until the next commit |
//! | commit, after all of its tasks | replaces the tasks; their predecessors must be fenced |
//! | commit, with tasks that compaction has removed | the connector has no tasks until it has planned them again |
//! | commit, without a connector | none: the connector was deleted, or compaction has removed its earlier configuration |
//! | fencing | the tasks may start |
//! | target state, session key | replaces it |
//! | restart, logger level | none; a running worker acts on it |

use std::collections::{BTreeMap, BTreeSet};

use klamm_connect_api::Properties;

use super::record::{ConfigRecord, SessionKey};
use crate::job::{Job, Jobs};
use crate::options::TargetState;

/// A version is the offset after a record, as in the group's protocol.
pub type Version = i64;

/// The version of an empty topic.
const EMPTY: Version = -1;

#[derive(Default)]
pub struct Connector {
    pub config: Properties,
    pub config_version: Version,
    pub tasks: Vec<Properties>,
    pub tasks_version: Version,
    /// Number of tasks in the last commit. If some of their records were missing, `tasks` is empty instead.
    pub task_count: u32,
    /// Whether a complete commit follows the last configuration.
    is_planned: bool,
}

impl Connector {
    /// Whether committing these tasks would change nothing.
    ///
    /// Each record with the connector's configuration needs a commit after it, even if the tasks are equal.
    /// Tasks use that configuration too, and after compaction, new workers ignore a commit that precedes it.
    pub fn has_tasks(&self, tasks: &[Properties]) -> bool {
        self.is_planned && self.tasks == tasks
    }
}

pub struct ConfigState {
    pub version: Version,
    /// The version of the last change that needs a rebalance.
    pub jobs_version: Version,
    pub connectors: BTreeMap<String, Connector>,
    pub session_key: Option<SessionKey>,
    targets: BTreeMap<String, TargetState>,
    /// The configurations of tasks that wait for their commit.
    uncommitted: BTreeMap<Job, Properties>,
    /// Number of tasks that may have producers, from each connector's last fencing record. An entry stays
    /// when its connector is deleted, because the producers may still exist.
    producer_counts: BTreeMap<String, u32>,
    /// The connectors whose last commit has no fencing record after it. These entries stay too.
    unfenced: BTreeSet<String>,
}

impl Default for ConfigState {
    fn default() -> ConfigState {
        ConfigState {
            version: EMPTY,
            jobs_version: EMPTY,
            connectors: BTreeMap::new(),
            session_key: None,
            targets: BTreeMap::new(),
            uncommitted: BTreeMap::new(),
            producer_counts: BTreeMap::new(),
            unfenced: BTreeSet::new(),
        }
    }
}

impl ConfigState {
    /// Applies the record at `offset`; `None` is one that cannot be decoded.
    pub fn replay(&mut self, offset: i64, record: Option<ConfigRecord>) {
        self.version = offset + 1;
        match record {
            Some(ConfigRecord::Connector(name, Some(config))) => self.configure(name, config),
            Some(ConfigRecord::Connector(name, None)) => self.remove(&name),
            Some(ConfigRecord::Task { connector, task, config }) => {
                self.uncommitted.insert(Job::task(&connector, task), config);
            }
            Some(ConfigRecord::Commit(name, count)) => self.commit(name, count),
            Some(ConfigRecord::Target(name, Some(state))) => {
                self.targets.insert(name, state);
            }
            Some(ConfigRecord::Target(name, None)) => {
                self.targets.remove(&name);
            }
            Some(ConfigRecord::Fenced(name, count)) => {
                self.unfenced.remove(&name);
                self.producer_counts.insert(name, count);
            }
            Some(ConfigRecord::SessionKey(key)) => self.session_key = Some(key),
            Some(ConfigRecord::Restart(..) | ConfigRecord::LoggerLevel(..)) | None => {}
        }
    }

    pub fn target(&self, connector: &str) -> TargetState {
        self.targets.get(connector).copied().unwrap_or_default()
    }

    /// All connectors and tasks.
    pub fn jobs(&self) -> Jobs {
        let mut jobs = Jobs::new();
        for (name, connector) in &self.connectors {
            jobs.insert(Job::connector(name));
            for task in 0..connector.tasks.len() as u32 {
                jobs.insert(Job::task(name, task));
            }
        }
        jobs
    }

    /// The version of a job's configuration; `None` if there is no such job.
    pub fn version_of(&self, job: &Job) -> Option<Version> {
        let connector = self.connectors.get(&job.connector)?;
        match job.task {
            None => Some(connector.config_version),
            Some(task) => connector.tasks.get(task as usize).map(|_| connector.tasks_version),
        }
    }

    /// The number of producers to fence before the connector's tasks may start; `None` if they may.
    pub fn producers_to_fence(&self, name: &str) -> Option<u32> {
        if !self.unfenced.contains(name) {
            return None;
        }
        let connector = self.connectors.get(name)?;
        let count = match self.producer_counts.get(name) {
            // A single task fences its predecessor itself, because both have the same transactional id.
            Some(1) if connector.task_count == 1 => 0,
            Some(count) => *count,
            None => 0,
        };
        Some(count)
    }

    fn configure(&mut self, name: String, config: Properties) {
        if !self.connectors.contains_key(&name) {
            self.jobs_version = self.version;
        }
        let connector = self.connectors.entry(name).or_default();
        connector.config = config;
        connector.config_version = self.version;
        connector.is_planned = false;
    }

    fn remove(&mut self, name: &str) {
        if self.connectors.remove(name).is_some() {
            self.jobs_version = self.version;
        }
        self.uncommitted.retain(|job, _| job.connector != name);
    }

    fn commit(&mut self, name: String, count: u32) {
        // This is `None` if the record of any task is missing.
        let tasks: Option<Vec<Properties>> =
            (0..count).map(|task| self.uncommitted.remove(&Job::task(&name, task))).collect();
        self.uncommitted.retain(|job, _| job.connector != name);
        let Some(connector) = self.connectors.get_mut(&name) else { return };
        connector.is_planned = tasks.is_some();
        connector.tasks = tasks.unwrap_or_default();
        connector.task_count = count;
        connector.tasks_version = self.version;
        self.jobs_version = self.version;
        self.unfenced.insert(name);
    }
}
