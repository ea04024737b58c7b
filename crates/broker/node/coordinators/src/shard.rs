//! One coordinator at its partition: appends the records of its decisions, and sends responses when they are committed.
//!
//! ```text
//! CoordinatorResult ─► responses are sent at once
//!                  └► records ─► appended as one batch ─► replayed at their offsets, if the result says so
//!                                   │                       ├► `tasks` are kept for the owner
//!                                   │                       └► `after` waits for the high watermark
//!                                   └ refused ─► `after` with the error; nothing was replayed
//! ```
//! Nothing is ever rolled back: all records that the shard has replayed are in the log, and when the log fails or
//! another broker leads, the shard is given up.

use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use klamm_base::owned::Mutex;
use klamm_base::{ErrorCode, Mono, Now};
use klamm_coordinator::shard::{
    CoordinatorResult, CoordinatorShard, DecisionLimits, Memory, Producer, RequestId,
};
use klamm_node_data::partitions::{Partition, TransactionCheck};
use klamm_node_host::waiting::gather::Wakes;
use klamm_records::{CompressionType, Scratch};

use super::batch::{self, MarkerBatch};
use super::context::ShardContext;
use super::load::Loading;
use super::shared::Shared;
use super::waiting::{ResponseFuture, WaitingRequest};

/// A shard with its partition, for one leadership of this broker.
pub struct HostedShard<S: CoordinatorShard> {
    pub partition: Arc<Partition>,
    /// Leader epoch in which this leadership began.
    pub led_since: i32,
    state: Mutex<State<S>>,
    shared: Arc<Shared>,
    /// When [`HostedShard::advance`] has something to do, in microseconds.
    next_due: AtomicU64,
}

enum State<S: CoordinatorShard> {
    /// `None` while a background turn reads the log.
    Loading(Option<Box<Loading<S>>>),
    Active(Box<Active<S>>),
    /// The log cannot be read, or another broker leads it.
    Gone,
}

/// A shard that decides.
struct Active<S: CoordinatorShard> {
    shard: S,
    waiting: BTreeMap<RequestId, Arc<WaitingRequest<S::Response>>>,
    next_request: u64,
    /// Results whose records are not committed yet, in the order of the log.
    pending: VecDeque<Pending<S>>,
    tasks: Vec<S::Task>,
    /// End offset of the last append of this shard.
    end: i64,
    /// The last known high watermark.
    committed: i64,
    scratch: Scratch,
    /// Memory of this shard as counted in the total of all shards.
    counted: Memory,
    /// What it kept when its log was loaded.
    loaded: usize,
}

/// What remains to be done when the log is committed up to `required_offset`.
struct Pending<S: CoordinatorShard> {
    required_offset: i64,
    /// When the shard gets REQUEST_TIMED_OUT instead.
    due: Mono,
    after: Vec<S::After>,
}

impl<S: CoordinatorShard> HostedShard<S> {
    pub fn new(partition: Arc<Partition>, led_since: i32, shared: Arc<Shared>) -> HostedShard<S> {
        let state = Mutex::new(State::Loading(Some(Box::default())));
        HostedShard { partition, led_since, state, shared, next_due: AtomicU64::new(Mono::NEVER.0) }
    }

    /// Lets the shard decide a request. The decision is made when this returns; the response may come much later.
    ///
    /// # Errors
    /// NOT_COORDINATOR, COORDINATOR_LOAD_IN_PROGRESS
    pub fn ask(
        &self,
        context: &ShardContext<S>,
        decide: impl FnOnce(&mut S, RequestId, &S::Settings, Now) -> CoordinatorResult<S>,
    ) -> Result<ResponseFuture<S::Response>, ErrorCode> {
        let mut wakes = Wakes::default();
        let waiting = {
            let mut state = self.state.lock();
            let active = state.active()?;
            let waiting = WaitingRequest::new();
            let request = RequestId(active.next_request);
            active.next_request += 1;
            active.waiting.insert(request, waiting.clone());
            let settings = S::limited(&context.settings, self.decision_limits(active, context));
            let result = decide(&mut active.shard, request, &settings, context.now);
            self.carry_out(active, result, context, &mut wakes);
            waiting
        };
        wakes.wake_all();
        Ok(ResponseFuture(waiting))
    }

    /// Lets the shard decide without a request; `decide` returns the result and an own value.
    ///
    /// # Errors
    /// As [`HostedShard::ask`].
    pub fn decide<T>(
        &self,
        context: &ShardContext<S>,
        wakes: &mut Wakes,
        decide: impl FnOnce(&mut S, DecisionLimits) -> (CoordinatorResult<S>, T),
    ) -> Result<T, ErrorCode> {
        let mut state = self.state.lock();
        let active = state.active()?;
        let limits = self.decision_limits(active, context);
        let (result, value) = decide(&mut active.shard, limits);
        self.carry_out(active, result, context, wakes);
        Ok(value)
    }

