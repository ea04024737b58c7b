//! Asks the cluster where tasks continue, and how far their stores must be restored.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use klamm_base::{CollectByInserting, SortedMap, TopicPartition};
use klamm_client_core::Cluster;
use klamm_client_core::consumer::{IsolationLevel, OffsetReset, OffsetSpec};
use klamm_client_core::group::{Committed, commits};
use klamm_client_core::runtime::now_ms;
use klamm_streams_task::metadata::Metadata;
use klamm_streams_task::plan::{StoreId, StoreLog, TopicId, TopicKind};
use klamm_streams_task::task::{Assigned, TaskId};
use tokio::task::{JoinError, JoinSet};

use super::extent::{self, Extent, Shape};
use super::interruption::{Interruption, Outcome};
use super::proof::within;
use crate::cluster::Prepared;

/// Maximum time for which tasks wait for each other, and the number of parts into which their survey is then divided.
const SHARED_TIME: Duration = Duration::from_secs(1);
const PARTS: usize = 8;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Role {
    Active,
    Standby,
}

/// The answer for one task.
pub struct Found {
    /// Each input of an active task has an offset, so that each commit names the member and can be refused.
    pub inputs: Vec<Assigned>,
    /// The records that each store must have.
    pub logs: Vec<(StoreId, Extent)>,
    /// Its inputs and changelogs.
    pub topics: SortedMap<TopicId, Shape>,
    /// A time before the ends were read.
    pub at_ms: i64,
    /// Number of committed offsets that were out of range.
    pub resets: u64,
}

/// What `auto.offset.reset` has chosen. A rollback before the first commit must not skip to a later end.
#[derive(Clone, Default)]
pub struct FirstOffsets(Arc<Mutex<SortedMap<Unusable, i64>>>);

/// A partition, and its committed offset if it has one that is out of range.
type Unusable = (TopicPartition, Option<i64>);

impl FirstOffsets {
    /// The first choice for this committed offset, as far as the log still has it.
    fn keep(&self, partition: &TopicPartition, committed: Option<i64>, chosen: i64, start: i64) -> i64 {
        let mut all = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        (*all.entry((partition.clone(), committed)).or_insert(chosen)).max(start).min(chosen)
    }
}

#[derive(Clone)]
pub struct Surveyor {
    pub prepared: Arc<Prepared>,
    pub cluster: Cluster,
    pub reset: OffsetReset,
    pub isolation: IsolationLevel,
    pub first_offsets: FirstOffsets,
}

/// The surveys of a thread. Tasks share their requests, until a partition without a leader or an open transaction delays them.
pub struct Surveys {
    surveyor: Surveyor,
    running: JoinSet<Ended>,
    answers: Vec<Reply>,
    count: u64,
}

struct Question {
    number: u64,
    role: Role,
    tasks: Vec<TaskId>,
}

type Ended = (Question, Outcome<Vec<(TaskId, Found)>>);

/// The number of the question, and the result for one of its tasks.
pub type Reply = (u64, TaskId, Outcome<Found>);

impl Surveys {
    pub fn new(surveyor: Surveyor) -> Surveys {
        Surveys { surveyor, running: JoinSet::new(), answers: Vec::new(), count: 0 }
    }

    /// Returns the number of the question. Each task gets one answer.
    pub fn ask(&mut self, tasks: Vec<TaskId>, role: Role) -> u64 {
        self.count += 1;
        self.spawn(Question { number: self.count, role, tasks });
        self.count
    }

    pub fn cancel(&mut self) {
        self.running = JoinSet::new();
        self.answers = Vec::new();
    }

    fn spawn(&mut self, question: Question) {
        let survey = self.surveyor.clone().survey(question.tasks.clone(), question.role);
        self.running.spawn(async move {
            let found = match question.tasks.len() {
                1 => survey.await,
                _ => within(SHARED_TIME, "the offsets were not read", survey).await,
            };
            (question, found)
        });
    }

