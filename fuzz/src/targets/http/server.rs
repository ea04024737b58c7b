//! Requests to the server: any bytes, and those that our client writes.

use std::cell::RefCell;
use std::rc::Rc;
use std::time::Duration;

use bytes::Bytes;
use klamm_http::server::serve_connection;
use klamm_http::{Duplex, Head, Method, Options, Reply, Request, Response, Status, is_cross_site};
use tokio::sync::mpsc;

use super::stream::{Ending, Scripted};
use super::{BODY_BYTES_MAX, client};
use crate::input::{Cuts, Input, seed, seeds_of};
use crate::parts::{Accepted, Part};
use crate::runtime::complete;

pub const REQUESTS: Part = Part::new("HTTP requests", requests, request_seeds);
pub const EXCHANGE: Part = Part::new("HTTP between our client and server", exchange, exchange_seeds);

/// The requests that have reached the handler.
type Handled = Vec<(Head, Bytes)>;

/// The options of the listener for metrics, or those of an API.
fn options(is_api: bool) -> Options {
    let pages = Options { head_bytes_max: 1024, ..Options::new("localhost") };
    if !is_api {
        return pages;
    }
    Options {
        methods: &[Method::Get, Method::Head, Method::Post, Method::Put, Method::Delete],
        body_bytes_max: BODY_BYTES_MAX,
        idle_time_max: Some(Duration::from_secs(30)),
        ..pages
    }
}

async fn serve(stream: &mut dyn Duplex, options: Options) -> Handled {
    let handled = Rc::new(RefCell::new(Handled::new()));
    let noted = handled.clone();
    let handler = async move |request: Request| {
        let reply = reply(&request, noted.borrow().len());
        noted.borrow_mut().push((request.head, request.body));
        reply
    };
    let peer = Request::new(Head::new(Method::Get, "/"), "").peer;
    // An error only says that the client has left or is too slow.
    let _ = serve_connection(stream, peer, Rc::new(options), Rc::new(handler)).await;
    handled.take()
}

/// Has the number of the request in a field. The flag `parts` in the query asks for a response in parts.
fn reply(request: &Request, number: usize) -> Reply {
    let status = if is_cross_site(&request.head) { Status::Forbidden } else { Status::Ok };
    let response = Response::new(status, "text/plain", request.body.clone());
    let response = response.with_field("x-request", number.to_string());
    if !request.head.has_flag("parts") {
        return response.into();
    }
    let (sender, parts) = mpsc::channel(2);
    for part in [klamm_http::Part::Data(request.body.clone()), klamm_http::Part::End] {
        sender.try_send(part).expect("room for two parts");
    }
    Reply::Streamed(response, parts)
}

/// The connection ends, each request that is handled has a response, and the handler gets the same requests however the
/// bytes are cut. Refusals may differ: a malformed head that arrives in parts is noticed only at its end.
fn requests(mut input: Input<'_>) -> Accepted {
    let options = options(input.flag());
    let ending = input.pick(&Ending::ALL);
    let cuts = input.cuts();
    let bytes = input.rest();
    let [whole, cut] = [Cuts::NONE, cuts].map(|cuts| {
        let mut stream = Scripted::new(bytes, cuts, ending);
        let handled = complete(serve(&mut stream, options.clone()));
        let written = String::from_utf8_lossy(&stream.written);
        for number in 0..handled.len() {
            assert!(written.contains(&format!("\r\nx-request: {number}\r\n")), "{written}");
        }
        handled
    });
    assert_eq!(cut, whole);
    assert!(options.idle_time_max.is_some() || whole.len() <= 1);
    for (head, body) in &whole {
        assert!(options.methods.contains(&head.method) && body.len() <= options.body_bytes_max, "{head:?}");
    }
    (!whole.is_empty()).then_some(())
}

/// A body within the limit arrives and returns unchanged, a larger one is refused, and no value can add a field.
fn exchange(mut input: Input<'_>) -> Accepted {
    let (near, mut far) = tokio::io::duplex(1 + usize::from(input.byte()));
    let value = input.text().filter(|value| value.len() <= 512)?;
    let body = input.rest();
    let mut fetch = client::fetch(Method::Post).with_body("text/plain", body.to_vec());
    fetch.fields.push(("X-Value", value.to_owned()));
    let both = async { tokio::join!(fetch.send_on(Box::new(near)), serve(&mut far, options(true))) };
    let (fetched, handled) = complete(both);
    let fetched = fetched.expect("a response");
    if body.len() > BODY_BYTES_MAX {
        assert_eq!((fetched.status, handled.len()), (413, 0));
        return Some(());
    }
    assert_eq!((fetched.status, &fetched.body[..], handled.len()), (200, body, 1));
    assert_eq!(handled[0].0.field("x-value"), value.replace(char::is_control, " ").trim());
    Some(())
}

fn request_seeds() -> Vec<Vec<u8>> {
    let pages = [
        "GET /metrics?x=1&dialect=a,e HTTP/1.1\r\nHost: localhost:9404\r\naccept: text/plain\r\n\r\n",
        "HEAD http://[::1]:80/healthz HTTP/1.0\r\nContent-Length: 0\r\nOrigin: http://a\r\n\r\n",
    ];
    let api = [
        "PUT /a HTTP/1.1\r\ncontent-length: 3\r\n\r\nxyzDELETE /b HTTP/1.1\r\nconnection: close\r\n\r\n",
        "POST /?parts HTTP/1.1\r\nexpect: 100-continue\r\ncontent-length: 2\r\n\r\n{}",
        "POST / HTTP/1.1\r\ntransfer-encoding: chunked\r\n\r\n2;a=b\r\nab\r\n0\r\nc: d\r\n\r\nGET / HTTP/1.1\r\n\r\n",
    ];
    let mut seeds = seeds_of(&[0, 0, 9, 0, 0, 0], &pages);
    seeds.extend(seeds_of(&[1, 0, 1, 2, 3, 40], &api));
    seeds.extend(seeds_of(&[1, 1, 17, 1, 1, 5], &api));
    seeds
}

fn exchange_seeds() -> Vec<Vec<u8>> {
    vec![seed(&[0], &[b"a\r\nb: c"], b"{}"), seed(&[63], &[b""], &[b'x'; BODY_BYTES_MAX + 1])]
}
