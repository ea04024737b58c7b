//! Keys and transactions, as a consumer with `read_committed` that has read a partition from its start knows them.

use std::collections::{BTreeMap, BTreeSet};

use klamm_records::{BatchView, Limits, Scratch};

use crate::cluster::tiered::committed::Batch;

/// A record of a writer, or a tombstone without a value.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Write {
    pub offset: i64,
    pub key: u64,
    pub value: Option<u64>,
}

/// What a batch does.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Entry {
    Writes(Vec<Write>),
    InTransaction { producer_id: i64, writes: Vec<Write> },
    Marker { producer_id: i64, commits: bool },
}

impl Entry {
    pub fn of((header, bytes): &Batch) -> Entry {
        let batch = BatchView::parse(bytes).expect("a whole batch");
        let mut scratch = Scratch::new();
        let limits = Limits::default();
        let mut records = batch.records(&mut scratch, &limits).expect("a valid batch");
        let producer_id = header.producer_id;
        let mut writes = Vec::new();
        while let Some(record) = records.next() {
            let record = record.expect("a valid record");
            let key = record.key.expect("all records have keys");
            if header.attributes.is_control() {
                // The key has a version and the type, which is 1 for a commit.
                return Entry::Marker { producer_id, commits: key == [0, 0, 0, 1] };
            }
            writes.push(Write { offset: record.offset, key: number(key), value: record.value.map(number) });
        }
        // Of a marker that compaction has emptied, a batch without an effect is left.
        match header.attributes.is_transactional() && !header.attributes.is_control() {
            true => Entry::InTransaction { producer_id, writes },
            false => Entry::Writes(writes),
        }
    }
}

fn number(bytes: &[u8]) -> u64 {
    u64::from_be_bytes(bytes.try_into().expect("keys and values are numbers"))
}

/// Batches by their first offsets.
pub type Entries = BTreeMap<i64, Entry>;

/// What a consumer has read.
#[derive(Debug, PartialEq, Eq)]
pub struct Table {
    /// The last value of each key that is not deleted.
    pub values: BTreeMap<u64, u64>,
    /// The first offset of the oldest open transaction, where the consumer has stopped.
    pub first_unstable: Option<i64>,
}

impl Table {
    pub fn of(entries: &Entries) -> Table {
        let (last_writes, first_unstable) = last_writes(entries);
        let values = last_writes.values().filter_map(|write| Some((write.key, write.value?)));
        Table { values: values.collect(), first_unstable }
    }

    /// The keys with their values here and in `other`, where these differ.
    pub fn differences(&self, other: &Table) -> BTreeMap<u64, [Option<u64>; 2]> {
        let keys = self.values.keys().chain(other.values.keys());
        let both = keys.map(|key| (*key, [self, other].map(|table| table.values.get(key).copied())));
        both.filter(|(_, [own, others])| own != others).collect()
    }
}

/// The offsets of all markers, and of the tombstones that are the last writes of their keys. Compaction removes these only
/// because they have expired.
pub fn markers_and_tombstones(entries: &Entries) -> Vec<i64> {
    let markers = entries.iter().filter(|(_, entry)| matches!(entry, Entry::Marker { .. }));
    let (last_writes, first_unstable) = last_writes(entries);
    let unstable = unstable_keys(entries, first_unstable);
    let is_final = |write: &&Write| !unstable.contains(&write.key);
    let tombstones = last_writes.values().filter(|write| write.value.is_none()).filter(is_final);
    markers.map(|(offset, _)| *offset).chain(tombstones.map(|write| write.offset)).collect()
}

/// The keys that are written from the oldest open transaction on. Their earlier records may be compacted already: a broker that
/// starts takes a transaction as ended if it has its marker, also above the high watermark. The marker may yet be truncated, but
/// the next one has the same outcome.
pub fn unstable_keys(entries: &Entries, first_unstable: Option<i64>) -> BTreeSet<u64> {
    let mut keys = BTreeSet::new();
    for (_, entry) in entries.range(first_unstable.unwrap_or(i64::MAX)..) {
        if let Entry::Writes(writes) | Entry::InTransaction { writes, .. } = entry {
            keys.extend(writes.iter().map(|write| write.key));
        }
    }
    keys
}

/// The last committed write of each key before the oldest open transaction, and the first offset of that.
fn last_writes(entries: &Entries) -> (BTreeMap<u64, Write>, Option<i64>) {
    let mut committed: Vec<Write> = Vec::new();
    let mut open: BTreeMap<i64, (i64, Vec<Write>)> = BTreeMap::new();
    for (offset, entry) in entries {
        match entry {
            Entry::Writes(writes) => committed.extend(writes),
            Entry::InTransaction { producer_id, writes } => {
                let (_, so_far) = open.entry(*producer_id).or_insert_with(|| (*offset, Vec::new()));
                so_far.extend(writes);
            }
            Entry::Marker { producer_id, commits } => {
                let ended = open.remove(producer_id).filter(|_| *commits);
                committed.extend(ended.into_iter().flat_map(|(_, writes)| writes));
            }
        }
    }
    let first_unstable = open.values().map(|(first_offset, _)| *first_offset).min();
    let mut last: BTreeMap<u64, Write> = BTreeMap::new();
    for write in committed.into_iter().filter(|write| first_unstable.is_none_or(|end| write.offset < end)) {
        if last.get(&write.key).is_none_or(|before| before.offset < write.offset) {
            last.insert(write.key, write);
        }
    }
    (last, first_unstable)
}
