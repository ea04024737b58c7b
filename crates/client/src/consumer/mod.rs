//! Reads records of given partitions (Kafka: `KafkaConsumer`, `Fetcher`, `OffsetFetcher`).
//!
//! Every request runs in the background, so that a node that hangs delays only its own partitions.
//!
//! - [`record`]: a record as it is returned
//! - [`position`]: the position in one partition
//! - [`leader`]: requests to leaders: [`fetch`]: records; [`offsets`]: offsets by time, first and last ones;
//!   [`validate`]: whether the leader's log still contains a position
//! - [`collect`]: records of a Fetch response; [`buffer`]: records that no poll has returned yet
//! - [`refresh`]: when metadata is requested
//!
//! [`crate::group`] shares partitions among several consumers.

mod buffer;
mod collect;
mod fetch;
mod leader;
mod offsets;
mod position;
mod record;
mod refresh;
mod validate;

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::sync::Arc;
use std::time::Duration;

use klamm_base::{ErrorCode, TopicPartition};
use tokio::task::JoinSet;
use tokio::time::Instant;

pub use offsets::{FoundOffset, OffsetSpec, list_offsets};
pub use position::{OffsetReset, StartAt};
pub use record::{ConsumedRecord, TimestampType};

use crate::clock::{bound, bounded};
use crate::cluster::{SILENT_AFTER, TopicsByName};
use crate::{ClientFault, Cluster, Topic};
use buffer::Buffer;
use fetch::{Fetch, PartitionResponse};
use leader::{Answered, Asked, AskedPartitions, Kind};
use position::{Leader, Need, Position};
use refresh::Refresh;
use validate::{EpochEnd, Epochs};

/// Which records of transactions are read.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum IsolationLevel {
    ReadUncommitted = 0,
    ReadCommitted = 1,
}

/// How records are read. Defaults are those of Kafka's consumer.
#[derive(Clone, Debug)]
pub struct ConsumerOptions {
    pub isolation_level: IsolationLevel,
    pub fetch_min_bytes: i32,
    pub fetch_max_bytes: i32,
    pub max_partition_fetch_bytes: i32,
    pub fetch_max_wait: Duration,
    /// Maximum number of records that one poll returns (Kafka: `max.poll.records`).
    pub max_poll_records: usize,
    /// Where reading continues when an offset does not exist.
    pub offset_reset: OffsetReset,
    /// The cluster may create a missing topic.
    pub create_topics: bool,
    /// A batch with a wrong checksum is an error.
    pub check_crcs: bool,
    /// The reader's rack, for a nearby replica (KIP-392); empty: none.
    pub rack: String,
}

impl Default for ConsumerOptions {
    fn default() -> ConsumerOptions {
        ConsumerOptions {
            isolation_level: IsolationLevel::ReadUncommitted,
            fetch_min_bytes: 1,
            fetch_max_bytes: 50 << 20,
            max_partition_fetch_bytes: 1 << 20,
            fetch_max_wait: Duration::from_millis(500),
            max_poll_records: 500,
            offset_reset: OffsetReset::To(OffsetSpec::Latest),
            create_topics: true,
            check_crcs: true,
            rack: String::new(),
        }
    }
}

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
    requests: JoinSet<Event>,
    /// When each request was sent.
    in_flight: BTreeMap<(Kind, i32), Instant>,
    interest: Interest,
    refresh: Refresh,
    /// Number of metadata responses.
    updates: u64,
    /// Number of reads that have returned records.
    reads: u64,
    /// Last value of [`Cluster::connect_failures`].
    connect_failures: u64,
    /// Returned by the next poll that has no records.
    fault: Option<ClientFault>,
}

