//! The latest offset of each partition, whatever the order of the fields in its key.

use bytes::Bytes;
use klamm_base::SortedMap;

use super::json::{Entry, canonical};

/// By canonical key, the last record of each spelling, the latest last.
#[derive(Default)]
pub struct Table(SortedMap<Vec<u8>, Vec<Stored>>);

struct Stored {
    key: Bytes,
    value: Option<Bytes>,
    timestamp_ms: i64,
}

impl Table {
    /// Two spellings may be in different partitions, which are read in any order, so their timestamps decide.
    ///
    /// Copies the bytes, which may be a small part of a large response.
    pub fn apply(&mut self, key: &[u8], value: Option<&[u8]>, timestamp_ms: i64) {
        let canonical = canonical(key);
        let mut all = self.0.remove(&canonical).unwrap_or_default();
        all.retain(|other| other.key != key);
        // With one field there is no other order, so its tombstone need not be kept.
        let may_have_several_fields = canonical.iter().filter(|byte| **byte == b',').count() > 1;
        if value.is_some() || may_have_several_fields || !all.is_empty() {
            let place = all.partition_point(|other| other.timestamp_ms <= timestamp_ms);
            let key = Bytes::copy_from_slice(key);
            let value = value.map(Bytes::copy_from_slice);
            all.insert(place, Stored { key, value, timestamp_ms });
            self.0.insert(canonical, all);
        }
    }

    pub fn get(&self, key: &[u8]) -> Option<Bytes> {
        self.0.get(&canonical(key))?.last()?.value.clone()
    }

    /// The keys of the same partition that have a value in the store, the latest last.
    pub fn spellings(&self, key: &[u8]) -> Vec<Bytes> {
        let all = self.0.get(&canonical(key)).into_iter().flatten();
        all.filter(|stored| stored.value.is_some()).map(|stored| stored.key.clone()).collect()
    }

    /// The latest key and the value of each partition.
    pub fn entries(&self) -> Vec<(Bytes, Bytes)> {
        let latest = self.0.values().filter_map(|all| all.last());
        latest.filter_map(|stored| Some((stored.key.clone(), stored.value.clone()?))).collect()
    }

    /// Adds tombstones for the other spellings of removed keys, whose values would return after compaction.
    pub fn complete(&self, mut entries: Vec<Entry>) -> Vec<Entry> {
        let mut others = Vec::new();
        for (key, _) in entries.iter().filter(|(_, value)| value.is_none()) {
            others.extend(
                self.spellings(key).into_iter().filter(|other| other != key).map(|other| (other, None)),
            );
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
        assert_eq!(table.complete(vec![(FIRST.into(), None)]), [(SECOND.into(), None), (FIRST.into(), None)]);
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
}
