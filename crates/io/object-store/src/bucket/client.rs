//! Repeats a call of the library until it succeeds, fails for good, or has used its time.

use std::error::Error;
use std::sync::Arc;
use std::time::Duration;

use klamm_http::client::Pool;
use tokio::time::{Instant, sleep, timeout};

use super::request::Request;
use super::schedule::{Limits, Schedule};
use super::transport::{EXCHANGE, Exchange, Failed};
use crate::fault::Failure;
use crate::library::find_cause;
use crate::providers::Provider;
use crate::text::quote;

pub struct Client {
    pub provider: Arc<Provider>,
    /// The text before a key in messages.
    root: String,
    pool: Arc<Pool>,
    limits: Limits,
}

impl Client {
    pub fn new(root: String, provider: Provider, patience: Duration) -> Client {
        Client {
            root,
            // Amazon closes idle connections after about 20 s.
            pool: Arc::new(Pool::new(patience / 2)),
            limits: Limits::new(provider.timeouts, patience),
            provider: Arc::new(provider),
        }
    }

    pub fn location(&self, key: &str) -> String {
        format!("{}{key}", self.root)
    }

    pub fn description(&self) -> String {
        let Provider { base, authorization, .. } = &*self.provider;
        let region =
            authorization.region().map(|region| format!(" in the region {region}")).unwrap_or_default();
        format!("{} at {base}{region}, with credentials from {}", self.root, authorization.source_name())
    }

    /// `attempt` calls the library, and sends at most one request, which `request` describes.
    pub async fn call<T, F: Future<Output = object_store::Result<T>>>(
        &self,
        request: Request,
        attempt: impl FnMut() -> F,
    ) -> Result<T, Failure> {
        let operation = request.operation;
        let mut last = None;
        let attempts = Box::pin(self.repeat(Arc::new(request), attempt, &mut last));
        let Some(limit) = self.limits.call else { return attempts.await };
        let result = timeout(limit, attempts).await;
        result.unwrap_or_else(|_| {
            let cause =
                format!("{operation} has not succeeded within the configured {} ms", limit.as_millis());
            Err(last.iter().fold(Failure::unavailable(cause), |failure, last| failure.and(last)))
        })
    }

    /// Keeps the cause of the latest failure in `last`.
    async fn repeat<T, F: Future<Output = object_store::Result<T>>>(
        &self,
        request: Arc<Request>,
        mut attempt: impl FnMut() -> F,
        last: &mut Option<String>,
    ) -> Result<T, Failure> {
        let authorization = &self.provider.authorization;
        let mut schedule = Schedule::new(self.limits, &request);
        let mut has_renewed = false;
        let begin = Instant::now();
        loop {
            let asked_at = Instant::now();
            // Requests wait for each other's renewals, so the limit of a single renewal is not enough.
            let signer = timeout(self.limits.patience, authorization.signer()).await.unwrap_or_else(|_| {
                Err(Failure::unavailable(format!(
                    "no credentials have arrived from {}",
                    authorization.source_name()
                )))
            });
            schedule.waited(asked_at.elapsed());
            let attempt_begin = Instant::now();
            let result = match signer.clone() {
                Ok(signer) => {
                    let exchange = Exchange {
                        provider: self.provider.clone(),
                        pool: self.pool.clone(),
                        request: request.clone(),
                        signer,
                        attempt: schedule.next_attempt(),
                    };
                    EXCHANGE.scope(Arc::new(exchange), attempt()).await.map_err(|error| failed(&error))
                }
                Err(failure) => Err(Failed::Otherwise(failure)),
            };
            let (failure, has_timed_out) = match result {
                Ok(value) => return Ok(value),
                Err(Failed::Unauthorized(failure)) => {
                    if std::mem::replace(&mut has_renewed, true) || !authorization.replace(&signer?).await {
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
}

/// Finds the transport's failure. Without one, the library has not understood a successful response.
fn failed(error: &object_store::Error) -> Failed {
    find_cause(error).unwrap_or_else(|| {
        let cause = error.source().map_or_else(|| error.to_string(), ToString::to_string);
        Failed::Otherwise(Failure::unavailable(format!(
            "the response cannot be used: {}",
            quote(&cause, &[])
        )))
    })
}
