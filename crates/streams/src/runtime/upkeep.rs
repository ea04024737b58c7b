//! The periodic work of a process: it reports and cleans local state, watches its topics, and notices idle inputs.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::{Duration, Instant};

use klamm_base::{CollectByInserting, ErrorCode, SortedMap, TopicPartition};
use klamm_client_core::Cluster;
use klamm_client_core::consumer::{IsolationLevel, OffsetSpec};
use klamm_client_core::group::commits;
use klamm_client_core::runtime::{RepeatedFaultLog, now_ms};
use klamm_streams_task::metadata::Metadata;
use klamm_streams_task::plan::TopicId;
use klamm_streams_task::task::TaskId;

use super::extent::{self, Shape};
use super::idle::{Idleness, Observed};
use super::interruption::{Interruption, Outcome};
use super::process::Process;
use super::statistics::{Phase, TaskPhase};
use crate::error::{Error, ErrorKind, Result};
use crate::group::TaskOffsets;

const INTERVAL: Duration = Duration::from_secs(5);
/// Number of checks in a row at which a topic must be missing. A broker that has just started may not know it.
const MISSING_CHECKS: u32 = 3;

pub fn state_failure(cause: &std::io::Error) -> Error {
    Error::new(ErrorKind::State, format!("cannot use the local state: {cause}"))
}

/// Sums the positions of each task's stores, so that the group can prefer this process for it.
pub fn report_state(process: &Process) -> Result<()> {
    let mut positions: SortedMap<TaskId, i64> = SortedMap::new();
    for (name, partition, checkpoint) in process.state.local().map_err(|cause| state_failure(&cause))? {
        if let Some(task) = task_of(process, &name, partition) {
            *positions.entry(task).or_default() += checkpoint.position;
        }
    }
    let tasks = process.board.borrow().statistics().tasks;
    let ends = tasks.iter().filter_map(|it| {
        let task = TaskId { subtopology: it.subtopology, partition: it.partition };
        let lag = if it.phase == TaskPhase::Running { 0 } else { it.lag? };
        Some((task, positions.get(&task)?.saturating_add_unsigned(lag)))
    });
    let ends = ends.collect();
    process.offsets.send_replace(TaskOffsets { positions: positions.into_iter().collect(), ends });
    Ok(())
}

fn task_of(process: &Process, store: &str, partition: i32) -> Option<TaskId> {
    let subtopology = process.subtopology_of(process.application.plan.store_named(store)?)?;
    (partition < process.prepared.task_counts[subtopology]).then_some(TaskId { subtopology, partition })
}

/// Returns only with a fault.
pub async fn tend_state(process: &Process) -> Result<()> {
    let started = Instant::now();
    let delay = process.settings.state.cleanup_delay;
    loop {
        tokio::time::sleep(INTERVAL.min(delay.max(Duration::from_secs(1)))).await;
        // Before that, the tasks of this process are not known.
        if started.elapsed() >= delay && process.board.borrow().phase() == Phase::Running {
            clean(process, delay).map_err(|cause| state_failure(&cause))?;
        }
        report_state(process)?;
    }
}

/// Removes the stores of tasks that have moved away, and those that the topology no longer has.
fn clean(process: &Process, delay: Duration) -> std::io::Result<()> {
    let mut leases = SortedMap::new();
    for (name, partition, _) in process.state.local()? {
        let store = process.application.plan.store_named(&name);
        let is_unused = match task_of(process, &name, partition) {
            Some(task) => leases.entry(task).or_insert_with(|| process.leases.take(task, delay)).is_some(),
            None => partition != 0 || !process.globals.iter().any(|(global, _)| Some(*global) == store),
        };
        if is_unused {
            tracing::info!(
                "Removing partition {partition} of store {name}, which this instance no longer has"
            );
            process.state.remove(&name, partition)?;
        }
    }
    Ok(())
}

/// Before a task loads stores into memory, removes those of tasks that no thread holds. Together they could exceed
/// `state.memory.bytes`.
pub fn make_room(process: &Process, task: TaskId) -> std::io::Result<()> {
    let application = &process.application;
    if !application.plan.subtopologies[task.subtopology].stores.iter().any(|it| application.is_in_memory(*it))
    {
        return Ok(());
    }
    let in_memory = process.state.local()?.into_iter().filter_map(|(name, partition, _)| {
        application.plan.store_named(&name).filter(|store| application.is_in_memory(*store))?;
        Some((task_of(process, &name, partition)?, name))
    });
    let in_memory: Vec<(TaskId, String)> = in_memory.collect();
    // After a rollback the task has its stores, and other tasks may be about to take theirs again.
    if in_memory.iter().any(|(other, _)| *other == task) {
        return Ok(());
    }
    for (other, name) in in_memory {
        if let Some(_lease) = process.leases.take(other, Duration::ZERO) {
            process.state.remove(&name, other.partition)?;
        }
    }
    Ok(())
}

