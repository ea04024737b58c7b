//! Syncs the logs that need it, concurrently with write turns. All writes that end during a sync share the next one.
//!
//! Small writes wait for the write-ahead log, others for a sync of their own log. `sync_schedule` decides the order.

use std::collections::{BTreeMap, VecDeque};
use std::io::IoSlice;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};

use klamm_base::owned::{Mutex, RwLock};

use super::log_queue::LogQueueKey;
use super::stripes::{in_turn, stripe_of};
use super::sync_schedule::{Backlog, SyncSchedule, SyncTurn};
use super::{Done, LogQueue, Writer};
use crate::fault::LogFault;
use crate::files::log_files::MANY_SYNCS;
use crate::offset::LogOffset;
use crate::segment::Segment;
use crate::wal::CommitGroup;

/// The maximum memory that the empty groups of all stripes keep, for each of their two sets.
const SPARE_BYTES_MAX: usize = 4 << 20;

/// A log that wants everything below `end` on the disk.
pub(super) struct Sync<T> {
    pub log_queue: Arc<LogQueue>,
    pub owner: T,
    pub end: LogOffset,
}

/// Bytes that were written to a segment.
pub(super) struct Written<'a> {
    pub segment: &'a Arc<Segment>,
    pub position: u32,
    pub slices: &'a [IoSlice<'a>],
}

/// The logs that wait for a sync. The lock of a stripe is taken before that of the schedule.
pub(super) struct Syncs<T> {
    stripes: Vec<Mutex<Stripe<T>>>,
    schedule: Mutex<SyncSchedule>,
    /// Copies of the schedule's figures, which are read without its lock.
    ready_turns: AtomicUsize,
    group_bytes: AtomicUsize,
    /// Logs that are held back get every other turn.
    was_last_release: AtomicBool,
    /// Each turn of the schedule holds it for reading.
    running: RwLock<()>,
}

/// Those of one stripe, by their queues: one that asks again while it waits moves its end.
struct Stripe<T> {
    /// Those whose unsynced writes are in `group`.
    grouped: BTreeMap<LogQueueKey, Sync<T>>,
    group: CommitGroup,
    /// Takes the place of the group that is committed.
    spare: CommitGroup,
    /// Those that sync their own files, and the order in which they began to wait.
    own: BTreeMap<LogQueueKey, Sync<T>>,
    order: VecDeque<LogQueueKey>,
}

impl<T> Syncs<T> {
    pub fn new(stripes: usize, workers: usize) -> Syncs<T> {
        let stripe = |_| {
            let (grouped, group, spare, own, order) = Default::default();
            Mutex::new(Stripe { grouped, group, spare, own, order })
        };
        Syncs {
            stripes: (0..stripes).map(stripe).collect(),
            schedule: Mutex::new(SyncSchedule::new(stripes, workers)),
            ready_turns: AtomicUsize::new(0),
            group_bytes: AtomicUsize::new(0),
            was_last_release: AtomicBool::new(false),
            running: RwLock::default(),
        }
    }

    fn change_schedule<R>(&self, change: impl FnOnce(&mut SyncSchedule) -> R) -> R {
        let mut schedule = self.schedule.lock();
        let changed = change(&mut schedule);
        let ready_turns = schedule.ready_turns();
        if self.ready_turns.load(Ordering::Relaxed) != ready_turns {
            self.ready_turns.store(ready_turns, Ordering::SeqCst);
        }
        self.group_bytes.store(schedule.group_bytes(), Ordering::Relaxed);
        changed
    }

    fn change_stripe(&self, number: usize, change: impl FnOnce(&mut Stripe<T>)) {
        let mut stripe = self.stripes[number].lock();
        change(&mut stripe);
        let backlog = Backlog {
            group_bytes: stripe.group.size_in_bytes(),
            grouped_logs: stripe.grouped.len(),
            own_logs: stripe.own.len(),
        };
        self.change_schedule(|schedule| schedule.set(number, backlog));
    }

