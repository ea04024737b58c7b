//! Reads records of given partitions (Kafka: `KafkaConsumer`, `Fetcher`, `OffsetFetcher`).
//!
//! Every request runs in the background, so that a node that hangs delays only its own partitions.
//!
//! - [`record`]: a record as it is returned
//! - [`position`]: the position in one partition
//! - [`leader`]: requests to leaders: [`fetch`]: records; [`offsets`]: offsets by time, first and last ones;
//!   [`validate`]: whether the leader's log still contains a position
//! - [`collect`]: records of a Fetch response; [`buffer`]: records that no poll has returned yet
//! - [`refresh`]: when metadata is requested; [`session`]: what a node remembers of Fetch requests
//! - [`requests`]: starts the requests that are due; [`responses`]: applies their results
//! - [`steps`]: the parts of a poll, for a caller with its own loop
//!
//! [`crate::group`] shares partitions among several consumers.

mod buffer;
mod collect;
mod fault;
mod fetch;
mod leader;
mod offsets;
mod options;
mod position;
mod record;
mod refresh;
mod requests;
mod responses;
mod session;
mod steps;
mod validate;

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::sync::Arc;
use std::time::Duration;

use klamm_base::{TopicPartition, Uuid};
use tokio::task::JoinSet;
use tokio::time::Instant;

#[doc(hidden)]
pub use collect::{Fetched, Read};
pub use fault::ReadFault;
pub use offsets::{FoundOffset, IsolationLevel, OffsetSpec, list_offsets};
pub use options::ConsumerOptions;
pub use position::{Ends, OffsetReset, Progress, StartAt};
pub use record::{ConsumedRecord, TimestampType};

use crate::cluster::TopicsByName;
use crate::runtime::SyncBoxFuture;
use crate::runtime::clock::{bound, bounded};
use crate::{ClientFault, Cluster};
use buffer::Buffer;
use fetch::PartitionResponse;
use leader::{Answered, Kind};
use position::Position;
use refresh::Refresh;
use session::Session;
use validate::EpochEnd;

/// Topics whose metadata a consumer keeps up to date.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) enum Interest {
    /// Topics of the assigned partitions.
    #[default]
    Assigned,
    /// These topics and those of the assigned partitions.
    Named(BTreeSet<String>),
    All,
}

/// A consumer of given partitions.
pub struct Consumer {
    cluster: Cluster,
    options: Arc<ConsumerOptions>,
    positions: BTreeMap<TopicPartition, Position>,
    /// [`Position::version`] of newly assigned partitions: greater than any that was assigned before, so that late
    /// responses are recognised.
    first_version: u64,
    buffer: Buffer,
    /// Partitions for which no records are requested.
    held: BTreeSet<TopicPartition>,
    requests: JoinSet<Event>,
    /// The time at which each pending request was sent.
    in_flight: BTreeMap<(Kind, i32), Instant>,
    /// The fetch session of each node. A Fetch request owns the session until its response.
    sessions: BTreeMap<i32, Session>,
    interest: Interest,
    refresh: Refresh,
    /// Number of metadata responses.
    updates: u64,
    /// Number of reads that have returned records.
    reads: u64,
    /// Last value of [`Cluster::connect_failures`].
    connect_failures: u64,
    /// A fault for the next poll that has no records.
    fault: Option<ReadFault>,
    /// The last position of each partition that was reset because it did not exist.
    missing_offsets: BTreeMap<TopicPartition, i64>,
}

/// Result of a background request.
enum Event {
    Metadata(Result<TopicsByName, ClientFault>),
    Found(Answered<FoundOffset>),
    Validated(Answered<Option<EpochEnd>>),
    Fetched(Answered<PartitionResponse>, Session),
}

