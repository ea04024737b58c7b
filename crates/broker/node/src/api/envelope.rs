//! Envelope (key 58), version 0: a client's request that a broker forwards to the controller (KIP-590).
//!
//! The inner request goes through the same pipeline as other requests, with the client's principal and address. If the
//! inner response has the error NOT_CONTROLLER, the envelope gets this error and no inner response, so that the broker
//! finds the new controller and forwards the request again (Kafka: `Request.buildResponseSend`).

use core::net::IpAddr;
use std::sync::Arc;

use bytes::{Buf, Bytes};
use klamm_base::ErrorCode;
use klamm_base::codec::Message;
use klamm_node_host::access::authorizer::Operation;
use klamm_node_host::api::{Api, Authorization, Cost, Listeners, Owner, handler};
use klamm_node_host::outcome::{Reply, RequestOutcome};
use klamm_node_host::request::{Connection, Principal, RequestContext};
use klamm_wire::{ApiKey, DefaultPrincipalData, EnvelopeRequest, EnvelopeResponse};

use crate::api::pipeline::serve;
use crate::broker::Broker;

pub static API: Api<Broker> = Api {
    key: ApiKey::Envelope,
    versions: 0..=0,
    owner: Owner::Node,
    listeners: Listeners::CONTROLLER,
    authorization: Authorization::Cluster(Operation::ClusterAction),
    cost: Cost::Cluster,
    handler: handler! {
        broker, |context, request| handle(broker, context, request).await,
        denied: |error| refuse(error.error)
    },
};

pub async fn handle(
    broker: &Arc<Broker>,
    context: &RequestContext,
    request: EnvelopeRequest,
) -> EnvelopeResponse {
    let Some((principal, is_token)) = request.request_principal.as_ref().and_then(principal) else {
        return refuse(ErrorCode::PrincipalDeserializationFailure);
    };
    let Some(client_address) = address(&request.client_host_address) else {
        return refuse(ErrorCode::InvalidRequest);
    };
    let frame = request.request_data;
    let key = frame.first_chunk().and_then(|key| ApiKey::from_key(i16::from_be_bytes(*key)));
    let Some(key) = key else { return refuse(ErrorCode::UnsupportedVersion) };
    if !key.is_forwardable() {
        return refuse(ErrorCode::InvalidRequest);
    }
    let own = &context.connection;
    let mut connection = Connection::new(principal, own.listener.clone(), own.role, client_address);
    connection.is_forwarded = true;
    connection.set_token(is_token.then(String::new));
    match serve(broker.clone(), Arc::new(connection), frame, context.now).await {
        RequestOutcome::Reply(reply) if is_not_controller(key, &reply) => refuse(ErrorCode::NotController),
        RequestOutcome::Reply(Reply { mut bytes, .. }) => {
            // The inner response has no size field.
            bytes.advance(size_of::<i32>());
            EnvelopeResponse { response_data: Some(bytes), ..EnvelopeResponse::default() }
        }
        RequestOutcome::NoReply
        | RequestOutcome::Throttled { .. }
        | RequestOutcome::Close(_)
        | RequestOutcome::Last(..) => refuse(ErrorCode::UnsupportedVersion),
    }
}

fn refuse(error: ErrorCode) -> EnvelopeResponse {
    EnvelopeResponse { error_code: error.code(), ..EnvelopeResponse::default() }
}

/// Whether the response says that this node is not the active controller (Kafka: `Request.shouldReturnNotController`). A
/// broker of Kafka keeps forwarding to this node until it learns this from the envelope. Kafka's controllers do not tell
/// it after changes of voters.
fn is_not_controller(key: ApiKey, reply: &Reply) -> bool {
    let error = match key {
        ApiKey::DescribeQuorum | ApiKey::AddRaftVoter | ApiKey::RemoveRaftVoter | ApiKey::UpdateRaftVoter => {
            ErrorCode::NotLeaderOrFollower
        }
        _ => ErrorCode::NotController,
    };
    reply.errors.iter().any(|(code, _)| *code == error.code())
}

/// Kafka: `DefaultKafkaPrincipalBuilder.deserialize`: the version, then the message. Also returns whether the client has
/// logged in with a delegation token.
fn principal(bytes: &Bytes) -> Option<(Principal, bool)> {
    let version = i16::from_be_bytes(*bytes.first_chunk()?);
    let data = DefaultPrincipalData::from_bytes(bytes.slice(size_of::<i16>()..), version).ok()?;
    Some((Principal { kind: data.r#type.into(), name: data.name.into() }, data.token_authenticated))
}

fn address(bytes: &[u8]) -> Option<IpAddr> {
    match bytes.len() {
        4 => Some(IpAddr::from(*bytes.first_chunk::<4>()?)),
        16 => Some(IpAddr::from(*bytes.first_chunk::<16>()?)),
        _ => None,
    }
}
