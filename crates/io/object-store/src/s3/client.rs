//! Signs and sends a request until it succeeds, fails for good, or has used its time.

use std::pin::Pin;
use std::sync::Arc;

use klamm_config::store::S3Settings;
use klamm_http::client::{Fetch, FetchFault, Pool, Sending};
use tokio::time::{Instant, sleep, timeout};

use super::address::Address;
use super::refusal::Refusal;
use super::request::Request;
use super::response::{self, Rejected, Reply};
use super::schedule::{Attempt, Limits, Schedule};
use super::signature::Signer;
use crate::credentials::{Credentials, Keys, Profile};
use crate::environment::{Environment, Route};
use crate::fault::{Failure, SetupFault};
use crate::text::{encode_query, sha256_hex};
use crate::time;

pub struct Client {
    pub address: Address,
    route: Route,
    pool: Pool,
    credentials: Arc<Credentials>,
    limits: Limits,
}

/// A failed attempt.
enum Failed {
    TimedOut(Failure),
    /// S3 has refused these keys.
    Unauthorized(Failure, Arc<Keys>),
    Otherwise(Failure),
}

type Replying<'a> = Pin<Box<dyn Future<Output = Result<Reply, Failure>> + Send + 'a>>;

impl Client {
    pub fn new(
        settings: &S3Settings,
        environment: &Environment,
        profile: &Profile,
    ) -> Result<Client, SetupFault> {
        let address = Address::new(settings, environment)?;
        let url = address.url("", "").map_err(|fault| SetupFault::invalid("the endpoint of S3", fault))?;
        Ok(Client {
            route: environment.route(&url)?,
            // Amazon closes idle connections after about 20 s.
            pool: Pool::new(environment.patience / 2),
            credentials: Credentials::new(&settings.credentials, environment, profile, &address.region)?,
            limits: Limits::new(settings, environment.patience),
            address,
        })
    }

    pub fn description(&self) -> String {
        let Address { base, region, .. } = &self.address;
        let source = self.credentials.source_name();
        format!(
            "{} at {base} in the region {region}, with credentials from {source}",
            self.address.location("")
        )
    }

    pub fn is_encrypted(&self) -> bool {
        self.address.base.starts_with("https:")
    }

    pub fn send<'a>(&'a self, request: &'a Request<'a>) -> Replying<'a> {
        Box::pin(async move {
            let mut last = None;
            let attempts = self.repeat(request, &mut last);
            let Some(limit) = self.limits.call else { return attempts.await };
            timeout(limit, attempts).await.unwrap_or_else(|_| {
                let operation = request.operation;
                let ms = limit.as_millis();
                let cause = format!("{operation} has not succeeded within the configured {ms} ms");
                Err(last.iter().fold(Failure::unavailable(cause), |failure, last| failure.and(last)))
            })
        })
    }

    /// Keeps the cause of the latest failure in `last`.
    async fn repeat(&self, request: &Request<'_>, last: &mut Option<String>) -> Result<Reply, Failure> {
        let mut schedule = Schedule::new(self.limits, request);
        let mut has_renewed = false;
        let begin = Instant::now();
        loop {
            let asked_at = Instant::now();
            let keys = self.credentials.get().await;
            schedule.waited(asked_at.elapsed());
            let attempt_begin = Instant::now();
            let result = match keys {
                Ok(keys) => self.attempt(request, keys, schedule.next_attempt()).await,
                Err(failure) => Err(Failed::Otherwise(failure)),
            };
            let (failure, has_timed_out) = match result {
                Ok(reply) => return Ok(Reply { is_repeated: schedule.failures > 0, ..reply }),
                Err(Failed::Unauthorized(failure, keys)) => {
                    if std::mem::replace(&mut has_renewed, true) || !self.credentials.replace(&keys).await {
                        return Err(failure);
                    }
                    continue;
                }
                Err(Failed::Otherwise(failure)) if !failure.is_temporary() => return Err(failure),
                Err(Failed::Otherwise(failure)) => (failure, false),
                Err(Failed::TimedOut(failure)) => (failure, true),
            };
            let Some(pause) = schedule.failed(attempt_begin.elapsed(), has_timed_out) else {
                let count = schedule.failures;
                let seconds = begin.elapsed().as_secs();
                return Err(failure.and(&format!(
                    "gave up after attempt {count} and {seconds} s: check the store and the network to it"
                )));
            };
            *last = Some(failure.cause);
            sleep(pause).await;
        }
    }

    async fn attempt(
        &self,
        request: &Request<'_>,
        keys: Arc<Keys>,
        attempt: Attempt,
    ) -> Result<Reply, Failed> {
        let no_response = |fault: FetchFault| match Failure::of_fetch(&self.address.base, &fault) {
            failure if matches!(fault, FetchFault::TimedOut(_)) => Failed::TimedOut(failure),
            failure => Failed::Otherwise(failure),
        };
        let mut fetch = self.signed(request, &keys).map_err(no_response)?;
        fetch.connect_timeout = attempt.connect;
        fetch.timeout = attempt.total;
        let sending =
            Sending { silence_max: attempt.silence, needs_new_connection: attempt.needs_new_connection };
        let fetched = self.pool.send(&fetch, sending).await.map_err(no_response)?;
        response::check(fetched, &request.expected).map_err(|rejected| match rejected {
            Rejected::Unexpected(failure) => Failed::Otherwise(failure),
            Rejected::Error(fetched) => {
                let refusal = Refusal::new(&fetched, &keys);
                let concerns_credentials = refusal.concerns_credentials();
                let failure = refusal.failure(request, &self.address.region, &self.credentials.source_name());
                match concerns_credentials && !failure.is_temporary() {
                    true => Failed::Unauthorized(failure, keys),
                    false => Failed::Otherwise(failure),
                }
            }
        })
    }

    fn signed(&self, request: &Request<'_>, keys: &Keys) -> Result<Fetch, FetchFault> {
        let url = self.address.url(request.key, &encode_query(&request.query))?;
        let mut fetch = self.route.fetch(request.method, url.clone());
        if let Some(body) = &request.body {
            fetch = fetch.with_body(body.content_type, body.bytes.clone());
        }
        fetch.fields.extend_from_slice(&request.fields);
        fetch.body_bytes_max = request.response_bytes_max();
        let body_hash = request.body.as_ref().map_or_else(|| sha256_hex(&[]), |body| body.hash.clone());
        let signer = Signer { keys, region: &self.address.region, now: time::now() };
        signer.sign(request.method, &url, &body_hash, &mut fetch.fields);
        Ok(fetch)
    }
}