    /// Removes up to `count` logs with own syncs from each of the stripes, those first that have waited longest.
    fn take_own(&self, stripes: u64, count: usize) -> Vec<Sync<T>> {
        let mut waiting = Vec::new();
        for number in in_turn(stripes, 0) {
            self.change_stripe(number, |Stripe { own, order, .. }| {
                waiting.extend(order.drain(..count.min(order.len())).filter_map(|key| own.remove(&key)));
            });
        }
        waiting
    }
}

impl<T: Clone> Writer<T> {
    /// Whether a sync turn could begin now. It takes no lock.
    pub fn has_sync_work(&self) -> bool {
        self.ready_syncs() > 0
    }

    /// The number of sync turns that could begin now.
    pub fn ready_syncs(&self) -> usize {
        self.syncs.ready_turns.load(Ordering::SeqCst) + usize::from(self.held.has_waiting())
    }

    /// The maximum number of threads that sync turns can keep busy.
    pub fn syncs_max(&self) -> usize {
        self.syncs.schedule.lock().turns_max()
    }

    /// Does the next sync. Returns nothing when no log waits for one, or all wait for turns of other threads. So check
    /// [`Writer::has_sync_work`] again after each turn.
    pub fn sync_turn(&self) -> Vec<Done<T>> {
        if self.held.has_waiting() {
            let was_last_release = self.syncs.was_last_release.fetch_not(Ordering::Relaxed);
            if !was_last_release || self.syncs.ready_turns.load(Ordering::SeqCst) == 0 {
                return self.release();
            }
        }
        let _running = self.syncs.running.read();
        let Some(turn) = self.syncs.change_schedule(SyncSchedule::begin) else { return Vec::new() };
        let done = match turn {
            SyncTurn::Commit(stripes) => self.commit_groups(stripes),
            SyncTurn::OneLog(stripes) => self.sync_logs(self.syncs.take_own(stripes, 1)),
            SyncTurn::AllLogs(stripes) => self.sync_logs(self.syncs.take_own(stripes, usize::MAX)),
        };
        self.syncs.change_schedule(|schedule| schedule.end(turn));
        done
    }

    /// Waits until the running sync turns have ended.
    pub fn wait_for_syncs(&self) {
        drop(self.syncs.running.write());
    }

    /// Does the syncs for all that was written before the call. Waits for the sync turns of other threads.
    pub fn sync_all(&self) -> Vec<Done<T>> {
        let _alone = self.syncs.running.write();
        let all = u64::MAX >> (u64::BITS as usize - self.syncs.stripes.len());
        let mut done = self.commit_groups(all);
        done.extend(self.sync_logs(self.syncs.take_own(all, usize::MAX)));
        done
    }

    /// Everything below the end of `sync` was written. `last` is given if earlier syncs cover all that precedes it.
    pub(super) fn queue_sync(&self, sync: Sync<T>, last: Option<Written<'_>>) {
        let key = sync.log_queue.key();
        let waiting_bytes = self.syncs.group_bytes.load(Ordering::Relaxed);
        self.syncs.change_stripe(stripe_of(key.0, self.syncs.stripes.len()), |syncs| {
            // The next group may be committed before a sync that still waits.
            if let (Some(wal), Some(Written { segment, position, slices })) = (sync.log_queue.wal(), last)
                && !syncs.own.contains_key(&key)
                && wal.takes(waiting_bytes, (sync.end.position - position) as usize)
            {
                syncs.group.add(segment, position, slices);
                syncs.grouped.insert(key, sync);
            } else if syncs.own.insert(key, sync).is_none() {
                syncs.order.push_back(key);
            }
        });
    }

