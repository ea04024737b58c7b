//! A session, with simple queries and pipelines of prepared statements.

use std::time::Duration;

use bytes::BufMut;
use klamm_connect_api::LocalFuture;
use tokio::time::timeout;

use super::error::{Error, ServerError};
use super::frames::without_zero;
use super::options::Options;
use super::row::{Completion, Row};
use super::socket::Socket;
use super::startup;

/// Maximum size of the parameters of a statement. PostgreSQL ends the session after a message of 1 GiB.
const PARAMETER_BYTES_MAX: usize = (1 << 30) - (1 << 20);
/// Maximum time for the message that ends a session.
const CLOSE_TIMEOUT: Duration = Duration::from_secs(1);

/// A session. No call waits longer than [`Options::timeout`] for the next byte.
///
/// Only [`Connection::receive`] and [`Connection::send`] are cancel-safe. After another future has been dropped, all
/// further commands fail with a transient error.
pub struct Connection {
    pub(super) socket: Socket,
    pub(super) state: State,
    /// The error of the present command, until the server is ready for the next.
    pub(super) error: Option<Box<ServerError>>,
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum State {
    Ready,
    Busy,
    /// The client may send data.
    CopyBoth,
}

impl Connection {
    /// Connects and logs in.
    ///
    /// # Errors
    /// The server cannot be reached in time, TLS fails, or the login is refused.
    pub fn open(options: &Options) -> LocalFuture<'_, Result<Connection, Error>> {
        Box::pin(async move {
            let Options { host, port, connect_timeout, .. } = options;
            let late =
                |_| Error::Network(format!("no login to PostgreSQL at {host}:{port} in {connect_timeout:?}"));
            let socket = timeout(*connect_timeout, startup::open(options)).await.map_err(late)??;
            Ok(Connection { socket, state: State::Ready, error: None })
        })
    }

    /// A setting that the server reports by itself, such as `server_version` or `TimeZone`.
    pub fn parameter(&self, name: &str) -> Option<&str> {
        self.socket.parameters.iter().find(|(known, _)| known == name).map(|(_, value)| value.as_str())
    }

    pub fn is_encrypted(&self) -> bool {
        self.socket.is_encrypted()
    }

    /// Replaces [`Options::timeout`].
    pub fn set_timeout(&mut self, timeout: Duration) {
        self.socket.timeout = timeout;
    }

    /// Runs one or more statements, or a replication command, and returns all their rows, which must fit in memory.
    ///
    /// # Errors
    /// A statement or the connection fails.
    pub fn query<'a>(&'a mut self, sql: &'a str) -> LocalFuture<'a, Result<Vec<Row>, Error>> {
        Box::pin(async move {
            self.begin(b'Q', &[without_zero(sql)?, b"\0"])?;
            Ok(self.results().await?.into_iter().flat_map(|completion| completion.rows).collect())
        })
    }

    /// Runs one statement with values for `$1`, `$2` and so on. Replication connections do not allow this.
    ///
    /// # Errors
    /// The statement or the connection fails.
    pub fn query_with<'a>(
        &'a mut self,
        sql: &'a str,
        parameters: &'a [&'a str],
    ) -> LocalFuture<'a, Result<Completion, Error>> {
        Box::pin(async move {
            self.prepare("", sql)?;
            self.execute("", &parameters.iter().map(|text| Some(text.as_bytes())).collect::<Vec<_>>())?;
            Ok(self.sync().await?.pop().unwrap_or_default())
        })
    }

    /// Queues the preparation of a statement. The one with the empty name lasts until the next.
    ///
    /// # Errors
    /// A text contains a zero byte.
    pub fn prepare(&mut self, name: &str, sql: &str) -> Result<(), Error> {
        self.socket.output.push_parts(b'P', &[without_zero(name)?, b"\0", without_zero(sql)?, b"\0\0\0"]);
        Ok(())
    }

    /// Queues a run of a prepared statement. The parameters are text; `None` is NULL.
    ///
    /// # Errors
    /// The name contains a zero byte, or the parameters exceed the protocol's limits.
    pub fn execute(&mut self, name: &str, parameters: &[Option<&[u8]>]) -> Result<(), Error> {
        let name = without_zero(name)?;
        let bytes: usize = parameters.iter().flatten().map(|text| text.len()).sum();
        let count = u16::try_from(parameters.len()).ok().filter(|_| bytes <= PARAMETER_BYTES_MAX);
        let count =
            count.ok_or_else(|| Error::Invalid("a statement exceeds 65535 parameters or 1 GB".into()))?;
        self.socket.output.push(Some(b'B'), &|out| {
            [b"\0", name, b"\0\0\0", &count.to_be_bytes()].iter().for_each(|part| out.put_slice(part));
            for parameter in parameters {
                out.put_i32(parameter.map_or(-1, |text| text.len() as i32));
                out.put_slice(parameter.unwrap_or_default());
            }
            out.put_u16(0);
        });
        self.socket.output.push_parts(b'E', &[&[0; 5]]);
        Ok(())
    }

    /// Sends what is queued, and returns one result for each [`Connection::execute`]. Outside a transaction block, the
    /// statements are one transaction.
    ///
    /// # Errors
    /// The connection or a statement fails. The server skips the statements after it.
    pub fn sync(&mut self) -> LocalFuture<'_, Result<Vec<Completion>, Error>> {
        Box::pin(async move {
            self.begin(b'S', &[])?;
            self.results().await
        })
    }

    /// Ends the session. Dropping the connection does so too, but the server may log that as an error.
    pub fn close(mut self) -> LocalFuture<'static, ()> {
        Box::pin(async move {
            self.socket.output.push_parts(b'X', &[]);
            // A failure also ends the session.
            let _ = timeout(CLOSE_TIMEOUT, self.socket.flush()).await;
        })
    }

    /// Queues a message that the server answers with `ReadyForQuery`.
    pub(super) fn begin(&mut self, tag: u8, parts: &[&[u8]]) -> Result<(), Error> {
        if self.state != State::Ready {
            return Err(Error::Network("the previous command to PostgreSQL has not ended".to_owned()));
        }
        self.state = State::Busy;
        self.socket.output.push_parts(tag, parts);
        Ok(())
    }

    /// Handles `ReadyForQuery`.
    pub(super) fn end(&mut self) -> Result<(), Error> {
        self.state = State::Ready;
        self.error.take().map_or(Ok(()), |error| Err(Error::Server(error)))
    }

    pub(super) fn note_error(&mut self, body: &[u8]) {
        self.state = State::Busy;
        self.error.get_or_insert_with(|| Box::new(ServerError::parse(body)));
    }

    async fn results(&mut self) -> Result<Vec<Completion>, Error> {
        let mut completions = Vec::new();
        let mut rows = Vec::new();
        loop {
            let message = self.socket.next().await?;
            match message.tag {
                b'D' => rows.push(Row::parse(&message.body)?),
                b'C' | b'I' => {
                    let tag = String::from_utf8_lossy(&message.body).trim_end_matches('\0').to_owned();
                    completions.push(Completion { rows: std::mem::take(&mut rows), tag });
                }
                b'1' | b'2' | b'T' => {}
                b'E' => self.note_error(&message.body),
                b'Z' => return self.end().map(|()| completions),
                other => return Err(Error::unexpected(other)),
            }
        }
    }
}
