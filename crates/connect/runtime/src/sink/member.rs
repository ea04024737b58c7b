//! The consumer of a sink's task.
//!
//! A listener of rebalances must be `Send`, and a sink is not. So the listener only interrupts the poll. The session then
//! flushes and commits with the whole consumer, and polls again; the consumer repeats the call, which now returns.
//! That may take several polls, for instance while a pattern waits for metadata. Until then the partitions are paused.

use std::cell::{Cell, RefCell};
use std::collections::{BTreeMap, BTreeSet};
use std::future::pending;
use std::sync::Arc;
use std::time::Duration;

use klamm_base::{SortedSet, TopicPartition, lock};
use klamm_client_core::ClientFault;
use klamm_client_core::consumer::{ConsumedRecord, OffsetSpec, StartAt};
use klamm_client_core::group::{
    Committed, GroupConsumer, RebalanceListener, RebalancingMember, Subscription,
};
use klamm_connect_api::{Failure, Pattern, SinkOffset, SinkOffsets};
use tokio::sync::{Mutex, mpsc};
use tokio::time::Instant;

use crate::config::clients::Client;
use crate::config::common::{TOPICS, TOPICS_REGEX};
use crate::config::connector::ConnectorConfig;
use crate::errors::kinds::of_request;
use crate::event::TaskId;

/// If the consumer still has released partitions after this time, the group has changed its plan, and the sink gets them again.
const RELEASE_TIMEOUT: Duration = Duration::from_secs(10);

/// The partitions that the sink has been given.
type Held = Arc<lock::Mutex<SortedSet<TopicPartition>>>;

/// The result of a poll.
pub enum Arrival {
    /// May be none.
    Records(Vec<ConsumedRecord>),
    /// Call [`Member::hold`] before the next poll.
    Assigned(Vec<TopicPartition>),
    /// Call [`Member::release`] before the next poll. Offsets of lost partitions cannot be committed.
    Revoked { partitions: Vec<TopicPartition>, are_lost: bool },
}

struct Listener {
    held: Held,
    revocations: mpsc::UnboundedSender<Arrival>,
}

impl Listener {
    async fn interrupt(&self, revoked: &BTreeSet<TopicPartition>, are_lost: bool) {
        let partitions: Vec<_> =
            revoked.iter().filter(|it| self.held.lock().contains(*it)).cloned().collect();
        if !partitions.is_empty() && self.revocations.send(Arrival::Revoked { partitions, are_lost }).is_ok()
        {
            pending::<()>().await;
        }
    }
}

impl RebalanceListener for Listener {
    async fn revoked(&mut self, _: &mut RebalancingMember<'_>, partitions: &BTreeSet<TopicPartition>) {
        self.interrupt(partitions, false).await;
    }

    async fn lost(&mut self, _: &mut RebalancingMember<'_>, partitions: &BTreeSet<TopicPartition>) {
        self.interrupt(partitions, true).await;
    }

    async fn assigned(&mut self, member: &mut RebalancingMember<'_>, partitions: &BTreeSet<TopicPartition>) {
        if partitions.iter().any(|partition| !self.held.lock().contains(partition)) {
            member.interrupt();
        }
    }
}

pub struct Member {
    /// It is not locked while the sink is called, which may commit.
    consumer: Mutex<GroupConsumer>,
    revocations: Mutex<mpsc::UnboundedReceiver<Arrival>>,
    held: Held,
    released_at: Cell<Instant>,
    polled_at: Cell<Instant>,
    /// After this time without a poll, the consumer leaves its group.
    poll_interval_max: Duration,
    /// The partitions that begin where `auto.offset.reset` says at the moment, and have no committed offset yet.
    unanchored: RefCell<SortedSet<TopicPartition>>,
    /// The offsets that the group has for the held partitions.
    pub committed: RefCell<SinkOffsets>,
}