/// Returns when a topic was deleted, or an input or a changelog has changed.
pub async fn watch_topics(process: &Process, cluster: &Cluster) -> Result<()> {
    let application = &process.application;
    let plan = &process.application.plan;
    let sources = plan.subtopologies.iter().flat_map(|it| &it.sources).map(|(_, topic)| *topic);
    let read: Vec<TopicId> = sources.chain(plan.stores.iter().map(|store| store.log.topic())).collect();
    let mut absences: SortedMap<TopicId, u32> = (0..plan.topics.len()).map(|it| (TopicId(it), 0)).collect();
    let names: BTreeSet<String> =
        absences.keys().map(|it| application.topic(*it).to_string()).collect_by_inserting();
    loop {
        tokio::time::sleep(INTERVAL).await;
        names.iter().for_each(|name| cluster.forget_topic(name));
        // The threads report a cluster that cannot be reached.
        let Ok(found) = cluster.topics(&names, false).await else { continue };
        for (&topic, absences) in &mut absences {
            let name = application.topic(topic);
            match found.get(&**name) {
                Some(Ok(found)) => {
                    *absences = 0;
                    if read.contains(&topic) {
                        process.check_topic(topic, Shape::of(found))?;
                    }
                }
                Some(Err(fault)) if fault.error_code() == Some(ErrorCode::UnknownTopicOrPartition) => {
                    *absences += u32::from(process.has_seen(topic));
                }
                _ => {}
            }
            if *absences >= MISSING_CHECKS {
                return Err(Error::new(
                    ErrorKind::Cluster,
                    format!("topic {name} was deleted while the application ran"),
                ));
            }
        }
    }
}

/// Tells the threads how far idle tasks may advance. Returns only with a fault.
pub async fn watch_inputs(process: &Process, cluster: &Cluster, after: Duration) -> Result<()> {
    let millis = |duration: Duration| i64::try_from(duration.as_millis()).unwrap_or(i64::MAX);
    let mut idleness = Idleness::new(&process.application.plan, millis(after));
    let started = Instant::now();
    let mut log = RepeatedFaultLog::default();
    loop {
        tokio::time::sleep((after / 4).clamp(Duration::from_millis(100), Duration::from_secs(1))).await;
        match observe(process, cluster).await {
            Ok(inputs) => {
                log.end();
                if let Some(advance) = idleness.observe(inputs, millis(started.elapsed()), now_ms()) {
                    process.advance.send_replace(Arc::new(advance));
                }
            }
            Err(fault) => log.report(format!("Idle windows stay open: {}", fault.cause()?), false),
        }
    }
}

async fn observe(process: &Process, cluster: &Cluster) -> Outcome<Vec<Observed>> {
    let application = &process.application;
    let sources = application.plan.subtopologies.iter().filter(|it| !it.is_global).flat_map(|it| &it.sources);
    let inputs = sources.flat_map(|&(_, topic)| {
        let partitions = 0..process.prepared.partitions[topic.0];
        partitions.map(move |index| (topic, TopicPartition::new(application.topic(topic).clone(), index)))
    });
    let inputs: Vec<(TopicId, TopicPartition)> = inputs.collect();
    let partitions: BTreeSet<TopicPartition> = inputs.iter().map(|it| it.1.clone()).collect_by_inserting();
    let committed = cluster.retry(|| commits::fetch(cluster, &application.id, Some(&partitions), true)).await;
    let committed =
        committed.map_err(|fault| Interruption::of_request("cannot read the committed offsets", &fault))?;
    let ends =
        extent::offsets(cluster, &partitions, OffsetSpec::Latest, IsolationLevel::ReadUncommitted).await?;
    let observed = inputs.iter().map(|(topic, partition)| {
        let committed = committed.get(partition);
        let time = committed.and_then(|it| Metadata::decode(&it.metadata)).unwrap_or_default().partition_time;
        let committed = committed.map(|it| it.offset);
        Observed { topic: *topic, partition: partition.partition, committed, time, end: ends[partition] }
    });
    Ok(observed.collect())
}