/// Result of a background request.
enum Event {
    Metadata(Result<TopicsByName, ClientFault>),
    Found(Answered<FoundOffset>),
    Validated(Answered<Option<EpochEnd>>),
    Fetched(Answered<PartitionResponse>),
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
            requests: JoinSet::new(),
            in_flight: BTreeMap::new(),
            interest: Interest::default(),
            refresh: Refresh::new(),
            updates: 0,
            reads: 0,
            connect_failures: 0,
            fault: None,
        }
    }

    pub fn cluster(&self) -> &Cluster {
        &self.cluster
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
        if positions.keys().any(|partition| self.cluster.known_topic(&partition.topic).is_none()) {
            self.refresh.request_new_topics();
        }
    }

    /// Sets the position in a partition. Its records that no poll has returned yet are dropped.
    pub fn seek(&mut self, partition: &TopicPartition, to: StartAt) {
        if let Some(position) = self.positions.get_mut(partition) {
            position.seek(to);
            self.buffer.retain(|buffered| buffered != partition);
        }
    }

    /// The partitions that are read, and the offset of the next record that [`Consumer::poll`] returns of each, where it
    /// is known.
    pub fn positions(&self) -> BTreeMap<TopicPartition, Option<i64>> {
        let next =
            |(partition, position): (&TopicPartition, &Position)| (partition.clone(), position.next_offset());
        self.positions.iter().map(next).collect()
    }

    /// Leader epoch of the last record that a poll has returned, for a commit; `None` without such a record.
    pub fn leader_epoch(&self, partition: &TopicPartition) -> Option<i32> {
        self.positions.get(partition).and_then(Position::last_epoch)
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
    /// log that was truncated before the position.
    pub async fn poll(&mut self, timeout: Duration) -> Result<VecDeque<ConsumedRecord>, ClientFault> {
        let deadline = Instant::now() + bounded(timeout);
        loop {
            let records = self.next(deadline).await?;
            if !records.is_empty() || Instant::now() >= deadline {
                return Ok(records);
            }
        }
    }

    /// As [`Consumer::poll`]; also returns when metadata has arrived.
    pub(crate) async fn next(&mut self, deadline: Instant) -> Result<VecDeque<ConsumedRecord>, ClientFault> {
        let updates = self.updates;
        loop {
            while let Some(ended) = self.requests.try_join_next() {
                self.take(ended);
            }
            let records = self.buffer.take(self.options.max_poll_records, &mut self.positions);
            // The next responses arrive while the caller works on these records.
            let due = self.send_requests();
            if !records.is_empty() {
                return Ok(records);
            }
            if let Some(fault) = self.fault.take() {
                return Err(fault);
            }
            if self.updates != updates || Instant::now() >= deadline {
                return Ok(records);
            }
            let until = due.map_or(deadline, |due| due.min(deadline));
            if self.requests.is_empty() {
                tokio::time::sleep_until(until).await;
            } else if let Ok(Some(ended)) = tokio::time::timeout_at(until, self.requests.join_next()).await {
                self.take(ended);
            }
        }
    }

    /// Sends every request that is due and not in flight. Returns when the next one is due without a response.
    fn send_requests(&mut self) -> Option<Instant> {
        let now = Instant::now();
        let silent_at = self.look_for_lost_nodes(now);
        self.look_for_lost_topics();
        let mut next_due = self.refresh.due(now);
        if next_due.is_some_and(|due| due <= now) {
            self.ask_metadata();
            next_due = None;
        }
        let reset = self.reset();
        let mut requests = BTreeMap::<(Kind, i32), Vec<(TopicPartition, Asked, Need)>>::new();
        let mut topic: Option<Arc<Topic>> = None;
        let buffered = self.buffer.partitions();
        let mut buffered_nodes = BTreeSet::new();
        for (partition, position) in &mut self.positions {
            if topic.as_ref().is_none_or(|topic| *topic.name != *partition.topic) {
                topic = self.cluster.known_topic(&partition.topic);
            }
            let leader = topic.as_ref().and_then(|topic| {
                let at = topic.partition(partition.partition)?;
                Some(Leader { topic_id: topic.id, node: at.leader?, epoch: at.leader_epoch })
            });
            match leader {
                Some(leader) => position.observe(leader, reset),
                None => {
                    self.refresh.request();
                    continue;
                }
            }
            let Some((leader, node, need)) = position.need(now) else {
                let resumes_at = position.resumes_at(now);
                next_due = next_due.into_iter().chain(resumes_at).min();
                continue;
            };
            if buffered.contains(partition) {
                buffered_nodes.insert(node);
                continue;
            }
            let kind = match need {
                Need::Find(_) => Kind::Find,
                Need::Validate { .. } => Kind::Validate,
                Need::Fetch { .. } => Kind::Fetch,
            };
            if !self.in_flight.contains_key(&(kind, node)) {
                let asked = Asked { leader, version: position.version() };
                requests.entry((kind, node)).or_default().push((partition.clone(), asked, need));
            }
        }
        // A node gets the next Fetch request when polls have returned all records of its last response.
        requests.retain(|(kind, node), _| *kind != Kind::Fetch || !buffered_nodes.contains(node));
        for ((kind, node), mut partitions) in requests {
            if kind == Kind::Fetch {
                partitions.sort_by_cached_key(|(partition, ..)| {
                    self.positions.get(partition).map_or(0, Position::last_read)
                });
            }
            self.in_flight.insert((kind, node), now);
            self.ask_leader(kind, node, partitions);
        }
        let refresh_due = self.refresh.due(now);
        next_due.into_iter().chain(refresh_due).chain(silent_at).min()
    }

    /// Asks for metadata while a topic is missing. A response to another request for metadata, from a broker that is
    /// behind, may have removed a topic that was known.
    fn look_for_lost_topics(&mut self) {
        if let Interest::Named(names) = &self.interest
            && names.iter().any(|name| self.cluster.known_topic(name).is_none())
        {
            self.refresh.request();
        }
    }

    /// Asks for metadata when a node could not be reached or has been silent: its partitions may have other leaders by
    /// now. Returns when the next node counts as silent.
    fn look_for_lost_nodes(&mut self, now: Instant) -> Option<Instant> {
        let failures = self.cluster.connect_failures();
        if std::mem::replace(&mut self.connect_failures, failures) != failures {
            self.refresh.request();
        }
        let silent_after = self.options.fetch_max_wait + SILENT_AFTER;
        let silent_at = self.in_flight.values().min().map(|sent| *sent + silent_after)?;
        if silent_at <= now {
            self.refresh.request();
            return None;
        }
        Some(silent_at)
    }

    fn ask_metadata(&mut self) {
        self.refresh.started(Instant::now());
        let mut names: BTreeSet<String> =
            self.positions.keys().map(|partition| partition.topic.to_string()).collect();
        let is_all = match &self.interest {
            Interest::Assigned => false,
            Interest::Named(named) => {
                names.extend(named.iter().cloned());
                false
            }
            Interest::All => true,
        };
        let (cluster, create) = (self.cluster.clone(), self.options.create_topics);
        self.requests.spawn(async move {
            Event::Metadata(match is_all {
                true => cluster.all_topics().await,
                false => cluster.ask_topics(&Vec::from_iter(names), create).await,
            })
        });
    }

    fn ask_leader(&mut self, kind: Kind, node: i32, partitions: Vec<(TopicPartition, Asked, Need)>) {
        let asked: AskedPartitions =
            partitions.iter().map(|(partition, asked, _)| (partition.clone(), *asked)).collect();
        let (cluster, options) = (self.cluster.clone(), self.options.clone());
        let needs = partitions.into_iter();
        match kind {
            Kind::Find => {
                let wanted = needs.filter_map(|(partition, _, need)| match need {
                    Need::Find(spec) => Some((partition, spec)),
                    _ => None,
                });
                let wanted = wanted.collect();
                let timeout_ms = offsets::timeout_ms(&cluster);
                let call =
                    move |connection| offsets::find(connection, wanted, options.isolation_level, timeout_ms);
                self.requests
                    .spawn(async move { Event::Found(leader::ask(cluster, node, asked, call).await) });
            }
            Kind::Validate => {
                let epochs = needs.filter_map(|(partition, asked, need)| match need {
                    Need::Validate { leader_epoch } => {
                        Some((partition, Epochs { current: asked.leader.epoch, last: leader_epoch }))
                    }
                    _ => None,
                });
                let epochs = epochs.collect();
                let call = move |connection| validate::epoch_ends(connection, epochs);
                self.requests
                    .spawn(async move { Event::Validated(leader::ask(cluster, node, asked, call).await) });
            }
            Kind::Fetch => {
                let mut fetch = Fetch::new(options, cluster.options().connection.request_timeout);
                for (partition, asked, need) in needs {
                    if let Need::Fetch { offset } = need {
                        fetch.add(partition, asked.leader, offset);
                    }
                }
                let call = move |connection| fetch.run(connection);
                self.requests
                    .spawn(async move { Event::Fetched(leader::ask(cluster, node, asked, call).await) });
            }
        }
    }

    fn take(&mut self, ended: Result<Event, tokio::task::JoinError>) {
        match ended.unwrap_or_else(|error| std::panic::resume_unwind(error.into_panic())) {
            Event::Metadata(told) => self.take_metadata(told),
            Event::Found(answered) => self.take_responses(Kind::Find, answered, Consumer::found),
            Event::Validated(answered) => self.take_responses(Kind::Validate, answered, Consumer::validated),
            Event::Fetched(answered) => self.take_responses(Kind::Fetch, answered, Consumer::fetched),
        }
    }

    fn take_metadata(&mut self, told: Result<TopicsByName, ClientFault>) {
        self.updates += u64::from(told.is_ok());
        let needed: BTreeSet<&str> = self.positions.keys().map(|partition| &*partition.topic).collect();
        let has_leaders = |topic: &Arc<Topic>| topic.partitions.iter().all(|at| at.leader.is_some());
        let is_complete = match &told {
            Ok(topics) => {
                let is_named = |name: &String| match &self.interest {
                    Interest::Named(named) => named.contains(name),
                    Interest::Assigned | Interest::All => false,
                };
                topics.iter().all(|(name, topic)| match topic {
                    Ok(topic) => has_leaders(topic) || !needed.contains(&**name),
                    Err(_) => !needed.contains(&**name) && !is_named(name),
                })
            }
            Err(_) => false,
        };
        let fatal = match told {
            Ok(topics) => topics.into_iter().find_map(|(name, topic)| {
                topic.err().filter(|fault| !fault.is_retriable()).map(|fault| fault.about_topic(&name))
            }),
            Err(fault) => Some(fault).filter(|fault| !fault.is_retriable()),
        };
        self.fault = self.fault.take().or(fatal);
        self.refresh.ended(Instant::now(), is_complete, self.cluster.options());
    }

    /// Applies the results for partitions whose positions have not changed since the request.
    fn take_responses<T>(
        &mut self,
        kind: Kind,
        answered: Answered<T>,
        take: impl Fn(&mut Consumer, &TopicPartition, T) -> Result<(), ClientFault>,
    ) {
        let Answered { node, asked, result } = answered;
        self.in_flight.remove(&(kind, node));
        let (mut responses, missing) = match result {
            // A throttled Fetch response is empty.
            Ok(responses) if kind == Kind::Fetch => (responses, None),
            Ok(responses) => (responses, Some(ClientFault::refused(ErrorCode::UnknownServerError))),
            Err(fault) => (BTreeMap::new(), Some(fault)),
        };
        for (partition, asked) in asked {
            let position = self.positions.get(&partition);
            if position.is_none_or(|position| position.version() != asked.version) {
                continue;
            }
            let response = responses.remove(&partition).or_else(|| missing.clone().map(Err));
            let Some(response) = response else { continue };
            let taken = response.and_then(|response| take(self, &partition, response));
            if let Err(fault) = taken
                && let Err(fault) = self.refused(&partition, asked.leader, fault)
            {
                self.fault.get_or_insert(fault);
            }
        }
    }

    fn found(&mut self, partition: &TopicPartition, found: FoundOffset) -> Result<(), ClientFault> {
        let Some(position) = self.positions.get_mut(partition) else { return Ok(()) };
        match found.offset {
            // No record has this timestamp or a later one: the next record is the first.
            -1 => position.seek(StartAt::Spec(OffsetSpec::Latest)),
            offset => position.found(offset, found.leader_epoch),
        }
        Ok(())
    }

    fn validated(&mut self, partition: &TopicPartition, end: Option<EpochEnd>) -> Result<(), ClientFault> {
        let has_reset = self.options.offset_reset != OffsetReset::Fail;
        let Some(position) = self.positions.get_mut(partition) else { return Ok(()) };
        match end {
            None => position.skip_validation(),
            // Kafka: `LogTruncationException`
            Some(end) if !has_reset && position.next_offset().is_some_and(|next| end.end_offset < next) => {
                let text = |_| {
                    let at = position.describe(partition);
                    format!("the log was truncated to offset {}, before {at}", end.end_offset)
                };
                return Err(ClientFault::refused(ErrorCode::OffsetOutOfRange).or_message(text));
            }
            Some(end) if position.validated(end.leader_epoch, end.end_offset) => {}
            Some(_) => return Err(ClientFault::refused(ErrorCode::OffsetOutOfRange)),
        }
        Ok(())
    }

    fn fetched(&mut self, partition: &TopicPartition, part: PartitionResponse) -> Result<(), ClientFault> {
        let Some(position) = self.positions.get_mut(partition) else { return Ok(()) };
        match part {
            PartitionResponse::Read(read) => {
                if position.next_offset().is_some_and(|offset| offset < read.next_offset) {
                    self.reads += 1;
                    position.read(self.reads);
                }
                self.buffer.add(partition.clone(), read, position);
            }
            PartitionResponse::Nearby(node) => {
                position.prefer(node, Instant::now() + self.cluster.options().metadata_max_age);
            }
            PartitionResponse::Moved { fault, leader, leader_epoch, nodes } => {
                self.cluster.learn_leader(partition, leader, leader_epoch, nodes);
                return Err(fault);
            }
        }
        Ok(())
    }

    /// A request for a partition has failed (Kafka: `FetchCollector.handleInitializeErrors`).
    ///
    /// # Errors
    /// The fault, if [`Consumer::poll`] returns it.
    fn refused(
        &mut self,
        partition: &TopicPartition,
        leader: Leader,
        fault: ClientFault,
    ) -> Result<(), ClientFault> {
        let (now, pause) = (Instant::now(), self.cluster.options().retry_backoff);
        let reset = self.options.offset_reset.spec();
        let Some(position) = self.positions.get_mut(partition) else { return Ok(()) };
        let is_nearby = position.preferred(now).is_some();
        match (fault.error_code(), reset) {
            // The leader may have records that the nearby replica does not have.
            (Some(ErrorCode::OffsetOutOfRange), _) if is_nearby => {
                position.prefer_leader();
                return Ok(());
            }
            (Some(ErrorCode::OffsetOutOfRange), Some(reset)) => {
                position.seek(StartAt::Spec(reset));
                return Ok(());
            }
            _ => {}
        }
        let fault = fault.or_message(|error| {
            let at = position.describe(partition);
            match error {
                ErrorCode::OffsetOutOfRange => format!("{at} does not exist, and there is no offset reset"),
                ErrorCode::TopicAuthorizationFailed => {
                    format!("Not authorized to access topics: [{}]", partition.topic)
                }
                _ => format!("cannot read {at}"),
            }
        });
        position.refuse(leader, now + pause);
        self.refresh.request();
        let is_retried = match fault.error_code() {
            Some(ErrorCode::CorruptMessage) => false,
            Some(ErrorCode::UnknownServerError) => true,
            _ => fault.is_retriable(),
        };
        if is_retried { Ok(()) } else { Err(fault) }
    }
}

#[cfg(test)]
mod tests;
