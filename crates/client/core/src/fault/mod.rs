//! Errors of requests to a cluster.

pub(crate) mod authentication;

use std::fmt;
use std::io;
use std::sync::Arc;

use klamm_base::codec::{DecodeError, EncodeError};
use klamm_base::{ErrorCode, TopicPartition};
use klamm_wire::ApiKey;

use crate::Address;
pub use crate::fault::authentication::TlsRefusal;
use crate::fault::authentication::{AuthenticationFault, RefusedHandshake};

/// Why a request has no response, or the response is an error.
#[derive(Clone, Debug)]
pub enum ClientFault {
    /// The host name cannot be resolved.
    Unresolvable { address: Address, source: Arc<io::Error> },
    /// The TCP connection was refused or not set up in time, or the [authentication](ClientFault::authentication) has
    /// failed.
    Unreachable { address: Address, source: Arc<io::Error> },
    /// The connection ended before the response arrived.
    Disconnected { address: Address },
    /// No response within the timeout; the node may have handled the request. `api` is `None` for an operation of
    /// several requests.
    TimedOut { api: Option<ApiKey> },
    /// No common version of the API, or a request that the common versions cannot express.
    UnsupportedVersion { api: ApiKey, why: Unsupported },
    /// The response cannot be decoded.
    Malformed { api: ApiKey, error: DecodeError },
    /// The error code of a response, with its message if there is one. With [`ErrorCode::None`] the message is a reason of
    /// this client: a partition has neither a committed offset nor an offset reset.
    Refused { error: ErrorCode, message: Option<String> },
    /// The cluster's metadata has no node with this id.
    UnknownNode { node_id: i32 },
}

/// Why a request cannot be sent to a node in any version.
#[derive(Clone, Debug)]
pub enum Unsupported {
    /// The node does not support the API.
    NotServed,
    /// Client and node support no common version.
    NoCommonVersion,
    /// A field is set that the newest common version does not have.
    Inexpressible(EncodeError),
}

/// The source of a fault at an address that a node has advertised, and at which it was never reached.
#[derive(Debug, thiserror::Error)]
#[error("{cause}")]
struct Advertised {
    node_id: i32,
    /// Not named `source`, because reports of the chain of errors would then print it twice.
    cause: Arc<io::Error>,
}

impl ClientFault {
    pub(crate) fn unauthenticated(address: &Address, fault: AuthenticationFault) -> ClientFault {
        let source = Arc::new(io::Error::new(io::ErrorKind::PermissionDenied, fault));
        ClientFault::Unreachable { address: address.clone(), source }
    }

    /// Why TLS or SASL has failed. Such a fault is not retriable, so an operation returns it at once.
    pub fn authentication(&self) -> Option<&AuthenticationFault> {
        let ClientFault::Unreachable { source, .. } = self else { return None };
        let inner = source.get_ref()?;
        match inner.downcast_ref::<RefusedHandshake>() {
            Some(refused) => Some(&refused.fault),
            None => inner.downcast_ref(),
        }
    }

    /// Names the node that has advertised the address.
    pub(crate) fn advertised(self, node_id: i32) -> ClientFault {
        let is_about_address = self.authentication().is_none();
        let named = |source: Arc<io::Error>| {
            Arc::new(io::Error::new(source.kind(), Advertised { node_id, cause: source.clone() }))
        };
        match self {
            ClientFault::Unresolvable { address, source } => {
                ClientFault::Unresolvable { address, source: named(source) }
            }
            ClientFault::Unreachable { address, source } if is_about_address => {
                ClientFault::Unreachable { address, source: named(source) }
            }
            fault => fault,
        }
    }

    /// The id of a broker that was never reached at the address that it advertises: its `advertised.listeners` may be wrong
    /// for this client.
    pub fn advertised_by(&self) -> Option<i32> {
        let (ClientFault::Unresolvable { source, .. } | ClientFault::Unreachable { source, .. }) = self
        else {
            return None;
        };
        source.get_ref()?.downcast_ref().map(|advertised: &Advertised| advertised.node_id)
    }

    /// An error code without a message.
    pub fn refused(error: ErrorCode) -> ClientFault {
        ClientFault::Refused { error, message: None }
    }

    /// The error code of a response as a result, with the cluster's message.
    pub fn check(code: i16, message: Option<String>) -> Result<(), ClientFault> {
        match ErrorCode::from_code(code) {
            ErrorCode::None => Ok(()),
            error => Err(ClientFault::Refused { error, message }),
        }
    }

    /// Whether a later attempt may succeed: the node was not reached or has not responded, or the error is retriable.
    pub fn is_retriable(&self) -> bool {
        match self {
            ClientFault::Unreachable { .. } => self.authentication().is_none(),
            ClientFault::Unresolvable { .. }
            | ClientFault::UnknownNode { .. }
            | ClientFault::Disconnected { .. }
            | ClientFault::TimedOut { .. } => true,
            ClientFault::Refused { error, .. } => is_retriable(*error),
            _ => false,
        }
    }

