//! `COPY ... TO STDOUT`, in which each message is one row, and the stream of `START_REPLICATION`.

use std::time::Duration;

use bytes::Bytes;
use klamm_connect_api::LocalFuture;

use super::client::{Connection, State};
use super::error::Error;
use super::frames::without_zero;

impl Connection {
    /// Runs `COPY ... TO STDOUT` or `START_REPLICATION`, until the server begins to send data.
    ///
    /// # Errors
    /// The command fails, or it is of another kind.
    pub fn start_copy<'a>(&'a mut self, sql: &'a str) -> LocalFuture<'a, Result<(), Error>> {
        Box::pin(async move {
            self.begin(b'Q', &[without_zero(sql)?, b"\0"])?;
            loop {
                let message = self.socket.next().await?;
                match message.tag {
                    b'H' => return Ok(()),
                    b'W' => break self.state = State::CopyBoth,
                    b'E' => self.note_error(&message.body),
                    b'C' => {}
                    b'Z' => {
                        return self
                            .end()
                            .and(Err(Error::Invalid("the command has not begun a COPY".into())));
                    }
                    other => return Err(Error::unexpected(other)),
                }
            }
            Ok(())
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
        self.socket.input.complete_tag() == Some(b'd')
    }

    /// The next data, if it is in the buffer.
    pub fn try_receive(&mut self) -> Option<Bytes> {
        if self.has_buffered() { self.socket.input.take().ok()?.map(|message| message.body) } else { None }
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
        self.socket.output.push_parts(b'd', &[data]);
        Box::pin(self.socket.flush())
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
            self.socket.output.push_parts(b'c', &[]);
        }
    }

    fn wait_for_data(&mut self) -> LocalFuture<'_, Result<Option<Bytes>, Error>> {
        Box::pin(async move {
            while self.state != State::Ready {
                let message = self.socket.next().await?;
                match message.tag {
                    b'd' => return Ok(Some(message.body)),
                    b'c' => self.queue_copy_done(),
                    b'C' | b'T' | b'D' => {}
                    b'E' => self.note_error(&message.body),
                    b'Z' => self.end()?,
                    other => return Err(Error::unexpected(other)),
                }
            }
            Ok(None)
        })
    }
}