    /// Commits the waiting groups of some stripes together.
    fn commit_groups(&self, stripes: u64) -> Vec<Done<T>> {
        let mut groups = Vec::new();
        let mut waiting = Vec::new();
        for number in in_turn(stripes, 0) {
            self.syncs.change_stripe(number, |stripe| {
                groups.push(std::mem::replace(&mut stripe.group, std::mem::take(&mut stripe.spare)));
                waiting.extend(std::mem::take(&mut stripe.grouped).into_values());
            });
        }
        let Some(wal) = waiting.first().and_then(|sync| sync.log_queue.wal()) else { return Vec::new() };
        let committed = self.fault().cloned().map_or_else(|| wal.commit(&groups), Err);
        for (number, mut group) in in_turn(stripes, 0).zip(groups) {
            group.clear(SPARE_BYTES_MAX / self.syncs.stripes.len());
            self.syncs.stripes[number].lock().spare = group;
        }
        match committed {
            // In this turn, because the next group may continue these writes.
            Ok(false) => self.sync_logs(waiting),
            committed => {
                waiting.into_iter().map(|sync| self.run(sync, |_| committed.clone().map(drop))).collect()
            }
        }
    }

    fn sync_logs(&self, waiting: Vec<Sync<T>>) -> Vec<Done<T>> {
        let whole = waiting.iter().find_map(|sync| sync.log_queue.wal()).map(|wal| wal.file_system());
        let is_faster = waiting.len() >= MANY_SYNCS && self.fault().is_none();
        let Some(whole) = whole.filter(|whole| is_faster && whole.can_sync()) else {
            return waiting.into_iter().map(|sync| self.run(sync, LogQueue::sync_data)).collect();
        };
        let synced = whole.sync().map_err(LogFault::from);
        let check = |log_queue: &LogQueue| synced.clone().and_then(|()| log_queue.check_syncs());
        waiting.into_iter().map(|sync| self.run(sync, check)).collect()
    }

    /// Reports the outcome of `make_durable`, which is not called for a log that is gone or offline.
    fn run(&self, sync: Sync<T>, make_durable: impl FnOnce(&LogQueue) -> Result<(), LogFault>) -> Done<T> {
        let Sync { log_queue, owner, end } = sync;
        let mut progress = log_queue.no_progress();
        if !log_queue.is_gone() {
            progress.fault = self.attempt(&log_queue, make_durable);
        }
        if progress.fault.is_none() && !log_queue.is_gone() {
            // The turn that wrote the end may not have been reported yet. The recovery point stays at the segment's start:
            // the segment's indexes are in memory only, and a segment that begins at this very offset may follow.
            progress.written = Some(end);
            progress.durable = Some(end);
        }
        Done { owner, progress }
    }
}

#[cfg(test)]
mod tests {
    use crate::testing::Subject;

    #[test]
    fn writes_go_on_while_a_sync_waits_and_share_it() {
        let mut subject = Subject::new();
        for value in ["a", "b", "c"] {
            subject.submit(value, None, true);
            let done = subject.writer.turn();
            assert!(done.iter().all(|done| done.progress.durable.is_none()), "{done:?}");
            done.iter().for_each(|done| subject.log.advance(&done.progress));
        }
        subject.submit("d", None, false);
        subject.writer.turn().iter().for_each(|done| subject.log.advance(&done.progress));
        assert_eq!((subject.log.ends().written.offset, subject.log.ends().durable), (4, 0));
        assert!(subject.writer.has_sync_work());
        let done = subject.writer.sync_turn();
        assert_eq!(done.len(), 1);
        assert_eq!(done[0].progress.durable.map(|end| end.offset), Some(3));
        assert!(!subject.writer.has_sync_work());
    }

    #[test]
    fn a_sync_that_is_reported_before_its_turn_is_no_surprise() {
        let mut subject = Subject::new();
        subject.submit("a", None, true);
        let turn = subject.writer.turn();
        for done in subject.writer.sync_turn().iter().chain(&turn) {
            subject.log.advance(&done.progress);
        }
        let ends = subject.log.ends();
        assert_eq!((ends.written, ends.durable), (ends.assigned, 1));
    }

    #[test]
    fn nothing_is_synced_after_a_fault() {
        let mut subject = Subject::new();
        subject.submit("a", None, true);
        subject.writer.turn();
        subject.writer.fail(crate::LogFault::Offline { path: std::path::Path::new("/data").into() });
        let operations = subject.disk.operations();
        let done = subject.writer.sync_turn();
        assert!(done[0].progress.fault.is_some() && done[0].progress.durable.is_none());
        assert_eq!(subject.disk.operations(), operations);
    }
}
