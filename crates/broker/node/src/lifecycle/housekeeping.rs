//! Periodic tasks that need the disk: retention, checkpoints, flushes, removal, expiry, compaction (Kafka: `LogManager`,
//! `ReplicaManager`, `LogCleaner`).

use std::sync::atomic::{AtomicBool, Ordering};

use klamm_base::Mono;
use klamm_base::owned::Mutex;
use klamm_log::Checkpoint;
use klamm_settings::Settings;

use super::scrubber::TURN_PAUSE_MS;

/// Maximum time from the start to the first pass of the scrubber, which lets replicas catch up first.
const FIRST_SCRUB_MS: i64 = 3_600_000;

/// Time without metadata records after which the data of a starting node may be from a backup.
const LONG_STOP_MS: i64 = 24 * HOUR_MS;
pub const HOUR_MS: i64 = 3_600_000;

/// A periodic task that needs the disk.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Job {
    Checkpoint(Checkpoint),
    /// Syncs the segments that depend on a write-ahead log.
    CheckpointWal,
    ExpireProducers,
    /// Deletes old segments of logs without compaction.
    Retain,
    /// Looks for followers that have fallen behind.
    CheckIsrs,
    /// Syncs logs whose last sync is older than `flush.ms`.
    Flush,
    /// Deletes expired offsets of groups.
    ExpireOffsets,
    /// Deletes old segments of compacted logs, then chooses the dirtiest ones of each directory for compaction.
    Clean,
    /// Checks some batches of each directory.
    Scrub,
    /// Removes deleted segments and the directories of deleted partitions.
    RemoveDeleted,
}

/// The threads that run jobs. Jobs that read many logs, and those that write to the directories of partitions, do not delay
/// the others.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Worker {
    Background,
    Storage,
    Cleaner,
}

impl Job {
    fn worker(self) -> Worker {
        match self {
            Job::Clean | Job::Scrub => Worker::Cleaner,
            Job::Checkpoint(_) | Job::CheckpointWal | Job::Retain | Job::RemoveDeleted => Worker::Storage,
            Job::ExpireProducers | Job::CheckIsrs | Job::Flush | Job::ExpireOffsets => Worker::Background,
        }
    }
}

/// The schedule behind its lock. Whether a job is due is asked after every request, so that needs no lock.
pub struct SharedHousekeeping {
    schedule: Mutex<Housekeeping>,
    /// Indexed by [`Worker`].
    has_job: [AtomicBool; 3],
}

impl SharedHousekeeping {
    pub fn new(settings: &Settings, now: Mono) -> SharedHousekeeping {
        SharedHousekeeping {
            schedule: Mutex::new(Housekeeping::new(settings, now)),
            has_job: Default::default(),
        }
    }

    #[inline]
    pub fn has_job(&self, worker: Worker) -> bool {
        self.has_job[worker as usize].load(Ordering::Acquire)
    }

    pub fn next_due(&self, deletion_queue: Mono) -> Mono {
        self.schedule.lock().next_due(deletion_queue)
    }

    pub fn change<T>(&self, change: impl FnOnce(&mut Housekeeping) -> T) -> T {
        let mut schedule = self.schedule.lock();
        let changed = change(&mut schedule);
        for worker in [Worker::Background, Worker::Storage, Worker::Cleaner] {
            self.has_job[worker as usize].store(schedule.has_job(worker), Ordering::Release);
        }
        changed
    }
}

/// The schedule of all jobs.
#[derive(Debug)]
pub struct Housekeeping {
    chores: Vec<Chore>,
    /// Deleted files are due for removal.
    disposal_is_due: bool,
    /// When retention would have begun if it had not been postponed.
    usual_retention_start: Option<Mono>,
}

#[derive(Debug)]
struct Chore {
    job: Job,
    interval_ms: i64,
    next: Mono,
    /// Due, and not taken yet.
    is_due: bool,
}

impl Housekeeping {
    pub fn new(settings: &Settings, now: Mono) -> Housekeeping {
        let offsets_ms = settings.groups.offsets_retention_check_interval_ms;
        let isrs_ms = settings.replication.lag_time_max_ms / 2;
        let settings = &settings.log;
        let after = settings.initial_task_delay_ms;
        let watermarks_ms = settings.high_watermark_checkpoint_interval_ms;
        let expiry_ms = settings.producer_id_expiration_check_interval_ms.into();
        let chores = [
            (Job::Retain, after, settings.retention_check_interval_ms),
            (Job::Flush, after, settings.flush_scheduler_interval_ms),
            (
                Job::Checkpoint(Checkpoint::RecoveryPoint),
                after,
                settings.recovery_point_checkpoint_interval_ms.into(),
            ),
            (Job::CheckpointWal, after, settings.recovery_point_checkpoint_interval_ms.into()),
            (Job::Checkpoint(Checkpoint::LogStart), after, settings.log_start_checkpoint_interval_ms.into()),
            (Job::Checkpoint(Checkpoint::HighWatermark), watermarks_ms, watermarks_ms),
            (Job::ExpireProducers, expiry_ms, expiry_ms),
            (Job::CheckIsrs, isrs_ms, isrs_ms),
            (Job::ExpireOffsets, offsets_ms, offsets_ms),
            // Before compaction, which may always be due.
            (Job::Scrub, settings.scrub_interval_ms.min(FIRST_SCRUB_MS), settings.scrub_interval_ms),
            (Job::Clean, after, settings.cleaner_backoff_ms),
        ];
        let chore = |(job, first_ms, interval_ms): (Job, i64, i64)| Chore {
            job,
            interval_ms: interval_ms.max(1),
            next: now.plus_ms(first_ms),
            is_due: false,
        };
        Housekeeping { chores: chores.map(chore).into(), disposal_is_due: false, usual_retention_start: None }
    }

