//! The latest offset of each partition, whatever the order of the fields in its key.

use bytes::Bytes;
use klamm_base::SortedMap;

use super::json::{Entry, canonical};

/// By canonical key.
#[derive(Default)]
pub struct Table(SortedMap<Vec<u8>, Stored>);

struct Stored {
    /// The keys that have a value in the store, the latest last.
    keys: Vec<Bytes>,
    value: Bytes,
}

impl Table {
    /// Copies the bytes, which may be a small part of a large response.
    pub fn apply(&mut self, key: &[u8], value: Option<&[u8]>) {
        let canonical = canonical(key);
        let mut keys = self.0.remove(&canonical).map(|stored| stored.keys).unwrap_or_default();
        if let Some(value) = value {
            keys.retain(|other| other != key);
            keys.push(Bytes::copy_from_slice(key));
            self.0.insert(canonical, Stored { keys, value: Bytes::copy_from_slice(value) });
        }
    }

    pub fn get(&self, key: &[u8]) -> Option<Bytes> {
        self.0.get(&canonical(key)).map(|stored| stored.value.clone())
    }

    /// The stored keys of the same partition.
    pub fn spellings(&self, key: &[u8]) -> &[Bytes] {
        self.0.get(&canonical(key)).map_or(&[], |stored| &stored.keys)
    }

    /// The latest key and the value of each partition.
    pub fn entries(&self) -> Vec<(Bytes, Bytes)> {
        self.0
            .values()
            .filter_map(|stored| Some((stored.keys.last()?.clone(), stored.value.clone())))
            .collect()
    }

    /// Adds tombstones for the other spellings of removed keys, whose values would return after compaction.
    pub fn complete(&self, mut entries: Vec<Entry>) -> Vec<Entry> {
        let mut others = Vec::new();
        for (key, _) in entries.iter().filter(|(_, value)| value.is_none()) {
            others.extend(
                self.spellings(key).iter().filter(|other| *other != key).map(|other| (other.clone(), None)),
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
        table.apply(FIRST, Some(b"1"));
        table.apply(SECOND, Some(b"2"));
        table.apply(b"not JSON", Some(b"3"));
        assert_eq!(table.get(FIRST), Some("2".into()));
        assert_eq!(table.get(br#"["c",{"a":"1","b":"x"}]"#), None);
        assert_eq!(table.entries(), [(SECOND.into(), "2".into()), ("not JSON".into(), "3".into())]);
        assert_eq!(table.complete(vec![(FIRST.into(), None)]), [(SECOND.into(), None), (FIRST.into(), None)]);
        table.apply(FIRST, None);
        assert_eq!(table.get(SECOND), None);
    }
}
