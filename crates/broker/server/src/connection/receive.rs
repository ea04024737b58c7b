//! Splits the received bytes into frames: a size of four bytes, then that number of bytes. Kafka: `NetworkReceive`.
//!
//! Memory is allocated for bytes that have arrived, not for the announced size: a client that announces 100 MiB and
//! sends ten bytes uses a few bytes. The buffer of an incomplete frame has at most four times the size of what has
//! arrived, unless the connection has already sent a complete frame of that size.

use std::io;
use std::pin::pin;
use std::task::{Context, Poll};

use bytes::{BufMut, Bytes, BytesMut};
use klamm_transport::{BufferSizes, Stream};
use tokio::io::AsyncReadExt;

use super::buffers::{Buffer, Buffers, ROOM_BYTES};

/// Length of the size field of a frame.
const SIZE_BYTES: usize = 4;

/// Maximum size of frames that are copied out of the shared buffer: a request of 100 bytes that waits for long (a
/// fetch, a join) must not hold 256 KiB.
pub const COPIED_BYTES_MAX: usize = 4096;

/// The same maximum for requests that may wait for any time, and for all requests when memory is short.
pub const PARKED_BYTES_MAX: usize = 64 * 1024;

/// Maximum size of small frames, which are still received when memory is short.
const SMALL_BYTES_MAX: usize = 64 * 1024;

/// Maximum size of an unfinished frame that is moved to its own small buffer between two turns.
const MOVED_BYTES_MAX: usize = 64 * 1024;

/// The buffer grows when less than this is free.
const SPARE_BYTES_MIN: usize = ROOM_BYTES / 4;

/// Maximum buffer size for bytes that have not arrived yet, on connections that have sent frames of that size.
const TRUSTED_BYTES_MAX: usize = 4 * 1024 * 1024;

/// The limits of a read while memory is short: for a frame that is known to be large, and for others, whose size may not
/// have arrived yet. Otherwise the beginnings of large frames would fill the memory that is left for small ones.
const LEAN_LARGE_READ_BYTES: usize = 128 * 1024;
pub const LEAN_READ_BYTES: usize = 4 * 1024;

/// Size class of a frame, which decides how much free memory it needs.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum FrameSize {
    /// The frame has at most 64 KiB, or its size has not arrived yet.
    Small,
    /// The frame is at most twice as large as the largest one that this connection has completed.
    Proven,
    Large,
    /// The frame is larger than 4 MiB.
    Huge,
}

/// Connections that send frames of this size get a receive buffer of [`WIDE_BUFFER_BYTES`] in the kernel.
const WIDE_FRAME_BYTES_MIN: usize = 128 * 1024;

/// With Kafka's 100 KiB, a frame of 1 MiB takes eight reads and as many wake-ups, and a quarter more CPU than with
/// this size (docs/internals/adr/0004-sizes-of-io.md).
const WIDE_BUFFER_BYTES: usize = 512 * 1024;

/// An invalid frame size. The connection is closed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum FrameFault {
    /// The size is zero or negative.
    #[error("invalid request size {0}")]
    Size(i32),
    /// The size is above the listener's limit (`socket.request.max.bytes`), or the limit before authentication.
    #[error("request size {size} is larger than socket.request.max.bytes={size_max}")]
    TooLarge { size: i32, size_max: usize },
}

/// A protocol that clients use on the wrong port.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Protocol {
    Tls,
    Http,
}

impl FrameFault {
    /// The protocol whose messages begin with the four bytes that were read as a size.
    pub fn other_protocol(&self) -> Option<Protocol> {
        let FrameFault::TooLarge { size, .. } = self else { return None };
        match &size.to_be_bytes() {
            [0x16, 0x03, ..] => Some(Protocol::Tls),
            b"GET " | b"POST" | b"PUT " | b"HEAD" | b"OPTI" | b"PRI " => Some(Protocol::Http),
            _ => None,
        }
    }
}

/// The receiving half of a connection.
pub struct Receive {
    buffer: Buffer,
    frame_bytes_max: usize,
    allows_empty: bool,
    is_lean: bool,
    /// Size of the largest completed frame, up to [`TRUSTED_BYTES_MAX`]: the buffer may have this size at once.
    trusted_bytes: usize,
    /// Size of the kernel's receive buffer; `None` when the kernel chooses it.
    socket_buffer_bytes: Option<usize>,
}

impl Receive {
    pub fn new(frame_bytes_max: usize, socket_buffer_bytes: Option<usize>) -> Self {
        Receive {
            buffer: Buffer::default(),
            frame_bytes_max,
            allows_empty: false,
            is_lean: false,
            trusted_bytes: 0,
            socket_buffer_bytes,
        }
    }

    pub fn set_frame_bytes_max(&mut self, bytes: usize) {
        self.frame_bytes_max = bytes;
    }

    /// A SASL token without a header may be empty.
    pub fn set_allows_empty(&mut self, allows_empty: bool) {
        self.allows_empty = allows_empty;
    }

