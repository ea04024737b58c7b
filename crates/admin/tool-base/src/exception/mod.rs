//! Exceptions of Kafka's tools, for the places where they print them: a Java class name and a message.

mod table;

use std::borrow::Cow;
use std::fmt;

use klamm_base::{ErrorCode, TopicPartition};
use klamm_client_core::fault::Unsupported;
use klamm_client_core::{AuthenticationFault, ClientFault};

/// Java's exception for an invalid argument.
pub const ILLEGAL_ARGUMENT: &str = "java.lang.IllegalArgumentException";
/// Kafka's exception without a code.
pub const KAFKA: &str = "org.apache.kafka.common.KafkaException";
/// Kafka's exception for an invalid setting.
pub const CONFIG: &str = "org.apache.kafka.common.config.ConfigException";
/// Kafka's exception after a timeout.
pub const TIMEOUT: &str = "org.apache.kafka.common.errors.TimeoutException";

/// A Java exception as Java prints it: `class: message`, or `class` alone, and a line with its cause, if there is one.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Exception {
    pub class: Cow<'static, str>,
    pub message: Option<String>,
    /// `class: message` of another one.
    pub cause: Option<String>,
    /// The exception because of which a future throws this one.
    pub wrapped: Option<Box<Exception>>,
}

impl Exception {
    pub fn new(class: &'static str, message: impl Into<String>) -> Exception {
        Exception { class: Cow::Borrowed(class), message: Some(message.into()), cause: None, wrapped: None }
    }

    pub fn illegal_argument(message: impl Into<String>) -> Exception {
        Exception::new(ILLEGAL_ARGUMENT, message)
    }

    /// The exception of an error code, with the message of the response if there is one (Kafka: `ApiError.exception`).
    pub fn of_code(error: ErrorCode, message: Option<String>) -> Exception {
        let message = message.unwrap_or_else(|| default_message(error).to_owned());
        Exception::new(class(error), message)
    }

    /// The exception of a response's code; `None` for no error.
    pub fn of_response(code: i16, message: Option<String>) -> Option<Exception> {
        match ErrorCode::from_code(code) {
            ErrorCode::None => None,
            error => Some(Exception::of_code(error, message)),
        }
    }

    /// What Kafka's admin client would have thrown from the call that it names `call`, such as `createTopics`.
    pub fn of_fault(fault: ClientFault, call: &str) -> Exception {
        if let Some(fault) = fault.authentication() {
            return Exception::of_authentication(fault);
        }
        let is_missing_offset = fault.is_missing_offset();
        match fault {
            ClientFault::Refused { message: Some(message), .. } if is_missing_offset => {
                Exception::new("org.apache.kafka.clients.consumer.NoOffsetForPartitionException", message)
            }
            ClientFault::Refused { error, message } => Exception::of_code(error, message),
            ClientFault::UnsupportedVersion { api, why } => {
                let reason = match why {
                    Unsupported::NotServed => format!("The node does not support {}", constant(api.name())),
                    Unsupported::NoCommonVersion => {
                        format!(
                            "The node supports no version of {} that this tool supports",
                            constant(api.name())
                        )
                    }
                    Unsupported::Inexpressible(error) => error.to_string(),
                };
                Exception::of_code(ErrorCode::UnsupportedVersion, Some(reason))
            }
            ClientFault::Disconnected { .. } => {
                let cause =
                    format!("{fault}. If its listener requires SASL, set security.protocol and sasl.*");
                Exception::new(TIMEOUT, format!("Timed out waiting to send the call. Call: {call}"))
                    .caused_by("org.apache.kafka.common.errors.DisconnectException", cause)
            }
            ClientFault::TimedOut { .. } => {
                Exception::new(TIMEOUT, format!("Timed out waiting to send the call. Call: {call}"))
            }
            ClientFault::Unresolvable { .. }
            | ClientFault::Unreachable { .. }
            | ClientFault::UnknownNode { .. } => {
                Exception::new(TIMEOUT, format!("Timed out waiting for a node assignment. Call: {call}"))
            }
            ClientFault::Malformed { .. } => Exception::new(KAFKA, fault.to_string()),
        }
    }

    /// Kafka's message for TLS names no cause; here it follows on its own line.
    fn of_authentication(fault: &AuthenticationFault) -> Exception {
        match fault {
            AuthenticationFault::Sasl { error, cause } => Exception::of_code(*error, Some(cause.clone())),
            AuthenticationFault::Tls { cause } => Exception::new(
                "org.apache.kafka.common.errors.SslAuthenticationException",
                "SSL handshake failed",
            )
            .caused_by("javax.net.ssl.SSLHandshakeException", cause),
            _ => Exception::of_code(ErrorCode::SaslAuthenticationFailed, Some(fault.to_string())),
        }
    }

