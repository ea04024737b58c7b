//! A connection to a node. Requests are sent in the order of the calls; responses arrive in the same order.
//!
//! One task per connection reads and writes, so that a cancelled call leaves neither a partly written request nor an
//! unread response. When the connection ends, every pending call gets [`ClientFault::Disconnected`], or the fault of a
//! failed re-authentication.
//!
//! Followers copy records through [`Connection::open_with`] and [`Connection::begin_encoded`]. These and most of
//! what they call for each request are `#[inline]`, so that they are compiled in the server, which the first build optimises
//! (ADR 0012).
//!
//! - `calls`: sends requests and waits for their responses
//! - [`exchange`]: state shared by the task and the callers: pending requests and the throttle time (KIP-219)
//! - `dial`: TCP and TLS; `session`: SASL; `driver`: the task; `line`: its writes; `spare`: its memory for responses; `frame`: headers

mod calls;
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
use std::sync::atomic::AtomicI32;

use klamm_base::ErrorCode;
use klamm_base::codec::{Message, Versions, Writer};
use klamm_wire::{ApiKey, ApiVersionsRequest, ApiVersionsResponse};
use tokio::sync::mpsc;
use tokio::task::AbortHandle;
use tokio::time::Instant;

pub(crate) use calls::{Reply, Replying};
#[doc(hidden)]
pub use dial::connect as connect_tcp;
pub use dial::{Connecting, Connector, Transport};
pub use options::ConnectionOptions;

use crate::connection::traffic::Meter;
use crate::connection::versions::ApiRanges;
use crate::fault::Unsupported;
use crate::runtime::BoxFuture;
use crate::{Address, ClientFault, Request, Security};
use driver::{Driver, Outgoing};
use exchange::Exchange;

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

impl Connection {
    /// Connects with PLAINTEXT, and asks for the API versions that the node supports.
    ///
    /// # Errors
    /// [`ClientFault::Unresolvable`], [`ClientFault::Unreachable`], or the fault of the ApiVersions request.
    pub fn open(
        address: Address,
        options: ConnectionOptions,
    ) -> BoxFuture<'static, Result<Connection, ClientFault>> {
        Box::pin(async move { Connection::open_with(address, options, &Security::default()).await })
    }

    /// As [`Connection::open`], with TLS and SASL. The connection authenticates again before its session ends.
    ///
    /// # Errors
    /// As [`Connection::open`]; see also [`ClientFault::authentication`].
    #[inline]
    pub fn open_with(
        address: Address,
        options: ConnectionOptions,
        security: &Security,
    ) -> BoxFuture<'_, Result<Connection, ClientFault>> {
        Box::pin(async move {
            Connection::open_on(address, options, Route { security, connector: None, meter: &Arc::default() })
                .await
        })
    }

    #[inline]
    pub(crate) fn open_on(
        address: Address,
        options: ConnectionOptions,
        route: Route<'_>,
    ) -> BoxFuture<'_, Result<Connection, ClientFault>> {
        Box::pin(async move {
            // The endpoint has its own timeouts, and a node allows little time for the authentication.
            #[cfg(feature = "sasl")]
            if let Some(tokens) = route.security.sasl.as_ref().and_then(|sasl| sasl.tokens.as_ref()) {
                tokens.current().await.map_err(|fault| ClientFault::unauthenticated(&address, fault))?;
            }
            let options = options.bounded();
            let timeout = options.setup_timeout;
            let set_up = Connection::set_up(address.clone(), options, route);
            let late = |_| Err(dial::unreachable(&address, std::io::ErrorKind::TimedOut.into()));
            tokio::time::timeout(timeout, set_up).await.unwrap_or_else(late)
        })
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
    #[inline]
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
        let (written, is_authenticated) = tokio::sync::oneshot::channel();
        let nothing = Outgoing { frame: None, written: Some(written), session: Some(Box::new(session)) };
        self.out.send(nothing).map_err(|_| self.disconnected())?;
        is_authenticated.await.map_err(|_| self.disconnected())
    }

    /// Ends the connection: every pending call gets [`ClientFault::Disconnected`].
    fn close(&self) {
        self.exchange.end();
        self.task.abort();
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
            let encode = |writer: &mut Writer, version| request.encode(writer, version);
            let pending = self.send(api, version, &encode, Vec::new())?;
            let body = self.body(pending, self.options.setup_timeout).await?;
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
