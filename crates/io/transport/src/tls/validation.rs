//! Checks credentials before they are used. Kafka: `SslFactory`.

use rustls::{ClientConnection, Connection, ServerConnection};

use super::credentials::Credentials;
use super::setup_fault::TlsSetupFault;
use super::{acceptor, connector};
use crate::handshake_fault::fault_of;
use crate::x509::certificate::Certificate;

/// Whether a client with one set of credentials can connect to a server with the other, whatever its host name.
///
/// # Errors
/// The cause, as the side that refuses names it.
pub fn check_handshake(client: &Credentials, server: &Credentials) -> Result<(), TlsSetupFault> {
    let client = ClientConnection::new(connector::config(client, false)?, connector::server_name(""))?;
    let mut from = Connection::from(client);
    let mut to = ServerConnection::new(acceptor::config(server)?)?.into();
    while from.wants_write() {
        pass_records(&mut from, &mut to)
            .map_err(|error| TlsSetupFault::Setting(fault_of(error).to_string()))?;
        std::mem::swap(&mut from, &mut to);
    }
    match from.is_handshaking() || to.is_handshaking() {
        true => Err(rustls::Error::HandshakeNotComplete.into()),
        false => Ok(()),
    }
}

fn pass_records(from: &mut Connection, to: &mut Connection) -> Result<(), rustls::Error> {
    let mut records = Vec::new();
    while from.write_tls(&mut records).is_ok_and(|count| count > 0) {}
    let mut rest = &records[..];
    while !rest.is_empty() && to.read_tls(&mut rest).is_ok_and(|count| count > 0) {
        to.process_new_packets()?;
    }
    Ok(())
}

/// Whether a listener may change its credentials: ACLs depend on the distinguished name, and clients on the host names.
///
/// # Errors
/// A store is added or removed, the name changes, or an alternative name is lost.
pub fn check_replacement(
    old: &Credentials,
    new: &Credentials,
    allows_dn_changes: bool,
    allows_san_changes: bool,
) -> Result<(), TlsSetupFault> {
    let refuse = |message: String| Err(TlsSetupFault::Setting(message));
    let stores = |credentials: &Credentials| {
        [credentials.options.key_store.is_some(), credentials.options.trust_store.is_some()]
    };
    if stores(old) != stores(new) {
        return refuse("a key store or trust store can only be added or removed by a restart".to_owned());
    }
    let old: Vec<_> = old.keys.certificates().collect();
    let new: Vec<_> = new.keys.certificates().collect();
    let each_has_successor = |fits: fn(&Certificate<'_>, &Certificate<'_>) -> bool| {
        old.len() == new.len() && old.iter().all(|old| new.iter().any(|new| fits(old, new)))
    };
    let list = |all: &[Certificate<'_>], text: fn(&Certificate<'_>) -> String| {
        all.iter().map(text).collect::<Vec<_>>().join("; ")
    };
    if !allows_dn_changes && !each_has_successor(has_same_name) {
        let old = list(&old, |it| it.subject.shown());
        let new = list(&new, |it| it.subject.shown());
        return refuse(format!(
            "Keystore DistinguishedName does not match: existing={{{old}}}, new={{{new}}} (ssl.allow.dn.changes)"
        ));
    }
    if !allows_san_changes && !each_has_successor(keeps_alternative_names) {
        let old = list(&old, hosts);
        let new = list(&new, hosts);
        return refuse(format!(
            "Keystore SubjectAltNames do not match: existing={{{old}}}, new={{{new}}} (ssl.allow.san.changes)"
        ));
    }
    Ok(())
}

fn has_same_name(old: &Certificate<'_>, new: &Certificate<'_>) -> bool {
    let [old, new] =
        [old, new].map(|certificate| certificate.subject.rfc_2253().map(|name| name.to_lowercase()));
    old == new
}

fn keeps_alternative_names(old: &Certificate<'_>, new: &Certificate<'_>) -> bool {
    old.extensions.alternative_names.iter().all(|name| new.extensions.alternative_names.contains(name))
}

fn hosts(certificate: &Certificate<'_>) -> String {
    let addresses = certificate.addresses().map(|address| address.to_string());
    certificate.host_names().chain(addresses).collect::<Vec<_>>().join(", ")
}
