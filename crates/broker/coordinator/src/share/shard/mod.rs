//! One partition of `__share_group_state` as a coordinator (Kafka: `ShareCoordinatorShard`).
//!
//! ```text
//! state     request or timer                            record
//! any       Initialize, unless its epoch is older       snapshot without ranges
//! exists    Read with a new leader epoch; Write         update, or a snapshot after many updates
//! exists    no snapshot for a long time                 snapshot
//! exists    Delete; the topic is gone                   tombstone
//! ```
//! The topic is not compacted: the coordinator deletes the records before the oldest snapshot that is still needed.

pub mod contract;
mod record;
mod requests;

use bytes::Bytes;
use klamm_base::{ErrorCode, Mono, Now, SortedMap};

use self::contract::{NO_START, ShareStateAfter, ShareStateLimits, StateResponse};
pub use self::record::ShareStateRecord;
use super::SharePartitionKey;
use super::ranges::{StateRange, StateRanges};
use super::records::{ShareSnapshotValue, ShareUpdateValue};
use crate::group::contract::response_to_append_error;
use crate::shard::{CoordinatorResult, CoordinatorShard, DecisionLimits, Memory, RequestId};

/// Memory of a share partition without its group id, and of each of its ranges.
const PARTITION_BYTES: usize = 400;
const RANGE_BYTES: usize = 64;
/// Maximum size of a snapshot record without its group id and ranges, and the size of each range in it.
const SNAPSHOT_BYTES: usize = 100;
const SNAPSHOT_RANGE_BYTES: usize = 20;

/// What a decision of the share coordinator asks for.
pub type ShareStateResult = CoordinatorResult<ShareStateShard>;

/// The share partitions whose keys belong to one partition of the topic.
#[derive(Debug, Default)]
pub struct ShareStateShard {
    partitions: SortedMap<SharePartitionKey, Stored>,
    bytes: usize,
    /// Offset of the last record that was replayed.
    last_offset: i64,
    /// When cold partitions get snapshots, and when the log is pruned; `None` until the log is loaded.
    due: Option<(Mono, Mono)>,
}

#[derive(Clone, Debug, Default, PartialEq)]
struct Stored {
    /// The last snapshot with all updates applied, but without `state_batches`.
    header: ShareSnapshotValue,
    ranges: StateRanges,
    /// The highest leader epoch of all records. An initialization does not reset it.
    leader_epoch_max: i32,
    /// Offset of the last snapshot, and the number of updates since.
    snapshot_offset: i64,
    updates: i32,
}

impl Stored {
    fn apply(&mut self, update: ShareUpdateValue) {
        if update.start_offset != NO_START {
            self.header.start_offset = update.start_offset;
        }
        if update.leader_epoch != -1 {
            self.header.leader_epoch = update.leader_epoch;
        }
        self.header.delivery_complete_count = update.delivery_complete_count;
        self.leader_epoch_max = self.leader_epoch_max.max(update.leader_epoch);
        let ranges = update.state_batches.into_iter().map(StateRange::from);
        ranges.filter(StateRange::is_valid).for_each(|range| self.ranges.merge(range));
        self.ranges.prune(self.header.start_offset);
        self.updates = self.updates.saturating_add(1);
    }

    fn next_snapshot(&self, now_ms: i64) -> ShareSnapshotValue {
        ShareSnapshotValue {
            snapshot_epoch: self.header.snapshot_epoch.wrapping_add(1),
            write_timestamp: now_ms,
            state_batches: self.ranges.iter().map(|range| (*range).into()).collect(),
            ..self.header.clone()
        }
    }

    /// Whether a snapshot fits into a batch. If not, the log keeps the earlier one and all updates.
    fn fits_snapshot(&self, key: &SharePartitionKey, limits: &ShareStateLimits) -> bool {
        SNAPSHOT_BYTES + key.group_id.len() + SNAPSHOT_RANGE_BYTES * self.ranges.len()
            <= limits.record_bytes_max
    }

    fn bytes(&self, key: &SharePartitionKey) -> usize {
        PARTITION_BYTES + key.group_id.len() + RANGE_BYTES * self.ranges.len()
    }
}

impl ShareStateShard {
    /// Number of share partitions.
    pub fn len(&self) -> usize {
        self.partitions.len()
    }

    pub fn is_empty(&self) -> bool {
        self.partitions.is_empty()
    }

    /// Deletes the state of the partitions for which `is_gone` is true.
    pub fn delete_where(&self, is_gone: &dyn Fn(&SharePartitionKey) -> bool) -> ShareStateResult {
        let gone = self.partitions.keys().filter(|key| is_gone(key));
        in_any_batches(gone.map(|key| ShareStateRecord::Snapshot(key.clone(), None)).collect())
    }

    /// Writes old snapshots again, because the log is only pruned below the oldest one. Does nothing if the log has no
    /// other records from there on.
    fn renew_snapshots(&self, limits: &ShareStateLimits, now: Now) -> ShareStateResult {
        let oldest = self.partitions.values().map(|stored| stored.snapshot_offset).min();
        if oldest.is_none_or(|oldest| self.last_offset - oldest < self.len() as i64) {
            return ShareStateResult::default();
        }
        let since_ms = now.wall_ms - i64::from(limits.settings.cold_snapshot_interval_ms);
        let cold = self.partitions.iter().filter(|(key, stored)| {
            stored.header.write_timestamp <= since_ms && stored.fits_snapshot(key, limits)
        });
        let renewed = cold.map(|(key, stored)| {
            let is_kept = limits.metadata.topic_by_id(key.topic_id).is_some();
            ShareStateRecord::Snapshot(key.clone(), is_kept.then(|| stored.next_snapshot(now.wall_ms)))
        });
        in_any_batches(renewed.collect())
    }

