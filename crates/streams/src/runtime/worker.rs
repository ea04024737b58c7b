//! One thread: follows its member's assignment, and recovers from faults (Kafka: `StreamThread`, `TaskManager`).
//!
//! | Event | Reaction |
//! |---|---|
//! | new assignment | commit, drop the other tasks, report the owned ones, restore the new ones |
//! | the group has removed the member | abort, drop all tasks, join again |
//! | a fault that can pass | abort, drop all tasks, pause, restore them |
//! | another fault, or one that repeats for `task.timeout.ms` | abort, stop all threads, leave |
//! | the instance closes | commit, leave |

use std::sync::Arc;
use std::time::{Duration, Instant};

use klamm_base::{SortedMap, SortedSet};
use klamm_client_core::Cluster;
use klamm_streams_task::task::TaskId;
use tokio::sync::watch;
use tokio::task::JoinSet;

use super::board::ThreadReport;
use super::idle::Advance;
use super::interruption::{Interruption, Outcome};
use super::process::Process;
use super::restoration::Restoration;
use super::running::{REMOVED, Running};
use super::stall::{self, Series};
use super::statistics::{Statistics, TaskPhase};
use super::survey::{Role, Surveyor};
use super::{offsets, pace};
use crate::error::{Error, ErrorKind, Result};
use crate::group::{Change, Endpoints, Member, TaskOffsets, Tasks};

/// Maximum time for the last commit, and that after a fault, which may keep it from ever ending.
const CLOSE_TIMEOUT: Duration = Duration::from_secs(30);
const FAILED_CLOSE_TIMEOUT: Duration = Duration::from_secs(5);
const REPORT_INTERVAL: Duration = Duration::from_millis(100);
/// Maximum time between two polls of the member.
const SLEEP_MAX: Duration = Duration::from_secs(1);
/// After this time without a fault, pauses are short again.
const CALM: Duration = Duration::from_secs(30);

struct Worker {
    process: Arc<Process>,
    thread: usize,
    cluster: Cluster,
    member: Member,
    /// `None` while it joins.
    assigned: Option<Tasks>,
    running: Running,
    restoration: Restoration,
    /// The producer has ended the transaction of its predecessor.
    is_initialized: bool,
    advance: watch::Receiver<Arc<Advance>>,
    task_offsets: watch::Receiver<TaskOffsets>,
    /// The last ones from its member. The board has the newest of all threads.
    endpoints: Arc<Endpoints>,
    purges: JoinSet<()>,
    purged_at: Instant,
    reported_at: Instant,
    /// Number of recent faults, and the time of the last one.
    failures: (u32, Instant),
    /// The refusals since a task last began to run.
    refusals: Series,
    rollbacks: u64,
    offset_resets: u64,
}

pub async fn run(process: Arc<Process>, thread: usize) {
    process.wait_for(|board| board.are_globals_loaded || board.is_closing).await;
    if process.is_closing() {
        return;
    }
    let mut worker = Worker::new(process.clone(), thread);
    let too_late = async {
        process.closing().await;
        let timeout = if process.has_failed() { FAILED_CLOSE_TIMEOUT } else { CLOSE_TIMEOUT };
        tokio::time::sleep(timeout).await;
        Err(unfinished(format!("no response within {} s", timeout.as_secs())))
    };
    let ended = tokio::select! {
        biased;
        ended = worker.work() => ended,
        ended = too_late => ended,
    };
    if let Err(error) = ended {
        process.fail(error);
    }
    worker.drop_tasks().await;
    worker.report();
    worker.member.leave().await;
}

fn unfinished(cause: String) -> Error {
    let text =
        format!("the last commit has failed, so the next start may process its records again: {cause}");
    Error::new(ErrorKind::Cluster, text)
}

