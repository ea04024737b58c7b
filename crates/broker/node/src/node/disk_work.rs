//! Disk work, done by the threads of the caller.

use std::sync::atomic::Ordering;

use klamm_base::Now;
use klamm_log::Writes;
use klamm_node_coordinators::Coordinators;
use klamm_node_data::partitions::{Directory, LogOwner};
use klamm_node_host::events::DiskEvent;
use klamm_node_host::waiting::gather::Wakes;
use klamm_node_host::waiting::slow_work::SlowWorkQueue;

use super::{Background, Node, Parallel};
use crate::lifecycle::housekeeping::{HOUR_MS, Worker};
use crate::lifecycle::jobs;

impl Node {
    /// Number of log directories; they are named 0, 1, ... below.
    #[inline]
    pub fn directories(&self) -> usize {
        self.directories.len()
    }

    /// Whether appended data of a directory waits to be written. The caller may then call [`Node::write_turn`] at once,
    /// on its own thread. Cheap.
    #[inline]
    pub fn write_work(&self, dir: usize, writes: Writes) -> bool {
        self.directories[dir].writer.has_work(writes)
    }

    /// Whether written data of a directory waits for a sync: for [`Node::sync_turn`], on a thread that may wait for the
    /// disk. Check after each write turn. Cheap.
    #[inline]
    pub fn sync_work(&self, dir: usize) -> bool {
        Parallel::Syncs(dir).ready(self) > 0
    }

    /// Writes some of the appended data, advances log ends, and wakes requests that wait for them. Returns false at
    /// once when all waiting data belongs to logs that other threads are writing. These threads then write it: after a
    /// turn, a thread must check [`Node::write_work`] again, and continue or wake another thread.
    #[inline]
    pub fn write_turn(&self, dir: usize, writes: Writes, now: Now) -> bool {
        let Some(done) = self.directories[dir].write_turn(writes, now.mono) else { return false };
        self.all_progressed(done, now);
        true
    }

    /// Syncs logs that need it, advances log ends, and wakes requests that wait for them; false when there was nothing
    /// to sync. Other turns may run at the same time. The effects may include appends: check [`Node::write_work`]
    /// and [`Node::sync_work`] afterwards.
    pub fn sync_turn(&self, dir: usize, now: Now) -> bool {
        let directory = &self.directories[dir];
        let done = directory.sync_turn(now.mono);
        let worked = !done.is_empty();
        // If another thread began the next sync meanwhile, fewer appends would share it. Publishing metadata may take long.
        let is_brief = worked && done.iter().all(|done| matches!(done.owner, LogOwner::Partition(_)));
        directory.ending_syncs.fetch_add(is_brief.into(), Ordering::SeqCst);
        self.all_progressed(done, now);
        directory.ending_syncs.fetch_sub(is_brief.into(), Ordering::SeqCst);
        worked
    }

    /// True while work of any [`Background`] kind, a flush or a task waits.
    pub fn background_work(&self) -> bool {
        Background::ALL.iter().any(|kind| kind.has_work(self))
            || Parallel::Tasks.ready(self) > 0
            || (0..self.directories()).any(|dir| Parallel::Flushes(dir).ready(self) > 0)
    }

    /// One turn of each of these kinds, for hosts with one thread; false when there was no work.
    pub fn background_turn(&self, now: Now) -> bool {
        let mut ready = (0..self.directories()).filter(|dir| !self.directories[*dir].is_slow(now.mono));
        Background::Cluster.turn(self, now)
            | Parallel::Tasks.turn(self, now)
            | ready.any(|dir| Parallel::Flushes(dir).turn(self, now))
            | Background::Storage.turn(self, now)
    }

    /// Runs the next job of a thread; false when none is due.
    pub(super) fn job_turn(&self, worker: Worker, now: Now) -> bool {
        let Some(job) = self.housekeeping.change(|jobs| jobs.take(worker)) else { return false };
        let mut wakes = Wakes::default();
        match jobs::work_off(
            job,
            &self.broker,
            &self.publisher.deletion_queue,
            &self.scrubber,
            now,
            &mut wakes,
        ) {
            Ok(false) => {}
            Ok(true) => self.housekeeping.change(|jobs| jobs.again(job, now.mono)),
            Err((directory, fault)) => self.directory_failed(&directory, fault, &mut wakes),
        }
        wakes.wake_all();
        self.note_next_chore();
        true
    }

