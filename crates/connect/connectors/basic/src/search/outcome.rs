//! What the server's responses mean for the items of a bulk request.

use klamm_connect_api::Failure;
use klamm_http::client::Fetched;
use serde_json::Value as Json;

use crate::web;

/// Maximum number of characters of the server's reason in a message.
const REASON_CHARS_MAX: usize = 500;
/// Errors of the JSON parser. It also reads the documents of upserts, and then refuses the whole request.
const SYNTAX_ERRORS: [&str; 5] = [
    "x_content_parse_exception",
    "not_x_content_exception",
    "json_parse_exception",
    "input_coercion_exception",
    "stream_constraints_exception",
];
const MAPPING_ERRORS: [&str; 3] =
    ["mapper_parsing_exception", "document_parsing_exception", "strict_dynamic_mapping_exception"];

/// What an item does.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Operation {
    Index,
    Create,
    Update,
    Delete,
}

/// What has become of an item.
#[derive(Clone, Debug, PartialEq)]
pub enum Outcome {
    Done,
    /// It may succeed later.
    Retry(Failure),
    /// The index has this version of the document.
    Repeated,
    /// The index has a higher version, or a data stream has the id.
    Conflict(String),
    /// The server will never accept this document.
    Malformed(String),
    /// The cause is not in the document, and a retry does not help.
    Stop(Failure),
}

/// The error of a request or of an item.
#[derive(Debug)]
pub struct ServerError {
    pub status: u16,
    /// Such as `index_not_found_exception`; empty if the response is not from the search engine.
    pub kind: String,
    pub reason: String,
}

impl ServerError {
    pub fn of(response: &Fetched) -> ServerError {
        let body: Json = serde_json::from_slice(&response.body).unwrap_or_default();
        ServerError::of_json(response.status, &body["error"])
    }

    pub fn of_json(status: u16, error: &Json) -> ServerError {
        let reasons = [error, &error["reason"], &error["caused_by"]["reason"]];
        let reason = reasons.iter().filter_map(|reason| reason.as_str()).collect::<Vec<_>>().join(": ");
        let reason = reason.chars().take(REASON_CHARS_MAX).collect::<String>().replace(char::is_control, " ");
        ServerError { status, kind: error["type"].as_str().unwrap_or_default().to_owned(), reason }
    }

    /// Never a bad record.
    pub fn failure(&self) -> Failure {
        let message = self.describe();
        match self.status {
            _ if self.is_temporary() => Failure::transient(message),
            401 => Failure::fatal(format!("{message}; check connection.username and connection.password")),
            403 => Failure::fatal(format!("{message}; check the permissions of connection.username")),
            _ => Failure::fatal(message),
        }
    }

    /// Whether one document may have caused the refusal of a whole request.
    pub fn may_be_of_document(&self) -> bool {
        self.status == 413 || (self.status == 400 && SYNTAX_ERRORS.contains(&self.kind.as_str()))
    }

    pub fn describe(&self) -> String {
        let parts =
            [&format!("the server has responded with status {}", self.status), &self.kind, &self.reason];
        parts.map(String::as_str).into_iter().filter(|part| !part.is_empty()).collect::<Vec<_>>().join(": ")
    }

    /// What the error of an item means. `version` is the item's external version.
    pub fn outcome(&self, operation: Operation, version: Option<i64>) -> Outcome {
        match (self.kind.as_str(), operation, version) {
            ("version_conflict_engine_exception", _, Some(version))
                if self.reason.contains(&format!("current version [{version}]")) =>
            {
                Outcome::Repeated
            }
            ("version_conflict_engine_exception", Operation::Create, _)
            | ("version_conflict_engine_exception", _, Some(_)) => Outcome::Conflict(self.reason.clone()),
            // Another writer was faster, and this change is not applied.
            ("version_conflict_engine_exception", ..) => Outcome::Retry(Failure::transient(self.describe())),
            ("index_not_found_exception", Operation::Delete, _) => Outcome::Done,
            // The next task creates the index again.
            ("index_not_found_exception", ..) => Outcome::Stop(Failure::transient(self.describe())),
            _ if self.is_temporary() => Outcome::Retry(self.failure()),
            _ if self.is_malformed() => Outcome::Malformed(self.describe()),
            _ => Outcome::Stop(self.failure()),
        }
    }

    /// Blocks have the status 403, 429 or 503, and end when a disk has room again or an operator removes them.
    fn is_temporary(&self) -> bool {
        web::is_temporary(self.status)
            || ["cluster_block_exception", "index_closed_exception"].contains(&self.kind.as_str())
    }

    /// `illegal_argument_exception` also reports faults of the index, such as an alias without a write index. So it
    /// counts only if its words, without the names in brackets, concern a field.
    fn is_malformed(&self) -> bool {
        let kind = self.kind.as_str();
        let mut words = self.reason.split(['[', ']']).step_by(2);
        let is_of_field =
            words.any(|text| ["field", "mapper", "mapping"].iter().any(|word| text.contains(word)));
        let is_of_document = MAPPING_ERRORS.contains(&kind) || SYNTAX_ERRORS.contains(&kind);
        self.status == 400 && (is_of_document || (kind == "illegal_argument_exception" && is_of_field))
    }
}

/// The error of each item of a successful bulk request, in their order. `None` if the body is not its response.
pub fn item_errors(body: &[u8], count: usize) -> Option<Vec<Option<ServerError>>> {
    if body.starts_with(br#"{"errors":false"#) {
        return Some((0..count).map(|_| None).collect());
    }
    let response: Json = serde_json::from_slice(body).ok()?;
    let items = response["items"].as_array().filter(|items| items.len() == count)?;
    let error_of = |item: &Json| {
        let result = item.as_object()?.values().next()?;
        let status = u16::try_from(result["status"].as_u64()?).ok()?;
        Some(
            result
                .get("error")
                .filter(|error| !error.is_null())
                .map(|error| ServerError::of_json(status, error)),
        )
    };
    items.iter().map(error_of).collect()
}