impl Worker {
    fn new(process: Arc<Process>, thread: usize) -> Worker {
        let settings = &process.settings;
        let now = Instant::now();
        let main = &settings.clients.main;
        let cluster = main.cluster(&format!("StreamThread-{}-consumer", thread + 1));
        let surveyor = Surveyor {
            prepared: process.prepared.clone(),
            cluster: cluster.clone(),
            reset: main.options.offset_reset,
            isolation: main.options.isolation_level,
            first_offsets: process.first_offsets.clone(),
        };
        let process_id = process.state.process_id().to_string();
        let task_offsets = process.offsets.subscribe();
        let local = task_offsets.borrow().clone();
        let member = match &process.seat {
            Some(seat) => Member::alone(seat, &process.prepared, thread, settings.threads),
            None => Member::start(settings, &process.prepared, &process_id, thread, local),
        };
        Worker {
            endpoints: member.endpoints(),
            member,
            assigned: None,
            running: Running::new(process.clone(), thread, cluster.clone()),
            restoration: Restoration::new(process.clone(), surveyor, thread),
            is_initialized: false,
            advance: process.advance.subscribe(),
            task_offsets,
            purges: JoinSet::new(),
            purged_at: now,
            reported_at: now,
            failures: (0, now),
            refusals: Series::default(),
            rollbacks: 0,
            offset_resets: 0,
            process,
            thread,
            cluster,
        }
    }

    async fn work(&mut self) -> Result<()> {
        while !self.process.is_closing() {
            if let Err(fault) = self.step().await {
                let cause = self.count(fault)?;
                self.recover(&cause).await;
            }
        }
        if let Some(Change::Lost) = self.member.poll()? {
            return Ok(());
        }
        match self.running.commit(&self.member).await {
            Ok(()) => Ok(()),
            Err(fault) => Err(unfinished(fault.cause()?)),
        }
    }

    /// Returns the cause of a fault after which the thread continues.
    fn count(&mut self, fault: Interruption) -> Result<String> {
        let limit = self.process.settings.task_timeout;
        match &fault {
            Interruption::Refused(cause) if self.running.feed.tasks.is_empty() => {
                if self.refusals.is_endless(Instant::now(), limit) {
                    return Err(stall::endless(&format!("thread {}", self.thread + 1), limit, cause));
                }
            }
            Interruption::Retry(cause) | Interruption::Refused(cause) => {
                self.running.check_progress(cause)?
            }
            Interruption::Wait(_) | Interruption::Stop(_) => {}
        }
        fault.cause()
    }

    async fn step(&mut self) -> Outcome {
        // This comes first, so that a thread without a transaction coordinator still releases tasks and reports refusals.
        if let Some(change) = self.member.poll()? {
            return self.follow(change).await;
        }
        if !self.is_initialized {
            tokio::select! {
                initialized = self.running.output.initialize() => initialized?,
                () = self.process.closing() => return Ok(()),
            }
            self.is_initialized = true;
            self.restore_assigned();
            return Ok(());
        }
        let now = Instant::now();
        let is_restoring = self.restoration.step(now)?;
        let restored = self.restoration.take_restored();
        self.offset_resets += restored.iter().map(|task| task.found.resets).sum::<u64>();
        if !restored.is_empty() {
            self.refusals.end();
        }
        self.running.start(restored)?;
        let is_processing = self.running.step(&self.member).await?;
        if self.advance.has_changed().unwrap_or(false) {
            let advance = self.advance.borrow_and_update().clone();
            self.running.advance(&advance, &self.member).await?;
        }
        let is_reported = now >= self.reported_at + REPORT_INTERVAL;
        if is_reported {
            self.report();
            self.purge();
        }
        match is_restoring || is_processing {
            true => tokio::task::yield_now().await,
            false => self.sleep(if is_reported { SLEEP_MAX } else { REPORT_INTERVAL }).await,
        }
        Ok(())
    }

    async fn sleep(&mut self, longest: Duration) {
        let longest = longest.min(self.process.settings.clients.poll_interval_max / 2);
        let duration = self.running.until_due().map_or(longest, |due| due.min(longest));
        tokio::select! {
            () = self.running.feed.responded() => {}
            () = self.restoration.changed() => {}
            () = self.member.changed() => {}
            Ok(()) = self.advance.changed() => self.advance.mark_changed(),
            () = self.process.closing() => {}
            () = tokio::time::sleep(duration) => {}
        }
    }

