//! Records that wait to be sent, by partition, and their memory (Kafka: `RecordAccumulator`, `BufferPool`).
//!
//! Callers of the producer append records, the sender takes batches. [`super::queue`] has the states of a batch.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Duration;

use klamm_base::TopicPartition;
use klamm_base::rng::Rng;
use tokio::sync::{Notify, OwnedSemaphorePermit, Semaphore};
use tokio::time::Instant;

use super::batch::{Batch, BatchResults};
use super::queue::{Backoff, Ended, Queue, Response, Which};
use super::sequences::ProducerId;
use super::transactional::Transactional;
use super::{ProduceFault, ProducerOptions, RecordRef};
use crate::Topic;
use crate::partitioner::{Partitioner, StickyPartition, choose_partition, partition_for_key};

/// All batches of a producer.
pub struct Accumulator {
    options: ProducerOptions,
    backoff: Backoff,
    /// Number of free bytes.
    memory: Arc<Semaphore>,
    memory_max: usize,
    state: Mutex<State>,
    transactional: Option<Arc<Transactional>>,
    /// Signalled when every batch has ended.
    emptied: Notify,
}

struct State {
    topics: BTreeMap<Arc<str>, TopicQueues>,
    rng: Box<dyn Rng + Send>,
    /// Number of batches without a result.
    open: usize,
    /// Number of callers that wait for a flush or for memory. While there are any, no batch lingers.
    waiting_callers: usize,
}

#[derive(Default)]
struct TopicQueues {
    sticky: Option<StickyPartition>,
    /// Number of records placed by [`Partitioner::RoundRobin`].
    in_turn: u64,
    /// By partition.
    queues: BTreeMap<i32, Queue>,
}

/// Where a record was appended.
pub struct Placed {
    pub answers: Arc<BatchResults>,
    pub place: usize,
    pub partition: i32,
}

/// A record that was not appended, because there is no memory for a new batch.
pub struct NeedsMemory {
    pub size: usize,
}

/// Batches that the sender may send.
pub struct Due {
    /// Partitions whose first batch may be sent, with its size.
    pub partitions: Vec<(TopicPartition, usize)>,
    /// When the next batch is due or expires.
    pub next: Option<Instant>,
}

impl Accumulator {
    pub fn new(
        options: ProducerOptions,
        backoff: Backoff,
        rng: Box<dyn Rng + Send>,
        transactional: Option<Arc<Transactional>>,
    ) -> Accumulator {
        let memory_max = options.buffer_memory.clamp(1, u32::MAX as usize).min(Semaphore::MAX_PERMITS);
        Accumulator {
            options,
            backoff,
            memory: Arc::new(Semaphore::new(memory_max)),
            memory_max,
            state: Mutex::new(State { topics: BTreeMap::new(), rng, open: 0, waiting_callers: 0 }),
            transactional,
            emptied: Notify::new(),
        }
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(|poisoned| poisoned.into_inner())
    }

    /// Waits for the memory of a batch that holds a record of `size` bytes. `ready` wakes the sender.
    ///
    /// # Errors
    /// [`ProduceFault::NoMemory`] after `timeout`.
    pub async fn memory(
        &self,
        size: usize,
        timeout: Duration,
        ready: &Notify,
    ) -> Result<OwnedSemaphorePermit, ProduceFault> {
        let _waiting = self.skip_linger(ready);
        let asked = self.memory.clone().acquire_many_owned(self.permits(size));
        match tokio::time::timeout(timeout, asked).await {
            Ok(memory) => Ok(memory.unwrap_or_else(|_| unreachable!("the memory is never closed"))),
            Err(_) => Err(ProduceFault::NoMemory { size, waited: timeout }),
        }
    }

    fn permits(&self, size: usize) -> u32 {
        size.max(self.options.batch_size).min(self.memory_max) as u32
    }

