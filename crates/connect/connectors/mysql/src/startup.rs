//! The steps from a host name to a session: TCP, the server's greeting, TLS and the login.

use std::time::Duration;

use mysql_common::constants::{CapabilityFlags, UTF8MB4_GENERAL_CI};
use mysql_common::io::ParseBuf;
use mysql_common::packets::{AuthPlugin, HandshakePacket, HandshakeResponse, SslRequest};
use socket2::{SockRef, TcpKeepalive};
use tokio::net::TcpStream;

use crate::error::Error;
use crate::login::{Credentials, Login};
use crate::options::{Options, SslMode};
use crate::packets::{OK, PACKET_BYTES_MAX};
use crate::server::Server;
use crate::socket::{Socket, serialized};
use crate::tls;

const KEEPALIVE: TcpKeepalive =
    TcpKeepalive::new().with_time(Duration::from_secs(30)).with_interval(Duration::from_secs(10));

/// Without the capabilities to read the client's files and to run several statements in one text.
const CAPABILITIES: CapabilityFlags = CapabilityFlags::CLIENT_PROTOCOL_41
    .union(CapabilityFlags::CLIENT_LONG_PASSWORD)
    .union(CapabilityFlags::CLIENT_LONG_FLAG)
    .union(CapabilityFlags::CLIENT_FOUND_ROWS)
    .union(CapabilityFlags::CLIENT_TRANSACTIONS)
    .union(CapabilityFlags::CLIENT_SECURE_CONNECTION)
    .union(CapabilityFlags::CLIENT_MULTI_RESULTS)
    .union(CapabilityFlags::CLIENT_PLUGIN_AUTH)
    .union(CapabilityFlags::CLIENT_CONNECT_WITH_DB)
    .union(CapabilityFlags::CLIENT_SSL);

/// Returns a socket that is ready for a statement. The caller limits the time.
pub async fn open(options: &Options) -> Result<(Socket, Server), Error> {
    if options.user.contains('\0') || options.database.contains('\0') {
        return Err(Error::Invalid("the names of the user and the database allow no zero byte".to_owned()));
    }
    let mut socket = connect(options).await?;
    let packet = socket.next().await?;
    let greeting: HandshakePacket<'_> = ParseBuf(&packet).parse(()).map_err(Error::malformed)?;
    let capabilities = negotiate(options, greeting.capabilities())?;
    if capabilities.contains(CapabilityFlags::CLIENT_SSL) {
        socket = encrypt(socket, options, capabilities).await?;
    }
    log_in(&mut socket, options, &greeting, capabilities).await?;
    socket.timeout = options.timeout;
    socket.input.length_max = PACKET_BYTES_MAX;
    Ok((socket, Server::new(&greeting)))
}

async fn connect(options: &Options) -> Result<Socket, Error> {
    let host = options.host.trim_matches(['[', ']']);
    let port = options.port;
    let unreachable =
        |error| Error::Network(format!("cannot connect to the database at {host}:{port}: {error}"));
    let tcp = TcpStream::connect((host, port)).await.map_err(unreachable)?;
    tcp.set_nodelay(true)?;
    if options.keepalive {
        SockRef::from(&tcp).set_tcp_keepalive(&KEEPALIVE)?;
    }
    Ok(Socket::new(tcp.into(), options.connect_timeout))
}

fn negotiate(options: &Options, offered: CapabilityFlags) -> Result<CapabilityFlags, Error> {
    let mut capabilities = CAPABILITIES & offered;
    if options.database.is_empty() || options.creates_database {
        capabilities.remove(CapabilityFlags::CLIENT_CONNECT_WITH_DB);
    }
    match options.ssl.mode {
        SslMode::Disabled => capabilities.remove(CapabilityFlags::CLIENT_SSL),
        SslMode::Preferred => {}
        _ if offered.contains(CapabilityFlags::CLIENT_SSL) => {}
        _ => {
            return Err(Error::Invalid(
                "the database does not offer TLS, which the SSL mode requires".into(),
            ));
        }
    }
    Ok(capabilities)
}

async fn encrypt(
    mut socket: Socket,
    options: &Options,
    capabilities: CapabilityFlags,
) -> Result<Socket, Error> {
    // Nothing unencrypted may count as a part of the encrypted session.
    if !socket.input.is_empty() {
        return Err(Error::violation("further bytes after its greeting"));
    }
    let connector = tls::connector(&options.ssl)?;
    let request = SslRequest::new(capabilities, PACKET_BYTES_MAX as u32, UTF8MB4_GENERAL_CI as u8);
    socket.send(serialized(&request)).await?;
    socket.stream = connector.connect(socket.stream, &options.host).await.map_err(std::io::Error::from)?;
    Ok(socket)
}

/// The greeting names the server's default. If the user has another plug-in, the server asks for that next.
pub fn first_plugin(greeting: &HandshakePacket<'_>) -> AuthPlugin<'static> {
    match greeting.auth_plugin() {
        Some(AuthPlugin::CachingSha2Password) => AuthPlugin::CachingSha2Password,
        _ => AuthPlugin::MysqlNativePassword,
    }
}

async fn log_in(
    socket: &mut Socket,
    options: &Options,
    greeting: &HandshakePacket<'_>,
    capabilities: CapabilityFlags,
) -> Result<(), Error> {
    let credentials = Credentials {
        password: options.password.as_ref().map_or("", |password| password.expose()),
        is_encrypted: socket.stream.is_encrypted(),
        public_key: options.public_key.as_deref().map(tls::read).transpose()?,
        retrieves_public_key: options.retrieves_public_key,
        nonce: greeting.nonce(),
    };
    let plugin = first_plugin(greeting);
    let mut login = Login::new(credentials, &plugin)?;
    let names_database = capabilities.contains(CapabilityFlags::CLIENT_CONNECT_WITH_DB);
    let response = HandshakeResponse::new(
        login.first_response()?,
        Server::new(greeting).version,
        Some(options.user.as_bytes()),
        names_database.then_some(options.database.as_bytes()),
        Some(plugin),
        capabilities,
        None,
        PACKET_BYTES_MAX as u32,
    );
    socket.send(serialized(&response)).await?;
    loop {
        let packet = socket.next().await?;
        if packet.first() == Some(&OK) {
            return Ok(());
        }
        if let Some(response) = login.respond(&packet)? {
            socket.send(&response[..]).await?;
        }
    }
}
