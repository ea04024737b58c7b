//! Security settings that cannot be used.

use std::fmt;

use klamm_config::ConfigFault;

/// Why the security settings of a client cannot be used. `Display` names the setting and the cause.
#[derive(Clone, Debug, PartialEq, thiserror::Error)]
#[non_exhaustive]
pub enum SecurityFault {
    /// An invalid value.
    #[error("{0}")]
    Config(ConfigFault),
    /// A key store or trust store cannot be read, or a TLS setting is not supported.
    #[error("{0}")]
    Tls(String),
    /// The JAAS entry is missing or invalid, or the mechanism or the source of its tokens cannot be used.
    #[error("{0}")]
    Sasl(String),
}

impl SecurityFault {
    pub(crate) fn sasl(cause: impl fmt::Display) -> SecurityFault {
        SecurityFault::Sasl(cause.to_string())
    }

    pub(crate) fn tls(cause: impl fmt::Display) -> SecurityFault {
        SecurityFault::Tls(cause.to_string())
    }
}

impl From<ConfigFault> for SecurityFault {
    fn from(fault: ConfigFault) -> SecurityFault {
        SecurityFault::Config(fault)
    }
}