    /// Lets no batch linger until the result is dropped.
    pub fn skip_linger(&self, ready: &Notify) -> WaitingCaller<'_> {
        self.state().waiting_callers += 1;
        ready.notify_one();
        WaitingCaller { accumulator: self }
    }

    /// Appends records to the batches of their partitions, in their order, while there is memory. Calls `placed` for
    /// each appended record.
    ///
    /// # Errors
    /// [`NeedsMemory`]: call [`Accumulator::memory`] with this size, and append the rest with the result.
    pub fn append<'a>(
        &self,
        topic: &Topic,
        records: &mut std::iter::Peekable<impl Iterator<Item = (usize, RecordRef<'a>)>>,
        mut memory: Option<OwnedSemaphorePermit>,
        now_ms: i64,
        mut placed: impl FnMut(usize, Placed),
    ) -> Result<(), NeedsMemory> {
        let mut state = self.state();
        let State { topics, rng, open, .. } = &mut *state;
        let known = topics.get_key_value(&*topic.name);
        let name: Arc<str> = known.map_or_else(|| topic.name.as_str().into(), |(name, _)| name.clone());
        let of_topic = topics.entry(name.clone()).or_default();
        of_topic.avoid_leaderless(topic);
        let now = Instant::now();
        while let Some((_, record)) = records.peek() {
            let size = record.size();
            let partition = of_topic.partition_for(record, topic, &self.options, rng.as_mut());
            let queue = of_topic.queues.entry(partition).or_default();
            if !queue.has_room(size, self.options.batch_size) {
                let permits = self.permits(size);
                let memory =
                    memory.take().or_else(|| self.memory.clone().try_acquire_many_owned(permits).ok());
                let Some(memory) = memory else { return Err(NeedsMemory { size }) };
                let partition = TopicPartition { topic: name.clone(), partition };
                queue.push(Batch::new(partition, &self.options, memory, now));
                *open += 1;
            }
            let Some(batch) = queue.last() else { return Ok(()) };
            let size_before = batch.size();
            let (answers, place) = batch.append(record, record.timestamp_ms.unwrap_or(now_ms));
            match record.placing(&self.options) {
                Placing::Sticky => {
                    of_topic.sticky.iter_mut().for_each(|sticky| sticky.add(batch.size() - size_before));
                }
                Placing::InTurn => of_topic.in_turn += 1,
                Placing::Fixed(_) | Placing::ByKey(_) => {}
            }
            if let Some((index, _)) = records.next() {
                placed(index, Placed { answers, place, partition });
            }
        }
        Ok(())
    }

    /// Partitions whose first batch may be sent now. Ends batches that are older than `delivery.timeout.ms`.
    /// `leader_epoch` is called for partitions whose first batch pauses after a fault.
    pub fn due(&self, now: Instant, leader_epoch: impl Fn(&TopicPartition) -> Option<i32>) -> Due {
        let (mut ended, mut due) = (Vec::new(), Due { partitions: Vec::new(), next: None });
        {
            let State { topics, waiting_callers, .. } = &mut *self.state();
            for (topic, queues) in topics {
                for (partition, queue) in &mut queues.queues {
                    let partition = || TopicPartition { topic: topic.clone(), partition: *partition };
                    ended.append(&mut queue.expire(now, self.options.delivery_timeout));
                    let at = queue.due(&self.options, *waiting_callers > 0, || leader_epoch(&partition()));
                    let is_due = at.is_some_and(|at| at <= now);
                    if is_due {
                        due.partitions.push((partition(), queue.first_size()));
                    }
                    let expires = queue.expires(self.options.delivery_timeout);
                    let next = at.filter(|_| !is_due).into_iter().chain(expires).min();
                    due.next = due.next.into_iter().chain(next).min();
                }
            }
        }
        self.end_sent(ended);
        due
    }

    /// Takes out the first batch of a partition, see [`Queue::take`]. Also `None` while an idempotent producer has no
    /// id, since a batch without a sequence number could be stored twice.
    pub fn take(
        &self,
        partition: &TopicPartition,
        producer: Option<ProducerId>,
        leader_epoch: i32,
    ) -> Option<Batch> {
        if self.options.idempotent && producer.is_none() {
            return None;
        }
        self.state().queue(partition).take(producer, leader_epoch)
    }

    /// Keeps a batch of [`Accumulator::take`] until its response. Returns the number of the attempt.
    pub fn sent(&self, batch: Batch) -> u64 {
        let mut state = self.state();
        let partition = batch.partition.clone();
        state.queue(&partition).sent(batch)
    }

    /// Applies the response to an attempt.
    pub fn respond(&self, partition: &TopicPartition, attempt: u64, response: Response) {
        let ended = {
            let mut state = self.state();
            let queue = state.queue(partition);
            let open = queue.open();
            let ended = queue.respond(attempt, response, Instant::now(), &self.options, self.backoff);
            // A split batch becomes two.
            let added = (queue.open() + usize::from(ended.is_some())).saturating_sub(open);
            state.open += added;
            ended
        };
        self.end_sent(ended);
    }

    /// Ends batches with this fault.
    pub fn fail(&self, which: Which, fault: &ProduceFault) {
        let ended: Vec<Ended> = {
            let mut state = self.state();
            let queues = state.topics.values_mut().flat_map(|topic| topic.queues.values_mut());
            queues.flat_map(|queue| queue.fail(which, fault)).collect()
        };
        self.end(ended);
    }

    /// Ends the batches of these partitions that are not in flight. A transaction must be aborted then.
    pub fn fail_waiting(&self, partitions: &[TopicPartition], fault: &ProduceFault) {
        let mut ended = Vec::new();
        for partition in partitions {
            let mut state = self.state();
            let topic = state.topics.get_mut(&*partition.topic);
            if let Some(queue) = topic.and_then(|topic| topic.queues.get_mut(&partition.partition)) {
                ended.extend(queue.fail(Which::Waiting, fault));
            }
        }
        self.end_sent(ended);
    }

    /// Whether a batch has no result yet.
    pub fn has_open(&self) -> bool {
        self.state().open > 0
    }

    /// The producer has a new id or epoch: see [`Queue::restart_sequences`].
    pub fn restart_sequences(&self) {
        let mut state = self.state();
        let queues = state.topics.values_mut().flat_map(|topic| topic.queues.values_mut());
        queues.for_each(Queue::restart_sequences);
    }

    /// Ends batches after a response or a timeout. A transaction learns of a failure before the application does.
    fn end_sent(&self, ended: impl IntoIterator<Item = Ended>) {
        self.end(ended.into_iter().inspect(|(_, result)| {
            if let (Some(transactional), Err(fault)) = (&self.transactional, result) {
                transactional.batch_failed(fault);
            }
        }));
    }

    fn end(&self, ended: impl IntoIterator<Item = Ended>) {
        for (batch, result) in ended {
            batch.answer(result);
            let mut state = self.state();
            state.open -= 1;
            if state.open == 0 {
                self.emptied.notify_waiters();
            }
        }
    }

    /// Returns when every record has its result. Until then no batch lingers. `ready` wakes the sender.
    pub async fn flush(&self, ready: &Notify) {
        let _waiting = self.skip_linger(ready);
        loop {
            let emptied = self.emptied.notified();
            if self.state().open == 0 {
                return;
            }
            emptied.await;
        }
    }
}

