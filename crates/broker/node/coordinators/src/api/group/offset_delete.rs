//! OffsetDelete (key 47), version 0: removes stored positions of topics that a group no longer reads (KIP-496).
//!
//! This file refuses unknown partitions. The coordinator gets the request in any case, because the group may be unknown.

use std::collections::{BTreeMap, BTreeSet};

use klamm_base::{ErrorCode, Uuid};
use klamm_coordinator::group::contract::{GroupLimits, GroupResponse};
use klamm_coordinator::group::shard::GroupShard;
use klamm_node_host::access::authorizer::{AuthorizationContext, Operation, Resource, ResourceType};
use klamm_node_host::api::{Api, Authorization, Cost, Listeners, Owner, handler};
use klamm_node_host::image::ImageView;
use klamm_node_host::request::RequestContext;
use klamm_wire::offset_delete::{
    OffsetDeleteRequestTopic, OffsetDeleteResponsePartition, OffsetDeleteResponseTopic,
};
use klamm_wire::{ApiKey, OffsetDeleteRequest, OffsetDeleteResponse};

use super::ask;
use crate::Coordinators;

pub static API: Api<Coordinators> = Api {
    key: ApiKey::OffsetDelete,
    versions: 0..=0,
    owner: Owner::GroupCoordinator,
    listeners: Listeners::BROKER,
    authorization: Authorization::Resources(&[
        (Operation::Delete, ResourceType::Group),
        (Operation::Read, ResourceType::Topic),
    ]),
    cost: Cost::Request,
    handler: handler!(coordinators, |context, request| handle(coordinators, context, request).await),
};

pub async fn handle(
    coordinators: &Coordinators,
    context: &RequestContext,
    mut request: OffsetDeleteRequest,
) -> OffsetDeleteResponse {
    let rights = coordinators.common.rights(context);
    if let Err(denied) = rights.check(Operation::Delete, Resource::Group(&request.group_id)) {
        return refuse(denied.into());
    }
    let mut unknown = Topics::default();
    let asked = core::mem::take(&mut request.topics);
    let image = coordinators.common.image.get();
    let named: usize = asked.iter().map(|topic| topic.partitions.len()).sum();
    let mut seen = (named > REPEATED_MAX).then(BTreeSet::new);
    let existing = |topic| existing(&image, rights, topic, seen.as_mut(), &mut unknown);
    request.topics = asked.into_iter().filter_map(existing).collect();
    match delete(coordinators, context, &request).await {
        Ok(response) if response.error_code == ErrorCode::None.code() => {
            OffsetDeleteResponse { topics: unknown.merged(response.topics), ..response }
        }
        Ok(refused) => refused,
        Err(error) => refuse(error),
    }
}

fn refuse(error: ErrorCode) -> OffsetDeleteResponse {
    OffsetDeleteResponse { error_code: error.code(), ..OffsetDeleteResponse::default() }
}

/// Maximum number of partitions in a request that are deleted as often as they are named, as in Kafka. In larger requests,
/// each is deleted once.
const REPEATED_MAX: usize = 1_000;

/// Returns the existing partitions of a topic that are not in `seen`. Unknown ones, and those that the client may not read,
/// get an error.
fn existing(
    image: &ImageView,
    rights: AuthorizationContext<'_>,
    mut topic: OffsetDeleteRequestTopic,
    mut seen: Option<&mut BTreeSet<(Uuid, i32)>>,
    unknown: &mut Topics,
) -> Option<OffsetDeleteRequestTopic> {
    let denied = rights.check(Operation::Read, Resource::Topic(&topic.name)).err();
    let error = denied.map_or(ErrorCode::UnknownTopicOrPartition, ErrorCode::from);
    let found = image.topic(&topic.name).filter(|_| denied.is_none());
    let mut missing = Vec::new();
    topic.partitions.retain(|partition| {
        let index = partition.partition_index;
        if let Some(found) = found.filter(|topic| topic.partition(index).is_some()) {
            return seen.as_mut().is_none_or(|seen| seen.insert((found.id, index)));
        }
        missing.push(OffsetDeleteResponsePartition { partition_index: index, error_code: error.code() });
        false
    });
    if found.is_none() || !missing.is_empty() {
        unknown.add(OffsetDeleteResponseTopic { name: topic.name.clone(), partitions: missing });
    }
    Some(topic).filter(|topic| !topic.partitions.is_empty())
}

/// Results by topic.
#[derive(Default)]
struct Topics {
    answers: Vec<OffsetDeleteResponseTopic>,
    places: BTreeMap<String, usize>,
}

impl Topics {
    fn add(&mut self, topic: OffsetDeleteResponseTopic) {
        match self.places.get(&topic.name) {
            Some(&at) => self.answers[at].partitions.extend(topic.partitions),
            None => {
                self.places.insert(topic.name.clone(), self.answers.len());
                self.answers.push(topic);
            }
        }
    }

    /// Adds the coordinator's results after the others. Without others, their order remains.
    fn merged(mut self, topics: Vec<OffsetDeleteResponseTopic>) -> Vec<OffsetDeleteResponseTopic> {
        if self.answers.is_empty() {
            return topics;
        }
        topics.into_iter().for_each(|topic| self.add(topic));
        self.answers
    }
}

async fn delete(
    coordinators: &Coordinators,
    context: &RequestContext,
    request: &OffsetDeleteRequest,
) -> Result<OffsetDeleteResponse, ErrorCode> {
    if request.group_id.is_empty() {
        return Err(ErrorCode::InvalidGroupId);
    }
    let take = |response| match response {
        GroupResponse::OffsetDelete(response) => Some(response),
        _ => None,
    };
    let decide =
        |shard: &mut GroupShard, id, limits: &GroupLimits, _| shard.delete_offsets(id, request, limits);
    ask(coordinators, context, &request.group_id, take, decide).await
}
