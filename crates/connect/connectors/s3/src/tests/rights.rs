//! The sink with a server on loopback that accepts uploads, and refuses to read.

use std::io::{BufRead, BufReader, Read, Write};
use std::net::TcpListener;
use std::rc::Rc;
use std::sync::mpsc::{Sender, channel};

use klamm_connect_api::plugin::MemoryHost;
use klamm_connect_api::{Context, FailureKind, Sink};
use klamm_store::Environment;

use super::fixtures::{Pairs, numbered, settings};
use crate::bucket::backend;
use crate::sink::S3Sink;

type Refusal = (u16, &'static str);

const DENIED: Refusal = (403, "AccessDenied");
const MISSING: Refusal = (404, "NoSuchKey");

fn serve(listener: &TcpListener, of_other_names: Refusal, uploads: &Sender<()>) {
    for stream in listener.incoming() {
        let mut reader = BufReader::new(stream.unwrap());
        let head: Vec<_> =
            (&mut reader).lines().map_while(Result::ok).take_while(|it| !it.is_empty()).collect();
        let Some(request) = head.first() else { continue };
        let length = |line: &String| line.to_lowercase().strip_prefix("content-length: ")?.parse().ok();
        reader.read_exact(&mut vec![0; head.iter().find_map(length).unwrap_or(0)]).unwrap();
        let (status, code) = if request.contains(".json ") { DENIED } else { of_other_names };
        let (status, body) = match request.starts_with("PUT") {
            true => uploads.send(()).map(|()| (200, String::new())).unwrap(),
            false => (status, format!("<Error><Code>{code}</Code></Error>")),
        };
        let fields = format!("Connection: close\r\nETag: \"1\"\r\nContent-Length: {}", body.len());
        write!(reader.get_mut(), "HTTP/1.1 {status} Status\r\n{fields}\r\n\r\n{body}").unwrap();
    }
}

/// The result of writing one object, and the number of uploads.
async fn write(of_other_names: Refusal, pairs: Pairs<'_>) -> (Result<(), FailureKind>, usize) {
    let (listener, (sender, uploads)) = (TcpListener::bind("127.0.0.1:0").unwrap(), channel());
    let url = format!("http://{}", listener.local_addr().unwrap());
    std::thread::spawn(move || serve(&listener, of_other_names, &sender));
    let server = [
        ("store.url", url.as_str()),
        ("s3.bucket.name", "bucket"),
        ("aws.access.key.id", "id"),
        ("aws.secret.access.key", "secret"),
        ("flush.size", "1"),
    ];
    let settings = settings(&[&server[..], pairs].concat());
    let context = Context::new("c", Rc::new(MemoryHost::default()));
    let mut sink =
        S3Sink::new(&settings, &context, &backend(&settings).unwrap(), Environment::default()).unwrap();
    (sink.put(vec![numbered(0)]).await.map_err(|failure| failure.kind), uploads.try_iter().count())
}

#[tokio::test]
async fn credentials_that_may_only_write_suffice_unless_the_check_is_required() {
    assert_eq!(write(DENIED, &[]).await, (Ok(()), 1));
    assert_eq!(write(DENIED, &[("klamm.existing.objects", "fail")]).await, (Err(FailureKind::Fatal), 0));
}

#[tokio::test]
async fn an_object_that_exists_and_cannot_be_read_is_kept() {
    assert_eq!(write(MISSING, &[]).await, (Err(FailureKind::Fatal), 0));
}
