//! Cancels reassignments: the partitions keep their former replicas.

use klamm_client_core::admin::reassignments::alter_reassignments;
use klamm_client_core::{Cluster, TopicPartition};
use schemars::JsonSchema;
use serde::Deserialize;

use super::moves::{Move, Moves};
use crate::brokers::{moving, permission};
use crate::topics::selection::all_succeeded;
use crate::{Change, CommandLine, Fault, FaultKind, LocalBoxFuture, Mode, Result};

#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct CancelReassignments {
    /// Default: all topics.
    pub topic: Option<String>,
    /// Default: all partitions.
    pub partitions: Vec<i32>,
}

impl Change for CancelReassignments {
    type Outcome = Moves;

    fn command(&self) -> CommandLine {
        let command = self.topic.iter().fold(CommandLine::new("reassignment cancel"), CommandLine::operand);
        command.flag("all-topics", self.topic.is_none()).option("partition", &self.partitions)
    }

    fn run<'a>(&'a self, cluster: &'a Cluster, mode: Mode) -> LocalBoxFuture<'a, Result<Moves>> {
        Box::pin(async move {
            let running = moving::load(cluster).await?.into_iter().filter(|(id, _)| self.names(id));
            let moves: Vec<Move> = running
                .map(|(id, found)| Move::new(&id, moving::after(&found), moving::before(&found)))
                .collect();
            if moves.is_empty() {
                return Err(Fault::new(FaultKind::Conflict, "none of these partitions is being reassigned"));
            }
            let cancelled = match mode {
                Mode::DryRun => permission::may_alter_cluster(cluster).await,
                Mode::Apply => send(cluster, &moves).await,
            };
            cancelled.map_err(|fault| {
                permission::refusal(fault, "cannot cancel the reassignment", "Alter on the cluster")
            })?;
            Ok(Moves { moves, copy_bytes: Some(0), warnings: Vec::new() })
        })
    }
}

impl CancelReassignments {
    fn names(&self, id: &TopicPartition) -> bool {
        self.topic.as_deref().is_none_or(|topic| *topic == *id.topic)
            && (self.partitions.is_empty() || self.partitions.contains(&id.partition))
    }
}

async fn send(cluster: &Cluster, moves: &[Move]) -> Result<()> {
    let targets = moves.iter().map(|change| (change.id(), None)).collect();
    all_succeeded(alter_reassignments(cluster, &targets, true).await?)
}
