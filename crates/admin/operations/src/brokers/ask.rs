//! Requests with a short time limit, and results that say what is missing.

use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;
use std::time::Duration;

use klamm_client_core::runtime::concurrent::{first_ok, join_all};
use klamm_client_core::{ClientFault, Cluster};
use schemars::JsonSchema;
use serde::Serialize;

use crate::{Fault, FaultKind, LocalBoxFuture, Result};

/// Maximum time for the response of one broker.
pub const TIME_LIMIT: Duration = Duration::from_secs(2);

/// A part of a result that could not be read.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, JsonSchema)]
pub struct Missing {
    /// Such as `sizes on broker 2`.
    pub what: String,
    pub fault: Fault,
}

impl Missing {
    pub fn new(what: impl Into<String>, fault: impl Into<Fault>) -> Missing {
        Missing { what: what.into(), fault: fault.into() }
    }
}

/// The value; or `None`, and an entry in `missing`.
pub fn optional<T>(result: Result<T>, what: impl Into<String>, missing: &mut Vec<Missing>) -> Option<T> {
    result.map_err(|fault| missing.push(Missing::new(what, fault))).ok()
}

/// Waits for a request for at most `limit`.
///
/// # Errors
/// The fault of the request, or [`FaultKind::Unavailable`] after `limit`.
pub async fn within<T, E: Into<Fault>>(
    limit: Duration,
    request: impl Future<Output = std::result::Result<T, E>>,
) -> Result<T> {
    match tokio::time::timeout(limit, request).await {
        Ok(result) => result.map_err(Into::into),
        Err(_) => Err(no_response(limit)),
    }
}

fn no_response(limit: Duration) -> Fault {
    Fault::new(FaultKind::Unavailable, format!("no response within {} s", limit.as_secs()))
}

/// Asks the brokers concurrently, each for at most [`TIME_LIMIT`].
pub async fn each<T, E: Into<Fault>, F: Future<Output = std::result::Result<T, E>>>(
    brokers: impl IntoIterator<Item = i32>,
    ask: impl Fn(i32) -> F,
) -> BTreeMap<i32, Result<T>> {
    each_about(0, brokers, ask).await
}

/// Asks the brokers as [`each`] does, with another second for every 2,000 partitions in the requests.
pub async fn each_about<T, E: Into<Fault>, F: Future<Output = std::result::Result<T, E>>>(
    partitions: usize,
    brokers: impl IntoIterator<Item = i32>,
    ask: impl Fn(i32) -> F,
) -> BTreeMap<i32, Result<T>> {
    each_within(TIME_LIMIT, partitions, brokers, ask).await
}

/// Asks the brokers as [`each_about`] does, with `limit` in place of [`TIME_LIMIT`].
pub async fn each_within<T, E: Into<Fault>, F: Future<Output = std::result::Result<T, E>>>(
    limit: Duration,
    partitions: usize,
    brokers: impl IntoIterator<Item = i32>,
    ask: impl Fn(i32) -> F,
) -> BTreeMap<i32, Result<T>> {
    let limit = limit + Duration::from_secs(partitions as u64 / 2000);
    let results = RefCell::new(BTreeMap::new());
    let mut asked: Vec<LocalBoxFuture<'_, ()>> = Vec::new();
    for id in brokers {
        let ask = &ask;
        let results = &results;
        asked.push(Box::pin(async move {
            let result = within(limit, ask(id)).await;
            results.borrow_mut().insert(id, result);
        }));
    }
    join_all(asked).await;
    results.take()
}

/// Asks a question that every broker can answer. Without a response within [`TIME_LIMIT`] it is asked again, and
/// [`Cluster::any`] then picks a broker that is not busy. Not for changes.
///
/// # Errors
/// The fault of the first attempt that ends.
pub async fn any<T, F: Future<Output = std::result::Result<T, ClientFault>>>(
    cluster: &Cluster,
    ask: impl Fn() -> F,
) -> Result<T> {
    let response = Cell::new(None);
    let attempt = || -> Attempt<'_> {
        Box::pin(async {
            response.set(Some(ask().await?));
            Ok(())
        })
    };
    first_attempt(cluster, &attempt).await?;
    response.take().ok_or_else(|| no_response(TIME_LIMIT))
}

type Attempt<'a> = LocalBoxFuture<'a, std::result::Result<(), ClientFault>>;

/// The part of [`any`] that is compiled once.
async fn first_attempt<'a>(cluster: &Cluster, attempt: &dyn Fn() -> Attempt<'a>) -> Result<()> {
    const ATTEMPTS: usize = 3;
    let attempts = (0..ATTEMPTS).map(|_| async { Ok::<_, ()>(cluster.retry(attempt).await) });
    let first = first_ok(attempts.collect(), TIME_LIMIT).await;
    Ok(first.unwrap_or(Err(ClientFault::TimedOut { api: None }))?)
}

/// The result for the only topic or resource of a request.
///
/// # Errors
/// Its fault, or the response does not contain it.
pub fn only<K, T>(results: BTreeMap<K, std::result::Result<T, ClientFault>>) -> Result<T> {
    let empty = || Fault::new(FaultKind::Unavailable, "the response of the broker is empty");
    Ok(results.into_values().next().ok_or_else(empty)??)
}