    /// Sets whether memory is short, so that reads end soon after the frame that is arriving.
    pub fn set_lean(&mut self, is_lean: bool) {
        self.is_lean = is_lean;
    }

    /// The size of the next frame; `None` until its four bytes have arrived.
    fn announced(&self) -> Result<Option<usize>, FrameFault> {
        let Some(size) = self.buffer.bytes.first_chunk::<SIZE_BYTES>() else { return Ok(None) };
        let size = i32::from_be_bytes(*size);
        match usize::try_from(size) {
            Ok(0) if self.allows_empty => Ok(Some(0)),
            Ok(0) | Err(_) => Err(FrameFault::Size(size)),
            Ok(bytes) if bytes > self.frame_bytes_max => {
                Err(FrameFault::TooLarge { size, size_max: self.frame_bytes_max })
            }
            Ok(bytes) => Ok(Some(bytes)),
        }
    }

    /// The same, with 0 for a size that has not arrived or is invalid.
    pub fn announced_bytes(&self) -> usize {
        self.announced().ok().flatten().unwrap_or(0)
    }

    /// The next frame without its size if it is complete. Of a frame with an invalid size, the bytes that have arrived.
    pub fn peek(&self) -> Option<&[u8]> {
        let bytes = &self.buffer.bytes[..];
        match self.announced() {
            Ok(None) => None,
            Ok(Some(size)) => bytes.get(SIZE_BYTES..SIZE_BYTES + size),
            Err(_) => Some(&bytes[SIZE_BYTES..]),
        }
    }

    pub fn is_empty(&self) -> bool {
        self.buffer.bytes.is_empty()
    }

    /// Number of bytes that have arrived of an unfinished frame, if there is one.
    pub fn unfinished(&self) -> Option<usize> {
        let have = self.buffer.bytes.len();
        (have > 0 && self.peek().is_none()).then_some(have)
    }

    /// The size class of the frame that is arriving.
    pub fn arriving(&self) -> FrameSize {
        match self.announced() {
            Ok(Some(size)) if size > TRUSTED_BYTES_MAX => FrameSize::Huge,
            Ok(Some(size)) if size > SMALL_BYTES_MAX => match size <= 2 * self.trusted_bytes {
                true => FrameSize::Proven,
                false => FrameSize::Large,
            },
            _ => FrameSize::Small,
        }
    }

    /// Number of bytes of memory in use. Pages of a large buffer that were never written do not count.
    pub fn held_bytes(&self) -> usize {
        match self.buffer.bytes.len() {
            0 if !self.buffer.is_shared() => 0,
            have if self.buffer.is_shared() => self.buffer.allocated().min(have + ROOM_BYTES),
            have => have,
        }
    }

    /// The next complete frame without its size. Frames up to `copied_max` bytes are copied.
    pub fn next_frame(&mut self, copied_max: usize) -> Result<Option<Bytes>, FrameFault> {
        let Some(size) = self.announced()? else { return Ok(None) };
        let end = SIZE_BYTES + size;
        if self.buffer.bytes.len() < end {
            return Ok(None);
        }
        self.trusted_bytes = self.trusted_bytes.max(size).min(TRUSTED_BYTES_MAX);
        let frame = self.buffer.bytes.split_to(end);
        Ok(Some(match size <= copied_max {
            true => Bytes::copy_from_slice(&frame[SIZE_BYTES..]),
            false => frame.freeze().slice(SIZE_BYTES..),
        }))
    }

    /// Reads once. `Ready(Ok(0))`: the client has closed the connection.
    pub fn poll_receive(
        &mut self,
        socket: &mut Stream,
        buffers: &Buffers,
        cx: &mut Context<'_>,
    ) -> Poll<io::Result<usize>> {
        self.make_room(buffers);
        let is_narrow = self.socket_buffer_bytes.is_some_and(|bytes| bytes < WIDE_BUFFER_BYTES);
        if is_narrow && self.trusted_bytes >= WIDE_FRAME_BYTES_MIN {
            socket.set_buffer_sizes(BufferSizes { send: None, receive: Some(WIDE_BUFFER_BYTES) })?;
            self.socket_buffer_bytes = Some(WIDE_BUFFER_BYTES);
        }
        let missing = || (SIZE_BYTES + self.announced_bytes()).saturating_sub(self.buffer.bytes.len());
        let limit =
            if self.is_lean { missing().clamp(LEAN_READ_BYTES, LEAN_LARGE_READ_BYTES) } else { usize::MAX };
        pin!(socket.read_buf(&mut (&mut self.buffer.bytes).limit(limit))).poll(cx)
    }

    fn make_room(&mut self, buffers: &Buffers) {
        let have = self.buffer.bytes.len();
        if !self.buffer.is_shared() {
            let unfinished = std::mem::replace(&mut self.buffer, buffers.take());
            self.buffer.ensure(ROOM_BYTES, buffers);
            self.buffer.bytes.extend_from_slice(&unfinished.bytes);
        }
        if self.buffer.spare() >= SPARE_BYTES_MIN {
            return;
        }
        let frame = self.announced().ok().flatten().map_or(0, |size| SIZE_BYTES + size);
        let expected = (SIZE_BYTES + self.trusted_bytes).max(have * 4);
        let least = if have <= MOVED_BYTES_MAX { ROOM_BYTES } else { 0 };
        self.buffer.ensure(frame.min(expected).max(least), buffers);
    }

