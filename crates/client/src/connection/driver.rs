//! The task of a connection, which writes its requests and reads its responses.

use std::io;
use std::sync::Arc;
use std::time::Duration;

use bytes::{Buf, Bytes, BytesMut};
use klamm_transport::{HandshakeFault, ReadHalf, Stream, looks_like_tls};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::sync::{mpsc, oneshot};
use tokio::time::Instant;

use super::exchange::Exchange;
use super::session::{Line, Session};
use super::{dial, frame};
use crate::address::Address;

/// Maximum size of a response. The request limits the size of its records; the rest is small.
const RESPONSE_BYTES_MAX: usize = 1 << 30;
/// Minimum free space of the buffer before each read from the socket.
const READ_BYTES: usize = 64 << 10;
/// Maximum number of requests per write.
const JOINED_MAX: usize = 64;

/// An encoded request. `written` completes a request without a response once its bytes are written to the socket.
pub struct Outgoing {
    pub frame: Bytes,
    pub written: Option<oneshot::Sender<()>>,
    /// Authenticates before the frame is written, and from then on whenever the session ends.
    pub session: Option<Box<Session>>,
}

pub struct Driver {
    pub address: Address,
    pub exchange: Arc<Exchange>,
    pub idle_max: Duration,
}

impl Driver {
    /// Reads and writes until either side closes the connection, its last clone is dropped, or there was no request for
    /// `idle_max`.
    pub async fn run(self, mut stream: Stream, outgoing: mpsc::UnboundedReceiver<Outgoing>) {
        let (read, write) = stream.split();
        let (sasl, responses) = mpsc::channel(1);
        tokio::select! {
            () = self.write_requests(Line { write, responses }, outgoing) => {}
            () = self.read_responses(read, sasl) => {}
        }
        self.exchange.end();
    }

    /// Writes requests; those that wait are written together.
    async fn write_requests(&self, mut line: Line<'_>, mut outgoing: mpsc::UnboundedReceiver<Outgoing>) {
        let (mut batch, mut session) = (Vec::new(), None::<Box<Session>>);
        loop {
            match tokio::time::timeout(self.idle_max, outgoing.recv_many(&mut batch, JOINED_MAX)).await {
                Ok(0) => return,
                Err(_) if self.exchange.in_flight() == 0 => return,
                Err(_) => continue,
                Ok(_) => {}
            }
            while let Some(until) = self.exchange.throttled_until(Instant::now()) {
                tokio::time::sleep_until(until).await;
            }
            let due = match batch.iter_mut().find_map(|request| request.session.take()) {
                Some(first) => Some(session.insert(first)),
                None => session.as_mut().filter(|session| session.is_ending()),
            };
            if let Some(session) = due
                && let Err(fault) = Box::pin(session.authenticate(&mut line)).await
            {
                return self.exchange.set_cause(fault);
            }
            let mut bytes = BytesMut::new();
            batch.iter().for_each(|request| bytes.extend_from_slice(&request.frame));
            if let Err(error) = line.write.write_all(&bytes).await {
                return self.note_refusal(&error);
            }
            for request in batch.drain(..) {
                // The caller may have stopped waiting.
                request.written.map(|written| written.send(()));
            }
        }
    }

    /// Passes responses to their callers until the node closes the connection, or sends a response without a request.
    async fn read_responses(&self, mut read: ReadHalf<'_>, sasl: mpsc::Sender<Bytes>) {
        let mut buffer = BytesMut::with_capacity(READ_BYTES);
        while buffer.len() < size_of::<i32>() {
            match read.read_buf(&mut buffer).await {
                Ok(0) => return,
                Ok(_) => {}
                Err(error) => return self.note_refusal(&error),
            }
        }
        if looks_like_tls(&buffer) {
            return self.exchange.set_cause(dial::tls_required(&self.address));
        }
        while let Some(frame) = next_frame(&mut read, &mut buffer).await {
            let is_expected = match frame.starts_with(&frame::SASL_ID.to_be_bytes()) {
                true => sasl.try_send(frame).is_ok(),
                false => self.exchange.complete(frame),
            };
            if !is_expected {
                return;
            }
        }
        // A node closes the connection after it has refused a client. The session must see that response first.
        let _ = sasl.reserve().await;
    }

    /// With TLS 1.3, the client learns only after its handshake that the node has refused its certificate.
    fn note_refusal(&self, error: &io::Error) {
        if let Some(fault) = HandshakeFault::of(error).filter(|fault| !fault.is_retriable()) {
            self.exchange.set_cause(dial::handshake_fault(&self.address, fault));
        }
    }
}

/// The next frame without its size. The buffer grows with the bytes that have arrived, not to the size in the frame.
async fn next_frame(read: &mut ReadHalf<'_>, buffer: &mut BytesMut) -> Option<Bytes> {
    loop {
        if let Some(size) = buffer.first_chunk::<4>() {
            let size = usize::try_from(i32::from_be_bytes(*size)).ok()?;
            if size > RESPONSE_BYTES_MAX {
                return None;
            }
            if buffer.len() >= size + 4 {
                buffer.advance(4);
                return Some(buffer.split_to(size).freeze());
            }
        }
        buffer.reserve(READ_BYTES);
        if read.read_buf(buffer).await.ok()? == 0 {
            return None;
        }
    }
}
