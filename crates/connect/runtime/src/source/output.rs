//! The producer of a source, and its transactions.
//!
//! A task initialises a transactional producer only once, and keeps it after a transient failure. A second initialisation would
//! fence the task's successor, if the task has been started elsewhere meanwhile (invariant 37).

use std::time::Duration;

use klamm_client_core::Producer;
use klamm_client_core::runtime::BoxFuture;
use klamm_connect_api::Failure;
use tokio::time::Instant;

use super::limits::Limits;
use crate::config::clients::Client;
use crate::config::common::{BOUNDARY, BOUNDARY_INTERVAL, TRANSFORMS};
use crate::config::connector::ConnectorConfig;
use crate::errors::kinds::transaction_failure;
use crate::event::TaskId;
use crate::instance::Instance;
use crate::offsets::connector::ConnectorOffsets;
use crate::offsets::json::Entry;

/// What a source task with exactly-once delivery asks its herder.
///
/// At each start, also after a transient failure, the task calls `fence_earlier` and `check_current`, initialises its producer
/// unless it has one, and calls `check_current` again. The calls run on the task's thread. After a transient failure the task
/// starts again; after another one it is FAILED.
pub trait Hooks: Send + Sync {
    /// Lets the leader fence the producers of the previous generation of tasks, unless it has done so.
    fn fence_earlier(&self) -> BoxFuture<'_, Result<(), Failure>>;

    /// Reads the config topic to its end. Fails if the task's generation is outdated, or this worker no longer has the task.
    fn check_current(&self) -> BoxFuture<'_, Result<(), Failure>>;
}

/// When offsets are committed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Boundary {
    /// The task has no transactions, and commits its offsets at this interval.
    Periodic(Duration),
    /// Each poll with records or offsets is one transaction.
    Poll,
    /// A transaction ends when it has been open for this time.
    Interval(Duration),
    /// The connector says when a transaction ends.
    Connector,
}

impl Boundary {
    fn of(config: &ConnectorConfig<'_>) -> Boundary {
        let settings = &config.settings;
        let interval = config.worker.cheap_commit_interval();
        if !config.is_exactly_once() {
            return Boundary::Periodic(interval);
        }
        match settings.text(&BOUNDARY).to_ascii_lowercase().as_str() {
            "interval" if settings.is_set(&BOUNDARY_INTERVAL) => {
                Boundary::Interval(settings.millis(&BOUNDARY_INTERVAL))
            }
            "interval" => Boundary::Interval(interval),
            "connector" => Boundary::Connector,
            _ => Boundary::Poll,
        }
    }

    /// `age` is that of the oldest work that is not committed.
    fn is_due(self, age: Duration, connector_ends: bool) -> bool {
        match self {
            Boundary::Periodic(interval) | Boundary::Interval(interval) => age >= interval,
            Boundary::Poll => true,
            Boundary::Connector => connector_ends,
        }
    }
}

/// The producer of a source's task, with the state of its transaction.
pub struct Output {
    pub producer: Producer,
    pub limits: Limits,
    /// Maximum size of the records without a result. It is so far below `buffer.memory` that sending seldom waits for memory.
    pub waiting_bytes_max: usize,
    boundary: Boundary,
    /// With transactions, the beginning of the open one, or `None` if none is open. Without transactions, the
    /// time of the last commit, which is never `None`.
    uncommitted_since: Option<Instant>,
}

