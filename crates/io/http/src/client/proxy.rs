//! Tunnels through proxies, with HTTP's CONNECT or with SOCKS5. The proxy resolves the server's name.

use std::io;

use http_body_util::Full;
use hyper::header::{HOST, PROXY_AUTHORIZATION};
use klamm_base::base64;
use klamm_config::store::ProxyAccess;
use tokio_socks::Error as SocksError;
use tokio_socks::tcp::Socks5Stream;

use super::exchange;
use super::fault::FetchFault;
use super::socket::Activity;
use super::url::Url;
use crate::duplex::Duplex;

/// Turns a connection to a proxy into one to the server of `url`.
pub async fn open_tunnel(
    proxy: Box<dyn Duplex>,
    access: &ProxyAccess,
    url: &Url,
) -> Result<Box<dyn Duplex>, FetchFault> {
    let host = url.host();
    let port = url.port();
    if access.is_socks5 {
        let opened = match &access.login {
            Some((user, password)) => {
                Socks5Stream::connect_with_password_and_socket(proxy, (host, port), user, password.expose())
                    .await
            }
            None => Socks5Stream::connect_with_socket(proxy, (host, port)).await,
        };
        return opened.map(Socks5Stream::into_inner).map_err(socks_fault);
    }
    let target = if host.contains(':') { format!("[{host}]:{port}") } else { format!("{host}:{port}") };
    let mut request = hyper::Request::connect(&target).header(HOST, &target);
    if let Some(login) = authorization(access) {
        request = request.header(PROXY_AUTHORIZATION, login);
    }
    let request = request.body(Full::default()).map_err(|_| FetchFault::InvalidRequest)?;
    // The server sends nothing before the client's handshake, so no byte of it is read here.
    let (response, rest) = exchange::begin(proxy, request, Activity::begin()).await?;
    match response.status {
        200..300 => Ok(rest.into_stream()),
        status => Err(FetchFault::Proxy { status }),
    }
}

/// The value of `Proxy-Authorization`.
pub fn authorization(access: &ProxyAccess) -> Option<String> {
    let (user, password) = access.login.as_ref()?;
    Some(format!("Basic {}", base64::encode(format!("{user}:{}", password.expose()).as_bytes())))
}

/// Separates failures of the network, after which another attempt may succeed, from refusals.
fn socks_fault(error: SocksError) -> FetchFault {
    match error {
        SocksError::Io(_)
        | SocksError::GeneralSocksServerFailure
        | SocksError::NetworkUnreachable
        | SocksError::HostUnreachable
        | SocksError::ConnectionRefused
        | SocksError::TtlExpired => {
            io::Error::other(format!("no connection through the SOCKS5 proxy: {error}")).into()
        }
        _ => FetchFault::Socks(error.to_string()),
    }
}
