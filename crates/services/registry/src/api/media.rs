//! Content types of requests and responses.

use klamm_http::{Head, Response, Status};

use crate::subjects::fault::Fault;
use crate::subjects::json::{Object, ToJson};

/// The content types of responses, in the order of preference.
const TYPES: [&str; 3] =
    ["application/vnd.schemaregistry.v1+json", "application/vnd.schemaregistry+json", "application/json"];

/// The type of the response: the one with the greatest weight in `Accept`.
pub fn negotiate(head: &Head) -> Result<&'static str, Fault> {
    let accepted = head.field("accept").to_ascii_lowercase();
    if accepted.is_empty() {
        return Ok(TYPES[0]);
    }
    let offers = accepted.split(',').filter_map(offer).filter(|(weight, _)| *weight > 0.0);
    let best = offers.min_by(|a, b| b.0.total_cmp(&a.0).then(a.1.cmp(&b.1)));
    best.map(|(_, at)| TYPES[at])
        .ok_or_else(|| Fault::new(Status::NotAcceptable, 406, "HTTP 406 Not Acceptable"))
}

/// The weight of an element of `Accept`, and the position of the first type that it covers.
fn offer(element: &str) -> Option<(f32, usize)> {
    let mut parts = element.split(';').map(str::trim);
    let range = parts.next()?;
    let is_wildcard = range.starts_with('*') || range == "application/*";
    let at = TYPES.iter().position(|offered| is_wildcard || *offered == range)?;
    Some((parts.find_map(|part| part.strip_prefix("q=")?.parse().ok()).unwrap_or(1.0), at))
}

/// Among others, this refuses the content types that a web page can send to another site without a preflight request.
pub fn check_content_type(head: &Head) -> Result<(), Fault> {
    let field = head.field("content-type").to_ascii_lowercase();
    let sent = field.split([';', ',']).next().unwrap_or_default().trim();
    if TYPES.contains(&sent) || ["", "application/octet-stream"].contains(&sent) {
        return Ok(());
    }
    Err(Fault::new(Status::UnsupportedMediaType, 415, "HTTP 415 Unsupported Media Type"))
}

impl Fault {
    /// An error response with the body `{"error_code":…,"message":…}`.
    pub fn response(&self) -> Response {
        self.response_as(TYPES[0])
    }

    pub(super) fn response_as(&self, content_type: &'static str) -> Response {
        let body = Object::default().with("error_code", self.code).with("message", &self.message);
        Response::new(self.status, content_type, body.to_json())
    }
}
