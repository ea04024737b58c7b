//! An HTTP/1.1 client for small documents, such as schemas, and keys and tokens of OAuth. Each request is limited in
//! time and size, and has its own connection unless it is sent through a [`Pool`]. Redirects are not followed. The proxy
//! is that of Java's options.
//!
//! - `pool`: persistent connections; `exchange`: one request on such a connection, with a body of any size
//! - `url`: where a request goes; `response`: reads the response; `fault`: why there is none
//! - `streamed`: a response that is read while it arrives, and may never end
//! - `tls`: credentials that download revocation lists

mod exchange;
mod fault;
mod pool;
mod response;
mod streamed;
#[cfg(test)]
mod tests;
mod tls;
mod url;

use std::fmt;
use std::io;
use std::time::Duration;

use bytes::Bytes;
use klamm_transport::{BufferSizes, Stream, TlsConnector, java_options};
use tokio::io::AsyncWriteExt;
use tokio::time::timeout;

use crate::head::Method;
pub use fault::FetchFault;
pub use pool::{Pool, Sending};
pub use response::Fetched;
pub use streamed::StreamedBody;
pub use tls::{connector, credentials};
pub use url::Url;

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
    /// Host and port of an HTTP proxy.
    pub proxy: Option<(String, u16)>,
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
    pub async fn send(&self) -> Result<Fetched, FetchFault> {
        self.send_on(self.connect().await?).await
    }

    /// The first half of [`Fetch::send`], for callers that must know whether the server may have received the request.
    ///
    /// # Errors
    /// [`FetchFault`]; nothing has been sent.
    pub async fn connect(&self) -> Result<Stream, FetchFault> {
        let connected = timeout(self.connect_timeout, self.open()).await;
        connected.map_err(|_| FetchFault::TimedOut(self.connect_timeout))?
    }

    /// The second half of [`Fetch::send`].
    ///
    /// # Errors
    /// [`FetchFault`]; the server may have received the request.
    pub async fn send_on(&self, mut stream: Stream) -> Result<Fetched, FetchFault> {
        let exchange = async {
            stream.write_all(&self.encode()).await?;
            response::read(&mut stream, self.body_bytes_max).await
        };
        timeout(self.timeout, exchange).await.map_err(|_| FetchFault::TimedOut(self.timeout))?
    }

    /// Sends the request once, and returns the response without its body as soon as its head has arrived.
    /// [`Fetch::timeout`] applies until then. The caller limits the time and the size of the body.
    ///
    /// # Errors
    /// [`FetchFault`]
    pub async fn send_streamed(&self) -> Result<(Fetched, StreamedBody), FetchFault> {
        let mut stream = self.connect().await?;
        let exchange = async {
            stream.write_all(&self.encode()).await?;
            StreamedBody::after_head(stream).await
        };
        timeout(self.timeout, exchange).await.map_err(|_| FetchFault::TimedOut(self.timeout))?
    }

    async fn open(&self) -> Result<Stream, FetchFault> {
        if !self.url.is_https() {
            return Ok(self.connect_tcp().await?);
        }
        let tls = self.tls.as_ref().ok_or(FetchFault::NoTlsSettings)?;
        let mut stream = self.connect_tcp().await?;
        if self.proxy.is_some() {
            self.open_tunnel(&mut stream).await?;
        }
        tls.connect(stream, self.url.host()).await.map_err(|fault| io::Error::from(fault).into())
    }

    async fn open_tunnel(&self, proxy: &mut Stream) -> Result<(), FetchFault> {
        let host = self.url.host();
        let port = self.url.port();
        let target = if host.contains(':') { format!("[{host}]:{port}") } else { format!("{host}:{port}") };
        proxy.write_all(format!("CONNECT {target} HTTP/1.1\r\nHost: {target}\r\n\r\n").as_bytes()).await?;
        // The server sends nothing before the client's handshake, so no byte of it is read here.
        match response::read_status(proxy).await? {
            200..300 => Ok(()),
            status => Err(FetchFault::Proxy { status }),
        }
    }

    async fn connect_tcp(&self) -> io::Result<Stream> {
        let mut last = io::Error::from(io::ErrorKind::AddrNotAvailable);
        let proxy = self.proxy.as_ref().map(|(host, port)| (host.as_str(), *port));
        for address in tokio::net::lookup_host(proxy.unwrap_or((self.url.host(), self.url.port()))).await? {
            match Stream::connect(address, BufferSizes::default()).await {
                Ok(stream) => return Ok(stream),
                Err(error) => last = error,
            }
        }
        Err(proxy.map_or(last, |(host, port)| {
            io::Error::other(format!("cannot connect to the proxy {host}:{port}"))
        }))
    }

    fn encode(&self) -> Vec<u8> {
        [self.encode_head(false).as_bytes(), self.body.as_deref().unwrap_or_default()].concat()
    }

    fn encode_head(&self, keeps_alive: bool) -> String {
        let method = self.method.name();
        let target = self.url.target();
        let host = self.url.authority();
        let origin = if self.proxy.is_some() && !self.url.is_https() {
            format!("http://{host}")
        } else {
            String::new()
        };
        let mut head = format!("{method} {origin}{target} HTTP/1.1\r\nHost: {host}\r\n");
        if !self.custom_fields.iter().any(|(name, _)| name.eq_ignore_ascii_case("user-agent")) {
            head += "User-Agent: klamm\r\n";
        }
        if !keeps_alive {
            head += "Connection: close\r\n";
        }
        let length = self.body.as_ref().map(|body| ("Content-Length", body.len().to_string()));
        let custom = self.custom_fields.iter().map(|(name, value)| (name.as_str(), value));
        for (name, value) in
            self.fields.iter().chain(&length).map(|(name, value)| (*name, value)).chain(custom)
        {
            // A line feed would begin another field.
            head.extend([name, ": ", &value.replace(char::is_control, " "), "\r\n"]);
        }
        head + "\r\n"
    }
}
