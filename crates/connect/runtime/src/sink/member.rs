//! The consumer of a sink's task.
//!
//! A listener of rebalances must be `Send`, and a sink is not. So the listener only interrupts the poll. The session then
//! flushes and commits with the whole consumer, and polls again; the consumer repeats the call, which now returns.
//! That may take several polls, for instance while a pattern waits for metadata. Until then the partitions are paused.

use std::cell::{Cell, RefCell};
use std::collections::{BTreeMap, BTreeSet};
use std::future::pending;
use std::rc::Rc;
use std::sync::Arc;
use std::time::Duration;

use klamm_base::{TopicPartition, lock};
use klamm_client_core::ClientFault;
use klamm_client_core::consumer::{ConsumedRecord, IsolationLevel, OffsetSpec, ReadFault, StartAt};
use klamm_client_core::group::{
    Committed, GroupConsumer, RebalanceListener, RebalancingMember, Subscription,
};
use klamm_connect_api::{Failure, Pattern, SinkOffset, SinkOffsets, Warnings};
use tokio::sync::{Mutex, mpsc};
use tokio::time::Instant;

use super::topic_ids::TopicIds;
use crate::config::clients::Client;
use crate::config::common::{TOPICS, TOPICS_REGEX};
use crate::config::connector::ConnectorConfig;
use crate::errors::kinds::request_failure;
use crate::errors::stopped::StoppedTopics;
use crate::event::TaskId;

/// If the consumer still has released partitions after this time, the group has changed its plan, and the sink gets them again.
const RELEASE_TIMEOUT: Duration = Duration::from_secs(10);

/// The partitions that the sink has been given.
type Held = Arc<lock::Mutex<BTreeSet<TopicPartition>>>;

/// The result of a poll.
pub enum Arrival {
    /// The next records. The list may be empty.
    Records(Vec<ConsumedRecord>),
    /// Records of these partitions are gone. Call [`Member::forget_gaps`] when the sink has noted that.
    Missed(Vec<TopicPartition>),
    /// The group has assigned these partitions. Call [`Member::hold`] before the next poll.
    Assigned(Vec<TopicPartition>),
    /// The group takes these partitions away. Commit, and call [`Member::release`] before the next poll.
    Revoked(Vec<TopicPartition>),
    /// Like [`Arrival::Revoked`], but the offsets of these partitions can no longer be committed.
    Lost(Vec<TopicPartition>),
}

struct Listener {
    held: Held,
    revocations: mpsc::UnboundedSender<Arrival>,
}

impl Listener {
    /// If the sink holds some of these partitions, tells [`Member::poll`] and never returns. That poll then
    /// drops this future.
    async fn interrupt(
        &self,
        revoked: &BTreeSet<TopicPartition>,
        to_arrival: fn(Vec<TopicPartition>) -> Arrival,
    ) {
        let partitions: Vec<TopicPartition> =
            revoked.iter().filter(|partition| self.held.lock().contains(*partition)).cloned().collect();
        if partitions.is_empty() {
            return;
        }
        let is_sent = self.revocations.send(to_arrival(partitions)).is_ok();
        if is_sent {
            pending::<()>().await;
        }
    }
}

impl RebalanceListener for Listener {
    async fn revoked(&mut self, _: &mut RebalancingMember<'_>, partitions: &BTreeSet<TopicPartition>) {
        self.interrupt(partitions, Arrival::Revoked).await;
    }

    async fn lost(&mut self, _: &mut RebalancingMember<'_>, partitions: &BTreeSet<TopicPartition>) {
        self.interrupt(partitions, Arrival::Lost).await;
    }

    async fn assigned(&mut self, member: &mut RebalancingMember<'_>, partitions: &BTreeSet<TopicPartition>) {
        if partitions.iter().any(|partition| !self.held.lock().contains(partition)) {
            member.interrupt();
        }
    }
}

