//! Questions about a partition's offsets: by time, by sentinel, by leader epoch (Kafka: `Partition`,
//! `ReplicaManager.fetchOffset`).

use klamm_base::ErrorCode;
use klamm_log::{LogView, ReadError, TimestampOffset};
use klamm_records::Scratch;
use klamm_remote::History;
use klamm_remote::reader::{ReadLimits, first_at_or_after};
use klamm_replica::ReadBound;

use super::read::fault_code;
use crate::partitions::Partition;
use crate::partitions::partition::State;

/// Maximum bytes of remote batches that are searched at a time.
const SEARCH_BYTES: u32 = 256 << 10;

/// What ListOffsets may ask for (Kafka: `ListOffsetsRequest`).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum OffsetSpec {
    /// -1: behind the last record this reader may see.
    Latest,
    /// -2: the first retained record.
    Earliest,
    /// -3: the first record with the largest timestamp.
    MaxTimestamp,
    /// -4: the first record on this disk.
    EarliestLocal,
    /// -5: the last record in tiered storage.
    LatestTiered,
    /// -6: the first record not yet in tiered storage.
    EarliestPendingUpload,
    /// The first record at or after this time.
    Timestamp(i64),
}

/// A question of ListOffsets.
#[derive(Clone, Copy, Debug)]
pub struct ListOffset {
    pub spec: OffsetSpec,
    /// -1: not given.
    pub current_leader_epoch: i32,
    pub bound: ReadBound,
    /// Whether a follower answers too.
    pub is_for_debugging: bool,
}

/// A response: -1 in all fields when nothing was found.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct FoundOffset {
    pub timestamp: i64,
    pub offset: i64,
    pub leader_epoch: i32,
}

impl FoundOffset {
    pub const NOTHING: FoundOffset = FoundOffset { timestamp: -1, offset: -1, leader_epoch: -1 };
}

impl Partition {
    /// Answers ListOffsets.
    ///
    /// # Errors
    /// Fencing, role and storage errors, and `OFFSET_NOT_AVAILABLE` to consumers while the high watermark has not
    /// reached the leader's first offset. A search by timestamp may have the errors of
    /// [`RemoteLog::read`](crate::partitions::remote::RemoteLog::read), and then continues at `searched_end`.
    pub fn list_offset(&self, ask: &ListOffset, searched_end: &mut i64) -> Result<FoundOffset, ErrorCode> {
        loop {
            let (view, upper, settled, known, history) = {
                let state = self.lock();
                if state.deleted {
                    return Err(ErrorCode::UnknownTopicOrPartition);
                }
                let leader_epoch = state.replica.check_epoch(ask.current_leader_epoch)?;
                let settled = ask.is_for_debugging || {
                    let leader = state.replica.leader(ask.current_leader_epoch)?;
                    ask.bound == ReadBound::LogEnd || leader.offsets_available()
                };
                let ends = state.visible_ends();
                let upper = match ask.bound {
                    ReadBound::LogEnd => ends.log_end.offset,
                    ReadBound::HighWatermark => state.replica.high_watermark().offset,
                    ReadBound::LastStableOffset => ends.last_stable.offset,
                };
                let log_ends = state.log.ends();
                let epoch_of = |offset| state.log.epoch_for_offset(offset).unwrap_or(-1);
                let known = match ask.spec {
                    OffsetSpec::Latest if !settled => return Err(ErrorCode::OffsetNotAvailable),
                    OffsetSpec::Latest => Some((upper, leader_epoch)),
                    OffsetSpec::Earliest => Some((log_ends.log_start, epoch_of(log_ends.log_start))),
                    OffsetSpec::EarliestLocal => {
                        Some((log_ends.local_log_start, epoch_of(log_ends.local_log_start)))
                    }
                    OffsetSpec::LatestTiered | OffsetSpec::EarliestPendingUpload => {
                        let offset = tiered_offset(&state, ask.spec);
                        let leader_epoch = state.log.epoch_for_offset(offset);
                        return bounded(
                            Some(TimestampOffset { timestamp: -1, offset, leader_epoch }),
                            upper,
                            settled,
                        );
                    }
                    OffsetSpec::MaxTimestamp | OffsetSpec::Timestamp(_) => None,
                };
                *searched_end = log_ends.log_start.max(*searched_end);
                let history = (known.is_none() && state.is_remote(*searched_end)).then(|| state.history());
                (state.log.view(), upper, settled, known, history)
            };
            if let Some((offset, leader_epoch)) = known {
                return Ok(FoundOffset { timestamp: -1, offset, leader_epoch });
            }
            if let (Some(history), OffsetSpec::Timestamp(timestamp)) = (history, ask.spec)
                && let Some(found) =
                    self.search_remote(&history, view.log_start(), timestamp, searched_end)?
            {
                return bounded(Some(found), upper, settled);
            }
            match search(&view, ask.spec) {
                Err(ReadError::Outdated) => {}
                Err(ReadError::OutOfRange { .. }) => return Err(ErrorCode::OffsetOutOfRange),
                Err(ReadError::Fault(fault)) => return Err(fault_code(&fault)),
                Ok(found) => return bounded(found, upper, settled),
            }
        }
    }

