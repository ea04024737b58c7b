//! Committed offsets of groups (Kafka: `OffsetCommitRequest`, `OffsetFetchRequest`, `ListConsumerGroupOffsetsHandler`).

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use klamm_base::text::listed;
use klamm_base::{ErrorCode, TopicPartition, Uuid};
use klamm_wire::offset_commit::{OffsetCommitRequestPartition, OffsetCommitRequestTopic};
use klamm_wire::offset_fetch::{
    OffsetFetchRequestGroup, OffsetFetchRequestTopic, OffsetFetchRequestTopics, OffsetFetchResponseGroup,
    OffsetFetchResponsePartitions, OffsetFetchResponseTopics,
};
use klamm_wire::{ApiKey, OffsetCommitRequest, OffsetFetchRequest, OffsetFetchResponse};

use super::extensions::OnCommit;
use crate::runtime::BoxFuture;
use crate::{ClientFault, Cluster, Connection, CoordinatorType, Topic};

/// Last version of both APIs that has topic names; later ones have topic ids (KIP-848).
const LAST_VERSION_WITH_NAMES: i16 = 9;
/// The first version in which a request asks for several groups.
const FIRST_BATCHED_FETCH: i16 = 8;
/// The first version with `require_stable` (KIP-447). Kafka's consumer omits it in older ones.
const FIRST_STABLE_FETCH: i16 = 7;

/// A committed position in a partition.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Committed {
    pub offset: i64,
    /// Leader epoch of the last record that was read; -1 when it is not known.
    pub leader_epoch: i32,
    pub metadata: String,
}

/// The sender of a commit (Kafka: `ConsumerGroupMetadata`).
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct GroupMetadata {
    pub group_id: String,
    /// The generation or member epoch. Outside the group it is -1, and the member id is empty.
    pub generation_id: i32,
    pub member_id: String,
    pub group_instance_id: Option<String>,
}

impl GroupMetadata {
    /// A tool, or a consumer that does not join. The group must have no members.
    pub fn outside(group_id: impl Into<String>) -> GroupMetadata {
        GroupMetadata {
            group_id: group_id.into(),
            generation_id: -1,
            member_id: String::new(),
            group_instance_id: None,
        }
    }
}

/// Topic ids, for versions without topic names. Empty unless every topic has one.
#[derive(Default)]
struct Ids {
    by_name: BTreeMap<String, Uuid>,
}

impl Ids {
    async fn of(cluster: &Cluster, partitions: impl IntoIterator<Item = &TopicPartition>) -> Ids {
        let names = partitions.into_iter().map(|partition| partition.topic.to_string()).collect();
        let Ok(topics) = cluster.topics(&names, false).await else { return Ids::default() };
        let id = |(name, topic): (String, Result<Arc<Topic>, ClientFault>)| {
            let id = topic.ok()?.id;
            (id != Uuid::ZERO).then_some((name, id))
        };
        // A topic that does not exist has a name only.
        Ids { by_name: topics.into_iter().map(id).collect::<Option<_>>().unwrap_or_default() }
    }

    fn version_max(&self) -> i16 {
        if self.by_name.is_empty() { LAST_VERSION_WITH_NAMES } else { i16::MAX }
    }

    fn of_topic(&self, name: &str) -> Uuid {
        self.by_name.get(name).copied().unwrap_or(Uuid::ZERO)
    }

    /// The name of a topic in a response, which holds either that or the id.
    fn name_of(&self, name: String, id: Uuid) -> String {
        if !name.is_empty() {
            return name;
        }
        let found = self.by_name.iter().find(|(_, known)| **known == id);
        found.map(|(name, _)| name.clone()).unwrap_or_default()
    }
}

/// Commits offsets; each partition has its own error code.
///
/// # Errors
/// [`ClientFault`] of the whole request.
pub async fn commit(
    cluster: &Cluster,
    committer: GroupMetadata,
    offsets: &BTreeMap<TopicPartition, Committed>,
) -> Result<BTreeMap<TopicPartition, ErrorCode>, ClientFault> {
    boxed_commit(cluster, committer, offsets).await
}

