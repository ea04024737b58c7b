//! The tasks of a thread that process records, and their commits (Kafka: `TaskExecutor`).

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::{Duration, Instant};

use klamm_base::{CollectByInserting, SortedSet, TopicPartition};
use klamm_client_core::consumer::OffsetReset;
use klamm_client_core::runtime::now_ms;
use klamm_client_core::{Cluster, Consumer, ConsumerOptions};
use klamm_streams_task::task::{Offset, TaskId};
use klamm_streams_task::{Outbox, Task};

use super::feed::{Fed, Feed};
use super::gate::Gate;
use super::idle::Advance;
use super::interruption::{Interruption, Outcome};
use super::leases::Lease;
use super::offsets::{self, Offsets};
use super::output::{ChangelogEnds, Output};
use super::pace::{Pace, Uncommitted};
use super::process::Process;
use super::proof::{Proof, within};
use super::restoration::Restored;
use super::stall::{self, Stalls};
use super::statistics::TaskPhase;
use crate::error::Result;
use crate::group::Member;

/// Maximum time for which tasks keep the thread's connections waiting, unless one record takes longer.
const ROUND: Duration = Duration::from_millis(10);
/// Size at which the outbox is sent.
const OUTBOX_BYTES: usize = 1 << 20;
/// Tasks without work commit at this interval too, so that neither their offsets nor their checkpoints expire.
const RENEWAL: Duration = Duration::from_secs(600);
/// Maximum time for an abort. After it, the next producer or the timeout ends the transaction.
const ABORT_TIMEOUT: Duration = Duration::from_secs(5);

pub const REMOVED: &str =
    "the thread has left the group after max.poll.interval.ms, or its session has expired";

pub struct Running {
    process: Arc<Process>,
    thread: usize,
    /// For commits and deletions.
    cluster: Cluster,
    pub feed: Feed<Lease>,
    pub output: Output,
    outbox: Outbox,
    pace: Pace,
    /// The task that begins the next round.
    next_task: usize,
    /// The last round has ended before the tasks had processed what they can.
    has_backlog: bool,
    committed_at: Instant,
    renewed_at: Instant,
    proof: Proof,
    pub commits: u64,
    stalls: Stalls,
}

fn output(process: &Process, thread: usize, gate: &Gate) -> Output {
    let settings = &process.settings;
    let number = thread + 1;
    let mut client = settings.clients.producer.clone();
    let id = &settings.application_id;
    if settings.is_exactly_once {
        client.options.transactional_id = Some(format!("{id}-{}-{number}", process.state.process_id()));
    } else {
        client.connector =
            Some(gate.connector(client.connector.take(), client.cluster_options.connection.clone()));
    }
    let cluster = client.cluster(&format!("StreamThread-{number}-producer"));
    Output::new(process.application.clone(), cluster, client.options)
}

/// A committed offset, which can be committed again as a proof of membership.
fn one_offset(feed: &Feed<Lease>) -> Offsets {
    let again = feed.tasks.iter().flat_map(|fed| &fed.inputs).filter_map(|input| {
        Some((
            input.partition.clone(),
            offsets::committed(input.assigned.committed?, &input.assigned.metadata),
        ))
    });
    again.take(1).collect_by_inserting()
}

impl Running {
    pub fn new(process: Arc<Process>, thread: usize, cluster: Cluster) -> Running {
        let settings = &process.settings;
        let now = Instant::now();
        let main = &settings.clients.main;
        // A survey resets offsets, and reports it.
        let options = ConsumerOptions { offset_reset: OffsetReset::Fail, ..main.options.clone() };
        let consumer = Consumer::new(main.cluster(&format!("StreamThread-{}-consumer", thread + 1)), options);
        let buffer_bytes = process.state.buffer_bytes() - settings.options.memo_bytes_max;
        let bytes_max = settings.state.uncommitted_bytes.min(buffer_bytes) / settings.threads;
        let transaction_timeout = settings.clients.producer.options.transaction_timeout;
        let proof = Proof::default();
        Running {
            feed: Feed::new(consumer),
            output: output(&process, thread, &proof.gate),
            outbox: Outbox::default(),
            pace: Pace::new(settings.commit_interval, transaction_timeout, bytes_max),
            next_task: 0,
            has_backlog: false,
            committed_at: now,
            renewed_at: now,
            proof,
            stalls: Stalls::default(),
            commits: 0,
            process,
            thread,
            cluster,
        }
    }

    pub fn has(&self, task: TaskId) -> bool {
        self.feed.tasks.iter().any(|fed| fed.task.id() == task)
    }

