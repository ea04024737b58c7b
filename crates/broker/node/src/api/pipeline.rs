//! The path of every request: authentication, header, row of the API, forwarding, body, rights, handler, response.

use std::sync::{Arc, OnceLock};

use bytes::Bytes;
use klamm_base::Now;
use klamm_base::codec::{Message, Reader};
use klamm_node_coordinators::{GROUP_METADATA_TOPIC, TRANSACTION_STATE_TOPIC};
use klamm_node_host::api::usage::ADD_PARTITIONS_OF_BROKERS;
use klamm_node_host::api::{Cost, Response, encode};
use klamm_node_host::outcome::{CloseReason, RequestOutcome};
use klamm_node_host::request::{Connection, RequestContext};
use klamm_wire::{ApiKey, RequestHeader};

use super::dispatch::{self, Body};
use super::table::Served;
use crate::api::{connection, find};
use crate::broker::Broker;

/// Bytes of API key and API version at the start of every request.
const KEY_AND_VERSION: usize = 4;

/// Serves one frame from the first byte behind its size.
pub async fn serve(
    broker: Arc<Broker>,
    connection: Arc<Connection>,
    frame: Bytes,
    now: Now,
) -> RequestOutcome {
    if let Some(sasl) = &connection.sasl
        && !sasl.is_open(now.mono)
        && let Some(outcome) =
            Box::pin(connection::gate::stop(&broker.metadata, &connection, &frame, now)).await
    {
        return outcome;
    }
    // The active controller forwards no requests.
    let forwardable = (!broker.metadata.raft.leads()).then(|| frame.clone());
    let frame_bytes = frame.len();
    match open(connection, frame, broker.common.access.request_memory.request_max, now) {
        Ok((_, context, _)) if broker.replicas.isolation.is_active() && is_sent_away(&broker, &context) => {
            RequestOutcome::Close(CloseReason::Isolated)
        }
        Ok((api, context, reader)) => {
            dispatch::answer(&broker, api, &context, Body { reader, frame_bytes, forwardable }).await
        }
        Err(Refused::Close(reason)) => RequestOutcome::Close(reason),
        Err(Refused::UnknownApiVersions(correlation_id)) => {
            let response = connection::api_versions::unsupported();
            encode(ApiKey::ApiVersions, 0, correlation_id, Response::from(response))
        }
    }
}

/// Whether a broker with [isolated](klamm_node_data::replication::isolation) partitions closes the connection of a request.
fn is_sent_away(broker: &Broker, context: &RequestContext) -> bool {
    let isolation = &broker.replicas.isolation;
    match context.api_key {
        // A client could take the closed connection for a failed login.
        _ if context.connection.must_authenticate() => false,
        // With these, kafka-python probes for versions. It would take a closed connection for Kafka 0.9, for good.
        ApiKey::ApiVersions | ApiKey::Metadata if context.api_version == 0 => false,
        // Java's clients connect again at once, and ask no other broker while ApiVersions succeeds here.
        ApiKey::ApiVersions | ApiKey::Metadata | ApiKey::FindCoordinator => isolation.is_sent_away(context),
        ApiKey::JoinGroup
        | ApiKey::Heartbeat
        | ApiKey::ConsumerGroupHeartbeat
        | ApiKey::ShareGroupHeartbeat
        | ApiKey::StreamsGroupHeartbeat
        | ApiKey::OffsetCommit
        | ApiKey::TxnOffsetCommit => isolation.sends_away_from(context, GROUP_METADATA_TOPIC),
        ApiKey::AddPartitionsToTxn if context.api_version >= ADD_PARTITIONS_OF_BROKERS => false,
        ApiKey::InitProducerId | ApiKey::AddPartitionsToTxn | ApiKey::AddOffsetsToTxn | ApiKey::EndTxn => {
            isolation.sends_away_from(context, TRANSACTION_STATE_TOPIC)
        }
        _ => false,
    }
}

/// Why a frame is refused after its header.
enum Refused {
    Close(CloseReason),
    /// ApiVersions in an unknown version: the only refusal with a response (KIP-511).
    UnknownApiVersions(i32),
}

/// Reads the header and finds the API's row.
#[inline]
fn open(
    connection: Arc<Connection>,
    frame: Bytes,
    memory_max: usize,
    now: Now,
) -> Result<(&'static Served, RequestContext, Reader), Refused> {
    let Some(&[a, b, c, d]) = frame.first_chunk::<KEY_AND_VERSION>() else {
        return Err(Refused::Close(CloseReason::CutOff { len: frame.len() }));
    };
    let api_key = i16::from_be_bytes([a, b]);
    let api_version = i16::from_be_bytes([c, d]);
    let api = ApiKey::from_key(api_key).and_then(|key| find(key, connection.role));
    let Some(api) = api else {
        return Err(Refused::Close(CloseReason::UnknownApi { api_key, api_version }));
    };
    if connection.must_authenticate() && !may_precede_authentication(api.key) {
        return Err(Refused::Close(CloseReason::NotAuthenticated { api_key, api_version }));
    }
    let memory_max = memory_max.min(memory_justified(api.cost, frame.len()));
    let mut reader = Reader::bounded(frame, memory_max);
    let header = RequestHeader::decode(&mut reader, api.key.request_header_version(api_version))
        .map_err(|error| Refused::Close(CloseReason::Malformed { api_key, api_version, error }))?;
    if !api.versions.contains(&api_version) {
        return Err(match api.key {
            ApiKey::ApiVersions => Refused::UnknownApiVersions(header.correlation_id),
            _ => Refused::Close(CloseReason::UnsupportedVersion { api_key, api_version }),
        });
    }
    let RequestHeader { correlation_id, client_id, .. } = header;
    // No response contains the client id, so the memory limits do not count it.
    reader.set_text_around(0);
    let change = OnceLock::new();
    let context =
        RequestContext { connection, api_key: api.key, api_version, correlation_id, client_id, now, change };
    Ok((api, context, reader))
}

/// The requests with which a client authenticates itself (Kafka: `SaslServerAuthenticator`).
fn may_precede_authentication(key: ApiKey) -> bool {
    matches!(key, ApiKey::ApiVersions | ApiKey::SaslHandshake | ApiKey::SaslAuthenticate)
}

/// Maximum memory of a decoded request without its frame, for the cost of its API. Requests that are mostly
/// records are decoded on a network thread, where nothing may take long. The limit is enough for about 20,000 partitions.
#[inline]
fn memory_justified(cost: Cost, frame_bytes: usize) -> usize {
    const LEAST: usize = 64 * 1024;
    const MOST: usize = 1 << 20;
    if matches!(cost, Cost::Records) { frame_bytes.min(MOST) + LEAST } else { usize::MAX }
}
