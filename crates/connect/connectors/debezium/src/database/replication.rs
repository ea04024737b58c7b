//! A replication stream that stays alive while the worker does not poll.
//!
//! A second task of the thread sends the status updates. It reads nothing, so the server waits when the socket is full.

use std::cell::Cell;
use std::collections::VecDeque;
use std::rc::Rc;
use std::time::Duration;

use klamm_connect_api::{Bytes, Failure};
use klamm_connect_postgres::connection::{Connection, quote_identifier};
use tokio::sync::Mutex;
use tokio::task::{JoinHandle, spawn_local};
use tokio::time::{Instant, sleep, timeout, timeout_at};

use super::catalog::first_row;
use super::clock::now_ns;
use super::slot;
use crate::offset::{Lsn, lsn_text};
use crate::settings::Options;
use crate::settings::supported::{PUBLICATION, SLOT, STATUS_INTERVAL};
use crate::stream::status_update;

/// The silence after which the server counts as lost is never shorter.
pub const SILENCE_MIN: Duration = Duration::from_secs(60);
/// Maximum time for which a task that stops waits until the server has released the slot.
const CLOSE_TIMEOUT: Duration = Duration::from_secs(1);

struct Shared {
    connection: Mutex<Connection>,
    /// The position of the last committed offset. The server ignores 0.
    confirmed: Cell<Lsn>,
    /// Reported as written until an offset is committed. A server that shuts down waits for a report of its last position.
    start: Lsn,
}

impl Shared {
    async fn send_status(&self, wants_reply: bool) -> Result<(), Failure> {
        let mut connection = self.connection.lock().await;
        let confirmed = self.confirmed.get();
        Ok(connection
            .send(&status_update(confirmed.max(self.start), confirmed, now_ns() / 1000, wants_reply))
            .await?)
    }
}

pub struct Replication {
    shared: Rc<Shared>,
    keeper: JoinHandle<()>,
    silence_max: Duration,
    /// What has been received, at most one buffer of the connection.
    pub frames: VecDeque<Bytes>,
}

impl Replication {
    pub async fn start(options: &Options, lsn: Lsn) -> Result<Replication, Failure> {
        let mut connection = slot::connect(options.connection()).await?;
        let sql = "SELECT setting, current_setting('server_version_num')::int >= 140000 FROM pg_settings \
                   WHERE name = 'wal_sender_timeout'";
        let server = first_row(&mut connection, sql).await?;
        connection.start_copy(&start_command(options, lsn, server.is_true(1))).await?;
        let interval = options.settings.millis(&STATUS_INTERVAL);
        let (interval, silence_max) = match server.text(0).parse().map(Duration::from_millis) {
            Ok(limit) if !limit.is_zero() => (interval.min(limit / 3), limit * 2),
            _ => (interval, options.connection().timeout.max(interval * 2)),
        };
        let shared =
            Rc::new(Shared { connection: Mutex::new(connection), confirmed: Cell::new(0), start: lsn });
        let keeper = spawn_local(keep_alive(shared.clone(), interval));
        Ok(Replication { shared, keeper, silence_max: silence_max.max(SILENCE_MIN), frames: VecDeque::new() })
    }

    /// Adds frames, unless none arrives before the deadline.
    pub async fn receive(&mut self, deadline: Instant) -> Result<(), Failure> {
        let mut connection = self.shared.connection.lock().await;
        let Ok(first) = timeout_at(deadline, connection.receive()).await else {
            if connection.silence() > self.silence_max {
                return Err(Failure::transient(format!(
                    "PostgreSQL has been silent for {:?}",
                    self.silence_max
                )));
            }
            return Ok(());
        };
        self.frames
            .push_back(first?.ok_or_else(|| Failure::transient("PostgreSQL has ended the replication"))?);
        self.frames.extend(std::iter::from_fn(|| connection.try_receive()));
        Ok(())
    }

    /// Lets the server discard the log before `lsn`.
    pub async fn confirm(&self, lsn: Lsn) -> Result<(), Failure> {
        self.shared.confirmed.set(lsn.max(self.shared.confirmed.get()));
        self.reply().await
    }

    pub async fn reply(&self) -> Result<(), Failure> {
        self.shared.send_status(false).await
    }

    pub async fn close(self) {
        self.keeper.abort();
        // Closing the socket ends the stream too, so a failure does not matter.
        let _ = timeout(CLOSE_TIMEOUT, async { self.shared.connection.lock().await.end_copy().await }).await;
    }
}

impl Drop for Replication {
    fn drop(&mut self) {
        self.keeper.abort();
    }
}

/// Ends if the connection fails, which the next read then reports. The replies show that the server exists.
async fn keep_alive(shared: Rc<Shared>, interval: Duration) {
    while shared.send_status(true).await.is_ok() {
        sleep(interval).await;
    }
}

fn start_command(options: &Options, lsn: Lsn, has_messages: bool) -> String {
    let slot = quote_identifier(options.text(&SLOT));
    let lsn = lsn_text(lsn);
    let publication = quote_identifier(options.text(&PUBLICATION)).replace('\'', "''");
    let messages = if has_messages { ", messages 'true'" } else { "" };
    format!(
        "START_REPLICATION SLOT {slot} LOGICAL {lsn} (proto_version '1', publication_names '{publication}'{messages})"
    )
}