impl Member {
    /// The first poll joins the group.
    pub fn new(config: &ConnectorConfig<'_>, id: &TaskId) -> Result<Member, Failure> {
        let (consumer, group) =
            config.client(Client::Consumer, &format!("connector-consumer-{id}"))?.consumer()?;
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
            unanchored: RefCell::default(),
            committed: RefCell::default(),
        })
    }

    /// If the future is dropped, no record is lost.
    pub async fn poll(&self, timeout: Duration) -> Result<Arrival, Failure> {
        let mut consumer = self.consumer.lock().await;
        let mut revocations = self.revocations.lock().await;
        self.polled_at.set(Instant::now());
        tokio::select! {
            biased;
            Some(revoked) = revocations.recv() => return Ok(revoked),
            waited = consumer.wait(timeout) => waited.map_err(|read| {
                let place = read.partition.map_or_else(|| "its topics".to_owned(), |it| format!("the topic {}", it.topic));
                of_request(&read.fault).context(format!("cannot read {place}"))
            })?,
        };
        self.polled_at.set(Instant::now());
        let held = self.held.lock();
        let is_leaving = |partition| {
            consumer.consumer().paused().contains(partition)
                && self.released_at.get().elapsed() < RELEASE_TIMEOUT
        };
        let new: Vec<_> =
            consumer.owned().iter().filter(|it| !held.contains(*it) && !is_leaving(*it)).cloned().collect();
        if !new.is_empty() {
            return Ok(Arrival::Assigned(new));
        }
        let mut records = Vec::new();
        let max = consumer.consumer().options().max_poll_records;
        consumer.take(max, |record| {
            records.push(record);
            None
        });
        Ok(Arrival::Records(records))
    }

    /// # Errors
    /// The last poll is so long ago that another task may have written later records of the held partitions.
    pub fn check_not_expelled(&self) -> Result<(), Failure> {
        if self.polled_at.get().elapsed() <= self.poll_interval_max {
            return Ok(());
        }
        Err(Failure::transient(
            "the task has lost its partitions, because a batch has taken longer than max.poll.interval.ms; raise \
             consumer.override.max.poll.interval.ms, or lower consumer.override.max.poll.records",
        ))
    }

    /// The first offsets of the partitions that would begin later in the next attempt. `polled` is the result of the last poll.
    pub async fn unanchored_starts(&self, polled: &[ConsumedRecord]) -> SinkOffsets {
        if self.unanchored.borrow().is_empty() {
            return SinkOffsets::new();
        }
        let (mut starts, _) = self.positions().await;
        starts.retain(|partition, _| self.unanchored.borrow().contains(partition));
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
            found.map_err(|fault| of_request(&fault).context("cannot read the committed offsets"))?;
        let mut offsets = SinkOffsets::new();
        for (partition, Committed { offset, metadata, .. }) in
            partitions.iter().filter_map(|it| found.remove_entry(it))
        {
            offsets.insert(partition, SinkOffset { offset, metadata });
        }
        self.committed.borrow_mut().extend(offsets.clone());
        Ok(offsets)
    }

    /// Begins to read partitions at these offsets, and the others as `auto.offset.reset` says.
    pub async fn hold(&self, partitions: Vec<TopicPartition>, offsets: &SinkOffsets) {
        let mut consumer = self.consumer.lock().await;
        for partition in partitions {
            let start = offsets.get(&partition).map(|at| StartAt::Offset(at.offset));
            let reset = consumer.consumer().reset();
            if start.is_none() && !matches!(reset, None | Some(OffsetSpec::Earliest)) {
                self.unanchored.borrow_mut().insert(partition.clone());
            }
            if let Some(start) = start.or(reset.map(StartAt::Spec)) {
                consumer.seek(&partition, start);
            }
            self.held.lock().insert(partition);
        }
    }

    /// The consumer resumes a partition when it gives it up.
    pub async fn release(&self, partitions: &[TopicPartition]) {
        let mut consumer = self.consumer.lock().await;
        self.released_at.set(Instant::now());
        for partition in partitions {
            consumer.set_paused(partition, true);
            self.held.lock().remove(partition);
            self.unanchored.borrow_mut().remove(partition);
            self.committed.borrow_mut().remove(partition);
        }
    }

    /// Lets records count as unread again.
    pub async fn unread(&self, records: Vec<(TopicPartition, i64)>) {
        let mut consumer = self.consumer.lock().await;
        for run in records.chunk_by(|a, b| a.0 == b.0).rev() {
            consumer.seek(&run[0].0, StartAt::Offset(run[0].1));
        }
    }

    pub async fn set_paused(&self, is_paused: bool) {
        let mut consumer = self.consumer.lock().await;
        self.held().iter().for_each(|partition| consumer.set_paused(partition, is_paused));
    }

    /// The offsets after the records that polls have returned, and the largest lag.
    pub async fn positions(&self) -> (SinkOffsets, i64) {
        let consumer = self.consumer.lock().await;
        let mut positions = SinkOffsets::new();
        let mut lag_max = 0;
        for partition in self.held() {
            if let Some((Some(offset), progress)) = consumer.consumer().progress(&partition) {
                lag_max = lag_max.max(progress.ends.map_or(0, |ends| ends.readable - offset));
                positions.insert(partition, SinkOffset { offset, metadata: String::new() });
            }
        }
        (positions, lag_max)
    }

    pub async fn commit(&self, offsets: &SinkOffsets) -> Result<(), ClientFault> {
        let mut request = BTreeMap::new();
        for (partition, SinkOffset { offset, metadata }) in offsets {
            request.insert(
                partition.clone(),
                Committed { offset: *offset, leader_epoch: -1, metadata: metadata.clone() },
            );
            // After a failure, the group may have either offset.
            self.committed.borrow_mut().remove(partition);
        }
        self.consumer.lock().await.commit_between_rounds(request).await?;
        self.unanchored.borrow_mut().retain(|partition| !offsets.contains_key(partition));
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
