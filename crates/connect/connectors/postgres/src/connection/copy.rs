//! `COPY ... TO STDOUT`, in which each message is one row, and the stream of `START_REPLICATION`.

use std::time::Duration;

use bytes::Bytes;
use klamm_connect_api::LocalFuture;
use postgres_protocol::message::backend::Message;
use postgres_protocol::message::frontend;

use super::client::{Connection, State};
use super::error::Error;
use super::frames::COPY_BOTH_RESPONSE;

impl Connection {
    /// Runs `COPY ... TO STDOUT` or `START_REPLICATION`, until the server begins to send data.
    ///
    /// # Errors
    /// The command fails, or it is of another kind.
    pub fn start_copy<'a>(&'a mut self, sql: &'a str) -> LocalFuture<'a, Result<(), Error>> {
        Box::pin(async move {
            self.begin_query(sql)?;
            loop {
                let received = self.socket.next().await?;
                match received.message {
                    Message::CopyOutResponse(_) => {
                        if received.tag == COPY_BOTH_RESPONSE {
                            self.state = State::CopyBoth;
                        }
                        return Ok(());
                    }
                    Message::ErrorResponse(body) => self.note_error(&body),
                    Message::CommandComplete(_) => {}
                    Message::ReadyForQuery(_) => {
                        self.end()?;
                        return Err(Error::Invalid("the command has not begun a COPY".into()));
                    }
                    _ => return Err(Error::unexpected(received.tag)),
                }
            }
        })
    }

    /// The next data, as a slice of the receive buffer. After `None`, the copy has ended and the connection is ready for
    /// a query. Cancel-safe; each call begins the timeout again, see [`Connection::silence`].
    ///
    /// # Errors
    /// The command or the connection fails.
    pub async fn receive(&mut self) -> Result<Option<Bytes>, Error> {
        match self.try_receive() {
            Some(data) => Ok(Some(data)),
            None => self.wait_for_data().await,
        }
    }

    /// Whether the next data is in the buffer, so that [`Connection::receive`] returns it without waiting.
    pub fn has_buffered(&self) -> bool {
        self.socket.input.has_copy_data()
    }

    /// The next data, if it is in the buffer.
    pub fn try_receive(&mut self) -> Option<Bytes> {
        if !self.has_buffered() {
            return None;
        }
        match self.socket.input.take().ok()??.message {
            Message::CopyData(body) => Some(body.into_bytes()),
            _ => None,
        }
    }

    /// The time since bytes were last read from the server, for callers that cancel [`Connection::receive`].
    pub fn silence(&self) -> Duration {
        self.socket.last_read.elapsed()
    }

    /// Sends one message of a replication stream. Cancel-safe: this call queues it, and later calls send what is left.
    ///
    /// # Errors
    /// The connection fails, or the stream has ended.
    pub fn send(&mut self, data: &[u8]) -> LocalFuture<'_, Result<(), Error>> {
        if self.state != State::CopyBoth {
            return Box::pin(async { Err(Error::Network("the replication stream has ended".to_owned())) });
        }
        let queued = self.socket.output.push(|out| frontend::CopyData::new(data).map(|data| data.write(out)));
        Box::pin(async move {
            queued?;
            self.socket.flush().await
        })
    }

    /// Ends a replication stream, and discards data until the server has ended it too, which releases the slot. The
    /// server first sends the rest of a transaction, so the caller limits the time. A `COPY` is read to its end.
    ///
    /// # Errors
    /// The command or the connection fails.
    pub fn end_copy(&mut self) -> LocalFuture<'_, Result<(), Error>> {
        self.queue_copy_done();
        Box::pin(async move {
            while self.receive().await?.is_some() {}
            Ok(())
        })
    }

    fn queue_copy_done(&mut self) {
        if self.state == State::CopyBoth {
            self.state = State::Busy;
            frontend::copy_done(&mut self.socket.output.bytes);
        }
    }

    fn wait_for_data(&mut self) -> LocalFuture<'_, Result<Option<Bytes>, Error>> {
        Box::pin(async move {
            while self.state != State::Ready {
                let received = self.socket.next().await?;
                match received.message {
                    Message::CopyData(body) => return Ok(Some(body.into_bytes())),
                    Message::CopyDone => self.queue_copy_done(),
                    Message::CommandComplete(_) | Message::RowDescription(_) | Message::DataRow(_) => {}
                    Message::ErrorResponse(body) => self.note_error(&body),
                    Message::ReadyForQuery(_) => self.end()?,
                    _ => return Err(Error::unexpected(received.tag)),
                }
            }
            Ok(None)
        })
    }
}