impl Output {
    /// The producer for an attempt: a new one, or the transactional one in `kept`.
    pub async fn prepare<'a>(
        kept: &'a mut Option<Output>,
        config: &ConnectorConfig<'_>,
        id: &TaskId,
        hooks: Option<&dyn Hooks>,
    ) -> Result<&'a mut Output, Failure> {
        let hooks = if config.is_exactly_once() { hooks } else { None };
        if let Some(hooks) = hooks {
            hooks.fence_earlier().await?;
            hooks.check_current().await?;
        }
        let transactional = kept.take().filter(Output::is_transactional);
        let output = match transactional {
            Some(output) => output,
            // A new producer is kept only after its start. If that fails, the producer is dropped, so that
            // its initialisation does not go on.
            None => Output::start(config, id).await?,
        };
        let output = kept.insert(output);
        // The previous attempt may have left a transaction open.
        output.abort().await?;
        if let Some(hooks) = hooks {
            hooks.check_current().await?;
        }
        Ok(output)
    }

    async fn start(config: &ConnectorConfig<'_>, id: &TaskId) -> Result<Output, Failure> {
        let transactional_id = config.is_exactly_once().then(|| config.transactional_id(id.task));
        let properties = config.client(Client::Producer, &format!("connector-producer-{id}"))?;
        let (cluster, mut options) =
            properties.with_transactional_id(transactional_id.as_deref()).producer()?;
        options.create_topics = !creates_its_topics(config);
        let waiting_bytes_max = options.buffer_memory / 4;
        let limits = Limits::new(cluster.clone(), &options);
        let mut producer = Producer::start(cluster, options);
        if transactional_id.is_some() {
            producer.init_transactions().await.map_err(|fault| transaction_failure(&fault))?;
        }
        let uncommitted_since = if transactional_id.is_some() { None } else { Some(Instant::now()) };
        Ok(Output { producer, limits, waiting_bytes_max, boundary: Boundary::of(config), uncommitted_since })
    }

    pub fn is_transactional(&self) -> bool {
        !matches!(self.boundary, Boundary::Periodic(_))
    }

    /// Whether a commit is possible now. Only the connector ends its own transactions.
    pub fn may_commit(&self) -> bool {
        self.boundary != Boundary::Connector || self.uncommitted_since.is_none()
    }

    pub fn is_commit_due(&self, instance: &Instance, connector_ends: bool) -> bool {
        let boundary = match self.boundary {
            Boundary::Periodic(interval) => Boundary::Periodic(instance.commit_interval(interval)),
            transactional => transactional,
        };
        self.uncommitted_since.is_some_and(|since| boundary.is_due(since.elapsed(), connector_ends))
    }

    /// Without transactions, begins the next interval.
    pub fn note_commit(&mut self) {
        self.uncommitted_since = Some(Instant::now());
    }

    /// Begins a transaction, if one is needed and none is open.
    pub fn begin(&mut self) -> Result<(), Failure> {
        if self.uncommitted_since.is_none() {
            self.producer.begin_transaction().map_err(|fault| transaction_failure(&fault))?;
            self.uncommitted_since = Some(Instant::now());
        }
        Ok(())
    }

    pub fn is_in_transaction(&self) -> bool {
        self.is_transactional() && self.uncommitted_since.is_some()
    }

    /// Commits the open transaction with these offsets.
    pub async fn commit(&mut self, offsets: &ConnectorOffsets, entries: Vec<Entry>) -> Result<(), Failure> {
        offsets.commit_with(&mut self.producer, entries).await?;
        self.uncommitted_since = None;
        Ok(())
    }

    /// Aborts the transaction, if one is open. After a timeout it can be called again.
    pub async fn abort(&mut self) -> Result<(), Failure> {
        if self.is_in_transaction() {
            self.producer.abort_transaction().await.map_err(|fault| transaction_failure(&fault))?;
            self.uncommitted_since = None;
        }
        Ok(())
    }
}

/// MirrorMaker creates each copy with the settings of its original. If the producer let the broker create a deleted
/// one, it would have the defaults. A transform may choose topics that the connector does not know.
fn creates_its_topics(config: &ConnectorConfig<'_>) -> bool {
    config.class.name == "org.apache.kafka.connect.mirror.MirrorSourceConnector"
        && config.settings.list(&TRANSFORMS).is_empty()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_boundary_connector_follows_the_connector() {
        let second = Duration::from_secs(1);
        let cases = [(Duration::ZERO, false), (Duration::ZERO, true), (second, false)];
        let due = |boundary: Boundary| cases.map(|(age, ends)| boundary.is_due(age, ends));
        assert_eq!(due(Boundary::Poll), [true, true, true]);
        assert_eq!(due(Boundary::Interval(second)), [false, false, true]);
        assert_eq!(due(Boundary::Periodic(second)), [false, false, true]);
        assert_eq!(due(Boundary::Connector), [false, true, false]);
    }
}
