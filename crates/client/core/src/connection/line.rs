//! The sending side of a connection.

use std::io::{self, IoSlice};
use std::sync::Arc;

use bytes::Bytes;
use tokio::io::{AsyncWriteExt, WriteHalf};
use tokio::sync::mpsc;

use super::dial::Transport;
use super::frame::Frame;
use crate::connection::traffic::Meter;

/// Smaller pieces are copied together, because a transport may need a system call for each.
const DIRECT_BYTES_MIN: usize = 64 << 10;
/// Number of copied bytes after which they are written.
const JOINED_BYTES_MAX: usize = 192 << 10;
/// Maximum number of large pieces in one write.
const DIRECT_PIECES_MAX: usize = 64;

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
        let mut direct = Vec::new();
        for frame in frames {
            for piece in frame.pieces() {
                if self.joined.len() >= JOINED_BYTES_MAX || direct.len() >= DIRECT_PIECES_MAX {
                    self.write(&std::mem::take(&mut direct)).await?;
                }
                match piece.len() >= DIRECT_BYTES_MIN {
                    true => direct.push((self.joined.len(), piece)),
                    false => self.joined.extend_from_slice(piece),
                }
            }
            self.meter.sent(frame.size());
        }
        self.write(&direct).await?;
        self.write.flush().await
    }

    /// Writes the copied bytes, and the other pieces at their positions between them.
    async fn write(&mut self, direct: &[(usize, &[u8])]) -> io::Result<()> {
        let mut slices = Vec::with_capacity(2 * direct.len() + 1);
        let mut from = 0;
        for (at, piece) in direct {
            slices.extend([IoSlice::new(&self.joined[from..*at]), IoSlice::new(piece)]);
            from = *at;
        }
        slices.push(IoSlice::new(&self.joined[from..]));
        slices.retain(|slice| !slice.is_empty());
        let mut unsent = &mut slices[..];
        while !unsent.is_empty() {
            let written = match unsent {
                [one] => self.write.write(one).await?,
                _ => self.write.write_vectored(unsent).await?,
            };
            if written == 0 {
                return Err(io::ErrorKind::WriteZero.into());
            }
            IoSlice::advance_slices(&mut unsent, written);
        }
        self.joined.clear();
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use klamm_base::codec::{Gap, Writer};
    use klamm_wire::ApiKey;
    use tokio::io::AsyncReadExt;

    use super::super::frame;
    use super::*;

    fn frame_with(sizes: &[usize]) -> Frame {
        let encode = |writer: &mut Writer, _| {
            for size in sizes {
                writer.buf.extend_from_slice(b"between");
                writer.gaps.push(Gap { at: writer.buf.len(), len: *size });
            }
            Ok(())
        };
        let batches =
            sizes.iter().enumerate().map(|(index, size)| Bytes::from(vec![index as u8; *size]).into());
        frame::request(ApiKey::Produce, 9, 1, "client", &encode, batches.collect()).expect("a frame")
    }

    #[tokio::test]
    async fn pieces_keep_their_order_in_partial_writes() {
        let frames = [&[10, 70_000, 5][..], &[60_000; 5], &[DIRECT_BYTES_MIN; 70], &[]].map(frame_with);
        let (near, mut far) = tokio::io::duplex(9_973);
        let (_, write) = tokio::io::split(Box::new(near) as Box<dyn Transport>);
        let mut line = Line::new(write, Arc::default(), mpsc::channel(1).1);
        let expected = frames.iter().flat_map(Frame::pieces).collect::<Vec<_>>().concat();
        let mut received = vec![0; expected.len()];
        let (sent, read) = tokio::join!(line.send(&frames), far.read_exact(&mut received));
        sent.and(read).expect("open");
        assert!(received == expected);
    }
}
