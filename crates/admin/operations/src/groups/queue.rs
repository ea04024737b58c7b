//! The records of a share group as the leaders of its partitions count them. Only Klamm's brokers report these.

use klamm_wire::describe_share_group_offsets::ShareRecordCounts;
use schemars::JsonSchema;
use serde::Serialize;

/// Numbers of records. Totals begin when a leader loads the partition for the group.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, JsonSchema)]
pub struct RecordCounts {
    /// Read ahead by the leader and not locked: they wait for their time, their key or a consumer.
    pub waiting: i64,
    /// Delivered to a member and not acknowledged yet.
    pub locked: i64,
    /// Total of the records that were rejected or have reached the delivery limit.
    pub dead: i64,
    /// Total of the waiting records that retention or compaction has removed.
    pub expired: i64,
    /// Total of the records whose header `klamm.deliver.at` is invalid.
    pub invalid_headers: i64,
}

/// A limit keeps later records of a partition from being delivered.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, JsonSchema)]
pub struct Blocked {
    /// The name of the setting, or `stored ranges` for the size of the stored state.
    pub limit: String,
    /// The oldest unfinished record.
    pub offset: i64,
}

impl RecordCounts {
    pub(super) fn of(counts: &ShareRecordCounts) -> RecordCounts {
        let ShareRecordCounts { waiting, locked, dead, expired, invalid_headers, .. } = *counts;
        RecordCounts { waiting, locked, dead, expired, invalid_headers }
    }

    pub(super) fn plus(self, other: RecordCounts) -> RecordCounts {
        RecordCounts {
            waiting: self.waiting.saturating_add(other.waiting),
            locked: self.locked.saturating_add(other.locked),
            dead: self.dead.saturating_add(other.dead),
            expired: self.expired.saturating_add(other.expired),
            invalid_headers: self.invalid_headers.saturating_add(other.invalid_headers),
        }
    }
}

impl Blocked {
    pub(super) fn of(counts: &ShareRecordCounts) -> Option<Blocked> {
        let is_blocked = !counts.blocked_by.is_empty();
        is_blocked.then(|| Blocked { limit: counts.blocked_by.clone(), offset: counts.blocked_offset })
    }
}
