//! Results and errors as responses with JSON.

use klamm_http::{Response, Status};
use klamm_operations::{Fault, FaultKind, Result};
use serde::Serialize;

pub const JSON: &str = "application/json";

pub fn json(value: &impl Serialize) -> Result<Response> {
    Ok(Response::new(Status::Ok, JSON, text(value)?))
}

/// JSON in one line.
pub fn text(value: &impl Serialize) -> Result<String> {
    serde_json::to_string(value).map_err(not_serialized)
}

fn not_serialized(error: serde_json::Error) -> Fault {
    Fault::new(FaultKind::Unavailable, error).context("internal error")
}

/// Has no `WWW-Authenticate`, for which browsers would show their own dialog.
pub fn of_fault(fault: &Fault) -> Response {
    Response::new(status_of(fault), JSON, text(fault).unwrap_or_default())
}

pub fn status_of(fault: &Fault) -> Status {
    match fault.kind {
        FaultKind::Invalid => Status::BadRequest,
        FaultKind::Unauthenticated => Status::Unauthorized,
        FaultKind::Forbidden => Status::Forbidden,
        FaultKind::NotFound => Status::NotFound,
        FaultKind::Conflict => Status::Conflict,
        FaultKind::Unsupported => Status::NotImplemented,
        FaultKind::Unavailable => Status::ServiceUnavailable,
    }
}

/// The fault for a handler that has panicked.
pub fn internal_fault() -> Fault {
    Fault::new(FaultKind::Unavailable, "internal error").with_remedy("the log of the node has details")
}