fn boxed_commit<'a>(
    cluster: &'a Cluster,
    committer: GroupMetadata,
    offsets: &'a BTreeMap<TopicPartition, Committed>,
) -> BoxFuture<'a, Result<BTreeMap<TopicPartition, ErrorCode>, ClientFault>> {
    Box::pin(async move {
        let ids = Ids::of(cluster, offsets.keys()).await;
        let mut topics: Vec<OffsetCommitRequestTopic> = Vec::new();
        for (partition, committed) in offsets {
            let committed = OffsetCommitRequestPartition {
                partition_index: partition.partition,
                committed_offset: committed.offset,
                committed_leader_epoch: committed.leader_epoch,
                committed_metadata: Some(committed.metadata.clone()),
            };
            match topics.last_mut().filter(|last| *last.name == *partition.topic) {
                Some(last) => last.partitions.push(committed),
                None => topics.push(OffsetCommitRequestTopic {
                    name: partition.topic.to_string(),
                    topic_id: ids.of_topic(&partition.topic),
                    partitions: vec![committed],
                }),
            }
        }
        let request = OffsetCommitRequest {
            group_id: committer.group_id,
            generation_id_or_member_epoch: committer.generation_id,
            member_id: committer.member_id,
            group_instance_id: committer.group_instance_id,
            topics,
            ..OffsetCommitRequest::default()
        };
        let response = cluster
            .send_to_coordinator_at_most(
                CoordinatorType::Group,
                &request.group_id,
                &request,
                ids.version_max(),
                |response| {
                    let mut all = response.topics.iter().flat_map(|topic| &topic.partitions);
                    all.next().map_or(0, |partition| partition.error_code)
                },
            )
            .await?;
        let topics = response.topics.into_iter();
        let partitions = topics.flat_map(|topic| {
            let name = ids.name_of(topic.name, topic.topic_id);
            topic.partitions.into_iter().map(move |partition| {
                let place = TopicPartition::new(name.as_str(), partition.partition_index);
                (place, ErrorCode::from_code(partition.error_code))
            })
        });
        let codes: BTreeMap<TopicPartition, ErrorCode> = partitions.collect();
        for (partition, _) in codes.iter().filter(|(_, code)| **code == ErrorCode::UnknownTopicId) {
            // The topic was deleted, and may exist again with another id.
            cluster.forget_topic(&partition.topic);
        }
        Ok(codes)
    })
}

/// Commits offsets, and returns them if all partitions have succeeded.
///
/// # Errors
/// [`ClientFault`] of the request, or of the first partition that has one.
pub(super) async fn commit_all(
    cluster: &Cluster,
    committer: GroupMetadata,
    offsets: BTreeMap<TopicPartition, Committed>,
    on_commit: Option<&OnCommit>,
) -> Result<BTreeMap<TopicPartition, i64>, ClientFault> {
    for (partition, error) in commit(cluster, committer, &offsets).await? {
        let message = format!("the offset of {partition} was not committed");
        ClientFault::check(error.code(), Some(message))?;
    }
    let offsets: BTreeMap<_, _> =
        offsets.into_iter().map(|(partition, committed)| (partition, committed.offset)).collect();
    tracing::debug!(
        offsets = listed(offsets.iter().map(|(partition, offset)| format!("{partition}={offset}"))),
        "committed"
    );
    on_commit.inspect(|on_commit| on_commit(&offsets));
    Ok(offsets)
}

/// The offsets of a group: of some partitions, or of all that it has committed. With `require_stable` the coordinator
/// refuses while a transaction that commits them is open, if it is new enough for that.
///
/// # Errors
/// [`ClientFault`]: that of the group, or of the first partition that has one.
pub async fn fetch(
    cluster: &Cluster,
    group_id: &str,
    partitions: Option<&BTreeSet<TopicPartition>>,
    require_stable: bool,
) -> Result<BTreeMap<TopicPartition, Committed>, ClientFault> {
    boxed_fetch(cluster, group_id, partitions, require_stable).await
}

fn boxed_fetch<'a>(
    cluster: &'a Cluster,
    group_id: &'a str,
    partitions: Option<&'a BTreeSet<TopicPartition>>,
    require_stable: bool,
) -> BoxFuture<'a, Result<BTreeMap<TopicPartition, Committed>, ClientFault>> {
    Box::pin(
        async move { fetch_as(cluster, &GroupMetadata::outside(group_id), partitions, require_stable).await },
    )
}

