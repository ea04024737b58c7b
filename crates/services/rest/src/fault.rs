//! Why a request fails, with its codes in the routes of queues and in those of the REST Proxy.

use std::fmt::Display;

use klamm_base::ErrorCode;
use klamm_client_core::producer::ProduceFault;
use klamm_client_core::{AuthenticationFault, ClientFault};
use klamm_http::Status;
use serde_json::{Value, json};

pub type Result<T> = std::result::Result<T, Fault>;

#[derive(Clone, Debug)]
pub struct Fault {
    pub kind: Kind,
    pub message: String,
    /// The `error_code` of the REST Proxy. One of five digits begins with its status.
    pub proxy_code: u16,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Kind {
    Invalid,
    Unauthenticated,
    Forbidden,
    NotFound,
    QueueNotFound,
    MethodNotAllowed,
    Conflict,
    TooLarge,
    Busy,
    Unavailable,
    /// The cluster has refused the request for another reason, and a repetition does not help.
    Failed,
    ReceiptMalformed,
    ReceiptForeign,
    ReceiptExpired,
    JobFinished,
}

impl Kind {
    /// The name, the status, and the usual code of the REST Proxy.
    fn codes(self) -> (&'static str, Status, u16) {
        match self {
            Kind::Invalid => ("invalid_request", Status::BadRequest, 400),
            Kind::Unauthenticated => ("unauthenticated", Status::Unauthorized, 40101),
            Kind::Forbidden => ("forbidden", Status::Forbidden, 40301),
            Kind::NotFound => ("not_found", Status::NotFound, 404),
            Kind::QueueNotFound => ("queue_not_found", Status::NotFound, 404),
            Kind::MethodNotAllowed => ("method_not_allowed", Status::MethodNotAllowed, 405),
            Kind::Conflict => ("conflict", Status::Conflict, 409),
            Kind::TooLarge => ("too_large", Status::ContentTooLarge, 413),
            Kind::Busy => ("busy", Status::TooManyRequests, 429),
            Kind::Unavailable => ("unavailable", Status::ServiceUnavailable, 50003),
            Kind::Failed => ("failed", Status::InternalServerError, 50002),
            Kind::ReceiptMalformed => ("receipt_malformed", Status::BadRequest, 400),
            Kind::ReceiptForeign => ("receipt_foreign", Status::BadRequest, 400),
            Kind::ReceiptExpired => ("receipt_expired", Status::Conflict, 409),
            Kind::JobFinished => ("job_finished", Status::Conflict, 409),
        }
    }
}

impl Fault {
    pub fn new(kind: Kind, message: impl Display) -> Fault {
        let (_, _, proxy_code) = kind.codes();
        Fault { kind, message: message.to_string(), proxy_code }
    }

    pub fn invalid(message: impl Display) -> Fault {
        Fault::new(Kind::Invalid, message)
    }

    pub fn with_proxy_code(self, proxy_code: u16) -> Fault {
        Fault { proxy_code, ..self }
    }

    /// v3 has one code for a missing topic and a missing partition, where v2 has two.
    pub fn in_v3(self) -> Fault {
        if matches!(self.proxy_code, 40401 | 40402) { self.with_proxy_code(40403) } else { self }
    }

    /// Puts what has failed in front of the message.
    pub fn context(self, what: impl Display) -> Fault {
        Fault { message: format!("{what}: {}", self.message), ..self }
    }

    pub fn status(&self) -> Status {
        self.kind.codes().1
    }

    pub fn proxy_status(&self) -> Status {
        let code = if self.proxy_code >= 10_000 { self.proxy_code / 100 } else { self.proxy_code };
        Status::of_code(code).unwrap_or(Status::InternalServerError)
    }

    pub fn to_json(&self) -> Value {
        json!({"error": self.kind.codes().0, "message": self.message})
    }

    pub fn to_proxy_json(&self) -> Value {
        json!({"error_code": self.proxy_code, "message": self.message})
    }
}

impl From<ClientFault> for Fault {
    fn from(fault: ClientFault) -> Fault {
        let kind = match fault.error_code() {
            Some(error) => kind_of(error),
            None if matches!(fault.authentication(), Some(AuthenticationFault::Sasl { .. })) => {
                Kind::Unauthenticated
            }
            None if fault.is_retriable() => Kind::Unavailable,
            None => Kind::Failed,
        };
        match fault.error_code() {
            Some(ErrorCode::ShareSessionNotFound) => {
                Fault::new(kind, "the leader of the partition is a broker that has no queues over HTTP")
            }
            Some(ErrorCode::InvalidTopicException) => Fault::new(
                kind,
                format!(
                    "{fault}; a topic must not be internal, and its name has only ASCII letters, digits, '.', '_' and '-'"
                ),
            ),
            _ => Fault::new(kind, fault),
        }
    }
}

impl From<ProduceFault> for Fault {
    fn from(fault: ProduceFault) -> Fault {
        match fault {
            ProduceFault::Client(fault) => fault.into(),
            ProduceFault::NoSuchPartition { .. } => Fault::new(Kind::NotFound, fault).with_proxy_code(40402),
            ProduceFault::TooLarge { size, .. } | ProduceFault::LargerThanMemory { size, .. } => {
                let message = format!("the record has {size} bytes, more than klamm.rest.request.max.bytes");
                Fault::new(Kind::TooLarge, message)
            }
            ProduceFault::NoMemory { .. } => {
                Fault::new(Kind::Busy, "too many records of this login wait for the brokers; try again")
            }
            _ => Fault::new(Kind::Unavailable, fault),
        }
    }
}

fn kind_of(error: ErrorCode) -> Kind {
    match error {
        ErrorCode::TopicAuthorizationFailed
        | ErrorCode::GroupAuthorizationFailed
        | ErrorCode::ClusterAuthorizationFailed => Kind::Forbidden,
        ErrorCode::MessageTooLarge | ErrorCode::RecordListTooLarge => Kind::TooLarge,
        ErrorCode::InvalidTopicException
        | ErrorCode::InvalidGroupId
        | ErrorCode::InvalidConfig
        | ErrorCode::InvalidRequest
        | ErrorCode::InvalidRecord
        | ErrorCode::InvalidTimestamp
        | ErrorCode::InvalidPartitions
        | ErrorCode::PolicyViolation => Kind::Invalid,
        ErrorCode::GroupIdNotFound | ErrorCode::GroupMaxSizeReached => Kind::Conflict,
        ErrorCode::ThrottlingQuotaExceeded => Kind::Busy,
        _ if error.is_retriable() => Kind::Unavailable,
        _ => Kind::Failed,
    }
}
