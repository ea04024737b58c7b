//! Reads a response (RFC 9112): with a length, in chunks, or up to the end of the connection.

use std::fmt;

use bytes::{Buf, BufMut, Bytes, BytesMut};
use httparse::Status;
use tokio::io::{AsyncRead, AsyncReadExt};

use super::fault::FetchFault;

/// Maximum size of a head, and of the line before a chunk.
const HEAD_BYTES_MAX: usize = 64 << 10;
/// Maximum number of header fields.
const FIELDS_MAX: usize = 128;
/// Minimum free space of the buffer before each read.
const READ_BYTES: usize = 8 << 10;

/// A complete response.
#[derive(Clone, PartialEq, Eq)]
pub struct Fetched {
    pub status: u16,
    /// Header fields. Names are in lower case.
    pub fields: Vec<(String, String)>,
    pub body: Bytes,
}

impl Fetched {
    /// The first value of a header field, whose name is given in lower case.
    pub fn field(&self, name: &str) -> Option<&str> {
        self.fields.iter().find(|(found, _)| found == name).map(|(_, value)| value.as_str())
    }
}

/// The body may contain a secret.
impl fmt::Debug for Fetched {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Fetched").field("status", &self.status).finish_non_exhaustive()
    }
}

/// Where the body ends.
pub enum Framing {
    Length(usize),
    Chunks,
    Close,
}

/// The connection, and the bytes that have arrived and are not parsed yet.
pub struct Input<R> {
    pub stream: R,
    pub buffer: BytesMut,
}

pub async fn read(stream: impl AsyncRead + Unpin, bytes_max: usize) -> Result<Fetched, FetchFault> {
    Ok(Input { stream, buffer: BytesMut::new() }.response(bytes_max).await?.0)
}

/// Also returns whether the connection can carry another request.
pub async fn read_persistent(
    stream: impl AsyncRead + Unpin,
    bytes_max: usize,
) -> Result<(Fetched, bool), FetchFault> {
    let mut input = Input { stream, buffer: BytesMut::new() };
    let (fetched, keeps_alive) = input.response(bytes_max).await?;
    let has_ended = match framing(&fetched)? {
        Framing::Length(_) => true,
        Framing::Chunks => keeps_alive && input.parse(trailer).await.is_ok(),
        Framing::Close => false,
    };
    Ok((fetched, keeps_alive && has_ended && input.buffer.is_empty()))
}

/// Reads only the head of a response.
pub async fn read_status(stream: impl AsyncRead + Unpin) -> Result<u16, FetchFault> {
    Ok(Input { stream, buffer: BytesMut::new() }.parse(head).await?.0.status)
}

/// A value and the number of its bytes; `None` while bytes are missing.
pub type Parsed<T> = Result<Option<(usize, T)>, FetchFault>;

impl<R: AsyncRead + Unpin> Input<R> {
    /// The final response, and whether its head allows another request.
    async fn response(&mut self, bytes_max: usize) -> Result<(Fetched, bool), FetchFault> {
        let (fetched, keeps_alive) = self.final_head().await?;
        let body = match framing(&fetched)? {
            Framing::Length(length) if length > bytes_max => return Err(FetchFault::TooLarge { bytes_max }),
            Framing::Length(length) => self.sized(length).await?,
            Framing::Chunks => self.chunks(bytes_max).await?,
            Framing::Close => self.rest(bytes_max).await?,
        };
        Ok((Fetched { body: body.freeze(), ..fetched }, keeps_alive))
    }

    /// Skips the interim responses.
    pub async fn final_head(&mut self) -> Result<(Fetched, bool), FetchFault> {
        loop {
            let (fetched, keeps_alive) = self.parse(head).await?;
            if fetched.status >= 200 {
                return Ok((fetched, keeps_alive));
            }
        }
    }

    /// Reads a body into one allocation of exactly its size.
    async fn sized(&mut self, length: usize) -> Result<BytesMut, FetchFault> {
        let mut body = BytesMut::with_capacity(length);
        body.extend_from_slice(&self.buffer.split_to(length.min(self.buffer.len())));
        while body.len() < length {
            let missing = length - body.len();
            if self.stream.read_buf(&mut (&mut body).limit(missing)).await? == 0 {
                return Err(FetchFault::Incomplete);
            }
        }
        Ok(body)
    }

