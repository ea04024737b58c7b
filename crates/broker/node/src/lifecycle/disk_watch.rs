//! Notices log directories that become full or stalled, and failed reads; logs them, and hands their replicas over.
//!
//! It never touches a disk. While all is well it has no timer: it runs with heartbeats and other periodic tasks.

use std::sync::Arc;
use std::sync::atomic::Ordering;

use klamm_base::Mono;
use klamm_log::Writes;
use klamm_metadata::directory_id::LOST;
use klamm_node_data::partitions::directory::CHECK_MS;
use klamm_node_data::partitions::{Directory, Partition, in_directory};
use klamm_node_host::events::DiskEvent;
use klamm_node_host::waiting::gather::Wakes;
use klamm_settings::Settings;

use super::hand_over::Replica;
use super::repairs::Repairs;
use super::replicas::Misplaced;
use crate::broker::Broker;

/// Interval at which a full directory is measured.
const FULL_CHECK_MS: i64 = 1_000;

/// Watches the log directories for lack of space, stalls and failed reads.
pub struct DiskWatch {
    directories: Vec<(Arc<Directory>, Seen)>,
    pub repairs: Repairs,
    last: Mono,
    next: Mono,
}

/// A directory at the last check.
#[derive(Clone, Copy, Default)]
struct Seen {
    is_full: bool,
    /// Whether its writes and its syncs are stalled.
    stalled: [bool; 2],
}

impl DiskWatch {
    /// Measures the directories. Blocks on the disk.
    pub fn new(directories: &[Arc<Directory>], settings: &Settings, now: Mono) -> DiskWatch {
        for directory in directories {
            directory.space.check(settings.log.reserve_bytes);
            directory.waiting_bytes_max.store(waiting_bytes_max(settings), Ordering::Relaxed);
            directory.measure();
        }
        let directories = directories.iter().map(|directory| (directory.clone(), Seen::default())).collect();
        DiskWatch { directories, repairs: Repairs::default(), last: now, next: Mono::NEVER }
    }

    pub fn next_due(&self) -> Mono {
        self.next
    }

    /// Checks all directories; returns what the controller must be told.
    pub fn advance(&mut self, broker: &Broker, now: Mono, wakes: &mut Wakes) -> Vec<Misplaced> {
        let mut reports = Vec::new();
        if now < self.last.plus_ms(CHECK_MS) {
            return reports;
        }
        self.last = now;
        self.next = Mono::NEVER;
        for (directory, seen) in self.directories.iter_mut().filter(|(it, _)| !it.is_offline()) {
            let check = Check { broker, directory, now };
            self.next =
                self.next.min(check.space(seen, &mut reports)).min(check.turns(seen, &mut reports, wakes));
            self.repairs.note_failed_reads(broker, directory, now);
        }
        self.next = self.next.min(self.repairs.advance(broker, now, &mut reports));
        reports
    }
}

/// Maximum number of bytes that may wait for one directory. With several directories, a slow one must leave a part of the
/// memory for requests to the others.
fn waiting_bytes_max(settings: &Settings) -> u64 {
    match (u64::try_from(settings.sockets.queued_max_request_bytes), settings.log.dirs.len() as u64) {
        (Ok(pool @ 1..), dirs @ 2..) => pool / dirs / 2,
        _ => u64::MAX,
    }
}

/// One check of one directory.
struct Check<'a> {
    broker: &'a Broker,
    directory: &'a Arc<Directory>,
    now: Mono,
}

impl Check<'_> {
    /// Returns when the next check is due at the latest.
    fn space(&self, seen: &mut Seen, reports: &mut Vec<Misplaced>) -> Mono {
        let space = &self.directory.space;
        let dir = || self.directory.path().to_owned();
        let is_full = space.check(self.broker.common.settings().log.reserve_bytes);
        if std::mem::replace(&mut seen.is_full, is_full) != is_full {
            self.broker.common.log(match is_full {
                true => DiskEvent::Full { dir: dir(), usable: space.usable(), reserve: space.reserve() },
                false => DiskEvent::HasSpace { dir: dir() },
            });
        }
        if !is_full {
            return Mono::NEVER;
        }
        self.leave_isrs(reports);
        self.now.plus_ms(FULL_CHECK_MS)
    }

    fn leave_isrs(&self, reports: &mut Vec<Misplaced>) {
        let image = self.broker.common.image.get();
        let partitions = self.broker.replicas.partitions.all();
        if !image.record_options().metadata_version.is_directory_assignment_supported() {
            return;
        }
        for partition in in_directory(&partitions, self.directory) {
            let registration = image.topics.partition(partition.topic_id(), partition.id.partition);
            if registration.is_some_and(|it| partition.leaves_full_disk(it, self.now)) {
                reports.push(Misplaced { partition: partition.id, directory: LOST, is_repeated: false });
            }
        }
    }

    /// Returns when the next check is due at the latest.
    fn turns(&self, seen: &mut Seen, reports: &mut Vec<Misplaced>, wakes: &mut Wakes) -> Mono {
        let Directory { writer, writes, syncs, .. } = &**self.directory;
        let stall_ms = self.broker.common.settings().log.stall_ms;
        let next = writes.check(writer.has_work(Writes::Urgent), stall_ms, self.now);
        let next = next.min(syncs.check(writer.has_sync_work(), stall_ms, self.now));
        let stalled = [writes.is_stalled(), syncs.is_stalled()];
        if std::mem::replace(&mut seen.stalled, stalled) != stalled {
            let dir = self.directory.path().to_owned();
            self.broker.common.log(match stalled {
                [false, false] => DiskEvent::Resumed { dir },
                [is_write, _] => DiskEvent::Stalled { dir, is_write, stall_ms },
            });
            self.stall_changed(reports, wakes);
        }
        next
    }

    fn stall_changed(&self, reports: &mut Vec<Misplaced>, wakes: &mut Wakes) {
        let partitions = self.broker.replicas.partitions.all();
        for partition in in_directory(&partitions, self.directory) {
            if partition.is_stalled() {
                // They hold memory for requests, and later responses of their connections.
                partition.time_out_appends(wakes);
            }
            reports.extend(self.report(partition));
        }
        self.broker.replicas.fetchers.all_changed();
    }

    fn report(&self, partition: &Partition) -> Option<Misplaced> {
        let image = self.broker.common.image.get();
        let node_id = self.broker.common.node_id;
        let registration = image.topics.partition(partition.topic_id(), partition.id.partition)?;
        let directory = Replica { node_id, partition, registration }.to_report(None)?;
        let is_supported = image.record_options().metadata_version.is_directory_assignment_supported();
        is_supported.then_some(Misplaced { partition: partition.id, directory, is_repeated: false })
    }
}
