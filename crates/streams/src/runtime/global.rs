//! The thread that fills global tables (Kafka: `GlobalStreamThread`). Its offsets are in their checkpoints.

use std::collections::BTreeSet;
use std::convert::Infallible;
use std::sync::Arc;
use std::time::{Duration, Instant};

use klamm_base::{CollectByInserting, SortedMap, TopicPartition};
use klamm_client_core::runtime::now_ms;
use klamm_client_core::{Cluster, Consumer};
use klamm_streams_task::metadata::Metadata;
use klamm_streams_task::plan::{StoreId, TopicId};
use klamm_streams_task::storage::Checkpoint;
use klamm_streams_task::task::{Assigned, TaskId};
use klamm_streams_task::{Outbox, Restorer, Storage, Task};

use super::extent::{self, Extent, Shape};
use super::feed::{Fed, Feed};
use super::interruption::{Interruption, Outcome};
use super::process::Process;
use super::stall::{self, Series};
use super::statistics::TaskPhase;
use crate::error::{Error, ErrorKind, Result};

const FAILURE_PAUSE: Duration = Duration::from_secs(1);
/// Time without a fault that counts as progress.
const CALM: Duration = Duration::from_secs(30);

type Extents = SortedMap<TopicPartition, Extent>;

/// What a task had when it began.
struct Beginning {
    extents: Extents,
    /// Its checkpoints keep this time until it is at the ends: the rest of the log can still lose deletions.
    current_at_ms: i64,
}

fn is_at_ends(fed: &Fed<Beginning>) -> bool {
    fed.inputs.iter().all(|it| it.position >= fed.owner.extents[&it.partition].end)
}

struct Globals {
    process: Arc<Process>,
    cluster: Cluster,
    feed: Feed<Beginning>,
    /// Tasks may read the tables.
    is_loaded: bool,
    refusals: Series,
}

pub async fn run(process: Arc<Process>) {
    let client = &process.settings.clients.global;
    let cluster = client.cluster("global-consumer");
    let consumer = Consumer::new(cluster.with_own_connections(), client.options.clone());
    let feed = Feed::new(consumer);
    let mut globals =
        Globals { process: process.clone(), cluster, feed, is_loaded: false, refusals: Series::default() };
    let work = async {
        loop {
            let began = Instant::now();
            let Err(fault) = globals.follow().await;
            match globals.count(fault, began) {
                Ok(cause) => tracing::warn!("The global tables return to their checkpoints: {cause}"),
                Err(error) => return process.fail(error),
            }
            globals.feed.retain(&|_| false);
            tokio::time::sleep(FAILURE_PAUSE).await;
        }
    };
    tokio::select! {
        () = work => {}
        () = process.closing() => {}
    }
}

impl Globals {
    /// Returns the cause of a fault after which the thread continues.
    fn count(&mut self, fault: Interruption, began: Instant) -> Result<String> {
        let limit = self.process.settings.task_timeout;
        match &fault {
            _ if began.elapsed() >= CALM => self.refusals.end(),
            Interruption::Refused(cause) if self.refusals.is_endless(Instant::now(), limit) => {
                return Err(stall::endless("the thread of the global tables", limit, cause));
            }
            _ => {}
        }
        fault.cause()
    }

    async fn follow(&mut self) -> Outcome<Infallible> {
        // The outbox stays empty: global tables have no results and no dead letters.
        let process = self.process.clone();
        let mut outbox = Outbox::default();
        let subtopologies = process.application.plan.subtopologies.iter().enumerate();
        for (subtopology, _) in subtopologies.filter(|(_, it)| it.is_global) {
            let mut fed = self.open(subtopology).await?;
            fed.task.start(now_ms(), &mut outbox)?;
            self.feed.add(vec![fed]);
        }
        loop {
            let has_received = self.feed.receive()?;
            for fed in &mut self.feed.tasks {
                let current_at_ms = if is_at_ends(fed) { now_ms() } else { fed.owner.current_at_ms };
                let task = &mut fed.task;
                while task.process(usize::MAX, now_ms(), &mut outbox)? > 0 {}
                if task.needs_commit() {
                    task.prepare_commit(now_ms(), &mut outbox)?;
                    task.committed(&|_| None, current_at_ms)?;
                }
            }
            self.report();
            match has_received {
                true => {
                    self.refusals.end();
                    tokio::task::yield_now().await;
                }
                false => self.feed.responded().await,
            }
        }
    }

