//! Sends requests to the workers of a Connect cluster.
//!
//! | Event | Request that changes nothing | Change |
//! |---|---|---|
//! | no connection | next worker | next worker |
//! | no response, or that of a proxy whose worker is down | next worker | fails, because it may have taken effect |
//! | the group is rebalancing | again, until the timeout | again, until the timeout |

use std::fmt;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::{Duration, Instant};

use klamm_base::percent::encode_segment;
use klamm_client_core::security::TlsConnector;
use klamm_config::{Properties, nearest};
use klamm_http::Method;
use klamm_http::client::{Fetch, FetchFault, Url};
use serde_json::Value;

use super::trace::shortened;
use super::workers::{self, TOKEN, USER_INFO, Worker};
use crate::{Fault, FaultKind, LocalBoxFuture, Result};

const RESPONSE_BYTES_MAX: usize = 64 << 20;
/// Maximum length of what a fault quotes from a response.
const QUOTED_CHARS_MAX: usize = 4000;
const CONNECTION_TIME_MAX: Duration = Duration::from_secs(5);
const REBALANCE_PAUSE: Duration = Duration::from_millis(250);

/// A client of Connect's REST API.
#[derive(Clone)]
pub struct Connect {
    /// There is at least one.
    workers: Vec<Worker>,
    /// The index of the worker that has responded last.
    current: Arc<AtomicUsize>,
    tls: Option<TlsConnector>,
    timeout: Duration,
}

#[derive(Clone, Copy)]
struct Request<'a> {
    method: Method,
    path: &'a str,
    body: Option<&'a Value>,
    is_change: bool,
}

/// Why an attempt has no result.
enum Failure {
    /// Another worker may be asked.
    Worker(Fault),
    /// The request has had no effect, and may be repeated.
    Rebalance(Fault),
    Final(Fault),
}

impl Connect {
    /// `urls` are separated by commas. `timeout` limits a request with its retries. Does not connect.
    ///
    /// # Errors
    /// There is no URL, or an invalid one.
    pub fn new(urls: &str, tls: Option<TlsConnector>, timeout: Duration) -> Result<Connect> {
        Ok(Connect { workers: workers::parse(urls)?, current: Arc::default(), tls, timeout })
    }

    /// Uses the properties that begin with `connect.`, and reads the stores of TLS. Does not connect.
    ///
    /// # Errors
    /// A property is invalid, or a store cannot be used.
    pub fn from_properties(properties: &Properties, timeout: Duration) -> Result<Connect> {
        let (workers, tls) = workers::read(properties)?;
        Ok(Connect { workers, current: Arc::default(), tls, timeout })
    }

    /// The URLs without credentials, separated by commas.
    pub fn urls(&self) -> String {
        Vec::from_iter(self.workers.iter().map(|worker| worker.base.as_str())).join(",")
    }

    pub(super) fn get<'a>(&'a self, path: &'a str) -> LocalBoxFuture<'a, Result<Value>> {
        self.request(Request { method: Method::Get, path, body: None, is_change: false })
    }

