//! A stream with its buffers and its deadline. Dropping a future of this file loses no byte.

use std::time::Duration;

use klamm_transport::Stream;
use postgres_protocol::message::backend::{Message, ParameterStatusBody};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::time::{Instant, timeout};

use super::error::{Error, ServerError};
use super::frames::{Input, Output, Received};

pub struct Socket {
    stream: Stream,
    pub input: Input,
    pub output: Output,
    pub timeout: Duration,
    pub last_read: Instant,
    /// The settings that the server has reported.
    pub parameters: Vec<(String, String)>,
}

/// Maximum number of reported settings that are kept. PostgreSQL has about 15.
const PARAMETERS_MAX: usize = 100;

impl Socket {
    pub fn new(stream: Stream, timeout: Duration) -> Socket {
        let input = Input::new();
        let output = Output::default();
        Socket { stream, input, output, timeout, last_read: Instant::now(), parameters: Vec::new() }
    }

    pub fn is_encrypted(&self) -> bool {
        self.stream.is_encrypted()
    }

    /// The next message, except those that may come at any time. Sends the output while it waits.
    ///
    /// An error that ends the session is returned as `Err`, any other as a message.
    pub async fn next(&mut self) -> Result<Received, Error> {
        loop {
            let Some(received) = self.input.take()? else {
                timeout(self.timeout, self.transfer()).await.map_err(|_| silent(self.timeout))??;
                continue;
            };
            match &received.message {
                Message::NoticeResponse(body) => {
                    tracing::debug!("PostgreSQL notes: {}", ServerError::from_fields(body.fields()).message);
                }
                Message::ParameterStatus(body) => self.note_parameter(body),
                Message::NotificationResponse(_) => {}
                Message::ErrorResponse(body) => {
                    let error = ServerError::from_fields(body.fields());
                    return if error.ends_session {
                        Err(Error::Server(Box::new(error)))
                    } else {
                        Ok(received)
                    };
                }
                _ => return Ok(received),
            }
        }
    }

    /// Sends the output, and reads nothing.
    pub async fn flush(&mut self) -> Result<(), Error> {
        while !self.output.bytes.is_empty() {
            let write = self.stream.write_buf(&mut self.output.bytes);
            timeout(self.timeout, write).await.map_err(|_| silent(self.timeout))??;
        }
        Ok(())
    }

    /// One write or one read. Both are tried, because a server whose results are not read stops reading.
    async fn transfer(&mut self) -> Result<(), Error> {
        self.output.shrink();
        let (mut reader, mut writer) = self.stream.split();
        let has_output = !self.output.bytes.is_empty();
        tokio::select! {
            biased;
            written = writer.write_buf(&mut self.output.bytes), if has_output => {
                // The following read finds the server's last message, which has the cause, or fails too.
                if written.is_err() {
                    self.output.bytes.clear();
                }
            }
            read = reader.read_buf(self.input.room()) => {
                if read? == 0 {
                    return Err(Error::Network("PostgreSQL has closed the connection".to_owned()));
                }
                self.last_read = Instant::now();
            }
        }
        Ok(())
    }

    fn note_parameter(&mut self, body: &ParameterStatusBody) {
        if let (Ok(name), Ok(value)) = (body.name(), body.value()) {
            self.parameters.retain(|(known, _)| known != name);
            self.parameters.truncate(PARAMETERS_MAX);
            self.parameters.push((name.to_owned(), value.to_owned()));
        }
    }
}

fn silent(timeout: Duration) -> Error {
    Error::Network(format!("PostgreSQL has not responded for {timeout:?}"))
}