    async fn follow(&mut self, change: Change) -> Outcome {
        match change {
            Change::Assigned(tasks) => {
                let names =
                    |tasks: &SortedSet<TaskId>| tasks.iter().map(ToString::to_string).collect::<Vec<_>>();
                let active = names(&tasks.active).join(" ");
                let standby = names(&tasks.standby).join(" ");
                tracing::info!(
                    "Thread {} has the active tasks [{active}] and the standby tasks [{standby}]",
                    self.thread + 1
                );
                // If the commit fails, the recovery continues with this assignment.
                let tasks = self.assigned.insert(tasks);
                self.running.keep(&tasks.active, &self.member).await?;
                self.restore_assigned();
            }
            Change::Lost => {
                self.running.check_progress(REMOVED)?;
                self.assigned = None;
                self.rollbacks += 1;
                self.drop_tasks().await;
                self.member.rejoin();
            }
        }
        self.report();
        Ok(())
    }

    /// The running tasks must be among the assigned ones.
    fn restore_assigned(&mut self) {
        let Some(tasks) = &self.assigned else { return };
        let active =
            tasks.active.iter().filter(|task| !self.running.has(**task)).map(|task| (*task, Role::Active));
        self.restoration
            .assign(&tasks.standby.iter().map(|task| (*task, Role::Standby)).chain(active).collect());
        self.member.own(tasks.clone());
    }

    async fn drop_tasks(&mut self) {
        self.restoration.assign(&SortedMap::new());
        self.running.roll_back().await;
        self.is_initialized = false;
    }

    async fn recover(&mut self, cause: &str) {
        tracing::warn!("Thread {} returns to its last commit: {cause}", self.thread + 1);
        let (count, last) = self.failures;
        let count = if last.elapsed() < CALM { count } else { 0 };
        self.failures = (count + 1, Instant::now());
        self.rollbacks = self.rollbacks + 1;
        self.drop_tasks().await;
        // Revoked tasks must not wait for the next producer.
        self.assigned.iter().for_each(|tasks| self.member.own(tasks.clone()));
        self.report();
        // The time is over, or the caller sees that the instance closes.
        let _ = tokio::time::timeout(pace::backoff(count), self.process.closing()).await;
    }

    fn purge(&mut self) {
        while self.purges.try_join_next().is_some() {}
        if self.purges.is_empty() && self.purged_at.elapsed() >= self.process.settings.purge_interval {
            self.purged_at = Instant::now();
            let before = self.running.purgeable();
            if !before.is_empty() {
                self.purges.spawn(offsets::purge(self.cluster.clone(), before));
            }
        }
    }

    fn report(&mut self) {
        self.reported_at = Instant::now();
        if self.task_offsets.has_changed().unwrap_or(false) {
            self.member.set_offsets(self.task_offsets.borrow_and_update().clone());
        }
        let (records, mut tasks) = self.running.feed.statistics(TaskPhase::Running);
        tasks.extend(self.restoration.statistics());
        let restored = self.restoration.restored;
        let commits = self.running.commits;
        let rollbacks = self.rollbacks;
        let offset_resets = self.offset_resets;
        let statistics = Statistics { records, restored, commits, rollbacks, offset_resets, tasks };
        let assigned =
            self.assigned.as_ref().filter(|it| !it.active.is_empty() || !self.member.is_starting());
        let report = ThreadReport { active: assigned.map(|tasks| tasks.active.clone()), statistics };
        let endpoints = self.member.endpoints();
        self.process.board.send_modify(|board| {
            board.workers[self.thread] = report;
            if !Arc::ptr_eq(&std::mem::replace(&mut self.endpoints, endpoints.clone()), &endpoints) {
                board.endpoints = endpoints;
            }
        });
    }
}
