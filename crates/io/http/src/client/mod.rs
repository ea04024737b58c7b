//! An HTTP/1.1 client for small documents, such as schemas, and keys and tokens of OAuth. Each request is limited in
//! time and size, and has its own connection unless it is sent through a [`Pool`]. Redirects are not followed. The proxy
//! is that of Java's options.
//!
//! - `pool`: persistent connections; `exchange`: one request and its response, by hyper; `socket`: observes its bytes
//! - `url`: where a request goes; `response`: what it gets; `fault`: why there is none
//! - `tls`: credentials that download revocation lists; `proxy`: tunnels through HTTP and SOCKS5 proxies

mod exchange;
mod fault;
mod pool;
mod proxy;
mod response;
mod socket;
#[cfg(test)]
mod tests;
mod tls;
mod url;

use std::fmt;
use std::io;
use std::pin::Pin;
use std::time::Duration;

use bytes::Bytes;
use http_body_util::Full;
use hyper::header::{CONNECTION, CONTENT_LENGTH, HOST, PROXY_AUTHORIZATION, USER_AGENT};
use klamm_base::percent::{self, AsciiSet, CONTROLS};
use klamm_config::store::ProxyAccess;
use klamm_transport::{BufferSizes, Stream, TlsConnector, java_options};
use tokio::time::timeout;

use crate::duplex::Duplex;
use crate::fields;
use crate::head::Method;
pub use exchange::StreamedBody;
pub use fault::FetchFault;
pub use pool::{Pool, Sending};
pub use response::Fetched;
use socket::Activity;
pub use tls::{connector, credentials};
pub use url::Url;

/// Characters that people write in URLs, although a request may contain them only encoded.
const UNSAFE: &AsciiSet = &CONTROLS.add(b'"').add(b'<').add(b'>').add(b'`');

/// Boxed, so that hyper is compiled in this crate and not in each caller.
type Fetching<'a, T> = Pin<Box<dyn Future<Output = Result<T, FetchFault>> + Send + Sync + 'a>>;

/// A request and its limits.
#[derive(Clone)]
pub struct Fetch {
    method: Method,
    url: Url,
    body: Option<Bytes>,
    /// Further header fields.
    pub fields: Vec<(&'static str, String)>,
    /// Header fields whose names are not constants. The caller checks that the names are tokens. A `User-Agent`
    /// replaces the usual one.
    pub custom_fields: Vec<(String, String)>,
    /// Required for `https`.
    pub tls: Option<TlsConnector>,
    /// Host and port of a proxy.
    pub proxy: Option<(String, u16)>,
    pub proxy_access: ProxyAccess,
    /// Maximum time for the connection and its TLS handshake.
    pub connect_timeout: Duration,
    /// Maximum time from then on until the response is complete.
    pub timeout: Duration,
    /// Maximum size of the response's body.
    pub body_bytes_max: usize,
}

/// Fields and body may contain secrets.
impl fmt::Debug for Fetch {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Fetch").field("url", &self.url).finish_non_exhaustive()
    }
}

impl Fetch {
    /// `method` must not be HEAD.
    pub fn new(method: Method, url: Url) -> Fetch {
        Fetch {
            method,
            proxy: java_options().proxy(url.is_https(), url.host()),
            url,
            proxy_access: ProxyAccess::default(),
            body: None,
            fields: Vec::new(),
            custom_fields: Vec::new(),
            tls: None,
            connect_timeout: Duration::from_secs(10),
            timeout: Duration::from_secs(10),
            body_bytes_max: 1 << 20,
        }
    }

    pub fn get(url: Url) -> Fetch {
        Fetch::new(Method::Get, url)
    }

    pub fn post(url: Url, content_type: &str, body: impl Into<Bytes>) -> Fetch {
        Fetch::new(Method::Post, url).with_body(content_type, body)
    }

    pub fn with_body(mut self, content_type: &str, body: impl Into<Bytes>) -> Fetch {
        self.fields.push(("Content-Type", content_type.to_owned()));
        self.body = Some(body.into());
        self
    }

    pub fn url(&self) -> &Url {
        &self.url
    }

