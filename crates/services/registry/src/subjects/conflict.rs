//! Two schemas for one id. `repair` decides what happens to the second.

use std::sync::Arc;

use super::content::Entry;
use super::name;

/// A record in the topic that has the id of another schema.
#[derive(Debug)]
pub(super) struct Conflict {
    pub subject: Arc<str>,
    pub version: i32,
    pub id: i32,
    /// Whether a valid version with this id has been written again or removed since, so that this record is the first
    /// one with the id after compaction.
    pub may_become_first: bool,
    /// The version that the record would store.
    pub entry: Entry,
    /// Conflicts with lower numbers are earlier in the topic.
    pub number: u64,
}

impl Conflict {
    /// Whether the record has this id, in the context of this subject.
    pub fn is_about(&self, subject: &str, id: i32) -> bool {
        self.id == id && name::context_of(&self.subject) == name::context_of(subject)
    }
}
