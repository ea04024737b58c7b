//! Why a worker does not do what a request asks for.

use klamm_connect_api::Failure;
use klamm_connect_runtime::{OffsetsFault, ValidationFault};
use klamm_http::{Response, Status};
use serde_json::json;

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Refusal {
    /// The status and the message of the response.
    Error(Status, String),
    /// The worker with this URL must handle the request.
    Elsewhere(String),
}

impl Refusal {
    pub fn bad_request(message: impl Into<String>) -> Refusal {
        Refusal::Error(Status::BadRequest, message.into())
    }

    pub fn not_found(message: String) -> Refusal {
        Refusal::Error(Status::NotFound, message)
    }

    pub fn no_connector(name: &str) -> Refusal {
        Refusal::not_found(format!("Connector {name} not found"))
    }

    /// As [`Refusal::no_connector`], in Java's words for a restart.
    pub fn unknown_connector(name: &str) -> Refusal {
        Refusal::not_found(format!("Unknown connector: {name}"))
    }

    pub fn conflict(message: impl Into<String>) -> Refusal {
        Refusal::Error(Status::Conflict, message.into())
    }

    pub fn failed(message: impl Into<String>) -> Refusal {
        Refusal::Error(Status::InternalServerError, message.into())
    }

    /// An error with the message that Java's REST framework has for this status.
    pub fn http(status: Status) -> Refusal {
        Refusal::Error(status, format!("HTTP {}", status.line()))
    }

    pub fn into_message(self) -> String {
        let (_, message) = self.into_parts();
        message
    }

    /// A request that is for another worker, but was not forwarded to it, ends as a conflict.
    fn into_parts(self) -> (Status, String) {
        match self {
            Refusal::Error(status, message) => (status, message),
            Refusal::Elsewhere(_) => (
                Status::Conflict,
                "Cannot complete request because of a conflicting operation (e.g. worker rebalance)"
                    .to_owned(),
            ),
        }
    }

    pub fn into_response(self) -> Response {
        let (status, message) = self.into_parts();
        let body = json!({"error_code": status.code(), "message": message});
        Response::new(status, "application/json", body.to_string())
    }
}

impl From<Failure> for Refusal {
    fn from(failure: Failure) -> Refusal {
        Refusal::failed(failure.message)
    }
}

impl From<ValidationFault> for Refusal {
    fn from(fault: ValidationFault) -> Refusal {
        match fault {
            ValidationFault::NoClass(message) => Refusal::bad_request(message),
            ValidationFault::Failed(message) => Refusal::failed(message),
        }
    }
}

impl From<OffsetsFault> for Refusal {
    fn from(fault: OffsetsFault) -> Refusal {
        match fault {
            OffsetsFault::BadRequest(message) => Refusal::bad_request(message),
            OffsetsFault::Failed(message) => Refusal::failed(message),
        }
    }
}