    /// Sends the request once. The caller checks the status: that of a redirect is returned like any other.
    ///
    /// # Errors
    /// [`FetchFault`]
    pub fn send(&self) -> Fetching<'_, Fetched> {
        Box::pin(async move { self.send_on(self.connect().await?).await })
    }

    /// The first half of [`Fetch::send`], for callers that must know whether the server may have received the request.
    ///
    /// # Errors
    /// [`FetchFault`]; nothing has been sent.
    pub fn connect(&self) -> Fetching<'_, Box<dyn Duplex>> {
        Box::pin(within(self.connect_timeout, self.open()))
    }

    /// The second half of [`Fetch::send`].
    ///
    /// # Errors
    /// [`FetchFault`]; the server may have received the request.
    pub fn send_on(&self, stream: Box<dyn Duplex>) -> Fetching<'_, Fetched> {
        Box::pin(async move {
            let exchange =
                exchange::run(stream, self.last_request()?, self.body_bytes_max, Activity::begin());
            let (fetched, _) = within(self.timeout, exchange).await?;
            Ok(fetched)
        })
    }

    /// Sends the request once, and returns the response without its body as soon as its head has arrived.
    /// [`Fetch::timeout`] applies until then. The caller limits the time and the size of the body.
    ///
    /// # Errors
    /// [`FetchFault`]
    pub fn send_streamed(&self) -> Fetching<'_, (Fetched, StreamedBody)> {
        Box::pin(async move {
            let request = self.last_request()?;
            let stream = self.connect().await?;
            within(self.timeout, exchange::begin(stream, request, Activity::begin())).await
        })
    }

    async fn open(&self) -> Result<Box<dyn Duplex>, FetchFault> {
        if !self.url.is_https() {
            let stream = Box::new(self.connect_tcp().await?);
            if self.proxy.is_some() && self.proxy_access.is_socks5 {
                return proxy::open_tunnel(stream, &self.proxy_access, &self.url).await;
            }
            return Ok(stream);
        }
        let tls = self.tls.as_ref().ok_or(FetchFault::NoTlsSettings)?;
        let stream = self.connect_tcp().await?;
        let host = self.url.host();
        if self.proxy.is_none() {
            return Ok(Box::new(tls.connect(stream, host).await.map_err(io::Error::from)?));
        }
        let tunnel = proxy::open_tunnel(Box::new(stream), &self.proxy_access, &self.url).await?;
        Ok(Box::new(tls.connect_over(tunnel, host).await.map_err(io::Error::from)?))
    }

    async fn connect_tcp(&self) -> io::Result<Stream> {
        let mut last = io::Error::from(io::ErrorKind::AddrNotAvailable);
        let proxy = self.proxy.as_ref().map(|(host, port)| (host.as_str(), *port));
        for address in tokio::net::lookup_host(proxy.unwrap_or((self.url.host(), self.url.port()))).await? {
            match Stream::connect(address, BufferSizes::default()).await {
                // The end of a request must not wait for an acknowledgement.
                Ok(stream) => return stream.set_nodelay().map(|()| stream),
                Err(error) => last = error,
            }
        }
        Err(proxy.map_or(last, |(host, port)| {
            io::Error::other(format!("cannot connect to the proxy {host}:{port}"))
        }))
    }

    /// The request for a connection that is closed after the response.
    fn last_request(&self) -> Result<hyper::Request<Full<Bytes>>, FetchFault> {
        let mut request = self.request()?;
        request.headers_mut().insert(CONNECTION, fields::value("close"));
        Ok(request)
    }

    fn request(&self) -> Result<hyper::Request<Full<Bytes>>, FetchFault> {
        let host = self.url.authority();
        let mut target = percent::encode_set(self.url.target(), UNSAFE);
        let mut request = hyper::Request::builder().method(self.method.name()).header(HOST, host);
        // Without a tunnel, a proxy needs its login and the whole URL in each request.
        if self.proxy.is_some() && !self.proxy_access.is_socks5 && !self.url.is_https() {
            if let Some(login) = proxy::authorization(&self.proxy_access) {
                request = request.header(PROXY_AUTHORIZATION, login);
            }
            target = format!("http://{host}{target}");
        }
        request = request.uri(target);
        if !self.custom_fields.iter().any(|(name, _)| name.eq_ignore_ascii_case("user-agent")) {
            request = request.header(USER_AGENT, "klamm");
        }
        let usual = self.fields.iter().map(|(name, value)| (*name, value));
        let custom = self.custom_fields.iter().map(|(name, value)| (name.as_str(), value));
        for (name, value) in usual.chain(custom) {
            request = request.header(name, fields::value(value));
        }
        // hyper would leave out a length of 0, which S3 requires.
        if let Some(body) = &self.body {
            request = request.header(CONTENT_LENGTH, body.len());
        }
        let body = Full::new(self.body.clone().unwrap_or_default());
        request.body(body).map_err(|_| FetchFault::InvalidRequest)
    }
}

async fn within<T>(
    limit: Duration,
    fetching: impl Future<Output = Result<T, FetchFault>>,
) -> Result<T, FetchFault> {
    timeout(limit, fetching).await.map_err(|_| FetchFault::TimedOut(limit))?
}