/// A task as a member of its connector's consumer group.
pub struct Member {
    /// It is not locked while the sink is called, because the sink may commit.
    consumer: Mutex<GroupConsumer>,
    revocations: Mutex<mpsc::UnboundedReceiver<Arrival>>,
    held: Held,
    /// The time of the last call of [`Member::release`].
    released_at: Cell<Instant>,
    polled_at: Cell<Instant>,
    /// After this time without a poll, the consumer leaves its group.
    poll_interval_max: Duration,
    /// The partitions without a committed offset whose start depends on the time at which it is looked up, as
    /// with `auto.offset.reset=latest`.
    with_moving_start: RefCell<BTreeSet<TopicPartition>>,
    /// Whether the sink takes [`Arrival::Missed`].
    pub tracks_gaps: Cell<bool>,
    /// The partitions with a gap that the sink has not noted. A commit of their positions would hide it from the next task.
    with_gap: RefCell<BTreeSet<TopicPartition>>,
    /// The offsets that the group has for the held partitions.
    pub committed: RefCell<SinkOffsets>,
    /// Their partitions stay assigned and paused, so that they fail no other task, and their offsets do not expire.
    pub stopped: Rc<StoppedTopics>,
    pub topic_ids: TopicIds,
    warnings: Warnings,
}

impl Member {
    /// The first poll joins the group.
    pub fn new(
        config: &ConnectorConfig<'_>,
        id: &TaskId,
        stopped: Rc<StoppedTopics>,
        warnings: Warnings,
    ) -> Result<Member, Failure> {
        let (consumer, group) =
            config.client(Client::Consumer, &format!("connector-consumer-{id}"))?.consumer()?;
        if consumer.options().isolation_level == IsolationLevel::ReadUncommitted {
            warnings.set(
                "isolation level",
                "the consumer has isolation.level=read_uncommitted, so the sink also writes the records of aborted \
                 transactions; exactly-once delivery needs consumer.override.isolation.level=read_committed",
            );
        }
        let mut group = group.ok_or_else(|| Failure::fatal("the consumer's group.id is empty"))?;
        group.auto_commit_interval = None;
        let poll_interval_max = group.rebalance_timeout;
        let subscription = match config.settings.text(&TOPICS_REGEX) {
            "" => {
                Subscription::Topics(config.settings.list(&TOPICS).into_iter().map(str::to_owned).collect())
            }
            regex => {
                let pattern = Pattern::new(regex)?;
                Subscription::Matching(Box::new(move |topic| pattern.matches(topic) == Ok(true)))
            }
        };
        let mut consumer = GroupConsumer::new(consumer, group, subscription);
        let held = Held::default();
        let (sender, revocations) = mpsc::unbounded_channel();
        consumer.set_rebalance_listener(Listener { held: held.clone(), revocations: sender });
        Ok(Member {
            consumer: Mutex::new(consumer),
            revocations: Mutex::new(revocations),
            held,
            released_at: Cell::new(Instant::now()),
            polled_at: Cell::new(Instant::now()),
            poll_interval_max,
            with_moving_start: RefCell::default(),
            tracks_gaps: Cell::new(false),
            with_gap: RefCell::default(),
            committed: RefCell::default(),
            stopped,
            topic_ids: TopicIds::default(),
            warnings,
        })
    }

    /// If the future is dropped, no record is lost.
    pub async fn poll(&self, timeout: Duration) -> Result<Arrival, Failure> {
        let mut consumer = self.consumer.lock().await;
        let mut revocations = self.revocations.lock().await;
        self.polled_at.set(Instant::now());
        let waited = tokio::select! {
            biased;
            Some(revoked) = revocations.recv() => Ok(Some(revoked)),
            waited = consumer.wait(timeout) => waited.map(|_| None),
        };
        self.note_missing_offsets(&mut consumer);
        if let Some(revoked) = waited.map_err(|read| self.read_failure(&read))? {
            return Ok(revoked);
        }
        self.polled_at.set(Instant::now());
        let held = self.held.lock();
        // The consumer still owns a partition that the sink has released, until the rebalance goes on.
        let is_leaving = |partition: &TopicPartition| {
            consumer.consumer().paused().contains(partition)
                && self.released_at.get().elapsed() < RELEASE_TIMEOUT
        };
        let mut assigned = Vec::new();
        for partition in consumer.owned() {
            if !held.contains(partition) && !is_leaving(partition) {
                assigned.push(partition.clone());
            }
        }
        if !assigned.is_empty() {
            return Ok(Arrival::Assigned(assigned));
        }
        if !self.with_gap.borrow().is_empty() {
            return Ok(Arrival::Missed(self.with_gap.borrow().iter().cloned().collect()));
        }
        Ok(Arrival::Records(self.take_records(&mut consumer)))
    }

