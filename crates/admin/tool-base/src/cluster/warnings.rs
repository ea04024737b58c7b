//! What Java's clients log about settings and connections.

use std::collections::BTreeSet;
use std::io::{self, Write};
use std::sync::Mutex;

use klamm_client_core::properties::PropertiesNote;
use klamm_client_core::share::Acknowledged;
use klamm_client_core::{Address, ClientFault, Cluster, ClusterOptions, OnUnreachable};

use crate::Environment;
use crate::command_line::log;

/// The class that logs about connections.
pub const NETWORK_CLIENT: &str = "org.apache.kafka.clients.NetworkClient";

/// Logs the notes that Kafka's tools show: warnings.
pub fn log_notes(notes: &[PropertiesNote], class: &str, env: &mut Environment<'_>) -> io::Result<()> {
    let mut warnings = notes.iter().filter(|note| note.is_warning());
    warnings.try_for_each(|note| log::warn(env, note.logger().unwrap_or(class), note))
}

/// Logs the acknowledgements of a share consumer that have failed.
pub fn log_failed_acknowledgements(
    results: &[Acknowledged],
    class: &str,
    err: &mut dyn io::Write,
) -> io::Result<()> {
    for acknowledged in results {
        if let Err(fault) = &acknowledged.result {
            log::warn_to(err, class, format_args!("Cannot acknowledge {acknowledged}: {fault}"))?;
        }
    }
    Ok(())
}

/// Has `client` log, as Java's clients do, that a server of the bootstrap list takes no connection: operations retry for
/// long before they return a fault.
pub fn log_unreachable_servers(options: &mut ClusterOptions, client: String) {
    let bootstrap = options.bootstrap.clone();
    options.on_unreachable = OnUnreachable::new(move |address, fault| {
        log_advertised_address(address, fault);
        log_security(&format!("[{client}] "), address, fault);
        let Some(place) = bootstrap.iter().position(|server| server == address) else { return };
        let (text, thrown) = match fault {
            _ if is_about_security(fault) => return,
            ClientFault::Unreachable { .. } => (not_established(&client, place, address), String::new()),
            ClientFault::Unresolvable { .. } => (
                format!("[{client}] Error connecting to node {}", node_text(place, address)),
                format!("java.net.UnknownHostException: {}\n", address.host),
            ),
            _ => return,
        };
        // Lines that cannot be written cannot be reported either.
        let _ = log::warn_to(&mut io::stderr(), NETWORK_CLIENT, text);
        let _ = io::stderr().write_all(thrown.as_bytes());
    });
}

/// Has the client log that a broker cannot be reached at the address that it advertises, and failures of TLS and SASL.
pub fn log_advertised_addresses(options: &mut ClusterOptions) {
    options.on_unreachable = OnUnreachable::new(|address, fault| {
        log_advertised_address(address, fault);
        log_security("", address, fault);
    });
}

/// A failed authentication, or a connection that has ended during the TLS handshake.
fn is_about_security(fault: &ClientFault) -> bool {
    let is_aborted = |source: &io::Error| source.kind() == io::ErrorKind::ConnectionAborted;
    fault.authentication().is_some()
        || matches!(fault, ClientFault::Unreachable { source, .. } if is_aborted(source))
}

/// Logs each cause once per process. Not every command prints the cause of the exception that ends it.
fn log_security(prefix: &str, address: &Address, fault: &ClientFault) {
    static LOGGED: Mutex<BTreeSet<String>> = Mutex::new(BTreeSet::new());
    let ClientFault::Unreachable { source, .. } = fault else { return };
    let verb = if fault.is_retriable() {
        "terminated during authentication"
    } else {
        "failed authentication due to"
    };
    let text = format!("Connection to {address} {verb}: {source}");
    let mut logged = LOGGED.lock().unwrap_or_else(|poisoned| poisoned.into_inner());
    if is_about_security(fault) && logged.insert(text.clone()) {
        // A line that cannot be written cannot be reported either.
        let _ = log::warn_to(&mut io::stderr(), NETWORK_CLIENT, format_args!("{prefix}{text}"));
    }
}

/// Logs a broker's wrong address once per process, since clients try it again and again.
fn log_advertised_address(address: &Address, fault: &ClientFault) {
    static LOGGED: Mutex<BTreeSet<Address>> = Mutex::new(BTreeSet::new());
    let mut logged = LOGGED.lock().unwrap_or_else(|poisoned| poisoned.into_inner());
    if fault.advertised_by().is_some() && logged.insert(address.clone()) {
        // A line that cannot be written cannot be reported either.
        let _ = log::warn_to(&mut io::stderr(), NETWORK_CLIENT, fault);
    }
}

/// Logs, as Java's client does, that no server of the bootstrap list takes a connection.
pub fn log_no_connection(
    cluster: &Cluster,
    client: &str,
    fault: &ClientFault,
    env: &mut Environment<'_>,
) -> io::Result<()> {
    if is_about_security(fault)
        || !matches!(fault, ClientFault::Unreachable { .. } | ClientFault::Disconnected { .. })
    {
        return Ok(());
    }
    for (place, address) in cluster.options().bootstrap.iter().enumerate() {
        log::warn(env, NETWORK_CLIENT, not_established(client, place, address))?;
        let text = format!("[{client}] Bootstrap broker {} disconnected", node_text(place, address));
        log::warn(env, NETWORK_CLIENT, text)?;
    }
    Ok(())
}

/// What Java's `client` logs when the server at `place` in the list takes no connection.
fn not_established(client: &str, place: usize, Address { host, port }: &Address) -> String {
    let id = place + 1;
    format!(
        "[{client}] Connection to node -{id} ({host}:{port}) could not be established. Node may not be available."
    )
}

/// A broker that is known by its address only, as Java prints it. `place` is its index in the list.
pub fn node_text(place: usize, address: &Address) -> String {
    format!("{}:{} (id: -{} rack: null isFenced: false)", address.host, address.port, place + 1)
}