    /// The first record from `offset` on with such a timestamp, if it is below the local log start. Moves `offset` over
    /// the records that are older.
    fn search_remote(
        &self,
        history: &History,
        local_start: i64,
        timestamp: i64,
        offset: &mut i64,
    ) -> Result<Option<TimestampOffset>, ErrorCode> {
        let remote = self.remote.get().ok_or(ErrorCode::ReplicaNotAvailable)?;
        let mut scratch = Scratch::default();
        let limits = ReadLimits { upper: i64::MAX, max_bytes: SEARCH_BYTES, min_one_batch: true };
        while *offset < local_start {
            let batches = remote.read(history, local_start, &self.directory.reads, |reader| {
                *offset = reader.skip_older(*offset, timestamp)?;
                reader.batches(*offset, limits)
            })?;
            match first_at_or_after(&batches.pieces, (*offset, timestamp), &mut scratch) {
                Ok(None) => *offset = batches.offsets.end.max(*offset + 1),
                found => return found.map_err(|_| ErrorCode::CorruptMessage),
            }
        }
        Ok(None)
    }

    /// Answers OffsetForLeaderEpoch: the largest epoch not above `epoch` and where it ends, (-1, -1) if unknown.
    ///
    /// # Errors
    /// Fencing, role and storage errors.
    pub fn end_offset_for_epoch(
        &self,
        current_leader_epoch: i32,
        epoch: i32,
    ) -> Result<(i32, i64), ErrorCode> {
        let state = self.lock();
        if state.deleted {
            return Err(ErrorCode::UnknownTopicOrPartition);
        }
        state.replica.leader(current_leader_epoch)?;
        Ok(state.log.end_offset_for_epoch(epoch))
    }
}

/// The answer to -5 or -6; -1 if there is none, or the catalogue is not known yet.
fn tiered_offset(state: &State, spec: OffsetSpec) -> i64 {
    let ends = state.log.ends();
    let remote_end = state.tiering.remote_end;
    match spec {
        _ if !state.log.config().is_tiered => -1,
        OffsetSpec::LatestTiered => remote_end - 1,
        _ if remote_end == 0 && ends.log_start < ends.local_log_start => -1,
        // A follower that begins there must not skip records that only this disk has.
        _ => remote_end.min(state.tiering.copied_end.max(ends.local_log_start)).max(ends.log_start),
    }
}

fn search(view: &LogView, spec: OffsetSpec) -> Result<Option<TimestampOffset>, ReadError> {
    match spec {
        OffsetSpec::Timestamp(timestamp) => view.offset_for_timestamp(timestamp),
        OffsetSpec::MaxTimestamp => view.max_timestamp(),
        _ => unreachable!("{spec:?} needs no search"),
    }
}

/// A record at or above the reader's bound is not there for it.
fn bounded(found: Option<TimestampOffset>, upper: i64, settled: bool) -> Result<FoundOffset, ErrorCode> {
    match found.filter(|found| found.offset < upper) {
        Some(TimestampOffset { timestamp, offset, leader_epoch }) => {
            Ok(FoundOffset { timestamp, offset, leader_epoch: leader_epoch.unwrap_or(-1) })
        }
        None if !settled => Err(ErrorCode::OffsetNotAvailable),
        None => Ok(FoundOffset::NOTHING),
    }
}
