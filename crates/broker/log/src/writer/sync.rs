//! Syncs the logs that need it, concurrently with write turns. All writes that end during a sync share the next one.
//!
//! Small writes wait for the write-ahead log, others for a sync of their own log. Turns alternate between the two, so a small
//! write waits for at most one large sync.

use std::collections::{BTreeMap, VecDeque};
use std::io::IoSlice;
use std::sync::Arc;

use super::log_queue::LogQueueKey;
use super::{Done, LogQueue, Writer};
use crate::fault::LogFault;
use crate::files::log_files::MANY_SYNCS;
use crate::offset::LogOffset;
use crate::segment::Segment;
use crate::wal::CommitGroup;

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

/// Logs that wait for a sync, by their queues: one that asks again while it waits moves its end.
pub(super) struct Syncs<T> {
    /// Those whose unsynced writes are in `group`.
    grouped: BTreeMap<LogQueueKey, Sync<T>>,
    group: CommitGroup,
    /// Those that sync their own files, and the order in which they began to wait.
    own: BTreeMap<LogQueueKey, Sync<T>>,
    order: VecDeque<LogQueueKey>,
}

impl<T> Default for Syncs<T> {
    fn default() -> Self {
        Syncs {
            grouped: BTreeMap::new(),
            group: CommitGroup::default(),
            own: BTreeMap::new(),
            order: VecDeque::new(),
        }
    }
}

/// State between sync turns.
#[derive(Default)]
pub(super) struct SyncTurns {
    /// Counts through the kinds of turns, so that none delays the others.
    next: usize,
    /// Takes the place of the group that is committed.
    spare: CommitGroup,
}

impl<T: Clone> Writer<T> {
    /// True when logs wait for a sync.
    pub fn has_sync_work(&self) -> bool {
        self.has_held() || {
            let syncs = self.syncs.lock();
            !syncs.grouped.is_empty() || !syncs.own.is_empty()
        }
    }

    /// Does the next sync; returns nothing when no log waits for one. Write turns run concurrently. Waits while another
    /// thread is in its sync turn.
    pub fn sync_turn(&self) -> Vec<Done<T>> {
        const KINDS: usize = 3;
        let mut turns = self.syncing.lock();
        for _ in 0..KINDS {
            let kind = turns.next;
            turns.next = (kind + 1) % KINDS;
            let done = match kind {
                0 => self.release(),
                1 => self.commit_group(&mut turns.spare),
                _ => self.sync_logs(self.take_own()),
            };
            if !done.is_empty() {
                return done;
            }
        }
        Vec::new()
    }

    /// Everything below the end of `sync` was written. `last` is given if earlier syncs cover all that precedes it.
    pub(super) fn queue_sync(&self, sync: Sync<T>, last: Option<Written<'_>>) {
        let key = sync.log_queue.key();
        let mut syncs = self.syncs.lock();
        // The next group may be committed before a sync that still waits.
        if let (Some(wal), Some(Written { segment, position, slices })) = (sync.log_queue.wal(), last)
            && !syncs.own.contains_key(&key)
            && wal.takes(&syncs.group, (sync.end.position - position) as usize)
        {
            syncs.group.add(segment, position, slices);
            syncs.grouped.insert(key, sync);
        } else if syncs.own.insert(key, sync).is_none() {
            syncs.order.push_back(key);
        }
    }

    /// Commits the waiting group. `group` is empty before and afterwards.
    fn commit_group(&self, group: &mut CommitGroup) -> Vec<Done<T>> {
        let waiting: Vec<Sync<T>> = {
            let mut syncs = self.syncs.lock();
            std::mem::swap(&mut syncs.group, group);
            std::mem::take(&mut syncs.grouped).into_values().collect()
        };
        let Some(wal) = waiting.first().and_then(|sync| sync.log_queue.wal()) else { return Vec::new() };
        let committed = self.fault().cloned().map_or_else(|| wal.commit(group), Err);
        group.clear();
        match committed {
            // In this turn, because the next group may continue these writes.
            Ok(false) => self.sync_logs(waiting),
            committed => {
                waiting.into_iter().map(|sync| self.run(sync, |_| committed.clone().map(drop))).collect()
            }
        }
    }

    /// The log that has waited longest, or all if one sync of the file system is faster.
    fn take_own(&self) -> Vec<Sync<T>> {
        let Syncs { own, order, .. } = &mut *self.syncs.lock();
        let count = if own.len() < MANY_SYNCS { own.len().min(1) } else { own.len() };
        order.drain(..count).filter_map(|key| own.remove(&key)).collect()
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
