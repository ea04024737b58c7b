//! A blocking client of the console's API. Each request has its own connection.

use std::io::{BufRead, BufReader, Read, Write};
use std::net::{Ipv4Addr, SocketAddr, TcpStream, ToSocketAddrs};
use std::path::PathBuf;
use std::sync::{Arc, OnceLock};

use klamm_base::base64;
use rustls::pki_types::CertificateDer;
use rustls::pki_types::pem::PemObject;
use serde_json::Value;

use super::document::Document;
use crate::process::PATIENCE;

const JSON: &str = "application/json";

trait Socket: Read + Write + Send {}
impl<T: Read + Write + Send> Socket for T {}

#[derive(Clone)]
pub struct Api {
    /// `host:port`
    pub address: String,
    /// For https: the certificate of the authority.
    authority: Option<PathBuf>,
    fields: Vec<(String, String)>,
    source: Option<Ipv4Addr>,
}

impl Api {
    pub fn new(url: &str, authority: Option<PathBuf>) -> Api {
        let address = url.split_once("://").expect("a URL").1.to_owned();
        let api = Api { address: address.clone(), authority, fields: Vec::new(), source: None };
        api.with("host", &address).with("x-klamm-console", "1")
    }

    /// The same client for another node's console.
    pub fn at(&self, url: &str) -> Api {
        let address = url.split_once("://").expect("a URL").1.to_owned();
        Api { address: address.clone(), ..self.with("host", &address) }
    }

    /// Replaces a header field. An empty value removes it.
    pub fn with(&self, name: &str, value: &str) -> Api {
        let mut api = self.clone();
        api.fields.retain(|(known, _)| known != name);
        api.fields.extend((!value.is_empty()).then(|| (name.to_owned(), value.to_owned())));
        api
    }

    /// The same client at another address of loopback.
    pub fn sent_from(&self, source: Ipv4Addr) -> Api {
        Api { source: Some(source), ..self.clone() }
    }

    pub fn with_password(&self, user: &str, password: &str) -> Api {
        self.with(
            "authorization",
            &format!("Basic {}", base64::encode(format!("{user}:{password}").as_bytes())),
        )
    }

    /// `target` is below `/api/v1`.
    pub fn get(&self, target: &str) -> Answer {
        self.send("GET", target, Value::Null)
    }

    pub fn post(&self, target: &str, body: Value) -> Answer {
        self.send("POST", target, body)
    }

    pub fn delete(&self, target: &str) -> Answer {
        self.send("DELETE", target, Value::Null)
    }

    /// A null is no body.
    pub fn send(&self, method: &str, target: &str, body: Value) -> Answer {
        let body = if body.is_null() { String::new() } else { body.to_string() };
        let answer = self.raw(method, &format!("/api/v1{target}"), &body);
        if answer.status == 200 && answer.field("content-type") == Some(JSON) {
            self.document().check(method, target, JSON, &answer.ok());
        }
        answer
    }