    /// Reads the committed state.
    ///
    /// # Errors
    /// As [`HostedShard::ask`].
    pub fn read<T>(&self, look: impl FnOnce(&S) -> T) -> Result<T, ErrorCode> {
        self.state.lock().active().map(|active| look(&active.shard))
    }

    pub fn next_due(&self) -> Mono {
        // On arm64, a weaker load could precede the reset of the shared time, and a deadline would be lost.
        Mono(self.next_due.load(Ordering::SeqCst))
    }

    /// Runs the due timers, and ends waits for a commit that take too long.
    pub fn advance(&self, context: &ShardContext<S>, wakes: &mut Wakes) {
        let mut state = self.state.lock();
        let Ok(active) = state.active() else { return };
        while let Some(late) = active.pending.pop_front_if(|pending| pending.due <= context.now.mono) {
            for after in late.after {
                let result = active.after(after, Err(ErrorCode::RequestTimedOut), context);
                self.carry_out(active, result, context, wakes);
            }
        }
        while let Some(result) = active.shard.advance(&context.settings, context.now) {
            self.carry_out(active, result, context, wakes);
        }
        self.note_due(active);
    }

    /// The high watermark of the partition may have moved.
    pub fn high_watermark_moved(&self, context: &ShardContext<S>, wakes: &mut Wakes) {
        let mut state = self.state.lock();
        let Ok(active) = state.active() else { return };
        // Without the leadership, the offsets may have records of another leader: the shard is about to be given up.
        let Ok(committed) = self.partition.committed_end(self.led_since) else { return };
        active.committed = committed;
        self.carry_out(active, CoordinatorResult::default(), context, wakes);
    }

    /// Ends a transaction that may have records here: appends its marker and returns the end that must be committed
    /// (Kafka: `CoordinatorRuntime.scheduleTransactionCompletion`).
    ///
    /// # Errors
    /// As [`HostedShard::ask`], and those of an append.
    pub fn end_transaction(
        &self,
        marker: MarkerBatch,
        context: &ShardContext<S>,
        wakes: &mut Wakes,
    ) -> Result<i64, ErrorCode> {
        let mut state = self.state.lock();
        let active = state.active()?;
        let MarkerBatch { batch, check, producer_id, is_commit } = marker;
        let offset = self.partition.append_as_coordinator(batch, check, self.led_since, context.now)?;
        active.shard.replay_end_transaction_marker(offset, producer_id, is_commit);
        active.end = offset + 1;
        self.carry_out(active, CoordinatorResult::default(), context, wakes);
        Ok(offset + 1)
    }

    /// Removes and returns the tasks of the shard's decisions.
    pub fn take_tasks(&self) -> Vec<S::Task> {
        self.state.lock().active().map(|active| std::mem::take(&mut active.tasks)).unwrap_or_default()
    }

    pub fn is_loading(&self) -> bool {
        matches!(*self.state.lock(), State::Loading(_))
    }

    /// Takes the state of the load to continue it; `None` if the load is complete.
    pub fn take_loading(&self) -> Option<Box<Loading<S>>> {
        match &mut *self.state.lock() {
            State::Loading(loading) => loading.take(),
            State::Active(_) | State::Gone => None,
        }
    }

    /// Puts back what [`HostedShard::take_loading`] took, unless the shard was given up meanwhile.
    pub fn put_loading(&self, loading: Box<Loading<S>>) {
        let mut state = self.state.lock();
        if matches!(*state, State::Loading(None)) {
            *state = State::Loading(Some(loading));
        }
    }

    /// The log is loaded up to `end`: from now on the shard decides.
    pub fn activate(&self, shard: S, end: i64, context: &ShardContext<S>, wakes: &mut Wakes) {
        let mut state = self.state.lock();
        let Ok(committed) = self.partition.committed_end(self.led_since) else { return };
        if !matches!(*state, State::Loading(None)) {
            return;
        }
        let (waiting, next_request, pending, tasks, scratch, counted) = Default::default();
        let loaded = shard.memory().kept;
        self.shared.memory.loaded(0, loaded);
        let mut active = Box::new(Active {
            shard,
            waiting,
            next_request,
            pending,
            tasks,
            end,
            committed,
            scratch,
            counted,
            loaded,
        });
        active.shard.commit(committed);
        let result = active.shard.loaded(&context.settings, context.now);
        self.carry_out(&mut active, result, context, wakes);
        *state = State::Active(active);
    }

