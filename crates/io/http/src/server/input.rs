//! Reads the requests of a connection: the head, and a body with a length or in chunks.

use std::io;

use bytes::{Buf, Bytes, BytesMut};
use klamm_transport::Stream;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::time::timeout;

use super::memory::{NO_MEMORY, Share};
use crate::head::{Head, HeadFault, Method};
use crate::host::is_own_host;
use crate::message::{Response, Status};
use crate::options::Options;

/// Minimum free space of the buffer before each read from the connection.
const READ_BYTES: usize = 4096;

/// A connection, and the bytes that have arrived and are not parsed yet.
pub struct Input<'a> {
    pub stream: Stream,
    pub options: &'a Options,
    buffer: BytesMut,
}

/// Why there is no request.
pub enum Fault {
    Refused(Response),
    Io(io::Error),
}

impl From<io::Error> for Fault {
    fn from(error: io::Error) -> Fault {
        Fault::Io(error)
    }
}

impl Input<'_> {
    pub fn new(stream: Stream, options: &Options) -> Input<'_> {
        Input { stream, options, buffer: BytesMut::new() }
    }

    /// Waits until the next request begins.
    pub async fn wait(&mut self) -> io::Result<()> {
        if self.buffer.is_empty() { self.read().await } else { Ok(()) }
    }

    /// Completes when the client has closed the connection. What it sends meanwhile is discarded.
    pub async fn closed(&mut self) {
        while self.read().await.is_ok() {
            self.buffer.clear();
        }
    }

    pub async fn receive(&mut self, share: &mut Share<'_>) -> Result<(Head, Bytes), Fault> {
        let head = timeout(self.options.head_time_max, self.head()).await;
        let head = head.unwrap_or_else(|_| self.refuse(Status::RequestTimeout, "too slow"))?;
        if !is_own_host(head.host.as_deref(), &self.options.host, self.options.host_names.as_deref()) {
            return self
                .refuse(Status::MisdirectedRequest, "unknown host name: use localhost or an IP address");
        }
        let body = timeout(self.options.body_time_max, self.body(&head, share)).await;
        Ok((head, body.unwrap_or_else(|_| self.refuse(Status::RequestTimeout, "too slow"))?))
    }

    fn refuse<T>(&self, status: Status, reason: &str) -> Result<T, Fault> {
        Err(Fault::Refused((self.options.refusal)(status, reason)))
    }

    async fn head(&mut self) -> Result<Head, Fault> {
        let Options { methods, head_bytes_max, refusal, .. } = *self.options;
        let has_bodies = self.options.body_bytes_max > 0;
        loop {
            match Head::parse(&self.buffer[..self.buffer.len().min(head_bytes_max)], methods) {
                Ok(Some(head)) if has_bodies || (head.body_bytes == 0 && !head.is_chunked) => {
                    self.buffer.advance(head.len);
                    return Ok(head);
                }
                Ok(None) if self.buffer.len() >= head_bytes_max => {
                    return self.refuse(Status::HeadTooLarge, "too long");
                }
                Ok(None) => self.read().await?,
                Err(HeadFault::Malformed) => return self.refuse(Status::BadRequest, "not HTTP/1"),
                Err(HeadFault::BodySize) if has_bodies => {
                    return self
                        .refuse(Status::LengthRequired, "a body needs one valid content-length, or chunks");
                }
                Ok(Some(_)) | Err(HeadFault::BodySize) => {
                    return self.refuse(Status::BadRequest, "requests must not have a body");
                }
                Err(HeadFault::Method) => return Err(Fault::Refused(only(methods, refusal))),
            }
        }
    }

    async fn body(&mut self, head: &Head, share: &mut Share<'_>) -> Result<Bytes, Fault> {
        let mut body = Vec::new();
        let size = self.within_limit(0, head.body_bytes)?;
        if (head.is_chunked || self.buffer.len() < size) && head.has_word("expect", "100-continue") {
            self.stream.write_all(b"HTTP/1.1 100 Continue\r\n\r\n").await?;
        }
        if head.is_chunked {
            self.chunks(&mut body, share).await?;
        } else {
            self.append(&mut body, size, share).await?;
        }
        Ok(body.into())
    }

    /// The size of a body of `present` bytes with `more` bytes.
    fn within_limit(&self, present: usize, more: u64) -> Result<usize, Fault> {
        let bytes_max = self.options.body_bytes_max;
        match usize::try_from(more) {
            Ok(more) if more <= bytes_max - present => Ok(present + more),
            _ => self.refuse(Status::ContentTooLarge, &format!("at most {bytes_max} bytes")),
        }
    }

    /// Reads until the body has `size` bytes. Memory is allocated for bytes that arrive, not for the announced size.
    async fn append(&mut self, body: &mut Vec<u8>, size: usize, share: &mut Share<'_>) -> Result<(), Fault> {
        while body.len() < size {
            self.wait().await?;
            let count = self.buffer.len().min(size - body.len());
            if !share.resize(body.len() + count) {
                return self.refuse(Status::ServiceUnavailable, NO_MEMORY);
            }
            body.extend_from_slice(&self.buffer[..count]);
            self.buffer.advance(count);
        }
        Ok(())
    }

    async fn chunks(&mut self, body: &mut Vec<u8>, share: &mut Share<'_>) -> Result<(), Fault> {
        loop {
            let line = self.line().await?;
            let has_size = line.first().is_some_and(u8::is_ascii_hexdigit);
            let size = match httparse::parse_chunk_size(&line) {
                Ok(httparse::Status::Complete((_, 0))) if has_size => break,
                Ok(httparse::Status::Complete((_, size))) if has_size => {
                    self.within_limit(body.len(), size)?
                }
                _ => return self.refuse(Status::BadRequest, "malformed chunk"),
            };
            self.append(body, size, share).await?;
            if self.line().await? != b"\r\n"[..] {
                return self.refuse(Status::BadRequest, "malformed chunk");
            }
        }
        // Fields after the body are ignored.
        while self.line().await? != b"\r\n"[..] {}
        Ok(())
    }

    /// A line with its end, which must be CR LF: a proxy might find other lines otherwise.
    async fn line(&mut self) -> Result<BytesMut, Fault> {
        loop {
            match self.buffer.iter().position(|byte| *byte == b'\n') {
                Some(end) if self.buffer[..end].ends_with(b"\r") => return Ok(self.buffer.split_to(end + 1)),
                None if self.buffer.len() < self.options.head_bytes_max => self.read().await?,
                _ => return self.refuse(Status::BadRequest, "malformed chunk"),
            }
        }
    }

    async fn read(&mut self) -> io::Result<()> {
        self.buffer.reserve(READ_BYTES);
        match self.stream.read_buf(&mut self.buffer).await? {
            0 => Err(io::ErrorKind::UnexpectedEof.into()),
            _ => Ok(()),
        }
    }
}

/// The response to a method that is not one of `methods`.
pub fn method_not_allowed(methods: &[Method]) -> Response {
    only(methods, |status, reason| Response::text(status, reason))
}

fn only(methods: &[Method], refusal: fn(Status, &str) -> Response) -> Response {
    let names: Vec<_> = methods.iter().map(|method| method.name()).collect();
    refusal(Status::MethodNotAllowed, &format!("{} only", names.join(" and ")))
        .with_field("allow", names.join(", "))
}
