//! Remembers the topics that a connection has read or written in this hour, so that most requests need not ask the audit
//! log, whose lock all threads share.

use std::collections::BTreeSet;

use klamm_audit::{Activity, HOUR_MS};
use klamm_base::Uuid;

#[derive(Debug, Default)]
pub struct UsedTopics {
    hour: i64,
    /// Also in `all`. Most connections use one topic again and again.
    last: Option<(Uuid, bool)>,
    /// With whether they were read.
    all: BTreeSet<(Uuid, bool)>,
}

impl UsedTopics {
    /// Returns whether this use is the first of its hour.
    #[inline]
    pub fn insert(&mut self, topic_id: Uuid, activity: Activity, wall_ms: i64) -> bool {
        let hour = wall_ms / HOUR_MS;
        if self.hour != hour {
            *self = UsedTopics { hour, ..UsedTopics::default() };
        }
        let used = (topic_id, activity == Activity::Read);
        self.last.replace(used) != Some(used) && self.all.insert(used)
    }
}