    pub fn start(&mut self, restored: Vec<Restored>) -> Outcome {
        let process = &self.process;
        let mut started = Vec::new();
        for Restored { id, lease, found, storages } in restored {
            let all = [&storages[..], &process.globals[..]].concat();
            let mut task =
                Task::new(process.application.clone(), process.operators.clone(), id, &found.inputs, &all)?;
            task.start(now_ms(), &mut self.outbox)?;
            lease.publish(storages);
            started.push(Fed::new(&process.application, task, found.inputs, lease));
        }
        self.feed.add(started);
        Ok(())
    }

    /// Commits and drops all other tasks.
    pub async fn keep(&mut self, kept: &SortedSet<TaskId>, member: &Member) -> Outcome {
        if self.feed.tasks.iter().any(|fed| !kept.contains(&fed.task.id())) {
            self.commit(member).await?;
            self.feed.retain(&|fed| kept.contains(&fed.task.id()));
        }
        Ok(())
    }

    /// Call it before a rollback. Fails if a task has lost its work too often.
    pub fn check_progress(&mut self, cause: &str) -> Result<()> {
        let now = Instant::now();
        let limit = self.process.settings.task_timeout;
        for (fed, statistics) in self.feed.tasks.iter().zip(self.feed.statistics(TaskPhase::Running).1) {
            let id = fed.task.id();
            let has_work = fed.task.needs_commit() || statistics.lag != Some(0);
            if self.stalls.is_stuck(id, has_work, now, limit) {
                return Err(stall::endless(&format!("task {id}"), limit, cause));
            }
        }
        Ok(())
    }

    /// Drops all tasks with their uncommitted work. The new output must be initialized.
    pub async fn roll_back(&mut self) {
        self.feed.retain(&|_| false);
        self.outbox.clear();
        self.pace.rolled_back();
        let time = if self.output.is_transactional() { ABORT_TIMEOUT } else { self.proof.rest() };
        // The group may have refused a commit since the last proof.
        self.proof = Proof::default();
        let next = output(&self.process, self.thread, &self.proof.gate);
        std::mem::replace(&mut self.output, next).abandon(time).await;
    }

    /// Processes records for one round, and commits if that is due. Returns whether more may be waiting.
    pub async fn step(&mut self, member: &Member) -> Outcome<bool> {
        let has_received = !std::mem::take(&mut self.has_backlog) && self.feed.receive()?;
        let has_processed = self.process()?;
        if !self.outbox.is_empty() {
            self.write(member, false).await?;
        }
        if self.until_commit().is_some_and(|wait| wait.is_zero()) {
            self.commit(member).await?;
        }
        Ok(has_received || has_processed)
    }

    fn process(&mut self) -> Outcome<bool> {
        let began = Instant::now();
        let now_ms = now_ms();
        let count = self.feed.tasks.len();
        let first = self.next_task;
        let mut last = began;
        let mut has_processed = false;
        for index in (first..first + count).map(|index| index % count) {
            let task = &mut self.feed.tasks[index].task;
            let mut is_finished = false;
            while !is_finished {
                let limit = self.pace.records();
                let is_due = task.next_due_ms().is_some_and(|due| due <= now_ms);
                if is_due {
                    task.punctuate(now_ms, &mut self.outbox)?;
                }
                let processed = task.process(limit, now_ms, &mut self.outbox)?;
                if processed == 0 && !is_due {
                    break;
                }
                let before = std::mem::replace(&mut last, Instant::now());
                self.pace.called(last - before);
                has_processed = has_processed || processed > 0;
                is_finished = processed < limit;
                if last - began >= ROUND || self.outbox.size() >= OUTBOX_BYTES {
                    // Timers alone must not keep the thread from receiving.
                    self.next_task = index + 1;
                    self.has_backlog = has_processed;
                    return Ok(true);
                }
            }
        }
        Ok(has_processed)
    }

    /// Sends the outbox. The ends are known only if it `flushes`.
    async fn write(&mut self, member: &Member, flushes: bool) -> Outcome<ChangelogEnds> {
        // A thread leaves while its proof can still be young.
        if member.is_lost() {
            return Err(Interruption::Refused(REMOVED.to_owned()));
        }
        let Running { output, outbox, proof, feed, cluster, .. } = self;
        let patience = output.patience();
        let write = async {
            output.send(outbox).await?;
            if flushes { output.flush().await } else { Ok(ChangelogEnds::new()) }
        };
        match patience {
            Some(time) => within(time, "the records of the transaction were not acknowledged", write).await,
            None => {
                proof.guard(async || offsets::commit(cluster, member, &one_offset(feed)).await, write).await
            }
        }
    }

