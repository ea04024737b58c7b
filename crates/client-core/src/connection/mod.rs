//! A connection to a node. Requests are sent in the order of the calls; responses arrive in the same order.
//!
//! One task per connection reads and writes, so that a cancelled call leaves neither a partly written request nor an
//! unread response. When the connection ends, every pending call gets [`ClientFault::Disconnected`], or the fault of a
//! failed re-authentication.
//!
//! - [`exchange`]: state shared by the task and the callers: pending requests and the throttle time (KIP-219)
//! - `dial`: TCP and TLS; `session`: SASL; `driver`: the task; `line`: its writes; `spare`: its memory for responses; `frame`: headers

mod dial;
mod driver;
mod exchange;
mod frame;
mod line;
mod options;
pub mod request;
#[cfg(feature = "sasl")]
mod session;
mod spare;
pub mod traffic;
pub mod versions;

use std::sync::Arc;
use std::sync::atomic::{AtomicI32, Ordering};
use std::time::Duration;

use bytes::Bytes;
use klamm_base::ErrorCode;
use klamm_base::codec::{EncodeError, Message, Versions, Writer};
use klamm_wire::{ApiKey, ApiVersionsRequest, ApiVersionsResponse};
use tokio::sync::{mpsc, oneshot};
use tokio::task::AbortHandle;
use tokio::time::Instant;

pub use dial::{Connecting, Connector, Transport};
pub use options::ConnectionOptions;

use crate::connection::traffic::Meter;
use crate::connection::versions::ApiRanges;
use crate::fault::Unsupported;
use crate::runtime::clock::bounded;
use crate::{Address, ClientFault, Request, Security};
use driver::{Driver, Outgoing};
use exchange::Exchange;
use frame::{Encode, Frame};

/// How connections to one address are made and counted.
#[derive(Clone, Copy)]
pub(crate) struct Route<'a> {
    pub security: &'a Security,
    pub connector: Option<&'a dyn Connector>,
    pub meter: &'a Arc<Meter>,
}

/// An open connection to a node whose API versions are known. Dropping the last clone closes it.
#[derive(Clone)]
pub struct Connection {
    shared: Arc<Shared>,
}

struct Shared {
    address: Address,
    options: ConnectionOptions,
    ranges: ApiRanges,
    out: mpsc::UnboundedSender<Outgoing>,
    exchange: Arc<Exchange>,
    next_correlation_id: AtomicI32,
    task: AbortHandle,
}

impl Drop for Shared {
    fn drop(&mut self) {
        self.close();
    }
}

/// A request whose response is awaited.
struct Pending {
    response: oneshot::Receiver<Bytes>,
    correlation_id: i32,
    version: i16,
    /// Time at which the request is sent: the time of the call, or the end of the throttle time.
    sent: Instant,
    /// Sum of the connection's throttle times at the time of the call.
    throttled: Duration,
}

impl Connection {
    /// Connects with PLAINTEXT, and asks for the API versions that the node supports.
    ///
    /// # Errors
    /// [`ClientFault::Unresolvable`], [`ClientFault::Unreachable`], or the fault of the ApiVersions request.
    pub async fn open(address: Address, options: ConnectionOptions) -> Result<Connection, ClientFault> {
        Connection::open_with(address, options, &Security::default()).await
    }

    /// As [`Connection::open`], with TLS and SASL. The connection authenticates again before its session ends.
    ///
    /// # Errors
    /// As [`Connection::open`]; see also [`ClientFault::authentication`].
    pub async fn open_with(
        address: Address,
        options: ConnectionOptions,
        security: &Security,
    ) -> Result<Connection, ClientFault> {
        Connection::open_on(address, options, Route { security, connector: None, meter: &Arc::default() })
            .await
    }