    /// The shard serves no more requests; waiting ones get NOT_COORDINATOR.
    pub fn give_up(&self, wakes: &mut Wakes) {
        let state = std::mem::replace(&mut *self.state.lock(), State::Gone);
        self.next_due.store(Mono::NEVER.0, Ordering::SeqCst);
        let State::Active(active) = state else { return };
        let Active { shard, mut waiting, pending, counted, loaded, .. } = *active;
        self.shared.memory.changed(counted, Memory::default());
        self.shared.memory.loaded(loaded, 0);
        let after = pending.into_iter().flat_map(|pending| pending.after).collect();
        for (request, response) in shard.unload(after) {
            if let Some(request) = waiting.remove(&request) {
                request.respond(response, wakes);
            }
        }
    }

    /// Carries out a result, and all that follow from it at once.
    fn carry_out(
        &self,
        active: &mut Active<S>,
        result: CoordinatorResult<S>,
        context: &ShardContext<S>,
        wakes: &mut Wakes,
    ) {
        let mut results = VecDeque::from(self.carry_out_one(active, result, context, wakes));
        loop {
            while let Some(result) = results.pop_front() {
                results.extend(self.carry_out_one(active, result, context, wakes));
            }
            active.shard.commit(active.committed);
            let is_committed = |pending: &mut Pending<S>| pending.required_offset <= active.committed;
            let Some(pending) = active.pending.pop_front_if(is_committed) else { break };
            results.extend(pending.after.into_iter().map(|after| active.after(after, Ok(()), context)));
        }
        let memory = active.shard.memory();
        self.shared.memory.changed(active.counted, memory);
        active.counted = memory;
        self.note_due(active);
    }

    /// Carries out one result; returns those that follow from it at once.
    fn carry_out_one(
        &self,
        active: &mut Active<S>,
        result: CoordinatorResult<S>,
        context: &ShardContext<S>,
        wakes: &mut Wakes,
    ) -> Vec<CoordinatorResult<S>> {
        let CoordinatorResult { responses, records, producer, is_replayed, is_atomic, tasks, after } = result;
        for (request, response) in responses {
            if let Some(request) = active.waiting.remove(&request) {
                request.respond(response, wakes);
            }
        }
        let appended = match (records.is_empty(), is_atomic) {
            (true, _) => Ok(()),
            (false, true) => self.append(active, records, producer, is_replayed, context),
            (false, false) => batch::runs::<S>(records, &context.settings, self.bytes_max())
                .into_iter()
                .map(|run| self.append(active, run, producer, is_replayed, context))
                .fold(Ok(()), Result::and),
        };
        if appended.is_err() {
            return after.into_iter().map(|after| active.after(after, appended, context)).collect();
        }
        if !tasks.is_empty() {
            if active.tasks.is_empty() {
                self.shared.note_tasks_of(self.partition.id.partition);
            }
            active.tasks.extend(tasks);
        }
        if !after.is_empty() {
            let due = context.now.mono.plus_ms(context.runtime.commit_timeout_ms.into());
            active.pending.push_back(Pending { required_offset: active.end, due, after });
        }
        Vec::new()
    }

    /// Appends records in one batch.
    fn append(
        &self,
        active: &mut Active<S>,
        records: Vec<S::Record>,
        producer: Option<Producer>,
        is_replayed: bool,
        context: &ShardContext<S>,
    ) -> Result<(), ErrorCode> {
        // Checked before the records are encoded, because one group may have records as large as the memory limit of
        // all groups.
        let size: usize = records.iter().map(|record| S::encoded_size(record, &context.settings)).sum();
        if size > self.records_bytes_max(context) {
            return Err(ErrorCode::MessageTooLarge);
        }
        let built = batch::build(&records, producer, context, &mut active.scratch);
        let batch =
            built.filter(|batch| batch.len() <= self.bytes_max()).ok_or(ErrorCode::MessageTooLarge)?;
        let check = producer.map_or(TransactionCheck::Nothing, |_| context.transaction);
        let base_offset = self.partition.append_as_coordinator(batch, check, self.led_since, context.now)?;
        active.end = base_offset + records.len() as i64;
        if is_replayed {
            for (offset, record) in (base_offset..).zip(records) {
                active.shard.replay(
                    offset,
                    producer.map(|producer| producer.id),
                    record,
                    context.now.wall_ms,
                );
            }
        }
        Ok(())
    }

    fn decision_limits(&self, active: &Active<S>, context: &ShardContext<S>) -> DecisionLimits {
        DecisionLimits {
            memory: self.shared.memory.max_of(active.counted, context.runtime.memory_max),
            records_bytes: self.records_bytes_max(context),
            is_committing: active.committed < active.end,
        }
    }

    /// Maximum size of a batch in the topic.
    fn bytes_max(&self) -> usize {
        self.partition.config().max_message_bytes.max(0) as usize
    }