    fn take_records(&self, consumer: &mut GroupConsumer) -> Vec<ConsumedRecord> {
        let postponed = self.topic_ids.note(consumer.consumer().arrived_topic_ids());
        let mut records = Vec::new();
        let max = consumer.consumer().options().max_poll_records;
        consumer.take(max, |record| {
            if postponed.as_ref() == Some(&record.partition) {
                return Some(record);
            }
            records.push(record);
            None
        });
        records
    }

    /// Reports the positions that the consumer has reset, and treats them like the starts of new partitions.
    fn note_missing_offsets(&self, consumer: &mut GroupConsumer) {
        for (partition, offset) in consumer.take_missing_offsets() {
            let warning = format!(
                "{partition} has no offset {offset}, so the destination may lack records: they were deleted before \
                 the sink read them, or the log was truncated. The task continues as auto.offset.reset says. Copy \
                 the data from its source again, and check the topic's retention"
            );
            if !self.tracks_gaps.get() {
                self.warnings.set(&format!("lost in {partition}"), warning);
            } else if self.held.lock().contains(&partition) {
                self.with_gap.borrow_mut().insert(partition.clone());
            }
            if !matches!(consumer.consumer().reset(), Some(OffsetSpec::Earliest)) {
                self.with_moving_start.borrow_mut().insert(partition);
            }
        }
    }

    pub fn forget_gaps(&self) {
        self.with_gap.take();
    }

    fn read_failure(&self, read: &ReadFault) -> Failure {
        let failure = request_failure(&read.fault);
        let Some(partition) = &read.partition else { return failure.context("cannot read its topics") };
        let failure = failure.context(format!("cannot read the topic {}", partition.topic));
        self.stopped.blame(&partition.topic, &failure);
        failure
    }

    /// # Errors
    /// The last poll is so long ago that another task may have written later records of the held partitions.
    pub fn check_poll_interval(&self) -> Result<(), Failure> {
        if self.polled_at.get().elapsed() <= self.poll_interval_max {
            return Ok(());
        }
        Err(Failure::transient(
            "the task has lost its partitions, because a batch has taken longer than max.poll.interval.ms; raise \
             consumer.override.max.poll.interval.ms, or lower consumer.override.max.poll.records",
        ))
    }

    /// The offsets at which reading has begun, for the partitions that would begin later in the next attempt
    /// unless these offsets are committed. `polled` is the result of the last poll.
    pub async fn uncommitted_starts(&self, polled: &[ConsumedRecord]) -> SinkOffsets {
        if self.with_moving_start.borrow().is_empty() {
            return SinkOffsets::new();
        }
        let (mut starts, _) = self.positions().await;
        starts.retain(|partition, _| self.with_moving_start.borrow().contains(partition));
        // The positions are after the polled records. Going backwards leaves each partition's first offset.
        for record in polled.iter().rev() {
            if let Some(start) = starts.get_mut(&record.partition) {
                start.offset = record.offset;
            }
        }
        starts
    }

    pub fn held(&self) -> Vec<TopicPartition> {
        self.held.lock().iter().cloned().collect()
    }

    /// Asks the group for the offsets of new partitions.
    pub async fn load_committed(&self, partitions: &[TopicPartition]) -> Result<SinkOffsets, Failure> {
        let found = self.consumer.lock().await.committed_offsets().await;
        let mut found =
            found.map_err(|fault| request_failure(&fault).context("cannot read the committed offsets"))?;
        let mut offsets = SinkOffsets::new();
        for partition in partitions {
            if let Some((partition, Committed { offset, metadata, .. })) = found.remove_entry(partition) {
                offsets.insert(partition, SinkOffset { offset, metadata });
            }
        }
        self.committed.borrow_mut().extend(offsets.clone());
        Ok(offsets)
    }

