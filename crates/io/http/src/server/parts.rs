//! Sends a response whose body is produced in parts. Its connection serves no further request.

use std::io;

use tokio::io::AsyncWriteExt;
use tokio::sync::mpsc;
use tokio::time::timeout;

use super::input::Input;
use crate::head::{Head, Method};
use crate::message::{Part, Response};

/// How the client learns where the body ends.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Framing {
    Chunks,
    /// The body ends with the connection. Used for HTTP/1.0, which some proxies speak.
    Close,
    /// The response to HEAD.
    HeadOnly,
}

impl Framing {
    pub fn of(request: &Head) -> Framing {
        match request.method {
            Method::Head => Framing::HeadOnly,
            _ if request.knows_chunks => Framing::Chunks,
            _ => Framing::Close,
        }
    }
}

/// Takes the next part only when the last one has been written, so a slow client slows the sender down.
pub async fn send(
    input: &mut Input<'_>,
    response: &Response,
    mut parts: mpsc::Receiver<Part>,
    framing: Framing,
) -> io::Result<()> {
    let field = if framing == Framing::Chunks { "transfer-encoding: chunked\r\n" } else { "" };
    write(input, &response.encode_head(Some(field), false)).await?;
    if framing == Framing::HeadOnly {
        return Ok(());
    }
    loop {
        let part = tokio::select! {
            part = parts.recv() => part,
            () = input.closed() => None,
        };
        match (part.ok_or(io::ErrorKind::ConnectionAborted)?, framing) {
            // An empty chunk would end the body.
            (Part::Data(data), _) if data.is_empty() => {}
            (Part::Data(data), Framing::Chunks) => write(input, &chunk(&data)).await?,
            (Part::Data(data), _) => write(input, &data).await?,
            (Part::End, Framing::Chunks) => return write(input, &chunk(&[])).await,
            (Part::End, _) => return Ok(()),
        }
    }
}

fn chunk(data: &[u8]) -> Vec<u8> {
    [format!("{:x}\r\n", data.len()).as_bytes(), data, b"\r\n"].concat()
}

pub async fn write(input: &mut Input<'_>, bytes: &[u8]) -> io::Result<()> {
    let send_time_max = input.options.send_time_max;
    let written = async {
        input.stream.write_all(bytes).await?;
        input.stream.flush().await
    };
    timeout(send_time_max, written).await?
}
