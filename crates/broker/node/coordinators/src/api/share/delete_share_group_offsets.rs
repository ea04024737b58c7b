//! DeleteShareGroupOffsets (key 92), version 0: makes an empty share group forget topics.

use std::sync::Arc;

use klamm_base::{ErrorCode, Uuid};
use klamm_coordinator::share::shard::contract::StateRefusal;
use klamm_node_host::access::authorizer::{Operation, Resource, ResourceType};
use klamm_node_host::api::{Api, Authorization, Cost, Listeners, Owner, handler};
use klamm_node_host::request::RequestContext;
use klamm_wire::delete_share_group_offsets::DeleteShareGroupOffsetsResponseTopic;
use klamm_wire::{ApiKey, DeleteShareGroupOffsetsRequest, DeleteShareGroupOffsetsResponse};

use super::{check_group, group_state};
use crate::Coordinators;

pub static API: Api<Coordinators> = Api {
    key: ApiKey::DeleteShareGroupOffsets,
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
    coordinators: &Arc<Coordinators>,
    context: &RequestContext,
    request: DeleteShareGroupOffsetsRequest,
) -> DeleteShareGroupOffsetsResponse {
    match delete(coordinators, context, request).await {
        Ok(responses) => DeleteShareGroupOffsetsResponse { responses, ..Default::default() },
        Err(StateRefusal { error, message }) => DeleteShareGroupOffsetsResponse {
            error_code: error.code(),
            error_message: message,
            ..Default::default()
        },
    }
}

async fn delete(
    coordinators: &Arc<Coordinators>,
    context: &RequestContext,
    request: DeleteShareGroupOffsetsRequest,
) -> Result<Vec<DeleteShareGroupOffsetsResponseTopic>, StateRefusal> {
    let common = &coordinators.common;
    check_group(common, context, Operation::Delete, &request.group_id)?;
    if request.group_id.is_empty() {
        return Err(ErrorCode::InvalidGroupId.into());
    }
    let image = common.image.get();
    let find = |name: &str| -> Result<Uuid, ErrorCode> {
        common.rights(context).check(Operation::Read, Resource::Topic(name))?;
        Ok(image.topic(name).ok_or(ErrorCode::UnknownTopicOrPartition)?.id)
    };
    let ids: Vec<_> = request.topics.iter().map(|topic| find(&topic.topic_name)).collect();
    let found_ids = ids.iter().flatten().copied().collect();
    let outcomes = group_state::delete(coordinators, &request.group_id, Some(found_ids)).await?;
    let responses = request.topics.into_iter().zip(ids).map(|(topic, id)| {
        let (topic_id, outcome) = match id.map(|id| (id, outcomes.get(&id))) {
            Ok((id, Some(outcome))) => (id, outcome.clone()),
            Ok((_, None)) => {
                let message = "There is no offset information to delete.";
                (Uuid::ZERO, Err(StateRefusal::new(ErrorCode::UnknownTopicOrPartition, message)))
            }
            Err(error) => (Uuid::ZERO, Err(error.into())),
        };
        let StateRefusal { error, message } = outcome.err().unwrap_or(ErrorCode::None.into());
        DeleteShareGroupOffsetsResponseTopic {
            topic_name: topic.topic_name,
            topic_id,
            error_code: error.code(),
            error_message: message,
        }
    });
    Ok(responses.collect())
}