    /// False at the end of the connection.
    pub async fn fill(&mut self) -> Result<bool, FetchFault> {
        self.buffer.reserve(READ_BYTES);
        Ok(self.stream.read_buf(&mut self.buffer).await? > 0)
    }

    pub async fn parse<T>(&mut self, parser: fn(&[u8]) -> Parsed<T>) -> Result<T, FetchFault> {
        loop {
            if let Some((length, value)) = parser(&self.buffer)? {
                self.buffer.advance(length);
                return Ok(value);
            }
            if self.buffer.len() > HEAD_BYTES_MAX {
                return Err(FetchFault::TooLarge { bytes_max: HEAD_BYTES_MAX });
            }
            if !self.fill().await? {
                return Err(FetchFault::Incomplete);
            }
        }
    }

    pub async fn take(&mut self, length: usize) -> Result<BytesMut, FetchFault> {
        while self.buffer.len() < length {
            if !self.fill().await? {
                return Err(FetchFault::Incomplete);
            }
        }
        Ok(self.buffer.split_to(length))
    }

    async fn chunks(&mut self, bytes_max: usize) -> Result<BytesMut, FetchFault> {
        let mut body = BytesMut::new();
        loop {
            match usize::try_from(self.parse(chunk_size).await?) {
                Ok(0) => return Ok(body),
                Ok(size) if size <= bytes_max - body.len() => body.extend_from_slice(&self.take(size).await?),
                _ => return Err(FetchFault::TooLarge { bytes_max }),
            }
            if self.take(2).await?[..] != *b"\r\n" {
                return Err(FetchFault::Malformed("chunk"));
            }
        }
    }

    async fn rest(&mut self, bytes_max: usize) -> Result<BytesMut, FetchFault> {
        while self.buffer.len() <= bytes_max {
            if !self.fill().await? {
                return Ok(self.buffer.split());
            }
        }
        Err(FetchFault::TooLarge { bytes_max })
    }
}

/// The response without its body, and whether the server keeps the connection open.
fn head(bytes: &[u8]) -> Parsed<(Fetched, bool)> {
    let mut fields = [httparse::EMPTY_HEADER; FIELDS_MAX];
    let mut response = httparse::Response::new(&mut fields);
    let Status::Complete(length) = response.parse(bytes).map_err(|_| FetchFault::Malformed("head"))? else {
        return Ok(None);
    };
    let status = response.code.ok_or(FetchFault::Malformed("status"))?;
    let fields = response.headers.iter().map(|field| {
        (field.name.to_ascii_lowercase(), String::from_utf8_lossy(field.value).trim().to_owned())
    });
    let fetched = Fetched { status, fields: fields.collect(), body: Bytes::new() };
    let mut options = fetched.field("connection").unwrap_or_default().split(',');
    let closes = options.any(|option| option.trim().eq_ignore_ascii_case("close"));
    Ok(Some((length, (fetched, response.version == Some(1) && !closes))))
}

/// The fields and the empty line after the last chunk.
fn trailer(bytes: &[u8]) -> Parsed<()> {
    let mut fields = [httparse::EMPTY_HEADER; FIELDS_MAX];
    match httparse::parse_headers(bytes, &mut fields).map_err(|_| FetchFault::Malformed("trailer"))? {
        Status::Complete((length, _)) => Ok(Some((length, ()))),
        Status::Partial => Ok(None),
    }
}

pub fn framing(head: &Fetched) -> Result<Framing, FetchFault> {
    match (head.field("transfer-encoding"), head.field("content-length")) {
        _ if matches!(head.status, 204 | 304) => Ok(Framing::Length(0)),
        (Some(coding), _) if coding.eq_ignore_ascii_case("chunked") => Ok(Framing::Chunks),
        (Some(_), _) => Err(FetchFault::Malformed("Transfer-Encoding")),
        (None, Some(text)) => {
            text.parse().map(Framing::Length).map_err(|_| FetchFault::Malformed("Content-Length"))
        }
        (None, None) => Ok(Framing::Close),
    }
}

pub fn chunk_size(bytes: &[u8]) -> Parsed<u64> {
    match httparse::parse_chunk_size(bytes).map_err(|_| FetchFault::Malformed("chunk"))? {
        Status::Complete(size) => Ok(Some(size)),
        Status::Partial => Ok(None),
    }
}
