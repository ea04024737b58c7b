//! The latest offset of each partition, whatever the order of the fields in its key.
//!
//! A key is JSON, so the same partition can be written with different bytes: with its fields in another
//! order, with spaces or with escapes. Each of these keys is a *spelling* of the partition. Compaction treats
//! them as different keys, so a topic may keep a record of each.
//!
//! Klamm writes each offset with all spellings in the store, and marks its records. If the last records of two
//! spellings differ nevertheless, the first row that applies decides. Timestamps never do: clocks differ.
//!
//! | The two records | The offset |
//! |---|---|
//! | are in one partition of the topic | the later one |
//! | only one is Klamm's | the other one: a complete commit of Klamm after it would have replaced it |
//! | both are Klamm's | either: one is of the last complete commit, and the other of an interrupted one |
//! | neither is Klamm's | is not known |

use std::collections::BTreeMap;

use bytes::Bytes;

use super::json::{Entry, canonical};

/// Maps the canonical key of each partition to the last record of each spelling, in the order of reading.
#[derive(Default)]
pub struct Table(BTreeMap<Vec<u8>, Vec<Stored>>);

/// What is known about the age of a record.
#[derive(Clone, Copy)]
pub struct Provenance {
    /// Its partition in the topic. `None` for an entry of a file, whose order has no meaning.
    pub log: Option<i32>,
    /// Whether it has Klamm's mark.
    pub is_marked: bool,
}

impl Provenance {
    pub const FILE: Provenance = Provenance { log: None, is_marked: false };
}

struct Stored {
    key: Bytes,
    /// `None` is a tombstone.
    value: Option<Bytes>,
    provenance: Provenance,
    /// Whether a record with another spelling follows it in its log.
    is_outdated: bool,
}

/// The different values of which one is the offset of a partition. `None` is a tombstone.
#[derive(Debug, PartialEq, Eq)]
pub struct Ambiguous(pub Vec<Option<Bytes>>);

impl Table {
    /// Adds a record of the store. Those of one log must be added in their order.
    ///
    /// Copies the bytes, which may be a small part of a large response.
    pub fn apply(&mut self, key: &[u8], value: Option<&[u8]>, provenance: Provenance) {
        let canonical = canonical(key);
        let mut records = self.0.remove(&canonical).unwrap_or_default();
        records.retain(|other| other.key != key);
        for other in &mut records {
            other.is_outdated |= provenance.log.is_some() && other.provenance.log == provenance.log;
        }
        // A tombstone is kept, because a record with another spelling may still be read. With one field there
        // is no other order. A key with several fields has a second comma.
        let may_have_several_fields = canonical.iter().filter(|byte| **byte == b',').count() > 1;
        let has_other_spellings = !records.is_empty() || canonical != key;
        if value.is_some() || may_have_several_fields || has_other_spellings {
            let key = Bytes::copy_from_slice(key);
            let value = value.map(Bytes::copy_from_slice);
            records.push(Stored { key, value, provenance, is_outdated: false });
            self.0.insert(canonical, records);
        }
    }

    /// Removes all spellings of a key. Only a file can do that at once.
    pub fn remove(&mut self, key: &[u8]) {
        self.0.remove(&canonical(key));
    }

    /// The offset of the partition with this key, in whatever spelling it was stored.
    ///
    /// # Errors
    /// It is not known which of several records is the latest.
    pub fn get(&self, key: &[u8]) -> Result<Option<Bytes>, Ambiguous> {
        let Some(records) = self.0.get(&canonical(key)) else { return Ok(None) };
        let mut values = Vec::from_iter(latest(records).into_iter().map(|stored| stored.value.clone()));
        if values.len() > 1 { Err(Ambiguous(values)) } else { Ok(values.pop().flatten()) }
    }

    /// A spelling with which the offset of this key's partition is stored.
    pub fn spelling(&self, key: &[u8]) -> Option<Bytes> {
        let records = self.0.get(&canonical(key))?;
        let stored = latest(records).into_iter().find(|stored| stored.value.is_some())?;
        Some(stored.key.clone())
    }

    /// The latest key and the value of each partition. One whose offset is ambiguous has an entry for each value.
    pub fn entries(&self) -> Vec<(Bytes, Bytes)> {
        let mut entries = Vec::new();
        for stored in self.0.values().flat_map(|records| latest(records)) {
            if let Some(value) = &stored.value {
                entries.push((stored.key.clone(), value.clone()));
            }
        }
        entries
    }

