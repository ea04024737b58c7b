//! Compares the replicas of the compacted topic with everything that was ever committed (invariants 13, 48 and 49).
//!
//! Before each turn of a cleaner, the batches that its broker has committed are added to the history. So the history has each
//! batch as it was written.

use std::collections::{BTreeMap, BTreeSet};

use klamm_metadata::MetadataImage;
use klamm_node::LogMetrics;

use super::model::{Entries, Entry, Table, markers_and_tombstones, unstable_keys};
use crate::cluster::streams::{PARTITIONS, TOPIC};
use crate::cluster::tiered::committed::{Batch, Folder};
use crate::machine::Machine;

/// What is known about a partition.
#[derive(Default)]
pub struct History {
    pub entries: Entries,
    /// The offset after the last entry.
    pub end: i64,
    /// The first offset of each leader epoch that has entries.
    epoch_starts: BTreeMap<i32, i64>,
    /// The brokers that have been replicas in all images.
    permanent: Option<BTreeSet<i32>>,
    /// For each broker that does not run, an offset that its log has not passed.
    absent: BTreeMap<i32, i64>,
    /// A broker whose log is moving to another directory, with the offset from which nothing was removed before.
    pub moving: Option<(i32, i64)>,
}

pub struct Checker {
    pub partitions: Vec<History>,
    /// The brokers wait for absent replicas for longer than a run takes.
    waits_for_ever: bool,
}

impl Checker {
    pub fn new(waits_for_ever: bool) -> Checker {
        Checker { partitions: (0..PARTITIONS).map(|_| History::default()).collect(), waits_for_ever }
    }

    fn numbered(&mut self) -> impl Iterator<Item = (i32, &mut History)> {
        (0..).zip(&mut self.partitions)
    }

    pub fn note_image(&mut self, image: &MetadataImage) {
        let Some(topic) = image.topics.by_name(TOPIC) else { return };
        for (index, history) in self.numbered() {
            let Some(partition) = topic.partition(index) else { continue };
            let permanent =
                history.permanent.get_or_insert_with(|| partition.replicas.iter().copied().collect());
            permanent.retain(|id| partition.replicas.contains(id));
        }
    }

    /// No broker that runs can believe that the one which has ended has more than the longest of their logs.
    pub fn process_ended(&mut self, id: i32, machines: &BTreeMap<i32, Machine>) {
        for (index, history) in self.numbered() {
            let ends = machines.values().filter_map(|machine| Some(log_of(machine, index)?.log_end));
            history.absent.entry(id).or_insert(ends.fold(history.end, i64::max));
        }
    }

    pub fn process_started(&mut self, id: i32) {
        self.partitions.iter_mut().for_each(|history| _ = history.absent.remove(&id));
    }

    /// Adds the batches that a broker knows to be committed.
    pub fn extend(&mut self, machine: &Machine) {
        for (index, history) in self.numbered() {
            let Some(log) = log_of(machine, index).filter(|log| log.high_watermark > history.end) else {
                continue;
            };
            for batch in replica_of(machine, index, log.log_end).0 {
                if batch.0.base_offset == history.end && batch.0.next_offset() <= log.high_watermark {
                    history.entries.insert(history.end, Entry::of(&batch));
                    history.epoch_starts.entry(batch.0.partition_leader_epoch).or_insert(history.end);
                    history.end = batch.0.next_offset();
                }
            }
        }
    }

    /// Checks the logs of a broker. `newest` is the newest image of any node.
    pub fn check(&self, machine: &Machine, newest: &MetadataImage) {
        let Some(topic) = newest.topics.by_name(TOPIC) else { return };
        for (index, history) in (0..).zip(&self.partitions) {
            let is_in_isr =
                topic.partition(index).is_some_and(|partition| partition.isr.contains(&machine.id));
            // A shorter log may lack values, because later records have replaced them in its source.
            let is_complete = |log: &LogMetrics| is_in_isr && log.log_end >= history.end && !log.is_offline;
            let Some(log) = log_of(machine, index).filter(is_complete) else { continue };
            let (batches, removed_end) = replica_of(machine, index, log.log_end);
            let needed_from = history.needed_from(machine.id, self.waits_for_ever);
            let known = batches.iter().filter(|(header, _)| header.base_offset < history.end);
            history.check_epochs(known.clone(), removed_end, needed_from, (machine.id, index));
            let entries: Entries = known.map(|batch| (batch.0.base_offset, Entry::of(batch))).collect();
            history.check_table(&Table::of(&entries), machine.id, index);
            if let Some(needed_from) = needed_from {
                history.check_kept(&entries, needed_from, machine.id, index);
            }
        }
    }
}

