//! Why an operation has failed, in words for people.

use std::fmt;

use klamm_client_core::producer::ProduceFault;
use klamm_client_core::registry::{Cause, RegistryFault};
use klamm_client_core::{ClientFault, ErrorCode};
use schemars::JsonSchema;
use serde::Serialize;

pub type Result<T> = std::result::Result<T, Fault>;

/// An error.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, JsonSchema, thiserror::Error)]
#[error("{message}")]
pub struct Fault {
    pub kind: FaultKind,
    /// The cause.
    pub message: String,
    /// What the user can do about it.
    pub remedy: Option<String>,
    /// Kafka's name of the error, if the cluster has sent one.
    pub code: Option<&'static str>,
    /// What does not exist, for [`suggest`](crate::similar::suggest).
    #[serde(skip)]
    pub absent: Option<Box<Absent>>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Absent {
    Topic(String),
    Group(String),
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum FaultKind {
    /// The request is wrong.
    Invalid,
    /// The user is not logged in, or the credentials are wrong.
    Unauthenticated,
    /// The user lacks a permission, or the console is read-only.
    Forbidden,
    NotFound,
    /// The present state does not allow the change.
    Conflict,
    /// The cluster does not have the feature, or it is turned off.
    Unsupported,
    /// A later attempt may succeed.
    Unavailable,
}

impl Fault {
    pub fn new(kind: FaultKind, message: impl fmt::Display) -> Fault {
        Fault { kind, message: message.to_string(), remedy: None, code: None, absent: None }
    }

    pub fn invalid(message: impl fmt::Display) -> Fault {
        Fault::new(FaultKind::Invalid, message)
    }

    pub fn not_found(message: impl fmt::Display) -> Fault {
        Fault::new(FaultKind::NotFound, message)
    }

    pub fn absent(absent: Absent) -> Fault {
        let (Absent::Topic(name) | Absent::Group(name)) = &absent;
        let kind = if matches!(absent, Absent::Topic(_)) { "topic" } else { "group" };
        let fault = Fault::not_found(format!("{kind} {name} does not exist"));
        Fault {
            absent: Some(Box::new(absent)),
            ..fault.with_remedy(format!("`klamm {kind} list` shows the {kind}s."))
        }
    }

    #[must_use]
    pub fn with_remedy(self, remedy: impl fmt::Display) -> Fault {
        Fault { remedy: Some(remedy.to_string()), ..self }
    }

    /// Begins the message with what has failed, such as `cannot delete topic orders`.
    #[must_use]
    pub fn context(self, failure: impl fmt::Display) -> Fault {
        Fault { message: format!("{failure}: {}", self.message), ..self }
    }
}

impl From<ProduceFault> for Fault {
    fn from(fault: ProduceFault) -> Fault {
        match fault {
            ProduceFault::Client(fault) if fault.error_code() == Some(ErrorCode::MessageTooLarge) => {
                Fault::from(fault).with_remedy("Raise max.message.bytes of the topic.")
            }
            ProduceFault::Client(fault) => fault.into(),
            ProduceFault::TooLarge { size, max } | ProduceFault::LargerThanMemory { size, max } => {
                Fault::invalid(format!("the record has {size} bytes, and the maximum is {max}"))
            }
            ProduceFault::Expired { partition, age, .. } => {
                let message = format!("{partition} has not confirmed the record within {} s", age.as_secs());
                Fault::new(FaultKind::Unavailable, message).with_remedy(
                    "Check its leader and in-sync replicas. The record may be stored nevertheless.",
                )
            }
            fault => Fault::new(FaultKind::Unavailable, fault),
        }
    }
}

impl From<ClientFault> for Fault {
    fn from(fault: ClientFault) -> Fault {
        let ClientFault::Refused { error, message } = &fault else {
            let kind = match fault {
                _ if fault.authentication().is_some() => FaultKind::Unauthenticated,
                ClientFault::UnsupportedVersion { .. } => FaultKind::Unsupported,
                _ => FaultKind::Unavailable,
            };
            return Fault::new(kind, fault);
        };
        let in_words = || error.name().replace('_', " ").to_lowercase();
        let message = message.clone().filter(|text| !text.is_empty()).unwrap_or_else(in_words);
        Fault { code: fault.error_code().map(ErrorCode::name), ..Fault::new(kind_of(*error), message) }
    }
}

impl From<RegistryFault> for Fault {
    fn from(fault: RegistryFault) -> Fault {
        let kind = match fault.cause {
            // Not `Unauthenticated`, which would end a login that the cluster accepts.
            Cause::Status(401 | 403) => FaultKind::Forbidden,
            Cause::Status(404) => FaultKind::NotFound,
            Cause::Status(409) => FaultKind::Conflict,
            Cause::Status(400 | 413 | 422) | Cause::Settings | Cause::Schema | Cause::Data => {
                FaultKind::Invalid
            }
            _ => FaultKind::Unavailable,
        };
        Fault::new(kind, fault)
    }
}

fn kind_of(error: ErrorCode) -> FaultKind {
    use ErrorCode::*;
    match error {
        SaslAuthenticationFailed => FaultKind::Unauthenticated,
        TopicAuthorizationFailed
        | GroupAuthorizationFailed
        | ClusterAuthorizationFailed
        | TransactionalIdAuthorizationFailed
        | DelegationTokenAuthorizationFailed => FaultKind::Forbidden,
        UnknownTopicOrPartition
        | UnknownTopicId
        | GroupIdNotFound
        | TransactionalIdNotFound
        | ResourceNotFound
        | LogDirNotFound
        | BrokerIdNotRegistered => FaultKind::NotFound,
        TopicAlreadyExists
        | NonEmptyGroup
        | GroupSubscribedToTopic
        | UnknownMemberId
        | RebalanceInProgress
        | ReassignmentInProgress
        | NoReassignmentInProgress
        | ElectionNotNeeded
        | InvalidTxnState => FaultKind::Conflict,
        SecurityDisabled | TopicDeletionDisabled | UnsupportedVersion => FaultKind::Unsupported,
        UnknownServerError | BrokerNotAvailable => FaultKind::Unavailable,
        _ if klamm_client_core::fault::is_retriable(error) => FaultKind::Unavailable,
        _ => FaultKind::Invalid,
    }
}