    /// The log may only lose older records when the snapshots that replace them are committed.
    fn prune(&self) -> ShareStateResult {
        let needed = self.partitions.values().map(|stored| stored.snapshot_offset).min();
        let after = vec![ShareStateAfter::Prune(needed.unwrap_or(self.last_offset))];
        ShareStateResult { after, ..ShareStateResult::default() }
    }
}

fn in_any_batches(records: Vec<ShareStateRecord>) -> ShareStateResult {
    ShareStateResult { records, is_replayed: true, is_atomic: false, ..ShareStateResult::default() }
}

impl CoordinatorShard for ShareStateShard {
    type Record = ShareStateRecord;
    type Response = StateResponse;
    type After = ShareStateAfter;
    /// The offset below which the log is not needed.
    type Task = i64;
    type Settings = ShareStateLimits;

    fn limited(settings: &ShareStateLimits, limits: DecisionLimits) -> ShareStateLimits {
        ShareStateLimits {
            memory_max: limits.memory.kept,
            record_bytes_max: limits.records_bytes,
            ..settings.clone()
        }
    }

    fn replay(&mut self, offset: i64, _producer_id: Option<i64>, record: ShareStateRecord, _now_ms: i64) {
        self.last_offset = offset;
        let (ShareStateRecord::Snapshot(key, _) | ShareStateRecord::Update(key, _)) = &record;
        let key = key.clone();
        self.bytes -= self.partitions.get(&key).map_or(0, |stored| stored.bytes(&key));
        if matches!(record, ShareStateRecord::Snapshot(_, None)) {
            self.partitions.remove(&key);
            return;
        }
        // In a pruned log, updates may come before the first snapshot of their share partition.
        let new = || Stored { snapshot_offset: offset, ..Stored::default() };
        let stored = self.partitions.entry(key.clone()).or_insert_with(new);
        match record {
            ShareStateRecord::Update(_, update) => stored.apply(update),
            ShareStateRecord::Snapshot(_, snapshot) => {
                let mut header = snapshot.unwrap_or_default();
                let ranges =
                    std::mem::take(&mut header.state_batches).into_iter().map(StateRange::from).collect();
                let leader_epoch_max = stored.leader_epoch_max.max(header.leader_epoch);
                *stored = Stored { header, ranges, leader_epoch_max, snapshot_offset: offset, updates: 0 };
            }
        }
        self.bytes += stored.bytes(&key);
    }

    fn loaded(&mut self, limits: &ShareStateLimits, now: Now) -> ShareStateResult {
        let after = |ms: i32| now.mono.plus_ms(ms.into());
        self.due = Some((
            after(limits.settings.cold_snapshot_interval_ms),
            after(limits.settings.prune_interval_ms),
        ));
        ShareStateResult::default()
    }

    fn next_due(&self) -> Option<Mono> {
        self.due.map(|(snapshots, pruning)| snapshots.min(pruning))
    }

    fn advance(&mut self, limits: &ShareStateLimits, now: Now) -> Option<ShareStateResult> {
        let (snapshots, pruning) = self.due.as_mut()?;
        if *snapshots <= now.mono {
            *snapshots = now.mono.plus_ms(limits.settings.cold_snapshot_interval_ms.max(1).into());
            return Some(self.renew_snapshots(limits, now));
        }
        if *pruning <= now.mono {
            *pruning = now.mono.plus_ms(limits.settings.prune_interval_ms.max(1).into());
            return Some(self.prune());
        }
        None
    }

    fn after(
        &mut self,
        after: ShareStateAfter,
        outcome: Result<(), ErrorCode>,
        _limits: &ShareStateLimits,
        _now: Now,
    ) -> ShareStateResult {
        match after {
            ShareStateAfter::Respond(request, state) => {
                let response =
                    outcome.map(|()| state).map_err(|error| response_to_append_error(error).into());
                ShareStateResult::respond(request, response)
            }
            ShareStateAfter::Prune(offset) => {
                let tasks = outcome.ok().map(|()| offset).into_iter().collect();
                ShareStateResult { tasks, ..ShareStateResult::default() }
            }
        }
    }

    fn unload(self, after: Vec<ShareStateAfter>) -> Vec<(RequestId, StateResponse)> {
        let refused = after.into_iter().filter_map(|after| match after {
            ShareStateAfter::Respond(request, _) => Some((request, Err(ErrorCode::NotCoordinator.into()))),
            ShareStateAfter::Prune(_) => None,
        });
        refused.collect()
    }

    fn memory(&self) -> Memory {
        Memory { kept: self.bytes, uncommitted: 0 }
    }

    fn encode(record: &ShareStateRecord, _limits: &ShareStateLimits) -> (Bytes, Option<Bytes>) {
        record.written()
    }

    fn encoded_size(record: &ShareStateRecord, _limits: &ShareStateLimits) -> usize {
        let (key, value): (usize, Option<usize>) = record.written();
        key + value.unwrap_or(0)
    }

    fn decode(key: Option<&Bytes>, value: Option<&Bytes>) -> Option<ShareStateRecord> {
        ShareStateRecord::decode(key?, value)
    }
}
