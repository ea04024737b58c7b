//! The tasks of a thread that do not run: standby tasks, and active ones until their stores are complete
//! (Kafka: `DefaultStateUpdater`).
//!
//! | Step | Event | Next |
//! |---|---|---|
//! | unleased | no other thread holds the task | due |
//! | due | its time has come | asked |
//! | asked | the survey ends | reading; due after a pause if it has failed |
//! | reading, active | all positions are at the ends | it leaves to run |
//! | reading, standby | after [`STANDBY_REFRESH`] | due, while it continues to read |
//! | reading | a broker refuses a fetch | due after a pause, without its changelogs |

use std::sync::Arc;
use std::time::{Duration, Instant};

use klamm_base::{SortedMap, TopicPartition};
use klamm_client_core::consumer::{ReadFault, StartAt};
use klamm_client_core::{Consumer, ConsumerOptions};
use klamm_streams_task::task::TaskId;

use super::changelog::Changelog;
use super::feed::route;
use super::interruption::{Interruption, Outcome};
use super::leases::{Lease, Storages};
use super::process::{Process, sleep_until};
use super::stall::{self, Series};
use super::statistics::{TaskPhase, TaskStatistics};
use super::survey::{Found, Role, Surveyor, Surveys};
use super::upkeep;

/// Interval at which standby tasks learn the committed offsets and times.
const STANDBY_REFRESH: Duration = Duration::from_secs(5);
const LEASE_PAUSE: Duration = Duration::from_millis(50);
const FAILURE_PAUSE: Duration = Duration::from_millis(500);

struct Pending {
    role: Role,
    lease: Option<Lease>,
    /// When it needs its lease or a survey.
    due: Option<Instant>,
    /// The number of its survey. An earlier one can have offsets that another owner has passed.
    asked: Option<u64>,
    refusals: Series,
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

struct Lane {
    consumer: Consumer,
    /// The task and the index of each changelog that is read.
    routes: SortedMap<TopicPartition, (TaskId, usize)>,
}

pub struct Restoration {
    process: Arc<Process>,
    surveys: Surveys,
    /// For changelogs, and for inputs: those are read with the isolation level of the tasks.
    lanes: [Lane; 2],
    tasks: SortedMap<TaskId, Pending>,
    /// Number of records that were applied for all tasks so far.
    pub restored: u64,
}

impl Lane {
    async fn responded(&mut self) {
        match self.routes.is_empty() {
            true => std::future::pending().await,
            false => self.consumer.responded().await,
        }
    }
}

impl Restoration {
    pub fn new(process: Arc<Process>, surveyor: Surveyor, thread: usize) -> Restoration {
        let client = &process.settings.clients.restore;
        let lanes = [client.options.isolation_level, surveyor.isolation].map(|isolation_level| {
            let cluster = client.cluster(&format!("StreamThread-{}-restore-consumer", thread + 1));
            let options = ConsumerOptions { isolation_level, ..client.options.clone() };
            Lane { consumer: Consumer::new(cluster, options), routes: SortedMap::new() }
        });
        Restoration { process, surveys: Surveys::new(surveyor), lanes, tasks: SortedMap::new(), restored: 0 }
    }

    /// Sets the tasks. One with another role begins again, at the checkpoints of its storages.
    pub fn assign(&mut self, wanted: &SortedMap<TaskId, Role>) {
        self.tasks.retain(|id, pending| wanted.get(id) == Some(&pending.role));
        if self.tasks.is_empty() {
            self.surveys.cancel();
        }
        for (&id, &role) in wanted {
            self.tasks.entry(id).or_insert_with(|| Pending {
                role,
                lease: None,
                due: Some(Instant::now()),
                asked: None,
                refusals: Series::default(),
                found: None,
                changelogs: Vec::new(),
                restored: 0,
            });
        }
        self.assign_consumer();
    }

    /// Must follow each removal of a changelog, or its successor would inherit the consumer's position.
    fn assign_consumer(&mut self) {
        for (lane, is_source) in self.lanes.iter_mut().zip([false, true]) {
            let mut routes = SortedMap::new();
            let mut starts = Vec::new();
            for (id, pending) in &self.tasks {
                let logs = pending.changelogs.iter().enumerate();
                for (index, log) in
                    logs.filter(|(_, it)| it.is_source == is_source && it.is_read(pending.role))
                {
                    routes.insert(log.partition.clone(), (*id, index));
                    starts.push((log.partition.clone(), StartAt::Offset(log.position())));
                }
            }
            if routes != lane.routes {
                lane.routes = routes;
                lane.consumer.assign(starts);
            }
        }
    }

