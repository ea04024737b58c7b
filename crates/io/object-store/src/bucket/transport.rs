//! The HTTP client that the library uses for a bucket. It amends each request with what the library cannot express, which
//! is the exact key and our checksums. Then it has the request signed, and sends it within the limits of the attempt.
//! Requests go only to the bucket's URL, whatever address the library names.

use std::fmt;
use std::sync::{Arc, LazyLock};

use async_trait::async_trait;
use bytes::Bytes;
use http::header::CONTENT_TYPE;
use http::{HeaderValue, Method};
use klamm_http::client::{FetchFault, Fetched, Pool, Sending};
use object_store::client::{HttpError, HttpRequest, HttpRequestBody, HttpResponse, HttpService};
use object_store::path::Path;

use super::part::with_checksums;
use super::refusal::Refusal;
use super::request::Request;
use super::response::{self, Rejected};
use super::schedule::Attempt;
use crate::fault::Failure;
use crate::library::{http_error, invalid_request, to_fetch};
use crate::providers::{Provider, Signer};
use crate::text::{encode_path, encode_query};

/// Stands for [`Request::key`] in calls of the library. Its paths cannot have a slash at an end or two in a row, but keys
/// in existing buckets do.
pub static PATH: LazyLock<Path> = LazyLock::new(|| Path::from("key"));

// With a semicolon after the declaration, the parser of macros in `cargo xtask` would recurse without end.
tokio::task_local! {
    /// Several calls of the library have no parameter that reaches its HTTP client.
    pub static EXCHANGE: Arc<Exchange>
}

/// One attempt of a request.
pub struct Exchange {
    pub provider: Arc<Provider>,
    pub pool: Arc<Pool>,
    pub request: Arc<Request>,
    pub signer: Signer,
    pub attempt: Attempt,
}

/// A failed attempt.
#[derive(Clone, Debug)]
pub enum Failed {
    TimedOut(Failure),
    /// The store has refused the credentials.
    Unauthorized(Failure),
    Otherwise(Failure),
}

impl fmt::Display for Failed {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (Failed::TimedOut(failure) | Failed::Unauthorized(failure) | Failed::Otherwise(failure)) = self;
        failure.fmt(f)
    }
}

impl std::error::Error for Failed {}

#[derive(Debug)]
pub struct Transport;

#[async_trait]
impl HttpService for Transport {
    async fn call(&self, request: HttpRequest) -> Result<HttpResponse, HttpError> {
        let exchange = EXCHANGE.try_with(Arc::clone).map_err(http_error)?;
        exchange.send(request).await.map_err(http_error)
    }
}

/// Sends the current attempt's request, for which the library has no suitable call. Returns the response's body.
pub async fn send_own(method: Method) -> object_store::Result<Bytes> {
    let mut request = HttpRequest::new(HttpRequestBody::empty());
    *request.method_mut() = method;
    let body = async { Transport.call(request).await?.into_body().bytes().await };
    body.await.map_err(|error| object_store::Error::Generic { store: "bucket", source: error.into() })
}

/// The error of a call that has found a response incomplete. The request is then repeated.
pub fn incomplete(cause: String) -> object_store::Error {
    let failed = Failed::Otherwise(Failure::unavailable(cause));
    object_store::Error::Generic { store: "bucket", source: failed.into() }
}

impl Exchange {
    async fn send(&self, mut outgoing: HttpRequest) -> Result<HttpResponse, Failed> {
        self.amend(&mut outgoing).map_err(Failed::Otherwise)?;
        let sha256 = self.request.sha256.as_ref().map(AsRef::as_ref);
        self.signer.sign(&mut outgoing, sha256).map_err(Failed::Otherwise)?;
        let mut fetch = to_fetch(outgoing, &self.provider.route).await.map_err(Failed::Otherwise)?;
        let Attempt { connect, silence, total, needs_new_connection } = self.attempt;
        fetch.connect_timeout = connect;
        fetch.timeout = total;
        fetch.body_bytes_max = self.request.response_bytes_max();
        let fetched = self.pool.send(&fetch, Sending { silence_max: silence, needs_new_connection }).await;
        let fetched = fetched.map_err(|fault| match Failure::of_fetch(&self.provider.base, &fault) {
            failure if matches!(fault, FetchFault::TimedOut(_)) => Failed::TimedOut(failure),
            failure => Failed::Otherwise(failure),
        })?;
        response::check(fetched, &self.request.expected).map_err(|rejected| match rejected {
            Rejected::Unexpected(failure) => Failed::Otherwise(failure),
            Rejected::Error(fetched) => self.explain(&fetched),
        })
    }

    fn amend(&self, outgoing: &mut HttpRequest) -> Result<(), Failure> {
        let Request { key, query, fields, part_checksums, .. } = &*self.request;
        let query = outgoing.uri().query().map_or_else(|| encode_query(query), str::to_owned);
        let slash = if key.is_empty() { "" } else { "/" };
        let mark = if query.is_empty() { "" } else { "?" };
        let url = [&self.provider.base, slash, &encode_path(key), mark, &query].concat();
        *outgoing.uri_mut() = url.parse().map_err(invalid_request)?;
        if matches!(*outgoing.method(), Method::PUT | Method::POST) {
            outgoing.headers_mut().insert(CONTENT_TYPE, HeaderValue::from_static("application/octet-stream"));
        }
        for (name, value) in fields {
            outgoing.headers_mut().insert(*name, value.try_into().map_err(invalid_request)?);
        }
        if !part_checksums.is_empty()
            && let Some(document) = outgoing.body().as_bytes()
        {
            *outgoing.body_mut() = with_checksums(&String::from_utf8_lossy(document), part_checksums).into();
        }
        Ok(())
    }

    fn explain(&self, fetched: &Fetched) -> Failed {
        let Provider { dialect, authorization, .. } = &*self.provider;
        let refusal = Refusal::new(fetched, *dialect, &self.signer.secrets());
        let concerns_credentials = refusal.concerns_credentials();
        let failure = refusal.failure(&self.request, authorization.region(), &authorization.source_name());
        match concerns_credentials && !failure.is_temporary() {
            true => Failed::Unauthorized(failure),
            false => Failed::Otherwise(failure),
        }
    }
}
