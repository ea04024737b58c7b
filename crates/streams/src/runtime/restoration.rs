//! The tasks of a thread that do not run: standby tasks, and active ones until their stores are complete
//! (Kafka: `DefaultStateUpdater`).
//!
//! | Step | Event | Next |
//! |---|---|---|
//! | unleased | no other thread holds the task | due |
//! | due | no survey of its role runs | asked |
//! | asked | the survey ends | reading; due after a pause if it has failed |
//! | reading, active | all positions are at the ends | it leaves to run |
//! | reading, standby | after [`STANDBY_REFRESH`] | due, while it continues to read |
//! | reading | its offset is out of range | due, without its changelogs |

use std::sync::Arc;
use std::time::{Duration, Instant};

use klamm_base::{ErrorCode, SortedMap, TopicPartition};
use klamm_client_core::Consumer;
use klamm_client_core::consumer::StartAt;
use klamm_streams_task::task::TaskId;
use tokio::task::JoinSet;

use super::changelog::Changelog;
use super::feed::route;
use super::interruption::{Interruption, Outcome};
use super::leases::{Lease, Storages};
use super::process::{Process, sleep_until};
use super::statistics::{TaskPhase, TaskStatistics};
use super::survey::{Found, Role, Surveyor};
use super::upkeep;

/// Interval at which standby tasks learn the committed offsets and times.
const STANDBY_REFRESH: Duration = Duration::from_secs(5);
const LEASE_PAUSE: Duration = Duration::from_millis(50);
const FAILURE_PAUSE: Duration = Duration::from_millis(500);

type Answer = (Role, Outcome<Vec<(TaskId, Found)>>);

struct Pending {
    role: Role,
    lease: Option<Lease>,
    /// When it needs its lease or a survey.
    due: Option<Instant>,
    /// The running survey began after the task was added. An earlier one can have offsets that another owner has passed.
    is_asked: bool,
    found: Option<Found>,
    changelogs: Vec<Changelog>,
    restored: u64,
}

/// An active task whose stores are complete.
pub struct Restored {
    pub id: TaskId,
    pub lease: Lease,
    pub found: Found,
    pub storages: Storages,
}

pub struct Restoration {
    process: Arc<Process>,
    surveyor: Surveyor,
    consumer: Consumer,
    tasks: SortedMap<TaskId, Pending>,
    /// The task and the index of each changelog that is read.
    routes: SortedMap<TopicPartition, (TaskId, usize)>,
    surveys: JoinSet<Answer>,
    surveying: Vec<Role>,
    answers: Vec<Answer>,
    /// Number of records that were applied for all tasks so far.
    pub restored: u64,
}

impl Restoration {
    pub fn new(process: Arc<Process>, surveyor: Surveyor, consumer: Consumer) -> Restoration {
        Restoration {
            process,
            surveyor,
            consumer,
            tasks: SortedMap::new(),
            routes: SortedMap::new(),
            surveys: JoinSet::new(),
            surveying: Vec::new(),
            answers: Vec::new(),
            restored: 0,
        }
    }

    /// Sets the tasks. One with another role begins again, at the checkpoints of its storages.
    pub fn assign(&mut self, wanted: &SortedMap<TaskId, Role>) {
        self.tasks.retain(|id, pending| wanted.get(id) == Some(&pending.role));
        for (&id, &role) in wanted {
            self.tasks.entry(id).or_insert_with(|| Pending {
                role,
                lease: None,
                due: Some(Instant::now()),
                is_asked: false,
                found: None,
                changelogs: Vec::new(),
                restored: 0,
            });
        }
        self.assign_consumer();
    }

    /// Must follow each removal of a changelog, or its successor would inherit the consumer's position.
    fn assign_consumer(&mut self) {
        let (mut routes, mut starts) = (SortedMap::new(), Vec::new());
        for (id, pending) in &self.tasks {
            for (index, log) in
                pending.changelogs.iter().enumerate().filter(|(_, it)| it.is_read(pending.role))
            {
                routes.insert(log.partition.clone(), (*id, index));
                starts.push((log.partition.clone(), StartAt::Offset(log.position())));
            }
        }
        if routes != self.routes {
            self.routes = routes;
            self.consumer.assign(starts);
        }
    }

    /// Does the work that is due. Returns whether more is waiting.
    pub fn step(&mut self, now: Instant) -> Outcome<bool> {
        while let Some(ended) = self.surveys.try_join_next() {
            self.answers.push(ended.unwrap_or_else(|error| std::panic::resume_unwind(error.into_panic())));
        }
        while let Some((role, answer)) = self.answers.pop() {
            self.answered(role, answer, now)?;
        }
        if self.tasks.is_empty() {
            return Ok(false);
        }
        self.ask(Role::Active, now);
        self.ask(Role::Standby, now);
        self.read(now)
    }

    fn ask(&mut self, role: Role, now: Instant) {
        if self.surveying.contains(&role) {
            return;
        }
        let mut asked = Vec::new();
        for (id, pending) in &mut self.tasks {
            if pending.role == role && pending.due.is_some_and(|due| due <= now) {
                pending.lease =
                    pending.lease.take().or_else(|| self.process.leases.take(*id, Duration::ZERO));
                pending.is_asked = pending.lease.is_some();
                pending.due = (!pending.is_asked).then(|| now + LEASE_PAUSE);
                asked.extend(pending.is_asked.then_some(*id));
            }
        }
        if !asked.is_empty() {
            let survey = self.surveyor.clone().survey(asked, role);
            self.surveying.push(role);
            self.surveys.spawn(async move { (role, survey.await) });
        }
    }

