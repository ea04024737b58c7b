//! The settings and clients of a compacted topic.

use klamm_client_core::Cluster;
use klamm_connect_api::Failure;

use super::admin::{check_compacted, create, partition_count};
use crate::config::clients::{Client, ClientProperties};
use crate::config::topic_creation::NewTopic;
use crate::config::worker::WorkerConfig;
use crate::config::worker_table as table;

/// One of the topics of a distributed worker.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum InternalTopic {
    Configs,
    Offsets,
    Statuses,
}

/// A topic, and the clients that reach it.
pub(crate) struct Access {
    pub topic: NewTopic,
    /// The setting that names the topic.
    pub setting: &'static str,
    pub may_create: bool,
    pub needs_one_partition: bool,
    pub admin: ClientProperties,
    pub consumer: ClientProperties,
    pub producer: ClientProperties,
}

impl Access {
    pub fn new(config: &WorkerConfig, topic: InternalTopic) -> Access {
        let (name, partitions, replicas, purpose) = match topic {
            InternalTopic::Configs => (table::CONFIG_TOPIC, None, table::CONFIG_REPLICAS, "configs"),
            InternalTopic::Offsets => {
                (table::OFFSET_TOPIC, Some(table::OFFSET_PARTITIONS), table::OFFSET_REPLICAS, "offsets")
            }
            InternalTopic::Statuses => {
                (table::STATUS_TOPIC, Some(table::STATUS_PARTITIONS), table::STATUS_REPLICAS, "statuses")
            }
        };
        let settings = &config.settings;
        let mut configs = settings.with_prefix(name.name.trim_end_matches("topic"));
        configs.retain(|name, _| {
            !["topic", "partitions", "replication.factor", "file.filename"].contains(&&**name)
        });
        configs.insert("cleanup.policy".to_owned(), "compact".to_owned());
        let client = |client| config.own_client(client, &format!("{}-{purpose}", config.group_id()));
        Access {
            topic: NewTopic {
                name: settings.text(&name).to_owned(),
                partitions: partitions.map_or(1, |partitions| settings.number(&partitions)),
                replicas: settings.number(&replicas),
                replicas_setting: replicas.name.to_owned(),
                configs,
            },
            setting: name.name,
            may_create: settings.flag(&table::CREATE_INTERNAL_TOPICS),
            needs_one_partition: partitions.is_none(),
            admin: client(Client::Admin),
            consumer: client(Client::Consumer),
            producer: client(Client::Producer),
        }
    }

    /// Creates or checks the topic.
    pub async fn prepare(&self, cluster: &Cluster) -> Result<(), Failure> {
        let name = &self.topic.name;
        let setting = self.setting;
        match partition_count(cluster, name).await? {
            None if self.may_create => create(cluster, &self.topic).await,
            None => Err(Failure::fatal(format!(
                "the topic {name} of {setting} does not exist; create it with cleanup.policy=compact"
            ))),
            Some(count) if count > 1 && self.needs_one_partition => Err(Failure::fatal(format!(
                "Topic '{name}' supplied via the '{setting}' property is required to have a single partition in order \
                 to guarantee consistency of connector configurations, but found {count} partitions."
            ))),
            Some(_) => check_compacted(cluster, name, setting).await,
        }
    }
}
