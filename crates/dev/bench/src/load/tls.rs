//! TLS of the clients. They offer one version, cipher suite and key exchange, so all servers use the same.

use std::io::{self, BufRead, BufReader, Read, Write};
use std::net::{Ipv4Addr, TcpStream};
use std::path::Path;
use std::sync::{Arc, Mutex, MutexGuard, OnceLock};

use rustls::client::Resumption;
use rustls::crypto::CryptoProvider;
use rustls::crypto::ring::{self, cipher_suite, kx_group};
use rustls::pki_types::CertificateDer;
use rustls::pki_types::pem::PemObject;
use rustls::{ClientConfig, ClientConnection, RootCertStore};

/// Maximum number of bytes in one read from the socket. rustls alone would read 4 KiB, and the client would limit the
/// rate.
const READ_BYTES: usize = 256 << 10;

/// All connections of a run use TLS, or none does.
static CONFIG: OnceLock<Arc<ClientConfig>> = OnceLock::new();

/// Makes all later connections use TLS, and trust the certificate in the PEM file `authority`.
pub fn enable(authority: &Path) -> io::Result<()> {
    let mut roots = RootCertStore::empty();
    let authority = CertificateDer::from_pem_file(authority).map_err(io::Error::other)?;
    roots.add(authority).map_err(io::Error::other)?;
    #[expect(deprecated, reason = "ring has no post-quantum key exchange, which Java 17 lacks too")]
    let provider = CryptoProvider {
        // The first choice of Java and of rustls.
        cipher_suites: vec![cipher_suite::TLS13_AES_256_GCM_SHA384],
        kx_groups: vec![kx_group::X25519],
        ..ring::default_provider()
    };
    let mut config = ClientConfig::builder_with_provider(Arc::new(provider))
        .with_protocol_versions(&[&rustls::version::TLS13])
        .map_err(io::Error::other)?
        .with_root_certificates(roots)
        .with_no_client_auth();
    config.resumption = Resumption::disabled();
    CONFIG.set(Arc::new(config)).map_err(|_| io::Error::other("TLS is enabled already"))
}

/// An encrypted connection. One handle may write while another one reads: neither holds the lock while it waits for the
/// socket.
pub struct Session {
    state: Arc<Mutex<ClientConnection>>,
    socket: BufReader<TcpStream>,
    encrypted: Vec<u8>,
}

impl Session {
    /// Performs a full handshake. `None` unless TLS is enabled.
    pub fn begin(mut socket: &TcpStream) -> io::Result<Option<Session>> {
        let Some(config) = CONFIG.get() else { return Ok(None) };
        let mut state =
            ClientConnection::new(config.clone(), Ipv4Addr::LOCALHOST.into()).map_err(io::Error::other)?;
        while state.is_handshaking() {
            state.complete_io(&mut socket)?;
        }
        Session::new(Arc::new(Mutex::new(state)), socket).map(Some)
    }

    fn new(state: Arc<Mutex<ClientConnection>>, socket: &TcpStream) -> io::Result<Session> {
        let socket = BufReader::with_capacity(READ_BYTES, socket.try_clone()?);
        Ok(Session { state, socket, encrypted: Vec::new() })
    }

    pub fn tcp(&self) -> &TcpStream {
        self.socket.get_ref()
    }

    /// A second handle. Only one of the two may read, and only one may write.
    pub fn try_clone(&self) -> io::Result<Session> {
        Session::new(self.state.clone(), self.tcp())
    }

    /// Sends `close_notify` and waits until the server has closed the connection.
    pub fn close(mut self) -> io::Result<()> {
        lock(&self.state).send_close_notify();
        self.flush()?;
        io::copy(&mut self.socket, &mut io::sink()).map(drop)
    }
}

impl Read for Session {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        loop {
            match lock(&self.state).reader().read(buffer) {
                Err(error) if error.kind() == io::ErrorKind::WouldBlock => {}
                read => return read,
            }
            let mut received = self.socket.fill_buf()?;
            let mut state = lock(&self.state);
            let taken = state.read_tls(&mut received)?;
            self.socket.consume(taken);
            state.process_new_packets().map_err(io::Error::other)?;
        }
    }
}

impl Write for Session {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        let taken = lock(&self.state).writer().write(bytes)?;
        self.flush().map(|()| taken)
    }

    fn flush(&mut self) -> io::Result<()> {
        self.encrypted.clear();
        let mut state = lock(&self.state);
        while state.wants_write() {
            state.write_tls(&mut self.encrypted)?;
        }
        drop(state);
        self.socket.get_mut().write_all(&self.encrypted)
    }
}

fn lock(state: &Mutex<ClientConnection>) -> MutexGuard<'_, ClientConnection> {
    state.lock().expect("no load panics")
}