    /// Repeats each entry for the other spellings of its key. Then all of them agree, so compaction cannot bring
    /// back an older value, and a Java worker finds the offset with its own spelling.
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

/// The records of one partition that may be its latest, one for each value.
fn latest(records: &[Stored]) -> Vec<&Stored> {
    let mut found = Vec::from_iter(records.iter().filter(|stored| !stored.is_outdated));
    // All workers must choose the same record, in whatever order they have read them. Tombstones come last.
    found.sort_by_key(|stored| (stored.value.is_none(), &stored.value, &stored.key));
    if found.iter().all(|stored| stored.provenance.is_marked) {
        found.truncate(1);
    } else {
        found.retain(|stored| !stored.provenance.is_marked);
        found.dedup_by(|a, b| a.value == b.value);
    }
    found
}

#[cfg(test)]
mod tests {
    use super::*;

    const FIRST: &[u8] = br#"["c",{"a":1,"b":"x"}]"#;
    const SECOND: &[u8] = br#"["c", {"b":"\u0078", "a":1}]"#;
    const OLD: Option<&[u8]> = Some(b"old");
    const NEW: Option<&[u8]> = Some(b"new");

    type Record = (&'static [u8], Option<&'static [u8]>, Provenance);

    fn of_java(log: i32) -> Provenance {
        Provenance { log: Some(log), is_marked: false }
    }

    fn of_klamm(log: i32) -> Provenance {
        Provenance { log: Some(log), is_marked: true }
    }

    fn table_of(records: &[Record]) -> Table {
        let mut table = Table::default();
        for (key, value, provenance) in records {
            table.apply(key, *value, *provenance);
        }
        table
    }

    /// The offset after two records of different logs, which must not depend on which one is read first.
    fn offset_after(a: Record, b: Record) -> Result<Option<Bytes>, Ambiguous> {
        let offset = table_of(&[a, b]).get(FIRST);
        assert_eq!(offset, table_of(&[b, a]).get(SECOND));
        offset
    }

    #[test]
    fn the_latest_value_counts_for_all_spellings_and_a_removal_names_them_all() {
        let mut table =
            table_of(&[(FIRST, OLD, of_java(0)), (SECOND, NEW, of_java(0)), (b"not JSON", OLD, of_java(0))]);
        assert_eq!(table.get(FIRST), Ok(Some("new".into())));
        assert_eq!(table.get(br#"["c",{"a":"1","b":"x"}]"#), Ok(None));
        assert_eq!(table.entries(), [(SECOND.into(), "new".into()), ("not JSON".into(), "old".into())]);
        assert_eq!(
            table.with_other_spellings(vec![(FIRST.into(), None)]),
            [(SECOND.into(), None), (FIRST.into(), None)]
        );
        table.apply(FIRST, None, of_klamm(0));
        assert_eq!(table.get(SECOND), Ok(None));
    }

    #[test]
    fn a_record_that_klamm_has_not_replaced_is_later_than_its_own() {
        for (earlier, later) in [(OLD, NEW), (NEW, OLD), (None, NEW), (OLD, None)] {
            let offset = offset_after((FIRST, earlier, of_klamm(0)), (SECOND, later, of_java(1)));
            assert_eq!(offset, Ok(later.map(Bytes::from_static)));
        }
    }

    #[test]
    fn an_interrupted_commit_leaves_an_offset() {
        for other in [OLD, None] {
            let offset = offset_after((FIRST, other, of_klamm(0)), (SECOND, NEW, of_klamm(1)));
            assert_eq!(offset, Ok(Some("new".into())));
        }
    }

    #[test]
    fn different_records_of_others_are_ambiguous_until_klamm_replaces_both() {
        assert_eq!(offset_after((FIRST, NEW, of_java(0)), (SECOND, NEW, of_java(1))), Ok(Some("new".into())));
        for other in [OLD, None] {
            let records = [(FIRST, other, of_java(0)), (SECOND, NEW, of_java(1))];
            let values = vec![Some("new".into()), other.map(Bytes::from_static)];
            assert_eq!(offset_after(records[0], records[1]), Err(Ambiguous(values)));
            let mut table = table_of(&records);
            for (key, value) in table.with_other_spellings(vec![(SECOND.into(), Some("set".into()))]) {
                table.apply(&key, value.as_deref(), of_klamm(i32::from(key == SECOND)));
            }
            assert_eq!(table.get(FIRST), Ok(Some("set".into())));
        }
    }
}