    /// Parts of requests that would block a network thread for too long. They need threads of their own, since they may read
    /// from the disk.
    #[inline]
    pub fn slow_work(&self) -> &SlowWorkQueue {
        &self.broker.common.host.slow_work
    }

    /// The reads that fetches leave to other threads, because they wait for the disk of this directory. Several threads may
    /// take them.
    #[inline]
    pub fn reads(&self, dir: usize) -> &SlowWorkQueue {
        &self.directories[dir].reads
    }

    /// Moves the log starts that DeleteRecords requests wait for; false when there are none.
    pub(super) fn log_starts_turn(&self) -> bool {
        let mut wakes = Wakes::default();
        let moved = jobs::move_claimed_starts(&self.broker, &mut wakes);
        let worked = !matches!(moved, Ok(false));
        if let Err((directory, fault)) = moved {
            self.directory_failed(&directory, fault, &mut wakes);
        }
        wakes.wake_all();
        worked
    }

    /// Loads coordinators of groups, or deletes old offsets; false when there was nothing to do.
    pub(super) fn groups_turn(&self, now: Now) -> bool {
        let coordinators = &self.broker.coordinators.groups;
        coordinators.has_work()
            && coordinators.turn(&self.broker.common.settings(), &self.broker.common.host.events, now)
    }

    /// Loads coordinators of transactions; false when there was nothing to do.
    pub(super) fn transactions_turn(&self, now: Now) -> bool {
        let Coordinators { common, transactions, .. } = &*self.broker.coordinators;
        let has_load = transactions.has_load();
        if has_load {
            transactions.load_turn(&common.settings(), &common.image, &common.host.events, now);
        }
        has_load
    }

    /// Writes a metadata snapshot and deletes old ones; false when neither is due.
    pub(super) fn upkeep_turn(&self, now: Now) -> bool {
        let raft = &self.broker.metadata.raft;
        raft.upkeep_turn(now, &self.broker.common.host.events).unwrap_or_else(|fault| {
            let mut wakes = Wakes::default();
            self.directory_failed(&raft.directory(), fault, &mut wakes);
            wakes.wake_all();
            true
        })
    }

    /// Writes, commits and publishes until nothing is left to do.
    pub(super) fn settle(&self, now: Now) {
        let has_work = |dir: &usize| self.write_work(*dir, Writes::All) || self.sync_work(*dir);
        self.directories.iter().for_each(|directory| self.settle_in(directory, now));
        while let Some(dir) = (0..self.directories.len()).find(has_work) {
            self.settle_in(&self.directories[dir], now);
        }
    }

    /// Writes, syncs and flushes what was appended to one directory before the call. It ends also if appends continue.
    pub(super) fn settle_in(&self, directory: &Directory, now: Now) {
        let writer = &directory.writer;
        let written = directory.writes.time(now.mono, || Some(writer.turn()));
        if directory.space.is_measurement_due() {
            directory.measure();
        }
        self.all_progressed(written.unwrap_or_default(), now);
        // Threads that have appended to a queue while this one had it have left the writing to this one.
        for _ in 0..writer.ready_turns(Writes::Urgent) {
            self.all_progressed(writer.try_turn(Writes::Urgent).unwrap_or_default(), now);
        }
        self.all_progressed(directory.syncs.time_each(now.mono, || writer.sync_all()), now);
        self.all_progressed(writer.flush_all(), now);
    }
}

/// Delays retention at the start if the metadata log shows that the broker has not run for long.
pub(super) fn postpone_retention(node: &Node, now: Now) {
    let settings = node.broker.common.settings();
    let loader = &node.broker.metadata.loader;
    let last_ms = loader.with_images(|images| images.latest().provenance.last_contained_log_time_ms);
    // A new node has no record with a time.
    let stopped_ms = if last_ms > 0 { now.wall_ms.saturating_sub(last_ms) } else { 0 };
    if settings.identity.is_broker
        && node.housekeeping.change(|jobs| jobs.postpone_retention(&settings, stopped_ms, now.mono))
    {
        node.broker.common.log(DiskEvent::RetentionPostponed { hours: stopped_ms / HOUR_MS });
    }
}
