//! A setting of encryption, authentication or authorization that cannot be honoured.

use std::fmt;

/// The message names the setting and the cause, and never contains a secret.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SecurityFault {
    pub message: String,
    /// The remedy: a sentence without its full stop.
    pub advice: Option<&'static str>,
}

impl SecurityFault {
    pub fn new(message: impl Into<String>) -> SecurityFault {
        SecurityFault { message: message.into(), advice: None }
    }

    pub fn with_advice(self, advice: &'static str) -> SecurityFault {
        SecurityFault { advice: Some(advice), ..self }
    }

    /// The same fault, in the settings of one listener.
    pub fn of_listener(self, listener: &str) -> SecurityFault {
        SecurityFault { message: format!("listener {listener}: {}", self.message), ..self }
    }
}

impl fmt::Display for SecurityFault {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.message)
    }
}
