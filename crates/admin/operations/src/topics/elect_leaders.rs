//! Elects leaders of partitions.

use klamm_client_core::admin::elections::{ElectionType, elect_leaders};
use klamm_client_core::{Cluster, ErrorCode, TopicPartition};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::selection::{all_succeeded, select};
use crate::brokers::layout::{Layout, PartitionLayout};
use crate::brokers::permission;
use crate::{Change, CommandLine, Fault, LocalBoxFuture, Mode, Result};

const UNCLEAN: &str =
    "Records that the new leaders have not copied are lost, even if they were acknowledged.";

#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct ElectLeaders {
    /// Default: all topics.
    pub topic: Option<String>,
    /// Default: all partitions.
    pub partitions: Vec<i32>,
    /// Gives partitions without a leader one that is out of sync, which loses records. Otherwise the first replica of
    /// each partition becomes its leader.
    pub unclean: bool,
}

#[derive(Debug, Serialize, JsonSchema)]
pub struct Elections {
    /// The partitions that get another leader.
    pub elections: Vec<Election>,
    pub warnings: Vec<String>,
}

#[derive(Debug, Serialize, JsonSchema)]
pub struct Election {
    pub topic: String,
    pub partition: i32,
    pub old_leader: Option<i32>,
    /// The expected leader. In an unclean election, the controller may choose another live replica.
    pub new_leader: i32,
}

impl Change for ElectLeaders {
    type Outcome = Elections;

    fn command(&self) -> CommandLine {
        let command = self.topic.iter().fold(CommandLine::new("topic elect-leaders"), CommandLine::operand);
        command.option("partition", &self.partitions).flag("unclean", self.unclean)
    }

    fn run<'a>(&'a self, cluster: &'a Cluster, mode: Mode) -> LocalBoxFuture<'a, Result<Elections>> {
        Box::pin(async move {
            let layout = match &self.topic {
                Some(topic) => Layout::of(cluster, [topic]).await?,
                None if self.partitions.is_empty() => Layout::all(cluster).await?,
                None => return Err(Fault::invalid("partitions need a topic")),
            };
            let plan = self.plan(&layout)?;
            let elected = match mode {
                Mode::Apply if !plan.elections.is_empty() => self.elect(cluster, &plan.elections).await,
                _ => permission::may_alter_cluster(cluster).await,
            };
            elected.map_err(|fault| {
                permission::refusal(fault, "cannot elect leaders", "Alter on the cluster")
            })?;
            Ok(plan)
        })
    }
}

impl ElectLeaders {
    fn plan(&self, layout: &Layout) -> Result<Elections> {
        let mut elections = Vec::new();
        let mut impossible = 0;
        for id in select(layout, &self.partitions)? {
            let partition = layout.partition(&id)?;
            let old_leader = partition.leader;
            match self.candidate(partition, layout) {
                _ if !self.is_needed(partition) => {}
                Some(new_leader) => {
                    elections.push(Election {
                        topic: id.topic.to_string(),
                        partition: id.partition,
                        old_leader,
                        new_leader,
                    });
                }
                None => impossible += 1,
            }
        }
        let why = if self.unclean { "no replica is alive" } else { "the preferred leader is not in sync" };
        let skipped = (impossible > 0).then(|| format!("Partitions left out because {why}: {impossible}."));
        let loss = (self.unclean && !elections.is_empty()).then(|| UNCLEAN.to_owned());
        Ok(Elections { elections, warnings: loss.into_iter().chain(skipped).collect() })
    }

    fn is_needed(&self, partition: &PartitionLayout) -> bool {
        partition.leader.is_none() || !self.unclean && partition.leader.as_ref() != partition.replicas.first()
    }

    fn candidate(&self, partition: &PartitionLayout, layout: &Layout) -> Option<i32> {
        let is_alive =
            |broker: &i32| layout.brokers.contains_key(broker) && !partition.offline.contains(broker);
        let mut replicas = partition.replicas.iter().copied();
        match self.unclean {
            true => replicas.find(is_alive),
            false => replicas.next().filter(|first| is_alive(first) && partition.isr.contains(first)),
        }
    }

    async fn elect(&self, cluster: &Cluster, elections: &[Election]) -> Result<()> {
        let kind = if self.unclean { ElectionType::Unclean } else { ElectionType::Preferred };
        let ids =
            elections.iter().map(|election| TopicPartition::new(election.topic.as_str(), election.partition));
        let mut results = elect_leaders(cluster, kind, Some(&ids.collect())).await?;
        // The controller may have held the same election meanwhile.
        let not_needed = Some(ErrorCode::ElectionNotNeeded);
        results.retain(|(_, result)| !result.as_ref().is_err_and(|fault| fault.error_code() == not_needed));
        all_succeeded(results)
    }
}
