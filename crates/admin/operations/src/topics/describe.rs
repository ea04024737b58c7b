//! One topic with its partitions and replicas.

use std::collections::BTreeMap;

use klamm_client_core::admin::configs::{Resource, ResourceType, describe_request};
use klamm_client_core::admin::reassignments::Reassignment;
use klamm_client_core::{Cluster, TopicPartition};
use klamm_link::topic::{LINKED, TopicLink};
use schemars::JsonSchema;
use serde::Serialize;

use super::hosts::{TopicBroker, TopicBrokers};
use super::summary::{TopicHealth, TopicSummary, Usage};
use super::tiering::RemotePart;
use crate::Result;
use crate::brokers::ask::{self, Missing};
use crate::brokers::layout::{Layout, PartitionLayout};
use crate::brokers::moving;
use crate::configs::entries_of;

#[derive(Debug, Serialize, JsonSchema)]
pub struct TopicDetails {
    pub topic: TopicSummary,
    pub id: String,
    /// Whether the topic uses remote storage. Its sizes are then those on the brokers' disks. Null if the settings of
    /// the topic cannot be read.
    pub tiered: Option<bool>,
    /// The link that copies the topic, so that clients cannot write to it. Null also if the settings cannot be read.
    pub link: Option<String>,
    /// Size of the remote segments. Null if that of a partition is.
    pub remote_size_bytes: Option<i64>,
    /// The live brokers, and others that have a replica.
    pub brokers: Vec<TopicBroker>,
    pub partitions: Vec<PartitionDetails>,
    pub missing: Vec<Missing>,
}

#[derive(Debug, Serialize, JsonSchema)]
pub struct PartitionDetails {
    pub partition: i32,
    pub leader: Option<i32>,
    pub health: TopicHealth,
    pub start_offset: Option<i64>,
    /// The first offset on the leader's disk. Null unless the topic is tiered.
    pub local_start_offset: Option<i64>,
    /// The last offset in remote storage. Null if there is none.
    pub last_copied_offset: Option<i64>,
    /// The high watermark.
    pub end_offset: Option<i64>,
    /// Size of the largest replica.
    pub size_bytes: Option<i64>,
    /// Size of the remote segments. Null unless the topic is tiered, and the leader is Klamm.
    pub remote_size_bytes: Option<i64>,
    /// The first one is the preferred leader.
    pub replicas: Vec<Replica>,
}

#[derive(Debug, Serialize, JsonSchema)]
pub struct Replica {
    pub broker: i32,
    pub state: ReplicaState,
    /// What a running reassignment does with the replica.
    pub movement: Option<Movement>,
    pub size_bytes: Option<i64>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum ReplicaState {
    Leader,
    InSync,
    OutOfSync,
    /// Its broker or its log directory is down.
    Offline,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum Movement {
    Adding,
    Removing,
}

/// # Errors
/// The topic does not exist, the user may not describe it, or no broker responds.
pub async fn describe(cluster: &Cluster, name: &str) -> Result<TopicDetails> {
    let layout = Layout::of(cluster, [name]).await?;
    let topic = layout.topic(name)?;
    let ids: Vec<_> = layout.partition_ids().collect();
    let (usage, moving, remote, link) = tokio::join!(
        Usage::load(cluster, &layout, &ids),
        moving::behind(cluster, &layout),
        RemotePart::load(cluster, &layout, topic),
        link_of(cluster, name)
    );
    let mut summary = TopicSummary::of(topic, &moving);
    usage.fill(&mut summary, topic);
    let partitions = ids.iter().zip(&topic.partitions).map(|(id, partition)| {
        Observed {
            id,
            partition,
            moving: moving.get(id),
            usage: &usage,
            remote: &remote,
            alive: &layout.brokers,
        }
        .details()
    });
    Ok(TopicDetails {
        topic: summary,
        id: topic.id.to_string(),
        tiered: remote.is_tiered,
        link,
        remote_size_bytes: ids.iter().map(|id| usage.sizes.in_remote_storage(id)).sum(),
        brokers: TopicBrokers::of(&layout).items,
        partitions: partitions.collect(),
        missing: [usage.missing(), remote.missing()].concat(),
    })
}

async fn link_of(cluster: &Cluster, topic: &str) -> Option<String> {
    let resource = Resource { kind: ResourceType::Topic, name: topic.to_owned() };
    let request = describe_request([resource], Some(&[LINKED]));
    let entries = entries_of(ask::any(cluster, || cluster.send_to_any(&request)).await.ok()?).ok()?;
    let settings = entries.into_iter().filter_map(|entry| Some((entry.name, entry.value?))).collect();
    TopicLink::of(&settings)
        .filter(|link| link.ended.is_none() && !link.name.is_empty())
        .map(|link| link.name)
}

/// What is known about one partition.
struct Observed<'a> {
    id: &'a TopicPartition,
    partition: &'a PartitionLayout,
    moving: Option<&'a Reassignment>,
    usage: &'a Usage,
    remote: &'a RemotePart,
    alive: &'a BTreeMap<i32, Option<String>>,
}

impl Observed<'_> {
    fn details(&self) -> PartitionDetails {
        let range = self.usage.range(self.id);
        let replica = |broker: &i32| Replica {
            broker: *broker,
            state: self.state(*broker),
            movement: self.movement(*broker),
            size_bytes: self.usage.sizes.of_replica(self.id, *broker),
        };
        PartitionDetails {
            partition: self.partition.index,
            leader: self.partition.leader,
            health: TopicHealth::of(self.partition, self.moving),
            start_offset: range.map(|range| range.start),
            local_start_offset: self.remote.local_start(self.id),
            last_copied_offset: self.remote.last_copied(self.id),
            end_offset: range.map(|range| range.end),
            size_bytes: self.usage.sizes.of_partition(self.id),
            remote_size_bytes: self.usage.sizes.in_remote_storage(self.id),
            replicas: self.partition.replicas.iter().map(replica).collect(),
        }
    }

    fn state(&self, broker: i32) -> ReplicaState {
        if self.partition.leader == Some(broker) {
            ReplicaState::Leader
        } else if self.partition.offline.contains(&broker) || !self.alive.contains_key(&broker) {
            ReplicaState::Offline
        } else if self.partition.isr.contains(&broker) {
            ReplicaState::InSync
        } else {
            ReplicaState::OutOfSync
        }
    }

    fn movement(&self, broker: i32) -> Option<Movement> {
        let moving = self.moving?;
        let adding = moving.adding.contains(&broker).then_some(Movement::Adding);
        adding.or(moving.removing.contains(&broker).then_some(Movement::Removing))
    }
}