    /// Called at the end of a turn: releases memory that the unfinished frame does not need.
    pub fn rest(&mut self, buffers: &Buffers) {
        let have = self.buffer.bytes.len();
        if have > MOVED_BYTES_MAX || !self.buffer.is_shared() {
            return;
        }
        let mut shared = std::mem::take(&mut self.buffer);
        if have > 0 {
            self.buffer.bytes = BytesMut::from(&shared.bytes[..]);
            shared.bytes.clear();
        }
        buffers.put(shared);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::connection::testing::connected;
    use std::future::poll_fn;
    use std::io::Write;

    const FRAME_BYTES_MAX: usize = 100 * 1024 * 1024;

    #[test]
    fn other_protocols_are_recognized() {
        let protocol = |bytes: [u8; 4]| {
            let size = i32::from_be_bytes(bytes);
            FrameFault::TooLarge { size, size_max: FRAME_BYTES_MAX }.other_protocol()
        };
        assert_eq!(protocol(*b"GET "), Some(Protocol::Http));
        assert_eq!(protocol([0x16, 3, 1, 2]), Some(Protocol::Tls));
        assert_eq!(protocol([0x7f, 0xff, 0xff, 0xff]), None);
    }

    /// Receives `bytes` from a client and calls `rest` after each read.
    fn received(bytes: Vec<u8>) -> Receive {
        let wanted = bytes.len();
        let sends = move |mut client: std::net::TcpStream| {
            client.write_all(&bytes).expect("the server reads");
            client
        };
        connected(sends, async |mut socket, client| {
            let (mut receive, buffers) = (Receive::new(FRAME_BYTES_MAX, None), Buffers::default());
            let mut have = 0;
            while have < wanted {
                have += poll_fn(|cx| receive.poll_receive(&mut socket, &buffers, cx)).await.expect("bytes");
                assert!(receive.buffer.bytes.capacity() <= ROOM_BYTES.max(4 * have), "after {have} bytes");
                receive.rest(&buffers);
            }
            client.join().expect("the client ends well");
            receive
        })
    }

    #[test]
    fn no_memory_is_allocated_for_an_announced_size() {
        let mut bytes = (FRAME_BYTES_MAX as i32).to_be_bytes().to_vec();
        bytes.extend_from_slice(&[1; 10]);
        let receive = received(bytes);
        assert_eq!(receive.buffer.bytes.len(), 14);
        assert!(receive.buffer.bytes.capacity() <= 64, "{}", receive.buffer.bytes.capacity());
    }

    #[test]
    fn the_buffer_grows_with_the_bytes_that_arrive() {
        let mut bytes = (FRAME_BYTES_MAX as i32).to_be_bytes().to_vec();
        bytes.resize(1_000_000, 1);
        let receive = received(bytes);
        assert_eq!(receive.buffer.bytes.len(), 1_000_000);
    }

    /// The size of a receive buffer, first 100 KiB, before and after a large frame is complete.
    fn widths(socket_buffer_bytes: Option<usize>) -> (usize, usize) {
        let sends = |mut client: std::net::TcpStream| {
            let mut frame = (WIDE_FRAME_BYTES_MIN as i32).to_be_bytes().to_vec();
            frame.resize(SIZE_BYTES + WIDE_FRAME_BYTES_MIN, 1);
            client.write_all(&frame).expect("the server reads");
        };
        connected(sends, async |mut socket, client| {
            socket.set_buffer_sizes(BufferSizes { send: None, receive: Some(100 * 1024) }).expect("a buffer");
            let width = |socket: &Stream| socket.buffer_sizes().expect("open").receive.expect("a size");
            let (mut receive, buffers) =
                (Receive::new(FRAME_BYTES_MAX, socket_buffer_bytes), Buffers::default());
            let mut before = 0;
            while receive.next_frame(COPIED_BYTES_MAX).expect("no fault").is_none() {
                before = width(&socket);
                poll_fn(|cx| receive.poll_receive(&mut socket, &buffers, cx)).await.expect("bytes");
            }
            client.join().expect("the client ends well");
            poll_fn(|cx| receive.poll_receive(&mut socket, &buffers, cx)).await.expect("the end");
            (before, width(&socket))
        })
    }

    #[test]
    fn the_sender_of_a_large_frame_gets_a_larger_receive_buffer() {
        let (before, after) = widths(Some(100 * 1024));
        assert!(before < WIDE_BUFFER_BYTES && after >= WIDE_BUFFER_BYTES, "{before}, {after}");
    }

    #[test]
    fn a_receive_buffer_that_the_kernel_sizes_is_not_changed() {
        let (before, after) = widths(None);
        assert_eq!(before, after);
    }
}
