//! Why TLS cannot be set up with certain options.

use std::fmt;

use klamm_config::tls::StoreSource;

use crate::stores::fault::StoreFault;

/// `Display` is one line that names the setting and the cause, and no secret.
#[derive(Debug)]
pub enum TlsSetupFault {
    Store {
        /// `ssl.keystore` or `ssl.truststore`.
        store: &'static str,
        /// The setting, with the path if it names a file.
        setting: String,
        fault: StoreFault,
    },
    /// A setting is missing or invalid, or a change is not allowed.
    Setting(String),
}

impl TlsSetupFault {
    /// `store` is the prefix of the settings, `text` the rest of the name of the one with PEM text.
    pub(super) fn of_store(
        store: &'static str,
        text: &str,
        source: &StoreSource,
        fault: StoreFault,
    ) -> TlsSetupFault {
        let setting = match source.path() {
            Some(path) => format!("{store}.location={}", path.display()),
            None => format!("{store}.{text}"),
        };
        TlsSetupFault::Store { store, setting, fault }
    }
}

impl fmt::Display for TlsSetupFault {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            TlsSetupFault::Store {
                store,
                setting,
                fault: fault @ (StoreFault::WrongPassword | StoreFault::NoPassword),
            } => {
                write!(f, "{setting} {fault} ({store}.password)")
            }
            TlsSetupFault::Store {
                store,
                setting,
                fault: fault @ (StoreFault::IsPem | StoreFault::IsBinary),
            } => {
                write!(f, "{setting} {fault} ({store}.type)")
            }
            TlsSetupFault::Store { setting, fault, .. } => write!(f, "{setting} {fault}"),
            TlsSetupFault::Setting(message) => f.write_str(message),
        }
    }
}

impl std::error::Error for TlsSetupFault {}

impl From<rustls::Error> for TlsSetupFault {
    fn from(error: rustls::Error) -> TlsSetupFault {
        TlsSetupFault::Setting(format!("TLS cannot be set up: {error}"))
    }
}
