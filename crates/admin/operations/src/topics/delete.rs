//! Deletes a topic.

use klamm_client_core::admin::topics::{delete_topic_by_id, delete_topics};
use klamm_client_core::{Cluster, ErrorCode};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::describe::{TopicDetails, describe};
use super::summary::TopicSummary;
use super::visible;
use crate::brokers::ask::only;
use crate::brokers::layout::{Layout, REMOTE_METADATA_TOPIC};
use crate::brokers::permission;
use crate::{Change, CommandLine, LocalBoxFuture, Mode, Result};

const INTERNAL: &str =
    "The topic is internal. Offsets of groups, transactions or schemas may be lost with it.";
const CATALOGUE: &str = "The topic lists the remote segments of all tiered topics. Without it, they can be neither read \
                         nor deleted.";
const SCHEMAS: &str = "The Schema Registry stores its schemas in this topic. Without them, consumers cannot decode \
                       the records of other topics, and new schemas may get the same ids.";
const TIERED: &str = "The topic is tiered. Its records in remote storage are deleted too, after the window of a backup; its size does not include them.";

#[derive(Clone, Debug, PartialEq, Eq, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct DeleteTopic {
    pub name: String,
}

#[derive(Debug, Serialize, JsonSchema)]
pub struct DeletedTopic {
    /// The topic before the change.
    pub topic: TopicSummary,
    pub warnings: Vec<String>,
}

impl Change for DeleteTopic {
    type Outcome = DeletedTopic;

    fn command(&self) -> CommandLine {
        CommandLine::new("topic delete").operand(&self.name)
    }

    fn run<'a>(&'a self, cluster: &'a Cluster, mode: Mode) -> LocalBoxFuture<'a, Result<DeletedTopic>> {
        Box::pin(async move {
            let TopicDetails { topic, tiered, .. } = describe(cluster, &self.name).await?;
            let deleted = match mode {
                Mode::DryRun => permission::may_delete(cluster, &self.name).await,
                Mode::Apply => self.delete(cluster).await,
            };
            let failure = format!("cannot delete topic {}", self.name);
            deleted.map_err(|fault| permission::refusal(fault, failure, "Delete on the topic"))?;
            let internal = match topic.name.as_str() {
                REMOTE_METADATA_TOPIC => CATALOGUE,
                "_schemas" => SCHEMAS,
                _ => INTERNAL,
            };
            let warnings = [topic.internal.then_some(internal), (tiered == Some(true)).then_some(TIERED)];
            Ok(DeletedTopic { warnings: warnings.into_iter().flatten().map(str::to_owned).collect(), topic })
        })
    }
}

impl DeleteTopic {
    async fn delete(&self, cluster: &Cluster) -> Result<()> {
        match only(delete_topics(cluster, std::slice::from_ref(&self.name)).await?) {
            // The topic of the Schema Registry is deleted only by its id. The user has named it and confirmed.
            Err(fault) if fault.code == Some(ErrorCode::PolicyViolation.name()) => {
                let id = Layout::of(cluster, [&self.name]).await?.topic(&self.name)?.id;
                delete_topic_by_id(cluster, id).await?;
            }
            deleted => deleted?,
        }
        cluster.forget_topic(&self.name);
        visible::partitions(cluster, &self.name, 0).await;
        Ok(())
    }
}

/// Deletes several topics, or none if one of them does not exist or may not be deleted.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct DeleteTopics {
    pub names: std::collections::BTreeSet<String>,
}

impl Change for DeleteTopics {
    type Outcome = Vec<DeletedTopic>;

    fn command(&self) -> CommandLine {
        self.names.iter().fold(CommandLine::new("topic delete"), CommandLine::operand)
    }

    fn run<'a>(&'a self, cluster: &'a Cluster, mode: Mode) -> LocalBoxFuture<'a, Result<Vec<DeletedTopic>>> {
        Box::pin(async move {
            let mut deleted = Vec::new();
            for name in &self.names {
                deleted.push(DeleteTopic { name: name.clone() }.run(cluster, Mode::DryRun).await?);
            }
            for (done, name) in self.names.iter().enumerate().filter(|_| mode == Mode::Apply) {
                let failure =
                    format!("cannot delete topic {name}, after {done} of {} topics", self.names.len());
                let result = DeleteTopic { name: name.clone() }.delete(cluster).await;
                result.map_err(|fault| permission::refusal(fault, failure, "Delete on the topic"))?;
            }
            Ok(deleted)
        })
    }
}
