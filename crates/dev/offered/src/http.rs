//! Sends one HTTP request to a service of the test.

use std::io::{Read, Write};
use std::net::TcpStream;
use std::time::Duration;

const TIMEOUT: Duration = Duration::from_secs(60);

pub struct Response {
    pub status: u16,
    pub body: String,
}

/// The body of a successful GET.
#[track_caller]
pub fn get(url: &str) -> String {
    let Response { status, body } = send("GET", url, "");
    assert_eq!(status, 200, "{url}: {body}");
    body
}

/// `url` begins with `http://` and has a path. `body` is JSON or empty.
pub fn send(method: &str, url: &str, body: &str) -> Response {
    let (address, path) = url.trim_start_matches("http://").split_once('/').expect("a URL with a path");
    let mut socket = TcpStream::connect(address).unwrap_or_else(|error| panic!("{url}: {error}"));
    socket.set_read_timeout(Some(TIMEOUT)).expect("a TCP socket");
    let request = format!(
        "{method} /{path} HTTP/1.1\r\nHost: {address}\r\nConnection: close\r\n\
         Content-Type: application/json\r\nContent-Length: {}\r\n\r\n{body}",
        body.len()
    );
    socket.write_all(request.as_bytes()).expect("the request is sent");
    let mut response = String::new();
    socket.read_to_string(&mut response).unwrap_or_else(|error| panic!("{method} {url}: {error}"));
    let (head, body) = response.split_once("\r\n\r\n").expect("a response");
    let status = head.split(' ').nth(1).and_then(|code| code.parse().ok()).expect("a status");
    Response { status, body: body.to_owned() }
}