    fn report(&mut self) {
        self.is_loaded |= self.feed.tasks.iter().all(is_at_ends);
        let (records, tasks) = self.feed.statistics(TaskPhase::Global);
        self.process.board.send_modify(|board| {
            board.global.records = records;
            board.global.tasks = tasks;
            board.are_globals_loaded = self.is_loaded;
        });
    }

    async fn open(&self, subtopology: usize) -> Outcome<Fed<Beginning>> {
        let process = &self.process;
        let application = &self.process.application;
        let plan = &application.plan.subtopologies[subtopology];
        let topics: Vec<TopicId> = plan.sources.iter().map(|(_, topic)| *topic).collect();
        let shapes = extent::shapes(&self.cluster, &process.prepared, &topics).await?;
        shapes.iter().try_for_each(|(topic, shape)| process.check_topic(*topic, *shape))?;
        let inputs =
            shapes.iter().flat_map(|(topic, shape)| (0..shape.partitions).map(|index| (*topic, index)));
        let inputs: Vec<(TopicId, TopicPartition)> = inputs
            .map(|(topic, index)| (topic, TopicPartition::new(application.topic(topic).clone(), index)))
            .collect();
        let partitions: BTreeSet<TopicPartition> =
            inputs.iter().map(|it| it.1.clone()).collect_by_inserting();
        let extents = extent::extents(&self.cluster, &partitions).await?;
        let mut checkpoints = Vec::new();
        for (store, storage) in process.globals.iter().filter(|(store, _)| plan.stores.contains(store)) {
            checkpoints.push(self.checkpoint(*store, storage, &shapes, &extents)?);
        }
        let assigned = inputs.iter().map(|(topic, partition)| {
            let offset = checkpoints.iter().map(|it| offset_in(it, partition)).min().unwrap_or(0);
            let committed = Some(offset.max(extents[partition].start));
            Assigned {
                topic: *topic,
                partition: partition.partition,
                committed,
                metadata: Metadata::default(),
            }
        });
        let assigned = assigned.collect::<Vec<_>>();
        let id = TaskId { subtopology, partition: 0 };
        let task =
            Task::new(application.clone(), process.operators.clone(), id, &assigned, &process.globals)?;
        let current_at_ms = checkpoints.iter().map(|it| it.current_at_ms).min().unwrap_or(0);
        Ok(Fed::new(application, task, assigned, Beginning { extents, current_at_ms }))
    }

    /// Discards a table that its topic cannot complete, unless tasks read it already.
    fn checkpoint(
        &self,
        store: StoreId,
        storage: &Arc<dyn Storage>,
        shapes: &SortedMap<TopicId, Shape>,
        extents: &Extents,
    ) -> Outcome<Checkpoint> {
        let application = &self.process.application;
        let topic = application.store(store).log.topic();
        let mut restorer = Restorer::open(application.clone(), store, storage.clone(), shapes[&topic].id)?;
        let checkpoint = restorer.checkpoint();
        let retention_ms = self.process.delete_retention_ms(topic);
        let unused_ms = if self.is_loaded { 0 } else { now_ms().saturating_sub(checkpoint.current_at_ms) };
        let objection = extents.iter().find_map(|(partition, extent)| {
            let reason = extent.objection(offset_in(checkpoint, partition), unused_ms, retention_ms)?;
            Some(format!("in {partition} {reason}"))
        });
        match objection {
            Some(reason) if self.is_loaded => {
                let name = &application.store(store).name;
                let text =
                    format!("the next start must load the global table {name} again, because {reason}");
                return Err(Error::new(ErrorKind::State, text).into());
            }
            Some(reason) => restorer.clear(&reason)?,
            None => {}
        }
        if restorer.checkpoint().inputs.is_empty() {
            // This stores the id of the topic.
            restorer.apply(&[], 0, Some(now_ms()))?;
        }
        Ok(restorer.checkpoint().clone())
    }
}

fn offset_in(checkpoint: &Checkpoint, partition: &TopicPartition) -> i64 {
    let mut inputs = checkpoint.inputs.iter();
    inputs
        .find(|(topic, index, _)| **topic == *partition.topic && *index == partition.partition)
        .map_or(0, |it| it.2)
}