    pub(crate) async fn open_on(
        address: Address,
        options: ConnectionOptions,
        route: Route<'_>,
    ) -> Result<Connection, ClientFault> {
        // The endpoint has its own timeouts, and a node allows little time for the authentication.
        #[cfg(feature = "sasl")]
        if let Some(tokens) = route.security.sasl.as_ref().and_then(|sasl| sasl.tokens.as_ref()) {
            tokens.current().await.map_err(|fault| ClientFault::unauthenticated(&address, fault))?;
        }
        let options = options.bounded();
        let timeout = options.setup_timeout;
        // Boxed, since the state of a TLS handshake would enlarge the future of every request.
        let set_up = Box::pin(Connection::set_up(address.clone(), options, route));
        let late = |_| Err(dial::unreachable(&address, std::io::ErrorKind::TimedOut.into()));
        tokio::time::timeout(timeout, set_up).await.unwrap_or_else(late)
    }

    async fn set_up(
        address: Address,
        options: ConnectionOptions,
        route: Route<'_>,
    ) -> Result<Connection, ClientFault> {
        let stream = dial::dial(&address, &options, route.connector, route.security.tls.as_ref()).await?;
        let exchange = Arc::new(Exchange::new(route.meter.clone()));
        let (out, outgoing) = mpsc::unbounded_channel();
        let driver =
            Driver { address: address.clone(), exchange: exchange.clone(), idle_max: options.idle_max };
        let task = tokio::spawn(driver.run(stream, outgoing)).abort_handle();
        let next_correlation_id = AtomicI32::new(0);
        let ranges = ApiRanges::unknown();
        let mut shared = Shared { address, options, ranges, out, exchange, next_correlation_id, task };
        shared.ranges = shared.ask_versions().await?;
        #[cfg(feature = "sasl")]
        if let Some(sasl) = &route.security.sasl {
            shared.authenticate(sasl.clone()).await?;
        }
        tracing::debug!(address = %shared.address, protocol = route.security.protocol(), "connected");
        Ok(Connection { shared: Arc::new(shared) })
    }

    pub fn address(&self) -> &Address {
        &self.shared.address
    }

    /// The API versions that the node supports.
    pub fn ranges(&self) -> &ApiRanges {
        &self.shared.ranges
    }

    /// False once either side has closed it.
    pub fn is_open(&self) -> bool {
        self.shared.exchange.is_open()
    }

    /// Number of requests without a response yet.
    pub fn in_flight(&self) -> usize {
        self.shared.exchange.in_flight()
    }

    /// Time of the call whose response has been pending for longest.
    pub fn waiting_since(&self) -> Option<Instant> {
        self.shared.exchange.waiting_since()
    }

    /// End of the throttle time that the node has set (KIP-219); `None` when the connection is not throttled. Requests
    /// of earlier calls are sent at that time.
    pub fn throttled_until(&self) -> Option<Instant> {
        self.shared.exchange.throttled_until(Instant::now())
    }

    /// Sends a request in the newest common version and waits for its response.
    ///
    /// # Errors
    /// [`ClientFault`]; error codes inside the response are left to the caller.
    pub async fn call<Q: Request>(&self, request: &Q) -> Result<Q::Response, ClientFault> {
        self.call_at_most(request, i16::MAX).await.map(|(response, _)| response)
    }

    /// As [`Connection::call`], with no version above `version_max`; also returns the version.
    pub async fn call_at_most<Q: Request>(
        &self,
        request: &Q,
        version_max: i16,
    ) -> Result<(Q::Response, i16), ClientFault> {
        self.call_within(request, version_max, self.shared.options.request_timeout).await
    }

