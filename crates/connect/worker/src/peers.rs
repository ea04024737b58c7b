//! Requests to the other workers of the group (Kafka: `RestClient`).

use std::time::Duration;

use bytes::Bytes;
use klamm_http::client::{Fetch, Url};
use klamm_http::{Method, Response, Status};
use klamm_transport::TlsConnector;

use crate::refusal::Refusal;

/// Maximum time for a request of the REST API.
pub const REQUEST_TIME_MAX: Duration = Duration::from_secs(90);
/// Maximum size of a body. The largest are the tasks of a connector, each with all of its settings.
pub const BODY_BYTES_MAX: usize = 32 << 20;
const CONNECT_TIME_MAX: Duration = Duration::from_secs(5);

/// A request to another worker.
pub struct Call {
    pub method: Method,
    /// Path and query, encoded, without the first `/`.
    pub target: String,
    pub fields: Vec<(&'static str, String)>,
    pub body: Bytes,
}

/// Why a call has no response.
pub struct Unanswered {
    pub refusal: Refusal,
    /// The other worker has not handled it, so it can be sent again.
    pub is_unsent: bool,
}

/// # Errors
/// The worker cannot be reached, is starting or stopping, or has not responded.
pub async fn call(worker: &str, call: Call, tls: Option<&TlsConnector>) -> Result<Response, Unanswered> {
    let unanswered = |is_unsent: bool, cause: &dyn std::fmt::Display| {
        let advice = if is_unsent { "; check that it runs, and its rest.advertised.host.name" } else { "" };
        Unanswered {
            refusal: Refusal::failed(format!(
                "IO Error trying to forward REST request: {worker}: {cause}{advice}"
            )),
            is_unsent,
        }
    };
    let url = Url::parse(&format!("{}/{}", worker.trim_end_matches('/'), call.target));
    let mut fetch = Fetch::new(call.method, url.map_err(|fault| unanswered(true, &fault))?)
        .with_body("application/json", call.body);
    fetch.fields.extend(call.fields);
    fetch.fields.push(("Accept", "application/json".to_owned()));
    fetch.tls = tls.cloned();
    fetch.proxy = None;
    fetch.body_bytes_max = BODY_BYTES_MAX;
    fetch.connect_timeout = CONNECT_TIME_MAX;
    fetch.timeout = REQUEST_TIME_MAX;
    let stream = fetch.connect().await.map_err(|fault| unanswered(true, &fault))?;
    let fetched = fetch.send_on(stream).await.map_err(|fault| unanswered(false, &fault))?;
    match Status::of_code(fetched.status) {
        Some(Status::ServiceUnavailable) => Err(unanswered(true, &"it is not ready")),
        Some(status) => Ok(Response::new(status, "application/json", fetched.body)),
        None => Err(unanswered(false, &format!("it has responded with status {}", fetched.status))),
    }
}
