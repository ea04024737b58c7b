//! Lists, describes and deletes topics.

use klamm_client_core::TopicPartition;
use klamm_client_core::admin::topics;

use super::client::Admin;
use super::outcome::{at_topic, cannot, known, known_id, only};
use crate::error::Result;

/// Kafka's default of `max.request.partition.size.limit`.
const PARTITIONS_PER_RESPONSE: i32 = 2000;

/// A topic in a list.
///
/// ```
/// # async fn example(admin: &klamm_client::Admin) -> klamm_client::Result<()> {
/// let own = admin.list_topics().await?.into_iter().filter(|topic| !topic.is_internal).count();
/// # Ok(()) }
/// ```
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct TopicListing {
    /// The name of the topic.
    pub name: String,
    /// The id of the topic; `None` before Kafka 2.8.
    pub id: Option<String>,
    /// Whether the topic is one of the cluster's own, such as `__consumer_offsets`.
    pub is_internal: bool,
}

/// A topic with its partitions.
///
/// ```
/// # async fn example(admin: &klamm_client::Admin) -> klamm_client::Result<()> {
/// println!("{} partitions", admin.describe_topic("orders").await?.partitions.len());
/// # Ok(()) }
/// ```
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct TopicDescription {
    /// The name of the topic.
    pub name: String,
    /// The id of the topic; `None` before Kafka 2.8.
    pub id: Option<String>,
    /// Whether the topic is one of the cluster's own, such as `__consumer_offsets`.
    pub is_internal: bool,
    /// The partitions, sorted by index.
    pub partitions: Vec<PartitionDescription>,
}

/// A partition with the brokers that store it.
///
/// ```
/// # async fn example(admin: &klamm_client::Admin) -> klamm_client::Result<()> {
/// let topic = admin.describe_topic("orders").await?;
/// let is_healthy = topic.partitions.iter().all(|partition| partition.isr.len() == partition.replicas.len());
/// # Ok(()) }
/// ```
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct PartitionDescription {
    /// The topic and the index.
    pub partition: TopicPartition,
    /// `None` while the partition is offline.
    pub leader: Option<i32>,
    /// Grows with each change of the leader; `None` before Kafka 2.1.
    pub leader_epoch: Option<i32>,
    /// All replicas, with the preferred leader first.
    pub replicas: Vec<i32>,
    /// The replicas that are in sync.
    pub isr: Vec<i32>,
    /// Replicas outside the ISR that can become the leader without a loss of records (KIP-966).
    pub eligible_leaders: Vec<i32>,
    /// Replicas that were eligible until they stopped uncleanly.
    pub last_known_eligible_leaders: Vec<i32>,
}

impl TopicDescription {
    fn of(topic: topics::TopicDescription) -> TopicDescription {
        let partitions = topic.partitions.into_iter().map(|partition| PartitionDescription {
            partition: TopicPartition::new(topic.name.as_str(), partition.index),
            leader: partition.leader,
            leader_epoch: known(partition.leader_epoch),
            replicas: partition.replicas,
            isr: partition.isr,
            eligible_leaders: partition.eligible_leaders.unwrap_or_default(),
            last_known_eligible_leaders: partition.last_known_elr.unwrap_or_default(),
        });
        let partitions = partitions.collect();
        TopicDescription {
            name: topic.name,
            id: known_id(topic.id),
            is_internal: topic.is_internal,
            partitions,
        }
    }
}

impl Admin {
    /// The topics that this client may describe, including internal ones, sorted by name.
    ///
    /// # Errors
    /// No broker responds.
    ///
    /// ```
    /// # async fn example(admin: &klamm_client::Admin) -> klamm_client::Result<()> {
    /// for topic in admin.list_topics().await? {
    ///     println!("{}", topic.name);
    /// }
    /// # Ok(()) }
    /// ```
    pub async fn list_topics(&self) -> Result<Vec<TopicListing>> {
        let listed =
            topics::list_topics(self.cluster()).await.map_err(|fault| cannot("list topics", fault))?;
        let listing = |topics::TopicListing { name, id, is_internal }| TopicListing {
            name,
            id: known_id(id),
            is_internal,
        };
        Ok(listed.into_iter().map(listing).collect())
    }

    /// Describes a topic. It never creates one.
    ///
    /// # Errors
    /// [`ErrorKind::NotFound`](crate::ErrorKind), also if the broker has not learnt of a new topic yet.
    ///
    /// ```
    /// # async fn example(admin: &klamm_client::Admin) -> klamm_client::Result<()> {
    /// for partition in admin.describe_topic("orders").await?.partitions {
    ///     println!("{} is led by {:?}", partition.partition, partition.leader);
    /// }
    /// # Ok(()) }
    /// ```
    pub async fn describe_topic(&self, topic: &str) -> Result<TopicDescription> {
        let results =
            topics::describe_topics(self.cluster(), &[topic.to_owned()], PARTITIONS_PER_RESPONSE).await;
        results.and_then(only).map(TopicDescription::of).map_err(|fault| at_topic("describe", topic, fault))
    }

    /// Deletes a topic with its records, and the offsets that groups have committed for it.
    ///
    /// # Errors
    /// [`ErrorKind::NotFound`](crate::ErrorKind); `TOPIC_DELETION_DISABLED` unless the cluster has `delete.topic.enable`.
    pub async fn delete_topic(&self, topic: &str) -> Result<()> {
        let results = topics::delete_topics(self.cluster(), &[topic.to_owned()]).await;
        results.and_then(only).map_err(|fault| at_topic("delete", topic, fault))
    }
}
