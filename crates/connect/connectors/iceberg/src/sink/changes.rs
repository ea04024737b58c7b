//! The last change of each key since the last commit.

use std::collections::HashMap;
use std::collections::hash_map::Entry;

use klamm_connect_api::Origin;

use super::event::detached;
use crate::rows::cell::{self, Cell};

/// The memory of a key without its cells: its entry in a table that has just grown, two allocations, and what a commit
/// needs to sort and to look it up.
const KEY_BYTES: usize = 240;

pub struct Change {
    /// A deleted row keeps its cells, because the insert that follows the change of a key may need them.
    pub row: Box<[u8]>,
    pub is_deleted: bool,
}

/// A row with unchanged values that must come from the table.
pub struct Gap {
    /// The key of the row that has them.
    pub donor: Box<[u8]>,
    /// The record that is a bad one if there is no such row.
    pub origin: Origin,
}

#[derive(Default)]
pub struct Changes {
    pub rows: HashMap<Box<[u8]>, Change>,
    pub gaps: HashMap<Box<[u8]>, Gap>,
    /// Whether all rows that the table has before the commit are removed.
    pub truncates: bool,
    bytes: usize,
}

/// A row with the values of `old` in the place of its unchanged ones. `None` if one of these is null, which a large value is not:
/// the column must have been renamed.
pub fn filled(row: &[u8], old: &[u8]) -> Option<Vec<u8>> {
    let mut out = Vec::new();
    Cell::first(row).write(&mut out);
    for (new, old) in cell::values(row).zip(cell::values(old)) {
        match (Cell::first(new), Cell::first(old)) {
            (Cell::Unchanged, Cell::Null) => return None,
            (Cell::Unchanged, _) => out.extend_from_slice(old),
            _ => out.extend_from_slice(new),
        }
    }
    Some(out)
}

impl Changes {
    pub fn bytes(&self) -> usize {
        self.bytes
    }

    pub fn write(&mut self, key: Vec<u8>, row: &[u8]) {
        if !self.gaps.is_empty() {
            self.gaps.remove(&key[..]);
        }
        self.bytes += row.len();
        let change = Change { row: row.into(), is_deleted: false };
        match self.rows.entry(key.into()) {
            Entry::Occupied(mut entry) => self.bytes -= entry.insert(change).row.len(),
            Entry::Vacant(entry) => {
                self.bytes += KEY_BYTES + entry.key().len();
                entry.insert(change);
            }
        }
    }

    /// Writes a row with unchanged values, which are those of the last row with the key `donor`.
    /// Returns `None`, and changes nothing, if that row is known to lack them.
    pub fn write_partly(&mut self, key: Vec<u8>, row: &[u8], donor: Vec<u8>, origin: &Origin) -> Option<()> {
        let (row, donor) = match self.rows.get(&donor[..]).filter(|old| !old.row.is_empty()) {
            Some(old) => (filled(row, &old.row)?, self.gaps.get(&donor[..]).map(|gap| gap.donor.clone())),
            None => (row.to_vec(), Some(donor.into())),
        };
        self.write(key.clone(), &row);
        let is_incomplete = cell::values(&row).any(|value| Cell::first(value) == Cell::Unchanged);
        if let Some(donor) = donor.filter(|_| is_incomplete) {
            self.bytes += KEY_BYTES + size_of::<Gap>() + origin.value.as_ref().map_or(0, |value| value.len());
            self.gaps.insert(key.into(), Gap { donor, origin: detached(origin) });
        }
        Some(())
    }

    pub fn delete(&mut self, key: Vec<u8>) {
        let entry = self.rows.entry(key.into()).or_insert_with_key(|key| {
            self.bytes += KEY_BYTES + key.len();
            Change { row: Box::default(), is_deleted: true }
        });
        entry.is_deleted = true;
    }

    pub fn truncate(&mut self) {
        *self = Changes { truncates: true, ..Changes::default() };
    }
}
