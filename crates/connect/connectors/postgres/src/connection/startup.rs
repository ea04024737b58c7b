//! The steps from a host name to a session: TCP, TLS, the startup message and the login.

use std::time::Duration;

use bytes::BufMut;
use klamm_base::base64;
use klamm_transport::Stream;
use ring::rand::{SecureRandom, SystemRandom};
use socket2::{SockRef, TcpKeepalive};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;

use super::error::{Error, ServerError};
use super::frames::{MESSAGE_BYTES_MAX, without_zero};
use super::login::{Login, Step};
use super::options::{Options, SslMode};
use super::socket::Socket;
use super::tls;

const PROTOCOL_VERSION: u32 = 3 << 16;
const SSL_REQUEST: [u8; 8] = [0, 0, 0, 8, 0x04, 0xd2, 0x16, 0x2f];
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
    tcp.write_all(&SSL_REQUEST).await?;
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
    let body = startup_message(options)?;
    socket.output.push(None, &|out| out.put_slice(&body));
    let mut login = Login::new(options, nonce()?);
    let mut is_done = false;
    loop {
        let message = socket.next().await?;
        match message.tag {
            b'R' if !is_done => match login.step(&message.body)? {
                Step::Send(response) => socket.output.push_parts(b'p', &[&response]),
                Step::Wait => {}
                Step::Done => is_done = true,
            },
            b'K' => {}
            b'Z' if is_done => break,
            b'E' => return Err(Error::Server(Box::new(ServerError::parse(&message.body)))),
            other => return Err(Error::unexpected(other)),
        }
    }
    socket.timeout = options.timeout;
    socket.input.length_max = MESSAGE_BYTES_MAX;
    Ok(socket)
}

fn startup_message(options: &Options) -> Result<Vec<u8>, Error> {
    let own = [("user", &*options.user), ("database", &*options.database), ("client_encoding", "UTF8")];
    let mut body = PROTOCOL_VERSION.to_be_bytes().to_vec();
    for (name, value) in options.parameters.iter().map(|(name, value)| (&**name, &**value)).chain(own) {
        body.extend([without_zero(name)?, b"\0", without_zero(value)?, b"\0"].concat());
    }
    body.push(0);
    Ok(body)
}

fn nonce() -> Result<String, Error> {
    let mut bytes = [0; 18];
    let filled = SystemRandom::new().fill(&mut bytes);
    filled.map_err(|_| Error::Invalid("the system provides no random numbers".to_owned()))?;
    Ok(base64::encode(&bytes))
}
