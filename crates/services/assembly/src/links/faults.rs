//! The faults of the client as those of a source. The node adds the address to their causes.

use std::{fmt, io};

use klamm_client_core::ClientFault;
use klamm_client_core::registry::{Cause, RegistryFault};
use klamm_node::SourceFault;

pub fn of_properties(fault: impl fmt::Display) -> SourceFault {
    SourceFault::Properties { cause: format!("the link's client properties cannot be used: {fault}") }
}

/// The fault names the path of a keytab, which is not the one in the user's file.
pub fn of_kerberos_properties(fault: impl fmt::Display) -> SourceFault {
    of_properties(format_args!(
        "{fault}; a link reads its keytab only from the folder klamm.links.keytab.dir of each broker"
    ))
}

pub fn no_thread(error: &io::Error) -> SourceFault {
    unreachable(format_args!("this broker cannot start a thread for the connection: {error}"))
}

/// A listener with SASL answers ApiVersions, and closes the connection at the first other request. So does a broker that
/// stops.
pub fn closed_at_first_request() -> SourceFault {
    unreachable(
        "it closed the connection at the first request; the listener may need SASL (security.protocol)",
    )
}

pub fn of_setup(fault: ClientFault) -> SourceFault {
    match of_request(fault) {
        SourceFault::Disconnected => unreachable(
            "it closed the connection during the setup; the listener may need TLS or a client certificate \
             (security.protocol, ssl.keystore.*)",
        ),
        other => other,
    }
}

pub fn of_request(fault: ClientFault) -> SourceFault {
    if let Some(refusal) = fault.authentication() {
        return SourceFault::Login { cause: format!("the login has failed: {refusal}") };
    }
    match fault {
        ClientFault::Unresolvable { source, .. } => {
            unreachable(format_args!("its name cannot be resolved: {source}"))
        }
        ClientFault::Unreachable { source, .. } => unreachable(source),
        ClientFault::Disconnected { .. } => SourceFault::Disconnected,
        ClientFault::TimedOut { .. } => SourceFault::TimedOut,
        ClientFault::UnsupportedVersion { api, .. } => SourceFault::Unsupported(api),
        ClientFault::Malformed { api, error } => SourceFault::Malformed { cause: format!("{api}: {error}") },
        ClientFault::Refused { .. } | ClientFault::UnknownNode { .. } => unreachable(fault),
    }
}

pub fn of_registry(fault: RegistryFault) -> SourceFault {
    match fault.cause {
        Cause::Settings => of_properties(fault),
        Cause::Unreachable => unreachable(fault),
        Cause::TimedOut => SourceFault::TimedOut,
        Cause::Tls => SourceFault::Login { cause: fault.to_string() },
        _ => SourceFault::Malformed { cause: fault.to_string() },
    }
}

fn unreachable(cause: impl fmt::Display) -> SourceFault {
    SourceFault::Unreachable { cause: cause.to_string() }
}