    fn accept(&mut self, ended: Result<Ended, JoinError>) {
        let (Question { number, role, tasks }, found) =
            ended.unwrap_or_else(|error| std::panic::resume_unwind(error.into_panic()));
        match (found, &tasks[..]) {
            (Ok(found), _) => {
                self.answers.extend(found.into_iter().map(|(id, found)| (number, id, Ok(found))))
            }
            (Err(fault), [only]) => self.answers.push((number, *only, Err(fault))),
            (Err(_), _) => {
                for part in tasks.chunks(tasks.len().div_ceil(PARTS)) {
                    self.spawn(Question { number, role, tasks: part.to_vec() });
                }
            }
        }
    }

    pub fn take_answers(&mut self) -> Vec<Reply> {
        while let Some(ended) = self.running.try_join_next() {
            self.accept(ended);
        }
        std::mem::take(&mut self.answers)
    }

    /// Waits until a survey ends. It can be cancelled.
    pub async fn changed(&mut self) {
        match self.running.join_next().await {
            Some(ended) => self.accept(ended),
            None => std::future::pending().await,
        }
    }
}

/// The answers for all tasks.
struct Facts {
    shapes: SortedMap<TopicId, Shape>,
    committed: BTreeMap<TopicPartition, Committed>,
    extents: SortedMap<TopicPartition, Extent>,
    at_ms: i64,
}

impl Surveyor {
    /// The ends are read after the offsets are stable: then they include all changes that were committed with them.
    async fn survey(self, tasks: Vec<TaskId>, role: Role) -> Outcome<Vec<(TaskId, Found)>> {
        let topics: Vec<TopicId> = tasks.iter().flat_map(|task| self.topics(*task)).collect();
        let shapes = extent::shapes(&self.cluster, &self.prepared, &topics).await?;
        let mut inputs = BTreeSet::new();
        let mut all = BTreeSet::new();
        for &task in &tasks {
            inputs.extend(self.inputs(task, &shapes).map(|topic| self.partition(topic, task)));
            all.extend(self.changelogs(task).map(|topic| self.partition(topic, task)));
        }
        all.extend(inputs.iter().cloned());
        let fetch = || {
            commits::fetch(&self.cluster, &self.prepared.application.id, Some(&inputs), role == Role::Active)
        };
        let committed = self.cluster.retry(fetch).await;
        let committed = committed
            .map_err(|fault| Interruption::of_request("cannot read the committed offsets", &fault))?;
        let at_ms = now_ms();
        let facts = Facts { shapes, committed, extents: extent::extents(&self.cluster, &all).await?, at_ms };
        let mut found = Vec::new();
        for task in tasks {
            found.push((task, self.of_task(task, role, &facts).await?));
        }
        Ok(found)
    }

    fn partition(&self, topic: TopicId, task: TaskId) -> TopicPartition {
        TopicPartition::new(self.prepared.application.topic(topic).clone(), task.partition)
    }

    fn topics(&self, task: TaskId) -> Vec<TopicId> {
        let sources = self.prepared.application.plan.subtopologies[task.subtopology].sources.iter();
        sources.map(|(_, topic)| *topic).chain(self.changelogs(task)).collect()
    }

    /// An input with fewer partitions than others is not read by the last tasks.
    fn inputs(&self, task: TaskId, shapes: &SortedMap<TopicId, Shape>) -> impl Iterator<Item = TopicId> {
        let sources = self.prepared.application.plan.subtopologies[task.subtopology].sources.iter();
        sources.map(|(_, topic)| *topic).filter(move |topic| task.partition < shapes[topic].partitions)
    }

    fn changelogs(&self, task: TaskId) -> impl Iterator<Item = TopicId> {
        let stores = self.prepared.application.plan.subtopologies[task.subtopology].stores.iter();
        stores.filter_map(|store| match self.prepared.application.store(*store).log {
            StoreLog::Changelog(topic) => Some(topic),
            StoreLog::Source(_) | StoreLog::Global(_) => None,
        })
    }

