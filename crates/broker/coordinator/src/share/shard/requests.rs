//! Decisions of the share coordinator about requests.

use core::cmp::Ordering;

use klamm_base::{ErrorCode, Now};

use super::contract::{
    NO_LEADER, NO_START, ShareState, ShareStateAfter, ShareStateLimits, StateRefusal, StateRequest,
};
use super::{PARTITION_BYTES, ShareStateRecord, ShareStateResult, ShareStateShard, Stored};
use crate::shard::RequestId;
use crate::share::SharePartitionKey;
use crate::share::ranges::{StateRange, StateRanges};
use crate::share::records::{ShareSnapshotValue, ShareUpdateValue};

/// The record to write, if any, and the state for the response.
type Decided = Result<(Option<ShareStateRecord>, ShareState), StateRefusal>;

impl ShareStateShard {
    /// Decides a request. The response waits until the state that it depends on is committed.
    pub fn decide(
        &self,
        id: RequestId,
        key: &SharePartitionKey,
        request: &StateRequest,
        limits: &ShareStateLimits,
        now: Now,
    ) -> ShareStateResult {
        let decision = Decision { shard: self, key, stored: self.partitions.get(key), limits, now };
        match decision.decide(request) {
            Ok((record, state)) => ShareStateResult {
                records: record.into_iter().collect(),
                is_replayed: true,
                after: vec![ShareStateAfter::Respond(id, state)],
                ..ShareStateResult::default()
            },
            Err(refusal) => ShareStateResult::respond(id, Err(refusal)),
        }
    }
}

/// What the decision about one request depends on.
struct Decision<'a> {
    shard: &'a ShareStateShard,
    key: &'a SharePartitionKey,
    stored: Option<&'a Stored>,
    limits: &'a ShareStateLimits,
    now: Now,
}

impl<'a> Decision<'a> {
    fn decide(&self, request: &StateRequest) -> Decided {
        check_not_negative(self.key.partition, "The partition id cannot be a negative number.")?;
        let decided = match request {
            StateRequest::Initialize { state_epoch, start } => {
                (self.initialize(*state_epoch, *start)?, ShareState::default())
            }
            StateRequest::Read { leader_epoch } => self.read(*leader_epoch)?,
            StateRequest::Write(change) => (Some(self.write(change)?), ShareState::default()),
            StateRequest::Delete => {
                let tombstone = self.stored.map(|_| ShareStateRecord::Snapshot(self.key.clone(), None));
                (tombstone, ShareState::default())
            }
            StateRequest::Summarize => {
                let uninitialized = ShareState { start: NO_START, finished: -1, ..ShareState::default() };
                (None, self.stored.map_or(uninitialized, summary))
            }
        };
        let topic = self.limits.metadata.topic_by_id(self.key.topic_id);
        let partition_exists = topic.is_some_and(|topic| self.key.partition < topic.partitions);
        if !partition_exists {
            return Err(ErrorCode::UnknownTopicOrPartition.into());
        }
        Ok(decided)
    }

    /// Returns the whole state. A new leader epoch is stored, which fences the earlier leaders.
    fn read(&self, leader_epoch: i32) -> Decided {
        let is_leader = leader_epoch != NO_LEADER;
        // A reader that is no leader is never fenced.
        let checked_epoch = if is_leader { leader_epoch } else { i32::MAX };
        let stored = self.for_leader(checked_epoch)?;
        let state = ShareState { ranges: stored.ranges.iter().copied().collect(), ..summary(stored) };
        if !is_leader || stored.leader_epoch_max == leader_epoch {
            return Ok((None, state));
        }
        let fence = ShareUpdateValue { leader_epoch, ..unchanged(stored) };
        Ok((Some(self.record(stored, fence)), state))
    }

    fn initialize(&self, state_epoch: i32, start: i64) -> Result<Option<ShareStateRecord>, StateRefusal> {
        check_not_negative(state_epoch, NEGATIVE_STATE_EPOCH)?;
        if let Some(stored) = self.stored {
            if stored.header.state_epoch > state_epoch {
                return Err(ErrorCode::FencedStateEpoch.into());
            }
            // A late copy of the first request is ignored. In Kafka, it makes the group skip to the end of
            // the partition.
            let is_late_copy =
                stored.header.state_epoch == state_epoch && start == NO_START && stored.updates > 0;
            if is_late_copy {
                return Ok(None);
            }
        } else if self.shard.bytes + PARTITION_BYTES > self.limits.memory_max {
            let message = "The memory for share state (klamm.share.state.memory.max.bytes) is exhausted.";
            return Err(StateRefusal::new(ErrorCode::PolicyViolation, message));
        }
        let snapshot = ShareSnapshotValue {
            snapshot_epoch: self.stored.map_or(0, |stored| stored.header.snapshot_epoch.wrapping_add(1)),
            state_epoch,
            leader_epoch: 0,
            start_offset: start,
            delivery_complete_count: if start == NO_START { -1 } else { 0 },
            create_timestamp: self.now.wall_ms,
            write_timestamp: self.now.wall_ms,
            state_batches: Vec::new(),
        };
        Ok(Some(ShareStateRecord::Snapshot(self.key.clone(), Some(snapshot))))
    }