    /// Does the work that is due. Returns whether more is waiting.
    pub fn step(&mut self, now: Instant) -> Outcome<bool> {
        let answers = self.surveys.take_answers();
        let has_answers = !answers.is_empty();
        for (number, id, answer) in answers {
            if self.tasks.get(&id).is_some_and(|pending| pending.asked == Some(number)) {
                match answer {
                    Ok(found) => self.open(id, found, now)?,
                    Err(fault) => self.failed(id, fault, now)?,
                }
            }
        }
        if self.tasks.is_empty() {
            return Ok(false);
        }
        if has_answers {
            self.assign_consumer();
        }
        self.ask(Role::Active, now);
        self.ask(Role::Standby, now);
        self.read(now)
    }

    fn ask(&mut self, role: Role, now: Instant) {
        let is_due = |pending: &Pending| pending.role == role && pending.due.is_some_and(|due| due <= now);
        let Some(is_refresh) = self.tasks.values().filter(|it| is_due(it)).map(|it| it.found.is_some()).max()
        else {
            return;
        };
        let mut asked = Vec::new();
        for (id, pending) in &mut self.tasks {
            // Standby tasks that were answered at different times share their next survey again.
            let joins =
                is_refresh && pending.role == role && pending.found.is_some() && pending.due.is_some();
            if is_due(pending) || joins {
                pending.lease =
                    pending.lease.take().or_else(|| self.process.leases.take(*id, Duration::ZERO));
                pending.due = pending.lease.is_none().then(|| now + LEASE_PAUSE);
                asked.extend(pending.lease.is_some().then_some((*id, pending)));
            }
        }
        if !asked.is_empty() {
            let number = self.surveys.ask(asked.iter().map(|(id, _)| *id).collect(), role);
            asked.into_iter().for_each(|(_, pending)| pending.asked = Some(number));
        }
    }

    /// The task begins again after a pause, while the other tasks of the thread continue.
    fn failed(&mut self, id: TaskId, fault: Interruption, now: Instant) -> Outcome {
        let limit = self.process.settings.task_timeout;
        if let Interruption::Refused(cause) = &fault
            && self.tasks.get_mut(&id).is_some_and(|pending| pending.refusals.is_endless(now, limit))
        {
            return Err(stall::endless(&format!("the restore of task {id}"), limit, cause).into());
        }
        let cause = fault.cause()?;
        tracing::warn!("Task {id} begins to restore again: {cause}");
        self.begin_again(id, now + FAILURE_PAUSE);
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
                let storage = process.storage(store, id.partition)?;
                let retention_ms = process.delete_retention_ms(topic_of(store));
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
        if pending.changelogs.iter().all(|it| it.lag() == 0) {
            pending.refusals.end();
        }
        pending.asked = None;
        pending.found = Some(found);
        Ok(())
    }

    fn begin_again(&mut self, id: TaskId, at: Instant) {
        if let Some(pending) = self.tasks.get_mut(&id) {
            pending.due = Some(at);
            pending.asked = None;
            pending.found = None;
            pending.changelogs.clear();
        }
        self.assign_consumer();
    }

    fn read(&mut self, now: Instant) -> Outcome<bool> {
        let mut has_records = false;
        for lane in 0..self.lanes.len() {
            has_records |= match self.receive(lane) {
                Ok(has_records) => has_records,
                Err(read) => {
                    let route = read.partition.as_ref().and_then(|it| self.lanes[lane].routes.get(it));
                    let &(id, _) = route.ok_or_else(|| Interruption::of_read(&read))?;
                    self.failed(id, Interruption::of_read(&read), now)?;
                    true
                }
            };
        }
        let mut has_ended = false;
        for pending in self.tasks.values_mut() {
            for changelog in &mut pending.changelogs {
                let progress =
                    self.lanes[usize::from(changelog.is_source)].consumer.progress(&changelog.partition);
                let position = progress.and_then(|(position, _)| position);
                let count = changelog.apply(position)?;
                pending.restored = pending.restored + count;
                self.restored = self.restored + count;
                has_ended |= position.is_some() && !changelog.is_read(pending.role);
                if count > 0 {
                    pending.refusals.end();
                }
            }
        }
        if has_ended {
            self.assign_consumer();
        }
        Ok(has_records)
    }

    fn receive(&mut self, lane: usize) -> Result<bool, ReadFault> {
        let Lane { consumer, routes } = &mut self.lanes[lane];
        let tasks = &mut self.tasks;
        if routes.is_empty() {
            return Ok(false);
        }
        let has_records = consumer.exchange()?;
        route(consumer, routes, |(id, index), record| {
            if let Some(pending) = tasks.get_mut(&id) {
                pending.changelogs[index].records.push(record);
            }
        });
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
        let due = self.tasks.values().filter_map(|pending| pending.due).min();
        let [changelogs, inputs] = &mut self.lanes;
        tokio::select! {
            () = self.surveys.changed() => {}
            () = changelogs.responded() => {}
            () = inputs.responded() => {}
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