    /// Maximum size of keys and values for one batch. With a codec the size of the batch is not known before, so the
    /// limit is the size that compaction can rewrite.
    fn records_bytes_max(&self, context: &ShardContext<S>) -> usize {
        match context.runtime.batch.compression.codec {
            CompressionType::None => self.bytes_max(),
            _ => self.bytes_max().max(context.runtime.rewritten_batch_max),
        }
    }

    fn note_due(&self, active: &Active<S>) {
        let timers = active.shard.next_due().unwrap_or(Mono::NEVER);
        let commits = active.pending.front().map_or(Mono::NEVER, |pending| pending.due);
        let next_due = timers.min(commits).0;
        self.next_due.store(next_due, Ordering::SeqCst);
        // Every request reads the shared time, so it is written only if it changes.
        if next_due < self.shared.next_due.load(Ordering::SeqCst) {
            self.shared.next_due.fetch_min(next_due, Ordering::SeqCst);
        }
    }
}

impl<S: CoordinatorShard> State<S> {
    fn active(&mut self) -> Result<&mut Active<S>, ErrorCode> {
        match self {
            State::Loading(_) => Err(ErrorCode::CoordinatorLoadInProgress),
            State::Active(active) => Ok(active),
            State::Gone => Err(ErrorCode::NotCoordinator),
        }
    }
}

impl<S: CoordinatorShard> Active<S> {
    fn after(
        &mut self,
        after: S::After,
        outcome: Result<(), ErrorCode>,
        context: &ShardContext<S>,
    ) -> CoordinatorResult<S> {
        self.shard.after(after, outcome, &context.settings, context.now)
    }
}

#[cfg(test)]
mod tests {
    use std::pin::pin;
    use std::task::{Context, Poll, Waker};

    use klamm_coordinator::group::contract::{Caller, GroupResponse};
    use klamm_coordinator::group::shard::GroupShard;
    use klamm_wire::OffsetCommitRequest;
    use klamm_wire::offset_commit::{OffsetCommitRequestPartition, OffsetCommitRequestTopic};

    use super::*;
    use crate::groups::context;
    use klamm_node_data::partitions::test_partition::{self, NOW, follow, lead, write};

    fn commit(
        hosted: &HostedShard<GroupShard>,
        context: &ShardContext<GroupShard>,
    ) -> ResponseFuture<GroupResponse> {
        let caller = Caller { client_id: String::new(), client_host: String::new(), version: 9 };
        let partition = OffsetCommitRequestPartition { committed_offset: 5, ..Default::default() };
        let topic = OffsetCommitRequestTopic {
            name: "t".to_owned(),
            partitions: vec![partition],
            ..Default::default()
        };
        let request = OffsetCommitRequest {
            group_id: "g".to_owned(),
            generation_id_or_member_epoch: -1,
            topics: vec![topic],
            ..Default::default()
        };
        let asked = hosted
            .ask(context, |shard, id, limits, now| shard.commit_offsets(id, &caller, &request, limits, now));
        asked.expect("the shard is active")
    }

    /// `None` while the request waits.
    fn error(response: ResponseFuture<GroupResponse>) -> Option<ErrorCode> {
        match pin!(response).poll(&mut Context::from_waker(Waker::noop())) {
            Poll::Ready(GroupResponse::OffsetCommit(response)) => {
                Some(ErrorCode::from_code(response.topics[0].partitions[0].error_code))
            }
            Poll::Ready(other) => panic!("{other:?}"),
            Poll::Pending => None,
        }
    }

    #[test]
    fn a_commit_is_confirmed_only_by_the_leadership_in_which_it_was_appended() {
        for (epochs, expected) in [
            (&[1][..], ErrorCode::None),
            (&[-1, 2], ErrorCode::NotCoordinator),
            (&[-1], ErrorCode::NotCoordinator),
        ] {
            let settings = test_partition::settings();
            let partition = test_partition::partition("__consumer_offsets", settings.topic_defaults.clone());
            let hosted = HostedShard::<GroupShard>::new(partition.clone(), 0, Arc::default());
            let (context, mut wakes) = (context(&settings, Arc::default(), NOW), Wakes::default());
            hosted.take_loading().expect("nothing is loaded");
            hosted.activate(GroupShard::default(), 0, &context, &mut wakes);
            let response = commit(&hosted, &context);
            for epoch in epochs {
                match epoch {
                    -1 => follow(&partition, 1),
                    epoch => lead(&partition, *epoch),
                }
            }
            write(&partition);
            hosted.high_watermark_moved(&context, &mut wakes);
            hosted.give_up(&mut wakes);
            assert_eq!(error(response), Some(expected), "after the epochs {epochs:?}");
        }
    }
}
