//! TLS on the connections of a client, with the feature `tls`.

use std::io;
use std::sync::Arc;

use klamm_config::Properties;
use klamm_config::tls::TlsOptions;
pub use klamm_transport::TlsConnector;
use klamm_transport::tls::{CertificateFault, Layered};
use klamm_transport::{HandshakeFault, Stream};
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::net::TcpStream;

use super::fault::SecurityFault;
use crate::address::Address;
use crate::fault::ClientFault;
use crate::fault::authentication::{AuthenticationFault, RefusedHandshake, TlsRefusal};

/// Reads the stores that `ssl.*` name.
pub fn connector(properties: &Properties) -> Result<TlsConnector, SecurityFault> {
    klamm_http::client::connector(&TlsOptions::from_properties(properties)?).map_err(SecurityFault::tls)
}

pub async fn on_socket(tls: &TlsConnector, tcp: TcpStream, address: &Address) -> Result<Stream, ClientFault> {
    tls.connect(tcp.into(), &address.host).await.map_err(|fault| handshake_fault(address, &fault))
}

pub async fn on_stream<S: AsyncRead + AsyncWrite + Unpin>(
    tls: &TlsConnector,
    stream: S,
    address: &Address,
) -> Result<Layered<S>, ClientFault> {
    tls.connect_over(stream, &address.host).await.map_err(|fault| handshake_fault(address, &fault))
}

/// With TLS 1.3, the client learns only from a read or write that the node has refused its certificate.
pub fn refusal(address: &Address, error: &io::Error) -> Option<ClientFault> {
    let fault = HandshakeFault::of(error).filter(|fault| !fault.is_retriable())?;
    Some(handshake_fault(address, fault))
}

/// A listener without TLS only closes the connection, as a node does that stops. This fault is therefore retriable.
fn handshake_fault(address: &Address, fault: &HandshakeFault) -> ClientFault {
    if !fault.is_retriable() {
        return refused(address, fault);
    }
    let cause = match fault {
        HandshakeFault::Io(_) => format!("{fault}; the listener may not use TLS (security.protocol)"),
        _ => fault.to_string(),
    };
    let source = Arc::new(io::Error::new(io::ErrorKind::ConnectionAborted, cause));
    ClientFault::Unreachable { address: address.clone(), source }
}

fn refused(address: &Address, handshake: &HandshakeFault) -> ClientFault {
    let fault = AuthenticationFault::Tls { cause: handshake.to_string() };
    let refusal = match handshake {
        HandshakeFault::Certificate(CertificateFault::UnknownIssuer { .. }) => TlsRefusal::UnknownAuthority,
        HandshakeFault::Certificate(CertificateFault::WrongHost { .. }) => TlsRefusal::WrongHost,
        HandshakeFault::Certificate(
            CertificateFault::Expired { .. } | CertificateFault::NotYetValid { .. },
        ) => TlsRefusal::OutsideValidity,
        _ if handshake.is_from_other_side() => TlsRefusal::ByNode,
        _ => return ClientFault::unauthenticated(address, fault),
    };
    let source = io::Error::new(io::ErrorKind::PermissionDenied, RefusedHandshake { fault, refusal });
    ClientFault::Unreachable { address: address.clone(), source: Arc::new(source) }
}