    /// `None` if there is nothing to commit.
    fn until_commit(&self) -> Option<Duration> {
        let has_work =
            self.feed.tasks.iter().any(|fed| fed.task.needs_commit() || self.renewed_at.elapsed() >= RENEWAL);
        has_work.then(|| {
            self.pace.until_commit(Uncommitted {
                since_commit: self.committed_at.elapsed(),
                transaction_age: self.output.transaction_age(),
                bytes: self.feed.uncommitted_bytes() + self.output.held_bytes(),
            })
        })
    }

    /// The time until a commit or a timer is due.
    pub fn until_due(&self) -> Option<Duration> {
        let due_ms = self.feed.tasks.iter().filter_map(|fed| fed.task.next_due_ms()).min();
        // A wait that has ended stays due while the task also waits for an input with lag.
        let wait =
            |due_ms: i64| u64::try_from(due_ms.saturating_sub(now_ms())).map_or(ROUND, Duration::from_millis);
        due_ms.map(wait).into_iter().chain(self.until_commit()).min()
    }

    pub async fn commit(&mut self, member: &Member) -> Outcome {
        let renews = self.renewed_at.elapsed() >= RENEWAL;
        let mut prepared = Vec::new();
        for index in 0..self.feed.tasks.len() {
            let task = &mut self.feed.tasks[index].task;
            if renews || task.needs_commit() {
                prepared.push((index, task.prepare_commit(now_ms(), &mut self.outbox)?));
            }
        }
        if prepared.is_empty() {
            return Ok(());
        }
        let ends = self.write(member, true).await?;
        let offsets = self.named(&prepared);
        let sent_at = Instant::now();
        match self.output.is_transactional() {
            true => self.output.commit(offsets, member.metadata()).await?,
            false => offsets::commit(&self.cluster, member, &offsets).await?,
        }
        for (index, offsets) in prepared {
            let Fed { task, inputs, .. } = &mut self.feed.tasks[index];
            let partition = task.id().partition;
            task.committed(&|topic| ends.get(&(topic, partition)).copied(), now_ms())?;
            let mut has_moved = false;
            for (input, offset) in inputs.iter_mut().zip(offsets) {
                has_moved |= input.assigned.committed != Some(offset.offset)
                    || input.assigned.metadata.partition_time != offset.metadata.partition_time;
                input.assigned.committed = Some(offset.offset);
                input.assigned.metadata = offset.metadata;
            }
            self.stalls.committed(task.id(), has_moved);
        }
        self.committed_at = Instant::now();
        self.commits = self.commits + 1;
        self.proof.sent_at = Some(sent_at);
        self.renewed_at = if renews { sent_at } else { self.renewed_at };
        self.pace.committed();
        Ok(())
    }

    fn named(&self, prepared: &[(usize, Vec<Offset>)]) -> Offsets {
        let named = prepared.iter().flat_map(|(_, offsets)| offsets).map(|offset| {
            let topic = self.process.application.topic(offset.topic).clone();
            (
                TopicPartition::new(topic, offset.partition),
                offsets::committed(offset.offset, &offset.metadata),
            )
        });
        named.collect_by_inserting()
    }

    /// Advances the tasks that have no records since the observation. The commit before empties their caches, and that
    /// afterwards lets later subtopologies follow.
    pub async fn advance(&mut self, advance: &Advance, member: &Member) -> Outcome {
        self.commit(member).await?;
        for &(subtopology, time) in &advance.times {
            for fed in self.feed.tasks.iter_mut().filter(|fed| fed.task.id().subtopology == subtopology) {
                let is_at_ends = fed.inputs.iter().all(|input| {
                    let place = (input.assigned.topic, input.assigned.partition, input.position);
                    advance.inputs.iter().any(|seen| (seen.topic, seen.partition, seen.end) == place)
                });
                let is_behind = fed.inputs.iter().any(|input| input.assigned.metadata.partition_time < time);
                if is_at_ends && is_behind && fed.is_drained() {
                    fed.task.advance(time, now_ms(), &mut self.outbox)?;
                }
            }
        }
        self.commit(member).await
    }

    /// The committed offsets in repartition topics.
    pub fn purgeable(&self) -> BTreeMap<TopicPartition, i64> {
        let inputs = self.feed.tasks.iter().flat_map(|fed| &fed.inputs);
        let purged =
            inputs.filter(|input| offsets::is_purged(&self.process.application, input.assigned.topic));
        purged
            .filter_map(|input| Some((input.partition.clone(), input.assigned.committed?)))
            .collect_by_inserting()
    }
}
