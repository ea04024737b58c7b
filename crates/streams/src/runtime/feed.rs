//! Passes the records of a consumer to tasks.

use std::sync::Arc;

use klamm_base::{SortedMap, TopicPartition};
use klamm_client_core::Consumer;
use klamm_client_core::consumer::{ConsumedRecord, StartAt};
use klamm_streams_task::metadata::NO_TIME;
use klamm_streams_task::task::Assigned;
use klamm_streams_task::{Application, InputRecord, Task};

use super::interruption::{Interruption, Outcome};
use super::statistics::{RecordCounts, TaskPhase, TaskStatistics};

/// Number of records in the buffer of an input at which no more are requested.
const BUFFER_RECORDS: usize = 10_000;
/// Number of bytes in the buffer of an input at which no more are requested.
const BUFFER_BYTES: usize = 4 << 20;

/// A task with what its owner keeps for it.
pub struct Fed<T> {
    pub task: Task,
    pub inputs: Vec<Input>,
    pub owner: T,
}

pub struct Input {
    pub assigned: Assigned,
    pub partition: TopicPartition,
    /// The offset after all that the task has received.
    pub position: i64,
    lag: Option<i64>,
    is_held: bool,
}

pub struct Feed<T> {
    consumer: Consumer,
    pub tasks: Vec<Fed<T>>,
    /// The index of each partition's task and input.
    routes: SortedMap<TopicPartition, (usize, usize)>,
    /// The records of tasks that were removed.
    earlier: RecordCounts,
}

fn input_record(record: ConsumedRecord) -> InputRecord {
    let ConsumedRecord { offset, timestamp_ms, key, value, headers, .. } = record;
    InputRecord { offset, timestamp_ms, key, value, headers: headers.into() }
}

/// Takes up to `max.poll.records` records, and finds the place for each run of one partition's records once.
pub fn route<P: Copy>(
    consumer: &mut Consumer,
    routes: &SortedMap<TopicPartition, P>,
    mut accept: impl FnMut(P, InputRecord),
) {
    let mut last: Option<(TopicPartition, P)> = None;
    consumer.drain(consumer.options().max_poll_records, &mut |record| {
        let from = &record.partition;
        let place = match &last {
            Some((last, place))
                if last.partition == from.partition && Arc::ptr_eq(&last.topic, &from.topic) =>
            {
                *place
            }
            _ => last.insert((from.clone(), routes[from])).1,
        };
        accept(place, input_record(record));
    });
}

impl<T> Fed<T> {
    /// Each input must have an offset.
    pub fn new(application: &Application, task: Task, assigned: Vec<Assigned>, owner: T) -> Fed<T> {
        let inputs = assigned.into_iter().map(|assigned| Input {
            partition: TopicPartition::new(application.topic(assigned.topic).clone(), assigned.partition),
            position: assigned.committed.unwrap_or(0),
            assigned,
            lag: None,
            is_held: false,
        });
        Fed { task, inputs: inputs.collect(), owner }
    }

    /// Whether the task has processed all that it has received.
    pub fn is_drained(&self) -> bool {
        self.task.first_timestamp().is_none()
    }

    fn statistics(&self, phase: TaskPhase) -> TaskStatistics {
        let lag =
            |(index, input): (usize, &Input)| Some(input.lag? as u64 + self.task.buffered(index).0 as u64);
        TaskStatistics {
            records: RecordCounts::of(self.task.counts()),
            lag: self.inputs.iter().enumerate().map(lag).sum(),
            stream_time: Some(self.task.stream_time()).filter(|time| *time != NO_TIME),
            ..TaskStatistics::new(self.task.id(), phase)
        }
    }
}

impl<T> Feed<T> {
    pub fn new(consumer: Consumer) -> Feed<T> {
        let routes = SortedMap::new();
        let earlier = RecordCounts::default();
        Feed { consumer, tasks: Vec::new(), routes, earlier }
    }

    pub fn add(&mut self, tasks: Vec<Fed<T>>) {
        if !tasks.is_empty() {
            self.tasks.extend(tasks);
            self.assign();
        }
    }

    /// The consumer forgets the other tasks at once, so that their successors begin at their own offsets.
    pub fn retain(&mut self, is_kept: &dyn Fn(&Fed<T>) -> bool) {
        for removed in self.tasks.extract_if(.., |fed| !is_kept(fed)) {
            self.earlier.add(RecordCounts::of(removed.task.counts()));
        }
        self.assign();
    }

    fn assign(&mut self) {
        self.routes.clear();
        for (task, fed) in self.tasks.iter().enumerate() {
            let inputs = fed.inputs.iter().enumerate();
            self.routes.extend(inputs.map(|(index, input)| (input.partition.clone(), (task, index))));
        }
        let inputs = self.tasks.iter().flat_map(|fed| &fed.inputs);
        self.consumer.assign(inputs.map(|input| (input.partition.clone(), StartAt::Offset(input.position))));
    }

    /// Call it when the tasks have processed what they can. Returns whether they have received records.
    pub fn receive(&mut self) -> Outcome<bool> {
        if self.tasks.is_empty() {
            return Ok(false);
        }
        self.hold_full_inputs();
        let has_records = self.consumer.exchange().map_err(|fault| Interruption::of_read(&fault))?;
        let tasks = &mut self.tasks;
        route(&mut self.consumer, &self.routes, |(task, input), record| {
            tasks[task].task.receive(input, record);
        });
        for fed in tasks {
            for (index, input) in fed.inputs.iter_mut().enumerate() {
                let Some((Some(position), progress)) = self.consumer.progress(&input.partition) else {
                    continue;
                };
                input.position = position;
                input.lag = progress.ends.map(|ends| (ends.readable - position).max(0));
                fed.task.set_position(index, Some(position), input.lag);
            }
        }
        Ok(has_records)
    }

    /// Records stay in a buffer while their task waits for another input.
    fn hold_full_inputs(&mut self) {
        for fed in &mut self.tasks {
            for (index, input) in fed.inputs.iter_mut().enumerate() {
                let (records, bytes) = fed.task.buffered(index);
                let is_full = records > BUFFER_RECORDS || bytes > BUFFER_BYTES;
                if std::mem::replace(&mut input.is_held, is_full) != is_full {
                    self.consumer.hold(&input.partition, is_full);
                }
            }
        }
    }

    /// Waits until [`Feed::receive`] has work.
    pub async fn responded(&mut self) {
        if self.tasks.is_empty() {
            return std::future::pending().await;
        }
        self.hold_full_inputs();
        self.consumer.responded().await;
    }

    pub fn uncommitted_bytes(&self) -> usize {
        self.tasks.iter().map(|fed| fed.task.uncommitted_bytes()).sum()
    }

    /// The records of all tasks so far, and the current tasks.
    pub fn statistics(&self, phase: TaskPhase) -> (RecordCounts, Vec<TaskStatistics>) {
        let tasks: Vec<TaskStatistics> = self.tasks.iter().map(|fed| fed.statistics(phase)).collect();
        let mut total = self.earlier;
        tasks.iter().for_each(|task| total.add(task.records));
        (total, tasks)
    }
}
