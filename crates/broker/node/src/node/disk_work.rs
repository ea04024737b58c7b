//! Disk work, done by the threads of the caller.

use std::sync::Arc;

use klamm_base::Now;
use klamm_log::Writes;

use super::{Background, Node};
use crate::broker::Coordinators;
use crate::coordinators::TransactionOwners;
use crate::host::events::DiskEvent;
use crate::lifecycle::housekeeping::{HOUR_MS, Worker};
use crate::lifecycle::jobs;
use crate::partitions::Directory;
use crate::waiting::gather::Wakes;
use crate::waiting::slow_work::SlowWorkQueue;

impl Node {
    /// Number of log directories; they are named 0, 1, ... below.
    pub fn directories(&self) -> usize {
        self.directories.len()
    }

    /// Whether appended data of a directory waits to be written. The caller may then call [`Node::write_turn`] at once,
    /// on its own thread. Cheap.
    pub fn write_work(&self, dir: usize, writes: Writes) -> bool {
        self.directories[dir].writer.has_work(writes)
    }

    /// Whether written data of a directory waits for a sync: for [`Node::sync_turn`], on a thread that may wait for the
    /// disk. Check after each write turn. Cheap.
    pub fn sync_work(&self, dir: usize) -> bool {
        self.directories[dir].writer.has_sync_work() || self.directories[dir].waits_for_measurement()
    }

    /// Writes some of the appended data, advances log ends, and wakes requests that wait for them. Returns false at
    /// once when all waiting data belongs to logs that other threads are writing. These threads then write it: after a
    /// turn, a thread must check [`Node::write_work`] again, and continue or wake another thread.
    pub fn write_turn(&self, dir: usize, writes: Writes, now: Now) -> bool {
        let directory = &self.directories[dir];
        let Some(done) = directory.writes.time(now.mono, || directory.writer.try_turn(writes)) else {
            return false;
        };
        if directory.space.is_measurement_due() {
            directory.measure();
        }
        self.all_progressed(done, now);
        true
    }

    /// Syncs logs that need it, advances log ends, and wakes requests that wait for them; false when there was nothing
    /// to sync. Write turns may run at the same time. The effects may include appends: check [`Node::write_work`]
    /// afterwards.
    pub fn sync_turn(&self, dir: usize, now: Now) -> bool {
        let directory = &self.directories[dir];
        if directory.waits_for_measurement() {
            directory.measure();
        }
        let done = directory.syncs.time(now.mono, || Some(directory.writer.sync_turn())).unwrap_or_default();
        let worked = !done.is_empty();
        self.all_progressed(done, now);
        worked
    }

    /// True while work of any [`Background`] kind waits.
    pub fn background_work(&self) -> bool {
        Background::ALL.iter().any(|kind| kind.has_work(self))
    }

    /// One turn of each [`Background`] kind, for hosts with one thread; false when there was no work.
    pub fn background_turn(&self, now: Now) -> bool {
        Background::Cluster.turn(self, now) | Background::Storage.turn(self, now)
    }

    /// Runs the next job of a thread; false when none is due.
    pub(super) fn job_turn(&self, worker: Worker, now: Now) -> bool {
        let Some(job) = self.housekeeping.lock().take(worker) else { return false };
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
            Ok(true) => self.housekeeping.lock().again(job, now.mono),
            Err((directory, fault)) => self.directory_failed(&directory, fault, &mut wakes),
        }
        wakes.wake_all();
        self.note_next_chore();
        true
    }

    /// Parts of requests that would block a network thread for too long. They need a thread of their own, since they may read
    /// from the disk.
    pub fn slow_work(&self) -> &SlowWorkQueue {
        &self.broker.common.host.slow_work
    }

    /// The reads that fetches leave to other threads, because they wait for the disk of this directory. Several threads may
    /// take them.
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

    /// Loads coordinators of transactions, and writes markers; false when there was nothing to do.
    pub(super) fn transactions_turn(&self, now: Now) -> bool {
        let Coordinators { common, groups, transactions, .. } = &*self.broker.coordinators;
        if !transactions.has_work() {
            return false;
        }
        let owners = TransactionOwners {
            node_id: common.node_id,
            image: &common.image,
            partitions: &self.broker.replicas.partitions,
            groups,
            peers: &common.host.peers,
            settings: &common.settings(),
            events: &common.host.events,
        };
        transactions.turn(owners, now);
        self.note_next_chore();
        true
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

    /// Finishes one rolled segment; false when none waits.
    pub(super) fn flush_turn(&self, directory: &Directory, now: Now) -> bool {
        let Some(done) = directory.writer.flush_turn() else { return false };
        self.all_progressed(vec![done], now);
        true
    }

    /// Writes, commits and publishes until nothing is left to do.
    pub(super) fn settle(&self, now: Now) {
        let has_work = |dir: &usize| self.write_work(*dir, Writes::All) || self.sync_work(*dir);
        self.directories.iter().for_each(|directory| self.settle_in(directory, now));
        while let Some(dir) = (0..self.directories.len()).find(has_work) {
            self.settle_in(&self.directories[dir], now);
        }
    }

    /// The same in one directory: another one may hang.
    pub(super) fn settle_in(&self, directory: &Arc<Directory>, now: Now) {
        let Some(dir) = self.directories.iter().position(|other| Arc::ptr_eq(other, directory)) else {
            return;
        };
        while self.write_work(dir, Writes::All) || self.sync_work(dir) {
            self.write_turn(dir, Writes::All, now);
            self.sync_turn(dir, now);
        }
        while self.flush_turn(directory, now) {}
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
        && node.housekeeping.lock().postpone_retention(&settings, stopped_ms, now.mono)
    {
        node.broker.common.log(DiskEvent::RetentionPostponed { hours: stopped_ms / HOUR_MS });
    }
}
