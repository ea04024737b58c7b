//! The steps from a host name to a session: TCP, TLS, the startup message and the login.

use std::time::Duration;

use bytes::BytesMut;
use klamm_transport::Stream;
use postgres_protocol::message::backend::{AUTHENTICATION_TAG, Message};
use postgres_protocol::message::frontend;
use socket2::{SockRef, TcpKeepalive};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;

use super::error::{Error, ServerError};
use super::frames::{MESSAGE_BYTES_MAX, without_zero};
use super::login::Login;
use super::options::{Options, SslMode};
use super::socket::Socket;
use super::tls;

/// The SQLSTATE of a connection that `pg_hba.conf` does not allow.
const NOT_ALLOWED: &str = "28000";
const KEEPALIVE: TcpKeepalive =
    TcpKeepalive::new().with_time(Duration::from_secs(30)).with_interval(Duration::from_secs(10));

/// Returns a socket that is ready for a query. The caller limits the time.
pub async fn open(options: &Options) -> Result<Socket, Error> {
    let mode = options.ssl.mode;
    let stream = connect(options, !matches!(mode, SslMode::Disable | SslMode::Allow)).await?;
    let was_encrypted = stream.is_encrypted();
    let has_alternative = mode == SslMode::Allow || mode == SslMode::Prefer && was_encrypted;
    match log_in(stream, options).await {
        Err(first) if has_alternative && first.code() == Some(NOT_ALLOWED) => {
            let second = log_in(connect(options, !was_encrypted).await?, options).await;
            second.map_err(|second| if second.code() == Some(NOT_ALLOWED) { first } else { second })
        }
        result => result,
    }
}

async fn connect(options: &Options, asks_for_tls: bool) -> Result<Stream, Error> {
    let host = options.host.trim_matches(['[', ']']);
    let port = options.port;
    let unreachable =
        |error| Error::Network(format!("cannot connect to PostgreSQL at {host}:{port}: {error}"));
    let mut tcp = TcpStream::connect((host, port)).await.map_err(unreachable)?;
    tcp.set_nodelay(true)?;
    if options.keepalive {
        SockRef::from(&tcp).set_tcp_keepalive(&KEEPALIVE)?;
    }
    if !asks_for_tls {
        return Ok(tcp.into());
    }
    let mut request = BytesMut::new();
    frontend::ssl_request(&mut request);
    tcp.write_all(&request).await?;
    // Exactly one byte is read, so that nothing unencrypted counts as a part of the encrypted session.
    match tcp.read_u8().await? {
        b'S' => encrypt(tcp.into(), options).await,
        b'N' if matches!(options.ssl.mode, SslMode::Allow | SslMode::Prefer) => Ok(tcp.into()),
        b'N' => Err(Error::Invalid("PostgreSQL does not offer TLS, which sslmode requires".to_owned())),
        b'E' => Err(Error::Network("PostgreSQL cannot start a session at present; see its log".to_owned())),
        other => Err(Error::unexpected(other)),
    }
}

async fn encrypt(stream: Stream, options: &Options) -> Result<Stream, Error> {
    let connector = tls::connector(&options.ssl)?;
    connector.connect(stream, &options.host).await.map_err(|fault| std::io::Error::from(fault).into())
}

async fn log_in(stream: Stream, options: &Options) -> Result<Socket, Error> {
    let mut socket = Socket::new(stream, options.connect_timeout);
    let parameters = startup_parameters(options)?;
    socket.output.push(|out| frontend::startup_message(parameters, out))?;
    let mut login = Login::new(options);
    loop {
        let received = socket.next().await?;
        match received.message {
            Message::ErrorResponse(body) => {
                return Err(Error::Server(Box::new(ServerError::from_fields(body.fields()))));
            }
            Message::BackendKeyData(_) => {}
            Message::ReadyForQuery(_) if login.is_done() => break,
            request if received.tag == AUTHENTICATION_TAG => login.step(request, &mut socket.output)?,
            _ => return Err(Error::unexpected(received.tag)),
        }
    }
    socket.timeout = options.timeout;
    socket.input.length_max = MESSAGE_BYTES_MAX;
    Ok(socket)
}

fn startup_parameters(options: &Options) -> Result<Vec<(&str, &str)>, Error> {
    let configured = options.parameters.iter().map(|(name, value)| (name.as_str(), value.as_str()));
    let required = [("user", &*options.user), ("database", &*options.database), ("client_encoding", "UTF8")];
    configured.chain(required).map(|(name, value)| Ok((without_zero(name)?, without_zero(value)?))).collect()
}
