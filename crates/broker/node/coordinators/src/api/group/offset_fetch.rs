//! OffsetFetch (key 9), versions 1-10: stored positions of groups.
//!
//! | version | adds |
//! |---|---|
//! | 2 | all partitions of a group, an error for the whole response |
//! | 3 | throttling |
//! | 5 | leader epochs |
//! | 6 | flexible |
//! | 7 | positions that no open transaction may change (KIP-447) |
//! | 8 | several groups (KIP-709) |
//! | 9 | members of the new protocol (KIP-848) |
//! | 10 | topics by id only (KIP-848) |
//!
//! A group that is not there has no positions, and the empty group id is a group like others.

use std::collections::{BTreeMap, BTreeSet};

use klamm_base::{ErrorCode, Uuid};
use klamm_coordinator::group::contract::GroupResponse;
use klamm_metadata::ResponseBudget;
use klamm_node_host::Common;
use klamm_node_host::access::authorizer::{AuthorizationContext, Operation, Resource, ResourceType};
use klamm_node_host::api::{Api, Authorization, Cost, Listeners, Owner, handler};
use klamm_node_host::image::ImageView;
use klamm_node_host::request::RequestContext;
use klamm_node_host::waiting::gather::pause;
use klamm_wire::offset_fetch::{
    OffsetFetchRequestGroup, OffsetFetchRequestTopics, OffsetFetchResponseGroup,
    OffsetFetchResponsePartition, OffsetFetchResponsePartitions, OffsetFetchResponseTopic,
    OffsetFetchResponseTopics,
};
use klamm_wire::{ApiKey, OffsetFetchRequest, OffsetFetchResponse};

use super::ask;
use crate::Coordinators;

pub static API: Api<Coordinators> = Api {
    key: ApiKey::OffsetFetch,
    versions: 1..=10,
    owner: Owner::GroupCoordinator,
    listeners: Listeners::BROKER,
    authorization: Authorization::Resources(&[
        (Operation::Describe, ResourceType::Group),
        (Operation::Describe, ResourceType::Topic),
    ]),
    cost: Cost::Request,
    handler: handler!(coordinators, |context, request| handle(coordinators, context, request).await),
};

/// Maximum number of partitions per read of a group's state.
const AT_A_TIME: usize = 1_000;
/// Memory per partition in addition to its text.
const PARTITION_BYTES: usize = 64;
/// Number of bytes after which other requests have their turn.
const BYTES_PER_TURN: usize = AT_A_TIME * PARTITION_BYTES;
/// First version whose response has an error that is not a partition's.
const FIRST_WITH_GROUP_ERROR: i16 = 2;
/// First version that may ask for several groups.
const FIRST_BATCHED: i16 = 8;
/// First version that names topics by their ids.
const FIRST_WITH_TOPIC_IDS: i16 = 10;

/// Each group is answered once: its name may be far shorter than all that it has.
pub async fn handle(
    coordinators: &Coordinators,
    context: &RequestContext,
    request: OffsetFetchRequest,
) -> OffsetFetchResponse {
    let require_stable = request.require_stable;
    if context.api_version >= FIRST_BATCHED {
        let mut groups = Vec::with_capacity(request.groups.len());
        let mut budget = ResponseBudget::new(coordinators.common.access.response_max);
        let mut seen = BTreeSet::new();
        let mut this_turn = 0;
        for group in request.groups {
            if !seen.insert(group.group_id.clone()) {
                continue;
            }
            let response = match budget.is_full() {
                false => fetch(coordinators, context, group, require_stable).await,
                true => refused_group(group, ErrorCode::PolicyViolation, context.api_version),
            };
            let size = size_of(&response);
            budget.take(size);
            groups.push(response);
            this_turn += size;
            if this_turn > BYTES_PER_TURN {
                this_turn = 0;
                pause().await;
            }
        }
        return OffsetFetchResponse { groups, ..OffsetFetchResponse::default() };
    }
    alone(fetch(coordinators, context, only_group(request), require_stable).await)
}

/// Approximate size of a group's offsets in the response, in bytes.
fn size_of(group: &OffsetFetchResponseGroup) -> usize {
    let partition = |partition: &OffsetFetchResponsePartitions| {
        partition.metadata.as_ref().map_or(0, String::len) + PARTITION_BYTES
    };
    let topic = |topic: &OffsetFetchResponseTopics| {
        topic.partitions.iter().map(partition).sum::<usize>() + topic.name.len() + PARTITION_BYTES
    };
    group.topics.iter().map(topic).sum::<usize>() + group.group_id.len() + PARTITION_BYTES
}