    /// The state, if the leader of this epoch may use it.
    fn for_leader(&self, leader_epoch: i32) -> Result<&'a Stored, StateRefusal> {
        check_not_negative(leader_epoch, "The leader epoch cannot be a negative number.")?;
        match self.stored {
            None => {
                Err(StateRefusal::new(ErrorCode::InvalidRequest, "The share partition is not initialized."))
            }
            Some(stored) if stored.leader_epoch_max > leader_epoch => {
                Err(ErrorCode::FencedLeaderEpoch.into())
            }
            Some(stored) => Ok(stored),
        }
    }

    fn write(&self, change: &ShareState) -> Result<ShareStateRecord, StateRefusal> {
        check_not_negative(change.state_epoch, NEGATIVE_STATE_EPOCH)?;
        let stored = self.for_leader(change.leader_epoch)?;
        let header = &stored.header;
        // Kafka accepts a higher epoch, but it can only be from a deleted group with the same id.
        if header.state_epoch != change.state_epoch {
            return Err(ErrorCode::FencedStateEpoch.into());
        }
        if !change.ranges.iter().all(StateRange::is_valid) {
            return Err(StateRefusal::new(ErrorCode::InvalidRequest, "A state batch has invalid offsets."));
        }
        // The start offset never decreases (invariant 47).
        let start_offset = change.start.max(header.start_offset);
        let mut ranges: StateRanges = change.ranges.iter().copied().collect();
        ranges.prune(start_offset);
        let update = ShareUpdateValue {
            start_offset,
            // Writes of Kafka's leaders may arrive in any order.
            delivery_complete_count: match change.start.cmp(&header.start_offset) {
                Ordering::Less => header.delivery_complete_count,
                Ordering::Equal => change.finished.max(header.delivery_complete_count),
                Ordering::Greater => change.finished,
            },
            state_batches: ranges.iter().map(|range| (*range).into()).collect(),
            ..unchanged(stored)
        };
        Ok(self.record(stored, update))
    }

    /// The record for an update. After many updates it is a snapshot that contains the update, if that fits
    /// into a batch.
    fn record(&self, stored: &Stored, update: ShareUpdateValue) -> ShareStateRecord {
        assert!(
            update.start_offset >= stored.header.start_offset,
            "invariant 47: the stored start offset went from {} back to {}",
            stored.header.start_offset,
            update.start_offset
        );
        if stored.updates < self.limits.settings.updates_per_snapshot {
            return ShareStateRecord::Update(self.key.clone(), update);
        }
        let mut changed = stored.clone();
        changed.apply(update.clone());
        if !changed.fits_snapshot(self.key, self.limits) {
            return ShareStateRecord::Update(self.key.clone(), update);
        }
        changed.header.create_timestamp = self.now.wall_ms;
        ShareStateRecord::Snapshot(self.key.clone(), Some(changed.next_snapshot(self.now.wall_ms)))
    }
}

const NEGATIVE_STATE_EPOCH: &str = "The state epoch cannot be a negative number.";

fn check_not_negative(number: i32, message: &str) -> Result<(), StateRefusal> {
    if number < 0 { Err(StateRefusal::new(ErrorCode::InvalidRequest, message)) } else { Ok(()) }
}

/// The state without its ranges.
fn summary(stored: &Stored) -> ShareState {
    let header = &stored.header;
    ShareState {
        state_epoch: header.state_epoch,
        leader_epoch: header.leader_epoch,
        start: header.start_offset,
        finished: header.delivery_complete_count,
        ranges: Vec::new(),
    }
}

/// An update that changes nothing.
fn unchanged(stored: &Stored) -> ShareUpdateValue {
    let header = &stored.header;
    ShareUpdateValue {
        snapshot_epoch: header.snapshot_epoch,
        leader_epoch: header.leader_epoch,
        start_offset: header.start_offset,
        delivery_complete_count: header.delivery_complete_count,
        state_batches: Vec::new(),
    }
}
