//! The share session with one node (Kafka: `ShareSessionHandler`).
//!
//! | Event | Epoch | Locks |
//! |---|---|---|
//! | first fetch | 0, then 1 | |
//! | response | one more | |
//! | last request | -1, then 0 | released |
//! | fault of a whole request; connection closed | 0 | released |
//!
//! A session has one request at a time, on a connection of its own: the node ends the session when that is
//! closed. Klamm keeps a session whose group has long locks, so such a session continues on a new connection.

use std::collections::BTreeMap;

use klamm_base::TopicPartition;
use tokio::sync::mpsc::UnboundedSender;
use tokio::time::Instant;

use super::acknowledgements::{Acknowledged, PartitionId, Unsent};
use super::event::Event;
use super::exchange::RequestBuilder;
use super::options::ShareOptions;
use crate::group::task::Task;
use crate::{Cluster, Connection};

const FIRST_EPOCH: i32 = 0;
const LAST_EPOCH: i32 = -1;

/// Partitions with the names of their topics.
pub type Partitions = BTreeMap<PartitionId, TopicPartition>;

/// What a request is for. Each kind also carries the unsent acknowledgements.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Purpose {
    Fetch,
    Acknowledge,
    Close,
}

#[derive(Default)]
pub struct Session {
    /// The assigned partitions that the node leads.
    pub wanted: Partitions,
    /// The partitions that the session has at the node. The next fetch changes them to `wanted`.
    pub partitions: Partitions,
    pub unsent: Unsent,
    pub pending: Option<Pending>,
    /// Number of fetches in a row that have failed.
    pub failures: u32,
    /// The end of the pause after a failed fetch.
    pub not_before: Option<Instant>,
    /// Whether the locks last so long that the connection may be closed as idle meanwhile.
    pub has_long_locks: bool,
    epoch: i32,
    /// `None` until the first response.
    connection: Option<Connection>,
}

/// A request without a response.
pub struct Pending {
    pub purpose: Purpose,
    pub sent: Instant,
    pub acknowledged: BTreeMap<PartitionId, Acknowledged>,
    /// Dropping the task cancels the request.
    _task: Task<()>,
}

/// What all sessions of a consumer need for a request.
pub struct Sender<'a> {
    pub cluster: &'a Cluster,
    pub options: &'a ShareOptions,
    pub member_id: &'a str,
    pub events: &'a UnboundedSender<Event>,
}

impl Session {
    pub fn is_open(&self) -> bool {
        self.connection.is_some()
    }

    pub fn is_disconnected(&self) -> bool {
        self.connection.as_ref().is_some_and(|connection| !connection.is_open())
    }

    pub fn is_fetching(&self) -> bool {
        self.pending.as_ref().is_some_and(|pending| pending.purpose == Purpose::Fetch)
    }

    /// Whether any acknowledgements are unsent, or wait for their response.
    pub fn has_acknowledgements(&self) -> bool {
        !self.unsent.is_empty()
            || self.pending.as_ref().is_some_and(|pending| !pending.acknowledged.is_empty())
    }

    /// Starts a request, which ends with [`Event::Answered`].
    pub fn send(&mut self, node: i32, purpose: Purpose, sender: &Sender<'_>) {
        let acknowledged = self.unsent.take();
        let epoch = if purpose == Purpose::Close { LAST_EPOCH } else { self.epoch };
        let builder = RequestBuilder {
            options: sender.options,
            member_id: sender.member_id,
            epoch,
            acknowledged: &acknowledged,
        };
        let request = match purpose {
            Purpose::Fetch => {
                let (added, forgotten) = self.change_partitions(&acknowledged);
                builder.fetch(&added, &forgotten)
            }
            Purpose::Acknowledge | Purpose::Close => builder.acknowledge(),
        };
        let open = self.connection.clone().filter(Connection::is_open);
        let cluster = sender.cluster.clone();
        let events = sender.events.clone();
        let _task = Task::spawn(async move {
            let exchange = async {
                let connection = match open {
                    Some(connection) => connection,
                    None => cluster.with_own_connections().node(node).await?,
                };
                let response = request.send(&connection).await?;
                Ok((connection, response))
            };
            // The receiver is gone when the consumer is.
            let _ = events.send(Event::Answered { node, result: exchange.await });
        });
        self.pending = Some(Pending { purpose, sent: Instant::now(), acknowledged, _task });
    }

    /// Gives the session the wanted partitions. Returns those that the fetch must add, and those that it must
    /// forget.
    fn change_partitions(
        &mut self,
        acknowledged: &BTreeMap<PartitionId, Acknowledged>,
    ) -> (Vec<PartitionId>, Vec<PartitionId>) {
        let added =
            Vec::from_iter(self.wanted.keys().filter(|id| !self.partitions.contains_key(id)).copied());
        // A fetch also adds the partitions of its acknowledgements, so it must forget them again unless they
        // are wanted.
        let readded = acknowledged.keys().filter(|id| !self.partitions.contains_key(id));
        let forgotten = self.partitions.keys().chain(readded).filter(|id| !self.wanted.contains_key(id));
        let forgotten = Vec::from_iter(forgotten.copied());
        if !added.is_empty() || !forgotten.is_empty() {
            self.partitions = self.wanted.clone();
        }
        (added, forgotten)
    }

    /// Notes a response, and keeps its connection for the next request.
    pub fn answered(&mut self, connection: Connection) {
        // After the highest epoch comes 1, because 0 would open a new session.
        self.epoch = self.epoch.checked_add(1).unwrap_or(FIRST_EPOCH + 1);
        self.connection = Some(connection);
    }

    /// Closes the connection. The next fetch begins a new session.
    pub fn end(&mut self) {
        self.epoch = FIRST_EPOCH;
        self.connection = None;
        self.pending = None;
        self.partitions.clear();
    }
}
