//! The sending side of a connection.

use std::io;
use std::sync::Arc;

use bytes::Bytes;
use tokio::io::{AsyncWriteExt, WriteHalf};
use tokio::sync::mpsc;

use super::dial::Transport;
use super::frame::Frame;
use crate::traffic::Meter;

/// Smaller pieces are copied together, because that costs less than a system call for each.
const DIRECT_BYTES_MIN: usize = 64 << 10;
/// Number of copied bytes after which they are written.
const JOINED_BYTES_MAX: usize = 192 << 10;

pub struct Line {
    write: WriteHalf<Box<dyn Transport>>,
    joined: Vec<u8>,
    meter: Arc<Meter>,
    /// Responses with [`SASL_ID`](super::frame::SASL_ID).
    #[cfg_attr(not(feature = "sasl"), expect(dead_code))]
    pub responses: mpsc::Receiver<Bytes>,
}

impl Line {
    pub fn new(
        write: WriteHalf<Box<dyn Transport>>,
        meter: Arc<Meter>,
        responses: mpsc::Receiver<Bytes>,
    ) -> Line {
        Line { write, joined: Vec::new(), meter, responses }
    }

    pub async fn send(&mut self, frames: &[Frame]) -> io::Result<()> {
        for frame in frames {
            for piece in frame.pieces() {
                let is_direct = piece.len() >= DIRECT_BYTES_MIN;
                if is_direct || self.joined.len() >= JOINED_BYTES_MAX {
                    self.write_joined().await?;
                }
                match is_direct {
                    true => self.write.write_all(piece).await?,
                    false => self.joined.extend_from_slice(piece),
                }
            }
            self.meter.sent(frame.size());
        }
        self.write_joined().await?;
        self.write.flush().await
    }

    async fn write_joined(&mut self) -> io::Result<()> {
        self.write.write_all(&self.joined).await?;
        self.joined.clear();
        Ok(())
    }
}
