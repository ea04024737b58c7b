//! Log lines about failures of background functions.

use std::fmt;

use super::line::Severity;

#[derive(Clone, Debug)]
pub enum HealthEvent {
    Failing { function: &'static str, severity: Severity, cause: String, remedy: String },
    Ended { function: &'static str, subject: String },
}

impl HealthEvent {
    pub fn severity(&self) -> Severity {
        match self {
            HealthEvent::Failing { severity, .. } => *severity,
            HealthEvent::Ended { .. } => Severity::Info,
        }
    }

    pub fn logger(&self) -> &'static str {
        "klamm.health"
    }
}

impl fmt::Display for HealthEvent {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            HealthEvent::Failing { function, cause, remedy, .. } => {
                write!(f, "{function}: {}. {remedy}", cause.trim_end_matches('.'))
            }
            HealthEvent::Ended { function, subject } => {
                write!(f, "{function}: the problem with {subject} has ended")
            }
        }
    }
}
