//! Creates a topic.

use std::collections::BTreeMap;

use klamm_client_core::Cluster;
use klamm_client_core::admin::plans::throttles::THROTTLED_REPLICAS;
use klamm_client_core::admin::topics::{CreatableTopic, CreatableTopicConfig, create_topics};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::summary::TopicSummary;
use super::visible;
use crate::brokers::ask::only;
use crate::brokers::layout::Layout;
use crate::brokers::{moving, permission};
use crate::configs::{self, ConfigKind};
use crate::{Change, CommandLine, LocalBoxFuture, Mode, Result};

/// The value in a request that lets the broker choose.
const DEFAULT: i16 = -1;

#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct CreateTopic {
    pub name: String,
    /// Number of partitions. Default: `num.partitions` of the brokers.
    pub partitions: Option<i32>,
    /// Default: `default.replication.factor` of the brokers.
    pub replication_factor: Option<i16>,
    /// Durations and sizes may have a unit: `7d`, `512MiB`.
    #[serde(default)]
    pub config: BTreeMap<String, String>,
    /// A topic whose partition count, replication factor and settings are the defaults. Its records are not copied.
    pub like: Option<String>,
}

#[derive(Debug, Serialize, JsonSchema)]
pub struct CreatedTopic {
    pub name: String,
    /// Null if the user may not describe the topic's settings.
    pub partitions: Option<i32>,
    pub replication_factor: Option<i16>,
    /// The topic's own settings.
    pub config: BTreeMap<String, String>,
    pub warnings: Vec<String>,
}

impl Change for CreateTopic {
    type Outcome = CreatedTopic;

    fn command(&self) -> CommandLine {
        CommandLine::new("topic create")
            .operand(&self.name)
            .option("like", &self.like)
            .option("partitions", self.partitions)
            .option("replication-factor", self.replication_factor)
            .option("config", self.config.iter().map(|(key, value)| format!("{key}={value}")))
    }

    fn run<'a>(&'a self, cluster: &'a Cluster, mode: Mode) -> LocalBoxFuture<'a, Result<CreatedTopic>> {
        Box::pin(async move {
            let mut topic = self.resolve(cluster).await?;
            let created =
                async { only(create_topics(cluster, vec![topic.request()], mode.is_dry_run()).await?) };
            let failure = format!("cannot create topic {}", topic.name);
            let created = created.await.map_err(|fault| {
                let fault = configs::with_suggestion(fault, ConfigKind::Topic, topic.config.keys());
                permission::refusal(fault, failure, "Create on the topic")
            })?;
            topic.partitions = Some(created.num_partitions).filter(|count| *count > 0).or(topic.partitions);
            topic.replication_factor =
                Some(created.replication_factor).filter(|factor| *factor > 0).or(topic.replication_factor);
            let inherited =
                created.configs.iter().flatten().find(|config| config.name == configs::MIN_INSYNC);
            let minimum =
                topic.config.get(configs::MIN_INSYNC).or(inherited.and_then(|config| config.value.as_ref()));
            let replicas = topic.replication_factor.and_then(|factor| usize::try_from(factor).ok());
            topic.warnings.extend(
                minimum
                    .zip(replicas)
                    .and_then(|(minimum, replicas)| configs::too_few_replicas(minimum, replicas)),
            );
            if let (Mode::Apply, Ok(count)) = (mode, usize::try_from(created.num_partitions)) {
                visible::partitions(cluster, &topic.name, count).await;
            }
            Ok(topic)
        })
    }
}

impl CreateTopic {
    async fn resolve(&self, cluster: &Cluster) -> Result<CreatedTopic> {
        let mut topic = CreatedTopic {
            name: self.name.trim().to_owned(),
            partitions: self.partitions,
            replication_factor: self.replication_factor,
            config: configs::parse_values(ConfigKind::Topic, &self.config)?,
            warnings: Vec::new(),
        };
        if let Some(model) = &self.like {
            topic.copy_from(cluster, model).await?;
        }
        Ok(topic)
    }
}

impl CreatedTopic {
    async fn copy_from(&mut self, cluster: &Cluster, model: &str) -> Result<()> {
        let layout = Layout::of(cluster, [model]).await?;
        let summary = TopicSummary::of(layout.topic(model)?, &moving::behind(cluster, &layout).await);
        self.partitions = self.partitions.or(summary.partitions.try_into().ok());
        self.replication_factor = self.replication_factor.or(summary.replication_factor.try_into().ok());
        for setting in configs::describe(cluster, ConfigKind::Topic, model).await?.items {
            let is_copied = setting.changed && !THROTTLED_REPLICAS.contains(&setting.name.as_str());
            if let Some(value) = setting.value.filter(|_| is_copied) {
                self.config.entry(setting.name).or_insert(value.text);
            }
        }
        Ok(())
    }

    fn request(&self) -> CreatableTopic {
        let config = self.config.clone().into_iter();
        CreatableTopic {
            name: self.name.clone(),
            num_partitions: self.partitions.unwrap_or(DEFAULT.into()),
            replication_factor: self.replication_factor.unwrap_or(DEFAULT),
            assignments: Vec::new(),
            configs: config.map(|(name, value)| CreatableTopicConfig { name, value: Some(value) }).collect(),
            ..CreatableTopic::default()
        }
    }
}
