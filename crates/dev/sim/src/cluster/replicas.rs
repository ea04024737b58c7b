//! The replicas of [`TOPIC`] on all brokers: their high watermarks and ends while they run, and their bytes at the end
//! (invariants 8, 10 to 14, 16 and 59).

use std::collections::BTreeMap;
use std::path::Path;

use bytes::Bytes;
use klamm_base::codec::Records;
use klamm_metadata::image::PartitionRegistration;
use klamm_metadata::{MetadataImage, directory_id};
use klamm_node::LogMetrics;

use super::requests::values;
use super::streams::journal::Journal;
use super::streams::{PARTITIONS, TOPIC};
use crate::machine::Machine;

/// No client of a run writes a larger batch.
const BATCH_RECORDS_MAX: i64 = 8;

/// What a process has shown last of a replica.
#[derive(Clone, Copy, Debug)]
struct Seen {
    log_start: i64,
    high_watermark: i64,
    log_end: i64,
}

/// Checks the replicas of the test's topic on all brokers.
#[derive(Debug, Default)]
pub struct Replicas {
    /// What was last seen of each replica, by node and partition.
    seen: BTreeMap<(i32, i32), Seen>,
    /// Leader by partition and leader epoch.
    leaders: BTreeMap<(i32, i32), i32>,
    /// Largest high watermark of each partition.
    committed: BTreeMap<i32, i64>,
    /// A broker whose replicas may be eligible although they lack records: its reports keep it from being elected.
    pub damaged: Option<i32>,
    /// The log directories that have failed in this run, by node.
    pub failed_directories: Vec<(i32, String)>,
    /// The topic is compacted, so a replica outside the ISR may be emptied and copied again.
    pub are_compacted: bool,
    /// How often a running replica has become shorter.
    pub truncations: u32,
}

impl Replicas {
    pub fn process_ended(&mut self, node: i32) {
        self.seen.retain(|(other, _), _| *other != node);
    }

    /// Checks all replicas that run. `newest` is the newest image of any node.
    pub fn check(&mut self, machines: &BTreeMap<i32, Machine>, newest: &MetadataImage) {
        let Some(topic) = newest.topics.by_name(TOPIC) else { return };
        let mut ends = BTreeMap::new();
        for machine in machines.values().filter(|machine| machine.is_broker()) {
            let Some(node) = machine.node() else { continue };
            let image = node.image();
            let topics = node.metrics(0).topics;
            let Some(metrics) = topics.iter().find(|topic| &*topic.name == TOPIC) else { continue };
            for partition in &metrics.partitions {
                let Some(log) = &partition.log else { continue };
                let registered = image.topics.by_name(TOPIC).and_then(|it| it.partition(partition.partition));
                let epoch = registered.map_or(-1, |registered| registered.leader_epoch);
                let may_be_emptied =
                    |it: &PartitionRegistration| self.are_compacted && !it.isr.contains(&machine.id);
                if registered.is_some_and(|it| may_begin_again(it, machine.id) || may_be_emptied(it)) {
                    self.seen.remove(&(machine.id, partition.partition));
                }
                self.check_one(machine.id, partition.partition, epoch, log);
                ends.insert((machine.id, partition.partition), log.log_end);
            }
        }
        for (index, partition) in topic.partitions() {
            let committed = self.committed.get(&index).copied().unwrap_or(0);
            for id in partition.isr.iter().chain(&partition.elr).filter(|id| Some(**id) != self.damaged) {
                let end = ends.get(&(*id, index)).copied().unwrap_or(i64::MAX);
                assert!(
                    end >= committed,
                    "{TOPIC}-{index} ends at {end} on node {id}, {committed} is committed: {partition:?}"
                );
            }
        }
    }

    fn check_one(&mut self, node: i32, partition: i32, epoch: i32, log: &LogMetrics) {
        let LogMetrics { log_start, high_watermark, log_end, .. } = *log;
        if log.is_leader {
            let leader = *self.leaders.entry((partition, epoch)).or_insert(node);
            assert_eq!(leader, node, "{TOPIC}-{partition} has two leaders in epoch {epoch}");
        }
        if let Some(before) = self.seen.insert((node, partition), Seen { log_start, high_watermark, log_end })
        {
            // An empty log that starts inside a batch begins again at the first offset of that batch, as in Kafka.
            let is_one_batch = (1..BATCH_RECORDS_MAX).contains(&(before.log_start - log_start));
            let has_begun_earlier = !log.is_leader && before.log_start == before.log_end && is_one_batch;
            assert!(
                before.high_watermark <= high_watermark || has_begun_earlier,
                "the high watermark of {TOPIC}-{partition} on node {node} falls from {} to {high_watermark}",
                before.high_watermark
            );
            self.truncations += u32::from(log_end < before.log_end);
        }
        let committed = self.committed.entry(partition).or_default();
        *committed = (*committed).max(high_watermark);
    }
}

/// Whether a broker may have replaced its replica by an empty one: it was removed and added again, or it is out of sync
/// and either was damaged, or its directory failed before the controller heard of it.
fn may_begin_again(partition: &PartitionRegistration, node: i32) -> bool {
    let is_unplaced =
        matches!(partition.directory(node), Some(directory_id::UNASSIGNED | directory_id::LOST));
    let is_counted_on = partition.isr.contains(&node) || partition.elr.contains(&node);
    partition.adding_replicas.contains(&node) || (is_unplaced && !is_counted_on)
}

/// Checks that all replicas of each partition have the same bytes, and that these contain what clients know.
pub fn check_logs(machines: &BTreeMap<i32, Machine>, journals: &[Journal]) {
    for (partition, journal) in (0..PARTITIONS).zip(journals) {
        let logs = machines.values().filter_map(|machine| Some((machine.id, log_of(machine, partition)?)));
        let logs: Vec<(i32, Vec<u8>)> = logs.collect();
        assert_eq!(logs.len(), 3, "replicas of {TOPIC}-{partition}");
        for (id, log) in &logs[1..] {
            assert!(*log == logs[0].1, "{TOPIC}-{partition} differs on the nodes {} and {id}", logs[0].0);
        }
        let records = values(&Records::Bytes(Bytes::from(logs[0].1.clone())));
        let is_whole = records.keys().copied().eq(0..records.len() as i64);
        assert!(is_whole, "the offsets of {TOPIC}-{partition} have a gap");
        journal.check(&records);
    }
}

/// The bytes of all segments in their order; `None` without a replica.
fn log_of(machine: &Machine, partition: i32) -> Option<Vec<u8>> {
    let files = machine.replica(&format!("{TOPIC}-{partition}"));
    let is_segment = |path: &Path| path.extension().is_some_and(|extension| extension == "log");
    let is_there = !files.is_empty();
    let segments = files.into_iter().filter(|(path, _)| is_segment(path)).map(|(_, bytes)| bytes);
    is_there.then(|| segments.collect::<Vec<_>>().concat())
}
