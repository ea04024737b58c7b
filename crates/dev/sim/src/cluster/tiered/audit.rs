//! What must be true of the tiered topic after each event. The audit reads the disks and the store, and replays
//! `__remote_log_metadata` itself.
//!
//! | Invariant | Checked |
//! |---|---|
//! | 70, 74: what has left a disk is in a complete segment | when a disk, the catalogue or the store loses something |
//! | 18, 72: log starts rise only for retention and DeleteRecords, and survive crashes | when a log start changes |
//! | 73: a replica begins with the right epochs and producers | when it continues after a remote segment |
//! | 75: every object belongs to a live segment | at the end |

use std::collections::{BTreeMap, BTreeSet};

use klamm_base::codec::Records;
use klamm_node::{LogMetrics, TopicMetrics};
use klamm_remote::{
    Catalogue, Event, Layout, METADATA_TOPIC, RemotePartition, RemoteSegment, SegmentState, backup,
};

use super::committed::{Committed, Folder};
use crate::cluster::outcome::TieringCounts;
use crate::cluster::streams::journal::Journal;
use crate::cluster::streams::{PARTITIONS, TOPIC};
use crate::machine::Machine;
use crate::requests::values;
use crate::store::SimStore;

/// Size of a batch with one record.
const RECORD_BYTES_MAX: u64 = 80;

/// What is known of a partition on all brokers together.
#[derive(Default)]
pub struct Known {
    pub committed: Committed,
    /// The largest log start of any replica so far, and the largest first offset of any disk.
    pub log_start: i64,
    pub local_start: i64,
    /// The largest offset that DeleteRecords has asked for.
    pub deleted_end: i64,
    /// The most bytes that a replica has had above its high watermark. Retention counts them.
    uncommitted_bytes_max: u64,
}

pub struct Audit {
    pub partitions: Vec<Known>,
    /// What was seen last of each replica, by node and partition.
    pub replicas: BTreeMap<(i32, i32), LogMetrics>,
    pub counts: TieringCounts,
    layout: Layout,
    retention_bytes: Option<u64>,
    catalogue: Catalogue,
    /// Offset of the next record of the metadata topic.
    position: i64,
}

impl Audit {
    pub fn new(layout: Layout, retention_bytes: Option<u64>) -> Audit {
        let (replicas, counts, catalogue) = Default::default();
        let partitions = (0..PARTITIONS).map(|_| Known::default()).collect();
        Audit { partitions, replicas, counts, layout, retention_bytes, catalogue, position: 0 }
    }

    /// Checks a machine after an event.
    pub fn observe(&mut self, machine: &Machine, store: &SimStore) {
        let Some(node) = machine.node().filter(|_| machine.is_broker()) else { return };
        let mut may_have_lost = false;
        for topic in [METADATA_TOPIC, TOPIC].into_iter().filter_map(|name| TopicMetrics::of(node, name)) {
            for partition in &topic.partitions {
                match partition.log.filter(|log| !log.is_offline) {
                    Some(log) if &*topic.name == TOPIC => {
                        may_have_lost |= self.observe_replica(machine, partition.partition, log)
                    }
                    Some(log) if &*topic.name == METADATA_TOPIC && log.high_watermark > self.position => {
                        self.replay(machine, log.high_watermark);
                        may_have_lost = true;
                    }
                    _ => {}
                }
            }
        }
        if may_have_lost {
            self.check_store(store);
        }
    }

    fn replay(&mut self, machine: &Machine, high_watermark: i64) {
        let batches = Folder::newest_batches(&Folder::all(machine, &format!("{METADATA_TOPIC}-0")));
        let unread = self.position..high_watermark;
        for (_, bytes) in batches.into_iter().filter(|(header, _)| unread.contains(&header.base_offset)) {
            for (offset, value) in values(&Records::Bytes(bytes)) {
                assert_eq!(offset, self.position, "{METADATA_TOPIC} has a gap");
                let event = Event::decode(value.into()).ok().flatten().expect("brokers write valid records");
                if let Event::Changed(_, change) = &event {
                    self.counts.copies += u64::from(change.state == SegmentState::Copied);
                    self.counts.deletions += u64::from(change.state == SegmentState::Deleting);
                }
                self.catalogue.replay(event);
                self.position += 1;
            }
        }
    }

    /// Returns whether records have left the disk.
    fn observe_replica(&mut self, machine: &Machine, index: i32, log: LogMetrics) -> bool {
        let before = self.replicas.insert((machine.id, index), log).unwrap_or_default();
        let known = &mut self.partitions[index as usize];
        let is_remote = log.size_bytes == 0 && log.log_start < log.log_end;
        let has_begun = is_remote && before.log_end < log.log_end && log.follower.is_some();
        let has_shrunk = has_begun || log.size_bytes < before.size_bytes;
        if has_shrunk || log.high_watermark > known.committed.end() {
            let folders = Folder::all(machine, &format!("{TOPIC}-{index}"));
            known.committed.extend(Folder::newest_batches(&folders), log.high_watermark);
            known.local_start = folders.iter().map(Folder::first_offset).fold(known.local_start, i64::max);
            if let Some(folder) = folders.iter().find(|it| has_begun && it.first_offset() == log.log_end) {
                let offsets = known.log_start.max(log.log_start)..log.log_end;
                known.committed.check_beginning(folder, offsets.clone());
                let producers = known.committed.producers(offsets).len();
                assert!(log.producers >= producers, "node {} begins {TOPIC}-{index} as {log:?}", machine.id);
                self.counts.bootstraps += 1;
            }
        }
        let uncommitted = (log.log_end - log.high_watermark).unsigned_abs() * RECORD_BYTES_MAX;
        known.uncommitted_bytes_max = known.uncommitted_bytes_max.max(uncommitted);
        self.check_log_start(machine, index, before, log);
        has_shrunk
    }