    /// A PUT that changes nothing.
    pub(super) fn check<'a>(&'a self, path: &'a str, body: &'a Value) -> LocalBoxFuture<'a, Result<Value>> {
        self.request(Request { method: Method::Put, path, body: Some(body), is_change: false })
    }

    /// The result is null if the response has no body.
    pub(super) fn change<'a>(
        &'a self,
        method: Method,
        path: &'a str,
        body: Option<&'a Value>,
    ) -> LocalBoxFuture<'a, Result<Value>> {
        self.request(Request { method, path, body, is_change: true })
    }

    /// The path of a connector that exists, and its type, configuration and tasks.
    pub(super) fn find<'a>(&'a self, name: &'a str) -> LocalBoxFuture<'a, Result<(String, Value)>> {
        Box::pin(async move {
            if name.is_empty() {
                return Err(Fault::invalid("the name of the connector is empty"));
            }
            let path = format!("/connectors/{}", encode_segment(name));
            match self.get(&path).await {
                Ok(info) if info["config"].is_object() => Ok((path, info)),
                Ok(_) => Err(self.unexpected()),
                Err(fault) if fault.kind == FaultKind::NotFound => {
                    Err(absent(name, &self.get("/connectors").await?))
                }
                // Java's HTTP server refuses some escapes in paths, although its worker creates such connectors.
                Err(fault) if fault.kind == FaultKind::Invalid => Err(fault
                    .context(format_args!("the worker refuses the name {name} in a URL"))
                    .with_remedy(
                        "Java's workers cannot show, change or delete a connector whose name has / or %.",
                    )),
                Err(fault) => Err(fault),
            }
        })
    }

    /// For a response that is JSON, but not that of a worker.
    pub(super) fn unexpected(&self) -> Fault {
        let message = format_args!("the server at {} does not respond like Kafka Connect", self.urls());
        Fault::new(FaultKind::Unavailable, message)
    }

    fn request<'a>(&'a self, request: Request<'a>) -> LocalBoxFuture<'a, Result<Value>> {
        Box::pin(async move {
            let began = Instant::now();
            let mut index = self.current.load(Ordering::Relaxed);
            let mut failed: Vec<Fault> = Vec::new();
            loop {
                let left = self.timeout.saturating_sub(began.elapsed()).max(REBALANCE_PAUSE * 4);
                let share = left / u32::try_from(self.workers.len() - failed.len()).unwrap_or(u32::MAX);
                // The other requests follow a GET that this worker has answered, and may wait for a plug-in.
                let limit = if matches!(request.method, Method::Get) { share } else { left };
                match self.attempt(&self.workers[index], request, share, limit).await {
                    Ok(value) => {
                        self.current.store(index, Ordering::Relaxed);
                        return Ok(value);
                    }
                    Err(Failure::Rebalance(_)) if began.elapsed() + REBALANCE_PAUSE < self.timeout => {
                        tokio::time::sleep(REBALANCE_PAUSE).await;
                    }
                    Err(Failure::Worker(fault)) if failed.len() + 1 < self.workers.len() => {
                        failed.push(fault);
                        index = (index + 1) % self.workers.len();
                    }
                    Err(Failure::Worker(fault)) => {
                        let earlier: String =
                            failed.iter().flat_map(|it| [it.message.as_str(), "; "]).collect();
                        return Err(Fault { message: earlier + &fault.message, ..fault });
                    }
                    Err(Failure::Rebalance(fault) | Failure::Final(fault)) => return Err(fault),
                }
            }
        })
    }

    async fn attempt(
        &self,
        worker: &Worker,
        request: Request<'_>,
        connect_timeout: Duration,
        timeout: Duration,
    ) -> std::result::Result<Value, Failure> {
        let base = worker.base.as_str();
        let unreachable = |fault: FetchFault| {
            Fault::new(FaultKind::Unavailable, format_args!("cannot reach Kafka Connect at {base}: {fault}"))
        };
        let url = Url::parse(&format!("{base}{}", request.path));
        let mut fetch =
            Fetch::new(request.method, url.map_err(|fault| Failure::Final(Fault::invalid(fault)))?);
        // Proxies may require a length in each of these requests.
        if matches!(request.method, Method::Post | Method::Put | Method::Patch) {
            fetch =
                fetch.with_body("application/json", request.body.map(Value::to_string).unwrap_or_default());
        }
        fetch.fields.push(("Accept", "application/json".to_owned()));
        fetch.fields.extend(worker.authorization.clone().map(|value| ("Authorization", value)));
        fetch.tls.clone_from(&self.tls);
        fetch.connect_timeout = connect_timeout.min(CONNECTION_TIME_MAX);
        fetch.timeout = timeout;
        fetch.body_bytes_max = RESPONSE_BYTES_MAX;
        let stream = fetch.connect().await.map_err(|fault| Failure::Worker(unreachable(fault)))?;
        let result = match fetch.send_on(stream).await {
            Ok(response) => interpret(base, response.status, &response.body),
            Err(fault) => Err(Failure::Worker(unreachable(fault))),
        };
        match result {
            // After its own timeout, a worker responds with status 500 and still makes the change.
            Err(Failure::Worker(fault) | Failure::Final(fault))
                if request.is_change && fault.kind == FaultKind::Unavailable =>
            {
                let remedy = "The change may have taken effect; `klamm connector list` shows the state.";
                Err(Failure::Final(fault.with_remedy(remedy)))
            }
            result => result,
        }
    }
}

