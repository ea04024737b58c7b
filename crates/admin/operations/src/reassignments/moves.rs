//! Changes of the replicas of partitions.

use std::collections::BTreeSet;
use std::time::Duration;

use klamm_client_core::{Cluster, TopicPartition};
use schemars::JsonSchema;
use serde::Serialize;

use crate::brokers::layout::Layout;
use crate::{Fault, FaultKind, Result};

#[derive(Debug, Serialize, JsonSchema)]
pub struct Moves {
    /// The partitions whose replicas change.
    pub moves: Vec<Move>,
    /// Size of the replicas that have to be copied. Null if a size is missing.
    pub copy_bytes: Option<i64>,
    pub warnings: Vec<String>,
}

#[derive(Clone, Debug, Serialize, JsonSchema)]
pub struct Move {
    pub topic: String,
    pub partition: i32,
    /// Brokers. The first one is the preferred leader.
    pub from: Vec<i32>,
    pub to: Vec<i32>,
}

impl Move {
    pub(crate) fn new(id: &TopicPartition, from: Vec<i32>, to: Vec<i32>) -> Move {
        Move { topic: id.topic.to_string(), partition: id.partition, from, to }
    }

    pub fn id(&self) -> TopicPartition {
        TopicPartition::new(self.topic.as_str(), self.partition)
    }

    /// The brokers that get a replica.
    pub(super) fn adding(&self) -> impl Iterator<Item = i32> {
        self.to.iter().copied().filter(|broker| !self.from.contains(broker))
    }
}

/// Checks moves that have ended. Brokers learn of the end after the controller, so they are asked a few times.
///
/// # Errors
/// A partition does not have the wanted replicas.
pub async fn verify(cluster: &Cluster, moves: &[Move]) -> Result<()> {
    let mut pauses = [50, 200, 750, 2000].map(Duration::from_millis).into_iter();
    loop {
        let layout =
            Layout::of(cluster, moves.iter().map(|change| &change.topic).collect::<BTreeSet<_>>()).await?;
        let has_arrived =
            |change: &&Move| layout.partition(&change.id()).is_ok_and(|found| found.replicas == change.to);
        let Some(change) = moves.iter().find(|change| !has_arrived(change)) else { return Ok(()) };
        let message = format!("the reassignment of {} was cancelled or replaced", change.id());
        tokio::time::sleep(pauses.next().ok_or_else(|| Fault::new(FaultKind::Conflict, message))?).await;
    }
}
