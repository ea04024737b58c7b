//! An HTTP server on loopback whose responses a test writes out, and records for sinks.

use std::sync::{Arc, Mutex};

use klamm_config::tls::TlsOptions;
use klamm_connect_api::{Origin, Properties, Record, SchemaAndValue, SinkRecord, TopicPartition, Value};
use klamm_transport::tls::{Issued, Profile};
use klamm_transport::{Stream, TlsAcceptor};
use tokio::io::{AsyncBufReadExt, AsyncReadExt, AsyncWriteExt, BufReader};
use tokio::net::TcpListener;

use crate::clock::now_ms;

#[derive(Clone, Debug)]
pub struct Request {
    /// Method and target.
    pub line: String,
    /// Names are in lower case.
    pub fields: Vec<(String, String)>,
    pub body: String,
}

impl Request {
    pub fn field(&self, name: &str) -> Option<&str> {
        self.fields.iter().find(|(found, _)| found == name).map(|(_, value)| value.as_str())
    }
}

/// The bytes of a response, and what happens to the connection afterwards.
pub enum Reply {
    KeepOpen(String),
    Close(String),
}

impl Reply {
    pub fn json(status: u16, body: impl ToString) -> Reply {
        let body = body.to_string();
        Reply::KeepOpen(format!("HTTP/1.1 {status} X\r\nContent-Length: {}\r\n\r\n{body}", body.len()))
    }
}

type Handler = Box<dyn FnMut(&Request) -> Reply + Send>;

/// Runs until the test's runtime ends.
pub struct Server {
    pub url: String,
    /// The certificate of a server with TLS, as PEM.
    pub certificate: String,
    state: Arc<Mutex<(Handler, Vec<Request>)>>,
}

impl Server {
    pub async fn start(handler: impl FnMut(&Request) -> Reply + Send + 'static) -> Server {
        Server::listen(Box::new(handler), None).await
    }

    pub async fn start_with_tls(handler: impl FnMut(&Request) -> Reply + Send + 'static) -> Server {
        let issued = Issued::self_signed(&Profile::new("mock", &["127.0.0.1"], now_ms())).unwrap();
        let mut properties = Properties::new();
        properties.insert("ssl.keystore.type".to_owned(), "PEM".to_owned());
        properties.insert("ssl.keystore.key".to_owned(), issued.key_pem());
        properties.insert("ssl.keystore.certificate.chain".to_owned(), issued.certificate_pem());
        let acceptor = TlsAcceptor::new(&TlsOptions::from_properties(&properties).unwrap()).unwrap();
        Server {
            certificate: issued.certificate_pem(),
            ..Server::listen(Box::new(handler), Some(acceptor)).await
        }
    }

    /// The requests since the last call.
    pub fn requests(&self) -> Vec<Request> {
        std::mem::take(&mut self.state.lock().unwrap().1)
    }

    async fn listen(handler: Handler, tls: Option<TlsAcceptor>) -> Server {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let url =
            format!("http{}://{}", if tls.is_some() { "s" } else { "" }, listener.local_addr().unwrap());
        let state = Arc::new(Mutex::new((handler, Vec::new())));
        let shared = state.clone();
        tokio::spawn(async move {
            while let Ok((stream, _)) = listener.accept().await {
                tokio::spawn(serve(stream.into(), tls.clone(), shared.clone()));
            }
        });
        Server { url, certificate: String::new(), state }
    }
}

async fn serve(
    mut stream: Stream,
    tls: Option<TlsAcceptor>,
    state: Arc<Mutex<(Handler, Vec<Request>)>>,
) -> Option<()> {
    if let Some(tls) = tls {
        stream = tls.accept(stream).await.ok()?;
    }
    let mut stream = BufReader::new(stream);
    loop {
        let request = read_request(&mut stream).await?;
        let reply = {
            let (handler, requests) = &mut *state.lock().unwrap();
            requests.push(request.clone());
            handler(&request)
        };
        let (Reply::KeepOpen(text) | Reply::Close(text)) = &reply;
        stream.write_all(text.as_bytes()).await.ok()?;
        if let Reply::Close(_) = reply {
            return stream.shutdown().await.ok();
        }
    }
}

async fn read_request(stream: &mut BufReader<Stream>) -> Option<Request> {
    let mut head = String::new();
    while !head.ends_with("\r\n\r\n") {
        stream.read_line(&mut head).await.ok().filter(|count| *count > 0)?;
    }
    let line = head.lines().next()?.strip_suffix(" HTTP/1.1")?.to_owned();
    let fields = head.lines().filter_map(|line| line.split_once(": "));
    let fields = fields.map(|(name, value)| (name.to_lowercase(), value.to_owned())).collect();
    let request = Request { line, fields, body: String::new() };
    let mut body = vec![0; request.field("content-length").map_or(0, |length| length.parse().unwrap())];
    stream.read_exact(&mut body).await.ok()?;
    Some(Request { body: String::from_utf8(body).unwrap(), ..request })
}

/// A record of partition 0 with the timestamp 1000.
pub fn sink_record(topic: &str, offset: i64, key: impl Into<Value>, value: SchemaAndValue) -> SinkRecord {
    let partition = TopicPartition::new(topic, 0);
    let timestamp_ms = Some(1000);
    let origin = Origin { partition, offset, timestamp_ms, key: None, value: None, headers: Vec::new() };
    let key = SchemaAndValue::schemaless(key);
    SinkRecord {
        record: Record { key, partition: Some(0), timestamp_ms, ..Record::new(topic, value) },
        origin,
    }
}
