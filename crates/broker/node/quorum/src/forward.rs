//! Forwards clients' requests to the active controller, with the client's principal and address
//! (Kafka: `ForwardingManagerImpl`, KIP-590).
//!
//! A request is sent again until a controller responds. The last attempt begins before `request.timeout.ms` is over; after
//! it, this node handles the request, and responds with NOT_CONTROLLER.

use core::net::IpAddr;

use bytes::{BufMut, Bytes, BytesMut};
use klamm_base::codec::{EncodeError, Message, Reader, Writer};
use klamm_base::{ErrorCode, Mono};
use klamm_node_host::Common;
use klamm_node_host::api::Owner;
use klamm_node_host::outcome::{Reply, RequestOutcome};
use klamm_node_host::peers::{Channel, PeerFault, REQUEST_TIMEOUT_MS};
use klamm_node_host::request::{Connection, ListenerRole, RequestContext};
use klamm_node_host::waiting::gather::Gather;
use klamm_wire::{DefaultPrincipalData, EnvelopeRequest, Request, RequestHeader, ResponseHeader};

use crate::MetadataManager;

/// Time between two attempts (Kafka: `retry.backoff.ms`).
const PAUSE_MS: i64 = 100;
/// Version in which Kafka serializes principals.
const PRINCIPAL_VERSION: i16 = 0;

/// Whether a broker on another node than the active controller forwards the frame of a request unchanged.
#[inline]
pub fn is_forwarded(metadata: &MetadataManager, owner: Owner, context: &RequestContext) -> bool {
    owner == Owner::Controller
        && context.connection.role == ListenerRole::Broker
        && !metadata.controller.is_active()
}

/// Forwards the frame of a request; `None` when no controller has responded.
pub async fn frame(
    metadata: &MetadataManager,
    context: &RequestContext,
    frame: Bytes,
) -> Option<RequestOutcome> {
    let outcome = send_envelope(metadata, context, frame).await?;
    let mut bytes = BytesMut::with_capacity(size_of::<i32>() + outcome.len());
    bytes.put_i32(i32::try_from(outcome.len()).ok()?);
    bytes.extend_from_slice(&outcome);
    Some(RequestOutcome::Reply(Reply {
        stocked_micros: 0,
        bytes: bytes.freeze(),
        gaps: Vec::new(),
        throttle_ms: 0,
        errors: Vec::new(),
    }))
}

/// Forwards the rest of a request of which the broker has handled a part ([`Owner::ControllerAfterBroker`]); `None` on the
/// active controller, and when no controller has responded.
pub async fn message<Q: Request>(
    metadata: &MetadataManager,
    context: &RequestContext,
    request: &Q,
) -> Option<Q::Response> {
    if metadata.controller.is_active() {
        return None;
    }
    let version = context.api_version;
    let frame = encode(context, version, request).ok()?;
    let response = decode::<Q>(send_envelope(metadata, context, frame).await?, version)?;
    if let Some(change) = context.change.get() {
        change.leave_to_controller(&response);
    }
    Some(response)
}

/// Encodes a request as a frame with the client's id and correlation id.
///
/// # Errors
/// The version cannot encode the request.
pub fn encode<Q: Request>(context: &RequestContext, version: i16, request: &Q) -> Result<Bytes, EncodeError> {
    let header = RequestHeader {
        request_api_key: Q::KEY.key(),
        request_api_version: version,
        correlation_id: context.correlation_id,
        client_id: context.client_id.clone(),
    };
    let mut writer = Writer::new();
    header.encode(&mut writer, Q::KEY.request_header_version(version))?;
    request.encode(&mut writer, version)?;
    Ok(writer.into_bytes())
}

/// Decodes the response in an EnvelopeResponse.
pub fn decode<Q: Request>(response: Bytes, version: i16) -> Option<Q::Response> {
    let mut reader = Reader::new(response);
    ResponseHeader::decode(&mut reader, Q::KEY.response_header_version(version)).ok()?;
    Q::Response::decode(&mut reader, version).ok()
}

/// Puts a frame into an Envelope, with the principal and the address of the client.
pub fn envelope(context: &RequestContext, frame: Bytes) -> EnvelopeRequest {
    let client = &context.connection;
    EnvelopeRequest {
        request_data: frame,
        request_principal: Some(principal(client)),
        client_host_address: address(client.client_address),
    }
}

/// Sends an Envelope with the frame, and returns the controller's response with its header.
async fn send_envelope(metadata: &MetadataManager, context: &RequestContext, frame: Bytes) -> Option<Bytes> {
    let envelope = envelope(context, frame);
    // An attempt may take as long as all attempts together, and only a timer knows the time after it.
    let time = Gather::new(1);
    let _deadline =
        metadata.common.host.timers.arm(context.now.mono.plus_ms(REQUEST_TIMEOUT_MS.into()), time.clone());
    let mut at = context.now.mono;
    // This node may be elected meanwhile.
    while !time.is_over() && !metadata.controller.is_active() {
        if let Some(controller) = metadata.controller_address() {
            let peers = &metadata.common.host.peers;
            let sent =
                peers.call(controller, Channel::Forwarding, REQUEST_TIMEOUT_MS, envelope.clone()).await;
            metadata
                .common
                .host
                .events
                .check(klamm_wire::ApiKey::Envelope, sent.as_ref().map(|it| it.error_code));
            match sent {
                Ok(response) if response.error_code == 0 => return response.response_data,
                Ok(response) if ErrorCode::from_code(response.error_code) != ErrorCode::NotController => {
                    return None;
                }
                Err(PeerFault::UnsupportedVersion | PeerFault::Malformed(_)) => return None,
                // Another node may be the active controller by the next attempt.
                Ok(_) | Err(PeerFault::Unreachable | PeerFault::Disconnected | PeerFault::TimedOut) => {}
            }
        }
        at = at.plus_ms(PAUSE_MS);
        sleep_until(&metadata.common, at).await;
    }
    None
}

async fn sleep_until(common: &Common, at: Mono) {
    let gather = Gather::new(1);
    let _deadline = common.host.timers.arm(at, gather.clone());
    gather.wait().await;
}

/// Kafka: `DefaultKafkaPrincipalBuilder.serialize`.
fn principal(client: &Connection) -> Bytes {
    let principal = client.principal();
    let data = DefaultPrincipalData {
        r#type: principal.kind.to_string(),
        name: principal.name.to_string(),
        token_authenticated: client.is_token_authenticated(),
    };
    let data = data.to_bytes(PRINCIPAL_VERSION).unwrap_or_else(|error| panic!("a principal: {error}"));
    let mut bytes = BytesMut::with_capacity(size_of::<i16>() + data.len());
    bytes.put_i16(PRINCIPAL_VERSION);
    bytes.extend_from_slice(&data);
    bytes.freeze()
}

fn address(address: IpAddr) -> Bytes {
    match address {
        IpAddr::V4(address) => Bytes::copy_from_slice(&address.octets()),
        IpAddr::V6(address) => Bytes::copy_from_slice(&address.octets()),
    }
}