impl Consumer {
    pub fn new(cluster: Cluster, mut options: ConsumerOptions) -> Consumer {
        bound([&mut options.fetch_max_wait]);
        Consumer {
            cluster,
            options: Arc::new(options),
            positions: BTreeMap::new(),
            first_version: 0,
            buffer: Buffer::default(),
            held: BTreeSet::new(),
            requests: JoinSet::new(),
            in_flight: BTreeMap::new(),
            sessions: BTreeMap::new(),
            interest: Interest::default(),
            refresh: Refresh::new(),
            updates: 0,
            reads: 0,
            connect_failures: 0,
            fault: None,
            missing_offsets: BTreeMap::new(),
        }
    }

    pub fn cluster(&self) -> &Cluster {
        &self.cluster
    }

    pub fn options(&self) -> &ConsumerOptions {
        &self.options
    }

    /// The cluster may create a missing topic.
    pub fn creates_topics(&self) -> bool {
        self.options.create_topics
    }

    /// Where reading continues when an offset does not exist; `None`: polls return OFFSET_OUT_OF_RANGE.
    pub fn reset(&self) -> Option<OffsetSpec> {
        self.options.offset_reset.spec()
    }

    /// Reads these partitions and no others. Partitions that are read already keep their positions.
    pub fn assign(&mut self, partitions: impl IntoIterator<Item = (TopicPartition, StartAt)>) {
        self.assign_all(&mut partitions.into_iter());
    }

    fn assign_all(&mut self, partitions: &mut dyn Iterator<Item = (TopicPartition, StartAt)>) {
        let mut old = std::mem::take(&mut self.positions);
        let versions = old.values().map(|position| position.version() + 1);
        self.first_version = versions.fold(self.first_version, u64::max);
        for (partition, start) in partitions {
            let position = old.remove(&partition);
            let position = position.unwrap_or_else(|| Position::new(start).with_version(self.first_version));
            self.positions.insert(partition, position);
        }
        let positions = &self.positions;
        self.buffer.retain(|partition| positions.contains_key(partition));
        self.held.retain(|partition| positions.contains_key(partition));
        self.missing_offsets.retain(|partition, _| positions.contains_key(partition));
        self.drop_fault(|partition| old.contains_key(partition));
        let positions = &self.positions;
        if positions.keys().any(|partition| self.cluster.known_topic(&partition.topic).is_none()) {
            self.refresh.request_new_topics();
        }
    }

    /// Sets the position in a partition. Records that have arrived are kept if they come after it.
    pub fn seek(&mut self, partition: &TopicPartition, to: StartAt) {
        if let Some(position) = self.positions.get_mut(partition) {
            let forward = match to {
                StartAt::Offset(offset) => {
                    position.next_offset().is_some_and(|at| at <= offset).then_some(offset)
                }
                StartAt::Behind { .. } | StartAt::Spec(_) => None,
            };
            position.seek(to);
            self.buffer.skip(partition, forward);
            self.drop_fault(|failed| failed == partition);
        }
    }

    /// A fault about a position that the application has left since is not returned.
    fn drop_fault(&mut self, is_left: impl Fn(&TopicPartition) -> bool) {
        self.fault.take_if(|fault| fault.partition.as_ref().is_some_and(&is_left));
    }

    /// Polls return no records of a paused partition, and none are requested. This is independent of the assignment.
    pub(crate) fn set_paused(&mut self, partition: &TopicPartition, is_paused: bool) {
        match is_paused {
            true => self.buffer.paused.insert(partition.clone()),
            false => self.buffer.paused.remove(partition),
        };
    }

    pub fn paused(&self) -> &BTreeSet<TopicPartition> {
        &self.buffer.paused
    }

    /// The offset of the next record of a partition that is read, where it is known, and its counters.
    pub fn progress(&self, partition: &TopicPartition) -> Option<(Option<i64>, Progress)> {
        self.positions.get(partition).map(|position| (position.next_offset(), position.progress))
    }

    /// The partitions that are read, and the offset of the next record that [`Consumer::poll`] returns of each, where it
    /// is known.
    pub fn positions(&self) -> BTreeMap<TopicPartition, Option<i64>> {
        let next =
            |(partition, position): (&TopicPartition, &Position)| (partition.clone(), position.next_offset());
        self.positions.iter().map(next).collect()
    }

