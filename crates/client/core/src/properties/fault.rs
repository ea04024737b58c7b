//! Properties that a client refuses or warns of, in the words of Kafka's clients where they have some.

use std::fmt;

use klamm_config::ConfigFault;

use crate::security::SecurityFault;

const NEEDS_SECURITY: &str =
    "needs Security::take before the other properties are read, and Cluster::with_security";

/// Why the properties of a client are refused (Kafka: `ConfigException`, unless another class is named).
#[derive(Clone, Debug, PartialEq, thiserror::Error)]
pub enum PropertiesFault {
    /// An invalid value.
    #[error("{0}")]
    Config(ConfigFault),
    #[error("Invalid url in bootstrap.servers: {url}")]
    InvalidUrl { url: String },
    #[error("Invalid port in bootstrap.servers: {url}")]
    InvalidPort { url: String },
    /// Neither brokers nor controllers are named.
    #[error("You must set either bootstrap.servers or bootstrap.controllers")]
    NoBootstrap,
    #[error("You cannot set both bootstrap.servers and bootstrap.controllers")]
    BothBootstraps,
    #[error(
        "Invalid value {value} for configuration auto.offset.reset: Invalid value `{value}` for \
         configuration auto.offset.reset. The value must be either 'earliest', 'latest', 'none' or of the \
         format 'by_duration:<PnDTnHnMn.nS.>'."
    )]
    InvalidOffsetReset { value: String },
    #[error("delivery.timeout.ms should be equal to or larger than linger.ms + request.timeout.ms")]
    DeliveryTimeoutTooShort,
    #[error("Must set retries to non-zero when using the idempotent producer.")]
    IdempotenceNeedsRetries,
    #[error(
        "Must set acks to all in order to use the idempotent producer. Otherwise we cannot guarantee \
         idempotence."
    )]
    IdempotenceNeedsAllAcks,
    #[error(
        "To use the idempotent producer, max.in.flight.requests.per.connection must be set to at most 5. \
         Current value is {given}."
    )]
    IdempotenceInFlight { given: i64 },
    #[error("Cannot set a transactional.id without also enabling idempotence.")]
    TransactionsNeedIdempotence,
    #[error(
        "Cannot set transaction.timeout.ms when transaction.two.phase.commit.enable is set to true. \
         Transactions will not expire with two-phase commit enabled."
    )]
    TwoPhaseCommitHasNoTimeout,
    /// Kafka: `InvalidConfigurationException`
    #[error("enable.auto.commit cannot be set to true when default group id (null) is used.")]
    AutoCommitWithoutGroup,
    #[error("{names} cannot be set when group.protocol=CLASSIC")]
    NotInClassicGroups { names: String },
    #[error("{names} cannot be set when group.protocol=CONSUMER")]
    NotInConsumerGroups { names: String },
    /// Kafka: `IllegalArgumentException`
    #[error("Heartbeat must be set lower than the session timeout")]
    HeartbeatTooSlow,
    /// Kafka: `KafkaException`
    #[error("{class} ClassNotFoundException exception occurred")]
    UnknownClass { class: String },
    /// A config provider that cannot be loaded.
    #[error(
        "Invalid value {class} for configuration {name}: Could not load config provider class or one of \
         its dependencies"
    )]
    UnknownProvider { name: String, class: String },
    /// The fault of a config provider or of a share consumer's setting, in Kafka's words.
    #[error("{text}")]
    Provider { text: String },
    /// Java: `PatternSyntaxException`
    #[error("invalid regular expression: {pattern}")]
    InvalidPattern { pattern: String },
    /// A store, login or source of tokens that cannot be used (Kafka: `KafkaException`).
    #[error("{0}")]
    Security(SecurityFault),
    /// Supported by Kafka's clients, not by this one.
    #[error("{name}={value} {}", why_not(.name, .value))]
    NotServed { name: &'static str, value: String },
}

impl From<ConfigFault> for PropertiesFault {
    fn from(fault: ConfigFault) -> PropertiesFault {
        PropertiesFault::Config(fault)
    }
}

impl From<SecurityFault> for PropertiesFault {
    fn from(fault: SecurityFault) -> PropertiesFault {
        match fault {
            SecurityFault::Config(fault) => PropertiesFault::Config(fault),
            other => PropertiesFault::Security(other),
        }
    }
}

fn why_not(name: &str, value: &str) -> String {
    match name {
        "security.protocol" => NEEDS_SECURITY.to_owned(),
        "compression.type" => format!("needs the feature `{value}` of klamm-client"),
        _ => "is not supported by Klamm's client".to_owned(),
    }
}

/// What Kafka's clients log about their properties. `Display` is the line without date and logger.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum PropertiesNote {
    /// Level INFO: names that this kind of client does not know.
    Unused { names: Vec<String> },
    /// Level INFO
    IdempotenceOff { name: &'static str, value: i64 },
    /// Level WARN
    ReconnectBackoffStatic,
    /// Level WARN
    RetryBackoffStatic { backoff_ms: i64, max_ms: i64 },
    /// Level WARN
    DeliveryTimeoutRaised { to_ms: i64 },
    /// Level WARN, logged by the config provider of this class.
    Provider { class: String, text: String },
}

impl PropertiesNote {
    /// True for level WARN. The tools show level WARN, not INFO.
    pub fn is_warning(&self) -> bool {
        !matches!(self, PropertiesNote::Unused { .. } | PropertiesNote::IdempotenceOff { .. })
    }

    /// The Java class that logs it, where that is not the class of the client's properties.
    pub fn logger(&self) -> Option<&str> {
        match self {
            PropertiesNote::Provider { class, .. } => Some(class),
            _ => None,
        }
    }
}

impl fmt::Display for PropertiesNote {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            PropertiesNote::Unused { names } => {
                write!(f, "These configurations '[{}]' were supplied but are not used yet.", names.join(", "))
            }
            PropertiesNote::IdempotenceOff { name: "acks", value } => {
                write!(f, "Idempotence will be disabled because acks is set to {value}, not set to 'all'.")
            }
            PropertiesNote::IdempotenceOff { name, value } => {
                write!(f, "Idempotence will be disabled because {name} is set to {value}.")
            }
            PropertiesNote::ReconnectBackoffStatic => f.write_str(
                "Disabling exponential reconnect backoff because reconnect.backoff.ms is set, but \
                 reconnect.backoff.max.ms is not.",
            ),
            PropertiesNote::RetryBackoffStatic { backoff_ms, max_ms } => write!(
                f,
                "Configuration 'retry.backoff.ms' with value '{backoff_ms}' is greater than configuration \
                 'retry.backoff.max.ms' with value '{max_ms}'. A static backoff with value '{max_ms}' will be \
                 applied."
            ),
            PropertiesNote::Provider { text, .. } => f.write_str(text),
            PropertiesNote::DeliveryTimeoutRaised { to_ms } => write!(
                f,
                "delivery.timeout.ms should be equal to or larger than linger.ms + request.timeout.ms. Setting \
                 it to {to_ms}."
            ),
        }
    }
}
