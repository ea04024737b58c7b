//! DescribeShareGroupOffsets (key 90), versions 0-1: start offsets of share groups.
//!
//! | version | adds |
//! |---|---|
//! | 1 | the lag: the number of offsets that are not finished (KIP-1226) |
//!
//! On request, Klamm adds the numbers of waiting, locked and dead records, which it gets from the leaders. The start
//! offset is then the first unfinished one. The stored one, which Kafka reports, is from before the last acknowledgement.

use std::sync::Arc;

use klamm_base::{ErrorCode, SortedMap, TopicIdPartition, Uuid};
use klamm_coordinator::share::SharePartitionKey;
use klamm_coordinator::share::shard::contract::{
    NO_LEADER, NO_START, ShareState, StateRefusal, StateRequest,
};
use klamm_wire::describe_share_group_offsets::{
    DescribeShareGroupOffsetsRequestGroup as AskedGroup, DescribeShareGroupOffsetsRequestTopic as AskedTopic,
    DescribeShareGroupOffsetsResponseGroup as Group, DescribeShareGroupOffsetsResponsePartition as Partition,
    DescribeShareGroupOffsetsResponseTopic as Topic, ShareRecordCounts,
};
use klamm_wire::{ApiKey, DescribeShareGroupOffsetsRequest, DescribeShareGroupOffsetsResponse};

use super::check_group;
use super::persister;
use crate::api::own_requests::{Leader, leader_of};
use crate::api::{Api, Authorization, Cost, Listeners, Owner, handler};
use crate::broker::ReplicaManager;
use crate::broker::authorizer::{Operation, Resource, ResourceType};
use crate::host::peers::{Channel, Peer};
use crate::host::request::RequestContext;
use crate::partitions::shares::ShareMetrics;

pub const API: Api = Api {
    key: ApiKey::DescribeShareGroupOffsets,
    versions: 0..=1,
    owner: Owner::GroupCoordinator,
    listeners: Listeners::BROKER,
    authorization: Authorization::Resources(&[
        (Operation::Describe, ResourceType::Group),
        (Operation::Describe, ResourceType::Topic),
    ]),
    cost: Cost::Request,
    handler: handler!(replicas, |context, request| handle(replicas, context, request).await),
};

/// Values of `klamm_counts`.
const ALL_COUNTS: i8 = 1;
const ONLY_OWN_COUNTS: i8 = 2;
/// Maximum time for the counts of another leader.
const COUNTS_TIMEOUT_MS: u32 = 3_000;

pub async fn handle(
    replicas: &ReplicaManager,
    context: &RequestContext,
    request: DescribeShareGroupOffsetsRequest,
) -> DescribeShareGroupOffsetsResponse {
    let mut groups = Vec::new();
    let mut room = replicas.common.access.response_max / size_of::<Partition>();
    for AskedGroup { group_id, topics } in request.groups {
        let describing = Describing {
            replicas,
            context,
            group_id: group_id.as_str().into(),
            counts: request.klamm_counts,
        };
        // A request may name a large group often.
        let topics = describing.topics(topics).and_then(|topics| {
            let partitions = topics.iter().map(|topic| topic.partitions.len()).sum();
            room = room.checked_sub(partitions).ok_or(ErrorCode::PolicyViolation)?;
            Ok(topics)
        });
        groups.push(match topics {
            Ok(topics) => Group { group_id, topics: describing.fill(topics).await, ..Group::default() },
            Err(error) => Group { group_id, error_code: error.code(), ..Group::default() },
        });
    }
    DescribeShareGroupOffsetsResponse { groups, ..Default::default() }
}

type States = SortedMap<TopicIdPartition, Result<ShareState, StateRefusal>>;

struct Describing<'a> {
    replicas: &'a ReplicaManager,
    context: &'a RequestContext,
    group_id: Arc<str>,
    counts: i8,
}