    /// The partitions whose records have arrived, in the order in which polls return them. Each has the id of the topic that its
    /// records were read from, or zero if the broker does not say it. The metadata may already describe a later topic.
    #[doc(hidden)]
    pub fn arrived_topic_ids(&self) -> impl Iterator<Item = (&TopicPartition, Uuid)> {
        self.buffer.topic_ids()
    }

    /// The offset at which reading of each partition has begun, where it is known.
    pub(crate) fn first_offsets(&self) -> impl Iterator<Item = (TopicPartition, i64)> {
        self.positions.iter().filter_map(|(partition, at)| Some((partition.clone(), at.first_offset()?)))
    }

    /// Leader epoch of the last record that a poll has returned, for a commit; `None` without such a record.
    pub fn leader_epoch(&self, partition: &TopicPartition) -> Option<i32> {
        self.positions.get(partition).and_then(Position::last_epoch)
    }

    /// The positions that were reset since the last call, because their offsets did not exist.
    pub fn take_missing_offsets(&mut self) -> BTreeMap<TopicPartition, i64> {
        std::mem::take(&mut self.missing_offsets)
    }

    /// Sets the topics whose metadata is kept up to date.
    pub(crate) fn watch(&mut self, interest: Interest) {
        if self.interest != interest {
            self.interest = interest;
            self.refresh.request_new_topics();
        }
    }

    /// Asks for metadata soon.
    pub(crate) fn refresh_metadata(&mut self) {
        self.refresh.request();
    }

    /// Number of metadata responses so far.
    pub(crate) fn metadata_updates(&self) -> u64 {
        self.updates
    }

    /// Returns records that have arrived, or the first that arrive before `timeout`: at most `max_poll_records`. An
    /// empty result does not mean the end of the log.
    ///
    /// # Errors
    /// [`ClientFault`] that is not retriable; CORRUPT_MESSAGE; without an offset reset OFFSET_OUT_OF_RANGE, also for a
    /// log that was truncated before the position and for a topic that was created again.
    pub fn poll(
        &mut self,
        timeout: Duration,
    ) -> SyncBoxFuture<'_, Result<VecDeque<ConsumedRecord>, ClientFault>> {
        Box::pin(async move {
            let deadline = Instant::now() + bounded(timeout);
            while !self.wait(deadline).await? && Instant::now() < deadline {}
            Ok(self.take_all())
        })
    }

    /// The records for one poll.
    pub(crate) fn take_all(&mut self) -> VecDeque<ConsumedRecord> {
        let mut records = VecDeque::new();
        self.take(self.options.max_poll_records, |record| {
            records.push_back(record);
            None
        });
        records
    }

    /// Offers up to `max` records that have arrived to `accept`. One that it returns stays the next record, and ends the
    /// call; the others count as read.
    pub(crate) fn take(&mut self, max: usize, accept: impl FnMut(ConsumedRecord) -> Option<ConsumedRecord>) {
        if self.buffer.take(max, &mut self.positions, accept) {
            // The next response arrives while the caller works on these records.
            self.send_requests();
        }
    }

    /// Sends requests until there are records, and returns true. False after the deadline, and when metadata has arrived.
    pub(crate) async fn wait(&mut self, deadline: Instant) -> Result<bool, ReadFault> {
        let updates = self.updates;
        loop {
            while let Some(ended) = self.requests.try_join_next() {
                self.take_event(ended);
            }
            let due = self.send_requests();
            if self.buffer.has_records() {
                return Ok(true);
            }
            if let Some(fault) = self.fault.take() {
                return Err(fault);
            }
            if self.updates != updates || Instant::now() >= deadline {
                return Ok(false);
            }
            let until = due.map_or(deadline, |due| due.min(deadline));
            if self.requests.is_empty() {
                tokio::time::sleep_until(until).await;
            } else if let Ok(Some(ended)) = tokio::time::timeout_at(until, self.requests.join_next()).await {
                self.take_event(ended);
            }
        }
    }
}

#[cfg(test)]
mod tests;