/// As [`fetch`], for a member of a group with the consumer protocol, whose id and epoch the coordinator checks.
pub(super) fn fetch_as<'a>(
    cluster: &'a Cluster,
    member: &'a GroupMetadata,
    partitions: Option<&'a BTreeSet<TopicPartition>>,
    require_stable: bool,
) -> BoxFuture<'a, Result<BTreeMap<TopicPartition, Committed>, ClientFault>> {
    Box::pin(async move {
        let group_id = &*member.group_id;
        let ids = match partitions {
            Some(partitions) => Ids::of(cluster, partitions).await,
            None => Ids::default(),
        };
        let topics = partitions.map(by_topic);
        let call = |coordinator: Connection| {
            let ids = &ids;
            let topics = topics.clone();
            async move {
                let version = coordinator.ranges().version_of(ApiKey::OffsetFetch, ids.version_max())?;
                let request = fetch_request(member, topics, ids, require_stable, version);
                coordinator.call_at_most(&request, version).await.map(|(response, _)| response)
            }
        };
        let error_of = |response: &OffsetFetchResponse| match response.groups.first() {
            Some(group) => group.error_code,
            None => response.error_code,
        };
        let ask = || cluster.try_coordinator(CoordinatorType::Group, group_id, call, error_of);
        let response = cluster.retry(ask).await?;
        ClientFault::check(error_of(&response), None)?;
        let topics = match response.groups.into_iter().next() {
            Some(OffsetFetchResponseGroup { topics, .. }) => topics,
            None => response.topics.into_iter().map(as_new_topic).collect(),
        };
        let mut found = BTreeMap::new();
        for topic in topics {
            let name = ids.name_of(topic.name, topic.topic_id);
            for partition in topic.partitions {
                if partition.error_code == ErrorCode::UnknownTopicId.code() {
                    cluster.forget_topic(&name);
                }
                ClientFault::check(partition.error_code, None)?;
                if partition.committed_offset >= 0 {
                    let committed = Committed {
                        offset: partition.committed_offset,
                        leader_epoch: partition.committed_leader_epoch,
                        metadata: partition.metadata.unwrap_or_default(),
                    };
                    found.insert(TopicPartition::new(name.as_str(), partition.partition_index), committed);
                }
            }
        }
        Ok(found)
    })
}

/// An OffsetFetch request in this version. Without `topics`, it asks for all.
fn fetch_request(
    member: &GroupMetadata,
    topics: Option<BTreeMap<String, Vec<i32>>>,
    ids: &Ids,
    require_stable: bool,
    version: i16,
) -> OffsetFetchRequest {
    let require_stable = require_stable && version >= FIRST_STABLE_FETCH;
    if version < FIRST_BATCHED_FETCH {
        let topics = topics.map(old_topics);
        return OffsetFetchRequest {
            require_stable,
            group_id: member.group_id.clone(),
            topics,
            groups: Vec::new(),
        };
    }
    let group = OffsetFetchRequestGroup {
        group_id: member.group_id.clone(),
        member_id: (!member.member_id.is_empty()).then(|| member.member_id.clone()),
        member_epoch: member.generation_id,
        topics: topics.map(|topics| new_topics(topics, ids)),
    };
    OffsetFetchRequest {
        require_stable,
        groups: vec![group],
        topics: Some(Vec::new()),
        ..OffsetFetchRequest::default()
    }
}

fn by_topic(partitions: &BTreeSet<TopicPartition>) -> BTreeMap<String, Vec<i32>> {
    let mut topics = BTreeMap::<String, Vec<i32>>::new();
    for partition in partitions {
        topics.entry(partition.topic.to_string()).or_default().push(partition.partition);
    }
    topics
}

fn old_topics(topics: BTreeMap<String, Vec<i32>>) -> Vec<OffsetFetchRequestTopic> {
    let topic = |(name, partition_indexes)| OffsetFetchRequestTopic { name, partition_indexes };
    topics.into_iter().map(topic).collect()
}

fn new_topics(topics: BTreeMap<String, Vec<i32>>, ids: &Ids) -> Vec<OffsetFetchRequestTopics> {
    let topic = |(name, partition_indexes): (String, Vec<i32>)| OffsetFetchRequestTopics {
        topic_id: ids.of_topic(&name),
        name,
        partition_indexes,
    };
    topics.into_iter().map(topic).collect()
}

fn as_new_topic(topic: klamm_wire::offset_fetch::OffsetFetchResponseTopic) -> OffsetFetchResponseTopics {
    let partitions = topic.partitions.into_iter().map(|partition| OffsetFetchResponsePartitions {
        partition_index: partition.partition_index,
        committed_offset: partition.committed_offset,
        committed_leader_epoch: partition.committed_leader_epoch,
        metadata: partition.metadata,
        error_code: partition.error_code,
    });
    OffsetFetchResponseTopics {
        name: topic.name,
        partitions: partitions.collect(),
        ..OffsetFetchResponseTopics::default()
    }
}

#[cfg(test)]
mod tests {
    use klamm_base::codec::Message;

    use super::*;

    #[test]
    fn offsets_are_asked_for_in_every_version() {
        let topics = || Some(BTreeMap::from([("t".to_owned(), vec![0])]));
        for version in OffsetFetchRequest::SCHEMA.versions.min..=OffsetFetchRequest::SCHEMA.versions.max {
            let request =
                fetch_request(&GroupMetadata::outside("g"), topics(), &Ids::default(), true, version);
            assert_eq!(request.require_stable, version >= FIRST_STABLE_FETCH);
            request.to_bytes(version).unwrap_or_else(|error| panic!("version {version}: {error}"));
        }
    }
}
