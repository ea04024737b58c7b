//! Copies entries from one partition of a store. They are decoded later, because a snapshot can block a commit.

use std::io;

use bytes::Bytes;
use klamm_streams_task::plan::Layout;
use klamm_streams_task::storage::{Direction, KeyRange, View, time_of};

/// A local key and its value, both still encoded. The local key is the key as the store's [`Layout`] arranges
/// it.
pub type StoredEntry = (Vec<u8>, Bytes);

/// One partition of a store, which does not change during a query.
pub struct Snapshot<'a> {
    pub view: &'a dyn View,
    pub layout: &'a dyn Layout,
    /// Entries with an earlier time have expired, though the storage may still have them. `None`: nothing
    /// expires.
    pub expired_before: Option<i64>,
}

impl Snapshot<'_> {
    fn is_live(&self, stored: &[u8]) -> bool {
        let Some(expired_before) = self.expired_before else { return true };
        time_of(stored).is_some_and(|time| time >= expired_before)
    }

    /// Returns the entry of a key, unless it has expired.
    pub fn get(&self, key: &[u8]) -> io::Result<Option<StoredEntry>> {
        match self.view.get(key)? {
            Some(value) if self.is_live(&value) => Ok(Some((key.to_vec(), value))),
            _ => Ok(None),
        }
    }

    /// Returns the first `limit` entries in a range, without expired ones and those of an index.
    pub fn scan(&self, range: KeyRange<'_>, limit: usize) -> io::Result<Vec<StoredEntry>> {
        let mut found = Vec::new();
        let mut logged = Vec::new();
        self.view.scan(range, Direction::Ascending, &mut |key, value| {
            // Only the result of `logged_key` is needed: the entries of an index are those that are not
            // logged.
            logged.clear();
            if found.len() < limit && self.is_live(value) && self.layout.logged_key(key, &mut logged) {
                found.push((key.to_vec(), Bytes::copy_from_slice(value)));
            }
            found.len() < limit
        })?;
        Ok(found)
    }
}
