//! A setting of encryption, authentication or authorization that cannot be honoured.

/// The message names the setting and the cause, and never contains a secret.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{message}")]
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