    /// Begins to read partitions at these offsets, and the others as `auto.offset.reset` says.
    pub async fn hold(&self, partitions: Vec<TopicPartition>, offsets: &SinkOffsets) {
        let mut consumer = self.consumer.lock().await;
        for partition in partitions {
            let reset = consumer.consumer().reset();
            if let Some(start) = offsets.get(&partition) {
                consumer.seek(&partition, StartAt::Offset(start.offset));
            } else if self.tracks_gaps.get() && matches!(reset, Some(OffsetSpec::Earliest)) {
                // If the first records are gone, the consumer reports this offset as missing.
                consumer.seek(&partition, StartAt::Offset(0));
            } else if let Some(reset) = reset {
                if !matches!(reset, OffsetSpec::Earliest) {
                    self.with_moving_start.borrow_mut().insert(partition.clone());
                }
                consumer.seek(&partition, StartAt::Spec(reset));
            }
            self.held.lock().insert(partition);
        }
    }

    /// Takes partitions from the sink, and pauses them so that no poll returns their records. The consumer
    /// resumes a partition when it gives it up.
    pub async fn release(&self, partitions: &[TopicPartition]) {
        let mut consumer = self.consumer.lock().await;
        self.released_at.set(Instant::now());
        for partition in partitions {
            consumer.set_paused(partition, true);
            self.held.lock().remove(partition);
            self.with_moving_start.borrow_mut().remove(partition);
            self.with_gap.borrow_mut().remove(partition);
            self.committed.borrow_mut().remove(partition);
        }
    }

    /// Moves the positions back, so that the records with these partitions and offsets count as unread again.
    pub async fn rewind(&self, records: Vec<(TopicPartition, i64)>) {
        let mut consumer = self.consumer.lock().await;
        // A partition may have several runs of records. Going backwards leaves the position at its first one.
        for run in records.chunk_by(|a, b| a.0 == b.0).rev() {
            let (partition, first_offset) = &run[0];
            consumer.seek(partition, StartAt::Offset(*first_offset));
        }
    }

    pub async fn set_paused(&self, is_paused: bool) {
        let mut consumer = self.consumer.lock().await;
        for partition in self.held() {
            consumer.set_paused(&partition, is_paused || self.stopped.contains(&partition.topic));
        }
    }

    /// The offsets after the records that polls have returned, and the largest lag.
    pub async fn positions(&self) -> (SinkOffsets, i64) {
        let mut consumer = self.consumer.lock().await;
        // A poll that was dropped may have reset a position.
        self.note_missing_offsets(&mut consumer);
        let mut positions = SinkOffsets::new();
        let mut lag_max = 0;
        for partition in self.held() {
            if let Some((Some(offset), progress)) = consumer.consumer().progress(&partition)
                && !self.with_gap.borrow().contains(&partition)
            {
                let lag = progress.ends.map_or(0, |ends| ends.readable - offset);
                lag_max = lag_max.max(lag);
                positions.insert(partition, SinkOffset { offset, metadata: String::new() });
            }
        }
        (positions, lag_max)
    }

    /// The end of the readable records, as of the last fetch.
    pub async fn end_offset(&self, partition: &TopicPartition) -> Option<i64> {
        let (_, progress) = self.consumer.lock().await.consumer().progress(partition)?;
        progress.ends.map(|ends| ends.readable)
    }

    pub async fn partition_count(&self, topic: &str) -> Option<usize> {
        Some(self.consumer.lock().await.consumer().cluster().known_topic(topic)?.partitions.len())
    }

    pub async fn commit(&self, offsets: &SinkOffsets) -> Result<(), ClientFault> {
        let mut request = BTreeMap::new();
        for (partition, SinkOffset { offset, metadata }) in offsets {
            let committed = Committed { offset: *offset, leader_epoch: -1, metadata: metadata.clone() };
            request.insert(partition.clone(), committed);
            // The known offset is forgotten first, because after a failure the group may have either one.
            self.committed.borrow_mut().remove(partition);
        }
        self.consumer.lock().await.commit_between_rounds(request).await?;
        self.with_moving_start.borrow_mut().retain(|partition| !offsets.contains_key(partition));
        self.committed.borrow_mut().extend(offsets.clone());
        Ok(())
    }

    /// Leaves the group, so that other tasks get the partitions at once.
    pub async fn leave(&self) {
        self.held.lock().clear();
        if let Err(fault) = self.consumer.lock().await.leave().await {
            tracing::debug!(error = ?fault.error_code(), "cannot leave the group");
        }
    }
}
