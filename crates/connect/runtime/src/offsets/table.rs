//! The latest offset of each partition, whatever the order of the fields in its key.
//!
//! A key is JSON, so the same partition can be written with different bytes: with its fields in another
//! order, with spaces or with escapes. Each of these keys is a *spelling* of the partition. Compaction treats
//! them as different keys, so a topic may keep a record of each.

use std::collections::BTreeMap;

use bytes::Bytes;

use super::json::{Entry, canonical};

/// Maps the canonical key of each partition to its records. The list has the last record of each spelling,
/// ordered by timestamp, so its last element is the partition's offset.
#[derive(Default)]
pub struct Table(BTreeMap<Vec<u8>, Vec<Stored>>);

struct Stored {
    key: Bytes,
    /// `None` is a tombstone.
    value: Option<Bytes>,
    timestamp_ms: i64,
}

impl Table {
    /// Adds a record of the store. Two spellings may be in different partitions of the topic, which are read
    /// in any order, so their timestamps decide which is the later one.
    ///
    /// Copies the bytes, which may be a small part of a large response.
    pub fn apply(&mut self, key: &[u8], value: Option<&[u8]>, timestamp_ms: i64) {
        let canonical = canonical(key);
        let mut records = self.0.remove(&canonical).unwrap_or_default();
        records.retain(|other| other.key != key);
        // A tombstone is kept, because an older record with another spelling may still be read. With one
        // field there is no other order. A key with several fields has a second comma.
        let may_have_several_fields = canonical.iter().filter(|byte| **byte == b',').count() > 1;
        let has_other_spellings = !records.is_empty();
        if value.is_some() || may_have_several_fields || has_other_spellings {
            let place = records.partition_point(|other| other.timestamp_ms <= timestamp_ms);
            let key = Bytes::copy_from_slice(key);
            let value = value.map(Bytes::copy_from_slice);
            records.insert(place, Stored { key, value, timestamp_ms });
            self.0.insert(canonical, records);
        }
    }

    /// The offset of the partition with this key, in whatever spelling it was stored.
    pub fn get(&self, key: &[u8]) -> Option<Bytes> {
        let latest = self.0.get(&canonical(key))?.last()?;
        latest.value.clone()
    }

    /// The spellings of a key that have a value in the store, from the oldest to the latest.
    pub fn spellings(&self, key: &[u8]) -> Vec<Bytes> {
        let Some(records) = self.0.get(&canonical(key)) else { return Vec::new() };
        records.iter().filter(|stored| stored.value.is_some()).map(|stored| stored.key.clone()).collect()
    }

    /// The latest key and the value of each partition.
    pub fn entries(&self) -> Vec<(Bytes, Bytes)> {
        let mut entries = Vec::new();
        for records in self.0.values() {
            if let Some(latest) = records.last()
                && let Some(value) = &latest.value
            {
                entries.push((latest.key.clone(), value.clone()));
            }
        }
        entries
    }

    /// Repeats each entry for the other spellings of its key. Then all of them agree, so neither the clocks of the
    /// workers nor compaction can bring back an older value.
    pub fn with_other_spellings(&self, mut entries: Vec<Entry>) -> Vec<Entry> {
        let mut others = Vec::new();
        for (key, value) in &entries {
            for stored in self.0.get(&canonical(key)).into_iter().flatten() {
                if stored.key != *key {
                    others.push((stored.key.clone(), value.clone()));
                }
            }
        }
        others.append(&mut entries);
        others
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const FIRST: &[u8] = br#"["c",{"a":1,"b":"x"}]"#;
    const SECOND: &[u8] = br#"["c", {"b":"\u0078", "a":1}]"#;

    #[test]
    fn the_latest_value_counts_for_all_spellings_and_a_removal_names_them_all() {
        let mut table = Table::default();
        table.apply(FIRST, Some(b"1"), 0);
        table.apply(SECOND, Some(b"2"), 0);
        table.apply(b"not JSON", Some(b"3"), 0);
        assert_eq!(table.get(FIRST), Some("2".into()));
        assert_eq!(table.get(br#"["c",{"a":"1","b":"x"}]"#), None);
        assert_eq!(table.entries(), [(SECOND.into(), "2".into()), ("not JSON".into(), "3".into())]);
        assert_eq!(
            table.with_other_spellings(vec![(FIRST.into(), None)]),
            [(SECOND.into(), None), (FIRST.into(), None)]
        );
        table.apply(FIRST, None, 0);
        assert_eq!(table.get(SECOND), None);
    }

    #[test]
    fn the_order_in_which_spellings_are_read_does_not_matter() {
        let (old, new) = (Some(&b"old"[..]), Some(&b"new"[..]));
        for (earlier, later) in [(old, new), (None, new), (old, None)] {
            let records = [(FIRST, earlier, 1), (SECOND, later, 2)];
            for order in [[0, 1], [1, 0]] {
                let mut table = Table::default();
                for (key, value, timestamp_ms) in order.map(|index| records[index]) {
                    table.apply(key, value, timestamp_ms);
                }
                assert_eq!(table.get(FIRST).as_deref(), later);
            }
        }
    }

    #[test]
    fn a_new_offset_replaces_one_from_a_clock_that_is_ahead() {
        for old in [Some(&b"old"[..]), None] {
            let mut table = Table::default();
            table.apply(FIRST, old, 9000);
            for (key, value) in table.with_other_spellings(vec![(SECOND.into(), Some("new".into()))]) {
                table.apply(&key, value.as_deref(), 1);
            }
            assert_eq!(table.get(SECOND), Some("new".into()));
        }
    }
}