pub struct WaitingCaller<'a> {
    accumulator: &'a Accumulator,
}

impl Drop for WaitingCaller<'_> {
    fn drop(&mut self) {
        self.accumulator.state().waiting_callers -= 1;
    }
}

impl State {
    fn queue(&mut self, partition: &TopicPartition) -> &mut Queue {
        let of_topic = self.topics.entry(partition.topic.clone()).or_default();
        of_topic.queues.entry(partition.partition).or_default()
    }
}

/// How the partition of a record is chosen.
enum Placing<'a> {
    Fixed(i32),
    ByKey(&'a [u8]),
    InTurn,
    Sticky,
}

impl<'a> RecordRef<'a> {
    fn placing(&self, options: &ProducerOptions) -> Placing<'a> {
        match (self.partition, self.key) {
            (Some(partition), _) => Placing::Fixed(partition),
            _ if options.partitioner == Partitioner::RoundRobin => Placing::InTurn,
            (None, Some(key)) if !options.ignore_keys => Placing::ByKey(key),
            _ => Placing::Sticky,
        }
    }
}

impl TopicQueues {
    fn partition_for(
        &mut self,
        record: &RecordRef<'_>,
        topic: &Topic,
        options: &ProducerOptions,
        rng: &mut (dyn Rng + Send),
    ) -> i32 {
        match record.placing(options) {
            Placing::Fixed(partition) => partition,
            Placing::ByKey(key) => {
                partition_for_key(key, i32::try_from(topic.partitions.len()).unwrap_or(i32::MAX))
            }
            Placing::InTurn => {
                let usable: Vec<i32> = usable(topic).collect();
                let place = self.in_turn % usable.len().max(1) as u64;
                usable.get(place as usize).copied().unwrap_or(0)
            }
            Placing::Sticky => {
                let is_current = |sticky: &StickyPartition| {
                    let queue = self.queues.get(&sticky.partition());
                    let has_room =
                        queue.is_some_and(|queue| queue.has_room(record.size(), options.batch_size));
                    !sticky.is_done(options.batch_size, has_room)
                };
                if let Some(sticky) = self.sticky.filter(is_current) {
                    return sticky.partition();
                }
                let chosen = self.choose(topic, options, rng.next_u64());
                self.sticky = Some(StickyPartition::new(chosen));
                chosen
            }
        }
    }

    fn choose(&self, topic: &Topic, options: &ProducerOptions, random: u64) -> i32 {
        let waiting = |partition| match options.adaptive_partitioning {
            true => self.queues.get(&partition).map_or(0, Queue::waiting),
            false => 0,
        };
        let candidates: Vec<(i32, usize)> =
            usable(topic).map(|partition| (partition, waiting(partition))).collect();
        choose_partition(&candidates, random).unwrap_or(0)
    }

    /// Drops the sticky partition when it has lost its leader, unless no partition has one.
    fn avoid_leaderless(&mut self, topic: &Topic) {
        let has_leader = |partition| topic.partition(partition).is_some_and(|known| known.leader.is_some());
        self.sticky = self.sticky.filter(|sticky| {
            has_leader(sticky.partition()) || usable(topic).any(|usable| usable == sticky.partition())
        });
    }
}

/// Partitions for records without a fixed one: those with a leader, or all when none has one.
fn usable(topic: &Topic) -> impl Iterator<Item = i32> {
    let has_leaders = topic.partitions.iter().any(|partition| partition.leader.is_some());
    let usable = topic.partitions.iter().filter(move |partition| partition.leader.is_some() || !has_leaders);
    usable.map(|partition| partition.index)
}

#[cfg(test)]
mod tests;
