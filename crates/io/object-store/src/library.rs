//! Conversions between the crate `object_store` and our HTTP client and failures.

use std::error::Error;

use http::header::{CONTENT_LENGTH, CONTENT_TYPE};
use http_body_util::BodyExt;
use klamm_http::Method;
use klamm_http::client::{Fetch, Url};
use object_store::client::{HttpClient, HttpConnector, HttpError, HttpErrorKind, HttpRequest};
use object_store::{ClientOptions, RetryConfig};

use crate::environment::Route;
use crate::fault::Failure;

/// Gives the library one client for all its requests.
#[derive(Clone, Debug)]
pub struct Connector(pub HttpClient);

impl HttpConnector for Connector {
    fn connect(&self, _: &ClientOptions) -> object_store::Result<HttpClient> {
        Ok(self.0.clone())
    }
}

/// Our own loop repeats requests. Without retries, the library also writes no lines about them to the log.
pub fn no_retries() -> RetryConfig {
    RetryConfig { max_retries: 0, ..RetryConfig::default() }
}

/// Wraps one of our errors, so that [`find_cause`] finds it when the library returns.
pub fn http_error(cause: impl Error + Send + Sync + 'static) -> HttpError {
    HttpError::new(HttpErrorKind::Unknown, cause)
}

pub fn find_cause<T: Error + Clone + 'static>(error: &(dyn Error + 'static)) -> Option<T> {
    std::iter::successors(Some(error), |&error| error.source())
        .find_map(|error| error.downcast_ref())
        .cloned()
}

/// The error is left out, because it may quote a secret.
pub fn invalid_request<E>(_: E) -> Failure {
    Failure::refused(
        "the key is too long, or a setting or credential has characters that HTTP does not allow",
    )
}

/// The URL with the host that the library signs: in lower case, and without the default port. It has no slash at its end.
pub fn canonical(url: &Url) -> String {
    let (scheme, port) = if url.is_https() { ("https", ":443") } else { ("http", ":80") };
    let authority = url.authority().strip_suffix(port).unwrap_or(url.authority()).to_ascii_lowercase();
    format!("{scheme}://{authority}{}", url.target().trim_end_matches('/'))
}

/// The request for our client. A request has a body if it has a `Content-Type`; the body is not copied.
pub async fn to_fetch(request: HttpRequest, route: &Route) -> Result<Fetch, Failure> {
    let (mut head, body) = request.into_parts();
    let mut methods = [Method::Get, Method::Put, Method::Post, Method::Delete].into_iter();
    let method = methods.find(|method| head.method == method.name());
    let method = method.ok_or_else(|| Failure::refused(format!("{} is not supported", head.method)))?;
    let mut fetch = route.fetch(method, Url::parse(&head.uri.to_string()).map_err(invalid_request)?);
    // Our client adds both fields with the body.
    head.headers.remove(CONTENT_LENGTH);
    if let Some(content_type) = head.headers.remove(CONTENT_TYPE) {
        let bytes = body.collect().await.map_err(invalid_request)?.to_bytes();
        fetch = fetch.with_body(content_type.to_str().map_err(invalid_request)?, bytes);
    }
    for (name, value) in &head.headers {
        fetch.custom_fields.push((name.to_string(), value.to_str().map_err(invalid_request)?.to_owned()));
    }
    Ok(fetch)
}
