//! A request whose header was read: forwards it or calls its handler, and counts it against the client's quotas.

use std::pin::pin;

use bytes::Bytes;
use klamm_base::codec::Reader;

use super::call::{Call, Handler, Response, Undecoded};
use super::partition::produce::Produced;
use super::usage::{Usage, throttle_field};
use super::{Api, forward, partition};
use crate::broker::Broker;
use crate::host::outcome::{CloseReason, RequestOutcome};
use crate::host::request::RequestContext;

/// What follows the header.
pub struct Body {
    pub reader: Reader,
    /// Size of the frame, with the header.
    pub frame_bytes: usize,
    /// The whole frame, unless this node leads the quorum.
    pub forwardable: Option<Bytes>,
}

pub async fn answer(
    broker: &Broker,
    api: &'static Api,
    context: &RequestContext,
    body: Body,
) -> RequestOutcome {
    let usage = Usage::begin(&broker.common, context, api, body.frame_bytes);
    let usage = usage.as_deref();
    let answering = pin!(async {
        if let Some(frame) = body.forwardable
            && forward::is_forwarded(&broker.metadata, api, context)
            && let Some(outcome) = Box::pin(forward::frame(&broker.metadata, context, frame)).await
        {
            return throttle_forwarded(outcome, api, context, usage);
        }
        let outcome = handle(Call::new(broker, context, api, body.reader, usage)).await;
        outcome.unwrap_or_else(|why| RequestOutcome::Close(why.close_reason(api.key, context.api_version)))
    });
    match usage {
        Some(usage) => usage.measure(answering).await,
        None => answering.await,
    }
}

/// Decodes the body and calls the function of the API.
async fn handle(mut call: Call<'_>) -> Result<RequestOutcome, Undecoded> {
    let Call { broker, context, usage, .. } = call;
    match call.api.handler {
        Handler::Produce => {
            let produced = partition::produce::handle(&broker.replicas, context, call.decode()?).await;
            let throttle_ms = || usage.map_or(0, Usage::throttle_ms_without_response).unsigned_abs();
            Ok(match produced {
                Produced::Response(message) => call.answer(message),
                Produced::NoReply => match throttle_ms() {
                    0 => RequestOutcome::NoReply,
                    throttle_ms => RequestOutcome::Throttled { throttle_ms },
                },
                Produced::Failed(error) => {
                    // Other partitions may have taken their records.
                    throttle_ms();
                    RequestOutcome::Close(CloseReason::ProduceFailed { error })
                }
            })
        }
        Handler::Fetch => {
            let request = call.decode_charged()?;
            let (message, records) =
                partition::fetch::handle(&broker.replicas, &broker.metadata, context, usage, request).await;
            Ok(call.answer(Response { message, records }))
        }
        Handler::Boxed(handle) => handle(call).await,
    }
}

/// The client is connected to this node, so this node throttles it: for the time in the controller's response, or for its
/// own if that is longer (Kafka: `RequestHandlerHelper.sendForwardedResponse`).
fn throttle_forwarded(
    outcome: RequestOutcome,
    api: &Api,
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
fn throttle_offset(api: &Api, version: i16, frame: &[u8]) -> Option<usize> {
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
    use crate::api::{Owner, TABLE};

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
