//! What the records of the status topic add up to.
//!
//! Workers write the status of a job while it moves between them, so their records may arrive in any order:
//!
//! | Stored | New | Result |
//! |---|---|---|
//! | by another worker, in a later generation | UNASSIGNED or FAILED | not written by a former owner |
//! | a task is RUNNING on another worker, in the same or a later generation | UNASSIGNED | ignored when it is read |
//! | any other | any | replaced |

use std::collections::{BTreeMap, BTreeSet};

use klamm_connect_runtime::State;

use super::record::{Status, StatusRecord};
use crate::job::Job;

#[derive(Default)]
pub struct StatusState {
    pub jobs: BTreeMap<Job, Status>,
    /// The topics that each connector has used.
    pub topics: BTreeMap<String, BTreeSet<String>>,
}

impl StatusState {
    pub fn replay(&mut self, record: StatusRecord) {
        match record {
            StatusRecord::Job(job, None) => {
                self.jobs.remove(&job);
            }
            StatusRecord::Job(job, Some(status)) => {
                if !self.is_late(&job, &status) {
                    self.jobs.insert(job, status);
                }
            }
            StatusRecord::Topic { connector, topic, found: Some(_) } => {
                self.topics.entry(connector).or_default().insert(topic);
            }
            StatusRecord::Topic { connector, topic, found: None } => self.remove_topic(&connector, &topic),
        }
    }

    fn remove_topic(&mut self, connector: &str, topic: &str) {
        let Some(topics) = self.topics.get_mut(connector) else { return };
        let was_used = topics.remove(topic);
        if was_used && topics.is_empty() {
            self.topics.remove(connector);
        }
    }

    /// Whether a worker that no longer has the job may write this status.
    pub fn may_write(&self, job: &Job, status: &Status) -> bool {
        if !matches!(status.state, State::Unassigned | State::Failed) {
            return true;
        }
        let Some(stored) = self.jobs.get(job) else { return true };
        let is_from_successor = stored.worker_id != status.worker_id && stored.generation > status.generation;
        !is_from_successor
    }

    /// The statuses of a connector and its tasks, in this order.
    pub fn of_connector(&self, name: &str) -> impl Iterator<Item = (&Job, &Status)> {
        self.jobs.range(Job::connector(name)..=Job::task(name, u32::MAX))
    }

    /// The records that remove the topics of a connector.
    pub fn forget_topics(&self, connector: &str) -> Vec<StatusRecord> {
        let Some(topics) = self.topics.get(connector) else { return Vec::new() };
        let tombstone = |topic: &String| StatusRecord::Topic {
            connector: connector.to_owned(),
            topic: topic.clone(),
            found: None,
        };
        topics.iter().map(tombstone).collect()
    }

    /// Whether a former owner reports a task as UNASSIGNED after the next owner has reported it as RUNNING.
    fn is_late(&self, job: &Job, status: &Status) -> bool {
        if job.task.is_none() || status.state != State::Unassigned {
            return false;
        }
        let Some(stored) = self.jobs.get(job) else { return false };
        let runs_elsewhere = stored.state == State::Running && stored.worker_id != status.worker_id;
        runs_elsewhere && stored.generation >= status.generation
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::statuses::record::Discovery;

    fn status(state: State, worker_id: &str, generation: i32) -> Status {
        Status {
            state,
            trace: None,
            worker_id: worker_id.to_owned(),
            generation,
            version: None,
            warnings: Vec::new(),
            progress: Vec::new(),
        }
    }

    #[test]
    fn warnings_and_progress_reach_other_workers() {
        let warnings = vec!["no key".to_owned()];
        let progress = vec!["two files".to_owned()];
        let status = Status { warnings, progress, ..status(State::Running, "a", 1) };
        let record = StatusRecord::Job(Job::task("a", 0), Some(status));
        let decoded = StatusRecord::decode(&record.key(), record.value().as_deref().map(str::as_bytes));
        assert_eq!(decoded, Some(record));
    }

    #[test]
    fn an_earlier_owner_does_not_overwrite_its_successor() {
        let (mut statuses, job) = (StatusState::default(), Job::task("a", 0));
        statuses.replay(StatusRecord::Job(job.clone(), Some(status(State::Running, "new", 5))));
        assert!(!statuses.may_write(&job, &status(State::Failed, "old", 4)));
        assert!(statuses.may_write(&job, &status(State::Failed, "other", 5)));
        // Generations begin again when a group has expired.
        assert!(statuses.may_write(&job, &status(State::Running, "other", 1)));
        statuses.replay(StatusRecord::Job(job.clone(), Some(status(State::Unassigned, "old", 5))));
        assert_eq!(statuses.jobs[&job].state, State::Running);
        statuses.replay(StatusRecord::Job(job.clone(), Some(status(State::Unassigned, "new", 5))));
        assert_eq!(statuses.jobs[&job].state, State::Unassigned);
    }

    #[test]
    fn the_topics_of_a_connector_can_be_forgotten() {
        let mut statuses = StatusState::default();
        for (connector, topic) in [("a", "t"), ("a", "u"), ("a:connector-b", "t")] {
            let found = Some(Discovery { task: 0, time_ms: 1 });
            let record = StatusRecord::Topic { connector: connector.into(), topic: topic.into(), found };
            statuses.replay(
                StatusRecord::decode(&record.key(), record.value().as_deref().map(str::as_bytes)).unwrap(),
            );
        }
        statuses.forget_topics("a").into_iter().for_each(|record| statuses.replay(record));
        assert!(statuses.topics.keys().eq(["a:connector-b"]));
    }
}
