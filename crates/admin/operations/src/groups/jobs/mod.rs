//! The unfinished records of a share group, called jobs, as the leaders of their partitions know them. Only Klamm's
//! brokers list and change them. Their keys and values are read in `klamm-record-operations`.
//!
//! - [`list`]: jobs in the order of their times; [`actions`]: changes of single jobs
//! - `readiness`: waits for leaders that are behind; `start`: the first unfinished offset of a partition

pub mod actions;
pub mod list;
mod readiness;
mod start;

use std::collections::BTreeSet;

use klamm_client_core::{Cluster, TopicPartition};
use klamm_security::acl::Operation;
use klamm_wire::jobs::state;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::group::{Group, GroupKind};
use super::read;
use crate::{Fault, LocalBoxFuture, Result};
pub(super) use start::first_unfinished;

/// What an unfinished job waits for.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum JobState {
    /// It waits only for a worker.
    Due,
    /// It waits for its time, or for the end of a back-off.
    Scheduled,
    /// It waits for an earlier job with its key.
    BehindKey,
    /// A worker has it.
    Locked,
    /// It has no valid time, and its group has no dead-letter topic. It waits for an operator.
    Held,
}

impl JobState {
    pub const ALL: [JobState; 5] =
        [JobState::Due, JobState::Scheduled, JobState::BehindKey, JobState::Locked, JobState::Held];

    /// The name in commands.
    pub fn name(self) -> &'static str {
        match self {
            JobState::Due => "due",
            JobState::Scheduled => "scheduled",
            JobState::BehindKey => "behind-key",
            JobState::Locked => "locked",
            JobState::Held => "held",
        }
    }

    fn code(self) -> i8 {
        match self {
            JobState::Due => state::DUE,
            JobState::Scheduled => state::SCHEDULED,
            JobState::BehindKey => state::BEHIND_KEY,
            JobState::Locked => state::LOCKED,
            JobState::Held => state::HELD,
        }
    }
}

/// The record of a job.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema)]
pub struct JobId {
    pub topic: String,
    pub partition: i32,
    pub offset: i64,
}

impl JobId {
    pub fn new(id: &TopicPartition, offset: i64) -> JobId {
        JobId { topic: id.topic.to_string(), partition: id.partition, offset }
    }

    pub fn topic_partition(&self) -> TopicPartition {
        TopicPartition::new(self.topic.as_str(), self.partition)
    }
}

/// A share group.
pub struct Queue {
    pub group: Group,
}

impl Queue {
    /// # Errors
    /// The group cannot be described, or is not a share group.
    pub fn open<'a>(cluster: &'a Cluster, id: &'a str) -> LocalBoxFuture<'a, Result<Queue>> {
        Box::pin(async move {
            let group = read::one(cluster, id).await?;
            if group.kind != GroupKind::Share {
                return Err(Fault::invalid(format!("group {id} is not a share group"))
                    .with_remedy("Only share groups have jobs and dead letters."));
            }
            Ok(Queue { group })
        })
    }

    /// The partitions for which the group has a state.
    pub fn partitions(&self) -> BTreeSet<TopicPartition> {
        let mut ids = BTreeSet::new();
        for topic in &self.group.topics {
            ids.extend(
                topic.partitions.iter().map(|at| TopicPartition::new(topic.name.as_str(), at.partition)),
            );
        }
        ids
    }

    /// # Errors
    /// The user lacks Read on the group.
    pub fn check_may_change(&self) -> Result<()> {
        self.group.check_permission(Operation::Read)
    }
}