    /// Gives the operator an hour before retention deletes all that has expired during a long stop, unless the settings
    /// choose the delay. Returns whether it has.
    pub fn postpone_retention(&mut self, settings: &Settings, stopped_ms: i64, now: Mono) -> bool {
        let is_postponed = stopped_ms >= LONG_STOP_MS && !settings.log.is_initial_task_delay_set;
        // The cleaner applies retention to compacted logs.
        let deleting = self.chores.iter_mut().filter(|chore| matches!(chore.job, Job::Retain | Job::Clean));
        for chore in deleting.filter(|_| is_postponed) {
            self.usual_retention_start = Some(chore.next);
            chore.next = now.plus_ms(HOUR_MS);
        }
        is_postponed
    }

    /// Takes back [`Housekeeping::postpone_retention`].
    pub fn resume_retention(&mut self) {
        let Some(usual_start) = self.usual_retention_start.take() else { return };
        for chore in self.chores.iter_mut().filter(|chore| matches!(chore.job, Job::Retain | Job::Clean)) {
            chore.next = chore.next.min(usual_start);
        }
    }

    /// Marks the jobs that have become due. `deletion_queue` is the time of the next removal.
    pub fn advance(&mut self, now: Mono, deletion_queue: Mono) {
        for chore in &mut self.chores {
            if chore.next <= now {
                chore.is_due = true;
                chore.next = now.plus_ms(chore.interval_ms);
            }
        }
        self.disposal_is_due |= deletion_queue <= now;
    }

    #[inline]
    pub fn has_job(&self, worker: Worker) -> bool {
        let is_removal_due = self.disposal_is_due && Job::RemoveDeleted.worker() == worker;
        is_removal_due || self.chores.iter().any(|chore| chore.is_due && chore.job.worker() == worker)
    }

    /// Takes the next job that is due; it counts as done. Removal goes last: there may be much of it.
    pub fn take(&mut self, worker: Worker) -> Option<Job> {
        let mut chores = self.chores.iter_mut();
        if let Some(chore) = chores.find(|chore| chore.is_due && chore.job.worker() == worker) {
            chore.is_due = false;
            return Some(chore.job);
        }
        let takes_removal = self.disposal_is_due && Job::RemoveDeleted.worker() == worker;
        self.disposal_is_due &= !takes_removal;
        takes_removal.then_some(Job::RemoveDeleted)
    }

    /// Makes a job due again, because it has more to do. Removal is scheduled by its own queue.
    pub fn again(&mut self, job: Job, now: Mono) {
        for chore in self.chores.iter_mut().filter(|chore| chore.job == job) {
            match job {
                Job::Scrub => chore.next = now.plus_ms(TURN_PAUSE_MS),
                _ => chore.is_due = true,
            }
        }
    }

    /// When [`Housekeeping::advance`] has something to mark.
    pub fn next_due(&self, deletion_queue: Mono) -> Mono {
        let chores = self.chores.iter().map(|chore| chore.next).min().unwrap_or(Mono::NEVER);
        if self.disposal_is_due { chores } else { chores.min(deletion_queue) }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn with(jobs: &[Job]) -> Housekeeping {
        let chore = |job: &Job| Chore { job: *job, interval_ms: 10, next: Mono(10_000), is_due: false };
        Housekeeping {
            chores: jobs.iter().map(chore).collect(),
            disposal_is_due: false,
            usual_retention_start: None,
        }
    }

    #[test]
    fn a_job_is_done_once_each_time_it_is_due() {
        let mut housekeeping = with(&[Job::ExpireProducers]);
        housekeeping.advance(Mono(9_999), Mono::NEVER);
        assert!(!housekeeping.has_job(Worker::Background));
        housekeeping.advance(Mono(10_000), Mono(10_000));
        assert_eq!(housekeeping.take(Worker::Background), Some(Job::ExpireProducers));
        assert_eq!(housekeeping.take(Worker::Storage), Some(Job::RemoveDeleted));
        assert_eq!(housekeeping.take(Worker::Background), None);
        assert_eq!(housekeeping.next_due(Mono(15_000)), Mono(15_000));
        assert_eq!(housekeeping.next_due(Mono::NEVER), Mono(20_000));
    }

    #[test]
    fn compaction_and_all_other_jobs_do_not_wait_for_each_other() {
        let mut housekeeping = with(&[Job::Clean, Job::Flush]);
        housekeeping.advance(Mono(10_000), Mono(10_000));
        assert_eq!(housekeeping.take(Worker::Cleaner), Some(Job::Clean));
        assert!(!housekeeping.has_job(Worker::Cleaner));
        assert_eq!(housekeeping.take(Worker::Background), Some(Job::Flush));
        housekeeping.again(Job::Clean, Mono(10_000));
        assert_eq!(housekeeping.take(Worker::Storage), Some(Job::RemoveDeleted));
        assert!(!housekeeping.has_job(Worker::Background) && housekeeping.has_job(Worker::Cleaner));
    }

    #[test]
    fn a_removal_that_is_due_sets_no_further_deadline() {
        let mut housekeeping = with(&[]);
        housekeeping.advance(Mono(5), Mono(5));
        assert_eq!(housekeeping.next_due(Mono(5)), Mono::NEVER);
    }
}