/// Splits a long list into pieces and removes duplicates: the text of an offset may be far longer than the
/// partition's number, so a small request could otherwise cause a huge response. In a short list, duplicates are
/// answered as in Kafka.
fn pieces(topics: Vec<OffsetFetchRequestTopics>) -> Vec<Vec<OffsetFetchRequestTopics>> {
    if topics.iter().map(|topic| topic.partition_indexes.len()).sum::<usize>() <= AT_A_TIME {
        return vec![topics];
    }
    let mut seen: BTreeMap<(String, Uuid), BTreeSet<i32>> = BTreeMap::new();
    let mut pieces: Vec<Vec<OffsetFetchRequestTopics>> = Vec::new();
    let mut room = 0;
    for OffsetFetchRequestTopics { name, topic_id, mut partition_indexes } in topics {
        let seen = seen.entry((name.clone(), topic_id)).or_default();
        partition_indexes.retain(|index| seen.insert(*index));
        for some in partition_indexes.chunks(AT_A_TIME) {
            let partition_indexes = some.to_vec();
            let topic = OffsetFetchRequestTopics { name: name.clone(), topic_id, partition_indexes };
            match pieces.last_mut().filter(|_| some.len() <= room) {
                Some(piece) => piece.push(topic),
                None => {
                    room = AT_A_TIME;
                    pieces.push(vec![topic]);
                }
            }
            room -= some.len();
        }
    }
    pieces
}

/// The one group of a version that has no list of them.
fn only_group(request: OffsetFetchRequest) -> OffsetFetchRequestGroup {
    let topics = request.topics.map(|topics| {
        let topics = topics.into_iter().map(|topic| OffsetFetchRequestTopics {
            name: topic.name,
            partition_indexes: topic.partition_indexes,
            ..OffsetFetchRequestTopics::default()
        });
        topics.collect()
    });
    OffsetFetchRequestGroup { group_id: request.group_id, topics, ..OffsetFetchRequestGroup::default() }
}

/// The response of a version that has no list of groups.
fn alone(group: OffsetFetchResponseGroup) -> OffsetFetchResponse {
    let partition = |partition: OffsetFetchResponsePartitions| OffsetFetchResponsePartition {
        partition_index: partition.partition_index,
        committed_offset: partition.committed_offset,
        committed_leader_epoch: partition.committed_leader_epoch,
        metadata: partition.metadata,
        error_code: partition.error_code,
    };
    let topics = group.topics.into_iter().map(|topic| OffsetFetchResponseTopic {
        name: topic.name,
        partitions: topic.partitions.into_iter().map(partition).collect(),
    });
    OffsetFetchResponse {
        topics: topics.collect(),
        error_code: group.error_code,
        ..OffsetFetchResponse::default()
    }
}

/// What is asked of one group. Between the pieces of a long list others get at its coordinator, and have their turn.
async fn fetch(
    coordinators: &Coordinators,
    context: &RequestContext,
    mut group: OffsetFetchRequestGroup,
    require_stable: bool,
) -> OffsetFetchResponseGroup {
    let allowed =
        coordinators.common.rights(context).check(Operation::Describe, Resource::Group(&group.group_id));
    if let Err(denied) = allowed {
        return refused_group(group, denied.into(), context.api_version);
    }
    let Some(topics) = group.topics.take() else {
        return fetch_piece(coordinators, context, group, require_stable).await;
    };
    let mut all =
        OffsetFetchResponseGroup { group_id: group.group_id.clone(), ..OffsetFetchResponseGroup::default() };
    for (at, topics) in pieces(topics).into_iter().enumerate() {
        if at > 0 {
            pause().await;
        }
        let piece = OffsetFetchRequestGroup { topics: Some(topics), ..group.clone() };
        let fetched = fetch_piece(coordinators, context, piece, require_stable).await;
        if fetched.error_code != ErrorCode::None.code() {
            return fetched;
        }
        for (at, topic) in fetched.topics.into_iter().enumerate() {
            let is_cut = |last: &&mut OffsetFetchResponseTopics| {
                at == 0 && (&last.name, last.topic_id) == (&topic.name, topic.topic_id)
            };
            match all.topics.last_mut().filter(is_cut) {
                Some(last) => last.partitions.extend(topic.partitions),
                None => all.topics.push(topic),
            }
        }
    }
    all
}

