//! Events of the authorizer, and requests of this node that another one has denied.

use std::fmt;

use klamm_base::ErrorCode;
use klamm_wire::ApiKey;

use super::line::Severity;
use crate::fault::NODE_REMEDY;
use crate::loggers::AUTHORIZER;

/// An event of the authorizer that the host logs.
#[derive(Clone, Debug)]
pub enum AuthorizerEvent {
    /// A client was denied an operation: the line of Kafka's authorizer log.
    Denied(String),
    /// The same for an allowed operation.
    Allowed(String),
    /// Number of denials that were repeated or above the limit of lines.
    Omitted { count: u64, seconds: i64 },
    /// A client was denied a request that only nodes send.
    NodeDenied { principal: String, host: String, request: ApiKey, has_acls: bool },
    /// Another node has denied a request of this one.
    OwnRequestDenied { request: ApiKey },
}

impl AuthorizerEvent {
    /// The event for an error in the response to a request of this node, if the error is a denial.
    pub fn of_response(request: ApiKey, error: ErrorCode) -> Option<AuthorizerEvent> {
        let is_denial =
            matches!(error, ErrorCode::ClusterAuthorizationFailed | ErrorCode::TopicAuthorizationFailed);
        is_denial.then_some(AuthorizerEvent::OwnRequestDenied { request })
    }

    pub fn severity(&self) -> Severity {
        match self {
            AuthorizerEvent::Allowed(_) => Severity::Debug,
            AuthorizerEvent::Denied(_) | AuthorizerEvent::Omitted { .. } => Severity::Info,
            AuthorizerEvent::NodeDenied { .. } => Severity::Warn,
            AuthorizerEvent::OwnRequestDenied { .. } => Severity::Error,
        }
    }

    /// Kafka's logger for the same event.
    pub fn logger(&self) -> &'static str {
        match self {
            AuthorizerEvent::OwnRequestDenied { .. } => "kafka.server.KafkaRaftServer",
            _ => AUTHORIZER,
        }
    }
}

impl fmt::Display for AuthorizerEvent {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            AuthorizerEvent::Denied(line) | AuthorizerEvent::Allowed(line) => f.write_str(line),
            AuthorizerEvent::Omitted { count, seconds } => {
                write!(f, "{count} more denials in {seconds} s were not logged")
            }
            AuthorizerEvent::NodeDenied { principal, host, request, has_acls: true } => write!(
                f,
                "denied {request} of {principal} from {host}, which needs ClusterAction; if this is a node of the \
                 cluster, {NODE_REMEDY}"
            ),
            AuthorizerEvent::NodeDenied { principal, host, request, has_acls: false } => write!(
                f,
                "refused {request} of {principal} from {host}, because the ACLs are not loaded yet; if this is a \
                 controller of the cluster, add its principal to super.users on all controllers, and have the \
                 controller's listener in early.start.listeners if that is set"
            ),
            AuthorizerEvent::OwnRequestDenied { request } => write!(
                f,
                "another node has denied {request} of this node: {NODE_REMEDY}; the log of the other node names the \
                 principal"
            ),
        }
    }
}
