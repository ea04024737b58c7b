//! Copies entries from one partition of a store. They are decoded later, because a snapshot can block a commit.

use std::io;

use bytes::Bytes;
use klamm_streams_task::plan::Layout;
use klamm_streams_task::storage::{Direction, KeyRange, View, time_of};

/// A local key and its stored value.
pub type Stored = (Vec<u8>, Bytes);

/// It does not change during a query.
pub struct Snapshot<'a> {
    pub view: &'a dyn View,
    pub layout: &'a dyn Layout,
    pub expired_before: Option<i64>,
}

impl Snapshot<'_> {
    fn is_live(&self, stored: &[u8]) -> bool {
        self.expired_before.is_none_or(|before| time_of(stored).is_some_and(|time| time >= before))
    }

    /// An entry, unless it has expired.
    pub fn get(&self, key: &[u8]) -> io::Result<Option<Stored>> {
        Ok(self.view.get(key)?.filter(|stored| self.is_live(stored)).map(|stored| (key.to_vec(), stored)))
    }

    /// The first entries in a range, without expired ones and those of an index.
    pub fn scan(&self, range: KeyRange<'_>, limit: usize) -> io::Result<Vec<Stored>> {
        let mut found = Vec::new();
        let mut logged = Vec::new();
        self.view.scan(range, Direction::Ascending, &mut |key, value| {
            logged.clear();
            if found.len() < limit && self.is_live(value) && self.layout.logged_key(key, &mut logged) {
                found.push((key.to_vec(), Bytes::copy_from_slice(value)));
            }
            found.len() < limit
        })?;
        Ok(found)
    }
}
