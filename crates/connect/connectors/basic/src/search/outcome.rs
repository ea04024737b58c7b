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
    /// The index already has this version of the document, so the record was delivered before.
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
    pub fn from_response(response: &Fetched) -> ServerError {
        let body: Json = serde_json::from_slice(&response.body).unwrap_or_default();
        ServerError::from_json(response.status, &body["error"])
    }

    pub fn from_json(status: u16, error: &Json) -> ServerError {
        // The error is a text, or an object with a reason and perhaps a cause.
        let candidates = [error, &error["reason"], &error["caused_by"]["reason"]];
        let reasons: Vec<&str> = candidates.iter().filter_map(|reason| reason.as_str()).collect();
        let kind = error["type"].as_str().unwrap_or_default();
        ServerError { status, kind: for_log(kind), reason: for_log(&reasons.join(": ")) }
    }

    /// The error as a transient or a fatal failure. It is never a bad record.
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
    pub fn may_be_caused_by_one_document(&self) -> bool {
        self.status == 413 || (self.status == 400 && SYNTAX_ERRORS.contains(&self.kind.as_str()))
    }

    pub fn describe(&self) -> String {
        let mut message = format!("the server has responded with status {}", self.status);
        for part in [&self.kind, &self.reason] {
            if !part.is_empty() {
                message.push_str(": ");
                message.push_str(part);
            }
        }
        message
    }

    /// What the error of an item means. `version` is the item's external version.
    pub fn outcome(&self, operation: Operation, version: Option<i64>) -> Outcome {
        match self.kind.as_str() {
            "version_conflict_engine_exception" => self.conflict_outcome(operation, version),
            "index_not_found_exception" if operation == Operation::Delete => Outcome::Done,
            // The next task creates the index again.
            "index_not_found_exception" => Outcome::Stop(Failure::transient(self.describe())),
            _ if self.is_temporary() => Outcome::Retry(self.failure()),
            _ if self.is_malformed() => Outcome::Malformed(self.describe()),
            _ => Outcome::Stop(self.failure()),
        }
    }

    fn conflict_outcome(&self, operation: Operation, version: Option<i64>) -> Outcome {
        if version.is_some() && version == current_version(&self.reason) {
            return Outcome::Repeated;
        }
        if version.is_some() || operation == Operation::Create {
            return Outcome::Conflict(self.reason.clone());
        }
        // Another writer was faster, and this change is not applied.
        Outcome::Retry(Failure::transient(self.describe()))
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
        let mut outside_brackets = self.reason.split(['[', ']']).step_by(2);
        let concerns_field = outside_brackets
            .any(|text| ["field", "mapper", "mapping"].iter().any(|word| text.contains(word)));
        let concerns_document = MAPPING_ERRORS.contains(&kind) || SYNTAX_ERRORS.contains(&kind);
        self.status == 400 && (concerns_document || (kind == "illegal_argument_exception" && concerns_field))
    }
}

/// The version of the stored document, from the reason for a conflict.
pub fn current_version(reason: &str) -> Option<i64> {
    let (_, rest) = reason.rsplit_once("current version [")?;
    rest.split_once(']')?.0.parse().ok()
}

/// A text of the server, shortened and on one line.
fn for_log(text: &str) -> String {
    let shortened: String = text.chars().take(REASON_CHARS_MAX).collect();
    shortened.replace(char::is_control, " ")
}

/// Reads the response to a successful bulk request of `count` items. Returns for each item its error, or
/// `None` if it has succeeded. The whole result is `None` if the body is not such a response.
pub fn item_errors(body: &[u8], count: usize) -> Option<Vec<Option<ServerError>>> {
    // The usual response has no errors, and need not be parsed.
    if body.starts_with(br#"{"errors":false"#) {
        return Some((0..count).map(|_| None).collect());
    }
    let response: Json = serde_json::from_slice(body).ok()?;
    let items = response["items"].as_array().filter(|items| items.len() == count)?;
    let mut errors = Vec::with_capacity(count);
    for item in items {
        // An item is an object with one field, which has the name of its operation.
        let result = item.as_object()?.values().next()?;
        let status = u16::try_from(result["status"].as_u64()?).ok()?;
        let error = result.get("error").filter(|error| !error.is_null());
        errors.push(error.map(|error| ServerError::from_json(status, error)));
    }
    Some(errors)
}
