//! FindCoordinator (key 10), versions 0-6: the broker that coordinates a group, a transaction or a share partition.
//!
//! | version | adds |
//! |---|---|
//! | 1 | key types, throttling, a message |
//! | 3 | flexible |
//! | 4 | many keys at once (KIP-699) |
//! | 5 | TRANSACTION_ABORTABLE (KIP-890) |
//! | 6 | share partitions (KIP-932) |
//!
//! The first request for a kind of coordinator creates its topic. Until that exists, the response is
//! COORDINATOR_NOT_AVAILABLE, which clients retry.

use klamm_base::ErrorCode;
use klamm_coordinator::share::SharePartitionKey;
use klamm_node_host::Common;
use klamm_node_host::access::authorizer::{Operation, Resource, ResourceType};
use klamm_node_host::api::{Api, Authorization, Cost, Listeners, Owner, handler};
use klamm_node_host::image::CurrentLeader;
use klamm_node_host::request::RequestContext;
use klamm_node_quorum::MetadataManager;
use klamm_node_quorum::auto_topic_creation::{self, Creator};
use klamm_wire::find_coordinator::Coordinator;
use klamm_wire::{ApiKey, FindCoordinatorRequest, FindCoordinatorResponse};

use crate::{Coordinators, GROUP_METADATA_TOPIC, SHARE_STATE_TOPIC, TRANSACTION_STATE_TOPIC};

pub static API: Api<Coordinators> = Api {
    key: ApiKey::FindCoordinator,
    versions: 0..=6,
    owner: Owner::Node,
    listeners: Listeners::BROKER,
    authorization: Authorization::Resources(&[
        (Operation::Describe, ResourceType::Group),
        (Operation::Describe, ResourceType::TransactionalId),
        (Operation::ClusterAction, ResourceType::Cluster),
    ]),
    cost: Cost::Request,
    handler: handler!(coordinators, |context, request| handle(
        coordinators,
        &coordinators.metadata,
        context,
        request
    )),
};

/// First version with several keys.
const FIRST_BATCHED: i16 = 4;
/// First version with share partitions.
const FIRST_WITH_SHARE: i16 = 6;

/// Types of coordinators (Kafka: `FindCoordinatorRequest.CoordinatorType`).
mod key_type {
    pub const GROUP: i8 = 0;
    pub const TRANSACTION: i8 = 1;
    pub const SHARE: i8 = 2;
}

/// A broker's id, host and port.
type Place = (i32, String, i32);

pub fn handle(
    coordinators: &Coordinators,
    metadata: &MetadataManager,
    context: &RequestContext,
    request: FindCoordinatorRequest,
) -> FindCoordinatorResponse {
    let key_type = request.key_type;
    let is_batched = context.api_version >= FIRST_BATCHED;
    let keys = if is_batched { &request.coordinator_keys[..] } else { core::slice::from_ref(&request.key) };
    create_missing(metadata, context, key_type, keys);
    if is_batched {
        let keys = request.coordinator_keys.into_iter();
        let coordinators = keys.map(|key| {
            let (error, (node_id, host, port)) = told(find(coordinators, context, key_type, &key));
            // In Kafka, only an unknown key type has a message.
            let is_known = (key_type::GROUP..=key_type::SHARE).contains(&key_type);
            let error_message = Some(if is_known { String::new() } else { message(error).to_owned() });
            Coordinator { key, node_id, host, port, error_code: error.code(), error_message }
        });
        return FindCoordinatorResponse {
            coordinators: coordinators.collect(),
            ..FindCoordinatorResponse::default()
        };
    }
    let (error, (node_id, host, port)) = told(find(coordinators, context, key_type, &request.key));
    FindCoordinatorResponse {
        error_code: error.code(),
        error_message: Some(message(error).to_owned()),
        node_id,
        host,
        port,
        ..FindCoordinatorResponse::default()
    }
}

fn told(found: Result<Place, ErrorCode>) -> (ErrorCode, Place) {
    match found {
        Ok(place) => (ErrorCode::None, place),
        Err(error) => (error, (-1, String::new(), -1)),
    }
}

fn message(error: ErrorCode) -> &'static str {
    match error {
        ErrorCode::CoordinatorNotAvailable => "the coordinator is not available",
        ErrorCode::InvalidRequest => "unknown type of coordinator, or invalid key",
        _ => error.name(),
    }
}

fn find(
    coordinators: &Coordinators,
    context: &RequestContext,
    key_type: i8,
    key: &str,
) -> Result<Place, ErrorCode> {
    let rights = coordinators.common.rights(context);
    match key_type {
        key_type::GROUP => {
            rights.check(Operation::Describe, Resource::Group(key))?;
            let partition = coordinators.groups.partition_for(&coordinators.common.settings(), key);
            leader(&coordinators.common, context, GROUP_METADATA_TOPIC, partition)
        }
        key_type::TRANSACTION => {
            rights.check(Operation::Describe, Resource::TransactionalId(key))?;
            let partition = coordinators.transactions.partition_for(&coordinators.common.settings(), key);
            leader(&coordinators.common, context, TRANSACTION_STATE_TOPIC, partition)
        }
        key_type::SHARE if context.api_version >= FIRST_WITH_SHARE => {
            rights.check(Operation::ClusterAction, Resource::Cluster)?;
            let key = SharePartitionKey::parse(key).ok_or(ErrorCode::InvalidRequest)?.to_string();
            let partition = coordinators.shares.partition_for(&coordinators.common.settings(), &key);
            leader(&coordinators.common, context, SHARE_STATE_TOPIC, partition)
        }
        _ => Err(ErrorCode::InvalidRequest),
    }
}

/// Creates the topic of the coordinators if it does not exist, for a client with a right to one of the keys.
fn create_missing(metadata: &MetadataManager, context: &RequestContext, key_type: i8, keys: &[String]) {
    type ResourceOf = fn(&str) -> Resource<'_>;
    let has_share_key = || {
        context.api_version >= FIRST_WITH_SHARE
            && keys.iter().any(|key| SharePartitionKey::parse(key).is_some())
    };
    let (topic, operation, resource): (_, _, ResourceOf) = match key_type {
        key_type::GROUP => (GROUP_METADATA_TOPIC, Operation::Describe, |key| Resource::Group(key)),
        key_type::TRANSACTION => {
            (TRANSACTION_STATE_TOPIC, Operation::Describe, |key| Resource::TransactionalId(key))
        }
        key_type::SHARE if has_share_key() => {
            (SHARE_STATE_TOPIC, Operation::ClusterAction, |_| Resource::Cluster)
        }
        _ => return,
    };
    let rights = metadata.common.rights(context).quiet();
    let is_allowed = keys.iter().any(|key| rights.allow(operation, resource(key)));
    if is_allowed && metadata.common.image.get().topic(topic).is_none() {
        auto_topic_creation::create(metadata, context, Creator::Broker, [topic]);
    }
}

fn leader(
    common: &Common,
    context: &RequestContext,
    topic: &str,
    partition: i32,
) -> Result<Place, ErrorCode> {
    let image = common.image.get();
    let Some(topic) = image.topic(topic) else {
        return Err(ErrorCode::CoordinatorNotAvailable);
    };
    let leader = image.current_leader(topic.id, partition, &context.connection.listener);
    let CurrentLeader { leader_id, endpoint, .. } = leader;
    let (host, port, _) = endpoint.ok_or(ErrorCode::CoordinatorNotAvailable)?;
    Ok((leader_id, host, port))
}
