//! A request whose header was read: forwards it or calls its handler, and counts it against the client's quotas.

use std::pin::pin;
use std::sync::Arc;

use bytes::Bytes;
use klamm_base::codec::Reader;
use klamm_node_host::api::usage::throttle_field;
use klamm_node_host::api::{Call, Usage};
use klamm_node_host::outcome::RequestOutcome;
use klamm_node_host::request::RequestContext;
use klamm_node_quorum::forward;

use super::table::{AnyApi, Audited, Served};
use crate::broker::Broker;

/// What follows the header.
pub struct Body {
    pub reader: Reader,
    /// Size of the frame, with the header.
    pub frame_bytes: usize,
    /// The whole frame, unless this node leads the quorum.
    pub forwardable: Option<Bytes>,
}

pub async fn answer(
    broker: &Arc<Broker>,
    api: &'static Served,
    context: &RequestContext,
    body: Body,
) -> RequestOutcome {
    let usage = Usage::begin(&broker.common, context, api.authorization, body.frame_bytes);
    let usage = usage.as_deref();
    let answering = pin!(async {
        if let Some(frame) = body.forwardable
            && forward::is_forwarded(&broker.metadata, api.owner, context)
            && let Some(outcome) = Box::pin(forward::frame(&broker.metadata, context, frame)).await
        {
            return throttle_forwarded(outcome, api, context, usage);
        }
        let description = match api.audited {
            Audited::Change(description) if broker.common.host.audit.is_on() => Some(description),
            _ => None,
        };
        let call = Call::new(&broker.common, context, api.authorization, description, body.reader, usage);
        let outcome = api.handler.begin(broker, call).await;
        outcome.unwrap_or_else(|why| RequestOutcome::Close(why.close_reason(api.key, context.api_version)))
    });
    match usage {
        Some(usage) => usage.measure(answering).await,
        None => answering.await,
    }
}

/// The client is connected to this node, so this node throttles it: for the time in the controller's response, or for its
/// own if that is longer (Kafka: `RequestHandlerHelper.sendForwardedResponse`).
fn throttle_forwarded(
    outcome: RequestOutcome,
    api: &AnyApi,
    context: &RequestContext,
    usage: Option<&Usage<'_>>,
) -> RequestOutcome {
    let RequestOutcome::Reply(mut reply) = outcome else { return outcome };
    let own_ms = usage.map_or(0, Usage::throttle_ms);
    reply.throttle_ms = own_ms.unsigned_abs();
    if let Some(at) = throttle_offset(api, context.api_version, &reply.bytes)
        && let Some(field) = reply.bytes.get(at..).and_then(<[u8]>::first_chunk)
    {
        match i32::from_be_bytes(*field) {
            theirs_ms if theirs_ms >= own_ms => reply.throttle_ms = theirs_ms.unsigned_abs(),
            _ => {
                let before = &reply.bytes[..at];
                let after = &reply.bytes[at + size_of::<i32>()..];
                reply.bytes = [before, &own_ms.to_be_bytes(), after].concat().into();
            }
        }
    }
    RequestOutcome::Reply(reply)
}

/// Where the throttle time is in a response frame that begins with it, behind size, correlation id and no tagged fields.
fn throttle_offset(api: &AnyApi, version: i16, frame: &[u8]) -> Option<usize> {
    const HEADER: usize = 2 * size_of::<i32>();
    throttle_field(api.key.response_schema(), version).filter(|position| *position == 0)?;
    match api.key.response_header_version(version) {
        0 => Some(HEADER),
        _ => (frame.get(HEADER) == Some(&0)).then_some(HEADER + 1),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::api::TABLE;
    use klamm_node_host::api::Owner;

    #[test]
    fn forwarded_responses_begin_with_their_throttle_time() {
        for api in TABLE.iter().filter(|api| api.owner == Owner::Controller && api.listeners.broker) {
            for version in api.versions.clone() {
                let position = throttle_field(api.key.response_schema(), version);
                assert!(matches!(position, None | Some(0)), "{} v{version}", api.key);
            }
        }
    }
}