/// Shows only the URLs, because the logins are secret.
impl fmt::Debug for Connect {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.urls())
    }
}

fn interpret(base: &str, status: u16, body: &[u8]) -> std::result::Result<Value, Failure> {
    let json = if body.is_empty() { Some(Value::Null) } else { serde_json::from_slice(body).ok() };
    let json = match json {
        Some(json) if (200..300).contains(&status) => return Ok(json),
        json => json.unwrap_or_default(),
    };
    // Java's worker has messages such as `HTTP 404 Not Found` for resources that it lacks.
    let said =
        json["message"].as_str().filter(|message| !message.is_empty() && !message.starts_with("HTTP "));
    let message = match said {
        Some(message) => shortened(message, QUOTED_CHARS_MAX),
        None if status < 300 => format!("the response of {base} is not JSON"),
        None => format!("HTTP status {status} from {base}"),
    };
    let fault = |kind| Fault::new(kind, &message);
    let is_rebalance = match status {
        409 => !message.ends_with("already exists"),
        _ => status == 500 && message == "Request cannot be completed because a rebalance is expected",
    };
    if is_rebalance {
        let remedy = "The workers are rebalancing or have no leader. Try again later.";
        return Err(Failure::Rebalance(fault(FaultKind::Unavailable).with_remedy(remedy)));
    }
    let check_url =
        "Check that the URL is that of a worker of Kafka Connect, and that the worker has started.";
    Err(Failure::Final(match status {
        300..=399 => {
            fault(FaultKind::Unavailable).with_remedy("Redirects are not followed; use the final URL.")
        }
        400 | 413 | 422 => fault(FaultKind::Invalid),
        // Not `Unauthenticated`, which would end a login that the cluster accepts.
        401 => fault(FaultKind::Forbidden)
            .context("Kafka Connect needs a valid login")
            .with_remedy(format_args!("Check {USER_INFO} or {TOKEN}.")),
        403 => fault(FaultKind::Forbidden).context("Kafka Connect refuses the request"),
        404 if said.is_some() => fault(FaultKind::NotFound),
        404 | 405 if json.is_object() => fault(FaultKind::Unsupported).with_remedy(check_url),
        405 => fault(FaultKind::Unsupported),
        409 => fault(FaultKind::Conflict),
        200..=299 | 404 | 502..=504 => {
            return Err(Failure::Worker(fault(FaultKind::Unavailable).with_remedy(check_url)));
        }
        _ => fault(FaultKind::Unavailable),
    }))
}

fn absent(name: &str, names: &Value) -> Fault {
    let names = Vec::from_iter(names.as_array().into_iter().flatten().filter_map(Value::as_str));
    let remedy = match similar(name, &names) {
        Some(meant) => format!("Did you mean {meant}?"),
        None => "`klamm connector list` shows the connectors.".to_owned(),
    };
    Fault::not_found(format_args!("connector {name} does not exist")).with_remedy(remedy)
}

pub fn similar<'a>(name: &str, names: &[&'a str]) -> Option<&'a str> {
    let others = || names.iter().copied().filter(|other| *other != name);
    others().find(|other| other.eq_ignore_ascii_case(name)).or_else(|| nearest(name, others()))
}
