//! Requests to the servers of a cluster.

use std::cell::Cell;
use std::time::Duration;

use bytes::Bytes;
use klamm_connect_api::Failure;
use klamm_connect_api::FailureKind::Transient;
use klamm_http::Method;
use klamm_http::client::{Fetch, Fetched, Pool, Sending, Url};
use klamm_transport::TlsConnector;
use serde_json::Value as Json;
use tokio::time::sleep;
use tracing::warn;

use super::options::{Connection, Options};
use super::outcome::ServerError;
use super::retries::Retries;
use crate::web;

/// Maximum size of a response.
const RESPONSE_BYTES_MAX: usize = 64 << 20;
/// Maximum time of a request that makes progress, in addition to `read.timeout.ms`.
const TRANSFER_TIME_MAX: Duration = Duration::from_secs(120);

/// Sends requests. It joins a task's options with the state of its connections.
pub struct Cluster<'a> {
    connection: &'a Connection,
    retries: Retries,
    servers: &'a Servers,
}

/// What a task keeps between requests.
pub struct Servers {
    pool: Pool,
    tls: Option<TlsConnector>,
    /// Selects the URL of the next request. It grows by one when a server fails.
    turn: Cell<usize>,
}

impl Servers {
    /// Tasks with different numbers begin with different servers.
    pub fn new(connection: &Connection, task: u32) -> Result<Servers, Failure> {
        let tls = connection.tls.as_ref().map(web::tls_connector).transpose()?;
        Ok(Servers { pool: Pool::new(connection.idle_time_max), tls, turn: Cell::new(task as usize) })
    }

    pub fn cluster<'a>(&'a self, options: &'a Options) -> Cluster<'a> {
        Cluster { connection: &options.connection, retries: options.retries, servers: self }
    }
}

impl Cluster<'_> {
    /// Sends a request, and tries each server at most once. `body` is the content type and the content.
    ///
    /// A status that may change by itself is a transient failure; responses with any other status are
    /// returned.
    pub async fn send(
        &self,
        method: Method,
        path: &str,
        body: Option<(&str, Bytes)>,
    ) -> Result<Fetched, Failure> {
        let urls = &self.connection.urls;
        let turn = &self.servers.turn;
        let mut attempts_left = urls.len();
        loop {
            let server = &urls[turn.get() % urls.len()];
            let url = Url::parse(&format!("{server}{path}")).map_err(Failure::fatal)?;
            let failure = match self.send_to(method, &url, body.clone()).await {
                Ok(response) if !web::is_temporary(response.status) => return Ok(response),
                Ok(response) => ServerError::from_response(&response).failure().context(&url),
                Err(failure) => failure,
            };
            turn.set(turn.get().wrapping_add(1));
            attempts_left -= 1;
            if attempts_left == 0 || failure.kind != Transient {
                return Err(failure);
            }
        }
    }

    /// Sends a request with retries, and returns the JSON of a success or the server's error.
    pub async fn call(
        &self,
        method: Method,
        path: &str,
        body: Option<&Json>,
    ) -> Result<Result<Json, ServerError>, Failure> {
        let body = body.map(|json| ("application/json", Bytes::from(json.to_string())));
        let mut retries = self.retries;
        let response = loop {
            match self.send(method, path, body.clone()).await {
                Ok(response) => break response,
                Err(failure) => pause_after(failure, &mut retries).await?,
            }
        };
        if response.status >= 300 {
            return Ok(Err(ServerError::from_response(&response)));
        }
        match serde_json::from_slice::<Json>(&response.body) {
            Ok(json) => Ok(Ok(json)),
            Err(_) => {
                Err(Failure::fatal(format!("the response to {path} is not JSON; check connection.url")))
            }
        }
    }

    async fn send_to(
        &self,
        method: Method,
        url: &Url,
        body: Option<(&str, Bytes)>,
    ) -> Result<Fetched, Failure> {
        let Connection { authorization, proxy, connect_timeout, read_timeout, .. } = self.connection;
        let mut fetch = Fetch::new(method, url.clone());
        if let Some((content_type, body)) = body {
            fetch = fetch.with_body(content_type, body);
        }
        if let Some(authorization) = authorization {
            fetch.fields.push(("Authorization", authorization.clone()));
        }
        fetch.tls = self.servers.tls.clone();
        if proxy.is_some() {
            fetch.proxy = proxy.clone();
        }
        fetch.connect_timeout = *connect_timeout;
        fetch.timeout = *read_timeout + TRANSFER_TIME_MAX;
        fetch.body_bytes_max = RESPONSE_BYTES_MAX;
        let sending = Sending { silence_max: *read_timeout, needs_new_connection: false };
        self.servers.pool.send(&fetch, sending).await.map_err(|fault| web::no_response(url, &fault))
    }
}

/// Waits before the next attempt. Returns the failure if it is not transient, or no retry is left.
pub async fn pause_after(failure: Failure, retries: &mut Retries) -> Result<(), Failure> {
    let Some(pause) = retries.next_pause() else { return Err(failure) };
    if failure.kind != Transient {
        return Err(failure);
    }
    warn!("{failure}; trying again in {} ms", pause.as_millis());
    sleep(pause).await;
    Ok(())
}
