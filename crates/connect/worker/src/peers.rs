//! Requests to the other workers of the group (Kafka: `RestClient`).

use std::fmt::Display;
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
    /// Additional HTTP header fields.
    pub fields: Vec<(&'static str, String)>,
    pub body: Bytes,
}

/// Why a call has no response.
pub struct Unanswered {
    pub refusal: Refusal,
    /// The other worker has not handled it, so it can be sent again.
    pub is_unsent: bool,
}

impl Unanswered {
    /// The other worker has certainly not handled the request.
    fn unsent(worker: &str, cause: &dyn Display) -> Unanswered {
        let advice = "check that it runs, and its rest.advertised.host.name";
        Unanswered { refusal: io_error(worker, &format!("{cause}; {advice}")), is_unsent: true }
    }

    /// The other worker may have handled the request, so it must not be sent again.
    fn maybe_handled(worker: &str, cause: &dyn Display) -> Unanswered {
        Unanswered { refusal: io_error(worker, cause), is_unsent: false }
    }
}

fn io_error(worker: &str, cause: &dyn Display) -> Refusal {
    Refusal::failed(format!("IO Error trying to forward REST request: {worker}: {cause}"))
}

/// Sends a request to the worker whose URL is `worker`.
///
/// # Errors
/// The worker cannot be reached, is starting or stopping, or has not responded.
pub async fn call(worker: &str, call: Call, tls: Option<&TlsConnector>) -> Result<Response, Unanswered> {
    let url = Url::parse(&format!("{}/{}", worker.trim_end_matches('/'), call.target));
    let url = url.map_err(|fault| Unanswered::unsent(worker, &fault))?;
    let mut fetch = Fetch::new(call.method, url).with_body("application/json", call.body);
    fetch.fields.extend(call.fields);
    fetch.fields.push(("Accept", "application/json".to_owned()));
    fetch.tls = tls.cloned();
    fetch.proxy = None;
    fetch.body_bytes_max = BODY_BYTES_MAX;
    fetch.connect_timeout = CONNECT_TIME_MAX;
    fetch.timeout = REQUEST_TIME_MAX;
    // Connecting is a step of its own, because only after its failure is the request known to be unsent.
    let stream = fetch.connect().await.map_err(|fault| Unanswered::unsent(worker, &fault))?;
    let fetched = fetch.send_on(stream).await.map_err(|fault| Unanswered::maybe_handled(worker, &fault))?;
    match Status::of_code(fetched.status) {
        Some(Status::ServiceUnavailable) => Err(Unanswered::unsent(worker, &"it is not ready")),
        Some(status) => Ok(Response::new(status, "application/json", fetched.body)),
        None => {
            let cause = format!("it has responded with status {}", fetched.status);
            Err(Unanswered::maybe_handled(worker, &cause))
        }
    }
}