impl Describing<'_> {
    /// The topics of the response, without offsets. Those that are unknown or forbidden have no id.
    fn topics(&self, asked: Option<Vec<AskedTopic>>) -> Result<Vec<Topic>, ErrorCode> {
        let common = &self.replicas.common;
        let rights = self.replicas.common.rights(self.context);
        let is_broker = self.counts == ONLY_OWN_COUNTS
            && rights.quiet().allow(Operation::ClusterAction, Resource::Cluster);
        if !is_broker {
            check_group(common, self.context, Operation::Describe, &self.group_id)?;
        }
        let image = common.image.get();
        let is_all = asked.is_none();
        let topics = asked.map_or_else(|| self.topics_with_state(), Ok)?.into_iter().filter_map(|topic| {
            let rights = if is_all { rights.quiet() } else { rights };
            let is_allowed =
                is_broker || rights.allow(Operation::Describe, Resource::Topic(&topic.topic_name));
            let error_code = if is_allowed { 0 } else { ErrorCode::TopicAuthorizationFailed.code() };
            let partition = |partition_index| Partition {
                partition_index,
                start_offset: NO_START,
                error_code,
                ..Default::default()
            };
            (is_allowed || !is_all).then(|| Topic {
                topic_id: if is_allowed { image.topic_id(&topic.topic_name) } else { Uuid::ZERO },
                topic_name: topic.topic_name,
                partitions: topic.partitions.into_iter().map(partition).collect(),
            })
        });
        Ok(topics.collect())
    }

    fn topics_with_state(&self) -> Result<Vec<AskedTopic>, ErrorCode> {
        let common = &self.replicas.common;
        let ids: Vec<TopicIdPartition> =
            self.replicas.coordinators.groups.read(&common.settings(), &self.group_id, |shard| {
                shard.share(&self.group_id).map(|group| group.initialized().collect()).unwrap_or_default()
            })?;
        let image = common.image.get();
        let topics = ids.chunk_by(|a, b| a.topic_id == b.topic_id).filter_map(|ids| {
            let topic_name = image.topics.by_id(ids[0].topic_id)?.name.to_string();
            Some(AskedTopic { topic_name, partitions: ids.iter().map(|id| id.partition).collect() })
        });
        Ok(topics.collect())
    }

    async fn fill(&self, mut topics: Vec<Topic>) -> Vec<Topic> {
        let states =
            if self.counts == ONLY_OWN_COUNTS { States::new() } else { self.add_offsets(&mut topics).await };
        if matches!(self.counts, ALL_COUNTS | ONLY_OWN_COUNTS) {
            self.add_counts(&mut topics).await;
        }
        if self.counts == ALL_COUNTS {
            self.refine(&mut topics, &states).await;
        }
        topics
    }

    async fn add_offsets(&self, topics: &mut [Topic]) -> States {
        let common = &self.replicas.common;
        let partitions = &self.replicas.partitions;
        let image = common.image.get();
        let exists = |id: &TopicIdPartition| image.topics.partition(id.topic_id, id.partition).is_some();
        // Without the topic, no share partition has state.
        let has_state =
            image.topic(crate::coordinators::SHARE_STATE_TOPIC).is_some() && !self.group_id.is_empty();
        let ids = each(topics).map(|(id, ..)| id).filter(|id| has_state && exists(id));
        let requests = ids.map(|id| (id, StateRequest::Summarize)).collect();
        let states = persister::ask(&self.replicas.coordinators, &self.group_id, requests).await;
        let ends = common
            .end_offsets(each(topics).map(|(id, name, _)| (name.to_owned(), id.partition)).collect())
            .await;
        for (id, name, partition) in each(topics) {
            let state = match states.get(&id) {
                None => continue,
                Some(Ok(state)) => state,
                Some(Err(refusal)) => {
                    partition.error_code = refusal.error.code();
                    partition.error_message = refusal.message.clone();
                    continue;
                }
            };
            partition.start_offset = state.start;
            partition.leader_epoch = state.leader_epoch;
            let own = partitions.by_id(id.topic_id, id.partition).filter(|own| own.led_since().is_some());
            match own.map(|own| own.consumer_ends().0).or(ends.get(&(name.to_owned(), id.partition)).copied())
            {
                _ if state.start == NO_START || state.finished < 0 => {}
                Some(end) => {
                    partition.lag = end.saturating_sub(state.start).saturating_sub(state.finished.into())
                }
                None => partition.error_code = ErrorCode::LeaderNotAvailable.code(),
            }
        }
        states
    }

    /// Moves start offsets behind finished records, and removes the counts from before a reset.
    async fn refine(&self, topics: &mut [Topic], summaries: &States) {
        let summary = |id: &TopicIdPartition| summaries.get(id)?.as_ref().ok();
        let ids = each(topics).map(|(id, ..)| id).filter(|id| summary(id).is_some_and(|it| it.finished > 0));
        let reads = ids.map(|id| (id, StateRequest::Read { leader_epoch: NO_LEADER }));
        let states = persister::ask(&self.replicas.coordinators, &self.group_id, reads.collect()).await;
        for (id, _, partition) in each(topics) {
            partition
                .klamm_counts
                .retain(|counts| summary(&id).is_none_or(|it| it.state_epoch == counts.state_epoch));
            if let Some(Ok(state)) = states.get(&id) {
                partition.start_offset = state.first_unfinished();
            }
        }
    }

    async fn add_counts(&self, topics: &mut [Topic]) {
        let common = &self.replicas.common;
        let shares = &self.replicas.shares;
        let mut elsewhere: SortedMap<Peer, Vec<AskedTopic>> = SortedMap::new();
        for (id, name, partition) in each(topics) {
            let key = SharePartitionKey {
                topic_id: id.topic_id,
                partition: id.partition,
                group_id: self.group_id.clone(),
            };
            partition
                .klamm_counts
                .extend(shares.get(&key).and_then(|share| shares.metrics_of(&share)).map(counts_of));
            if let (ALL_COUNTS, Leader::Elsewhere(peer)) = (self.counts, leader_of(common, id)) {
                let asked = AskedTopic { topic_name: name.to_owned(), partitions: vec![id.partition] };
                elsewhere.entry(peer).or_default().push(asked);
            }
        }
        let calls = elsewhere.into_iter().map(|(peer, topics)| {
            let groups = vec![AskedGroup { group_id: self.group_id.to_string(), topics: Some(topics) }];
            let request = DescribeShareGroupOffsetsRequest { groups, klamm_counts: ONLY_OWN_COUNTS };
            common.host.peers.call((peer, Channel::Metrics), COUNTS_TIMEOUT_MS, request)
        });
        let mut found = SortedMap::new();
        for call in calls.collect::<Vec<_>>() {
            for mut group in call.await.map(|response| response.groups).unwrap_or_default() {
                found.extend(
                    each(&mut group.topics)
                        .map(|(id, _, partition)| (id, std::mem::take(&mut partition.klamm_counts))),
                );
            }
        }
        for (id, _, partition) in each(topics) {
            found.remove(&id).into_iter().for_each(|counts| partition.klamm_counts = counts);
        }
    }
}

/// The partitions of all topics that have an id, with the name of their topic.
fn each(topics: &mut [Topic]) -> impl Iterator<Item = (TopicIdPartition, &str, &mut Partition)> {
    topics.iter_mut().filter(|topic| topic.topic_id != Uuid::ZERO).flat_map(
        |Topic { topic_name, topic_id, partitions }| {
            let name = topic_name.as_str();
            let topic_id = *topic_id;
            partitions
                .iter_mut()
                .map(move |it| (TopicIdPartition { topic_id, partition: it.partition_index }, name, it))
        },
    )
}

fn counts_of(ShareMetrics { counts, blocked, state_epoch, .. }: ShareMetrics) -> ShareRecordCounts {
    ShareRecordCounts {
        waiting: counts.waiting,
        locked: counts.locked,
        dead: counts.dead,
        expired: counts.expired,
        invalid_headers: counts.invalid_headers,
        blocked_by: blocked.map_or("", |(limit, _)| limit.name()).to_owned(),
        blocked_offset: blocked.map_or(-1, |(_, offset)| offset),
        state_epoch,
    }
}
