//! Exceptions of joptsimple, with their messages.

use klamm_java::java_list;

/// Why a command line was not understood.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum JoptFault {
    #[error("{0} is not a recognized option")]
    Unrecognized(String),
    #[error("Option {0} requires an argument")]
    MissingValue(&'static str),
    /// One value was asked for.
    #[error("Found multiple arguments for option {0}, but you asked for only one")]
    Multiple(&'static str),
    #[error("Cannot parse argument '{value}' of option {option}")]
    Unreadable { option: &'static str, value: String },
    #[error("Missing required option(s) {}", java_list(.0))]
    MissingRequired(Vec<&'static str>),
    /// Options that need others.
    #[error("Option(s) {} are unavailable given other options on the command line", java_list(.0))]
    Unavailable(Vec<&'static str>),
}

impl JoptFault {
    /// The class of the exception.
    pub fn class(&self) -> &'static str {
        match self {
            JoptFault::Unrecognized(_) => "joptsimple.UnrecognizedOptionException",
            JoptFault::MissingValue(_) => "joptsimple.OptionMissingRequiredArgumentException",
            JoptFault::Multiple(_) => "joptsimple.MultipleArgumentsForOptionException",
            JoptFault::Unreadable { .. } => "joptsimple.OptionArgumentConversionException",
            JoptFault::MissingRequired(_) => "joptsimple.MissingRequiredOptionsException",
            JoptFault::Unavailable(_) => "joptsimple.UnavailableOptionException",
        }
    }
}
