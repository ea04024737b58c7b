//! Options of clients and servers, and connections between them.

use std::time::{SystemTime, UNIX_EPOCH};

use klamm_config::Properties;
use klamm_config::tls::TlsOptions;
use klamm_transport::tls::{Issued, Profile};
use klamm_transport::{BufferSizes, HandshakeFault, Stream, TlsAcceptor, TlsConnector};
use tokio::net::TcpListener;

pub fn now_ms() -> i64 {
    SystemTime::now().duration_since(UNIX_EPOCH).expect("after 1970").as_millis() as i64
}

pub fn authority(name: &str) -> Issued {
    Issued::self_signed(&Profile::authority(name, now_ms())).expect("random numbers")
}

pub fn issue(issuer: &Issued, profile: Profile) -> Issued {
    issuer.issue(&profile).expect("random numbers")
}

pub fn localhost() -> Profile {
    Profile::new("broker", &["localhost", "127.0.0.1"], now_ms())
}

#[derive(Clone, Default)]
pub struct Side(Properties);

impl Side {
    pub fn set(mut self, name: &str, value: impl ToString) -> Side {
        self.0.insert(name.to_owned(), value.to_string());
        self
    }

    /// The key of the first, with the certificates of all.
    pub fn presenting(self, chain: &[&Issued]) -> Side {
        self.set("ssl.keystore.type", "PEM").set("ssl.keystore.key", chain[0].key_pem()).set(
            "ssl.keystore.certificate.chain",
            chain.iter().map(|it| it.certificate_pem()).collect::<String>(),
        )
    }

    pub fn trusting(self, trusted: &Issued) -> Side {
        self.set("ssl.truststore.type", "PEM").set("ssl.truststore.certificates", trusted.certificate_pem())
    }

    pub fn options(&self) -> TlsOptions {
        TlsOptions::from_properties(&self.0).expect("valid settings")
    }

    pub fn acceptor(&self) -> TlsAcceptor {
        TlsAcceptor::new(&self.options()).expect("valid stores")
    }

    pub fn connector(&self) -> TlsConnector {
        TlsConnector::new(&self.options()).expect("valid stores")
    }
}

pub fn side() -> Side {
    Side::default()
}

/// A client and a server that it trusts.
pub fn matching_sides() -> (Side, Side) {
    let authority = authority("CA");
    (side().trusting(&authority), side().presenting(&[&issue(&authority, localhost())]))
}

/// The ends of the client and the server, with small buffers.
pub async fn tcp_pair() -> (Stream, Stream) {
    let listener = TcpListener::bind("127.0.0.1:0").await.expect("a free port");
    let sizes = BufferSizes { send: Some(20_000), receive: None };
    let client = Stream::connect(listener.local_addr().expect("bound"), sizes).await.expect("open");
    (client, listener.accept().await.expect("a client").0.into())
}

pub type Outcome = Result<Stream, HandshakeFault>;

/// The outcomes for the client and the server.
pub async fn handshake(client: &Side, host: &str, server: &Side) -> (Outcome, Outcome) {
    let (connector, acceptor, ends) = (client.connector(), server.acceptor(), tcp_pair().await);
    tokio::join!(connector.connect(ends.0, host), acceptor.accept(ends.1))
}

pub async fn connected(client: &Side, host: &str, server: &Side) -> (Stream, Stream) {
    let (client, server) = handshake(client, host, server).await;
    (client.expect("the client accepts"), server.expect("the server accepts"))
}

#[track_caller]
pub fn assert_says<T>(result: Result<T, impl ToString>, expected: &str) {
    let message = result.err().map(|fault| fault.to_string());
    assert!(
        message.as_ref().is_some_and(|message| message.contains(expected)),
        "{expected:?} in {message:?}"
    );
}
