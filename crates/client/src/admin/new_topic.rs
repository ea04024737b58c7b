//! Creates topics, and adds partitions to them.

use std::collections::BTreeMap;

use klamm_client_core::admin::topics::{
    self, CreatableReplicaAssignment, CreatableTopic, CreatableTopicConfig, CreatePartitionsAssignment,
    CreatePartitionsTopic,
};

use super::client::Admin;
use super::outcome::{at_topic, known, known_id, only};
use crate::error::Result;

/// A topic to create.
///
/// ```
/// let topic = klamm_client::admin::NewTopic::new("orders").partitions(6).config("retention.ms", 3_600_000);
/// ```
#[derive(Clone, Debug)]
#[must_use]
pub struct NewTopic {
    name: String,
    partitions: Option<i32>,
    replication_factor: Option<i16>,
    replicas: Vec<Vec<i32>>,
    configs: BTreeMap<String, String>,
    validate_only: bool,
}

impl NewTopic {
    /// A topic with the cluster's `num.partitions` and `default.replication.factor`.
    pub fn new(name: impl Into<String>) -> NewTopic {
        NewTopic {
            name: name.into(),
            partitions: None,
            replication_factor: None,
            replicas: Vec::new(),
            configs: BTreeMap::new(),
            validate_only: false,
        }
    }

    /// Number of partitions.
    pub fn partitions(self, count: i32) -> NewTopic {
        NewTopic { partitions: Some(count), ..self }
    }

    /// Number of replicas of each partition.
    pub fn replication_factor(self, count: i16) -> NewTopic {
        NewTopic { replication_factor: Some(count), ..self }
    }

    /// The brokers of each partition, with the preferred leader first. The cluster refuses this together with
    /// [`partitions`](NewTopic::partitions) or [`replication_factor`](NewTopic::replication_factor).
    ///
    /// ```
    /// let topic = klamm_client::admin::NewTopic::new("orders").replicas([[1, 2], [2, 3], [3, 1]]);
    /// ```
    pub fn replicas(self, brokers: impl IntoIterator<Item = impl Into<Vec<i32>>>) -> NewTopic {
        NewTopic { replicas: brokers.into_iter().map(Into::into).collect(), ..self }
    }

    /// Sets or replaces a setting of the topic.
    ///
    /// ```
    /// let topic = klamm_client::admin::NewTopic::new("prices").config("cleanup.policy", "compact");
    /// ```
    pub fn config(mut self, name: impl Into<String>, value: impl ToString) -> NewTopic {
        self.configs.insert(name.into(), value.to_string());
        self
    }

    /// The cluster only checks whether it would create the topic.
    pub fn validate_only(self) -> NewTopic {
        NewTopic { validate_only: true, ..self }
    }

    fn into_engine(self) -> CreatableTopic {
        let assignment =
            |(partition_index, broker_ids)| CreatableReplicaAssignment { partition_index, broker_ids };
        let config = |(name, value)| CreatableTopicConfig { name, value: Some(value) };
        CreatableTopic {
            name: self.name,
            num_partitions: self.partitions.unwrap_or(-1),
            replication_factor: self.replication_factor.unwrap_or(-1),
            assignments: (0..).zip(self.replicas).map(assignment).collect(),
            configs: self.configs.into_iter().map(config).collect(),
            ..CreatableTopic::default()
        }
    }
}

/// What the cluster has chosen for a new topic. Old brokers do not report it.
///
/// ```
/// # async fn example(admin: &klamm_client::Admin) -> klamm_client::Result<()> {
/// let created = admin.create_topic(klamm_client::admin::NewTopic::new("orders")).await?;
/// println!("{:?} partitions", created.partitions);
/// # Ok(()) }
/// ```
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct CreatedTopic {
    /// The id of the topic; `None` if it was only validated.
    pub id: Option<String>,
    /// Number of partitions; `None` without the permission to describe the topic's settings.
    pub partitions: Option<i32>,
    /// Number of replicas of each partition; `None` without the same permission.
    pub replication_factor: Option<i16>,
}

/// More partitions for a topic.
///
/// ```
/// let partitions = klamm_client::admin::NewPartitions::total(12);
/// ```
#[derive(Clone, Debug)]
#[must_use]
pub struct NewPartitions {
    total: i32,
    replicas: Option<Vec<Vec<i32>>>,
    validate_only: bool,
}

impl NewPartitions {
    /// Number of partitions that the topic has afterwards.
    pub fn total(count: i32) -> NewPartitions {
        NewPartitions { total: count, replicas: None, validate_only: false }
    }

    /// The brokers of each added partition, with the preferred leader first.
    ///
    /// ```
    /// let two_more = klamm_client::admin::NewPartitions::total(12).replicas([[1, 2], [2, 3]]);
    /// ```
    pub fn replicas(self, brokers: impl IntoIterator<Item = impl Into<Vec<i32>>>) -> NewPartitions {
        NewPartitions { replicas: Some(brokers.into_iter().map(Into::into).collect()), ..self }
    }

    /// The cluster only checks whether it would add the partitions.
    pub fn validate_only(self) -> NewPartitions {
        NewPartitions { validate_only: true, ..self }
    }
}

impl Admin {
    /// Creates a topic.
    ///
    /// # Errors
    /// [`ErrorKind::AlreadyExists`](crate::ErrorKind); the name or a setting is invalid; there are too few brokers.
    ///
    /// ```
    /// # async fn example(admin: &klamm_client::Admin) -> klamm_client::Result<()> {
    /// use klamm_client::{ErrorKind, admin::NewTopic};
    ///
    /// match admin.create_topic(NewTopic::new("orders").partitions(6)).await {
    ///     Err(error) if error.kind() != ErrorKind::AlreadyExists => return Err(error),
    ///     _ => println!("the topic exists"),
    /// }
    /// # Ok(()) }
    /// ```
    pub async fn create_topic(&self, topic: NewTopic) -> Result<CreatedTopic> {
        let name = topic.name.clone();
        let validate_only = topic.validate_only;
        let results = topics::create_topics(self.cluster(), vec![topic.into_engine()], validate_only).await;
        let created = results.and_then(only).map_err(|fault| at_topic("create", &name, fault))?;
        Ok(CreatedTopic {
            id: known_id(created.topic_id).filter(|_| !validate_only),
            partitions: known(created.num_partitions),
            replication_factor: known(created.replication_factor),
        })
    }

    /// Adds partitions to a topic. Producers then send many keys to other partitions than before.
    ///
    /// # Errors
    /// [`ErrorKind::NotFound`](crate::ErrorKind); `INVALID_PARTITIONS` if the topic has that many already.
    ///
    /// ```
    /// # async fn example(admin: &klamm_client::Admin) -> klamm_client::Result<()> {
    /// admin.add_partitions("orders", klamm_client::admin::NewPartitions::total(12)).await?;
    /// # Ok(()) }
    /// ```
    pub async fn add_partitions(&self, topic: &str, partitions: NewPartitions) -> Result<()> {
        let assignment = |broker_ids| CreatePartitionsAssignment { broker_ids };
        let wanted = CreatePartitionsTopic {
            name: topic.to_owned(),
            count: partitions.total,
            assignments: partitions.replicas.map(|brokers| brokers.into_iter().map(assignment).collect()),
        };
        let results = topics::create_partitions(self.cluster(), vec![wanted], partitions.validate_only).await;
        results.and_then(only).map_err(|fault| at_topic("add partitions to", topic, fault))
    }
}
