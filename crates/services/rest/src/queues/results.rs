//! The response to a request whose jobs or receipts succeed or fail independently.

use std::fmt::Write;

use klamm_http::{Response, Status};

use crate::call::JSON;
use crate::fault::Result;

/// A success is the text of its further fields, each after a comma.
///
/// The first failure gives the response its status, so that a client that looks only at the status misses none.
pub fn response(results: &[Result<String>]) -> Response {
    let first_fault = results.iter().find_map(|result| result.as_ref().err());
    let mut body = first_fault.map_or("{".to_owned(), |fault| format!("{},", open(fault.to_json())));
    body.push_str("\"results\":[");
    for (index, result) in results.iter().enumerate() {
        body.extend((index > 0).then_some(','));
        // Writing to memory cannot fail.
        let _ = match result {
            Ok(fields) => write!(body, "{{\"ok\":true{fields}}}"),
            Err(fault) => write!(body, "{},\"ok\":false}}", open(fault.to_json())),
        };
    }
    body.push_str("]}\n");
    Response::new(first_fault.map_or(Status::Ok, |fault| fault.status()), JSON, body)
}

/// The text of an object without its closing brace.
fn open(object: serde_json::Value) -> String {
    let mut text = object.to_string();
    text.pop();
    text
}
