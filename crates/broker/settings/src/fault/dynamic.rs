//! Changes of settings that a running broker refuses. Kafka: `DynamicBrokerConfig`.

use super::remote::RetentionFault;
use std::fmt;

/// Why a change of dynamic settings is refused. `names` are printed as Java prints a set.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum DynamicFault {
    #[error("Cannot update these configs dynamically: {names}")]
    ReadOnly { names: String },
    /// Settings of a key store, which can only be set per listener.
    #[error(
        "These security configs can be dynamically updated only per-listener using the listener prefix: \
         {names}"
    )]
    WithoutListener { names: String },
    /// Settings of one broker, set for all brokers.
    #[error("Cannot update these configs at default cluster level, broker id must be specified: {names}")]
    OfOneBroker { names: String },
    /// A component of the running broker refuses the change.
    // Kafka hands its inner exception to the constructor that takes a name and a value.
    #[error(
        "Invalid value org.apache.kafka.common.config.ConfigException: {0} for configuration Invalid \
         dynamic configuration"
    )]
    Reconfiguration(Reconfiguration),
}

/// Why a component of the broker refuses its new settings: `now` is the current value, `then` the new one.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Reconfiguration {
    FewerThreads {
        name: &'static str,
        then: i32,
        now: i32,
    },
    MoreThreads {
        name: &'static str,
        then: i32,
        now: i32,
    },
    NoCleanerThread,
    FewerCleanerThreads {
        now: i32,
    },
    MoreCleanerThreads {
        now: i32,
    },
    NoConnection {
        name: &'static str,
        value: i32,
    },
    Reporters {
        changed: String,
    },
    /// Another protocol for an open listener.
    Protocol {
        listener: String,
    },
    Retention(RetentionFault),
}

impl fmt::Display for Reconfiguration {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        const THREADS: &str = "Dynamic thread count update validation failed for";
        match self {
            Reconfiguration::FewerThreads { name, then, now } => {
                write!(f, "{THREADS} {name}={then}, value should be at least half the current value {now}")
            }
            Reconfiguration::MoreThreads { name, then, now } => write!(
                f,
                "{THREADS} {name}={then}, value should not be greater than double the current value {now}"
            ),
            Reconfiguration::NoCleanerThread => f.write_str("Log cleaner threads should be at least 1"),
            Reconfiguration::FewerCleanerThreads { now } => {
                write!(f, "Log cleaner threads cannot be reduced to less than half the current value {now}")
            }
            Reconfiguration::MoreCleanerThreads { now } => write!(
                f,
                "Log cleaner threads cannot be increased to more than double the current value {now}"
            ),
            Reconfiguration::NoConnection { name, value } => write!(f, "Invalid {name} {value}"),
            Reconfiguration::Reporters { changed } => write!(
                f,
                "Validation of dynamic config update of {changed} failed with class class \
                 kafka.server.DynamicMetricsReporters"
            ),
            Reconfiguration::Protocol { listener } => write!(
                f,
                "Security protocol cannot be updated for existing listener ListenerName({listener})"
            ),
            Reconfiguration::Retention(fault) => fault.fmt(f),
        }
    }
}
