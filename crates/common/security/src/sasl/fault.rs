//! Why settings of SASL cannot be used.

use klamm_config::ConfigFault;

/// Settings that cannot be honoured. It contains no secret.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{setting}: {cause}; {remedy}")]
pub struct SetupFault {
    /// The name of a setting, or the path of a file.
    pub setting: String,
    pub cause: String,
    pub remedy: String,
}

impl SetupFault {
    pub fn new(
        setting: impl Into<String>,
        cause: impl Into<String>,
        remedy: impl Into<String>,
    ) -> SetupFault {
        SetupFault { setting: setting.into(), cause: cause.into(), remedy: remedy.into() }
    }
}

impl From<ConfigFault> for SetupFault {
    fn from(fault: ConfigFault) -> SetupFault {
        SetupFault::new("SASL", fault.to_string(), fault.advice().unwrap_or("correct the value"))
    }
}
