//! A request whose header was read: decodes the body for the handler, and encodes the response.

use std::future::Future;
use std::pin::Pin;
use std::sync::Arc;

use bytes::{BufMut, Bytes};
use klamm_base::ErrorCode;
use klamm_base::codec::{DecodeError, EncodeError, Message, Reader, Sink, Writer};
use klamm_log::FileSlice;
use klamm_metadata::ApiError;
use klamm_wire::{ApiKey, ResponseHeader};

use super::{Authorization, Describe};
use crate::Common;
use crate::access::authorizer::{Operation, Resource};
use crate::api::Usage;
use crate::api::usage::throttle_field;
use crate::outcome::{CloseReason, RecordsGap, Reply, RequestOutcome};
use crate::request::RequestContext;
use crate::waiting::request_memory::{Charged, Held};

/// The function of an API, which works with the state in `S`. See [`handler!`].
///
/// Its future is in a box, so it is compiled in the crate of the API, with that crate's optimisation.
pub struct Handler<S>(pub for<'a> fn(&'a Arc<S>, Call<'a>) -> BoxedOutcome<'a>);

/// Future of a [`Handler`].
pub type BoxedOutcome<'a> = Pin<Box<dyn Future<Output = Result<RequestOutcome, Undecoded>> + Send + 'a>>;

/// Makes a [`Handler`] from a name for its state, and a closure that returns the response. The type of `request` follows
/// from its use; `request: Charged<_>` is for functions that wait for long and drop the request before.
///
/// A row with [`Authorization::Cluster`] needs a second closure after `denied`: it returns the response to clients without
/// the right.
#[macro_export]
macro_rules! handler {
    ($state:ident, |$context:pat_param, $request:ident: Charged<_>| $response:expr) => {
        $crate::handler!(@ decode_charged, $state, $context, $request, $response)
    };
    ($state:ident, |$context:pat_param, $request:ident| $response:expr
        $(, denied: |$error:ident| $refusal:expr)?) => {
        $crate::handler!(@ decode, $state, $context, $request, $response $(, $error, $refusal)?)
    };
    (@ $decode:ident, $state:ident, $context:pat_param, $request:ident, $response:expr
        $(, $error:ident, $refusal:expr)?) => {
        $crate::api::Handler(|$state, mut call| {
            Box::pin(async move {
                let $request = call.$decode()?;
                let $context = call.context;
                $(if let Err($error) = call.authorize() {
                    let response = $refusal;
                    return Ok(call.answer(response));
                })?
                let response = $response;
                Ok(call.answer(response))
            })
        })
    };
}

/// A response before encoding: the message, and the records for its gaps, in order.
pub struct Response<M> {
    pub message: M,
    pub records: Vec<FileSlice>,
}

impl<M: Message> From<M> for Response<M> {
    fn from(message: M) -> Response<M> {
        Response { message, records: Vec::new() }
    }
}

/// A message with at most one gap.
impl<M: Message> From<(M, Option<FileSlice>)> for Response<M> {
    fn from((message, records): (M, Option<FileSlice>)) -> Response<M> {
        Response { message, records: records.into_iter().collect() }
    }
}

/// A request with the body that is still to be decoded.
pub struct Call<'a> {
    pub common: &'a Common,
    pub context: &'a RequestContext,
    authorization: Authorization,
    /// Set if the request may be a change, and the audit log is on; with the memory of its event. The box keeps the futures
    /// of all other requests small.
    audited: Option<Box<(&'static dyn Describe, Held<'a>)>>,
    /// `None` if the request uses no quota.
    pub usage: Option<&'a Usage<'a>>,
    body: Reader,
    /// Memory of the decoded body, charged until the response exists.
    held: Held<'a>,
}

