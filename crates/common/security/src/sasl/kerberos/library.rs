//! The interface of a Kerberos library, and the messages of a build without one.

use std::fmt;
use std::sync::Arc;

use klamm_base::text::Quoted;

use super::login::KerberosLogin;
use super::rules::NameRules;
use crate::sasl::client::{ClientExchange, ClientFault};
use crate::sasl::fault::SetupFault;
use crate::sasl::mechanism::Mechanism;
use crate::sasl::server::Acceptor;

const WITHOUT_KERBEROS: &str = "PLAIN, SCRAM-SHA-256, SCRAM-SHA-512 or OAUTHBEARER";

pub trait Kerberos {
    /// The server side.
    ///
    /// # Errors
    /// The keytab has no key for the principal.
    fn acceptor(&self, login: KerberosLogin, rules: NameRules) -> Result<Arc<dyn Acceptor>, SetupFault>;

    /// The client side.
    ///
    /// # Errors
    /// The login lacks something, or a file cannot be read.
    fn initiator(&self, login: KerberosLogin) -> Result<Arc<dyn Initiator>, SetupFault>;
}

/// The credentials of a client.
pub trait Initiator: fmt::Debug + Send + Sync {
    /// Begins an authentication to the service on `host`.
    ///
    /// # Errors
    /// The client has no ticket, and cannot get one.
    fn begin(&self, host: &str) -> Result<Box<dyn ClientExchange>, ClientFault>;
}

/// The mechanism that `setting` names.
pub fn available(name: &str, setting: &str, library: Option<&dyn Kerberos>) -> Result<Mechanism, SetupFault> {
    match Mechanism::from_name(name) {
        Some(Mechanism::Gssapi) if library.is_none() => Err(not_built(setting)),
        Some(mechanism) => Ok(mechanism),
        None => {
            let kerberos = if library.is_some() { "GSSAPI, " } else { "" };
            let remedy = format!("use {kerberos}{WITHOUT_KERBEROS}, in capital letters");
            Err(SetupFault::new(setting, format!("the mechanism {} is not supported", Quoted(name)), remedy))
        }
    }
}

pub fn not_built(setting: &str) -> SetupFault {
    SetupFault::new(
        setting,
        "this build has no support for GSSAPI (Kerberos), which is the default",
        format!(
            "set it to {WITHOUT_KERBEROS}, or build Klamm with `cargo build --release --features gssapi`"
        ),
    )
}