    /// Whether there was no connection, so that no request was sent.
    pub fn is_unsent(&self) -> bool {
        matches!(
            self,
            ClientFault::Unresolvable { .. }
                | ClientFault::Unreachable { .. }
                | ClientFault::UnknownNode { .. }
        )
    }

    /// The error code of the cluster, if it sent one.
    pub fn error_code(&self) -> Option<ErrorCode> {
        match self {
            ClientFault::Refused { error, .. } => Some(*error).filter(|error| !error.is_none()),
            _ => None,
        }
    }

    /// The fault for partitions without a committed offset, when there is no offset reset.
    pub(crate) fn no_offset(partitions: &[TopicPartition]) -> ClientFault {
        let names: Vec<String> = partitions.iter().map(TopicPartition::to_string).collect();
        let message = format!("Undefined offset with no reset policy for partitions: [{}]", names.join(", "));
        ClientFault::Refused { error: ErrorCode::None, message: Some(message) }
    }

    /// Whether a partition has neither a committed offset nor an offset reset, so that the application has to
    /// [`seek`](crate::group::GroupConsumer::seek) (Kafka: `NoOffsetForPartitionException`).
    pub fn is_missing_offset(&self) -> bool {
        matches!(self, ClientFault::Refused { error: ErrorCode::None, .. })
    }

    /// Adds a message to an error code that has none.
    pub(crate) fn or_message(self, text: impl FnOnce(ErrorCode) -> String) -> ClientFault {
        match self {
            ClientFault::Refused { error, message: None } => {
                ClientFault::Refused { error, message: Some(text(error)) }
            }
            fault => fault,
        }
    }

    /// Names the topic of an error code without a message.
    pub(crate) fn about_topic(self, name: &str) -> ClientFault {
        self.or_message(|error| match error {
            ErrorCode::InvalidTopicException => format!("Invalid topics: [{name}]"),
            ErrorCode::TopicAuthorizationFailed => format!("Not authorized to access topics: [{name}]"),
            _ => format!("topic {name}"),
        })
    }
}

/// Whether a later attempt may succeed (Kafka: subclasses of `RetriableException`).
pub fn is_retriable(error: ErrorCode) -> bool {
    error.is_retriable()
}

/// Why the TLS handshake has failed, if the cause has a remedy of its own.
pub fn tls_refusal(fault: &ClientFault) -> Option<TlsRefusal> {
    let ClientFault::Unreachable { source, .. } = fault else { return None };
    source.get_ref()?.downcast_ref().map(|refused: &RefusedHandshake| refused.refusal)
}

impl fmt::Display for ClientFault {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            ClientFault::Unresolvable { address, source } | ClientFault::Unreachable { address, source }
                if let Some(node_id) = self.advertised_by() =>
            {
                let reason = match (self, source.kind()) {
                    (ClientFault::Unresolvable { .. }, _) => "unknown host",
                    (_, io::ErrorKind::ConnectionRefused) => "connection refused",
                    (_, io::ErrorKind::TimedOut) => "no response",
                    _ => &source.to_string(),
                };
                write!(
                    f,
                    "Cannot connect to broker {node_id} at {address} ({reason}). The broker advertises this address: \
                     check advertised.listeners"
                )
            }
            ClientFault::Unresolvable { address, source } => {
                write!(f, "{address} cannot be resolved: {source}")
            }
            ClientFault::Unreachable { address, source } if self.authentication().is_some() => {
                write!(f, "authentication with {address} has failed: {source}")
            }
            ClientFault::Unreachable { address, source } => write!(f, "{address} is not reachable: {source}"),
            ClientFault::Disconnected { address } => write!(f, "{address} closed the connection"),
            ClientFault::TimedOut { api: Some(api) } => write!(f, "no response to {api} in time"),
            ClientFault::TimedOut { api: None } => f.write_str("no response in time"),
            ClientFault::UnsupportedVersion { api, why } => match why {
                Unsupported::NotServed => write!(f, "the node does not support {api}"),
                Unsupported::NoCommonVersion => {
                    write!(f, "the node supports no version of {api} that this client supports")
                }
                Unsupported::Inexpressible(error) => write!(f, "{api}: {error}"),
            },
            ClientFault::Malformed { api, error } => write!(f, "malformed response to {api}: {error}"),
            ClientFault::Refused { error: ErrorCode::None, message: Some(message) } => f.write_str(message),
            ClientFault::Refused { error, message: Some(message) } => {
                write!(f, "{}: {message}", error.name())
            }
            ClientFault::Refused { error, message: None } => f.write_str(error.name()),
            ClientFault::UnknownNode { node_id } => write!(f, "the cluster has no node {node_id}"),
        }
    }
}

impl std::error::Error for ClientFault {
    fn source(&self) -> Option<&(dyn std::error::Error + 'static)> {
        match self {
            ClientFault::Unresolvable { source, .. } | ClientFault::Unreachable { source, .. } => {
                Some(&**source)
            }
            _ => None,
        }
    }
}
