//! Sends requests on a connection and waits for their responses.
//!
//! The generic functions only encode and decode, because they are compiled for each request in each crate.

use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use bytes::Bytes;
use klamm_base::codec::{EncodeError, Message, Writer};
use klamm_records::SplicedBatch;
use klamm_wire::ApiKey;
use tokio::sync::oneshot;
use tokio::time::Instant;

use super::driver::Outgoing;
use super::exchange::Exchange;
use super::frame::{self, Encode, Frame};
use super::{Connection, Shared};
use crate::runtime::clock::bounded;
use crate::{ClientFault, Request};

/// The future of a request that is queued.
type Queued<T> = Pin<Box<dyn Future<Output = Result<T, ClientFault>> + Send + Sync>>;

/// The future of a response.
pub type Replying = Queued<Reply>;

/// A response that is not decoded yet.
pub struct Reply {
    body: Bytes,
    version: i16,
    exchange: Arc<Exchange>,
}

impl Reply {
    /// Decodes the response, and applies its throttle time to later requests.
    pub fn decode<Q: Request>(self) -> Result<Q::Response, ClientFault> {
        let response = match Q::Response::from_bytes(self.body, self.version) {
            Ok(response) => response,
            Err(error) => return Err(ClientFault::Malformed { api: Q::KEY, error }),
        };
        self.exchange.throttle(Q::throttle_time(&response, self.version), Instant::now());
        Ok(response)
    }
}

/// A request whose response is awaited.
pub(super) struct Pending {
    response: oneshot::Receiver<Bytes>,
    key: ApiKey,
    version: i16,
    correlation_id: i32,
    /// Time at which the request is sent: the time of the call, or the end of the throttle time.
    sent: Instant,
    /// Sum of the connection's throttle times at the time of the call.
    throttled: Duration,
}

impl Connection {
    /// Sends a request in the newest common version and waits for its response.
    ///
    /// # Errors
    /// [`ClientFault`]; error codes inside the response are left to the caller.
    pub async fn call<Q: Request>(&self, request: &Q) -> Result<Q::Response, ClientFault> {
        let replying = self.queue(request, i16::MAX, self.request_timeout())?;
        replying.await?.decode::<Q>()
    }

    /// As [`Connection::call`], with no version above `version_max`; also returns the version.
    pub fn call_at_most<Q: Request>(
        &self,
        request: &Q,
        version_max: i16,
    ) -> impl Future<Output = Result<(Q::Response, i16), ClientFault>> {
        self.call_within(request, version_max, self.request_timeout())
    }

    /// As [`Connection::call_at_most`], with its own timeout (a join, a long poll).
    pub async fn call_within<Q: Request>(
        &self,
        request: &Q,
        version_max: i16,
        timeout: Duration,
    ) -> Result<(Q::Response, i16), ClientFault> {
        let replying = self.queue(request, version_max, timeout)?;
        let reply = replying.await?;
        let version = reply.version;
        Ok((reply.decode::<Q>()?, version))
    }

    /// Queues a request, then returns a future of the response, so that requests are sent in the order of the calls.
    ///
    /// # Errors
    /// As [`Connection::call`]. An error of `begin` itself means that nothing was sent.
    pub fn begin<Q: Request>(
        &self,
        request: &Q,
        version_max: i16,
    ) -> Result<impl Future<Output = Result<Q::Response, ClientFault>> + Send + use<Q>, ClientFault> {
        self.begin_with(request, Vec::new(), version_max)
    }

    /// As [`Connection::begin`], with a record batch for each `Records::Gap` of the request.
    pub(crate) fn begin_with<Q: Request>(
        &self,
        request: &Q,
        batches: Vec<SplicedBatch>,
        version_max: i16,
    ) -> Result<impl Future<Output = Result<Q::Response, ClientFault>> + Send + use<Q>, ClientFault> {
        let replying =
            self.queue_encoded(Q::KEY, version_max, &encoder(request), batches, self.request_timeout())?;
        Ok(async move { replying.await?.decode::<Q>() })
    }

    /// Sends a request that the caller encodes, in the newest version that both sides support. The future returns the
    /// body of the response and its version. The caller applies throttle times.
    ///
    /// # Errors
    /// As [`Connection::begin`].
    #[inline]
    pub fn begin_encoded(
        &self,
        key: ApiKey,
        encode: &dyn Fn(&mut Writer, i16) -> Result<(), EncodeError>,
        timeout: Duration,
    ) -> Result<impl Future<Output = Result<(Bytes, i16), ClientFault>> + Send + use<>, ClientFault> {
        self.begin_encoded_at_most(key, i16::MAX, encode, timeout)
    }

    /// As [`Connection::begin_encoded`], in no newer version than `version_max`.
    ///
    /// # Errors
    /// [`ClientFault`]; an error of the call itself means that nothing was sent.
    #[inline]
    pub fn begin_encoded_at_most(
        &self,
        key: ApiKey,
        version_max: i16,
        encode: &dyn Fn(&mut Writer, i16) -> Result<(), EncodeError>,
        timeout: Duration,
    ) -> Result<impl Future<Output = Result<(Bytes, i16), ClientFault>> + Send + use<>, ClientFault> {
        let replying = self.queue_inline(key, version_max, encode, Vec::new(), timeout)?;
        Ok(async move { replying.await.map(|reply| (reply.body, reply.version)) })
    }

    /// Sends a request that has no response: Produce with acks=0. The future completes when the request has been
    /// written to the socket (Kafka: `NetworkClient.handleCompletedSends`).
    ///
    /// # Errors
    /// [`ClientFault`]; an error of the call itself means that nothing was sent.
    pub fn begin_unanswered<Q: Request>(
        &self,
        request: &Q,
        version_max: i16,
    ) -> Result<impl Future<Output = Result<(), ClientFault>> + Send + use<Q>, ClientFault> {
        self.queue_unanswered(Q::KEY, version_max, &encoder(request), Vec::new())
    }

