//! How current this broker's part of the backup is.

use std::collections::BTreeMap;

use klamm_base::TopicIdPartition;
use klamm_node_host::events::RemoteEvent;

/// What metrics and tools show about the backup.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct BackupReport {
    /// The store has all records and offsets of this broker that are older. `None` while it has nothing to save.
    pub age_ms: Option<i64>,
    /// The number of failed attempts since the start.
    pub errors: u64,
    /// Why the oldest of the failing parts has failed.
    pub failure: Option<String>,
}

/// A part of the backup that is saved independently of the others.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum BackupPart {
    /// Topics, settings and group offsets.
    Documents,
    Records(TopicIdPartition),
}

#[derive(Default)]
pub struct BackupStatus {
    /// For each part, until when it is complete, and the cause if its last attempt has failed.
    parts: BTreeMap<BackupPart, (i64, Option<Box<RemoteEvent>>)>,
    errors: u64,
    /// The topics whose records are not saved, as a message names them. Only the broker that saves the list has them.
    pub unsaved_topics: Option<String>,
}

impl BackupStatus {
    /// Sets the parts that this broker saves. The age of a new one counts from `now_ms`.
    pub fn set_parts(&mut self, parts: impl Iterator<Item = BackupPart>, now_ms: i64) {
        let mut before = std::mem::take(&mut self.parts);
        self.parts = parts.map(|part| (part, before.remove(&part).unwrap_or((now_ms, None)))).collect();
    }

    /// Number of parts.
    pub fn count(&self) -> usize {
        self.parts.len()
    }

    /// The store shows that a part is older than this broker's responsibility for it.
    pub fn note_behind(&mut self, part: BackupPart, since_ms: i64) {
        self.parts.entry(part).and_modify(|(until_ms, _)| *until_ms = since_ms.min(*until_ms));
    }

    pub fn note_saved(&mut self, part: BackupPart, until_ms: i64) {
        self.parts.entry(part).and_modify(|state| *state = (until_ms, None));
    }

    pub fn note_failure(&mut self, part: BackupPart, cause: RemoteEvent) {
        self.errors += 1;
        self.note_incomplete(part, cause);
    }

    /// Shows the cause until the part is saved again, without counting a failure.
    pub fn note_incomplete(&mut self, part: BackupPart, cause: RemoteEvent) {
        self.parts.entry(part).and_modify(|(_, failure)| *failure = Some(Box::new(cause)));
    }

    /// Why the oldest of the failing parts has failed.
    pub fn failure(&self) -> Option<&RemoteEvent> {
        let failing = self.parts.values().filter(|(_, failure)| failure.is_some());
        failing.min_by_key(|(until_ms, _)| *until_ms)?.1.as_deref()
    }

    /// The time of the oldest part.
    pub fn complete_until_ms(&self) -> Option<i64> {
        self.parts.values().map(|(until_ms, _)| *until_ms).min()
    }

    pub fn report(&self, now_ms: i64) -> BackupReport {
        BackupReport {
            age_ms: self.complete_until_ms().map(|oldest_ms| (now_ms - oldest_ms).max(0)),
            errors: self.errors,
            failure: self.failure().map(ToString::to_string),
        }
    }
}