    fn check_log_start(&mut self, machine: &Machine, index: i32, before: LogMetrics, log: LogMetrics) {
        let known = &mut self.partitions[index as usize];
        let start = log.log_start;
        let id = machine.id;
        // Otherwise it is a new replica, or an old copy in a repaired directory.
        let is_same_replica = log.log_end > 0 && log.log_end >= before.high_watermark;
        assert!(
            start >= before.log_start || !is_same_replica,
            "the log start of {TOPIC}-{index} on node {id} falls: {before:?}, then {log:?}"
        );
        if start > known.log_start.max(known.deleted_end) {
            // The sizes of overlapping segments are estimated.
            let kept = known.committed.bytes_from(start) + known.uncommitted_bytes_max;
            assert!(
                self.retention_bytes.is_some_and(|bytes| kept >= bytes * 3 / 4),
                "node {id} raises the log start of {TOPIC}-{index} to {start}, and keeps {kept} bytes"
            );
        }
        known.log_start = known.log_start.max(start);
    }

    fn segments(&self) -> impl Iterator<Item = (&RemotePartition, &RemoteSegment)> {
        self.catalogue.partitions().flat_map(|all| all.iter().map(move |segment| (&all.partition, segment)))
    }

    /// The objects of a complete segment.
    fn keys(&self, partition: &RemotePartition, segment: &RemoteSegment) -> Vec<String> {
        let requests = self.layout.deletions(partition, segment);
        let keys = requests.iter().map(|request| request.key().to_owned());
        keys.filter(|key| !segment.has_no_aborts || !key.ends_with(".txnindex")).collect()
    }

    /// The end of the segments that follow the log start without a gap. Checks that they have all their objects.
    pub fn stored_end(&self, store: &SimStore, index: i32) -> i64 {
        let mut end = self.partitions[index as usize].log_start;
        for (of, segment) in self.segments().filter(|(of, it)| of.id.partition == index && it.is_readable()) {
            if (segment.start..segment.end).contains(&end) {
                let missing = self.keys(of, segment).into_iter().find(|key| !store.objects.contains_key(key));
                assert_eq!(missing, None, "the store lacks an object of {segment:?}");
                end = segment.end;
            }
        }
        end
    }

    /// The objects of the segments that consumers can read now. A segment has expired once the log start has
    /// passed it, even if the record of its deletion is still on its way.
    pub fn readable_keys(&self) -> impl Iterator<Item = String> {
        let is_readable = |(of, segment): &(&RemotePartition, &RemoteSegment)| {
            segment.is_readable() && segment.end > self.partitions[of.id.partition as usize].log_start
        };
        self.segments().filter(is_readable).flat_map(|(of, segment)| self.keys(of, segment))
    }

    /// Checks that the records which have left any disk are in segments that have all their objects.
    pub fn check_store(&self, store: &SimStore) {
        for (index, known) in (0..).zip(&self.partitions) {
            let end = self.stored_end(store, index);
            assert!(
                end >= known.local_start,
                "offsets {end} to {} of {TOPIC}-{index} have left a disk, and are not in the store",
                known.local_start - 1
            );
        }
    }

    /// Whether the leaders have no records left on their disks.
    pub fn has_emptied_leaders(&self) -> bool {
        self.partitions.iter().all(|known| known.local_start.max(known.log_start) >= known.committed.end())
    }

    /// A segment or an object that should not exist any more.
    pub fn litter(&self, store: &SimStore) -> Option<String> {
        let log_start = |index: i32| {
            let starts = self.replicas.iter().filter(|((_, other), log)| *other == index && log.is_leader);
            starts.map(|(_, log)| log.log_start).min().unwrap_or(0)
        };
        let is_dead = |(of, it): &(&RemotePartition, &RemoteSegment)| {
            !it.is_readable() || it.end <= log_start(of.id.partition)
        };
        let live: BTreeSet<String> = self.segments().flat_map(|(of, it)| self.keys(of, it)).collect();
        let dead = self.segments().find(is_dead).map(|(of, segment)| format!("{of}: {segment:?}"));
        let prefixes = [backup::prefix(&self.layout), backup::log::prefix(&self.layout)];
        let is_of_backup = |key: &str| prefixes.iter().any(|prefix| key.starts_with(prefix));
        dead.or_else(|| store.objects.keys().find(|key| !live.contains(*key) && !is_of_backup(key)).cloned())
    }

    /// Checks all replicas when the cluster has recovered, and that the log has what producers know.
    pub fn check_logs(&self, machines: &BTreeMap<i32, Machine>, journals: &[Journal]) {
        for ((index, known), journal) in (0..).zip(&self.partitions).zip(journals) {
            journal.check(&known.committed.keys());
            let producers = known.committed.producers(known.log_start..i64::MAX).len();
            for machine in machines.values() {
                let id = machine.id;
                let folders = Folder::all(machine, &format!("{TOPIC}-{index}"));
                let Some(log) = self.replicas.get(&(id, index)).filter(|_| !folders.is_empty()) else {
                    continue;
                };
                let wrong = Folder::newest_batches(&folders)
                    .into_iter()
                    .find(|batch| batch.0.base_offset < known.committed.end() && !known.committed.has(batch));
                assert_eq!(wrong, None, "{TOPIC}-{index} differs on node {id}");
                assert!(log.producers >= producers, "node {id} lacks producers of {TOPIC}-{index}: {log:?}");
            }
        }
    }
}
