//! Passes a change to the node that writes.

use std::time::Duration;

use klamm_base::percent::decode;
use klamm_base::percent::{self, AsciiSet, CONTROLS};
use klamm_http::client::{Fetch, Fetched, Url};
use klamm_http::{Method, Request, Response, Status};
use klamm_transport::TlsConnector;

use crate::election::Identity;

/// Field of a request that a node has forwarded. It is not forwarded again.
pub const FORWARDED: &str = "x-klamm-forwarded";
/// Field of the response of a node that has not handled such a request.
pub const NOT_WRITER: &str = "x-klamm-not-writer";

const CONTENT_TYPE: &str = "application/vnd.schemaregistry.v1+json";
/// Fields that the writer needs.
const FIELDS: [&str; 3] = ["Accept", "Authorization", "Confluent-Accept-Unknown-Properties"];
const CONNECT_TIME_MAX: Duration = Duration::from_secs(2);

pub struct Forwarder {
    /// The TLS settings for requests to the writer, if this node has a listener with TLS.
    pub tls: Option<TlsConnector>,
    pub body_bytes_max: usize,
    pub timeout: Duration,
}

/// Why there is no response of the writer, and whether the request may be sent again.
pub struct Failure {
    pub cause: String,
    pub may_repeat: bool,
}

impl Failure {
    /// The writer may have received the request. Only a second deletion would have another result than the first.
    pub fn after_sending(request: &Request, cause: String) -> Failure {
        Failure { cause, may_repeat: request.head.method != Method::Delete }
    }
}

impl Forwarder {
    /// Sends the request to the writer, with its credentials if the writer is trusted. Gives up when `replaced` completes.
    pub async fn send(
        &self,
        request: &Request,
        writer: &Identity,
        is_trusted: bool,
        replaced: impl Future<Output = ()>,
    ) -> Result<Response, Failure> {
        let fetch =
            self.fetch(request, writer, is_trusted).map_err(|cause| Failure { cause, may_repeat: false })?;
        let connected = fetch.connect().await;
        let stream = connected
            .map_err(|fault| Failure { cause: fault.to_string(), may_repeat: fault.is_retriable() })?;
        let fetched = tokio::select! {
            fetched = fetch.send_on(stream) => fetched.map_err(|fault| fault.to_string()),
            () = replaced => Err("it was replaced before it responded".to_owned()),
        };
        response_of(fetched.map_err(|cause| Failure::after_sending(request, cause))?)
    }

    fn fetch(&self, request: &Request, writer: &Identity, is_trusted: bool) -> Result<Fetch, String> {
        let head = &request.head;
        if is_trusted
            && request.peer.is_encrypted
            && !writer.is_https
            && !head.field("authorization").is_empty()
        {
            return Err("credentials that have arrived with https are not sent with http".to_owned());
        }
        let separator = if head.query.is_empty() { "" } else { "?" };
        // A node that checks rights forwards only to trusted writers.
        let path =
            if is_trusted { literal_path(&head.path)? } else { head.path.trim_start_matches('/').to_owned() };
        let target = escaped(&format!("{path}{separator}{}", head.query));
        let url = Url::parse(&format!("{writer}/{target}")).map_err(|fault| fault.to_string())?;
        let content_type = Some(head.field("content-type")).filter(|value| !value.is_empty());
        let content_type = content_type.as_deref().unwrap_or(CONTENT_TYPE);
        let mut fetch = Fetch::new(head.method, url).with_body(content_type, request.body.clone());
        let fields = FIELDS
            .into_iter()
            .filter(|name| is_trusted || *name != "Authorization")
            .map(|name| (name, head.field(name)));
        fetch.fields.extend(fields.filter(|(_, value)| !value.is_empty()));
        fetch.fields.push((FORWARDED, "true".to_owned()));
        fetch.tls = self.tls.clone();
        fetch.body_bytes_max = self.body_bytes_max;
        fetch.proxy = None;
        fetch.connect_timeout = CONNECT_TIME_MAX;
        fetch.timeout = self.timeout;
        Ok(fetch)
    }
}

/// The path in a form in which the writer finds the subject for which the client's rights were checked. Confluent's registry
/// drops what follows a semicolon, and resolves dots and empty segments.
fn literal_path(path: &str) -> Result<String, String> {
    let path = path.trim_matches('/');
    match path.split('/').any(|segment| matches!(decode(segment).as_deref(), Some("" | "." | ".."))) {
        true => Err("a segment of the path is empty, . or ..".to_owned()),
        false => Ok(path.replace(';', "%3B")),
    }
}

/// Percent-encodes the characters that clients may send unencoded but a URL cannot contain.
fn escaped(target: &str) -> String {
    const NOT_IN_TARGETS: &AsciiSet = &CONTROLS.add(b' ').add(b'#');
    percent::encode_set(target, NOT_IN_TARGETS)
}

fn response_of(fetched: Fetched) -> Result<Response, Failure> {
    if fetched.field(NOT_WRITER).is_some() {
        return Err(Failure { cause: "it is no longer the writer".to_owned(), may_repeat: true });
    }
    let unexpected =
        || Failure { cause: format!("it has responded with status {}", fetched.status), may_repeat: false };
    let status = Status::of_code(fetched.status).ok_or_else(unexpected)?;
    let types = ["application/json", "application/vnd.schemaregistry+json"];
    let given = fetched.field("content-type").unwrap_or_default();
    let content_type = types.into_iter().find(|name| given.starts_with(name)).unwrap_or(CONTENT_TYPE);
    Ok(Response::new(status, content_type, fetched.body))
}

#[cfg(test)]
mod tests {
    use klamm_http::Head;

    use super::*;

    #[test]
    fn a_request_goes_to_the_writer_and_credentials_stay_encrypted() {
        let head = Head::new(Method::Put, "//config/äb?a=1")
            .with_field("authorization", "Basic YTpi")
            .with_field("cookie", "c");
        let mut request = Request::new(head, "{}");
        let forwarder = Forwarder { tls: None, body_bytes_max: 1, timeout: Duration::ZERO };
        let writer = Identity { is_https: false, host: "w".into(), port: 1, is_eligible: true };
        let fetch = forwarder.fetch(&request, &writer, true).expect("valid");
        assert_eq!(fetch.url().to_string(), "http://w:1/config/%C3%A4b");
        let names: Vec<_> = fetch.fields.iter().map(|(name, _)| *name).collect();
        assert_eq!(names, ["Content-Type", "Authorization", FORWARDED]);
        assert_eq!(forwarder.fetch(&request, &writer, false).expect("valid").fields.len(), 2);
        request.peer.is_encrypted = true;
        assert!(forwarder.fetch(&request, &writer, true).is_err());
    }

    #[test]
    fn the_writer_reads_the_path_as_this_node_does() {
        assert_eq!(literal_path("/config/a;b/").as_deref(), Ok("config/a%3Bb"));
        for path in ["/config/..", "/config/%2E", "/subjects//versions"] {
            assert!(literal_path(path).is_err(), "{path}");
        }
    }
}
