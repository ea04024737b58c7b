//! Cancels, starts and unlocks single jobs.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use klamm_base::Uuid;
use klamm_client_core::cluster::ByPartition;
use klamm_client_core::{ClientFault, Cluster, Connection, ErrorCode, TopicPartition};
use klamm_wire::ShareAcknowledgeRequest;
use klamm_wire::jobs::{JobAction, action, outcome};
use klamm_wire::share_acknowledge::{AcknowledgePartition, AcknowledgeTopic};
use schemars::JsonSchema;
use serde::Serialize;

use super::JobState;
use crate::brokers::permission::refusal;
use crate::{Fault, FaultKind, LocalBoxFuture, Result};

/// Maximum number of actions for a partition in one request.
pub const ACTIONS_MAX: usize = 10_000;
/// Number of times that an action is repeated while the leader is not ready for it.
const RETRIES: usize = 25;
const RETRY_PAUSE: Duration = Duration::from_millis(200);
/// The member id of the requests. It belongs to no session and has no locks.
pub(super) const MEMBER_ID: &str = "klamm-operator";

/// What an operator does to a job.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Action {
    /// Finishes the job without a delivery or a dead letter.
    Cancel,
    /// Makes the job due. It still waits for earlier jobs with its key.
    RunNow,
    /// Ends the lock. The job is due at once, and the delivery does not count.
    Unlock,
}

/// What has become of an action.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum JobOutcome {
    Done,
    /// A worker has the job.
    Locked,
    /// The job has no lock that could be ended.
    NotLocked,
    /// The job was accepted, cancelled or deleted earlier, or is dead.
    Finished,
    /// The log has no job at this offset.
    Unknown,
    /// The leader has not read the job yet.
    NotReady,
    /// The leader has not confirmed the action, which may have happened nevertheless.
    Failed,
}

impl Action {
    /// The outcome for a job that stays in this state until the action arrives.
    pub fn expected(self, state: JobState) -> JobOutcome {
        match (self, state) {
            (Action::Unlock, JobState::Locked) => JobOutcome::Done,
            (Action::Unlock, _) => JobOutcome::NotLocked,
            (_, JobState::Locked) => JobOutcome::Locked,
            _ => JobOutcome::Done,
        }
    }

    /// Changes up to [`ACTIONS_MAX`] jobs of a partition, and returns an outcome for each.
    ///
    /// # Errors
    /// The leader cannot be reached, does not know these actions, or the user lacks a permission.
    pub fn apply<'a>(
        self,
        cluster: &'a Cluster,
        group: &'a str,
        id: &'a TopicPartition,
        offsets: &'a [i64],
    ) -> LocalBoxFuture<'a, Result<Vec<JobOutcome>>> {
        Box::pin(async move {
            let mut outcomes = vec![JobOutcome::NotReady; offsets.len()];
            for attempt in 0..=RETRIES {
                let open =
                    Vec::from_iter((0..offsets.len()).filter(|at| outcomes[*at] == JobOutcome::NotReady));
                if open.is_empty() {
                    break;
                }
                if attempt > 0 {
                    tokio::time::sleep(RETRY_PAUSE).await;
                }
                let actions = Vec::from_iter(open.iter().map(|at| self.of_offset(offsets[*at])));
                for (at, code) in open.into_iter().zip(send(cluster, group, id, &actions).await?) {
                    outcomes[at] = outcome_of(code);
                }
            }
            Ok(outcomes)
        })
    }

    fn of_offset(self, offset: i64) -> JobAction {
        let kind = match self {
            Action::Cancel => action::CANCEL,
            Action::RunNow => action::RUN_NOW,
            Action::Unlock => action::UNLOCK,
        };
        JobAction { offset, kind, ..JobAction::default() }
    }
}

fn outcome_of(code: i8) -> JobOutcome {
    match code {
        outcome::DONE => JobOutcome::Done,
        outcome::LOCKED => JobOutcome::Locked,
        outcome::NOT_LOCKED => JobOutcome::NotLocked,
        outcome::FINISHED => JobOutcome::Finished,
        outcome::UNKNOWN => JobOutcome::Unknown,
        outcome::NOT_READY => JobOutcome::NotReady,
        _ => JobOutcome::Failed,
    }
}

/// Sends actions to the leader of a partition, and returns the code of each outcome.
pub(super) async fn send(
    cluster: &Cluster,
    group: &str,
    id: &TopicPartition,
    actions: &[JobAction],
) -> Result<Vec<i8>> {
    // The cache may have the id of an earlier topic with this name.
    cluster.forget_topic(&id.topic);
    let topic_id = cluster.topic(&id.topic, false).await?.id;
    let request = request(group, topic_id, id.partition, actions);
    let ask = |connection, _| ask_leader(connection, &request, id);
    let result = cluster.send_to_leaders(BTreeSet::from([id.clone()]), ask).await.remove(id);
    match result.unwrap_or(Err(ClientFault::refused(ErrorCode::UnknownServerError))) {
        Ok(outcomes) if outcomes.len() == actions.len() => Ok(outcomes),
        Ok(_) | Err(ClientFault::UnsupportedVersion { .. }) => Err(unsupported(id)),
        Err(fault) => {
            Err(refusal(fault, format!("cannot change jobs of {id}"), "Read on the group and on the topic"))
        }
    }
}

fn request(group: &str, topic_id: Uuid, partition: i32, actions: &[JobAction]) -> ShareAcknowledgeRequest {
    let partition = AcknowledgePartition {
        partition_index: partition,
        klamm_actions: actions.to_vec(),
        ..Default::default()
    };
    ShareAcknowledgeRequest {
        group_id: Some(group.to_owned()),
        member_id: Some(MEMBER_ID.to_owned()),
        share_session_epoch: -1,
        is_renew_ack: false,
        topics: vec![AcknowledgeTopic { topic_id, partitions: vec![partition] }],
    }
}

/// A leader that does not know the actions returns no outcomes.
async fn ask_leader(
    connection: Connection,
    request: &ShareAcknowledgeRequest,
    id: &TopicPartition,
) -> std::result::Result<ByPartition<Vec<i8>>, ClientFault> {
    let response = connection.call(request).await?;
    // Such a leader has tried to close a session. The client would repeat the request after this error.
    if response.error_code == ErrorCode::ShareSessionNotFound.code() {
        return Ok(BTreeMap::from([(id.clone(), Ok(Vec::new()))]));
    }
    ClientFault::check(response.error_code, response.error_message)?;
    let partitions = response.responses.into_iter().flat_map(|topic| topic.partitions);
    let results =
        partitions.map(|it| ClientFault::check(it.error_code, it.error_message).map(|()| it.klamm_outcomes));
    Ok(results.map(|result| (id.clone(), result)).collect())
}

fn unsupported(id: &TopicPartition) -> Fault {
    Fault::new(FaultKind::Unsupported, format!("the leader of {id} cannot change single jobs")).with_remedy(
        "It is a broker of Kafka or an older broker of Klamm. Upgrade it, or move the partition.",
    )
}