    /// Like [`Exception::of_fault`], for one of the partitions of a call. Errors of its topic come from the request for
    /// its leader (Kafka: `PartitionLeaderStrategy`).
    pub fn of_partition_fault(fault: ClientFault, call: &str, partition: &TopicPartition) -> Exception {
        let error = fault.error_code().unwrap_or(ErrorCode::None);
        let why = match error {
            ErrorCode::InvalidTopicException => format!("invalid topic `{}`", partition.topic),
            ErrorCode::TopicAuthorizationFailed => "topic authorization failure".to_owned(),
            _ => return Exception::of_fault(fault, call),
        };
        Exception::of_code(
            error,
            Some(format!("Failed to fetch metadata for partition {partition} due to {why}")),
        )
    }

    /// The same, thrown because of another one.
    pub fn caused_by(self, class: &str, message: impl fmt::Display) -> Exception {
        Exception { cause: Some(format!("{class}: {message}")), ..self }
    }

    /// The message as Java prints `Throwable.getMessage`; it may be empty.
    pub fn message(&self) -> &str {
        self.message.as_deref().unwrap_or("null")
    }

    /// The exception that a future throws because of this one.
    pub fn in_future(&self) -> Exception {
        let thrown = Exception::new("java.util.concurrent.ExecutionException", self.to_string());
        Exception { wrapped: Some(Box::new(self.clone())), ..thrown }
    }

    /// Whether a future throws this exception because of that error code.
    pub fn wraps(&self, error: ErrorCode) -> bool {
        self.wrapped.as_ref().is_some_and(|wrapped| wrapped.class == class(error))
    }
}

impl fmt::Display for Exception {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.message {
            Some(message) => write!(f, "{}: {message}", self.class)?,
            None => f.write_str(&self.class)?,
        }
        match &self.cause {
            Some(cause) => write!(f, "\nCaused by: {cause}"),
            None => Ok(()),
        }
    }
}

/// `DESCRIBE_CLIENT_QUOTAS` of `DescribeClientQuotas`: an API as Java names it.
fn constant(name: &str) -> String {
    let mut constant = String::new();
    for letter in name.chars() {
        if letter.is_ascii_uppercase() && !constant.is_empty() {
            constant.push('_');
        }
        constant.push(letter.to_ascii_uppercase());
    }
    constant
}

/// `org.apache.kafka.common.errors.NotLeaderOrFollowerException`.
pub fn class(error: ErrorCode) -> &'static str {
    row(error).1
}

/// The message of a Java client for an error code without one (Kafka: `Errors.message`).
pub fn default_message(error: ErrorCode) -> &'static str {
    row(error).2
}

/// Errors that are not in the table have its first row.
fn row(error: ErrorCode) -> &'static (ErrorCode, &'static str, &'static str) {
    table::ROWS.iter().find(|row| row.0 == error).unwrap_or(&table::ROWS[0])
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_error_has_a_class_and_a_message() {
        let named: Vec<ErrorCode> = table::ROWS.iter().map(|row| row.0).collect();
        let all: Vec<ErrorCode> = ErrorCode::ALL.iter().copied().filter(|error| !error.is_none()).collect();
        assert_eq!(named, all);
        assert!(table::ROWS.iter().all(|row| row.1.rsplit('.').count() >= 5 && row.2.ends_with('.')));
    }

    #[test]
    fn exceptions_print_themselves_as_java_does() {
        let refused = Exception::of_code(ErrorCode::GroupIdNotFound, Some("Group g not found.".to_owned()));
        let text = "org.apache.kafka.common.errors.GroupIdNotFoundException: Group g not found.";
        assert_eq!(refused.to_string(), text);
        assert_eq!(
            refused.in_future().to_string(),
            format!("java.util.concurrent.ExecutionException: {text}")
        );
        let fault = ClientFault::Refused { error: ErrorCode::InvalidTopicException, message: None };
        let of_partition =
            Exception::of_partition_fault(fault, "listOffsets", &TopicPartition::new("a b", 0));
        let text = "Failed to fetch metadata for partition a b-0 due to invalid topic `a b`";
        assert_eq!(of_partition.message(), text);
        let message = Some("Undefined offset".to_owned());
        let missing = Exception::of_fault(ClientFault::Refused { error: ErrorCode::None, message }, "poll");
        let text = "org.apache.kafka.clients.consumer.NoOffsetForPartitionException: Undefined offset";
        assert_eq!(missing.to_string(), text);
        let silent = Exception::of_response(68, None).expect("an error");
        assert_eq!(
            silent.to_string(),
            "org.apache.kafka.common.errors.GroupNotEmptyException: The group is not empty."
        );
        assert_eq!(Exception::of_response(0, None), None);
        let api = klamm_wire::ApiKey::DescribeClientQuotas;
        let fault = ClientFault::UnsupportedVersion { api, why: Unsupported::NotServed };
        assert_eq!(
            Exception::of_fault(fault, "describeClientQuotas").to_string(),
            "org.apache.kafka.common.errors.UnsupportedVersionException: The node does not support \
             DESCRIBE_CLIENT_QUOTAS"
        );
    }
}
