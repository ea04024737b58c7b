//! Adds partitions to a topic.

use klamm_client_core::Cluster;
use klamm_client_core::admin::topics::{CreatePartitionsTopic, create_partitions};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::visible;
use crate::brokers::ask::only;
use crate::brokers::layout::{Layout, REMOTE_METADATA_TOPIC};
use crate::brokers::permission;
use crate::{Change, CommandLine, Fault, LocalBoxFuture, Mode, Result};

const KEYS_MOVE: &str = "Most keys get another partition, so their new records may be read before their old ones. \
                         Partitions cannot be removed again.";
const INTERNAL: &str = "Coordinators find groups and transactions by the number of partitions of this topic, \
                        so these would lose their state.";
const CATALOGUE: &str = "Brokers find the remote segments of tiered topics by the number of partitions of this topic, \
                         so most of the existing ones could be neither read nor deleted.";

#[derive(Clone, Debug, PartialEq, Eq, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct AddPartitions {
    pub name: String,
    /// Number of partitions after the change.
    pub total: i32,
}

#[derive(Debug, Serialize, JsonSchema)]
pub struct AddedPartitions {
    pub name: String,
    pub before: usize,
    pub after: usize,
    pub warnings: Vec<String>,
}

impl Change for AddPartitions {
    type Outcome = AddedPartitions;

    fn command(&self) -> CommandLine {
        CommandLine::new("topic add-partitions").operand(&self.name).option("total", [self.total])
    }

    fn run<'a>(&'a self, cluster: &'a Cluster, mode: Mode) -> LocalBoxFuture<'a, Result<AddedPartitions>> {
        Box::pin(async move {
            let layout = Layout::of(cluster, [&self.name]).await?;
            let topic = layout.topic(&self.name)?;
            let before = topic.partitions.len();
            let after = usize::try_from(self.total).unwrap_or(0);
            if after <= before {
                return Err(Fault::invalid(format!(
                    "the partition count of topic {} is {before} already",
                    self.name
                ))
                .with_remedy("Give a larger total. Partitions cannot be removed."));
            }
            let failure = format!("cannot add partitions to topic {}", self.name);
            self.send(cluster, mode)
                .await
                .map_err(|fault| permission::refusal(fault, failure, "Alter on the topic"))?;
            if mode == Mode::Apply {
                visible::partitions(cluster, &self.name, after).await;
            }
            let warning = match topic.is_internal {
                true if self.name == REMOTE_METADATA_TOPIC => CATALOGUE,
                true => INTERNAL,
                false => KEYS_MOVE,
            };
            Ok(AddedPartitions { name: self.name.clone(), before, after, warnings: vec![warning.to_owned()] })
        })
    }
}

impl AddPartitions {
    async fn send(&self, cluster: &Cluster, mode: Mode) -> Result<()> {
        let topic = CreatePartitionsTopic { name: self.name.clone(), count: self.total, assignments: None };
        only(create_partitions(cluster, vec![topic], mode.is_dry_run()).await?)
    }
}
