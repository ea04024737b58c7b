//! Connectors that write to Kafka (Kafka: `SourceConnector`, `SourceTask`).

use std::sync::Arc;
use std::time::Duration;

use super::connector::{Connector, Tasks};
use super::context::Context;
use crate::failure::Failure;
use crate::offsets::{Fields, SourceOffset};
use crate::record::Record;
use crate::settings::{Properties, Settings};

/// Reads another system. After a restart, a task continues at [`Context::offset`].
#[expect(async_fn_in_trait, reason = "the futures stay on one thread")]
pub trait Source: Connector {
    /// Whether it calls [`Batch::end_transaction`], so that `transaction.boundary=connector` is allowed.
    const DEFINES_TRANSACTIONS: bool = false;

    /// Whether a task that continues at an offset returns exactly the records after it.
    fn supports_exactly_once(_settings: &Settings) -> bool {
        false
    }

    /// Divides the work into tasks. It may go on to watch the other system and set them again, until the connector stops.
    /// By default there is one task.
    async fn plan(_settings: &Settings, _context: &Context, tasks: &Tasks) -> Result<(), Failure> {
        tasks.set(vec![Properties::new()]);
        Ok(())
    }

    /// Adds the next records to an empty batch, and the offsets after them. Without records, it returns after at most
    /// [`Batch::WAIT`]. After a failure, the batch is dropped; a bad record is fatal here.
    async fn poll(&mut self, batch: &mut Batch) -> Result<(), Failure>;

    /// Reports the records of [`Batch::push_tracked`] that the broker has acknowledged, in the order in which
    /// they were added. With exactly-once delivery, their transaction is committed. Records that were
    /// filtered or skipped have no receipt.
    async fn delivered(&mut self, _receipts: &[Receipt]) -> Result<(), Failure> {
        Ok(())
    }

    /// These offsets are stored, so the other system may discard what is before them.
    async fn committed(&mut self, _offsets: &[SourceOffset]) -> Result<(), Failure> {
        Ok(())
    }

    /// Called when the task is paused and its offsets are committed, and again after each [`Batch::WAIT`] of the pause. It may
    /// keep a connection alive, or close it. The next poll means that the task is resumed.
    async fn paused(&mut self) -> Result<Paused, Failure> {
        Ok(Paused::Stay)
    }
}

/// What becomes of a paused task.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Paused {
    /// It stays open.
    Stay,
    /// The worker closes it, and opens a new one when the connector is resumed.
    Close,
}

/// The result of one poll. Its offsets are committed when its records and those of all earlier batches are acknowledged.
#[derive(Debug, Default)]
#[non_exhaustive]
pub struct Batch {
    pub records: Vec<Record>,
    /// The offsets after the records, at most one for each partition.
    pub offsets: Vec<SourceOffset>,
    /// Empty, or for each of `offsets` the only topic that gets the records of its partition. A source that fills it must
    /// obey [`Context::stopped_topics`]. A record that the broker refuses then stops only its topic.
    pub offset_topics: Vec<Arc<str>>,
    /// The index in `records` and the token of each record that gets a receipt.
    pub tracked: Vec<(usize, u64)>,
    pub ends_transaction: bool,
    /// See [`Batch::request_commit`].
    pub requests_commit: bool,
}

impl Batch {
    /// Maximum time for which a poll waits for records. Commits, pausing and stopping wait for it.
    pub const WAIT: Duration = Duration::from_millis(500);

    pub fn push(&mut self, record: Record) {
        self.records.push(record);
    }

    /// Adds a record whose place in Kafka is passed to [`Source::delivered`], with `token`.
    pub fn push_tracked(&mut self, record: Record, token: u64) {
        self.tracked.push((self.records.len(), token));
        self.records.push(record);
    }

    /// Sets where a partition continues after this batch. A batch without records can have offsets too.
    pub fn set_offset(&mut self, partition: &Fields, offset: Fields) {
        match self.offsets.iter_mut().find(|known| known.partition == *partition) {
            Some(known) => known.offset = Some(offset),
            None => self.offsets.push(SourceOffset { partition: partition.clone(), offset: Some(offset) }),
        }
    }

    /// With `transaction.boundary=connector`, commits the transaction after this batch.
    pub fn end_transaction(&mut self) {
        self.ends_transaction = true;
    }

    /// Lets no later record reach Kafka before the offsets of this batch are stored. A source needs that if
    /// its offset says what the next records will be about. If the offsets cannot be stored, the task
    /// restarts. With exactly-once delivery this has no effect, because no record counts without its offset.
    pub fn request_commit(&mut self) {
        self.requests_commit = true;
    }
}

/// Where a record of [`Batch::push_tracked`] was written.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Receipt {
    pub token: u64,
    pub partition: i32,
    /// -1 if the broker has not returned it.
    pub offset: i64,
}
