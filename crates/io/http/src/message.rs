//! Requests and responses.

use std::net::{Ipv4Addr, SocketAddr};

use bytes::Bytes;
use tokio::sync::mpsc;

use crate::head::Head;
pub use crate::status::Status;

/// A complete request.
#[derive(Debug)]
pub struct Request {
    pub head: Head,
    pub body: Bytes,
    pub peer: Peer,
}

/// The client of a connection.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Peer {
    pub address: SocketAddr,
    pub is_encrypted: bool,
    /// The distinguished name in its certificate, if it has presented one.
    pub certificate_name: Option<String>,
}

impl Request {
    /// A request from loopback, without a certificate.
    pub fn new(head: Head, body: impl Into<Bytes>) -> Request {
        let peer =
            Peer { address: (Ipv4Addr::LOCALHOST, 0).into(), is_encrypted: false, certificate_name: None };
        Request { head, body: body.into(), peer }
    }
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Response {
    pub status: Status,
    pub content_type: &'static str,
    /// Further header fields. Names are in lower case.
    pub fields: Vec<(&'static str, String)>,
    pub body: Bytes,
}

/// What a handler returns.
#[derive(Debug)]
pub enum Reply {
    Whole(Response),
    /// The body consists of the parts. The receiver is dropped when the client has left. If the sender is dropped before
    /// [`Part::End`], the client learns that the body is incomplete.
    Streamed(Response, mpsc::Receiver<Part>),
}

#[derive(Debug)]
pub enum Part {
    Data(Bytes),
    End,
}

impl From<Response> for Reply {
    fn from(response: Response) -> Reply {
        Reply::Whole(response)
    }
}

impl Response {
    pub fn new(status: Status, content_type: &'static str, body: impl Into<Bytes>) -> Response {
        Response { status, content_type, fields: Vec::new(), body: body.into() }
    }

    /// A page of plain text, which ends with a line feed.
    pub fn text(status: Status, text: impl Into<String>) -> Response {
        Response::new(status, "text/plain; charset=utf-8", text.into() + "\n")
    }

    pub fn with_field(mut self, name: &'static str, value: impl Into<String>) -> Response {
        self.fields.push((name, value.into()));
        self
    }

    /// The bytes on the connection. The response to HEAD has the fields of the response to GET, and no body.
    pub(crate) fn encode(&self, is_head: bool, keeps_alive: bool) -> Vec<u8> {
        let has_body = !matches!(self.status, Status::NoContent | Status::NotModified);
        let size = has_body.then(|| format!("content-length: {}\r\n", self.body.len()));
        let mut bytes = self.encode_head(size.as_deref(), keeps_alive);
        if has_body && !is_head {
            bytes.extend_from_slice(&self.body);
        }
        bytes
    }

    /// `framing` has the field that says where the body ends; `None` without a body.
    pub(crate) fn encode_head(&self, framing: Option<&str>, keeps_alive: bool) -> Vec<u8> {
        let mut text = format!("HTTP/1.1 {}\r\n", self.status.line());
        if let Some(framing) = framing {
            text.extend(["content-type: ", self.content_type, "\r\n", framing]);
        }
        for (name, value) in &self.fields {
            // A line feed would begin another field.
            let value = value.replace(char::is_control, " ");
            text.extend([name, ": ", &value, "\r\n"]);
        }
        if self.fields.iter().all(|(name, _)| *name != "cache-control") {
            text += "cache-control: no-store\r\n";
        }
        text += "x-content-type-options: nosniff\r\n";
        text += if keeps_alive { "\r\n" } else { "connection: close\r\n\r\n" };
        text.into_bytes()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn values_cannot_add_fields() {
        let response = Response::text(Status::Ok, "a").with_field("location", "/x\r\nset-cookie: b");
        let text = String::from_utf8(response.encode(true, true)).expect("text");
        assert_eq!(
            text,
            "HTTP/1.1 200 OK\r\ncontent-type: text/plain; charset=utf-8\r\ncontent-length: 2\r\n\
             location: /x  set-cookie: b\r\ncache-control: no-store\r\nx-content-type-options: nosniff\r\n\r\n"
        );
    }
}
