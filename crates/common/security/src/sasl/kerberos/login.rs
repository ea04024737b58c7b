//! The options of `Krb5LoginModule`. Kafka: `KerberosLogin`.

use std::path::PathBuf;

use klamm_config::sasl::LoginSettings;

use crate::sasl::fault::SetupFault;
use crate::sasl::jaas::{Context, Module};

/// Where the keys or tickets of a principal are.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct KerberosLogin {
    /// The setting or section with the entry, for messages.
    pub source: String,
    /// `None` for the principal of the ticket cache.
    pub principal: Option<String>,
    /// `useKeyTab`
    pub uses_keytab: bool,
    /// `None` for the default of the library.
    pub keytab: Option<PathBuf>,
    /// `useTicketCache`
    pub uses_ticket_cache: bool,
    /// `None` for the default of the library.
    pub ticket_cache: Option<String>,
    /// The first part of the brokers' principals.
    pub service: Option<String>,
}

impl KerberosLogin {
    pub(in crate::sasl) fn new(
        settings: &LoginSettings,
        context: &Context,
    ) -> Result<KerberosLogin, SetupFault> {
        let entry = context.require(Module::Kerberos)?;
        let text = |name| entry.option(name).map(str::to_owned);
        let flag = |name| entry.option(name).is_some_and(|value| value.eq_ignore_ascii_case("true"));
        let service = match (text("serviceName"), settings.kerberos_service.clone()) {
            (Some(one), Some(other)) if one != other => {
                let cause = format!("serviceName is {one}, but sasl.kerberos.service.name is {other}");
                return Err(context.fault(cause, "remove one of them"));
            }
            (one, other) => one.or(other),
        };
        let uses_keytab = flag("useKeyTab");
        let uses_ticket_cache = flag("useTicketCache");
        if !uses_keytab && !uses_ticket_cache {
            let remedy = "add useKeyTab=true with keyTab and principal, or useTicketCache=true";
            return Err(context.fault("the entry names no credentials", remedy));
        }
        let keytab = entry.option("keyTab").map(|path| {
            PathBuf::from(path.strip_prefix("file://").or(path.strip_prefix("file:")).unwrap_or(path))
        });
        let principal = text("principal");
        let ticket_cache = text("ticketCache");
        let source = context.source().to_owned();
        Ok(KerberosLogin { source, principal, uses_keytab, keytab, uses_ticket_cache, ticket_cache, service })
    }
}