    async fn of_task(&self, task: TaskId, role: Role, facts: &Facts) -> Outcome<Found> {
        let mut inputs = Vec::new();
        let mut resets = 0;
        for topic in self.inputs(task, &facts.shapes).collect::<Vec<_>>() {
            let partition = self.partition(topic, task);
            let stored = facts.committed.get(&partition);
            let mut committed = stored.map(|stored| stored.offset);
            if role == Role::Active {
                let first =
                    self.first_offset(topic, &partition, committed, facts.extents[&partition]).await?;
                resets += u64::from(committed.replace(first).is_some_and(|before| before != first));
            }
            let metadata = stored.map(|stored| metadata(&partition, stored, role)).unwrap_or_default();
            inputs.push(Assigned { topic, partition: task.partition, committed, metadata });
        }
        if role == Role::Active {
            self.warn_of_state_without_offsets(task, facts);
        }
        let log = |&store: &StoreId| {
            let log = self.prepared.application.store(store).log;
            let mut extent =
                facts.extents.get(&self.partition(log.topic(), task)).copied().unwrap_or_default();
            if let StoreLog::Source(topic) = log {
                let input = inputs.iter().find(|input| input.topic == topic);
                extent.end = input.and_then(|input| input.committed).unwrap_or(0);
            }
            (store, extent)
        };
        let logs =
            self.prepared.application.plan.subtopologies[task.subtopology].stores.iter().map(log).collect();
        let topics = self.topics(task).into_iter().map(|topic| (topic, facts.shapes[&topic])).collect();
        Ok(Found { inputs, logs, topics, at_ms: facts.at_ms, resets })
    }

    /// The offsets of an empty group expire after `offsets.retention.minutes`, and its changelogs stay.
    fn warn_of_state_without_offsets(&self, task: TaskId, facts: &Facts) {
        let has_offset = |topic| facts.committed.contains_key(&self.partition(topic, task));
        let mut changelogs = self.changelogs(task).map(|topic| self.partition(topic, task));
        if !self.inputs(task, &facts.shapes).any(has_offset)
            && let Some(changelog) = changelogs.find(|it| facts.extents[it].start < facts.extents[it].end)
        {
            tracing::warn!(
                "Task {task} has no committed offsets, but {changelog} has records. If the offsets have expired or were \
                 deleted, input is lost or counted twice; kafka-streams-application-reset deletes the state"
            );
        }
    }

    async fn first_offset(
        &self,
        topic: TopicId,
        partition: &TopicPartition,
        committed: Option<i64>,
        Extent { start, end }: Extent,
    ) -> Outcome<i64> {
        let problem = match committed {
            Some(offset) if (start..=end).contains(&offset) => return Ok(offset),
            Some(offset) => {
                format!("the committed offset {offset} of {partition} is outside its log ({start} to {end})")
            }
            None => format!("the application has no committed offset for {partition}"),
        };
        let is_internal = self.prepared.application.plan.topics[topic.0].kind != TopicKind::External;
        let first = match if is_internal { Some(OffsetSpec::Earliest) } else { self.reset.spec() } {
            None => return Err(Interruption::stop(format!("{problem}, and auto.offset.reset is none"))),
            Some(OffsetSpec::Earliest) => start,
            Some(spec) => {
                let only = [partition.clone()].into_iter().collect_by_inserting();
                let found = extent::offsets(&self.cluster, &only, spec, self.isolation).await?[partition];
                // No record is as late as the time.
                self.first_offsets.keep(partition, committed, if found < 0 { end } else { found }, start)
            }
        };
        if committed.is_some() {
            tracing::warn!("Records may be lost or repeated: {problem}. Continuing at offset {first}");
        }
        Ok(first)
    }
}

fn metadata(partition: &TopicPartition, committed: &Committed, role: Role) -> Metadata {
    Metadata::decode(&committed.metadata).unwrap_or_else(|| {
        if role == Role::Active {
            tracing::warn!(
                "The offset of {partition} has metadata of another program; its stream time begins again"
            );
        }
        Metadata::default()
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_first_end_counts_until_it_leaves_the_log() {
        let (first, partition) = (FirstOffsets::default(), TopicPartition::new(Arc::<str>::from("in"), 0));
        let kept =
            [(0, 5), (0, 9), (7, 9), (0, 3)].map(|(start, end)| first.keep(&partition, None, end, start));
        assert_eq!((kept, first.keep(&partition, Some(6), 20, 10)), ([5, 5, 7, 3], 20));
    }
}
