//! Why a value is refused, with Kafka's messages.

mod quorum;
mod security;

use crate::definition::Kind;
use std::fmt;

pub use quorum::QuorumFault;
pub use security::SecurityFault;

/// A rejected value. `Display` is one line and Kafka's message where Kafka has one.
#[derive(Clone, Debug, PartialEq)]
pub enum ConfigFault {
    /// A property without default was not set.
    Missing {
        name: &'static str,
    },
    /// The value does not parse or lies outside the bounds.
    Invalid {
        name: &'static str,
        value: String,
        expected: Expected,
    },
    /// A list that must have elements has none.
    ListEmpty {
        name: &'static str,
        allowed: &'static [&'static str],
    },
    /// `a,,b`.
    ListElementEmpty {
        name: &'static str,
    },
    Quorum(QuorumFault),
    Security(SecurityFault),
}

/// What an invalid value was expected to be.
#[derive(Clone, Copy, Debug, PartialEq)]
pub enum Expected {
    Boolean,
    Number(Kind),
    AtLeast(f64),
    AtMost(f64),
    GzipLevel,
    OneOf(&'static [&'static str]),
    OneOfIgnoringCase(&'static [&'static str]),
    NonEmpty,
    ThrottledReplicas(&'static str),
    OffsetReset,
    /// A class that can be loaded. Klamm loads no Java classes.
    Class,
}

impl fmt::Display for ConfigFault {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            ConfigFault::Missing { name } => {
                write!(f, "Missing required configuration \"{name}\" which has no default value.")
            }
            ConfigFault::Invalid { name, value, expected } => {
                write!(f, "Invalid value {value} for configuration {name}: ")?;
                write_expected(f, expected, value, name)
            }
            ConfigFault::ListEmpty { name, allowed } => {
                write!(f, "Configuration '{name}' must not be empty. Valid values include: ")?;
                match allowed {
                    [] => f.write_str("any non-empty value"),
                    _ => write!(f, "[{}]", allowed.join(", ")),
                }
            }
            ConfigFault::ListElementEmpty { name } => {
                write!(f, "Configuration '{name}' values must not be empty.")
            }
            ConfigFault::Quorum(fault) => fault.fmt(f),
            ConfigFault::Security(fault) => fault.fmt(f),
        }
    }
}

fn write_expected(f: &mut fmt::Formatter<'_>, expected: &Expected, value: &str, name: &str) -> fmt::Result {
    match expected {
        Expected::Boolean => f.write_str("Expected value to be either true or false"),
        Expected::Number(kind) => write!(f, "Not a number of type {}", kind.java_name()),
        Expected::AtLeast(min) => write!(f, "Value must be at least {min}"),
        Expected::AtMost(max) => write!(f, "Value must be no more than {max}"),
        Expected::GzipLevel => f.write_str("Value must be between 1 and 9 or equal to -1"),
        Expected::OneOf(allowed) => write!(f, "String must be one of: {}", allowed.join(", ")),
        Expected::OneOfIgnoringCase(allowed) => {
            write!(f, "String must be one of (case insensitive): {}", allowed.join(", "))
        }
        Expected::NonEmpty => f.write_str("String must be non-empty"),
        Expected::ThrottledReplicas(name) => write!(
            f,
            "{name} must be the literal '*' or a list of replicas in the following format: \
             [partitionId]:[brokerId],[partitionId]:[brokerId],..."
        ),
        Expected::Class => write!(f, "Class {value} could not be found."),
        Expected::OffsetReset => write!(
            f,
            "Invalid value `{value}` for configuration {name}. The value must be either 'earliest', \
             'latest' or of the format 'by_duration:<PnDTnHnMn.nS>'."
        ),
    }
}

impl ConfigFault {
    /// What to do about it, where the message does not say what is valid.
    pub fn advice(&self) -> Option<&'static str> {
        match self {
            ConfigFault::Security(fault) => fault.advice,
            ConfigFault::ListElementEmpty { .. } => Some("remove the extra comma"),
            ConfigFault::Invalid { value, .. } if value.starts_with(['"', '\'']) => {
                Some("values in a properties file have no quotation marks: remove them")
            }
            _ => None,
        }
    }
}

impl std::error::Error for ConfigFault {}

impl From<QuorumFault> for ConfigFault {
    fn from(fault: QuorumFault) -> ConfigFault {
        ConfigFault::Quorum(fault)
    }
}

impl From<SecurityFault> for ConfigFault {
    fn from(fault: SecurityFault) -> ConfigFault {
        ConfigFault::Security(fault)
    }
}