    /// As [`Connection::call_at_most`], with its own timeout (a join, a long poll).
    pub async fn call_within<Q: Request>(
        &self,
        request: &Q,
        version_max: i16,
        timeout: Duration,
    ) -> Result<(Q::Response, i16), ClientFault> {
        let version = self.shared.ranges.version_of(Q::KEY, version_max)?;
        let pending = self.shared.send(request, version)?;
        Ok((self.shared.receive::<Q>(pending, timeout).await?, version))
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
        batches: Vec<Bytes>,
        version_max: i16,
    ) -> Result<impl Future<Output = Result<Q::Response, ClientFault>> + Send + use<Q>, ClientFault> {
        let version = self.shared.ranges.version_of(Q::KEY, version_max)?;
        let encode = |writer: &mut Writer, version| request.encode(writer, version);
        let pending = self.shared.send_encoded(Q::KEY, version, &encode, batches)?;
        let shared = self.shared.clone();
        Ok(async move { shared.receive::<Q>(pending, shared.options.request_timeout).await })
    }

    /// Sends a request that the caller encodes, in the newest version that both sides support. The future returns the
    /// body of the response and its version. The caller applies throttle times.
    ///
    /// # Errors
    /// As [`Connection::begin`].
    pub fn begin_encoded(
        &self,
        key: ApiKey,
        encode: &dyn Fn(&mut Writer, i16) -> Result<(), EncodeError>,
        timeout: Duration,
    ) -> Result<impl Future<Output = Result<(Bytes, i16), ClientFault>> + Send + use<>, ClientFault> {
        let version = self.shared.ranges.version_of(key, i16::MAX)?;
        let pending = self.shared.send_encoded(key, version, encode, Vec::new())?;
        let shared = self.shared.clone();
        Ok(async move { Ok((shared.body(key, pending, timeout).await?, version)) })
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
        self.begin_unanswered_with(request, Vec::new(), version_max)
    }

    /// As [`Connection::begin_unanswered`], with a record batch for each `Records::Gap` of the request.
    pub(crate) fn begin_unanswered_with<Q: Request>(
        &self,
        request: &Q,
        batches: Vec<Bytes>,
        version_max: i16,
    ) -> Result<impl Future<Output = Result<(), ClientFault>> + Send + use<Q>, ClientFault> {
        let version = self.shared.ranges.version_of(Q::KEY, version_max)?;
        let encode = |writer: &mut Writer, version| request.encode(writer, version);
        let (frame, _) = self.shared.frame(Q::KEY, version, &encode, batches)?;
        if !self.is_open() {
            return Err(self.shared.disconnected());
        }
        let (written, is_written) = oneshot::channel();
        let sent = self.shared.out.send(Outgoing::of(frame, Some(written)));
        sent.map_err(|_| self.shared.disconnected())?;
        let shared = self.shared.clone();
        Ok(async move { is_written.await.map_err(|_| shared.disconnected()) })
    }
}

impl Shared {
    fn disconnected(&self) -> ClientFault {
        self.exchange.cause().unwrap_or_else(|| ClientFault::Disconnected { address: self.address.clone() })
    }

    /// Hands the session to the connection's task, and waits for its first authentication.
    #[cfg(feature = "sasl")]
    async fn authenticate(&self, sasl: Arc<crate::security::sasl::Sasl>) -> Result<(), ClientFault> {
        let session =
            session::Session::new(sasl, self.address.clone(), self.options.client_id.clone(), &self.ranges)?;
        let (written, is_authenticated) = oneshot::channel();
        let nothing = Outgoing { frame: None, written: Some(written), session: Some(Box::new(session)) };
        self.out.send(nothing).map_err(|_| self.disconnected())?;
        is_authenticated.await.map_err(|_| self.disconnected())
    }

    /// Ends the connection: every pending call gets [`ClientFault::Disconnected`].
    fn close(&self) {
        self.exchange.end();
        self.task.abort();
    }

    /// An encoded request, its size in front, and its correlation id.
    fn frame(
        &self,
        key: ApiKey,
        version: i16,
        encode: &Encode<'_>,
        batches: Vec<Bytes>,
    ) -> Result<(Frame, i32), ClientFault> {
        let correlation_id = self.next_correlation_id.fetch_add(1, Ordering::Relaxed) & frame::CALL_ID_MASK;
        let frame = frame::request((key, version), correlation_id, &self.options.client_id, encode, batches)?;
        tracing::trace!(address = %self.address, api = %key, version, correlation_id, size = frame.size(), "request");
        Ok((frame, correlation_id))
    }

