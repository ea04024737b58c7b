//! Appends the batches of a backup at their own offsets, with their producers and markers.

use std::sync::Arc;

use bytes::{Bytes, BytesMut};
use klamm_base::ErrorCode;
use klamm_log::{AppendContext, AppendOrigin, Appended};
use klamm_records::{BatchHeader, BatchView, patch};
use klamm_replica::Acknowledge;

use super::append::{Append, AppendResult, outcome_or_wait};
use crate::partitions::{Claim, LogOwner, Partition};

/// Offsets from here on are refused, so that the log can continue after the batches.
const OFFSET_MAX: i64 = 1 << 62;

impl Partition {
    /// The batches get this leader's epoch, and are otherwise checked only as a follower checks them. Gaps remain.
    ///
    /// # Errors
    /// OFFSET_OUT_OF_RANGE if they begin below the end of the log, and the errors of other appends.
    pub(crate) fn append_restored(self: &Arc<Self>, append: &Append<'_>) -> Result<AppendResult, ErrorCode> {
        let batches = split(&append.records).ok_or(ErrorCode::CorruptMessage)?;
        let mut state = self.lock();
        if state.holds_appends || state.deleted {
            return Err(ErrorCode::NotLeaderOrFollower);
        }
        let leader_epoch = state.replica.check_append(append.acks)?;
        if state.is_linked {
            return Err(ErrorCode::PolicyViolation);
        }
        let base_offset = state.log.ends().assigned.offset;
        if batches.first().is_none_or(|(header, _)| header.base_offset < base_offset) {
            return Err(ErrorCode::OffsetOutOfRange);
        }
        if !self.admits(&mut state, append.records.len(), Claim::Records, append.now.mono) {
            return Err(ErrorCode::KafkaStorageError);
        }
        let sync = state.acknowledge == Acknowledge::Durable;
        let context = AppendContext {
            origin: AppendOrigin::Replication,
            leader_epoch,
            now_ms: append.now.wall_ms,
            sync,
        };
        for (header, mut batch) in batches {
            patch::set_partition_leader_epoch(&mut batch, leader_epoch);
            let header = BatchHeader { partition_leader_epoch: leader_epoch, ..header };
            match state.log.append(&header, batch.freeze(), &context).map_err(|error| error.code())? {
                Appended::New { op, .. } => {
                    self.directory.writer.submit(op, LogOwner::Partition(self.clone()))
                }
                Appended::Duplicate { .. } => return Err(ErrorCode::DuplicateSequenceNumber),
            }
        }
        let log_start_offset = state.log.ends().log_start;
        let required_offset = state.log.ends().assigned.offset;
        let outcome = outcome_or_wait(&mut state, append, required_offset);
        Ok(AppendResult { base_offset, log_append_time: -1, log_start_offset, required_offset, outcome })
    }
}

/// Copies the batches; `None` unless they are whole, intact and in ascending order.
fn split(records: &Bytes) -> Option<Vec<(BatchHeader, BytesMut)>> {
    let mut rest = BytesMut::from(&records[..]);
    let mut batches = Vec::new();
    let mut end = 0;
    while !rest.is_empty() {
        let header = *BatchView::parse(&rest).ok().filter(|batch| batch.check_crc().is_ok())?.header();
        if !(end..OFFSET_MAX).contains(&header.base_offset) || header.last_offset_delta < 0 {
            return None;
        }
        end = header.next_offset();
        batches.push((header, rest.split_to(header.size_in_bytes())));
    }
    Some(batches)
}
