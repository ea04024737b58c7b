//! A connection whose other side sends given bytes in given reads, and accepts all that is written.

use std::collections::VecDeque;
use std::io;
use std::pin::Pin;
use std::task::{Context, Poll};

use bytes::Bytes;
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};

use crate::input::Cuts;

/// What the other side does after its last byte.
#[derive(Clone, Copy)]
pub enum Ending {
    Close,
    Silence,
}

impl Ending {
    pub const ALL: [Ending; 2] = [Ending::Close, Ending::Silence];
}

pub struct Scripted {
    reads: VecDeque<Bytes>,
    /// Whether the next read finds nothing, as it does on a socket between two packets.
    is_paused: bool,
    ending: Ending,
    pub written: Vec<u8>,
}

impl Scripted {
    pub fn new(bytes: &[u8], cuts: Cuts, ending: Ending) -> Scripted {
        let reads = cuts.split(bytes).map(Bytes::copy_from_slice).collect();
        Scripted { reads, is_paused: false, ending, written: Vec::new() }
    }
}

impl AsyncRead for Scripted {
    fn poll_read(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        if std::mem::take(&mut self.is_paused) {
            cx.waker().wake_by_ref();
            return Poll::Pending;
        }
        let Some(read) = self.reads.front_mut() else {
            return match self.ending {
                Ending::Close => Poll::Ready(Ok(())),
                Ending::Silence => Poll::Pending,
            };
        };
        buffer.put_slice(&read.split_to(read.len().min(buffer.remaining())));
        if read.is_empty() {
            self.reads.pop_front();
            self.is_paused = true;
        }
        Poll::Ready(Ok(()))
    }
}

impl AsyncWrite for Scripted {
    fn poll_write(mut self: Pin<&mut Self>, _: &mut Context<'_>, bytes: &[u8]) -> Poll<io::Result<usize>> {
        self.written.extend_from_slice(bytes);
        Poll::Ready(Ok(bytes.len()))
    }

    fn poll_flush(self: Pin<&mut Self>, _: &mut Context<'_>) -> Poll<io::Result<()>> {
        Poll::Ready(Ok(()))
    }

    fn poll_shutdown(self: Pin<&mut Self>, _: &mut Context<'_>) -> Poll<io::Result<()>> {
        Poll::Ready(Ok(()))
    }
}