    pub fn document(&self) -> &'static Document {
        static DOCUMENT: OnceLock<Document> = OnceLock::new();
        DOCUMENT.get_or_init(|| Document::new(self.raw("GET", "/api/v1/openapi.json", "").ok()))
    }

    /// Any path, also outside the API.
    pub fn raw(&self, method: &str, path: &str, body: &str) -> Answer {
        let (mut answer, mut reader) = self.open(method, path, body);
        reader.read_to_end(&mut answer.body).expect("a body");
        answer
    }

    /// The type and data of each server-sent event, as they arrive.
    pub fn events(&self, target: &str) -> impl Iterator<Item = (String, Value)> + use<> {
        let (mut answer, mut reader) = self.open("GET", &format!("/api/v1{target}"), "");
        if answer.status != 200 {
            reader.read_to_end(&mut answer.body).expect("a body");
            answer.ok();
        }
        let (mut kind, document, target) = (None, self.document(), target.to_owned());
        reader.lines().map(|line| line.expect("a line")).filter_map(move |line| {
            kind = line.strip_prefix("event: ").map(str::to_owned).or(kind.take());
            let data = serde_json::from_str(line.strip_prefix("data: ")?).expect("JSON");
            if kind.is_none() {
                document.check("GET", &target, "text/event-stream", &data);
            }
            Some((kind.take().unwrap_or_else(|| "message".to_owned()), data))
        })
    }

    /// The status of a GET, and its connection, which stays open until it is dropped.
    pub fn hold(&self, target: &str) -> (u16, impl Read + use<>) {
        let (answer, reader) = self.open("GET", &format!("/api/v1{target}"), "");
        (answer.status, reader)
    }

    /// Uses HTTP/1.0, in which every body ends with its connection.
    fn open(&self, method: &str, path: &str, body: &str) -> (Answer, BufReader<Box<dyn Socket>>) {
        let fields: String = self.fields.iter().map(|(name, value)| format!("{name}: {value}\r\n")).collect();
        let mut socket = self.connect();
        let request =
            format!("{method} {path} HTTP/1.0\r\n{fields}content-length: {}\r\n\r\n{body}", body.len());
        socket.write_all(request.as_bytes()).expect("the request is sent");
        let mut reader = BufReader::new(socket);
        let lines = reader.by_ref().lines().map(|line| line.expect("a response"));
        let head: Vec<String> = lines.take_while(|line| !line.is_empty()).collect();
        let status = head[0].split(' ').nth(1).and_then(|code| code.parse().ok()).expect("a status");
        (Answer { request: format!("{method} {path}"), status, head, body: Vec::new() }, reader)
    }

    fn connect_tcp(&self) -> std::io::Result<TcpStream> {
        let Some(source) = self.source else { return TcpStream::connect(&self.address) };
        let console = self.address.to_socket_addrs()?.find(SocketAddr::is_ipv4).expect("an address of IPv4");
        let socket = socket2::Socket::new(socket2::Domain::IPV4, socket2::Type::STREAM, None)?;
        socket.bind(&SocketAddr::from((source, 0)).into())?;
        socket.connect(&console.into()).map(|()| socket.into())
    }

    fn connect(&self) -> Box<dyn Socket> {
        let socket = self.connect_tcp().expect("the console listens");
        socket.set_read_timeout(Some(PATIENCE)).expect("a TCP socket");
        let Some(authority) = &self.authority else { return Box::new(socket) };
        let mut roots = rustls::RootCertStore::empty();
        roots.add(CertificateDer::from_pem_file(authority).expect("a certificate")).expect("an authority");
        #[expect(deprecated, reason = "the program has no other provider either")]
        let provider = Arc::new(rustls::crypto::ring::default_provider());
        let config =
            rustls::ClientConfig::builder_with_provider(provider).with_safe_default_protocol_versions();
        let config = config.expect("versions of TLS").with_root_certificates(roots).with_no_client_auth();
        let tls = rustls::ClientConnection::new(Arc::new(config), "localhost".try_into().expect("a name"));
        Box::new(rustls::StreamOwned::new(tls.expect("a client"), socket))
    }
}

/// A response.
pub struct Answer {
    request: String,
    pub status: u16,
    head: Vec<String>,
    pub body: Vec<u8>,
}

impl Answer {
    /// The JSON of a response that must have the status 200.
    #[track_caller]
    pub fn ok(&self) -> Value {
        self.fault(200)
    }

    /// The JSON of a response that must have this status.
    #[track_caller]
    pub fn fault(&self, status: u16) -> Value {
        assert_eq!(self.status, status, "{}: {}", self.request, self.text());
        serde_json::from_slice(&self.body).expect("JSON")
    }

    pub fn text(&self) -> String {
        String::from_utf8_lossy(&self.body).into_owned()
    }

    /// The value of a header field, whose name is in lower case.
    pub fn field(&self, name: &str) -> Option<&str> {
        self.head.iter().find_map(|line| line.strip_prefix(name)?.strip_prefix(": "))
    }
}