impl History {
    pub fn check_table(&self, table: &Table, node: i32, index: i32) {
        let expected = Table::of(&self.entries);
        if let Some(offset) = table.first_unstable {
            let is_possible = expected.first_unstable.is_some_and(|first| first <= offset);
            assert!(is_possible, "{TOPIC}-{index} on node {node} lacks the marker for offset {offset}");
        }
        let unstable = unstable_keys(&self.entries, expected.first_unstable);
        let mut differences = table.differences(&expected);
        differences.retain(|key, _| !unstable.contains(key));
        assert!(differences.is_empty(), "{TOPIC}-{index} on node {node} has wrong values: {differences:?}");
    }

    /// A copy of these batches must learn the beginnings of the epochs that an absent replica has not reached. Any other
    /// epoch may seem to begin later, but only below `removed_end`. Nothing ends where epoch 0 begins.
    fn check_epochs<'a>(
        &self,
        batches: impl Iterator<Item = &'a Batch>,
        removed_end: i64,
        needed_from: Option<i64>,
        (node, index): (i32, i32),
    ) {
        let offsets = BTreeSet::from_iter(batches.map(|(header, _)| header.base_offset));
        for (epoch, start) in self.epoch_starts.range(1..).filter(|(_, start)| !offsets.contains(start)) {
            let seen_at = offsets.range(start..).next().copied().unwrap_or(self.end);
            let what = format!(
                "epoch {epoch} of {TOPIC}-{index} on node {node} begins at {seen_at}, not at {start}"
            );
            assert!(seen_at < removed_end, "{what}, but its removals end at {removed_end}");
            assert!(needed_from.is_none_or(|from| *start < from), "{what}, but a copy needs it");
        }
    }

    /// The offset from which some copy of a broker's log certainly needs all tombstones and markers.
    fn needed_from(&self, node: i32, waits_for_ever: bool) -> Option<i64> {
        let is_awaited =
            |id: &i32| waits_for_ever && self.permanent.as_ref().is_some_and(|ids| ids.contains(id));
        let of_absent = self.absent.iter().filter(|(id, _)| is_awaited(id)).map(|(_, end)| *end);
        let of_move = self.moving.filter(|(id, _)| *id == node).map(|(_, end)| end);
        of_absent.chain(of_move).min()
    }

    fn check_kept(&self, entries: &Entries, needed_from: i64, node: i32, index: i32) {
        let kept = markers_and_tombstones(entries);
        for offset in markers_and_tombstones(&self.entries) {
            assert!(
                offset < needed_from || kept.contains(&offset),
                "node {node} has removed offset {offset} of {TOPIC}-{index}, but a copy needs all from {needed_from}"
            );
        }
    }
}

/// The replica of a broker that runs.
pub fn log_of(machine: &Machine, index: i32) -> Option<LogMetrics> {
    let topics = machine.node().filter(|_| machine.is_broker())?.metrics(0).topics;
    let topic = topics.iter().find(|topic| &*topic.name == TOPIC)?;
    topic.partitions.iter().find(|partition| partition.partition == index)?.log
}

/// The batches of the replica that ends at `log_end`, and the end of its removals. A directory that has failed may have
/// another log, which may even have that end in an earlier leader epoch.
fn replica_of(machine: &Machine, index: i32, log_end: i64) -> (Vec<Batch>, i64) {
    let folders = Folder::all(machine, &format!("{TOPIC}-{index}"));
    let rank = |(batches, _): &(Vec<Batch>, i64)| {
        let (last, _) = batches.last()?;
        Some((last.next_offset() == log_end, last.partition_leader_epoch, last.base_offset))
    };
    folders.iter().map(|folder| (folder.batches(), folder.removed_end())).max_by_key(rank).unwrap_or_default()
}