impl<'a> Call<'a> {
    pub fn new(
        common: &'a Common,
        context: &'a RequestContext,
        authorization: Authorization,
        description: Option<&'static dyn Describe>,
        body: Reader,
        usage: Option<&'a Usage<'a>>,
    ) -> Call<'a> {
        Call {
            common,
            context,
            authorization,
            audited: description.map(|it| Box::new((it, common.access.audit_memory.begin()))),
            usage,
            body,
            held: common.request_memory_of(&context.connection).begin(),
        }
    }

    /// # Errors
    /// The connection must be closed.
    pub fn decode<M: Message>(&mut self) -> Result<M, Undecoded> {
        let budget = self.body.budget();
        let message = M::decode(&mut self.body, self.context.api_version).map_err(Undecoded::Malformed)?;
        let needed = budget - self.body.budget();
        // Releases the frame; the message refers to the parts that it needs.
        self.body = Reader::new(Bytes::new());
        if !self.held.take(needed) {
            return Err(Undecoded::TooMuchMemory { needed });
        }
        if let Some((description, held)) = self.audited.as_deref_mut() {
            let begun = description.begin(&message, self.common, self.context, held);
            if let Some(change) = begun.map_err(|needed| Undecoded::TooMuchMemory { needed })? {
                self.context.change.get_or_init(|| Arc::new(change));
            }
        }
        Ok(message)
    }

    /// Decodes a message together with its memory charge, for handlers that may wait for long: they drop both before.
    ///
    /// # Errors
    /// The connection must be closed.
    pub fn decode_charged<M: Message>(&mut self) -> Result<Charged<'a, M>, Undecoded> {
        let message = self.decode()?;
        let memory = self.common.request_memory_of(&self.context.connection);
        let held = std::mem::replace(&mut self.held, memory.begin());
        Ok(Charged::new(message, held))
    }

    /// Checks the right to the cluster that the row names.
    ///
    /// # Errors
    /// The client does not have it.
    pub fn authorize(&self) -> Result<(), ApiError> {
        match self.authorization {
            Authorization::Cluster(operation) => {
                let checked = self.common.rights(self.context).check(operation, Resource::Cluster);
                if checked.is_err() && operation == Operation::ClusterAction {
                    self.common
                        .refused_request(&self.context.connection, ErrorCode::ClusterAuthorizationFailed);
                }
                Ok(checked?)
            }
            Authorization::None | Authorization::Resources(_) => Ok(()),
        }
    }

    /// Encodes the response, with the throttle time of the client's quotas unless it has a longer one.
    pub fn answer<M: Message>(&self, response: impl Into<Response<M>>) -> RequestOutcome {
        let RequestContext { api_version, correlation_id, .. } = *self.context;
        let key = self.context.api_key;
        let max = self.common.access.response_max;
        let mut response = response.into();
        if let Some(change) = self.context.change.get() {
            change.finish(Some(&response.message));
        }
        let throttle_ms = self.usage.map_or(0, Usage::throttle_ms);
        if throttle_ms > 0
            && throttle_field(M::SCHEMA, api_version).is_some()
            && let Some(field) = response.message.throttle_time_ms()
        {
            *field = throttle_ms.max(*field);
        }
        let mut outcome = encode(key, api_version, correlation_id, response).bounded(max, key, api_version);
        // The connection is muted even if the response cannot tell the client.
        if let RequestOutcome::Reply(reply) = &mut outcome {
            reply.throttle_ms = reply.throttle_ms.max(throttle_ms.unsigned_abs());
        }
        outcome
    }
}

/// Why a body could not be decoded.
pub enum Undecoded {
    Malformed(DecodeError),
    TooMuchMemory { needed: usize },
}

impl Undecoded {
    pub fn close_reason(self, key: ApiKey, api_version: i16) -> CloseReason {
        let api_key = key.key();
        match self {
            Undecoded::Malformed(error) => CloseReason::Malformed { api_key, api_version, error },
            Undecoded::TooMuchMemory { needed } => {
                CloseReason::TooMuchMemory { api_key, api_version, needed }
            }
        }
    }
}

/// Initial size of the buffer of a response. Most responses fit, and need only this allocation.
const RESPONSE_BYTES_FIRST: usize = 512;

/// Encodes a response: size, header, body, with the records as gaps.
pub fn encode<M: Message>(
    key: ApiKey,
    version: i16,
    correlation_id: i32,
    mut response: Response<M>,
) -> RequestOutcome {
    let mut writer = Writer::with_capacity(RESPONSE_BYTES_FIRST);
    writer.i32(0);
    let header = ResponseHeader { correlation_id };
    let encoded = header
        .encode(&mut writer, key.response_header_version(version))
        .and_then(|()| response.message.encode(&mut writer, version));
    match encoded {
        Ok(()) => {}
        Err(EncodeError::TooLong { len }) => {
            let api_key = key.key();
            let api_version = version;
            return RequestOutcome::Close(CloseReason::TextTooLong { api_key, api_version, len });
        }
        Err(error) => panic!("the response of {key} v{version} cannot be encoded: {error}"),
    }
    let size = writer.total_len() - size_of::<i32>();
    // A response of this size is not sent, see `RequestOutcome::bounded`.
    let size = i32::try_from(size).unwrap_or(i32::MAX);
    (&mut writer.buf[..size_of::<i32>()]).put_i32(size);
    assert_eq!(writer.gaps.len(), response.records.len(), "gaps and records in a response of {key}");
    let gaps = writer.gaps.iter().zip(response.records);
    let gaps = gaps.map(|(gap, slice)| RecordsGap { at: gap.at, slice }).collect();
    let throttle_ms = response.message.throttle_time_ms().map_or(0, |time| time.unsigned_abs());
    let bytes = writer.buf.freeze();
    RequestOutcome::Reply(Reply { bytes, gaps, throttle_ms, stocked_micros: 0, errors: writer.errors })
}