    /// Hands a request to the connection's task.
    fn send<Q: Request>(&self, request: &Q, version: i16) -> Result<Pending, ClientFault> {
        self.send_encoded(Q::KEY, version, &|writer, version| request.encode(writer, version), Vec::new())
    }

    fn send_encoded(
        &self,
        key: ApiKey,
        version: i16,
        encode: &Encode<'_>,
        batches: Vec<Bytes>,
    ) -> Result<Pending, ClientFault> {
        let (frame, correlation_id) = self.frame(key, version, encode, batches)?;
        let (sender, response) = oneshot::channel();
        let (now, throttled) = (Instant::now(), self.exchange.throttled_total());
        let sent = self.exchange.throttled_until(now).unwrap_or(now);
        let hand_over = || self.out.send(Outgoing::of(frame, None)).is_ok();
        match self.exchange.begin(sender, now, hand_over) {
            true => Ok(Pending { response, correlation_id, version, sent, throttled }),
            false => Err(self.disconnected()),
        }
    }

    /// Waits for a response, and applies its throttle time to later requests.
    async fn receive<Q: Request>(
        &self,
        pending: Pending,
        timeout: Duration,
    ) -> Result<Q::Response, ClientFault> {
        let version = pending.version;
        let body = self.body(Q::KEY, pending, timeout).await?;
        let malformed = |error| ClientFault::Malformed { api: Q::KEY, error };
        let response = Q::Response::from_bytes(body, version).map_err(malformed)?;
        self.exchange.throttle(Q::throttle_time(&response, version), Instant::now());
        Ok(response)
    }

    /// Waits for a response and returns its body. Throttle time does not count towards `timeout`.
    async fn body(&self, key: ApiKey, pending: Pending, timeout: Duration) -> Result<Bytes, ClientFault> {
        let Pending { mut response, correlation_id, version, sent, mut throttled } = pending;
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
        let (responded_id, body) = frame::response((key, version), frame)?;
        if responded_id != correlation_id {
            self.close();
            return Err(self.disconnected());
        }
        Ok(body)
    }

    /// Asks in the newest version. A node that does not support it responds in version 0, with the versions that it
    /// supports (KIP-511).
    async fn ask_versions(&self) -> Result<ApiRanges, ClientFault> {
        let api = ApiKey::ApiVersions;
        let request = ApiVersionsRequest {
            client_software_name: "klamm".to_owned(),
            client_software_version: env!("CARGO_PKG_VERSION").to_owned(),
            ..ApiVersionsRequest::default()
        };
        let Versions { min, max } = api.stable_versions();
        let mut version = max;
        loop {
            let pending = self.send(&request, version)?;
            let body = self.body(api, pending, self.options.setup_timeout).await?;
            let malformed = |error| ClientFault::Malformed { api, error };
            let is_unknown = body.starts_with(&ErrorCode::UnsupportedVersion.code().to_be_bytes());
            if !is_unknown {
                let response = ApiVersionsResponse::from_bytes(body, version).map_err(malformed)?;
                ClientFault::check(response.error_code, None)?;
                self.exchange.throttle(ApiVersionsRequest::throttle_time(&response, version), Instant::now());
                return Ok(ApiRanges::of(&response));
            }
            let response = ApiVersionsResponse::from_bytes(body, 0).map_err(malformed)?;
            let theirs = response.api_keys.iter().find(|row| row.api_key == api.key());
            let next = theirs.map_or(0, |row| row.max_version);
            if next >= version || next < min {
                return Err(ClientFault::UnsupportedVersion { api, why: Unsupported::NoCommonVersion });
            }
            version = next;
        }
    }
}