    fn answered(&mut self, role: Role, answer: Outcome<Vec<(TaskId, Found)>>, now: Instant) -> Outcome {
        self.surveying.retain(|other| *other != role);
        let found = match answer {
            Ok(found) => found,
            Err(Interruption::Retry(cause) | Interruption::Fenced(cause)) => {
                tracing::warn!("Tasks wait for their offsets: {cause}");
                Vec::new()
            }
            Err(stop) => return Err(stop),
        };
        for (id, found) in found {
            if self.tasks.get(&id).is_some_and(|pending| pending.role == role && pending.is_asked) {
                self.open(id, found, now)?;
            }
        }
        for pending in self.tasks.values_mut().filter(|pending| pending.role == role && pending.is_asked) {
            (pending.is_asked, pending.due) = (false, Some(now + FAILURE_PAUSE));
        }
        self.assign_consumer();
        Ok(())
    }

    fn open(&mut self, id: TaskId, found: Found, now: Instant) -> Outcome {
        let (process, Some(pending)) = (&self.process, self.tasks.get_mut(&id)) else { return Ok(()) };
        found.topics.iter().try_for_each(|(topic, shape)| process.check_topic(*topic, *shape))?;
        let topic_of = |store| process.application.store(store).log.topic();
        if !pending.changelogs.iter().all(|it| it.may_continue(&found)) {
            self.begin_again(id, now);
            return Ok(());
        }
        pending.changelogs.iter_mut().for_each(|changelog| changelog.aim(&found));
        if pending.found.is_none() {
            upkeep::make_room(process, id).map_err(|cause| upkeep::state_failure(&cause))?;
            for &(store, _) in &found.logs {
                let (storage, retention_ms) =
                    (process.storage(store, id.partition)?, process.delete_retention_ms(topic_of(store)));
                let place = (store, id.partition);
                pending.changelogs.push(Changelog::open(
                    &process.application,
                    place,
                    storage,
                    retention_ms,
                    &found,
                )?);
            }
        }
        if pending.role == Role::Standby {
            pending.due = Some(now + STANDBY_REFRESH);
        }
        (pending.is_asked, pending.found) = (false, Some(found));
        Ok(())
    }

    fn begin_again(&mut self, id: TaskId, at: Instant) {
        if let Some(pending) = self.tasks.get_mut(&id) {
            (pending.due, pending.is_asked, pending.found) = (Some(at), false, None);
            pending.changelogs.clear();
        }
        self.assign_consumer();
    }

    fn read(&mut self, now: Instant) -> Outcome<bool> {
        let has_records = match if self.routes.is_empty() { Ok(false) } else { self.consumer.exchange() } {
            Ok(has_records) => has_records,
            Err(read) => {
                let route = read.partition.as_ref().and_then(|partition| self.routes.get(partition));
                let (Some(ErrorCode::OffsetOutOfRange), Some(&(id, _))) = (read.fault.error_code(), route)
                else {
                    return Err(Interruption::of_read(&read));
                };
                tracing::warn!("Task {id} begins to restore again: {}", read.fault);
                self.begin_again(id, now + FAILURE_PAUSE);
                return Ok(true);
            }
        };
        let tasks = &mut self.tasks;
        route(&mut self.consumer, &self.routes, |(id, index), record| {
            if let Some(pending) = tasks.get_mut(&id) {
                pending.changelogs[index].records.push(record);
            }
        });
        let mut has_ended = false;
        for pending in tasks.values_mut() {
            for changelog in &mut pending.changelogs {
                let position =
                    self.consumer.progress(&changelog.partition).and_then(|(position, _)| position);
                let count = changelog.apply(position)?;
                (pending.restored, self.restored) = (pending.restored + count, self.restored + count);
                has_ended |= position.is_some() && !changelog.is_read(pending.role);
            }
        }
        if has_ended {
            self.assign_consumer();
        }
        Ok(has_records)
    }

    /// Removes the active tasks whose stores are complete. Call it after [`Restoration::step`].
    pub fn take_restored(&mut self) -> Vec<Restored> {
        let is_complete = |pending: &Pending| {
            pending.role == Role::Active
                && pending.found.is_some()
                && pending.changelogs.iter().all(|it| it.lag() == 0)
        };
        let complete = self.tasks.extract_if(.., |_, pending| is_complete(pending));
        let restored = complete.filter_map(|(id, pending)| {
            tracing::info!("Task {id} runs, after restoring {} records", pending.restored);
            let storages = pending.changelogs.into_iter().map(|it| (it.store, it.storage)).collect();
            Some(Restored { id, lease: pending.lease?, found: pending.found?, storages })
        });
        restored.collect()
    }

    /// Waits until [`Restoration::step`] has work.
    pub async fn changed(&mut self) {
        let waiting = self.tasks.values().filter(|pending| !self.surveying.contains(&pending.role));
        let due = waiting.filter_map(|pending| pending.due).min();
        tokio::select! {
            Some(ended) = self.surveys.join_next() => {
                self.answers.push(ended.unwrap_or_else(|error| std::panic::resume_unwind(error.into_panic())));
            }
            () = self.consumer.responded(), if !self.routes.is_empty() => {}
            () = sleep_until(due) => {}
        }
    }

    pub fn statistics(&self) -> impl Iterator<Item = TaskStatistics> {
        self.tasks.iter().map(|(id, pending)| {
            let phase = if pending.role == Role::Active { TaskPhase::Restoring } else { TaskPhase::Standby };
            let lag = pending.found.as_ref().map(|_| pending.changelogs.iter().map(Changelog::lag).sum());
            TaskStatistics { lag, restored: pending.restored, ..TaskStatistics::new(*id, phase) }
        })
    }
}