    /// As [`Connection::begin_unanswered`], with a record batch for each `Records::Gap` of the request.
    pub(crate) fn begin_unanswered_with<Q: Request>(
        &self,
        request: &Q,
        batches: Vec<SplicedBatch>,
        version_max: i16,
    ) -> Result<Queued<()>, ClientFault> {
        self.queue_unanswered(Q::KEY, version_max, &encoder(request), batches)
    }

    pub(crate) fn request_timeout(&self) -> Duration {
        self.shared.options.request_timeout
    }

    /// Queues a request, and returns the future of its response.
    pub(crate) fn queue<Q: Request>(
        &self,
        request: &Q,
        version_max: i16,
        timeout: Duration,
    ) -> Result<Replying, ClientFault> {
        self.queue_encoded(Q::KEY, version_max, &encoder(request), Vec::new(), timeout)
    }

    /// Not `#[inline]`, so that the generic functions of all crates share one copy.
    fn queue_encoded(
        &self,
        key: ApiKey,
        version_max: i16,
        encode: &Encode<'_>,
        batches: Vec<SplicedBatch>,
        timeout: Duration,
    ) -> Result<Replying, ClientFault> {
        self.queue_inline(key, version_max, encode, batches, timeout)
    }

    #[inline]
    fn queue_inline(
        &self,
        key: ApiKey,
        version_max: i16,
        encode: &Encode<'_>,
        batches: Vec<SplicedBatch>,
        timeout: Duration,
    ) -> Result<Replying, ClientFault> {
        let version = self.shared.ranges.version_of(key, version_max)?;
        let pending = self.shared.send(key, version, encode, batches)?;
        let shared = self.shared.clone();
        Ok(Box::pin(async move {
            let body = shared.body(pending, timeout).await?;
            Ok(Reply { body, version, exchange: shared.exchange.clone() })
        }))
    }

    fn queue_unanswered(
        &self,
        key: ApiKey,
        version_max: i16,
        encode: &Encode<'_>,
        batches: Vec<SplicedBatch>,
    ) -> Result<Queued<()>, ClientFault> {
        let version = self.shared.ranges.version_of(key, version_max)?;
        let (frame, _) = self.shared.frame(key, version, encode, batches)?;
        if !self.is_open() {
            return Err(self.shared.disconnected());
        }
        let (written, is_written) = oneshot::channel();
        let sent = self.shared.out.send(Outgoing::of(frame, Some(written)));
        sent.map_err(|_| self.shared.disconnected())?;
        let shared = self.shared.clone();
        Ok(Box::pin(async move { is_written.await.map_err(|_| shared.disconnected()) }))
    }
}

fn encoder<Q: Request>(request: &Q) -> impl Fn(&mut Writer, i16) -> Result<(), EncodeError> {
    |writer, version| request.encode(writer, version)
}

impl Shared {
    /// An encoded request with its size in front, and its correlation id.
    #[inline]
    fn frame(
        &self,
        key: ApiKey,
        version: i16,
        encode: &Encode<'_>,
        batches: Vec<SplicedBatch>,
    ) -> Result<(Frame, i32), ClientFault> {
        let correlation_id = self.next_correlation_id.fetch_add(1, Ordering::Relaxed) & frame::CALL_ID_MASK;
        let frame = frame::request(key, version, correlation_id, &self.options.client_id, encode, batches)?;
        tracing::trace!(address = %self.address, api = %key, version, correlation_id, size = frame.size(), "request");
        Ok((frame, correlation_id))
    }

    /// Hands a request to the connection's task.
    #[inline]
    pub(super) fn send(
        &self,
        key: ApiKey,
        version: i16,
        encode: &Encode<'_>,
        batches: Vec<SplicedBatch>,
    ) -> Result<Pending, ClientFault> {
        let (frame, correlation_id) = self.frame(key, version, encode, batches)?;
        let (sender, response) = oneshot::channel();
        let now = Instant::now();
        let throttled = self.exchange.throttled_total();
        let sent = self.exchange.throttled_until(now).unwrap_or(now);
        let hand_over = || self.out.send(Outgoing::of(frame, None)).is_ok();
        match self.exchange.begin(sender, now, hand_over) {
            true => Ok(Pending { response, key, version, correlation_id, sent, throttled }),
            false => Err(self.disconnected()),
        }
    }

    /// Waits for a response and returns its body. Throttle time does not count towards `timeout`.
    pub(super) async fn body(&self, pending: Pending, timeout: Duration) -> Result<Bytes, ClientFault> {
        let Pending { mut response, key, version, correlation_id, sent, mut throttled } = pending;
        let mut deadline = sent + bounded(timeout);
        let frame = loop {
            match tokio::time::timeout_at(deadline, &mut response).await {
                Ok(frame) => break frame.map_err(|_| self.disconnected())?,
                Err(_) if self.exchange.throttled_total() > throttled => {
                    let total = self.exchange.throttled_total();
                    deadline += total - throttled;
                    throttled = total;
                }
                Err(_) => {
                    // Responses arrive in order, so that no later request gets one either. Kafka's client closes, too.
                    tracing::debug!(address = %self.address, api = %key, "no response in time; closing the connection");
                    self.exchange.meter.traffic().timeouts += 1;
                    self.close();
                    return Err(ClientFault::TimedOut { api: Some(key) });
                }
            }
        };
        let (responded_id, body) = frame::response(key, version, frame)?;
        if responded_id != correlation_id {
            self.close();
            return Err(self.disconnected());
        }
        Ok(body)
    }
}
