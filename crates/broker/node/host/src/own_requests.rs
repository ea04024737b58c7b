//! Requests that this broker makes like a client, to itself or to another broker.

use std::net::Ipv4Addr;
use std::sync::Arc;

use klamm_base::{ErrorCode, TopicIdPartition};
use klamm_coordinator::share::shard::contract::StateRefusal;
use klamm_wire::create_topics::CreatableTopic;
use klamm_wire::{ApiKey, CreateTopicsRequest};

use crate::Common;
use crate::peers::{Channel, Peer, REQUEST_TIMEOUT_MS};
use crate::request::{Connection, ListenerRole, Principal, RequestContext};

/// The broker that leads a partition.
pub enum Leader {
    Here,
    Elsewhere(Peer),
    Missing,
}

pub fn leader_of(common: &Common, id: TopicIdPartition) -> Leader {
    let leader = common.image.get().current_leader(
        id.topic_id,
        id.partition,
        &common.settings().listeners.inter_broker,
    );
    match leader.endpoint {
        _ if leader.leader_id == common.node_id => Leader::Here,
        Some((host, port, _)) => {
            u16::try_from(port).map_or(Leader::Missing, |port| Leader::Elsewhere(Peer { host, port }))
        }
        None => Leader::Missing,
    }
}

/// Creates a topic in the name of this broker. An existing one is no error.
///
/// # Errors
/// The controller's, or COORDINATOR_NOT_AVAILABLE if it does not respond.
pub async fn create_topic(common: &Common, topic: CreatableTopic) -> Result<(), StateRefusal> {
    let request = CreateTopicsRequest {
        topics: vec![topic],
        timeout_ms: REQUEST_TIMEOUT_MS as i32,
        ..Default::default()
    };
    let response = common.controller_channel.call(Channel::Forwarding, request, common.now()).await;
    let result = response
        .ok()
        .and_then(|mut response| response.topics.pop())
        .ok_or(ErrorCode::CoordinatorNotAvailable)?;
    match ErrorCode::from_code(result.error_code) {
        ErrorCode::None | ErrorCode::TopicAlreadyExists => Ok(()),
        error => Err(StateRefusal { error, message: result.error_message }),
    }
}

/// The context of a request that this broker makes to itself. It has every right.
pub fn own_context(common: &Common, api_key: ApiKey, api_version: i16) -> RequestContext {
    let listener = common.settings().listeners.inter_broker.as_str().into();
    let mut connection =
        Connection::new(Principal::anonymous(), listener, ListenerRole::Broker, Ipv4Addr::LOCALHOST.into());
    connection.is_own = true;
    RequestContext {
        connection: Arc::new(connection),
        api_key,
        api_version,
        correlation_id: 0,
        client_id: None,
        now: common.now(),
        change: Default::default(),
    }
}
