//! Finds out what listens on a port where a Kafka client has failed.

use std::net::SocketAddr;
use std::time::Duration;

use klamm_client_core::Address;
use klamm_client_core::connection::Transport;
use klamm_client_core::security::TlsConnector;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;
use tokio::time::timeout;

/// ApiVersions in version 0, with the correlation id `klam` and without a client id.
const KAFKA_REQUEST: &[u8] = b"\0\0\0\x0a\0\x12\0\0klam\xff\xff";
/// Maximum number of bytes that are examined.
const RESPONSE_MAX: usize = 4096;

#[derive(Debug, PartialEq, Eq)]
pub enum Greeting {
    Kafka,
    Tls,
    /// An HTTP server, with its kind.
    Http(&'static str),
    /// The first line of another protocol.
    Other(String),
    Nothing,
}

pub struct Probe<'a> {
    pub address: &'a Address,
    pub socket: SocketAddr,
    pub limit: Duration,
}

impl Probe<'_> {
    /// Sends a request of Kafka and one of HTTP, each on its own connection.
    pub async fn greeting(&self, tls: Option<&TlsConnector>) -> Greeting {
        let http = format!("GET / HTTP/1.1\r\nHost: {}\r\nConnection: close\r\n\r\n", self.address);
        match tokio::join!(self.exchange(KAFKA_REQUEST, tls), self.exchange(http.as_bytes(), tls)) {
            (Greeting::Nothing | Greeting::Http(_) | Greeting::Other(_), http @ Greeting::Http(_)) => http,
            (Greeting::Nothing, other) | (other, _) => other,
        }
    }

    async fn exchange(&self, request: &[u8], tls: Option<&TlsConnector>) -> Greeting {
        let exchange = async {
            let tcp = TcpStream::connect(self.socket).await.ok()?;
            let mut stream: Box<dyn Transport> = match tls {
                Some(tls) => Box::new(tls.connect_over(tcp, &self.address.host).await.ok()?),
                None => Box::new(tcp),
            };
            stream.write_all(request).await.and(stream.flush().await).ok()?;
            let mut response = vec![0; RESPONSE_MAX];
            let size = stream.read(&mut response).await.ok()?;
            Some(classify(&response[..size]))
        };
        timeout(self.limit, exchange).await.ok().flatten().unwrap_or(Greeting::Nothing)
    }
}

fn classify(response: &[u8]) -> Greeting {
    let text = String::from_utf8_lossy(response);
    match response {
        [] => Greeting::Nothing,
        [_, _, _, _, b'k', b'l', b'a', b'm', ..] => Greeting::Kafka,
        [0x15 | 0x16, 3, ..] => Greeting::Tls,
        _ if !text.starts_with("HTTP/") => {
            Greeting::Other(text.lines().next().unwrap_or_default().chars().take(40).collect())
        }
        _ if text.to_lowercase().contains("schemaregistry") => Greeting::Http("a Schema Registry"),
        _ if text.contains("text/html") => Greeting::Http("a web server, such as the console"),
        _ => Greeting::Http("an HTTP server"),
    }
}