async fn fetch_piece(
    coordinators: &Coordinators,
    context: &RequestContext,
    mut group: OffsetFetchRequestGroup,
    require_stable: bool,
) -> OffsetFetchResponseGroup {
    let by_id = context.api_version >= FIRST_WITH_TOPIC_IDS;
    let image = coordinators.common.image.get();
    let rights = coordinators.common.rights(context);
    let mut refused = Vec::new();
    if let Some(topics) = &mut group.topics {
        topics.retain_mut(|topic| {
            let found = if by_id { name_of(&image, topic) } else { Ok(()) };
            let allowed = found.and_then(|()| may_describe(rights, &topic.name));
            allowed.map_err(|error| refused.push(refused_topic(topic, error))).is_ok()
        });
    }
    let fetched = if require_stable {
        fetch_stable(coordinators, context, &group).await
    } else {
        coordinators
            .groups
            .read(&coordinators.common.settings(), &group.group_id, |shard| shard.fetch_offsets(&group))
    };
    match fetched {
        Ok(mut response) if response.error_code == ErrorCode::None.code() => {
            if group.topics.is_none() {
                response.topics.retain(|topic| may_describe(rights, &topic.name).is_ok());
                if by_id {
                    name_by_id(&coordinators.common, &mut response);
                }
            }
            response.topics.extend(refused);
            response
        }
        Ok(refused) => refused,
        Err(error) => refused_group(group, error, context.api_version),
    }
}

/// Adds the name of a topic to its id.
fn name_of(image: &ImageView, topic: &mut OffsetFetchRequestTopics) -> Result<(), ErrorCode> {
    let found = image.topics.by_id(topic.topic_id).ok_or(ErrorCode::UnknownTopicId)?;
    topic.name = found.name.to_string();
    Ok(())
}

fn may_describe(rights: AuthorizationContext<'_>, topic: &str) -> Result<(), ErrorCode> {
    Ok(rights.check(Operation::Describe, Resource::Topic(topic))?)
}

/// Waits for what is on its way into the log, so that the response holds.
async fn fetch_stable(
    coordinators: &Coordinators,
    context: &RequestContext,
    group: &OffsetFetchRequestGroup,
) -> Result<OffsetFetchResponseGroup, ErrorCode> {
    let take = |response| match response {
        GroupResponse::OffsetFetch(response) => Some(response),
        _ => None,
    };
    ask(coordinators, context, &group.group_id, take, |shard, id, _, _| shard.fetch_stable_offsets(id, group))
        .await
}

/// Adds the current ids of the topics; topics without one are left out.
fn name_by_id(common: &Common, response: &mut OffsetFetchResponseGroup) {
    let image = common.image.get();
    response.topics.retain_mut(|topic| {
        topic.topic_id = image.topic_id(&topic.name);
        topic.topic_id != Uuid::ZERO
    });
}

fn refused_topic(topic: &OffsetFetchRequestTopics, error: ErrorCode) -> OffsetFetchResponseTopics {
    let refused = |index: &i32| OffsetFetchResponsePartitions {
        partition_index: *index,
        committed_offset: -1,
        committed_leader_epoch: -1,
        metadata: Some(String::new()),
        error_code: error.code(),
    };
    OffsetFetchResponseTopics {
        name: topic.name.clone(),
        topic_id: topic.topic_id,
        partitions: topic.partition_indexes.iter().map(refused).collect(),
    }
}

/// Version 1 has no place for an error but the partitions.
fn refused_group(group: OffsetFetchRequestGroup, error: ErrorCode, version: i16) -> OffsetFetchResponseGroup {
    let refused =
        OffsetFetchResponseGroup { group_id: group.group_id, ..OffsetFetchResponseGroup::default() };
    if version >= FIRST_WITH_GROUP_ERROR {
        return OffsetFetchResponseGroup { error_code: error.code(), ..refused };
    }
    let topics = group.topics.unwrap_or_default();
    OffsetFetchResponseGroup {
        topics: topics.iter().map(|topic| refused_topic(topic, error)).collect(),
        ..refused
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn topic(name: &str, partition_indexes: Vec<i32>) -> OffsetFetchRequestTopics {
        OffsetFetchRequestTopics { name: name.to_owned(), partition_indexes, ..Default::default() }
    }

    #[test]
    fn a_long_list_is_cut_and_has_each_partition_once() {
        let short = vec![topic("t", vec![0; AT_A_TIME])];
        assert_eq!(pieces(short.clone()), [short]);
        assert_eq!(pieces(Vec::new()), [Vec::new()]);
        let long =
            vec![topic("t", (0..2_100).collect()), topic("u", (0..950).collect()), topic("t", vec![7])];
        let sizes = pieces(long).into_iter().map(|piece| {
            piece.into_iter().map(|topic| (topic.name, topic.partition_indexes.len())).collect::<Vec<_>>()
        });
        let size = |name: &str, len| (name.to_owned(), len);
        let expected =
            [vec![size("t", 1_000)], vec![size("t", 1_000)], vec![size("t", 100)], vec![size("u", 950)]];
        assert_eq!(sizes.collect::<Vec<_>>(), expected);
    }
}
